"""snapshot restore --salvage keeps the intact rows of a damaged database, and lists the losses."""

import json
import random
import re
import shutil
import urllib.request
from pathlib import Path

from etcd import Ctl
from harness import MOAT, by_tier, check, has, run, same, test

PAGE = 4096
KEYS = {b"key%03d" % n: b"value%03d" % n + b"." * 200 for n in range(60)}
ROOT = ("--user", "root:pw")


def v2(server, path, form=None):
    request = urllib.request.Request(f"{server.url}/v2/keys{path}", form, method="PUT" if form else "GET")
    with urllib.request.urlopen(request, timeout=20) as reply:
        return json.load(reply)["node"]


def database(scratch, *commands):
    """KEYS have the revisions 2 to 61."""
    server = scratch.server("--bcrypt-cost=4")
    server.start()
    with server.client() as client:
        for key, value in KEYS.items():
            client.put(key, value)
    v2(server, "/kept", b"value=1")
    v2(server, "/other", b"value=v2-value")
    ctl = Ctl(server.url)
    lease = ctl("lease", "grant", "600").split()[1]
    for command in commands:
        ctl(*command.replace("LEASE", lease).split())
    server.stop()
    return Path(server.data, "moat/db").read_bytes()


def flip(data, text):
    check(text in data, text)
    return data.replace(text, text[:-1] + bytes([text[-1] ^ 1]))


def zero(data, text):
    """Zero each page that has the text."""
    check(text in data, text)
    pages = (data[at:at + PAGE] for at in range(0, len(data), PAGE))
    return b"".join(bytes(PAGE) if text in page else page for page in pages)


def restore(scratch, path, *flags, tool="etcdutl"):
    status, _, text = run([MOAT, tool, "snapshot", "restore", path, "--data-dir", scratch.sub("new"), *flags])
    return status, text.decode()


def salvage(scratch, data, *flags, tool="etcdutl"):
    """Return the report, and a server that runs on the result."""
    path = Path(scratch.sub("damaged"))
    path.write_bytes(data)
    status, report = restore(scratch, path, "--salvage", *flags, tool=tool)
    same(status, 0, report)
    check(path.read_bytes() == data, "the input has changed")
    has(report, "only in the write-ahead log")
    server = scratch.server(data="new")
    server.start()
    return report, server


def discard(server):
    server.must_live()
    server.kill()
    shutil.rmtree(server.data)


def values(server):
    with server.client() as client:
        return {kv.key: kv.value for kv in client.prefix(b"key").kvs}


@test("a plain restore names the damage, and a salvage keeps the other rows and names the lost keys")
def damaged_rows(scratch):
    data = database(scratch, "put often first", "put often second", "put often third")
    data = flip(flip(flip(data, b"value007"), b"second"), b"v2-value")
    Path(scratch.sub("plain")).write_bytes(data)
    status, text = restore(scratch, scratch.sub("plain"), "--skip-hash-check")
    same(status, 1)
    has(text, "checksum mismatch", "--salvage")
    has(run([MOAT, "ctl", "snapshot", "restore", "--help"])[1].decode(), "--salvage")
    report, server = salvage(scratch, data, tool="ctl")
    same(re.findall(r'lost: revision (\d+) of key "(\w+)"', report),
         [("63", "often"), ("62", "often"), ("9", "key007")])
    has(report, "doubtful: table v2", "v2 authentication")
    same(values(server), {key: value for key, value in KEYS.items() if key != b"key007"})
    same(server.client().value(b"often"), b"third")
    v2(server, "/later", b"value=2")
    same([node["key"] for node in v2(server, "/?sorted=true")["nodes"]], ["/kept", "/later"])
    Ctl(server.url)("snapshot", "save", scratch.sub("snapshot"))


@test("a salvage lists the revisions of a zeroed page, and finds the keys without header pages")
def damaged_pages(scratch):
    data = database(scratch)
    report, server = salvage(scratch, zero(data, b"value030"))
    first, last = map(int, re.search(r"lost: revisions (\d+) to (\d+)", report).groups())
    same(sorted(set(KEYS) - set(values(server))), list(KEYS)[first - 2:last - 1])
    discard(server)
    report, server = salvage(scratch, bytes(2 * PAGE) + data[2 * PAGE:])
    has(report, "doubtful: table key", "authentication is DISABLED")
    same(values(server), KEYS)


