"""A member replaces its damaged or missing database, or says why it cannot."""

import contextlib
import json
import os
import shlex
import shutil
import struct

from audited import everybody, gaps, keys_of
from cluster import LEAD_S_MAX
from cluster_writer import Writer
from damaged import MARKED, PAGE, TRIMMING, Filled, database, flip_in, leaves, overwrite, read
from harness import MOAT, Server, check, has, run, same, test, wait_for
from json_gateway import ask
from metrics_page import Families
from previous_release import LATEST, require

NO_SCRUB = ("--scrub-interval", "0")


def damage_stopped(*members):
    for member in members:
        member.stop()
        flip_in(database(member), MARKED)


def metrics(member):
    return Families(ask(member.address, "GET", "/metrics").body.decode())


@test("a follower with a damaged, truncated, empty or missing database gets a peer's and keeps its ID")
def follower(scratch):
    cluster = Filled(scratch, 3)
    member = cluster.follower()
    path, member_id = database(member), cluster.member_id(member)
    writer = Writer(cluster.client(cluster.leader()), "w")
    damages = (lambda: flip_in(path, MARKED), lambda: os.truncate(path, 3 * PAGE),
               lambda: os.truncate(path, 0), lambda: os.remove(path))
    for count, damage in enumerate(damages, 1):
        member.stop()
        damage()
        member.spawn().logs_exactly(count, "storage.repaired")
        cluster.serves_all(member)
        same(metrics(member)["moat_database_damage_total"], 1)
        same(os.path.exists(path + ".damaged"), count <= 2)
        with contextlib.suppress(FileNotFoundError):
            os.remove(path + ".damaged")
        wait_for(lambda: metrics(member)["moat_database_set_aside_bytes"] == 0, 20, "the metric")
    writer.end()
    same(writer.errors, [])
    cluster.are_repaired(member)
    same(cluster.member_id(member), member_id)
    member.logs_exactly(4, "storage.repairing  source=peer")  # the writer may cause further snapshots


@test("a member with a complete WAL is repaired from a peer, and from its WAL if no peer is intact")
def complete_wal(scratch):
    cluster = Filled(scratch, 3, trimmed=False)
    member = cluster.follower()
    damage_stopped(member)
    cluster.are_repaired(member.spawn())
    member.logs("storage.repairing  source=peer")
    check("source=wal" not in member.log(), member.log())
    os.remove(database(member) + ".damaged")
    damage_stopped(*cluster.members)
    for member in cluster.members:
        member.spawn()
    cluster.are_repaired(*cluster.members)
    logs = "".join(member.log() for member in cluster.members)
    has(logs, "storage.repairing  source=wal")
    check("no_intact_copy" not in logs, logs)


@test("a member that has lost its database and an older WAL segment is repaired from a peer")
def damaged_wal(scratch):
    cluster = Filled(scratch, 3, trimmed=False)
    member = cluster.follower()
    for _ in range(5):
        cluster.client(member).put(b"large", bytes(1 << 20))
    member.stop()
    os.remove(database(member))
    overwrite(f"{member.data}/moat/wal/{1:016x}.seg", 0, bytes(64))
    cluster.are_repaired(member.spawn())
    member.logs("wal.damaged", "wal.repaired")


@test("a leader that finds damage while it applies a write is repaired, and the write succeeds")
def leader_applies(scratch):
    cluster = Filled(scratch, 3, *NO_SCRUB)
    leader, other = cluster.leader(), cluster.follower()
    flip_in(database(leader), MARKED)
    puts = [{"key": b"k/new", "value": b"v"}, {"key": b"k/marked", "ignore_value": True}]
    revision = cluster.client(other).txn(success=[{"put": put} for put in puts]).header.revision
    cluster.values.update({b"k/new": (b"v", revision), b"k/marked": (MARKED, revision)})
    cluster.put(other, b"k/later", b"v")
    cluster.are_repaired(leader)


@test("a leader does not send a damaged snapshot, and the lagging member still catches up")
def leader_sends(scratch):
    cluster = Filled(scratch, 3, *NO_SCRUB)
    leader, lagging = cluster.leader(), cluster.follower()
    lagging.stop()
    for _ in range(3):
        for i in range(20):
            cluster.put(leader, b"k/more%d" % i, b"v")
        cluster.same_data()
    flip_in(database(leader), MARKED)
    # The repaired leader may win the election and send its WAL, so no snapshot need be installed.
    lagging.spawn().logs("peer.state_asked")
    leader.logs("peer.state_not_sent", "storage.repaired")
    cluster.serves_all(lagging)
    cluster.are_repaired(leader)
    check("storage.damaged" not in lagging.log(), lagging.log())


