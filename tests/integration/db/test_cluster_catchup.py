"""A member for which the log is too short gets the leader's state: slowly, cut off, or killed."""

import contextlib
import http.client
import itertools
import os
import signal
import socket
import threading
import time

from catchup import KEYS, VALUE_BYTES, Grown
from cluster import LEAD_S_MAX, Cluster
from harness import MOAT, check, free_port, has, run, same, test, wait_for


def get(member, path):
    """Status and text; None without an answer."""
    with contextlib.closing(http.client.HTTPConnection(member.address, timeout=10)) as connection:
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException):
            return None


def becomes_unhealthy(member, reason):
    wanted = 503, f'{{"health":"false","reason":"{reason}"}}\n'
    wait_for(lambda: get(member, "/health") == wanted, LEAD_S_MAX, reason)


def carry(source, sink, budget):
    """From one socket to the other, until either ends, or so many bytes are through."""
    with contextlib.suppress(OSError):
        while budget > 0 and (piece := source.recv(65536)):
            sink.sendall(piece)
            budget -= len(piece)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def relay(listener, port, budget):
    """Pass connections on to that port, and cut each after so many bytes."""
    with contextlib.suppress(OSError):
        while True:
            near, _ = listener.accept()
            far = socket.socket()
            far.connect_ex(("127.0.0.1", port))
            for ends in ((near, far), (far, near)):
                threading.Thread(target=carry, args=(*ends, budget), daemon=True).start()


