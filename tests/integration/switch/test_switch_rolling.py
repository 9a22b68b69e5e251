"""Clusters are switched from etcd member by member, while clients work. switch_load.py has the checks."""

import functools

from harness import by_tier, check, same, test
from switch_load import Load
from switching import VERSIONS, Switching


def under_load(version, scratch):
    cluster = Switching(scratch, version, tls=True, auth=True).start()
    first, second, last = cluster.leader_last()
    with Load(cluster, pause_s=0.01) as load:
        for i in (first, second):
            load.progresses()
            cluster.swap(i)
        if by_tier(False, ci=True):
            load.outlasts_a_lease()
        with load.stays_connected(first, second):
            cluster.swap(last)
            cluster.wait_for_takeover()
        if by_tier(False, ci=True):
            load.outlasts_a_lease()


for each in VERSIONS:
    run = functools.update_wrapper(functools.partial(under_load, each), under_load)
    test(f"etcd {each} with TLS and authentication is switched under load, and clients lose nothing",
         tier="test" if each == "3.4" else "ci", scales=True)(run)


def has_locked(cluster):
    return any("switch.locked" in member.all_logs() for member in cluster.members)


@test("the switch also works if each swap hits the leader", tier="ci")
def leader_first(scratch):
    cluster = Switching(scratch, "3.5").start()
    with Load(cluster) as load:
        for _ in range(3):
            load.progresses()
            cluster.swap(cluster.etcd_leader())
        cluster.wait_for_takeover()


@test("a hold on one member delays the takeover until that member restarts without it", tier="ci")
def one_holds(scratch):
    cluster = Switching(scratch, "3.6", auth=True).start()
    with Load(cluster) as load:
        for i in range(3):
            cluster.swap(i, hold=i == 0)
        load.outlasts_a_lease()
        check(not has_locked(cluster), "the takeover began despite the hold")
        with load.stays_connected(1, 2):
            cluster.swap(0)
            cluster.wait_for_takeover()


@test("with a hold, all members run moat, and then all go back to etcd with every write", scales=True)
def all_go_back(scratch):
    for version in by_tier(VERSIONS[:1], ci=VERSIONS[1:], soak=VERSIONS):
        cluster = Switching(scratch, version, auth=True).start()
        with Load(cluster) as load:
            for i in cluster.leader_last():
                cluster.swap(i, hold=True)
            for i in range(3):
                load.progresses()
                cluster.swap_back(i)
        cluster.kill(0, 1, 2)


def swap_stopped(cluster, stop):
    with Load(cluster) as load:
        load.progresses()
        stop(0)
        load.progresses()  # the logs now differ
        stop(1, 2)
        cluster.swap(0, wait=False)
        cluster.swap(1)
        load.progresses()
        check(not has_locked(cluster), "the takeover began without m2")
        cluster.swap(2)
        cluster.wait_for_takeover()


@test("a stopped cluster serves once a quorum runs moat, and takes over with its last member", tier="ci")
def all_stopped(scratch):
    cluster = Switching(scratch, "3.7").start()
    swap_stopped(cluster, cluster.stop)


@test("a cluster whose members were all killed keeps every acknowledged write when they start as moat")
def all_killed(scratch):
    cluster = Switching(scratch).start()
    swap_stopped(cluster, cluster.kill)


@test("removing a dead etcd member lets the others take over")
def dead_member(scratch):
    cluster = Switching(scratch).start()
    with Load(cluster) as load:
        cluster.swap(0)
        cluster.swap(1)
        cluster.kill(2)
        with load.stays_connected(0, 1):
            check(not has_locked(cluster), "the takeover began without m2")
            cluster.remove(2, through=0)
            cluster.wait_for_takeover()
    same(cluster.listed(1), {"m0": "voter", "m1": "voter"})


@test("the takeover waits for a learner, which stays a learner and can then be promoted", tier="ci")
def with_learner(scratch):
    cluster = Switching(scratch, "3.5").start()
    with Load(cluster) as load:
        cluster.swap(0)
        learner = cluster.add(through=1, learner=True)
        cluster.swap(1)
        cluster.swap(2)
        load.progresses()
        check(not has_locked(cluster), "the takeover began although the learner runs etcd")
        cluster.swap(learner)
        cluster.wait_for_takeover()
        same(cluster.listed(0)["m3"], "learner")
        cluster.promote(learner, through=0)
