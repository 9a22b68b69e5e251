"""First starts and wrong data directories: a server becomes the configured member, or says why not."""

import json
import os
import re
import shutil
import urllib.error
import urllib.request

from cluster import TOKEN, Cluster
from etcd import Ctl, Own
from harness import MOAT, Server, check, free_port, has, run, same, test, wait_for
from howto import blocks
from names import Names

FAST = ("--heartbeat-interval", "30", "--election-timeout", "300")
CONFLICT = "server.cluster_conflict"
REPLACED = "server.unused_store_replaced"
SPLIT = "the endpoints do not belong to the same cluster"
HOW_TO = "From single servers to a cluster"


def succeed(*command):
    status, _, said = run(list(command))
    same(status, 0, said.decode())


def snapshot(scratch):
    server = scratch.server(data="source", log="source.log")
    server.start()
    Own(server.url)("put", "old", "1")
    Own(server.url)("snapshot", "save", scratch.sub("snapshot"))
    server.kill()
    return scratch.sub("snapshot")


def restore(member, path, *flags):
    succeed(MOAT, "etcdutl", "snapshot", "restore", path, "--data-dir", member.data, *flags)


def get(member, key):
    return Own(member.url)("get", key, "--print-value-only").strip()


def member_count(member):
    return len(Own(member.url).json("member", "list")["members"])


def is_one_cluster(cluster):
    Own(cluster.members[0].url)("put", "shared", "yes")
    for member in cluster.members:
        same((get(member, "shared"), member_count(member)), ("yes", len(cluster.members)), member.name)
    status, _, said = Own(cluster.endpoints).run("endpoint", "health")
    same((status, said), (0, b""))


def start_alone(*members):
    """As the package does: without any flag about the member or its cluster."""
    for member in members:
        flags, member.flags = member.flags, ["--name", "default", *member.own_flags]
        member.start()
        member.flags = flags


def health(member):
    try:
        with urllib.request.urlopen(member.url + "/health", timeout=20) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        return json.load(error)


def reports_split(members, why):
    ctl = Own(",".join(member.url for member in members))
    for words, wanted in (("endpoint health", 1), ("endpoint health --cluster", 1), ("endpoint status", 0),
                          ("top --cluster", 0), ("top", 0)):
        status, out, said = ctl.run(*words.split(), "-w", "json")
        has(said.decode(), SPLIT, why, members[0].url, members[1].url, "docs/howto/troubleshooting.md")
        same(status, wanted, words)
        json.loads(out)


# ---- Restored data ----


@test("a snapshot imported without member flags on three machines becomes one cluster")
def imported(scratch):
    path = snapshot(scratch)
    cluster = Cluster(scratch, 3, *FAST)
    first, second, late = cluster.members
    succeed(MOAT, "import", "--snapshot", path, "--data-dir", first.data)
    restore(second, path)
    restore(late, path)
    cluster.start_member(first, second)
    Own(first.url)("put", "new", "2")
    cluster.start_member(late)
    same((get(late, "old"), get(late, "new")), ("1", "2"))
    is_one_cluster(cluster)
    published(cluster, *cluster.members)
    cluster.lose_data(late)
    restore(late, path)
    for state in ("new", "existing"):
        cluster.introduce(late, cluster.members, state)
        has(late.sentence(), late.data, "restored from a snapshot", "stop all members", "member add")


@test("members that imported different snapshots without member flags do not form a cluster")
def imported_differently(scratch):
    cluster = Cluster(scratch, 2, *FAST)
    for member in cluster.members:
        restore(member, snapshot(scratch))  # each has one more revision
    for member in cluster.members:
        member.start(ready=False)
    for member in cluster.members:
        member.logs("cluster.history_conflict", "not restored from the same file")
        same(health(member)["health"], "false")


@test("one member restored with --data-dir alone runs alone with the flags of its former cluster")
def restored_alone(scratch):
    path = snapshot(scratch)
    for state, more in (("existing", []), ("new", ["--force-new-cluster"])):
        cluster = Cluster(scratch, 3, *FAST)
        last = cluster.members[2]
        restore(last, path)
        cluster.introduce(last, cluster.members, state)
        last.flags += more
        last.start()
        same((get(last, "old"), member_count(last)), ("1", 1))
        last.kill()


# ---- Single servers that get the configuration of a cluster ----


