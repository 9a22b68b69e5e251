"""Wait until the disk has no stalls, so that a round does not measure the work of the round before it.

After gigabytes are removed from the page cache or the disk, a virtual machine returns them to its host
in bursts about 2 s apart, and each burst stalls the disk. MOAT_BENCH_QUIET_S is the time for which the
disk must then have no stall (5). With 0, nothing waits.
"""
import bisect
import os
import shutil
import tempfile
import time
from typing import Callable, List

from .load import BUILD, say

QUIET_S = float(os.environ.get("MOAT_BENCH_QUIET_S", "5"))
SHORT_SHARE = 0.03  # of QUIET_S, if there is no reason to expect a stall
PATIENCE = 12  # times QUIET_S
LARGE_BYTES = 512 << 20
# A stall is a write that exceeds both limits, so that a disk that is always slow can be quiet.
STALL_MIN_S = 0.025
STALL_MEDIANS = 10
PAUSE_S = 0.002


def free_bytes() -> int:
    """Return the sum of the free memory and the free space of the benchmarks' file system."""
    BUILD.mkdir(parents=True, exist_ok=True)
    return os.sysconf("SC_AVPHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") + shutil.disk_usage(BUILD).free


class Watch:
    """What is known about the disk's state. `gave_up` is true if the latest wait did not succeed."""

    def __init__(self, quiet_s: float, free: Callable[[], int] = free_bytes,
                 clock: Callable[[], float] = time.monotonic) -> None:
        self.quiet_s, self.free, self.clock = quiet_s, free, clock
        self.least_free = float("inf")
        self.gave_up = False

    def before_freeing(self) -> None:
        """Call this before removing files or cached pages, so that the next wait sees the amount."""
        self.least_free = min(self.least_free, self.free())

    def until_quiet(self, write: Callable[[], object], thorough: bool = False) -> None:
        """Repeat a synced write until it has run long enough without a stall."""
        if not self.quiet_s:
            return
        thorough = thorough or self.free() - self.least_free > LARGE_BYTES
        needed_s = self.quiet_s * (1 if thorough or self.gave_up else SHORT_SHARE)
        # On a disk that is never quiet, a long wait before every round would gain nothing.
        patience_s = 0 if self.gave_up and not thorough else self.quiet_s * PATIENCE
        began = now = self.clock()
        ordered: List[float] = []
        since, longest = began, 0.0
        self.gave_up = False
        while now - since < needed_s and not self.gave_up:
            before = now
            write()
            now = self.clock()
            bisect.insort(ordered, now - before)
            longest = max(longest, now - before)
            if longest > max(STALL_MIN_S, STALL_MEDIANS * ordered[(len(ordered) - 1) // 2]):
                since, longest, needed_s = now, 0.0, self.quiet_s
                self.gave_up = now - began >= patience_s
        if self.gave_up:
            say(f"the disk still stalls after {now - began:.0f} s; the table will mark the next round")
        self.least_free = self.free()


WATCH = Watch(QUIET_S)


def wait(thorough: bool = False) -> None:
    """Wait for a quiet disk. Pass thorough=True after work whose stalls may come late."""
    BUILD.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryFile(dir=BUILD, buffering=0) as file:
        page = os.urandom(4096)

        def write() -> None:
            os.pwrite(file.fileno(), page, 0)
            os.fdatasync(file.fileno())
            time.sleep(PAUSE_S)

        WATCH.until_quiet(write, thorough)
