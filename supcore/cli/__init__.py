"""The command ``supcore``, a thin layer over the library.

``main`` lists the commands. Each has a file or folder of its name, except for the small ones in ``files`` and
``lists``. PyTorch is imported only when a command runs, so that help appears at once.
"""
