"""moat backup restore --to-cluster puts back deleted and overwritten keys, and nothing else."""

import base64
import os
import pty
import subprocess

import pb
from backed_up import KINDS, BackedUp
from harness import MOAT, check, has, same, terminal_or_leave_out, test

ODD_KEY = b"/app/\x1b[2J\n\xff"


def undo_words(revision, prefix="/app/"):
    return ["restore", "--revision", str(revision), "--prefix", prefix, "--to-cluster"]


def delete_prefix(b, prefix=b"/app/"):
    b.client.delete(prefix, range_end=pb.prefix_end(prefix))


def undo_a_mistake(b):
    b.fill({b"/app/gone": b"1", b"/app/same": b"2", b"/app0": b"outside", ODD_KEY: b"\0\xfe"})
    b.save()
    b.fill({b"/app/changed": b"old secret", b"/app/empty": b"", b"/app/earlier": b"x"})
    b.client.delete(b"/app/earlier")
    good = b.save()
    before = b.contents()
    for key in (b"/app/gone", b"/app/empty", b"/app0", ODD_KEY):
        b.client.delete(key)
    b.fill({b"/app/changed": b"wrong", b"/app/new": b"3"})
    b.client.compact(b.save())
    broken = b.contents()
    untouched = b.client.range(b"/app/same").kvs
    words = undo_words(good)

    said = b.read(*words, "--dry-run")
    has(said, "+ /app/gone  deleted", "~ /app/changed  overwritten", '+ "/app/\\x1b[2J\\n\\xff"',
        "4 keys to put back (3 deleted, 1 overwritten)", "1 unchanged key and 1 newer key")
    check("secret" not in said and "\x1b" not in said, said)
    has(b.read(*words, "--dry-run", "--values"), 'replace "wrong" with "old secret"')
    has(b.read(*words, status=2), "+ /app/gone", "nothing was written", "--yes")
    same(b.contents(), broken)

    has(b.read(*words, "--yes"), "+ /app/gone", "Put back 4 keys.")
    del before[b"/app0"]
    same(b.contents(), {**before, b"/app/new": b"3"})
    same(b.client.range(b"/app/same").kvs, untouched)
    revision = b.client.range(b"\0").header.revision
    has(b.read(*words, "--yes"), "nothing to put back")
    same(b.client.range(b"\0").header.revision, revision)

    b.fill({b"/_moat/authority/sealed": b"older"})
    words = undo_words(b.save(), "/")
    b.fill({b"/_moat/authority/sealed": b"newer"})
    has(b.read(*words, "--yes"), "nothing to put back")


def undo_with_leases(b):
    alive, ended = b.grant(600), b.grant(700)
    for key, lease in ((b"held", alive), (b"lock", ended), (b"leader", ended), (b"member", ended)):
        b.client.put(b"/l/" + key, key, lease=lease)
    b.client.put(b"/l/permanent", b"p")
    words = undo_words(b.save(), "/l/")
    b.revoke(ended)
    b.client.delete(b"/l/held")
    for key, value in ((b"leader", b"other"), (b"member", b"member"), (b"permanent", b"p")):
        b.client.put(b"/l/" + key, value, lease=alive)

    def state():
        return {kv.key[3:]: (kv.value, kv.lease) for kv in b.client.prefix(b"/l/").kvs}

    has(b.read(*words, "--yes"), "! /l/lock  skipped: its lease has expired", "! /l/leader",
        "Put back 2 keys.", "--grant-leases")
    wanted = {b"held": (b"held", alive), b"leader": (b"other", alive), b"member": (b"member", alive),
              b"permanent": (b"p", 0)}
    same(state(), wanted)
    has(b.read(*words, "--yes", "--grant-leases"), "granted again for 700 s", "Put back 2 keys.")
    same(state(), {**wanted, b"lock": (b"lock", ended), b"leader": (b"leader", ended)})


def register(kind):
    @test(f"{kind}: deleted and overwritten keys come back, and those of ended leases on request")
    def _(scratch):
        b = BackedUp(scratch, kind)
        undo_a_mistake(b)
        undo_with_leases(b)


for server_kind in KINDS:
    register(server_kind)


