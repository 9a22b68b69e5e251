"""moat starts on the data directory of a single real etcd, or refuses it without a change."""

import itertools
import os
import shutil
import signal
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import preload
from etcd import ENVIRONMENT
from harness import MOAT, WAIT_S, by_tier, check, has, peer, root_or_leave_out, run, same, test, wait_for
from member_dir import contents, etcd, fill, has_layout, shell, snapshot, succeeds
from switching import MAINTENANCE, VERSIONS, Switching, single, switches

LEASE = "/etcdserverpb.Lease/"


def backup_starts(cluster):
    member = cluster.members[0]
    member.flags = [flag + "/etcd-backup" * flag.startswith("--wal-dir") for flag in member.flags]
    member.data += "/etcd-backup"
    cluster.swap_back(0)
    same(cluster.client(0).value(b"k"), b"v")


def kill_under_load(cluster, written):
    client, goal = cluster.client(0), len(written) + 60

    def write():
        with suppress(client.grpc.RpcError):
            while True:
                key = b"load/" + os.urandom(8)
                written.add((key, client.put(key, timeout=2).header.revision))

    with ThreadPoolExecutor() as pool:
        for _ in range(4):
            pool.submit(write)
        try:
            wait_for(lambda: len(written) >= goal, WAIT_S, "writes")
        finally:
            cluster.kill(0)


def keeps_everything(scratch, version, killed):
    flags = ["--snapshot-count=25", "--wal-dir=" + scratch.sub("wal")] if killed else []
    cluster, member = single(scratch, version, flags, auth=True)
    client, written = cluster.client(0), set()
    client.call(LEASE + "LeaseGrant", id=1, ttl=600)
    old = client.put(b"leased", b"old").header
    client.put(b"leased", b"new", lease=1)
    client.compact(old.revision)
    client.call(LEASE + "LeaseGrant", id=2, ttl=600)

    def verify():
        client = cluster.client(0)
        reply = client.prefix(b"load/")
        same(written - {(kv.key, kv.mod_revision) for kv in reply.kvs}, set(), "lost writes")
        same((reply.header.cluster_id, reply.header.member_id), (old.cluster_id, old.member_id))
        check(reply.header.raft_term > old.raft_term, "the term has not increased")
        same(client.range(b"leased", revision=old.revision).kvs[0].value, b"old")
        has(str(client.refused(client.range, b"k", revision=old.revision - 1)), "compacted")
        same(sorted(lease.id for lease in client.call(LEASE + "LeaseLeases").leases), [1, 2])
        same(client.range(b"leased").kvs[0].lease, 1)
        same(cluster.listed(0), {"m0": "voter"})

    for start in (lambda: cluster.swap(0, hold=True), lambda: cluster.swap_back(0),
                  lambda: switches(cluster)):
        if killed:
            kill_under_load(cluster, written)
        start()
        verify()
    has(cluster.ctl(moat=True)("defrag"), "Finished")
    cluster.stop(0)
    has(member.use_etcd().refused(2), "invalid database")
    cluster.swap(0)
    verify()
    check("switch." not in member.log(), member.log())
    if not killed:
        has_layout(member.data)
    backup_starts(cluster)
    verify()


for VERSION in VERSIONS:
    test(f"a single etcd {VERSION} keeps everything through kill -9, a trial, going back and the takeover",
         "test" if VERSION == "3.4" else "ci")(lambda scratch, v=VERSION: keeps_everything(scratch, v, True))
    test(f"a single etcd {VERSION} keeps everything through the same steps with clean stops",
         "soak")(lambda scratch, v=VERSION: keeps_everything(scratch, v, False))


@test("a directory from etcd's snapshot restore is switched, but not held without a cluster version", "ci")
def restored(scratch):
    saved = snapshot(fill(etcd(scratch, data="source")))
    for program in ("etcd-3.4/etcdctl", "etcd-3.7/etcdutl"):
        cluster = Switching(scratch, size=1)
        member = cluster.members[0]
        succeeds(peer(program), "snapshot", "restore", saved, "--data-dir", member.data, *member.flags[:6],
                 env=ENVIRONMENT)
        has(member.use_moat(hold=True).sentence(), "cluster version")
        switches(cluster)
        same(cluster.listed(0), {"m0": "voter"})


