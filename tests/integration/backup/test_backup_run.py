"""`moat backup run` on clusters and buckets that work, and the ways to reach a cluster."""

import contextlib
import json
import os
import random
import signal
import socket

import etcd
from backuplab import Backup, contents, restored
from certificates import Certificates
from cluster import Cluster, Etcd
from harness import MOAT, Client, Server, check, free_port, has, peer, run, same, test, wait_for
from sshlab import Lab

GRANT = "/etcdserverpb.Lease/LeaseGrant"
TIME_TO_LIVE = "/etcdserverpb.Lease/LeaseTimeToLive"
READY = "ready to serve client requests"


def started(scratch):
    server = scratch.server()
    server.start()
    return server, server.client()


def change(client, dice, lease):
    """Make a random write; return the cluster's revision."""
    key, other = (b"k/%d" % n for n in dice.sample(range(20), 2))
    kind = dice.randrange(5)
    if kind == 0:
        return client.delete(key, range_end=key + b"\xff").header.revision
    if kind == 1:
        both = [{"put": {"key": key, "value": b"txn"}}, {"delete_range": {"key": other}}]
        return client.txn(success=both).header.revision
    return client.put(key, dice.randbytes(dice.randrange(200)), lease=lease * (kind == 2)).header.revision


def follows(scratch, server, client):
    """Writes before the first start, while the writer runs, while it is dead, and just before it stops."""
    dice = random.Random(1)
    early = [change(client, dice, 0) for _ in range(10)]
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    lease = client.call(GRANT, ttl=777).id
    live = [change(client, dice, lease) for _ in range(40)]
    writer.confirms(live[-1])
    writer.kill()
    # More than one response holds, so the writer catches up in fragments.
    missed = [client.put(b"large/%d" % n, dice.randbytes(900_000)).header.revision for n in range(3)]
    client.delete(b"large/", range_end=b"large0")
    missed += [change(client, dice, lease) for _ in range(20)]
    writer = backup.writer("--every", "1h")
    writer.confirms(missed[-1])
    last = client.put(b"last", b"", lease=lease).header.revision
    writer.stop()
    same((len(backup.timelines()), len(backup.manifests())), (1, 1), "timelines and bases")
    for revision in (early[4], live[20], missed[1], last):
        with restored(backup, revision).client() as copy:
            same(contents(copy), contents(client, revision), f"revision {revision}")
            if revision == last:
                same(copy.call(TIME_TO_LIVE, id=lease).granted, 777, "the lease's TTL")
    return backup


@test("the writer follows moat across its own restarts, and uploads the last revisions when it stops")
def _(scratch):
    backup = follows(scratch, *started(scratch))
    for name in backup.objects():
        with open(backup.path(name), "rb") as f:
            check(b"large/" not in f.read(), name, "has a key in plaintext")


def follows_etcd(scratch, version):
    server = etcd.Etcd(scratch, version, "etcd", f"http://127.0.0.1:{free_port()}")
    server.flags = ["--heartbeat-interval", "10", "--election-timeout", "100"]
    server.start()
    backup = follows(scratch, server, Client(server.url.removeprefix("http://")))
    same(backup.objects("meta"), [], "meta objects of a stock etcd")


@test("the writer follows etcd 3.4")
def _(scratch):
    follows_etcd(scratch, "3.4")


@test("the writer follows etcd 3.7")
def _(scratch):
    follows_etcd(scratch, "3.7")


@test("a revision that is larger than a watch response is logged whole")
def _(scratch):
    server = scratch.server("--max-request-bytes", "100000")
    server.start()
    client = server.client()
    for n in range(20):
        client.put(b"k%d" % n + bytes(90_000))
    backup = Backup(scratch, server.url)
    writer = backup.writer()
    before = client.put(b"other", b"").header.revision
    same(client.delete(b"k", range_end=b"l").deleted, 20)
    writer.confirms(before + 1)
    writer.kill()
    backup.once()  # compares that revision again
    same(len(backup.timelines()), 1)
    same(contents(restored(backup, before + 1).client()), contents(client))


