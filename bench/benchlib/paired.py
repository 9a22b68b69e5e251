"""Decide from paired rounds whether a build is worse than another one."""
import math
import statistics
from typing import Callable, Iterator, List, NamedTuple, Tuple

from .table import HIGHER, Table

NEW, OLD = "moat", "other"
CHANCE_MAX = 0.005  # about 200 figures are tested, so a laxer bound would flag several by chance
PAIRS_MIN = 8  # with fewer, no result is that unlikely
CHANGE_MIN = 0.03
UNCLEAR_MIN = 0.25
UNRELATED = ("disk_ms",)  # does not depend on the build
# With so many pairs, two equal builds differ by more than the spread in under 0.1% of the figures.
SPREAD_PAIRS_MIN = 6
Pairs = List[Tuple[float, float]]  # the old and the new figure of each pass


class Verdict(NamedTuple):
    """The comparison of one figure."""

    row: str
    key: str
    old: float
    new: float
    spread: float
    worse_pairs: int
    pairs: int
    word: str


def chance(hits: int, tosses: int) -> float:
    """Return the probability of at least so many heads with a fair coin (the sign test)."""
    return float(sum(math.comb(tosses, k) for k in range(hits, tosses + 1)) / 2**tosses)


def loss(old: float, new: float, key: str) -> float:
    """Return by what share the new figure is worse; it is negative if the figure is better."""
    if old == new:
        return 0
    change = (new - old) / abs(old) if old else math.copysign(math.inf, new)
    return -change if key in HIGHER else change


def by_signs(pairs: Pairs, key: str) -> str:
    """Return "worse" or "better" for a change that is both consistent and large enough."""
    losses = [loss(old, new, key) for old, new in pairs]
    median = statistics.median(losses)
    agreeing = sum(x * median > 0 for x in losses)
    if abs(median) >= CHANGE_MIN and chance(agreeing, len(losses)) <= CHANCE_MAX:
        return "worse" if median > 0 else "better"
    return "unclear" if median >= UNCLEAR_MIN else "same"


def spread(pairs: Pairs) -> float:
    """Return the larger of the two builds' ranges."""
    return float(max(max(side) - min(side) for side in zip(*pairs)))


def by_spread(pairs: Pairs, key: str) -> str:
    """Return "worse" or "better" if the medians differ by more than the spread, and by enough to matter."""
    old, new = (statistics.median(side) for side in zip(*pairs))
    if abs(new - old) <= spread(pairs) or abs(loss(old, new, key)) < CHANGE_MIN:
        return "same"
    return "worse" if loss(old, new, key) > 0 else "better"


def pairs_of(passes: List[Table], row: str, key: str) -> Pairs:
    """Return the old and the new figure of each pass that has both."""
    both = ((table.value(row, OLD, key), table.value(row, NEW, key)) for table in passes)
    return [(old, new) for old, new in both if old is not None and new is not None]


def verdicts(passes: List[Table], judge: Callable[[Pairs, str], str] = by_signs) -> Iterator[Verdict]:
    """Compare each figure. A row with a failed round in any pass gets no verdict."""
    failed = {row for table in passes for row in table.data["failed"]}
    figures = {(row, key): None for table in passes for row in table.data["rows"]
               for key in table.keys(row) if row not in failed and key not in UNRELATED}
    for row, key in figures:
        pairs = pairs_of(passes, row, key)
        if not pairs:  # only the floor has this figure
            continue
        losses = [loss(old, new, key) for old, new in pairs]
        old, new = (statistics.median(side) for side in zip(*pairs))
        yield Verdict(row, key, old, new, spread(pairs), sum(x > 0 for x in losses), len(pairs),
                      judge(pairs, key))
