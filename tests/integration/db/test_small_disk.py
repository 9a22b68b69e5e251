"""A small database takes little disk space, and still recovers from a full disk."""

import itertools
import os
import time
from concurrent.futures import ThreadPoolExecutor

import slow_syncs
from full_disk import NO_SPACE, can_put, fill_disk, must_hold
from harness import check, run, same, test, wait_for
from metrics_page import scrape

WRITERS = 20
MIB = 1 << 20


def disk_usage(path):
    return int(run(["du", "-sB1", path])[1].split()[0])


def burst_until_full(client, value):
    """Write concurrently until every writer is refused, and return the acknowledged revisions."""
    acknowledged = {}
    numbers = itertools.count()

    def write(_):
        while True:
            keys = [b"k/%06d" % next(numbers) for _ in range(max(1, MIB // len(value)))]
            try:
                done = client.txn(success=[{"put": {"key": key, "value": value}} for key in keys])
            except client.grpc.RpcError as error:
                return error.code().name, error.details()
            acknowledged.update(dict.fromkeys(keys, done.header.revision))

    with ThreadPoolExecutor(WRITERS) as pool:
        same(set(pool.map(write, range(WRITERS))), {NO_SPACE})
    return acknowledged


def register(size, tier):
    @test(f"a burst of {size}-byte values on a slow, full disk leaves room to delete and compact", tier=tier)
    def _(scratch):
        root = scratch.tmpfs("disk", "size=40m")
        # A WAL on the full disk would slow the burst down.
        wal = scratch.tmpfs("wal", "size=200m") + "/wal"
        server = scratch.server("--max-txn-ops=10000", "--wal-dir", wal, data=root + "/data")
        server.environment = slow_syncs.database_environment(scratch.sub(""))
        server.start()
        fill_disk(root)
        value = os.urandom(size)
        with server.client() as client:
            acknowledged = burst_until_full(client, value)
        server.kill()
        server.environment = {}
        server.start()
        with server.client() as client:
            must_hold(client, acknowledged, value)
            half = [{"delete_range": {"key": key}} for key in sorted(acknowledged)[::2]]
            client.compact(client.txn(success=half).header.revision, physical=True)
            client.compact(client.delete(b"k/", range_end=b"k0").header.revision, physical=True)
            wait_for(lambda: can_put(client), 15, "puts to work again")


register(1500000, "ci")
register(2100, "ci")
register(15000, "soak")


@test("free pages that defrag returned do not count as data for the reserve", tier="ci")
def holes(scratch):
    server = scratch.server(data=scratch.tmpfs("disk", "size=40m") + "/data")
    server.start()
    with server.client() as client:
        for size in (MIB, 1500000):
            burst_until_full(client, bytes(size))
            client.compact(client.delete(b"k/", range_end=b"k0").header.revision, physical=True)
            client.call("/etcdserverpb.Maintenance/Defragment", timeout=60)
            wait_for(lambda: can_put(client), 15, "puts to work again")
    server.stop()
    run(["truncate", "--reference", server.data + "/moat/db", server.data + "/moat/db"])  # frees the reserve
    server.start()
    check(disk_usage(server.data + "/moat/db") < 20 * MIB, "the reserve is too large for an empty database")


@test("the tombstones of many small keys do not keep a disk full", tier="soak")
def tombstones(scratch):
    root = scratch.tmpfs("disk", "size=40m")
    server = scratch.server("--max-txn-ops=1000", data=root + "/data")
    server.start()
    with server.client() as client:
        fill_disk(root)
        for n in range(40):
            client.txn(success=[{"put": {"key": b"k/%d/%d" % (n, i)}} for i in range(1000)])
        burst_until_full(client, bytes(MIB))
        client.compact(client.delete(b"k/", range_end=b"k0").header.revision, physical=True)
        wait_for(lambda: can_put(client), 15, "puts to work again")


@test("a data directory with one key stays below 30 MB, also after a restart")
def one_key(scratch):
    server = scratch.server()
    for _ in range(2):
        server.start()
        with server.client() as client:
            client.put(b"k", b"v")
        running = disk_usage(server.data)
        server.stop()
        used = max(running, disk_usage(server.data))
        check(used < 30e6, used, "bytes")
    return f"{used / 1e6:.0f} MB"


@test("the WAL is trimmed by size, long before --snapshot-count entries", tier="ci")
def trimmed_by_size(scratch):
    server = scratch.server()
    server.start()
    with server.client() as client:
        for _ in range(200):
            client.put(b"k", bytes(MIB))

        def is_trimmed():
            client.put(b"small")  # the WAL keeps the entries of the last commit
            return disk_usage(server.data + "/moat/wal") < 100 * MIB

        wait_for(is_trimmed, 30, "the WAL to shrink")
        return f"{(disk_usage(server.data) - client.status().db_size) / 1e6:.0f} MB besides the data"


@test("steady small writes share database commits, and survive kill -9 before their commit", tier="ci")
def shared_commits(scratch):
    server = scratch.server()
    server.start()
    commits = "etcd_disk_backend_commit_duration_seconds_count"
    before = scrape(server.address)[commits]
    begun = time.monotonic()
    acknowledged = {}
    with server.client() as client:
        for key in (b"k/%d" % n for n in range(100)):
            acknowledged[key] = client.put(key, b"v").header.revision
            time.sleep(0.02)
    count = scrape(server.address)[commits] - before
    # On any machine: the start, ten pauses, and then one pause and one time limit per delay.
    check(count <= 13 + 2 * (time.monotonic() - begun) / 4.9, count, "commits")
    server.kill()
    server.start()
    with server.client() as client:
        must_hold(client, acknowledged, b"v")
    return f"{count:.0f} commits"
