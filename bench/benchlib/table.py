"""The results of a benchmark: each round's figures by row and server, and the failures."""
import argparse
import json
import statistics
from pathlib import Path
from typing import Any, Dict, Iterator, List, Optional, Tuple

from . import quiet
from .load import Figures

FAILED = "FAILED"
FLOOR = "echo"  # the column of bench/echo.c
TARGET = "target"  # the column of the highest figures that moat aims at
ROUNDS_MIN = 3  # with fewer, the spread says too little about the noise
UNQUIET = "†"
Cell = Tuple[str, str, str]  # row, server and key
# Lower is better for every figure that is not in HIGHER or NEUTRAL.
LABELS = {
    "rate": "operations/s", "cpu_us": "CPU µs/operation", "p50_ms": "p50 ms", "p99_ms": "p99 ms",
    "ms": "ms", "worst_ms": "worst ms", "cpu_ms": "CPU ms",
    "VmRSS": "VmRSS MB", "RssAnon": "RssAnon MB", "size_mb": "size MB",
    "before_ms": "p99 ms before", "during_ms": "p99 ms during", "longest_ms": "longest wait ms",
    "copying_ms": "p99 ms during a plain write",
    "took_ms": "duration ms", "unfinished_ms": "still running after ms",
    "disk_ms": "ms for the disk alone", "elections": "elections", "transfers": "leadership transfers",
    "written_kb": "kB written/operation", "directory_mb": "directory MB",
    "quiet_ms": "p99 ms without", "ratio": "ratio", "join_ms": "ms for a new member",
    "read_mb": "MB read", "lost_mb": "MB that left the page cache", "added_mb": "MB that entered it",
    "writes": "writes", "cpu_s": "CPU s", "written_mb": "MB written", "payload_mb": "MB of payload (floor)",
    "probe_ms": "probe's put, p99 ms", "store_ms": "store's update, mean ms",
    "api_ms": "API request, p99 ms", "compactions": "compactions", "mean_mb": "mean VmRSS MB",
    "prompt": "% prompt", "last_slow_s": "last slow request at s", "failures": "failed requests",
    "p50_before_ms": "p50 ms before", "p90_ms": "p90 ms", "sent_ratio": "bytes sent ÷ data",
    "leases_lost": "leases lost", "pause_ms": "longest pause ms", "exits": "members that exited",
    "idle_ms": "CPU ms/s", "busy_ms": "CPU ms/s",
    "follower_p50_ms": "write at a follower, p50 ms", "follower_p99_ms": "write at a follower, p99 ms",
    "s": "s", "worst_s": "worst s", "requests": "requests", "late_s": "s beyond the grace period",
    "growth": "time ÷ time for the fewer users", "gb_per_cpu_s": "GB per CPU second",
    "watchers": "watchers at the member", "member_us": "member's CPU µs/operation",
    "proxy_us": "proxy's CPU µs/operation",
    "mb_per_s": "MB/s", "cpu_ms_per_mb": "CPU ms/MB, both ends", "server_ms_per_mb": "CPU ms/MB, server",
    "trips": "round trips/s", "tunnels": "tunnels", "tunnels_mb": "server's MB", "tunnel_kb": "kB/tunnel",
    "warm_mb": "VmRSS MB before", "logins_s": "server's CPU s for the first logins",
    "back_s": "s until all are back after a restart", "restart_s": "server's CPU s after the restart",
    "restart_kb": "kB/tunnel after the restart", "invite_s": "s for an invitation",
    "join_s": "s from a join until its forward listens", "revoke_s": "s from a revocation until its session ends",
    "loop_ms": "hold of the hub, ms", "helper_ms": "hold of the helper, ms",
    "quiet_login_ms": "quiet login, ms", "login_ms": "login under load, ms",
    "quiet_echo_ms": "quiet echo, ms", "echo_ms": "echo under load, ms",
    "sent": "ann's requests sent/s", "served": "ann's requests served/s", "cpu_percent": "server's CPU %",
    "quiet_put_ms": "bob's put before the flood, p99 ms", "put_ms": "bob's put during the flood, p99 ms",
    "put_ratio": "bob's put, during ÷ before",
    "quiet_get_ms": "bob's get before the flood, p99 ms", "get_ms": "bob's get during the flood, p99 ms",
    "get_ratio": "bob's get, during ÷ before", "alarms": "alarms", "absent": "members that do not serve",
}
HIGHER = ("rate", "prompt", "gb_per_cpu_s", "mb_per_s", "trips")
# These figures describe the load or the disk, so neither direction is better. The memory of idle tunnels
# is among them because the servers get different numbers of tunnels. A leadership transfer is a remedy,
# whose effect shows in the row's other figures.
NEUTRAL = ("writes", "payload_mb", "compactions", "requests", "sent", "served", "tunnels", "tunnels_mb",
           "disk_ms", "transfers")
