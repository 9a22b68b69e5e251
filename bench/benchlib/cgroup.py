"""Limits for servers: their memory, including the page cache, and their reads from the disk."""
import contextlib
import os
import re
from pathlib import Path
from typing import ContextManager, Iterator, List, Tuple

Setting = Tuple[str, str]  # the name of a cgroup's file, and its text


class Unavailable(Exception):
    """This machine does not allow the cgroup."""


@contextlib.contextmanager
def group_with(name: str, controller: str, v1: Setting, v2: Setting) -> Iterator[List[str]]:
    """Create a cgroup, and yield the words that run a command in it. `controller` is the name in v1.

    The cgroup is a child of this process's own, whose limits therefore still apply. The command
    must have exited before the block ends.
    """
    text = Path("/proc/self/cgroup").read_text("utf-8")
    if found := re.search(rf"^\d+:{controller}:(.*)", text, re.M):
        parent, (file, value) = Path(f"/sys/fs/cgroup/{controller}{found[1]}"), v1
    elif found := re.search(r"^0::(.*)", text, re.M):
        parent, (file, value) = Path("/sys/fs/cgroup" + found[1]), v2
    else:
        raise Unavailable(f"the kernel has no {controller} cgroups")
    group = parent / f"moat-bench-{os.getpid()}-{name}"
    with contextlib.ExitStack() as cleanup:
        try:
            group.mkdir()
            cleanup.callback(group.rmdir)
            (group / file).write_text(value, "ascii")
        except OSError as why:
            raise Unavailable(f"cannot create a cgroup with {file} below {parent}: {why.strerror}; it "
                              "needs root, and with cgroup v2 a shell in the root cgroup") from None
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]


def limited(name: str, megabytes: int) -> ContextManager[List[str]]:
    """Return a cgroup with a memory limit."""
    limit = str(megabytes << 20)
    return group_with(name, "memory", ("memory.limit_in_bytes", limit), ("memory.max", limit))


def slow_reads(name: str, directory: str, mb_per_s: int) -> ContextManager[List[str]]:
    """Return a cgroup that limits the reads from a directory's disk."""
    number = os.stat(directory).st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    if not device.exists():
        raise Unavailable(f"{directory} is not on a block device")
    whole = device.parent if (device / "partition").exists() else device
    disk, rate = (whole / "dev").read_text("ascii").strip(), mb_per_s * 10**6
    return group_with(name, "blkio", ("blkio.throttle.read_bps_device", f"{disk} {rate}"),
                      ("io.max", f"{disk} rbps={rate}"))
