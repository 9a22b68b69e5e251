"""Texts that other programs wait for or search for, with the source of each.

The sources are etcd-io/etcd at v3.4.23 and v3.7.1, kubernetes-sigs/kubespray and
openshift/cluster-etcd-operator. test_rolling_restart.py has the texts of the Bitnami image. kubeadm
and k3s read no log: they use the API, the probes below, and the paths in member_dir.py.
"""

import json
import re

from cluster import Cluster
from etcd import Ctl
from harness import MOAT, Server, check, has, run, same, test, wait_for
from member_dir import NamedEtcd, etcd, fill, named, snapshot
from peer_certificates import CN, Pairs

JSON = ["--log-format", "json"]


def events(server, message):
    """Wait for JSON lines with this message, and return them."""
    server.logs(f'"msg":"{message}"')
    lines = [json.loads(line) for line in server.log().splitlines() if line.startswith("{")]
    return [line for line in lines if line["msg"] == message]


@test("each start logs exactly the two lines that etcd 3.4's tests count, and the one of 3.7's")
def ready_lines(scratch):
    server = etcd(scratch)
    # tests/e2e/etcd_process.go (3.4) and tests/framework/e2e/etcd_process.go (3.7)
    texts = ["enabled capabilities for version", "published", "ready to serve client requests"]

    def counts():
        return [sum(text in line for line in server.log().splitlines()) for text in texts]

    for starts in (1, 2):
        server.start()
        wait_for(lambda n=starts: min(counts()) >= n, 20, texts)
        server.stop()
        same(counts(), [starts] * 3)
    check("{" not in re.sub(r'what=".*"', "", server.log()), "the default format is text")


@test("a member without a quorum logs none of the lines that say it is ready or connected")
def not_ready(scratch):
    cluster = Cluster(scratch, kind=NamedEtcd)
    first, second, _ = cluster.members
    first.start(ready=False)
    first.logs("peer.unreachable")
    for text in ("enabled capabilities", "published", "ready to serve", "established TCP streaming"):
        check(text not in first.log(), text)
    second.start()
    first.logs("enabled capabilities for version", "established TCP streaming connection with remote peer")


@test("maintenance is logged in etcd's words, and each JSON line has the keys that etcd's tests require")
def maintenance(scratch):
    flags = ["--snapshot-count", "2", "--feature-gates", "CompactHashCheck=true"]
    server = etcd(scratch, *JSON, *flags, "--compact-hash-check-time", "100ms")
    server.start()
    ctl = Ctl(server.url)
    for value in "abc":
        ctl("put", "key", value)
    check("finished" not in server.log())
    ctl("compact", "3", "--physical")
    ctl("defrag")
    # tests/e2e/corrupt_test.go, ctl_v3_defrag_test.go and ctl_v3_snapshot_test.go (3.7)
    same([line["compact-revision"] for line in events(server, "finished scheduled compaction")], [3])
    same([line["revision"] for line in events(server, "finished compaction hash check")], [3])
    same(len(events(server, "finished defragmenting directory")), 1)
    check(events(server, "saved snapshot")[0]["snapshot-index"] >= 2)
    same(events(server, "enabled capabilities for version")[0]["cluster-version"], "3.7")
    server.stop()
    for line in server.log().splitlines():  # tests/e2e/zap_logging_test.go (3.7)
        same(list(json.loads(line))[:4], ["level", "ts", "caller", "msg"])


@test("a snapshot for a lagging member is logged in etcd's words at both ends")
def snapshot_transfer(scratch):
    cluster = Cluster(scratch, 1, "--snapshot-count", "2", "--snapshot-catchup-entries", "1").start()
    leader = cluster.members[0]

    def trimmed():
        cluster.client(leader).put(b"key", b"value")
        return leader.log().count("saved snapshot") >= 2

    wait_for(trimmed, 30, "the log to be trimmed")
    learner = cluster.add(cluster.ctl(leader), "--learner")
    leader.logs("sent database snapshot")  # tests/e2e/etcd_mix_versions_test.go (3.7)
    learner.logs("applied snapshot")  # tests/e2e/reproduce_20271_test.go (3.7)