FAULTS = ("elections", "failures", "leases_lost", "exits", "alarms", "absent")  # counts of what must not happen
# One bad round must show in these figures, so a cell is their maximum instead of their median.
MAXIMA = (*FAULTS, "transfers", "worst_ms", "longest_ms", "pause_ms", "worst_s", "invite_s", "join_s", "revoke_s")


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


def add_json_option(parser: argparse.ArgumentParser) -> None:
    """Add the option with which bench/all gets a script's table."""
    parser.add_argument("--json", type=Path, help="also save every round's figures in this file")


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
        if quiet.WATCH.gave_up and server != TARGET and not self.unquiet(row, server):
            self.data.setdefault("unquiet", {}).setdefault(row, []).append(server)

    def unquiet(self, row: str, server: str) -> bool:
        """Return whether a round of this cell began although the disk still stalled."""
        return server in self.data.get("unquiet", {}).get(row, [])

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

    def spread(self, row: str, server: str, key: str) -> float:
        """Return the difference between the highest and the lowest round."""
        values = self.values(row, server, key)
        return max(values) - min(values) if values else 0

    def text(self, row: str, server: str, key: str, unit: str = "") -> str:
        """Return a cell's figure as it is printed."""
        value = self.value(row, server, key)
        if value is None:
            return FAILED if self.failed(row, server) else "–"
        return f"{number(value)} {unit}".strip() + UNQUIET * self.unquiet(row, server)

    def full_text(self, row: str, server: str, key: str) -> str:
        """Return a cell's figure with its spread, or with the number of rounds if they are too few."""
        text, rounds = self.text(row, server, key), len(self.values(row, server, key))
        spread = self.spread(row, server, key)
        if not rounds or (server == TARGET and not spread):
            return text
        return f"{text} ({number(spread) if rounds >= ROUNDS_MIN else ('1 round', '2 rounds')[rounds - 1]})"

    def keys(self, row: str) -> List[str]:
        """Return the names of a row's figures."""
        return list({key: None for cell in self.data["rows"][row].values() for key in cell})

    def notes(self) -> Iterator[str]:
        """Yield a list item for each failed cell, each row that could not be measured, and each remark."""
        for row, servers in self.data["failed"].items():
            for server, why in servers.items():
                yield f"- {FAILED}: {row}, {server}: {why}"
        for row, why in self.data["left_out"].items():
            yield f"- Not measured: {row}: {why}"
        if self.data.get("unquiet"):
            yield f"- {UNQUIET} The disk did not become quiet before a round of this figure."
        for remark in self.data.get("remarks", []):
            yield f"- {remark}"

    def misses_target(self) -> bool:
        """Return whether one of moat's figures is above its target."""
        return any((self.value(row, "moat", key) or 0) > (self.value(row, TARGET, key) or 0)
                   for row, cells in self.data["rows"].items() for key in cells.get(TARGET, {}))

    def finish(self, path: Optional[Path]) -> int:
        """Print the table, and save it. Return the exit status: 1 after a failure or a missed target."""
        self.data["complete"] = True
        print(self.render())
        if path:
            path.write_text(json.dumps(self.data), "utf-8")
        return int(bool(self.data["failed"]) or self.misses_target())

    def _wide(self) -> str:
        keys = list({key: None for row in self.data["rows"] for key in self.keys(row)}) or ["ms"]
        lines = [[row, *(self.full_text(row, "moat", key) for key in keys)] for row in self.data["rows"]]
        return markdown(["load", *(LABELS[key] for key in keys)], lines)

    def _loads(self, rows: List[str], keys: List[str], servers: List[str]) -> str:
        columns = [(key, server) for key in keys for server in servers]
        head = [f"{LABELS[key]}: {s}" if s == servers[0] else s for key, s in columns]
        lines = [[row, *(self.full_text(row, s, key) for key, s in columns)] for row in rows]
        return markdown(["load", *head], lines)

    def render(self) -> str:
        """Return all rows as Markdown. A "wide" table has only moat's figures, each in its own column."""
        if self.data.get("wide"):
            return "\n\n".join(filter(None, [self._wide(), "\n".join(self.notes())]))
        everyone = self.data["servers"]
        servers = [server for server in everyone if server != FLOOR]
        loads = [row for row in self.data["rows"] if "rate" in self.keys(row)]
        parts = []
        if loads:
            parts.append(self._loads(loads, ["rate", "cpu_us"], everyone))
            parts.append(self._loads(loads, ["p50_ms", "p99_ms"], servers))
        lines = [[row * (i == 0), LABELS.get(key, ""), *(self.full_text(row, s, key) for s in servers)]
                 for row in self.data["rows"] if row not in loads
                 for i, key in enumerate(self.keys(row) or [""])]
        if lines:
            parts.append(markdown(["measurement", "figure", *servers], lines, 2))
        return "\n\n".join(filter(None, [*parts, "\n".join(self.notes())]))