@test("a salvage leaves authentication enabled, or warns that no root user is left")
def authentication(scratch):
    data = database(scratch, "user add root:pw", "user grant-role root root", "role add reader",
                    "role grant-permission reader read readable", "user add ann:pw",
                    "user grant-role ann reader", "auth enable")
    for damaged in (flip(data, b"authEnabled"), zero(data, b"authEnabled"), flip(data, b"readable")):
        report, server = salvage(scratch, damaged)
        has(report, "doubtful")
        ctl = Ctl(server.url)
        has(ctl.run("get", "key001")[2], b"user name is empty")
        has(ctl.run("--user", "ann:pw", "get", "key001")[2], b"permission denied")
        has(ctl(*ROOT, "get", "key001"), "value001")
        discard(server)
    report, server = salvage(scratch, flip(data, b"\n\x04root"))
    has(report, "WARNING: authentication is DISABLED")


@test("a salvage omits an imported tombstone whose revision is damaged")
def moved_tombstone(scratch):
    data = database(scratch, "put a 1", "put a 2", "put a 3", "del a", "put b 1")
    _, server = salvage(scratch, data, "--bump-revision=0")
    server.stop()
    data = Path(server.data, "moat/db").read_bytes()
    shutil.rmtree(server.data)
    for main, sub in ((66, 0), (63, 1), (1 << 40, 0)):
        moved = main.to_bytes(8, "big") + b"_" + sub.to_bytes(8, "big")
        report, server = salvage(scratch, data.replace(bytes(7) + b"\x41_" + bytes(8), moved))
        has(report, f'lost: revision {main} of key "a"')
        same(server.client().status().header.revision, 1_000_000_066)
        discard(server)


@test("a salvage quotes the name in a damaged tombstone, and does not trust it")
def renamed_tombstone(scratch):
    data = database(scratch, "put \x1b[0 1", "del \x1b[0", "put \x1b[1 1")
    tombstone = b"t\n\x03\x1b[0"
    report, server = salvage(scratch, flip(data, tombstone))
    same(server.client().value(b"\x1b[0"), b"1")
    has(report, r'revision 63 of key "\x1b[1"', "possibly in the key's name", "no longer deleted")


@test("a salvage warns if damage leads it to the intact tables of an earlier commit")
def earlier_commit(scratch):
    server = scratch.server()
    for commands in (["role add r", "role add other-role", "role grant-permission r read a"],
                     ["role revoke-permission r a"]):
        server.start()
        for command in commands:
            Ctl(server.url)(*command.split())
        server.stop()
    data = Path(server.data, "moat/db").read_bytes()
    root_at, txn_at = 128, 144  # in a header page

    def number(at):
        return int.from_bytes(data[at:at + 8], "little")

    def changed(at, value):
        return data[:at] + value.to_bytes(8, "little") + data[at + 8:]

    old, new = sorted((0, PAGE), key=lambda header: number(header + txn_at))
    wrong_txn = changed(old + txn_at, number(new + txn_at) + 1)
    wrong_root = changed(new + root_at, number(old + root_at))
    for contents in (data, wrong_txn, wrong_root, flip(wrong_root, b"other-role")):
        report, server = salvage(scratch, contents)
        same("doubtful: the latest writes" in report, contents != data, report)
        discard(server)


@test("a salvage refuses a database in use and a snapshot")
def refusals(scratch):
    server = scratch.server()
    server.start()
    Ctl(server.url)("snapshot", "save", scratch.sub("snapshot"))
    for path, why in ((f"{server.data}/moat/db", "is in use"),
                      (scratch.sub("snapshot"), "not a moat database")):
        status, text = restore(scratch, path, "--salvage")
        same(status, 1)
        has(text, why)


@test("a server starts after the salvage of any zeroed page, and every loss is reported", tier="ci")
def any_page(scratch):
    data = database(scratch, "put leased 1 --lease LEASE", "put a 1", "del a", "compact 30", "put a 2")
    places = list(range(0, len(data), PAGE))
    random.Random(1).shuffle(places)
    for at in places[:by_tier(8, soak=len(places))]:
        report, server = salvage(scratch, data[:at] + bytes(PAGE) + data[at + PAGE:])
        found = values(server)
        check(found.items() <= KEYS.items() and (found == KEYS or "doubtful" in report), at, report)
        server.client().put(b"leased", b"2")
        discard(server)
