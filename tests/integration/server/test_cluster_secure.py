"""Members that talk over TLS: who is let in, and what both sides say of who is not."""

import json
import os
import pathlib
import signal

from cfssl_lab import Shop
from cluster import Cluster
from harness import MOAT, Server, plain_environment, run, same, test, wait_for
from network import Namespace
from peer_certificates import CN, Pairs
from pki_lab import Pki, later
from processes import kill_group

# As a guide has it, that thousands followed: "Setting up a secure etcd cluster behind a proxy".
KEY = '"key": {"algo": "rsa", "size": 2048}, "names": [{"C": "US", "L": "San Francisco", "O": "Infra"}]'
FILES = f"""
echo '{{"signing": {{"default": {{"expiry": "8760h"}}, "profiles": {{"etcd-node": {{"expiry": "8760h",
  "usages": ["signing", "key encipherment", "server auth", "client auth"]}}}}}}}}' > ca-config.json
echo '{{"CN": "Etcd", {KEY}}}' > ca-csr.json
cfssl gencert -initca ca-csr.json | cfssljson -bare ca
echo '{{"CN": "etcd-node", "hosts": ["localhost", "0.0.0.0", "127.0.0.1"], {KEY}}}' > etcd-node-csr.json
cfssl gencert \\
  -ca=ca.pem \\
  -ca-key=ca-key.pem \\
  -config=ca-config.json \\
  -profile=etcd-node \\
  etcd-node-csr.json | cfssljson -bare etcd-node
"""
NODE = """#!/usr/bin/env sh

etcd \\
--name=node1 \\
--listen-client-urls=https://localhost:1179 \\
--advertise-client-urls=https://localhost:1179 \\
--listen-peer-urls=https://localhost:1180 \\
--initial-advertise-peer-urls=https://localhost:1180 \\
--initial-cluster=node1=https://localhost:1180,node2=https://localhost:1280,node3=https://localhost:1380 \\
--initial-cluster-token=etcd-cluster-token \\
--initial-cluster-state=new \\
--cert-file=./etcd-node.pem \\
--key-file=./etcd-node-key.pem \\
--peer-cert-file=./etcd-node.pem \\
--peer-key-file=./etcd-node-key.pem \\
--trusted-ca-file=./ca.pem \\
--peer-trusted-ca-file=./ca.pem \\
--data-dir=./nodes/node1 \\
--peer-client-cert-auth=true
"""
MEMBERS = """5a68dbeefb870ed1, started, node1, https://localhost:1180, https://localhost:1179, false
772c76fe731a3914, started, node3, https://localhost:1380, https://localhost:1379, false
aa3bff8d4d84db66, started, node2, https://localhost:1280, https://localhost:1279, false
"""


class Script(Server):
    """A member that a script of the guide's starts."""

    def __init__(self, scratch, namespace, shop, number):
        super().__init__(scratch, log=f"node{number}.log")
        self.number = number
        self.namespace = namespace
        text = NODE.replace("name=node1", f"name=node{number}").replace("nodes/node1", f"nodes/node{number}")
        for flag in ("client-urls=", "listen-peer-urls=", "advertise-peer-urls="):
            text = text.replace(f"{flag}https://localhost:11", f"{flag}https://localhost:1{number}")
        shop.write(f"start-node{number}.sh", text)
        self.environment = {"PATH": shop.path}
        self.before_exec = os.setsid  # the script does not become the server: both must be ended
        scratch.servers.append(self)

    def command(self):
        script = self.scratch.sub(f"start-node{self.number}.sh")
        return self.namespace.inside(["sh", "-c", f"cd {self.scratch.path} && exec sh {script}"])

    def kill(self):
        if self.alive():
            kill_group(self.process)


@test("a guide's three scripts, with https and its certificates, make the cluster that it shows")
def guide(scratch):
    shop = Shop(scratch)
    namespace = Namespace(scratch)
    os.symlink(MOAT, scratch.sub("bin/etcd"))
    status, _, said = shop.shell("set -e" + FILES)
    same(status, 0, said)
    nodes = [Script(scratch, namespace, shop, number).spawn() for number in (1, 2, 3)]
    endpoints = ",".join(f"https://0.0.0.0:1{number}79" for number in (1, 2, 3))
    own = ["--cert=etcd-node.pem", "--key=etcd-node-key.pem", "--cacert=ca.pem"]
    ctl = namespace.inside([MOAT, "ctl", "--endpoints", endpoints, *own])

    def healthy():
        for node in nodes:
            node.must_live()
        return shop.run(*ctl, "endpoint", "health")[0] == 0

    wait_for(healthy, 30, "healthy members")
    wait_for(lambda: shop.run(*ctl, "member", "list")[1] == MEMBERS, 10, "the guide's members")
    nodes[0].logs("resolving localhost:1280 to ", "ready to serve client requests",
                  "published {Name:node1 ClientURLs:[https://localhost:1179]} to cluster ",
                  "serving client requests on localhost:1179")


def with_issuers(scratch):
    """A CA, and a running cluster whose members have an issuer of it each."""
    ca = Pki(scratch)
    ca("init")
    cluster = Cluster(scratch, scheme="https")
    for member in cluster.members:
        ca("issue", member.name, "--profile", "member", "--host", "127.0.0.1")
        member.flags += ["--pki", ca.file("issued/" + member.name), "--peer-client-cert-auth"]
    return ca, cluster.start()


