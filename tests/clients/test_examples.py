"""The programs in the manual run as they are written, with the files that moat join wrote."""

from pathlib import Path

from harness import LeftOut, has, test
from howto import Shell, blocks
from invited import Local
from setting import PACKAGES, installed, python_module

PAGE = "docs/howto/clients.md"


def follow(scratch, heading, name, program):
    """Run a section as the enrolled user app, while the member of the first endpoint is down."""
    if scratch.kind != "moat":
        raise LeftOut("etcd issues no certificates")
    cluster = Local(scratch).form(3)
    shell = Shell(cluster.lab, PYTHONPATH=PACKAGES, REQUESTS_CA_BUNDLE="/etc/hosts")
    shell.sh("moat join " + cluster.invite("--user app --write '/app/*'"))
    has(shell.sh("moat ctl env"), "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379,")
    cluster.stop(cluster.programs[0])
    Path("/home/root", name).write_bytes(program)
    shell.sh(f"chmod +x {name}")
    shell.follow(PAGE, heading)
    has(shell.sh("moat ctl get /app/greeting"), "hello from " + heading)


@test("the manual's Go program writes and reads while a member is down")
def go(scratch):
    follow(scratch, "Go", "hello", Path(installed("example/hello")).read_bytes())


@test("the manual's Python program writes and reads while a member is down")
def python(scratch):
    python_module("etcd3gw")
    follow(scratch, "Python", "hello.py", blocks(PAGE, "Python", language="python")[0].text.encode())
