"""The benchmarks report failures, compare builds and write the manual. No figure is asserted."""

import contextlib
import itertools
import json
import os
import random
import re
import shutil
import sys
from importlib import import_module
from pathlib import Path
from xml.etree import ElementTree

from harness import MOAT, check, has, peer, root_or_leave_out, run, same, test

BENCH = Path(__file__).resolve().parents[3] / "bench"
sys.path.append(str(BENCH))
os.environ["MOAT_BENCH_QUIET_S"] = "0"  # other tests keep the disk busy
load, paired, parts, quiet, session, summary, tables, transfers = (
    import_module(f"benchlib.{name}")
    for name in ("load", "paired", "parts", "quiet", "session", "summary", "table", "transfers"))

PAGES = ("README.md", "docs/reference/performance.md", "bench/results.md")
ALONE = ["--no-34", "--no-37", "--seconds=0.05"]
ONCE = r"[\d.,]+ \(1 round\)"  # a cell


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
    words = ["--no-37", "--rounds=1", "--scale=0.01", "--rows=4.2 kB"]
    status, out, err = bench("costs", *words)
    same(status, 0, out + err)
    has(out, "floor", "kB written/operation")
    status, out, err = bench("costs", *words, f"--moat={moat_with(scratch, '--max-request-bytes=2000')}")
    same(status, 1, out + err)
    has(out, "0 of 300 puts succeeded")


@test("each row of a compaction, of many keys and of mutual TLS has every round", tier="soak")
def all_rounds(scratch):
    root_or_leave_out()
    saved = Path(scratch.sub("table.json"))
    for script, *words in (
            ("large", "--rows=compaction,cold start", "--skip=four times", "--gigabytes=0.01", "--one=0.01",
             "--three=0.01", "--slow=0.01"),
            ("run", "--rows=M keys,revisions", "--million=1000", "--revisions=1000"),
            ("cluster", "--rows=mutual TLS,new member", "--keys=100")):
        status, out, err = bench(script, *ALONE, *words, "--rounds=2", f"--json={saved}")
        same(status, 0, out + err)
        rows = json.loads(saved.read_text("utf-8"))["rows"]
        same({len(rounds) for row in rows.values() for rounds in row["moat"].values()}, {2}, out)


@test("bench/rotation has no failed request", tier="ci")
def rotation(scratch):
    saved = Path(scratch.sub("table.json"))
    # The exit status also depends on a target for the duration, which a busy machine misses.
    _, out, err = bench("../tools/isolated", BENCH / "rotation", f"--moat={MOAT}",
                        "--clients=3", "--grace=0", f"--json={saved}")
    check(saved.exists(), out + err)
    (row,) = json.loads(saved.read_text("utf-8"))["rows"].values()
    same(row["moat"]["failures"], [0], out + err)
    check(row["moat"]["requests"][0] > 0, out + err)


@test("bench/fleet brings all devices back to the hub and to sshd", tier="ci")
def fleet(_):
    peer("openssh/usr/sbin/sshd")
    root_or_leave_out()
    # The exit status also depends on a target for the duration. A device that stays away prevents the table.
    _, out, err = bench("fleet", "--devices=30", "--sshd-devices=3")
    check("| 30 devices " in out, out + err)
    check(re.search(rf"\| 3 devices .*\| +{ONCE} \| +{ONCE} \| +– \|", out), out)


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
    check(re.search(rf"\| % prompt +\| +{ONCE} \| FAILED \|", out), out + err)
    check(re.search(r"\| elections +\| +0 .*\n.*\| leadership transfers +\| +1 ", out), out)


@test("a server that does not start fails only its own column", tier="ci")
def no_start(scratch):
    status, out, _ = bench("run", *ALONE, "--rows=without data", "--rounds=1",
                           f"--other={moat_with(scratch, '--no-such-flag')}")
    same(status, 1)
    check(re.search(rf"\| start without data +\| ms +\| +{ONCE} \| FAILED \|", out), out)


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


@test("the rule of the spread finds a clear loss, and hardly ever one between equal builds")
def spread_rule(_):
    def verdict(key, olds, news):
        return paired.by_spread(list(zip(olds, news)), key)

    olds = [95, 100, 100, 100, 100, 105]
    same([verdict("cpu_us", olds, [new] * 6) for new in (111, 110, 89)], ["worse", "same", "better"])
    same(verdict("prompt", olds, [89] * 6), "worse")
    same(verdict("cpu_us", olds, [111] * 5 + [130]), "same")
    same(verdict("VmRSS", [100] * 6, [102] * 6), "same")
    chance = random.Random(1)
    equal = [verdict("ms", *([chance.lognormvariate(0, 0.2) for _ in olds] for _ in "ab"))
             for _ in range(5000)]
    same(len(olds), paired.SPREAD_PAIRS_MIN)
    check(equal.count("worse") <= 5, equal.count("worse"))


