"""Reads expected.toml, and compares the output of a Go test program with it."""

import fnmatch
import re
from pathlib import Path
from typing import NamedTuple

import tomllib

DIFFERENCES = Path(__file__).resolve().parents[2] / "docs/reference/differences.md"
RESULTS = ("passes", "fails", "hangs", "skips", "omitted")
TIMED_OUT = "panic: test timed out after"
LINES_MAX = 12
_MARKED = re.compile(r"\x16 *(?:=== (RUN) +|--- (PASS|FAIL|SKIP): )(\S+)")
_VERDICTS = {"PASS": "passes", "FAIL": "fails", "SKIP": "skips"}
_NOISE = re.compile(r'/|\{"level"|\s*logger\.go')  # the logs of servers, clients and the framework
# A failed assertion, a sanitizer's report, or the status of SIGILL, SIGABRT, SIGBUS, SIGFPE or SIGSEGV
_CRASH = re.compile(r"moat: bug: .*|ERROR: \w+Sanitizer.*|unexpected exit code \[(132|134|135|136|139)\].*")


class Unusable(Exception):
    """The suites cannot be run as requested."""


class Entry(NamedTuple):
    """An entry of expected.toml, whose header describes the fields."""

    title: str
    result: str
    reason: str
    tests: list
    when: str = "moat"
    output: str = ""
    difference: str = ""
    environment: dict = {}
    too_slow: str = ""


class Result(NamedTuple):
    """The column of the closing line in which a test or subtest counts, and why."""

    name: str
    column: str
    note: str


UNLISTED = Entry("", "passes", "", [])


def crash(output):
    """The line that shows that a program crashed, or None."""
    found = _CRASH.search(output)
    return found and found[0].strip()


def parse(output):
    """Return {name: (result, its part of the output)} for the tests that have no subtests.

    A test with subtests is included if it ended badly and none of its subtests explains that."""
    begins, tests = {}, {}
    unfinished = "hangs" if TIMED_OUT in output else "reports nothing"
    for mark in _MARKED.finditer(output):
        name = mark[3]
        if mark[1]:
            begins[name] = mark.end()
            tests[name] = (unfinished, output[mark.end():])
        elif name in begins:
            tests[name] = (_VERDICTS[mark[2]], output[begins[name]:mark.start()])

    def counts(name, result):
        below = [found for other, (found, _) in tests.items() if other.startswith(name + "/")]
        return not below or result not in ("passes", *below)

    return {name: found for name, found in tests.items() if counts(name, found[0])}


def _covers(pattern, name):
    """A pattern covers the tests that it matches, and their subtests."""
    pattern = pattern.replace("[", "[[]")
    return fnmatch.fnmatchcase(name, pattern) or fnmatch.fnmatchcase(name, pattern + "/*")


def _last_lines(text):
    """The end of a test's own messages, without logs and Go's stacks."""
    lines = text.split("\ngoroutine ")[0].replace("\x16", "").splitlines()
    own = [line.strip()[:300] for line in lines if line.strip() and not _NOISE.match(line)]
    return "\n".join(own[-LINES_MAX:])


def _load(path):
    try:
        entries = [Entry(title, **fields) for title, fields in tomllib.loads(path.read_text("utf-8")).items()]
    except (OSError, TypeError, tomllib.TOMLDecodeError) as error:
        raise Unusable(f"{path}: {error}") from error
    differences = " ".join(DIFFERENCES.read_text("utf-8").split())
    for entry in entries:
        where = f"{path}: [{entry.title}]"
        if entry.result not in RESULTS:
            raise Unusable(f"{where}: result must be one of: {', '.join(RESULTS)}")
        if entry.result in ("fails", "skips") and not entry.output:
            raise Unusable(f"{where}: output is missing")
        if entry.difference not in differences:
            raise Unusable(f'{where}: {DIFFERENCES.name} does not say "{entry.difference}"')
    return entries


