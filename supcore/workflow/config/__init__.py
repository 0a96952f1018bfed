"""Turn the merged YAML files into a complete, validated configuration.

Start with ``configuration``, which calls the other modules:

- ``experiments`` loads the files of a named experiment.
- ``precedence`` resolves conflicts between the user's settings and the shipped configurations.
- ``schema`` validates the keys and fills in defaults. It uses ``typed_values`` to parse command-line values,
  ``short_form`` to expand one-line network entries, and ``null_entries`` to apply ``name: null``.
- ``checks`` performs the validation that a schema cannot express.
- ``overridden`` warns about settings that have no effect.
"""
