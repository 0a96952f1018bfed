"""Format tables of errors for Markdown, LaTeX and HTML.

``stored_tables`` reads CSV files, ``selection`` selects rows, ``printed_tables`` arranges the rows as a matrix, and
``latex_tables`` fits a matrix on the page of a paper. ``rows`` and ``escaping`` are shared by the output formats.
"""
