"""A member whose disk is full does not lead while another member has room."""

import os
import time
from typing import Callable

from cluster import Cluster
from full_disk import NO_SPACE, can_put, fill_disk, must_hold
from harness import MOAT, WAIT_S, Client, Scratch, Server, check, peer, run, same, test, wait_for

VALUE = os.urandom(200000)
BLOCKED = ("RESOURCE_EXHAUSTED", "etcdserver: too many requests")  # behind a put that has timed out
CURL_HTTP_ERROR, CURL_EMPTY_REPLY = 22, 52


def on_volumes(scratch: Scratch, *flags: str) -> Cluster:
    cluster = Cluster(scratch, 3, *flags)
    for member in cluster.members:
        member.volume = scratch.tmpfs(member.name, "size=300m")
        member.data = member.volume + "/data"
    return cluster.start()


def put(client: Client, acknowledged: dict[bytes, int], errors: tuple = (NO_SPACE,)) -> bool:
    """Return False if the put fails with one of these errors."""
    key = b"k/%06d" % len(acknowledged)
    try:
        acknowledged[key] = client.put(key, VALUE).header.revision
    except client.grpc.RpcError as error:
        check((error.code().name, error.details()) in errors, error)
    return key in acknowledged


def write(client: Client, acknowledged: dict[bytes, int], megabytes: int) -> None:
    for _ in range(megabytes * 1000000 // len(VALUE)):
        wait_for(lambda: put(client, acknowledged), WAIT_S, f"put number {len(acknowledged)}")


def fill_until_refused(members: list[Server], client: Client, acknowledged: dict[bytes, int]) -> None:
    """Like a runaway log, also take the space that the members free."""
    # The put that exhausts a follower's space is already in the leader's log, so it can only time out.
    errors = (NO_SPACE, ("UNAVAILABLE", "etcdserver: request timed out"), BLOCKED)
    while put(client, acknowledged, errors):
        check(len(acknowledged) < 1000, "puts are accepted although no quorum has room")
        for member in members:
            fill_disk(member.volume)


@test("writes continue after the leader's disk is full, and that member catches up once it has room",
      tier="ci")
def leader_full(scratch: Scratch) -> None:
    cluster = on_volumes(scratch)
    full, client, acknowledged = cluster.leader(), cluster.client(cluster.follower()), {}
    filler = fill_disk(full.volume)
    write(client, acknowledged, 40)  # more than the space that the member has reserved
    cluster.leader(but=full)
    os.remove(filler)
    cluster.caught_up(full)
    must_hold(cluster.client(full), acknowledged, VALUE)
    cluster.same_data()


@test("a full follower forwards puts while it can apply them, and then sends its clients to other members",
      tier="ci")
def follower_full(scratch: Scratch) -> None:
    cluster = on_volumes(scratch, "--enable-v2=true")
    full, client, acknowledged = cluster.follower(), cluster.client(cluster.leader()), {}

    def write_until(condition: Callable[[], bool]) -> None:
        while not condition():
            check(len(acknowledged) < 1000, "the full member still stores")
            fill_disk(full.volume)
            write(client, acknowledged, 1)

    def curl(path: str, *options: str) -> int:
        return run(["curl", "-sf", *options, full.url + path])[0]

    write_until(lambda: "store.no_space" in full.log())
    # It forwards only after the leader's first report of its disk, which a new cluster may not have sent.
    forwarder = cluster.client(full)
    wait_for(lambda: can_put(forwarder), WAIT_S, "a forwarded put")
    write_until(lambda: curl("/readyz") == CURL_HTTP_ERROR)
    wait_for(lambda: curl("/v3/kv/put", "-d", '{"key":"YQ=="}') == CURL_EMPTY_REPLY, WAIT_S, "a disconnect")
    same(curl("/v2/keys/a", "-XPUT"), CURL_EMPTY_REPLY)
    same(curl("/v2/keys/a"), CURL_EMPTY_REPLY)
    same(curl("/v3/kv/range", "-d", '{"key":"YQ==","serializable":true}'), CURL_EMPTY_REPLY)
    same(curl("/v3/maintenance/status", "-d", "{}"), 0)
    same(client.refused(cluster.client(full).put, b"a")[0], "UNAVAILABLE")
    endpoints = f"--endpoints={full.url},{cluster.leader().url}"
    for program in ([MOAT, "ctl"], [peer("etcd-3.4/etcdctl")]):
        for _ in range(10):
            status, _, error = run([*program, endpoints, "put", "a", "1"])
            same(status, 0, error)


@test("a follower that was stopped while the leader's disk filled up returns, and writes continue")
def stopped_follower(scratch: Scratch) -> None:
    cluster = on_volumes(scratch)
    full, stopped, acknowledged = cluster.leader(), cluster.follower(), {}
    stopped.stop()
    client = cluster.client(cluster.follower())
    write(client, acknowledged, 20)
    fill_until_refused([full], client, acknowledged)
    wait_for(lambda: not put(client, acknowledged), WAIT_S, "a refusal")
    cluster.start_member(stopped)
    wait_for(lambda: put(client, acknowledged, (NO_SPACE, BLOCKED)), WAIT_S, "a put")
    write(client, acknowledged, 10)
    must_hold(cluster.client(stopped), acknowledged, VALUE)


@test("with all disks full, the leadership does not circle, deletes work, and room brings puts back")
def all_full(scratch: Scratch) -> None:
    cluster = on_volumes(scratch)
    client, acknowledged = cluster.client(cluster.follower()), {}
    write(client, acknowledged, 4)
    first_term = client.status().raft_term
    fillers = [fill_disk(member.volume) for member in cluster.members]
    fill_until_refused(cluster.members, client, acknowledged)
    for key, member in zip(list(acknowledged), cluster.members * 4):
        time.sleep(0.5)  # gives the leadership time to circle
        same(cluster.client(member).delete(key).deleted, 1)
        del acknowledged[key]
    # The members notice their full disks one after another, so each may lead once.
    moves = client.status().raft_term - first_term
    check(moves <= 2, "the leader moved", moves, "times")
    for filler in fillers:
        os.remove(filler)
    wait_for(lambda: can_put(client), WAIT_S, "a put")
    must_hold(client, acknowledged, VALUE)
