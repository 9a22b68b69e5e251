"""The rows of bench/degraded. Each gets a running cluster (tests/integration/lib/degraded.py)."""
import contextlib
import http.client
import itertools
import os
import random
import statistics
import ssl
import sys
import threading
import time
from functools import partial
from types import SimpleNamespace
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Tuple

from . import trickle
from .family import family
from .kube_api import ApiServer, Request
from .load import ROOT, Failed, Figures
from .server import cpu_seconds, wait_for
from .transfers import Leadership
from .trickle import TIMEOUT_S, percentile, timed

sys.path.insert(0, str(ROOT / "tests/integration/lib"))
# Most of the tests' modules have no type annotations.
degraded: Any = __import__("degraded")
full_disk: Any = __import__("full_disk")
harness: Any = __import__("harness")

WAIT_S_MAX = 60  # for a member to catch up, or for a lease to expire
OBSERVED_S = 10


def leadership(cluster: Any) -> Leadership:
    """Return what tells how often the leader has changed."""
    tls = ssl.create_default_context(cafile=cluster.scratch.sub("ca.pem"))
    tls.load_cert_chain(cluster.scratch.sub("member.pem"), cluster.scratch.sub("member.key"))
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the tests' certificates have few extensions
    pages = {}
    for member in cluster.alive():
        # The transfers of a member that does not answer count as elections.
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(
                http.client.HTTPSConnection(member.address, timeout=TIMEOUT_S, context=tls)) as link:
            link.request("GET", "/metrics")
            pages[member.process.pid] = link.getresponse().read().decode()
    return Leadership(cluster.term(), pages)


def succeeds(client: Any, method: str, timeout: float = TIMEOUT_S, **fields: object) -> bool:
    """Send a request for the benchmark's key."""
    with contextlib.suppress(client.grpc.RpcError):
        client.call("/etcdserverpb.KV/" + method, timeout, key=b"bench", **fields)
        return True
    return False


def put(client: Any, size: int = 256, timeout: float = TIMEOUT_S) -> Callable[[], bool]:
    """Return a function that sends a put."""
    return partial(succeeds, client, "Put", timeout, value=os.urandom(size))


def get(client: Any) -> Callable[[], bool]:
    """Return a function that sends a linearizable get."""
    return partial(succeeds, client, "Range")


def observe(cluster: Any, members: List[Any], after_s: float, seconds: float = OBSERVED_S,
            size: int = 256) -> Figures:
    """Load all members. Return the figures of the worst of `members`, without the first seconds."""
    samples = trickle.send(
        [(m, request) for m in cluster.members
         for request in (put(cluster.client(m), size), get(cluster.client(m)))],
        after_s + seconds)
    each = [[s for s in samples if s.member is m and s.sent_s >= after_s] for m in members]
    return {"prompt": min(100 * statistics.fmean(s.prompt for s in own) for own in each),
            "p50_ms": max(percentile(own, 50) for own in each),
            "last_slow_s": max((s.sent_s for s in samples if s.member in members and not s.prompt),
                               default=0)}


def large_puts(count: int, cluster: Any, **link: float) -> Figures:
    """Send one put after another, to the leader and a follower in turn."""
    members = cluster.roles()[:2]
    cluster.link(*cluster.members, **link)
    samples = []
    for member in itertools.islice(itertools.cycle(members), count):
        time.sleep(2)
        samples.append(timed(member, put(cluster.client(member), 1000000, 15)))
    return {"failures": sum(not s.succeeded for s in samples), "worst_ms": percentile(samples, 100)}


def dead_follower(cluster: Any) -> Figures:
    """Send the leader a put every 0.2 to 0.4 s."""
    leader, follower, _ = cluster.roles()

    def occasional_put() -> trickle.Sample:
        time.sleep(random.uniform(0.2, 0.4))
        return timed(leader, put(cluster.client(leader)))

    before = [occasional_put() for _ in range(30)]
    follower.kill()
    after = [occasional_put() for _ in range(70)]
    return {"p50_before_ms": percentile(before, 50), "p50_ms": percentile(after, 50),
            "p90_ms": percentile(after, 90)}


