"""Resolve a network name and its weights to a loaded network. The library, commands and workflow all use this package.

``architecture`` interprets the name of a network, and ``weights`` the name of its weights. ``resolution`` combines
both with the options into a ``NetworkSpec``, using ``header`` and ``known_files`` to examine a file. None of these
modules imports PyTorch, so they can be used to plan a run. ``loader`` loads the network of a ``NetworkSpec``, and
``metadata`` records where the weights of a loaded network came from. ``missing_options`` compares a network that is
already built with the options that a file needs. ``advice`` adapts advice in messages to the user's interface.
"""
