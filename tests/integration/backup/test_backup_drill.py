"""moat backup drill passes for a good backup, and fails for one that is damaged or differs."""

import os
import shutil

import pb
from backed_up import KINDS, BackedUp, damage
from harness import MOAT, LeftOut, check, has, run, same, test


def drill(b, *words, status=0):
    [result] = b.json("drill", *words, status=status)
    same(result["passed"], status == 0, result)
    return result


def last_stored(b):
    with open(b.objects("drill/*")[-1], encoding="utf-8") as f:
        return f.read()


def churn(b, rounds):
    for i in range(rounds):
        b.fill({b"/k/%d" % (i % 5): b"%d" % i, b"/once/%d" % i: b"x"})
        b.client.delete(b"/k/%d" % (i * 3 % 7))


def replace_history(b, *pairs):
    """Start the server again without its data, and write these keys."""
    b.server.stop()
    shutil.rmtree(b.server.data)
    b.server.start()
    b.client = b.server.client()
    for key, value in pairs:
        b.client.put(key, value)


def register(kind):
    @test(f"{kind}: a drill matches the cluster's hash, wherever the cluster has compacted")
    def _(scratch):
        b = BackedUp(scratch, kind)
        b.save()
        same(drill(b)["revision"], 1)
        churn(b, 10)
        b.client.put(b"/held", b"", lease=b.grant(600))
        revision = b.save()
        b.client.put(b"/later", b"")
        has(b.read("drill"), f"Restored revision {revision}", "leases: 1", "matches the cluster's hash")
        tombstone = b.client.delete(b"/once/3").header.revision
        churn(b, 5)
        revision = b.save()
        for compaction in (tombstone - 4, tombstone, tombstone + 3):
            b.client.compact(compaction, physical=True)
            same(drill(b)["compared"], "hash", f"compacted at {compaction}")
        b.client.compact(revision, physical=True)
        same(drill(b)["revision"], revision)
        b.client.delete(b"/", range_end=pb.prefix_end(b"/"))
        b.save()
        same(drill(b)["compared"], "hash", "without any key")
        has(b.backup("status")[0], "passed")
        same(os.listdir(scratch.sub("tmp")), [])


for server_kind in KINDS:
    register(server_kind)


@test("a drill fails if the cluster has other keys, another history or fewer revisions")
def _(scratch):
    b = BackedUp(scratch)
    b.client.put(b"a", b"1")
    b.save()
    b.client.put(b"a", b"2")
    b.client.put(b"private\x1b", b"3")
    b.save()
    drill(b)

    replace_history(b, (b"a", b"1"), (b"a", b"2"), (b"private\x1b", b"other"))
    has(b.read("drill", status=1), '"private\\x1b", which has a different value',
        "differs from the cluster at revision 4 in 1 of 2 keys")
    has(last_stored(b), "differs from the cluster")
    check("private" not in last_stored(b), "the unencrypted result names a key")
    has(b.backup("status", status=1)[0].lower(), "failed")

    replace_history(b, (b"a", b"1"), (b"a", b"2"), (b"b", b"3"))
    result = drill(b, status=1)
    same((result["differing_keys"], result["first_differing_key"]), (2, "b"))
    replace_history(b, (b"a", b"other"), (b"a", b"2"), (b"private\x1b", b"3"))
    has(drill(b, status=1)["message"], "different hashes")
    replace_history(b, (b"a", b"1"))
    has(drill(b, status=1)["message"], "ends at revision 4, but the cluster is at revision 2")


@test("a user without the right to hash compares key by key")
def _(scratch):
    b = BackedUp(scratch, flags=["--bcrypt-cost=4"])
    b.fill({b"a": b"1", b"b": b"2"})
    b.save()
    b.enable_auth("read", "")
    has(b.read("drill", "--user=limited:pw"), "permission denied", "key by key (keys: 2)")
    same(drill(b, "--user=root:pw")["compared"], "hash")
    has(drill(b, "--user=limited:wrong", status=2)["message"], "authentication failed")