@test("a peer whose certificate is refused logs Go's text of the alert")
def refused_peer(scratch):
    pairs = Pairs(scratch)
    first, _, third = pairs.cluster.members
    pairs.give(first, "m1", *CN)
    # The first member accepts the third one's server certificate, so only one side gets an alert.
    guest = pairs.certificates.file
    client = ["--peer-client-cert-file", guest("guest.pem"), "--peer-client-key-file", guest("guest.key")]
    pairs.give(third, "m3", *client)
    first.start(ready=False)
    third.start(ready=False)
    # tests/e2e/etcd_config_test.go (3.4 and 3.7)
    third.logs("remote error: tls: bad certificate")
    first.logs("client certificate authentication failed", "rejected connection on peer endpoint")


@test("only the member that another cluster refuses logs the error after which scripts delete its data")
def other_cluster(scratch):
    cluster = Cluster(scratch, 2, *JSON)
    alone, foreign = cluster.members
    cluster.introduce(alone, [alone])
    alone.start()
    foreign.flags += ["--initial-cluster-token", "other"]
    foreign.start(ready=False)
    line = events(foreign, "request sent was ignored by remote peer due to cluster ID mismatch")[0]
    same((line["level"], line["error"]), ("warn", "cluster ID mismatch"))
    line = events(alone, "request cluster ID mismatch")[0]
    check(line["local-member-cluster-id"] != line["remote-peer-cluster-id"])
    check('"error":"cluster ID mismatch"' not in alone.log())


@test("a member that is dialled under another member's ID logs etcd's line")
def other_member(scratch):
    cluster = Cluster(scratch, 3, *JSON).start()
    first, second, third = cluster.members
    wanted = f"{cluster.member_id(third):x}"
    third.stop()
    # The second member also listens where the third one did.
    second.stop()
    second.flags += ["--listen-peer-urls", f"{second.peer_url},{third.peer_url}"]
    second.start()
    lines = events(second, "ignored streaming request; ID mismatch")
    same({line["remote-peer-id-header"] for line in lines}, {wanted})
    check("ID mismatch" not in first.log())


@test("a failed start is a JSON line of level fatal under the name etcd or with JSON, but a bad flag is not")
def fatal(scratch):
    running = scratch.server()
    running.start()
    taken = ["--listen-peer-urls", running.peer_url]
    for number, (kind, flags, count) in enumerate([(NamedEtcd, [], 1), (Server, JSON, 1), (Server, [], 0)]):
        server = kind(scratch, *taken, *flags, data=f"data{number}", log=f"log{number}")
        sentence = server.sentence().removeprefix("moat: ")
        lines = [json.loads(line) for line in server.log().splitlines() if '"level":"fatal"' in line]
        same([line["error"] for line in lines], [sentence] * count)
    # Bitnami's script deletes the data after a fatal error, so a typing error must not be one.
    check("fatal" not in etcd(scratch, "--election-timeout", "1", data="other").refused())


@test("an empty data-dir, as in etcd's sample configuration file, is a warning under the name etcd only")
def sample_configuration(scratch):  # TestEtcdExampleConfig (3.4 and 3.7)
    server = etcd(scratch)
    with open(scratch.sub("etcd.yml"), "w", encoding="utf-8") as file:
        file.write(f"name: 'default'\ndata-dir:\nwal-dir:\nlisten-peer-urls: {server.peer_url}\n")
        file.write(f"listen-client-urls: {server.url}\nadvertise-client-urls: {server.url}\n")
    for command in ([MOAT, "server", "--config-file=etcd.yml"], [named(scratch, "etcd"), "--data-dir="]):
        status, _, said = run(command, cwd=scratch.path)
        same(status, 1)
        has(said.decode(), "would create a new database in default.etcd")
    server.command = lambda: ["env", "-C", scratch.path, named(scratch, "etcd"), "--config-file=etcd.yml"]
    server.start()
    server.logs("etcd.yml:2: key data-dir is empty; creating a new database in default.etcd",
                "ready to serve")


