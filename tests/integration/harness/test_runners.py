"""The runners count every skip and failure, and the tests follow the rules that keep them reliable."""

import os
import re
import sys
from pathlib import Path

import catalog
import results
from harness import READY, has, plain_environment, run, same, test

SAMPLE = """
import sys, runner
from harness import optional, peer, test
test("plain")(lambda _: None)
test("scaling", scales=True)(lambda _: None)
test("slow", tier="ci")(lambda _: None)
test("needs a peer")(lambda _: peer("absent/program"))
test("may use a peer")(lambda _: optional(peer, "etcd-3.7/absent"))
sys.exit(runner.run_tests(lambda _: True))
"""
POOL = """
import sys, pool, runner
sys.exit(runner.close(*pool.summarize(pool.run({"sample": [sys.executable, "-c", sys.argv[1]]}))))
"""


def in_pool(script, **environment):
    """Run a script as the pool's only job. Return the exit status, the closing line and the output."""
    environment = {**plain_environment(), "PYTHONPATH": str(catalog.TOP / "lib"), **environment}
    status, out, err = run([sys.executable, "-c", POOL, script], env=environment, text=True)
    same(err, "")
    return status, out.splitlines()[-1], out


@test("a missing peer and a later tier are counted skips, and the summary says how to run them")
def skips(_):
    status, closing, out = in_pool(SAMPLE)
    same((status, closing), (0, "3 passed, 0 failed, 3 skipped"))
    has(out.split("how to run them:")[1], "make test TIER=ci", "with Go", "run tools/peers")


@test("a skip fails in CI unless it is listed for that system")
def unexpected(_):
    same(in_pool(SAMPLE, MOAT_EXPECTED_SKIPS="bare")[:2], (1, "3 passed, 1 failed, 2 skipped"))
    same(in_pool(SAMPLE, MOAT_EXPECTED_SKIPS="full")[:2], (1, "3 passed, 2 failed, 1 skipped"))


@test("the second pass of CI omits only the tests that passed completely and do not scale")
def second_pass(scratch):
    Path(scratch.sub("first")).write_text(in_pool(SAMPLE)[2], "utf-8")
    found = results.parse(in_pool(SAMPLE, MOAT_TIER="ci", MOAT_AFTER=scratch.sub("first"))[2])
    same([(result.verdict, result.title.removeprefix("__main__: ")) for result in found],
         [("ok", "scaling"), ("ok", "slow"), ("left out", "needs a peer"), ("ok", "may use a peer"),
          ("left out", "may use a peer")])


@test("a test program that ends without a closing line, or fails after it, counts as failed")
def broken(_):
    for script in ("pass", "import test_hub", "print('1 passed, 0 failed'); raise SystemExit(1)"):
        same(in_pool(script)[:2], (1, "0 passed, 1 failed, 0 skipped"), script)


@test("only a failed test keeps its directory")
def kept(scratch):
    out = in_pool(SAMPLE.replace('peer("absent/program")', "1 / 0"), TMPDIR=scratch.path)[2]
    (name,) = os.listdir(scratch.path)
    has(out, "ZeroDivisionError", "logs and data are in " + scratch.sub(name))


@test("Server.start returns when this run of the server is ready")
def readiness(scratch):
    server = scratch.server()
    for count in (1, 2, 3):
        server.start()
        log = server.log()
        same(log.count(READY), count)
        server.kill()


@test("test files are in the folders of src/, import no other test file, and wait for log lines")
def rules(_):
    groups = {*os.listdir(catalog.TOP / "../../src"), "manual", "harness"}
    paths = [path for path in catalog.TOP.rglob("*.py") if path.parent.name != "lib"]
    same([p for p in paths if p.parent.name not in groups or p not in catalog.FILES.values()], [])
    for pattern, advice in ((r"^ *(from|import) test_", "move the shared code to lib/"),
                            (r"\bhas\([\w.\[\]]+\.log\(\),", "use logs(), which waits for the line")):
        same([p.name for p in paths if re.search(pattern, p.read_text("utf-8"), re.M)], [], advice)
