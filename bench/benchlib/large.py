"""The rows about gigabytes of data that are not in the page cache."""
import argparse
import contextlib
import functools
import shutil
import subprocess
import time
from typing import Callable, Dict, List

from . import cgroup, disk, scrub
from .beside import LEAD_S, PUTS, UNTIL_STOPPED, beside
from .cluster import Cluster
from .load import Failed, Figures, say
from .server import Server
from .session import Session

QUOTA = 1 << 36
VALUES = f"-v {disk.VALUE_BYTES}"
WARM_KEYS = 1000
HOT = "range -P /hot/ -k 1 -B 256 -r 1000 -m 1000"
REWRITTEN_SHARE = 0.05  # of the keys, at random, so that a compaction has work all over the file


def keys_of(gigabytes: float) -> int:
    """Return the number of keys that make so much data."""
    return max(WARM_KEYS, round(gigabytes * 1e9 / disk.VALUE_BYTES))


def require_room(directory: str, keys: int) -> None:
    """Fail before the disk is full."""
    needed, free = keys * disk.VALUE_BYTES * 1.25 + 1e9, shutil.disk_usage(directory).free
    if needed > free:
        raise Failed(f"{directory} has {free / 1e9:.0f} GB free, but {needed / 1e9:.0f} GB are "
                     "needed; choose a smaller size")


