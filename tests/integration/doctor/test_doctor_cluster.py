"""moat doctor on running clusters of moat and etcd. Each fault is made for real, and where a fix is a
command, pasting it makes the finding disappear."""

import json
import os
import re
import shutil
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, Etcd
from cluster_restore import seen_by_all
from diagnosis import FAST, USUAL, Doctor, after_condition, ctl, environment, for_each_kind, moat
from harness import MOAT, Server, check, free_port, has, peer, run, same, test, wait_for
from network import Switch
from preload import faketime_library
from previous_release import PREVIOUS, require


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
    has(doctor.finds("member-down")["fix"], f"start member {first.name} again")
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
    first.start(ready=False)
    doctor = Doctor(scratch, "--endpoints", first.url)
    has(doctor.finds("no-quorum")["cause"], "2 of 3", cluster.members[2].peer_url)
    cluster.start_member(*cluster.members[1:])
    cluster.caught_up(*cluster.members)
    doctor.finds()
    first.stop()  # after SIGKILL, the other members' names might be only in its log
    cluster.kill()
    first.start(ready=False)
    has(doctor.finds("no-quorum")["cause"], "m2", "m3")


# ---- Members ----


@for_each_kind("a member that never started, an idle learner and two voters are found and fixed",
               "moat", "etcd 3.4")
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


@for_each_kind("single servers are not taken for a cluster, even if nothing but their addresses differs",
               "moat", "etcd 3.7")
def twins(scratch, kind):
    flags = ("--advertise-client-urls", "http://localhost:1")
    servers = [single(scratch, kind, *FAST, *flags) for _ in range(3)]
    doctor = Doctor(scratch, "--endpoints", ",".join(server.url for server in servers))
    has(doctor.finds("endpoints-split")["cause"], servers[0].url, "the same member ID")


@test("one server under two addresses is one cluster, and two clusters are not")
def aliases(scratch):
    one = Cluster(scratch, 1).start().members[0]
    other = Cluster(scratch, 1).start().members[0]
    Doctor(scratch, "--endpoints", f"{one.url},localhost:{one.port}").finds()
    finding = Doctor(scratch, "--endpoints", f"{one.url},{other.url}").finds("endpoints-split")
    has(finding["cause"], "different cluster IDs")


@test("an advertised client URL at which nothing listens, and a peer URL as the endpoint, are found")
def dead_url(scratch):
    wrong = f"http://127.0.0.1:{free_port()}"
    server = single(scratch, Server, "--advertise-client-urls", wrong)
    same(Doctor(scratch, "--endpoints", server.url).finds("client-url-dead")["where"], wrong)
    doctor = Doctor(scratch, "--endpoints", server.url.replace("http", "https"))
    doctor.paste(doctor.finds("link-plaintext"), server.url)
    has(Doctor(scratch, "--endpoints", server.peer_url).finds("endpoint-foreign")["fix"], "client URL")


def found_again(cluster):
    """Two members lose their data and found the cluster again. The third returns with the old data."""
    old, *rest = cluster.members
    ctl(old, "put", "key", "old")
    cluster.same_data()
    old.stop()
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
    seen_by_all(cluster, member, 2)  # its second start, which the copy lacks
    cluster.lose_data(member)
    os.rename(scratch.sub("copy"), member.data)
    member.spawn()
    doctor = Doctor(scratch, "--endpoints", leader.url)
    finding = doctor.finds("member-data-lost")
    same(finding["where"], "member " + member.name)
    doctor.paste(after_condition(finding, "data directory back"), "member remove")
    doctor.finds("voters-even")


@test("etcd members that were restored from different snapshots have different data")
def different_data(scratch):
    for value in ("right", "wrong"):
        source = single(scratch, Etcd, *FAST)
        ctl(source, "put", "key", value)
        ctl(source, "snapshot", "save", scratch.sub(value))
        source.kill()
    cluster = Cluster(scratch, 3, *FAST, kind=Etcd)
    for member, value in zip(cluster.members, ("right", "right", "wrong")):
        flags = [word for word in member.flags[:10] if word not in ("--initial-cluster-state", "new")]
        restore = [peer("etcd-3.7/etcdutl"), "snapshot", "restore", scratch.sub(value)]
        same(run([*restore, "--data-dir", member.data, *flags])[0], 0)
    cluster.start()
    doctor = Doctor(scratch, "--endpoints", cluster.members[0].url)
    finding = doctor.finds("data-differs")
    has(finding["cause"], "member m3 has different data", "hashes")
    has(after_condition(finding, "the data to keep")["fix"], "member remove")
    with cluster.members[0].client() as client:
        client.call("/etcdserverpb.Maintenance/Alarm", action=1, alarm=2,
                    member=cluster.member_id(cluster.members[2]))
    has(doctor.finds("alarm-corrupt")["cause"], "member m3")


@test("a member of the previous release is found, and then the feature level that was not raised")
def upgrade(scratch):
    require(PREVIOUS)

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
    doctor.paste(after_condition(doctor.finds("level-not-raised"), "go back to moat"), "level raise")
    doctor.finds()