@test("a member whose issuer is revoked is put out, and the others go on")
def revoked(scratch):
    ca, cluster = with_issuers(scratch)
    gone = cluster.follower()
    ca("revoke", gone.name)
    for member in cluster.members:
        if member is not gone:
            member.process.send_signal(signal.SIGHUP)
            member.logs(" revoked", "rule=--peer-crl-file")
    gone.logs("rejected this member's certificate")
    cluster.client(cluster.leader(but=gone)).put(b"a", b"b")
    same(cluster.client(gone).range(b"a", serializable=True).count, 0)


@test("three members with --pki, switched off for 400 days, agree again without a hand")
def asleep(scratch):
    _, cluster = with_issuers(scratch)
    cluster.client(cluster.follower()).put(b"a", b"b")
    for member in cluster.members:
        member.stop()
        member.environment = later(400)
    cluster.start()
    same([cluster.client(member).value(b"a") for member in cluster.members], [b"b"] * 3)
    for member in cluster.members:
        health = run(["curl", "-s", member.url + "/health"], env=plain_environment())[1]
        same(json.loads(health)["health"], "true")


HOSTNAME = ["--peer-cert-allowed-hostname", "member.example"]

# The flags of the others, the third one's certificate and flags, what they say, and what it says.
STRANGERS = [
    (CN, "foreign", [], "x509: certificate signed by unknown authority",
     "rejected this member's certificate"),
    (CN, "moved", [], "client certificate authentication failed", "rejected this member's certificate"),
    (CN, "guest", [], "client certificate authentication failed", "rejected this member's certificate"),
    (CN, "m3", ["--initial-cluster-token", "other"], "cluster ID mismatch: member",
     "rejected this member: cluster ID"),
    (HOSTNAME, "guest", [], "client certificate authentication failed", "rejected this member's certificate"),
    (["--peer-client-cert-auth"], "moved", [], "x509: certificate is valid for 127.0.0.9, not 127.0.0.1",
     "the peer rejected the connection"),
]


@test("a member with a wrong certificate, name, address or token stays out, and both sides say why",
      tier="ci")
def strangers(scratch):
    pairs = Pairs(scratch)
    *others, third = pairs.cluster.members
    rules = None
    for wanted, name, more, theirs, its in STRANGERS:
        if wanted is not rules:
            rules = wanted
            for member in others:
                member.kill()
                pairs.give(member, member.name, *rules)
            for member in others:
                member.spawn()
            pairs.cluster.caught_up(*others)
        said = [(member, len(member.log()), theirs) for member in others]
        said.append((third, len(third.log()) if third.process else 0, its))
        pairs.give(third, name, *more)
        third.start(ready=False)
        for member, at, text in said:
            wait_for(lambda m=member, a=at, t=text: t in m.log()[a:], 20, f"{name}: {text}")
        pairs.cluster.lose_data(third)
    pairs.give(third, "m3")
    pairs.cluster.start_member(third)
    return f"{len(STRANGERS)} of them"


@test("with --peer-identity a member cannot come with another's certificate, and both sides say why",
      tier="ci")
def bound(scratch):
    pairs = Pairs(scratch)
    cluster = pairs.cluster
    first, third = cluster.members[0], cluster.members[2]
    anywhere = "--peer-skip-client-san-verification"  # else TLS refuses it for its address
    for member, kind in zip(cluster.members, ("tofu", "san", "off")):
        pairs.give(member, member.name, "--peer-identity", kind, anywhere)
    cluster.start()
    keys = pathlib.Path(first.data, "moat/peer-keys")
    wait_for(lambda: keys.exists() and keys.read_text("ascii").count("\n") == 2, 20, "the others' keys")
    third.stop()
    pairs.give(third, "moved")
    third.start(ready=False)
    reasons = ("the peer's key differs from", "the peer's certificate is not valid for any host")
    for member, why in zip(cluster.members, reasons):
        member.logs("peer.refused", why)
        third.logs("rejected this member: " + why)
    third.kill()
    pairs.give(third, "m3")
    cluster.start_member(third)
    cluster.client(third).put(b"a", b"b")
    # Removed and added anew, it has another ID, and may keep its key.
    ctl = cluster.ctl(first)
    its = f"{cluster.member_id(third):x}"
    wait_for(lambda: ctl.run("member", "remove", its)[0] == 0, 30, "its removal")
    third.kill()
    cluster.leader()
    cluster.own_flags = third.flags[len(pairs.begun[third]) :]
    cluster.add(ctl, "--learner")
    wait_for(lambda: keys.read_text("ascii").count("\n") == 3, 20, "its key under the new ID")


@test("with --peer-identity a member that was away follows a leader that was added meanwhile", tier="ci")
def unknown_leader(scratch):
    pairs = Pairs(scratch)
    cluster = pairs.cluster
    for member in cluster.members:
        pairs.give(member, member.name, "--peer-identity", "san", "--strict-reconfig-check=false")
    away = cluster.start().follower()
    away.stop()
    ctl = cluster.ctl(*cluster.alive())
    cluster.own_flags = away.flags[len(pairs.begun[away]) :]
    new = cluster.add(ctl, "--learner")
    its = f"{cluster.member_id(new):x}"
    wait_for(lambda: ctl.run("member", "promote", its)[0] == 0, 30, "the learner to be level")
    wait_for(lambda: ctl.run("move-leader", its)[0] == 0, 30, "it to lead")
    cluster.start_member(away)
    cluster.client(away).put(b"a", b"b")


@test("members with --peer-auto-tls form a cluster, and again after a restart")
def automatic(scratch):
    cluster = Cluster(scratch, 3, "--peer-auto-tls", scheme="https").start()
    cluster.client(cluster.follower()).put(b"a", b"b")
    cluster.kill()
    cluster.start()
    same([cluster.client(member).value(b"a") for member in cluster.members], [b"b"] * 3)
