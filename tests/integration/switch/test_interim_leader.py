"""Each etcd release as the follower of a moat member."""

import contextlib
from pathlib import Path

from harness import WAIT_S, same, test, wait_for
from switching import MAINTENANCE, VERSIONS, Switching


def follows_after_transfer(cluster):
    """Return whether etcd has served a write and a read before the leadership returned to it."""
    same(cluster.etcd_leader(), 0)
    etcd, target = cluster.client(0), cluster.members[1].id
    try:
        etcd.call(MAINTENANCE + "MoveLeader", target=target)
        etcd.put(b"through etcd", b"1")
        written = cluster.client(2).put(b"through moat", b"2").header.revision
        same(etcd.range(b"through moat").kvs[0].mod_revision, written)
        return etcd.status().leader == target
    except etcd.grpc.RpcError:
        return False


def leaves_uncommitted_write(cluster):
    """Stop all members. Return the key of a write that only etcd has logged, if there is one."""
    cluster.start_member(*(i for i in range(3) if i not in cluster.running()))
    same(cluster.etcd_leader(), 0)
    etcd, key = cluster.client(0), b"uncommitted %d" % cluster.members[0].runs
    cluster.kill(1, 2)
    with contextlib.suppress(etcd.grpc.RpcError):
        etcd.put(key, b"3", timeout=0.5)
    cluster.kill(0)
    segments = Path(cluster.members[0].data).glob("member/wal/*.wal")
    return key if any(key in path.read_bytes() for path in segments) else None


def follows(version, scratch):
    cluster = Switching(scratch, version).start()
    cluster.swap(1)
    cluster.swap(2)
    wait_for(lambda: follows_after_transfer(cluster), WAIT_S, "etcd to serve as a follower")
    lost = wait_for(lambda: leaves_uncommitted_write(cluster), WAIT_S, "an uncommitted write")
    cluster.start_member(1, 2)
    for number in range(8):  # more than the leader sends without an acknowledgment
        cluster.eventually(1, lambda client, n=number: client.put(b"large %d" % n, b"x" * 1000000))
    cluster.start_member(0)
    same(cluster.etcd_leader(), 0)
    cluster.same_data()
    same(cluster.eventually(0, lambda client: client.range(lost)).kvs, [])


for VERSION in VERSIONS:
    test(f"etcd {VERSION} serves under an interim leader, which also replaces etcd's uncommitted entries",
         tier="ci" if VERSION == "3.7" else "soak")(lambda scratch, v=VERSION: follows(v, scratch))
