"""The report of ``make gpu-check``. Users publish it, so it contains no private path, user name or host name."""

import csv
import getpass
import platform
import re
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import supcore
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.files.private_paths import PathMask
from supcore.utils.runtime.provenance import git_commit

LOG_LINES = 40
LINE_LENGTH = 300
LABELS = {
    "gpu": "GPU",
    "gpu_memory_gib": "GPU memory (GiB)",
    "driver": "driver",
    "cuda": "CUDA",
    "cudnn": "cuDNN",
    "torch": "PyTorch",
    "python": "Python",
    "supcore": "supcore",
    "commit": "commit",
}
TIMES = {
    "plain_ms": "plain PyTorch (ms)",
    "compile_alone_ms": "torch.compile with CUDA graphs, bfloat16 (ms)",
    "supcore_ms": "supcore (ms)",
    "compiled_ms": "supcore, compiled (ms)",
}
RATIOS = {
    "plain / supcore": ("plain_ms", "supcore_ms"),
    "plain / compiled": ("plain_ms", "compiled_ms"),
    "torch.compile / supcore": ("compile_alone_ms", "supcore_ms"),
    "torch.compile / compiled": ("compile_alone_ms", "compiled_ms"),
}


def machine_facts(device):
    """Return the GPU and the versions, with the keys of ``LABELS``. An unknown value is None."""
    import torch  # only after check.py has chosen the visible GPU

    facts = dict.fromkeys(LABELS)
    facts["cuda"] = torch.version.cuda
    facts["torch"] = str(torch.__version__)
    facts["python"] = platform.python_version()
    facts["supcore"] = supcore.__version__
    facts["commit"] = git_commit()
    if device == "cpu":
        facts["gpu"] = "none (rehearsal on the CPU)"
        return facts

    properties = torch.cuda.get_device_properties(0)
    facts["gpu"] = properties.name
    facts["gpu_memory_gib"] = round(properties.total_memory / 2**30)
    with suppress(RuntimeError):  # an incompatible cuDNN, which the parts then report
        facts["cudnn"] = torch.backends.cudnn.version()
    with suppress(OSError, subprocess.SubprocessError):
        command = ["nvidia-smi", "--query-gpu=driver_version", "--format=csv,noheader"]
        facts["driver"] = subprocess.check_output(command, text=True, timeout=60).partition("\n")[0].strip()
    return facts


def report(machine, parts, seconds, times_file):
    """Return the report as Markdown."""
    passed = sum(part.status == "passed" for part in parts)
    blocks = ["# supcore GPU check", f"{passed} of {len(parts)} parts passed. The check took {seconds:.0f} s."]

    facts = [[LABELS[name], value or "unknown"] for name, value in machine.items()]
    blocks += ["## Machine", _table(["item", "value"], facts)]

    outcomes = [[part.name, part.status, f"{part.seconds:.0f}", _public(part.summary, part)] for part in parts]
    blocks += ["## Parts", _table(["part", "status", "seconds", "result"], outcomes)]
    blocks.append("The parts run in parallel, so their seconds include waiting for each other.")

    if times_file.is_file():
        blocks += ["## Timing", _timing_table(times_file)]

    for part in parts:
        if part.has_ended and part.status != "passed":
            blocks += [f"## Last lines of the log: {part.name}", f"````text\n{_last_lines(part)}\n````"]
    return "\n\n".join(blocks) + "\n"


def _table(header, rows):
    lines = []
    for row in [header, ["---"] * len(header), *rows]:
        cells = [" ".join(str(cell).split()).replace("|", r"\|") for cell in row]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def _timing_table(file):
    rows = []
    # A timing that was killed may have left an incomplete row.
    for record in csv.DictReader(file.read_text(encoding="utf-8").splitlines(), restval=""):
        times = {name: float(record[name]) for name in TIMES if record[name]}
        row = [record["network"], record["task"], record["pairs"], f"{record['height']} × {record['width']}"]
        row += [f"{times[name]:.2f}" if name in times else "" for name in TIMES]
        for theirs, ours in RATIOS.values():
            has_ratio = times.get(theirs) and times.get(ours)
            row.append(f"{times[theirs] / times[ours]:.2f}" if has_ratio else "")
        rows.append(row)
    return _table(["network", "task", "pairs", "size", *TIMES.values(), *RATIOS], rows)


def _last_lines(part):
    lines = part.log.read_text(encoding="utf-8", errors="replace").splitlines()
    lines = [line.rstrip() for line in lines if line.strip()]
    # Lines are shortened last, because the remainder of a private name would not be recognized.
    public = _public("\n".join(lines[-LOG_LINES:]), part)
    return "\n".join(line[:LINE_LENGTH] for line in public.splitlines())


def _public(text, part):
    """Return the output of a part without private folders and names."""
    text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", text)  # a color code would hide the beginning of a path
    known = {str(part.folder): "SCRATCH", sys.prefix: "PYTHON"}
    text = PathMask(known).text(text)

    # PathMask does not see a path that is joined to other text, as in a compiler's option -I/home/me/include.
    folders = known | {str(SHIPPED): ".", str(Path.home()): "~"}
    for folder in sorted(folders.keys() - {"/"}, key=len, reverse=True):
        text = re.sub(rf"{re.escape(folder)}(?!\w)", folders[folder], text)

    host = platform.node()
    names = {host: "HOST", host.partition(".")[0]: "HOST"}
    with suppress(OSError, KeyError):  # a container's user may have no name
        names[getpass.getuser()] = "USER"
    for name, placeholder in names.items():
        if name not in ("", "root", "localhost"):
            text = re.sub(rf"(?<![^\W_]){re.escape(name)}(?![^\W_])", placeholder, text)
    return text
