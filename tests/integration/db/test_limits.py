"""The limits document, and the limits on bytes, keys and leases. test_tenants.py has lease owners."""

import limits
from cluster import Cluster
from etcd import ENVIRONMENT, Ctl, Etcd
from harness import MOAT, check, has, optional, peer, run, same, test, wait_for
from limits import set_limits
from previous_release import PREVIOUS, require
from tenancy import DENIED, FLAGS, KV, LEASE, NO_SPACE, User, set_up

ANN = {"key": b"/ann/", "range_end": b"/ann0"}
LOGIN = ("root", "root")


def started(scratch, *flags):
    server = scratch.server(*FLAGS, *flags)
    server.start()
    return server


def put_op(key, size):
    return {"put": {"key": key, "value": b"x" * size}}


def ctl(*words):
    status, out, err = run([MOAT, "ctl", *words])
    same(status, 0, err.decode())
    return out.decode()


@test("only root replaces the limits document, with a valid one, at the version that it has read")
def document(scratch):
    server = started(scratch)
    root = set_up(server)
    same(root(limits.GET).version, 0)
    reply = set_limits(root, users={"bob": {"keys": 2, "bytes": None}, "ann": {"audit": True}, "idle": {}})
    same([user.name for user in reply.document.users], ["ann", "bob"])
    same([(limit.kind, limit.value) for limit in reply.document.users[1].limits], [(0, 0), (1, 2)])
    same(root.refused(limits.SET, document={}, version=reply.version - 1)[0], "ABORTED")
    same(User(server, "ann").refused(limits.SET, document={}, version=reply.version), DENIED)
    same(User(server, "ann").refused(limits.GET), DENIED)
    for bad, text in (
        ({"users": [{"name": "a"}, {"name": "a"}]}, "listed twice"),
        ({"defaults": [{"kind": 8}]}, "unknown"),
        ({"defaults": [{"value": -1}]}, "negative"),
        ({"defaults": [{}]}, "above 0"),
    ):
        has(" ".join(root.refused(limits.SET, document=bad, version=reply.version)), "INVALID_ARGUMENT", text)
    has(root.refused(limits.SET, version=reply.version)[1], "no document")
    same(root(limits.GET).document, reply.document)
    same(set_limits(root).version, 0)


@test("limits need feature level 4, and `moat ctl level` lists them")
def level(scratch):
    cluster = Cluster(scratch)
    cluster.start_member(*cluster.members[:2])
    root = User(cluster.members[0], None)
    same(set_limits(root).level, 3)
    refusal = root.refused(limits.SET, document={"tenants": True})
    has(" ".join(refusal), "FAILED_PRECONDITION", "moat ctl level raise 4")
    has(ctl("--endpoints", cluster.members[0].url, "level"), "limits per user")


@test("a write beyond bytes, keys or leases is refused without an entry or an alarm; smaller ones pass")
def refusals(scratch):
    server = started(scratch)
    root = set_up(server, users={"ann": {"bytes": 1000}}, default={"keys": 3, "leases": 1})
    ann = User(server, "ann")
    ann.put(b"/ann/a", b"x" * 900)
    index = root("/etcdserverpb.Maintenance/Status").raft_index
    same(ann.refused(KV + "Put", key=b"/ann/b", value=b"x" * 100), NO_SPACE)
    has(ann.explanation, 'user "ann"', "limit of 1000 bytes", "no alarm")
    same(ann.refused(KV + "Txn", success=[{"txn": {"success": [put_op(b"/ann/b", 100)]}}]), NO_SPACE)
    same(root("/etcdserverpb.Maintenance/Status").raft_index, index)
    ann(KV + "Txn", failure=[put_op(b"/ann/b", 5000)])
    ann(KV + "Txn", success=[{"delete_range": {"key": b"/ann/a"}}, put_op(b"/ann/b", 900)])

    root.put(b"/ann/gift", b"x" * 5000)  # ann is now beyond her limit
    ann.put(b"/ann/b", b"y" * 900)
    ann.put(b"/ann/b", b"y")
    same(ann.refused(KV + "Put", key=b"/ann/b", value=b"yy"), NO_SPACE)
    ann(KV + "DeleteRange", key=b"/ann/gift")
    ann.put(b"/ann/c")
    ann.put(b"/ann/d")
    same(ann.refused(KV + "Put", key=b"/ann/e"), NO_SPACE)
    has(ann.explanation, "limit of 3 keys (3 in use)")

    lease = ann.grant()
    same(ann.refused(LEASE + "LeaseGrant", ttl=60), NO_SPACE)
    has(ann.explanation, "limit of 1 lease (1 in use)")
    for path in ("/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"):
        has(ann.refused(path, name=b"/ann/lock", lease=lease)[1], NO_SPACE[1])
    ann(LEASE + "LeaseRevoke", id=lease)
    check(ann.grant() and root.grant() and root.grant())
    same(root.alarms(), [])
    server.logs("limits.exceeded")


