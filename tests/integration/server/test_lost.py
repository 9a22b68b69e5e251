"""A part of the data directory is lost: what is left starts, is recovered, or says what to do."""

import os
import re
import shlex
import shutil

import pb
from etcd import Ctl
from harness import MOAT, check, has, run, same, test, wait_for
from member_identity import IGNORED, flags, identity, restart, snapshot_of
from snapshots import leases_of, rights

PUT = "/etcdserverpb.KV/Put"


def everything(server):
    ctl = Ctl(server.url)
    return identity(server), ctl.hash_kv(), rights(ctl), leases_of(ctl)


def filled(scratch, *with_flags):
    server = scratch.server(*with_flags)
    server.start()
    ctl = Ctl(server.url)
    for line in ("put a 1", "put b 2", "del a", "put a 3", "put c 4", "compaction 4 --physical"):
        ctl(*line.split())
    lease = ctl("lease", "grant", "7200").split()[1]
    for line in (f"put leased x --lease {lease}", "user add alice:secret", "role add readers"):
        ctl(*line.split())
    ctl("role", "grant-permission", "readers", "read", "k", "--prefix=true")
    ctl("user", "grant-role", "alice", "readers")
    return server


def recover(server, new, *more):
    """Type the command that the refusal names."""
    command = re.search(r": moat (etcdutl .*)", server.sentence())
    check(command, "no command in", server.log())
    return run([MOAT, *shlex.split(command[1].replace("NEW", new)), *more])


@test("without its log: the command that the refusal names brings back all that was stored")
def log_lost(scratch):
    server = filled(scratch, *flags())
    before = everything(server)
    new, db = scratch.sub("new"), server.data + "/moat/db"
    restore = [MOAT, "etcdutl", "snapshot", "restore", db, "--data-dir", new]
    has(run([*restore, "--skip-hash-check"])[2].decode(), db, "another process")
    server.stop()
    has(run(restore)[2].decode(), "snapshot missing hash but --skip-hash-check=false")
    shutil.rmtree(server.data + "/moat/wal")
    same(recover(server, new, "--bump-revision=0")[0], 0)
    same(sorted(os.listdir(new + "/moat")), ["db"])
    server.data = new
    server.start()
    same(everything(server), before)


@test("killed, and without its log: the first writes are there, without a gap, and revisions can go on higher")
def log_lost_in_use(scratch):
    server = scratch.server(data="Ann's data")
    server.start()
    with server.client() as c:
        for i in range(300):
            c.put(b"%03d" % i, b"v")
    server.kill()
    shutil.rmtree(server.data + "/moat/wal")
    new = scratch.sub("new")
    same(recover(server, new, "--bump-revision", "1000000", "--mark-compacted")[0], 0)
    server.data = new
    server.start()
    found = Ctl(server.url).json("get", "", "--prefix", "--keys-only")
    n = found.get("count", 0)
    same(found["header"]["revision"], n + 1 + 1000000)
    same(Ctl(server.url)("get", "", "--prefix", "--keys-only").split(), [f"{i:03}" for i in range(n)])
    return f"{n} of 300"


@test("without its database, started with other flags: the log makes all of it again", tier="ci")
def db_lost(scratch):
    server = filled(scratch, *flags())
    before = everything(server)
    server.kill()
    os.remove(server.data + "/moat/db")
    restart(server, ["--name", "m1"])
    same(everything(server), before)
    server.logs("server.state_missing", server.data + "/moat/db")
    check(IGNORED not in server.log(), server.log())


@test("without its database, and with a damaged log: nothing is made that is in the way of a repair")
def db_lost_log_damaged(scratch):
    server = filled(scratch, *flags())
    before = everything(server)
    server.kill()
    db = server.data + "/moat/db"
    os.remove(db)
    with open(server.data + "/moat/wal/0000000000000001.seg", "r+b") as f:
        head = f.read(64)
        f.seek(0)
        f.write(bytes(64))
        f.flush()
        server.flags = ["--name", "m1"]
        has(server.sentence(), db, "missing", "restore a snapshot")
        f.seek(0)
        f.write(head)
    restart(server, server.flags)
    same(everything(server), before)


@test("a truncated database is set aside and rebuilt from the log")
def db_damaged(scratch):
    server = filled(scratch)
    before = everything(server)
    server.stop()
    db = server.data + "/moat/db"
    os.truncate(db, 5000)
    has(run([MOAT, "etcdutl", "snapshot", "status", db])[2].decode(), "is a moat database")
    server.start()
    server.logs(db, "is truncated")
    same(os.path.getsize(db + ".damaged"), 5000)
    same(everything(server), before)


@test("killed, a restore leaves no place for an empty store: a start is refused until it is made again")
def restore_killed(scratch):
    snapshot = snapshot_of(scratch)
    server = scratch.server()
    part = server.data + "/moat/db.part"
    os.makedirs(server.data + "/moat")
    shutil.copy(snapshot, part)
    for _ in range(2):
        has(server.sentence(), part, "interrupted restore", "run the restore again")
    same(run([MOAT, "etcdutl", "snapshot", "restore", snapshot, "--data-dir", server.data])[0], 0)
    server.start()
    same(Ctl(server.url)("get", "a"), "a\n1\n")


def refused_until_it_is_back(server):
    db = server.data + "/moat/db"
    os.rename(db, server.data + "/aside")
    for _ in range(2):
        has(server.sentence(), "does not have all entries", "Put the file back", db, "restore a snapshot")
    os.rename(server.data + "/aside", db)
    server.start()


@test("without its database, when the log does not have all of it: refused until that is back", tier="ci")
def both_needed(scratch):
    server = scratch.server()
    command = ["etcdutl", "snapshot", "restore", snapshot_of(scratch), "--data-dir", server.data]
    same(run([MOAT, *command])[0], 0)
    server.start()
    Ctl(server.url)("put", "b", "2")
    server.stop()
    refused_until_it_is_back(server)
    same(Ctl(server.url)("get", "", "--prefix"), "a\n1\nb\n2\n")
    server.stop()
    first = server.data + "/moat/wal/0000000000000001.seg"
    server.flags = ["--snapshot-count", "100"]
    server.start()
    with server.client() as c:
        for _ in range(5):
            c.put(b"large", bytes(1 << 20))

        def trimmed():
            small = pb.METHODS[PUT][0].encode(key=b"small")
            for call in [c.method(PUT).future(small, timeout=20) for _ in range(500)]:
                call.result()
            return not os.path.exists(first)

        wait_for(trimmed, 60, "the log to be trimmed")
    server.stop()
    refused_until_it_is_back(server)
    has(Ctl(server.url)("get", "b"), "2")
