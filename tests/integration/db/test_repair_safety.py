"""A repair never exposes an old state, shortens the history, or believes a former member."""

import os

from cluster import LEAD_S_MAX, Cluster
from cluster_restore import restore_with_old_flags, seen_by_all
from damaged import MARKED, PAGE, Filled, database, flip_in, overwrite, read
from etcd import Ctl
from harness import MOAT, check, has, run, same, test, wait_for


@test("a repaired member serves no local reads until it has caught up, also after a restart", tier="ci")
def old_state(scratch):
    cluster = Cluster(scratch, 1, "--heartbeat-interval", "20", "--election-timeout", "200").start()
    [member] = cluster.members
    ctl = cluster.ctl(member)
    ctl("put", "secret", "old")
    other = cluster.add(ctl)
    ctl("put", "secret", "new")
    other.stop()
    member.stop()
    os.remove(database(member))
    member.spawn().logs("storage.repaired")  # with only the entries from when it was alone
    cluster.comes_up(member)
    member.stop()
    client = cluster.client(member.spawn())
    client.refused(client.range, b"secret", serializable=True, timeout=2)
    cluster.start_member(other)
    wait_for(lambda: not os.path.exists(database(member) + ".repairing"), LEAD_S_MAX, "the end of the repair")
    other.stop()
    member.stop()
    same(cluster.client(member.spawn()).range(b"secret", serializable=True).kvs[0].value, b"new")


@test("a database is not rebuilt from a WAL that has lost entries")
def short_log(scratch):
    cluster = Filled(scratch, 1, trimmed=False)
    [server] = cluster.members
    cluster.put(server, b"k/last", b"in the last batch")
    server.stop()
    flip_in(f"{server.data}/moat/wal/{1:016x}.seg", b"in the last batch")
    flip_in(database(server), MARKED)
    before = read(database(server))
    has(server.sentence(), "the WAL has lost entries", "--salvage")
    same(read(database(server)), before)


@test("a damaged restored database is not rebuilt from the empty WAL of an interrupted first start")
def empty_log(scratch):
    cluster = Filled(scratch, 1, trimmed=False)
    [server] = cluster.members
    cluster.ctl(server)("snapshot", "save", scratch.sub("saved"))
    server.stop()
    server.data = scratch.sub("restored")
    same(run([MOAT, "etcdutl", "snapshot", "restore", scratch.sub("saved"), "--data-dir", server.data,
              "--name", server.name, "--initial-cluster", f"{server.name}={server.peer_url}",
              "--initial-advertise-peer-urls", server.peer_url])[0], 0)
    cluster.comes_up(server.spawn())
    server.stop()
    segment = f"{server.data}/moat/wal/{1:016x}.seg"
    overwrite(segment, PAGE, bytes(os.path.getsize(segment) - PAGE))  # keeps only the header
    overwrite(database(server), 0, bytes(2 * PAGE))
    before = read(database(server))
    has(server.sentence(), "the WAL is empty", "restore it again", "restore a snapshot", "has the commands")
    same(read(database(server)), before)


@test("a member from before a restore neither repairs a restored member nor stops it", tier="ci")
def unrestored_peer(scratch):
    cluster = Filled(scratch, 3, trimmed=False)
    member, good, old = cluster.members
    seen_by_all(cluster, member)
    cluster.ctl(member)("snapshot", "save", scratch.sub("snapshot"))
    cluster.client(old).put(b"k/after the snapshot")
    cluster.kill()
    for restored in (member, good):
        restore_with_old_flags(restored, scratch.sub("snapshot"))
    cluster.start_member(member, good)
    good.stop()
    member.stop()
    flip_in(database(member), MARKED)
    old.spawn()
    member.spawn().logs("storage.no_intact_copy")
    old.kill()
    good.spawn()
    cluster.are_repaired(member)


@test("a member whose database is truncated while it runs exits, and the next start repairs it")
def unreadable(scratch):
    cluster = Filled(scratch, 1, "--scrub-interval", "0", trimmed=False)
    [server] = cluster.members
    client = cluster.client(server)
    cluster.check_contents(client)
    os.truncate(database(server), 8192)
    client.refused(client.prefix, b"k/")
    same(server.process.wait(LEAD_S_MAX), 1)
    check(os.path.exists(database(server) + ".suspect"), server.log())
    cluster.are_repaired(server.spawn())
    check(not os.path.exists(database(server) + ".suspect"), "the next start would verify everything again")


@test("etcdctl sends no write to a member under repair, and health checks over HTTP/2 are answered")
def other_endpoints(scratch):
    cluster = Filled(scratch, 3)
    member = cluster.follower()
    cluster.kill()  # so that the repair cannot end
    os.remove(database(member))
    cluster.comes_up(member.spawn())
    healthy = scratch.server()
    healthy.start()
    for _ in range(12):
        Ctl(f"{member.url},{healthy.url}")("put", "k", "v")
    has(run(["curl", "-s", "--http2-prior-knowledge", member.url + "/health"])[1].decode(), "REPAIRS")
    with member.client() as client:
        same(client.refused(client.range, b"k")[0], "UNAVAILABLE")
