"""What went wrong in etcd when members changed, by the number in its tracker. etcd#6156 is in
test_cluster_life.py, etcd#17813 in tests/unit/server/peer/receiver.c."""

from cluster import Cluster
from cluster_writer import number
from harness import free_port, has, same, test, wait_for


def listed(cluster, member):
    """For each ID that it knows, whether that is a learner's."""
    found = cluster.ctl(member).json("member", "list")["members"]
    return {f"{m['ID']:x}": m.get("isLearner", False) for m in found}


def nowhere():
    return f"--peer-urls=http://127.0.0.1:{free_port()}"


def restarts(cluster):
    """Once from the log, once from what was stored."""
    cluster.kill()
    yield cluster.start()
    for member in cluster.members:
        member.stop()
    yield cluster.start()


@test("etcd#13196, etcd#20967: a removed member does not return, after restarts or --force-new-cluster")
def removed(scratch):
    cluster = Cluster(scratch).start()
    gone = cluster.follower()
    its = number(cluster, gone)
    gone.kill()
    cluster.members.remove(gone)
    cluster.ctl()("member", "remove", its)
    left = {number(cluster, member): False for member in cluster.members}
    for _ in restarts(cluster):
        same([listed(cluster, member) for member in cluster.members], [left] * 2)
    has(gone.refused(0), "removed from the cluster")
    cluster.kill()
    cluster.members.pop()
    last = cluster.members[0]
    last.flags.append("--force-new-cluster")
    cluster.start()
    wait_for(lambda: len(listed(cluster, last)) == 1, 20, "it to be alone")
    last.flags.pop()
    for _ in restarts(cluster):
        same(listed(cluster, last), {number(cluster, last): False})


@test("etcd#19563: a promoted learner is a voter after restarts, and can lead")
def promoted(scratch):
    cluster = Cluster(scratch, 1).start()
    ctl = cluster.ctl()
    its = number(cluster, cluster.add(ctl, "--learner"))
    wait_for(lambda: ctl.run("member", "promote", its)[0] == 0, 30, "the learner to be level")
    for _ in restarts(cluster):
        same(cluster.status(cluster.members[1]).is_learner, False)
        same([listed(cluster, member)[its] for member in cluster.members], [False] * 2)
    has(cluster.ctl()("move-leader", its), "Leadership transferred")


def with_learner(scratch):
    """One member, and the ID of a learner that never starts."""
    cluster = Cluster(scratch, 1).start()
    added = cluster.ctl().json("member", "add", "x", "--learner", nowhere())
    return cluster, f"{added['member']['ID']:x}"


@test("etcd#15096: a learner that has never started is not promoted")
def unstarted(scratch):
    cluster, its = with_learner(scratch)
    has(cluster.ctl().refused("member", "promote", its), "in sync with leader")


@test("etcd#21694: a learner with new peer URLs is still a learner")
def updated(scratch):
    cluster, its = with_learner(scratch)
    cluster.ctl()("member", "update", its, nowhere())
    same(listed(cluster, cluster.leader())[its], True)
    for _ in restarts(cluster):
        same(listed(cluster, cluster.leader())[its], True)


@test("etcd#21667: with one of five down a member is added, since a majority holds afterwards")
def one_down(scratch):
    cluster = Cluster(scratch, 5).start()
    ctl = cluster.ctl(cluster.leader())
    cluster.follower().kill()
    ctl("member", "add", "x", nowhere())
    ctl("put", "a", "1")
