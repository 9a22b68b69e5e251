"""The service moatpb.Backup, called as a backup writer calls it."""

import hashlib
import re
import urllib.request

import pb

REPORT, LIST, FORGET, META = (f"/moatpb.Backup/{name}" for name in ("Report", "List", "Forget", "Meta"))
# The writer's clock is years off, which must not change any age.
NOW_MS = 1_000_000_000_000
HOUR_MS = 3_600_000

GAP = pb.Message(first=(1, int), last=(2, int))
FACTS = pb.Message(
    target=(1, str), host=(2, str), sent_ms=(3, int), started_ms=(4, int), every_ms=(5, int),
    base_every_ms=(6, int), oldest_revision=(7, int), newest_revision=(8, int), confirmed_ms=(9, int),
    gaps=(10, [GAP]), gaps_total=(11, int), base_ms=(12, int), drill_ms=(13, int), drill_passed=(14, bool),
    drill_error=(15, str), error=(16, str), stopped=(17, bool), received_ms=(18, int),
    untested_ms=(19, int), marker_id=(20, int), writer_id=(21, int), earlier_timelines=(22, int),
)
PART = pb.Message(blob=(3, bytes), revision=(4, int), digest=(5, bytes))
pb.METHODS[REPORT] = (pb.Message(report=(1, FACTS)), pb.Message())
pb.METHODS[LIST] = (pb.Message(), pb.Message(reports=(2, [FACTS]), now_ms=(3, int)))
pb.METHODS[FORGET] = (pb.Message(id=(1, str)), pb.Message(found=(2, bool)))


def facts(**changes):
    """The report of a healthy backup, with these changes."""
    return {
        "target": "s3://acme/etcd", "host": "backup-1", "sent_ms": NOW_MS, "started_ms": NOW_MS - HOUR_MS,
        "every_ms": 10_000, "base_every_ms": 24 * HOUR_MS, "oldest_revision": 1, "newest_revision": 90412,
        "confirmed_ms": NOW_MS - 4000, "base_ms": NOW_MS - HOUR_MS, "drill_ms": NOW_MS - 9 * HOUR_MS,
        "drill_passed": True, **changes,
    }


def send(server, **changes):
    with server.client() as client:
        client.call(REPORT, report=facts(**changes))


def reports(server):
    with server.client() as client:
        return client.call(LIST).reports


def overdue(server):
    """The member's metric moat_server_backup_overdue, by the backup's ID."""
    with urllib.request.urlopen(server.url + "/metrics", timeout=60) as page:
        found = re.findall(r'(?m)^moat_server_backup_overdue{backup="(\w+)"} (\d)$', page.read().decode())
    return {name: int(value) for name, value in found}


def meta_digest(client):
    """Download the meta snapshot, verify its trailer, and return its digest."""
    call = client.channel.unary_stream(META, request_serializer=bytes, response_deserializer=PART.decode)
    parts = list(call(b"", timeout=60))
    assert hashlib.sha256(b"".join(part.blob for part in parts[:-1])).digest() == parts[-1].blob
    return parts[0].digest
