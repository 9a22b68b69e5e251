"""Times `moat init --ssh`, and its clients after a power cut of one member.

The hosts are those of tests/integration/lib/hosts.py, with OpenSSH and a stand-in for systemd. The
failover's figure is that of the slowest of four clients: a new `moat ctl put`, a new etcdctl through
`--listen`, and a running watch of each program, which must receive a write. They all start at the
member that is switched off, except for the new etcdctl. That member is the leader in every other round.
"""
import importlib
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, List, Tuple

MEMBERS = ("one", "two", "three")
ETCDCTL = "env $(moat ctl env | sed s/^export//) /run/lab/peers/etcd-3.4/etcdctl"


def fixture(name: str) -> Any:
    """Import a module of the integration tests."""
    return importlib.import_module(name)


def fail_over(site: Any, leader: str) -> float:
    """Switch off the client's first endpoint, and return the seconds until every client works again."""
    lab = site.lab
    token = fixture("invited").tokens_of(site.start("one", "moat invite --user app --root"), 1)[0]
    lab.sh(f"moat join {token}")
    lab.sh("sed -i '/10.0.0.1:/d; /^endpoints:/a\\  - https://10.0.0.1:2379' .config/moat/client.yaml")
    # Without systemctl in PATH, the forwarder stays in the foreground.
    lab.start("env PATH=/run/host moat join --ssh --listen 12379").logs("The ports are open")
    lab.sh(f"moat ctl move-leader $(moat ctl member list | grep ' {leader},' | cut -d, -f1)")
    lab.sh("moat ctl put key before")
    watches = [lab.start(f"{ctl} watch --rev 1 key") for ctl in ("moat ctl", ETCDCTL)]
    for watch in watches:
        watch.logs("before")
    began = time.monotonic()
    site.switch_off("one")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lab.sh, [f"until {ctl} put key after; do :; done" for ctl in ("moat ctl", ETCDCTL)]))
    for watch in watches:
        watch.logs("after")
    return time.monotonic() - began


def measure_over_ssh(moat: str, rounds: int) -> List[Tuple[float, float]]:
    """Return the seconds of the setup and of the failover in each round."""
    os.chdir(Path(__file__).resolve().parents[2])  # the fixtures look for build/ here
    sys.path.append(os.path.abspath("tests/integration/lib"))
    harness = fixture("harness")
    results = []
    try:
        for number in range(rounds):
            with harness.Scratch() as scratch:
                site = fixture("hosts").Site(scratch, *MEMBERS, program=moat, separate=True)
                site.only_port_22()
                began = time.monotonic()
                fixture("invited").form(site, *MEMBERS, options="--ssh")
                site.sh("one", "moat ctl endpoint health --cluster && ! moat ctl member list | grep true$")
                results.append((time.monotonic() - began, fail_over(site, MEMBERS[number % 2])))
    except harness.LeftOut as why:
        print(f"not measured over SSH: {why}", file=sys.stderr)
    return results
