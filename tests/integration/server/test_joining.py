"""A member that has just started answers no client from a state that it does not have yet."""

import concurrent.futures
import json
import signal
import socket

from cluster import LEAD_S_MAX, Cluster
from early_requests import MEMBER_ADD, SECRET, http, served_to_nobody
from harness import check, has, same, test, wait_for

MEMBER_LIST = "/etcdserverpb.Cluster/MemberList"
MEMBER_PROMOTE = "/etcdserverpb.Cluster/MemberPromote"
PUBLISHED = "published local member to cluster through raft"
READY = "ready to serve client requests"
QUICK = ("--heartbeat-interval", "30", "--election-timeout", "300", "--bcrypt-cost", "4")
# A member with this timeout neither gives up on its leader nor stops waiting for one in a test.
PATIENT = ["--election-timeout", "40000"]


def applied(member):
    return json.loads(http(member.url + "/debug/vars")[1])["raft.status"]["applied"]


def fill(cluster, member):
    """A secret, then so much data that replaying the log takes many turns."""
    client = cluster.client(member)
    client.put(SECRET, b"x")
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda i: client.put(b"fill/%d" % i, bytes(120_000)), range(200)))


def enable_auth(cluster, member):
    ctl = cluster.ctl(member)
    ctl("user", "add", "root:pw")
    ctl("user", "grant-role", "root", "root")
    ctl("auth", "enable")


def stays_closed(cluster, member):
    """Start the member, and ask it until it refuses for want of a login."""

    def knows_of_auth():
        same(served_to_nobody(member, 20), [], "served without a login")
        with member.client() as client:
            return "user name is empty" in client.refused(client.range, SECRET, serializable=True)[1]

    member.spawn()
    cluster.comes_up(member)
    wait_for(knows_of_auth, LEAD_S_MAX, "authentication")


def add_learner(cluster, through):
    """`member add --learner`; the member is not started."""
    member = cluster.make()
    cluster.client(through).call(MEMBER_ADD, peer_urls=[member.peer_url], is_learner=True)
    cluster.introduce(member, cluster.members, "existing")
    return member


@test("a learner that replays the log serves nobody before it knows that authentication is on")
def learner(scratch):
    cluster = Cluster(scratch, 1, *QUICK).start()
    first = cluster.members[0]
    fill(cluster, first)
    member = add_learner(cluster, first)
    enable_auth(cluster, first)
    stays_closed(cluster, member)


@test("a founder that starts late serves nothing, alone or while it catches up")
def late_founder(scratch):
    cluster = Cluster(scratch, 3, *QUICK)
    first, second, late = (cluster.members[i] for i in range(3))
    cluster.start_member(first, second)
    fill(cluster, first)
    enable_auth(cluster, first)
    first.stop()
    second.stop()
    late.start(ready=False)
    same(served_to_nobody(late, 1), [], "served without a quorum")
    late.kill()
    for member in (first, second):
        member.start(ready=False)
    stays_closed(cluster, late)


@test("a member whose catch-up was interrupted serves nothing after a restart without a leader")
def interrupted(scratch):
    cluster = Cluster(scratch, 1, *PATIENT).start()
    first = cluster.members[0]
    second = cluster.add(cluster.ctl(first))
    cluster.caught_up(second)
    cluster.client(first).put(SECRET, b"x")
    member = add_learner(cluster, first)
    member.flags += QUICK
    # The learner gets every committed entry, but the leader cannot confirm that there are no more.
    second.kill()
    member.start(ready=False)
    wait_for(lambda: applied(member) == applied(first), LEAD_S_MAX, "the entries")
    member.stop()
    first.kill()
    member.start(ready=False)
    member.logs("cluster.no_leader")
    same(served_to_nobody(member, 1), [], "served by a member that has not joined")
    same(http(member.url + "/livez"), (200, "ok\n"))
    same(http(member.url + "/readyz/serializable_read")[0], 503)
    check(READY not in member.log(), member.log())


@test("a restarted member uses its old permissions only for local reads, and only without a leader",
      tier="ci")
