"""The storage of Kubernetes' apiserver: its own tests of its etcd3 store and watch cache. The
checks are in go/kubernetes."""

from concurrent.futures import ThreadPoolExecutor

from harness import LeftOut, plain_environment, run, same, test
from setting import PROGRAM_S_MAX, go_checks, go_program
from tenancy import AUTH, FLAGS, KV, set_up

TENANTS = ("ann", "bob")
# These checks do not compact, and do not expect to be the only writer.
AS_TENANT = (
    "Create",
    "GuaranteedUpdateWithTTL",
    "DeleteUnconditionalAndConditional",
    "NamespaceScopedList",
    "EventsShareALease",
    "WatchDeletes",
    "CacheWatchOfANamespace",
)


def flags(kind):
    """Progress notifications each second: the flag has another name in etcd 3.4."""
    return [
        ("--experimental-" if kind == "etcd-3.4" else "--") + "watch-progress-notify-interval=1s"
    ]


go_checks("kubernetes", tier="soak", flags=flags)


@test("two tenants, each with its own prefix, use one server at the same time", tier="soak")
def tenants(scratch):
    if scratch.kind != "moat":
        raise LeftOut(f"{scratch.kind} has no tenants")
    program = go_program("kubernetes")
    server = scratch.server(*FLAGS, *flags(scratch.kind))
    root = set_up(server, default={"bytes": 10 << 20, "keys": 1000, "leases": 50}, tenants=True)
    for name in TENANTS:
        root(AUTH + "RoleGrantPermission", name=name, perm={"key": b"compact_rev_key"})

    def run_as(name, check):
        command = [program, "-test.v", "-test.run", f"^Test{check}$"]
        environment = {**plain_environment(), "ENDPOINT": server.address, "TENANT": name}
        return run(command, env=environment, timeout=PROGRAM_S_MAX)

    for check in AS_TENANT:
        with ThreadPoolExecutor() as pool:
            for status, out, err in pool.map(run_as, TENANTS, [check] * len(TENANTS)):
                said = (out + err).decode()
                same((status, f"PASS: Test{check}" in said, "denied" in said), (0, True, False), said)
        root(KV + "DeleteRange", key=b"/", range_end=b"0")
