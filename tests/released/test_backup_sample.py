"""A backup in format 1, as a release's writer stored it. Its key protects nothing else.

The first timeline has bases at revisions 3 and 6, and logs up to revision 6. The cluster then
compacted revisions 7 and 8 while the writer was stopped, so a second timeline has revisions 9
and 10.

objects-pruned has the same key, and the optional parts of the format. It was pruned up to revision 3.
The writer's clock was then set back by two hours, so revision 4 is in the timeline with the older times.

objects-rolled-back reached revision 21, and was then restored to revision 15 without raising the revision."""

import json
import shutil
from pathlib import Path

from backup_format import Reader, documented_members
from harness import MOAT, has, plain_environment, run, same, test
from programs import clock_at

SAMPLE = Path(__file__).parent / "backup-1"
# The commands refuse times in the future, so they get a clock that is later than the sample.
NOW = 1798848000  # 2 January 2027
CONTENTS = {
    2: {b"/a": b"1"},
    4: {b"/a": b"1", b"/b": b"2", b"/leased": b"3"},
    5: {b"/a": b"\0\xff", b"/b": b"2", b"/c": b"", b"/leased": b"3"},
    6: {b"/a": b"\0\xff", b"/c": b"", b"/leased": b"3"},
    10: {b"/a": b"\0\xff", b"/c": b"", b"/d": b"4", b"/e": b"5", b"/leased": b"3"},
}
EMPTY = (0, "", "0" * 64)
ALWAYS_EMPTY = {"marker": {"plaintext"}, "mark": {"body_size"}, "drill": {"body_size"}}


def backup(scratch, command, *words, status=0, objects="objects"):
    """Run a subcommand on a copy of the sample; return its output."""
    home = Path(scratch.sub("sample"))
    if not home.exists():
        shutil.copytree(SAMPLE, home)
        for name in ("backup.yaml", "restore.key"):
            (home / name).chmod(0o600)
    found, out, err = run([MOAT, "backup", command, home / objects, *words], cwd=home,
                          env={**plain_environment(), **clock_at(NOW), "TMPDIR": scratch.path})
    same(found, status, out.decode() + err.decode())
    return out.decode()


@test("the first format of backups is verified with its backup.yaml")
def summary(scratch):
    found = json.loads(backup(scratch, "status", "--verify", "--max-age=0", "-w", "json", status=1))
    same([finding["id"] for finding in found["findings"]], ["gap"])
    same([(r["first_revision"], r["last_revision"]) for t in found["timelines"] for r in t["ranges"]],
         [(9, 10), (1, 6)])
    same((found["last_drill"]["passed"], found["last_drill"]["revision"]), (True, 10))


@test("the first format of backups is restored with its restore.key")
def restored(scratch):
    for revision, contents in CONTENTS.items():
        target = ["--time=2026-12-27T11:15:53.540Z"] if revision == 4 else [f"--revision={revision}"]
        backup(scratch, "restore", "--key=restore.key", *target, "--data-dir", scratch.sub(f"at-{revision}"))
        server = scratch.server(data=f"at-{revision}")
        server.start()
        with server.client() as client:
            same({kv.key: kv.value for kv in client.prefix(b"/").kvs}, contents, f"revision {revision}")
            if revision == 6:
                same(client.range(b"/leased").kvs[0].lease, 7)
                has(run([MOAT, "ctl", "--endpoints", server.url, "user", "list"])[1].decode(), "alice")
        server.stop()


@test("a stored backup has no gap after a prune, and its timelines keep their order despite the clock")
def optional_parts(scratch):
    words = ["--key=restore.key", "-w", "json"]
    found = json.loads(backup(scratch, "status", "--verify", "--max-age=0", *words, objects="objects-pruned"))
    same((found["first_revision"], found["gaps"]), (3, []))
    found = json.loads(backup(scratch, "restore", "--out=at.db", *words, objects="objects-pruned"))
    same(found["revision"], 4)


@test("a stored rollback is not taken for a loss of data")
def rollback(scratch):
    has(backup(scratch, "restore", "--key=restore.key", "--out=at.db", objects="objects-rolled-back"),
        "Restored revision 15 ")


@test("the page of the first format of backups describes the sample")
def described(scratch):
    reader = Reader(scratch, SAMPLE / "objects", SAMPLE / "restore.key")
    pruned = Reader(scratch, SAMPLE / "objects-pruned", SAMPLE / "restore.key")
    rolled_back = Reader(scratch, SAMPLE / "objects-rolled-back", SAMPLE / "restore.key")
    for kind, objects in reader.objects.items():
        objects = objects + pruned.objects[kind] + rolled_back.objects[kind]
        used = {member for header, _ in objects for member, value in header.items() if value not in EMPTY}
        same(documented_members(kind) - used - ALWAYS_EMPTY.get(kind, set()), set(), f"unused in {kind}")
    same(reader.history(), ({4: [(b"/leased", b"3")], 5: [(b"/a", b"\0\xff"), (b"/c", b"")],
                             6: [(b"/b", None)], 10: [(b"/e", b"5")]}, {7: 3600}))
