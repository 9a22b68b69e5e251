"""An import from a real etcd keeps every acknowledged write and the Raft term, or says what it lacks."""

import os
import shutil

from etcd import ctl_versions
from harness import MOAT, WAIT_S, Client, check, has, run, same, test, wait_for
from member_dir import contents, etcd, stored, succeeds
from previous_release import LATEST, require
from switching import Switching

QUICK = ["--heartbeat-interval=10", "--election-timeout=100"]


def moat(*words, status=0):
    found, _, said = run([MOAT, *words])
    same(found, status, said.decode())
    return said.decode()


def import_db(db, target, *flags, status=0):
    return moat("import", "--snapshot", db, "--skip-hash-check", "--data-dir", target, *flags, status=status)


def single(scratch, version, *flags):
    """A running etcd with one key, and the path of its database."""
    cluster = Switching(scratch, version, 1, flags=[*QUICK, *flags]).start()
    cluster.client(0).put(b"k", b"v")
    return cluster, cluster.members[0].data + "/member/snap/db"


def killed_before_commit(scratch, version, *flags):
    cluster, db = single(scratch, version, "--backend-batch-interval=1h", *flags)
    cluster.ctl()("defrag")  # commits the database
    cluster.client(0).put(b"k", b"only in the WAL")
    cluster.kill(0)
    return cluster, db


def refused_everywhere(scratch, db, reason):
    data, other = db.removesuffix("/member/snap/db"), scratch.sub("other")
    before = contents(data)
    for target in (data, other):
        has(import_db(db, target, status=1), reason)
    for tool in ("etcdutl", "ctl"):
        status, _, said = run([MOAT, tool, "snapshot", "restore", "db", "--skip-hash-check",
                               "--data-dir", other], cwd=os.path.dirname(db))
        same(status, 1)
        has(said.decode(), reason, "use the copy")
    same(contents(data), before)
    check(not os.path.exists(other), "a data directory was created")


@test("a killed etcd's database is refused, a copy of it is accepted with a warning, and a clean stop helps")
def killed(scratch):
    for version in ctl_versions():
        cluster, db = killed_before_commit(scratch, version)
        refused_everywhere(scratch, db, "WAL is ahead")
        server = etcd(scratch, data="copy" + version)
        has(import_db(shutil.copy(db, scratch.path), server.data), "warning", "only in etcd's WAL")
        same(stored(server), b"v")
        cluster.start_member(0)
        cluster.ctl()("user", "add", "ann:secret")
        cluster.ctl()("lease", "grant", "600")
        cluster.stop(0)
        server = etcd(scratch, data="complete" + version)
        check("warning" not in import_db(db, server.data))
        same(stored(server), b"only in the WAL")


@test("a running etcd's database is refused, even if it has every write")
def running(scratch):
    cluster, db = single(scratch, "3.4")
    cluster.ctl()("defrag")
    has(import_db(db, scratch.sub("new"), status=1), "a server is running")
    cluster.stop(0)
    import_db(db, scratch.sub("new"))


@test("an import checks the WAL in etcd's --wal-dir, and refuses if it cannot find that WAL")
def separate_wal(scratch):
    wal = scratch.sub("wal")
    cluster, db = killed_before_commit(scratch, "3.4", "--wal-dir", wal)
    data = cluster.members[0].data
    has(import_db(db, data, "--wal-dir", wal, status=1), "WAL is ahead")
    refused_everywhere(scratch, db, "make member/wal a link")
    os.symlink(wal, data + "/member/wal")
    refused_everywhere(scratch, db, "WAL is ahead")


@test("a directory with v2 keys is refused, and an import from a snapshot or a running etcd warns")
def v2_keys(scratch):
    cluster, db = single(scratch, "3.4", "--enable-v2")
    url, saved = cluster.members[0].url, scratch.sub("saved.db")
    succeeds("curl", "-sSf", "-XPUT", "-d", "value=two", url + "/v2/keys/_hidden")
    cluster.ctl()("snapshot", "save", saved)
    for name, source in (("file", ["--snapshot", saved]), ("live", ["--from", url, "--until-level"])):
        has(moat("import", *source, "--data-dir", scratch.sub(name)), "warning", "moat import --v2")
    cluster.stop(0)
    refused_everywhere(scratch, db, "would lose the v2 keys")


