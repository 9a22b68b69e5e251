"""A KnownHostsCommand that takes long holds up only the login that waits for it."""

import os

from harness import check, same, test, wait_for
from host_trust import STRICT, Stranger
from sshlab import WAIT_S, connect

# It waits when it is asked about port 23, for the reason that is its first argument.
COMMAND = """
case "$2 $3" in "$1 "*:23) echo $$ >pid.new; mv pid.new pid; read go <gate ;; esac
echo "$3 $4 $5"
"""


@test("while KnownHostsCommand runs, another host's forward is served and SIGTERM ends tunnel and command")
def slow_command(scratch):
    lab = Stranger(scratch)
    lab.sshd("Port 23")
    lab.write("command", COMMAND, "ann")
    lab.sh("mkfifo gate", "ann")
    for reason in ("ORDER", "HOSTNAME"):
        tunnel = lab.start(f"moat tunnel -N {STRICT} -L 81:localhost:80 -l tun server --also server:23 "
                           f"-o 'KnownHostsCommand /bin/sh command {reason} %I %H %t %K'", "ann")
        wait_for(lambda: os.path.exists("/home/ann/pid"), WAIT_S, "the command's start")
        pid = lab.sh("cat pid; rm pid", "ann").strip()
        lab.reaches(81)
        with connect(81) as client:
            same(client.recv(5), b"hello")
        check(runs(pid), "the command has ended early", tunnel.log())
        tunnel.process.terminate()
        same(tunnel.ends(), 0, tunnel.log())
        wait_for(lambda pid=pid: not runs(pid), WAIT_S, "the command's end")


def runs(pid):
    """Is that process there, and no zombie?"""
    return os.path.exists(f"/proc/{pid}/cwd")