@test("--snapshot-send-rate is not exceeded")
def limited(scratch):
    cluster = Grown(scratch, "--snapshot-send-rate", str(KEYS * VALUE_BYTES // 2))
    member = cluster.join(cluster.make())
    begun = time.monotonic()
    cluster.catches_up(member)
    member.logs("server.state_installed")
    check(time.monotonic() - begun > 1.5, "two seconds' worth came sooner")  # no machine is too slow for this


@test("a new member replays a small log, and receives a snapshot instead of a large one")
def large_log(scratch):
    cluster = Cluster(scratch, 1, "--strict-reconfig-check=false", "--snapshot-catchup-entries=5000")
    first = cluster.start().leader()
    lagging = cluster.add(cluster.ctl(first), "--learner")
    lagging.stop()
    value = os.urandom(1 << 20)
    for n in range(65):
        cluster.client(first).put(b"k%d" % n, value)
    voter = cluster.add(cluster.ctl(first))
    voter.logs("server.state_installed")
    cluster.client(voter).put(b"k", value)
    same(cluster.client(voter).value(b"k64"), value)
    check("flag=--initial-cluster " not in voter.log(), "the new member warns about a correct flag")
    lagging.start(ready=False)
    cluster.caught_up(lagging)
    check("peer.state_asked" not in lagging.log(), "a member with a log has asked for a snapshot")


@test("reads and writes that wait for a lagging member end when it installs the state, and it lives")
def waiting(scratch):
    cluster = Grown(scratch, "--snapshot-send-rate", str(KEYS * VALUE_BYTES // 2))
    member = cluster.join(cluster.make())
    member.logs("peer.state_asked")
    client = cluster.client(member)
    calls = [client.method(f"/etcdserverpb.KV/{name}").future(b"\x0a\x01x") for name in ("Range", "Put")]
    cluster.catches_up(member)
    wait_for(lambda: all(call.done() for call in calls), LEAD_S_MAX, "the calls to end")


@test("a member that was started with --force-new-cluster is not alone again when it installs a state",
      tier="ci")
def forced(scratch):
    cluster = Grown(scratch)
    first = cluster.first
    first.stop()
    first.flags.append("--force-new-cluster")
    cluster.start()
    for _ in range(2):
        member = cluster.join(cluster.make())
        cluster.catches_up(member)
        promote = [MOAT, "ctl", "--endpoints", first.url, "member", "promote", f"{cluster.member_id(member):x}"]
        wait_for(lambda words=promote: run(words)[0] == 0, LEAD_S_MAX, "its promotion")
    for member in cluster.members[1:]:  # as in etcd, a promotion is answered before all members know of it
        cluster.catches_up(member)
    first.process.send_signal(signal.SIGSTOP)
    for member in cluster.members[1:] * 2:  # after a start no log is kept for it
        leader = cluster.leader(but=first)
        for n in range(50):
            cluster.client(leader).put(b"k%d" % n)
        member.stop()
        cluster.start_member(member)
    cluster.first = cluster.leader(but=first)
    cluster.trims(cluster.first)
    first.process.send_signal(signal.SIGCONT)
    first.logs("server.state_installed")
    cluster.catches_up(first)


@test("a state comes through TLS")
def secure(scratch):
    cluster = Grown(scratch, "--peer-auto-tls", scheme="https")
    member = cluster.join(cluster.make())
    cluster.catches_up(member)
    member.logs("server.state_installed")


@test("a state goes on where its connection was cut")
def resumed(scratch):
    cluster = Grown(scratch)
    member = cluster.make()
    port = free_port()
    with socket.create_server(("127.0.0.1", port)) as listener:
        way = listener, int(member.peer_url.rsplit(":", 1)[1]), KEYS * VALUE_BYTES // 3
        threading.Thread(target=relay, args=way, daemon=True).start()
        cluster.catches_up(cluster.join(member, f"http://127.0.0.1:{port}"))
        listener.shutdown(socket.SHUT_RDWR)
    member.logs("server.state_installed")
    check(cluster.first.log().count("peer.sending_state") >= 3, "it was not cut:", cluster.first.log())


@test("a member that installs a state says so, and lives")
def installing(scratch):
    cluster = Grown(scratch)
    hold = scratch.sub("hold")
    os.mkdir(hold)
    member = cluster.join(cluster.make(), HOLD=hold)
    becomes_unhealthy(member, "MEMBER INSTALLS SNAPSHOT")
    same(get(member, "/livez"), (200, "ok\n"))
    same(get(member, "/readyz"), (503, "MEMBER INSTALLS SNAPSHOT\n"))
    client = cluster.client(member)
    same(client.refused(client.range, b"k")[0], "UNAVAILABLE")
    os.rmdir(hold)
    cluster.catches_up(member)


@test("a member that is told to stop while it installs a state ends cleanly")
def stopped(scratch):
    cluster = Grown(scratch)
    hold = scratch.sub("hold")
    os.mkdir(hold)
    member = cluster.join(cluster.make(), HOLD=hold)
    becomes_unhealthy(member, "MEMBER INSTALLS SNAPSHOT")
    member.process.terminate()
    member.logs("shutting down")
    os.rmdir(hold)
    same(member.process.wait(LEAD_S_MAX), 0)
    cluster.catches_up(member.spawn())


@test("a member that cannot make a state its own goes on with the old one, and says that it lags")
def not_adopted(scratch):
    cluster = Grown(scratch)
    member = cluster.join(cluster.make(), FAIL="1")
    member.logs("peer.state_not_received", "cannot lock the database")
    becomes_unhealthy(member, "MEMBER LAGS BEHIND")
    has(get(member, "/health?serializable=true")[1], '"true"')


@test("kill -9 before each sync and rename of an install leaves a member that catches up", tier="ci")
def killed(scratch):
    cluster = Grown(scratch)
    for step in itertools.count(1):
        member = cluster.join(cluster.make(), DIE_AT=str(step))
        wait_for(lambda m=member: not m.alive() or "state_installed" in m.log(), LEAD_S_MAX, "its end")
        member.kill()
        same(member.process.returncode, -signal.SIGKILL, member.log())
        through = "state_installed" in member.log()
        del member.environment["DIE_AT"]
        cluster.catches_up(member.spawn())
        if through:
            check(step > 5, "an install has more steps than", step)
            return
        cluster.ctl(cluster.first)("member", "remove", f"{cluster.member_id(member):x}")
        member.kill()