@test("bench/compare --headline fails for a slower build, and refuses builds that may differ in their flags",
      tier="soak")
def headline(scratch):
    slow = Path(scratch.sub("slow"))
    slow.write_text(f'#!/bin/sh\nsleep 1\nexec {MOAT} "$@"\n', "utf-8")
    slow.chmod(0o755)
    words = ["--headline", "--only=large", "--keys=1000", MOAT, slow]
    status, _, err = bench("compare", *words)
    same(status, 1)
    has(err, "same compiler and optimization")
    status, out, err = bench("compare", *words, "--force")
    same(status, 1, out + err)
    has(out, "cold start after a clean stop with 0.001 GB: ms: worse", "0 passed, 1 failed")


class Disk:
    """A simulated disk that stalls every 2.2 s until a given time."""

    def __init__(self, write_s):
        self.write_s, self.now, self.free = write_s, 0.0, 0
        self.watch = quiet.Watch(5, lambda: self.free, lambda: self.now)

    def wait(self, first_stall_s, stalls_for_s, freed=0):
        """Return the seconds of a wait, and whether it gave up."""
        self.watch.before_freeing()
        self.free += freed
        began = self.now
        stalls = [began + at for at in itertools.takewhile(
            lambda at: at < stalls_for_s, itertools.count(first_stall_s, 2.2))]

        def write():
            self.now += self.write_s
            if stalls and stalls[0] <= self.now:
                stalls.pop(0)
                self.now += 30 * self.write_s

        self.watch.until_quiet(write)
        return round(self.now - began), self.watch.gave_up


@test("the wait for a quiet disk is short without a reason, outlasts stalls, and is bounded")
def quiet_disk(_):
    disk, gigabyte = Disk(0.003), 1 << 30
    same(disk.wait(0, 0), (0, False))
    same(disk.wait(0, 0, gigabyte), (5, False))
    same(disk.wait(2, 11, gigabyte), (16, False))
    same(disk.wait(0.1, 3), (7, False))
    same(disk.wait(2, 1000, gigabyte), (61, True))
    same(disk.wait(2, 1000), (2, True), "a disk that is never quiet")
    same(disk.wait(0, 0), (5, False))
    same(Disk(0.05).wait(0, 0, gigabyte), (5, False), "a disk that is always slow")


@test("a leadership transfer is not counted as an election, but every other new term is")
def elections(_):
    def page(*counts):
        return "".join(f'moat_leader_moves_total{{reason="r{i}"}} {n}\n' for i, n in enumerate(counts))

    before = transfers.Leadership(3, {10: page(1, 0), 11: page(0, 0), 12: page(1, 0)})
    same(transfers.since(before, transfers.Leadership(6, {10: page(1, 1), 11: page(0, 0), 13: page(0, 0)})),
         {"elections": 2, "transfers": 1})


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
        """Add a list of rounds, or three equal ones, to each column."""
        for column, value in values.items():
            for one in value if isinstance(value, list) else [value] * 3:
                self.tables[part].add(row, column, {key: one})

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
    has(full, "FAILED: put 10x100, 3.7: on purpose",
        *(f"`the part {name}`\n(2001-02-03, commit c0ffee, <cpu>):" for name in parts.PARTS))
    has(results.block("headline"), "| Memory of a member with 7 million keys | 2 MB | 30 MB | 10 MB |")
    has(results.block("machine"), "are from one run", "2001-02-03", "c0ffee", "abababababab", "<cpu>")
    has(manual, "| 2 MB | 30 MB | 10 MB | – | 5.0 |", "| 2 µs | 30 µs | FAILED | – | – |")
    has("".join(ElementTree.parse(results.root / "docs/reference/performance.svg").getroot().itertext()),
        "etcd 3.4.0", "30 MB", "FAILED")
    with_method, with_tables = (set(re.findall("^##+ (.*)", page, re.M)) for page in (manual, full))
    same(with_tables - with_method, set(), "sections without a method")
    has(full, "| memory when idle | VmRSS MB | 2 (0) | 30 (0) | 10 (0) |")
    same(results.block("unfavourable"), "No figure is unfavourable.")


