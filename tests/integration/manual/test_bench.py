"""The benchmarks report failures, compare builds and write the manual. No figure is asserted."""

import contextlib
import json
import os
import re
import shutil
import sys
from importlib import import_module
from pathlib import Path
from xml.etree import ElementTree

from harness import MOAT, check, has, peer, root_or_leave_out, run, same, test

BENCH = Path(__file__).resolve().parents[3] / "bench"
sys.path.append(str(BENCH))
load, paired, parts, session, summary, tables = (
    import_module(f"benchlib.{name}") for name in ("load", "paired", "parts", "session", "summary", "table"))

PAGES = ("README.md", "docs/reference/performance.md", "bench/results.md")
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
    status, out, err = bench("run", *ALONE, "--rows=lease 10x10,lease renewal,lease grant,each",
                             "--skip=reading", f"--json={saved}")
    same(status, 0, out + err)
    rows = json.loads(saved.read_text("utf-8"))["rows"]
    same([[(name, len(cell["cpu_us"])) for name, cell in sorted(row.items())] for row in rows.values()],
         [[("echo", 3), ("moat", 3)], [("moat", 3)], [("moat", 3)], [("moat", 3)]])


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
    has(out, "| 30 devices ")
    check(re.search(r"\| 3 devices .*\| +[\d.]+ \| +[\d.]+ \| +– \|", out), out)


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


@test("a server that does not start fails only its own column", tier="ci")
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


@test("bench/all records a failed part, repeats it by name, and refuses another program", tier="ci")
def all_parts(scratch):
    peer("etcd-3.4/etcd")
    out = Path(scratch.sub("results.json"))
    small = ["v2", f"--out={out}", "--set=v2 --no-34 --rounds=1 --seconds=0.05 --rows=quorum"]
    status, _, err = bench("all", *small, MOAT="/bin/true")
    same((status, out.exists()), (1, False))
    has(err, "/bin/true instead of build/moat")
    same(bench("all", *small, "--force", "--set=v2 --moat=/bin/false")[0], 1)
    has(json.loads(out.read_text("utf-8"))["parts"]["v2"]["output"], "FAILED")
    same(bench("all", *small, "--force")[0], 0)
    status, _, err = bench("all", *small, "--force", MOAT="/bin/true")
    same(status, 1)
    has(err, "measured with a different", "moat sha256")


class Results:
    """A whole run in which moat wins every figure of the overview, and a copy of the real pages."""

    def __init__(self, scratch):
        self.root = Path(scratch.path)
        for page in PAGES:
            (self.root / page).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(BENCH.parent / page, self.root / page)
        facts = {key: "x" for key in ("cores", "memory", "file system", "system", "kernel", "build")}
        facts.update({"processor": "<cpu>", "moat sha256": "ab" * 32,
                      "etcd 3.4": "3.4.0", "etcd 3.7": "3.7.0"})
        self.parts = {name: {"command": f"the part {name}", "output": "text", "status": 0, "forced": False,
                             "facts": dict(facts), "began": "2001-02-03T04:05:06Z", "commit": "c0ffee"}
                      for name in parts.PARTS}
        self.tables = {name: tables.Table() for name, part in parts.PARTS.items() if part.table}
        for name, table in self.tables.items():
            table.data["complete"] = True
            self.parts[name]["table"] = table.data
        for line in summary.LINES:
            self.add(line.part, re.sub(r"\(?\.\*\)?", "7", line.row), line.key,
                     {"moat": 99 if line.key == "prompt" else 2, "3.4": 30, "3.7": 10})

    def add(self, part, row, key, values):
        for column, value in values.items():
            self.tables[part].add(row, column, {key: value})

    def report(self, *words):
        (self.root / "results").write_text(json.dumps({"format": 2, "parts": self.parts}), "utf-8")
        return bench("report", self.root / "results", f"--root={self.root}", *words)

    def pages(self):
        return [re.sub(" +", " ", (self.root / page).read_text("utf-8")) for page in PAGES]

    def block(self, name):
        return "".join(self.pages()).split(f"<!-- bench: {name} -->")[1].split("<!--")[0].strip()


