"""`moat access apply` and `export` on moat, moat 0.2, etcd 3.4 and etcd 3.7."""

import itertools
import json
import os
import subprocess

import limits
from applied import (AUTH, CHANGES, READ, READ_WRITE, ROOT, WRITE, Relay, Store, access, changes, kinds,
                     typed, write)
from certificates import Certificates
from cluster import Cluster
from harness import MOAT, PEERS, check, has, peer, plain_environment, run, same, terminal_or_leave_out, test
from invited import Local
from previous_release import PREVIOUS, Installed, install, level, wait_until_connected

KEYS = [b"/a", b"/a/1", b"/b/1", b"/jobs/1", b"/old/1", b"/team/1", b"/team/x/1", b"/z"]
ROLES = {
    "team": [(READ_WRITE, b"/team/", b"/team0")],
    # Two ranges with one key: a grant does not replace the second entry.
    "moat-user-ann": [(READ, b"/a/", b"/c"), (READ_WRITE, b"/a/", b"/a0")],
    "moat-user-bob": [(READ_WRITE, b"/b/", b"/b0")],  # which cy also holds
    "moat-user-new": [(READ_WRITE, b"/old/", b"/old0")],  # left by a deleted user
    "moat-user-gone": [(WRITE, b"/jobs/", b"/jobs0")],
}
USERS = {
    "ann": ["moat-user-ann", "team"],
    "bob": ["moat-user-bob"],
    "cy": ["moat-user-bob", "team"],
    "boss": ["root"],
    "gone": ["moat-user-gone"],
}
FILE = """\
users:
  root: {may: [root]}
  ann: {read: ['/a/*'], write: ['/team/x/*']}
  bob: {read: ['/b/*'], write: ['/z']}
  cy: {write: ['/b/*', '/team/*']}
  boss: {read: ['/jobs/*']}
  new: {write-only: ['/a'], may: [snapshot]}
"""


def wanted_rights():
    keys = {
        "root": (KEYS, KEYS),
        "ann": ([b"/a/1", b"/team/x/1"], [b"/team/x/1"]),
        "bob": ([b"/b/1", b"/z"], [b"/z"]),
        "cy": ([b"/b/1", b"/team/1", b"/team/x/1"],) * 2,
        "boss": ([b"/jobs/1"], []),
        "new": ([], [b"/a"]),
    }
    found = {("root", "root", None), ("new", "moat:snapshot", None)}
    for user, (read, written) in keys.items():
        found |= {(user, "exists", None), *((user, "read", key) for key in read)}
        found |= {(user, "write", key) for key in written}
    return found


def apply_until(store, is_last, *words, certificates=None):
    """Kill apply after a change for which `is_last(path)` is true. Return False if apply has finished."""
    running = []
    with Relay(store, lambda path: is_last(path) and running[0].kill(), certificates) as relay:
        command = [MOAT, "access", "apply", *words, "--endpoints", relay.url, "--command-timeout", "60s"]
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=plain_environment()
        ) as process:
            running.append(process)
            printed = process.communicate()[0].decode()
    check(process.returncode in (0, -9), printed)
    return process.returncode != 0


def rights_after_each_step(store, path, interval):
    """Kill apply at this interval of steps and run it again, until it finishes."""
    states = []

    def record(_):
        states.append(store.rights(KEYS))
        return len(states) % interval == 0

    while apply_until(store, record, path, "--prune", *ROOT):
        check(len(states) < 100, store.kind, "never finishes")
    return states


@test("after each step, apply has given no more and no less than both states, and it finishes if killed",
      tier="ci")
