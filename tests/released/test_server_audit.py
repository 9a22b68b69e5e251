"""A server's audit log as releases wrote it. server-audit-1.log is never written again."""

import json
import shutil
from pathlib import Path

import archive
from audited import gaps, records, succeeds
from harness import Scratch, check, has, same, test
from programs import moat
from tenancy import FLAGS, User, set_up

SAMPLE = Path(__file__).parent / "server-audit-1.log"


@test("the first format of a server's audit log is verified, searched and continued")
def first_format(scratch):
    path = shutil.copy(SAMPLE, scratch.sub("audit.log"))
    before = records(path)
    has(succeeds("verify", path), f"ok: {len(before)} intact lines")
    same([line.split()[1:4] for line in succeeds("show", path, "--key", '"/a/\\xff"').splitlines()],
         [["ann", "put", '"/a/\\xff"'], ["ann", "delete", "/a/"]])
    server = scratch.server("--audit-log", path)
    server.start()
    server.stop()
    same(records(path)[:len(before)], before)
    same(gaps(path)[-1]["detail"], "other-data")


def shown(path):
    return [json.loads(line) for line in succeeds("show", path, "-w", "json").splitlines()]


def record(version):
    """The sample includes the data directory, without which a server would report a gap in the log."""
    with Scratch() as scratch:
        path = scratch.sub("audit.log")
        server = scratch.server(*FLAGS, "--audit-log", path)
        server.start()
        set_up(server, audit=True)
        User(server, "ann").put(b"/ann/\xff")
        for line in ("put /a 1", "del --prefix /ann/", "lease grant 1000000000", "compaction 3"):
            moat(scratch, "ctl", "--endpoints", server.url, "--user=root:root", *line.split())
        server.stop()
        archive.pack(f"{version}-audit", scratch.path, ["data", "audit.log"], {"shown": shown(path)})


def is_continued(scratch, version):
    wanted = archive.unpack(f"{version}-audit", scratch.path)["shown"]
    path = scratch.sub("audit.log")
    server = scratch.server(*FLAGS, "--audit-log", path)
    server.start()
    User(server, "ann").put(b"/ann/new")
    server.stop()
    succeeds("verify", path)
    same(gaps(path), [])
    found = shown(path)
    check(archive.covers(found[:len(wanted)], wanted), "the log has", found, "instead of", wanted)
    same([line["key"] for line in found[len(wanted):] if line["op"] == "put"], ["/ann/new"])


for _version in archive.versions("audit"):
    test(f"a server continues the audit log of {_version} without a gap or a repeated change")(
        lambda scratch, version=_version: is_continued(scratch, version)
    )