@test("with enforce: false a write beyond a limit passes, and is logged once")
def report_only(scratch):
    server = started(scratch)
    set_up(server, users={"bob": {"enforce": True}}, default={"keys": 1}, enforce=False)
    ann, bob = User(server, "ann"), User(server, "bob")
    for i in range(20):
        ann.put(b"/ann/%d" % i)
    wait_for(lambda: "allowed" in server.log(), 10, "the log line")
    same(sum("limits.exceeded" in line and "allowed" in line for line in server.log().splitlines()), 1)
    bob.put(b"/bob/a")
    same(bob.refused(KV + "Put", key=b"/bob/b"), NO_SPACE)


@test("a limited user cannot raise NOSPACE, by its history, a branch that never runs or a denied write")
def no_alarm(scratch):
    fill_without_alarm(started(scratch, "--quota-backend-bytes", str(4 << 20)))


@test("a limited user cannot raise NOSPACE through a follower")
def no_alarm_on_follower(scratch):
    fill_without_alarm(Cluster(scratch, 3, *FLAGS, "--quota-backend-bytes", str(4 << 20)).start().follower())


def fill_without_alarm(server):
    root = set_up(server, default={"bytes": 1 << 20})
    ann, bob = User(server, "ann"), User(server, "bob")
    for size in (700_000, 50_000, 3000):
        calls = [ann.begin(KV + "Put", key=b"/ann/a", value=b"x" * size) for _ in range(20)]
        errors = {call.exception().details() for call in calls if call.exception()}
        check(errors <= {NO_SPACE[1]}, errors)
    same(ann.refused(KV + "Txn", failure=[put_op(b"/ann/b", 1_400_000)]), NO_SPACE)
    same(ann.refused(KV + "Put", key=b"/ann/a", value=b"x" * 700_000), NO_SPACE)
    has(ann.explanation, "no alarm", "compact")
    same(ann.refused(KV + "Put", key=b"/bob/a", value=b"x" * 1_400_000), DENIED)
    User(server, None).refused(KV + "Put", key=b"/bob/a", value=b"x" * 1_400_000)
    same(ann.refused("/etcdserverpb.Maintenance/Alarm", action=1, alarm=1), DENIED)
    revision = bob.put(b"/bob/a", b"x" * 1000).header.revision
    same(root.alarms(), [])
    root(KV + "Compact", revision=revision, physical=True)
    wait_for(lambda: not ann.begin(KV + "Put", key=b"/ann/a", value=b"x" * 700_000).exception(), 20, "room")


@test("a limited user cannot raise NOSPACE with tiny puts that store a large value again")
def kept_values(scratch):
    server = started(scratch, "--quota-backend-bytes", str(8 << 20))
    root = set_up(server, default={"bytes": 1 << 20})
    ann = User(server, "ann")
    calls = [ann.begin(KV + "Put", key=b"/ann/a", value=b"x" * 700_000)]
    calls[0].result()
    again = {"key": b"/ann/a", "ignore_value": True}
    for _ in range(20):
        calls += [ann.begin(KV + "Put", **again) for _ in range(3)]
        calls += [ann.begin(KV + "Txn", success=[{"txn": {"success": [{"put": again}]}}]) for _ in range(3)]
        calls[-1].exception()
    same({call.exception().details() for call in calls if call.exception()}, {NO_SPACE[1]})
    User(server, "bob").put(b"/bob/a")
    same(root.alarms(), [])