@test("etcd's files stay on their volume if member/wal is another file system", "ci")
def wal_volume(scratch):
    root_or_leave_out()
    cluster, member = single(scratch)
    cluster.stop(0)
    volume = scratch.tmpfs("volume", "size=500m")
    shell(member, f"mv member/wal {volume}; ln -s {volume}/wal member/wal")
    switches(cluster)
    member.flags.append(f"--wal-dir={volume}/wal")
    backup_starts(cluster)


@test("the log and the doctor name etcd-backup in member/ if that is another file system", "ci")
def member_volume(scratch):
    root_or_leave_out()
    cluster, member = single(scratch)
    cluster.stop(0)
    volume = scratch.tmpfs("volume", "size=500m")
    shell(member, f"mv member {volume}; ln -s {volume}/member member")
    cluster.swap(0)
    member.logs("switch.finished")
    said = run([MOAT, "doctor", "--data-dir", member.data, *cluster.ctl_flags(0)])[1].decode()
    member.data += "/member"
    for text in (member.log(), said):
        has(text, member.data + "/etcd-backup")
    backup_starts(cluster)


# ---- Refusals ----


def refused(cluster, *parts):
    member = cluster.members[0]
    cluster.stop(0)
    before = contents(member.data)
    has(member.use_moat().sentence(), *parts)
    check('"fatal"' not in member.log(), member.log())
    same(contents(member.data), before)


@test("a directory that is in use, incomplete or damaged is refused unchanged")
def bad_files(scratch):
    cluster, member = single(scratch, flags=["--snapshot-count=2"])
    has(etcd(scratch, data=member.data).sentence(), "in use by another process")
    cluster.stop(0)
    has(scratch.server(data=member.data).sentence(), "--switch-from-etcd")
    shell(member, "truncate -s 1M member/wal/*.wal; cp -a member ../intact")
    for script, text in (("mkdir etcd-backup", "move it away"),
                         ("rm member/wal/*", "--wal-dir"),
                         ("sed -i s/peerURLs/peerURLz/ member/wal/*.wal", "WAL is damaged"),
                         ("sed -i s/peerURLs/peerURLz/ member/snap/*.snap", "--snapshot-count=1"),
                         ("rm member/snap/db", "cannot read etcd's database"),
                         ("truncate -s 9000 member/snap/db", "cannot read etcd's database")):
        shell(member, script)
        refused(cluster, text)
        shell(member, "rm -r *; cp -a ../intact member")
    member.flags.append("--force-new-cluster")
    refused(cluster, "--force-new-cluster")
    cluster.swap_back(0)
    member.flags.pop()
    switches(cluster)


@test("etcd replaces a damaged .snap file as the refusal says", "ci")
def new_snap(scratch):
    cluster, member = single(scratch, flags=["--snapshot-count=2"])
    cluster.stop(0)
    shell(member, "sed -i s/peerURLs/peerURLz/ $(ls member/snap/*.snap | tail -1)")
    refused(cluster, "--snapshot-count=1")
    member.flags.append("--snapshot-count=1")
    cluster.swap_back(0)
    switches(cluster)


