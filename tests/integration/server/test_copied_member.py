"""Copies of an outbound member's data directory, and elections between sites, with real servers.

All members run on loopback, as in test_call_back.py. A paused server stands for one that is cut off.
"""

import shutil
import signal

from call_backs import all_write, join_voter
from cluster import Cluster
from cluster_restore import sightings
from harness import MOAT, WAIT_S, check, has, optional, same, test, wait_for
from previous_release import LAST_RELEASE, Installed, require


class Member(Installed):
    """This release, until a test changes the program."""

    program = MOAT


def star(scratch):
    cluster = Cluster(scratch, 1, kind=Member).start()
    centre = cluster.members[0]
    return cluster, centre, join_voter(cluster, centre), join_voter(cluster, centre)


def copy_of(cluster, original, resume=True):
    """Return a server that has not started, with the original's data and another IP address."""
    copy = cluster.make()
    cluster.members.remove(copy)
    copy.flags, copy.environment = original.flags, original.environment
    copy.peer_url = original.peer_url.replace("127.0.0.1", "127.0.0.2")
    original.process.send_signal(signal.SIGSTOP)
    shutil.copytree(original.data, copy.data)
    if resume:
        original.process.send_signal(signal.SIGCONT)
    return copy


def check_unharmed(cluster):
    all_write(cluster, "afterwards")
    for member in cluster.members:
        member.must_live()
        check("cluster.data_lost" not in member.log(), f"{member.name} reports lost data")


@test("a copy of an outbound member stops and never starts again, and the original goes on")
def copy_stops(scratch):
    cluster, centre, original, _ = star(scratch)
    copy = copy_of(cluster, original)
    cause = f"this machine is a copy of member {cluster.member_id(original):x}"
    has(copy.refused(), "cluster.member_copied", cause, "`moat leave`")
    centre.logs("peer.refused", "the connecting machine is a copy")
    check_unharmed(cluster)
    original.stop()
    said = copy.refused()
    has(said, cause)
    check("cluster.member_copied" not in said, "the copy has connected again")
    copy.program = optional(require, LAST_RELEASE)
    if copy.program:
        has(copy.refused(), "has lost data")
    cluster.start_member(original)
    check_unharmed(cluster)


@test("a copy that could not record its refusal has outdated data when the original is down")
def unmarked_copy(scratch):
    cluster, centre, original, _ = star(scratch)
    first, second = copy_of(cluster, original), copy_of(cluster, original)
    has(first.refused(), "this machine is a copy")
    original.stop()
    has(second.refused(), "its data directory is an older copy")
    cluster.start_member(original)
    all_write(cluster, "afterwards")
    centre.must_live()


@test("a copy does not take the place of a running outbound member when the centre restarts")
def centre_restarts(scratch):
    cluster, centre, original, _ = star(scratch)
    # A restarted member waits only for members that it has recorded, about a second after they join.
    member = cluster.member_id(original)
    wait_for(lambda: sightings(centre).get(member), WAIT_S, "the centre's record of the original")
    centre.kill()
    copy = copy_of(cluster, original, resume=False)
    copy.start(ready=False)
    centre.start(ready=False)
    original.process.send_signal(signal.SIGCONT)
    wait_for(lambda: not copy.alive(), WAIT_S, "the end of the copy")
    same(copy.process.returncode, 1)
    check_unharmed(cluster)


@test("an outbound member whose old connection is silent is not taken for a copy")
def silent_connection(scratch):
    cluster, _, original, _ = star(scratch)
    # A paused process keeps its connections open, as a NAT does after a power failure behind it.
    rebooted = copy_of(cluster, original, resume=False)
    cluster.members[cluster.members.index(original)] = rebooted
    cluster.start_member(rebooted)
    check_unharmed(cluster)
    original.process.send_signal(signal.SIGCONT)
    original.logs("cluster.member_copied")
    check_unharmed(cluster)


@test("five members with two reachable ones elect a leader although the remaining one lags", tier="ci")
def lagging_hub(scratch):
    cluster = Cluster(scratch, 2).start()
    first, second = cluster.members
    for _ in range(3):
        join_voter(cluster, first)
    all_write(cluster, "five")
    second.stop()
    all_write(cluster, "four")
    first.kill()
    cluster.start_member(second)
    all_write(cluster, "without the first")
