"""The parts of bench/all: their commands, and the programs that they need."""
import os
from pathlib import Path
from typing import Any, Dict, NamedTuple, Tuple

from .load import PEERS, ROOT

CLIENTS = Path(os.environ.get("MOAT_CLIENTS", ROOT / "build/clients"))
RELEASE = ROOT / "build/release/amd64/moat"


class Need(NamedTuple):
    """A file that a part needs, and the command that provides it."""

    path: Path
    command: str


class Part(NamedTuple):
    """One script. Only a part with a table can have unfavourable results."""

    command: str
    needs: Tuple[Need, ...] = ()
    target: str = ""  # for ninja
    table: bool = True  # the script accepts --json


ETCD_34, ETCD_37, SSHD, CFSSL, HAPROXY, MINIO = (Need(PEERS / path, "tools/peers") for path in (
    "etcd-3.4/etcd", "etcd-3.7/etcd", "openssh/usr/sbin/sshd", "cfssl/cfssl", "haproxy/usr/sbin/haproxy",
    "s3/bin/minio"))
API_SERVER = Need(CLIENTS / "kube-apiserver", "tools/clients")
CHROMIUM = Need(CLIENTS / "debian", "tools/clients")
KUBELET = Need(ROOT / "build/kubernetes/recipe", "make test-kubernetes")
PERF = Need(Path("/usr/bin/perf"), "apt-get install linux-perf")

# Some rounds are shorter or smaller than the scripts' defaults, to limit the length of the whole run.
# "degraded-ssh" has one round, because it has no other program and no target to be compared with.
# "large" omits etcd 3.4, which is slower than etcd 3.7 at loading and starting.
PARTS: Dict[str, Part] = {
    "run": Part("bench/run --seconds 0.5 --revisions 200000 --lease-keys 250000 --skip 'reading each'",
                (ETCD_34, ETCD_37)),
    "cluster": Part("bench/cluster --seconds 1 --kills 10 --keys 62500 --skip 'memory,another disk'",
                    (ETCD_34, ETCD_37)),
    "calm": Part("build/tests/sim/moat-cluster --calm", target="tests/sim/moat-cluster", table=False),
    "large": Part("bench/large --no-34 --seconds 1 --gigabytes 4 --one 1 --three 0.25 --slow 0.25 --memory 256",
                  (ETCD_37,)),
    "costs": Part("bench/costs", (ETCD_37,)),
    "degraded": Part("bench/degraded", (ETCD_37, API_SERVER)),
    "degraded-ssh": Part("bench/degraded --ssh --rounds 1 --skip disk,sync", (SSHD,)),
    "switch": Part("bench/switch --seconds 2", (ETCD_34, ETCD_37)),
    "kubernetes": Part("bench/kubernetes", (ETCD_37, KUBELET), "src/cmd/moat-static"),
    "apiserver": Part("bench/apiserver --seconds 20 --pods 5000", (ETCD_37, API_SERVER)),
    "v2": Part("bench/v2", (ETCD_34,)),
    "proxies": Part("bench/proxies", (ETCD_34, ETCD_37, HAPROXY)),
    "grpc-proxy": Part("bench/grpc-proxy --seconds 0.5", (ETCD_37,)),
    "certificates": Part("bench/certificates", (CFSSL,)),
    "sides": Part("bench/sides", (PERF,), table=False),
    "ssh": Part("bench/ssh", (SSHD,), "sshload"),
    "fleet": Part("bench/fleet", (SSHD,)),
    "tenants": Part("bench/tenants --largest", (SSHD,), "sshload"),
    "members-over-ssh": Part("bench/members-over-ssh", (SSHD,), table=False),
    "outbound": Part("bench/outbound --seconds 0.5", (SSHD,)),
    "setup": Part("bench/setup --rounds 4", (SSHD, ETCD_34)),
    "rotation": Part("bench/rotation"),
    "web": Part("bench/web --rounds 5", (CHROMIUM,), table=False),
    "access": Part("bench/access"),
    "put-cost": Part("bench/put-cost --rounds 12 --seconds 1", table=False),
    "limits": Part("bench/limits --seconds 2", (ETCD_37,)),
    "backup": Part("bench/backup --kills 10 --rounds 8 --seconds 2", (MINIO,), table=False),
    "static": Part("bench/static --rounds 12", (Need(RELEASE, "make dist"),), table=False),
}


def finished(record: Any) -> bool:
    """Return whether a part's record has all its figures. A table may still have failed cells."""
    if not record:
        return False
    return bool(record["table"].get("complete")) if "table" in record else not record["status"]
