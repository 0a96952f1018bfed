"""The runner of ``make gpu-check``, with stand-ins for its parts."""

import sys
import time

from tests.gpu.check import IDLE, SUMMARY, Part, check

TIMES = """network,task,pairs,height,width,plain_ms,compile_alone_ms,supcore_ms,compiled_ms
psmnet,step,2,256,640,90,45,30,
"""


def test_a_failure_or_timeout_ends_no_other_part_and_the_report_is_fit_for_sharing(tmp_path, monkeypatch, capsys):
    home = tmp_path / "home/alice"
    home.mkdir(parents=True)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setattr("getpass.getuser", lambda: "alice")
    monkeypatch.setattr("platform.node", lambda: "wonderland.example.org")
    output = tmp_path / "output"

    def part(name, code, limit=600, **options):
        prelude = f"import os, time; from pathlib import Path; os.chdir({str(tmp_path / name)!r})\n"
        return Part(name, [sys.executable, "-c", prelude + code], tmp_path / name, output / name, limit, **options)

    message = f"no {home}/secret/net.py for alice on wonderland, with -I{home}/include"
    timing = f"""
while not Path({IDLE!r}).exists():
    time.sleep(0.01)
assert Path("../passing/{SUMMARY}").exists()
Path({str(output / "times.csv")!r}).write_text({TIMES!r})
"""
    parts = [
        part("timing", timing, processes=0, is_last=True),
        part("failing", f"raise SystemExit({message!r})"),
        part("hanging", "time.sleep(600)", limit=0.2),
        part("passing", f"Path({SUMMARY!r}).write_text('plausible')", after="hanging"),
    ]

    assert check(parts, 2, {"gpu": "stand-in"}, output, time.monotonic()) == 1
    assert [each.status for each in parts] == ["passed", "failed", "timed out", "passed"]
    report = (output / "report.md").read_text(encoding="utf-8")
    assert report in capsys.readouterr().out
    assert "| plausible |" in report
    assert "| 90.00 | 45.00 | 30.00 |  | 3.00 |  | 1.50 |  |" in report
    assert "no FOLDER1/net.py for USER on HOST, with -I~/include" in report
    assert str(tmp_path) not in report