def duration(condition: Callable[[], object]) -> Figures:
    """Return the time until the condition holds, or the time limit."""
    try:
        return {"took_ms": wait_for(condition, "", WAIT_S_MAX, 0.1)}
    except Failed:
        return {"unfinished_ms": WAIT_S_MAX * 1e3}


def has_revision(cluster: Any, member: Any, revision: int) -> bool:
    """Return whether a member has applied a revision."""
    status = cluster.status(member)
    return bool(status and status.header.revision >= revision)


def catch_up(cluster: Any, **link: float) -> Figures:
    """Count the IP packets to a restarted follower until it has all values."""
    leader, follower, other = cluster.roles()
    follower.kill()
    count, size = 300, 10000
    revision = degraded.bulk_write(cluster.client(leader), count, size)
    for member in (leader, other):
        cluster.link(member, follower, **link)
    before = sum(cluster.network.sent_bytes(m.host, follower.host) for m in (leader, other))
    follower.spawn()
    figures = duration(partial(has_revision, cluster, follower, revision))
    sent = sum(cluster.network.sent_bytes(m.host, follower.host) for m in (leader, other)) - before
    return {"sent_ratio": sent / (count * size), **figures}


def lagging_lease(cluster: Any) -> Figures:
    """Put 6 MB at the leader, while a follower with links of 2 Mbit/s renews a lease of 10 s."""
    leader, follower, other = cluster.roles()
    for member in (leader, other):
        cluster.link(member, follower, mbit=2)
    with degraded.RenewedLease(cluster.client(follower), 10) as lease:
        revision = degraded.bulk_write(cluster.client(leader), 200, 30000)
        figures = duration(partial(has_revision, cluster, follower, revision))
        return {"leases_lost": int(not lease.exists(cluster.client(other))), **figures}


def abandoned_lease(cluster: Any) -> Figures:
    """Measure the time from the grant of a lease of 15 s until its key is deleted."""
    client = cluster.client(cluster.follower())
    client.put(b"abandoned", lease=client.call(degraded.LEASE + "Grant", ttl=15).id)
    with degraded.stalling_disks(cluster):
        return duration(lambda: not client.range(b"abandoned", serializable=True).kvs)


def cut_link(cluster: Any, outward: bool = True, inward: bool = True) -> Figures:
    """Drop all packets between the leader and a follower, which renews a lease of 10 s."""
    leader, follower, other = cluster.roles()
    with degraded.RenewedLease(cluster.client(follower), 10) as lease:
        cluster.network.set(leader.host, follower.host, loss=int(outward))
        cluster.network.set(follower.host, leader.host, loss=int(inward))
        figures = observe(cluster, cluster.members, 5)
        return {**figures, "leases_lost": int(not lease.exists(cluster.client(other)))}


def outage(seconds: float, cluster: Any) -> Figures:
    """Cut both links of a follower. Measure the time from their repair until it serves a get."""
    leader, follower, other = cluster.roles()
    for member in (leader, other):
        cluster.link(member, follower, loss=1)
    time.sleep(seconds)
    cluster.link(*cluster.members)
    return {"took_ms": wait_for(partial(succeeds, cluster.client(follower), "Range", 0.1), "the follower")}


def dead_leader(cluster: Any) -> Figures:
    """Measure the time from kill -9 of the leader until a follower serves a put."""
    leader, follower, _ = cluster.roles()
    request = put(cluster.client(follower), timeout=0.1)
    leader.process.kill()
    return {"took_ms": wait_for(request, "a put")}


def slow_link(cluster: Any) -> Figures:
    """Delay the packets between the leader and one follower."""
    cluster.link(*cluster.roles()[:2], delay_ms=75)
    return observe(cluster, cluster.members, 20)


def loaded_link(cluster: Any, **link: float) -> Figures:
    """Degrade the link between the leader and a follower that renews a lease. Each put has 6 kB."""
    leader, follower, other = cluster.roles()
    with degraded.RenewedLease(cluster.client(follower), 10) as lease:
        cluster.link(leader, follower, **link)
        figures = observe(cluster, cluster.members, 30, size=6000)
        return {**figures, "leases_lost": int(not lease.exists(cluster.client(other)))}