def interrupted(scratch):
    path, new = write(scratch, FILE), wanted_rights()
    for kind in kinds():
        store = Store(scratch, kind).build(ROLES, USERS)
        old = store.rights(KEYS)
        # The next run plans alike for every server, so one server is enough for a kill after each step.
        states = rights_after_each_step(store, path, 1 if kind == "moat" else 7)
        for step, now in enumerate(states, 1):
            same(now - old - new, set(), f"{kind}, step {step}: rights that neither state gives")
            same((old & new) - now, set(), f"{kind}, step {step}: lost rights that both states give")
        check(len(states) > 15, kind, "took only", len(states), "steps")
        same(store.rights(KEYS), new, kind)
        same([role for role in store.tables()[1] if "apply" in role or "gone" in role], [], kind)
        store.kill()


@test("apply reaches the file's rights in one run with one login, and a second run changes nothing")
def whole(scratch):
    path = write(scratch, FILE)
    for kind in kinds():
        store = Store(scratch, kind).build(ROLES, USERS)
        with Relay(store, lambda _: None) as relay:
            printed = access("apply", path, "--endpoints", relay.url, *ROOT)
        check(relay.paths.count("/etcdserverpb.Auth/UserList") <= 3, kind, "read the users again and again")
        if kind != "etcd-3.4":  # which is asked for its auth status by a login
            same(relay.paths.count("/etcdserverpb.Auth/Authenticate"), 1, kind)
        has("\n".join(changes(printed)), "- gone write-only /jobs/* (not in the file; removed with --prune)")
        same({right for right in store.rights(KEYS) if right[0] != "gone"}, wanted_rights(), kind)
        check("gone" in store.tables()[0], "a user that is not in the file stays")

        # The server agrees, and a new user has no known password but can be given one.
        for password in ("", "pw"):
            store.rpc.refused(store.login, "new", password)
        store.call("UserChangePassword", name="new", password="pw")
        store.call("/etcdserverpb.KV/Put", store.login("new"), key=b"/a")
        refused = store.rpc.refused(store.call, "/etcdserverpb.KV/Put", store.login("ann"), key=b"/a/1")
        same(refused[0], "PERMISSION_DENIED", kind)

        with Relay(store, lambda _: None) as relay:
            printed = access("apply", path, "--endpoints", relay.url, *ROOT)
        has(printed, "No changes to the users in the file.")
        same([called for called in relay.paths if called in CHANGES], [], kind)
        store.kill()


def interference(store, step):
    """Another client, which writes a key after each of apply's steps, and adds a role after one step."""
    steps = itertools.count(1)

    def interfere(_):
        store.call("/etcdserverpb.KV/Put", key=b"/busy")
        if next(steps) == step:
            store.call("RoleAdd", name="other")

    return interfere


@test("apply stops when another client changes a role, but not when it writes keys", tier="ci")
def concurrent(scratch):
    path = write(scratch, FILE)
    for kind in kinds():
        store = Store(scratch, kind).build(ROLES, USERS)
        with Relay(store, interference(store, 3)) as relay:
            printed = access("apply", path, "--endpoints", relay.url, *ROOT, status=1)
            has(printed, "another client changed users or roles", "stopped after 3 of")
            same(sum(called in CHANGES for called in relay.paths), 3, kind)
            has(access("apply", path, "--prune", "--endpoints", relay.url, *ROOT), "Applied")
        same(store.rights(KEYS), wanted_rights(), kind)
        store.kill()


@test("apply changes nothing if a test fails, if its caller lacks root, or if the caller would lose root")
def refusals(scratch):
    secret = write(scratch, "a secret of more than thirty-two bytes", "secret")
    for kind in kinds():
        jwt = ["--auth-token", f"jwt,priv-key={secret},sign-method=HS256"] * (kind == "moat")
        store = Store(scratch, kind, *jwt).build(ROLES, USERS)
        before = store.tables()
        failing = write(scratch, FILE + "tests: [{user: bob, cannot: 'write *'}]\n")
        has(store.access("apply", failing, *ROOT, status=1), "access.yaml:8: bob can write", "Nothing was")
        path = write(scratch, FILE)
        has(store.access("apply", path, "--user", "ann:pw", status=2), "role root")
        has(store.access("apply", path, status=2), "role root")
        has(store.access("apply", path, "--user", "boss:pw", status=1), "access.yaml:6: boss", "lock you out")
        by_token = store.access("apply", path, "--auth-jwt-token", store.login("boss"), status=1)
        has(by_token, "which would lock you out" if jwt else "your user name is unknown")
        path = write(scratch, "users: {ann: {read: /a}}")
        has(store.access("apply", path, "--prune", "--user", "boss:pw", status=1), "delete the user boss")
        path = write(scratch, "users: {root: {read: /a}, boss: {may: [root]}}")
        has(store.access("apply", path, "--user", "boss:pw", status=1), "root would lose the role root")
        has(store.access("apply", write(scratch, "users: {}"), "--prune", *ROOT, status=1), "lists no users")
        same(store.tables(), before, kind)
        store.kill()


