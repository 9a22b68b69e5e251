"""The files `runs` of three members, as a release left them (docs/internals/formats/runs.md)."""

import struct
from pathlib import Path

import archive
from fixed_cluster import three
from harness import Scratch, has, same, test, wait_for

COUNT_OFFSET, RUN_SIZE = 40, 16


def read_runs(member):
    """Return the nonces of the member's starts, and the number of its sightings of other members."""
    data = Path(member.data, "moat/wal/runs").read_bytes()
    start = COUNT_OFFSET + 1
    end = start + RUN_SIZE * data[COUNT_OFFSET]
    return [nonce for nonce, _ in struct.iter_unpack("<QQ", data[start:end])], data[end]


def record(version):
    with Scratch() as scratch:
        cluster = three(scratch).start()
        wait_for(lambda: all(read_runs(member)[1] == 2 for member in cluster.members), 60, "sightings")
        for member in cluster.members:
            member.stop()
        archive.pack(f"{version}-runs", scratch.path, [member.name for member in cluster.members], {})


def is_continued(scratch, version):
    cluster = three(scratch)
    archive.unpack(f"{version}-runs", scratch.path)
    *others, emptied = cluster.members
    before = [read_runs(member)[0] for member in others]
    cluster.lose_data(emptied)
    # It starts first and can ask nobody, so only the others' sightings reveal the loss.
    cluster.comes_up(emptied.spawn())
    cluster.start_member(*others)
    same(emptied.process.wait(60), 1, "the emptied member's exit status")
    has(emptied.log(), "has lost data")
    for member in others:
        member.stop()
    same([read_runs(member)[0][:-1] for member in others], before, "the starts before this one")


for _version in archive.versions("runs"):
    test(f"members continue the record of runs of {_version}, and reject a member that was emptied since")(
        lambda scratch, version=_version: is_continued(scratch, version)
    )
