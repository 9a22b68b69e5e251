"""moat doctor on running clusters of moat and etcd. Each fault is made for real, and where a fix is a
command, pasting it makes the finding disappear."""

import glob
import json
import os
import re
import shutil
import signal
import socket
import threading

from certificates import Certificates
from cluster import Cluster, Etcd
from doctor import USUAL, Doctor, environment
from harness import MOAT, LeftOut, Server, check, free_port, has, peer, run, same, test, wait_for
from network import Inside, Switch

PREVIOUS = os.path.join(os.path.dirname(__file__), "../../build/previous/moat")
FAST = ("--heartbeat-interval", "50", "--election-timeout", "500")


class Etcd34(Etcd):
    """A member of a cluster of etcd 3.4."""

    def command(self):
        return [peer("etcd-3.4/etcd"), *super().command()[1:]]


KINDS = {"moat": Server, "etcd 3.4": Etcd34, "etcd 3.7": Etcd}


def for_each_kind(sentence):
    def register(function):
        for name, kind in KINDS.items():
            def one(scratch, kind=kind):
                function(scratch, kind)
            one.__module__ = function.__module__
            test(f"{sentence} ({name})")(one)
        return function

    return register


def moat(*words, status=0, **options):
    found, out, err = run([MOAT, *words], **options)
    same(found, status, (out + err).decode())
    return (out + err).decode()


def ctl(server, *words):
    return moat("ctl", "--endpoints", server.url, *words)


def patiently(server, *words):
    """A change of members is refused until the members have been connected for some seconds."""
    wait_for(lambda: run([MOAT, "ctl", "--endpoints", server.url, *words])[0] == 0, 30, words)


def single(scratch, kind, *flags, **options):
    place = f"single-{len(scratch.servers)}"
    server = kind(scratch, *flags, data=place, log=place + ".log", **options)
    scratch.servers.append(server)
    server.start()
    return server


# ---- The command ----


@test("a wrong command line has status 2, and a machine without a cluster gets advice")
def command_line(scratch):
    for words, said in (
        (["cluster"], 'unknown command "cluster"'),
        (["--endpoints", "a:1", "tsl"], "tls"),
        (["-w", "yaml"], "expected json or simple"),
        (["--endpoints", ""], "empty entry"),
        (["--cacert", ""], "empty string"),
        (["ssh", "--endpoints", "a:1"], "--endpoints"),
    ):
        has(moat("doctor", *words, status=2, env=environment(scratch)), said)
    conflict = environment(scratch, ETCDCTL_ENDPOINTS="a:1")
    has(moat("doctor", "--endpoints", "b:1", status=2, env=conflict), "ETCDCTL_ENDPOINTS")
    has(moat("doctor", "--help"), "moat doctor [flags]", "moat doctor [command]", "--endpoints")

    alone = Switch(scratch, 1).hosts[0].inside
    has(Doctor(scratch, inside=alone).finds("no-cluster")["fix"], "--endpoints", "moat init")
    finding = Doctor(scratch, "--endpoints", "127.0.0.1:9", inside=alone).finds("endpoint-unreachable")
    has(finding["cause"].lower(), "refused")


@for_each_kind("a healthy cluster has no findings, a lost member has one, and so has a lost quorum")
def members_down(scratch, kind):
    cluster = Cluster(scratch, 3, *FAST, kind=kind).start()
    leader = cluster.leader()
    first, second = (member for member in cluster.members if member is not leader)
    doctor = Doctor(scratch, ETCDCTL_ENDPOINTS=leader.url)
    revision = cluster.status(leader).header.revision
    doctor.finds()
    has("\n".join(doctor.report["checked"]), "member m1", "member m3", "hashes of 3 members", "clocks")
    has(doctor.report["connection"]["source"], "ETCDCTL_")
    same(cluster.status(leader).header.revision, revision, "the revision after doctor")

    first.process.send_signal(signal.SIGSTOP)
    finding = doctor.finds("member-down")
    same(finding["where"], "member " + first.name)
    has(finding["cause"], first.url, "no answer")
    first.kill()
    has(doctor.finds("member-down")["fix"], "systemctl start " + ("moat" if kind is Server else "etcd"))
    second.kill()
    has(doctor.finds("no-quorum")["cause"], "1 of 3", first.name, second.name)
    cluster.start_member(first, second)
    doctor.finds()
    gone = f"http://127.0.0.1:{free_port()}"
    same(Doctor(scratch, "--endpoints", f"{gone},{leader.url}").finds("endpoint-unreachable")["where"], gone)


