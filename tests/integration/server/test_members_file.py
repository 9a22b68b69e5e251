"""--members-file: the cluster follows the file."""

import random
import re

from backuplab import Backup
from harness import MOAT, check, has, knob, run, same, test
from previous_release import LATEST, PREVIOUS, require
from stateful_set import NOT_PERMITTED, Load, StatefulSet, lines

UNLISTED = "does not list this server"


def steps(pod):
    return re.findall(r"members\.step +action=(add|promote|remove|transfer) +name=(\w+)", pod.log())


@test("no write is lost by scaling, a deleted pod or volume, an update, a full stop or a restore", tier="ci")
def life_cycle(scratch):
    db = StatefulSet(scratch, 5)
    three = db.pods[:3]
    db.install(three[0])
    load = Load(db.pods)
    db.scale(*three)
    load.writer.wrote(5)
    db.scale(*db.pods)
    load.writer.wrote(5)
    for pod in db.pods[3:]:  # Kubernetes stops pods before the file arrives
        pod.stop()
    before = db.scale(*three)
    db.leader().kill()
    same(db.settled(*three), before)
    load.writer.wrote(5)
    three[0].replace_volume()
    after = db.settled(*three)
    same([name for name in after if after[name] != before[name]], ["m0"])
    for stopped in (*zip(three), three):
        load.writer.wrote(5)
        for pod in stopped:
            pod.stop()
        same(db.settled(*three), after)
    load.verify(*three)

    backup = Backup(scratch, three[0].url, *db.root[:4], "--cert-key", db.root[5])
    backup.once()
    keys = three[0].ctl("get", "--prefix", "")
    for pod in three:
        pod.replace_volume()
    db.start(*three)
    for pod in three:
        pod.waits(NOT_PERMITTED, "restore a backup")
    three[0].stop()
    backup("restore", "--key", backup.key, "--data-dir", three[0].data, "--name=m0",
           "--initial-cluster=m0=" + three[0].peer_url)
    db.cluster = None
    db.settled(*three)
    same(three[2].ctl("get", "--prefix", ""), keys)
    has(three[2].ctl("get", "cluster", *db.certs.own()), "permission denied")
    for pod in three:
        pod.stop()


@test("the cluster moves to a list without any of its members, and back", tier="ci")
def disjoint(scratch):
    db = StatefulSet(scratch, 2)
    old, new = db.pods
    db.install(old)
    db.put(old, "moved", "twice")
    db.scale(new)
    old.waits(UNLISTED)
    db.scale(old)
    same(len(old.kept()), 1)
    has(old.ctl("get", "moved"), "twice")


@test("an unlisted leader hands over, and removed servers wait, keep their data and join again", tier="ci")
def retained(scratch):
    db = StatefulSet(scratch, 3)
    before = db.install()
    leader = db.leader()
    heir, other = (pod for pod in db.pods if pod is not leader)
    load = Load(db.pods)
    db.scale(heir)
    check(("remove", leader.name) in steps(heir) + steps(other), "the leader has removed itself")
    other.stop()
    other.spawn()
    for pod in (leader, other):
        pod.waits(UNLISTED)
        same(pod.kept(), [])
    after = db.scale(*db.pods)
    for pod in (leader, other):
        check(after[pod.name] != before[pod.name], "a removed ID is used again")
        pod.logs("members.data_kept", str(pod.kept()[0].parent))
    other.stop()  # so it does not learn of its removal
    db.scale(leader, heir)
    db.scale(*db.pods)
    same(len(other.kept()), 2)
    load.verify(*db.pods)


@test("unlisted pods wait, a Pending pod blocks no other, and a stopped voter stays a member", tier="ci")
def scaled_by_hand(scratch):
    db = StatefulSet(scratch, 4)
    first, pending, *others = db.pods
    db.install(first)
    db.start(*others)
    for pod in others:
        pod.waits(UNLISTED, str(pod.file))
        pod.logs("members.waiting", UNLISTED)
        check(pod.is_empty(), "an unlisted server has data")
    db.publish(*db.pods)
    members = db.settled(first, *others)
    same([action for action, _ in steps(first)][:2], ["add", "promote"])
    first.logs(f"waiting for {pending.name} at {pending.peer_url}")
    for pod in others:
        pod.stop()
    first.waits("has no leader")
    same(db.settled(first, *others), members)


@test("an empty, malformed, missing or differing file, or one of absent servers, changes nothing", tier="ci")
def bad_files(scratch):
    db = StatefulSet(scratch, 3)
    members = db.install()
    first, second, third = db.pods
    first.receive("# nobody\n")
    second.receive(lines([second]) + "m2\n")
    third.file.resolve().unlink()
    first.logs("lists no members")
    second.logs("line 2: expected NAME=PEER_URL")
    third.logs("members.waiting", "no such file")
    first.stop()
    same(db.settled(), members)
    db.publish(first, second)
    third.receive(lines(db.pods))
    first.logs("the members file of m2 differs")
    same(db.settled(), members)
    db.publish(first, more="x=https://x.db.test:2380\ny=https://y.db.test:2380\n")
    first.logs("waiting for x at")
    same(db.settled(), members)


