"""Everything that exists only for earlier releases, so that what worked with them works today.

A function that takes earlier arguments says so by a decorator from here. A release adds to these files:

- ``names.py``: what files, keys, values, targets and rules are called today
- ``moved.py``: the old and the new path of every module that has moved as a whole
- ``names.json``: where each name of the library is today, written by ``make names``

Names of the library:

- ``import_hook.py``: lets Python find them; ``_stubs.py`` and ``_safe_globals.py``: also type checkers and
  ``torch.load``
- ``functions.py``: functions that are a line of today's
- ``parts.py``, ``summaries.py``, ``constants.py``: the same for inner parts that the first references showed
- ``unused.py``: functions and classes that the rest of the library no longer uses
- ``members.py``: methods and attributes that classes had
- ``leaderboard_picture.py``: a figure that no page draws any more
- ``calls.py``: a decorator that passes calls with earlier arguments on to these
- ``adapters.py``: decorators for earlier names, values and files, which the files below translate

What functions were given:

- ``attacks.py``: step rules
- ``networks.py``: networks, their weights and options
- ``saved_networks.py``: networks that were saved whole
- ``provenance.py``, ``image_caches.py``, ``tables.py``: files of earlier formats

``benchmark_2.py`` is version 2 of the benchmark's protocol.

The workflow, whose rules for this are in ``rules/earlier.smk``:

- ``configurations.py``: keys, values and weights in configurations and registries
- ``plans.py``: what own studies have asked their plan
- ``leaderboards.py``: the order of printed columns
- ``rule_names.py``: rules in options such as ``--set-resources``
- ``targets.py``: results that somebody asks for
- ``results.py``: errors and predictions that were measured before
- ``replaced_sups.py``: SUPs and leaderboards that a changed configuration would replace
- ``_fingerprints.py``, ``_checkpoints.py``: the fingerprints of results and of unfinished work

The following files have the names by which releases up to 0.6.0 decided what is stale:
``changed_pairs.py``, ``first_pairs.py``, ``planned_jobs.py``, ``records.py``, ``record_contents.py``,
``snakemake_records.py`` and ``sup_copies.py``.
"""
