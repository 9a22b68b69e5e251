"""moat backup status and prune, and the documented format of what the writer stores."""

import json
import os
import re
import shutil

from backed_up import BackedUp, damage
from backup_format import PAGE, Reader
from backuplab import Backup
from harness import MOAT, check, has, knob, run, same, test
from mailbox_peer import clock

ROUNDS = knob("MOAT_BACKUP_ROUNDS", 15)


def status(b, *words, code=0):
    out, _ = b.backup("status", "-w", "json", *words, status=code)
    return json.loads(out)


def findings(b, *words):
    return [finding["id"] for finding in status(b, *words, code=1)["findings"]]


def add_revision(b, *flags):
    b.client.put(b"k", b"v")
    return b.save(*flags)


def with_three_logs(scratch):
    """Revision 2 is in the base, and revisions 3, 4 and 5 have a log each."""
    b = BackedUp(scratch)
    for _ in range(4):
        add_revision(b)
    return b


def log_of(b, revision):
    return b.objects(f"*/log/*-{revision:019}-*")[-1]


def add_base(b):
    """Add a revision, and a base from which nothing older can be restored."""
    b.client.compact(add_revision(b), physical=True)
    return add_revision(b, "--base-every=1ms", "--no-prune")


@test("status shows the revisions, the age and the last drill, and fails for an empty or stale backup")
def _(scratch):
    b = BackedUp(scratch)
    has(b.backup("status", status=1)[0], "Restorable: nothing. Last drill: never.", "moat backup run")
    add_revision(b)
    add_revision(b)
    b.read("drill")
    b.server.kill()
    said = b.backup("status")[0]
    check(re.match(r"Restorable: revisions 1 to 3 \(\d+ \w+ \d\d:\d\d UTC to \d+ \w+ ago\), no gaps\. "
                   r"Last drill: \d+ \w+ ago, passed\.\n", said), said)
    found = status(b)
    same([found[k] for k in ("ok", "encrypted", "first_revision", "last_revision", "gaps", "unread_objects")],
         [True, True, 1, 3, [], 0])
    check(found["age_seconds"] > 0 and found["last_drill"]["passed"], found)
    same(findings(b, "--max-age=1ms"), ["stale"])
    has(b.backup("status", "--max-age=1ms", status=1)[0], "the backup is stale", "--max-age is 1ms")
    has(b.backup("status", "--max-age=-1s", status=2)[1], "negative")
    b.read("restore", "--time", re.search(r", from (\S+) to", said)[1], "--out", "first.db")
    os.remove(os.path.join(b.home, "backup.yaml"))
    has(b.read("status", b.bucket), "revisions 1 to 3")
    shutil.rmtree(b.bucket)
    b.read("status", b.bucket, status=2)


@test("status names a missing, truncated, altered or forged object, and a failed drill")
def _(scratch):
    b = with_three_logs(scratch)
    middle, last = log_of(b, 4), log_of(b, 5)
    forged = last.replace(f"{5:019}-{5:019}", f"{6:019}-{9:019}")
    shutil.copy(last, forged)
    found = status(b, code=1)
    same((found["last_revision"], found["gaps"]), (5, []))
    has(found["findings"][0]["message"], os.path.basename(forged), "renamed")
    os.remove(forged)

    damage(middle)
    has(b.backup("status", status=1)[0], "revisions 1 to 3 ", "1 gap",
        f"{os.path.basename(middle)} was altered", "revisions 4 to 5 cannot be restored")
    os.truncate(middle, os.path.getsize(middle) - 1)
    has(b.backup("status", status=1)[0], f"{os.path.basename(middle)} is truncated")
    os.remove(middle)
    same(findings(b), ["gap"])
    b.read("drill", status=1)
    same(findings(b), ["gap", "drill-failed"])
    damage(b.objects("*/base/*.000000")[0])
    same(findings(b), ["no-base", "damaged", "drill-failed"])


@test("status and the drill report a deleted meta object, until prune removes the base before it")
def _(scratch):
    b = BackedUp(scratch)
    add_revision(b)
    b.ctl("role", "add", "readers")
    add_revision(b)
    lost = b.objects("*/meta/*")[-1]
    os.remove(lost)
    same(findings(b), ["damaged"])
    add_revision(b)
    has(b.read("drill", status=1), "the newest revision can be restored",
        f"{os.path.basename(lost)} is missing", "--older-metadata")
    add_base(b)
    b.backup("prune", "--keep=0")
    b.read("drill")
    status(b)


@test("a clock that is ahead hides no failed drill, and does not make prune delete the history")
def _(scratch):
    b = BackedUp(scratch)
    add_base(b)
    correct = b.environment
    b.environment = {**correct, **clock("+400d")}
    has(b.read("prune"), "Nothing to delete.", "one day after the backup's last upload")
    b.read("drill")
    b.environment = correct
    found, = status(b, code=1)["findings"]
    same(found["id"], "clock")
    os.remove(os.path.join(b.bucket, re.search(r"drill/\d+", found["fix"])[0]))
    status(b)


@test("status names the gap that a compaction left, until prune removes the revisions before it")
def _(scratch):
    b = BackedUp(scratch)
    add_revision(b)
    for _ in range(5):
        revision = b.client.put(b"k", b"v").header.revision
    b.client.compact(revision, physical=True)
    b.backup("run", "--once")
    found = status(b, code=1)
    same([(g["first_revision"], g["last_revision"], g["cause"]) for g in found["gaps"]],
         [(3, revision - 1, "compacted")])
    has(b.backup("status", status=1)[0], "it began because the cluster compacted",
        "--auto-compaction-retention")
    b.backup("prune", "--keep=0")
    same(len(status(b)["timelines"]), 1)


