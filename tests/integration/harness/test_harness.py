"""The test harness itself, where a fault would show only as a rare failure of other tests."""

import signal

from cluster import Cluster
from harness import same, test


@test("a client connects after its first handshake has timed out, as on a busy machine")
def stalled_handshake(scratch):
    cluster = Cluster(scratch, 1)
    member = cluster.members[0].spawn()
    cluster.client(member)
    member.process.send_signal(signal.SIGSTOP)
    same(cluster.status(member), None)
    member.process.send_signal(signal.SIGCONT)
    same(cluster.leader(), member)
