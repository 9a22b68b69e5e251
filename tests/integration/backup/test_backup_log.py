"""moat backup log lists the changes in a backup, and says what it cannot list."""

import base64
import json
import os
import re
import shutil
import threading
import time
from pathlib import Path

import buckets
import pb
from backed_up import BackedUp, damage
from backup_format import Reader
from backuplab import Backup
from harness import check, has, same, test


def changes(b, *words, status=0):
    return [(e["revision"], e["op"], e.get("key")) for e in b.json("log", *words, status=status)]


def with_three_logs(scratch):
    """Revision 2 is in the base, and revisions 3, 4 and 5 have a log each."""
    b = BackedUp(scratch)
    for key in (b"a", b"b", b"c", b"d"):
        b.client.put(key, b"v")
        b.save()
        time.sleep(0.002)  # times have milliseconds
    return b


def register(kind):
    @test(f"{kind}: each change is listed once, with its revision, and without raw bytes")
    def _(scratch):
        b = BackedUp(scratch, kind)
        b.client.put(b"/s/compacted", b"0")
        b.client.compact(b.client.delete(b"/s/compacted").header.revision, physical=True)
        b.client.put(b"/s/a", b"secret")
        b.save()
        lease = b.grant(600)
        b.client.put(b"/s/b c", b"\x1b[2J\xff", lease=lease)
        b.client.put(b"/t\n\xff", b"")
        b.client.delete(b"/s/", range_end=pb.prefix_end(b"/s/"))
        b.save()
        b.server.kill()
        same(changes(b, "--prefix=/s/"), [(4, "put", "/s/a"), (5, "put", "/s/b c"), (7, "delete", "/s/a"),
                                          (7, "delete", "/s/b c")])
        said = b.read("log")
        has(said, "revision 4  put /s/a  6 B", f'Z  revision 5  put "/s/b c"  5 B  lease {lease:x}',
            'put "/t\\n\\xff"', "revision 7  delete /s/a\n")
        check("secret" not in said, said)
        has(b.read("log", "--values"), '/s/a  "secret"', '"\\x1b[2J\\xff"')
        events = b.json("log", "--values")
        same(base64.b64decode(events[1]["value_base64"]), b"\x1b[2J\xff")
        same(base64.b64decode(events[2]["key_base64"]), b"/t\n\xff")
        same(os.listdir(scratch.sub("tmp")), [])


for server_kind in ("moat", "3.4"):
    register(server_kind)


@test("--since and --until accept the times that log prints, and a time of day")
def _(scratch):
    b = with_three_logs(scratch)
    at = {e["revision"]: e.get("time") for e in b.json("log")}
    same(changes(b, "--since", at[4]), [(4, "put", "c"), (5, "put", "d")])
    same(changes(b, "--since", at[4], "--until", at[4]), [(4, "put", "c")])
    same(changes(b, "--until", at[3]), [(2, "put", "a"), (3, "put", "b")])
    same(changes(b, "--since", at[5][11:]), [(5, "put", "d")])
    has(b.read("log", "--since=1h"), "revision 3  put b", "revision 2  put a", "may be older than --since")
    check("may be older" not in (said := b.read("log", "--since=1h", "--prefix=b")), said)
    has(b.read("log", "--since=2001-01-01", "--prefix=x"), "No change since 2001-01-01T00:00:00Z")
    has(b.read("log", "--since=2999-01-01", status=2), "is in the future", "without a zone is in UTC")
    same(len(changes(b, "--until=2999-01-01")), 4)
    has(b.read("log", "--until=2001-01-01T10:30+01:00"), "note: --until means 2001-01-01 09:30:00 UTC")
    has(b.read("log", "--prefix=x"), "No change matches")
    has(b.read("log", "--since=noon", status=2), 'invalid --since: "noon" is not a time')
    has(b.read("log", "--since=1h", "--until=2h", status=2), "before --since")
    has("".join(b.backup("log", status=2)), "--key")


@test("log says on standard error where the backup ends, whether or not it lists a change")
def _(scratch):
    b = with_three_logs(scratch)
    b.client.delete(b"d")
    for words in (["--since=1h"], ["--prefix=x"], ["-w", "json"]):
        out, err = b.backup("log", "--key", "restore.key", *words)
        check(re.search(r"the backup ends at revision 5 \(\S+Z\); later changes appear", err), err)
        check("delete" not in out and "ends at" not in out, out)


@test("a damaged or missing log is reported, and the other revisions are listed")
def _(scratch):
    b = with_three_logs(scratch)
    middle = b.objects("*/log/*")[-2]
    rest = [(2, "put", "a"), (3, "put", "b"), (5, "put", "d")]
    damage(middle)
    same(changes(b, status=1), rest)
    has(b.read("log", status=1), os.path.basename(middle), "revisions 4 to 4")
    os.unlink(middle)
    same(changes(b, status=1), rest)


