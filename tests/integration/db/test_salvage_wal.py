"""A restore from a member's own database replays the intact entries of its WAL, and lists the others."""

import json
import re
import shutil
import urllib.request
from pathlib import Path

from etcd import Ctl
from harness import MOAT, check, has, run, same, test

BUMP = 1_000_000_000
OLD = {b"old/%d" % n: b"old-value-%d" % n for n in range(5)}
NEW = {b"new/%03d" % n: b"new-value-%03d" % n for n in range(100)}
MOD, VALUE = 2, 3  # the targets of a comparison


class Crashed:
    """A server whose database has OLD, and whose later writes are only in the WAL."""

    def __init__(self, scratch, write, *flags):
        self.scratch = scratch
        server = scratch.server("--bcrypt-cost=4", *flags)
        self.db = Path(server.data, "moat/db")
        self.wal = Path(server.data, "moat/wal")
        server.start()
        put_all(server, OLD)
        server.stop()
        committed = self.db.read_bytes()
        server.start()
        write(server)
        self.revision = server.client().status().header.revision
        self.pairs = pairs(server)
        server.kill()
        self.db.write_bytes(committed)

    def run_restore(self, *flags):
        shutil.rmtree(self.scratch.sub("new"), ignore_errors=True)
        status, _, said = run([MOAT, "etcdutl", "snapshot", "restore", self.db,
                               "--data-dir", self.scratch.sub("new"), *flags])
        return status, said.decode()

    def restore(self, *flags):
        """Return the report, and a server that runs on the result."""
        for server in self.scratch.servers:
            server.kill()
        status, report = self.run_restore(*flags)
        same(status, 0, report)
        server = self.scratch.server(data="new")
        server.start()
        return report, server


def put_all(server, keys):
    with server.client() as client:
        for key, value in keys.items():
            client.put(key, value)


def pairs(server):
    with server.client() as client:
        return {kv.key: (kv.value, kv.mod_revision, kv.version, kv.lease)
                for kv in client.range(b"\0", range_end=b"\0").kvs}


def without(found, *keys):
    return {key: pair for key, pair in found.items() if key not in keys}


def flip(path, text):
    data = path.read_bytes()
    check(text in data, text)
    path.write_bytes(data.replace(text, text[:-1] + bytes([text[-1] ^ 1])))


def put_if(client, written, **compare):
    check(client.txn(compare=[compare], success=[{"put": {"key": written, "value": b"then"}}],
                     failure=[{"put": {"key": written, "value": b"else"}}]).succeeded)


def listed(report, verdict):
    return re.findall(verdict + r': WAL entry \d+ \(\w+ for key "(.*?)"', report)


def v2(server, path, method="GET", form=None):
    request = urllib.request.Request(f"{server.url}/v2/keys{path}", form, method=method)
    with urllib.request.urlopen(request, timeout=20) as reply:
        return json.load(reply)["node"]


def write_every_kind(server):
    put_all(server, NEW)
    ctl = Ctl(server.url)
    kept, ended = (ctl("lease", "grant", "600").split()[1] for _ in range(2))
    for line in ("del old/0", f"put kept 1 --lease {kept}", f"put ended 1 --lease {ended}", "compact 50",
                 f"lease revoke {ended}", "user add ann:pw", "put old/1 --ignore-value"):
        ctl(*line.split())
    for path in ("/kept", "/dir/a"):
        v2(server, path, "PUT", b"value=1")
    v2(server, "/dir?recursive=true", "DELETE")


def has_every_kind(server):
    same(Ctl(server.url)("user", "list"), "ann\n")
    has(Ctl(server.url)("lease", "list"), "found 1 leases")
    same([node["key"] for node in v2(server, "/")["nodes"]], ["/kept"])


@test("a salvage after a crash loses only the damaged row, and raises the revision")
def replays(scratch):
    crashed = Crashed(scratch, write_every_kind)
    flip(crashed.db, b"old-value-3")
    report, server = crashed.restore("--salvage")
    same(pairs(server), without(crashed.pairs, b"old/3"))
    has_every_kind(server)
    same(re.findall("lost: .*?:", report), ['lost: revision 5 of key "old/3":'])
    client = server.client()
    same(client.status().header.revision, crashed.revision + BUMP)
    has(client.refused(client.range, b"kept", revision=crashed.revision)[1], "compacted")


@test("a plain restore replays the WAL beside the database, and keeps the revision and the history")
def plain(scratch):
    crashed = Crashed(scratch, write_every_kind)
    report, server = crashed.restore("--skip-hash-check")
    same(pairs(server), crashed.pairs)
    has_every_kind(server)
    same(re.findall("lost:|doubtful:", report), [])
    same(server.client().status().header.revision, crashed.revision)
    same(server.client().range(b"old/0", revision=50).count, 1)
    crashed.db = crashed.db.rename(crashed.db.with_name("db.yesterday"))
    report, server = crashed.restore("--skip-hash-check")
    same(set(pairs(server)), set(OLD))
    has(report, "--bump-revision")


