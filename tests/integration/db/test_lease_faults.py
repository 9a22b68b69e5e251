"""A renewal needs only a path to the leader, and a leadership transfer does not restart a lease."""

import json
import os
import queue
import time
from typing import Any, Optional

import limits
import pb
from auth_session import AUTH, CHEAP, KV, WRITE, Session, move_in, perm
from degraded import LEASE, TRIMMED_LOG, Degraded, DegradedOverSsh, Member
from harness import MOAT, WAIT_S, Scratch, check, run, same, test, wait_for
from metrics_page import scrape
from previous_release import LAST_RELEASE, require

VOLUME_MB = 200  # on a tmpfs, other tests' writes cannot make a disk slow and move the leader
TTL = 600
ROOT = ("root", "root-pw")
DENIED = ("PERMISSION_DENIED", "etcdserver: permission denied")


def settled(cluster: Degraded) -> list[Member]:
    """Return the roles. A new cluster raises its feature level, and that entry would wait for a hung disk."""
    for client in map(cluster.client, cluster.members):
        wait_for(lambda c=client: c.call(limits.GET).level >= 5, WAIT_S, "feature level 5")
    return cluster.roles()


def enable_auth(cluster: Degraded, session: Session) -> None:
    """alice may write the keys below locks/."""
    move_in(session)
    same(session.login(*ROOT), ("OK", None))
    session.good("root", AUTH + "RoleGrantPermission", name="reader", perm=perm(WRITE, b"locks/", b"locks0"))
    cluster.caught_up(*cluster.members, login=ROOT)
    same(session.login(*ROOT), ("OK", None))  # a change of the permissions outdates a JWT


def beside(session: Session, member: Member) -> Session:
    """Return a session at another member that shares the tokens."""
    other = Session(member.address)
    other.tokens = session.tokens
    return other


def lock(session: Session, user: Optional[str]) -> int:
    """Log in, and attach a key to a new lease."""
    if user:
        same(session.login(user, user + "-pw"), ("OK", None))
    lease = session.good(user, LEASE + "Grant", ttl=TTL).id
    session.good(user, KV + "Put", key=b"locks/a", lease=lease)
    return lease


def revision_of(member: Member) -> float:
    return scrape(member.address)["etcd_debugging_mvcc_current_revision"]


def renews_while_behind(session: Session, member: Member, user: Optional[str]) -> None:
    """The member knows nothing of the login and the lease, and still does not when it has answered."""
    late = beside(session, member)
    lease = lock(session, user)
    same(late.good(user, LEASE + "KeepAlive", id=lease).ttl, TTL)
    if user:
        session.good("root", AUTH + "UserRevokeRole", name=user, role="reader")
        same(session.login(user, user + "-pw"), ("OK", None))
        same(late(user, LEASE + "KeepAlive", id=lease), DENIED)
        same(late("nobody", LEASE + "KeepAlive", id=lease)[1], "etcdserver: invalid auth token")
        same(late(None, LEASE + "KeepAlive", id=lease)[1], "etcdserver: user name is empty")
        member.logs("auth.denied")
        same(session.login(*ROOT), ("OK", None))
    session.good(user and "root", LEASE + "Revoke", id=lease)
    same(late.good(user and "root", LEASE + "KeepAlive", id=lease).ttl, 0)


def behind_large_value(cluster: Degraded, user: Optional[str]) -> None:
    """Each value needs 45 s on the follower's links, and no message can overtake the one on its way."""
    leader, follower, third = settled(cluster.start())
    session = Session(leader.address)
    if user:
        enable_auth(cluster, session)
    before = revision_of(follower)
    for member in (leader, third):
        cluster.link(member, follower, mbit=0.25)
    for _ in range(4):
        session.good(user and "root", KV + "Put", key=b"large", value=os.urandom(1400000))
    renews_while_behind(session, follower, user)
    same(revision_of(follower), before, "the follower's revision")


@test("a follower on a slow link renews a lease before a large value has arrived")
def slow_link(scratch: Scratch) -> None:
    behind_large_value(Degraded(scratch, volume_mb=VOLUME_MB), None)


@test("a follower on a slow link renews a lease only for a user who has the permission now", tier="ci")
def slow_link_with_users(scratch: Scratch) -> None:
    behind_large_value(Degraded(scratch, CHEAP, volume_mb=VOLUME_MB), "alice")


@test("a follower on a slow link leaves the check of a JWT's permissions to the leader", tier="ci")
def slow_link_with_jwt(scratch: Scratch) -> None:
    key = scratch.sub("jwt.key")
    same(run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key])[0], 0)
    flags = (CHEAP, "--auth-token", f"jwt,priv-key={key},sign-method=ES256")
    behind_large_value(Degraded(scratch, *flags, volume_mb=VOLUME_MB), "alice")


@test("over SSH, a follower on a slow link renews a lease before a large value has arrived", tier="soak")
def slow_link_over_ssh(scratch: Scratch) -> None:
    behind_large_value(DegradedOverSsh(scratch, volume_mb=VOLUME_MB), None)