@test("concurrent writes through all members do not overshoot; a member with a snapshot has the limits")
def cluster_limits(scratch):
    cluster = Cluster(scratch, 3, *FLAGS, "--snapshot-count=20", "--snapshot-catchup-entries=5").start()
    late = cluster.follower()
    others = [member for member in cluster.members if member is not late]
    late.stop()
    root = set_up(others[0], users={"ann": {"keys": 50, "leases": 5}}, tenants=True)
    anns = [User(member, "ann") for member in others]
    calls = [anns[i % 2].begin(KV + "Put", key=b"/ann/%d" % i) for i in range(300)]
    calls += [anns[i % 2].begin(LEASE + "LeaseGrant", ttl=600) for i in range(30)]
    same([call.exception().details() for call in calls if call.exception()], [NO_SPACE[1]] * 275)
    same((root(KV + "Range", **ANN).count, len(root.leases())), (50, 5))
    for ann in anns:
        same(ann.refused(KV + "Put", key=b"/ann/more"), NO_SPACE)
        has(ann.explanation, "limit of 50 keys")

    for member in others:  # a snapshot waits for a batch, after which the log is trimmed
        root.put(b"/later")
        ctl("--endpoints", member.url, "--user", "root:root", "snapshot", "save", scratch.sub("trim.db"))
    cluster.start_member(late, login=LOGIN)
    late.logs("server.state_installed")
    same(User(late, "root")(limits.GET).document, root(limits.GET).document)
    same((User(late, "ann").leases(), User(late, "bob").leases()), (root.leases(), set()))


def holds_limits(server, lease):
    ann, bob = User(server, "ann"), User(server, "bob")
    same(ann.refused(KV + "Put", key=b"/ann/b"), NO_SPACE)
    same(bob.refused(LEASE + "LeaseRevoke", id=lease), DENIED)
    same(ann.leases(), {lease})


@test("limits and lease owners survive a kill, a restore and a recovery; etcd opens the snapshot")
def survival(scratch):
    server = started(scratch)
    set_up(server, users={"ann": {"keys": 1}}, tenants=True)
    lease = User(server, "ann").grant()
    User(server, "ann").put(b"/ann/a", b"kept")
    server.kill()
    server.start()
    holds_limits(server, lease)
    ctl("--endpoints", server.url, "--user", "root:root", "snapshot", "save", scratch.sub("saved.db"))
    server.stop()

    restored = scratch.server(*FLAGS, data="restored", log="restored.log")
    ctl("snapshot", "restore", scratch.sub("saved.db"), "--data-dir", restored.data)
    if optional(require, PREVIOUS):
        status, _, said = run([PREVIOUS, *restored.command()[1:]], timeout=20)
        check(status != 0, "the previous release has started")
        has(said.decode(), "format 4")
    restored.start()
    holds_limits(restored, lease)
    same(set_limits(User(restored, "root")).version, 0)
    User(restored, "ann").put(b"/ann/b")

    for version, program in (("3.4", "etcdctl"), ("3.7", "etcdutl")):
        etcd = Etcd(scratch, version, "etcd-" + version, server.peer_url)
        where = ["--data-dir", etcd.data, "--initial-advertise-peer-urls", etcd.peer_url]
        words = ["snapshot", "restore", scratch.sub("saved.db"), "--initial-cluster=default=" + etcd.peer_url]
        same(run([peer(f"etcd-{version}/{program}"), *words, *where], env=ENVIRONMENT)[0], 0)
        etcd.start()
        has(str(Ctl(etcd.url)("--user=ann:ann", "get", "/ann/a")), "kept")
        has(str(Ctl(etcd.url)("--user=ann:ann", "lease", "timetolive", f"{lease:x}")), "TTL(600s)")
        etcd.kill()

    status, _, said = run([MOAT, "recover", "take", "--data-dir", server.data, "--yes", "--anyway"])
    same(status, 0, said.decode())
    server.start()
    holds_limits(server, lease)
