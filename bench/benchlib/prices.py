"""The unfavourable figures that moat accepts, and why. bench/report marks all others as unexplained.

Add a line only after finding the cause, and only if a fix would remove a feature or cost more than it gains.
"""
import re
from typing import NamedTuple, Optional

from .table import Cell


class Price(NamedTuple):
    """`row`, `key` and `column` are regular expressions, which must match the whole name."""

    part: str
    row: str
    key: str  # of table.LABELS
    reason: str
    column: str = ".*"


PRICES = [
    Price("degraded", "8% loss under a steady 300 puts/s", "elections",
          "If packet loss stalls both of the leader's connections for a second, the followers elect a new leader."),
    Price("ssh", "upload over IP packets .*", "server_ms_per_mb",
          "moat's keepalive probes make this upload about 50% faster, and sshd needs CPU time to answer them.",
          "moat tunnel → sshd"),
    Price("tenants", "16,384 endpoints .*", "echo_ms",
          "The hub enlarges its table of endpoints in one step, which takes a few milliseconds at this limit."),
    Price("limits", "a flood of 700 kB rewrites", "put_ratio",
          "moat stores these puts. etcd has exceeded its quota and rejects them, which needs no disk write."),
]


def reason(part: str, cell: Cell) -> Optional[str]:
    """Return why moat accepts a loss."""
    return next((price.reason for price in PRICES if price.part == part
                 and all(map(re.fullmatch, (price.row, price.column, price.key), cell))), None)