@test("bench/report writes every part and the chart, names the run, and shows a failed cell as FAILED")
def report(scratch):
    results = Results(scratch)
    results.tables["run"].fail("put 10x100", "3.7", "on purpose")
    same(results.report(), (0, "", ""))
    _, manual, full = results.pages()
    has(full, "FAILED: put 10x100, 3.7: on purpose", *(f"`the part {name}`:" for name in parts.PARTS))
    has(results.block("headline"), "| Memory of a member with 7 million keys | 2 MB | 30 MB | 10 MB |")
    has(results.block("machine"), "are from one run", "2001-02-03", "c0ffee", "abababababab", "<cpu>")
    has(manual, "| 2 MB | 30 MB | 10 MB | – | 5.0 |", "| 2 µs | 30 µs | FAILED | – | – |")
    has("".join(ElementTree.parse(results.root / "docs/reference/performance.svg").getroot().itertext()),
        "etcd 3.4.0", "30 MB", "FAILED")
    with_method, with_tables = (set(re.findall("^##+ (.*)", page, re.M)) for page in (manual, full))
    same(with_tables - with_method, set(), "sections without a method")
    same(re.findall(r"\| (?:2|30|10|99) \|", full), [], "figures of the overview in the full tables")


@test("bench/report lists each loss and missed target as unfavourable, and prints each figure once")
def unfavourable(scratch):
    results = Results(scratch)
    for part, row, key, values in (
            ("run", "slower", "ms", {"moat": 702, "3.4": 703, "3.7": 701}),
            ("run", "faster", "ms", {"moat": 704, "3.4": 705, "echo": 1}),
            ("run", "equal in print", "ms", {"moat": 3.001, "3.4": 3}),
            ("run", "memory when idle", "VmRSS", {"moat": 98}),  # the median is now 50
            ("v2", "fewer", "rate", {"moat": 706, "3.4": 707}),
            ("v2", "more", "rate", {"moat": 709, "3.4": 708}),
            ("large", "endless", "unfinished_ms", {"moat": 710}),
            ("switch", "longest pause in a rolling restart of etcd", "ms", {"3.4": 711, "3.7": 714}),
            ("switch", "longest pause in the switch", "ms", {"3.4": 712, "3.7": 713}),
            ("apiserver", "load", "writes", {"moat": 716, "3.7": 715}),
            ("ssh", "upload", "mb_per_s", {"ssh → sshd": 718, "ssh → hub": 717, "moat tunnel → hub": 719}),
            ("setup", "late", "s", {"moat": 721, "target": 720}),
            ("setup", "in time", "s", {"moat": 722, "target": 723})):
        results.add(part, row, key, values)
    results.tables["limits"].fail("broken", "moat", "on purpose")
    same(results.report(), (0, "", ""))
    same(results.block("unfavourable").splitlines()[2:], [
        "| [One member](#one-member) | memory when idle | VmRSS MB | see the overview "
        "| etcd 3.7: see the overview |",
        "| [One member](#one-member) | slower | ms | 702 | etcd 3.7: 701 |",
        "| [Data larger than memory](#data-larger-than-memory) | endless | still running after ms "
        "| 710 | – |",
        "| [Switch from etcd](#switch-from-etcd) | longest pause in the switch | ms | from etcd 3.4: 712 "
        "| rolling restart of etcd 3.4: 711 |",
        "| [The v2 API](#the-v2-api) | fewer | operations/s | 706 | etcd 3.4: 707 |",
        "| [Tunnels](#tunnels) | upload | MB/s | ssh → hub: 717 | ssh → sshd: 718 |",
        "| [Setup, doctor and status page](#setup-doctor-and-status-page) | late | s | 721 | target: 720 |",
        "| [Access, limits and audit](#access-limits-and-audit) | broken | | FAILED | – |"])
    same(sorted(map(int, re.findall(r" (7\d\d) \|", "".join(results.pages()[1:])))), list(range(701, 724)))


@test("bench/report refuses incomplete or mixed results, and with --force the pages state the fault",
      tier="ci")
def refusals(scratch):
    for fault, spoil in {
            "missing or unfinished: cluster": lambda p: p.pop("cluster"),
            "missing or unfinished: web": lambda p: p["web"].update(status=1),
            "missing or unfinished: v2": lambda p: p["v2"]["table"].update(complete=False),
            "the part large lacks the row": lambda p: p["large"]["table"]["rows"].clear(),
            "with a different moat sha256": lambda p: p["ssh"]["facts"].update({"moat sha256": ""}),
            "ssh was measured with a different processor": lambda p: p["ssh"]["facts"].update(processor=""),
            "perhaps on other code: calm": lambda p: p["calm"].update(forced=True)}.items():
        results = Results(scratch)
        before = results.pages()
        spoil(results.parts)
        status, _, err = results.report()
        same((status, results.pages() == before), (1, True), fault)
        has(err, fault)
        same(results.report("--force"), (0, "", ""))
        has(" ".join(results.block("machine").split()), "not from one whole run", fault)
