"""A swapped member with different, damaged or outdated data, before and during the takeover."""

import select
import shutil
import socket
from pathlib import Path

import pb
from damaged import flip_in
from harness import WAIT_S, Client, check, same, test, wait_for
from switching import AUTH, Switching
from watching import Stream

PUT = "/etcdserverpb.KV/Put"
LEASE = "/etcdserverpb.Lease/"
VALUE = b"the right value"


def file(cluster, i, name):
    return Path(cluster.members[i].data, "member", name)


def put(cluster, i, key=b"key", value=VALUE):
    return cluster.eventually(i, lambda client: client.put(key, value)).header.revision


def put_many(cluster, i, hundreds):
    def hundred(client):
        request = pb.METHODS[PUT][0].encode(key=b"many")
        return [reply.result() for reply in [client.method(PUT).future(request, 20) for _ in range(100)]]

    for _ in range(hundreds):
        cluster.eventually(i, hundred)


def has_value(cluster, i):
    same(cluster.eventually(i, lambda client: client.value(b"key")), VALUE)


def falsify(cluster, i):
    """Stop an etcd member, and change a value in its database."""
    put(cluster, i)
    cluster.caught_up(*cluster.running())
    cluster.stop(i)
    flip_in(file(cluster, i, "snap/db"), VALUE)


def swap_together(cluster, *indexes, hold=False):
    cluster.kill(*indexes)
    for i in indexes:
        cluster.members[i].use_moat(hold)
    cluster.start_member(*indexes)


@test("a member with different data blocks the takeover until it is removed, and the logs name it")
def differing(scratch):
    cluster = Switching(scratch).start()
    falsify(cluster, 1)
    swap_together(cluster, 0, 1, 2)
    for member in cluster.members:
        member.logs(f"member m1 ({cluster.members[1].id % 2**64:x}) has different data")
        check("switch.locked" not in member.log(), member.log())
    cluster.stop(1)
    cluster.remove(1, through=0)
    cluster.wait_for_takeover()
    has_value(cluster, 0)


@test("if two members differ, neither is blamed", tier="soak")
def differing_pair(scratch):
    cluster = Switching(scratch, size=2).start()
    falsify(cluster, 1)
    swap_together(cluster, 0, 1)
    for member in cluster.members:
        member.logs("no majority of the members has the same data")


@test("a damaged cache is rebuilt from etcd's files, and the audit log continues")
def damaged_cache(scratch):
    cluster = Switching(scratch, size=1).start()
    member = cluster.members[0]
    audit = Path(scratch.sub("audit"))
    member.flags.append(f"--audit-log={audit}")
    cluster.swap(0, hold=True)
    cluster.client(0).call(AUTH + "RoleAdd", name="role")
    revision = put(cluster, 0)
    cluster.swap(0, hold=True)
    flip_in(file(cluster, 0, "moat-switch/db"), VALUE)
    has_value(cluster, 0)
    member.logs("switch.rebuilding")
    cluster.stop(0)
    flip_in(file(cluster, 0, "moat-switch/db"), VALUE)
    cluster.swap(0, hold=True, wait=False)
    same(cluster.eventually(0, Client.status).header.revision, revision)
    has_value(cluster, 0)
    member.logs("switch.rebuilding")
    cluster.stop(0)
    same([audit.read_text("utf-8").count(op) for op in ('"gap"', '"role-add"')], [1, 1])


@test("during a long replay without a leader, no answer has an older revision", tier="soak")
def long_replay(scratch):
    cluster = Switching(scratch, size=2, flags=["--bcrypt-cost=10"]).start()
    cluster.swap(0)
    for n in range(10):  # each member hashes these passwords when it applies them
        user = {"name": f"u{n}", "password": "p", "options": {}}
        cluster.eventually(1, lambda client, u=user: client.call(AUTH + "UserAdd", **u), done="exists")
    revision = put(cluster, 0)
    cluster.stop(0)
    cluster.kill(1)
    cluster.members[0].flags += ["--heartbeat-interval=10", "--election-timeout=50"]
    for ask in (Client.status, lambda client: client.range(b"key", serializable=True)):
        file(cluster, 0, "moat-switch/db").unlink()
        cluster.start_member(0, wait=False)
        same(cluster.eventually(0, ask).header.revision, revision)
        cluster.kill(0)


