"""`moat ctl` reports what it knows: why a request failed, and which member a name means."""

import json
import os
import re
import threading
import urllib.request

import pb
from certificates import Certificates
from cluster import Cluster
from etcd import Ctl
from harness import MOAT, check, has, plain_environment, run, same, terminal_or_leave_out, test, wait_for

NO_QUORUM = "no quorum: a quorum needs 2 of 3 voting members"


def ctl(endpoints, *words, program=(MOAT, "ctl"), **variables):
    command = [*program, "--endpoints", endpoints, *words]
    status, out, said = run(command, env={**plain_environment(), **variables})
    return status, out.decode(), said.decode()


def done(endpoints, *words, **variables):
    status, out, said = ctl(endpoints, *words, **variables)
    same(status, 0, f"{words}: {said}")
    return out


def without_quorum(scratch):
    """The last member of three, and one that is gone."""
    cluster = Cluster(scratch).start()
    left, *gone = cluster.members
    for member in gone:
        member.kill()
    wait_for(lambda: cluster.status(left).leader == 0, 30, "the leader to be lost")
    return left, gone[0]


def puts_begun(member):
    with urllib.request.urlopen(member.url + "/metrics", timeout=20) as page:
        return int(re.search(rb'^grpc_server_started_total{grpc_method="Put".* (\d+)$', page.read(), re.M)[1])


@test("without a quorum, the server explains before the caller's deadline, with the same code and text",
      tier="ci")
def explained_in_time(scratch):
    left, gone = without_quorum(scratch)

    def explained(*words):
        """A loaded machine can delay one answer past the deadline."""
        status, _, said = ctl(left.url, "--command-timeout", "1s", *words)
        same(status, 1)
        check(said.splitlines()[0].endswith(": context deadline exceeded"), said)
        return NO_QUORUM in said and f"{gone.name}, {gone.peer_url}" in said

    for words in (["put", "a", "b"], ["get", "a"], ["member", "list"], ["endpoint", "health"]):
        wait_for(lambda w=words: explained(*w), 30, f"an explanation of {words}")
    # clientv3 would take an early answer for a reason to send the write again.
    before = puts_begun(left)
    status, _, said = Ctl(left.url).run("--command-timeout", "3s", "put", "a", "b")
    same(status, 1)
    has(said.decode(), "Error: context deadline exceeded")
    check(puts_begun(left) - before <= 1, "etcdctl has sent its put again")
    with left.client() as client:
        same(client.refused(client.raw, "/etcdserverpb.KV/Put", pb.PUT.encode(key=b"a"), 1)[0],
             "DEADLINE_EXCEEDED")


@test("top --cluster says that there is no leader and fails, also if there never was a quorum", tier="ci")
def top_without_leader(scratch):
    first = Cluster(scratch).members[0]
    first.start(ready=False)
    for member, count, others in ((first, NO_QUORUM, []),
                                  (without_quorum(scratch)[0], "1 of 3 reachable", ["no answer"] * 2)):
        status, out, said = ctl(member.url, "top", "--cluster")
        same(status, 1)
        has(out, ": no leader\n")
        has(said, "the cluster has no leader")
        check("follower" not in out, out)
        wait_for(lambda m=member, c=count: c in ctl(m.url, "top", "--cluster")[1], 30, count)
        status, out, _ = ctl(member.url, "top", "--cluster", "-w", "json")
        same((status, sorted(m["role"] for m in json.loads(out))), (1, [*others, "no leader"]))


@test("top --cluster has a heading, IDs and rates, and loses no column on a terminal of 80 characters")
def top_fits(scratch):
    terminal_or_leave_out()
    cluster = Cluster(scratch).start()
    leader = cluster.leader()
    command = f"stty cols 80 rows 24; {MOAT} ctl --endpoints {cluster.endpoints} member top --once"
    shown = run(["script", "-qec", command, "/dev/null"])[1].decode()
    check(max(len(line) for line in shown.splitlines()) <= 80, shown)
    has(shown, f": leader {leader.name}", "3 of 3 reachable", "WRITES/S", "ALARMS")
    for member in cluster.members:
        has(shown, f"{cluster.member_id(member):x}", member.url)

    stop = threading.Event()

    def load():
        while not stop.is_set():
            cluster.client(leader).put(b"a")
            cluster.client(leader).range(b"a")

    def rates():
        row = re.search(rf"^ *{leader.name} +leader .*", done(leader.url, "top", "--cluster"), re.M)
        return row and all(int(rate) > 0 for rate in row[0].split()[6:8])

    thread = threading.Thread(target=load)
    thread.start()
    try:
        wait_for(rates, 30, "writes and reads to be shown")
    finally:
        stop.set()
        thread.join()


