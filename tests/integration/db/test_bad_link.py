"""One cut or slow link does not reach the clients, and the best-placed member leads."""

import os
import signal
import time

import pb
from degraded import Degraded, DegradedOverSsh, Member, RenewedLease, outlast_lease
from full_disk import can_put
from harness import MOAT, WAIT_S, Scratch, check, same, test, wait_for
from metrics_page import scrape
from previous_release import RELEASE_0_4, require

VOLUME_MB = 200  # on a tmpfs, other tests' writes cannot make a disk slow and move the leader


def all_serve(cluster: Degraded, *members: Member) -> None:
    for member in members or cluster.members:
        client = cluster.client(member)
        revision = wait_for(lambda c=client: can_put(c), WAIT_S, f"a put at {member.name}").header.revision
        check(client.range(b"again").kvs[0].mod_revision >= revision, "a stale read at", member.name)


@test("a cut link moves the leader to the third member, and a lease that is renewed behind the cut survives")
def cut_link(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB).start()
    leader, follower, third = cluster.roles()
    with RenewedLease(cluster.client(follower), 12) as lease:
        cluster.link(leader, follower, loss=1)
        cluster.wait_for_leader(third)
        term = cluster.term()
        all_serve(cluster)
        outlast_lease(cluster.client(third), lease.ttl_s)
        check(lease.exists(cluster.client(follower)), "the renewed lease has expired")
    same(cluster.term(), term, "the term after the move")


@test("a link that fails in either direction moves the leader to the third member", tier="soak")
def one_way(scratch: Scratch) -> None:
    for direction in (1, -1):
        cluster = Degraded(scratch).start()
        *ends, third = cluster.roles()
        cluster.network.set(*(member.host for member in ends[::direction]), loss=1)
        cluster.wait_for_leader(third)
        all_serve(cluster)
        cluster.kill()


@test("a slow link moves the leader to the third member", tier="soak")
def slow_link(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB).start()
    leader, follower, third = cluster.roles()
    cluster.link(leader, follower, delay_ms=75)
    cluster.wait_for_leader(third)
    all_serve(cluster)


@test("an overloaded link is reported as slow while every member writes, even if the leader stays", tier="ci")
def overloaded_link(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB).start()
    leader, follower, third = cluster.roles()
    cluster.move_leader(leader)
    cluster.link(leader, follower, mbit=0.5)
    calls = []  # gRPC cancels a call that has no reference

    def is_reported() -> bool:
        for member, size in ((leader, 30000), (follower, 6000)):
            request = pb.PUT.encode(key=b"pod", value=os.urandom(size))
            calls.append(cluster.client(member).method("/etcdserverpb.KV/Put").future(request, timeout=5))
        time.sleep(0.2)
        return any(name.startswith("moat_link_state") and 'state="slow"' in name
                   for name in scrape(third.address).values)

    wait_for(is_reported, 2 * WAIT_S, "a slow link")
    same(cluster.leader().name, leader.name)


@test("a leader that is short of CPU time hands over", tier="soak")
def starved_leader(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB).start()
    leader = cluster.leader()

    def has_moved() -> bool:
        for _ in range(5):
            leader.process.send_signal(signal.SIGSTOP)
            time.sleep(0.2)
            leader.process.send_signal(signal.SIGCONT)
            time.sleep(0.02)
        return "cpu_slow" in leader.log()

    wait_for(has_moved, 2 * WAIT_S, "a transfer")
    cluster.wait_for_leader(*(member for member in cluster.members if member is not leader))


@test("puts that travel for longer than the election timeout succeed without an election", tier="ci")
def large_puts(scratch: Scratch) -> None:
    cluster = Degraded(scratch, tls=True, volume_mb=VOLUME_MB).start()
    leader, follower, third = cluster.roles()
    term = cluster.term()
    cluster.link(*cluster.members, mbit=5)
    for member, size in ((leader, 1400000), (follower, 1000000)):
        value = os.urandom(size)
        cluster.client(member).put(b"large", value)
        check(cluster.client(third).value(b"large") == value, "the third member has another value")
    same(cluster.term(), term, "the term")


@test("a restarted member that catches up on slow links does not move the leader", tier="soak")
def slow_catch_up(scratch: Scratch) -> None:
    cluster = Degraded(scratch, tls=True, volume_mb=VOLUME_MB).start()
    leader, follower, third = cluster.roles()
    term = cluster.term()
    for member in (leader, third):
        cluster.link(member, follower, mbit=1)
    for _ in range(4):  # the leader's first report may or may not precede the entries
        follower.kill()
        for _ in range(60):
            cluster.client(leader).put(b"missed", os.urandom(10000))
        cluster.start_member(follower)
        same(cluster.term(), term, "the term")


@test("move-leader overrides --leader-priority until the next election", tier="soak")
def operator_wins(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB).start()
    _, preferred, chosen = cluster.roles()
    cluster.move_leader(chosen)
    term = cluster.term()
    preferred.stop()
    preferred.flags += ["--leader-priority", "10"]
    cluster.start_member(preferred)
    outlast_lease(cluster.client(chosen), 20)  # twice the time after which a priority moves the leader
    same((cluster.leader().name, cluster.term()), (chosen.name, term))

    preferred.stop()
    chosen.kill()
    cluster.start_member(chosen)
    cluster.start_member(preferred)
    cluster.wait_for_leader(preferred)


@test("a cluster mixed with release 0.4 has a stable leader of either release, and survives a cut link",
      tier="ci")
def mixed(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=VOLUME_MB)
    old, new, third = cluster.members
    old.program = [require(RELEASE_0_4), "server"]
    cluster.start()
    for leader in (old, new):
        cluster.move_leader(leader)
        term = cluster.term()
        all_serve(cluster)
        outlast_lease(cluster.client(third), 5)  # longer than a link that seems down needs to move the leader
        same(cluster.term(), term, f"the term while {leader.name} leads")
    cluster.link(new, old, loss=1)
    all_serve(cluster, new, third)
    cluster.move_leader(third)
    all_serve(cluster)

    old.stop()
    cluster.link(new, old)
    old.program = [MOAT, "server"]
    cluster.start_member(old)
    cluster.link(third, new, loss=1)
    cluster.wait_for_leader(old)
    all_serve(cluster)
    cluster.same_data()


@test("over SSH, the leader disconnects from a suspended follower whose sshd still responds", tier="soak")
def suspended_behind_sshd(scratch: Scratch) -> None:
    cluster = DegradedOverSsh(scratch).start()
    leader, follower, _ = cluster.roles()
    active = (f'etcd_network_active_peers{{Local="{cluster.member_id(leader):x}",'
              f'Remote="{cluster.member_id(follower):x}"}}')
    follower.process.send_signal(signal.SIGSTOP)
    for _ in range(15):  # more than the channel's window and the sockets' buffers
        cluster.client(leader).put(b"large", bytes(1000000))
    wait_for(lambda: scrape(leader.address)[active] == 0, WAIT_S, "a disconnect")
    follower.process.send_signal(signal.SIGCONT)
    all_serve(cluster)