def returns_late(scratch: Scratch, *flags: str) -> None:
    """The follower misses 6 MB, for which its links need a minute and a half. With flags, it restarts."""
    for user in (None, "alice"):
        cluster = Degraded(scratch, CHEAP, *flags, volume_mb=VOLUME_MB).start()
        leader, follower, third = settled(cluster)
        session, admin = Session(leader.address), user and "root"
        if user:
            enable_auth(cluster, session)
        for member in (leader, third):
            cluster.link(member, follower, loss=1)
        if flags:
            follower.stop()
        for n in range(200):
            session.good(admin, KV + "Put", key=b"missed/%d" % n, value=os.urandom(30000))
        if flags:
            wait_for(lambda s=session, u=admin, m=leader: s.good(u, KV + "Put", key=b"more")
                     and m.log().count("saved snapshot") > 8, WAIT_S, "a trimmed log")
        else:
            follower.logs("cluster.leader_lost")
        newest = revision_of(leader)
        for member in (leader, third):
            cluster.link(member, follower, mbit=0.5)
        if flags:
            follower.spawn()
            follower.logs("peer.state_asked")
        late = beside(session, follower)
        wait_for(lambda s=late, u=admin: s(u, LEASE + "KeepAlive", id=1)[0] == "OK", WAIT_S, "a link")
        renews_while_behind(session, follower, user)
        check(revision_of(follower) < newest, "the follower has caught up")
        cluster.kill()


@test("a follower renews leases while it catches up after an outage", tier="soak")
def outage(scratch: Scratch) -> None:
    returns_late(scratch)


@test("a restarted follower renews leases while it receives a snapshot", tier="ci")
def snapshot(scratch: Scratch) -> None:
    returns_late(scratch, *TRIMMED_LOG)


@test("a follower that waits for its hung disk keeps its streams of renewals, and opens new ones", tier="ci")
def hung_disk(scratch: Scratch) -> None:
    cluster = Degraded(scratch, CHEAP).start()
    leader, follower, _ = settled(cluster)
    session = Session(leader.address)
    enable_auth(cluster, session)
    request, reply = pb.LEASE["LeaseKeepAlive"]
    renewal = request.encode(id=session.good("root", LEASE + "Grant", ttl=TTL).id)
    requests: queue.Queue[Any] = queue.Queue()
    stream = cluster.client(follower).channel.stream_stream(LEASE + "KeepAlive")(
        iter(requests.get, None), metadata=[("token", session.tokens["root"])])
    try:
        requests.put(renewal)
        same(reply.decode(next(stream)).ttl, TTL)
        follower.disk.hang()
        session.good("root", AUTH + "RoleAdd", name="waits-for-the-disk")
        wait_for(lambda: b"disk does not respond" in run(["curl", "-s", follower.url + "/readyz?verbose"])[1],
                 WAIT_S, "the stall")
        requests.put(renewal)
        same(reply.decode(next(stream)).ttl, TTL)
        renews_while_behind(session, follower, "alice")
    finally:
        requests.put(None)
        follower.disk.heal()


def time_left(cluster: Degraded, lease: int) -> int:
    return cluster.client(cluster.leader()).call(LEASE + "TimeToLive", id=lease).ttl


def aged_lease(cluster: Degraded) -> int:
    lease = cluster.client(cluster.leader()).call(LEASE + "Grant", ttl=TTL).id
    wait_for(lambda: time_left(cluster, lease) < TTL - 2, WAIT_S, "the lease to age")
    return lease


@test("a lease keeps its remaining time through move-leader, and when the leader stops")
def transfers(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB).start()
    began = time.monotonic()
    lease = aged_lease(cluster)
    for _ in range(6):
        cluster.move_leader(cluster.follower())
    cluster.leader().stop()
    left = time_left(cluster, lease)
    check(TTL - (time.monotonic() - began) - 1 <= left < TTL - 2, "the remaining time is", left)


@test("in a cluster mixed with the last release, each member renews leases and checks permissions", tier="ci")
def mixed(scratch: Scratch) -> None:
    cluster = Degraded(scratch, CHEAP, volume_mb=VOLUME_MB)
    cluster.members[0].program = [require(LAST_RELEASE), "server"]
    session = Session(settled(cluster.start())[0].address)
    enable_auth(cluster, session)
    lease = lock(session, "alice")
    session.good("root", AUTH + "UserAdd", name="bob", password="bob-pw")
    same(session.login("bob", "bob-pw"), ("OK", None))
    cluster.caught_up(*cluster.members, login=ROOT)
    ctl = [MOAT, "ctl", "--user", ":".join(ROOT), "--endpoints"]
    for leader in cluster.members:
        status = run([*ctl, leader.url, "endpoint", "status", "-w", "json"])[1]
        target = json.loads(status)[0]["Status"]["header"]["member_id"]
        same(run([*ctl, cluster.endpoints, "move-leader", f"{target:x}"])[0], 0)
        for member in cluster.members:
            same(beside(session, member).good("alice", LEASE + "KeepAlive", id=lease).ttl, TTL)
            same(beside(session, member)("bob", LEASE + "KeepAlive", id=lease), DENIED)
    for member in cluster.members:
        check("peer.not_understood" not in member.log(), member.name, "has received an unknown message")
