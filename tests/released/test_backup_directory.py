"""A backup with its settings and restore key, as a release wrote them. The key protects nothing else."""

import json
import time

import archive
import sample
from harness import Scratch, check, plain_environment, same, test
from programs import clock_at, moat
from sshlab import Lab

SETTINGS = ("objects", "--config=backup.yaml")
KEY = "--key=restore.key"


def keys(server):
    return sample.ask(server.url, "kv/range", sample.EVERYTHING)


def record(version):
    """The backup has a base, a log of later changes and the result of a drill."""
    with Scratch() as scratch:
        Lab(scratch)
        home = "/var/lib"  # the lab has one of its own; backup.yaml stores this path
        server = scratch.server()
        server.start()
        sample.fill(server.url)
        moat(scratch, "backup", "init", *SETTINGS, "--endpoints", server.url, cwd=home)
        states = []
        for line in ("del large", "put later value", "del --prefix key/1"):
            moat(scratch, "ctl", "--endpoints", server.url, *line.split())
            moat(scratch, "backup", "run", *SETTINGS, "--once", cwd=home)
            states.append(keys(server))
        moat(scratch, "backup", "drill", *SETTINGS, KEY, cwd=home)
        said = {"time": int(time.time()), "states": states}
        archive.pack(f"{version}-backup", home, ["objects", "backup.yaml", "restore.key"], said)


def is_restored(scratch, version):
    recorded = archive.unpack(f"{version}-backup", scratch.path)
    then = {**plain_environment(), **clock_at(recorded["time"] + 60), "TMPDIR": scratch.path}

    def backup(command, *words):
        return json.loads(moat(scratch, "backup", command, *SETTINGS, KEY, *words, "-w", "json", env=then))

    status = backup("status", "--verify", "--max-age=0")
    same((status["gaps"], status["last_drill"]["passed"]), ([], True))
    for state in recorded["states"]:
        revision = state["header"]["revision"]
        backup("restore", "--revision", revision, "--data-dir", f"at-{revision}")
        server = scratch.server(data=f"at-{revision}")
        server.start()
        found = keys(server)["kvs"]
        check(archive.covers(found, state["kvs"]), revision, "has", found, "instead of", state["kvs"])
        server.stop()


for _version in archive.versions("backup"):
    test(f"a backup of {_version} is verified, and restores the keys of its base and of its log")(
        lambda scratch, version=_version: is_restored(scratch, version)
    )
