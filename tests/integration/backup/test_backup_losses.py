"""Losses and mistakes that could pass for a healthy backup."""

import json
import os
import shutil
from pathlib import Path

import buckets
from backup_faults import add_compacted_base, in_mock, put_all, replace, started
from backuplab import Backup, contents, restored
from harness import check, has, run, same, test
from mailbox_peer import clock


def findings(backup):
    return {f["id"]: f for f in json.loads(backup.run("status", "-w", "json")[1])["findings"]}


def refused(backup, *flags):
    status, _, said = backup.run("restore", "--key", backup.key, *flags)
    check(status != 0, "the restore succeeded:", said)
    return said


@test("old objects that a lifecycle rule deletes are a gap, until prune accepts the loss")
def oldest_base(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    oldest = backup.objects("base") + backup.objects("meta") + backup.objects("mark")
    add_compacted_base(backup, client)
    for name in oldest + backup.objects("log"):
        os.remove(backup.path(name))
    backup("prune")
    gap = findings(backup)["gap"]
    has(gap["message"], "revisions 1 to 3", "not by prune")
    has(gap["fix"], "lifecycle")
    has(refused(backup, "--revision", "2", "--out", "/dev/null"), "is missing")
    same(backup.run("drill", "--key", backup.key)[0], 1)
    writer = backup.writer()
    same(writer.metric("gaps"), 1)
    writer.stop()
    backup("prune", "--keep", "0", "--dry-run")
    check("gap" in findings(backup), "a dry run has accepted the loss")
    for _ in range(2):
        backup("prune", "--keep", "0")
        backup("drill", "--key", backup.key)
        same(findings(backup), {})
        add_compacted_base(backup, client)
    same(len(os.listdir(backup.path("pruned"))), 1)


@test("the gap between two timelines is still reported when the later one loses its first base")
def gap_and_lost_base(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    earlier = set(backup.manifests())
    client.compact(put_all(client, [b"a", b"b", b"c"]), physical=True)
    backup.once()
    first, = set(backup.manifests()) - earlier
    add_compacted_base(backup, client)
    for lose in (lambda path: os.truncate(path, 10), os.remove):
        lose(backup.path(first))
        has(backup.run("status")[1], "revisions 2 to 3 cannot")


@test("a whole timeline that is deleted is a gap")
def earlier_timeline(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    put_all(client, [b"old"])
    backup.once()
    old, = backup.timelines()
    replace(server, [b"new"])
    backup.once()
    shutil.rmtree(backup.path(old))
    has(findings(backup)["gap"]["message"], "revision 2 cannot", old)


@test("prune deletes nothing if it may not store its record, but frees a bucket that is too full for it")
def full_bucket(scratch):
    server, client = started(scratch)
    mock, backup = in_mock(scratch, server)
    backup.once()
    client.compact(put_all(client, [b"a", b"b", b"c"]), physical=True)
    backup.once()
    limit = len(mock.objects)
    denied = buckets.error(403, "AccessDenied", "Access Denied")
    mock.fault = lambda request: denied if request.command == "PUT" else None
    has(backup.run("prune", "--keep", "0")[2], "pruned/", "after deleting 0 objects")
    full = buckets.error(400, "QuotaExceeded", "The bucket is full.")
    mock.fault = lambda request: full if request.command == "PUT" and len(mock.objects) >= limit else None
    has(backup("prune", "--keep", "0"), "including 1 base")
    same(findings(backup), {})


@test("without its manifest, a revision is not taken from an earlier timeline with other data")
def other_history(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    revision = put_all(client, [b"old"])
    backup.once()
    old, = backup.manifests()
    replace(server, [b"new"])
    backup.once()
    os.remove(backup.path(*set(backup.manifests()) - {old}))
    has(refused(backup, "--revision", str(revision), "--out", "/dev/null"), "manifest", "is missing")


@test("the writer does not continue below the mount point when the backup's disk is unmounted")
def unmounted(scratch):
    server, client = started(scratch)
    disk, target = scratch.sub("disk"), scratch.tmpfs("target", "size=4k")
    os.mkdir(disk)
    for command in (["umount", target], ["mount", "--bind", disk, target]):
        same(run(command)[0], 0)
    backup = Backup(scratch, server.url, target=target)
    writer = backup.writer()
    same(run(["umount", "--lazy", target])[0], 0)
    last = put_all(client, [b"a"])
    writer.until(lambda: "was unmounted" in writer.health()[1], "the failure")
    same(os.listdir(target), [])
    same(run(["mount", "--bind", disk, target])[0], 0)
    writer.confirms(last)
    writer.stop()
    same(findings(backup), {})
    same(contents(restored(backup, last).client()), contents(client))


@test("an unmounted disk is also noticed on a kernel whose statx does not report mount points")
def unmounted_on_old_kernel(scratch):
    server, client = started(scratch)
    target = scratch.tmpfs("target", "size=8m")
    backup = Backup(scratch, server.url, target=target)
    writer = backup.writer(wrapper=["strace", "-Dfqq", "-o", "/dev/null", "-e", "inject=statx:error=ENOSYS"])
    same(run(["umount", "--lazy", target])[0], 0)
    put_all(client, [b"a"])
    writer.until(lambda: "was unmounted" in writer.health()[1], "the failure")
    same(os.listdir(target), [])


@test("if the writers of two clusters share a URL, status reports it, and restore needs --timeline")
def two_clusters(scratch):
    server, _ = started(scratch)
    other = scratch.server("--initial-cluster-token=other", data="other", log="other.log")
    other.start()
    backup = Backup(scratch, server.url)
    writers = [backup.writer(), backup.writer("--endpoints", other.url)]
    writers[0].until(lambda: "two-clusters" in findings(backup), "the finding")
    for writer in writers:
        writer.logs("each cluster needs its own URL")
    for writer in writers:
        writer.stop()
    has(refused(backup, "--out", "/dev/null"), "--timeline", *backup.timelines())
    for timeline in backup.timelines():
        has(backup("restore", "--key", backup.key, "--out", "/dev/null", "--timeline", timeline), timeline)
    backup.environment.update(clock("+6m"))
    has(backup("status", "--max-age", "0"), "a restore needs --timeline")
    has(backup.run("status", "--max-age", "20m")[1], "two clusters are backed up to this URL")


@test("a restore writes no decrypted data into the backup's directory")
def plaintext(scratch):
    server, _ = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    before = backup.objects()
    Path(backup.home, "link").symlink_to(backup.dir)
    for flags in (["--out", backup.path("at.db")], ["--out", "link/at.db"], ["--data-dir", "link/new/data"],
                  ["--out", "at.db", "--scratch-dir", "link"]):
        has(refused(backup, *flags), "inside the backup's directory")
    same(backup.objects(), before)
    backup("restore", "--key", backup.key, "--data-dir", backup.dir + "-restored")


@test("--keep 6m, a wildcard in --prefix and a revision in a gap are explained")
def hints(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    has(backup.run("init", scratch.sub("other"), "--config", scratch.sub("other.yaml"), "--keep", "6m")[2],
        "m means minutes")
    backup.once()
    client.compact(put_all(client, [b"a", b"b", b"c"]), physical=True)
    backup.once()
    has(backup.run("log", "--key", backup.key, "--prefix", "k*")[2], "not a wildcard")
    has(refused(backup, "--revision", "2", "--out", "/dev/null"), "because the cluster compacted")
    has(refused(backup, "--data-dir", "d", "--initial-cluster", "a"), "--initial-cluster", "NAME=URL")
