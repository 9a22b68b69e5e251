"""pip's grpcio connects to a cluster that `moat init --restore` has rebuilt."""

import os
import sys

from harness import LeftOut, run, same, test
from restored import Lost
from setting import CLIENTS

PUT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "grpcio_put.py")


@test("grpcio connects with its old files, to the new address and to the shared name")
def old_files(scratch):
    if scratch.kind != "moat":
        raise LeftOut("etcd issues no certificates")
    if not os.path.exists(f"{CLIENTS}/pip"):
        raise LeftOut(f"{CLIENTS}/pip is missing; run: tools/clients")
    cluster = Lost(scratch).found(options="--recovery-key recovery.key --san etcd.test")
    cluster.lose()
    cluster.sh("cp -a app unchanged")
    cluster.lab.sh("ip address add 10.77.0.2/32 dev lo && echo 10.77.0.2 etcd.test >>/etc/hosts")
    cluster.restore("--address 10.77.0.2")
    files = [f"/home/ann/unchanged/{name}.pem" for name in ("servers", "cert", "key")]
    for host in ("10.77.0.2", "etcd.test"):
        status, _, said = run([sys.executable, PUT, f"https://{host}:2379", *files, "/app/key", host],
                              env={"PYTHONPATH": f"{CLIENTS}/pip"})
        same(status, 0, said.decode())
        same(cluster.sh("moat ctl get /app/key --print-value-only"), host + "\n")
