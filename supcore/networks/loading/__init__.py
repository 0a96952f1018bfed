"""The public functions that build a network and load its weights.

``building`` builds a network, ``state_dicts`` finds the weights in a file, and ``checkpoints`` loads and saves them.
``pretrained`` provides ``load_pretrained``, which combines these steps through ``supcore.networks.spec``.
``finetuning_deltas`` and ``distilled`` unpack the weights that are included in the package.

Private helpers search the content of a file (``checkpoint_search``), check its entries (``entries``), convert their
types (``dtypes``), pass them to the hooks of ``load_state_dict`` (``load_hooks``), verify the result of every
load (``verification``) and store the entries that are not tensors (``non_tensor_entries``).
"""
