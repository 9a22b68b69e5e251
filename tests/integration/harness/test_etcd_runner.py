"""tests/etcd/run accepts only the listed result of each test. A script stands in for etcd's test program."""

import sys
from pathlib import Path

import catalog
from harness import MOAT, LeftOut, has, plain_environment, run, same, test

RUNNER = catalog.TOP.parent / "etcd/run"
# Prints the file NAME.N in its own folder on the Nth run of a test, or else NAME.1.
PROGRAM = r"""#!/bin/sh
cd "$(dirname "$0")"
[ "$1" != -test.list ] || exec cat names
name=$(echo "${3#*=}" | tr -d '^$' | tr / -)
echo >>"$name.runs"
cat "$name.$(wc -l <"$name.runs")" 2>/dev/null || cat "$name.1"
"""
JUDGE = """
import pathlib, sys, types, expected
listed = expected.Expectations(pathlib.Path("expected.toml"), True, False)
job = types.SimpleNamespace(suite="e2e", name="TestWatchDelayForEvent", without=[])
print(*(listed.judge(job, output, busy)[0].column for output in sys.argv[1:] for busy in (True, False)))
"""


def go(name, verdict, *inside):
    """The output of a Go test. Without a verdict, the test does not end."""
    end = f"\x16--- {verdict}: {name} (0s)\n" if verdict else ""
    return f"\x16=== RUN   {name}\n{''.join(inside)}{end}"


def entry(result, name, more='output = "known"'):
    return f'["{name}"]\nresult = "{result}"\nreason = "why"\ntests = ["common {name}"]\n{more}\n'


def suite(scratch, outputs, listed="", options=()):
    """Run a suite whose tests print these outputs, given by "NAME.RUN". Return the closing line and all."""
    clients = Path(scratch.sub(f"clients-{len(list(Path(scratch.path).glob('clients-*')))}"))
    folder = clients / "etcd-suites"
    (folder / "tree").mkdir(parents=True)
    names = sorted({name.split(".")[0].split("-")[0] for name in outputs})
    for name, text in {**outputs, "names": "\n".join(names), "list": listed, "common.test": PROGRAM}.items():
        (folder / name).write_text(text, "utf-8")
    (folder / "common.test").chmod(0o755)
    command = [sys.executable, RUNNER, "--suite", "common", "--etcdctl", "moat", "--keep", clients / "kept",
               "--expected", folder / "list", *options]
    status, out, err = run(command, env={**plain_environment(), "MOAT": MOAT, "MOAT_CLIENTS": str(clients)},
                           text=True)
    if "allows no network and PID namespaces" in out:
        raise LeftOut("this machine allows no network and PID namespaces")
    closing = out.splitlines()[-1]
    same((status, err), (0 if ", 0 failed" in closing else 1, ""), out)
    return closing, out


@test("listed subtests count as skipped, and the other subtests still count", tier="ci")
def listed_results(scratch):
    timed_out = "known\npanic: test timed out after 20s\n"
    outputs = {
        "TestA.1": go("TestA", "FAIL", go("TestA/x", "PASS"), go("TestA/y", "FAIL", "known\n"),
                      go("TestA/z", "SKIP", "known\n")),
        "TestB.1": go("TestB", "PASS"),
        "TestB-waits.1": go("TestB", None, go("TestB/waits", None, timed_out)),
        "TestC.1": "moat: bug: this test must not run\n",
    }
    listed = [("fails", "TestA/y"), ("skips", "TestA/z"), ("hangs", "TestB/waits"), ("omitted", "TestC")]
    same(suite(scratch, outputs, "".join(entry(*row) for row in listed))[0], "1 passed, 0 failed, 4 skipped")


@test("silence, an unlisted skip, an unexpected pass and another message are failures", tier="ci")
def other_results(scratch):
    outputs = {
        "TestSilent.1": "",
        "TestUnfinished.1": go("TestUnfinished", None),
        "TestSkips.1": go("TestSkips", "SKIP"),
        "TestFixed.1": go("TestFixed", "PASS"),
        "TestOther.1": go("TestOther", "FAIL", "new\n"),
        "TestParent.1": go("TestParent", "FAIL", go("TestParent/x", "PASS")),
        "TestRenamed.1": go("TestRenamed", "PASS", go("TestRenamed/new", "PASS")),
        "TestPanics.1": go("TestPanics", "FAIL", go("TestPanics/x", "FAIL", "known\n")) + "panic: nil\n",
    }
    listed = [entry("fails", name) for name in ("TestFixed", "TestOther", "TestRenamed/old", "TestPanics/x")]
    closing, out = suite(scratch, outputs, "".join(listed))
    same(closing, "2 passed, 8 failed, 1 skipped")
    has(out, "TestSilent: reports nothing", "TestUnfinished: reports nothing", "TestSkips: skips",
        "TestFixed: passes, but", "TestOther: fails, but not as", "TestParent: fails",
        "TestRenamed/old: is listed under", "TestPanics: panic: nil")


@test("a failed test is repeated once and reported, but not after a crash of moat", tier="ci")
def repeats(scratch):
    outputs = {"TestLoad.1": go("TestLoad", "FAIL"), "TestLoad.2": go("TestLoad", "PASS"),
               "TestBug.1": go("TestBug", "PASS", "moat: bug: x.c:1\n"), "TestBug.2": go("TestBug", "PASS")}
    closing, out = suite(scratch, outputs)
    same(closing, "2 passed, 1 failed, 0 skipped")
    has(out, "Repeated alone after an unexpected result: TestLoad\n", "a program crashed: moat: bug: x.c:1")


@test("a missing or empty suite, an empty selection and an outdated list are failures", tier="ci")
def unusable(scratch):
    good = {"TestA.1": go("TestA", "PASS")}
    for outputs, listed, options, message in (
        (good, "", ["--suite", "v2"], "the suite v2 is not compiled"),
        ({}, "", [], "lists no tests"),
        (good, "", ["TestA", "Absent"], 'no test has "Absent"'),
        (good, entry("fails", "TestGone"), [], "does not have: TestGone"),
        (good, entry("fails", "TestA", ""), [], "output is missing"),
        (good, entry("hangs", "TestA", 'difference = "no such text"'), [], 'does not say "no such text"'),
    ):
        closing, out = suite(scratch, outputs, listed, options)
        same(closing, "0 passed, 1 failed, 0 skipped")
        has(out, message)


@test("the real list is valid, and excuses a slow watch only on a busy machine", tier="ci")
def real_list(_):
    slow, broken = (go("TestWatchDelayForEvent", "FAIL", text)
                    for text in ("delayed over allowed threshold\n", "connection refused\n"))
    status, out, err = run([sys.executable, "-B", "-c", JUDGE, slow, broken], cwd=RUNNER.parent, text=True)
    same((status, out.split(), err), (0, ["skipped", "failed", "failed", "failed"], ""))
