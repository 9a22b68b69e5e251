"""Calls that a client gives up end nothing else on its connection."""

import random

import pb
from harness import has, test
from watching import Stream


@test("a watch survives 4,000 calls that time out or are canceled, some before they were sent")
def watch_survives(scratch):
    server = scratch.server()
    server.start()
    rng = random.Random(1)
    with server.client() as client, Stream(client) as stream:
        stream.create(b"watched")
        put = client.method("/etcdserverpb.KV/Put")
        message = pb.METHODS["/etcdserverpb.KV/Put"][0].encode(key=b"other")
        calls = []
        for i in range(4000):
            calls.append(put.future(message, timeout=rng.uniform(0.002, 0.01)))
            if i % 2:
                calls[-1].cancel()
        client.put(b"watched")
        has(stream.events(1)[0], "+watched@")
