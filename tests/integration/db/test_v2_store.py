"""The v2 store goes wherever the state goes: over a crash, into a snapshot, to a new member, out of a lost cluster."""

import json
import urllib.request

from catchup import Grown
from cluster import Cluster
from etcd import Ctl, Etcd
from harness import MOAT, free_port, has, peer, run, same, test
from snapshots import recover, restore


def ask(server, path, method="GET", form=None):
    request = urllib.request.Request(f"{server.url}/v2/keys{path}", form and form.encode(), method=method)
    with urllib.request.urlopen(request, timeout=20) as reply:
        return json.load(reply, object_hook=lambda fields: {k: v for k, v in fields.items() if k != "ttl"})


def fill(server):
    ask(server, "/dir/_hidden", "PUT", "value=1")
    ask(server, "/dir/timed", "PUT", "value=2&ttl=3600")
    ask(server, "/queue", "POST", "value=3")
    ask(server, "/" + "long/" * 150, "PUT", "value=4")
    ask(server, "/gone", "PUT", "value=5")
    ask(server, "/gone", "DELETE")
    return contents(server)


def contents(server):
    """Nodes and history."""
    return [ask(server, path) for path in ("/?recursive=true", "/dir/_hidden", "/gone?wait=true&waitIndex=1")]


def goes_on(server):
    """With the next index, and nodes expire."""
    same(ask(server, "/brief", "PUT", "ttl=1")["node"]["modifiedIndex"], 10)
    same(ask(server, "/brief?wait=true&waitIndex=11")["action"], "expire")


@test("nodes, indexes and history outlive a kill and a stop")
def restarts(scratch):
    server = scratch.server()
    server.start()
    wanted = fill(server)
    for end in (server.kill, server.stop):
        end()
        server.start()
        same(contents(server), wanted)
    goes_on(server)


@test("a snapshot has the v2 store, and etcd's tools still read it")
def snapshots(scratch):
    server = scratch.server()
    server.start()
    wanted = fill(server)
    Ctl(server.url)("put", "key", "of v3")
    snapshot = scratch.sub("snapshot.db")
    Ctl(server.url)("snapshot", "save", snapshot)
    copy = scratch.server(data="copy", log="copy.log")
    status, _, err = run([MOAT, "etcdutl", "snapshot", "restore", snapshot, "--data-dir", copy.data])
    same(status, 0, err.decode())
    copy.start()
    same(contents(copy), wanted)
    goes_on(copy)

    words = ["snapshot", "status", snapshot, "-w", "json"]
    same(json.loads(run([MOAT, "etcdutl", *words])[1]), json.loads(run([peer("etcd-3.7/etcdutl"), *words])[1]))
    for version in ("3.4", "3.7"):
        etcd = Etcd(scratch, version, "etcd-" + version, f"http://127.0.0.1:{free_port()}")
        restore(version, snapshot, etcd)
        etcd.start()
        has(Ctl(etcd.url, version)("get", "key"), "of v3")
        etcd.kill()


@test("a learner gets the v2 store with the leader's state")
def learner(scratch):
    cluster = Grown(scratch)
    wanted = fill(cluster.first)
    for n in range(40):
        cluster.client(cluster.first).put(b"later", b"%d" % n)
    cluster.shorten_log()
    member = cluster.make()
    cluster.join(member)
    cluster.catches_up(member)
    member.logs("server.state_installed")
    same(contents(member), wanted)
    goes_on(cluster.first)
    same(ask(member, "/brief?wait=true&waitIndex=11")["action"], "expire")


@test("moat recover keeps the v2 store")
def recovered(scratch):
    cluster = Cluster(scratch).start()
    left = cluster.follower()
    wanted = fill(left)
    cluster.kill()
    recover("take", "--data-dir", left.data, input=b"yes\n")
    cluster.start_member(left)
    same(contents(left), wanted)
    goes_on(left)
