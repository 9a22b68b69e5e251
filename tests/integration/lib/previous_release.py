"""Members that run an earlier release and can be switched to this one."""

import json
import os

from harness import MOAT, LeftOut, Server, run, same, wait_for

BUILT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../../build/previous"))
LAST_RELEASE = f"{BUILT}/5865cc1e/moat"  # 0.5.0, the only release that a plain `make test` builds
RELEASE_0_4 = f"{BUILT}/7746ec72/moat"  # has peer protocol 2, and no SSH route
LATEST = f"{BUILT}/890d0f97/moat"  # 0.3.0, the latest release at level 4
PREVIOUS = os.path.abspath(os.environ.get("MOAT_PREVIOUS", f"{BUILT}/50ff2a3d/moat"))  # 0.2.0, at level 3


def require(program):
    """Skip the test unless this release's program has been built. Return the program."""
    if not os.access(program, os.X_OK):
        raise LeftOut(f"{os.path.relpath(program)} is missing: run tools/previous-release, "
                      "which needs git and a clone with the whole history")
    return program


class Installed(Server):
    """A member whose program can be exchanged."""

    program = PREVIOUS

    def __init__(self, *args, **options):
        require(self.program)
        super().__init__(*args, **options)

    def command(self):
        return [self.program, *super().command()[1:]]


def ctl(program, *words):
    status, out, said = run([program, "ctl", *words])
    same(status, 0, said.decode())
    return out.decode()


def level(member):
    return json.loads(ctl(MOAT, "--endpoints", member.url, "level", "-w", "json"))["level"]


def install(cluster, member, program):
    if member.alive():
        member.stop()
    member.program = program
    cluster.start_member(member)
    health = [MOAT, "ctl", "--endpoints", cluster.endpoints, "endpoint", "health", "--cluster"]
    wait_for(lambda: run(health)[0] == 0, 30, "healthy members")


def wait_until_connected(member):
    wait_for(lambda: "not connected" not in ctl(MOAT, "--endpoints", member.url, "level"), 30, "connections")
