"""moat doctor on a cluster whose members are on other machines: TLS faults and dropped packets."""

import json
import re

import pb
from certificates import Certificates
from cluster import Etcd
from diagnosis import FAST, USUAL, Doctor, Etcd34, after_condition, for_each_kind
from harness import MOAT, LeftOut, Server, check, has, run, same, test, wait_for
from network import Inside, Switch


class Machines:
    """Three members with an address each, and doctor on a fourth machine."""

    def __init__(self, scratch, kind, scheme="https"):
        self.scratch = scratch
        self.switch = Switch(scratch, 4)
        self.program = [MOAT, "server"] if kind is Server else kind(scratch).command()[:1]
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


@for_each_kind("peers that refuse each other are reported with the TLS cause", "moat", "etcd 3.7",
               slow=True)
def peers_refuse(scratch, kind):
    machines = Machines(scratch, kind)
    files = machines.files
    machines.start_all()
    doctor = machines.doctor(ignored={"cert-expired", "url-not-covered", "usage-client", "path-gap"})
    doctor.finds()
    files.authority("other-ca")
    for how, cause in (
        ({"authority": "other-ca"}, "not trusted|unknown authority|other-ca"),
        ({"authority": "peer-ca", "days": "0"}, "expired"),
    ):
        files.sign("peer3", "IP:10.77.0.3", **how)
        machines.start(3)
        # Until the members dial again, their last error is about the previous certificate.
        wait_for(lambda cause=cause: re.search(cause, doctor.finds("peer-refused")["cause"]), 30, cause)
        same(doctor.finds("peer-refused")["where"], "member m3")


@test("a member that allows other names, or that has founded its own cluster, is refused by its peers",
      tier="ci")
def wrong_member(scratch):
    machines = Machines(scratch, Server)
    for number in (1, 2):
        machines.start(number)
    doctor = machines.doctor()
    doctor.finds("member-not-started")
    for flags, cause in (
        (["--peer-cert-allowed-cn", "nobody"], "certificate"),
        (["--initial-cluster-token", "other", "--data-dir", scratch.sub("other")], "cluster ID mismatch"),
    ):
        machines.start(3, *flags)
        wait_for(lambda cause=cause: cause in doctor.finds("peer-refused")["cause"], 30, cause)


@for_each_kind("a new cluster whose members each have their own CA is diagnosed on a member's machine",
               "moat", "etcd 3.4")
def own_cas(scratch, kind):
    machines = Machines(scratch, kind)
    for number in (1, 2, 3):
        machines.files.authority(f"ca{number}")
        machines.files.sign(f"peer{number}", f"IP:10.77.0.{number}", authority=f"ca{number}")
        machines.start(number, "--peer-trusted-ca-file", machines.files.file(f"ca{number}.pem"))
    doctor = machines.doctor(host=0)
    # The members repeat their failing handshakes without pause, which can delay those of doctor.
    doctor.flags = [*machines.files.own(), "--command-timeout", "8s"]
    finding = doctor.finds("peer-refused")
    has(finding["cause"], "no quorum")
    check(re.search("not trusted|unknown authority|issued by CN=ca", finding["cause"]), finding)
    has(doctor.report["connection"]["source"], "the server's settings")


@for_each_kind("dropped packets: a member cut off from its peers, from doctor, and all from each other",
               "moat",
               slow=True)
def partitions(scratch, kind):
    machines = Machines(scratch, kind)
    switch = machines.switch
    machines.start_all()
    doctor = machines.doctor()
    doctor.finds()
    switch.hosts[2]("nft", "add rule cuts in tcp dport 2379 drop")
    same(doctor.finds("member-unreachable")["where"], "member m3")
    switch.heal()
    for other in (0, 1):
        switch.cut(2, other)
        switch.cut(other, 2)
    finding = doctor.finds("member-isolated")
    same(finding["where"], "member m3")
    has(finding["fix"], "ssh root@10.77.0.3 'curl ", machines.url(3, 2380))
    switch.cut(3, 2)
    has(doctor.finds("member-down")["fix"], "ssh root@10.77.0.3 moat doctor")
    switch.heal()
    for host in switch.hosts[:2]:
        host("nft", "add rule cuts in ip saddr 10.77.0.3 tcp dport 2380 drop")
    has(doctor.finds("member-lag")["cause"], "reads through the member time out")
    switch.heal()
    doctor.finds()
    status = switch.hosts[3](MOAT, "ctl", *doctor.flags, "endpoint", "status", "--cluster", "-w", "json")
    one, other = (int(entry["Endpoint"][-6]) - 1 for entry in json.loads(status)
                  if entry["Status"]["leader"] != entry["Status"]["header"]["member_id"])
    switch.cut(one, other)
    doctor.finds("peer-link-down")
    for one, other in ((0, 1), (0, 2), (1, 2)):
        switch.cut(one, other)
        switch.cut(other, one)
    doctor.finds("no-leader")


@test("plaintext and the v2 API of etcd on other machines are found once, with their CIS numbers")
def plaintext(scratch):
    machines = Machines(scratch, Etcd34, "http")
    exposed = ("clients-plaintext", "peers-plaintext", "v2-open")
    for number in (1, 2):
        machines.start(number, "--enable-v2")
    doctor = machines.doctor()
    # The fix names etcd once a member has served its metrics, which show the release.
    start = "ssh root@10.77.0.3 systemctl start etcd"
    wait_for(lambda: start in doctor.finds("member-not-started", *exposed)["fix"], 30, start)
    machines.start(3, "--enable-v2")
    same(doctor.finds(*exposed)["cis"], "2.1")
    has(doctor.run()[1], "(peers-plaintext, CIS 2.4)", "Found 2 errors and ")
    has(doctor.not_checked(), "the settings of member m2: run `moat doctor` on its machine")


@test("faults of the served and the client's certificates are found", tier="ci")
def certificates(scratch):
    machines = Machines(scratch, Etcd34)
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
    finding = after_condition(doctor.finds("auth-off"), "every other client")
    doctor.paste(finding, "user add --no-password -- client")
    doctor.finds()
    files.sign("stranger", "DNS:stranger.example")
    stranger = machines.doctor(*files.own(name="stranger"))
    has(stranger.finds("cert-no-user")["cause"], "stranger")


@test("a server on another machine that asks for no client certificate is found")
def no_client_certificates(scratch):
    machines = Machines(scratch, Etcd34)
    machines.start(1, "--initial-cluster", "m1=" + machines.url(1, 2380), "--trusted-ca-file=",
                   "--client-cert-auth=false")
    same(machines.doctor().finds("clients-no-certificates")["cis"], "2.2")


@test("an etcd on another machine that has never been compacted is found, and the fix compacts it", tier="ci")
def never_compacted(scratch):
    server = Etcd(scratch, "--unsafe-no-fsync", *FAST)
    scratch.servers.append(server)
    server.start()
    with server.client() as client:
        put, request = client.method("/etcdserverpb.KV/Put"), pb.PUT.encode(key=b"key")
        for _ in range(20):
            for call in [put.future(request) for _ in range(500)]:
                call.result()
    # In a PID namespace of its own, doctor does not see the server's process and its settings.
    hidden = ["unshare", "--pid", "--fork", "--mount-proc"]
    if run([*hidden, "true"])[0] != 0:
        raise LeftOut("no PID namespace of our own")
    doctor = Doctor(scratch, "--endpoints", server.url, inside=lambda command: hidden + command)
    doctor.paste(doctor.finds("history-not-compacted"), "compact 10001")
    doctor.finds()
