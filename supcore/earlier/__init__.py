"""Everything that exists only for earlier releases, so that what worked with them works today.

Nobody needs to read this to use or to change the library. A release adds to it here:

- ``names.py``: what files, keys, values, targets and rules are called today
- ``names.json``: where each name of the library is today, written by ``make names``

Names of the library:

- ``modules.py``: lets Python find them
- ``functions.py``: functions that are a line of today's
- ``calls.py``: functions of today that pass calls with earlier arguments on to these
- ``adapters.py``: functions of today that take earlier names, values and files, by what is in the files below

What functions were given:

- ``attacks.py``: step rules
- ``networks.py``: networks, their weights and options
- ``saved_networks.py``: networks that were saved whole
- ``provenance.py``, ``image_caches.py``, ``tables.py``: files of earlier formats

The workflow, whose rules for this are in ``rules/earlier.smk``:

- ``configurations.py``: keys, values and weights in configurations and registries
- ``rule_names.py``: rules in options such as ``--set-resources``
- ``targets.py``: results that somebody asks for
- ``results.py``: errors and predictions that were measured before
- ``replaced_sups.py``: SUPs and leaderboards that a changed configuration would replace
- ``records.py``, ``record_contents.py``: what Snakemake has recorded about results
"""