def leader_links(cluster: Any, **link: float) -> Figures:
    """Degrade both links of the leader, and measure the other two members."""
    leader, *followers = cluster.roles()
    for follower in followers:
        cluster.link(leader, follower, **link)
    return observe(cluster, followers, 20)


@contextlib.contextmanager
def steady_puts(member: Any, count: int, size: int, every_s: float) -> Iterator[None]:
    """Send a put at each interval, unless `count` puts are unanswered."""
    over, slots = threading.Event(), threading.Semaphore(count)
    request = harness.pb.PUT.encode(key=b"steady", value=os.urandom(size))

    def send(method: Any) -> None:
        calls = []  # gRPC cancels a call that has no reference
        due = time.monotonic()
        while not over.wait(max(0, due - time.monotonic())):
            due += every_s
            if slots.acquire(blocking=False):
                calls.append(method.future(request, timeout=TIMEOUT_S))
                calls[-1].add_done_callback(lambda _: slots.release())

    with member.client() as client:
        thread = threading.Thread(target=send, args=[client.method("/etcdserverpb.KV/Put")])
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()


def busy_leader_links(cluster: Any, **link: float) -> Figures:
    """Like leader_links, while a follower gets another 300 puts per second."""
    with steady_puts(cluster.follower(), 500, 256, 1 / 300):
        return leader_links(cluster, **link)


def saturated_links(cluster: Any) -> Figures:
    """Keep eight puts of 50 kB in flight at the leader. No member is better placed."""
    leader = cluster.leader()
    cluster.link(*cluster.members, mbit=5)
    with steady_puts(leader, 8, 50000, 0.02):
        return {"p50_ms": observe(cluster, cluster.members, 0, 40)["p50_ms"]}


def slow_disk(role: int, cluster: Any) -> Figures:
    """Delay each sync of one member, for long enough that the leadership can move."""
    cluster.roles()[role].disk.delay(300)
    return observe(cluster, cluster.members, 0, 20)


def hung_disk(cluster: Any) -> Figures:
    """Block the leader's syncs, while that member renews a lease of 5 s."""
    leader, follower, _ = cluster.roles()
    with degraded.RenewedLease(cluster.client(leader), 5) as lease:
        recovery = threading.Timer(10, leader.disk.heal)
        leader.disk.hang()
        recovery.start()
        figures = observe(cluster, cluster.members, 0, 10)
        recovery.join()
        return {**figures, "leases_lost": int(not lease.exists(cluster.client(follower)))}


def full_leader(cluster: Any) -> Figures:
    """Fill the leader's volume, and put values of 200 kB through a follower."""
    leader, follower, _ = cluster.roles()
    seconds = 25
    full_disk.fill_disk(leader.volume)
    samples = trickle.send([(follower, put(cluster.client(follower), 200000))], seconds)
    times = sorted([0, *(s.sent_s + s.ms / 1e3 for s in samples if s.succeeded), seconds])
    return {"pause_ms": max(end - start for start, end in zip(times, times[1:])) * 1e3,
            "failures": sum(not s.succeeded for s in samples), "exits": 3 - len(cluster.alive())}


def local_api_server(cluster: Any, member: Any) -> ApiServer:
    """Return a kube-apiserver that uses only this member, as with kubeadm."""
    local: Any = SimpleNamespace(home=cluster.scratch.sub("api-" + member.name), url=member.url)
    os.mkdir(local.home)
    for name, source in (("ca", "ca.pem"), ("cert", "member.pem"), ("key", "member.key")):
        os.symlink(cluster.scratch.sub(source), f"{local.home}/{name}.pem")
    return ApiServer([local], 300)


