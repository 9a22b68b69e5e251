"""The rows about the scrub that follows a start. They leave the server running without a scrub."""
import contextlib
import mmap
import re
import time
from pathlib import Path
from typing import Iterator

from . import disk, quiet
from .load import Failed, Figures
from .server import Server

BEGUN_S = 1.2  # the scrub begins one second after the start


def restart(server: Server, *flags: str) -> None:
    """Restart the server with more flags, for this start only."""
    command = server.command
    server.stop()
    quiet.wait()
    server.command = [*command, *flags]
    try:
        server.start()
    finally:
        server.command = command
    server.load("put -P /hot/ -k 1 -n 1")
    time.sleep(BEGUN_S)


def read_mb(server: Server) -> float:
    """Return how much the server has read from the disk."""
    text = Path(f"/proc/{server.process.pid}/io").read_text("ascii")
    return int(re.findall(r"read_bytes: (\d+)", text)[0]) / (1 << 20)


@contextlib.contextmanager
def scrubbing(server: Server) -> Iterator[None]:
    """Run a block during a scrub."""
    restart(server)
    yield
    if "\nmoat_scrub_last_completion_timestamp_seconds 0\n" not in server.metrics():
        raise Failed("the scrub ended too early; choose more data or fewer seconds")
    restart(server, "--scrub-interval=0")


def latency(load: str, seconds: float, server: Server, _: int) -> Figures:
    """Return a load's latency after a start with the scrub, and after a start without it."""
    with scrubbing(server):
        before_mb = read_mb(server)
        during = server.load(f"{load} -t {seconds}")["p99"] / 1e3
        scrubbed_mb = read_mb(server) - before_mb
    without = server.load(f"{load} -t {seconds}")["p99"] / 1e3
    return {"quiet_ms": without, "during_ms": during, "ratio": during / without, "read_mb": scrubbed_mb}


def cache(keys: int, seconds: float, server: Server, r: int) -> Figures:
    """Return how the scrub changes a page cache that holds random keys from all over the file.

    Pages that enter the cache would displace others if memory were short.
    """
    db = disk.database(server.dir)
    disk.evict(server.dir, server.process.pid)
    server.load(f"range -P /big/ -B {disk.VALUE_BYTES} -c 64 -k {keys} -n {keys // 100} -s {r}")
    with scrubbing(server):
        before, before_mb = disk.cached_pages(db), read_mb(server)
        time.sleep(seconds)
        after, after_mb = disk.cached_pages(db), read_mb(server)
    page_mb = mmap.PAGESIZE / (1 << 20)
    return {"size_mb": len(before) * page_mb, "lost_mb": len(before - after) * page_mb,
            "added_mb": len(after - before) * page_mb, "read_mb": after_mb - before_mb}
