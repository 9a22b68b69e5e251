"""Find the figures in which moat is worse than the program beside it, or misses its target.

Figures are compared as they are printed, and no margin is allowed for noise.
"""
from typing import Iterator, List, NamedTuple, Optional

from .table import HIGHER, NEUTRAL, TARGET, Cell, Table, number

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


def badness(table: Table, cell: Cell) -> Optional[float]:
    """Return a figure as it is printed, with the sign that makes lower better."""
    value = table.value(*cell)
    if value is None:
        return None
    return float(number(value).replace(",", "")) * (-1 if cell[2] in HIGHER else 1)


def worse(table: Table, ours: Cell, others: List[Cell]) -> Iterator[Loss]:
    """Yield a loss to the best of the other cells, if there is one."""
    own = badness(table, ours)
    known = [(value, cell) for cell in others if (value := badness(table, cell)) is not None]
    if own is not None and known and min(known)[0] < own:
        yield Loss(ours, min(known)[1])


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
