"""Limits and lease owners in unusual writes, imports and restores. test_limits.py has the usual cases."""

from harness import MOAT, check, run, same, test
from limits import set_limits
from tenancy import DENIED, FLAGS, KV, LEASE, NO_SPACE, User, set_up
from watching import Stream

ANN = {"key": b"/ann/", "range_end": b"/ann0"}


def started(scratch, *flags):
    server = scratch.server(*FLAGS, *flags)
    server.start()
    return server


def moat(*words):
    status, _, said = run([MOAT, *words])
    same(status, 0, said.decode())


@test("a user cannot outgrow bytes by attaching a lease and then trading its ID for a longer value")
def lease_ids(scratch):
    server = started(scratch)
    set_up(server, users={"ann": {"bytes": 200}})
    ann = User(server, "ann")
    lease, size = ann.grant(), 100
    ann.put(b"/ann/0", b"x" * size)
    for i in range(50):
        old, new = b"/ann/%d" % (i % 2), b"/ann/%d" % (1 - i % 2)
        value = {"ignore_value": True} if i % 2 else {"value": b"x" * size}
        size += 8
        trade = [{"delete_range": {"key": old}}, {"put": {"key": new, "value": b"x" * size}}]
        error = ann.begin(KV + "Put", key=old, lease=lease, **value).exception()
        if error or ann.begin(KV + "Txn", success=trade).exception():
            break
    check(170 < len(ann(KV + "Range", **ANN).kvs[0].value) < 200)


@test("a user who is beyond bytes cannot raise NOSPACE by storing a large value again")
def kept_beyond(scratch):
    server = started(scratch, "--quota-backend-bytes", str(8 << 20))
    root = set_up(server, users={"ann": {"bytes": 1000}})
    root.put(b"/ann/a", b"x" * 1_400_000)
    ann = User(server, "ann")
    calls = [ann.begin(KV + "Put", key=b"/ann/a", ignore_value=True) for _ in range(12)]
    same({call.exception().details() for call in calls if call.exception()}, {NO_SPACE[1]})
    User(server, "bob").put(b"/bob/a")
    same(root.alarms(), [])


@test("a transaction that deletes many keys in steps makes room, and is refused as a whole if too large")
def large_delete(scratch):
    server = started(scratch)
    root = set_up(server, users={"ann": {"bytes": 1000}})
    for n in range(20):  # more keys than one step deletes
        root(KV + "Txn", success=[{"put": {"key": b"/ann/a/%d.%d" % (n, i)}} for i in range(128)])
    ann = User(server, "ann")
    delete = {"delete_range": {"key": b"/ann/a/", "range_end": b"/ann/a0"}}
    large, small = ({"put": {"key": b"/ann/b", "value": b"x" * size}} for size in (200_000, 40_000))
    same(ann.refused(KV + "Txn", success=[delete, large]), NO_SPACE)
    ann(KV + "Txn", success=[delete, small])
    same(ann(KV + "Range", count_only=True, **ANN).count, 1)


@test("an import from a running moat keeps the limits and the owners of leases")
def live_import(scratch):
    server = started(scratch)
    set_up(server, users={"ann": {"leases": 1}}, tenants=True)
    lease = User(server, "ann").grant()
    copy = scratch.server(*FLAGS, data="copy", log="copy.log")
    moat("import", "--from", server.url, "--from-user=root:root", "--until-level", "--data-dir", copy.data)
    copy.start()
    same(User(copy, "bob").refused(LEASE + "LeaseRevoke", id=lease), DENIED)
    same(User(copy, "ann").refused(LEASE + "LeaseGrant", ttl=60), NO_SPACE)


@test("a snapshot without settings restores without lease owners, which a 0.2 member would lose")
def owners_need_level(scratch):
    server = started(scratch)
    root = set_up(server, tenants=True)
    lease = User(server, "ann").grant()
    set_limits(root)
    moat("ctl", "--endpoints", server.url, "--user", "root:root", "snapshot", "save", scratch.sub("saved.db"))
    copy = scratch.server(*FLAGS, data="copy", log="copy.log")
    moat("ctl", "snapshot", "restore", scratch.sub("saved.db"), "--data-dir", copy.data)
    copy.start()
    set_limits(User(copy, "root"), tenants=True)
    same((User(copy, "root").leases(), User(copy, "ann").leases()), ({lease}, set()))


@test("with tenants, a watch with an invented token does not show the revision or the cluster's ID")
def invented_token(scratch):
    server = started(scratch)
    set_up(server, tenants=True).put(b"/a")
    with Stream(server.client(), metadata=(("token", "invented.1"),)) as stream:
        stream.send(create={"key": b"/a"})
        reply = stream.next()
    check(reply.canceled and "invalid auth token" in reply.cancel_reason)
    same((reply.header.revision, reply.header.cluster_id, reply.header.member_id), (0, 0, 0))