def answer(b, words, text, meanwhile=lambda: None):
    """Run on a terminal, and type text after the question; return the status and the output."""
    keyboard, terminal = pty.openpty()
    with subprocess.Popen([MOAT, "backup", *words, "--key=restore.key"], cwd=b.home, env=b.environment,
                          stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        os.close(terminal)
        said = b""
        while not said.endswith(b"[y/N] "):
            piece = os.read(process.stdout.fileno(), 65536)
            check(piece, "no question in:", said.decode())
            said += piece
        meanwhile()
        os.write(keyboard, text)
        said += process.stdout.read()
    os.close(keyboard)
    return process.returncode, said.decode()


@test("the question is asked on a terminal, and a write made meanwhile is not overwritten")
def _(scratch):
    terminal_or_leave_out()
    b = BackedUp(scratch)
    lease = b.grant(600)
    good = {b"/app/%02d" % i: b"good" for i in range(20)}
    b.fill(good)
    b.client.put(b"/app/held", b"x", lease=lease)
    words = undo_words(b.save())
    delete_prefix(b)
    b.client.put(b"/app/07", b"bad")
    for refusal in (b"\n", b"no\n", b"\x04"):
        status, said = answer(b, words, refusal)
        same((status, b.contents()), (1, {b"/app/07": b"bad"}), said)

    concurrent = {b"/app/03": b"created meanwhile", b"/app/07": b"fixed meanwhile"}
    status, said = answer(b, words, b"yes\n", lambda: (b.fill(concurrent), b.revoke(lease)))
    has(said, "Put back 21 keys?", "! /app/03  skipped: it has changed", "! /app/07", "! /app/held",
        "Put back 18 keys.", "3 of 21 keys could not be put back")
    same((status, b.contents()), (1, {**good, **concurrent}), said)
    status, said = answer(b, words, b"y\n")
    same((status, b.contents()), (0, good), said)


@test("many keys and large values come back within the cluster's limits on a request")
def _(scratch):
    b = BackedUp(scratch, flags=["--max-request-bytes=4000000"])
    good = {b"/app/%04d" % i: b"%d" % i for i in range(700)}
    b.fill(good)
    for i in range(12):
        good[b"/app/0000/%d" % i] = os.urandom(500000)
        b.client.put(b"/app/0000/%d" % i, good[b"/app/0000/%d" % i])
    b.client.put(b"/app/huge", bytes(3000000))
    words = undo_words(b.save())
    delete_prefix(b)
    newer = {b"/app/0%03d+" % i: b"" for i in range(1000)}
    b.fill(newer)
    b.server.stop()
    b.server.flags = ["--max-txn-ops=50", "--max-request-bytes=600000"]
    b.server.start()
    has(b.read(*words, "--yes", status=1), "1000 newer keys", "Put back 712 keys.",
        "! /app/huge  skipped: it exceeds the cluster's --max-request-bytes")
    b.client = b.server.client()
    check(b.contents() == {**good, **newer}, "the keys differ")
    b.server.kill()
    b.server.flags = ["--max-request-bytes=4000000"]
    b.server.start()
    has(b.read(*words, "--yes"), "Put back 1 key.")


@test("JSON has every byte of keys and values, and a wrong revision or prefix gets a hint")
def _(scratch):
    b = BackedUp(scratch)
    b.fill({ODD_KEY: b"\xfe", b'/app/"<a>': b"old"})
    good = b.save()
    b.client.delete(ODD_KEY)
    wrong = b.client.put(b'/app/"<a>', b"new").header.revision
    b.save()
    has(b.read("restore", "--prefix=/app/", "--to-cluster"), "nothing to put back",
        "moat backup log --key restore.key --prefix /app/")
    has(b.read(*undo_words(good, "/a b")), "no key under this prefix", "Check the prefix", "--prefix '/a b'")
    [result] = b.json(*undo_words(good), "--values", "--yes")
    same(result, {"prefix": "/app/", "revision": good, "unchanged": 0, "newer": 0, "written": 2, "changes": [
        {"key_base64": base64.b64encode(ODD_KEY).decode(), "change": "deleted", "state": "written",
         "size": 1, "value_base64": "/g=="},
        {"key": '/app/"<a>', "change": "overwritten", "state": "written", "size": 3, "value": "old",
         "cluster_mod_revision": wrong, "cluster_size": 3, "cluster_value": "new"}]})


@test("rights on the prefix are enough, and missing rights are named")
def _(scratch):
    b = BackedUp(scratch, flags=["--bcrypt-cost=4"])
    b.fill({b"/app/a": b"1", b"/other/a": b"2"})
    good = b.save()
    delete_prefix(b, b"/")
    b.enable_auth("read", "/app/")
    user = ["--user", "limited:pw", "--yes"]
    has(b.read(*undo_words(good, "/other/"), *user, status=1), "permission denied", "read and write")
    has(b.read(*undo_words(good), *user, status=1), 'cannot write "/app/a"', "Put back 0 keys.")
    b.ctl("--user=root:pw", "role", "grant-permission", "limited", "--prefix", "readwrite", "/app/")
    has(b.read(*undo_words(good), *user), "Put back 1 key.")
