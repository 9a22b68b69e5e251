"""A database with a checkpoint of its index, as a release left it."""

import archive
import sample
from harness import Scratch, check, test

KEYS = {**sample.EVERYTHING, "keys_only": True}
MEBIBYTES = 66  # a database below 64 MiB gets no checkpoint


def record(version):
    """The checkpoint has leases, tombstones and compacted keys. One later write is only in the database."""
    with Scratch() as scratch:
        server = scratch.server()
        server.start()
        sample.fill(server.url)
        with server.client() as client:
            for number in range(MEBIBYTES):
                client.put(b"padding/%d" % number, bytes(1 << 20))
            server.logs("index.checkpoint_saved")
            revision = client.delete(b"last").header.revision
        questions = [{**KEYS, "revision": revision - back} for back in (0, 1, 100, 250)]
        ranges = [(body, sample.ask(server.url, "kv/range", body)["kvs"]) for body in questions]
        server.stop()
        archive.pack(f"{version}-index", scratch.path, ["data"], {"ranges": ranges})


def is_loaded(scratch, version):
    recorded = archive.unpack(f"{version}-index", scratch.path)
    server = scratch.server()
    server.start()
    server.logs("index.checkpoint_loaded")
    for body, wanted in recorded["ranges"]:
        found = sample.ask(server.url, "kv/range", body)["kvs"]
        check(archive.covers(found, wanted), body, "returns", found, "instead of", wanted)


for _version in archive.versions("index"):
    test(f"a server loads the index checkpoint of {_version}, and finds the same keys and history")(
        lambda scratch, version=_version: is_loaded(scratch, version)
    )
