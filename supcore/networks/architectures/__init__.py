"""The built-in stereo networks. Each module follows its paper; large networks have helper modules next to them.

Start reading with ``psmnet``, or with ``rtstereonet``, the smallest. The SUP paper also uses ``deeppruner`` and
``aanet``. The iterative networks are ``raft`` and ``igev``. All options are in :mod:`supcore.networks.options`.
"""
