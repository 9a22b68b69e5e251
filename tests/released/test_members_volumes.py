"""The volumes and the members file of a cluster that a release ran with --members-file."""

from pathlib import Path

import archive
from harness import Scratch, same, test
from stateful_set import StatefulSet


def record(version):
    """The cluster had four members, and the file has removed the last one."""
    with Scratch() as scratch:
        db = StatefulSet(scratch, 4)
        db.install()
        three = db.pods[:3]
        db.pods[3].stop()
        members = db.scale(*three)
        for pod in three:
            pod.stop()
        said = {"cluster": db.cluster, "members": members, "file": three[0].file.read_text("utf-8")}
        archive.pack(f"{version}-members", scratch.path, [Path(pod.data).name for pod in db.pods], said)


def opens(scratch, version):
    db = StatefulSet(scratch, 4)
    recorded = archive.unpack(f"{version}-members", scratch.path)
    db.cluster = recorded["cluster"]
    for pod in db.pods:
        pod.receive(recorded["file"])
    same(db.settled(*db.pods[:3]), recorded["members"])
    db.scale(*db.pods)  # the removed member's volume is set aside
    same(db.pods[3].ctl("get", "cluster", "--print-value-only"), db.cluster + "\n")


for _version in archive.versions("members"):
    test(f"the members that {_version} ran from a members file keep their IDs and data, and can be scaled")(
        lambda scratch, version=_version: opens(scratch, version)
    )
