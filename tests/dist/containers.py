"""Fixtures for tests/dist/image: a system with container runtimes, and its containers."""

import contextlib
import json
import shlex
import subprocess
from pathlib import Path

from harness import READY, WAIT_S, Scratch, check, run, same, wait_for

ADDRESS = "192.0.2.1"  # of the system, in its own network namespace
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
CONTAINERD = """\
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
"""


class Host:
    """A running tests/dist/container-host. Commands start in `path`, which this machine sees too."""

    def __init__(self, path, pid):
        self.path = Path(path)
        self.enter = ["nsenter", "--all", "--target", str(pid), f"--wdns={path}", "sh", "-ec"]

    def run(self, line):
        status, out, err = run([*self.enter, line], env=ENVIRONMENT, timeout=4 * WAIT_S, input=b"")
        return status, out.decode().strip(), err.decode()

    def sh(self, line):
        status, out, err = self.run(line)
        same(status, 0, f"{line}\n{out}\n{err}")
        return out

    def soon(self, line):
        wait_for(lambda: self.run(line)[0] == 0, 4 * WAIT_S, line)

    def write(self, name, text):
        self.sh(f"printf %s {shlex.quote(text)} >{name}")

    def daemon(self, line):
        """Start a program, and return its process ID. It ends with the system at the latest."""
        return self.sh(f"{line} >>{line.split()[0]}.log 2>&1 & echo $!")

    def start(self, words, ready=READY):
        container = Container(self, self.sh(f"docker run --detach --pull never {words}"))
        container.logs(ready)
        return container

    def once(self, words):
        return self.sh(f"docker run --rm --pull never --network none {words}")

    def refused(self, words):
        """Return the log of a container that must fail without having served clients."""
        container = self.start(words, ready="")
        wait_for(lambda: not container.state()["Running"] or READY in container.log(), WAIT_S, words)
        same(container.state()["ExitCode"], 1, f"{words}\n{container.log()}")
        return container.log()

    def contents(self, volume):
        """Return a checksum of a volume's files, with their owners, modes and times."""
        return self.sh(f"cd /var/lib/docker/volumes/{volume}/_data; tar --sort=name -c * | cksum")


class Container:
    """One of Docker's containers."""

    def __init__(self, host, name):
        self.host = host
        self.name = name

    def state(self):
        return json.loads(self.host.sh(f"docker container inspect {self.name}"))[0]["State"]

    def log(self):
        return self.host.sh(f"docker logs {self.name} 2>&1")

    def logs(self, text):
        wait_for(lambda: text in self.log() or not self.state()["Running"], 2 * WAIT_S, text)
        check(text in self.log(), "the container has ended:", self.log())

    def exec(self, words):
        return self.host.sh(f"docker exec {self.name} {words}")

    def stop(self):
        """Send SIGTERM, and return the exit status."""
        return int(self.host.sh(f"docker kill --signal TERM {self.name} >&2; docker wait {self.name}"))


class Site(Host):
    """One test's use of the system, in the form that the runner expects."""

    servers = ()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.sh("docker ps -aq | xargs -r docker rm --force; docker volume prune --all --force")


@contextlib.contextmanager
def booted():
    """Start the system, containerd and Docker. The files are kept if a test fails."""
    with Scratch() as scratch, subprocess.Popen(["tests/dist/container-host", scratch.path],
                                                stdin=subprocess.PIPE, stdout=subprocess.PIPE) as system:
        pid = system.stdout.readline()
        check(pid, "tests/dist/container-host failed")
        host = Site(scratch.path, int(pid))
        scratch.keep = True
        host.write("/etc/containerd/config.toml", CONTAINERD)
        host.daemon("containerd")
        host.daemon("dockerd --containerd /run/containerd/containerd.sock")
        host.soon("docker version")
        yield host
        scratch.keep = hasattr(host, "keep")  # the runner sets it after a failure
