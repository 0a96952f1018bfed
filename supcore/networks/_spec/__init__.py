"""The one path from a name and a file to a loaded network, for the library, the commands and the workflow.

``architecture`` interprets the name of a network. ``resolution`` combines that name with a source of weights and with
options into a ``NetworkSpec``, and ``header`` reads what a weights file states. None of the three imports PyTorch, so
they can be used to plan a run. ``loader`` builds the network of a ``NetworkSpec``, and ``origin`` records where the
weights of a loaded network came from.

This package is private to supcore, but all higher layers and the workflow's scripts may import it.
"""
