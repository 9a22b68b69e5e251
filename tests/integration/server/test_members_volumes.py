"""--members-file: volumes that are outdated, or belong to another member or cluster."""

import os

from damaged import database
from harness import check, has, same, test
from stateful_set import Load, StatefulSet


@test("a member with an older copy of its volume is replaced, also if it restarts first", tier="ci")
def older_copy(scratch):
    db = StatefulSet(scratch, 3)
    members = db.install()
    load = Load(db.pods)
    for pod, restarts in zip(db.pods[1:], (False, True)):
        copy = pod.copy_volume()
        db.settled()
        load.writer.wrote()
        pod.replace_volume(copy)
        if restarts:
            for other in db.pods[:2]:  # an invalid file delays the replacement
                other.receive("")
            for other in db.pods[:2]:
                other.logs("lists no members")
            pod.spawn().waits("outdated")
            pod.stop()
            pod.spawn().waits("outdated")
            same(pod.kept(), [])
        check(db.scale(*db.pods)[pod.name] != members[pod.name], "the member has kept its ID")
        # The others may remove the member before they have connected to it and reported the loss.
        witnesses = [pod] if restarts else db.pods
        has("".join(p.log() for p in witnesses), f"cluster.data_lost  member-id={members[pod.name]}")
        same(len(pod.kept()), 1)
    load.verify(*db.pods)


@test("a volume from before the cluster grew is not served with its old file or an empty one", tier="ci")
def outgrown_copy(scratch):
    db = StatefulSet(scratch, 3)
    first = db.pods[0]
    db.install(first)
    copy, old_file = first.copy_volume(), first.file.read_text()
    members = db.scale(*db.pods)
    first.stop()
    db.put(db.pods[1], "later", "kept")
    # The server says that its cluster "had other members" if a request for its report arrives first. If
    # a member's history arrives first, it stops with lost data, and asks to list "its other members".
    for text, reason in (("", "lists no members"), (old_file, " other members")):
        first.replace_volume(copy)
        first.receive(text)
        first.spawn().waits(reason)
        check("OK" not in first.ctl("put", "lost", "1", "--command-timeout=1s"), "a put was accepted")
    first.replace_volume()
    check(db.scale(*db.pods)["m0"] != members["m0"], "the member has kept its ID")
    same(first.ctl("get", "later"), "later\nkept\n")


@test("servers with swapped or copied volumes wait, and the right volumes restore service", tier="ci")
def swapped(scratch):
    db = StatefulSet(scratch, 3)
    members = db.install()
    _, second, third = db.pods
    second.stop()
    third.stop()
    second.data, third.data = third.data, second.data
    db.start(second, third)
    second.waits("belongs to member " + members["m2"])
    third.waits("belongs to member " + members["m1"])
    second.stop()
    third.stop()
    second.data, third.data = third.data, second.data
    same(db.settled(), members)
    third.replace_volume(second.copy_volume())
    db.start(second, third)
    third.waits("belongs to member " + members["m1"])
    db.put(second, "a", "1")
    third.replace_volume()
    same(db.settled()["m1"], members["m1"])


@test("a server that repairs another member's volume waits afterwards, and does not exit", tier="ci")
def repaired_copy(scratch):
    db = StatefulSet(scratch, 3)
    members = db.install()
    _, second, third = db.pods
    second.stop()
    third.replace_volume(second.copy_volume())
    os.remove(database(third))
    third.spawn().waits(f"belongs to member {members['m1']}")
    third.logs("whose peer URL is https://" + second.host)
    third.logs("storage.repairing")
    third.stop()


@test("servers that all rebuild their databases from the WAL keep their members", tier="ci")
def rebuilt(scratch):
    db = StatefulSet(scratch, 3)
    members = db.install()
    first, _, third = db.pods
    db.put(first, "a", "kept")
    db.settled()
    for pod in db.pods:
        pod.stop()
        os.remove(database(pod))
    third.spawn().logs("storage.repaired")
    same(db.settled(), members)
    has(third.ctl("get", "a"), "kept")


def meet_foreign_volumes(scratch, size):
    db = StatefulSet(scratch, 3)
    first, second, _ = db.pods
    db.install(*db.pods[:size])
    foreign, volume = db.cluster, first.copy_volume()
    for pod in db.pods:
        pod.replace_volume()
    members = db.install()
    load = Load(db.pods)
    for pod in (first, second):  # with the volume's peer URL, and with another one
        own = pod.copy_volume()
        pod.replace_volume(volume)
        pod.spawn().waits(foreign, db.cluster)
        pod.logs("members.waiting", "this server's data belongs to cluster " + foreign)
        has(pod.ctl("get", "cluster", "--consistency=s", "--command-timeout=300ms"), "Error")
        same(pod.kept(), [])
        pod.replace_volume(own)
        same(db.settled(), members)
    load.verify(*db.pods)


@test("a server with the volume of another cluster of one member waits, and reports both IDs", tier="ci")
def foreign_single(scratch):
    meet_foreign_volumes(scratch, 1)


@test("a server with a volume of another cluster of three members waits, and reports both IDs", tier="ci")
def foreign_member(scratch):
    meet_foreign_volumes(scratch, 3)
