"""The unfavourable figures that are the price of a feature. bench/report marks all others as unexplained.

Add a line only after profiling the row, and only if removing the cost would remove the feature.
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
    Price("switch", "longest pause in the switch", "ms|worst_ms",
          "A switch copies each member's database, which slows a disk that the members share."),
]


def reason(part: str, cell: Cell) -> Optional[str]:
    """Return why moat accepts a loss."""
    return next((price.reason for price in PRICES if price.part == part
                 and all(map(re.fullmatch, (price.row, price.column, price.key), cell))), None)