@test("a compaction during the drill narrows the comparison, and one before the drill fails it")
def _(scratch):
    b = BackedUp(scratch)
    b.fill({b"a": b"1", b"b": b"2", b"c": b"3"})
    b.save()

    def compact_instead_of_hashing(method):
        if method == "HashKV":
            b.client.delete(b"a")
            b.client.compact(b.client.put(b"b", b"new").header.revision)
        return method == "HashKV"

    with b.relay(compact_instead_of_hashing) as url:
        result = drill(b, "--endpoints", url)
    same(result["compared"], "unchanged-keys")
    has(result["message"], "keys: 1")
    has(b.read("drill", status=1), "has compacted the backup's revision", "moat backup run")


@test("a drill fails for a damaged or missing object, also one that only older revisions need")
def _(scratch):
    b = BackedUp(scratch)
    has(drill(b, status=1)["message"], "backup")
    for _ in range(4):
        churn(b, 2)
        b.save()
    middle = b.objects("*/log/*")[-2]
    damage(middle)
    has(b.read("drill", status=1), os.path.basename(middle))
    damage(middle)
    b.client.compact(b.save())
    churn(b, 1)
    b.save("--base-every=1ms")
    same(len(b.objects("*/base/*.manifest")), 2)
    drill(b, "--verify-all")
    for path in (middle, b.objects("*/base/*.000000")[0]):
        damage(path)
        has(drill(b, status=1)["message"], "the newest revision can be restored", os.path.basename(path))
        damage(path)
    os.unlink(middle)
    has(drill(b, status=1)["message"], "the newest revision can be restored, but")


@test("a drill that cannot compare or lacks scratch space does not pass")
def _(scratch):
    b = BackedUp(scratch)
    b.client.put(b"a", b"1")
    b.save()
    has(b.read("drill", "--scratch-dir", scratch.sub("none"), status=1), scratch.sub("none"))
    b.server.kill()
    quickly = ["--dial-timeout=200ms", "--command-timeout=200ms"]
    has(b.read("drill", *quickly, status=2), "cannot be compared", b.server.url, "--no-compare")
    same(drill(b, "--no-compare")["compared"], "none")


@test("after a disaster, the restore key and the URL are enough for a drill")
def _(scratch):
    if run(["unshare", "-rn", "true"])[0] != 0:
        raise LeftOut("this user may not make a network namespace, in which no cluster answers")
    b = BackedUp(scratch)
    b.client.put(b"a", b"1")
    b.save()
    os.unlink(os.path.join(b.home, "backup.yaml"))
    status, out, err = run(["unshare", "-rn", MOAT, "backup", "drill", b.bucket, "--key=restore.key",
                            "--dial-timeout=200ms", "--command-timeout=200ms"], cwd=b.home, env=b.environment)
    same(status, 0, err.decode())
    has(out.decode(), "Drill passed: revision 2 was restored and loaded, but not compared")


@test("a drill waits for the writer if the cluster has just compacted the backup's newest revision")
def _(scratch):
    b = BackedUp(scratch)
    b.client.put(b"a", b"1")
    b.save()
    revision = b.client.put(b"a", b"2").header.revision
    b.client.compact(revision)
    calls = []

    def upload_after_the_refused_read(method):
        calls.append(method)
        if calls.count("Range") == 2 and method == "Range":
            b.save()

    with b.relay(upload_after_the_refused_read) as url:
        has(b.read("drill", "--endpoints", url), "Waiting for the next", f"passed: revision {revision}")


@test("a drill starts again if the base that it has chosen is pruned")
def _(scratch):
    b = BackedUp(scratch)
    b.client.put(b"a", b"1")
    b.save()
    [first_base] = b.objects("*/base/*.manifest")

    def prune_once(method):
        if method == "HashKV" and os.path.exists(first_base):
            b.client.put(b"a", b"2")
            b.save("--base-every=1ms", "--no-prune")
            b.backup("prune", "--keep=1ms")

    with b.relay(prune_once) as url:
        has(b.read("drill", "--endpoints", url), "Starting again", "passed: revision 3")
    same(len(b.objects("drill/*")), 1)
