"""pip's grpcio, which rejects a member's own certificates, connects to a member that has moved."""

import os
import subprocess
import sys

from harness import LeftOut, has, test
from invited import Local
from setting import CLIENTS, PROGRAM_S_MAX

PUT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "grpcio_put.py")


@test("grpcio connects to the new address of a member with the CA, and of one without it")
def moved(scratch):
    pip = os.path.join(CLIENTS, "pip")
    if scratch.kind != "moat":
        raise LeftOut("etcd issues no certificates")
    if not os.path.exists(pip):
        raise LeftOut(f"{pip} is missing; run: MOAT_TIER=soak tools/clients")
    cluster = Local(scratch)
    cluster.lab.sh("for i in 1 2 3 4 5; do ip address add 10.7.0.$i/32 dev lo; done")
    cluster.init(3, "--address 10.7.0.1")
    for i, token in enumerate(cluster.tokens, 2):
        cluster.start(f"moat join --dir m{i} --name m{i} --address 10.7.0.{i} {token} "
                      f"--client-port {i}2379 --peer-port {i}2380")
    for member in cluster.programs:
        member.logs("The server runs until")
    files = [f"/home/ann/.config/moat/{name}.pem" for name in ("servers", "cert", "key")]
    for index, command, host in ((1, "join --dir m2", "10.7.0.4"), (0, "init", "10.7.0.5")):
        cluster.stop(cluster.programs[index])
        log = cluster.start(f"moat {command} --address {host}").logs("The server runs until").log()
        url = log.partition("has moved to ")[2].partition(",")[0]
        has(url, host)
        subprocess.run([sys.executable, PUT, url, *files, "a", host], check=True, timeout=PROGRAM_S_MAX,
                       env={"PYTHONPATH": pip})
        has(cluster.sh("moat ctl get a"), host)
