"""Runs one test over both routes between machines: directly, and through their sshd.

    @both_routes("a member leaves", tier="ci")
    def leaves(scratch):
        ...

In the second run, scratch.over_ssh is set. The hosts of a hosts.Site then admit only port 22, and
`moat init` gets --ssh. Each member of an invited.Local gets such a host (see spread.py).
"""

import functools
from collections.abc import Callable

from harness import Scratch, check, test
from sshlab import Program

Function = Callable[[Scratch], object]


def both_routes(sentence: str, tier: str = "test", ssh_tier: str = "soak") -> Callable[[Function], Function]:
    """Register a test twice. The title of the second run ends with "(through sshd)"."""

    def register(function: Function) -> Function:
        @functools.wraps(function)
        def over_ssh(scratch: Scratch) -> None:
            scratch.over_ssh = True
            function(scratch)
            logs = (program.log() for program in scratch.servers if isinstance(program, Program))
            check(any("Accepted publickey for moat-forward from" in log and " ID " in log for log in logs),
                  "no sshd has accepted a certificate of the cluster")

        test(sentence, tier)(function)
        test(f"{sentence} (through sshd)", ssh_tier)(over_ssh)
        return function

    return register
