"""`moat recover`: a cluster that has lost its majority goes on with what is left of it."""

import json
import os
import re
import shutil

from cluster import Cluster
from harness import MOAT, LeftOut, check, has, run, same, test, wait_for
from snapshots import recover

KEYS = 20


def report(scratch, member):
    """A member's report, as a file and as what is in it."""
    path = scratch.sub(member.name + ".json")
    said = recover("report", "--data-dir", member.data, "-w", "json")
    with open(path, "w", encoding="utf-8") as f:
        f.write(said)
    return path, json.loads(said)


def newer_of_five(scratch, found):
    """The report as it would be with two more voters, and one more entry."""
    path = scratch.sub("newer.json")
    found["last_index"] = str(int(found["last_index"]) + 1)
    found["voters"] += ["1", "2"]
    with open(path, "w", encoding="utf-8") as f:
        json.dump(found, f)
    return path


def fill(cluster):
    for n in range(KEYS):
        cluster.client(cluster.members[n % 3]).put(b"k%d" % n, b"%d" % n)


def values(cluster, member):
    found = cluster.client(member).range(b"k", range_end=b"l").kvs
    return {kv.key: kv.value for kv in found}


WANTED = {b"k%d" % n: b"%d" % n for n in range(KEYS)}


def grow(cluster, member):
    """Bring it back with an empty directory, as recover take has said."""
    shutil.rmtree(member.data)
    there = [m for m in cluster.members if m.alive()]
    cluster.ctl(*there)("member", "add", member.name, "--peer-urls", member.peer_url)
    cluster.introduce(member, [*there, member], "existing")
    cluster.start_member(member)


@test("of three members two are lost: the third goes on, nothing is lost, and they become three again")
def two_are_lost(scratch):
    cluster = Cluster(scratch).start()
    left, *lost = cluster.members
    fill(cluster)
    cluster.same_data()
    has(recover("report", "--data-dir", left.data, status=1), "in use by another process")
    cluster.kill()

    path, before = report(scratch, left)
    same(len(before["voters"]), 3, "voters")
    found = json.loads(recover("compare", path, "-w", "json"))
    check("majority" not in found and found["newest"] == before["member_id"], found)
    same(found["agreed_at"], before["applied_at"], "since when a majority is missing")
    has(recover("compare", path), "1 of 3 voting members reported", "or have lost data: m",
        before["applied_at"])
    paths = [path, *(report(scratch, member)[0] for member in lost)]
    has(recover("compare", *paths), "3 of 3 voting members reported", "start these members")
    ahead = scratch.sub("ahead.json")
    with open(ahead, "w", encoding="utf-8") as f:
        json.dump({**report(scratch, lost[1])[1], "last_index": "1000"}, f)
    has(recover("compare", *paths[:2], ahead), "first start only m3 (", "and 1 of the others")
    refused = recover("take", "--data-dir", left.data, *paths, status=1)
    has(refused, "nothing was changed: 3 of 3 voting members survive")
    newer = newer_of_five(scratch, report(scratch, lost[0])[1])
    has(recover("take", "--data-dir", left.data, newer, status=1), "is more up to date, so run this command")
    has(recover("take", "--data-dir", left.data, "--moved", newer, status=1), "is more up to date")
    has(recover("compare", "--moved", *paths), "moat recover take --moved m1.json m2.json m3.json\n")
    has(recover("take", "--data-dir", left.data, status=1, input=b"no\n"), "nothing was changed")
    same(report(scratch, left)[1]["cluster_id"], before["cluster_id"], "cluster after a no")

    said = recover("take", "--data-dir", left.data, input=b"yes\n")
    has(said, *(f"moat ctl member add {m.name} --peer-urls={m.peer_url}" for m in lost))
    has(said, "If it already uses --members-file, it serves no clients")
    after = report(scratch, left)[1]
    check(after["cluster_id"] != before["cluster_id"], "the cluster's ID is another")
    same(after["voters"], [before["member_id"]], "voters")
    cluster.start_member(left)
    same(values(cluster, left), WANTED, "what it has")

    # The old ones are a majority of the old cluster.
    for member in lost:
        member.spawn()
    for member in lost:
        same(member.process.wait(30), 0, "status of an old member")
        member.logs("permanently removed from the cluster", "was recovered without that member")
    for member in lost:
        grow(cluster, member)
    cluster.client(lost[0]).put(b"k0", b"new")
    wait_for(lambda: values(cluster, lost[1])[b"k0"] == b"new", 10, "a write at the others")
    cluster.same_data()
    return f"{KEYS} keys"


@test("take does not suggest a members file to a member with --wal-dir, which could not use the file")
def separate_wal(scratch):
    cluster = Cluster(scratch)
    left = cluster.members[0]
    wal = ("--wal-dir", scratch.sub("wal"))
    left.flags += wal
    cluster.start()
    fill(cluster)
    cluster.kill()
    said = recover("take", "--data-dir", left.data, *wal, "--yes")
    has(said, "Then add the other members one at a time", "moat ctl member add")
    check("members-file" not in said, said)


@test("the commands that take --moved prints give a member its new peer URL, at which others can join")
def moved(scratch):
    cluster = Cluster(scratch).start()
    fill(cluster)
    cluster.same_data()
    cluster.kill()
    left = cluster.members[0]
    said = recover("take", "--data-dir", left.data, "--yes", "--moved")
    left.peer_url = cluster.make().peer_url
    del cluster.members[1:]
    cluster.introduce(left, [left])
    cluster.start_member(left)
    update = re.search("moat ctl (member update .*)", said)[1]
    cluster.ctl(left)(*update.replace("URL", left.peer_url).split())
    same(values(cluster, cluster.add(cluster.ctl(left))), WANTED)


