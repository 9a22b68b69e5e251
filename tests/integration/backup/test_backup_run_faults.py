"""`moat backup run` when the cluster's history changes under it, or the bucket fails."""

import concurrent.futures
import contextlib
import json
import os
import queue
import shutil
import signal
import threading

import buckets
import etcd
import watching
from backup_faults import in_mock, put_all, replace, started
from backuplab import Backup, contents, restored
from cluster import Cluster
from harness import MOAT, Client, check, free_port, has, run, same, test
from member_dir import snapshot, succeeds

ALL_AWAY = buckets.error(503, "SlowDown", "Please reduce your request rate.")


@test("a cluster with the same ID and the same last write, but another history, gets a new timeline")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    writer.confirms(put_all(client, [b"a", b"b", b"c"]))
    older = set(backup.timelines())
    writer.process.send_signal(signal.SIGSTOP)
    client = replace(server, [b"a", b"while running", b"c", b"d"])
    writer.process.send_signal(signal.SIGCONT)
    writer.confirms(5)
    writer.logs("history up to revision 4 differs")
    (new,) = set(backup.timelines()) - older
    same(contents(restored(backup, 5, "--timeline", new).client()), contents(client))
    writer.confirms(put_all(client, [b"e", b"f"]))
    writer.kill()
    client = replace(server, [b"a", b"while running", b"c", b"d", b"while stopped", b"f"])
    has(backup.once(), "backup.timeline_ended", "cause=diverged")
    (new,) = set(backup.timelines()) - older - {new}
    same(contents(restored(backup, 7, "--timeline", new).client()), contents(client))
    client = replace(server, [b"short"])
    has(backup.once(), "revision went back from 7 to 2")
    same(len(backup.timelines()), 4)


@test("another cluster, or a Raft term that went back or jumped, gets a new timeline")
def _(scratch):
    server, client = started(scratch)
    client.put(b"k0", b"same")
    server.stop()
    server.start()
    backup = Backup(scratch, server.url)
    backup.once()
    replace(server, [b"same"])
    has(backup.once(), "Raft term went back")
    server.stop()
    saved = snapshot(server)
    succeeds("rm", "-r", server.data)
    succeeds(MOAT, "import", "--snapshot", saved, "--data-dir", server.data)
    server.start()
    has(backup.once(), "Raft term jumped")
    other = scratch.server("--initial-cluster-token", "other", data="other")
    other.start()
    has(backup.once("--endpoints", other.url), "the cluster ID changed")
    same(len(backup.timelines()), 4)


@test("a cluster that was restored from the backup with a bumped revision gets a new timeline and no gap")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    writer.confirms(put_all(client, [b"a"]))
    server.kill()
    shutil.rmtree(server.data)
    backup("restore", "--key", backup.key, "--data-dir", server.data)
    server.start()
    client = server.client()
    last = put_all(client, [b"b"])
    writer.confirms(last)
    writer.stop()
    writer.logs("backup.timeline_ended")
    has(backup("status"), "no gaps")
    same(contents(restored(backup, last).client()), contents(client))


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
    writer.logs("backup.objects_lost")
    writer.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, writer.process.pid, os.WSTOPPED)  # a thread may still be deleting a mark
    for name in backup.objects():
        os.remove(backup.path(name))
    writer.process.send_signal(signal.SIGCONT)
    writer.until(lambda: backup.manifests() and writer.health()[0], "a base in the empty directory")
    writer.logs("backup.marker_lost")
    last = put_all(client, [b"c"])
    writer.stop()
    same(contents(restored(backup, last).client()), contents(client))


