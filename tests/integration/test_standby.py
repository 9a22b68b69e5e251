"""A standby: what a learner serves, its lag, and docs/howto/standby.md."""

import re
import signal

from cluster import Cluster
from harness import MOAT, check, has, run, same, test, wait_for
from hosts import Site
from howto import blocks
from invited import form
from proxies import ask
from test_init_hosts import MEMBERS, SECURE, Reader, members, voters
from watching import Stream

PAGE = "docs/howto/standby.md"
QUICK = ["--heartbeat-interval=20", "--election-timeout=200"]
NEEDS_LEADER = [("hasleader", "true")]
WAIT_S = 60


def with_learner(scratch):
    cluster = Cluster(scratch, 1, *QUICK).start()
    return cluster, cluster.members[0], cluster.add(cluster.ctl(), "--learner")


def lag(member):
    """The lag of the learner m2 as this member reports it, or None."""
    found = re.search(r'(?m)^moat_learner_lag_seconds\{learner_id="\w+",learner="m2"\} (\S+)$',
                      ask(member.port, "/metrics").body)
    return found and float(found[1])


def await_lag(member, holds, what):
    wait_for(lambda: (seconds := lag(member)) is not None and holds(seconds), WAIT_S, what)


@test("a learner serves watches, ends those that need a leader when it is cut off, and continues the others")
def watches(scratch):
    cluster, leader, learner = with_learner(scratch)
    cluster.client(leader).put(b"a")
    client = cluster.client(learner)
    with Stream(client) as patient, Stream(client, metadata=NEEDS_LEADER) as strict:
        for stream in (patient, strict):
            stream.create(b"a", start_revision=2)
        cluster.client(leader).put(b"a")
        same([patient.events(2), strict.events(2)], [["+a@2", "+a@3"]] * 2)
        leader.process.send_signal(signal.SIGSTOP)
        same(strict.raw(WAIT_S), None)
        has(str(strict.error), "etcdserver: no leader")
        await_lag(learner, lambda seconds: seconds > 2, "the lag to grow without any write")
        leader.process.send_signal(signal.SIGCONT)
        cluster.client(leader).put(b"a")
        same(patient.events(1), ["+a@4"])
    await_lag(learner, lambda seconds: seconds < 2, "the lag to fall")


@test("the leader reports the lag of a stopped learner, also in an idle cluster, and none of a voter")
def lag_on_leader(scratch):
    cluster, leader, learner = with_learner(scratch)
    learner.kill()
    await_lag(leader, lambda seconds: seconds > 2, "the lag to grow")
    cluster.start_member(learner)
    await_lag(leader, lambda seconds: seconds < 2, "the lag to fall")
    endpoints = f"{learner.url},{leader.url}"
    for line in ("get a --stream", "member promote m2"):
        status, _, err = run([MOAT, "ctl", "--endpoints", endpoints, *line.split()])
        same(status, 0, f"moat ctl {line} must go on to the voter: {err}")
    wait_for(lambda: (lag(leader), lag(learner)) == (None, None), WAIT_S, "the metric to disappear")


@test("a user logs in on a learner, watches only its own keys, and loses the watch with the permission")
def permissions(scratch):
    cluster, leader, learner = with_learner(scratch)
    ctl = cluster.ctl(leader)
    for line in ("user add root:pw", "user grant-role root root", "user add ann:pw", "role add app",
                 "role grant-permission app read a", "user grant-role ann app", "auth enable"):
        ctl(*line.split())
    client = cluster.client(learner)
    token = [("token", client.call("/etcdserverpb.Auth/Authenticate", name="ann", password="pw").token)]
    with Stream(client) as stranger, Stream(client, metadata=token) as ann:
        for stream, key in ((stranger, b"a"), (ann, b"b")):
            stream.send(create={"key": key})
            check(stream.next().canceled, "a watch without the permission")
        ann.create(b"a")
        for line in ("put a 1", "role add other", "put a 2"):
            ctl("--user", "root:pw", *line.split())
        same(ann.events(2), ["+a@2", "+a@3"])
        for line in ("user revoke-role ann app", "put a secret"):
            ctl("--user", "root:pw", *line.split())
        last = ann.next()
        same((last.canceled, list(last.events)), (True, []))
        has(last.cancel_reason, "permission denied")


def two_sites(scratch):
    site = Site(scratch, *MEMBERS, "etcd-4")
    form(site, *MEMBERS)
    site.sh("etcd-1", "moat ctl put greeting hello")
    reader = Reader(site)
    reader.follow(blocks(PAGE, "Add the standby"))
    same(members(site, "etcd-4"), {**voters(*MEMBERS), "etcd-4": "learner"})
    return site, reader


def copy_ca(site):
    site.shell.sh("scp -3 root@etcd-1:/var/backups/moat-ca.tar root@etcd-4:/var/backups/")


def lose_first_site(site):
    site.on(MEMBERS, "systemctl stop moat-ca && kill -KILL $(cat /run/host/moat.pid) || true")


@test("standby: the cluster moves to the second site")
def planned_move(scratch):
    site, reader = two_sites(scratch)
    *before, start_ca, remove = blocks(PAGE, "Move to the second site")
    reader.follow([*blocks(PAGE, "Read from the standby"), *before])
    copy_ca(site)
    reader.follow([start_ca, remove])
    lose_first_site(site)
    same(members(site, "etcd-4"), voters("etcd-4"))
    same(site.sh("etcd-4", "moat ctl get greeting && moat doctor >&2"), "greeting\nhello\n")


@test("standby: the second site takes over after a disaster, and adds a member")
def disaster(scratch):
    site, reader = two_sites(scratch)
    reader.follow(blocks(SECURE, "Keep a copy of the CA"))
    copy_ca(site)
    lose_first_site(site)
    for words, cause in (("--endpoints 10.0.0.4:2379 --renew", "is not a URL"),
                         ("--endpoints https://10.0.0.4:2379", "needs --renew"),
                         ("--endpoints https://10.0.0.4:1 --renew", "no member of the cluster answered")):
        has(site.run("etcd-4", f"moat join {words}")[2], cause)
    site.sh("etcd-4", "grep -q 10.0.0.1 ~/.config/moat/client.yaml")
    reader.follow(blocks(PAGE, "Take over after a disaster"))
    site.sh("etcd-4", "! grep 10.0.0.1 ~/.config/moat/client.yaml /etc/moat/client/client.yaml")
    same(site.sh("etcd-4", "moat ctl get greeting --rev $(moat ctl get greeting -w json | "
                           "jq '.kvs[0].create_revision')"), "greeting\nhello\n")
    reader.follow(block._replace(text=block.text.replace("etcd-1", "etcd-4"))
                  for block in blocks("docs/howto/replace-a-member.md", "Replace a lost member")[:2])
    same(members(site, "etcd-4"), voters("etcd-3", "etcd-4"))