def grow(server: Server, keys: int) -> None:
    """Add keys until the server has this many."""
    if not server.started:
        server.quota = QUOTA
        server.renew()
    present = server.count("/big/")
    if present < keys:
        say(f"{server.name}: writing {keys - present:,} keys")
        require_room(server.home, keys - present)
        transactions = -(-(keys - present) // 100)
        server.fill("/big/", keys, f"{VALUES} -s {present} -n {transactions}")


def cold_start(keys: int, clean: bool, server: Server, _: int) -> Figures:
    """Stop or kill a server just after a load, and start it with a cold page cache."""
    server.load("put -P /others/ -n 10000 -c 10 -m 100")
    figures = {}
    if clean:
        server.stop()
        figures["size_mb"] = disk.database(server.dir).stat().st_size / (1 << 20)
        if server.name == "moat":  # reading each program's file would only make the run longer
            figures["disk_ms"] = disk.read_ms(server.dir)
    else:
        server.kill()
    disk.evict(server.dir)
    figures = {**server.start(), **figures}
    if server.count("/big/") != keys:
        raise Failed("keys are missing after the start")
    return figures


def hot_key(keys: int, cold: bool, seconds: float, server: Server, r: int) -> Figures:
    """Return the latency of one key's gets while 64 gets of other keys are in flight."""
    others = f"range -P /big/ -B {disk.VALUE_BYTES} -c 64"
    server.load("put -P /hot/ -k 1 -n 1")
    time.sleep(0.3)  # until the put is in the database
    if cold:
        disk.evict(server.dir, server.process.pid)
    else:
        server.load(f"{others} -q -k {WARM_KEYS} -n {WARM_KEYS}")
    server.load(f"{HOT} -n 10")
    with server.begin(f"{others} -k {keys if cold else WARM_KEYS} -s {r} {UNTIL_STOPPED}") as load:
        time.sleep(LEAD_S)
        hot = server.load(f"{HOT} -t {seconds}")
        load.stop()
    return {"p99_ms": hot["p99"] / 1e3, "longest_ms": hot["max"]}


def compaction(server: Server, keys: int, args: argparse.Namespace) -> Figures:
    """Return the put latency before and during a compaction with a cold page cache."""
    finished = []

    def compact() -> None:
        with server.begin_compaction() as load, contextlib.suppress(subprocess.TimeoutExpired):
            load.process.wait(args.window)
            finished.append(load.wait())

    server.load(f"put -P /big/ -k {keys} -n {int(keys * REWRITTEN_SHARE)} {VALUES} -c 10 -m 20")
    disk.wait_for_removals(server.home)  # by then, the puts are also in the database
    disk.evict(server.dir, server.process.pid)
    server.load(f"{PUTS} -t 1")  # the pages that these puts need are read before the measurement
    figures = beside(server, PUTS, args.window, compact)
    if not finished:
        figures["unfinished_ms"] = figures.pop("took_ms")
    return figures


def term(servers: List[Server]) -> int:
    """Return the highest Raft term. Each election raises it."""
    return max(int(server.status()["raftTerm"]) for server in servers)


def largest(args: argparse.Namespace, server: Server, _: int) -> Figures:
    """Grow a single member, and compact it."""
    keys = keys_of(args.largest)
    grow(server, WARM_KEYS)
    before = term([server])
    grow(server, keys)
    return {**compaction(server, keys, args), "elections": term([server]) - before}


def limited(args: argparse.Namespace, cluster: Cluster, _: int) -> Figures:
    """Load, read and compact three members whose data is four times their memory limit."""
    keys = keys_of(4 * (args.memory << 20) / 1e9)
    require_room(cluster.home, 3 * keys)
    cluster.create()
    with contextlib.ExitStack() as cleanup:
        for member in cluster.members:
            enter = cleanup.enter_context(cgroup.limited(member.name, args.memory))
            member.command = [*enter, *member.command]
            member.quota = QUOTA
        cleanup.callback(cluster.erase)
        cluster.start()
        leader, _followers = cluster.settled()
        before = term(list(cluster.members))
        leader.fill("/big/", keys, VALUES)
        for member in cluster.members:
            member.load(f"range -P /big/ -k {keys} -B {disk.VALUE_BYTES} -c 64 -t {args.seconds}")
        figures = compaction(cluster.settled()[0], keys, args)
        figures["elections"] = term(list(cluster.members)) - before
    return figures


def measure_member(session: Session, server: Server) -> None:
    """Measure one program's rows. The disk holds the data of only one program at a time."""
    args = session.args
    keys, size = keys_of(args.gigabytes), f"{args.gigabytes:g} GB"
    starts = {f"cold start after kill -9 with {size}": False,
              f"cold start after a clean stop with {size}": True}
    gets = {f"a hot key beside 64 gets of warm keys in {size}": False,
            f"a hot key beside 64 gets of cold keys in {size}": True}
    scrubs: Dict[str, Callable[[Server, int], Figures]] = {
        f"puts during a scrub of {size}": functools.partial(scrub.latency, PUTS, args.seconds),
        f"a hot key during a scrub of {size}": functools.partial(scrub.latency, HOT, args.seconds),
        f"warm keys during a scrub of {size}": functools.partial(scrub.cache, keys, args.seconds),
    } if server.name == "moat" else {}
    session.prepare([*starts, *gets, *scrubs], [server], lambda s: grow(s, keys))
    for row, clean in starts.items():
        session.measure(row, [server], functools.partial(cold_start, keys, clean), args.starts)
    for row, action in scrubs.items():
        session.measure(row, [server], action)
    for row, cold in gets.items():
        session.measure(row, [server], functools.partial(hot_key, keys, cold, args.seconds))
    if args.etcd_too or server.name in ("moat", "other"):
        session.measure(f"puts during a compaction of one member with {args.largest:g} GB", [server],
                        functools.partial(largest, args), 1)
    server.erase()


def measure(session: Session) -> None:
    """Measure all rows."""
    args = session.args
    for _, server in session.turns(session.servers(), 1):
        measure_member(session, server)
    row = f"puts during a compaction of three members with data four times their {args.memory} MB"
    clusters = [c for c in session.clusters() if args.etcd_too or c.name in ("moat", "other")]
    try:
        session.measure(row, clusters, functools.partial(limited, args), 1)
    except cgroup.Unavailable as why:
        session.table.data["left_out"][row] = str(why)
