"""A real kube-apiserver on three members with mutual TLS."""
import contextlib
import http.client
import json
import os
import queue
import re
import secrets
import ssl
import subprocess
from pathlib import Path
from typing import Any, List, NamedTuple

from .cluster import Cluster, Member
from .load import ROOT, STALL_S, Failed
from .server import Server

PROGRAM = os.path.abspath(Path(os.environ.get("MOAT_CLIENTS", ROOT / "build/clients"), "kube-apiserver"))
PROTOBUF = "application/vnd.kubernetes.protobuf"


def make_certificates(home: str) -> None:
    """Create a CA, and one certificate for all servers and clients."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    for command in (f"{new} -keyout ca-key.pem -out ca.pem -subj /CN=ca -addext keyUsage=keyCertSign",
                    f"{new} -keyout key.pem -out cert.pem -subj /CN=bench -CA ca.pem -CAkey ca-key.pem "
                    "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"):
        subprocess.run(command.split(), cwd=home, check=True, capture_output=True)


def metric(text: str, pattern: str) -> float:
    """Return the sum of the samples whose name and labels match."""
    values = re.findall(rf"^{pattern} (\S+)$", text, re.M)
    if not values:
        raise Failed(f"there is no metric {pattern}")
    return sum(map(float, values))


class TlsMember(Member):
    """A member with the default quota. Its plain port serves only the measurement."""

    def __init__(self, cluster: Cluster, number: int) -> None:
        super().__init__(cluster, number, cluster.home)
        self.peer_url = f"https://127.0.0.1:{self.peer_port}"
        self.url = f"https://127.0.0.1:{self.tls_port}"

    def arguments(self) -> List[str]:
        plain = [f"{word},{self.url}" if "-client-urls=" in word else word
                 for word in super().arguments() if not word.startswith("--quota")]
        tls = (f"cert-file={self.home}/cert.pem", f"key-file={self.home}/key.pem",
               f"trusted-ca-file={self.home}/ca.pem", "client-cert-auth")
        return [*plain, *(f"--{side}{flag}" for side in ("", "peer-") for flag in tls)]


class Request(NamedTuple):
    """A request to the API server. The sender's name appears in managedFields."""

    method: str
    path: str
    body: Any = None
    sender: str = "kubelet"


class ApiServer(Server):
    """The process, and a pool of connections to it."""

    def __init__(self, members: List[TlsMember], compaction_s: float) -> None:
        home = members[0].home
        super().__init__("kube-apiserver", [
            PROGRAM, f"--etcd-servers={','.join(m.url for m in members)}", f"--etcd-cafile={home}/ca.pem",
            f"--etcd-certfile={home}/cert.pem", f"--etcd-keyfile={home}/key.pem",
            f"--etcd-compaction-interval={compaction_s}s", f"--token-auth-file={home}/tokens.csv",
            f"--tls-cert-file={home}/cert.pem", f"--tls-private-key-file={home}/key.pem",
            "--bind-address=127.0.0.1", "--advertise-address=10.0.0.100",
            "--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=bench",
            f"--service-account-key-file={home}/cert.pem",
            f"--service-account-signing-key-file={home}/key.pem"], home)
        self.token = secrets.token_hex()
        Path(home, "tokens.csv").write_text(f"{self.token},admin,1,system:masters\n", "ascii")
        self.tls = ssl.create_default_context(cafile=f"{home}/ca.pem")
        self.idle: "queue.SimpleQueue[http.client.HTTPSConnection]" = queue.SimpleQueue()

    def arguments(self) -> List[str]:
        return [*self.command, f"--secure-port={self.port}"]

    def healthy(self) -> bool:
        with contextlib.suppress(Failed):
            return all(self.send(Request("GET", path))
                       for path in ("/readyz", "/api/v1/namespaces/kube-node-lease"))
        return False

    def send(self, request: Request) -> bytes:
        """Return the response to a request that must succeed."""
        try:
            client = self.idle.get_nowait()
        except queue.Empty:
            client = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=STALL_S)
        method, path, body, sender = request
        try:
            client.request(method, path, body and json.dumps(body), {
                "Authorization": f"Bearer {self.token}", "User-Agent": sender, "Accept": PROTOBUF,
                "Content-Type": f"application/{'strategic-merge-patch+' * (method == 'PATCH')}json"})
            response = client.getresponse()
            data = response.read()
        except (OSError, http.client.HTTPException) as why:
            raise Failed(f"{method} {path}: {why}") from None
        self.idle.put(client)
        if response.status >= 300:
            raise Failed(f"{method} {path}: status {response.status}: {data[:300]!r}")
        return data