@test("apply enables authentication with root's password, and otherwise prints the command that does")
def enable_by_password(scratch):
    path = write(scratch, "users: {ann: {read: /a}}")
    for kind in kinds():
        store = Store(scratch, kind)
        has(store.access("plan", path), "Authentication is disabled")
        store.call("UserAdd", name="root", options={"no_password": True})  # ignores a new password
        printed = store.access("apply", path, status=1)
        same(store.call("UserList").names, ["ann", "root"], "authentication is still disabled")
        command = printed.splitlines()[-1].replace("moat ", MOAT + " ", 1)
        status, out, err = run(["sh", "-c", command], input=b"pw\n")
        same(status, 0, err.decode())
        has(out.decode(), "Authentication is now enabled")
        store.rpc.refused(store.call, "UserList")
        store.token = store.login()
        same(store.tables()[0], {"ann": ["moat-user-ann"], "root": ["root"]}, kind)
        store.kill()


@test("apply enables authentication for a certificate only if the server accepts its name", tier="ci")
def enable_by_certificate(scratch):
    certificates = Certificates(scratch)
    own = certificates.own()
    trusting = [*certificates.pair(), "--trusted-ca-file", certificates.file("ca.pem")]
    path = write(scratch, "users: {client: {may: [root]}}")
    for kind in ("moat", "etcd-3.4"):
        for flags in (certificates.pair(), trusting):
            store = Store(scratch, kind, *flags)
            printed = store.access("apply", path, *own, status=1)
            has(printed, "still disabled", "--client-cert-auth")
            check("auth enable" not in printed, "nobody knows the password of a new root:\n", printed)
            exported = store.access("export", *own)
            has(exported, "authentication is disabled")
            store.kill()
        store = Store(scratch, kind, *trusting, "--client-cert-auth")
        has(store.access("apply", path, *own), "Authentication is now enabled")
        status, out, _ = run([MOAT, "ctl", "--endpoints", store.url, *own, "user", "list"])
        same((status, out.split()), (0, [b"client", b"root"]), kind)
        demoting = write(scratch, "users: {client: {read: '*'}}", "demoting.yaml")
        has(store.access("apply", demoting, *own, status=1), "lock you out")
        store.kill()


def is_enable(path):
    return path == AUTH + "AuthEnable"


@test("apply that was killed after it locked out its certificate recovers when it runs again", tier="ci")
def killed_while_enabling(scratch):
    certificates = Certificates(scratch)
    own = certificates.own()
    path = write(scratch, "users: {client: {may: [root]}}")
    for kind in ("moat", "etcd-3.4"):
        store = Store(scratch, kind)
        check(apply_until(store, is_enable, path, *own, certificates=certificates), kind)
        with Relay(store, lambda _: None, certificates) as relay:
            words = [path, "--endpoints", relay.url]
            has(access("plan", *words, *own, status=2), "role root")
            has(access("apply", *words, *certificates.own(name="elsewhere"), status=2), "role root")
            store.rpc.refused(store.call, "UserList")
            has(access("apply", *words, *own, status=1), "is now disabled again", "--client-cert-auth")
        same(store.call("UserList").names, ["client", "root"], kind)
        store.kill()


