"""Where the hub may differ from sshd. moat-hub(8) explains each name under DIFFERENCES FROM SSHD."""

import re
from pathlib import Path

# The hub admits, or starts, where sshd does not.
LOOSER = ["system-rules", "saved-text", "bad-ca-line", "lenient-syntax", "own-options", "one-name",
          "virtual-endpoints"]
# sshd admits, or starts, where the hub does not.
STRICTER = ["default-deny", "missing-features", "weak-keys", "doubtful-values"]


def documented():
    """The two lists as the manual has them."""
    page = (Path(__file__).resolve().parents[3] / "man/moat-hub.8.md").read_text("utf-8")
    section = page.partition("\n## DIFFERENCES FROM SSHD\n")[2].partition("\n## ")[0]
    return [re.findall(r"^- `([a-z-]+)`:", part, re.M) for part in section.split("\n### ")[1:]]
