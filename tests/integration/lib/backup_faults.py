"""Backups whose cluster is replaced or compacted, or whose bucket is a mock."""

import shutil

import buckets
from backuplab import Backup


def started(scratch):
    server = scratch.server()
    server.start()
    return server, server.client()


def put_all(client, values):
    return [client.put(b"k%d" % n, value).header.revision for n, value in enumerate(values)][-1]


def replace(server, values):
    """Start again with the same cluster ID and the same Raft term, but other writes."""
    server.kill()
    shutil.rmtree(server.data)
    server.start()
    client = server.client()
    put_all(client, values)
    return client


def in_mock(scratch, server):
    mock = buckets.Mock(scratch)
    return mock, Backup(scratch, server.url, "--s3-endpoint", mock.endpoint, "--s3-path-style",
                        target=f"s3://{buckets.BUCKET}/etcd", environment=buckets.environment(scratch.path))


def add_compacted_base(backup, client):
    """Add three revisions and a base that has only the last of them."""
    last = put_all(client, [b"a", b"b", b"c"])
    backup.once()
    client.compact(last, physical=True)
    writer = backup.writer("--base-every", "1s")
    writer.until(lambda: any(f"/{last:019}-" in name for name in backup.manifests()), "a base")
    writer.stop()
