"""The helper by which Samba's CTDB holds its cluster's lock in the v2 API.

It is run as ctdbd runs it, and answers as CTDB's doc/cluster_mutex_helper.txt says: 0 holds the lock,
1 found it taken, 3 met an error. It asks testparm and ctdb for the cluster's name and the node's
number; two scripts answer for those.
"""

import json
import os
import sys

from harness import plain_environment, run, same, test, wait_for
from live import Live
from setting import PACKAGES, program, python_etcd

HELPER = program("usr/libexec/ctdb/ctdb_etcd_lock")
python_etcd()
WAIT_S_MAX = 30


def helper(scratch, server, node, ttl):
    base = scratch.sub(f"node{node}")
    os.makedirs(base, exist_ok=True)
    for name, text in (
        ("etcd", f"host = 127.0.0.1\nport = {server.port}\nlock_ttl = {ttl}\nlock_refresh = 1\n"),
        ("testparm", "#!/bin/sh\necho FILES\n"),
        ("ctdb", f"#!/bin/sh\necho {node}\n"),
    ):
        with open(os.path.join(base, name), "w", encoding="ascii") as file:
            file.write(text)
            os.fchmod(file.fileno(), 0o755)
    own = {"CTDB_BASE": base, "PATH": f"{base}:{os.environ['PATH']}", "PYTHONPATH": PACKAGES}
    return Live([sys.executable, "-Wignore", HELPER], env={**plain_environment(), **own})


def claims(server):
    """The nodes that ask for the lock, its holder first, each with the index of its last word."""
    _, out, _ = run(["curl", "-s", server.url + "/v2/keys/_locks/_ctdb/FILES?sorted=true"])
    nodes = json.loads(out)["node"].get("nodes", [])
    return [(int(node["value"].split("_")[1]), node["modifiedIndex"]) for node in nodes]


@test("one node holds the lock and renews it, another finds it taken, and it is given back")
def contention(scratch):
    server = scratch.v2_server()
    with helper(scratch, server, 0, ttl=1000) as holder:
        same(holder.until("0"), "")
        ((_, taken),) = claims(server)
        with helper(scratch, server, 1, ttl=1000) as other:
            same((other.ended(), other.output), (0, "1"))
        wait_for(lambda: claims(server)[0][1] > taken, WAIT_S_MAX, "a renewal")
        same([node for node, _ in claims(server)], [0, 1])
        same((holder.interrupt(), set(holder.output)), (0, {"0"}))
    same([node for node, _ in claims(server)], [1])


@test("the lock of a node that died runs out, and another takes it")
def takeover(scratch):
    server = scratch.v2_server()
    with helper(scratch, server, 0, ttl=3) as holder:
        same(holder.until("0"), "")
    wait_for(lambda: not claims(server), WAIT_S_MAX, "the lock to run out")
    with helper(scratch, server, 1, ttl=1000) as other:
        same(other.until("0"), "")
        same([node for node, _ in claims(server)], [1])
