"""The rows about gigabytes of data that are not in the page cache."""
import functools
import shutil
import time
from typing import Callable, Dict, List

from . import disk, quiet, scrub
from .beside import LEAD_S, PUTS, UNTIL_STOPPED
from .load import Failed, Figures, say
from .server import MOATS, Server
from .session import Session

QUOTA = 1 << 36
VALUES = f"-v {disk.VALUE_BYTES}"
WARM_KEYS = 1000
ETCD_LOG_BYTES = 6e9  # etcd keeps up to 15,000 transactions of the load in its WAL
HOT = "range -P /hot/ -k 1 -B 256 -r 1000 -m 1000"


def keys_of(gigabytes: float) -> int:
    """Return the number of keys that make so much data."""
    return max(WARM_KEYS, round(gigabytes * 1e9 / disk.VALUE_BYTES))


def needed_bytes(keys: int) -> float:
    """Return the disk space for so many keys, with the log."""
    return keys * disk.VALUE_BYTES * 1.25 + 1e9


def require_room(directory: str, keys: int) -> None:
    """Fail before the disk is full."""
    needed, free = needed_bytes(keys), shutil.disk_usage(directory).free
    if needed > free:
        raise Failed(f"{directory} has {free / 1e9:.0f} GB free, but {needed / 1e9:.0f} GB are "
                     "needed; choose a smaller size")


def grow(server: Server, keys: int) -> None:
    """Start a new server with this many keys."""
    server.quota = QUOTA
    server.renew()
    say(f"{server.name}: writing {keys:,} keys")
    require_room(server.home, keys)
    server.fill("/big/", keys, VALUES)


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
    quiet.wait()
    figures = {**server.start(), **figures}
    if server.count("/big/") != keys:
        raise Failed("keys are missing after the start")
    if server.name in MOATS:  # or the scrub would read the disk during the next program's turn
        scrub.restart(server, "--scrub-interval=0")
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
    quiet.wait()
    with server.begin(f"{others} -k {keys if cold else WARM_KEYS} -s {r} {UNTIL_STOPPED}") as load:
        time.sleep(LEAD_S)
        hot = server.load(f"{HOT} -t {seconds}")
        load.stop()
    return {"p99_ms": hot["p99"] / 1e3, "longest_ms": hot["max"]}


def measure_together(session: Session, servers: List[Server]) -> None:
    """Measure the rows of servers whose data is on the disk at the same time."""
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
    }
    for _, server in session.turns(servers, 1):
        rows = [*starts, *gets, *(scrubs if server.name == "moat" else [])]
        session.prepare(rows, [server], lambda s: grow(s, keys))
    for row, clean in starts.items():
        session.measure(row, servers, functools.partial(cold_start, keys, clean))
    for row, action in scrubs.items():
        session.measure(row, [server for server in servers if server.name == "moat"], action)
    for row, cold in gets.items():
        session.measure(row, servers, functools.partial(hot_key, keys, cold, args.seconds))
    for server in servers:
        server.erase()


def measure(session: Session) -> None:
    """Measure all rows. The programs alternate if the disk can hold the data of all."""
    servers, size = session.servers(), needed_bytes(keys_of(session.args.gigabytes))
    needed = sum(size + min(size, ETCD_LOG_BYTES) * (server.name not in MOATS) for server in servers)
    if needed <= shutil.disk_usage(session.home).free or len(servers) == 1:
        measure_together(session, servers)
        return
    session.table.data.setdefault("remarks", []).append(
        f"The disk could not hold {session.args.gigabytes:g} GB for each program, so in the rows of that size "
        "one program's rounds ran before the next one's.")
    for _, server in session.turns(servers, 1):
        measure_together(session, [server])