@test("a founder that is alone, and a member that was restarted alone, report the missing quorum")
def never_a_quorum(scratch):
    cluster = Cluster(scratch, 3, *FAST)
    first = cluster.members[0]
    first.start()
    doctor = Doctor(scratch, "--endpoints", first.url)
    has(doctor.finds("no-quorum")["cause"], "2 of 3", cluster.members[2].peer_url)
    cluster.start_member(*cluster.members[1:])
    cluster.caught_up(*cluster.members)
    doctor.finds()
    cluster.kill()
    first.start()
    has(doctor.finds("no-quorum")["cause"], "m2", "m3")


# ---- Members ----


@for_each_kind("a member that never started, an idle learner and two voters are found and fixed")
def growing(scratch, kind):
    cluster = Cluster(scratch, 1, *FAST, kind=kind).start()
    first = cluster.members[0]
    doctor = Doctor(scratch, "--endpoints", first.url)
    ctl(first, "member", "add", "ghost", "--learner", "--peer-urls", f"http://127.0.0.1:{free_port()}")
    doctor.paste(doctor.finds("member-not-started"), "member remove")
    doctor.finds()

    learner = cluster.add(cluster.ctl(first), "--learner")
    finding = doctor.finds("learner-not-promoted")
    mark = f"/_moat/learner/{cluster.member_id(learner):x}"
    ctl(first, "put", mark, "standby")
    doctor.finds()
    ctl(first, "del", mark)
    cluster.caught_up(learner)
    doctor.paste(finding, "member promote")
    has(doctor.finds("voters-even")["cause"], "2 voting members")


@test("the fix for four voters leaves three")
def four_voters(scratch):
    cluster = Cluster(scratch, 4, *FAST).start()
    doctor = Doctor(scratch, "--endpoints", cluster.leader().url)
    doctor.paste(doctor.finds("voters-even"), "member remove")
    Doctor(scratch, "--endpoints", cluster.leader().url, ignored=USUAL | {"server-stopped"}).finds()


@for_each_kind("single servers are not taken for a cluster, even if nothing but their addresses differs")
def twins(scratch, kind):
    flags = ("--advertise-client-urls", "http://localhost:1")
    servers = [single(scratch, kind, *flags) for _ in range(3)]
    doctor = Doctor(scratch, "--endpoints", ",".join(server.url for server in servers))
    has(doctor.finds("endpoints-split")["cause"], servers[0].url, "the same member ID")


@test("one server under two addresses is one cluster, and two clusters are not")
def aliases(scratch):
    one = Cluster(scratch, 1).start().members[0]
    other = Cluster(scratch, 1).start().members[0]
    Doctor(scratch, "--endpoints", f"{one.url},localhost:{one.port}").finds()
    finding = Doctor(scratch, "--endpoints", f"{one.url},{other.url}").finds("endpoints-split")
    has(finding["cause"], "different cluster IDs")


@test("an advertised client URL at which nothing listens is found")
def dead_url(scratch):
    wrong = f"http://127.0.0.1:{free_port()}"
    server = single(scratch, Server, "--advertise-client-urls", wrong)
    same(Doctor(scratch, "--endpoints", server.url).finds("client-url-dead")["where"], wrong)