@test("a temporary user that an interrupted apply has left is reported and deleted, and its name is reserved")
def leftover(scratch):
    store = Store(scratch, "moat").build({}, {"moat-apply-7": ["root"]})
    exported = store.access("export", *ROOT)
    has(exported, "# The cluster also has the temporary user moat-apply-7 (may: root)")
    reserved = write(scratch, "users: {moat-apply-8: {}}")
    has(store.access("apply", reserved, *ROOT, status=1), "access.yaml:1: the name moat-apply-8 is reserved")
    printed = store.access("apply", write(scratch, exported), *ROOT)
    same(changes(printed), ["- moat-apply-7 may root (not in the file; the user is deleted)"])
    same(list(store.tables()[0]), ["root"])


@test("a file without users deletes no user and loosens no limit")
def no_users(scratch):
    store = Store(scratch, "moat")
    store.call("UserAdd", name="ann", password="pw")
    path = write(scratch, "users: {}")
    has(store.access("apply", path, "--prune", *ROOT, status=1), "--prune would delete all of them")
    store.build({}, {})
    for settings in ({"tenants": True}, {"audit": True}, {"default": {"keys": 5}}):
        limits.set_limits(store.call, **settings)
        before = store.call(limits.GET).document
        has(store.access("apply", path, *ROOT, status=1), "lists no users, and would loosen")
        same(store.call(limits.GET).document, before)
    same(list(store.tables()[0]), ["ann", "root"])


@test("--prune and export take a user for an invitation only if it has just that invitation's keys")
def false_invitations(scratch):
    roles = {"own": [(READ_WRITE, b"/_moat/invite/a/", b"/_moat/invite/a0")],
             "all": [(READ_WRITE, b"/_moat/invite/", b"/_moat/invite/\xff")]}
    users = {"moat-ca": ["root"], "invite-a": ["own"], "invite-b": ["own"], "invite-c": ["all"],
             "invite-d": ["root"], "gone-admin": ["root"]}
    store = Store(scratch, "moat").build(roles, users)
    has(store.access("export", *ROOT), "1 user for open invitations", "invite-b:", "invite-c:", "invite-d:")
    printed = store.access("apply", write(scratch, "users: {root: {may: [root]}}"), "--prune", *ROOT)
    has(printed, "invite-a is not in the file, but is always kept")
    same(list(store.tables()[0]), ["invite-a", "moat-ca", "root"])


@test("limits on a root user do not stop apply, and apply does not limit its caller's connections")
def limited_caller(scratch):
    store = Store(scratch, "moat").build({}, {"boss": ["root"]})
    path = write(scratch, "users: {root: {may: [root], limits: {connections: 1}}}")
    has(store.access("apply", path, *ROOT, status=1), "access.yaml:1: the limit `connections` for root could")
    store.access("apply", path, "--user", "boss:pw")
    store.access("apply", write(scratch, "users: {root: {may: [root]}}"), "--user", "boss:pw")
    lines = "".join(f"  u{i}: {{read: [/a, /b]}}\n" for i in range(41))
    path = write(scratch, "users:\n  root: {may: [root], limits: {reads: 5/s, writes: 1/s}}\n" + lines)
    has(store.access("apply", path, *ROOT), "Applied in 206 steps")  # some go in groups
    store.access("apply", write(scratch, "users: {root: {may: [root]}}"), *ROOT)
    same(store.call(limits.GET).version, 0)


LIMITED = """\
users:
  root: {may: [root]}
  ann:
    write: ['/a/*']
    may: [compact]
    limits: {bytes: 10M, writes: unlimited, enforce: false}
    audit: true
limits: {default: {writes: 50/s}}
tenants: true
"""