@test("a suspension ends open watches, survives a restart and prevents checkpoints")
def suspension(scratch):
    cluster = Switching(scratch, size=2).start()
    i, leader = cluster.leader_last()
    member = cluster.members[i]
    member.flags.append("--snapshot-count=1")  # a checkpoint is due every 100 entries
    cluster.swap(i)
    with Stream(cluster.client(i)) as stream:
        stream.create(b"key")
        user = {"name": "u", "password": "x" * 73, "options": {}}  # only some releases accept this length
        cluster.eventually(leader, lambda client: client.call(AUTH + "UserAdd", **user), done="exists")
        same(stream.raw(), None)
    member.logs("switch.suspended")
    put_many(cluster, leader, 2)
    # Without an etcd member, a checkpoint needs no comparison.
    cluster.members[leader].flags.append("--snapshot-count=1")
    cluster.swap(i, wait=False)
    member.logs("switch.suspended")
    cluster.swap(leader)
    cluster.members[leader].logs("switch.checkpoint ", "is suspended")
    put_many(cluster, leader, 1)
    cluster.stop(i)
    same(list(file(cluster, i, "snap").glob("*.snap*")), [])


@test("a suspended leader hands over to a member that can renew and expire leases", tier="ci")
def suspended_leader(scratch):
    cluster = Switching(scratch, size=2).start()
    falsify(cluster, 1)
    cluster.swap(1, wait=False)
    cluster.members[1].logs("switch.suspended")
    cluster.members[0].flags.append("--election-timeout=50000")  # m1 wins the election
    cluster.kill(0)
    cluster.swap(0)
    wait_for(lambda: cluster.leader() == 0, WAIT_S, "the leadership transfer")
    lease = cluster.eventually(0, lambda client: client.call(LEASE + "LeaseGrant", ttl=600)).id
    check(cluster.eventually(0, lambda client: client.call(LEASE + "LeaseTimeToLive", id=lease)).ttl > 0)


@test("systemd is notified only when the swapped member has caught up")
def readiness(scratch):
    cluster = Switching(scratch, size=2).start()
    member = cluster.members[0]
    cluster.kill(0, 1)
    member.flags.append("--election-timeout=50000")  # without a leader, it would give up waiting
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(scratch.sub("notify"))
        systemd.settimeout(WAIT_S)
        member.environment["NOTIFY_SOCKET"] = scratch.sub("notify")
        cluster.swap(0, wait=False)
        member.logs("switch.waiting")
        same(select.select([systemd], [], [], 0)[0], [], "early notifications")
        cluster.start_member(1, wait=False)
        same(systemd.recv(100), b"READY=1")
    member.logs(member.ready_line)


def take_over_without_m0(cluster):
    """m0 cannot create moat's WAL and exits, so the other members cannot clean up."""
    put(cluster, 0)
    cluster.swap(0)
    obstacle = file(cluster, 0, "wal/0000000000000001.seg")
    obstacle.mkdir()
    swap_together(cluster, 1, 2)
    same(cluster.members[0].process.wait(WAIT_S), 1)
    cluster.members[0].logs("cannot complete the takeover")
    obstacle.rmdir()
    cluster.wait_for_takeover(1, 2, finished=False)


@test("a database that is lost or damaged between the takeover and the clean-up is repaired", tier="soak")
def lost_before_clean_up(scratch):
    for harm in (lambda path: flip_in(path, VALUE), Path.unlink):
        cluster = Switching(scratch).start()
        take_over_without_m0(cluster)
        put(cluster, 1, b"later")
        cluster.swap(2)
        cluster.stop(1)
        harm(file(cluster, 1, "snap/db"))
        cluster.start_member(1)
        has_value(cluster, 1)
        cluster.members[1].logs("storage.repaired")
        cluster.start_member(0)
        cluster.wait_for_takeover()
        cluster.same_data()


@test("a member that returns long after the takeover gets a snapshot", tier="soak")
def late_return(scratch):
    flags = ["--snapshot-count=10", "--snapshot-catchup-entries=10"]
    cluster = Switching(scratch, "3.7", flags=flags).start()
    take_over_without_m0(cluster)
    for _ in range(150):
        cluster.eventually(1, lambda client: client.delete(b"x" * 10**6))
    cluster.swap(1)
    cluster.swap(2)
    cluster.kill(2)
    cluster.start_member(0)
    cluster.members[0].logs("server.state_installed")
    check("switch.finished" not in cluster.members[0].log())
    cluster.start_member(2)
    cluster.wait_for_takeover()
    cluster.same_data()


@test("a member with a copy of etcd's files cannot rejoin, and its log says why", tier="soak")
def old_copy(scratch):
    cluster = Switching(scratch).start()
    member = cluster.members[0]
    cluster.swap_all()
    put(cluster, 1)
    cluster.stop(0)
    shutil.move(Path(shutil.move(member.data, scratch.sub("current")), "etcd-backup"), member.data)
    cluster.start_member(0, wait=False)
    member.logs("the peer has finished the switch from etcd")
    cluster.client(0).refused(cluster.client(0).range, b"key", timeout=1)
    has_value(cluster, 1)
