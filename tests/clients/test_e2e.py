"""A sample of etcd 3.4's own end-to-end tests. The program e2e runs them, and `make soak` runs all."""

import os

from harness import LeftOut, check, run, test

E2E = os.path.join(os.path.dirname(os.path.abspath(__file__)), "e2e")


def run_sample(scratch, etcdctl):
    scratch.not_on("etcd-3.7", "does not accept all flags of 3.4's tests")
    command = [E2E, "--sample", "--server", scratch.kind, "--etcdctl", etcdctl]
    status, out, err = run(command, env=os.environ, timeout=None, text=True)
    lines = [line for line in out.splitlines() if not line.startswith("ok ")]
    check(status == 0, "\n".join(lines), err)
    if lines[-1].startswith("0 passed"):
        raise LeftOut(lines[0].removeprefix("left out e2e: "))
    return lines[-1]


@test("a sample of etcd's end-to-end tests passes with etcd's etcdctl", tier="soak")
def with_etcdctl(scratch):
    return run_sample(scratch, "etcd-3.4")


@test("the same sample passes with moat under the name etcdctl", tier="soak")
def with_moat(scratch):
    return run_sample(scratch, "moat")