@test("two damaged members of three are repaired from the third, which is not a leader")
def without_leader(scratch):
    cluster = Filled(scratch, 3)
    intact = cluster.follower()
    damage_stopped(*cluster.others(intact))
    intact.stop()
    for member in cluster.members:
        member.spawn()
    cluster.are_repaired(*cluster.others(intact))


@test("a peer's database that ends before the WAL begins is not used, so no acknowledged write is lost",
      tier="ci")
def outdated_peer(scratch):
    cluster = Filled(scratch, 3, *TRIMMING, trimmed=False)
    leader = cluster.leader()
    outdated, member = cluster.others(leader)
    outdated.stop()
    cluster.put(leader, b"k/acknowledged", b"v")
    cluster.members.remove(outdated)
    cluster.trim_logs(leader)
    cluster.members.append(outdated)
    damage_stopped(member)
    leader.kill()
    outdated.spawn()
    member.spawn().logs("storage.no_intact_copy")
    member.kill()  # the next start continues the repair
    cluster.start_member(member, leader)
    cluster.are_repaired(member)


@test("an outdated page with valid row checksums is found and repaired")
def outdated_page(scratch):
    cluster = Filled(scratch, 3)
    member, ctl = cluster.follower(), cluster.ctl(cluster.leader())
    ctl("role", "add", "reader")
    ctl("role", "grant-permission", "reader", "read", "old")
    cluster.caught_up(member)
    member.stop()
    old = read(database(member))
    ctl("role", "revoke-permission", "reader", "old")
    cluster.start_member(member)
    member.stop()
    [was], [now] = leaves(old, b"auth_role"), leaves(read(database(member)), b"auth_role")
    overwrite(database(member), now * PAGE, struct.pack("<Q", now) + old[was * PAGE + 8:(was + 1) * PAGE])
    cluster.are_repaired(member.spawn())
    check("old" not in cluster.ctl(member)("role", "get", "reader"), "the revoked right is back")


@test("the scrub finds an outdated page of keys on a running member")
def outdated_keys(scratch):
    cluster = Filled(scratch, 3, "--scrub-interval", "200ms")
    member = cluster.follower()
    old = read(database(member))
    cluster.client(member).compact(cluster.events[-1][2], physical=True)
    was, now = leaves(old, b"key")[1], leaves(read(database(member)), b"key")[1]
    overwrite(database(member), now * PAGE, struct.pack("<Q", now) + old[was * PAGE + 8:(was + 1) * PAGE])
    cluster.are_repaired(member)


@test("a running single server rebuilds its database from the WAL, and exits if the damage recurs")
def single(scratch):
    cluster = Filled(scratch, 1, *NO_SCRUB, trimmed=False)
    [server] = cluster.members
    path = database(server)
    flip_in(path, MARKED)
    client = cluster.client(server)
    same(client.refused(client.range, b"k/marked")[0], "DATA_LOSS")
    cluster.are_repaired(server)
    first = read(path + ".damaged")
    damage_stopped(server)
    has(server.sentence(), path, "damaged again", f"device {os.major(os.stat(path).st_dev)}:")
    os.utime(path + ".damaged", (1000, 1000))
    cluster.are_repaired(server.spawn())
    same(read(path + ".damaged.1000"), first)


@test("a database that is rebuilt from the WAL continues the audit log without a gap or a repeated line")
def audit_log(scratch):
    server, client, path = everybody(scratch)
    client.put(b"before", MARKED)
    damage_stopped(server)
    server.spawn().logs("storage.repaired")
    server.stop()
    server.start()
    server.client().put(b"after", b"v")
    server.stop()
    same((keys_of(path), gaps(path)), (["before", "after"], []))


@test("the report of a damaged row is valid UTF-8 although the row's key is binary")
def binary_key(scratch):
    server = scratch.server()
    server.start()
    key = b"\x18" + b"\x98" * 7
    same(ask(server.address, "POST", "/v3/lease/grant",
             json.dumps({"TTL": 600, "ID": int.from_bytes(key, "big")}).encode()).status, 200)
    server.stop()
    flip_in(database(server), key)
    server.spawn().logs("storage.repaired")
    has(read(server.log_path).decode(), "table lease", "checksum mismatch")