class Packaged(Server):
    """A server with a configuration file, like the Debian service."""

    settings = {}

    def command(self):
        path = self.log_path + ".yaml"
        settings = {"data-dir": self.data, "listen-peer-urls": self.peer_url, "listen-client-urls": self.url,
                    "advertise-client-urls": self.url, "heartbeat-interval": 30, "election-timeout": 300}
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"{key}: {value}\n" for key, value in {**settings, **self.settings}.items())
        return [MOAT, "server", "--config-file", path]


def how_to():
    """The commands that the guide runs on the hosts, step by step. test_howto.py runs the whole page."""
    steps = blocks("docs/howto/manual-cluster.md", HOW_TO)
    save, load = [step.text.splitlines() for step in steps]
    return save, load, ["systemctl restart moat"], ["moat ctl endpoint health"]


def follow(block, member, endpoints):
    for line in block:
        if line.startswith("systemctl "):
            if member.alive():
                member.stop()
            if line == "systemctl restart moat":
                member.start(ready=False)
            continue
        line = re.sub(r"^moat ", MOAT + " ", line).replace("/var/lib/moat", member.data)
        line = line.replace("/var/backups", member.scratch.sub("")).replace(" moat: ", f" {os.getuid()} ")
        succeed("env", "ETCDCTL_ENDPOINTS=" + endpoints, "sh", "-c", line)


@test("packaged single servers become one cluster as manual-cluster.md says, with or without data")
def packaged(scratch):
    save, load, restart, verify = how_to()
    for has_data in (False, True):
        cluster = Cluster(scratch, 3, kind=Packaged)
        first = cluster.members[0]
        for member in cluster.members:
            member.start()
            Ctl(member.url)("endpoint", "health")  # goes through the log, but is not a write
        if has_data:
            Own(first.url)("put", "old", "1")
            follow(save, first, first.url)
            for member in cluster.members:
                follow(load, member, member.url)
        for member in cluster.members:
            member.settings = {"name": member.name, "initial-advertise-peer-urls": member.peer_url,
                               "initial-cluster": ",".join(f"{m.name}={m.peer_url}" for m in cluster.members),
                               "initial-cluster-token": "blue"}
            follow(restart, member, member.url)
        cluster.caught_up(*cluster.members)
        follow(verify, first, cluster.endpoints)
        is_one_cluster(cluster)
        same(get(cluster.members[2], "old"), "1" if has_data else "")
        same(REPLACED in first.log(), not has_data)
        cluster.kill()


@test("any write keeps a single server's store, and the conflict with its configuration is an error")
def written(scratch):
    for writes in (["put a 1"], ["put a 1", "del a", "compact 3"], ["lease grant 600"], ["role add r"],
                   ["role add r", "role delete r"]):
        cluster = Cluster(scratch, 3, *FAST)
        first = cluster.members[0]
        start_alone(first)
        for words in writes:
            Own(first.url)(*words.split())
        first.kill()  # the write may be in the log only
        first.start()
        same(member_count(first), 1, writes)
        first.logs(CONFLICT, HOW_TO, first.data)
        has(next(line for line in first.log().splitlines() if CONFLICT in line).lower(), "error")
        same(health(first)["health"], "true", "the others may be added later")
        first.kill()


@test("a single server with data is unhealthy next to the cluster that it is configured for")
def left_out(scratch):
    cluster = Cluster(scratch, 3, *FAST)
    first, *others = cluster.members
    start_alone(first)
    Own(first.url)("put", "old", "1")
    first.stop()
    cluster.start_member(*others)
    published(cluster, *others)
    first.start()
    same(get(first, "old"), "1")
    first.logs(CONFLICT, others[0].peer_url)
    has(health(first)["reason"], "NOT IN ITS CONFIGURED CLUSTER")
    reports_split([first, others[0]], "different cluster IDs")


@test("a single server with data becomes unhealthy when its configured cluster starts without it")
def left_out_later(scratch):
    save, load, restart, verify = how_to()
    cluster = Cluster(scratch, 3, *FAST)
    first, *others = cluster.members
    start_alone(*cluster.members)
    Own(first.url)("put", "old", "1")
    cluster.kill()
    first.start()
    same(health(first)["health"], "true")
    cluster.start_member(*others)
    first.logs(CONFLICT, "separate from the cluster that is running at")
    has(health(first)["reason"], "NOT IN ITS CONFIGURED CLUSTER")
    follow(save, first, first.url)
    for block in (load, restart):
        for member in cluster.members:
            follow(block, member, member.url)
    cluster.caught_up(*cluster.members)
    follow(verify, first, cluster.endpoints)
    same([get(member, "old") for member in cluster.members], ["1"] * 3)


