"""A cluster with default timers whose links and disks can be made to fail.

    cluster = Degraded(scratch).start()
    leader, follower, other = cluster.roles()
    cluster.link(leader, follower, loss=1)
    other.disk.hang()
"""

import contextlib
import itertools
import os
import threading
from pathlib import Path
from typing import Any, Iterator, Optional, Sequence

import pb
from certificates import Certificates
from cluster import Cluster
from fault_injection import Disk, Network
from harness import MOAT, WAIT_S, Client, Scratch, Server, wait_for
from sshlab import Lab

LEASE = "/etcdserverpb.Lease/Lease"
TRIMMED_LOG = ("--snapshot-count", "20", "--snapshot-catchup-entries", "5")


class Member(Server):
    """A member on its own host. Degraded.make sets these attributes."""

    program: Sequence[str] = ()
    host: Any = None
    disk: Any = None
    tls: Optional[list[bytes]] = None

    @property
    def address(self) -> str:
        return f"{self.host.client_ip}:{self.port}"

    def command(self) -> list[str]:
        return self.host.inside([*self.disk.wrapper, *self.program, *super().command()[2:]])

    def listens(self) -> bool:
        with contextlib.suppress(OSError):
            sockets = Path(f"/proc/{self.host.holder.pid}/net/tcp").read_text("ascii")
            return f":{self.port:04X} 00000000:0000 0A" in sockets
        return False

    def client(self, target: Optional[str] = None) -> Client:
        return Client(target or self.address, self.tls)


class Degraded(Cluster):
    """tls is mutual, for clients and peers. With volume_mb, each member has a tmpfs."""

    def __init__(self, scratch: Scratch, *flags: str, program: Sequence[str] = (MOAT, "server"),
                 tls: bool = False, volume_mb: int = 0, size: int = 3) -> None:
        self.network = Network(scratch, size)
        self.sshds: list[Any] = []
        self.program = program
        self.volume_mb = volume_mb
        self.tls = None
        if tls:
            names = "".join(f",IP:{host.peer_ip},IP:{host.client_ip}" for host in self.network.hosts)
            Certificates(scratch).sign("member", "IP:127.0.0.1" + names)
            ca, key, cert = map(scratch.sub, ("ca.pem", "member.key", "member.pem"))
            self.tls = [Path(path).read_bytes() for path in (ca, key, cert)]
            for side in ("--", "--peer-"):
                flags += (side + "cert-file", cert, side + "key-file", key, side + "trusted-ca-file", ca,
                          side + "client-cert-auth")
        super().__init__(scratch, size, *flags, kind=Member, scheme="https" if tls else "http")

    def make(self) -> Member:
        member = super().make()
        member.program, member.tls = self.program, self.tls
        member.host = self.network.hosts[self.made - 1]
        member.peer_url = f"{self.scheme}://{member.host.peer_ip}:2380"
        member.disk = Disk(self.scratch, member.name)
        if self.volume_mb:
            member.volume = self.scratch.tmpfs(member.name, f"size={self.volume_mb}m")
            member.data = member.volume + "/data"
        return member

    def roles(self) -> list[Member]:
        """Return the leader, and then the followers."""
        leader = self.leader()
        return [leader, *(member for member in self.members if member is not leader)]

    def link(self, *members: Member, **settings: float) -> None:
        """Set both directions of all links between these members. Network.set has the settings."""
        for sender, receiver in itertools.permutations(members, 2):
            self.network.set(sender.host, receiver.host, **settings)

    def term(self) -> int:
        """Return the highest term of the running members."""
        return max(status.raft_term for status in map(self.status, self.alive()) if status)

    def move_leader(self, member: Member) -> None:
        self.client(self.leader()).call("/etcdserverpb.Maintenance/MoveLeader", target=self.member_id(member))
        self.wait_for_leader(member)

    def wait_for_leader(self, *members: Member) -> None:
        """Wait until all running members follow one of these."""
        wait_for(lambda: self.leader() in members, 2 * WAIT_S, f"a leader in {[m.name for m in members]}")


class DegradedOverSsh(Degraded):
    """The members listen for peers only on loopback, and reach each other through each host's sshd."""

    def __init__(self, scratch: Scratch, *flags: str, **options: Any) -> None:
        lab = Lab(scratch, "peer")
        lab.authorize("peer", lab.key("root"), 'restrict,port-forwarding,permitopen="localhost:2380"')
        lab.write("/etc/ssh/ssh_known_hosts", f"* {lab.host_key}\n")
        scheme = "https" if options.get("tls") else "http"
        super().__init__(scratch, *flags, "--ssh-url", "peer@%h", "--ssh-id", "/home/root/.ssh/id_ed25519",
                         "--listen-peer-urls", f"{scheme}://127.0.0.1:2380", **options)
        sshd = "unshare --pid --kill-child " + lab.sshd_command()
        self.sshds = [lab.start(" ".join(host.inside([sshd]))).logs("Server listening")
                      for host in self.network.hosts]


class RenewedLease:
    """A lease that is renewed through one client, three times per TTL as in clientv3."""

    def __init__(self, client: Client, ttl_s: int) -> None:
        self.client = client
        self.ttl_s = ttl_s
        self.id = client.call(LEASE + "Grant", ttl=ttl_s).id
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._renew)

    def __enter__(self) -> "RenewedLease":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        self._thread.join()

    def _renew(self) -> None:
        request = pb.LEASE["LeaseKeepAlive"][0].encode(id=self.id)
        calls = []  # gRPC cancels a call that has no reference
        while not self._over.wait(self.ttl_s / 3):
            calls.append(self.client.method(LEASE + "KeepAlive").future(request, timeout=self.ttl_s))

    def exists(self, client: Client) -> bool:
        return client.call(LEASE + "TimeToLive", id=self.id).ttl >= 0


@contextlib.contextmanager
def stalling_disks(cluster: Degraded, stall_s: float = 0.8, every_s: float = 3) -> Iterator[None]:
    """Stall the next member's disk in each interval. Each member gets five puts per second meanwhile."""
    over = threading.Event()

    def stall() -> None:
        for member in itertools.cycle(cluster.members):
            member.disk.hang()
            over.wait(stall_s)
            member.disk.heal()
            if over.wait(every_s - stall_s):
                return

    def write(client: Client) -> None:
        while not over.wait(0.2):
            with contextlib.suppress(client.grpc.RpcError):
                client.put(b"stalling", os.urandom(256), timeout=5)

    threads = [threading.Thread(target=stall),
               *(threading.Thread(target=write, args=[cluster.client(m)]) for m in cluster.members)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()


def bulk_write(client: Client, count: int, size: int) -> int:
    """Put values that cannot be compressed, and return the last revision."""
    return max(client.put(b"bulk/%d" % n, os.urandom(size)).header.revision for n in range(count))


def outlast_lease(client: Client, ttl_s: int) -> None:
    """Wait until a new lease expires. An older lease with this TTL then exists only if it was renewed."""
    client.put(b"unrenewed", lease=client.call(LEASE + "Grant", ttl=ttl_s).id)
    wait_for(lambda: not client.range(b"unrenewed", serializable=True).kvs, ttl_s + WAIT_S, "an expiry")
