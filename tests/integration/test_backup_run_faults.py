"""`moat backup run` when the cluster's history changes under it, or the bucket fails."""

import os
import shutil
import signal
import threading

import buckets
from backuplab import Backup, contents, restored
from harness import check, has, run, same, test

ALL_AWAY = buckets.error(503, "SlowDown", "Please reduce your request rate.")


def started(scratch):
    server = scratch.server()
    server.start()
    return server, server.client()


def put_all(client, values):
    return [client.put(b"k%d" % n, value).header.revision for n, value in enumerate(values)][-1]


def replace(server, values):
    """Start again with the same cluster ID and the same Raft term, but other writes."""
    server.kill()
    shutil.rmtree(server.data)
    server.start()
    client = server.client()
    put_all(client, values)
    return client


def in_mock(scratch, server):
    mock = buckets.Mock(scratch)
    return mock, Backup(scratch, server.url, "--s3-endpoint", mock.endpoint, "--s3-path-style",
                        target=f"s3://{buckets.BUCKET}/etcd", environment=buckets.environment(scratch.path))


@test("a cluster with the same ID and the same last write, but another history, gets a new timeline")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    writer.confirms(put_all(client, [b"a", b"b", b"c"]))
    writer.process.send_signal(signal.SIGSTOP)
    client = replace(server, [b"a", b"while running", b"c", b"d"])
    writer.process.send_signal(signal.SIGCONT)
    writer.confirms(5)
    has(writer.log(), "history up to revision 4 differs")
    same(contents(restored(backup, 5).client()), contents(client))
    writer.confirms(put_all(client, [b"e", b"f"]))
    writer.kill()
    client = replace(server, [b"a", b"while running", b"c", b"d", b"while stopped", b"f"])
    has(backup.once(), "backup.timeline_ended", "cause=diverged")
    same(contents(restored(backup, 7).client()), contents(client))
    client = replace(server, [b"short"])
    has(backup.once(), "revision went back from 7 to 2")
    same(len(backup.timelines()), 4)


@test("another cluster, or a Raft term that went back, gets a new timeline")
def _(scratch):
    server, client = started(scratch)
    client.put(b"k0", b"same")
    server.stop()
    server.start()
    backup = Backup(scratch, server.url)
    backup.once()
    replace(server, [b"same"])
    has(backup.once(), "Raft term went back")
    other = scratch.server("--initial-cluster-token", "other", data="other")
    other.start()
    has(backup.once("--endpoints", other.url), "the cluster ID changed")
    same(len(backup.timelines()), 3)


@test("compaction behind the writer is harmless, and compaction past it makes a base and a named gap")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    last = put_all(client, [b"a", b"b", b"c"])
    backup.once()
    client.compact(last, physical=True)
    last = put_all(client, [b"d"])
    backup.once()
    same(len(backup.timelines()), 1)
    compacted = put_all(client, [b"e", b"f", b"g"])
    client.compact(compacted, physical=True)
    newest = put_all(client, [b"h"])
    writer = backup.writer()
    writer.logs(f"compacted at revision {compacted}", f"backup.gap  first={last + 1}  last={compacted - 1}")
    same((writer.metric("gaps"), writer.metric("revision")), (1, newest))
    same(contents(restored(backup, compacted).client()), contents(client, compacted))


@test("the writer takes a new base when a log is deleted, and when the whole directory is emptied")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    for value in (b"a", b"b"):
        writer.confirms(put_all(client, [value]))
    os.remove(backup.path(backup.objects("log")[0]))
    writer.until(lambda: len(backup.manifests()) == 2 and writer.health()[0], "a second base")
    has(writer.log(), "backup.objects_lost")
    writer.process.send_signal(signal.SIGSTOP)
    for name in backup.objects():
        os.remove(backup.path(name))
    writer.process.send_signal(signal.SIGCONT)
    writer.until(lambda: backup.manifests() and writer.health()[0], "a base in the empty directory")
    has(writer.log(), "backup.marker_lost")
    last = put_all(client, [b"c"])
    writer.stop()
    same(contents(restored(backup, last).client()), contents(client))


@test("two writers warn about each other, and the backup stays exact")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writers = [backup.writer(), backup.writer("--every", "170ms")]
    for writer in writers:
        writer.until(lambda w=writer: client.put(b"k", os.urandom(9)) and w.metric("other_writers") == 1,
                     "the other writer to be noticed")
        has(writer.log(), "backup.other_writer")
    last = put_all(client, [b"a", b"b"])
    for writer in writers:
        writer.stop()
    same(len(backup.timelines()), 1)
    same(contents(restored(backup, last).client()), contents(client))


@test("a forged log does not make the writer skip revisions")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    put_all(client, [b"a"])
    backup.once()
    real = backup.objects("log")[0]
    shutil.copy(backup.path(real), backup.path(real.replace("02-", "03-", 2)))
    last = put_all(client, [b"b", b"c"])
    has(backup.once(), "backup.damaged_object")
    same(len(backup.timelines()), 1)
    same(contents(restored(backup, last).client()), contents(client))


@test("logs keep flowing while a base uploads, and a failed base leaves no parts")
def _(scratch):
    server, client = started(scratch)
    mock, backup = in_mock(scratch, server)
    backup.once()
    before = {key for key in mock.objects if "/base/" in key}
    uploading, release = threading.Event(), threading.Event()

    def hold_part(request):
        if request.command != "PUT" or "/base/" not in request.key:
            return None
        uploading.set()
        release.wait(60)
        mock.objects[request.key] = request.body
        return buckets.error(403, "AccessDenied")

    mock.fault = hold_part
    writer = backup.writer("--base-every", "1ms")
    writer.until(uploading.is_set, "a base to begin")
    writer.confirms(put_all(client, [b"a", b"b"]))
    mock.fault = lambda r: ALL_AWAY if r.command == "PUT" and "/base/" in r.key else None
    release.set()
    writer.logs('task="upload a base"', "AccessDenied")
    same(writer.health()[0], False)
    writer.until(lambda: any(method == "DELETE" and "/base/" in key for method, key, _ in mock.requests)
                 and {key for key in mock.objects.copy() if "/base/" in key} == before, "the part to go")


@test("while the bucket is away, the writer reports it and stops reading; it then catches up")
def _(scratch):
    server, client = started(scratch)
    mock, backup = in_mock(scratch, server)
    writer = backup.writer()
    mock.fault = lambda request: ALL_AWAY
    for _ in range(32):
        last = client.put(b"large", os.urandom(1 << 20)).header.revision
    writer.until(lambda: "SlowDown" in writer.health()[1], "the failure to be reported")
    writer.until(lambda: writer.metric("cluster_revision") == last, "the next probe")
    same(writer.metric("revision"), 1)
    check(writer.metric("errors_total") > 0, "no error was counted")
    has(run(["curl", "-s", server.url + "/metrics"])[1].decode(), "mvcc_slow_watcher_total 1")
    mock.fault = lambda request: None
    writer.confirms(last)
    has(writer.log(), "backup.recovered")
    check("timeline_ended" not in writer.log(), writer.log())
    mock.fault = lambda request: ALL_AWAY
    last = put_all(client, [b"not uploaded"])
    writer.until(lambda: writer.metric("cluster_revision") == last, "the next probe")
    writer.process.send_signal(signal.SIGINT)
    writer.logs("shutting down")
    writer.stop(status=1)  # the second signal ends the waiting
    has(writer.log(), f"stopped before revisions {last} to {last} were uploaded")
