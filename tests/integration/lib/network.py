"""Networks of our own: namespaces that live as long as a process that holds them."""

import os
import shutil
import subprocess

from harness import MOAT, LeftOut, Server, run, wait_for


class Namespace:
    """A network with nothing but its own loopback, where every port is free."""

    def __init__(self, scratch):
        if not shutil.which("ip") or not shutil.which("nsenter"):
            raise LeftOut("there is no ip, or no nsenter")
        self.holder = subprocess.Popen(["unshare", "-n", "sleep", "infinity"], stderr=subprocess.PIPE)
        scratch.servers.append(self)
        wait_for(lambda: self.holder.poll() is not None or self.is_apart(), 10, "a namespace")
        if self.holder.poll() is not None:
            raise LeftOut(f"no network of our own: {self.holder.stderr.read().decode().strip()}")
        self("ip", "link", "set", "lo", "up")

    @property
    def path(self):
        return f"/proc/{self.holder.pid}/ns/net"

    def is_apart(self):
        return os.readlink(self.path) != os.readlink("/proc/self/ns/net")

    def inside(self, command):
        return ["nsenter", "--net=" + self.path, *command]

    def __call__(self, *command):
        status, out, err = run(self.inside(command))
        if status != 0:
            raise LeftOut(f"{' '.join(command)}: {err.decode().strip()}")
        return out.decode()

    # What the runner wants of all that it ends.
    process = None

    def kill(self):
        self.holder.kill()
        self.holder.wait()
        self.holder.stderr.close()


class Inside(Server):
    """A server in a namespace of its own."""

    namespace = None

    def command(self):
        return self.namespace.inside(super().command())


class Switch:
    """Namespaces with an address each, 10.77.0.1, …, between which packets can get lost."""

    def __init__(self, scratch, size):
        if not shutil.which("nft"):
            raise LeftOut("there is no nft")
        hub = Namespace(scratch)
        hub("ip", "link", "add", "bridge", "type", "bridge")
        hub("ip", "link", "set", "bridge", "up")
        self.hosts = []
        for number in range(1, size + 1):
            host = Namespace(scratch)
            pair = ["type", "veth", "peer", "name", "eth", "netns", str(host.holder.pid)]
            hub("ip", "link", "add", f"port{number}", *pair)
            hub("ip", "link", "set", f"port{number}", "master", "bridge")
            hub("ip", "link", "set", f"port{number}", "up")
            host.address = f"10.77.0.{number}"
            host("ip", "address", "add", host.address + "/24", "dev", "eth")
            host("ip", "link", "set", "eth", "up")
            host("nft", "add table cuts; add chain cuts in { type filter hook input priority 0; }")
            self.hosts.append(host)

    def cut(self, sender, receiver):
        """Nothing more comes from one to the other, and the sender is not told."""
        self.hosts[receiver]("nft", f"add rule cuts in ip saddr {self.hosts[sender].address} drop")

    def isolate(self, number):
        for other in range(len(self.hosts)):
            if other != number:
                self.cut(number, other)
                self.cut(other, number)

    def heal(self):
        for host in self.hosts:
            host("nft", "flush chain cuts in")


def ctl_in(namespace, *words):
    """Run moat ctl in the namespace; return its status, output and errors."""
    status, out, err = run(namespace.inside([MOAT, "ctl", *words]))
    return status, out.decode(), err.decode()


def started_in(scratch, namespace, *flags, name="one"):
    """A server that is started in the namespace with only these URLs."""
    server = Inside(scratch, *flags, data=name + ".data", log=name + ".log")
    server.namespace = namespace
    server.command = lambda: namespace.inside([MOAT, "server", "--data-dir", server.data, *flags])
    scratch.servers.append(server)
    return server.spawn()


def wait_until_ready(server):
    """Wait for the log line, because the server's ports are in another namespace."""

    def ready():
        server.must_live()
        return "ready to serve client requests" in server.log()

    wait_for(ready, 60, "the server to be ready")
