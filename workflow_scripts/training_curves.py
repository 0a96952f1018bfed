"""Plot the optimization curves of the SUPs, or the training curves of the networks."""

import json
import re
from collections import Counter
from pathlib import Path

import pandas as pd
from safetensors import safe_open

from supcore.evaluation.display_names import display_name, print_run
from supcore.reporting.plots.curves import sup_curves, training_curves
from supcore.reporting.plots.style import save_figure
from supcore.utils.runtime.provenance import read_provenance
from supcore.workflow.jobs.job import job

DRAW = {"sup_curves": sup_curves, "training_curves": training_curves}


def with_kept_sup(history, sup):
    """Add the column `kept` to a history. It marks the result that was saved, according to the SUP's header."""
    with safe_open(sup, framework="numpy") as file:  # supcore's own reader would import PyTorch
        header = json.loads(file.metadata()["supcore"])
    is_kept = history["step"] == header.get("train_step")
    numbered = re.match(r"start (\d+) ", header.get("start", ""))
    if numbered and "start" in history:  # the candidates of `multistart` share step 0
        return history.assign(kept=is_kept & (history["start"] == int(numbered[1])))
    if "stripes" not in header.get("start", ""):
        return history.assign(kept=is_kept)
    second_start = {header["chosen_by"]: [header["candidates"][header["start"]]], "kept": [True]}
    return pd.concat([history.assign(kept=False), pd.DataFrame(second_start)])


with job(snakemake):
    params = snakemake.params
    print_run(params.names)

    # Key each history by its legend label. A label includes details only if they are needed to distinguish curves.
    counts = Counter(name for name, *_ in params.histories)
    histories = {}
    for number, ((name, *details), file) in enumerate(zip(params.histories, snakemake.input.histories, strict=True)):
        entry = display_name(name)
        if counts[name] > 1:
            entry = ", ".join([entry, *details])
        histories[entry] = pd.read_csv(file)

        # A zero-initialized SUP does not change the predictions, so start its curve with an error of 0 at step 0.
        provenance = Path(file).with_name("sup.json")
        if provenance.is_file() and "start" not in read_provenance(provenance)["inputs"]:
            beginning = pd.DataFrame({"step": [0], "d1_clean": [0.0]})
            histories[entry] = with_kept_sup(pd.concat([beginning, histories[entry]]), snakemake.input.sups[number])

    draw = DRAW[snakemake.wildcards.curves]
    save_figure(draw(histories), [snakemake.output.pdf, snakemake.output.png])
