"""`moat access plan`, against an older file and against a server."""

import json

from applied import READ, READ_WRITE, ROOT, Store, access, changes, write
from harness import free_port, has, run, same, test


def compare(scratch, old, new, *options, status=0):
    return access("plan", write(scratch, new), "--against", write(scratch, old, "old.yaml"), *options,
                  status=status)


@test("plan shows effective differences in columns, and --no-gain fails on a gain")
def differences(scratch):
    store = Store(scratch, "moat").build(
        {"pg": [(READ, b"/service/pg/", b"/service/pg0")], "jobs": [(READ_WRITE, b"/jobs/", b"/jobs0")]},
        {"monitor": ["pg"], "ann": ["jobs"]},
    )
    path = write(scratch, "users:\n  root: {may: [root]}\n  monitor: {read: ['/service/*']}\n"
                          "tests: [{only: [root], can: 'write /jobs/a'}]\n")
    printed = store.access("plan", path, *ROOT)
    has(printed, "+ monitor  read   /service/* except /service/pg/*\n", "\n- ann      write  /jobs/*  ",
        "(not in the file; removed with --prune)\n1 gain, 0 losses.",
        "access.yaml:4: this test does not hold")
    has(store.access("plan", path, "--prune", "--no-gain", *ROOT, status=1), "1 gain, 1 loss.", "--no-gain")
    gain, loss = json.loads(store.access("plan", path, "-w", "json", *ROOT))["changes"]
    same((gain["change"], gain["user"], gain["right"], len(gain["ranges"])), ("+", "monitor", "read", 2))
    same((loss["needs_prune"], loss["ranges"]), (True, [{"key": "L2pvYnMv", "range_end": "L2pvYnMw"}]))


@test("a test that fails for an unlisted user has a counterexample, and fails plan and apply with --strict")
def unlisted(scratch):
    store = Store(scratch, "moat").build({"jobs": [(READ_WRITE, b"/jobs/nightly", b"")]},
                                         {"old": ["jobs"], "moat-ca": ["root"]})
    path = write(scratch, "users: {root: {may: [root]}}\ntests: [{only: [root], can: 'write /jobs/*'}]\n")
    failure = ("access.yaml:2: this test does not hold", "/jobs/nightly is allowed by the role jobs",
               "delete the user with --prune")
    for command in ("plan", "apply"):
        has(store.access(command, path, *ROOT), *failure, "access.yaml:2: moat-ca also has this right",
            "No changes to the users in the file. --prune would delete 1 other user.")
        has(store.access(command, path, "--strict", *ROOT, status=1), *failure)
    has(store.access("apply", path, "--prune", "--dry-run", *ROOT, status=2), "moat access plan")
    for command in ("plan", "apply"):
        has(store.access(command, path, "--strict", "--prune", *ROOT), "- old ")


@test("plan --against compares rights, not their spelling, and counts every loosening as a gain")
def against(scratch):
    for old, new, wanted in (
        ("{read: [/a*, /b*]}", "{read: [{from: /a, to: /c}, /a/1]}", []),
        ("{write: /a}", "{read: /a}", ["- u write /a (can still read)"]),
        ("{read: /a}", "{write-only: /a}", ["+ u write-only /a", "- u read /a"]),
        ("{read: /a}", "{may: [root]}", ["+ u may root"]),
        ("{may: [root]}", "{may: [snapshot]}", ["- u may root"]),
        ("{}", "{may: [snapshot]}", ["+ u may snapshot (a snapshot contains every key)"]),
        ("{}", "{}, v: {}", ["+ v user without key rights"]),
        ("{}, v: {read: /a}", "{}", ["- v read /a (not in the file; removed with --prune)"]),
        ("{limits: {keys: 5}}", "{limits: {keys: 4}}", ["- u limit keys 5 -> 4"]),
        ("{limits: {keys: 5}}", "{}", ["+ u limit keys 5 -> unlimited"]),
        ("{limits: {keys: 5}}", "{limits: {keys: 5, enforce: false}}", ["+ u enforce true -> false"]),
        ("{audit: true}", "{}", ["+ u audit true -> false"]),
    ):
        gains = any(line.startswith("+") for line in wanted)
        printed = compare(scratch, f"users: {{u: {old}}}", f"users: {{u: {new}}}", "--no-gain", status=gains)
        same(changes(printed), wanted, f"{old} -> {new}")
    printed = compare(scratch, "users: {u: {}}\ntenants: true", "users: {u: {}}\naudit: true")
    same(changes(printed), ["+ (all users) tenants true -> false", "- (all users) audit false -> true"])
    has(printed, "+ means looser, and - means stricter")
    has(compare(scratch, "users: {u: {raed: /a}}", "users: {u: {}}", status=2), "old.yaml:1")
    has(access("plan", scratch.sub("access.yaml"), "--against", "", status=2), "--against is empty")


@test("plan --against shows new SSH keys and addresses, and a changed hub section")
def against_ssh(scratch):
    def users(key, reach, rest=""):
        return f"users: {{u: {{ssh: {{account: etcd, key: {key}, reach: [{reach}]}}}}}}\n{rest}"

    for name in ("one", "two"):
        same(run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", scratch.sub(name)])[0], 0)
    old = users("one.pub", "'localhost:1'")
    same(changes(compare(scratch, old, users("./one.pub", "'localhost:1'"), "--no-gain")), [])
    (line,) = changes(compare(scratch, old, users("one.pub", "'localhost:1', 'localhost:2'")))
    has(line, "+ u reach localhost:2 with the key SHA256:", "in the account etcd")
    swapped = changes(compare(scratch, old, users("two.pub", "'localhost:1'")))
    same([line.split()[:3:2] for line in swapped], [[sign, r] for sign in "+-" for r in ("ssh", "reach")])
    reserved = users("one.pub", "'localhost:1'", "hub: {reserve: ['localhost:1']}")
    has(compare(scratch, reserved, old, "--no-gain", status=1), "hub")
    has(compare(scratch, users("deleted.pub", "'localhost:1'"), old), "key deleted.pub", "file names only")


@test("plan warns if the limits do not fit the server's quota, or if nothing compacts")
def quota(scratch):
    path = write(scratch, "users: {u: {write: /a, limits: {bytes: 10M, write-bytes: 1M/s}}}")
    fitting = write(scratch, "users: {u: {write: /a, limits: {bytes: 10M, write-bytes: 1K/s}}}", "fits.yaml")
    store = Store(scratch, "moat", "--quota-backend-bytes", "100000000", "--auto-compaction-retention", "1h")
    has(store.access("plan", path), "the limits do not fit the server's quota")
    same("warning" in store.access("plan", fitting), False)
    has(Store(scratch, "moat").access("plan", fitting), "does not compact automatically")


@test("plan names the endpoint that does not answer, and exits with status 2")
def unreachable(scratch):
    address = f"127.0.0.1:{free_port()}"
    words = ["--endpoints", address, "--command-timeout", "300ms"]
    path = write(scratch, "users: {u: {}}")
    has(access("plan", path, *words, status=2), "cannot reach the cluster", address)