def restarted(scratch):
    cluster = Cluster(scratch, 3, *QUICK).start()
    first, second, third = (cluster.members[i] for i in range(3))
    cluster.client(third).put(SECRET, b"x")
    third.stop()
    cluster.leader()
    fill(cluster, first)
    enable_auth(cluster, first)
    for member in (first, second):
        member.stop()
    third.start(ready=False)
    with third.client() as client:
        same(client.range(SECRET, serializable=True).kvs[0].value, b"x")
    wanted = ["JSON range", "range", "snapshot", "v2 members"]
    wait_for(lambda: served_to_nobody(third, 1) == wanted, LEAD_S_MAX, f"only {wanted}")
    third.stop()
    for member in (first, second):
        member.start(ready=False)
    third.flags += PATIENT
    stays_closed(cluster, third)


@test("the lines that programs wait for are logged with a quorum; systemd is notified before")
def lines(scratch):
    cluster = Cluster(scratch, 3, *QUICK)
    first, second = cluster.members[0], cluster.members[1]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(scratch.sub("notify"))
        systemd.settimeout(20)
        first.environment = {"NOTIFY_SOCKET": scratch.sub("notify")}
        first.start(ready=False)
        same(systemd.recv(100), b"READY=1")
    first.logs("cluster.no_leader")
    same(cluster.status(first).errors, ["etcdserver: no leader"])
    check(PUBLISHED not in first.log() and READY not in first.log(), first.log())
    second.start(ready=False)
    first.logs(PUBLISHED, READY)
    listed = cluster.client(second).call(MEMBER_LIST, linearizable=True).members
    check(any(m.client_urls == [first.url] for m in listed), listed)
    same((first.log().count(PUBLISHED), first.log().count(READY)), (1, 1))


def join_as_kubeadm(cluster):
    """The calls of kubeadm's AddMemberAsLearner, MemberPromote and WaitForClusterAvailable. Its
    client has the new member among its endpoints, and promotes only what is listed as a learner."""
    first = cluster.members[0]
    member = add_learner(cluster, first)
    member.start(ready=False)
    with member.client() as client:
        check(client.status().is_learner, "the first Status of a learner says that it votes")
        for call in (lambda: client.call(MEMBER_LIST, linearizable=True), lambda: client.put(b"k")):
            same(client.refused(call)[1], "etcdserver: rpc not supported for learner")
        listed = cluster.client(first).call(MEMBER_LIST).members
        same([m.name for m in listed if m.is_learner], [member.name])
        cluster.client(first).call(MEMBER_PROMOTE, id=client.status().header.member_id)
        wait_for(lambda: not client.status().is_learner, LEAD_S_MAX, "the promotion")


@test("the calls of kubeadm join end with three voters")
def kubeadm_calls(scratch):
    cluster = Cluster(scratch, 1).start()
    fill(cluster, cluster.members[0])
    join_as_kubeadm(cluster)
    join_as_kubeadm(cluster)
    listed = cluster.client(cluster.members[2]).call(MEMBER_LIST, linearizable=True).members
    same([m.is_learner for m in listed], [False] * 3)


@test("/health and /readyz fail on a member that knows a leader, but cannot do a linearizable read",
      tier="ci")
def probes(scratch):
    cluster = Cluster(scratch, 3, *QUICK).start()
    member = cluster.follower()
    member.stop()
    member.flags += PATIENT
    cluster.start_member(member)
    others = [m for m in cluster.members if m is not member]
    same(http(member.url + "/health")[0], 200)
    for other in others:
        other.process.send_signal(signal.SIGSTOP)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        health, ready = pool.map(http, [member.url + "/health", member.url + "/readyz"])
    same(health, (503, '{"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"}\n'))
    same(ready[0], 503)
    has(ready[1], "[-]linearizable_read failed: etcdserver: request timed out")
    same([http(member.url + path)[0] for path in ("/health?serializable=true", "/livez")], [200, 200])
    for other in others:
        other.process.send_signal(signal.SIGCONT)
    wait_for(lambda: http(member.url + "/health")[0] == 200, LEAD_S_MAX, "health")