@test("the writer uploads users and roles again when their last copy is deleted or damaged")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    client.call("/etcdserverpb.Auth/RoleAdd", name="readers")
    earlier = backup.objects("meta")
    writer = backup.writer()
    for damage in (os.remove, lambda path: os.truncate(path, 100)):
        writer.until(lambda old=earlier: backup.objects("meta")[-1] not in old, "a new copy")
        earlier = backup.objects("meta")
        damage(backup.path(earlier[-1]))
        writer.logs(f"backup.objects_lost  object={earlier[-1]}")
    writer.stop()
    same((len(backup.manifests()), writer.log().count("backup.objects_lost")), (1, 2))
    same(restored(backup, 1).client().call("/etcdserverpb.Auth/RoleList").names, ["readers"])


@test("a failure to upload users and roles fails --once and /health, but does not hold back the keys")
def _(scratch):
    server, client = started(scratch)
    mock, backup = in_mock(scratch, server)
    backup.environment["AWS_MAX_ATTEMPTS"] = "1"
    mock.fault = lambda r: ALL_AWAY if r.command == "PUT" and "/meta/" in r.key else None
    writer = backup.writer(wait=False)
    writer.confirms(put_all(client, [b"a"]))
    writer.until(lambda: "SlowDown" in writer.health()[1], "the failure to be reported")
    writer.kill()
    status, _, said = backup.run("run", "--once", "--command-timeout", "2s")
    same(status, 1, said)


@test("a writer that stops with unsent logs of an ended timeline exits with status 1")
def _(scratch):
    server, client = started(scratch)
    mock, backup = in_mock(scratch, server)
    writer = backup.writer()
    mock.fault = lambda r: ALL_AWAY if r.command == "PUT" and "/log/" in r.key else None
    last = put_all(client, [b"only in the writer's memory"])
    writer.until(lambda: any("/log/" in key for _, key, _ in mock.requests), "the upload to begin")
    replace(server, [b"another history"])
    writer.until(lambda: writer.metric("timelines_total") == 2, "a new timeline")
    writer.process.send_signal(signal.SIGINT)
    writer.logs("shutting down")
    writer.stop(status=1)  # the second signal ends the waiting
    writer.logs(f"was uploaded from revision {last} to its end")


@test("two writers warn about each other, and the backup stays exact")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writers = [backup.writer(), backup.writer("--every", "170ms")]
    for writer in writers:
        writer.until(lambda w=writer: client.put(b"k", os.urandom(9)) and w.metric("other_writers") == 1,
                     "the other writer to be noticed")
        writer.logs("backup.other_writer")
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


@test("while the bucket is away, the writer reports it and stops reading; it then catches up", tier="ci")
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
    writer.logs("backup.recovered")  # the task that failed may be another one, with its own retry time
    check("timeline_ended" not in writer.log(), writer.log())
    check(writer.peak_kb() < 100_000, writer.peak_kb(), "KiB of memory")
    mock.fault = lambda request: ALL_AWAY
    last = put_all(client, [b"not uploaded"])
    writer.until(lambda: writer.metric("cluster_revision") == last, "the next probe")
    writer.process.send_signal(signal.SIGINT)
    writer.logs("shutting down")
    writer.stop(status=1)  # the second signal ends the waiting
    writer.logs(f"stopped before revisions {last} to {last} were uploaded")


class Relay:
    """A gRPC proxy in front of a real server. `watch` and `snapshot` can replace its streams: each gets
    the real responses, and yields those to send."""

    def __init__(self, scratch, client):
        self.client = client
        self.watch = self.snapshot = lambda responses: responses
        self.url = f"http://127.0.0.1:{free_port()}"
        self.server = client.grpc.server(concurrent.futures.ThreadPoolExecutor(16), handlers=[self])
        self.server.add_insecure_port(self.url.removeprefix("http://"))
        self.server.start()
        self.process = None  # tells the runner that there is no log
        scratch.servers.append(self)

    def service(self, details):
        def forward(requests, context):
            call = self.client.channel.stream_stream(details.method)(requests)
            context.add_callback(call.cancel)
            edit = {"Watch": self.watch, "Snapshot": self.snapshot}.get(details.method.split("/")[2], iter)
            try:
                yield from edit(call)
            except self.client.grpc.RpcError:
                context.abort(call.code(), call.details())

        return self.client.grpc.stream_stream_rpc_method_handler(forward)

    def kill(self):
        self.server.stop(0)


