"""Clusters that begin with a snapshot: who joins them needs what only that had."""

from cluster import TOKEN, Cluster
from cluster_restore import restore
from cluster_writer import number
from harness import same, test, wait_for

OLD = {b"old%d" % n: b"%d" % n for n in range(30)}
NEW = {b"new%d" % n: b"%d" % n for n in range(300)}
FEW = ["--snapshot-count", "100", "--snapshot-catchup-entries", "50"]  # the log soon begins later


def snapshot(scratch):
    """Of a server that is gone. Some of it is no key."""
    cluster = Cluster(scratch, 1).start()
    for key, value in OLD.items():
        cluster.client(cluster.members[0]).put(key, value)
    for line in ("user add ann:pw", "lease grant 600"):
        cluster.ctl()(*line.split())
    cluster.ctl()("snapshot", "save", scratch.sub("snapshot"))
    cluster.kill()
    return scratch.sub("snapshot")


def values(cluster, member):
    found = cluster.client(member).range(b"\0", range_end=b"\0").kvs
    return {kv.key: kv.value for kv in found}


def grow(cluster, *options):
    """As in replace-a-member.md: a learner, which is promoted once it has caught up; or a voter."""
    ctl = cluster.ctl(*cluster.members)
    joined = cluster.add(ctl, *options)
    joined.logs("server.state_installed")  # the log alone does not have it
    if options:
        promotion = ("member", "promote", number(cluster, joined))
        wait_for(lambda: ctl.run(*promotion)[0] == 0, 30, "the learner to be level")
        wait_for(lambda: not cluster.status(joined).is_learner, 10, "it to know that it votes")
    cluster.leader()
    return joined


def has_all(cluster, member):
    same(values(cluster, member), {**OLD, **NEW}, f"what {member.name} has")
    same(cluster.ctl(member)("user", "list"), "ann\n")
    same(len(cluster.ctl(member).json("lease", "list")["leases"]), 1)
    cluster.same_data()


@test("a snapshot is restored for one member or three: who joins them has all of it, and what came later",
      tier="ci")
def joins(scratch):
    path = snapshot(scratch)
    cases = [(1, FEW, []), (1, [], ["--learner"]), (3, FEW, ["--learner"]), (3, [], [])]
    for size, flags, way in cases:
        cluster = Cluster(scratch, size, *flags)
        for member in cluster.members:
            at = member.flags.index("--initial-cluster-state")  # etcd's has no such flag
            restore(member, path, *member.flags[:at], "--initial-cluster-token", TOKEN)
        cluster.start()
        same(values(cluster, cluster.follower() if size > 1 else cluster.leader()), OLD, "restored")
        for key, value in NEW.items():
            cluster.client(cluster.members[0]).put(key, value)
        joined = grow(cluster, *way)
        has_all(cluster, joined)
        cluster.kill()
        cluster.start()
        same(len(cluster.ctl().json("member", "list")["members"]), size + 1)
        has_all(cluster, joined)
        cluster.kill()
    return f"{len(cases)} clusters"


@test("a server restored with --data-dir alone gets an address that others reach, and becomes three")
def alone(scratch):
    cluster = Cluster(scratch, 1)
    first = cluster.members[0]
    restore(first, snapshot(scratch))
    first.flags = []
    cluster.start()
    for key, value in NEW.items():
        cluster.client(first).put(key, value)
    cluster.ctl()("member", "update", number(cluster, first), "--peer-urls", first.peer_url)
    grow(cluster, "--learner")
    grow(cluster)
    for member in cluster.members:
        has_all(cluster, member)
