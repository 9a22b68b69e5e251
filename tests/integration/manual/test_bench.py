"""The benchmarks report failures, compare builds and write the manual. No figure is asserted."""

import contextlib
import json
import os
import re
import sys
from importlib import import_module
from pathlib import Path
from xml.etree import ElementTree

from harness import MOAT, check, has, peer, root_or_leave_out, run, same, test

BENCH = Path(__file__).resolve().parents[3] / "bench"
sys.path.append(str(BENCH))
load, paired, session, summary, tables = (
    import_module(f"benchlib.{name}") for name in ("load", "paired", "session", "summary", "table"))

ALONE = ["--no-34", "--no-37", "--seconds=0.05"]


def bench(script, *words, **environment):
    """Return the exit status and both outputs."""
    status, out, err = run([str(BENCH / script), *map(str, words)], timeout=600,
                           env={**os.environ, "MOAT": MOAT, **environment})
    return status, out.decode(), err.decode()


def moat_with(scratch, flag):
    """Return a program that runs moat with one more flag."""
    path = Path(scratch.sub("moat"))
    path.write_text(f'#!/bin/sh\nexec {MOAT} "$@" {flag}\n', "utf-8")
    path.chmod(0o755)
    return path


@test("every round of the lease rows succeeds, and the echo server is measured in the same rounds",
      tier="soak")
def leases(scratch):
    saved = Path(scratch.sub("table.json"))
    status, out, err = bench("run", *ALONE, "--rows=lease 10x10,lease grant,each", "--skip=reading",
                             f"--json={saved}")
    same(status, 0, out + err)
    rows = json.loads(saved.read_text("utf-8"))["rows"]
    same([[(name, len(cell["cpu_us"])) for name, cell in sorted(row.items())] for row in rows.values()],
         [[("echo", 3), ("moat", 3)], [("moat", 3)], [("moat", 3)]])


@test("refused requests fail the row of bench/run, bench/cluster and bench/large, and the exit status",
      tier="ci")
def refused(scratch):
    moat = moat_with(scratch, "--quota-backend-bytes=100000")
    for script, *words in (("run", "--rows=put 10x100"), ("cluster", "--rows=put c100"),
                           ("large", "--rows=clean stop", "--gigabytes=0.01")):
        status, out, err = bench(script, *ALONE, f"--moat={moat}", *words)
        same(status, 1, out + err)
        has(out, " FAILED |", "requests failed", "database space exceeded")


@test("bench/costs measures a member and the floor, and fails if puts are refused", tier="ci")
def costs(scratch):
    peer("etcd-3.7/benchmark")
    words = ["--no-37", "--rounds=1", "--scale=0.01", "--pause=0", "--rows=4.2 kB"]
    status, out, err = bench("costs", *words)
    same(status, 0, out + err)
    has(out, "floor", "kB written/operation")
    status, out, err = bench("costs", *words, f"--moat={moat_with(scratch, '--max-request-bytes=2000')}")
    same(status, 1, out + err)
    has(out, "0 of 300 puts succeeded")


@test("bench/rotation has no failed request", tier="ci")
def rotation(_):
    status, out, err = bench("../tools/isolated", BENCH / "rotation", f"--moat={MOAT}",
                             "--clients=3", "--grace=0")
    same(status, 0, out + err)


@test("bench/fleet brings all devices back to the hub and to sshd", tier="ci")
def fleet(_):
    peer("openssh/usr/sbin/sshd")
    root_or_leave_out()
    status, out, err = bench("fleet", "--devices=30", "--sshd-devices=3")
    same(status, 0, out + err)
    has(out, "| devices | 30 | 3 | 3 |")


@test("bench/switch measures each of its rows", tier="ci")
def switch(scratch):
    peer("etcd-3.4/etcd")
    saved = Path(scratch.sub("table.json"))
    status, out, err = bench("switch", "--no-37", "--megabytes=1", "--rounds=1", "--seconds=0.1",
                             f"--json={saved}")
    same(status, 0, out + err)
    rows = json.loads(saved.read_text("utf-8"))["rows"]
    same([len(row["3.4"]["ms"]) for row in rows.values()], [1] * 6)


@test("bench/degraded measures a row, and fails the column of a server that does not start", tier="soak")
def degraded(scratch):
    root_or_leave_out()
    status, out, err = bench("degraded", "--no-37", "--rounds=1", "--rows=hangs",
                             f"--other={moat_with(scratch, '--no-such-flag')}")
    same(status, 1, out + err)
    check(re.search(r"\| % prompt +\| +[\d.]+ \| FAILED \|", out), out + err)


@test("a server that does not start fails only its own column")
def no_start(scratch):
    status, out, _ = bench("run", *ALONE, "--rows=without data", "--rounds=1",
                           f"--other={moat_with(scratch, '--no-such-flag')}")
    same(status, 1)
    check(re.search(r"\| start without data +\| ms +\| +[\d.,]+ \| FAILED \|", out), out)


