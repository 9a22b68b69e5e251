"""Seeded trials: one flipped bit or one zeroed page anywhere in one member's data directory."""

import collections
import contextlib
import os
import random
import shutil

from cluster import LEAD_S_MAX
from damaged import PAGE, Filled, database, leaves, overwrite, read
from harness import Failure, by_tier, check, knob, same, test, wait_for
from watching import RESPONSE, Stream

TRIALS_PER_CLUSTER = 25


def damage(member, rng):
    """Damage the used part of a file, the database in most trials. Return the file and a description."""
    files = sorted(os.path.join(at, name) for at, _, names in os.walk(member.data) for name in names
                   if not name.endswith((".new", "-lock")) and name != "lock")
    path = database(member) if rng.random() < 0.75 else rng.choice(files)
    with open(path, "rb") as f:
        data = f.read(8 << 20)
    at = rng.randrange(len(data.rstrip(b"\0")) or len(data))
    if path == database(member) and rng.random() < 0.5:  # most pages of a small database are free
        table = rng.choice([b"key", b"key", b"key", b"meta", b"member", b"file"])
        at = rng.choice(leaves(data, table)) * PAGE + at % PAGE
    page = at - at % PAGE
    if rng.random() < 0.3:
        overwrite(path, page, bytes(len(data[page:page + PAGE])))
        return path, f"page at {page} zeroed"
    if rng.random() < 0.3:  # headers are small, but matter most
        at = page + rng.randrange(min(160, len(data) - page))
    bit = rng.randrange(8)
    overwrite(path, at, bytes([data[at] ^ 1 << bit]))
    return path, f"bit {bit} of byte {at} flipped"


def check_history(cluster, client):
    seen = []
    with Stream(client) as stream:
        stream.send(create={"key": b"k/", "range_end": b"k0", "start_revision": 1})
        while len(seen) < len(cluster.events) and (raw := stream.raw()) is not None:
            reply = stream.headers.check(RESPONSE.decode(raw))
            seen += [(e.kv.key, None if e.type else e.kv.value, e.kv.mod_revision) for e in reply.events]
            if reply.canceled:
                break
    same(seen, cluster.events[:len(seen)])


def check_answers(cluster, member, rng):
    """Each answer must be correct or an error. Only the first question may meet undetected damage."""
    key = rng.choice(sorted(cluster.values))
    create = {"compare": [{"key": key, "target": 0, "version": 0}], "success": [{"put": {"key": key}}]}
    with member.client() as client:
        questions = [
            lambda: cluster.check_contents(client),
            lambda: check_history(cluster, client),
            lambda: same(client.prefix(b"k/", count_only=True).count, len(cluster.values)),
            lambda: same(client.txn(**create).succeeded, False),
        ]
        rng.shuffle(questions)
        for question in questions:
            with contextlib.suppress(client.grpc.RpcError):
                question()


def trial(cluster, rng):
    """Return the outcome. The cluster is healthy afterwards, unless the member stays out."""
    member = rng.choice(cluster.members)
    stopped = rng.random() < 0.5
    if stopped:
        rng.choice([member.stop, member.kill])()
    path, what = damage(member, rng)
    begun = os.path.getsize(member.log_path)

    def log():
        return read(member.log_path)[begun:].decode()

    def is_verified():  # the first scrub may have begun before the damage
        return log().rpartition("storage.damaged")[2].count("storage.scrubbed") >= 2

    try:
        if stopped:
            member.spawn()
            wait_for(lambda: member.listens() or not member.alive(), LEAD_S_MAX, "a start or a refusal")
        check_answers(cluster, member, rng)
        cluster.put(rng.choice(cluster.others(member)), b"k/%03d" % rng.randrange(120), rng.randbytes(90))
        wait_for(lambda: is_verified() or not member.alive(), LEAD_S_MAX, "the scrub")
        if not member.alive() or "cluster.data_lost" in log():
            same(member.process.wait(LEAD_S_MAX), 1)
            check("/wal/" in path, "only damage to the WAL may stop a member")
            cluster.serves_all(*cluster.others(member))
            return "stays out"
        cluster.serves_all(member)
        cluster.same_data()
    except Failure as failure:
        raise Failure(f"{path}, {what}, stopped={stopped}: {failure}\n{log()[-3000:]}") from failure
    if "storage.repaired" in log():
        os.remove(database(member) + ".damaged")  # otherwise the next damage counts as a failing disk
        return "database repaired"
    return "database unharmed" if path == database(member) else "other file"


@test("after random damage no answer is wrong, the quorum remains, and the database is repaired", scales=True)
def trials(scratch):
    first = knob("MOAT_DAMAGE_FIRST", 1)
    outcomes = collections.Counter()
    cluster = None
    for seed in range(first, first + knob("MOAT_DAMAGE_TRIALS", by_tier(4, 12, 1000))):
        rng = random.Random(seed)
        cluster = cluster or Filled(scratch, 3, "--scrub-interval", "100ms", trimmed=seed % 4 != 0)
        try:
            outcome = trial(cluster, rng)
        except Failure as failure:
            raise Failure(f"seed {seed}: {failure}") from failure
        outcomes[outcome] += 1
        # Damage to another file may remain, and each trial must have only one fault.
        if seed % TRIALS_PER_CLUSTER == 0 or not outcome.startswith("database"):
            cluster.kill()
            for client in cluster.clients.values():
                client.channel.close()
            for member in cluster.members:
                shutil.rmtree(member.data)
            cluster = None
    return ", ".join(f"{name}: {count}" for name, count in sorted(outcomes.items()))
