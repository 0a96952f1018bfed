"""The public functions that build a network and load its weights.

``building`` builds a network, ``state_dicts`` finds the weights in a file, and ``checkpoints`` loads and saves them.
``pretrained`` provides ``load_pretrained``, which combines these steps by way of ``supcore.networks._spec``.
"""