@test("single servers with data and the configuration of one cluster are unhealthy until one is left",
      tier="ci")
def all_alone(scratch):
    path = snapshot(scratch)
    for state in ("new", "existing"):
        cluster = Cluster(scratch, 3, *FAST)
        first, *others = cluster.members
        for member in cluster.members:
            if state == "new":
                start_alone(member)
                Own(member.url)("put", "old", member.name)
            else:  # each starts before it can see another one, as when all start at once
                restore(member, path)
                cluster.introduce(member, cluster.members, state)
                cluster.start_member(member)
            member.stop()
        for member in cluster.members:
            member.start(ready=False)
        for member in cluster.members:
            member.logs(CONFLICT, "separate from the cluster that is running at")
            wait_for(lambda m=member: "NOT IN ITS CONFIGURED" in health(m)["reason"], 30, "its /health")
        for member in others:
            member.stop()
        wait_for(lambda m=first: health(m)["health"] == "true", 30, "the last server to be healthy")
        first.kill()


@test("a single server stays healthy when another cluster calls, and is healthy once it has grown")
def called_early(scratch):
    cluster = cluster_of_one(scratch)
    first, later = cluster.members[0], cluster.make()
    first.kill()
    cluster.introduce(later, cluster.members)
    later.start(ready=False)
    cluster.introduce(first, cluster.members)
    first.flags += ["--initial-cluster-token", "other"]
    first.start()
    first.logs("peer.refused", "cluster ID mismatch")
    later.logs("cluster.no_leader")  # meanwhile the first has asked it for its members
    same(health(first)["health"], "true")
    first.kill()
    cluster.introduce(first, cluster.members)
    first.start()
    first.logs(CONFLICT, "separate from the cluster that is running at")
    same(health(first)["health"], "false")
    Own(first.url)("member", "add", later.name, "--learner", "--peer-urls", later.peer_url)
    same(health(first)["health"], "true")


@test("a crash while an unused store is replaced is completed, but never at the cost of a log with data",
      tier="ci")
def interrupted(scratch):
    for log in ("kept", "removed", "with data"):
        cluster = Cluster(scratch, 2, *FAST)
        first, second = cluster.members
        start_alone(first, second)
        Own(second.url)("put", "old", "1")
        cluster.kill()
        root = first.data + "/moat"
        os.rename(root + "/db", root + "/db.unused")
        if log != "kept":
            shutil.rmtree(root + "/wal")
        if log == "with data":
            shutil.copytree(second.data + "/moat/wal", root + "/wal")
            has(first.sentence(), root + "/db.unused", "not empty")
            os.remove(root + "/db.unused")
            first.start()
            same(get(first, "old"), "1")
            continue
        shutil.rmtree(second.data)
        is_one_cluster(cluster.start())
        check(not os.path.exists(root + "/db.unused"), "the old store is still there")
        cluster.kill()


# ---- Joining ----


def published(cluster, *members):
    """Wait until each of these members knows that all of them have run."""

    def knows_all(member):
        listed = Own(member.url)("member", "list", "--consistency=s")
        return all(other.url in listed for other in members)

    cluster.caught_up(*members)
    wait_for(lambda: all(map(knows_all, members)), 30, "the members to publish their URLs")


def add_learner(cluster, host="127.0.0.1"):
    ctl = cluster.ctl(cluster.members[0])
    member = cluster.make()
    ctl("member", "add", member.name, "--learner", "--peer-urls", member.peer_url.replace("127.0.0.1", host))
    return member


def has_joined(cluster, member):
    cluster.start_member(member)
    same(Own(member.url)("get", "old", "--consistency=s", "--print-value-only"), "1\n")


def cluster_of_one(scratch):
    cluster = Cluster(scratch, 1, *FAST).start()
    cluster.ctl()("put", "old", "1")
    return cluster


@test("an added member joins with --initial-cluster-state=new, and from an unused single store")
def added(scratch):
    for state, token, used in (("new", TOKEN, False), ("new", "other", False), ("existing", TOKEN, True)):
        cluster = cluster_of_one(scratch)
        member = add_learner(cluster)
        if used:
            start_alone(member)
            member.stop()
        cluster.introduce(member, cluster.members, state)
        member.flags += ["--initial-cluster-token", token]
        has_joined(cluster, member)
        cluster.kill()


@test("an added member that founded a cluster while the others were down joins at its next start")
def added_unseen(scratch):
    cluster = cluster_of_one(scratch)
    first, member = cluster.members[0], add_learner(cluster)
    first.stop()
    cluster.introduce(member, cluster.members, "new")
    member.start(ready=False)
    member.stop()
    cluster.start_member(first)
    cluster.introduce(member, cluster.members, "existing")
    has_joined(cluster, member)


