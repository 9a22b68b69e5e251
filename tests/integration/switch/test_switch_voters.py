"""moat counts the voters of etcd's Raft, although `member update` makes etcd list a learner as a voter."""

from harness import MOAT, WAIT_S, free_port, has, run, same, test
from member_dir import contents
from previous_release import RELEASE_0_4, require
from switching import CLUSTER, VERSIONS, Switching, single, switches


def update_learner(cluster, through):
    """Add a learner that never starts, and change its peer URL. Return its index."""
    i = cluster.add(through, learner=True, start=False)
    fields = {"id": cluster.members[i].id, "peer_urls": [f"http://127.0.0.1:{free_port()}"]}
    cluster.eventually(through, lambda client: client.call(CLUSTER + "MemberUpdate", **fields))
    return i


def write(cluster, i, count):
    for _ in range(count):
        cluster.eventually(i, lambda client: client.put(b"k", b"v"))


def refused(cluster, *parts):
    """The server and the doctor both refuse member 0, and change nothing."""
    member = cluster.members[0]
    cluster.stop(0)
    before = contents(member.data)
    has(run([MOAT, "doctor", "--data-dir", member.data, "--endpoints", member.url])[1].decode(),
        "cannot be switched", *parts)
    has(member.use_moat(hold=True).sentence(), *parts)
    same(contents(member.data), before)


@test("a learner that etcd lists as a voter prevents the swap until it is removed")
def listed_as_voter(scratch):
    cluster, member = single(scratch)
    learner = update_learner(cluster, 0)
    refused(cluster, "`member update` of learner", "--snapshot-count=1")
    member.flags.append("--snapshot-count=1")
    cluster.swap_back(0)
    write(cluster, 0, 3)
    refused(cluster, f"etcdctl member remove {cluster.members[learner].id % 2**64:x}")
    member.flags.pop()
    cluster.swap_back(0)
    cluster.remove(learner, through=0)
    switches(cluster)


@test("a member that moat 0.4.0 has swapped with the wrong voters does not start", "ci")
def swapped_earlier(scratch):
    cluster, member = single(scratch, flags=["--snapshot-count=1"])
    update_learner(cluster, 0)
    write(cluster, 0, 3)
    member.release = require(RELEASE_0_4)
    cluster.swap(0, hold=True, wait=False)
    member.logs("switch.started")
    cluster.stop(0)
    member.release = None
    has(member.sentence(), "Raft configuration", "etcdctl member remove")


@test("a swapped member stops at a membership change whose result depends on etcd's release", "ci")
def while_swapped(scratch):
    for change in ("promote", "add"):
        cluster = Switching(scratch, size=2).start()
        member = cluster.members[1]
        member.flags.append("--snapshot-count=1")  # a checkpoint is due every 100 entries
        cluster.swap(1)
        same(cluster.etcd_leader(), 0)
        learner = cluster.members[cluster.add(0, learner=True)]
        fields = {"id": learner.id, "peer_urls": [learner.peer_url]}
        cluster.eventually(0, lambda client, f=fields: client.call(CLUSTER + "MemberUpdate", **f))
        write(cluster, 1, 110)
        member.logs("switch.checkpoint_failed", "remove the learner")
        cluster.swap(1)
        same(cluster.etcd_leader(), 0)
        member.is_stopping = True
        words = [f"{learner.id % 2**64:x}"] if change == "promote" else [
            "second", "--learner", f"--peer-urls=http://127.0.0.1:{free_port()}"]
        run([MOAT, "ctl", *cluster.ctl_flags(0), "member", change, *words])
        same(member.process.wait(WAIT_S), 1)
        member.logs("disagree on the resulting voters", "run etcd on this member")
        cluster.kill(0, 2)


def promoted(scratch, version):
    cluster = Switching(scratch, version, 1, flags=["--snapshot-count=20"]).start()
    learner = cluster.add(0, learner=True)
    write(cluster, 0, 25)
    cluster.promote(learner, through=0)
    cluster.swap_all()
    same(cluster.listed(0), {"m0": "voter", "m1": "voter"})


for VERSION in VERSIONS:
    test(f"etcd {VERSION} is switched after the promotion of a member that its snapshot has as a learner",
         "ci" if VERSION == "3.7" else "soak")(lambda scratch, v=VERSION: promoted(scratch, v))
