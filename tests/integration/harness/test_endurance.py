"""tests/endurance/run: its verdict on made-up samples of a 30-minute run, and the runner itself."""

import runpy
from types import SimpleNamespace

import catalog
from harness import MOAT, check, has, plain_environment, run, same, test

FOLDER = catalog.TOP.parent / "endurance"
levels = SimpleNamespace(**runpy.run_path(str(FOLDER / "levels.py")))
ROUNDS = 1800


def level(resource, amount):
    """The verdict on a function from the round's number to the amount."""
    return levels.judge([amount(i) for i in range(ROUNDS)], levels.TOLERANCES[resource][1]).level


def sawtooth(i, period=120):
    return 30000 + 16000 * (i % period) // period


@test("a constant, a sawtooth, a long warm-up and a short spike have levelled off")
def accepted(_):
    for resource in levels.TOLERANCES:
        check(level(resource, lambda i: 40), resource)
        for period in (10, 120, 280):
            check(level(resource, lambda i, period=period: sawtooth(i, period)), resource, period)
        check(level(resource, lambda i: 100 * min(i, 900)), resource)
        check(level(resource, lambda i: 99000 if 1500 <= i < 1510 else 40), resource)


@test("a steady leak has not levelled off, even a slow one below a sawtooth or after a high start")
def rejected(_):
    leaks = {"memory": 2, "descriptors": 1 / 300, "threads": 1 / 600, "database": 30, "WAL": 30,
             "other files": 1, "backup": 10}  # units in each round
    same(set(leaks), set(levels.TOLERANCES))
    for resource, slow in leaks.items():
        for rate in (slow, 1000 * slow):
            for base in (lambda i: 40, sawtooth, lambda i: 10**9 if i < 100 else 40):
                check(not level(resource, lambda i, base=base, rate=rate: base(i) + int(rate * i)),
                      resource, rate)


@test("a store that keeps a period of time may grow only as much as the load has become faster")
def speed(_):
    steady = list(range(ROUNDS))
    faster = [*range(0, 2400, 2), *range(2400, 3000)]
    slower = [*range(1200), *range(1200, 2400, 2)]
    same([round(levels.speedup(times, 120), 1) for times in (steady, faster, slower)], [1, 2, 1])
    same([levels.judge([100] * 1200 + [last] * 600, 0, 2).level for last in (200, 201)], [True, False])


def short_run(scratch, program):
    """Return the exit status and the closing line, and the whole output."""
    environment = {**plain_environment(), "MOAT": program, "TMPDIR": scratch.path}
    status, out, err = run([FOLDER / "run", "--minutes", "0.01"], env=environment, text=True, timeout=220)
    return (status, *out.splitlines()[-1:]), out + err


@test("the runner fails if the program exits without starting a cluster")
def no_cluster(scratch):
    result, output = short_run(scratch, "/bin/true")
    same(result, (1, "0 passed, 1 failed, 4 skipped"), output)


@test("a short run passes its checks of correctness, and gives no verdict on growth", tier="ci")
def real_cluster(scratch):
    result, output = short_run(scratch, MOAT)
    same(result, (0, "4 passed, 0 failed, 1 skipped"), output)
    has(output, "a verdict needs a run of at least")