@test("bench/report lists each loss above the spread and each missed target, and keeps every figure")
def unfavourable(scratch):
    results = Results(scratch)
    for part, row, key, values in (
            ("run", "slower", "ms", {"moat": [20, 21, 22], "3.4": [1, 2, 40], "3.7": [15, 17, 18]}),
            ("run", "within our spread", "ms", {"moat": [20, 21, 24], "3.7": 17}),
            ("run", "within their spread", "ms", {"moat": 21, "3.7": [14, 17, 18]}),
            ("run", "one stall", "longest_ms", {"moat": [5, 5, 99], "3.7": 6}),
            ("run", "always stalls", "longest_ms", {"moat": [7, 8, 99], "3.7": 6}),
            ("run", "too few rounds", "ms", {"moat": [20, 30], "3.7": [24]}),
            ("run", "faster", "ms", {"moat": 704, "3.4": 705, "echo": 1}),
            ("run", "equal in print", "ms", {"moat": 3.001, "3.4": 3}),
            ("v2", "fewer", "rate", {"moat": 706, "3.4": 707}),
            ("v2", "more", "rate", {"moat": 709, "3.4": 708}),
            ("degraded", "endless", "unfinished_ms", {"moat": 710}),
            ("degraded", "one election", "elections", {"moat": [0, 0, 1], "3.7": 0}),
            ("degraded", "a transfer", "transfers", {"moat": 1, "3.7": 0}),
            ("switch", "longest pause in a rolling restart of etcd", "ms", {"3.4": 711, "3.7": 714}),
            ("switch", "longest pause in the switch", "ms", {"3.4": 712, "3.7": 713}),
            ("apiserver", "load", "writes", {"moat": 716, "3.7": 715}),
            ("ssh", "upload", "mb_per_s", {"ssh → sshd": 718, "ssh → hub": 717, "moat tunnel → hub": 719}),
            ("setup", "late", "s", {"moat": [700, 721, 730], "target": [720]}),
            ("setup", "measured target", "s", {"moat": 22, "target": [18, 20, 21]}),
            ("setup", "in time", "s", {"moat": 722, "target": 723})):
        results.add(part, row, key, values)
    results.tables["limits"].fail("broken", "moat", "on purpose")
    same(results.report(), (0, "", ""))
    lines = [line[2:-2].split(" | ") for line in results.block("unfavourable").splitlines()[2:]]
    same([line[1:-1] for line in lines], [
        ["slower", "ms", "21 (2)", "etcd 3.7: 17 (3)"],
        ["always stalls", "longest wait ms", "99 (92)", "etcd 3.7: 6 (0)"],
        ["too few rounds", "ms", "25 (2 rounds)", "etcd 3.7: 24 (1 round)"],
        ["endless", "still running after ms", "710 (0)", "–"],
        ["one election", "elections", "1 (1)", "etcd 3.7: 0 (0)"],
        ["longest pause in the switch", "ms", "from etcd 3.4: 712 (0)",
         "rolling restart of etcd 3.4: 711 (0)"],
        ["fewer", "operations/s", "706 (0)", "etcd 3.4: 707 (0)"],
        ["upload", "MB/s", "ssh → hub: 717 (0)", "ssh → sshd: 718 (0)"],
        ["late", "s", "721 (30)", "target: 720"],
        ["broken", "| FAILED", "–"]])
    same((lines[0][0], lines[0][-1]), ("[One member](#one-member)", "**unexplained**"))
    has(results.pages()[2], "| slower | ms | 21 (2) | 2 (39) | 17 (3) |")


@test("bench/report states the reason for a loss, and marks a figure from a disk that was not quiet")
def marks(scratch):
    results = Results(scratch)
    price = import_module("benchlib.prices")
    known = price.PRICES[:]
    try:
        price.PRICES[:] = [price.Price("run", "slow.*", "ms", "A reason.")]
        same([price.reason("run", ("slower", "moat", key)) for key in ("ms", "p99_ms")], ["A reason.", None])
        quiet.WATCH.gave_up = True
        results.add("run", "memory when idle", "VmRSS", {"moat": 2})
    finally:
        price.PRICES[:], quiet.WATCH.gave_up = known, False
    same(results.report(), (0, "", ""))
    has(results.block("overview"), "| 2 MB† | 30 MB |")
    has(results.block("run"), "| 2† (0) | 30 (0) |", "† The disk did not become quiet")


@test("bench/report --keep leaves the table of a part that was not run, unless another table quotes it")
def kept(scratch):
    results = Results(scratch)
    before = results.block("v2")
    del results.parts["v2"]
    same(results.report("--keep"), (0, "", ""))
    same(results.block("v2"), before)
    has(" ".join(results.block("machine").split()), "are from an earlier run: v2.")
    del results.parts["cluster"], results.parts["limits"]  # in the overview, and with a known loss
    has(results.report("--keep")[2], "missing or unfinished: cluster, limits.")


@test("bench/report refuses incomplete or mixed results, and with --force the pages state the fault",
      tier="ci")
def refusals(scratch):
    for fault, spoil in {
            "missing or unfinished: cluster": lambda p: p.pop("cluster"),
            "missing or unfinished: web": lambda p: p["web"].update(status=1),
            "missing or unfinished: v2": lambda p: p["v2"]["table"].update(complete=False),
            "the part large lacks the row": lambda p: p["large"]["table"]["rows"].clear(),
            "`get c100` has fewer than 3 rounds":
                lambda p: p["run"]["table"]["rows"]["get c100"]["3.7"]["cpu_us"].pop(),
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
