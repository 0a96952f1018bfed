"""What the store cannot know of our results: ``networks``, ``pairs``, costly ``work``, and the ``cells`` of errors.

``fingerprints/kinds.py`` makes the kinds from these classes.
"""
