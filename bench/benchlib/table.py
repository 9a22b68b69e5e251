"""The results of a benchmark: each round's figures by row and server, and the failures."""
import statistics
from typing import Any, Dict, Iterator, List, Optional

from .load import Figures

FAILED = "FAILED"
FLOOR = "echo"  # the column of bench/echo.c
# Lower is better for every figure except the rate and the share of prompt requests.
LABELS = {
    "rate": "operations/s", "cpu_us": "CPU µs/operation", "p50_ms": "p50 ms", "p99_ms": "p99 ms",
    "ms": "ms", "worst_ms": "worst ms", "cpu_ms": "CPU ms",
    "VmRSS": "VmRSS MB", "RssAnon": "RssAnon MB", "size_mb": "size MB",
    "before_ms": "p99 ms before", "during_ms": "p99 ms during", "longest_ms": "longest wait ms",
    "copying_ms": "p99 ms during a plain write",
    "took_ms": "duration ms", "unfinished_ms": "still running after ms",
    "disk_ms": "ms for the disk alone", "elections": "elections",
    "written_kb": "kB written/operation", "directory_mb": "directory MB",
    "quiet_ms": "p99 ms without", "ratio": "ratio", "join_ms": "ms for a new member",
    "read_mb": "MB read", "lost_mb": "MB that left the page cache", "added_mb": "MB that entered it",
    "writes": "writes", "cpu_s": "CPU s", "written_mb": "MB written", "payload_mb": "MB of payload (floor)",
    "probe_ms": "probe's put, p99 ms", "store_ms": "store's update, mean ms",
    "api_ms": "API request, p99 ms", "compactions": "compactions", "mean_mb": "mean VmRSS MB",
    "prompt": "% prompt", "last_slow_s": "last slow request at s", "failures": "failed requests",
    "p50_before_ms": "p50 ms before", "p90_ms": "p90 ms", "sent_ratio": "bytes sent ÷ data",
    "leases_lost": "leases lost", "pause_ms": "longest pause ms", "exits": "members that exited",
    "idle_ms": "CPU ms/s",
}
# One bad round must show in these figures, so a cell is their maximum instead of their median.
MAXIMA = ("worst_ms", "longest_ms", "elections", "failures", "leases_lost", "pause_ms", "exits")


def number(value: float) -> str:
    """Return a figure with about three significant digits."""
    return f"{value:,.0f}" if abs(value) >= 99.95 else f"{value:.3g}"


def markdown(head: List[str], lines: List[List[str]], text_columns: int = 1) -> str:
    """Return a Markdown table whose columns are also aligned in a terminal."""
    widths = [max(3, *map(len, column)) for column in zip(head, *lines)]
    rule = ["-" * w if i < text_columns else "-" * (w - 1) + ":" for i, w in enumerate(widths)]
    return "\n".join(
        "| " + " | ".join(cell.ljust(w) if i < text_columns else cell.rjust(w)
                          for i, (cell, w) in enumerate(zip(line, widths))) + " |"
        for line in (head, rule, *lines))


class Table:
    """`data` is the JSON form. A cell with a failed round has no figures, whatever the others had."""

    def __init__(self, data: Optional[Dict[str, Any]] = None) -> None:
        self.data = data or {"servers": [], "rows": {}, "failed": {}, "left_out": {}}

    def _cell(self, row: str, server: str) -> Any:
        if server not in self.data["servers"]:
            self.data["servers"].append(server)
        return self.data["rows"].setdefault(row, {}).setdefault(server, {})

    def add(self, row: str, server: str, figures: Figures) -> None:
        """Record one round."""
        for key, value in figures.items():
            self._cell(row, server).setdefault(key, []).append(value)

    def fail(self, row: str, server: str, why: str) -> None:
        """Record a failed round."""
        self._cell(row, server)
        self.data["failed"].setdefault(row, {}).setdefault(server, why)

    def failed(self, row: str, server: str) -> bool:
        """Return whether a round of this cell has failed."""
        return server in self.data["failed"].get(row, {})

    def values(self, row: str, server: str, key: str) -> List[float]:
        """Return each round's figure."""
        if self.failed(row, server):
            return []
        return list(self.data["rows"].get(row, {}).get(server, {}).get(key, []))

    def value(self, row: str, server: str, key: str) -> Optional[float]:
        """Return the figure that stands for all rounds."""
        values = self.values(row, server, key)
        if not values:
            return None
        return max(values) if key in MAXIMA else statistics.median(values)

    def text(self, row: str, server: str, key: str) -> str:
        """Return a cell as it is printed."""
        value = self.value(row, server, key)
        if value is None:
            return FAILED if self.failed(row, server) else "–"
        return number(value)

    def keys(self, row: str) -> List[str]:
        """Return the names of a row's figures."""
        return list({key: None for cell in self.data["rows"][row].values() for key in cell})

    def notes(self) -> Iterator[str]:
        """Yield a list item for each failed cell, and for each row that could not be measured."""
        for row, servers in self.data["failed"].items():
            for server, why in servers.items():
                yield f"- {FAILED}: {row}, {server}: {why}"
        for row, why in self.data["left_out"].items():
            yield f"- Not measured: {row}: {why}"

    def _loads(self, rows: List[str], keys: List[str], servers: List[str]) -> str:
        columns = [(key, server) for key in keys for server in servers]
        head = [f"{LABELS[key]}: {s}" if s == servers[0] else s for key, s in columns]
        lines = [[row, *(self.text(row, s, key) for key, s in columns)] for row in rows]
        return markdown(["load", *head], lines)

    def render(self) -> str:
        """Return all rows as Markdown."""
        everyone = self.data["servers"]
        servers = [server for server in everyone if server != FLOOR]
        loads = [row for row in self.data["rows"] if "rate" in self.keys(row)]
        parts = []
        if loads:
            parts.append(self._loads(loads, ["rate", "cpu_us"], everyone))
            parts.append(self._loads(loads, ["p50_ms", "p99_ms"], servers))
        lines = [[row * (i == 0), LABELS.get(key, ""), *(self.text(row, s, key) for s in servers)]
                 for row in self.data["rows"] if row not in loads
                 for i, key in enumerate(self.keys(row) or [""])]
        if lines:
            parts.append(markdown(["measurement", "figure", *servers], lines, 2))
        return "\n\n".join(filter(None, [*parts, "\n".join(self.notes())]))
