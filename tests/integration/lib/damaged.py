"""A cluster with known contents, and ways to damage its members' files."""

import os
import struct

from cluster import LEAD_S_MAX, Cluster
from harness import same, wait_for

PAGE = 4096
MARKED = b"a value that only one row has"
TRIMMING = ["--snapshot-count", "10", "--snapshot-catchup-entries", "5"]


def database(member):
    return member.data + "/moat/db"


def read(path):
    with open(path, "rb") as f:
        return f.read()


def overwrite(path, at, data):
    with open(path, "r+b") as f:
        f.seek(at)
        f.write(data)


def flip_in(path, text):
    """Flip a bit in the last byte of each copy of the text. Free pages may hold older copies."""
    data = read(path)
    at = data.index(text)
    while at >= 0:
        overwrite(path, at + len(text) - 1, bytes([text[-1] ^ 1]))
        at = data.find(text, at + 1)


def leaves(data, table):
    """The numbers of the leaf pages of a table (docs/internals/formats/store.md)."""

    def nodes(page):
        base = page * PAGE
        count = (struct.unpack_from("<H", data, base + 12)[0] - 16) // 2
        return [base + at for at in struct.unpack_from(f"<{count}H", data, base + 16)]

    def below(page):
        if data[page * PAGE + 10] & 2:
            return [page]
        return [leaf for at in nodes(page) for leaf in below(struct.unpack_from("<I", data, at)[0])]

    header = max((0, PAGE), key=lambda at: struct.unpack_from("<Q", data, at + 144))
    name = struct.pack("<H", len(table)) + table
    node = next(at for at in nodes(struct.unpack_from("<Q", data, header + 128)[0])
                if data.startswith(name, at + 6))
    return below(struct.unpack_from("<Q", data, node + 8 + len(table) + 40)[0])


class Filled(Cluster):
    """Started members with about 120 keys. With trimmed=True, no WAL can rebuild its database."""

    def __init__(self, scratch, size, *flags, trimmed=True, **options):
        super().__init__(scratch, size, *(TRIMMING if trimmed else []), *flags, **options)
        self.values = {}  # key: (value, revision)
        self.events = []  # (key, value or None, revision)
        first = self.start().leader()
        if trimmed:
            self.trim_logs(first)
        self.put(first, b"k/marked", MARKED)
        for i in range(120):
            self.put(first, b"k/%03d" % i, b"%03d" % i * (2000 if i % 40 == 1 else 30))
        self.put_together(first, {b"k/packed%d" % i: b"p%d." % i * 700 for i in range(8)})
        for i in range(0, 120, 10):
            self.delete(first, b"k/%03d" % i)
        self.same_data()  # a hash also waits for the database commit

    def trim_logs(self, first):
        """Fill the first segments with failed transactions, which leave the database small."""
        client = self.client(first)
        for _ in range(5):
            client.txn(failure=[{"put": {"key": b"never", "value": bytes(1 << 20)}}])

        def trimmed():
            client.delete(b"never")
            return not any(os.path.exists(f"{m.data}/moat/wal/{1:016x}.seg") for m in self.members)

        wait_for(trimmed, LEAD_S_MAX, "the logs to be trimmed")

    def put(self, member, key, value):
        revision = self.client(member).put(key, value).header.revision
        self.values[key] = value, revision
        self.events.append((key, value, revision))

    def put_together(self, member, values):
        """Large values of one transaction share a pack."""
        puts = [{"put": {"key": key, "value": value}} for key, value in values.items()]
        revision = self.client(member).txn(success=puts).header.revision
        for key, value in values.items():
            self.values[key] = value, revision
            self.events.append((key, value, revision))

    def delete(self, member, key):
        self.events.append((key, None, self.client(member).delete(key).header.revision))
        del self.values[key]

    def others(self, member):
        return [other for other in self.members if other is not member]

    def check_contents(self, client, **options):
        found = client.prefix(b"k/", **options).kvs
        same({kv.key: (kv.value, kv.mod_revision) for kv in found}, self.values)

    def serves_all(self, *members):
        """Wait until the members serve the right contents. A repair closes their old connections."""
        self.caught_up(*members)
        for member in members:
            old = self.clients.pop(member.process.pid, None)
            if old:
                old.channel.close()
            self.check_contents(self.client(member))

    def are_repaired(self, *members):
        for member in members:
            member.logs("storage.damaged", database(member), "storage.repaired")
        self.serves_all(*members)
        self.same_data()
        same(self.ctl(members[0])("alarm", "list"), "")