def api_servers(cluster: Any) -> Figures:
    """Create and get ConfigMaps at each API server, and measure the one at the slow follower."""
    path = "/api/v1/namespaces/kube-node-lease/configmaps"
    requests = (Request("POST", path, {"metadata": {"generateName": "bench-"}}),
                Request("GET", path + "/bench"))

    def answered(server: ApiServer, request: Request) -> bool:
        with contextlib.suppress(Failed):
            return bool(server.send(request))
        return False

    with contextlib.ExitStack() as cleanup:
        servers = {member: local_api_server(cluster, member) for member in cluster.members}
        for server in servers.values():
            cleanup.callback(server.kill)
            server.spawn()
            wait_for(lambda: server.process and server.healthy(), "kube-apiserver", every_s=0.2)
        slow = cluster.follower()
        servers[slow].send(Request("POST", path, {"metadata": {"name": "bench"}}))
        load = [(m, partial(answered, servers[m], request)) for m in servers for request in requests]
        trickle.send(load, 3)
        slow.disk.delay(300)
        samples = [s for s in trickle.send(load, OBSERVED_S) if s.member is slow]
    return {"p50_ms": percentile(samples, 50), "p99_ms": percentile(samples, 99),
            "failures": sum(not s.succeeded for s in samples)}


def idle(cluster: Any) -> Figures:
    """Return the CPU time of all members and their sshd without requests."""
    seconds = OBSERVED_S
    pids = [*(member.process.pid for member in cluster.members), *family(*cluster.sshds)]
    before = sum(map(cpu_seconds, pids))
    time.sleep(seconds)
    after = sum(map(cpu_seconds, pids))
    return {"idle_ms": (after - before) * 1e3 / seconds}


class Row(NamedTuple):
    """How to measure a row."""

    measure: Callable[[Any], Figures]
    volume_mb: int = 0
    jobs_max: int = sys.maxsize  # limits --jobs for a row that needs much CPU time
    flags: Tuple[str, ...] = ()  # of each member


ROWS: Dict[str, Row] = {
    "four large puts on links of 5 Mbit/s": Row(partial(large_puts, 4, mbit=5)),
    "three large puts with round trips of 150 ms": Row(partial(large_puts, 3, delay_ms=75)),
    "occasional puts with a dead follower": Row(dead_follower),
    "a member is 3 MB behind at 1 Mbit/s": Row(partial(catch_up, mbit=1)),
    "a member needs a snapshot of 3 MB at 1 Mbit/s":
        Row(partial(catch_up, mbit=1, delay_ms=25), flags=degraded.TRIMMED_LOG),
    "a lease of 10 s is renewed at a member that is 25 s behind": Row(lagging_lease),
    "cut link between the leader and a follower, after 5 s": Row(cut_link),
    "one-way failure from the leader to a follower, after 5 s": Row(partial(cut_link, inward=False)),
    "one-way failure from a follower to the leader, after 5 s": Row(partial(cut_link, outward=False)),
    "a follower returns from an outage of 8 s": Row(partial(outage, 8)),
    "a follower returns from an outage of 20 s": Row(partial(outage, 20)),
    "the leader is killed": Row(dead_leader),
    "slow link (150 ms) between the leader and a follower, after 20 s": Row(slow_link),
    "overloaded link (512 kbit/s) with puts of 6 kB, after 30 s": Row(partial(loaded_link, mbit=0.512)),
    "delayed link (300 ms) with puts of 6 kB, after 30 s": Row(partial(loaded_link, delay_ms=150)),
    "distant leader (150 ms), at the others after 20 s": Row(partial(leader_links, delay_ms=75)),
    "8% loss on the leader's links, at the others after 20 s": Row(partial(leader_links, loss=0.08)),
    "distant leader under a steady 300 puts/s": Row(partial(busy_leader_links, delay_ms=75), jobs_max=2),
    "8% loss under a steady 300 puts/s": Row(partial(busy_leader_links, loss=0.08), jobs_max=2),
    "equal links of 5 Mbit/s, saturated for 40 s": Row(saturated_links),
    "a follower's syncs take 300 ms": Row(partial(slow_disk, 1)),
    "the leader's syncs take 300 ms": Row(partial(slow_disk, 0)),
    "the leader's disk hangs for 10 s": Row(hung_disk),
    "an abandoned lease of 15 s while disks stall in turn": Row(abandoned_lease),
    "the leader's disk is full": Row(full_leader, volume_mb=250),
    "kube-apiserver at a follower that needs 300 ms per sync": Row(api_servers, jobs_max=1),
    "no fault": Row(lambda cluster: observe(cluster, cluster.members, 0)),
    "idle": Row(idle),
}
