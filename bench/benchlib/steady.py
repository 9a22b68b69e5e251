"""The row about three members with mutual TLS at the low write rate of a typical cluster."""
import contextlib
import functools
import subprocess
import time
from pathlib import Path
from typing import List

from .beside import UNTIL_STOPPED
from .cluster import Cluster, Member
from .load import KVLOAD, Failed, Figures, Load
from .session import Session

ROW = "three members with mutual TLS at 189 writes/s"
KEYS = "-P /steady/ -k 1000"
# The members' rates differ, so that their requests do not keep arriving at the same moments.
WRITES, GETS = (61, 63, 65), (15, 17, 18)
LEAD_S = 0.5  # for the handshakes
LENGTH = 3  # times --seconds, because few requests arrive in a second


def make_certificates(home: str) -> None:
    """Create a CA, and one certificate for all members and clients."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    Path(home, "leaf.cnf").write_text(
        "basicConstraints=CA:FALSE\nsubjectAltName=IP:127.0.0.1,DNS:localhost\n"
        "extendedKeyUsage=serverAuth,clientAuth\n", "ascii")
    for command in (f"{new} -keyout ca.key -out ca.pem -subj /CN=ca",
                    f"{new.replace(' -x509', '')} -keyout mutual.key -out mutual.csr -subj /CN=localhost",
                    "openssl x509 -req -in mutual.csr -CA ca.pem -CAkey ca.key -set_serial 1 "
                    "-extfile leaf.cnf -out mutual.pem"):
        subprocess.run(command.split(), cwd=home, check=True, capture_output=True)


class MutualMember(Member):
    """A member that requires certificates from peers and loads. Its plain port only serves the script."""

    def __init__(self, cluster: Cluster, number: int, home: str) -> None:
        super().__init__(cluster, number, home)
        self.peer_url = f"https://127.0.0.1:{self.peer_port}"

    def client_urls(self) -> str:
        return f"{super().client_urls()},https://127.0.0.1:{self.tls_port}"

    def arguments(self) -> List[str]:
        flags = (f"cert-file={self.home}/mutual.pem", f"key-file={self.home}/mutual.key",
                 f"trusted-ca-file={self.home}/ca.pem", "client-cert-auth=true")
        return [*super().arguments(), *(f"--{side}{flag}" for side in ("", "peer-") for flag in flags)]

    def begin(self, options: str, program: str = KVLOAD) -> Load:
        return super().begin(f"{options} -T -C {self.home}/mutual.pem -K {self.home}/mutual.key", program)


def start(cluster: Cluster) -> None:
    """Start a cluster that has the keys."""
    cluster.create(MutualMember)
    cluster.start()
    cluster.settled()[0].load(f"put {KEYS} -q -n 1000 -v 512 -V 4096 -m 10")


def one_round(seconds: float, cluster: Cluster, r: int) -> Figures:
    """Return the CPU time of all members, and the write latency at the slower follower."""
    leader, followers = cluster.settled()
    members = [leader, *followers]
    with contextlib.ExitStack() as loads:
        watcher = loads.enter_context(followers[0].begin(f"idlewatch {KEYS} -a -w 1 -I {seconds + LEAD_S}"))
        writers = [loads.enter_context(member.begin(
            f"txn {KEYS} -v 512 -V 4096 -m 100 -r {rate} -s {r * 100 + rate} {UNTIL_STOPPED}"))
            for member, rate in zip(members, WRITES)]
        readers = [loads.enter_context(member.begin(f"range {KEYS} -B 512 -m 100 -r {rate} {UNTIL_STOPPED}"))
                   for member, rate in zip(members, GETS)]
        time.sleep(LEAD_S)
        began, before_ms = time.monotonic(), sum(member.cpu_ms() for member in members)
        time.sleep(seconds)
        cpu_ms = (sum(member.cpu_ms() for member in members) - before_ms) / (time.monotonic() - began)
        at_followers = [load.stop() for load in (*writers, *readers)][1:len(writers)]
        if not watcher.wait().get("events"):
            raise Failed("the watcher received no event")
    return {"busy_ms": cpu_ms, "follower_p50_ms": max(line["p50"] for line in at_followers) / 1e3,
            "follower_p99_ms": max(line["p99"] for line in at_followers) / 1e3}


def measure(session: Session) -> None:
    """Measure the row."""
    if session.wanted(ROW):
        make_certificates(session.home)
    clusters = session.clusters()
    session.prepare([ROW], clusters, start)
    session.measure(ROW, clusters, functools.partial(one_round, session.args.seconds * LENGTH))
    for cluster in clusters:
        cluster.erase()
