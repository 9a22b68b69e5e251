"""Kills a setup command at one of its system calls.

strace counts each kind of call apart. CI tries a sample; MOAT_SETUP_KILLS=1000 tries every call.
"""

import random
import re
from collections.abc import Callable, Iterator

from harness import check, knob

CALLS = "fsync,fdatasync,rename,renameat,mkdir,unlink,sendto,sendmsg,writev,clone,clone3"
SEED = knob("MOAT_SETUP_SEED", 1)


def kill_points(sh: Callable[[str], str], calls: str = CALLS, sample: int = 3,
                at_least: int = 11) -> Iterator[str]:
    """Prefixes for a command: the first records its calls, and each other kills it at one of them.

    `sh` runs a line in the command's directory."""
    yield f"strace -qq -o trace -e trace={calls}"
    names = re.findall(r"^[\d ]*(\w+)\(", sh("cat trace"), re.M)
    points = [(name, names[:i + 1].count(name)) for i, name in enumerate(names)]
    check(len(points) >= at_least, points)
    for name, count in random.Random(SEED).sample(points, min(knob("MOAT_SETUP_KILLS", sample), len(points))):
        yield f"strace -qq -o /dev/null -e trace={name} -e inject={name}:signal=KILL:when={count}"