@test("a salvage drops and lists each transaction that depends on a lost key, and lists the doubtful ones")
def transactions(scratch):
    def write(server):
        client = server.client()
        put_if(client, b"direct", key=b"old/3", target=VALUE, value=b"old-value-3")
        put_if(client, b"indirect", key=b"direct", target=VALUE, value=b"then")
        put_if(client, b"ranged", key=b"old/", range_end=b"old0", target=MOD, result=1, mod_revision=1)
        client.put(b"old/3", ignore_value=True)
        client.delete(b"old/3")
        put_if(client, b"unrelated", key=b"old/2", target=VALUE, value=b"old-value-2")
        revision = client.put(b"later", b"1").header.revision
        put_if(client, b"later", key=b"later", target=MOD, mod_revision=revision)

    crashed = Crashed(scratch, write)
    intact = crashed.db.read_bytes()
    flip(crashed.db, b"old-value-3")
    report, server = crashed.restore("--salvage")
    same(listed(report, "lost"), ["direct", "indirect", "ranged", "old/3"])
    same(listed(report, "doubtful"), ["unrelated", "later"])
    same(pairs(server), without(crashed.pairs, b"direct", b"indirect", b"ranged"))

    crashed.db.write_bytes(intact)
    flip(crashed.db, b"\n\x05old/2")  # the row now seems to belong to old/3
    report, server = crashed.restore("--salvage")
    same(server.client().value(b"unrelated"), b"else")
    check("unrelated" in listed(report, "doubtful"), report)


@test("a salvage replays the entries after a damaged one, and reports a damaged end of the WAL")
def damaged_wal(scratch):
    crashed = Crashed(scratch, lambda server: put_all(server, {**NEW, b"last": b"last-value"}))
    segment, = crashed.wal.glob("*.seg")
    flip(segment, b"new-value-050")
    flip(segment, b"last-value")
    report, server = crashed.restore("--salvage")
    same(pairs(server), without(crashed.pairs, b"new/050", b"last"))
    check(re.search(r"lost: WAL entries (\d+) to \1,", report), report)
    has(report, "doubtful: the end of the write-ahead log")


@test("a salvage reads several segments, and lists the writes that a lost segment cuts off")
def segments(scratch):
    big = {b"big/%02d" % n: b"%02d" % n * 500_000 for n in range(10)}
    crashed = Crashed(scratch, lambda server: put_all(server, big))
    _, server = crashed.restore("--salvage")
    check(pairs(server) == crashed.pairs, "the keys differ")
    min(crashed.wal.glob("*.seg")).unlink()
    report, server = crashed.restore("--salvage")
    same(set(pairs(server)), set(OLD))
    has(report, "lost: all writes after entry")
    same(listed(report, "lost")[-1], "big/09")


@test("after the loss of the newest WAL segment, the printed command reuses no revision")
def lost_newest_segment(scratch):
    server = scratch.server()
    server.start()
    big = {b"big/%02d" % n: b"%02d" % n * 500_000 for n in range(10)}
    put_all(server, big)
    revision = server.client().status().header.revision
    server.stop()
    max(Path(server.data, "moat/wal").glob("*.seg")).unlink()
    said = server.sentence()
    has(said, "the WAL is older than the database", "moat etcdutl snapshot restore")
    recovered = scratch.server(data="new")
    words = said[said.index("etcdutl"):].split()
    places = {"DIR/moat/db": server.data + "/moat/db", "NEW": recovered.data}
    same(run([MOAT, *(places.get(word, word) for word in words)])[0], 0)
    recovered.start()
    same(set(pairs(recovered)), set(big))
    same(recovered.client().status().header.revision, revision + BUMP)


@test("a salvage finds a separate WAL with --from-wal-dir, and never replays another member's WAL")
def wal_dir(scratch):
    crashed = Crashed(scratch, lambda server: put_all(server, NEW), "--wal-dir", scratch.sub("wal"))
    has(crashed.run_restore("--salvage")[1], "is missing", "--from-wal-dir")
    _, server = crashed.restore("--salvage", "--from-wal-dir", scratch.sub("wal"))
    same(pairs(server), crashed.pairs)
    other = scratch.server("--initial-cluster-token=other", "--wal-dir", str(crashed.wal), data="other")
    other.start()
    put_all(other, NEW)
    other.kill()
    status, said = crashed.run_restore("--salvage", "--from-wal-dir", crashed.wal)
    same(status, 1)
    has(said, "belongs to another member")
    report, server = crashed.restore("--salvage")
    has(report, "belongs to another member")
    same(set(pairs(server)), set(OLD))
    server.kill()

    same(crashed.run_restore("--salvage")[0], 0)  # a restored database cannot be rebuilt from its WAL
    server = scratch.server("--wal-dir", scratch.sub("new-wal"), data="new")
    server.start()
    server.stop()
    flip(Path(server.data, "moat/db"), b"old-value-3")
    has(server.refused(), "--salvage --from-wal-dir " + scratch.sub("new-wal"))


@test("a salvage warns of entries that a new leader may have replaced in a damaged part of the WAL")
def replaced(scratch):
    def write(server):
        put_all(server, {b"a": b"first-of-old-term", b"b": b"last-of-old-term"})
        server.kill()
        server.start()
        put_all(server, {b"c": b"first-of-new-term", b"d": b"last-of-new-term"})

    crashed = Crashed(scratch, write)
    (segment,) = (path for path in crashed.wal.glob("*.seg") if b"last-of-old-term" in path.read_bytes())
    flip(segment, b"first-of-old-term")
    check("new leader" not in crashed.restore("--salvage")[0], "the term is the same around the damage")
    data = segment.read_bytes().replace(b"first-of-old-terl", b"first-of-old-term")
    start, end = data.index(b"last-of-old-term"), data.index(b"-of-new-term")
    segment.write_bytes(data[:start] + bytes(end - start) + data[end:])
    report, server = crashed.restore("--salvage")
    has(report, "a new leader may have replaced")
    same(set(pairs(server)) - set(OLD), {b"a", b"d"})