def found_again(cluster):
    """Two members lose their data and found the cluster again. The third returns with the old data."""
    old, *rest = cluster.members
    ctl(old, "put", "key", "old")
    cluster.same_data()
    old.stop() if cluster.kind is Server else old.kill()
    for member in rest:
        cluster.lose_data(member)
    cluster.start_member(*rest)
    ctl(rest[0], "put", "key", "new")
    old.spawn()


@test("members with different histories are found")
def histories(scratch):
    cluster = Cluster(scratch, 3, *FAST).start()
    found_again(cluster)
    finding = Doctor(scratch, "--endpoints", cluster.endpoints).finds("history-conflict")
    has(finding["cause"] + finding["fix"], "different histories", "moat recover")


@test("a member that returns with an old copy of its data is found")
def old_copy(scratch):
    cluster = Cluster(scratch, 3, *FAST).start()
    leader, member = cluster.leader(), cluster.follower()
    member.stop()
    shutil.copytree(member.data, scratch.sub("copy"))
    cluster.start_member(member)
    for number in range(5):
        ctl(leader, "put", "key", str(number))
    cluster.caught_up(member)
    cluster.lose_data(member)
    os.rename(scratch.sub("copy"), member.data)
    member.spawn()
    doctor = Doctor(scratch, "--endpoints", leader.url)
    finding = doctor.finds("member-data-lost")
    same(finding["where"], "member " + member.name)
    doctor.paste(finding, "member remove")
    doctor.finds("voters-even")


@test("etcd members that were restored from different snapshots have different data")
def different_data(scratch):
    source = single(scratch, Etcd)
    cluster = Cluster(scratch, 3, *FAST, kind=Etcd)
    for member, value in zip(cluster.members, ("right", "right", "wrong")):
        if value == "wrong":
            source = single(scratch, Etcd)
        if member is not cluster.members[1]:
            ctl(source, "put", "key", value)
            ctl(source, "snapshot", "save", scratch.sub(value))
        flags = [word for word in member.flags[:10] if word not in ("--initial-cluster-state", "new")]
        restore = [peer("etcd-3.7/etcdutl"), "snapshot", "restore", scratch.sub(value)]
        same(run([*restore, "--data-dir", member.data, *flags])[0], 0)
        source.kill() if member is not cluster.members[0] else None
    cluster.start()
    doctor = Doctor(scratch, "--endpoints", cluster.members[0].url)
    has(doctor.finds("data-differs")["cause"], "member m3 has different data", "hashes")
    with cluster.members[0].client() as client:
        client.call("/etcdserverpb.Maintenance/Alarm", action=1, alarm=2,
                    member=cluster.member_id(cluster.members[2]))
    has(doctor.finds("alarm-corrupt")["cause"], "member m3")


@test("a member of the previous release is found, and then the feature level that was not raised")
def upgrade(scratch):
    if not os.path.exists(PREVIOUS):
        raise LeftOut("the previous release is not built; tools/previous-release needs the git history")

    class Upgradable(Server):
        """Runs the previous release until it is upgraded."""

        program = PREVIOUS

        def command(self):
            return [self.program, *super().command()[1:]]

    cluster = Cluster(scratch, 3, *FAST, kind=Upgradable).start()
    doctor = Doctor(scratch, "--endpoints", cluster.members[0].url)
    doctor.finds()
    for member in cluster.members:
        member.stop()
        member.program = MOAT
        cluster.start_member(member)
        if member.name == "m2":
            has(doctor.finds("releases-mixed")["fix"], "upgrade m3")
    doctor.paste(doctor.finds("level-not-raised"), "level raise")
    doctor.finds()