@test("--once stores new users without a new revision, and a base only when one is due")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    backup.once()
    client.call("/etcdserverpb.Auth/RoleAdd", name="readers")
    backup.once()
    same(len(backup.manifests()), 1)
    same(restored(backup, 1).client().call("/etcdserverpb.Auth/RoleList").names, ["readers"])
    client.put(b"k", b"v")
    backup.once("--base-every", "1ms")
    same((len(backup.timelines()), len(backup.manifests())), (1, 2))
    server.kill()
    status, _, said = backup.run("run", "--once", "--command-timeout", "200ms")
    same(status, 1, said)
    has(said, f"moat: cannot connect to {server.url}: Connection refused")


@test("the writer takes new bases and prunes the old ones, unless --no-prune is given")
def _(scratch):
    server, client = started(scratch)
    backup = Backup(scratch, server.url)
    schedule = ("--base-every", "200ms", "--keep", "200ms")
    writer = backup.writer(*schedule, "--no-prune")
    first = backup.manifests()[0]
    writer.until(lambda: client.put(b"k", b"v") and len(backup.manifests()) >= 4, "more bases")
    writer.stop()
    check(first in backup.manifests(), "--no-prune has pruned")
    writer = backup.writer(*schedule)
    writer.until(lambda: first not in backup.manifests(), "the first base to be pruned")
    writer.stop()
    last = client.status().header.revision
    same(contents(restored(backup, last).client()), contents(client))


@test("the writer works over TLS with only read and snapshot rights, and names a right that is missing")
def _(scratch):
    certificates = Certificates(scratch)
    server = scratch.server(*certificates.pair(), "--bcrypt-cost", "4")
    server.start()
    trust = ["--cacert", certificates.file("ca.pem")]

    def ctl(line):
        status, _, err = run([MOAT, "ctl", "--endpoints", server.url, *trust, "--user", "root:pw", *line])
        same(status, 0, err.decode())

    for words in ("user add root:pw", "user grant-role root root", "user add backup:secret", "role add all",
                  "user grant-role backup all", "role add moat:snapshot", "auth enable"):
        ctl(words.split())
    backup = Backup(scratch, server.url, *trust)

    def refused(*flags):
        status, _, said = backup.run("run", *flags)
        same(status, 2, said)
        return said

    login = ("--user", "backup:secret")
    has(refused(), "add --user")
    has(refused("--user", "backup:wrong"), "invalid user ID or password")
    has(refused(*login), "permission denied", "read permission on all keys")
    ctl(["role", "grant-permission", "all", "read", "", "--prefix"])
    has(refused(*login), "cannot take a snapshot", "moat:snapshot")
    ctl("user grant-role backup moat:snapshot".split())
    writer = backup.writer(*login)
    server.stop()  # which also invalidates the writer's token
    server.start()
    ctl("put key value".split())
    writer.confirms(2)
    writer.until(lambda: backup.objects("meta"), "the users to be stored")
    writer.stop()
    same(len(backup.timelines()), 1)


def descendants(pid):
    children = [int(word) for word in run(["ps", "-o", "pid=", "--ppid", str(pid)])[1].split()]
    return children + [below for child in children for below in descendants(child)]


@test("the writer works through --ssh-url, and continues after the SSH connection is lost")
def _(scratch):
    lab = Lab(scratch, "ann", "etcd")
    lab.authorize("etcd", lab.key("ann"), 'restrict,port-forwarding,permitopen="localhost:2379"')
    sshd = lab.sshd()
    lab.start("moat server", "etcd").logs(READY)
    lab.sh("moat backup init objects --ssh-url etcd@etcdserver --endpoints http://localhost:2379", "ann")
    writer = lab.start("moat backup run --every 100ms --log-level debug", "ann")
    writer.logs("backup.base_stored")
    sessions = descendants(sshd.process.pid)
    sshd.kill()
    for pid in sessions:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    writer.logs("backup.failed")
    lab.sh("moat ctl put key value", "etcd")
    lab.sshd()
    writer.logs("backup.recovered", "/log/")
    has(lab.sh("moat backup log --key restore.key --values", "ann"), "key", "value")
    wait_for(lambda: "objects: revisions 1 to 2" in lab.run("moat doctor", "etcd")[1], 60, "the report")
    writer.kill()
    has(lab.sh("moat backup forget objects", "ann"), "from 1 member.")


