"""moat switches data directories that have a past: upgrades, recoveries, alarms and interrupted work."""

import os
import shutil

from etcd import ENVIRONMENT
from harness import MOAT, WAIT_S, has, peer, run, same, test, wait_for
from member_dir import contents, etcd, fill, shell, snapshot, succeeds
from switching import AUTH, CLUSTER, MAINTENANCE, VERSIONS, Switching, single, switches

LEASE = "/etcdserverpb.Lease/"


@test("a member is switched after changes of members, --force-new-cluster and each upgrade of etcd", "soak")
def upgraded(scratch):
    cluster = Switching(scratch, size=2, flags=["--snapshot-count=7"]).start()
    member = cluster.members[0]
    cluster.remove(cluster.add(0, learner=True, start=False), 0)
    urls = [member.peer_url, "http://localhost:1"]
    cluster.eventually(0, lambda c: c.call(CLUSTER + "MemberUpdate", id=member.id, peer_urls=urls))
    cluster.eventually(0, lambda client: client.put(b"k", b"v"))
    cluster.kill(1)
    member.flags.append("--force-new-cluster")
    cluster.swap_back(0)
    same(cluster.client(0).value(b"k"), b"v")
    member.flags.pop()
    for version in VERSIONS:
        cluster.etcd = peer(f"etcd-{version}/etcd")
        cluster.swap_back(0)
        wait_for(lambda v=version: f'cluster":"{v}'.encode() in run(["curl", member.url + "/version"])[1],
                 WAIT_S, "the upgrade")
        cluster.client(0).call(MAINTENANCE + "Defragment")
        cluster.swap(0, hold=True)
        member.logs("switch.imported")
        same([m.peer_urls for m in cluster.client(0).call(CLUSTER + "MemberList").members], [urls])
        cluster.client(0).put(b"version/" + version.encode())
        cluster.swap_back(0)
    switches(cluster)
    same(len(cluster.client(0).prefix(b"version/").kvs), len(VERSIONS))


@test("an interrupted compaction is finished, in a linked directory with an odd name and stray files", "ci")
def interrupted(scratch):
    cluster, member = single(scratch, "3.7", ["--compaction-batch-limit=2", "--compaction-sleep-interval=1h"])
    client = cluster.client(0)
    for _ in range(5):
        client.put(b"gone", b"x")
        revision = client.call("/etcdserverpb.KV/DeleteRange", key=b"gone").header.revision
    client.call("/etcdserverpb.KV/Compact", revision=revision)
    cluster.kill(0)
    shell(member, "mkdir lost+found member/wal/lost+found; cd member; "
                  "touch snap/db.tmp.123 snap/tmp456 snap/0-0.snap.broken wal/0-0.wal.broken")
    os.symlink(os.path.basename(shutil.move(member.data, scratch.sub("a 'b' %s*"))), member.data)
    for _ in ("the switch", "a restart"):
        switches(cluster)
        client = cluster.client(0)
        reply = client.range(b"gone")
        same((reply.kvs, reply.header.revision), ([], revision))
        has(str(client.refused(client.range, b"k", revision=revision - 1)), "compacted")


def full(scratch, version):
    cluster, member = single(scratch, version, ["--quota-backend-bytes=1000000"], auth=True)
    client = cluster.client(0)
    for lease in (1, 2):
        client.call(LEASE + "LeaseGrant", id=lease, ttl=600)
    client.put(b"leased", lease=1)
    client.call(LEASE + "LeaseRevoke", id=2)
    client.call(LEASE + "LeaseGrant", id=3, ttl=600)
    has(str(client.refused(client.put, b"big", bytes(1100000))), "space exceeded")
    has(str(client.refused(client.put, b"k", b"refused")), "space exceeded")
    has(str(client.refused(client.call, LEASE + "LeaseGrant", id=4, ttl=600)), "space exceeded")
    cluster.stop(0)
    before = contents(member.data)
    has(member.use_moat().sentence(), "NOSPACE", "alarm disarm")
    same(contents(member.data), before)
    said = run([MOAT, "doctor", "--data-dir", member.data, "--endpoints", member.url])[1].decode()
    has(said, "cannot be switched", "obstacle: the data: the cluster has a NOSPACE alarm")
    os.mkdir(f"{member.data}/member/moat-switch")  # a swapped member that has lost its cache
    switches(cluster)
    client = cluster.client(0)
    same(sorted(lease.id for lease in client.call(LEASE + "LeaseLeases").leases), [1, 3])
    same(len(client.call(MAINTENANCE + "Alarm", action=2, member=member.id, alarm=1).alarms), 1)
    client.put(b"k", b"accepted")


for VERSION in VERSIONS:
    test(f"etcd {VERSION}'s NOSPACE alarm prevents a first swap, and a swapped member imports it with leases",
         "ci" if VERSION == "3.4" else "soak")(lambda scratch, v=VERSION: full(scratch, v))


@test("after the fix for a NOSPACE alarm a member is swapped, and then restarts during a new alarm", "ci")
def disarmed(scratch):
    cluster, member = single(scratch)
    alarm = {"member": member.id, "alarm": 1}
    for _ in ("the first swap", "a swap after going back"):
        cluster.client(0).call(MAINTENANCE + "Alarm", action=1, **alarm)
        has(run([MOAT, "doctor", *cluster.ctl_flags(0)])[1].decode(), f"obstacle: {member.url}: the NOSPACE")
        cluster.stop(0)
        has(member.use_moat(hold=True).sentence(), "NOSPACE")
        cluster.swap_back(0)
        cluster.ctl()("alarm", "disarm")
        cluster.swap(0, hold=True)
        cluster.client(0).call(MAINTENANCE + "Alarm", action=1, **alarm)
        cluster.swap(0, hold=True)
        cluster.swap_back(0)