@test("on etcd, apply names the lines that cannot be enforced, and --strict refuses them")
def unenforced(scratch):
    path = write(scratch, LIMITED)
    store = Store(scratch, "etcd-3.4").build({}, {})
    lines = [f"access.yaml:{line}: etcd cannot enforce `{word}" for line, word in
             ((5, "may: compact"), (6, "limits"), (7, "audit"), (8, "limits"), (9, "tenants"))]
    has(store.access("apply", path, "--strict", *ROOT, status=1), *lines)
    same(list(store.tables()[0]), ["root"])
    has(store.access("apply", path, *ROOT), *lines)
    same(store.tables()[1]["moat-user-ann"], [(READ_WRITE, b"/a/", b"/a0")])
    has(store.access("plan", path, *ROOT), "No changes.")


@test("limits need cluster level 4, which apply raises only with --raise-level and after the upgrade")
def levels(scratch):
    cluster = Cluster(scratch, 2, "--bcrypt-cost", "4", kind=Installed)
    cluster.start()
    first, second = cluster.members[0], cluster.members[1]
    words = ["apply", write(scratch, LIMITED), "--endpoints", first.url, *ROOT]
    has(access(*words, "--raise-level", status=1), "limits need cluster level 4, but the server runs 0.2")
    install(cluster, first, MOAT)
    wait_until_connected(first)
    has(access(*words, "--raise-level", status=1), "level 4, but m2 runs 0.2. Upgrade it first.")
    install(cluster, second, MOAT)
    wait_until_connected(first)
    has(access(*words, status=1), "which 0.2 cannot run. Add --raise-level, or run: moat ctl level raise 4")
    same(level(first), 3)
    has(access("export", "--endpoints", first.url), "users: {}")
    access(*words, "--raise-level")
    has(access("export", "--endpoints", second.url, *ROOT), "tenants: true")


@test("apply sets and removes limits, keeps those of unlisted users, and stops if they change under it")
def limit_changes(scratch):
    store = Store(scratch, "moat").build({}, {"other": []})
    limits.set_limits(store.call, users={"other": {"keys": 5}})
    store.access("apply", write(scratch, LIMITED), *ROOT)
    ann = {"bytes": 10 << 20, "writes": None, "enforce": False, "audit": True}
    wanted = limits.document(users={"ann": ann, "other": {"keys": 5}}, default={"writes": 50}, tenants=True)
    same(store.call(limits.GET).document, limits.DOCUMENT.decode(limits.DOCUMENT.encode(**wanted)))

    path = write(scratch, "users: {ann: {write: ['/a/*'], may: [compact]}}")
    with Relay(store, lambda _: limits.set_limits(store.call, audit=True)) as relay:
        printed = access("apply", path, "--prune", "--endpoints", relay.url, *ROOT, status=1)
    has(printed, "another client changed the limits", "apply has turned off 4 settings")
    for line in ("+ (all users) tenants true -> false", "+ ann limit bytes 10M -> unlimited",
                 "+ (all users) limit writes 50/s -> unlimited (limits.default; root users are exempt)",
                 "+ ann audit true -> false"):
        check(line in changes(printed), line, "is not in:\n", printed)
    report = json.loads(store.access("apply", path, "-w", "json", *ROOT))
    same((report["applied"], report["steps"], report["changes"][0]["right"]), (True, 1, "audit"))
    same(store.call(limits.GET).version, 0)


ODD_ROLES = {
    "binary": [(READ, b"\xff\xfe", b"\xff\xff\x01"), (WRITE, b"\x01'\"\n", b""), (READ_WRITE, b"star*", b"")],
    "odd": [(READ, b"m", b"\0"), (WRITE, b"k", b"k\0\0"), (READ, b"k", b"l"), (READ_WRITE, b"\0", b"\x01")],
    "all": [(READ, b"\0", b"\0")],
    "moat:inspect": [(READ, b" #: - ", b"")],
    "unused": [(READ, b"u", b"")],
}
ODD_NAMES = ["<<", "~", "true", "007", "a: b", "x\ny\x1b[31m", "é\u202e", "*", " lead", "'", "n" * 2000]
ODD_KEYS = [key + tail for role in ODD_ROLES.values() for p in role for key in p[1:] if key
            for tail in (b"", b"\0", b"\xff")]


