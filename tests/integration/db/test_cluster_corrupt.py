"""A member whose data differ from the others' is found."""

from cluster import Cluster
from harness import check, has, run, same, test, wait_for


def sealed(value):
    """The stored pair a=value of revision 2, with its CRC32C (docs/internals/formats/store.md)."""
    pair = b"\x0a\x01a\x10\x02\x18\x02\x20\x01\x2a\x04" + value
    crc = 0xFFFFFFFF
    for byte in pair:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    revision_hash = 2 * 0x9E3779B97F4A7C15 >> 32 & 0xFFFFFFFF
    return pair + (crc ^ 0xFFFFFFFF ^ revision_hash).to_bytes(4, "little")


def differing(scratch, *flags):
    """Three members, stopped; the last has another value at the same revision."""
    cluster = Cluster(scratch, 3, *flags).start()
    cluster.ctl()("put", "a", "good")
    cluster.caught_up(*cluster.members)
    for member in cluster.members:
        member.stop()
    with open(cluster.members[-1].data + "/moat/db", "r+b") as db:
        stored = db.read()
        check(sealed(b"good") in stored, "the pair is not in the database")
        db.seek(0)
        db.write(stored.replace(sealed(b"good"), sealed(b"evil")))
    return cluster


def names_the_last(cluster):
    alarms = wait_for(lambda: cluster.ctl()("alarm", "list"), 30, "an alarm")
    same(alarms.split(), [f"memberID:{cluster.member_id(cluster.members[-1])}", "alarm:CORRUPT"])
    has(cluster.ctl().refused("put", "a", "1"), "corrupt cluster")


@test("--corrupt-check-time names the member that differs; without it the others go on", tier="ci")
def periodic(scratch):
    cluster = differing(scratch, "--corrupt-check-time", "1s").start()
    names_the_last(cluster)
    bad = cluster.members.pop()
    cluster.ctl()("member", "remove", f"{cluster.member_id(bad):x}")
    bad.process.wait(20)
    cluster.leader()
    cluster.ctl()("alarm", "disarm")
    cluster.ctl()("put", "a", "1")


@test("--compact-hash-check-enabled names it after a compaction")
def compacted(scratch):
    cluster = differing(scratch, "--compact-hash-check-enabled", "--compact-hash-check-time", "1s").start()
    revision = cluster.ctl().json("put", "b", "1")["header"]["revision"]
    cluster.ctl()("compact", str(revision))
    names_the_last(cluster)


@test("with --initial-corrupt-check it is never ready, and ends; a sound member becomes ready", tier="ci")
def initial(scratch):
    cluster = differing(scratch)
    first, second, bad = (cluster.members[n] for n in range(3))

    def ready(member):
        return run(["curl", "-sfm5", member.url + "/readyz"])[0] == 0

    def ended():
        check(not ready(bad), "it is ready")
        return not bad.alive()

    for member in (first, bad):
        member.flags.append("--initial-corrupt-check")
    first.start(ready=False)
    second.start()
    wait_for(lambda: ready(first), 30, "a sound member to be ready")
    bad.spawn()
    wait_for(ended, 30, "it to end")
    bad.logs("found data inconsistency with peers")