@for_each_kind("a nearly full quota and the alarm that follows are fixed by compacting")
def quota(scratch, kind):
    server = Cluster(scratch, 1, *FAST, "--quota-backend-bytes", str(8 << 20), kind=kind).start().members[0]
    doctor = Doctor(scratch, "--endpoints", server.url)

    def fill(until):
        with server.client() as client:
            try:
                while not until(client.status()):
                    client.put(b"key", os.urandom(100_000))
            except client.grpc.RpcError as error:
                has(error.details(), "space exceeded")

    fill(lambda status: status.db_size_in_use > 0.82 * (8 << 20))
    found = doctor.findings()
    doctor.paste(next(iter(found.values()))[0], "compact", "defrag")
    doctor.finds()
    fill(lambda _: False)
    doctor.paste(doctor.finds("alarm-nospace"), "alarm disarm")
    doctor.finds()
    ctl(server, "put", "key", "works again")


@test("a wrong clock is blamed on the member, or on this machine if all members agree")
def clocks(scratch):
    libraries = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
    if not libraries:
        raise LeftOut("there is no libfaketime")
    ahead = {"LD_PRELOAD": libraries[0], "FAKETIME": "+90s", "DONT_FAKE_MONOTONIC": "1",
             "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    cluster = Cluster(scratch, 3, *FAST)
    cluster.members[1].environment = ahead
    cluster.start()
    finding = Doctor(scratch, "--endpoints", cluster.members[0].url).finds("clock-skew")
    same(finding["where"], "member m2")
    has(finding["cause"], "90 s ahead")
    cluster.kill()
    etcd = Cluster(scratch, 3, *FAST, kind=Etcd).start()
    finding = Doctor(scratch, "--endpoints", etcd.members[0].url, **ahead).finds("clock-skew")
    same(finding["where"], "this machine")


@test("a member's name cannot control the terminal or add a command to a fix")
def hostile_name(scratch):
    name = "a\x1b[2J'$(touch pwned)\ntouch pwned "
    cluster = Cluster(scratch, 4, *FAST, kind=Etcd)
    for member in cluster.members:
        member.name = name + member.name
    for member in cluster.members:
        cluster.introduce(member, cluster.members)
    cluster.start()
    doctor = Doctor(scratch, "--endpoints", cluster.leader().url)
    finding = doctor.finds("voters-even")
    check("\x1b" not in doctor.run()[1], "an escape character in the report")
    command = ["bash", "-c", finding["fix"]]
    wait_for(lambda: run(command, env=doctor.environment, cwd=scratch.path)[0] == 0, 30, "the removal")
    check(not os.path.exists(scratch.sub("pwned")), "the name ran as a command")


# ---- Users ----


@for_each_kind("the fix enables authentication, and what a user may not see is not checked")
def users(scratch, kind):
    cluster = Cluster(scratch, 3, *FAST, "--bcrypt-cost", "4", kind=kind).start()
    first = cluster.members[0]
    ctl(first, "user", "add", "ann:secret")
    ignored = USUAL - {"auth-off"}
    doctor = Doctor(scratch, "--endpoints", first.url, ignored=ignored)
    password = re.search(r"password of root is (\S+)", doctor.paste(doctor.finds("auth-off")))[1]
    doctor.finds()
    has(doctor.not_checked(), "pass --user")

    root = Doctor(scratch, "--endpoints", cluster.endpoints, "--user", "root:" + password, ignored=ignored)
    root.finds()
    has("\n".join(root.report["checked"]), "authentication (on)", "hashes of 3 members")
    ann = Doctor(scratch, "--endpoints", cluster.endpoints, "--user", "ann:secret", ignored=ignored)
    ann.finds()
    has(ann.not_checked(), "needs the role root")
    Doctor(scratch, "--endpoints", first.url, "--user", "ann:wrong", ignored=ignored).finds("login-refused")
    cluster.members[2].kill()
    for each in (root, ann):
        each.finds("member-down")
    check(password not in json.dumps(root.report), "the password is in the report")


@test("the password is not sent to an unverified server that the member list names")
def no_leak(scratch):
    received = []
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        server = single(scratch, Server, "--advertise-client-urls", url, "--bcrypt-cost", "4")

        def relay(source, to):
            with source:
                while data := source.recv(65536):
                    received.append(data)
                    to.sendall(data)

        def serve():
            while True:
                try:
                    client, _ = listener.accept()
                except OSError:
                    return
                upstream = socket.create_connection(("127.0.0.1", server.port))
                for ends in ((client, upstream), (upstream, client)):
                    threading.Thread(target=relay, args=ends, daemon=True).start()

        threading.Thread(target=serve, daemon=True).start()
        for words in (["user", "add", "root:top-secret"], ["auth", "enable"]):
            ctl(server, *words)
        Doctor(scratch, "--endpoints", server.url, "--user", "root:top-secret").finds()
        listener.shutdown(socket.SHUT_RDWR)
    seen = b"".join(received)
    check(b"PRI * HTTP/2.0" in seen, "doctor did not contact the advertised URL")
    check(b"top-secret" not in seen, "the password was sent")
    same(server.log().count("top-secret"), 0)


# ---- Other machines ----


class Machines:
    """Three members with an address each, and doctor on a fourth machine."""

    def __init__(self, scratch, program, scheme="https"):
        self.scratch = scratch
        self.switch = Switch(scratch, 4)
        self.program = program
        self.scheme = scheme
        self.files = Certificates(scratch)
        self.files.authority("peer-ca")
        for number in (1, 2, 3):
            self.files.sign(f"server{number}", f"IP:10.77.0.{number}")
            self.files.sign(f"peer{number}", f"IP:10.77.0.{number}", authority="peer-ca")
        self.members = {}

    def url(self, number, port=2379):
        return f"{self.scheme}://10.77.0.{number}:{port}"

    def start(self, number, *more):
        file = self.files.file
        flags = ["--name", f"m{number}", "--data-dir", self.scratch.sub(f"data{number}"), *FAST]
        flags += ["--initial-cluster", ",".join(f"m{n}={self.url(n, 2380)}" for n in (1, 2, 3))]
        flags += ["--listen-client-urls", self.url(number), "--advertise-client-urls", self.url(number)]
        flags += ["--listen-peer-urls", self.url(number, 2380)]
        flags += ["--initial-advertise-peer-urls", self.url(number, 2380)]
        if self.scheme == "https":
            flags += [*self.files.pair(f"server{number}"), "--trusted-ca-file", file("ca.pem")]
            flags += ["--peer-cert-file", file(f"peer{number}.pem"), "--peer-client-cert-auth"]
            flags += ["--peer-key-file", file(f"peer{number}.key"), "--client-cert-auth"]
            flags += ["--peer-trusted-ca-file", file("peer-ca.pem")]
        if number in self.members:
            self.members[number].kill()
        member = self.members[number] = Inside(self.scratch, log=f"m{number}.log")
        member.command = lambda: self.switch.hosts[number - 1].inside([*self.program, *flags, *more])
        self.scratch.servers.append(member.spawn())

    def start_all(self, *more):
        for number in (1, 2, 3):
            self.start(number, *more)

    def doctor(self, *flags, host=3, ignored=()):
        own = self.files.own() if self.scheme == "https" and not flags else flags
        ignored = USUAL | {"clients-no-crl", "ca-key-readable", *ignored}
        return Doctor(self.scratch, "--endpoints", self.url(1), *own, ignored=ignored,
                      inside=self.switch.hosts[host].inside)


def program_of(kind):
    return {Server: lambda: [MOAT, "server"], Etcd34: lambda: [peer("etcd-3.4/etcd")],
            Etcd: lambda: [peer("etcd-3.7/etcd")]}[kind]()


@for_each_kind("peers that refuse each other are reported with the TLS cause")
def peers_refuse(scratch, kind):
    machines = Machines(scratch, program_of(kind))
    files = machines.files
    machines.start_all()
    doctor = machines.doctor(ignored={"cert-expired", "url-not-covered", "usage-client", "path-gap"})
    doctor.finds()
    files.authority("other-ca")
    for how, cause in (
        ({"authority": "other-ca"}, "not trusted|unknown authority|other-ca"),
        ({"authority": "peer-ca", "days": "-1"}, "expired"),
    ):
        files.sign("peer3", "IP:10.77.0.3", **how)
        machines.start(3)
        finding = doctor.finds("peer-refused")
        same(finding["where"], "member m3")
        check(re.search(cause, finding["cause"]), finding)
    files.sign("peer3", "IP:10.77.0.3", authority="peer-ca")
    machines.start(3)
    doctor.finds()


@for_each_kind("a new cluster whose members each have their own CA is diagnosed on a member's machine")
def own_cas(scratch, kind):
    machines = Machines(scratch, program_of(kind))
    for number in (1, 2, 3):
        machines.files.authority(f"ca{number}")
        machines.files.sign(f"peer{number}", f"IP:10.77.0.{number}", authority=f"ca{number}")
        machines.start(number, "--peer-trusted-ca-file", machines.files.file(f"ca{number}.pem"))
    doctor = machines.doctor(host=0)
    doctor.flags = machines.files.own()
    finding = doctor.finds("peer-refused")
    has(finding["cause"], "no quorum")
    check(re.search("not trusted|unknown authority|issued by CN=ca", finding["cause"]), finding)
    has(doctor.report["connection"]["source"], "the server's settings")


@for_each_kind("dropped packets: a member cut off from its peers, from doctor, and all from each other")
def partitions(scratch, kind):
    machines = Machines(scratch, program_of(kind))
    switch = machines.switch
    machines.start_all()
    doctor = machines.doctor()
    doctor.finds()
    for other in (0, 1):
        switch.cut(2, other)
        switch.cut(other, 2)
    finding = doctor.finds("member-isolated")
    same(finding["where"], "member m3")
    has(finding["fix"], machines.url(3, 2380))
    switch.cut(3, 2)
    has(doctor.finds("member-down")["fix"], "ssh root@10.77.0.3 moat doctor")
    switch.heal()
    for one, other in ((0, 1), (0, 2), (1, 2)):
        switch.cut(one, other)
        switch.cut(other, one)
    doctor.finds("no-leader")


@test("plaintext and the v2 API of etcd on other machines are found once, with their CIS numbers")
def plaintext(scratch):
    machines = Machines(scratch, program_of(Etcd34), "http")
    exposed = ("clients-plaintext", "peers-plaintext", "v2-open")
    for number in (1, 2):
        machines.start(number, "--enable-v2")
    doctor = machines.doctor()
    has(doctor.finds("member-not-started", *exposed)["fix"], "ssh root@10.77.0.3 systemctl start etcd")
    machines.start(3, "--enable-v2")
    same(doctor.finds(*exposed)["cis"], "2.1")
    has(doctor.run()[1], "(peers-plaintext, CIS 2.4)", "Found 2 errors and ")
    has(doctor.not_checked(), "the settings of member m2: run `moat doctor` on its machine")


@for_each_kind("faults of the served and the client's certificates are found")
def certificates(scratch, kind):
    machines = Machines(scratch, program_of(kind))
    files = machines.files
    files.sign("server3", "IP:10.77.0.9")
    machines.start_all()
    doctor = machines.doctor()
    finding = doctor.finds("name-other")
    same(finding["where"], machines.url(3))
    files.sign("server3", "IP:10.77.0.3")
    machines.start(3)
    doctor.finds()
    machines.doctor("--cacert", files.file("ca.pem")).finds("link-wants-certificate")
    machines.doctor("--cacert", files.file("peer-ca.pem"), *files.own()[2:]).finds("path-gap")

    doctor.ignored = doctor.ignored - {"auth-off"}
    doctor.paste(doctor.finds("auth-off"), "user add --no-password -- client")
    doctor.finds()
    files.sign("stranger", "DNS:stranger.example")
    stranger = machines.doctor(*files.own(name="stranger"))
    has(stranger.finds("cert-no-user")["cause"], "stranger")
