"""Find the figures in which moat is worse than the program beside it, or misses its target.

A figure is unfavourable if it is worse than the other one by more than the margin. Figures and
margins are compared as they are printed, so that a reader can repeat the comparison.
"""
from decimal import Decimal
from typing import Iterator, List, NamedTuple, Optional

from .table import FAULTS, HIGHER, NEUTRAL, ROUNDS_MIN, TARGET, Cell, Table, number

# Each column that measures moat, and the columns that it competes with.
RIVALS = {
    "moat": ("3.4", "3.7", "sshd", "cfssl", "haproxy"),
    "ssh → hub": ("ssh → sshd",),
    "moat tunnel → sshd": ("ssh → sshd",),
    "moat tunnel → hub": ("ssh → sshd", "ssh → hub", "moat tunnel → sshd"),
}
# In bench/switch, a column is the etcd version that the cluster starts with, and moat competes with a row.
SWITCH, RESTART = "longest pause in the switch", "longest pause in a rolling restart of etcd"


class Loss(NamedTuple):
    """One unfavourable figure. A failed or unfinished measurement has no other figure."""

    ours: Cell
    theirs: Optional[Cell] = None


def printed(value: float) -> Decimal:
    """Return a figure as it is printed."""
    return Decimal(number(value).replace(",", ""))


def badness(table: Table, cell: Cell) -> Optional[Decimal]:
    """Return a figure with the sign that makes lower better."""
    value = table.value(*cell)
    return None if value is None else printed(value) * (-1 if cell[2] in HIGHER else 1)


def margin(table: Table, ours: Cell, theirs: Cell) -> Decimal:
    """Return the larger of the two spreads, with these exceptions.

    One fault in one round is a loss. A target is a promise, so moat's own spread excuses no miss, but
    a target that is derived from a measurement has a spread. Too few rounds show no spread.
    """
    cells = [theirs] if theirs[1] == TARGET else [ours, theirs]
    if ours[2] in FAULTS or any(len(table.values(*cell)) < ROUNDS_MIN for cell in cells):
        return Decimal(0)
    return printed(max(table.spread(*cell) for cell in cells))


def worse(table: Table, ours: Cell, others: List[Cell]) -> Iterator[Loss]:
    """Yield a loss to the best of the cells that beat ours by more than the margin, if there is one."""
    own = badness(table, ours)
    better = [(value, cell) for cell in others if own is not None and (value := badness(table, cell)) is not None
              and own - value > margin(table, ours, cell)]
    if better:
        yield Loss(ours, min(better)[1])


def losses(table: Table) -> Iterator[Loss]:
    """Yield the unfavourable figures of a table, in its order."""
    for row, cells in table.data["rows"].items():
        for column in (column for column in cells if column in RIVALS or row == SWITCH):
            if table.failed(row, column):
                yield Loss((row, column, ""))
                continue
            for key in (key for key in cells[column] if key not in NEUTRAL):
                ours = (row, column, key)
                if key == "unfinished_ms":
                    yield Loss(ours)
                elif row == SWITCH:
                    yield from worse(table, ours, [(RESTART, column, key)])
                else:
                    yield from worse(table, ours, [(row, rival, key) for rival in RIVALS[column]])
                    yield from worse(table, ours, [(row, TARGET, key)])


def name(cell: Cell) -> str:
    """Return what a cell has measured."""
    row, column, _ = cell
    if column[0].isdigit():
        return {SWITCH: "from ", RESTART: "rolling restart of "}.get(row, "") + f"etcd {column}"
    return column