@test("a server whose database is deleted reports it, and can still save a complete snapshot")
def deleted_while_running(scratch):
    cluster = Filled(scratch, 1)
    [server] = cluster.members
    os.remove(database(server))
    server.logs("storage.file_deleted", "snapshot save")
    cluster.ctl(server)("snapshot", "save", scratch.sub("snapshot"))
    server.stop()
    server.data = scratch.sub("restored")
    restore = [MOAT, "etcdutl", "snapshot", "restore", scratch.sub("snapshot"), "--data-dir", server.data]
    same(run(restore)[0], 0)
    cluster.serves_all(server.spawn())


@test("a single server with a trimmed WAL keeps its damaged file, and prints a salvage command that works")
def salvage(scratch):
    cluster = Filled(scratch, 1, "--log-format", "json")
    [server] = cluster.members
    damage_stopped(server)
    before = read(database(server))
    for _ in range(2):
        has(server.refused(), "cannot be repaired", "moat backup restore")
    line = next(line for line in server.log().splitlines() if '"salvage"' in line)
    command = shlex.split(json.loads(line)["salvage"])
    status, out, said = run([MOAT, *command[1:]])
    same(status, 0, said.decode())
    has((out + said).decode(), "k/marked")
    same(read(database(server)), before)
    server.data = command[-1]
    del cluster.values[b"k/marked"]
    cluster.serves_all(server.spawn())


@test("if every copy is damaged, the members keep them, report it, and name the backup and the salvage")
def all_damaged(scratch):
    cluster = Filled(scratch, 3)
    damage_stopped(*cluster.members)
    before = [read(database(member)) for member in cluster.members]
    for member in cluster.members:
        member.spawn()
    for member, data in zip(cluster.members, before):
        aside = database(member) + ".damaged"
        member.logs("storage.no_intact_copy", "moat backup restore", aside + " --salvage")
        same(read(aside), data)
        same([ask(member.address, "GET", path).status for path in ("/livez", "/readyz")], [200, 503])
        has(ask(member.address, "GET", "/health").body.decode(), "MEMBER REPAIRS DATABASE")
        same(metrics(member)["moat_database_damaged"], 1)
        check(all(name.startswith("moat_database_") for name in metrics(member).values))
        member.stop()


@test("a member that was forced to continue alone takes no database from its former cluster", tier="ci")
def former_cluster(scratch):
    cluster = Filled(scratch, 3)
    member = cluster.follower()
    cluster.kill()
    member.flags.append("--force-new-cluster")
    member.start()
    member.flags.pop()
    damage_stopped(member)
    cluster.start_member(*cluster.others(member))
    has(member.sentence(), "cannot be repaired")


@test("without room for a repair, a member says so and stays out until there is room", tier="ci")
def no_room(scratch):
    disk = scratch.tmpfs("disk", "size=400m")
    cluster = Filled(scratch, 3)
    member = cluster.follower()
    damage_stopped(member)
    member.data = shutil.move(member.data, disk + "/data")
    with open(disk + "/filler", "wb") as f:
        os.posix_fallocate(f.fileno(), 0, shutil.disk_usage(disk).free - (10 << 20))
    member.spawn().logs("storage.no_room_for_repair", "db.damaged to another disk")
    cluster.put(cluster.leader(but=member), b"k/meanwhile", b"v")
    os.remove(disk + "/filler")
    cluster.are_repaired(member)


class Mixed(Server):
    """Member m1 runs this release, and the others run 0.3.0."""

    name = ""

    def command(self):
        return [MOAT if self.name == "m1" else LATEST, *super().command()[1:]]


@test("a member is repaired from peers of release 0.3.0, and rejects the damaged database of one", tier="ci")
def mixed_releases(scratch):
    require(LATEST)
    cluster = Filled(scratch, 3, kind=Mixed)
    member, bad, good = cluster.members
    damage_stopped(member, bad)
    good.stop()
    bad.spawn()
    member.spawn().logs("peer.state_not_received")
    good.spawn()
    wait_for(lambda: "storage.repaired" in member.log(), 2 * LEAD_S_MAX, "the repair")
    bad.kill()
    cluster.are_repaired(member)
