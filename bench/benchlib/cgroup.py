"""Memory limits for servers, including their page cache."""
import contextlib
import os
import re
from pathlib import Path
from typing import Iterator, List, Tuple


class Unavailable(Exception):
    """This machine does not allow a memory cgroup."""


def own_group() -> Tuple[Path, str]:
    """Return this process's memory cgroup, and the name of the file with the limit."""
    text = Path("/proc/self/cgroup").read_text("utf-8")
    if found := re.search(r"^\d+:memory:(.*)", text, re.M):
        return Path("/sys/fs/cgroup/memory" + found[1]), "memory.limit_in_bytes"
    if found := re.search(r"^0::(.*)", text, re.M):
        return Path("/sys/fs/cgroup" + found[1]), "memory.max"
    raise Unavailable("the kernel has no memory cgroups")


@contextlib.contextmanager
def limited(name: str, megabytes: int) -> Iterator[List[str]]:
    """Create a cgroup, and yield the words that run a command in it.

    The cgroup is a child of this process's own, whose limits therefore still apply. The command
    must have exited before the block ends.
    """
    parent, limit = own_group()
    group = parent / f"moat-bench-{os.getpid()}-{name}"
    with contextlib.ExitStack() as cleanup:
        try:
            group.mkdir()
            cleanup.callback(group.rmdir)
            (group / limit).write_text(str(megabytes << 20), "ascii")
        except OSError as why:
            raise Unavailable(f"cannot create a memory cgroup below {parent}: {why.strerror}; it "
                              "needs root, and with cgroup v2 a shell in the root cgroup") from None
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