@test("data that would exceed the quota only in moat's format is refused until the quota is raised", "ci")
def near_quota(scratch):
    cluster, member = single(scratch, flags=["--unsafe-no-fsync"])
    for i in range(200):
        cluster.client(0).put(b"%d" % i, bytes(33000))  # two of these do not fit into one pack
    cluster.client(0).call(MAINTENANCE + "Defragment")
    member.flags.append(f"--quota-backend-bytes={cluster.client(0).status().db_size * 21 // 20}")
    cluster.stop(0)
    before = contents(member.data)
    fix = member.use_moat().sentence().split()[-1]
    same(contents(member.data), before)
    member.flags.append(fix)
    switches(cluster)
    cluster.client(0).put(b"k", b"accepted")


@test("a suspension outlasts a restart, and ends after etcd has run", "ci")
def suspended(scratch):
    cluster, member = single(scratch, flags=["--backend-batch-interval=1h"])
    cluster.client(0).call(AUTH + "RoleAdd", name="r")
    run([MOAT, "ctl", *cluster.ctl_flags(0), "role", "grant-permission", "r", "read", "b", "a"])
    cluster.kill(0)
    for imports in (True, False):
        cluster.swap(0, wait=False)
        member.logs("switch.suspended")
        cluster.eventually(0, lambda client: client.status())
        same("switch.imported" in member.log(), imports)
    cluster.swap_back(0)
    cluster.client(0).put(b"k", b"v")
    switches(cluster)


def restore(cluster, saved, *program):
    for member in cluster.members:
        shutil.rmtree(member.data, ignore_errors=True)
        succeeds(*program, "snapshot", "restore", saved, "--data-dir", member.use_moat().data,
                 *member.flags[:6], env=ENVIRONMENT)


def all_serve(cluster):
    cluster.start_member(*cluster.present())
    same(cluster.client(0).value(b"k"), b"v")
    same(len(cluster.listed(0)), len(cluster.members))


@test("three members start on what etcd's tool has restored, unless it has left outdated members", "ci")
def restored(scratch):
    source, _ = single(scratch, "3.7")
    saved = scratch.sub("saved.db")
    source.ctl()("snapshot", "save", saved)
    source.kill(0)
    cluster = Switching(scratch)
    restore(cluster, saved, peer("etcd-3.4/etcdctl"))
    has(cluster.members[0].sentence(), "Raft configuration", "moat etcdutl snapshot restore")
    restore(cluster, saved, peer("etcd-3.7/etcdutl"))
    all_serve(cluster)
    cluster.wait_for_takeover()


@test("a snapshot of moat needs moat's restore tool if it has v2 keys or is for several members", "ci")
def restored_from_moat(scratch):
    source = fill(etcd(scratch, data="source"))
    for size, reason in ((3, "cluster version"), (1, "v2 keys")):
        saved, cluster = snapshot(source), Switching(scratch, size=size)
        restore(cluster, saved, peer("etcd-3.4/etcdctl"))
        has(cluster.members[0].sentence(), reason, "moat etcdutl snapshot restore")
        restore(cluster, saved, MOAT, "etcdutl")
        all_serve(cluster)
        source.start()
        succeeds("curl", "-sSf", "-XPUT", "-d", "value=2", source.url + "/v2/keys/k")
        source.stop()


@test("a member that only etcd's database has is refused until it is removed", "soak")
def outdated_member(scratch):
    cluster, member = single(scratch, "3.7")
    outdated = cluster.add(0, learner=True, start=False)
    cluster.ctl()("snapshot", "save", scratch.sub("saved.db"))
    cluster.kill(0)
    restore(cluster, scratch.sub("saved.db"), peer("etcd-3.4/etcdctl"))
    cluster.swap_back(0)
    cluster.stop(0)
    has(member.use_moat().sentence(), "etcdctl member list")
    cluster.swap_back(0)
    cluster.remove(outdated, 0)
    switches(cluster)


@test("a directory whose oldest WAL segments and snapshots were purged is switched", "soak")
def purged(scratch):
    cluster, member = single(scratch, "3.5", ["--snapshot-count=10", "--max-wals=1", "--max-snapshots=1"])
    for _ in range(150):
        cluster.client(0).call("/etcdserverpb.KV/DeleteRange", key=bytes(1 << 20))
    cluster.swap_back(0)
    first = f"{member.data}/member/wal/{0:016}-{0:016}.wal"
    wait_for(lambda: not os.path.exists(first), 2 * WAIT_S, "the purge")
    switches(cluster)


@test("an expired v2 key is refused until etcd has written a snapshot", "soak")
def expired_v2_key(scratch):
    for version in ("3.4", "3.5"):
        cluster, member = single(scratch, version, ["--enable-v2"])
        url = member.url + "/v2/keys/k"
        succeeds("curl", "-sSf", "-XPUT", "-d", "value=2&ttl=1", url)
        wait_for(lambda u=url: run(["curl", "-f", u])[0], WAIT_S, "the expiry")
        cluster.stop(0)
        member.flags.append(member.use_moat().sentence().split()[-1])
        cluster.swap_back(0)
        switches(cluster)
