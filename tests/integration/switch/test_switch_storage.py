"""etcd starts on the WAL, the checkpoints and the snapshots that a swapped member has written."""

import contextlib
import os
import re
import shutil
from http.client import HTTPConnection
from pathlib import Path

import pb
from harness import WAIT_S, by_tier, check, free_port, has, same, test, wait_for
from switching import AUTH, CLUSTER, MAINTENANCE, VERSIONS, Switching

LEASE = "/etcdserverpb.Lease/"
PUT = "/etcdserverpb.KV/Put"
MEGABYTE = b"v" * 10**6
CATCH_UP_ENTRIES = 5000  # etcd keeps these for lagging followers
NOSPACE = 1
LESS_THAN_A_SEGMENT = 2 << 20  # bytes; see WAL_FIRST_BYTES in src/db/wal/wal.h


def for_each_version(title, quick=()):
    """Register a test for each version. Those that are not in `quick` run only in soak."""

    def register(function):
        for version in VERSIONS:
            tier = "soak" if version not in quick else "test" if version == "3.4" else "ci"
            test(title.format(version), tier=tier)(lambda scratch, v=version: function(scratch, v))

    return register


def files(member, pattern):
    return sorted(Path(member.data, "member").glob(pattern))


def put(cluster, i, count, value=b"v"):
    """Put `count` values, small ones in parallel."""
    at_once = 100 if len(value) < 1000 else 1
    request = pb.METHODS[PUT][0].encode(key=b"key", value=value)

    def some(client):
        method, metadata = client.method(PUT), client.metadata()
        for reply in [method.future(request, timeout=20, metadata=metadata) for _ in range(at_once)]:
            reply.result()

    for _ in range(0, count, at_once):
        cluster.eventually(i, some)


def call(cluster, i, path, **fields):
    return cluster.eventually(i, lambda client: client.call(path, **fields), done="exists|not found")


@for_each_version("etcd {} starts on a WAL that moat extended across segments until SIGKILL")
def segments(scratch, version):
    cluster = Switching(scratch, version, size=1).start()
    cluster.swap(0, hold=True)
    put(cluster, 0, 66, MEGABYTE)
    before = call(cluster, 0, MAINTENANCE + "HashKV")
    same(len(files(cluster.members[0], "wal/*.wal")), 2)
    cluster.kill(0)
    cluster.swap_back(0)
    after = call(cluster, 0, MAINTENANCE + "HashKV")
    same((after.header.revision, after.hash), (before.header.revision, before.hash))


