"""Select the main figures from the results of bench/all, for the manual and the chart."""
import re
from typing import Any, List, NamedTuple

from .chart import Bar, Panel
from .load import Failed
from .table import FAILED, FLOOR, Table, markdown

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
    Line("Writes resume after kill -9 of the leader", "cluster", KILL, "ms", "readme chart"),
    Line("Writes resume after kill -9 of the leader, worst", "cluster", KILL, "worst_ms"),
    Line("Writes resume after the leader goes silent", "cluster", SILENT, "ms", "chart"),
    Line("Writes resume after the leader goes silent, worst", "cluster", SILENT, "worst_ms"),
    Line("Three members start, until one leads", "cluster", "three members start .*", "ms"),
    Line("Start with {} and a cold cache", "large", STOPPED, "ms", "readme chart", "disk_ms"),
    Line("Start with {} and a cold cache, after kill -9", "large",
         "cold start after kill -9 with (.*)", "ms"),
    Line("Hot key's get during 64 gets of warm keys, p99", "large", WARM, "p99_ms"),
    Line("Hot key's get during 64 gets of cold keys, p99", "large", COLD, "p99_ms"),
    Line("Hot key's get during 64 gets of cold keys, worst", "large", COLD, "longest_ms"),
    Line("Longest get while a lease with {} keys expires", "run", "gets" + EXPIRY, "longest_ms",
         "chart"),
    Line("Longest put while a lease with {} keys expires", "run", "puts" + EXPIRY, "longest_ms"),
    Line("CPU per put, 1,000 in flight", "run", "put 10x100", "cpu_us", "readme chart"),
    Line("CPU per linearizable get, 100 connections", "run", "get c100", "cpu_us", "readme"),
    Line("CPU per list of 10,000 keys", "run", "list 10k keys", "cpu_us", "chart"),
    Line("CPU per watch event, a connection for each watcher", "run",
         "watch .* a connection each", "cpu_us", "chart"),
    Line("Memory when idle", "run", "memory when idle", "VmRSS"),
    Line("Memory with {} keys", "run", "memory after loading (.*) keys", "VmRSS", "readme chart"),
    Line("Kubernetes with {} nodes: CPU time", "apiserver", KUBERNETES, "cpu_s", "readme",
         floor_column="floor"),
    Line("Kubernetes: peak memory", "apiserver", KUBERNETES, "VmRSS", "readme"),
    Line("Kubernetes: written to disk", "apiserver", KUBERNETES, "written_mb", "readme", "payload_mb"),
    Line("Kubernetes: put, p99", "apiserver", KUBERNETES, "probe_ms", "readme"),
    Line("Cut link to the leader: served within 150 ms", "degraded", "cut link .*", "prompt", "readme"),
    Line("Leader's disk hangs: served within 150 ms", "degraded", ".* disk hangs .*", "prompt", "readme"),
    Line("A follower's syncs take 300 ms: median latency", "degraded", "a follower's syncs .*", "p50_ms",
         "readme"),
]


def column(results: Any, server: str) -> str:
    """Return a server's name with its version."""
    return server if server == "moat" else f"etcd {results['machine'][f'etcd {server}']}"


def figure(results: Any, line: Line) -> Panel:
    """Return a line's title, each server's figure, and last the floor."""
    table = Table(results["parts"].get(line.part, {}).get("table"))
    found = next(filter(None, (re.fullmatch(line.row, row) for row in table.data["rows"])), None)
    if not found:
        raise Failed(f'the results lack the row "{line.row}"; run bench/all {line.part}')
    floor = ("moat", line.floor_key) if line.floor_key else (line.floor_column, line.key)
    bars: List[Bar] = []
    for server, key in (*((server, line.key) for server in SERVERS), floor):
        value, text = table.value(found[0], server, key), table.text(found[0], server, key)
        name = column(results, server) if len(bars) < len(SERVERS) else "floor"
        unit = "" if value is None else " " + UNITS.get(line.key, "ms")
        bars.append(Bar(name, value, text + unit))
    return Panel(line.title.format(*found.groups()), bars)


def lines_of(results: Any) -> List[Line]:
    """Return the lines to report: all, unless the results are limited to some parts."""
    return [line for line in LINES if line.part in results.get("only", [line.part])]


def panels(results: Any, place: str) -> List[Panel]:
    """Return the figures for a place, without their floors."""
    found = (figure(results, line) for line in lines_of(results) if place in line.places)
    return [Panel(panel.title, panel.bars[:-1]) for panel in found]


def ratio(bars: List[Bar]) -> str:
    """Return the better etcd's figure divided by moat's, unless the figure is a percentage."""
    ours, *theirs = bars[:len(SERVERS)]
    if ours.text.endswith("%") or any(entry.text == FAILED for entry in (ours, *theirs)):
        return "–"
    values = [entry.value for entry in theirs if entry.value]
    return f"{min(values) / ours.value:.1f}" if values and ours.value else "–"


def headline(results: Any) -> str:
    """Return the README's table."""
    lines = [[panel.title, *(entry.text for entry in panel.bars)]
             for panel in panels(results, "readme")]
    return markdown(["Measurement", *(column(results, server) for server in SERVERS)], lines)


def overview(results: Any) -> str:
    """Return the table of all main figures."""
    lines = [[panel.title, *(entry.text for entry in panel.bars), ratio(panel.bars)]
             for panel in (figure(results, line) for line in lines_of(results))]
    head = ["measurement", *(column(results, s) for s in SERVERS), "floor", "better etcd ÷ moat"]
    return markdown(head, lines)
