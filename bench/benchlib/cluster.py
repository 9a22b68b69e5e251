"""Three members of one program on this machine."""
import subprocess
import time
from typing import Any, List, Optional, Tuple, Type

from .load import Failed
from .server import MOATS, Server, encode, wait_for
from .transfers import Leadership

SIZE = 3
PROBE = {"key": encode("probe"), "value": encode("x")}


class Member(Server):
    """A member of a cluster. A load on it counts the CPU time of all running members."""

    def __init__(self, cluster: "Cluster", number: int, home: str) -> None:
        super().__init__(f"{cluster.name}-{number}", cluster.command, home)
        self.cluster = cluster
        self.peer_url = f"http://127.0.0.1:{self.peer_port}"
        self.state = "new"

    def client_urls(self) -> str:
        """Return the URLs at which the member listens for clients."""
        return f"http://127.0.0.1:{self.port}"

    def arguments(self) -> List[str]:
        client = self.client_urls()
        members = ",".join(f"{m.name}={m.peer_url}" for m in self.cluster.members)
        return [*self.command, f"--name={self.name}", f"--data-dir={self.dir}",
                f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                f"--listen-peer-urls={self.peer_url}",
                f"--initial-advertise-peer-urls={self.peer_url}",
                f"--initial-cluster={members}", f"--initial-cluster-state={self.state}",
                f"--quota-backend-bytes={self.quota}", "--logger=zap", "--log-level=error"]

    def accounted(self) -> List["subprocess.Popen[bytes]"]:
        return [m.process for m in self.cluster.members if m.started]

    def leads(self) -> bool:
        """Return whether the member considers itself the leader."""
        status: Any = self.process and self.try_call("/v3/maintenance/status", {}, 10)
        return bool(status) and status.get("leader") == status["header"]["member_id"]

    def writes(self) -> bool:
        """Return whether the member acknowledges a put within a second."""
        return bool(self.process and self.try_call("/v3/kv/put", PROBE, 1))

    def revision(self) -> int:
        """Return the revision that the member has applied, or 0 if it does not serve reads."""
        body = {"key": PROBE["key"], "serializable": True}
        response: Any = self.process and self.try_call("/v3/kv/range", body, 10)
        return int(response["header"]["revision"]) if response else 0


class Cluster:
    """The members, with default settings."""

    def __init__(self, name: str, command: List[str], home: str) -> None:
        self.name = name
        self.command = command
        self.home = home
        self.members: List[Member] = []
        self.is_moat = name in MOATS

    def create(self, kind: Type[Member] = Member) -> None:
        """Replace the members by new ones that are not started yet."""
        self.erase()
        self.members = [kind(self, i, self.home) for i in range(SIZE)]

    def start(self) -> float:
        """Start the members, and return the milliseconds until one reports that it leads."""
        began = time.monotonic()
        for member in self.members:
            member.spawn()
        wait_for(self.leader, f"a leader of {self.name}")
        return (time.monotonic() - began) * 1e3

    def renew(self) -> float:
        """Start a cluster without data."""
        self.create()
        return self.start()

    def leader(self) -> Optional[Member]:
        """Return the leader, if there is one."""
        return next((m for m in self.members if m.leads()), None)

    def settled(self) -> Tuple[Member, List[Member]]:
        """Wait until all members acknowledge puts, and return the leader and the followers."""
        wait_for(lambda: all(m.writes() for m in self.members), f"puts to {self.name}")
        leader = self.leader()
        if not leader:
            raise Failed(f"{self.name} has lost its leader")
        return leader, [m for m in self.members if m is not leader]

    def leadership(self) -> Leadership:
        """Return what tells how often the leader has changed."""
        return Leadership(max(int(member.status()["raftTerm"]) for member in self.members),
                          {member.process.pid: member.metrics() for member in self.members})

    def erase(self) -> None:
        """Kill all members, and remove their data."""
        for member in self.members:
            member.erase()
