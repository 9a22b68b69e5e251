"""--members-file: recovering, restoring, repairing and joining again."""

import json
import os
import shutil
from pathlib import Path

from backuplab import Backup
from damaged import MARKED, database, flip_in
from harness import MOAT, check, has, same, test
from pki_lab import Pki
from stateful_set import NEW, TRIMMING, StatefulSet, succeed


@test("after two of three volumes are lost all wait, and the others join the recovered member", tier="ci")
def recovered(scratch):
    db = StatefulSet(scratch, 3, NEW)
    db.install()
    *lost, survivor = db.pods
    value = survivor.ctl("get", "cluster")
    for pod in lost:
        pod.replace_volume()
    db.start(*lost)
    for pod in db.pods:
        pod.waits("moat recover")
    survivor.stop()
    lost[0].waits("waiting for m2")
    for pod in (survivor, lost[0]):  # the second time, the others still have their old data
        has(succeed(MOAT, "recover", "take", "--data-dir", pod.data, "--yes"), "--members-file")
        db.cluster = None
        db.settled()
        same(lost[1].ctl("get", "cluster"), value)
        for each in db.pods:
            each.stop()
    same([len(pod.kept()) for pod in db.pods], [0, 1, 1])


@test("after a restore of all volumes, each waiting server's data can be compared and is kept", tier="ci")
def volume_snapshots(scratch):
    db = StatefulSet(scratch, 3)
    db.install()
    copies = []
    for pod in db.pods:
        db.put(pod, "newest", pod.name)
        copies.append(pod.copy_volume())
        db.settled()
    for pod, copy in zip(db.pods, copies):
        pod.replace_volume(copy)
    *older, newest = db.pods
    for pod in (newest, *older):
        pod.spawn().waits("moat recover")
    states = [json.loads(pod.ctl("endpoint", "status", "-w", "json"))[0]["Status"] for pod in db.pods]
    positions = [(state["raftTerm"], state["raftIndex"]) for state in states]
    check(positions[2] > max(positions[:2]), positions)
    for pod in db.pods:
        pod.stop()
    succeed(MOAT, "recover", "take", "--data-dir", newest.data, "--yes")
    db.cluster = None
    db.settled()
    same(older[0].ctl("get", "newest", "--print-value-only"), newest.name + "\n")
    same([len(pod.kept()) for pod in db.pods], [1, 1, 0])


@test("empty servers join a member that was restored with or without member flags", tier="ci")
def restored(scratch):
    db = StatefulSet(scratch, 3, NEW)
    first, second, third = db.pods
    db.install(first)
    value = first.ctl("get", "cluster")
    first.ctl("snapshot", "save", scratch.sub("snapshot"))
    backup = Backup(scratch, first.url, *db.root[:4], "--cert-key", db.root[5])
    backup.once()
    snapshot = ["etcdutl", "snapshot", "restore", scratch.sub("snapshot")]
    flags = ["--name=m1", "--initial-cluster=m1=" + second.peer_url,
             "--initial-advertise-peer-urls=" + second.peer_url]
    for words in (snapshot, snapshot + flags, ["backup", "restore", "--key", backup.key]):
        for pod in db.pods:
            pod.replace_volume()
        succeed(MOAT, *words, "--data-dir", second.data, cwd=backup.home)
        db.cluster = None
        db.scale(*db.pods)
        same(third.ctl("get", "cluster"), value)


@test("servers join by snapshot, and a damaged member is repaired, or rejoins if it was removed", tier="ci")
def repaired(scratch):
    db = StatefulSet(scratch, 3, TRIMMING)
    first, second, third = db.pods
    db.install(first)
    db.put(first, "marked", MARKED)
    db.trim_logs(first)
    members = db.scale(*db.pods)
    third.logs("server.state_installed")
    second.stop()
    flip_in(database(second), MARKED)
    second.spawn()
    db.until(lambda: MARKED.decode() in second.ctl("get", "marked"), "the repair")
    second.logs("storage.repaired")
    same(db.settled(), members)
    third.stop()
    os.remove(database(third))
    db.scale(first, second)
    third.spawn().waits("does not list this server")
    check(db.scale(*db.pods) != members, "a removed ID is used again")
    has(third.ctl("get", "marked"), MARKED.decode())
    has(third.probe("/metrics")[1], "\nmoat_database_damaged 0")
    third.stop()


def rejoin(db):
    """Remove the second of two members, add it again and restart it."""
    first, second = db.pods
    db.settled()
    db.scale(first)
    second.waits("does not list this server")
    members = db.scale(first, second)
    db.put(second, "after", "1")
    second.stop()
    same(db.settled(), members)
    same(len(second.kept()), 1)
    second.stop()


@test("a server rejoins under the name etcd, with automatic peer TLS and an audit log", tier="ci")
def as_etcd(scratch):
    manual = ("peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-client-cert-auth")
    db = StatefulSet(scratch, 2, {**NEW, **dict.fromkeys(manual), "peer-auto-tls": "true"})
    os.symlink(MOAT, scratch.sub("etcd"))
    for pod in db.pods:
        pod.program = [scratch.sub("etcd")]
        pod.settings = {"audit-log": pod.data + "/audit.log"}
    rejoin(db)
    data = Path(db.pods[1].data)
    same((data / "moat/db").resolve(strict=True), data / "member/snap/db")
    has((data / "audit.log").read_text("utf-8"), "member-remove", "other-member")
    succeed(MOAT, "audit", "verify", data / "audit.log")


@test("a server rejoins with --pki", tier="ci")
def with_pki(scratch):
    db = StatefulSet(scratch, 2, NEW)
    db.settings = {flag: value for flag, value in db.settings.items() if not flag.endswith("-file")}
    ca = Pki(scratch)
    ca("init")
    ca("issue", "root", "--profile=client")
    for issued, own in zip(ca.own("root")[1::2], db.root[1::2]):
        shutil.copy(issued, own)
    for pod in db.pods:
        ca("issue", pod.name, "--profile=member", "--host", pod.host)
        pod.settings = {"pki": ca.file("issued/" + pod.name)}
    rejoin(db)