@test("a snapshot that does not match its checksum never becomes a base")
def _(scratch):
    _, client = started(scratch)
    relay = Relay(scratch, client)
    relay.snapshot = lambda responses: (raw.replace(b"original", b"modified") for raw in responses)
    client.put(b"key", b"original")
    backup = Backup(scratch, relay.url)
    writer = backup.writer(wait=False)
    writer.logs("does not match its SHA-256 checksum")
    same((backup.manifests(), writer.metric("revision"), writer.health()[0]), ([], 0, False))
    relay.snapshot = iter
    writer.confirms(2)


@test("the writer takes its base from another member if the followers' snapshots fail")
def _(scratch):
    cluster = Cluster(scratch, 3).start()
    leader = cluster.leader()
    leader.client().put(b"key", b"original")
    altering, failing = (Relay(scratch, m.client()) for m in cluster.members if m is not leader)
    altering.snapshot = lambda responses: (raw.replace(b"original", b"modified") for raw in responses)
    failing.snapshot = lambda responses: [b"\xff"]
    backup = Backup(scratch, f"{altering.url},{leader.url},{failing.url}")
    has(backup.writer().log(), "SHA-256 checksum", f"endpoint={failing.url}")
    backup("drill", "--key", backup.key)


@contextlib.contextmanager
def short_lease(client):
    """A change that leaves no trace when it is undone."""
    lease = client.call("/etcdserverpb.Lease/LeaseGrant", ttl=3600).id
    yield
    client.call("/etcdserverpb.Lease/LeaseRevoke", id=lease)


def restored_leases(backup):
    return json.loads(backup("restore", "--key", backup.key, "--out", "/dev/null", "-w", "json"))["leases"]


