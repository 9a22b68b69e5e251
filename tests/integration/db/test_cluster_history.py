"""An operator gives members the wrong data. Two histories never merge, and lost data never votes."""

import os
import shutil
import signal
import time

from certificates import Certificates
from cluster import Cluster
from cluster_restore import (DIFFERENT, WAIT_S, health, is_unhealthy, restore_with_old_flags, says,
                             seen_by_all, value)
from early_requests import served_to_nobody
from harness import MOAT, check, has, run, same, test, wait_for

QUICK = ("--heartbeat-interval", "50", "--election-timeout", "500")
LOST = "has already been bootstrapped and has lost data"


def running(scratch):
    cluster = Cluster(scratch, 3, *QUICK).start()
    for member in cluster.members:
        seen_by_all(cluster, member)
    cluster.client(cluster.members[0]).put(b"old", b"1")
    cluster.caught_up(*cluster.members)
    return cluster


def ends_as_lost(member, cause):
    same(member.process.wait(WAIT_S), 1, member.log())
    member.logs(LOST, cause, "moat ctl member remove", "`moat recover compare *.report`")


def compare_reports(scratch, members):
    for member in members:
        with open(scratch.sub(member.name + ".json"), "wb") as file:
            file.write(run([MOAT, "recover", "report", "--data-dir", member.data, "-w", "json"])[1])
    status, out, err = run([MOAT, "recover", "compare", *(scratch.sub(m.name + ".json") for m in members)])
    return status, (out + err).decode()


@test("a cluster that two empty members found again does not serve beside the third, old member", tier="ci")
def founded_again(scratch):
    cluster = running(scratch)
    first, second, third = cluster.members[0], cluster.members[1], cluster.members[2]
    third.stop()
    cluster.lose_data(first)
    cluster.lose_data(second)
    cluster.start_member(first, second)
    cluster.client(first).put(b"new", b"x")
    cluster.caught_up(first, second)
    third.spawn()
    for member in cluster.members:
        says(member, DIFFERENT)
        is_unhealthy(member)
    third.stop()
    cluster.caught_up(first, second)
    same(value(cluster, second, b"new"), [b"x"])
    first.stop()
    second.stop()
    status, said = compare_reports(scratch, cluster.members)
    same(status, 1, said)
    has(said, DIFFERENT)
    status, _, err = run([MOAT, "recover", "take", "--data-dir", third.data, "--yes"])
    same(status, 0, err.decode())
    cluster.start_member(third)
    same((value(cluster, third, b"old"), value(cluster, third, b"new")), ([b"1"], []))


@test("if older copies have formed a quorum, the newest copy advises a comparison of all members", tier="ci")
def older_copies_lead(scratch):
    cluster = running(scratch)
    *older, newest = cluster.members
    for member in older:
        member.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, member.process.pid, os.WSTOPPED)
        shutil.copytree(member.data, member.data + ".copy")
        member.process.send_signal(signal.SIGCONT)
    cluster.leader()
    for _ in range(20):
        revision = cluster.client(newest).put(b"later", b"x").header.revision
    cluster.client(newest).compact(revision, physical=True)  # its database now has these writes
    cluster.kill()
    for member in older:
        shutil.rmtree(member.data)
        os.rename(member.data + ".copy", member.data)
    cluster.start_member(*older)
    cluster.client(older[0]).put(b"other", b"x")
    newest.spawn().logs("`moat recover compare *.report`")
    check("whose data you do not want" not in newest.log(), newest.log())
    cluster.kill()
    has(compare_reports(scratch, cluster.members)[1], f" {revision}")


@test("a member with an empty disk elects nobody, also after a restart, and the write survives")
def empty_disk(scratch):
    cluster = running(scratch)
    first, second, third = cluster.members[0], cluster.members[1], cluster.members[2]
    lost = cluster.member_id(second)
    third.stop()
    cluster.leader()
    cluster.client(first).put(b"precious", b"x")
    first.kill()
    cluster.lose_data(second)
    second.start(ready=False)
    third.spawn()
    ends_as_lost(second, "empty data directory")
    says(third, f"member {lost:x} has lost data")
    third.stop()
    has(second.sentence(), LOST)
    has(compare_reports(scratch, [second, third])[1], "1 of 3 voting", "up-to-date member is m3")
    cluster.start_member(first, third)
    same(value(cluster, third, b"precious"), [b"x"])
    cluster.members.remove(second)
    cluster.ctl()("member", "remove", f"{lost:x}")
    wait_for(lambda: health(third) == {"health": "true", "reason": ""}, WAIT_S, "a clean report")


def back_to_a_copy(scratch, cluster, member):
    """Returns a function that puts back the member's directory as it is now."""
    copy = scratch.sub("copy")
    member.stop()
    shutil.copytree(member.data, copy)
    cluster.start_member(member)
    seen_by_all(cluster, member, 2)

    def put_back():
        cluster.lose_data(member)
        os.rename(copy, member.data)

    return put_back


@test("a follower on an older copy of its directory stops with the cause, and the others go on")
def older_copy(scratch):
    cluster = running(scratch)
    follower = cluster.follower()
    put_back = back_to_a_copy(scratch, cluster, follower)
    cluster.client(follower).put(b"later", b"x")
    put_back()
    follower.spawn()
    ends_as_lost(follower, "older copy")
    for member in cluster.alive():
        says(member, "has lost data")
        same(health(member)["health"], "true")
        cluster.client(member).put(b"still", b"x")
    cluster.kill()
    follower.flags.append("--force-new-cluster")
    cluster.start_member(follower)
    same(value(cluster, follower, b"old"), [b"1"])