@test("an https metrics URL without a certificate is refused in etcd's words")
def metrics_url(scratch):  # tests/e2e/etcd_config_test.go (3.7)
    said = etcd(scratch, "--listen-metrics-urls", "https://127.0.0.1:2381").sentence()
    has(said, "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url")


@test("etcdutl and etcdctl log the members that they restore, and a finished defragmentation")
def offline(scratch):
    server = fill(etcd(scratch))
    saved = snapshot(server)
    members = "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380"
    flags = ["--name=a", "--initial-cluster", members, "--initial-advertise-peer-urls=http://10.0.0.1:2380"]
    for name in ("etcdutl", "etcdctl"):
        program, data = named(scratch, name), scratch.sub("restored-by-" + name)
        status, out, said = run([program, "snapshot", "restore", saved, "--data-dir", data, *flags])
        same((status, out), (0, b""), said)
        # tests/e2e/ctl_v3_snapshot_test.go (3.4 and 3.7)
        added = re.findall(r"added member .* added-peer-peer-urls=(\S+)", said.decode())
        same(sorted(added), ["http://10.0.0.1:2380", "http://10.0.0.2:2380"])
        # tests/e2e/ctl_v3_defrag_test.go (3.7)
        has(run([program, "defrag", "--data-dir", data])[2].decode(), "finished defragmenting directory")
        check(b"finished" not in run([program, "defrag", "--data-dir", data + "-missing"])[2])
        check(b"added member" not in run([program, "snapshot", "restore", saved, "--data-dir", data])[2])
    with open(saved, "r+b") as file:
        file.write(b"damaged")
    refusal = run([named(scratch, "etcdutl"), "snapshot", "restore", saved, "--data-dir", scratch.sub("new")])
    has(refusal[2].decode(), "Error: expected sha256")  # tests/e2e/ctl_v3_snapshot_test.go (3.4 and 3.7)


@test("the outputs and probes that kubespray, OpenShift and kubeadm check are as they expect")
def deployment_tools(scratch):
    cluster = Cluster(scratch, 1, kind=NamedEtcd).start()
    server = cluster.members[0]
    ctl = [named(scratch, "etcdctl"), "--endpoints", server.url]
    # kubespray: roles/etcd/tasks/install_host.yml, join_etcd_member.yml and configure.yml
    has(run([named(scratch, "etcd"), "--version"])[1].decode(), "etcd Version: 3.7.")
    again = run([*ctl, "member", "add", "again", "--peer-urls=" + server.peer_url])
    has(again[2].decode(), "Peer URLs already exists")
    same(run([*ctl, "endpoint", "--cluster", "status"])[0], 0)
    same(run([*ctl, "endpoint", "--cluster", "health"])[0], 0)
    # kubespray: roles/remove-node/remove-etcd-node/tasks/main.yml
    member = json.loads(run([*ctl, "member", "list", "-w", "json"])[1])["members"][0]
    same((member["ID"], member["peerURLs"]), (cluster.member_id(server), [server.peer_url]))
    # kubeadm: cmd/kubeadm/app/phases/etcd/local.go
    for probe in ("/livez", "/readyz"):
        same(run(["curl", "-sf", server.url + probe])[:2], (0, b"ok\n"))
    # OpenShift: bindata/etcd/restore-pod.yaml
    same(run([MOAT, "ctl", *ctl[1:], "snapshot", "save", scratch.sub("saved.db")])[0], 0)
    status = run([named(scratch, "etcdutl"), "snapshot", "status", "-wjson", scratch.sub("saved.db")])[1]
    check("revision" in json.loads(status))
    server.kill()
    has(run([*ctl, "--command-timeout=1s", "endpoint", "health"])[2].decode(), "Error: unhealthy cluster")
