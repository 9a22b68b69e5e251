"""From the release before to this one and back, as docs/OPERATIONS.md says. MOAT_PREVIOUS names that
release's program; without it this one plays both."""

import os

from cluster import Cluster
from harness import MOAT, Client, Server, run, same, test, wait_for
from test_cluster_life import Writer, written_once

PREVIOUS = os.path.abspath(os.environ.get("MOAT_PREVIOUS", MOAT))


class Installed(Server):
    """A member whose program can be exchanged."""

    program = PREVIOUS

    def command(self):
        return [self.program, *super().command()[1:]]


def ctl(program, *words):
    status, _, said = run([program, "ctl", *words])
    same(status, 0, said.decode())


def install(cluster, member, program):
    member.stop()
    member.program = program
    cluster.start_member(member)
    health = [MOAT, "ctl", "--endpoints", cluster.endpoints, "endpoint", "health", "--cluster"]
    wait_for(lambda: run(health)[0] == 0, 30, "healthy members")


@test("members are upgraded one by one, and go back so, while clients write without an error")
def rolling(scratch):
    cluster = Cluster(scratch, kind=Installed).start()
    writer = Writer(Client("ipv4:" + ",".join(m.address for m in cluster.members)), "w", wait_for_ready=True)
    ctl(PREVIOUS, "--endpoints", cluster.leader().url, "snapshot", "save", scratch.sub("before.db"))
    for program in (MOAT, PREVIOUS):
        for member in cluster.members:
            install(cluster, member, program)
            cluster.ctl()("move-leader", f"{cluster.member_id(member):x}")  # each release leads the other
            writer.wrote()
    writer.end()
    same(writer.errors, [])
    written_once(cluster, [writer])
    return "this program as both" if PREVIOUS == MOAT else PREVIOUS


@test("the release before restores a snapshot of this one's cluster")
def by_snapshot(scratch):
    new = Cluster(scratch).start()
    new.client(new.leader()).put(b"a", b"1")
    ctl(MOAT, "--endpoints", new.leader().url, "snapshot", "save", scratch.sub("now.db"))
    new.kill()
    old = Cluster(scratch, kind=Installed, places=new)
    for member in old.members:
        who = [*member.flags[: member.flags.index("--initial-cluster-state")], "--initial-cluster-token", "back"]
        ctl(PREVIOUS, "snapshot", "restore", scratch.sub("now.db"), "--data-dir", member.data, *who)
    old.start()
    same([old.client(member).value(b"a") for member in old.members], [b"1"] * 3)
