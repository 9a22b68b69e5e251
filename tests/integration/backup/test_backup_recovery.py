"""Restores after a lost data directory, with unreadable objects, and with much history; accepted losses."""

import json
import os
import re
import shutil

from backed_up import BackedUp
from backup_faults import in_mock, put_all, started
from backuplab import Backup
from buckets import error
from diagnosis import Doctor
from harness import MOAT, Client, check, has, peer, run, same, test


def findings(backup, *flags):
    status, out, err = backup.run("status", "-w", "json", *flags)
    found = [finding["id"] for finding in json.loads(out)["findings"]]
    same(status, int(bool(found)), err)
    return found


def restore(backup, *flags, status=0):
    """Restore to a file that is then deleted; return all output."""
    path = backup.scratch.sub("at.db")
    found, out, err = backup.run("restore", "--key", backup.key, "--out", path, *flags)
    same((found, os.path.exists(path)), (status, status == 0), out + err)
    if status == 0:
        os.remove(path)
    return out + err


def accept(backup):
    with open(backup.config, "a", encoding="ascii") as f:
        f.write(re.findall(r"accept-gaps-before: .*\n", backup.run("status")[1])[-1])


def doctor(backup, server, *flags):
    found = Doctor(backup.scratch, "--endpoints", server.url, "--command-timeout=30s", *flags).findings()
    return [name for name in found if name.startswith("backup-")]


def restart(server, backup=None, flags=()):
    """Start with an empty data directory, or with one from the backup."""
    server.kill()
    shutil.rmtree(server.data)
    if backup:
        backup("restore", "--key", backup.key, "--data-dir", server.data, *flags)
    server.start()
    return server.client()


def make_gap(backup, client, count=3):
    client.compact(put_all(client, [b"gap"] * count), physical=True)
    backup.once()


