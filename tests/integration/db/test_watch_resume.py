"""A client that resumes a watch after the revision of a response's header misses no event."""

import base64
import contextlib
import json
import os
import socket

import json_gateway
from grpc_proxies import Proxy, started
from harness import check, same, test
from watching import NODELETE, NOPUT, Etcd, Stream

PUTS = 70
VALUE = bytes(20_000)
LEASED_KEYS = 300  # more changes than a transaction delivers when it ends


def write_history(client):
    """Write puts, a large delete and the end of a lease. Return the events as (revision, is a delete)."""
    events = []
    for n in range(PUTS):
        events.append((client.put(b"k/%d" % n, VALUE).header.revision, False))
        client.put(b"unwatched")
    events += [(client.delete(b"k/", range_end=b"k0").header.revision, True)] * PUTS
    lease = client.call("/etcdserverpb.Lease/LeaseGrant", ttl=600).id
    for first in range(0, LEASED_KEYS, 100):
        puts = [{"put": {"key": b"k/%d" % n, "value": bytes(2000), "lease": lease}}
                for n in range(first, first + 100)]
        events += [(client.txn(success=puts).header.revision, False)] * 100
    events += [(client.call("/etcdserverpb.Lease/LeaseRevoke", id=lease).header.revision, True)] * LEASED_KEYS
    return events + [(client.put(b"k/last").header.revision, False)]


def check_resuming(first_response, wanted):
    """Open a new watch after every response. first_response(start) returns its header and revisions."""
    seen, start, responses = [], 1, 0
    while start <= wanted[-1]:
        header, revisions = first_response(start)
        seen += revisions
        start = header + 1
        responses += 1
    same(len(seen), len(wanted), "the number of events")
    same(seen, wanted)
    check(responses > 1, "the past events fit into one response")


def over_grpc(client, **fields):
    def first_response(start):
        with Stream(client) as stream:
            stream.create(b"k/", range_end=b"k0", start_revision=start, **fields)
            replies = [stream.next()]
            while replies[-1].fragment:
                replies.append(stream.next())
        return replies[-1].header.revision, [e.kv.mod_revision for reply in replies for e in reply.events]

    return first_response


def json_request(start):
    keys = {"key": json_gateway.b64("k/"), "range_end": json_gateway.b64("k0")}
    return {"create_request": {**keys, "start_revision": start}}


def json_response(message):
    result = message["result"]
    return int(result["header"]["revision"]), [int(e["kv"]["mod_revision"]) for e in result["events"]]


def over_json(server, start):
    with contextlib.closing(json_gateway.Stream(server.address, "/v3/watch", json_request(start))) as stream:
        check(stream.message()["result"]["created"])
        return json_response(stream.message())


def websocket_message(reader):
    """Read the frames of one message (RFC 6455 5.2)."""
    payload, final = b"", False
    while not final:
        first, size = reader.read(2)
        if size >= 126:
            size = int.from_bytes(reader.read(2 if size == 126 else 8), "big")
        payload += reader.read(size)
        final = first & 0x80
    return json.loads(payload)


def over_websocket(server, start):
    with socket.create_connection(("127.0.0.1", server.port), 20) as link, link.makefile("rb") as reader:
        link.sendall(b"GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                     b"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                     b"Sec-WebSocket-Key: %s\r\n\r\n" % base64.b64encode(os.urandom(16)))
        while reader.readline().strip():
            pass
        request = json.dumps(json_request(start)).encode()
        link.sendall(bytes([0x81, 0x80 | len(request), 0, 0, 0, 0]) + request)
        check(websocket_message(reader)["result"]["created"])
        return json_response(websocket_message(reader))


def check_all_options(client, events):
    revisions = [revision for revision, _ in events]
    check_resuming(over_grpc(client), revisions)
    check_resuming(over_grpc(client, prev_kv=True, fragment=True), revisions)
    check_resuming(over_grpc(client, filters=[NODELETE]), [r for r, deleted in events if not deleted])
    check_resuming(over_grpc(client, filters=[NOPUT], prev_kv=True), [r for r, deleted in events if deleted])


@test("a watch resumed after each header misses nothing: with filters, fragments, JSON and WebSocket")
def resumed_at_a_server(scratch):
    server = started(scratch.server("--max-request-bytes", "250000"))
    with server.client() as client:
        events = write_history(client)
        check_all_options(client, events)
        with Stream(client) as stream:
            stream.create(b"k/", range_end=b"k0", start_revision=events[PUTS][0], prev_kv=True, fragment=True)
            check(stream.next().fragment, "the large delete is not sent in fragments")
    revisions = [revision for revision, _ in events]
    check_resuming(lambda start: over_json(server, start), revisions)
    check_resuming(lambda start: over_websocket(server, start), revisions)


@test("a watch resumed after each header of the gRPC proxy misses nothing, also beside a live watch")
def resumed_at_a_proxy(scratch):
    proxy = started(Proxy(scratch, [started(scratch.server())]))
    with proxy.client() as client, Stream(client) as live:
        live.create(b"k/", range_end=b"k0")
        events = write_history(client)
        same(len(live.events(len(events))), len(events))
        check_all_options(client, events)


@test("the gRPC proxy corrects the header that etcd sends with the first 1,000 past revisions", tier="ci")
def resumed_before_etcd(scratch):
    etcd = started(Etcd(scratch, "3.7", "--unsafe-no-fsync"))
    with etcd.client() as client:
        revisions = [client.put(b"k/a").header.revision for _ in range(1001)]
    with started(Proxy(scratch, [etcd])).client() as client:
        check_resuming(over_grpc(client), revisions)


@test("the gRPC proxy cancels a watch with the last revision whose events it has sent")
def canceled_at_a_proxy(scratch):
    proxy = started(Proxy(scratch, [started(scratch.server())]))
    with proxy.client() as client, Stream(client) as stream:
        revisions = [client.put(b"k", bytes(300_000)).header.revision for _ in range(20)]
        stream.send(create={"key": b"k", "start_revision": 1, "watch_id": 7})
        stream.send(cancel={"watch_id": 7})
        check(stream.next().created)
        seen = []
        while not (reply := stream.next()).canceled:
            seen += [event.kv.mod_revision for event in reply.events]
        same(seen, [revision for revision in revisions if revision <= reply.header.revision])
