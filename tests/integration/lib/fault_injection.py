"""Bad links and slow disks for real programs, including etcd."""

import itertools
import mmap
import os
import shutil
import subprocess
from pathlib import Path

from harness import WAIT_S, LeftOut, Scratch, check, run, same, wait_for
from hosts import Site
from network import Namespace

_SUBNETS = itertools.count(1)  # the kernel removes the devices of an earlier test only after a delay


def _compiled(scratch: Scratch, name: str) -> str:
    """Return the path of a program whose C source is in this folder."""
    program = os.path.join(os.environ.get("MOAT_FAULT_PROGRAMS", scratch.path), name)
    if not shutil.which("cc"):
        raise LeftOut("there is no C compiler")
    if not os.path.exists(program):
        status, _, said = run(["cc", "-D_GNU_SOURCE", "-o", program, Path(__file__).with_name(name + ".c")])
        same(status, 0, said.decode())
    return program


def precompiled(scratch: Scratch) -> dict[str, str]:
    """Compile the programs once. Return the variables with which other processes use them."""
    for name in ("delay_syncs", "packet_relay"):
        _compiled(scratch, name)
    return {"MOAT_FAULT_PROGRAMS": scratch.path}


class Disk:
    """Delays the syncs of one program. Reads and writes are not delayed."""

    def __init__(self, scratch: Scratch, name: str) -> None:
        path = Path(scratch.sub(name + ".syncs"))
        path.write_bytes(bytes(12))
        with path.open("r+b") as file:
            self._control = memoryview(mmap.mmap(file.fileno(), 0)).cast("I")
        self.wrapper = [_compiled(scratch, "delay_syncs"), str(path)]  # precedes the program's command
        if run([*self.wrapper, "true"])[0] != 0:
            raise LeftOut("needs the seccomp listener of Linux 5.19 to delay syncs")

    def delay(self, ms: int) -> None:
        self._control[0] = ms

    def hang(self) -> None:
        self.delay(0xFFFFFFFF)

    def heal(self) -> None:
        self.delay(0)

    def blocked_sync(self) -> int:
        """Wait until a sync is blocked. Return its number, which changes if any sync proceeds."""
        wait_for(lambda: self._control[1] > self._control[2], WAIT_S, "a blocked sync")
        return self._control[2]


class Host(Namespace):
    """Other hosts reach peer_ip through the relay. The caller reaches client_ip without faults."""

    def __init__(self, scratch: Scratch, number: int) -> None:
        super().__init__(scratch)
        self.number = number
        self.peer_ip = f"10.77.0.{number + 1}"
        subnet = next(_SUBNETS)
        self.client_ip = f"10.78.{subnet}.2"
        status, _, said = run(["ip", "-batch", "-"], input=(
            f"link add host{subnet} up type veth peer name lan netns {self.holder.pid}\n"
            f"address add 10.78.{subnet}.1/24 dev host{subnet}\n").encode())
        same(status, 0, said.decode())
        self("sh", "-ec", f"ip address add {self.client_ip}/24 dev lan; ip link set lan up")


def delay_last_host(scratch: Scratch, site: Site, round_trip_ms: int) -> None:
    """Put a slow link between the last host of a site and the others."""
    if not os.access("/dev/net/tun", os.R_OK | os.W_OK):
        raise LeftOut("needs access to /dev/net/tun")
    *near, far = site.names
    links = "".join(f"{a} {b} {round_trip_ms / 2} 0 0\n"
                    for n in range(len(near)) for a, b in ((n, len(near)), (len(near), n)))
    site.lab.write("/run/lab/links", links)
    relay = site.lab.start(f"tail -n +1 -f /run/lab/links | {_compiled(scratch, 'packet_relay')} "
                           + " ".join(f"/run/netns/{name}" for name in site.names))
    wait_for(lambda: relay.log().count("0\n") == 2 * len(near), WAIT_S, "the packet relay")
    for name in near:
        for sender, receiver in ((name, far), (far, name)):
            site.sh(sender, f"ip link set wan up && ip route add {site.address(receiver)} dev wan")


class Network:
    """Hosts whose links have a delay, loss and rate in each direction. TCP uses CUBIC."""

    process = None  # the runner prints no log

    def __init__(self, scratch: Scratch, size: int) -> None:
        if "MOAT_TESTS_APART" not in os.environ:
            raise LeftOut("needs a network namespace; run: sudo make test")
        if not os.access("/dev/net/tun", os.R_OK | os.W_OK):
            raise LeftOut("needs access to /dev/net/tun")
        self.hosts = [Host(scratch, number) for number in range(size)]
        self._settings: dict[tuple[Host, Host], str] = {}
        self._relay = subprocess.Popen([_compiled(scratch, "packet_relay"), *(h.path for h in self.hosts)],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        scratch.servers.append(self)
        check(self._relay.stdout.readline(), "the packet relay did not start")
        for host in self.hosts:
            host("sh", "-ec", f"ip address add {host.peer_ip} dev wan; ip link set wan up txqueuelen 10000;"
                              "ip route add 10.77.0.0/24 dev wan congctl cubic")

    def set(self, sender: Host, receiver: Host, delay_ms: float = 0, loss: float = 0,
            mbit: float = 0) -> None:
        """Set one direction of a link. The defaults make it perfect, and loss=1 cuts it."""
        self._settings[sender, receiver] = f"{delay_ms} {loss} {mbit}"
        self.sent_bytes(sender, receiver)

    def sent_bytes(self, sender: Host, receiver: Host) -> int:
        """Return the size of all IP packets so far, including the lost ones."""
        settings = self._settings.get((sender, receiver), "0 0 0")
        self._relay.stdin.write(f"{sender.number} {receiver.number} {settings}\n".encode())
        return int(self._relay.stdout.readline())

    def kill(self) -> None:
        self._relay.kill()
        self._relay.communicate()