@test("snapshot save warns on a partitioned member, whether or not it has noticed the partition", tier="ci")
def partitioned(scratch):
    def save(cluster, i, *flags):
        return moat("ctl", *cluster.ctl_flags(i), "snapshot", "save", scratch.sub("saved.db"), *flags)

    for version in ctl_versions():
        cluster = Switching(scratch, version, cuttable=True).start()
        behind, _, leader = cluster.leader_last()
        wait_for(lambda c=cluster, i=behind: save(c, i) == "", WAIT_S, "a snapshot without a warning")
        cluster.cut(behind)
        cluster.eventually(leader, lambda client: client.put(b"k", b"v"))
        has(save(cluster, behind, "--command-timeout=6s"), "may lack recent writes")
        wait_for(lambda c=cluster, i=behind: not c.client(i).status().leader, WAIT_S, "the leader's loss")
        has(save(cluster, behind), "may lack recent writes")
        cluster.stop(behind)
        has(import_db(cluster.members[behind].data + "/member/snap/db", scratch.sub(version)),
            "other members of this etcd cluster may have later writes")
        cluster.kill(0, 1, 2)


@test("the term rises with each import, although elections followed the snapshot")
def term(scratch):
    saved = scratch.sub("saved.db")
    for version in ctl_versions():
        cluster, _ = single(scratch, version)
        for _ in ("from etcd", "from moat"):
            cluster.ctl()("snapshot", "save", saved)
            for _ in range(2):
                cluster.kill(0)
                cluster.start_member(0)
            before = cluster.client(0).put(b"k", b"v").header
            cluster.kill(0)
            shutil.rmtree(cluster.members[0].data)
            moat("import", "--snapshot", saved, "--data-dir", cluster.members[0].data)
            cluster.swap(0)
            after = cluster.client(0).range(b"k").header
            same(after.cluster_id, before.cluster_id)
            check(after.raft_term > before.raft_term, before, after)


@test("members that this and the previous release have imported from one file form one cluster", tier="ci")
def mixed_releases(scratch):
    saved = scratch.sub("saved.db")
    single(scratch, "3.4")[0].ctl()("snapshot", "save", saved)
    cluster = Switching(scratch, "3.4")
    for member, program in zip(cluster.members, (require(LATEST), LATEST, MOAT)):
        succeeds(program, "import", "--snapshot", saved, "--data-dir", member.use_moat().data)
    cluster.start_member(0, 1)
    cluster.eventually(0, lambda client: client.put(b"k", b"later"))
    cluster.start_member(2)
    cluster.same_data()
    check(cluster.eventually(0, Client.status).raft_term >= 1_000_000)


@test("offline commands say that a swapped member's directory or database file is outdated")
def swapped(scratch):
    cluster, db = single(scratch, "3.4")
    data = cluster.members[0].data
    cluster.swap(0, hold=True)
    cluster.client(0).put(b"k", b"after the swap")
    cluster.stop(0)
    before = contents(data)
    for words in (("etcdutl", "defrag"), ("etcdutl", "migrate", "--target-version=3.7"),
                  ("recover", "report"), ("ctl", "defrag"),
                  ("ctl", "backup", "--backup-dir", scratch.sub("backup"))):
        environment = {"ETCDCTL_API": "2" if "backup" in words else "3"}
        status, _, said = run([MOAT, *words, "--data-dir", data], env=environment)
        check(status != 0 and b"switch-from-etcd" not in said, words, said)
        has(said.decode(), "was swapped from etcd", "etcdctl snapshot save")
    for words in (("etcdutl", "snapshot", "status"), ("ctl", "snapshot", "status"), ("etcdutl", "hashkv")):
        has(moat(*words, db), "lacks all writes since the swap")
    has(import_db(db, scratch.sub("imported"), status=1), "was swapped from etcd", "etcdctl snapshot save")
    has(import_db(shutil.copy(db, scratch.path), scratch.sub("copied")), "all writes since a swap")
    has(moat("server", "--data-dir", data, *cluster.members[0].command()[1:], status=1),
        "was swapped from etcd", "--switch-from-etcd")
    same(contents(data), before)
