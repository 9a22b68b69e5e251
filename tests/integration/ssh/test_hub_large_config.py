"""The work of reading an sshd_config is proportional to its size.

The limit counts CPU time, which other processes do not use up. These files take less than a tenth
of it, and many times the limit if the work grows with the square of their size."""

from harness import SANITIZED, has, same, test
from sshlab import Lab

BLOCKS = 30000
LIMITED = f"prlimit --cpu={200 if SANITIZED else 10} moat"  # sanitizers need over ten times as long


def blocks(*lines):
    return [line.format(f"{number:x}") for number in range(BLOCKS) for line in lines]


@test("a hub checks, starts with and reloads 30,000 Match blocks, and a login reads their banners")
def many_blocks(scratch):
    lab = Lab(scratch, "tun")
    lab.authorize("tun", lab.key("root"), 'permitopen="localhost:80"')
    lab.service(80, b"hello")
    lines = blocks("Match User u{}", "Banner /nonexistent/{}")
    path = lab.config(lines)
    lab.sh(f"{LIMITED} hub -t")
    hub = lab.start(f"{LIMITED} hub -D -e -f {path}").logs("Server listening")
    lab.config(["MaxSessions 5", *lines])
    hub.logs("Configuration reloaded")
    same(lab.sh("ssh -o BatchMode=yes -o KexAlgorithms=curve25519-sha256 -W localhost:80 tun@hub"), "hello")


@test("-t finds a lock-out that none of 30,000 Match blocks lifts")
def lockout(scratch):
    lab = Lab(scratch, "tun")
    lab.config(["AllowUsers root", "PermitRootLogin no", *blocks("Match Address ::{}", "MaxSessions 5")])
    status, _, errors = lab.run(f"{LIMITED} hub -t")
    same(status, 255, errors)
    has(errors, "nobody can log in", "PermitRootLogin is no")
    lab.config(["AllowUsers root", "PermitRootLogin no", *blocks("Match Address ::{}", "AllowUsers root")])
    status, _, errors = lab.run(f"{LIMITED} hub -t")
    same(status, 0, "the search gives up: " + errors)
