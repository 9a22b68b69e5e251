"""Members that run an earlier release and can be switched to this one."""

import json
import os

from harness import MOAT, LeftOut, Server, run, same, wait_for

BUILT = os.path.join(os.path.dirname(__file__), "../../../build/previous/moat")
PREVIOUS = os.path.abspath(os.environ.get("MOAT_PREVIOUS", BUILT))


class Installed(Server):
    """A member whose program can be exchanged."""

    program = PREVIOUS

    def __init__(self, *args, **options):
        if not os.path.exists(PREVIOUS):
            raise LeftOut("the previous release is not built; tools/previous-release needs the git history")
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
