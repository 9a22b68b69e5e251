"""A cluster elects a leader as soon as it needs one, and only then."""

import contextlib
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster
from harness import same, test, wait_for
from tcp_relay import Relay

# A new member waits for half of the election timeout, so no timeout expires within WAIT_S.
LONG_TIMEOUT = ["--election-timeout", "50000"]
WAIT_S = 20
CONNECTED = "established TCP streaming connection"


class Firewall(Relay):
    """A relay that can reset and refuse the connections between two members."""

    def __init__(self, scratch, member):
        self.connections = []
        self.blocked = None  # the IDs of two members
        super().__init__(scratch, member)

    @staticmethod
    def _is_between(hello, ids):
        return all(member_id.to_bytes(8, "little") in hello for member_id in ids)

    def _serve(self, near):
        with contextlib.suppress(OSError), near:
            hello = near.recv(4096, socket.MSG_PEEK)
            self.connections.append((hello, near))
            blocked = self.blocked
            if not blocked or not self._is_between(hello, blocked):
                super()._serve(near)

    def reset(self, *ids):
        """Close the connections that involve all of these members, and return their number."""
        closed = 0
        for hello, near in list(self.connections):
            if self._is_between(hello, ids):
                with contextlib.suppress(OSError):
                    near.shutdown(socket.SHUT_RDWR)
                    closed += 1
        return closed


def await_leader(cluster):
    """Wait until every running member knows a leader, but not as long as an election timeout."""

    def all_know_a_running_leader():
        statuses = [cluster.status(member) for member in cluster.alive()]
        return all(statuses) and {s.leader for s in statuses} in [{s.header.member_id} for s in statuses]

    wait_for(all_know_a_running_leader, WAIT_S, "a leader before the election timeout")


def start(cluster):
    for member in cluster.members:
        member.spawn()
    await_leader(cluster)
    cluster.caught_up(*cluster.members)
    wait_for(lambda: is_connected(cluster), WAIT_S, "all peer connections")


def is_connected(cluster):
    return all(member.log().count(CONNECTED) >= len(cluster.members) - 1 for member in cluster.members)


def replace_killed_leader(cluster):
    start(cluster)
    cluster.leader().kill()
    await_leader(cluster)
    cluster.client(cluster.follower()).put(b"after the failover")


@test("the first leader and the successor of a killed leader do not wait for the election timeout")
def killed_leader(scratch):
    replace_killed_leader(Cluster(scratch, 3, *LONG_TIMEOUT))


@test("a killed leader is replaced at once although a proxy still accepts its connections")
def killed_leader_behind_proxy(scratch):
    cluster = Cluster(scratch, 3, *LONG_TIMEOUT)
    for member in cluster.members:
        Relay(scratch, member)
    replace_killed_leader(cluster)


@test("a follower whose connections are reset or refused causes no election")
def reset_follower(scratch):
    cluster = Cluster(scratch, 3, *LONG_TIMEOUT)
    firewalls = [Firewall(scratch, member) for member in cluster.members]
    start(cluster)
    leader, follower = cluster.leader(), cluster.follower()
    ids = cluster.member_id(follower), cluster.member_id(leader)
    term = cluster.status(leader).raft_term

    same(sum(firewall.reset(ids[0]) for firewall in firewalls), 4, "the follower's connections")
    cluster.client(follower).put(b"after the reset")

    for firewall in firewalls:
        firewall.blocked = ids
        firewall.reset(*ids)
    wait_for(lambda: cluster.status(follower).leader == 0, WAIT_S, "the follower's early election")
    cluster.client(leader).put(b"during the refusals")
    for firewall in firewalls:
        firewall.blocked = None
    cluster.caught_up(follower)
    same([cluster.status(member).raft_term for member in cluster.members], [term] * 3, "the terms")


class LateWelcome(Firewall):
    """A relay that can hold back the member's reply to the handshake of a new connection."""

    def __init__(self, scratch, member):
        self.released = threading.Event()
        self.released.set()
        self.held = 0
        super().__init__(scratch, member)

    def _copy(self, source, sink):
        with contextlib.suppress(OSError):
            if not self.released.is_set() and source.getpeername()[1] == self.port:
                source.recv(1, socket.MSG_PEEK)
                self.held += 1
                self.released.wait(WAIT_S)
        super()._copy(source, sink)


@test("a follower resends a lost write although the leader's handshake completes late")
def late_welcome(scratch):
    cluster = Cluster(scratch, 3, *LONG_TIMEOUT)
    relays = {member: LateWelcome(scratch, member) for member in cluster.members}
    start(cluster)
    leader, follower = cluster.leader(), cluster.follower()
    connections = follower.log().count(CONNECTED)

    relays[follower].released.clear()
    same(relays[follower].reset(cluster.member_id(leader)), 1, "the leader's connection to the follower")
    wait_for(lambda: relays[follower].held, WAIT_S, "the follower to accept a new connection")
    relays[leader].key = b"lost write"
    with ThreadPoolExecutor() as pool:
        put = pool.submit(cluster.client(follower).put, b"lost write")
        wait_for(lambda: follower.log().count(CONNECTED) > connections, WAIT_S, "the follower to reconnect")
        # Meanwhile, the follower asks whether its write was lost, and the leader cannot send the response.
        for _ in range(10):
            cluster.client(leader).range(b"key")
        relays[follower].released.set()
        put.result()
    same(cluster.client(leader).range(b"lost write").kvs[0].version, 1)
