"""Who takes his time gets everything all the same, and keeps nobody waiting."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import subprocess

import pb
from harness import check, run, same, test, wait_for

MIB = 1 << 20


def filled(scratch, n, *flags):
    """A server with n values of 1 MiB; and the values."""
    server = scratch.server(*flags)
    server.start()
    values = [os.urandom(MIB) for _ in range(n)]
    with server.client() as c:
        for i, value in enumerate(values):
            c.put(b"k%03d" % i, value)
    return server, values


@test("a range is read slowly to its end, as it was, and a compaction does not wait for it", tier="ci")
def slow_range(scratch):
    server, values = filled(scratch, 40)
    http_client = http.client.HTTPConnection("127.0.0.1", server.port)
    body = {"key": base64.b64encode(b"k").decode(), "range_end": base64.b64encode(b"l").decode()}
    http_client.request("POST", "/v3/kv/range", json.dumps(body))
    answer = http_client.getresponse()
    text = answer.read(MIB)
    with server.client() as c:
        c.delete(b"k", range_end=b"l")
        c.compact(c.range(b"x").header.revision, physical=True)  # answered when all is swept
    text += answer.read()
    found = [base64.b64decode(kv["value"]) for kv in json.loads(text)["kvs"]]
    check(found == values, "what came is not what was there")
    server.stop()


@test("a snapshot that nobody reads gives way to a compaction near the quota; curl ends with an error",
      tier="ci")
def torn_snapshot(scratch):
    server, values = filled(scratch, 14, "--quota-backend-bytes", str(90 * MIB))
    command = ["curl", "-sN", "-d", "{}", server.url + "/v3/maintenance/snapshot"]
    whole = run(command)
    same(whole[0], 0)
    with subprocess.Popen(command, stdout=subprocess.PIPE) as curl, server.client() as c:
        same(curl.stdout.read(1), whole[1][:1])
        for _ in range(2):
            for i, value in enumerate(values):
                c.put(b"k%03d" % i, value)
        c.compact(c.range(b"x").header.revision)
        wait_for(lambda: "limit=API_VIEW_QUOTA_LEFT" in server.log(), 120, "it to give way")
        rest = curl.communicate()[0]
        check(curl.returncode != 0, "curl takes a part for the whole")
        check(len(rest) < len(whole[1]), "it was whole")
    server.stop()


@test("300 puts of 1 MB at once on one connection are all done, and a small one is not held up", tier="ci")
def crowd_of_large_puts(scratch):
    server = scratch.server()
    server.start()
    with server.client() as c, server.client() as other:
        put = c.method("/etcdserverpb.KV/Put")
        message = pb.METHODS["/etcdserverpb.KV/Put"][0].encode(key=b"big", value=os.urandom(MIB))
        calls = [put.future(message, timeout=120) for _ in range(300)]
        other.put(b"small", b"")
        check(not all(call.done() for call in calls), "the small one waited for all others")
        for call in calls:
            call.result()
        same(c.range(b"big").kvs[0].version, 300)
    server.stop()


@test("so are 300 at once in JSON, on a connection each", tier="soak")
def crowd_in_json(scratch):
    scratch.tmpfs("data", "size=2g")  # on a busy disk, the puts would rightly time out
    server = scratch.server()
    server.start()
    value = base64.b64encode(os.urandom(MIB)).decode()
    body = json.dumps({"key": base64.b64encode(b"big").decode(), "value": value})

    def put(_):
        connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=120)
        with contextlib.closing(connection):
            connection.request("POST", "/v3/kv/put", body)
            return connection.getresponse().status

    with concurrent.futures.ThreadPoolExecutor(300) as pool:
        same(set(pool.map(put, range(300))), {200})
    server.stop()