@test("each timeline is listed under its name, and can be selected")
def _(scratch):
    b = with_three_logs(scratch)
    b.server.stop()
    shutil.rmtree(b.server.data)
    b.server.start()
    b.client = b.server.client()
    b.client.put(b"other", b"v")
    b.save()
    timelines = {e["key"]: e["timeline"] for e in b.json("log")}
    same(list(timelines), ["a", "b", "c", "d", "other"])
    has(b.read("log"), f"Timeline {timelines['a']}:", f"Timeline {timelines['other']}:")
    same(changes(b, "--timeline", timelines["other"]), [(2, "put", "other")])
    has(b.read("log", "--timeline", timelines["a"]), f"timeline {timelines['a']} ends at revision 5")
    has(b.read("log", "--timeline=none", status=1), timelines["a"])


@test("a gap between two timelines is reported as by status, and fails the command if damage caused it")
def _(scratch):
    b = with_three_logs(scratch)
    b.client.put(b"lost", b"v")
    b.client.put(b"lost", b"v")
    b.client.compact(b.client.put(b"e", b"v").header.revision, physical=True)
    b.save()
    has(b.read("log"), "note: revisions 6 to 7 cannot be restored")
    # The format has this cause, but moat's writer never begins a timeline for it.
    manifest = Path(max(b.objects("*/base/*.manifest"), key=os.path.basename))
    reader = Reader(scratch, b.bucket, os.path.join(b.home, "restore.key"))
    line, _, body = manifest.read_bytes().split(b"\n", 2)
    line = line.replace(b'"cause":"compacted"', b'"cause":"damaged"')
    manifest.unlink()
    manifest.write_bytes(b"\n".join([line, reader.sign(line, reader.writer_key), body]))
    gap = "revisions 6 to 7 cannot be restored, because objects are missing or damaged"
    has(b.read("status", status=1), gap)
    has(b.read("log", status=1), "warning: " + gap)
    has(b.read("log", "--since=1ms"), "note: " + gap)
    has(b.read("log", "--until=1h"), "note: " + gap)


def pruned_meanwhile(scratch, new_timeline):
    """The bases are at revisions 2 and 5, and the first one is pruned."""
    server = scratch.server()
    server.start()
    client, mock = server.client(), buckets.Mock(scratch)
    backup = Backup(scratch, server.url, "--s3-endpoint", mock.endpoint, "--s3-path-style", "--no-prune",
                    target=f"s3://{buckets.BUCKET}/etcd", environment=buckets.environment(scratch.path))
    for revision in range(2, 8):
        client.put(b"k", b"v")
        if revision == 5 and new_timeline:
            client.compact(5, physical=True)
        backup.once(*["--base-every=1ms"] * (revision == 5))
    whole = dict(mock.objects)

    def log(trigger, meanwhile):
        """Run log, and call meanwhile() just before it reads the first object that matches."""
        lock, pending = threading.Lock(), [meanwhile]

        def fault(request):
            if request.command == "GET" and re.search(trigger, request.key):
                with lock:
                    while pending:
                        pending.pop()()

        mock.objects, mock.fault = dict(whole), fault
        status, out, err = backup.run("log", "--key", backup.key, "-w", "json")
        same(pending, [], err)
        return status, [json.loads(line)["revision"] for line in out.splitlines()], err

    def prune():
        backup("prune", "--keep=1ms")

    def interrupted_prune():
        prune()
        mock.objects.update({name: body for name, body in whole.items() if re.search("/log/0+4-", name)})

    for trigger, meanwhile in ((r"/base/0+2-.*\.0+$", prune), ("/log/0+3-", prune),
                               ("/log/0+3-", interrupted_prune)):
        status, revisions, err = log(trigger, meanwhile)
        same((status, revisions[-2:], "warning" in err), (0, [6, 7], False), err)
        check(re.search("revisions 3 to 4 .* were pruned while this command was running", err), err)
    needed, = (name for name in whole if re.search("/log/0+6-", name))
    status, revisions, err = log("/log/0+6-", lambda: mock.objects.pop(needed))
    same((status, revisions[-1], "pruned" in err), (1, 7, False), err)
    has(err, "warning: revisions 6 to 6")


@test("a base and logs that are pruned while log runs are not damage, but a deleted log is")
def _(scratch):
    pruned_meanwhile(scratch, new_timeline=False)


@test("a timeline that is pruned while log runs is not damage")
def _(scratch):
    pruned_meanwhile(scratch, new_timeline=True)
