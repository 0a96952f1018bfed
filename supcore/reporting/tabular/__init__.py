"""Tables of errors in print.

``stored_tables`` reads them, ``selection`` chooses their rows, ``printed_tables`` arranges these as a matrix, and
``latex_tables`` fits that into a paper. ``_rows`` and ``_escaping`` serve all output formats.
"""
