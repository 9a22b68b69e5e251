"""The rows about a compaction of data that is not in the page cache, while a client puts."""
import contextlib
import functools
from typing import Dict, Sequence

from . import cgroup, disk, transfers
from .beside import PUTS, beside
from .cluster import Cluster
from .large import QUOTA, VALUES, grow, keys_of, require_room
from .load import Figures
from .server import Server
from .session import Session

REWRITTEN_SHARE = 0.05  # of the keys, at random, so that a compaction has work all over the file
COMPACTION_MAX_S = 900
# etcd keeps up to 15,000 log entries in memory, whatever their size. These small ones replace the large ones.
SMALL_ENTRIES = "put -P /others/ -n 25000 -c 10 -m 100"


def compact(members: Sequence[Server], keys: int, seconds: float, r: int) -> Figures:
    """Return the first member's put latency before and during a compaction, and its duration."""
    server = members[0]
    server.load(f"put -P /big/ -k {keys} -n {int(keys * REWRITTEN_SHARE)} {VALUES} -c 10 -m 20 -s {r}")
    disk.wait_for_removals(server.home)  # by then, the puts are also in the database
    for member in members:
        disk.evict(member.dir, member.process.pid)
    server.load(f"{PUTS} -t 1")  # the pages that these puts need are read before the measurement
    return beside(server, PUTS, seconds, lambda: server.begin_compaction().wait(COMPACTION_MAX_S))


def one_member(session: Session, row: str, gigabytes: float, read_mb_per_s: int = 0) -> None:
    """Measure a single member, whose reads from the disk may be limited."""
    keys = keys_of(gigabytes)
    servers = session.servers()
    with contextlib.ExitStack() as cleanup:
        for server in servers:
            if read_mb_per_s:
                enter = cleanup.enter_context(cgroup.slow_reads(server.name, server.home, read_mb_per_s))
                server.command = [*enter, *server.command]
            cleanup.callback(server.erase)
        session.prepare([row], servers, lambda server: grow(server, keys))
        session.measure(row, servers, lambda server, r: compact([server], keys, session.args.seconds, r))


def three_members(session: Session, row: str, gigabytes: float, memory_mb: int = 0) -> None:
    """Measure three members, whose memory may be limited. The duration is the leader's."""
    keys, seconds = keys_of(gigabytes), session.args.seconds
    seen: Dict[str, transfers.Leadership] = {}  # the first round also counts the elections during the load

    def confine(cluster: Cluster) -> None:
        for member in cluster.members:
            enter = cleanup.enter_context(cgroup.limited(member.name, memory_mb))
            member.command = [*enter, *member.command]
            cleanup.callback(member.erase)

    def fill(cluster: Cluster) -> None:
        require_room(cluster.home, 3 * keys)
        cluster.create()
        for member in cluster.members:
            member.quota = QUOTA
        if memory_mb and cluster.is_moat:
            confine(cluster)
        cluster.start()
        leader = cluster.settled()[0]
        seen[cluster.name] = cluster.leadership()
        leader.fill("/big/", keys, VALUES)
        leader.load(SMALL_ENTRIES)
        if memory_mb and not cluster.is_moat:  # etcd cannot load this data within the limit
            for member in cluster.members:
                member.kill()
                disk.evict(member.dir)  # or the cached pages would not count towards the limit
            confine(cluster)
            cluster.start()
            cluster.settled()
            seen[cluster.name] = cluster.leadership()

    def one_round(cluster: Cluster, r: int) -> Figures:
        leader, followers = cluster.settled()
        figures = compact([leader, *followers], keys, seconds, r)
        for follower in followers:  # or its compaction would run during the next round
            wait_for_compaction(follower)
        before, seen[cluster.name] = seen[cluster.name], cluster.leadership()
        return {**figures, **transfers.since(before, seen[cluster.name])}

    clusters = session.clusters()
    with contextlib.ExitStack() as cleanup:
        for cluster in clusters:
            cleanup.callback(cluster.erase)
        session.prepare([row], clusters, fill)
        session.measure(row, clusters, one_round)


def wait_for_compaction(member: Server) -> None:
    """Wait until a member has finished its compactions, by requesting one more, which has no work."""
    member.load("put -P /others/ -k 1 -n 1")
    member.begin_compaction().wait(COMPACTION_MAX_S)


def measure(session: Session) -> None:
    """Measure all rows."""
    args = session.args
    rows = {
        f"one member with {args.one:g} GB": functools.partial(one_member, gigabytes=args.one),
        f"{args.slow:g} GB on a slow disk that reads {args.slow_rate} MB/s":
            functools.partial(one_member, gigabytes=args.slow, read_mb_per_s=args.slow_rate),
        f"three members with {args.three:g} GB": functools.partial(three_members, gigabytes=args.three),
        f"three members with data four times their {args.memory} MB":
            functools.partial(three_members, gigabytes=4 * (args.memory << 20) / 1e9, memory_mb=args.memory),
    }
    for title, action in rows.items():
        for row in session.wanted(f"puts during a compaction of {title}"):
            try:
                action(session, row)
            except cgroup.Unavailable as why:
                session.table.data["left_out"][row] = str(why)
