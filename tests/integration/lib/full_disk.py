"""Fills a disk, and checks what a server on it still does."""

import os

from harness import check

NO_SPACE = ("RESOURCE_EXHAUSTED", "etcdserver: mvcc: database space exceeded")


def fill_disk(root):
    """Take all the room there is; return the file to remove."""
    path = os.path.join(root, "filler")
    with open(path, "ab", buffering=0) as f:
        for size in (1 << 20, 4096):
            try:
                while True:
                    f.write(b"\0" * size)
            except OSError:
                pass
    return path


def must_hold(client, acknowledged, value):
    kvs = client.prefix(b"k/", timeout=60).kvs
    found = {kv.key: kv.mod_revision for kv in kvs}
    lost = [key for key, revision in acknowledged.items() if found.get(key) != revision]
    check(not lost, f"{len(lost)} acknowledged puts are gone, such as", lost[:3])
    check(all(kv.value == value for kv in kvs), "a value came back changed")


def can_put(client):
    try:
        return client.put(b"again", b"v")
    except client.grpc.RpcError:
        return None
