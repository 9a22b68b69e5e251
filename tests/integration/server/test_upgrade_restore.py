"""A restore of a cluster that the previous release founded, and whose origin is therefore not recorded."""

from cluster import Cluster
from cluster_restore import DIFFERENT, WAIT_S, is_unhealthy, restore_with_old_flags, seen_by_all, value
from harness import MOAT, same, test, wait_for
from previous_release import Installed


@test("an old member of an upgraded cluster does not stop the quorum that was restored without it")
def restored_after_upgrade(scratch):
    cluster = Cluster(scratch, kind=Installed).start()
    first, second, third = cluster.members[0], cluster.members[1], cluster.members[2]
    cluster.client(first).put(b"old", b"1")
    for member in cluster.members:
        member.stop()
        member.program = MOAT
    cluster.start_member(*cluster.members)
    for member in (first, second):
        seen_by_all(cluster, member)
    snapshot = scratch.sub("snapshot")
    cluster.ctl(first)("snapshot", "save", snapshot)
    cluster.kill()

    for member in (first, second):
        restore_with_old_flags(member, snapshot)
    cluster.start_member(first, second)
    third.spawn()
    for member in (first, second):
        wait_for(lambda m=member: "moat ctl member remove" in m.log(), WAIT_S, "a verdict")
        member.logs(DIFFERENT, "this member was restored from a snapshot")
    is_unhealthy(third)
    cluster.client(first).put(b"new", b"x")
    same((value(cluster, second, b"old"), value(cluster, second, b"new")), ([b"1"], [b"x"]))
