"""Train stereo networks from scratch, from other weights, or against perturbations.

Start reading at ``trainer``, the training loop. It uses ``options`` and ``batches``, and by default trains on ground
truth (``supervised``). ``finetuning/`` adds perturbations, and can use the network's own predictions as
``pseudo_labels``. ``distillation/`` uses the predictions of another network as labels. ``distributed`` trains in
several processes.

``defense`` implements :func:`supcore.defend`. It trains the ``callers_network`` with the ``defaults``, and compares the
errors ``before_after`` the training under new ``attacks``, which gives a ``defense_result``. ``removed_methods``
protects checkpoints that cannot be resumed.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
