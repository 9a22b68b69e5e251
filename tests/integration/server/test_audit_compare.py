"""`moat audit compare` on logs that lack lines, and whose hash chain was recomputed."""

import json
import re

from audited import audit, forge, succeeds
from harness import has, same, test


def time_of(index):
    return f"2020-01-05T09:30:{index:02}.000Z"


def marker(op, index, **fields):
    return {"time": time_of(index), "index": index, "op": op, "member": "1", "cluster": "2", **fields}


def puts(first, last):
    return [{"time": time_of(i), "index": i, "op": "put", "key": f"/{i}"} for i in range(first, last + 1)]


START = marker("start", 0)
WHOLE = [START, *puts(1, 9)]


@test("removed last, middle or first lines fail the comparison, unless a flag accepts their period")
def missing_lines(scratch):
    honest = forge(scratch.sub("honest"), WHOLE)
    succeeds("compare", honest, forge(scratch.sub("other"), WHOLE))
    for reason, edited in (
            ("after-end", WHOLE[:-1]),
            ("gap", [START, *puts(1, 3), marker("gap", 5, detail="snapshot", **{"from": 4}), *puts(6, 9)]),
            ("gap", [START, *puts(1, 7), marker("gap", 9, detail="snapshot", **{"from": 8})]),
            ("before-start", [marker("start", 3), *puts(4, 9)]),
            ("before-start", [START, *puts(1, 3), marker("gap", 5, detail="restore"), *puts(6, 9)]),
            ("earlier-history", [START, *puts(1, 2), marker("gap", 0, detail="restore"), *puts(1, 9)])):
        forged = forge(scratch.sub("forged"), edited)
        succeeds("verify", forged)
        status, out, _ = audit("compare", honest, forged)
        same(status, 3, out)
        has(out, "not compared: ", forged, "incomplete: ")
        said = json.loads(audit("compare", forged, honest, "-w", "json")[1])
        same((said["ok"], said["not_compared"][-1]["reason"]), (False, reason))
        same(audit("compare", honest, forged, "--until", "1m")[0], 3, "the changes are years old")
        if reason == "after-end":
            succeeds("compare", honest, forged, "--until", time_of(8))
        else:
            succeeds("compare", honest, forged, "--since", max(re.findall(r"--since (\S+)", out)))


@test("a forged time or a period does not hide an edit")
def periods(scratch):
    honest, short = forge(scratch.sub("honest"), WHOLE), forge(scratch.sub("short"), WHOLE[:-1])
    later = forge(scratch.sub("later"), [*WHOLE[:-1], {**WHOLE[-1], "time": "2999-01-01T00:00:00.000Z"}])
    same(audit("compare", later, short, honest, "--until", "1m")[0], 3)
    removed = forge(scratch.sub("removed"), WHOLE[:2] + WHOLE[3:])
    same(audit("compare", honest, removed, "--since", "1m")[0], 1)
    same(audit("compare", honest, short, "--since", "x")[0], 2)


@test("equal logs agree, also without changes or across a restore; an edit before the restore is noticed")
def equal_logs(scratch):
    restored = [marker("gap", 2, detail="restore"), *puts(3, 4)]
    for lines, count in (([START], 0), (WHOLE + restored, 11)):
        first, second = (forge(scratch.sub(name), lines) for name in ("first", "second"))
        has(succeeds("compare", first, second), f"agree on {count} changes")
    forge(second, [START, {**WHOLE[1], "user": "bob"}, *WHOLE[2:], *restored])
    same(audit("compare", first, second)[0], 3)
