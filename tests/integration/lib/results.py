"""Reads the result lines that the runners print, and reports the skipped tests."""

import collections
import re
from pathlib import Path
from typing import NamedTuple

EXPECTED_SKIPS = Path(__file__).resolve().parents[2] / "expected-skips.txt"
NAMES_MAX = 6
_TIMED = re.compile(r"(ok|FAILED|left out|later) +(.*?) \(\d+\.\d s(?:; (.*))?\)")
_UNTIMED = re.compile(r"(left out) +(.*?): (.*)")


class Result(NamedTuple):
    """The verdict is "ok", "FAILED", "left out" or "later". The note of a skipped test is the reason."""

    verdict: str
    title: str
    note: str


def parse(output):
    matches = (_TIMED.fullmatch(line) or _UNTIMED.fullmatch(line) for line in output.splitlines())
    return [Result(*match.groups("")) for match in matches if match]


def complete(results):
    """The titles of the tests that passed without skipping a part."""
    return {r.title for r in results} - {r.title for r in results if r.verdict != "ok"}


def unreported(titles, output, earlier):
    """The titles that have no result in this output, and that an earlier tier has not completed."""
    done = complete(earlier)
    # Not parse(): a test's child process may have written in front of the result line.
    return [title for title in titles if title not in done and f" {title} (" not in output]


def skip_report(results):
    """Each reason once, with the number of tests and their files."""
    files = collections.defaultdict(list)
    for result in results:
        if result.verdict in ("left out", "later"):
            files[result.note].append(result.title.split(":")[0])
    lines = []
    for reason, names in sorted(files.items(), key=lambda item: -len(item[1])):
        unique = sorted(set(names))
        more = f" and {len(unique) - NAMES_MAX} more" if len(unique) > NAMES_MAX else ""
        lines += [f"{len(names):5}  {reason}", f"       in {', '.join(unique[:NAMES_MAX])}{more}"]
    return "\n".join(lines)


def unexpected_skips(results, system):
    """The skipped tests whose reason tests/expected-skips.txt does not list for this kind of system."""
    rows = [line.split(None, 1) for line in EXPECTED_SKIPS.read_text("utf-8").splitlines() if line]
    expected = [row[1] for row in rows if row[0] in ("any", system)]
    return [r for r in results
            if r.verdict == "left out" and not any(text in f"{r.title}: {r.note}" for text in expected)]