@test("an emptied member that was once started with a wrong token is told how to get back in")
def wrong_token_once(scratch):
    cluster = Cluster(scratch, 3, *FAST).start()
    member = cluster.follower()
    cluster.lose_data(member)
    member.flags += ["--initial-cluster-token", "mistyped"]
    member.start(ready=False)
    member.logs("cluster ID mismatch")
    member.stop()
    for state in ("new", "existing"):
        cluster.introduce(member, cluster.members, state)
        has(member.sentence(), "has already been bootstrapped", "member remove")


@test("a member added by host name joins with addresses in --initial-cluster or in its own URL")
def by_name(scratch):
    Names(scratch, {"m2.test": {"A": ["127.0.0.1"]}, "wrong.test": {"A": ["127.0.0.2"]}})
    for listed in ("127.0.0.1", "m2.test"):
        cluster = cluster_of_one(scratch)
        first, member = cluster.members[0], add_learner(cluster, "m2.test")
        cluster.introduce(member, cluster.members, "existing")
        wrong = member.peer_url.replace("127.0.0.1", "wrong.test")
        member.flags += ["--initial-cluster", f"m1={first.peer_url},m2={wrong}"]
        has(member.sentence(), "missing from --initial-advertise-peer-urls")
        member.flags += ["--initial-advertise-peer-urls", wrong]
        has(member.sentence(), "unmatched member")
        cluster.introduce(member, cluster.members, "existing")
        right = wrong.replace("wrong.test", listed)
        member.flags += ["--initial-cluster", f"m1={first.peer_url},m2={right}"]
        has_joined(cluster, member)
        cluster.kill()


@test("with SRV discovery, imported data and unused single stores become one cluster")
def discovered(scratch):
    path = snapshot(scratch)
    names = Names(scratch, {})
    for has_data in (True, False):
        cluster = Cluster(scratch, 2, *FAST)
        ports = [int(member.peer_url.rsplit(":", 1)[1]) for member in cluster.members]
        servers = [(0, 0, port, "m.example.test") for port in ports]
        names.records = {"_etcd-server._tcp.example.test": {"SRV": servers},
                         "m.example.test": {"A": ["127.0.0.1"]}}
        for member in cluster.members:
            if has_data:
                restore(member, path)
            else:
                start_alone(member)
                member.kill()
            member.flags = ["--name", member.name, "--initial-advertise-peer-urls", member.peer_url,
                            "--discovery-srv", "example.test", *FAST]
        is_one_cluster(cluster.start())
        same(get(cluster.members[1], "old"), "1" if has_data else "")
        cluster.kill()


@test("a member that was stopped before it received an entry does not found a cluster when it restarts")
def joined_nothing(scratch):
    cluster = cluster_of_one(scratch)
    first, member = cluster.members[0], add_learner(cluster)
    cluster.introduce(member, cluster.members, "new")
    member.flags += ["--listen-peer-urls", f"http://127.0.0.1:{free_port()}"]  # the leader cannot reach it
    member.start(ready=False)
    cluster.kill()
    cluster.introduce(member, cluster.members, "new")
    os.remove(member.log_path)
    member.start(ready=False)
    member.logs("this member has joined the cluster")
    member.kill()
    cluster.start_member(first)
    has_joined(cluster, member)


@test("a cluster is rebuilt in place with a new token, and a directory of the old one is refused")
def rebuilt(scratch):
    cluster = Cluster(scratch, 3, *FAST).start()
    published(cluster, *cluster.members)
    first, second, third = cluster.members
    cluster.ctl()("put", "old", "1")
    for member in cluster.members:
        member.flags += ["--initial-cluster-token", "new"]
    cluster.lose_data(first)
    first.start(ready=False)
    second.stop()
    cluster.start_member(second)  # the new cluster has no quorum yet, so the old one goes on
    same(get(second, "old"), "1")
    cluster.lose_data(second)
    third.stop()
    second.start()
    published(cluster, first, second)
    has(third.sentence(), "cluster ID mismatch", third.data, first.peer_url, f"move {third.data}/moat away")
    shutil.rmtree(third.data)
    cluster.start_member(third)
    same(get(third, "old"), "")
    is_one_cluster(cluster)


# ---- Wrong directories ----


