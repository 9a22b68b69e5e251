"""A start from the checkpoint of the index: it reads little, and never trusts a wrong file."""

import os
import shutil
import struct
from pathlib import Path

from harness import MOAT, LeftOut, Server, check, run, same, test, wait_for
from previous_release import PREVIOUS, require
from watching import RESPONSE, Stream

SAVED, LOADED, IGNORED = (f"index.checkpoint_{what}" for what in ("saved", "loaded", "ignored"))
VALUE = b"v" * 4000  # one page, which a full scan must read
TXNS = 170  # of 100 values: just over the 64 MiB from which a checkpoint is written
WHOLE_WAL = f"--max-request-bytes={32 << 20}"  # all entries fit into the two segments that are kept


class PreviousServer(Server):
    """A server of the previous release."""

    def command(self):
        return [PREVIOUS, *super().command()[1:]]


def path(server, name):
    return os.path.join(server.data, "moat", name)


def fill(server, prefix=b"/k/"):
    with server.client() as client:
        for t in range(TXNS):
            puts = [{"key": b"%s%03d/%02d" % (prefix, t, i), "value": VALUE} for i in range(100)]
            client.txn(success=[{"put": put} for put in puts])
    wait_for(lambda: SAVED in server.log(), 60, "a checkpoint")


def keys(server):
    with server.client() as client:
        found = client.prefix(b"/", keys_only=True).kvs
    return [(kv.key, kv.create_revision, kv.mod_revision, kv.version, kv.lease) for kv in found]


def start(server, *events):
    with open(server.log_path, "wb"):
        pass
    server.start()
    server.logs(*events)


def cold_start_bytes(server, *events):
    """Start with the database and the checkpoint evicted from the page cache; return the bytes read."""
    for name in ("db", "index"):
        if os.path.exists(path(server, name)):
            with open(path(server, name), "rb") as f:
                os.fsync(f.fileno())
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    for segment in Path(path(server, "wal")).glob("*.seg"):
        segment.read_bytes()  # the WAL is written past the page cache, and must not count
    start(server, *events)
    try:
        with open(f"/proc/{server.process.pid}/io", encoding="ascii") as f:
            return int(dict(line.split(": ") for line in f)["read_bytes"])
    except FileNotFoundError:
        raise LeftOut("this kernel does not count the bytes that a process reads") from None


@test("after kill -9, a cold start reads less than a fifth of the database", tier="ci")
def reads_little(scratch):
    server = scratch.server("--scrub-interval", "0")
    server.start()
    with server.client() as client:
        lease = client.call("/etcdserverpb.Lease/LeaseGrant", ttl=3600).id
        client.put(b"/leased", lease=lease)
        fill(server)
        client.compact(client.put(b"/k/000/00", b"new").header.revision // 2)
        client.delete(b"/k/000/01")
    before = keys(server)
    server.kill()
    size = os.path.getsize(path(server, "db"))
    with_checkpoint = cold_start_bytes(server, LOADED)
    same(keys(server), before)
    with server.client() as client:
        client.call("/etcdserverpb.Lease/LeaseRevoke", id=lease)
        same(client.value(b"/leased"), None)
    server.stop()
    os.remove(path(server, "index"))
    if cold_start_bytes(server) < size // 2:
        raise LeftOut("this file system cannot evict a file from memory")
    check(with_checkpoint < size // 5, "read", with_checkpoint, "of", size, "bytes")


@test("the checkpoint survives defragmentation, and is ignored if damaged or beside an older database",
      tier="ci")
def wrong_files(scratch):
    server = scratch.server(WHOLE_WAL)
    server.start()
    server.stop()
    shutil.copy(path(server, "db"), scratch.sub("old-db"))
    server.start()
    fill(server)
    before = keys(server)
    server.stop()
    same(run([MOAT, "etcdutl", "defrag", "--data-dir", server.data])[0], 0)
    start(server, LOADED)
    same(keys(server), before)
    server.stop()

    os.truncate(path(server, "index"), os.path.getsize(path(server, "index")) - 1)
    start(server, IGNORED)
    same(keys(server), before)
    server.stop()

    shutil.copy(scratch.sub("old-db"), path(server, "db"))
    start(server, IGNORED, "not written for this database")
    same(keys(server), before)  # from the WAL


def with_damaged_revision(scratch, main, sub):
    """A server that started from its checkpoint, and whose row of revision 10.99 has another number."""
    server = scratch.server(WHOLE_WAL, "--scrub-interval", "0")
    server.start()
    fill(server)
    server.stop()
    with open(path(server, "db"), "r+b") as db:
        stored = db.read()
        db.seek(0)
        db.write(stored.replace(struct.pack(">QcQ", 10, b"_", 99), struct.pack(">QcQ", main, b"_", sub)))
    start(server, LOADED)
    return server


def is_repaired(server):
    server.logs("storage.repaired")
    same(len(keys(server)), TXNS * 100)


@test("a damaged revision number fails a watch, instead of ending its history early", tier="ci")
def revision_out_of_order(scratch):
    server = with_damaged_revision(scratch, 10 + (1 << 32), 99)
    with server.client() as client, Stream(client) as stream:
        stream.send(create={"key": b"/k/100/00", "start_revision": 2})
        for raw in iter(stream.raw, None):
            same(RESPONSE.decode(raw).events, [])
    is_repaired(server)


@test("an impossible revision number fails a snapshot", tier="ci")
def revision_out_of_range(scratch):
    server = with_damaged_revision(scratch, 10, 99 + (1 << 63))
    status = run([MOAT, "ctl", "--endpoints", server.url, "snapshot", "save", scratch.sub("snapshot")])[0]
    check(status != 0, "a snapshot was saved")
    is_repaired(server)


@test("a compaction finds a damaged revision number that is still in order", tier="ci")
def revision_in_order(scratch):
    server = with_damaged_revision(scratch, 10, 99 + 256)
    with server.client() as client:
        client.refused(client.compact, client.put(b"/k/008/99", b"second").header.revision, physical=True)
    is_repaired(server)
    with server.client() as client:
        same(client.value(b"/k/008/99"), b"second")


@test("with the initial corruption check, a start does not use the checkpoint", tier="ci")
def verifying(scratch):
    server = scratch.server()
    server.start()
    fill(server)
    server.stop()
    server.flags.append("--initial-corrupt-check")
    start(server)
    check(LOADED not in server.log(), server.log())


@test("the previous release ignores the checkpoint, and its writes and compactions are not lost", tier="ci")
def previous_release(scratch):
    require(PREVIOUS)
    old = PreviousServer(scratch, log="old-log")
    scratch.servers.append(old)
    old.start()
    old.stop()
    server = scratch.server()
    server.start()
    fill(server)
    server.stop()
    for key, compacts, event in ((b"/k/000/00", False, LOADED), (b"/k/000/01", True, IGNORED)):
        old.start()
        with old.client() as client:
            client.delete(key)
            revision = client.put(b"/by-old", key).header.revision
            if compacts:
                client.compact(revision, physical=True)
        before = keys(old)
        old.stop()
        start(server, event)
        same(keys(server), before)
        server.stop()
