"""An access file, a snapshot of the cluster to which a release applied it, and that release's export."""

import json
import shutil
from pathlib import Path

import archive
from harness import Scratch, check, same, test
from programs import moat

SOURCE = Path(__file__).parent / "access-1.yaml"
FILES = ("access.yaml", "exported.yaml")


def as_root(server):
    return "--endpoints", server.url, "--user=root:secret"


def rights(scratch, name):
    return json.loads(moat(scratch, "access", "graph", name, "-w", "json"))


def record(version):
    with Scratch() as scratch:
        shutil.copy(SOURCE, scratch.sub("access.yaml"))
        server = scratch.server("--bcrypt-cost=4")
        server.start()
        for line in ("user add root:secret", "user grant-role root root", "auth enable"):
            moat(scratch, "ctl", "--endpoints", server.url, *line.split())
        moat(scratch, "access", "apply", "access.yaml", *as_root(server))
        exported = moat(scratch, "access", "export", *as_root(server))
        Path(scratch.sub("exported.yaml")).write_text(exported, "utf-8")
        moat(scratch, "ctl", "snapshot", "save", "saved.db", *as_root(server))
        said = {name: rights(scratch, name) for name in FILES}
        archive.pack(f"{version}-access", scratch.path, [*FILES, "saved.db"], said)


def means_the_same(scratch, version):
    recorded = archive.unpack(f"{version}-access", scratch.path)
    moat(scratch, "access", "test", "access.yaml")
    moat(scratch, "ctl", "snapshot", "restore", "saved.db", "--data-dir", "data")
    server = scratch.server()
    server.start()
    for name in FILES:
        found = rights(scratch, name)
        check(archive.covers(found, recorded[name]), name, "grants", found, "instead of", recorded[name])
        plan = json.loads(moat(scratch, "access", "plan", name, "--prune", "-w", "json", *as_root(server)))
        same(plan["changes"], [], name)


for _version in archive.versions("access"):
    test(f"access files of {_version} grant the same rights, and plan no change to its cluster")(
        lambda scratch, version=_version: means_the_same(scratch, version)
    )