@test("a dead server, a missing key or missing output in a later round discards the earlier rounds")
def later_round(_):
    def dies(server):
        with server.begin("put -t 600") as running:
            server.process.kill()
            return running.wait()

    faults = {"missing key": lambda server: server.load("range -P /none/ -n 1 -B 256"),
              "no output": lambda _: load.Load(["true"]).wait(),
              "dead server": dies}
    with contextlib.ExitStack() as cleanup:
        one = session.Session(session.parser("").parse_args([*ALONE, f"--moat={MOAT}"]), cleanup)
        servers = one.servers()
        servers[0].start()
        for row, fault in faults.items():
            one.measure(row, servers, lambda s, r, f=fault: load.cost(f(s) if r else s.load("put -n 1")))
            same(len(one.table.data["rows"][row]["moat"]["rate"]), 1, row)
            same(one.table.text(row, "moat", "rate"), "FAILED", row)


@test("a selection without rows is an error")
def no_rows(_):
    same(bench("cluster", *ALONE, "--rows=no such row")[0], 1)


@test("paired rounds call a figure worse only if the loss is consistent and large enough")
def verdicts(_):
    def verdict(key, news):
        passes = [tables.Table() for _ in news]
        for table, new in zip(passes, news):
            table.add("row", paired.OLD, {key: 100})
            table.add("row", paired.NEW, {key: new})
            table.add("row of the floor", "floor", {key: 1})
        return [found.word for found in paired.verdicts(passes)]

    same(verdict("cpu_us", [110] * 8), ["worse"])
    same(verdict("rate", [110] * 8), ["better"])
    same(verdict("rate", [90] * 8), ["worse"])
    same(verdict("cpu_us", [101] * 8), ["same"])
    same(verdict("cpu_us", [110] * 7 + [99]), ["same"])
    same(verdict("cpu_us", [150] * 7 + [99]), ["unclear"])
    same(verdict("cpu_us", [110] * 11 + [99]), ["worse"])


@test("bench/all records a failed part, repeats it by name, and refuses the results of another program",
      tier="ci")
def all_parts(scratch):
    out = Path(scratch.sub("results.json"))
    small = ["v2", f"--out={out}", "--set=v2 --no-34 --rounds=1 --seconds=0.05 --rows=quorum"]
    same(bench("all", *small, "--set=v2 --moat=/bin/false")[0], 1)
    has(json.loads(out.read_text("utf-8"))["parts"]["v2"]["output"], "FAILED")
    same(bench("all", *small)[0], 0)
    status, _, err = bench("all", *small, MOAT="/bin/true")
    same(status, 1)
    has(err, "measured with a different", "moat sha256")


@test("bench/report replaces the marked text, draws the chart, and shows a failed cell as FAILED")
def report(scratch):
    parts = {line.part: tables.Table() for line in summary.LINES}
    for line in summary.LINES:
        for server, value in (("moat", 2), ("3.4", 30), ("3.7", 10)):
            parts[line.part].add(re.sub(r"\(?\.\*\)?", "7", line.row), server, {line.key: value})
    parts["run"].fail("put 10x100", "3.7", "on purpose")
    machine = {"cores": "2", "processor": "<cpu>", "etcd 3.4": "3.4.0", "etcd 3.7": "3.7.0"}
    root = Path(scratch.path)
    (root / "results").write_text(json.dumps({"machine": machine, "parts": {
        name: {"table": table.data, "command": f"bench/{name}", "output": "", "status": 0}
        for name, table in parts.items()}}), "utf-8")
    (root / "bench").mkdir()
    (root / "docs/reference").mkdir(parents=True)
    pages = {"headline": root / "README.md", "overview": root / "docs/reference/performance.md",
             "run": root / "bench/results.md"}
    for name, page in pages.items():
        page.write_text(f"before\n<!-- bench: {name} -->\nstale\n<!-- bench: end -->\nafter\n", "utf-8")
    same(bench("report", root / "results", f"--root={root}"), (0, "", ""))
    readme, manual, full = (re.sub(" +", " ", page.read_text("utf-8")) for page in pages.values())
    check("stale" not in readme + manual + full)
    has(full, "`bench/run`:", "| put 10x100 |", "FAILED")
    has(readme, "before\n", "| Memory with 7 keys | 2 MB | 30 MB | 10 MB |", "\nafter\n")
    has(manual, "| 2 MB | 30 MB | 10 MB | – | 5.0 |", "| 2 µs | 30 µs | FAILED | – | – |")
    has("".join(ElementTree.parse(root / "docs/reference/performance.svg").getroot().itertext()),
        "etcd 3.4.0", "30 MB", "FAILED")

    for key in ("cpu_s", "VmRSS", "written_mb", "probe_ms"):
        parts["apiserver"].add("update 7 nodes and 7 pods", "moat", {key: 4})
    (root / "results").write_text(json.dumps({"machine": machine, "parts": {
        "apiserver": {"table": parts["apiserver"].data}}}), "utf-8")
    same(bench("report", root / "results", f"--root={root}")[0], 1)
    same(bench("report", root / "results", f"--root={root}", "--only=apiserver"), (0, "", ""))
    new_readme, _, new_full = (re.sub(" +", " ", page.read_text("utf-8")) for page in pages.values())
    has(new_readme, "| Kubernetes: peak memory | 3 MB |")
    same((new_readme.replace("| 3 ", "| 2 "), new_full), (readme, full))
