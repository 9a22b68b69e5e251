"""A snapshot transfer continues from the same member when the leader changes."""

import os
import signal

from catchup import KEYS, VALUE_BYTES
from degraded import Degraded, Member
from harness import WAIT_S, Scratch, check, same, test, wait_for

DATA_BYTES = KEYS * VALUE_BYTES


class Transfer(Degraded):
    """The member `lagging` has received a quarter of its snapshot from `sender`."""

    def __init__(self, scratch: Scratch, mbit: float) -> None:
        super().__init__(scratch, "--snapshot-count", "20", "--snapshot-catchup-entries", "5")
        self.other, self.sender, self.lagging = self.start().roles()
        self.lagging.stop()
        self.move_leader(self.sender)  # automatic placement respects the operator's choice
        for n in range(KEYS):
            self.client(self.sender).put(b"k%d" % n, os.urandom(VALUE_BYTES))
        self.write_and_trim(self.sender)
        for member in (self.sender, self.other):
            self.link(member, self.lagging, mbit=mbit, delay_ms=25)
        self.before = 0
        self.before = self.sent_bytes()
        self.lagging.spawn()
        wait_for(lambda: self.sent_bytes() > DATA_BYTES / 4, 2 * WAIT_S, "a part of the snapshot")

    def sent_bytes(self) -> int:
        senders = self.sender, self.other
        return sum(self.network.sent_bytes(m.host, self.lagging.host) for m in senders) - self.before

    def write_and_trim(self, leader: Member) -> None:
        """Write so many entries that each member would trim those after the snapshot."""
        for _ in range(3):  # a member trims only what an earlier database commit has stored
            for _ in range(25):
                self.client(leader).put(b"small")
            for member in (self.sender, self.other):
                self.trims(member)

    def finish(self, requests: int) -> None:
        wait_for(lambda: "server.state_installed" in self.lagging.log(), 4 * WAIT_S, "the snapshot")
        self.caught_up(self.lagging)
        same(self.lagging.log().count("peer.state_asked"), requests, self.lagging.log())
        self.same_data()


@test("a snapshot is sent only once despite move-leader and writes")
def moved(scratch: Scratch) -> None:
    cluster = Transfer(scratch, mbit=4)
    cluster.write_and_trim(cluster.sender)
    cluster.move_leader(cluster.other)
    cluster.write_and_trim(cluster.other)
    cluster.finish(requests=1)
    ratio = cluster.sent_bytes() / DATA_BYTES
    check(ratio <= 1.2, "bytes sent, relative to the data:", ratio)


@test("a member that needs a snapshot is not sent the entries that follow the leader's last trim")
def untrimmed(scratch: Scratch) -> None:
    cluster = Degraded(scratch, "--snapshot-count", "200", "--snapshot-catchup-entries", "5").start()
    _, leader, lagging = cluster.roles()
    lagging.stop()
    cluster.move_leader(leader)
    while "saved snapshot" not in leader.log():
        for _ in range(10):
            cluster.client(leader).put(b"small")
        cluster.trims(leader)
    for n in range(KEYS):
        cluster.client(leader).put(b"k%d" % n, os.urandom(VALUE_BYTES))
    cluster.trims(leader)
    cluster.link(leader, lagging, mbit=4, delay_ms=25)
    lagging.spawn().logs("server.state_installed")
    cluster.caught_up(lagging)
    ratio = cluster.network.sent_bytes(leader.host, lagging.host) / DATA_BYTES
    check(ratio <= 1.5, "bytes sent, relative to the data:", ratio)


@test("a snapshot continues after an election", tier="ci")
def elected(scratch: Scratch) -> None:
    cluster = Transfer(scratch, mbit=1)
    cluster.write_and_trim(cluster.sender)
    cluster.sender.process.send_signal(signal.SIGSTOP)
    other = cluster.member_id(cluster.other)
    wait_for(lambda: cluster.status(cluster.other).leader % 2**64 == other, WAIT_S, "an election")
    cluster.sender.process.send_signal(signal.SIGCONT)
    cluster.write_and_trim(cluster.leader())
    cluster.finish(requests=1)


@test("the new leader sends a snapshot if the sender is killed")
def killed(scratch: Scratch) -> None:
    cluster = Transfer(scratch, mbit=8)
    cluster.sender.kill()
    cluster.finish(requests=2)


@test("the new leader sends a snapshot if the link to the former leader fails", tier="ci")
def cut(scratch: Scratch) -> None:
    cluster = Transfer(scratch, mbit=4)
    cluster.move_leader(cluster.other)
    cluster.link(cluster.sender, cluster.lagging, loss=1)
    cluster.finish(requests=2)
