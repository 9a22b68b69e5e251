"""A database whose values are in packs, some of which a compaction has rewritten."""

import archive
from harness import Scratch, check, same, test

VALUES = {b"k/%02d" % n: b"%02d" % n * (1050, 1500, 2100)[n % 3] for n in range(90)}


def remove(client, keys):
    reply = client.txn(success=[{"delete_range": {"key": key}} for key in keys])
    client.compact(reply.header.revision, physical=True)


def record(version):
    with Scratch() as scratch:
        server = scratch.server()
        server.start()
        with server.client() as client:
            client.txn(success=[{"put": {"key": key, "value": value}} for key, value in VALUES.items()])
            remove(client, list(VALUES)[:45:4])
            kept = [kv.key.decode() for kv in client.prefix(b"k/").kvs]
            check(client.status().db_size_in_use < 4096 * len(kept), "the values are not packed")
        server.stop()
        archive.pack(f"{version}-packs", scratch.path, ["data"], {"keys": kept})


def is_read(scratch, version):
    keys = [key.encode() for key in archive.unpack(f"{version}-packs", scratch.path)["keys"]]
    server = scratch.server("--scrub-interval=100ms")
    server.start()
    server.logs("storage.scrubbed")
    with server.client() as client:
        for _ in range(2):
            same({kv.key: kv.value for kv in client.prefix(b"k/").kvs}, {key: VALUES[key] for key in keys})
            remove(client, keys[::2])
            keys = keys[1::2]
    check("storage.damaged" not in server.log(), "the database was rebuilt from its WAL")


for _version in archive.versions("packs"):
    test(f"packs of {_version} are read, verified and rewritten")(
        lambda scratch, version=_version: is_read(scratch, version)
    )
