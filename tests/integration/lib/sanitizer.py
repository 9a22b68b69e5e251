"""Collects the reports of ASan and UBSan from every process that a test starts.

A test may kill a server or expect a command to fail, so exit statuses would not reveal every report.
"""

import os
import subprocess
import sys
from pathlib import Path

from harness import MOAT

REPORTS = Path("/tmp/moat-sanitizer-reports")  # as in sanitizer.c


def prepare():
    """Give this process and its children a report directory that no other test file sees."""
    if bytes(REPORTS) not in Path(MOAT).read_bytes():
        sys.exit(f"{MOAT} is not the sanitized program. Run: make check ONLY=sanitized")
    if os.environ.get("MOAT_TEST_MOUNTS") != "1":
        sys.exit("Collecting sanitizer reports requires a mount namespace. Run the tests as root.")
    REPORTS.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=1777", "none", REPORTS], check=True)


def take_reports():
    """Return the text of the reports that were written since the last call."""
    text = ""
    for path in sorted(REPORTS.iterdir()):
        text += f"sanitizer {path.name}:\n{path.read_text('utf-8', 'replace')[:4000]}\n"
        path.unlink()
    return text
