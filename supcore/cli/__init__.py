"""The ``supcore`` command-line interface, a thin layer over the library.

``main`` registers the commands. Each command has its own module or package, except for the small commands in ``files``
and ``lists``. ``installation`` contains the checks of ``supcore doctor``, and ``common/`` the code that commands share.
PyTorch is imported only when a command runs, so that ``--help`` responds immediately.
"""