@test("a take raises the revision unless the reports prove that the member has every write")
def raises_revision(scratch):
    cluster = Cluster(scratch).start()
    newest, other, behind = cluster.members
    fill(cluster)
    cluster.same_data()
    behind.stop()
    cluster.leader()
    seen = cluster.client(newest).put(b"later", b"1").header.revision
    cluster.caught_up(newest, other)
    newest.kill()
    other.kill()
    paths = [report(scratch, member)[0] for member in (newest, behind)]
    recover("take", "--data-dir", newest.data, "--yes", "--moved", *paths)
    recover("take", "--data-dir", other.data, "--yes", "--keep-revision")
    same([int(report(scratch, member)[1]["revision"]) for member in (newest, other)], [seen, seen])

    has(recover("take", "--data-dir", behind.data, "--yes"), "the revision was raised")
    for number in (0, 1):  # the second start finds the compacted rows deleted
        cluster.start_member(behind)
        client = cluster.client(behind)
        has(client.refused(client.range, b"k0", revision=seen)[1], "compacted")
        same(client.put(b"new", b"1").header.revision, seen + 1_000_000_000 + number)
        same(values(cluster, behind), WANTED)
        behind.stop()


@test("a take raises the revision if a report is of an older copy, because all may be copies")
def raises_revision_of_copies(scratch):
    cluster = Cluster(scratch).start()
    older, *others = cluster.members
    for copied in ([older], others):
        cluster.client(cluster.leader()).put(b"key", b"1")
        cluster.same_data()
        for member in cluster.members:
            member.stop()
        for member in copied:
            shutil.copytree(member.data, member.data + ".copy", symlinks=True)
        cluster.start()
    seen = cluster.client(cluster.leader()).put(b"after the copies", b"1").header.revision
    for member in cluster.members:
        member.kill()
        shutil.rmtree(member.data)
        shutil.move(member.data + ".copy", member.data)
    paths = [report(scratch, member)[0] for member in cluster.members]
    name = re.search(r"up-to-date member is (\S+)", recover("compare", "--moved", *paths))[1]
    (newest,) = (member for member in others if member.name == name)
    recover("take", "--data-dir", newest.data, "--yes", "--moved", *paths)
    check(int(report(scratch, newest)[1]["revision"]) > seen, "a revision will be used twice")


@test("a take that is cut off anywhere lets no server start, or changes nothing; the next one ends it",
      tier="ci")
def cut_off(scratch):
    if not shutil.which("strace"):
        raise LeftOut("there is no strace")
    cluster = Cluster(scratch).start()
    left = cluster.members[0]
    fill(cluster)
    cluster.same_data()
    cluster.kill()
    kept = scratch.sub("kept")
    old = report(scratch, left)[1]["cluster_id"]
    shutil.copytree(left.data, kept)
    calls = "fdatasync,fsync,rename,unlink"
    halves = 0
    for n in range(1, 100):
        shutil.rmtree(left.data)
        shutil.copytree(kept, left.data)
        kill = ["strace", "-fqqo/dev/null", f"-e{calls}", f"-einject={calls}:signal=KILL:when={n}"]
        words = ["take", "--data-dir", left.data, "--yes"]
        status, *_ = run([*kill, MOAT, "recover", *words])
        found = report(scratch, left)[1]
        if status == 0:
            break
        if "left_cluster_id" in found:
            halves += 1
            same(found["left_cluster_id"], old, "the cluster that it leaves")
            has(left.sentence(), "run it again")
        if found["cluster_id"] == old or "left_cluster_id" in found:
            recover(*words)
        cluster.start_member(left)
        same(values(cluster, left), WANTED, f"what it has after call {n}")
        left.kill()
    check(halves > 0, "none was cut off in the middle")
    return f"{n - 1} times, {halves} of them in the middle"


@test("root does not work on a member's data through a directory or link of another account")
def foreign_path(scratch):
    if os.geteuid() != 0:
        raise LeftOut("needs root")
    server = scratch.server()
    server.start()
    server.stop()
    other, link = 4321, scratch.sub("link")

    def refuses(culprit, *flags):
        for command in (["report"], ["take", "--yes", "--anyway"]):
            has(recover(*command, *flags, status=1), f"user {other} owns {culprit},")

    os.symlink(os.path.basename(server.data), link)
    recover("report", "--data-dir", link)
    os.lchown(link, other, other)
    refuses(link, "--data-dir", link)
    refuses(link, "--data-dir", server.data, "--wal-dir", link + "/moat/wal")
    os.lchown(link, 0, 0)
    os.chown(server.data, other, other)
    refuses(server.data, "--data-dir", server.data)
    refuses(server.data, "--data-dir", link)
    recover("report", "--data-dir", link, before=["env", f"SUDO_UID={other}"])


@test("the data's owner gets one line of root's input, and works on a copy below a closed directory")
def as_owner(scratch):
    if os.geteuid() != 0:
        raise LeftOut("needs root")
    cluster = Cluster(scratch).start()
    fill(cluster)
    cluster.members[0].stop()
    closed = scratch.sub("closed")
    os.mkdir(closed, 0o700)
    shutil.copytree(cluster.members[0].data, closed + "/copy")
    script = 'cd "$0" && chown -R 4321 copy && '
    script += 'printf "yes\\nrest" | { "$1" recover take --data-dir copy && cat; }'
    status, out, said = run(["sh", "-c", script, closed, MOAT])
    same(status, 0, said)
    has(said.decode(), "Continue (yes/no)?")
    check(out.endswith(b"rest") and b"only member of the new cluster" in out, out)
