"""The WAL is limited in bytes, also in a cluster, and followers still catch up."""

import contextlib
import os
from pathlib import Path

from catchup import Grown
from cluster import LEAD_S_MAX, Cluster
from harness import by_tier, check, test, wait_for

MB = 1000000


def disk_bytes(member):
    total = 0
    for path in Path(member.data).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.lstat().st_blocks * 512
    return total


def peak_memory_bytes(member):
    status = Path(f"/proc/{member.process.pid}/status").read_text("ascii")
    return int(status.split("VmHWM:")[1].split()[0]) * 1024


def rewrite(client, count):
    """Put one 500 kB value that often, and compact its earlier versions."""
    value = os.urandom(MB // 2)
    revision = max(client.put(b"large", value).header.revision for _ in range(count))
    client.compact(revision)


@test("under rewrites of a 500 kB value, a member of three stays below 200 MB on disk, and its repair "
      "below 100 MB of memory", tier="ci")
def rewrites(scratch):
    cluster = Cluster(scratch, 3).start()
    leader, member = cluster.leader(), cluster.follower()
    disk = 0
    for _ in range(by_tier(50, soak=400)):
        rewrite(cluster.client(leader), 10)
        disk = max(disk, *map(disk_bytes, cluster.members))
    member.stop()
    os.remove(member.data + "/moat/db")
    cluster.start_member(member)
    memory = peak_memory_bytes(member)
    print(f"largest data directory: {disk // MB} MB; memory of the repair: {memory // MB} MB")
    check(disk < 200 * MB and memory < 100 * MB, "disk:", disk, "memory:", memory)
    member.logs("storage.repairing  source=peer")
    cluster.same_data()


@test("a follower that misses 20 s of the Kubernetes load catches up without a snapshot", tier="ci")
def kubernetes_load(scratch):
    cluster = Cluster(scratch, 3).start()
    leader, member = cluster.leader(), cluster.follower()
    client = cluster.client(leader)
    while Path(leader.data, f"moat/wal/{1:016x}.seg").exists():  # until the byte limit applies
        rewrite(client, 10)
    cluster.caught_up(member)
    member.stop()
    snapshots = member.log().count("peer.state_asked")
    value = os.urandom(3000)
    for n in range(20 * 185):  # bench/apiserver writes 185 times per second
        client.put(b"/registry/pods/%d" % (n % 500), value)
    cluster.start_member(member)
    check(member.log().count("peer.state_asked") == snapshots, member.log())


@test("the leader keeps any amount of WAL for a member that installs a snapshot, until it has caught up",
      tier="ci")
def writes_during_a_snapshot(scratch):
    cluster = Grown(scratch)
    leader, hold = cluster.first, scratch.sub("hold")
    os.mkdir(hold)
    member = cluster.join(cluster.make(), HOLD=hold)
    member.logs("peer.state_received")
    for _ in range(16):
        rewrite(cluster.client(leader), 10)
    oldest = min(Path(leader.data, "moat/wal").glob("*.seg"))
    os.rmdir(hold)
    cluster.catches_up(member)
    member.logs_exactly(1, "peer.state_asked")

    def is_trimmed():
        cluster.client(leader).put(b"small")
        return not oldest.exists()

    wait_for(is_trimmed, LEAD_S_MAX, "the leader to trim its WAL")
