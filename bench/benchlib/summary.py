"""Select the main figures from the results of bench/all, for the manual and the chart."""
import re
from typing import Dict, List, NamedTuple, Optional

from .chart import Bar, Panel
from .table import FAILED, FLOOR, Cell, Table, markdown

SERVERS = ("moat", "3.4", "3.7")
UNITS = {"cpu_us": "µs", "cpu_s": "s", "VmRSS": "MB", "written_mb": "MB",
         "prompt": "%"}  # the others are in ms


class Line(NamedTuple):
    """A figure of the summary. The group in `row` replaces {} in the title."""

    title: str
    part: str
    row: str
    key: str
    places: str = ""  # "readme", "chart" or both
    floor_key: str = ""  # of moat's cell; by default, the floor is the echo server's figure
    floor_column: str = FLOOR


KILL = "writes resume after kill -9 of the leader"
SILENT = "writes resume after the leader goes silent"
STOPPED = "cold start after a clean stop with (.*)"
COLD, WARM = (f"a hot key beside 64 gets of {kind} keys in .*" for kind in ("cold", "warm"))
EXPIRY = " during the expiry of a lease with (.*) keys"
KUBERNETES = "update (.*) nodes and .* pods"
LINES = [
    Line("Time until writes resume after kill -9 of the leader", "cluster", KILL, "ms", "readme chart"),
    Line("Time until writes resume after kill -9 of the leader, worst", "cluster", KILL, "worst_ms"),
    Line("Time until writes resume after the leader goes silent", "cluster", SILENT, "ms", "chart"),
    Line("Time until writes resume after the leader goes silent, worst", "cluster", SILENT, "worst_ms"),
    Line("Time until three new members have a leader", "cluster", "three members start .*", "ms"),
    Line("Requests served within 150 ms while a follower's link to the leader is cut", "degraded",
         "cut link .*", "prompt", "readme"),
    Line("Requests served within 150 ms while the leader's disk hangs", "degraded", ".* disk hangs .*",
         "prompt", "readme"),
    Line("Median latency while a follower's disk takes 300 ms per sync", "degraded", "a follower's syncs .*",
         "p50_ms", "readme"),
    Line("CPU time per put, with 1,000 puts in flight", "run", "put 10x100", "cpu_us", "readme chart"),
    Line("CPU time per linearizable get, with 100 connections", "run", "get c100", "cpu_us"),
    Line("CPU time per list of 10,000 keys", "run", "list 10k keys", "cpu_us", "chart"),
    Line("CPU time per watch event, one watcher per connection", "run", "watch .* a connection each",
         "cpu_us", "chart"),
    Line("Longest get while a lease with {} keys expires", "run", "gets" + EXPIRY, "longest_ms", "chart"),
    Line("Longest put while a lease with {} keys expires", "run", "puts" + EXPIRY, "longest_ms"),
    Line("Memory of an idle member", "run", "memory when idle", "VmRSS"),
    Line("Memory of a member with {} million keys", "run", "memory after loading (.*)M keys", "VmRSS",
         "readme chart"),
    Line("Time to start with {} of data and a cold page cache", "large", STOPPED, "ms", "readme chart",
         "disk_ms"),
    Line("Time to start with {} of data and a cold page cache, after kill -9", "large",
         "cold start after kill -9 with (.*)", "ms"),
    Line("Get of a hot key during 64 gets of warm keys, p99", "large", WARM, "p99_ms"),
    Line("Get of a hot key during 64 gets of cold keys, p99", "large", COLD, "p99_ms"),
    Line("Get of a hot key during 64 gets of cold keys, worst", "large", COLD, "longest_ms"),
    Line("Kubernetes with {} nodes: CPU time of three members", "apiserver", KUBERNETES, "cpu_s", "readme",
         floor_column="floor"),
    Line("Kubernetes with {} nodes: peak memory of three members", "apiserver", KUBERNETES, "VmRSS", "readme"),
    Line("Kubernetes with {} nodes: disk writes of three members", "apiserver", KUBERNETES, "written_mb",
         floor_key="payload_mb"),
    Line("Kubernetes with {} nodes: latency of a put, p99", "apiserver", KUBERNETES, "probe_ms"),
]


class Figure(NamedTuple):
    """A line with its results. The cells and the bars are those of SERVERS, and last of the floor."""

    line: Line
    cells: List[Cell]
    panel: Panel


def columns(facts: Dict[str, str]) -> List[str]:
    """Return the servers' names with their versions."""
    return [server if server == "moat" else f"etcd {facts[f'etcd {server}']}" for server in SERVERS]


def find(tables: Dict[str, Table], facts: Dict[str, str], line: Line) -> Optional[Figure]:
    """Return a line's figures, unless the results lack its row."""
    table = tables.get(line.part, Table())
    found = next(filter(None, (re.fullmatch(line.row, row) for row in table.data["rows"])), None)
    if not found:
        return None
    floor = ("moat", line.floor_key) if line.floor_key else (line.floor_column, line.key)
    cells = [*((found[0], server, line.key) for server in SERVERS), (found[0], *floor)]
    bars = []
    for name, cell in zip([*columns(facts), "floor"], cells):
        value = table.value(*cell)
        bars.append(Bar(name, value, table.text(*cell, UNITS.get(line.key, "ms"))))
    return Figure(line, cells, Panel(line.title.format(*found.groups()), bars))


def panels(figures: List[Figure], place: str) -> List[Panel]:
    """Return the figures for a place, without their floors."""
    return [Panel(f.panel.title, f.panel.bars[:-1]) for f in figures if place in f.line.places]


def ratio(bars: List[Bar]) -> str:
    """Return the better etcd's figure divided by moat's, unless the figure is a percentage."""
    ours, *theirs = bars[:len(SERVERS)]
    if "%" in ours.text or any(entry.text == FAILED for entry in (ours, *theirs)):
        return "–"
    values = [entry.value for entry in theirs if entry.value]
    return f"{min(values) / ours.value:.1f}" if values and ours.value else "–"


def headline(figures: List[Figure], facts: Dict[str, str]) -> str:
    """Return the README's table."""
    lines = [[panel.title, *(entry.text for entry in panel.bars)] for panel in panels(figures, "readme")]
    return markdown(["Measurement", *columns(facts)], lines)


def overview(figures: List[Figure], facts: Dict[str, str]) -> str:
    """Return the table of all main figures."""
    lines = [[f.panel.title, *(entry.text for entry in f.panel.bars), ratio(f.panel.bars)] for f in figures]
    return markdown(["Measurement", *columns(facts), "floor", "better etcd ÷ moat"], lines)