@test("a member's name is accepted wherever its ID is, also a name that is a hexadecimal number")
def member_names(scratch):
    cluster = Cluster(scratch, 3, "--enable-v2")
    for member, name in zip(cluster.members, ("etcd-1", "db2", "etcd-3")):
        member.name = name
    for member in cluster.members:
        cluster.introduce(member, cluster.members)
    cluster.start()
    first, second, third = cluster.members
    ids = {member.name: f"{cluster.member_id(member):x}" for member in cluster.members}
    for target in second, first:
        has(done(cluster.endpoints, "move-leader", target.name), "to " + ids[target.name])
        same(cluster.leader(), target)
    urls = second.peer_url + ",http://127.0.0.1:1"
    has(done(first.url, "member", "update", "db2", "--peer-urls", urls), ids["db2"] + " updated")
    has(done(first.url, "member", "update", "db2", second.peer_url, ETCDCTL_API="2"), ids["db2"])

    learner = cluster.add(cluster.ctl(first), "--learner")
    wait_for(lambda: ctl(first.url, "member", "promote", learner.name)[0] == 0, 30, "the promotion")
    check("true" not in done(first.url, "member", "list"), "a learner is left")

    status, _, said = ctl(first.url, "member", "remove", "etcd-9")
    same(status, 128)
    has(said, 'no member has the name "etcd-9"', ids["etcd-3"] + "  etcd-3  " + third.peer_url)
    etcdctl = scratch.sub("etcdctl")
    os.symlink(os.path.abspath(MOAT), etcdctl)
    has(ctl(first.url, "member", "remove", "etcd-3", program=[etcdctl])[2], "strconv.ParseUint")

    def removes(*words, **variables):
        return lambda: ctl(first.url, "member", "remove", *words, **variables)[0] == 0

    wait_for(removes("etcd-3"), 30, "the removal")
    wait_for(removes(learner.name, ETCDCTL_API="2"), 30, "the removal by v2")
    same(sorted(re.findall(r"started, (\S+),", done(first.url, "member", "list"))), ["db2", "etcd-1"])


@test("a name that several members have is refused, and an empty one does not mean an unstarted member")
def unclear_names(scratch):
    cluster = Cluster(scratch, 1).start()
    first = cluster.members[0]
    twin = cluster.make()
    twin.name = first.name
    said = done(first.url, "member", "add", "twin", "--learner", "--peer-urls", twin.peer_url)
    has(ctl(first.url, "member", "remove", "")[2], "ID or name is empty")
    twin.environment = dict(re.findall(r'^(ETCD_\w+)="(.*)"$', said, re.M))
    twin.start()
    cluster.caught_up(twin)
    twin.stop()
    twin.environment["ETCD_NAME"] = first.name
    twin.start()
    wait_for(lambda: done(first.url, "member", "list").count(", m1, ") == 2, 30, "equal names")
    status, _, said = ctl(first.url, "member", "remove", first.name)
    same(status, 128)
    has(said, 'several members have the name "m1"', twin.peer_url)


@test("puts of a certificate's user and of a password's user succeed while roles are being changed",
      tier="ci")
def auth_revision(scratch):
    certificates = Certificates(scratch)
    certificates.sign("root", "DNS:root")
    server = scratch.server(*certificates.pair(), "--client-cert-auth", "--bcrypt-cost", "4",
                            "--trusted-ca-file", certificates.file("ca.pem"))
    server.start()
    root = certificates.own(name="root")
    for words in ("user add root:secret", "user grant-role root root", "auth enable"):
        done(server.url, *root, *words.split())
    stop = threading.Event()
    changes = []

    def change_roles():
        while not stop.is_set():
            changes.append(ctl(server.url, *root, "role", "add", os.urandom(8).hex())[0])

    threads = [threading.Thread(target=change_roles) for _ in range(3)]
    for thread in threads:
        thread.start()
    try:
        for login in [[], ["--user", "root:secret"]] * 20:
            done(server.url, *root, *login, "--dial-timeout=30s", "--command-timeout=30s", "put", "a", "b")
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    same(set(changes), {0}, "exit statuses of role add")


@test("a plain endpoint on a TLS port, and the reverse, name the likely cause")
def wrong_scheme(scratch):
    certificates = Certificates(scratch)
    secure = scratch.server(*certificates.pair())
    plain = scratch.server(data="plain", log="plain.log")
    secure.start()
    plain.start()
    for endpoint, wanted in (("http://" + secure.address, "https://"), (secure.address, "https://"),
                             ("https://" + plain.address, "TLS")):
        for api, words in (("3", ["--command-timeout", "1s", "get", "a"]), ("2", ["ls"])):
            status, _, said = ctl(endpoint, *words, ETCDCTL_API=api)
            check(status != 0 and wanted in said.replace(endpoint, ""), endpoint, api, said)


@test("--insecure-skip-tls-verify does not read the system's CA bundle")
def no_bundle(scratch):
    server = scratch.server(*Certificates(scratch).pair())
    server.start()
    bundle = scratch.sub("bundle")
    os.mkfifo(bundle)  # opening it would block for ever
    done(server.url, "--insecure-skip-tls-verify", "put", "a", "b", SSL_CERT_FILE=bundle)