@test("export turns odd users and ranges into a file that plans as no change and rebuilds the rights",
      tier="ci")
def exports(scratch):
    names = list(ODD_ROLES)
    users = {name: [names[i % 4], names[i // 4]] for i, name in enumerate(ODD_NAMES)} | {"nothing": []}
    for kind in kinds():
        invalid = {"invalid": [(READ, b"z", b"a"), (READ, b"", b"\0")]} if kind == "etcd-3.4" else {}
        store = Store(scratch, kind).build(ODD_ROLES | invalid, users | {"void": list(invalid)})
        if kind == "moat":
            own = {"~": {"bytes": 1001, "watches": None, "enforce": True}, "root": {"audit": True}}
            limits.set_limits(store.call, users=own, default={"write-bytes": 1 << 20}, enforce=False)
        store.rpc.refused(store.call, "/etcdserverpb.KV/Range", store.login("void"), key=b"z")
        exported = store.access("export", *ROOT)
        path = write(scratch, exported)
        access("test", path)
        before = store.tables()
        same(changes(store.access("plan", path, "--prune", "--no-gain", *ROOT)), [], kind)
        has(store.access("apply", path, "--prune", *ROOT), "No changes.")
        same(store.tables(), before, kind)

        copy = Store(scratch, "moat")
        copy.access("apply", path, *ROOT)
        copy.token = copy.login()
        same(copy.access("export", *ROOT), exported, kind)
        same(copy.rights(ODD_KEYS), {r for r in store.rights(ODD_KEYS) if r[0] != "void" or r[1] == "exists"})
        store.kill()
        copy.kill()


def restore(scratch, source, kind):
    """Start a server of this kind from a snapshot of another."""
    file, data = scratch.sub(kind + ".db"), scratch.sub(kind + "-restored")
    same(run([MOAT, "ctl", "--endpoints", source.url, *ROOT, "snapshot", "save", file])[0], 0)
    tool = {"moat": [MOAT, "ctl"], "moat-0.2": [PREVIOUS, "ctl"], "etcd-3.4": [peer("etcd-3.4/etcdctl")],
            "etcd-3.7": [os.path.join(PEERS, "etcd-3.7/etcdutl")]}[kind]
    status, _, err = run([*tool, "snapshot", "restore", file, "--data-dir", data])
    same(status, 0, err.decode())
    return Store(scratch, kind, "--data-dir", data)


@test("a permission with an empty key, which allows nothing on etcd 3.4, allows nothing after a restore")
def empty_key(scratch):
    void = [(READ, b"", b"\0"), (READ_WRITE, b"", b"zz"), (READ, b"", b"")]
    old = Store(scratch, "etcd-3.4").build({"r": [*void, (READ, b"/a", b"")]}, {"ann": ["r"]})
    new = restore(scratch, old, "moat")
    for store in (old, new):
        token = store.login("ann")
        store.call("/etcdserverpb.KV/Range", token, key=b"/a")
        for method in ("Range", "Put"):
            refused = store.rpc.refused(store.call, "/etcdserverpb.KV/" + method, token, key=b"z")
            same(refused[0], "PERMISSION_DENIED", store.kind)
    same(new.access("export", *ROOT), old.access("export", *ROOT))


@test("a user that apply has created has no usable password, also after a restore into another server")
def unset_password(scratch):
    store = Store(scratch, "moat")
    store.access("apply", write(scratch, "users: {new: {read: /a}}"), *ROOT)
    store.token = store.login()
    store.call("UserAdd", name="raw", password="pw", hashed_password="moat:unset")
    for server in (store, *(restore(scratch, store, kind) for kind in kinds() if kind != "moat")):
        for user, password in itertools.product(("new", "raw"), ("", "pw", "moat:unset")):
            has(server.rpc.refused(server.login, user, password)[1], "authentication failed")
        server.call("UserChangePassword", server.login(), name="new", password="pw")
        server.login("new")


@test("a user name that is not UTF-8 is exported and changed on etcd 3.4, and refused by newer servers")
def binary_name(scratch):
    store = Store(scratch, "etcd-3.4").build({}, {})
    store.access("apply", write(scratch, "users:\n  {hex: '61ff'}: {read: /a}"), *ROOT)
    path = write(scratch, store.access("export", *ROOT))
    has(store.access("plan", path, "--prune", *ROOT), "No changes.")
    newer = Store(scratch, "moat")
    has(newer.access("apply", path, *ROOT, status=1), '"a\\xff", because it is not valid UTF-8')
    same(newer.tables(), ({}, {}))


@test("a prompted password that would become root's must be typed twice")
def confirmation(scratch):
    terminal_or_leave_out()
    store = Store(scratch, "moat")
    path = write(scratch, "users: {ann: {}}")
    words = ["access", "apply", path, "--endpoints", store.url, "--user", "root"]
    has(typed(words, "pw", "wp"), "the two passwords differ")
    same(store.tables(), ({}, {}))
    has(typed(words, "pw", "pw"), "Authentication is now enabled")
    store.login()


@test("a plan of several hundred steps, which are sent in groups, reaches the file's rights", tier="ci")
def many(scratch):
    lines = [f"  u{i}: {{write: ['/{i}/*'], read: [/a, /b]}}\n" for i in range(40)]
    path = write(scratch, "users:\n" + "".join(lines))
    for kind in ("moat", "etcd-3.4"):
        store = Store(scratch, kind).build({}, {})
        has(store.access("apply", path, *ROOT), "Applied in 240 steps")
        has(store.access("plan", path, "--prune", *ROOT), "No changes.")
        # With so many users, etcd 3.4 is compared only at intervals, but always before a revocation.
        moved = write(scratch, "users: {u0: {write: ['/0/*'], read: [/a, /c]}}", "moved.yaml")
        with Relay(store, interference(store, 1)) as relay:
            has(access("apply", moved, "--endpoints", relay.url, *ROOT, status=1), "stopped after 1 of 2")
        store.kill()


@test("on a cluster from `moat init`, apply --prune keeps administrators, invitations and renewal", tier="ci")
def enrolled(scratch):
    local = Local(scratch).form(2)
    local.enrol("--user app --write '/app/*'", "--dir ~/app")
    local.enrol("--user wide --read '*'", "--dir ~/wide")
    local.enrol("--user ops --root", "--dir ~/ops")
    token = local.invite("--user late --read /late")
    exported = local.sh("moat access export | tee all.yaml")
    check("invite-" not in exported and "/_moat/cert/wide" not in exported, exported)
    has(local.sh("moat access test all.yaml && moat access plan all.yaml --prune"), "No changes.")

    local.sh("echo 'users: {app: {read: /app/*}, wide: {read: /w}, ops: {read: /o}}' >narrow.yaml")
    printed = local.sh("moat access apply narrow.yaml --prune")
    has(printed, "moat-ca (may: root) is not in the file, but is always kept", "-admin (may: root)")
    for user in ("app", "wide", "ops"):
        ctl = f"MOAT_CLIENT_DIR=~/{user} moat ctl"
        has(local.sh(f"{ctl} get /_moat/cert/{user}"), "BEGIN CERTIFICATE")
        has(local.fails(f"{ctl} get /secret"), "permission denied")
    has(local.sh("moat access plan narrow.yaml --prune"), "No changes.")
    has(local.sh(f"moat join --dir ~/late {token}"), "The user late is enrolled.")
    local.sh("echo 'users: {made: {write: /m}}' | moat access apply -")
    local.enrol("--user made", "--dir ~/made")
    local.sh("MOAT_CLIENT_DIR=~/made moat ctl put /m 1")
    has(local.fails("echo 'users: {moat-ca: {}}' | moat access apply -"), "certificate renewal")
