"""Starts etcd on a restored backup, and reads everything that a server stores."""

from etcd import ENVIRONMENT, Etcd
from harness import Client, free_port, peer, run, same

LEASE = "/etcdserverpb.Lease/Lease"


def contents(client, revision=0):
    reply = client.range(b"\0", range_end=b"\0", revision=revision)
    return [(k.key, k.value, k.create_revision, k.mod_revision, k.version, k.lease) for k in reply.kvs]


def revision_of(client):
    return client.range(b"x").header.revision


def etcd_on(scratch, version, snapshot):
    etcd = Etcd(scratch, version, f"restored-{len(scratch.servers)}", f"http://127.0.0.1:{free_port()}")
    etcd.flags = ["--heartbeat-interval", "10", "--election-timeout", "100"]
    tool = peer("etcd-3.4/etcdctl" if version == "3.4" else "etcd-3.7/etcdutl")
    words = ["--data-dir", etcd.data, "--initial-cluster", f"default={etcd.peer_url}"]
    words += ["--initial-advertise-peer-urls", etcd.peer_url]
    status, _, said = run([tool, "snapshot", "restore", snapshot, *words], env=ENVIRONMENT)
    same(status, 0, said.decode())
    etcd.start()
    return etcd, Client(etcd.url.removeprefix("http://"))
