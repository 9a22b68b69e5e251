"""Tell deliberate leadership transfers from the elections that follow the loss of a leader."""
import re
from typing import Dict, NamedTuple

from .load import Figures


class Leadership(NamedTuple):
    """A cluster's highest Raft term, and the page /metrics of each running member by its process ID."""

    term: int
    pages: Dict[int, str]


def count(page: str) -> int:
    """Return how often a member has transferred the leadership with success. etcd never does so by itself."""
    return sum(int(float(n)) for n in re.findall(r"^moat_leader_moves_total{.*} (\S+)", page, re.M))


def since(before: Leadership, after: Leadership) -> Figures:
    """Return the elections and the transfers. Each term that no successful transfer began is an election."""
    transfers = sum(count(page) - count(before.pages.get(pid, "")) for pid, page in after.pages.items())
    return {"elections": after.term - before.term - transfers, "transfers": transfers}