@test("the writer prefers a follower, leaves a frozen member, and ages without a quorum")
def _(scratch):
    cluster = Cluster(scratch).start()
    leader = cluster.leader()
    first, second = [member for member in cluster.members if member is not leader]
    backup = Backup(scratch, ",".join(member.url for member in (leader, first, second)))
    writer = backup.writer("--command-timeout", "1s")
    following = [line for line in writer.log().splitlines() if "backup.following" in line]
    check(leader.url not in following[0] or "endpoint_failed" in writer.log(), writer.log())
    first.process.send_signal(signal.SIGSTOP)
    writer.confirms(cluster.client(leader).put(b"k", b"v").header.revision)
    leader.kill()
    writer.until(lambda: writer.metric("age_seconds") > 1 and not writer.health()[0], "the age to grow")
    first.process.send_signal(signal.SIGCONT)
    writer.until(lambda: writer.health()[0], "the writer to recover")
    same(len(backup.timelines()), 1)


class OldEtcd(Etcd):
    """A member of a cluster of etcd 3.4, whose learners also reject snapshots."""

    def command(self):
        return [peer("etcd-3.4/etcd"), *Server.command(self)[2:]]


def skips_learner(scratch, kind):
    """The learner is the first endpoint."""
    cluster = Cluster(scratch, 1, "--heartbeat-interval=10", "--election-timeout=100", kind=kind).start()
    voter, learner = cluster.members[0], cluster.make()
    cluster.ctl(voter)("member", "add", learner.name, "--peer-urls", learner.peer_url, "--learner")
    cluster.introduce(learner, cluster.members, "existing")
    learner.spawn()
    wait_for(lambda: cluster.status(learner), 30, "the learner to start")
    endpoints = f"{learner.url},{voter.url}"
    backup = Backup(scratch, endpoints)
    writer = backup.writer()
    writer.confirms(cluster.client(voter).put(b"k", b"value").header.revision)
    has(backup("drill", "--key", backup.key), "passed")
    cluster.caught_up(learner)
    status, _, said = run([MOAT, "import", "--from", endpoints, "--until-level", "--data-dir",
                           scratch.sub("imported")])
    same(status, 0, said.decode())
    watch = [MOAT, "ctl", "watch", "k", "--rev=1", "--endpoints"]
    has(run([*watch, endpoints, "--", "sh", "-c", "kill $PPID"])[1].decode(), "value")
    return [*watch, learner.url]


@test("the writer, a drill, an import and a watch skip a learner of etcd 3.4")
def _(scratch):
    skips_learner(scratch, OldEtcd)


@test("the writer, a drill, an import and a watch skip a learner of etcd 3.7")
def _(scratch):
    *watch, learner = skips_learner(scratch, Etcd)
    for learners in (learner, f"{learner},{learner.replace('127.0.0.1', 'localhost')}"):
        has(run([*watch, learners])[2].decode(), "rpc not supported for learner")


@test("an idle writer notifies systemd, survives SIGHUP, and keeps the backup fresh with two marks")
def _(scratch):
    server, _ = started(scratch)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(scratch.sub("notify"))
        manager.settimeout(60)
        backup = Backup(scratch, server.url, environment={"NOTIFY_SOCKET": scratch.sub("notify")})
        writer = backup.writer("--log-format", "json")
        same(manager.recv(100), b"READY=1")
        oldest = wait_for(lambda: backup.objects("mark"), 60, "a mark")[0]
        os.kill(writer.process.pid, signal.SIGHUP)
        writer.until(lambda: oldest not in backup.objects("mark"), "the oldest mark to be deleted")
        same(writer.get("/other")[0], 404)
        writer.stop()
        same(manager.recv(100), b"STOPPING=1")
    same((len(backup.objects("mark")), len(backup.objects("meta")), backup.objects("log")), (2, 1, []))
    has([json.loads(line)["msg"] for line in writer.log().splitlines()], "backup.stopped")


@test("a writer with wrong settings exits with status 2 and uploads nothing")
def _(scratch):
    server, _ = started(scratch)
    backup = Backup(scratch, server.url)
    other = Backup(scratch, server.url, name="other")
    for flags, text in ((["--listen-metrics-urls", server.url], "--listen-metrics-urls"),
                        (["--listen-metrics-urls", "https://127.0.0.1:1"], "does not serve TLS"),
                        (["--log-level", "loud"], "expected debug, info, warn or error"),
                        ([other.dir], "wrong key"),
                        ([other.home], "there is no backup in")):
        status, _, said = backup.run("run", *flags)
        same(status, 2, said)
        has(said, text)
    same((backup.objects(), other.objects()), (["moat-backup"], ["moat-backup"]))