@test("manual membership changes are refused with the file's name, in v3 and v2", tier="ci")
def manual_changes(scratch):
    db = StatefulSet(scratch, 1, {"enable-v2": "true", "initial-auth": None})
    members = db.install()
    pod, own, url = db.pods[0], members["m0"], "https://x.db.test:2380"
    for words in (f"add x --peer-urls={url}", f"add x --learner --peer-urls={url}", f"remove {own}",
                  f"update {own} --peer-urls={url}"):
        has(pod.ctl("member", *words.split()), "--members-file", str(pod.file))
    for method, path in (("POST", ""), ("PUT", "/" + own), ("DELETE", "/" + own)):
        out = run(["curl", "-s", *db.root, "-X", method, f"{pod.url}/v2/members{path}",
                   "--json", f'{{"peerURLs":["{url}"]}}'])[1]
        has(out.decode(), str(pod.file))
    same(db.settled(), members)


@test("restarted pods become ready while their names still lead to their old addresses", tier="ci")
def stale_names(scratch):
    db = StatefulSet(scratch, 3)
    members = db.install()
    db.names_follow = False
    for pod in db.pods[:2]:
        pod.stop()
        same(db.settled(), members)


@test("empty pods join while their names lead to an old address or to none", tier="ci")
def stale_names_of_empty_pods(scratch):
    db = StatefulSet(scratch, 4)
    three = db.pods[:3]
    members = db.install(*three)
    db.names_follow = False
    three[1].stop()
    db.settled(*three)
    three[2].replace_volume()
    check(db.settled(*three)["m2"] != members["m2"], "m2 has kept its ID")
    db.scale(*db.pods)


@test("servers that are killed in the middle of random changes converge", tier="soak")
def killed(scratch):
    dice = random.Random(knob("MOAT_CLUSTER_FIRST", 1))
    db = StatefulSet(scratch, 5)
    listed = db.pods
    db.install()
    load = Load(db.pods)

    def count():
        return sum(pod.log().count("members.step") for pod in db.pods)

    for _ in range(15):
        before, old = count(), set(listed)
        while set(listed) == old or old.isdisjoint(listed):  # new servers ask only the listed ones
            listed = dice.sample(db.pods, dice.randint(1, 5))
        db.publish(*listed)
        db.until(lambda before=before: count() > before, "a step")
        for _ in range(3):
            for pod in dice.sample(db.pods, 2):
                pod.kill()
            db.start(*db.pods)
        db.settled(*listed)
    load.verify(*listed)


def adopt(scratch, program):
    db = StatefulSet(scratch, 3, {"initial-auth": None})
    for pod in db.pods:
        pod.program = [program, "server"]
        pod.settings = {"members-file": None, "initial-cluster-state": "new",
                        "initial-cluster": ",".join(lines(db.pods).split())}
    members = db.settled()
    load = Load(db.pods)
    for pod in db.pods:
        pod.stop()
        pod.program, pod.settings = [MOAT, "server"], {}
        same(db.settled(), members)
    db.pods[0].replace_volume()
    check(db.settled() != members, "the member was not replaced")
    load.verify(*db.pods)


@test("a cluster with etcd's flags adopts the file in a rolling restart", tier="ci")
def adopted(scratch):
    adopt(scratch, MOAT)


@test("a cluster of an earlier release adopts the file while it is upgraded", tier="ci")
def upgraded(scratch):
    adopt(scratch, require(LATEST))


@test("a cluster at an earlier feature level adopts the file", tier="soak")
def earlier_level(scratch):
    adopt(scratch, require(PREVIOUS))


@test("a learner that is silent for a minute makes room for the next server", tier="soak")
def silent_learner(scratch):
    db = StatefulSet(scratch, 3)
    first, stuck, third = db.pods
    db.install(first)
    db.publish(*db.pods)
    # Opening this audit log fails only after the cluster has added the server.
    stuck.settings = {"audit-log": scratch.path}
    stuck.spawn().process.wait(30)
    learner = next(member for member in db.members(first) if member.is_learner)
    has(first.ctl("member", "promote", f"{learner.id % (1 << 64):x}"), str(first.file))
    third.spawn()
    db.until(third.is_ready, "the next server to join", 120)
    same(steps(first)[:3], [("add", "m1"), ("remove", "m1"), ("add", "m2")])
    stuck.settings = {}
    db.settled()