@test("an older copy does not elect a member that has missed an acknowledged write")
def older_copy_and_stale_member(scratch):
    cluster = running(scratch)
    first, second, third = cluster.members[0], cluster.members[1], cluster.members[2]
    put_back = back_to_a_copy(scratch, cluster, second)
    third.stop()
    cluster.leader()
    cluster.client(first).put(b"precious", b"x")
    first.kill()
    put_back()
    has(compare_reports(scratch, [first, second])[1], "1 of 3 voting", "up-to-date member is m1")
    second.spawn()
    third.spawn()
    ends_as_lost(second, "older copy")
    cluster.start_member(first)
    cluster.caught_up(third)
    same(value(cluster, third, b"precious"), [b"x"])


@test("a restored member stays apart from a running cluster, and an old one from a restored quorum")
def restored(scratch):
    cluster = running(scratch)
    first, second, third = cluster.members[0], cluster.members[1], cluster.members[2]
    snapshot = scratch.sub("snapshot")
    cluster.ctl(first)("snapshot", "save", snapshot)
    first.stop()
    cluster.leader()
    cluster.client(third).put(b"later", b"x")
    restore_with_old_flags(first, snapshot)
    first.spawn()
    says(first, "this member was restored from a snapshot")
    is_unhealthy(first)
    says(second, "the other member was restored from a snapshot")
    same(health(second)["health"], "true")
    same(value(cluster, third, b"later"), [b"x"])

    second.stop()
    restore_with_old_flags(second, snapshot)
    second.spawn()
    for member in (first, second):
        wait_for(lambda m=member: health(m)["health"] == "true", WAIT_S, "the restored quorum")
    same((value(cluster, first, b"old"), value(cluster, first, b"later")), ([b"1"], []))
    says(third, DIFFERENT)
    is_unhealthy(third)
    same(served_to_nobody(third, WAIT_S), ["JSON range", "range", "snapshot", "v2 members"])
    client = cluster.client(third)
    for call in (client.put, client.range):
        same(client.refused(call, b"old"), ("UNAVAILABLE", "etcdserver: no leader"))
    v2_put = run(["curl", "-sm20", "-XPUT", "-dvalue=x", third.url + "/v2/keys/a"])[1].decode()
    has(v2_put, "etcdserver: no leader")
    cluster.ctl(third)("snapshot", "save", scratch.sub("kept"))
    check(os.path.getsize(scratch.sub("kept")) > 0, "the old member gives a snapshot")


@test("the first member of a grown cluster does not serve an empty store beside it, with peer TLS")
def grown_from_one(scratch):
    certificates = Certificates(scratch)
    certificates.sign("peer", "IP:127.0.0.1", authority="ca")
    flags = ["--peer-client-cert-auth", "--peer-trusted-ca-file", certificates.file("ca.pem")]
    flags += ["--peer-cert-file", certificates.file("peer.pem")]
    flags += ["--peer-key-file", certificates.file("peer.key")]
    cluster = Cluster(scratch, 1, *flags, scheme="https").start()
    first = cluster.members[0]
    for _ in range(2):
        cluster.caught_up(cluster.add(cluster.ctl(first)))
    seen_by_all(cluster, first)
    cluster.lose_data(first)
    first.spawn()
    ends_as_lost(first, "empty data directory")
    cluster.client(cluster.leader()).put(b"still", b"x")


@test("a quorum that a forced member has left behind stops when it meets that member")
def forced(scratch):
    cluster = running(scratch)
    first, *others = cluster.members
    cluster.kill()
    cluster.start_member(*others)
    first.flags.append("--force-new-cluster")
    first.start()
    for member in others:
        same(member.process.wait(WAIT_S), 0, member.log())
        member.logs("permanently removed from the cluster")


def replaced(scratch):
    """A cluster, and a stopped member whose peer URL now belongs to a new member."""
    cluster = running(scratch)
    old = cluster.follower()
    its = f"{cluster.member_id(old):x}"
    old.stop()
    cluster.members.remove(old)
    ctl = cluster.ctl()
    wait_for(lambda: ctl.run("member", "remove", its)[0] == 0, WAIT_S, "the removal")
    add = ("member", "add", "m4", "--learner", "--peer-urls", old.peer_url)
    wait_for(lambda: ctl.run(*add)[0] == 0, WAIT_S, "its successor")
    cluster.caught_up(*cluster.members)
    return cluster, old


def stops_nobody(cluster, old):
    old.start()
    for member in cluster.members:
        wait_for(lambda m=member: "the peer rejected this member:" in m.log(), WAIT_S, "the refusal")
    time.sleep(3)  # a member that believes its removal goes on serving for half a second
    for member in cluster.members:
        member.must_live()
        cluster.client(member).put(b"still", b"x")


@test("a replaced member's old directory, forced at its old URL, stops no other member", tier="ci")
def forced_after_replacement(scratch):
    cluster, old = replaced(scratch)
    old.flags.append("--force-new-cluster")
    stops_nobody(cluster, old)


@test("a replaced member's old directory, recovered at its old URL, stops no other member", tier="ci")
def recovered_after_replacement(scratch):
    cluster, old = replaced(scratch)
    status, _, err = run([MOAT, "recover", "take", "--data-dir", old.data, "--yes"])
    same(status, 0, err.decode())
    stops_nobody(cluster, old)


@test("a restored member serves nothing until it has had a leader")
def restored_alone(scratch):
    cluster = running(scratch)
    first = cluster.members[0]
    snapshot = scratch.sub("snapshot")
    cluster.ctl(first)("snapshot", "save", snapshot)
    cluster.kill()
    restore_with_old_flags(first, snapshot)
    first.start(ready=False)
    same(served_to_nobody(first, 3), [])  # a member that had served would serve reads after 1 s
