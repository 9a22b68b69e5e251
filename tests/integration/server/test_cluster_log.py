"""Every member logs what happens to its cluster: elections, transfers and changes of the members."""

import json
import signal

from cluster import Cluster
from harness import check, same, test, wait_for

JSON = ("--log-format", "json")


def events(member, name):
    lines = [json.loads(line) for line in member.log().splitlines() if line[:1] + line[-1:] == "{}"]
    return [line for line in lines if line["msg"] == name]


def logged(member, message, **fields):
    """Wait for the event with these fields, and return it."""
    wanted = {key.replace("_", "-"): value for key, value in fields.items()}.items()

    def found():
        return next((event for event in events(member, message) if wanted <= event.items()), None)

    return wait_for(found, 30, f"{member.name} to log {message} with {fields}")


def ids_of(cluster):
    return {member: f"{cluster.member_id(member):x}" for member in cluster.members}


@test("each member logs an election, a transfer and a lost leader, with term, leaders and reason")
def leaders(scratch):
    cluster = Cluster(scratch, 3, *JSON).start()
    ids = ids_of(cluster)
    old, new = cluster.leader(), cluster.follower()
    term = cluster.status(old).raft_term
    for member in cluster.members:
        logged(member, "cluster.leader_elected", term=term, new_leader=ids[old])

    cluster.ctl()("move-leader", ids[new])
    logged(old, "leadership transfer starting", transferee_member_id=ids[new])
    logged(old, "leadership transfer finished", new_leader_member_id=ids[new])
    for member in cluster.members:
        logged(member, "cluster.leader_elected", term=term + 1, old_leader=ids[old], new_leader=ids[new],
               new_leader_name=new.name, why="the leadership was transferred")

    new.kill()
    last = cluster.leader()
    for member in cluster.alive():
        lost = logged(member, "cluster.leader_lost", old_leader=ids[new], level="warn")
        same(lost["why"], "the connection to the leader was lost")
        logged(member, "cluster.leader_elected", old_leader=ids[new], new_leader=ids[last], why=lost["why"])
    check(events(last, "cluster.election"), "the election itself is not logged")

    cluster.follower().kill()
    logged(last, "cluster.leader_lost", old_leader=ids[last], why="the old leader lost contact with a quorum")


@test("a transfer to a member that does not answer is logged as failed", tier="ci")
def failed_transfer(scratch):
    cluster = Cluster(scratch, 3, *JSON).start()
    ids = ids_of(cluster)
    leader, silent = cluster.leader(), cluster.follower()
    silent.process.send_signal(signal.SIGSTOP)
    check(cluster.ctl(leader).run("move-leader", ids[silent])[0] != 0, "the transfer succeeded")
    logged(leader, "leadership transfer failed", transferee_member_id=ids[silent])


@test("each member logs a member that is added, promoted, updated and removed, also after a snapshot")
def members(scratch):
    trim = ("--snapshot-count", "10", "--snapshot-catchup-entries", "1")
    cluster = Cluster(scratch, 3, *JSON, *trim).start()
    founders = list(cluster.members)
    ctl = cluster.ctl(cluster.leader())

    def change(*words):
        wait_for(lambda: ctl.run("member", *words)[0] == 0, 30, f"member {words[0]}")

    joined = cluster.add(ctl, "--learner")
    its = f"{cluster.member_id(joined):x}"
    moved = joined.peer_url + ",http://127.0.0.9:1"
    change("promote", its)
    change("update", its, "--peer-urls", moved)
    change("remove", its)
    for member in founders:
        logged(member, "removed member", removed_remote_peer_id=its)
        added = logged(member, "added member", added_peer_id=its, added_peer_is_learner=True)
        check(joined.peer_url in added["added-peer-peer-urls"] and added["term"] > 1, added)
        logged(member, "promote member", promoted_member_id=its, name=joined.name)
        logged(member, "updated member", updated_remote_peer_id=its)
        for name in "promote member", "updated member", "removed member":
            same(len(events(member, name)), 1, f"lines for {name}")
    joined.kill()

    late = cluster.follower()
    late.stop()
    leader = cluster.leader()
    ctl = cluster.ctl(leader)
    ctl("member", "update", f"{cluster.member_id(leader):x}", "--peer-urls",
        leader.peer_url + ",http://127.0.0.9:2")
    for _ in range(3):
        for n in range(30):
            cluster.client(leader).put(b"%d" % n)
        cluster.trims(leader)
    cluster.start_member(late)
    logged(late, "server.state_installed")
    logged(late, "updated member", name=leader.name)
