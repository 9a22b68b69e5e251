"""A full disk always has a way out: delete, compact, defragment, on each file system."""

import contextlib
import os
import re
import time

from full_disk import NO_SPACE, can_put, fill_disk, must_hold
from harness import MOAT, by_tier, check, has, knob, run, same, test, wait_for

FULL_S_MAX = 120
TXN_BYTES = 1 << 20
RESERVE_BYTES = 72 << 20  # 64 MiB, a sixteenth more, and what a batch may need
SAID = re.compile(rb"NOSPACE|\nmoat_no_space 1\n")


def fill(client, value, earlier=()):
    """Put until that is refused; return what was acknowledged, including the earlier puts."""
    acknowledged = dict(earlier)
    count = min(100, max(1, TXN_BYTES // len(value)))
    end = time.monotonic() + FULL_S_MAX
    while time.monotonic() < end:
        keys = [b"k/%06d" % (len(acknowledged) + n) for n in range(count)]
        try:
            done = client.txn(success=[{"put": {"key": key, "value": value}} for key in keys])
        except client.grpc.RpcError as error:
            same((error.code().name, error.details()), NO_SPACE)
            return acknowledged
        acknowledged.update(dict.fromkeys(keys, done.header.revision))
    return check(False, f"took {len(acknowledged)} puts, and the disk is full")


@contextlib.contextmanager
def expected(client, refusal):
    """What is done here ends with that refusal."""
    try:
        yield
    except client.grpc.RpcError as error:
        same((error.code().name, error.details()), refusal)
    else:
        check(False, "nothing was refused")


def make_room(client):
    """What an operator does."""
    deleted = client.delete(b"k/", range_end=b"k0", timeout=60)
    client.compact(deleted.header.revision, physical=True)
    client.call("/etcdserverpb.Maintenance/Defragment", timeout=60)


def told(server):
    """Who says that there is no room, of those whom operators ask."""
    ctl = [MOAT, "ctl", "--endpoints", server.address]
    texts = {
        "health": run(["curl", "-s", server.url + "/health"])[1],
        "metrics": run(["curl", "-s", server.url + "/metrics"])[1],
        "ctl endpoint health": run(ctl + ["endpoint", "health"])[2],
        "ctl alarm list": run(ctl + ["alarm", "list"])[1],
    }
    return [who for who, text in texts.items() if SAID.search(text)]


def fill_until_full(server, client, value):
    """Fill the disk until it stays full, and check that every source reports it.

    The database and the WAL compete for the last blocks, so the server can find room again
    just after it has rejected a write."""
    acknowledged = {}
    while True:
        recoveries = server.log().count("server.room_again")
        acknowledged = fill(client, value, acknowledged)
        reporting = told(server)
        if len(reporting) == 4 or server.log().count("server.room_again") == recoveries:
            same(len(reporting), 4, f"only these say that it is full: {reporting}")
            return acknowledged


def way_out(scratch, root, value):
    """Fill it, start anew on the full disk, make room, and go on."""
    server = scratch.server(data=root + "/data")
    taken = []
    for end in (server.stop, server.kill, server.kill):
        server.start()
        with server.client() as c:
            check(can_put(c), "a put, at first")
            acknowledged = fill_until_full(server, c, value)
        taken.append(f"{len(acknowledged) * len(value) / 1e6:.0f}")
        end()
        server.start()
        with server.client() as c:
            must_hold(c, acknowledged, value)
            make_room(c)
            wait_for(lambda: can_put(c), 15, f"puts after making room; took {taken} MB")
            wait_for(lambda: not told(server), 10, "all to say that there is room")
        server.kill()
    return f"took {', '.join(taken)} MB"


def _register(kind, megabytes, size):
    @test(f"{kind} of {megabytes} MB, values of {size} bytes: there is a way out when it is full",
          tier="ci" if kind == "ext4" else "soak")
    def _(scratch):
        if kind == "tmpfs":
            root = scratch.tmpfs("disk", f"size={megabytes}m")
        else:
            root = scratch.image("disk", kind, megabytes)
        return way_out(scratch, root, os.urandom(size))


SIZES = ((300, 1 << 20), (400, 4096), (700, 100000))
for _kind in ("tmpfs", "ext4", "xfs", "btrfs"):
    for _megabytes, _size in SIZES[: knob("MOAT_DISKS", by_tier(1, soak=3))]:
        _register(_kind, _megabytes, _size)


@test("a full disk: deletes leave room for the compaction that makes them worth it", tier="soak")
def deletes_and_compaction(scratch):
    root = scratch.tmpfs("disk", "size=250m")
    server = scratch.server("--max-txn-ops=5000", data=root + "/data")
    server.start()
    puts = 0
    with server.client() as c, expected(c, NO_SPACE):
        while True:  # small keys: to delete one takes nearly as much as to put it
            keys = [b"k/%07d" % (puts + i) for i in range(5000)]
            c.txn(success=[{"put": {"key": key, "value": b""}} for key in keys])
            puts += len(keys)
    deleted = compactions = 0
    with server.client() as c:
        with expected(c, NO_SPACE):
            c.delete(b"k/", range_end=b"k0", timeout=60)
        while deleted < puts:
            end = b"k/%07d" % (deleted + 100000)
            try:
                deleted += c.delete(b"k/", range_end=end, timeout=60).deleted
            except c.grpc.RpcError as error:
                same((error.code().name, error.details()), NO_SPACE)
                c.compact(c.status().header.revision, physical=True, timeout=120)
                compactions += 1
                check(compactions <= puts / 100000, "a compaction makes no room for deletes")
        c.compact(c.status().header.revision, physical=True, timeout=120)
        wait_for(lambda: can_put(c), 15, "puts after all is deleted")
    return f"{puts} keys, {compactions} compactions between"


@test("a log volume that others fill: the log makes do with the segments that it has", tier="ci")
def log_volume(scratch):
    root = scratch.tmpfs("volume", "size=200m")
    # A segment is reused after a database sync. On a busy disk, a slow sync would raise the alarm.
    server = scratch.server("--wal-dir", root + "/wal", data=scratch.tmpfs("disk", "size=2g") + "/data")
    server.start()
    value = os.urandom(1 << 20)
    with server.client() as c:
        for n in range(20):
            c.put(b"before/%d" % n, value)
        filler = fill_disk(root)
        for n in range(300):
            c.put(b"after/%d" % (n % 10), value)
        same(told(server), [], "these say that it is full")
        os.remove(filler)


@test("defrag gives back what deleted keys took, while clients are served, and the sizes say so", tier="ci")
def given_back(scratch):
    server = scratch.server()
    server.start()
    value = os.urandom(4000)
    with server.client() as c:
        for n in range(0, 10000, 100):
            keys = [b"k/%05d" % (n + i) for i in range(100)]
            c.txn(success=[{"put": {"key": key, "value": value}} for key in keys])
        full = c.status()
        for n in range(0, 10000, 5):  # four of five, so that what stays is everywhere
            last = c.delete(b"k/%05d" % n, range_end=b"k/%05d" % (n + 4)).header.revision
        c.compact(last, physical=True)
        c.call("/etcdserverpb.Maintenance/Defragment", timeout=60)
        left = c.status()
        check(left.db_size < full.db_size / 3, "from", full.db_size, "to", left.db_size)
        check(left.db_size <= 1.3 * left.db_size_in_use, left.db_size, "for", left.db_size_in_use)
        taken = os.stat(server.data + "/moat/db").st_blocks * 512
        check(taken <= 1.3 * left.db_size_in_use + RESERVE_BYTES, taken, "bytes of blocks")
        same(c.range(b"k/", range_end=b"k0", count_only=True).count, 2000)
    server.kill()
    server.start()
    with server.client() as c:
        kvs = c.prefix(b"k/").kvs
        same((len(kvs), all(kv.value == value for kv in kvs)), (2000, True))
    return f"{full.db_size / 1e6:.0f} MB to {left.db_size / 1e6:.0f}"


@test("free pages are given back unasked when they are many")
def given_back_unasked(scratch):
    server = scratch.server()
    server.start()
    value = os.urandom(1 << 20)
    with server.client() as c:
        for n in range(120):
            c.put(b"k/%03d" % n, value)
        c.compact(c.delete(b"k/", range_end=b"k0").header.revision, physical=True)
        wait_for(lambda: c.status().db_size < 10 << 20, 20, "120 MB to go back to the disk")


@test("the quota: there is a way out when it is used up")
def quota(scratch):
    server = scratch.server("--quota-backend-bytes", str(64 << 20))
    server.start()
    value = os.urandom(100000)
    with server.client() as c:
        acknowledged = fill(c, value)
        wait_for(lambda: len(told(server)) == 4, 10, "all to say that it is full")
        must_hold(c, acknowledged, value)
        make_room(c)
        same(run([MOAT, "ctl", "--endpoints", server.address, "alarm", "disarm"])[0], 0)
        check(can_put(c), "a put, after the alarm ended")
        same(told(server), [], "these say that it is full")


@test("a volume too small to begin on is refused with what it takes; one that became full is not")
def too_small(scratch):
    root = scratch.tmpfs("disk", "size=33m")
    server = scratch.server(data=root + "/data")
    filler = fill_disk(root)
    has(server.sentence(), root, "no space left", "it needs 32 MiB", "0 MiB are free")
    os.remove(filler)
    has(scratch.server("--max-request-bytes=8388608", data=server.data).sentence(), "it needs 98 MiB")
    server.start()
    with server.client() as c:
        for n in range(20):
            c.put(b"k/%d" % n, os.urandom(100000))
        c.put(b"k", b"v")
    server.stop()
    filler = fill_disk(root)
    server.start()
    with server.client() as c:
        same(c.value(b"k"), b"v")


@test("defrag answers after a compaction to revision 0, also after a restart")
def defrag_after_compact_zero(scratch):
    server = scratch.server()
    server.start()
    with server.client() as client:
        client.put(b"k")
        client.compact(0)
        client.raw("/etcdserverpb.Maintenance/Defragment", b"")
    server.stop()
    server.start()
    with server.client() as client:
        client.raw("/etcdserverpb.Maintenance/Defragment", b"")