@for_each_kind("a nearly full quota and the alarm that follows are fixed by compacting", "moat", "etcd 3.4")
def quota(scratch, kind):
    server = Cluster(scratch, 1, *FAST, "--quota-backend-bytes", str(8 << 20), kind=kind).start().members[0]
    doctor = Doctor(scratch, "--endpoints", server.url)

    def fill(count):
        with server.client() as client:
            try:
                for _ in range(count):
                    client.put(b"key", os.urandom(100_000))
            except client.grpc.RpcError as error:
                has(error.details(), "space exceeded")

    # The reported size follows the writes with a delay, so it cannot decide when to stop.
    fill(68)
    with server.client() as client:
        wait_for(lambda: client.status().db_size_in_use > 0.8 * (8 << 20), 30, "the reported size")
    # etcd also counts free pages, so it may have reached the quota already.
    (finding,) = sum(doctor.findings().values(), [])
    check(finding["id"] == "quota-nearly-full" or kind is not Server, finding)
    doctor.paste(finding, "compact", "defrag")
    doctor.finds()
    fill(1000)
    doctor.paste(doctor.finds("alarm-nospace"), "alarm disarm")
    doctor.finds()
    ctl(server, "put", "key", "works again")


@test("the fix for the NOSPACE alarm does not wait for a member that is down")
def alarm_and_member_down(scratch):
    cluster = Cluster(scratch, 3, *FAST, kind=Etcd).start()
    leader = cluster.leader()
    cluster.follower().kill()
    with leader.client() as client:
        client.call("/etcdserverpb.Maintenance/Alarm", action=1, alarm=1, member=cluster.member_id(leader))
    doctor = Doctor(scratch, "--endpoints", leader.url)
    doctor.paste(doctor.finds("alarm-nospace", "member-down"), "defrag")
    ctl(leader, "put", "key", "works again")


@test("a server that rejects every request is not ready, as an endpoint and as a member")
def not_ready(scratch):
    import grpc  # pylint: disable=import-outside-toplevel

    class Unavailable(grpc.GenericRpcHandler):
        """Rejects every call."""

        def service(self, handler_call_details):
            return grpc.unary_unary_rpc_method_handler(
                lambda _, context: context.abort(grpc.StatusCode.UNAVAILABLE, "starting"))

    mock = grpc.server(ThreadPoolExecutor(2), [Unavailable()])
    url = f"http://127.0.0.1:{mock.add_insecure_port('127.0.0.1:0')}"
    mock.start()
    try:
        has(Doctor(scratch, "--endpoints", url).finds("endpoint-not-ready")["cause"], "starting")
        cluster = Cluster(scratch, 3, *FAST)
        last = cluster.members[2]
        last.flags += ["--listen-client-urls", last.url, "--advertise-client-urls", url]
        cluster.start()
        doctor = Doctor(scratch, "--endpoints", cluster.members[0].url)
        same(doctor.finds("member-not-ready")["where"], "member m3")
    finally:
        mock.stop(None).wait()


@test("a full disk is reported before the alarm that it causes")
def full_disk(scratch):
    volume = scratch.tmpfs("volume", "size=512m")
    server = scratch.server(data=volume + "/data")
    server.start()
    ctl(server, "put", "key", "value")
    free = os.statvfs(volume)
    with open(volume + "/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, free.f_bavail * free.f_frsize)
    put = [MOAT, "ctl", "--endpoints", server.url, "put", "k"]
    wait_for(lambda: run(put, input=b"v" * 1_400_000)[0], 120, "a rejected write")
    Doctor(scratch, "--endpoints", server.url, ignored=USUAL | {"data-dir-space"}).finds("disk-full")


@test("a member whose client URL leads to a server of another cluster is found")
def wrong_url(scratch):
    other = single(scratch, Server)
    cluster = Cluster(scratch, 3, *FAST)
    last = cluster.members[2]
    last.flags += ["--listen-client-urls", last.url, "--advertise-client-urls", other.url]
    cluster.start()
    has(Doctor(scratch, "--endpoints", cluster.members[0].url).finds("member-url-wrong")["cause"], other.url)


@test("a wrong clock is blamed on the member, or on this machine if all members agree")
def clocks(scratch):
    library = faketime_library()
    ahead = {"LD_PRELOAD": library, "FAKETIME": "+90s", "DONT_FAKE_MONOTONIC": "1",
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
    has(finding["fix"], "touch pwned")
    doctor.paste({"fix": f"cd {scratch.path}; moat() {{ :; }}; {finding['fix']}"})
    check(not os.path.exists(scratch.sub("pwned")), "the name ran as a command")


# ---- Users ----


@for_each_kind("the fix enables authentication, and what a user may not see is not checked")
def users(scratch, kind):
    cluster = Cluster(scratch, 3, *FAST, "--bcrypt-cost", "4", kind=kind).start()
    first = cluster.members[0]
    ctl(first, "user", "add", "ann:secret")
    ignored = USUAL - {"auth-off"}
    doctor = Doctor(scratch, "--endpoints", first.url, ignored=ignored)
    said = doctor.paste(after_condition(doctor.finds("auth-off"), "every other client"))
    password = re.search(r"password of root is (\S+)", said)[1]
    doctor.finds()
    has(doctor.not_checked(), "pass --user")

    root = Doctor(scratch, "--endpoints", cluster.endpoints, "--user", "root:" + password, ignored=ignored)
    root.finds()
    has("\n".join(root.report["checked"]), "authentication (on)", "hashes of 3 members")
    ann = Doctor(scratch, "--endpoints", cluster.endpoints, "--user", "ann:secret", ignored=ignored)
    ann.finds()
    has(ann.not_checked(), "needs the role root")
    Doctor(scratch, "--endpoints", first.url, "--user", "ann:wrong", ignored=ignored).finds("login-refused")
    follower = Doctor(scratch, "--endpoints", cluster.members[1].url, "--user", "root:" + password)
    follower.finds()
    has("\n".join(follower.report["checked"]), "member m2")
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