def fifty_keys(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    put_all(client, [b"v"] * 50)
    backup.once()
    return server, backup, backup.timelines()[0]


@test("a cluster that starts empty is reported, and its old data is kept until the loss is accepted",
      tier="ci")
def emptied(scratch):
    server, backup, old = fifty_keys(scratch)
    writer = backup.writer()
    client = restart(server)
    writer.until(lambda: writer.metric("lost_revision") == 51, "the metric")
    writer.logs("backup.data_lost")
    writer.stop()
    has(restore(backup, status=1), "revisions 1 to 51, from 2", f"--timeline {old} --revision 51")
    restore(backup, "--revision=1", status=1)
    has(backup.run("drill", "--key", backup.key)[2], "drill failed", "lost its data")
    for _ in range(2):  # later timelines pass the old revision
        make_gap(backup, client, 30)
    backup("prune", "--keep=0")
    same(findings(backup), ["data-lost", "drill-failed"])
    for source in ([], ["--backup", backup.config]):
        check("backup-data-lost" in doctor(backup, server, *source))
    has(restore(backup, "--timeline", old), "(50 keys, ")
    accept(backup)
    has(restore(backup), "(30 keys, ")
    backup("prune", "--keep=0")
    check(old not in backup.timelines())
    restart(server)
    backup.once()
    check("data-lost" in findings(backup), "a later loss is accepted too")


@test("a restore ends the report of lost data, and a rollback causes only a note", tier="ci")
def restored(scratch):
    server, backup, old = fifty_keys(scratch)
    for flags in (["--bump-revision=0"], []):
        restart(server)
        backup.once()
        same(findings(backup), ["data-lost"])
        restart(server, backup, ["--timeline", old, *flags])
        backup.once()
        same(findings(backup), [])
        has(restore(backup), "(50 keys, ")
    restart(server, backup, ["--timeline", old, "--revision=21", "--bump-revision=0"]).put(b"new", b"v")
    backup.once()
    same(findings(backup), [])
    has(restore(backup), "(21 keys, ", "note: the cluster was rolled back")


@test("an etcd that starts empty with another cluster ID is reported, although it has new keys")
def emptied_etcd(scratch):
    site = BackedUp(scratch, "3.4")
    put_all(site.client, [b"v"] * 50)
    site.save()
    site.server.kill()
    shutil.rmtree(site.server.data)
    site.server.flags.append("--initial-cluster-token=other")
    site.server.start()
    for n in range(10):
        site.ctl("put", f"k{n}", "v")
    site.backup("run", "--once")
    has(site.read("restore", "--out=at.db", status=1), "lost its data", "began at revision 11")


@test("an emptied cluster is reported although clients took it past its old revision; a rollback is not")
def emptied_and_written(scratch):
    for kind, etcdutl in (("moat", [MOAT, "etcdutl"]), ("3.7", [peer("etcd-3.7/etcdutl")])):
        site = BackedUp(scratch, kind)
        server = site.server
        put_all(site.client, [b"old"] * 30)
        site.save()
        site.read("restore", "--out=old.db", "--revision=21")
        server.kill()
        shutil.rmtree(server.data)
        server.start()
        site.client.channel.close()
        with Client(server.url.removeprefix("http://")) as client:
            put_all(client, [b"new"] * 40)
        site.backup("run", "--once")
        has(site.read("restore", "--out=at.db", status=1), "lost its data", "began at revision 41")
        server.kill()
        shutil.rmtree(server.data)
        same(run([*etcdutl, "snapshot", "restore", site.home + "/old.db", "--data-dir", server.data])[0], 0)
        server.start()
        site.backup("run", "--once")
        has(site.read("restore", "--out=at.db"), "(20 keys, ", "note: the cluster was rolled back")


@test("accepted gaps are listed but not reported, and later gaps are reported")
def accepted_gaps(scratch):
    server, backup, _ = fifty_keys(scratch)
    client = server.client()
    client.compact(51)
    for _ in range(3):
        last = put_all(client, [b"a", b"b"])
        backup.once()
    client.compact(last)
    backup.once("--base-every=1ms")
    os.remove(backup.path(backup.objects("log")[0]))
    make_gap(backup, client)
    same(backup.run("drill", "--key", backup.key)[0], 1)
    same(findings(backup, "--accept-compaction-gaps"), ["gap", "drill-failed"])
    accept(backup)
    backup("drill", "--key", backup.key)
    same(backup("status").count("Accepted gap: "), 2)
    writer = backup.writer()
    same(writer.metric("gaps"), 0)
    writer.stop()
    backup.once()
    same(doctor(backup, server) + doctor(backup, server, "--backup", backup.config), [])
    make_gap(backup, client)
    same((findings(backup), doctor(backup, server)), (["gap"], ["backup-gap"]))
    same(findings(backup, "--accept-compaction-gaps"), [])
    for wrong in ("1h", "2999-01-01"):
        has(backup.run("status", "--accept-gaps-before", wrong)[2], "expected a time in the past")


def deny(mock, keys, response=error(403, "AccessDenied")):
    mock.fault = lambda request: response if request.command == "GET" and request.key in keys else None


@test("an unreadable object is bypassed unless the restore needs it, and a server error is not damage")
def unreadable(scratch):
    server, client = started(scratch)
    mock, backup = in_mock(scratch, server)
    for flags in [["--base-every=1ms"]] * 3 + [[]]:
        last = put_all(client, [b"a", b"b"])
        backup.once(*flags)

    def named(part):
        return sorted(key for key in mock.objects if part in key)

    oldest = [named(kind)[0] for kind in (".manifest", "/log/", "/meta/", "/mark/")]
    for key in [*oldest, named(".000000")[-1]]:
        deny(mock, [key])
        has(restore(backup), f"Restored revision {last} ")
        check("damaged" in findings(backup), key)
    deny(mock, [*oldest, "etcd/moat-backup"], error(403, "InvalidObjectState"))
    has(restore(backup), f"Restored revision {last} ", "archive storage class")
    deny(mock, named("/log/")[-1:])
    has(restore(backup, status=1), "AccessDenied", f"--revision {last - 2}")
    deny(mock, mock.objects)
    restore(backup, status=2)
    backup.environment["AWS_MAX_ATTEMPTS"] = "1"
    deny(mock, oldest[:1], error(500, "InternalError"))
    restore(backup, status=1)
    same(backup.run("status")[0], 2)
    deny(mock, oldest[:1])
    client.put(b"later", b"v")
    has(backup.once(), "backup.damaged_object")
    has(backup.run("prune", "--keep=0")[1], "including 2 bases", f"to {last + 1} ")
    mock.fault = lambda r: error(403, "AccessDenied") if r.command == "GET" and "/base/" in r.key else None
    has(backup.run("run", "--once")[2], "the uploaded revisions cannot be restored", "AccessDenied")


@test("compacted history is left out of a drill and of an import, and a restore recommends --compact")
def history(scratch):
    server, backup, _ = fifty_keys(scratch)
    client = server.client()
    check("--compact" not in restore(backup))
    last = [client.put(b"k%d" % (n % 3), bytes(50_000)).header.revision for n in range(120)][-1]
    backup.once()
    client.compact(last - 4, physical=True)
    has(backup("drill", "--key", backup.key), " kB, from the base", "matches the cluster's hash")
    has(restore(backup, "--compact"), " kB).")
    path = scratch.sub("all.db")
    has(backup("restore", "--key", backup.key, "--out", path), " MB).", "restore with --compact")
    small = scratch.server("--quota-backend-bytes=4000000", data="small", log="small.log")
    same(run([MOAT, "etcdutl", "snapshot", "restore", path, "--data-dir", small.data,
              "--bump-revision=1000", "--mark-compacted"])[0], 0)
    check(os.path.getsize(f"{small.data}/moat/db") < 2_000_000)
    small.start()
    small.client().put(b"new", b"v")
    same(small.client().prefix(b"k").kvs, client.prefix(b"k").kvs)
