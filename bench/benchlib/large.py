"""The rows about gigabytes of data that are not in the page cache."""
import functools
import shutil
import time
from typing import Callable, Dict

from . import disk, quiet, scrub
from .beside import LEAD_S, PUTS, UNTIL_STOPPED
from .load import Failed, Figures, say
from .server import Server
from .session import Session

QUOTA = 1 << 36
VALUES = f"-v {disk.VALUE_BYTES}"
WARM_KEYS = 1000
HOT = "range -P /hot/ -k 1 -B 256 -r 1000 -m 1000"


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
    quiet.wait()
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
    quiet.wait()
    with server.begin(f"{others} -k {keys if cold else WARM_KEYS} -s {r} {UNTIL_STOPPED}") as load:
        time.sleep(LEAD_S)
        hot = server.load(f"{HOT} -t {seconds}")
        load.stop()
    return {"p99_ms": hot["p99"] / 1e3, "longest_ms": hot["max"]}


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
    server.erase()


def measure(session: Session) -> None:
    """Measure all rows."""
    for _, server in session.turns(session.servers(), 1):
        measure_member(session, server)
