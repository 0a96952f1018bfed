"""Make every result on disk the result of its configuration.

The record beside a result has its fingerprint. ``planner`` has Snakemake plan each job whose fingerprint differs.
``making`` lets a job keep a result whose fingerprint is equal, whatever Snakemake's reason for that job was.
"""