class Expectations:
    """The list, for one choice of server and etcdctl."""

    def __init__(self, path, moat_server, moat_etcdctl):
        holds = {"always": True, "moat": moat_server, "moat etcdctl": moat_etcdctl,
                 "moat with etcd's etcdctl": moat_server and not moat_etcdctl}
        self.path = path
        self.rows = []  # (suite, pattern, entry, whether the entry applies)
        for entry in _load(path):
            if entry.when not in holds:
                raise Unusable(f"{path}: [{entry.title}]: when must be one of: {', '.join(holds)}")
            for test in entry.tests:
                suite, _, pattern = test.partition(" ")
                self.rows.append((suite, pattern, entry, holds[entry.when]))

    def check_suites(self, suites):
        if unknown := {row[0] for row in self.rows} - set(suites):
            raise Unusable(f"{self.path} names suites that do not exist: {', '.join(sorted(unknown))}")

    def check_names(self, suite, tests):
        """Subtests are known only after their test has run, so judge() checks those."""
        patterns = [row[1].split("/")[0] for row in self.rows if row[0] == suite]
        if unknown := [pattern for pattern in patterns if not any(_covers(pattern, test) for test in tests)]:
            raise Unusable(f"{self.path} names tests that {suite} does not have: {', '.join(unknown)}")

    def _applying(self, suite):
        return [(pattern, entry) for of, pattern, entry, applies in self.rows if of == suite and applies]

    def entry(self, suite, name):
        """The first entry that covers this test."""
        return next((entry for pattern, entry in self._applying(suite) if _covers(pattern, name)), UNLISTED)

    def _hanging(self, suite):
        """Includes the entries that do not apply, so that the control runs under the same time limit."""
        return [pattern for of, pattern, entry, _ in self.rows if of == suite and entry.result == "hangs"]

    def hangs(self, suite, name):
        return name in self._hanging(suite)

    def hanging_subtests(self, suite, test):
        return [name for name in self._hanging(suite) if name.startswith(test + "/")]

    def judge(self, job, output, busy):
        """Return a Result for each subtest of the job, and for each other fault that its output shows."""
        tests = parse(output)
        if not any(_covers(job.name, name) for name in tests):
            return [Result(job.name, "failed", f"reports nothing\n{_last_lines(output)}")]
        results = [self._compare(self.entry(job.suite, name), name, *found, busy)
                   for name, found in tests.items()
                   if not (job.without and name == job.name and found[0] == "passes")]
        for pattern, entry in self._applying(job.suite):
            ours = pattern.startswith(job.name + "/") and pattern not in job.without
            if ours and not any(_covers(pattern, name) for name in tests):
                results.append(Result(pattern, "failed", f"is listed under [{entry.title}], but did not run"))
        # A panic ends the test program, so the remaining subtests have not run.
        panic = re.search(r"^panic: .*", output, re.MULTILINE)
        if panic and self.entry(job.suite, job.name).result not in ("fails", "hangs"):
            results.append(Result(job.name, "failed", panic[0]))
        if line := crash(output):
            results.append(Result(job.name, "failed", f"a program crashed: {line}"))
        return results

    def _compare(self, entry, name, result, text, busy):
        if busy and entry.too_slow and result == "fails" and re.search(entry.too_slow, text):
            return Result(name, "skipped", "too slow on a busy machine; run it again on an idle one")
        if result != entry.result:
            listed = f", but {self.path.name} says that it {entry.result} [{entry.title}]"
            why = "" if result == "passes" else "\n" + _last_lines(text)
            return Result(name, "failed", result + ("" if entry.result == "passes" else listed) + why)
        if not re.search(entry.output, text):
            return Result(name, "failed", f"{result}, but not as [{entry.title}] says\n{_last_lines(text)}")
        if result == "passes":
            return Result(name, "passed", "")
        return Result(name, "skipped", f"{result} as expected: {entry.title}")
