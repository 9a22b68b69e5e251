"""kill -9, again and again under load: what was acknowledged is there, and nothing is there twice.

The loader sends puts of keys that are never used again, puts on a few keys that many lives share,
and txns of two puts, each with a value of its own. It notes what it attempted, and what was
acknowledged with which revision. After each start the last lives are looked at key by key, and the
whole by its count; at the end, everything and the history of each shared key."""

import random
import time

import h2
import pb
from harness import by_tier, check, knob, percentile, same, test
from loader import TXN, Loader

LIVES_LOOKED_AT = 2
KILLS = knob("MOAT_KILLS", by_tier(10, soak=200))
LIFE_S_MAX = 0.3
PAGE = 10000


def read_all(calls, prefix):
    kvs, at, end = {}, prefix, pb.prefix_end(prefix)
    while True:
        reply = calls.call("/etcdserverpb.KV/Range", key=at, range_end=end, limit=PAGE)
        kvs.update({kv.key: kv for kv in reply.kvs})
        if not reply.more:
            return kvs, reply.header.revision
        at = reply.kvs[-1].key + b"\0"


def look_at_own(attempts, kvs):
    """Keys of one use: what was acknowledged is there, with its revision; what is there was
    attempted, and took effect once."""
    known = 0
    for a in attempts:
        if a.keys[0].startswith(b"s/"):
            continue
        found = [kvs.get(key) for key in a.keys]
        known += sum(kv is not None for kv in found)
        if a.revision:
            check(all(found), "acknowledged, and gone:", a.keys, "of revision", a.revision)
            check(all(kv.mod_revision == a.revision for kv in found), "moved:", found, a.revision)
        check(len({kv and kv.mod_revision for kv in found}) == 1, "half a txn:", found)
        for kv in filter(None, found):
            check(kv.value == a.value, "the value of another put:", kv)
            check(kv.version == 1 and kv.create_revision == kv.mod_revision, "twice:", kv)
    same(known, len(kvs), "keys that nobody put")


def look_at_shared(calls, loader):
    """Walk each shared key's history down: every acknowledged put is in it at its revision, and
    every value is there once."""
    by_key = {}
    for life in loader.lives:
        for a in life:
            if a.keys[0].startswith(b"s/"):
                by_key.setdefault(a.keys[0], {})[a.value] = a
    for key, attempts in by_key.items():
        seen = {}
        kv = next(iter(calls.call("/etcdserverpb.KV/Range", key=key).kvs), None)
        versions = kv.version if kv else 0
        while kv:
            check(kv.value in attempts, "a value that nobody put:", kv)
            check(kv.value not in seen, "twice:", kv, seen.get(kv.value))
            seen[kv.value] = kv.mod_revision
            if kv.version == 1:
                break
            below = calls.call("/etcdserverpb.KV/Range", key=key, revision=kv.mod_revision - 1)
            check(below.kvs and below.kvs[0].version == kv.version - 1, "a gap below", kv)
            kv = below.kvs[0]
        same(len(seen), versions, f"history of {key}")
        for a in attempts.values():
            if a.revision:
                same(seen.get(a.value), a.revision, f"{key}: an acknowledged put")


def look(server, loader, newest_before):
    """After a start; returns the revision found."""
    calls = h2.Calls(server.address)
    revision = 0
    for number in range(max(1, len(loader.lives) - LIVES_LOOKED_AT + 1), len(loader.lives) + 1):
        kvs, revision = read_all(calls, b"u/%04d/" % number)
        look_at_own(loader.lives[number - 1], kvs)
    check(revision >= loader.newest, f"revision {revision} after {loader.newest} was told")
    check(revision >= newest_before, f"revision {revision} after {newest_before} was read")
    calls.close()
    return revision


@test("kill -9 under load: all that was acknowledged is there, once, and revisions never go back")
def kills(scratch):
    rng = random.Random(knob("MOAT_SEED", 1))
    loader = Loader(rng)
    server = scratch.server("--quota-backend-bytes", "-1")
    starts, revision = [], 1
    for number in range(KILLS):
        if number % 5 == 4:  # and in the midst of recovery, too
            server.spawn()
            time.sleep(rng.random() * 0.03)
            server.kill()
        starts.append(server.start(ready=False))
        if loader.lives:
            revision = look(server, loader, revision)
        loader.run_life(server, rng.random() * LIFE_S_MAX)
    server.start()
    calls = h2.Calls(server.address)
    kvs, _ = read_all(calls, b"u/")
    look_at_own([a for life in loader.lives for a in life], kvs)
    look_at_shared(calls, loader)
    calls.close()
    lost_replies = sum(len(life) for life in loader.lives) - loader.acknowledged()
    return (
        f"{len(starts)} kills, {loader.acknowledged()} puts acknowledged, {lost_replies} open at a "
        f"kill; starts: median {percentile(starts, 50) * 1000:.0f} ms, "
        f"longest {max(starts) * 1000:.0f} ms"
    )


MANY = 40000
OPS = 128


def fill(client):
    txns = []
    for first in range(0, MANY, OPS):
        puts = [pb.PUT.encode(key=b"m/%07d" % i) for i in range(first, min(first + OPS, MANY))]
        request = pb.TXN.encode(success=[pb.REQUEST_OP.encode(put=put) for put in puts])
        txns.append(client.method(TXN).future(request, timeout=20))
    for txn in txns:
        txn.result()


def watch_deletion(client, rng, before):
    """Delete all of them, and read meanwhile, a while or to the end; was the end told?"""
    path = "/etcdserverpb.KV/DeleteRange"
    request = pb.METHODS[path][0].encode(key=b"m/", range_end=pb.prefix_end(b"m/"))
    deletion = client.method(path).future(request, timeout=20)
    for _ in range(rng.randrange(50)):
        told = deletion.done()
        reply = client.prefix(b"m/", count_only=True)
        check(not told or reply.header.revision > before, "a read misses what was acknowledged")
        same(reply.count, 0 if reply.header.revision > before else MANY, "keys that a read sees")
        if told:
            same(deletion.result().deleted, MANY, "keys deleted")
            return True
    return False


@test("kill -9 while one request deletes very many keys: readers and the next start see all or none",
      tier="ci")
def deletions(scratch):
    rng = random.Random(knob("MOAT_SEED", 1))
    server = scratch.server("--quota-backend-bytes", "-1")
    told = undone = 0
    for _ in range(KILLS // 10):
        server.start()
        with server.client() as client:
            fill(client)
            before = client.range(b"m/").header.revision
            ended = watch_deletion(client, rng, before)
            server.kill()
        server.start()
        with server.client() as client:
            left = client.prefix(b"m/", count_only=True).count
        check(left == 0 or (left == MANY and not ended), left, "keys are left")
        told += ended
        undone += left > 0
        server.kill()
    return f"{told} told of in time, {undone} not in the log yet"