@test("a lease that existed only while a base was taken is not restored after it has ended")
def _(scratch):
    _, client = started(scratch)
    relay = Relay(scratch, client)
    backup = Backup(scratch, relay.url)

    def with_a_lease(responses):
        responses.cancel()
        relay.snapshot = iter
        with short_lease(client):
            return list(client.channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")(b""))

    writer = backup.writer("--base-every", "2s", "--every", "1h")  # no check sees the lease
    writer.until(lambda: backup.objects("meta"), "a meta object")
    relay.snapshot = with_a_lease
    writer.until(lambda: relay.snapshot is iter and len(backup.manifests()) > 1, "the second base")
    writer.stop()
    same(restored_leases(backup), 0)


@test("a lease that only a second writer has seen is not restored after that writer has stopped")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    writer.until(lambda: backup.objects("meta"), "a meta object")
    writer.process.send_signal(signal.SIGSTOP)
    with short_lease(client):
        backup.once()
    same(restored_leases(backup), 1)
    theirs = backup.objects("meta")[-1]
    writer.process.send_signal(signal.SIGCONT)
    writer.until(lambda: backup.objects("meta")[-1] != theirs, "a new meta object")
    same(restored_leases(backup), 0)


@test("a watch that skips a revision, or never sends it, ends the timeline")
def _(scratch):
    _, client = started(scratch)
    relay = Relay(scratch, client)
    relay.watch = lambda responses: (raw for raw in responses if b"hidden" not in raw)
    backup = Backup(scratch, relay.url)
    writer = backup.writer()
    writer.confirms(put_all(client, [b"hidden", b"shown"]))
    writer.logs("sent revision 3 after revision 1")
    same(contents(restored(backup, 3).client()), contents(client))
    writer.stop()
    last = put_all(client, [b"hidden"])
    relay.watch = lambda responses: (without(b"hidden", raw) for raw in responses)
    writer = backup.writer("--command-timeout", "300ms", wait=False)
    writer.logs("has no events after revision 3")
    relay.watch = iter
    writer.confirms(last)


def without(value, raw):
    response = watching.RESPONSE.decode(raw)
    events = [{"kv": vars(event.kv)} for event in response.events if event.kv.value != value]
    return watching.RESPONSE.encode(header=vars(response.header), events=events) if response.events else raw


@test("a revision whose deletions etcd 3.4 has compacted away is not logged without them")
def _(scratch):
    server = etcd.Etcd(scratch, "3.4", "etcd", f"http://127.0.0.1:{free_port()}")
    server.flags = ["--heartbeat-interval", "10", "--election-timeout", "100"]
    server.start()
    client = Client(server.url.removeprefix("http://"))
    put_all(client, [b"doomed"])
    relay = Relay(scratch, client)
    backup = Backup(scratch, relay.url)
    backup.once()

    def compact_between_batches(responses):
        relay.watch = iter
        yield next(responses)  # the watch is created
        yield next(responses)  # revision 2
        client.txn(success=[{"delete_range": {"key": b"k0"}}, {"put": {"key": b"new"}}])
        client.put(b"later")
        client.compact(3, physical=True)
        with watching.Stream(client) as late:
            late.create(b"\0", range_end=b"\0", start_revision=3)
            yield late.raw()
        for _ in responses:
            pass

    relay.watch = compact_between_batches
    writer = backup.writer(wait=False)
    writer.confirms(4)
    writer.logs("backup.timeline_ended", "compacted at revision 3")
    same(contents(restored(backup, 4).client()), contents(client))


@test("the writer also doubts the revision after a batch whose header a gRPC proxy has lowered")
def lowered(scratch):
    server = etcd.Etcd(scratch, "3.4", "etcd", f"http://127.0.0.1:{free_port()}")
    server.flags = ["--heartbeat-interval", "10", "--election-timeout", "100"]
    server.start()
    client = Client(server.url.removeprefix("http://"))
    put_all(client, [b"doomed"])
    relay = Relay(scratch, client)
    backup = Backup(scratch, relay.url)
    backup.once()
    batches = queue.Queue()

    def from_queue(responses):
        relay.watch = iter
        yield next(responses)  # the watch is created
        yield next(responses)  # revision 2
        yield batches.get(timeout=60)
        yield batches.get(timeout=60)
        for _ in responses:
            pass

    def send_since(revision):
        with watching.Stream(client) as late:
            late.create(b"\0", range_end=b"\0", start_revision=revision)
            batches.put(late.raw())

    relay.watch = from_queue
    writer = backup.writer()
    writer.confirms(2)
    client.put(b"a")
    client.put(b"b")
    send_since(3)
    writer.confirms(4)
    client.txn(success=[{"delete_range": {"key": b"k0"}}, {"put": {"key": b"new"}}])
    client.compact(5, physical=True)
    send_since(5)
    writer.logs("backup.timeline_ended", "compacted at revision 5")
    writer.confirms(5)
    same(contents(restored(backup, 5).client()), contents(client))


@test("a revision that is too large for a log, or for a watch, begins a new timeline without a gap",
      tier="ci")
def _(scratch):
    server, client = started(scratch)
    relay = Relay(scratch, client)
    refusal = watching.RESPONSE.encode(canceled=True,
                                       cancel_reason="etcdserver: too many events in one revision")
    relay.watch = lambda responses: (refusal if b"refused" in raw else raw for raw in responses)
    backup = Backup(scratch, relay.url)
    writer = backup.writer()
    writer.confirms(put_all(client, [b"refused"]))
    writer.logs("too large for a watch")
    writer.stop()
    client.put(b"kept")
    writer = backup.writer("--endpoints", server.url)
    for n in range(18):
        client.put(b"large/" + os.urandom(1 << 20), b"%d" % n)
    last = client.delete(b"large/", range_end=b"large0").header.revision
    writer.confirms(last)
    writer.logs(f"revision {last} is too large for a log object")
    has(backup("status"), "no gaps")
    same(contents(restored(backup, last).client()), contents(client))
