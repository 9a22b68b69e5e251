"""Runs test programs in parallel, shows their output, and adds up their closing lines."""

import concurrent.futures
import os
import re
import subprocess
import threading
import time
from pathlib import Path
from typing import NamedTuple

import results
from harness import knob

DURATIONS = Path(__file__).resolve().parents[2] / "durations.txt"
CLOSING_LINE = re.compile(r"(\d+) passed, (\d+) failed(?:, (\d+) skipped)?\n")
# A test file waits for more than half of its time. More jobs only slow each test down.
JOBS = knob("MOAT_JOBS", min(2 * len(os.sched_getaffinity(0)) + 1, 12))
_printing = threading.Lock()


class Outcome(NamedTuple):
    """What one program did. counts is (passed, failed, skipped)."""

    name: str
    counts: tuple
    seconds: float
    output: str


def _show(text):
    with _printing:
        print(text, end="", flush=True)


def _run_one(name, command):
    begun = time.monotonic()
    counts, output = None, ""
    failure = ""  # is shown in one piece, so that no line of another process lands inside it
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, errors="replace") as process:
        for line in process.stdout:
            closing = CLOSING_LINE.fullmatch(line)
            counts = closing and tuple(map(int, closing.groups("0")))
            output += "" if closing else line
            if failure and line.startswith("    "):
                failure += line
                continue
            _show(failure)
            failure = line if line.startswith("FAILED") else ""
            if not failure and not closing:
                _show(line)
    _show(failure)
    # A runner that passed no test exits with 1, which is normal if all its tests were skipped.
    if not counts or process.returncode not in (0, int(counts[1] > 0 or counts[0] == 0)):
        line = f"FAILED   {name} ended abnormally, with exit status {process.returncode}\n"
        _show(line)
        counts, output = (0, 1, 0), output + line
    elif counts[1] and not re.search("^FAILED", output, re.M):
        output += f"FAILED   {name}: {counts[1]} failed; the details are above\n"
    return Outcome(name, counts, time.monotonic() - begun, output)


def longest_first(commands):
    """Order the commands by their recorded durations, so that no long one runs alone at the end."""
    rows = [line.split() for line in DURATIONS.read_text("utf-8").splitlines() if not line.startswith("#")]
    seconds = {name: int(number) for number, name in rows}
    return dict(sorted(commands.items(), key=lambda item: -seconds.get(item[0], 0)))


def record_durations(outcomes):
    rows = sorted(((round(o.seconds), o.name) for o in outcomes if o.seconds >= 10), reverse=True)
    header = "# Seconds of the longer jobs of `make test`, which start first. From tests/run --record.\n"
    DURATIONS.write_text(header + "".join(f"{seconds} {name}\n" for seconds, name in rows), "utf-8")


def run(commands, jobs=JOBS):
    """Run the commands, given by name, in their order and `jobs` at a time. Return their outcomes."""
    outcomes = []
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        tasks = [pool.submit(_run_one, name, command) for name, command in commands.items()]
        for task in concurrent.futures.as_completed(tasks):
            outcomes.append(task.result())
            failed = sum(outcome.counts[1] for outcome in outcomes)
            _show(f"-- {len(outcomes)} of {len(tasks)} files done; failed tests so far: {failed}\n")
    finally:
        pool.shutdown(cancel_futures=True)  # after Ctrl-C, start no more files
    return outcomes


def summarize(outcomes):
    """Print what was skipped and what failed. Return the sums, (passed, failed, skipped)."""
    passed, failed, skipped = (sum(outcome.counts[i] for outcome in outcomes) for i in range(3))
    output = "".join(outcome.output for outcome in outcomes)
    found = results.parse(output)
    if report := results.skip_report(found):
        print("Tests that were skipped, wholly or in part, and how to run them:\n" + report)
    if system := os.environ.get("MOAT_EXPECTED_SKIPS"):
        for skip in results.unexpected_skips(found, system):
            print(f"FAILED   {skip.title}\n    a skip that tests/expected-skips.txt lacks: {skip.note}")
            failed, skipped = failed + 1, skipped - 1
    if failures := re.findall("^FAILED +(.*)", output, re.M):
        print("Tests that failed:\n  " + "\n  ".join(failures))
    return passed, failed, skipped
