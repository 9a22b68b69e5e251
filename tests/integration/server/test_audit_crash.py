"""The audit log across kills, and the logs of three members."""

import json
import os
import random
import shutil
import threading
import time
from pathlib import Path

import pb
from audited import audit, changes, everybody, forge, gaps, keys_of, logged, records, succeeds
from cluster import Cluster
from harness import by_tier, check, has, knob, same, test, wait_for
from limits import GET, set_limits
from loader import Loader

LIFE_S_MAX = 0.2


@test("kill -9 under load and during rotation: each acknowledged audited change has exactly one line",
      tier="ci",
      scales=True)
def kills(scratch):
    rng = random.Random(knob("MOAT_SEED", 1))
    loader = Loader(rng)
    server, _, path = everybody(scratch, "--quota-backend-bytes", "-1")
    server.kill()
    rotated = []
    for number in range(knob("MOAT_KILLS", by_tier(10, ci=25, soak=200))):
        if number % 5 == 4:  # during recovery
            server.spawn()
            time.sleep(rng.random() * 0.03)
            server.kill()
        server.start()
        if number % 3 == 2:  # before or after the kill
            rotated.append(f"{path}.{number}")
            rotation = threading.Timer(rng.random() * LIFE_S_MAX, os.rename, (path, rotated[-1]))
            rotation.start()
        loader.run_life(server, rng.random() * LIFE_S_MAX)
        if rotated:
            rotation.join()
    server.start()
    revision = server.client().range(b"any").header.revision
    server.stop()
    by_revision = {}
    for record in (record for part in (*rotated, path) for record in records(part)):
        check(record["op"] != "gap", record)
        if record["op"] == "put":
            by_revision.setdefault(record["revision"], []).append((record["key"].encode(), record["size"]))
    same(list(by_revision), list(range(2, revision + 1)), "the revisions with lines")
    acknowledged = [attempt for life in loader.lives for attempt in life if attempt.revision]
    check(acknowledged, "nothing was acknowledged")
    for attempt in acknowledged:
        same(by_revision[attempt.revision], [(key, len(attempt.value)) for key in attempt.keys])
    has(succeeds("verify", path), *rotated)
    return f"{len(loader.lives)} kills, {len(acknowledged)} changes acknowledged"


@test("a torn line, half a transaction or a hole after the last batch is repaired from the WAL")
def torn_ends(scratch):
    server, client, path = everybody(scratch)
    client.put(b"/durable")
    server.stop()
    durable = Path(path).read_bytes()
    shutil.copy(server.data + "/moat/db", scratch.sub("db"))
    server.start()
    server.client().txn(success=[pb.REQUEST_OP.encode(put={"key": b"/%d" % n}) for n in range(3)])
    server.stop()
    first, second, third = Path(path).read_bytes()[len(durable):].splitlines(keepends=True)
    shutil.copytree(server.data, scratch.sub("crashed"))
    for rest in (b"", first[:40], first, first + second[:-1], first + bytes(len(second)) + third,
                 first + second + third + bytes(5000)):
        shutil.rmtree(server.data)
        shutil.copytree(scratch.sub("crashed"), server.data)
        shutil.copy(scratch.sub("db"), server.data + "/moat/db")
        Path(path).write_bytes(durable + rest)
        server.start()
        server.client().range(b"any")
        server.stop()
        same((keys_of(path), gaps(path)), (["/durable", "/0", "/1", "/2"], []), rest)


@test("a snapshot leaves a gap line; compare lists gaps and lag, and finds edits with a recomputed chain")
def three_members(scratch):
    cluster = Cluster(scratch, 3, "--snapshot-count", "10", "--snapshot-catchup-entries", "5")
    for member in cluster.members:
        member.flags += ["--audit-log", scratch.sub(member.name + ".audit")]
    leader, lagging = cluster.start().leader(), cluster.follower()
    other = next(m for m in cluster.members if m not in (leader, lagging))
    first, second, third = (scratch.sub(m.name + ".audit") for m in (leader, other, lagging))
    client = cluster.client(leader)
    wait_for(lambda: client.call(GET).level >= 4, 20, "feature level 4")
    set_limits(client.call, audit=True)
    client.put(b"/before")
    logged(third, b"/before")
    lagging.stop()
    for number in range(60):
        client.put(b"/missed/%d" % number)
    for member in (leader, other):
        wait_for(lambda m=member: cluster.trims(m) or m.log().count("saved snapshot") > 1, 20, "trimming")
    cluster.start_member(lagging)
    lagging.logs("applied snapshot")
    for key in (b"/after", b"/seen-by-all"):
        client.put(key)
    logged(third, b"/seen-by-all")
    lagging.stop()
    client.put(b"/late")
    for path in (first, second):
        logged(path, b"/late")
    cluster.kill()
    (gap,), late = gaps(third), changes(first)[-1]
    same(gap["detail"], "snapshot")
    missed = range(gap["from"], gap["index"] + 1)
    same([(r["index"], r["op"]) for r in changes(third)],
         [(r["index"], r["op"]) for r in changes(first) if r["index"] not in missed and r != late])
    has(succeeds("compare", first, second), "ok: the 2 logs agree")
    status, out, _ = audit("compare", first, second, third)
    same(status, 3, out)
    has(out, "incomplete: ", "has a gap line", "audit.gap", "ends earlier", "--until 1m")
    same(audit("compare", first, "-", input=Path(third).read_bytes())[0], 3)

    found = records(second)
    at = next(i for i, record in enumerate(found) if record.get("key") == "/after")
    barrier = found[[r["op"] for r in found].index("level-raise")]["index"]
    unused = next(i for i in range(1, barrier) if all(r["index"] != i for r in found))
    inserted = sorted(found + [{**found[at], "index": unused}], key=lambda record: record["index"])
    for edited, index in ((found[:at] + [{**found[at], "user": "bob"}] + found[at + 1:], found[at]["index"]),
                          (found[:at] + found[at + 1:], found[at]["index"]), (inserted, unused)):
        forged = forge(scratch.sub("forged"), edited)
        succeeds("verify", forged)
        status, out, _ = audit("compare", first, forged, third)
        same(status, 1, out)
        has(out, f"the logs differ at index {index}:", "failed: 1 difference and 0 bad lines")
        said = json.loads(audit("compare", forged, third, "-w", "json")[1])
        same((said["ok"], [d["index"] for d in said["differences"]]), (False, [index]))
    forge(forged, [{**found[0], "cluster": "1"}] + found[1:])
    has(audit("compare", first, forged)[2], "different clusters")
    same(audit("compare", first, forge(forged, found[:1]))[0], 2, "logs that have nothing in common")