@test("status and restore say that the current timeline is from another cluster than the drilled one")
def _(scratch):
    b = BackedUp(scratch)
    add_revision(b)
    b.read("drill")
    check("cluster ID" not in b.read("status") + b.read("restore", "--out", "one.db"), "a note too early")
    other = scratch.server("--initial-cluster-token=other", data="other", log="other.log")
    other.start()
    other.client().put(b"k", b"v")  # a lower revision would be a loss of data
    b.backup("run", "--once", "--endpoints", other.url)
    found = status(b)
    new, old = found["timelines"]
    same(found["last_drill"]["earlier_timeline"], True)
    has(b.read("status"), f"passed, but it tested the earlier timeline {old['id']}.",
        f"another cluster ID ({new['cluster_id']}) than timeline {old['id']} ({old['cluster_id']})")
    for words in ([], ["--time=0s"], ["--revision=1"]):
        has(b.backup("restore", "--key", "restore.key", "--out", "/dev/null", *words)[1],
            f"earlier cluster with ID {old['cluster_id']}", f"\n  --timeline {old['id']}\n")
    for timeline, revision in ((old, 2), (new, 2)):
        said = b.read("restore", "--timeline", timeline["id"], "--out", "/dev/null")
        check(f"Restored revision {revision} " in said and "earlier cluster" not in said, said)
    b.read("drill", "--endpoints", other.url)
    same(status(b)["last_drill"]["earlier_timeline"], False)
    has(b.read("status"), "ago, passed.\n")


@test("prune keeps what --keep needs, and the previous base if the newest is damaged")
def _(scratch):
    b = with_three_logs(scratch)
    add_base(b)
    revision = add_base(b)
    before = b.objects("*/*/*")
    has(b.backup("prune")[0], "Nothing to delete.", f"revisions 1 to {revision}")
    listed = json.loads(b.backup("prune", "--keep=0", "--dry-run", "-w", "json")[0])
    same((listed["bases"], len(listed["would_delete"])), (2, listed["objects"]))
    has(b.backup("prune", "--keep=0", "--dry-run")[0], "would delete " + listed["would_delete"][0])
    same(b.objects("*/*/*"), before)

    newest = b.objects("*/base/*.000000")[-1]
    damage(newest)
    out, err = b.backup("prune", "--keep=0", status=1)
    has(out, "including 1 base.")
    has(err, os.path.basename(newest), "was altered")
    b.read("restore", "--revision", str(revision), "--out", "bypassed.db")
    damage(newest)  # restores the byte
    has(b.backup("prune", "--keep=0")[0], "including 1 base.")
    same(sorted(set(before) - set(b.objects("*/*/*"))),
         sorted(os.path.join(b.bucket, name) for name in listed["would_delete"]))
    same(status(b, "--verify")["last_revision"], revision)
    same(add_revision(b), revision + 1)
    same(len(status(b)["timelines"]), 1, "the writer continues after a prune")


@test("status and prune find nothing wrong beside a writer that adds bases and prunes")
def _(scratch):
    server = scratch.server()
    server.start()
    backup = Backup(scratch, server.url)
    writer = backup.writer("--base-every=200ms", "--keep=300ms")
    with server.client() as client:
        for _ in range(ROUNDS):
            revision = client.put(b"k", b"v").header.revision
            client.compact(revision - 1)
            backup("status", "--verify")
            backup("prune", "--keep=0")
            writer.confirms(revision)
    writer.stop()
    backup("restore", "--key", backup.key, "--revision", str(revision), "--out", "last.db")


@test("without backup.yaml, prune does not assume the default period")
def _(scratch):
    b = BackedUp(scratch)
    os.remove(os.path.join(b.home, "backup.yaml"))
    has(b.read("prune", b.bucket, status=2), "add --keep")
    has(b.read("prune", b.bucket, "--keep=30d"), "Nothing to delete.")


@test("the writer's objects are as the format's page says, and the page's commands recover a snapshot")
def _(scratch):
    b = BackedUp(scratch)
    add_revision(b)
    lease = b.grant(600)
    b.client.put(b"private-key", b"private-value", lease=lease)
    b.client.delete(b"k")
    b.save()
    b.save()
    b.read("drill")
    key = os.path.join(b.home, "restore.key")
    reader = Reader(scratch, b.bucket, key)
    events, leases = reader.history()
    same((events[3], events[4], leases), ([(b"private-key", b"private-value")], [(b"k", None)], {lease: 600}))
    check("private" not in str(reader.objects), "an object shows a key or a value")

    stem = b.objects("*/base/*.manifest")[0].removesuffix(".manifest")
    script = re.search(r"```sh\n(.*?)```", PAGE.read_text("utf-8"), re.S)[1]
    shutil.copy(key, os.path.dirname(stem))
    code, _, err = run(["sh", "-ec", script.replace("REV-TIME-RUN", os.path.basename(stem))],
                       cwd=os.path.dirname(stem))
    same(code, 0, err.decode())
    code, _, err = run([MOAT, "ctl", "snapshot", "restore",
                        os.path.join(os.path.dirname(stem), "snapshot.db"),
                        "--data-dir", scratch.sub("recovered")])
    same(code, 0, err.decode())
