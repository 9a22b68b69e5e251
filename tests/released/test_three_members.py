"""The data directories of a cluster of three, as a release left them."""

import archive
import sample
from fixed_cluster import three
from harness import Scratch, check, run, same, test

LOGIN = sample.PASSWORD["name"], sample.PASSWORD["password"]


def record(version):
    """One follower is stopped early and lags. The leader and the other follower are killed."""
    with Scratch() as scratch, Scratch() as copy:
        cluster = three(scratch).start()
        leader = cluster.leader()
        sample.fill(leader.url)
        cluster.follower().stop()
        sample.add_users(leader.url)
        cluster.kill()
        names = [member.name for member in cluster.members]
        same(run(["cp", "-a", "--sparse=always", *names, copy.path], cwd=scratch.path)[0], 0)
        cluster.start_member(*cluster.members, login=LOGIN)
        asked = sample.answers(leader)
        for question in asked:
            question["answer"].get("header", {}).pop("member_id", None)
        archive.pack(f"{version}-three", copy.path, names, {"asked": asked})


def opens(scratch, version):
    cluster = three(scratch)
    recorded = archive.unpack(f"{version}-three", scratch.path)["asked"]
    for _ in range(2):  # the second start opens what this program has made of the data
        cluster.kill()
        cluster.start_member(*cluster.members, login=LOGIN)
        for member in cluster.members:
            token = sample.login(member.url)
            for asked in recorded:
                found = sample.ask(member.url, asked["path"], asked["body"], token)
                check(archive.covers(found, asked["answer"]), member.name, asked, "but it answers", found)
    key = {"key": sample.text("new")}
    for member in cluster.members:
        token, value = sample.login(member.url), sample.text(member.name)
        sample.ask(member.url, "kv/put", {**key, "value": value}, token)
        for reader in cluster.members:
            same(sample.ask(reader.url, "kv/range", key, token)["kvs"][0]["value"], value)
    return f"{len(recorded)} answers of each"


for _version in archive.versions("three"):
    test(f"a cluster of {_version} starts, each member answers as it did, and writes are replicated")(
        lambda scratch, version=_version: opens(scratch, version)
    )
