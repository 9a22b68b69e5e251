"""Data that is not in the page cache: the event loop leaves the disk reads to worker threads."""

import os
import subprocess

import pb
from harness import LeftOut, check, same, test
from watching import Stream

KEYS = 1500
# Some tree pages are read at the first commit, and the loop's other tables are read directly.
LOOP_FAULTS_MAX = 20
COLD_BYTES_MIN = 200 * 4096  # a step that reads less from the disk proves nothing
QUICK = ["--heartbeat-interval=10", "--election-timeout=100"]
MOD, VALUE = 2, 3  # targets of a comparison
SORT_BY_VALUE = 4
SOME = range(0, KEYS, 5)


def key(i):
    return b"k/%05d" % i


def value(i, version):
    """Values inside the leaf pages, on pages of their own, and in packs."""
    return b"%05d.%d " % (i, version) * (150, 1000, 280, 530)[i % 4]


def number_in(path, name):
    with open(path, encoding="ascii") as lines:
        return next(int(line.split()[1]) for line in lines if line.startswith(name))


def loop_faults(pid):
    with open(f"/proc/{pid}/task/{pid}/stat", encoding="ascii") as stat:
        return int(stat.read().rpartition(")")[2].split()[9])


def filled(scratch):
    """A stopped server in which every key has two versions."""
    kind = subprocess.check_output(["stat", "-f", "-c", "%T", scratch.sub("")], text=True)
    if kind.strip() == "tmpfs" or not os.path.exists("/proc/self/io"):
        raise LeftOut("needs a file system on a disk, and the kernel's I/O accounting")
    server = scratch.server(*QUICK)
    server.start()
    with server.client() as client:
        for version in (1, 2):
            for first in range(0, KEYS, 100):
                puts = [{"key": key(i), "value": value(i, version)} for i in range(first, first + 100)]
                client.txn(success=[{"put": put} for put in puts])
    server.stop()
    return server


def runs_cold(server, step):
    """Run the step on a new process whose database is not in the page cache."""
    server.start()
    pid = server.process.pid
    with server.client() as client:
        client.range(b"none")
        with open(os.path.join(server.data, "moat", "db"), "rb") as db:
            os.fsync(db.fileno())
            os.posix_fadvise(db.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        faults, read = loop_faults(pid), number_in(f"/proc/{pid}/io", "read_bytes")
        step(client)
        faults, read = loop_faults(pid) - faults, number_in(f"/proc/{pid}/io", "read_bytes") - read
    check(read >= COLD_BYTES_MIN, step.__name__, "read only", read, "bytes from the disk")
    check(faults <= LOOP_FAULTS_MAX, step.__name__, "had", faults, "major faults in the loop")
    server.stop()


def gets(client):
    for i in SOME:
        same(client.value(key(i)), value(i, 2))


def small_ranges(client):
    for i in SOME:
        found = client.range(key(i), range_end=key(i + 2)).kvs
        same([pair.value for pair in found], [value(i, 2), value(i + 1, 2)])


def large_range(client):
    same([pair.value for pair in client.prefix(b"k/").kvs], [value(i, 2) for i in range(KEYS)])


def sorted_range(client):
    found = client.prefix(b"k/", sort_target=SORT_BY_VALUE, sort_order=2, limit=1).kvs
    same(found[0].key, key(KEYS - 1))


def streamed_range(client):
    path = "/etcdserverpb.KV/RangeStream"
    request = pb.RANGE.encode(key=b"k/", range_end=b"k0")
    parts = client.channel.unary_stream(path)(request, timeout=60)
    found = [pair.value for part in parts for pair in pb.RANGE_STREAM_REPLY.decode(part).range.kvs]
    same(found, [value(i, 2) for i in range(KEYS)])


def read_transactions(client):
    for i in SOME:
        equal = {"target": VALUE, "key": key(i), "value": value(i, 2)}
        reply = client.txn(compare=[equal], success=[{"range": {"key": key(i + 1)}}])
        same(reply.responses[0].range.kvs[0].value, value(i + 1, 2))


def events(stream, count):
    found = []
    while len(found) < count:
        found += stream.next().events
    return found


def watch_history(client):
    with Stream(client) as stream:
        stream.create(b"k/", range_end=b"k0", start_revision=2 + KEYS // 100, prev_kv=True)
        found = [(event.prev_kv.value, event.kv.value) for event in events(stream, KEYS)]
    same(found, [(value(i, 1), value(i, 2)) for i in range(KEYS)])


def hash_kv(client):
    client.call("/etcdserverpb.Maintenance/HashKV")


def watched_updates(client):
    """As kube-apiserver makes them: compare the revision, while a watcher wants previous values."""
    with Stream(client) as stream:
        stream.create(b"k/", range_end=b"k0", prev_kv=True)
        for i in SOME:
            unchanged = {"target": MOD, "key": key(i), "mod_revision": 2 + (KEYS + i) // 100}
            put = {"key": key(i), "value": value(i, 3)}
            check(client.txn(compare=[unchanged], success=[{"put": put}]).succeeded)
        found = [event.prev_kv.value for event in events(stream, len(SOME))]
    same(found, [value(i, 2) for i in SOME])


def writes_with_previous_values(client):
    for i in SOME:
        same(client.put(key(i + 1), b"new", prev_kv=True).prev_kv.value, value(i + 1, 2))
        same(client.delete(key(i + 3), prev_kv=True).prev_kvs[0].value, value(i + 3, 2))


def compaction(client):
    client.compact(client.status().header.revision, physical=True)


@test("gets, ranges and read-only transactions of cold keys cause no page faults in the loop", tier="ci")
def reads(scratch):
    server = filled(scratch)
    for step in (gets, small_ranges, large_range, sorted_range, streamed_range, read_transactions):
        runs_cold(server, step)


@test("watches, hashes, writes and compaction of cold keys cause no page faults in the loop", tier="ci")
def others(scratch):
    server = filled(scratch)
    for step in (watch_history, hash_kv, watched_updates, writes_with_previous_values, compaction):
        runs_cold(server, step)