@for_each_version("etcd {} repairs a torn write of moat, and moat starts after the repair")
def torn(scratch, version):
    cluster = Switching(scratch, version, size=1).start()
    cluster.swap(0, hold=True)
    cluster.client(0).put(b"key", b"kept")
    cluster.client(0).put(b"key", b"torn" * 1000)
    cluster.kill(0)
    with open(files(cluster.members[0], "wal/*.wal")[-1], "r+b") as file:
        file.seek((file.read(1 << 20).index(b"torn") // 512 + 1) * 512)
        file.write(bytes(512))
    cluster.swap_back(0)
    same(cluster.client(0).value(b"key"), b"kept")
    same(len(files(cluster.members[0], "wal/*.broken")), 1)
    cluster.client(0).put(b"other", b"new")
    cluster.swap(0, hold=True)
    same([cluster.client(0).value(key) for key in (b"key", b"other")], [b"kept", b"new"])


def swap_with_checkpoints(cluster, i):
    """For this run of moat, a checkpoint is due every 100 entries."""
    cluster.members[i].flags.append("--snapshot-count=1")
    cluster.swap(i, hold=True)
    cluster.members[i].flags.pop()


def checkpoint(cluster, i, through):
    """Write until the member has a checkpoint that contains all earlier writes."""
    member = cluster.members[i]
    index = call(cluster, through, MAINTENANCE + "Status").raft_index
    for _ in range(100):
        call(cluster, through, "/etcdserverpb.KV/DeleteRange", key=b"absent")

    def exists():
        call(cluster, through, "/etcdserverpb.KV/DeleteRange", key=b"absent")
        found = re.findall(r"switch\.checkpoint\b.*index\W+(\d+)", member.log())
        return member.must_live() or found and int(found[-1]) > index

    wait_for(exists, WAIT_S, "a checkpoint")


@for_each_version("etcd {} rejoins from a checkpoint, with users, leases, members and alarms", ["3.4", "3.7"])
def from_checkpoint(scratch, version):
    cluster = Switching(scratch, version, auth=True).start()
    i, _, leader = cluster.leader_last()
    member = cluster.members[i]
    swap_with_checkpoints(cluster, i)
    call(cluster, leader, AUTH + "UserAdd", name="alice", password="hers", options={})
    call(cluster, leader, LEASE + "LeaseGrant", id=7, ttl=3600)
    call(cluster, leader, PUT, key=b"leased", lease=7)
    learner = {"peer_urls": [f"http://127.0.0.1:{free_port()}"], "is_learner": True}
    call(cluster, leader, CLUSTER + "MemberAdd", **learner)
    removed = next(m.id for m in call(cluster, leader, CLUSTER + "MemberList").members if m.is_learner)
    call(cluster, leader, CLUSTER + "MemberRemove", id=removed)
    learner["peer_urls"] = [f"http://127.0.0.1:{free_port()}"]
    call(cluster, leader, CLUSTER + "MemberAdd", **learner)
    for _ in range(3):
        revision = call(cluster, leader, PUT, key=b"key", value=MEGABYTE).header.revision
    cluster.client(leader).compact(revision - 1)
    alarm = {"member": cluster.members[leader].id, "alarm": NOSPACE}
    call(cluster, leader, MAINTENANCE + "Alarm", action=1, **alarm)
    checkpoint(cluster, i, leader)

    cluster.kill(i)
    database = files(member, "snap/db")[0]
    checkpoints = [path.stat().st_ino for path in files(member, "snap/*.snap.db")]
    cluster.swap_back(i)
    check(database.stat().st_ino in checkpoints, "etcd did not use the checkpoint")
    same([a.alarm for a in call(cluster, i, MAINTENANCE + "Alarm").alarms], [NOSPACE])
    call(cluster, i, MAINTENANCE + "Alarm", action=2, **alarm)
    same(*(call(cluster, k, CLUSTER + "MemberList").members for k in (i, leader)))
    same(peer_status(cluster, i, removed), 410, "the answer to a removed member")
    check(call(cluster, i, AUTH + "Authenticate", name="alice", password="hers").token)
    client = cluster.client(i)
    _, error = client.refused(client.call, AUTH + "Authenticate", name="alice", password="")
    has(error, "authentication failed")
    cluster.same_data()
    call(cluster, i, LEASE + "LeaseRevoke", id=7)
    same(client.value(b"leased"), None)
    cluster.swap(i)
    cluster.same_data()


def peer_status(cluster, i, sender):
    """Ask the member for a Raft stream, as the member `sender` would."""
    member = cluster.members[i]
    cluster_id = call(cluster, i, MAINTENANCE + "Status").header.cluster_id
    headers = {"X-Etcd-Cluster-ID": f"{cluster_id % 2**64:x}", "X-Server-Version": cluster.version + ".0",
               "X-Min-Cluster-Version": "3.0.0"}
    with contextlib.closing(HTTPConnection("127.0.0.1", member.peer_port, timeout=WAIT_S)) as connection:
        connection.request("GET", f"/raft/stream/message/{sender % 2**64:x}", headers=headers)
        return connection.getresponse().status


@for_each_version("etcd {} and moat start after checkpoints have deleted older files", quick=["3.4"])
def deletion(scratch, version):
    cluster = Switching(scratch, version, size=1).start()
    member = cluster.members[0]
    first = files(member, "wal/*.wal")[0]
    swap_with_checkpoints(cluster, 0)
    cluster.client(0).put(b"key")
    for _ in range(66):
        cluster.client(0).delete(MEGABYTE)
    checkpoint(cluster, 0, 0)
    checkpoint(cluster, 0, 0)
    check(not first.exists(), "the first segment remains")
    wait_for(lambda: len(files(member, "snap/*.snap*")) == 2, WAIT_S, "the deletion of older checkpoints")
    before = call(cluster, 0, MAINTENANCE + "HashKV").hash
    for swap in (lambda i: cluster.swap(i, hold=True), cluster.swap_back):
        cluster.kill(0)
        swap(0)
        same(call(cluster, 0, MAINTENANCE + "HashKV").hash, before)


@for_each_version("etcd {} rejoins from checkpoints that were written during puts and compactions")
def under_load(scratch, version):
    cluster = Switching(scratch, version).start()
    i, _, leader = cluster.leader_last()
    member = cluster.members[i]

    def has_checkpoints():
        revision = call(cluster, leader, PUT, key=os.urandom(8), value=MEGABYTE[:100000]).header.revision
        put(cluster, leader, 200, b"v" * 900)
        cluster.client(leader).compact(revision)
        return member.must_live() or member.log().count("switch.checkpoint ") >= 2

    for _ in range(3):
        swap_with_checkpoints(cluster, i)
        wait_for(has_checkpoints, WAIT_S, "two checkpoints")
        cluster.kill(i)
        cluster.swap_back(i)
        cluster.same_data()


@test("a swapped member writes a checkpoint after 512 MiB of WAL", tier="soak")
def interval(scratch):
    cluster = Switching(scratch, size=1).start()
    cluster.swap(0, hold=True)
    for count in (530, 10):
        same(files(cluster.members[0], "snap/*.snap*"), [])
        for _ in range(count):
            cluster.client(0).delete(MEGABYTE)
    cluster.members[0].logs("switch.checkpoint")
    same(len(files(cluster.members[0], "snap/*.snap*")), 2)


@for_each_version("a lagging swapped member catches up by snapshot, from which etcd {} starts", quick=["3.7"])
def leader_snapshot(scratch, version):
    flags = ["--snapshot-catchup-entries=10"] if version >= "3.6" else []
    cluster = Switching(scratch, version, flags=["--snapshot-count=100", *flags]).start()
    i, _, leader = cluster.leader_last()
    cluster.swap(i)
    for _ in range(by_tier(1, soak=2)):
        earlier = files(cluster.members[i], "snap/*.snap.db")
        cluster.kill(i)
        put(cluster, leader, 400 if flags else CATCH_UP_ENTRIES + 400)
        if earlier:  # etcd keeps its log for 30 s after it has sent a snapshot
            for k in cluster.running():
                cluster.swap_back(k)
        # The leader must send another snapshot after the member has refused one.
        obstacle = Path(cluster.members[i].data, "member/snap/db.tmp.received")
        obstacle.mkdir()
        cluster.start_member(i, wait=False)
        cluster.members[i].logs("switch.snapshot_failed")
        obstacle.rmdir()
        cluster.caught_up(i)
        stored = files(cluster.members[i], "snap/*.snap.db")
        check(len(stored) == 1 and stored != earlier, "the stored snapshots:", stored)
        put(cluster, i, 100)
        cluster.same_data()
    cluster.kill(i)
    inode = stored[0].stat().st_ino
    cluster.swap_back(i)
    cluster.same_data()
    same(files(cluster.members[i], "snap/db")[0].stat().st_ino, inode, "etcd uses the stored snapshot")


def small_disk(scratch, member):
    """Put the member's data, but not its logs, on a file system of its own."""
    disk = scratch.tmpfs("disk", "size=500m")
    os.mkdir(disk + "/data", 0o700)
    os.symlink(disk + "/data", member.data)
    return disk


def fill(disk):
    """Use up the free space, and return the file that holds it."""
    path = Path(disk, "ballast")
    with open(path, "wb", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(MEGABYTE)
    return path


@test("a swapped member with a full disk stops acknowledging, loses nothing and recovers", tier="soak")
def full_disk(scratch):
    cluster = Switching(scratch)
    member = cluster.members[0]
    disk = small_disk(scratch, member)
    cluster.start().swap(0)
    ballast = fill(disk)
    put(cluster, 1, 70, MEGABYTE)
    member.logs("cannot write etcd's WAL", "free some space")
    leader = cluster.leader(1, 2)
    cluster.kill(3 - leader)
    client = cluster.client(leader)
    client.refused(client.put, b"without a quorum", timeout=1)
    ballast.unlink()
    put(cluster, 0, 100)
    cluster.same_data()
    cluster.kill(0)
    cluster.swap_back(0)
    cluster.same_data()


@test("a checkpoint that does not fit on the disk is dropped, and writes continue", tier="soak")
def no_room_for_checkpoint(scratch):
    cluster = Switching(scratch, size=1)
    member = cluster.members[0]
    disk = small_disk(scratch, member)
    cluster.start()
    swap_with_checkpoints(cluster, 0)
    ballast = fill(disk)
    put(cluster, 0, 100)
    member.logs("switch.checkpoint_failed", "no space left")
    revision = cluster.client(0).put(b"key").header.revision
    same([path.name for path in files(member, "snap/*.snap*") + files(member, "snap/db.tmp*")], [])
    ballast.unlink()
    cluster.kill(0)
    cluster.swap_back(0)
    same(cluster.client(0).range(b"key").header.revision, revision)


@test("without room for moat's WAL, the takeover waits and the member serves", tier="soak")
def no_room_for_takeover(scratch):
    cluster = Switching(scratch, size=1)
    member = cluster.members[0]
    disk = small_disk(scratch, member)
    cluster.start().swap(0, hold=True)
    ballast = fill(disk)
    os.truncate(ballast, ballast.stat().st_size - LESS_THAN_A_SEGMENT)
    cluster.swap(0)
    member.logs("switch.waiting", "moat's WAL needs")
    put(cluster, 0, 100)
    check("switch.locked" not in member.log(), member.log())
    ballast.unlink()
    cluster.wait_for_takeover()


@test("a member whose disk fills after the lock-out exits, and completes the takeover later", tier="soak")
def full_after_lock_out(scratch):
    cluster = Switching(scratch, size=2)
    member = cluster.members[0]
    disk = small_disk(scratch, member)
    cluster.start().swap(1)
    obstacle = Path(cluster.members[1].data, "etcd-backup/member/snap/db")
    obstacle.parent.mkdir(parents=True)
    obstacle.touch()
    cluster.swap(0)
    member.logs("switch.locked")
    ballast = fill(disk)
    os.truncate(ballast, ballast.stat().st_size - LESS_THAN_A_SEGMENT)
    shutil.rmtree(obstacle.parents[2])
    same(member.process.wait(WAIT_S), 1)
    has(member.refused(), "cannot complete the takeover", "no space left")
    ballast.unlink()
    cluster.start_member(0)
    cluster.wait_for_takeover()


def with_large_write(scratch, megabytes):
    """Start a put that only etcd accepts. Return the cluster, the swapped member and the call."""
    flags = ["--max-request-bytes=104857600", "--heartbeat-interval=1000", "--election-timeout=10000"]
    cluster = Switching(scratch, size=2, flags=flags).start()
    swapped, leader = cluster.leader_last()
    cluster.swap(swapped)
    request = pb.METHODS[PUT][0].encode(key=b"large", value=megabytes * MEGABYTE)
    return cluster, swapped, cluster.client(leader).method(PUT).future(request, timeout=WAIT_S)


def has_large_key(cluster, i):
    return cluster.eventually(i, lambda client: client.range(b"large", count_only=True)).count == 1


@test("a write through etcd above moat's maximum request size survives the takeover", tier="soak")
def large_write(scratch):
    cluster, swapped, writing = with_large_write(scratch, 60)
    writing.result()
    cluster.same_data()
    before = call(cluster, swapped, MAINTENANCE + "HashKV").hash
    cluster.swap(1 - swapped)
    cluster.wait_for_takeover()
    cluster.kill(swapped)
    cluster.start_member(swapped)
    check(has_large_key(cluster, swapped))
    same([call(cluster, i, MAINTENANCE + "HashKV").hash for i in range(2)], [before] * 2)


@test("a member that cannot receive a write from etcd says so, and its advice works", tier="soak")
def too_large_write(scratch):
    cluster, swapped, writing = with_large_write(scratch, 70)
    cluster.members[swapped].logs("switch.message_too_large", "put etcd back")
    writing.cancel()
    cluster.swap_back(swapped)
    check(has_large_key(cluster, swapped))
    cluster.swap_all()
    check(has_large_key(cluster, swapped))
    cluster.same_data()