@test("another member's data directory is refused, and a member may still move or be renamed")
def other_member(scratch):
    cluster = Cluster(scratch, 2, *FAST).start()
    first, second = cluster.members
    published(cluster, first, second)
    first.stop()
    second.stop()
    own, second.data = second.data, first.data
    has(second.sentence(), first.data, "belongs to member", first.peer_url, "configured as", "member remove")
    second.data = own
    first.flags += ["--name", "renamed"]
    second.flags += ["--initial-advertise-peer-urls", first.peer_url]
    is_one_cluster(cluster.start())


@test("a database and a log from different servers are refused, even if their IDs are equal")
def mixed(scratch):
    ours = scratch.server()
    ours.start()
    Own(ours.url)("put", "owner", "ours")
    ours.stop()
    for token, cause in (("etcd-cluster", "come from different servers"), ("other", "belongs to member")):
        other = scratch.server("--initial-cluster-token", token, data=token, log="other.log")
        other.start()
        for _ in range(3):
            Own(other.url)("put", "owner", "theirs")
        other.stop()
        ours.flags = ["--wal-dir", other.data + "/moat/wal"]
        has(ours.sentence(), ours.data + "/moat/db", other.data + "/moat/wal", cause, "--wal-dir")
    ours.flags = []
    ours.start()
    same(get(ours, "owner"), "ours")


# ---- Endpoints of several clusters ----


@test("endpoint health, endpoint status and top report separate clusters that have one cluster ID")
def equal_ids(scratch):
    singles = Cluster(scratch, 2).members
    start_alone(*singles)
    reports_split(singles, "different servers with the same member ID")
    status, _, said = Own(f"{singles[0].url},{singles[0].address}").run("endpoint", "health")
    same((status, said), (0, b""), "one server under two names")
    os.symlink(MOAT, scratch.sub("etcdctl"))
    status, _, said = run([scratch.sub("etcdctl"), "--endpoints", f"{singles[0].url},{singles[1].url}",
                           "endpoint", "health"])
    check(status == 0 and SPLIT in said.decode(), status, said)
    cluster = Cluster(scratch, 2, *FAST).start()
    cluster.kill()
    for member in cluster.members:
        member.flags += ["--force-new-cluster"]
        member.start()
    reports_split(cluster.members, "different leaders")


# ---- Set-ups that must keep working ----


def restarts_quietly(cluster, size):
    cluster.kill()
    cluster.start()
    for member in cluster.members:
        same(member_count(member), size)
        check(CONFLICT not in member.log() and REPLACED not in member.log(), member.log())


@test("unwritten clusters restart with the flags of kubeadm, k3s, Talos, kubespray and the Bitnami chart")
def installers(scratch):
    cluster = Cluster(scratch, 1, *FAST).start()
    first, second = cluster.members[0], add_learner(cluster)
    cluster.introduce(second, cluster.members, "existing")
    cluster.start_member(second)
    cluster.ctl(first)("member", "promote", f"{cluster.member_id(second):x}")
    restarts_quietly(cluster, 2)  # kubeadm: each lists the members that existed when it joined
    for state in ("existing", "new"):  # kubespray and Bitnami: all members, in either state
        for member in cluster.members:
            cluster.introduce(member, cluster.members, state)
        restarts_quietly(cluster, 2)
    for member in cluster.members:  # k3s and Talos: no other members once there is data
        member.flags = ["--name", member.name, *FAST]
    restarts_quietly(cluster, 2)
    for member in cluster.members:  # everything has changed
        member.flags += ["--initial-cluster-token", "changed", "--initial-cluster",
                         f"{member.name}={member.peer_url},gone=http://127.0.0.1:{free_port()}"]
    restarts_quietly(cluster, 2)


@test("a shrunk or forced cluster restarts with its old flags, and a single member grows into its list")
def shrunk(scratch):
    for forced in (False, True):
        cluster = Cluster(scratch, 2, *FAST).start()
        first, second = cluster.members
        if not forced:
            Own(first.url)("member", "remove", f"{cluster.member_id(second):x}")
        cluster.members.pop().kill()
        first.flags += ["--force-new-cluster"] * forced
        restarts_quietly(cluster, 1)
        cluster.introduce(first, [first, second])
        restarts_quietly(cluster, 1)
        cluster.kill()
    cluster = cluster_of_one(scratch)
    first, later = cluster.members[0], cluster.make()
    first.kill()
    cluster.introduce(first, cluster.members)
    cluster.introduce(later, cluster.members, "existing")
    first.start()
    Own(first.url)("member", "add", later.name, "--learner", "--peer-urls", later.peer_url)
    has_joined(cluster, later)