@test("a switch is refused on a small disk, and as root on another user's files", "ci")
def bad_place(scratch):
    root_or_leave_out()
    cluster, member = single(scratch)
    cluster.stop(0)
    shell(member, "chown -R 1234 .")
    refused(cluster, "user 1234")
    shell(member, member.sentence().rsplit(": ", 1)[1])
    member.data = shutil.move(member.data, scratch.tmpfs("small", "size=150m"))
    with open(scratch.sub("small/filler"), "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, 50 << 20)
    refused(cluster, "MiB of free disk space")
    os.remove(filler.name)
    cluster.swap_back(0)


@test("v2 keys and users are refused, in the WAL and in a snapshot, until they are deleted", "ci")
def v2_data(scratch):
    for flags in ([], ["--snapshot-count=1"]):
        cluster, member = single(scratch, flags=["--enable-v2", *flags])
        for path, body, text in (("keys/dir/k", b"value=v", "v2 keys"),
                                 ("auth/users/u", b'{"user":"u","password":"p"}', "v2 users")):
            url = f"{member.url}/v2/{path}"
            with urllib.request.urlopen(urllib.request.Request(url, body, method="PUT")):
                for _ in range(3):
                    cluster.client(0).put(b"k", b"v")
            refused(cluster, text, "moat import --v2")
            cluster.swap_back(0)
            with urllib.request.urlopen(urllib.request.Request(url, method="DELETE")):
                pass
        switches(cluster)


@test("a CORRUPT alarm and a downgrade are refused until they have ended", "ci")
def cluster_state(scratch):
    cluster, member = single(scratch, "3.7")
    cluster.client(0).call(MAINTENANCE + "Alarm", action=1, member=member.id, alarm=2)
    doctor = [MOAT, "doctor", "--command-timeout=20s", "--data-dir", member.data, *cluster.ctl_flags(0)]
    has(run(doctor)[1].decode(), f"obstacle: {member.url}: the CORRUPT alarm")
    refused(cluster, "CORRUPT", "alarm disarm")
    cluster.swap_back(0, wait=False)
    cluster.eventually(0, lambda c: c.call(MAINTENANCE + "Alarm", action=2, member=member.id, alarm=2))
    cluster.ctl()("downgrade", "enable", "3.6")
    has(run(doctor)[1].decode(), f"obstacle: {member.url}: an upgrade or downgrade")
    refused(cluster, "downgrade cancel")
    cluster.swap_back(0)
    cluster.ctl()("downgrade", "cancel")
    switches(cluster)


# ---- Kills ----

CALLS = "mkdir rmdir rename link symlink unlink fsync fdatasync pwrite64 ftruncate64 fallocate64"
KILLER = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
int raise(int);
static _Atomic int count;
#define WRAP(name) long name(long a, long b, long c, long d) { \\
    if (++count == atoi(getenv("KILL_AT"))) raise(9); \\
    return ((long (*)(long, long, long, long))dlsym(RTLD_NEXT, #name))(a, b, c, d); }
""" + "".join(f"WRAP({name})\n" for name in CALLS.split())


@test("a switch that is killed at any file operation continues, and etcd has all data or cannot start",
      "ci")
def killed_anywhere(scratch):
    killer = preload.environment(scratch.sub("killer.so"), KILLER.encode())
    cluster, member = single(scratch, flags=["--snapshot-count=2"])
    cluster.kill(0)
    shell(member, "truncate -s 1M member/wal/*")
    original, states = member.data, set()
    for step in itertools.count(1, by_tier(23, soak=1)):
        data = member.data = shutil.copytree(original, f"{original}-{step}")
        member.environment = {**killer, "KILL_AT": str(step)}
        member.use_moat().spawn()
        wait_for(lambda: not member.alive() or "switch.finished" in member.log(), WAIT_S, "the kill")
        if "switch.finished" in member.log():
            break
        same(member.process.returncode, -signal.SIGKILL, member.log())
        member.environment = {}
        work = Path(data, "member/moat-switch")
        is_etcds = Path(data, "member/snap/db").read_bytes()[16:20] == b"\xed\xda\x0c\xed"
        states.add(is_etcds)
        if is_etcds:
            member.data = shutil.copytree(data, data + "/copy", symlinks=True)
            cluster.swap_back(0)
            same(cluster.client(0).value(b"k"), b"v")
            member.data = data
        else:
            has(member.use_etcd().refused(2), "invalid database")
            if work.exists():
                has(run([MOAT, "etcdutl", "defrag", "--data-dir", data])[2].decode(), "is not finished")
        cluster.swap(0)
        wait_for(lambda w=work: not w.exists(), WAIT_S, "the clean-up")
        same(cluster.client(0).value(b"k"), b"v")
        backup_starts(cluster)
        cluster.kill(0)
        shutil.rmtree(data)
    same(states, {True, False})


@test("a hold in the configuration file, a nearly correct path and a disabled switch change nothing")
def operator_mistakes(scratch):
    cluster, member = single(scratch, "3.4")
    cluster.stop(0)
    data, before = member.data, contents(member.data)
    config = Path(scratch.sub("etcd.yml"))
    config.write_text(f"data-dir: {data}\nhold-takeover: true\n", "utf-8")
    server = [MOAT, "server", "--switch-from-etcd", "--data-dir"]
    for command, text in (([cluster.moat, "--config-file", config], "variable MOAT_HOLD_TAKEOVER=true"),
                          ([cluster.moat, "--switch-from-etcd=false", "--data-dir", data], "is an etcd data"),
                          ([*server, data + "/member"], f"but {data} has"),
                          ([*server, os.path.dirname(data)], f"but {data} has")):
        status, _, err = run(command)
        same(status, 1, err.decode())
        has(err.decode(), text)
    same(contents(data), before)
    empty = scratch.server("--switch-from-etcd", data="typo")
    empty.start()
    empty.logs("switch.no_etcd_data")
