"""Ordinary grants, and requests without a login, do not suspend a swapped member."""

import functools
import os
import shutil

import pb
from diagnosis import moat
from harness import WAIT_S, check, has, same, test, wait_for
from previous_release import RELEASE_0_4, require
from switching import AUTH, Switching, single, switches

KV = "/etcdserverpb.KV/"
# Field 15 begins a group that field 14 ends. etcd before 3.7 keeps it, and moat cannot decode it.
ODD_GROUP = b"\x7b\x74"


def grant(cluster, i, key, prefix=False, kind=2):
    perm = {"type": kind, "key": key, "range_end": pb.prefix_end(key) if prefix else b""}
    cluster.client(i).call(AUTH + "RoleGrantPermission", name="app", perm=perm)


def permissions(cluster, i):
    cluster.caught_up(i)
    role = cluster.eventually(i, lambda client: client.call(AUTH + "RoleGet", role="app"))
    return [(perm.key, perm.range_end, perm.type) for perm in role.perm]


def with_large_role(scratch):
    """etcd with a role in which each of six start keys occurs twice. Return the members, the leader last."""
    cluster = Switching(scratch).start()
    order = cluster.leader_last()
    cluster.client(order[2]).call(AUTH + "RoleAdd", name="app")
    for n in range(12):
        grant(cluster, order[2], b"/p%d" % (n // 2), prefix=n % 2 == 0)
    return cluster, order


def none_is_suspended(cluster):
    cluster.caught_up(*cluster.running())
    for member in cluster.members:
        check("switch.suspended" not in member.all_logs(), member.name, "was suspended")


@test("an unrelated grant suspends no member, and after the takeover all have the role in one order")
def unrelated_grant(scratch):
    cluster, (first, second, last) = with_large_role(scratch)
    cluster.swap(first)
    cluster.swap(second)
    grant(cluster, last, b"/new", prefix=True)
    grant(cluster, first, b"/also")
    none_is_suspended(cluster)
    ours, etcds = permissions(cluster, first), permissions(cluster, last)
    check(ours != etcds, "etcd has kept the order, so the test needs another role")
    same(sorted(ours), sorted(etcds))
    cluster.swap(last)
    cluster.wait_for_takeover()
    cluster.kill(first)
    cluster.start_member(first)
    same([permissions(cluster, i) for i in range(3)], [sorted(etcds)] * 3)


@test("0.4.0 opens a directory with reordered permissions, before and after the takeover", tier="ci")
def rollback(scratch):
    cluster, (first, second, last) = with_large_role(scratch)

    def runs_on_older_release(i):
        before = permissions(cluster, i)
        for release in (require(RELEASE_0_4), None):
            cluster.stop(i)
            cluster.members[i].release = release
            cluster.start_member(i)
            same(permissions(cluster, i), before)

    cluster.swap(first)
    grant(cluster, last, b"/new", prefix=True)
    runs_on_older_release(first)
    cluster.swap(second)
    cluster.swap(last)
    cluster.wait_for_takeover()
    same(permissions(cluster, first), sorted(permissions(cluster, last)))
    runs_on_older_release(first)
    none_is_suspended(cluster)


@test("with a member of 0.4.0, a grant that would suspend it is refused, and the takeover keeps the order",
      tier="ci")
def with_older_member(scratch):
    os.mkdir(scratch.sub("older"))
    os.symlink(require(RELEASE_0_4), scratch.sub("older/etcd"))
    cluster, (older, newer, last) = with_large_role(scratch)
    before = permissions(cluster, last)
    check(before != sorted(before), "the role is sorted already")
    current, cluster.moat = cluster.moat, scratch.sub("older/etcd")
    cluster.swap(older)
    cluster.moat = current
    cluster.swap(newer)
    wait_for(lambda: f"m{older}  runs moat" in moat("ctl", *cluster.ctl_flags(newer), "level"), WAIT_S,
             "the older member's report")
    has(cluster.client(newer).refused(grant, cluster, newer, b"/new")[1], "not capable")
    cluster.swap(last)
    cluster.wait_for_takeover()
    same([permissions(cluster, i) for i in range(3)], [before] * 3)


def nested(operation, depth=1):
    return functools.reduce(lambda ops, _: [{"txn": {"success": ops}}], range(depth), [operation])


def send_without_login(cluster, i, requests):
    client = cluster.client(i)
    for method, message in requests:
        try:
            client.raw(KV + method, message, metadata=[])
        except client.grpc.RpcError:
            pass


def txn(*operations):
    return "Txn", pb.METHODS[KV + "Txn"][0].encode(success=list(operations))


HARMLESS = [("Put", pb.PUT.encode(key=b"k") + ODD_GROUP), ("DeleteRange", b"\n\1k" + ODD_GROUP),
            txn(*nested({"range": {"key": b"k"}})), txn({"range": {"key": b"k"}}, {"txn": {}})]
DENIED_BY_NEW_RELEASES = [txn(*nested({"put": {"key": b"k"}})), txn(*nested({"delete_range": {"key": b"k"}})),
                          txn(*nested({"put": {"key": b"k"}}, 150)), ("Txn", txn({"txn": {}})[1] + ODD_GROUP)]


def without_login(version, scratch):
    cluster = Switching(scratch, version, auth=True, flags=["--max-txn-ops=1000"]).start()
    swapped, lagging, leader = cluster.leader_last()
    cluster.client(leader).put(b"k", b"v")
    cluster.stop(lagging)
    cluster.swap(swapped)
    leader = cluster.etcd_leader()
    send_without_login(cluster, leader, HARMLESS + (DENIED_BY_NEW_RELEASES if version != "3.4" else []))
    none_is_suspended(cluster)

    # Without its cache, the member applies the entries again before it has heard from a peer.
    cluster.stop(swapped)
    shutil.rmtree(cluster.members[swapped].data + "/member/moat-switch")
    cluster.start_member(swapped)
    none_is_suspended(cluster)

    # This member receives the entries when no member runs etcd any more.
    cluster.swap(leader)
    cluster.swap(lagging)
    cluster.wait_for_takeover()
    none_is_suspended(cluster)
    same([cluster.client(i).value(b"k") for i in range(3)], [b"v"] * 3)


@test("the doctor's advice keeps a nested write without a login from suspending a single member", tier="ci")
def single_member(scratch):
    cluster, member = single(scratch, "3.6", auth=True)
    send_without_login(cluster, 0, DENIED_BY_NEW_RELEASES[:2])
    cluster.client(0).put(b"later")
    switches(cluster)
    check("switch.suspended" not in member.all_logs(), "the member was suspended")


for each, tier in (("3.4", "ci"), ("3.5", "soak"), ("3.6", "ci"), ("3.7", "soak")):
    test(f"writes without a login that etcd {each} denies suspend no member", tier=tier)(
        functools.update_wrapper(functools.partial(without_login, each), without_login))
