"""Limits on rates, watches and connections, and usage by user.

A rate is checked against the time that a test really took, so a slow machine cannot fail a test.
"""

import base64
import http.client
import json
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import h2
import pb
import watching
from etcd import Ctl
from harness import MOAT, check, free_port, has, plain_environment, run, same, test, wait_for
from limits import set_limits
from status_page import Web, text_of
from tenancy import AUTH, DENIED, FLAGS, KV, LEASE, User, add_user, set_up

TOO_MANY = ("RESOURCE_EXHAUSTED", "etcdserver: too many requests")
LOCK, OBSERVE = "/v3lockpb.Lock/", "/v3electionpb.Election/Observe"
LARGE = b"x" * 700_000


def started(scratch, *flags, **settings):
    server = scratch.server(*FLAGS, *flags)
    server.start()
    return server, set_up(server, **settings)


def ctl(server, login, *words, status=0):
    command = [MOAT, "ctl", "--endpoints", server.url, "--user", f"{login}:{login}", *words]
    found, out, err = run(command, env=plain_environment())
    same(found, status, err.decode())
    return (err if status else out).decode()


def usage(server, name):
    return json.loads(ctl(server, "root", "limits", name, "-w", "json"))["users"][0]


def wait_for_usage(server, name, kind, wanted):
    wait_for(lambda: usage(server, name)["usage"][kind] == wanted, 20, f"{name} to have {wanted} {kind}")


def burst(user, count, path, **fields):
    """Send many requests at once. Return how many passed, and the explanations of the refusals."""
    errors = [call.exception() for call in [user.begin(path, **fields) for _ in range(count)]]
    for error in filter(None, errors):
        same((error.code().name, error.details()), TOO_MANY)
    explanations = [dict(error.trailing_metadata())["moat-explain"] for error in errors if error]
    return errors.count(None), explanations


def is_limited(user, limit, path, fields):
    """Check that a burst is held to a rate of 1/s."""
    begun = time.monotonic()
    passed, explanations = burst(user, 60, path, **fields)
    check(1 <= passed <= 1 + time.monotonic() - begun, f"{path}: {passed} requests passed")
    has(explanations[0], f"limit {limit}")


def post(server, user, path, body):
    connection = http.client.HTTPConnection(server.address, timeout=30)
    try:
        connection.request("POST", path, json.dumps(body), {"Authorization": user.metadata[0][1]})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def encoded(data):
    return base64.b64encode(data).decode()


def metrics(server):
    return run(["curl", "-s", server.url + "/metrics"])[1].decode()


def renew(user, lease):
    request, reply = pb.METHODS[LEASE + "LeaseKeepAlive"]
    call = user.client.channel.stream_stream(LEASE + "LeaseKeepAlive")
    return reply.decode(next(call(iter([request.encode(id=lease)]), metadata=user.metadata, timeout=30))).ttl


@test("requests beyond a rate are delayed, then refused; root and other users are not affected")
def delay_then_refuse(scratch):
    server, root = started(scratch, default={"writes": 5}, users={"bob": {"writes": None}})
    ann = User(server, "ann")
    begun = time.monotonic()
    for _ in range(8):
        ann.put(b"/ann/k")
    check(time.monotonic() - begun >= 3 / 5, "a sequential client is delayed")
    begun = time.monotonic()
    passed, explanations = burst(ann, 300, KV + "Put", key=b"/ann/k")
    check(passed <= 5 + 5 * (time.monotonic() - begun), passed)
    check(time.monotonic() - begun >= 1, "a refusal comes only after a delay")
    check(server.log().count("request stats") <= 50 + passed, "refusals are logged as slow requests")
    has(explanations[0], 'user "ann"', "writes: 5/s", "moat ctl limits")
    same(ann(KV + "Range", key=b"/ann/k").kvs[0].version, 8 + passed)
    for other, key in ((root, b"/k"), (User(server, "bob"), b"/bob/k")):
        same(burst(other, 100, KV + "Put", key=key)[0], 100)

    seen = usage(server, "ann")
    same((seen["total"]["writes"], seen["refused"], seen["waiting"]), (8 + passed, 300 - passed, 0))
    check(seen["delayed"] >= seen["refused"])
    page = metrics(server)
    has(page, f'moat_limited_requests_total{{limit="writes",outcome="refused"}} {300 - passed}\n')
    check(not re.search(r"\bann\b", page), "the metrics name a user")
    check(1 <= server.log().count("limits.exceeded") <= 2 + (time.monotonic() - begun) / 10)


@test("transactions, leases, locks, range streams, JSON and WebSocket count towards the rates")
def every_way_in(scratch):
    server, root = started(scratch)
    put = {"put": {"key": b"/txn/k"}}
    cases = {
        "txn": ("writes", KV + "Txn", {"failure": [{"txn": {"success": [put]}}]}),
        "delete": ("writes", KV + "DeleteRange", {"key": b"/delete/k"}),
        "grant": ("writes", LEASE + "LeaseGrant", {"ttl": 60}),
        "unlock": ("writes", LOCK + "Unlock", {"key": b"/unlock/k"}),
        "lock": ("writes", LOCK + "Lock", {"name": b"/lock/l", "lease": root.grant()}),
        "range": ("reads", KV + "Range", {"key": b"/range/k"}),
        "stream": ("reads", KV + "RangeStream", {"key": b"/stream/k"}),
        "get": ("reads", KV + "Txn", {"success": [{"range": {"key": b"/get/k"}}]}),
    }
    for name in (*cases, "json", "socket"):
        add_user(root, name)
    set_limits(root, default={"writes": 1, "reads": 1})
    with ThreadPoolExecutor(80) as pool:
        checks = [pool.submit(is_limited, User(server, name), *case) for name, case in cases.items()]
        user, begun = User(server, "json"), time.monotonic()
        body = {"key": encoded(b"/json/k")}
        answers = list(pool.map(lambda _: post(server, user, "/v3/kv/put", body), range(30)))
        check(1 <= sum(status == 200 for status, _ in answers) <= 1 + time.monotonic() - begun)
        same(max(answers)[0], 429)
        has(max(answers)[1], TOO_MANY[1])
        for done in checks:
            done.result()

    text = json.dumps({"key": encoded(b"/socket/k")}).encode()
    token, begun = User(server, "socket").metadata[0][1], time.monotonic()
    for _ in range(2):
        with socket.create_connection(("127.0.0.1", server.port), 30) as s, s.makefile("rb") as f:
            s.sendall(
                f"GET /v3/kv/put HTTP/1.1\r\nHost: {server.address}\r\nConnection: Upgrade\r\n"
                f"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n"
                f"Sec-WebSocket-Protocol: Bearer, {token}\r\n\r\n".encode()
            )
            while f.readline() != b"\r\n":
                pass
            s.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
            f.read(2)
            has(f.read(20).decode("latin-1"), "header")
    check(time.monotonic() - begun >= 1, "the second put over a WebSocket is delayed")


@test("a write larger than a second's allowance passes once, and its debt delays no lease renewal", tier="ci")
def large_writes(scratch):
    server, root = started(scratch, default={"write-bytes": 1000})
    ann, bob, lease = User(server, "ann"), User(server, "bob"), root.grant()
    ann.put(b"/ann/k", LARGE)
    same(post(server, bob, "/v3/kv/put", {"key": encoded(b"/bob/k"), "value": encoded(LARGE)})[0], 200)
    before = server.anon_kb()
    calls = [ann.begin(KV + "Put", key=b"/ann/k", value=LARGE) for _ in range(100)]
    check(renew(ann, lease) > 0)
    same(ann(KV + "Range", key=b"/ann/k", count_only=True).count, 1)
    check(server.anon_kb() - before < 30_000, "the bodies of waiting requests were received")
    with open(scratch.sub("large.json"), "w", encoding="ascii") as file:
        json.dump({"key": encoded(b"/bob/k"), "value": encoded(LARGE)}, file)
    curl = ["curl", "-s", "-H", f"Authorization: {bob.metadata[0][1]}", "-d", "@" + file.name]
    has(run([*curl, server.url + "/v3/kv/put"])[1].decode(), TOO_MANY[1])
    same({call.exception().details() for call in calls}, {TOO_MANY[1]})
    check(700_000 < usage(server, "bob")["total"]["write-bytes"] < 700_100)

    set_limits(root, default={"write-bytes": 2000})  # a new rate starts with a full bucket
    ann.put(b"/ann/k", ignore_value=True)
    same(ann.refused(KV + "Put", key=b"/ann/k"), TOO_MANY)
    has(ann.explanation, "write-bytes: 2000/s")

    set_limits(root, default={"write-bytes": 1_400_000})
    for _ in range(3):  # the last one waits before its body is read
        ann.put(b"/ann/k", LARGE)
    for _ in range(3):
        same(post(server, bob, "/v3/kv/put", {"key": encoded(b"/bob/k"), "value": encoded(LARGE)})[0], 200)


@test("a put that keeps a value pays for it, and reveals nothing about another user's key")
def kept_values(scratch):
    server, root = started(scratch, default={"write-bytes": 60_000})
    ann, bob = User(server, "ann"), User(server, "bob")
    root.put(b"/bob/secret", b"x" * 10_000)
    put = {"key": b"/bob/secret", "ignore_value": True}
    same(ann.refused(KV + "Put", **put), DENIED)
    same(ann.refused(KV + "Txn", success=[{"put": put}]), DENIED)
    check(usage(server, "ann")["total"]["write-bytes"] < 100)
    bob(KV + "Put", **put)
    check(10_000 < usage(server, "bob")["total"]["write-bytes"] < 10_100)

    ann.put(b"/ann/k")  # the value is still small when the puts that keep it arrive
    token = ((b"token", ann.metadata[0][1].encode()),)
    puts = [{"value": b"x" * 50_000}] + [{"ignore_value": True}] * 200
    messages = [pb.PUT.encode(key=b"/ann/k", **fields) for fields in puts]
    with h2.Wire(server.address).settle() as wire:
        wire.send(b"".join(h2.request(2 * i + 1, KV + "Put", m, token) for i, m in enumerate(messages)))
        for _ in messages:
            while not wire.until(h2.HEADERS, seconds=30)[1] & h2.END_STREAM:
                pass
    written = 50_000 * (ann(KV + "Range", key=b"/ann/k").kvs[0].version - 1)
    check(written < usage(server, "ann")["total"]["write-bytes"] < written + 5000, written)
    if written > 60 * 60_000:
        same(ann.refused(KV + "Put", key=b"/ann/k"), TOO_MANY)


@test("a change of the limits applies at once, and enforce: false only reports")
def changes(scratch):
    server, root = started(scratch, default={"writes": 1, "watches": 1, "connections": 1}, enforce=False)
    ann, again = User(server, "ann"), User(server, "ann")
    same(burst(ann, 100, KV + "Put", key=b"/ann/k")[0], 100)
    with watching.Stream(again.client, metadata=again.metadata) as stream:
        stream.create(b"/ann/a")
        stream.create(b"/ann/b")
    seen = usage(server, "ann")
    same((seen["enforce"], seen["delayed"], seen["refused"]), (False, 0, 0))
    for limit in ("writes", "watches", "connections"):
        check(re.search(f'limit="{limit}",outcome="reported"}} [1-9]', metrics(server)), limit)
    has(ctl(server, "ann", "limits"), "reported (not enforced)")
    set_limits(root, default={"writes": 1})
    is_limited(ann, "writes", KV + "Put", {"key": b"/ann/k"})
    set_limits(root)
    same(burst(ann, 100, KV + "Put", key=b"/ann/k")[0], 100)
    server.stop()  # the totals are logged now at the latest
    for fields in ("max=1 action=refused", "action=refused more=", "action=allowed more="):
        has(" ".join(server.log().split()), "limits.exceeded user=ann limit=writes " + fields)


@test("a watch beyond the limit is refused alone, and every way of ending a watch releases it")
def watches(scratch):
    server, root = started(scratch, default={"watches": 2})
    ann = User(server, "ann")
    observe = ann.client.channel.unary_stream(OBSERVE)
    election = pb.Message(name=(1, bytes)).encode(name=b"/ann/e")
    with watching.Stream(ann.client, metadata=ann.metadata) as stream:
        first = stream.create(b"/ann/a")
        stream.create(b"/ann/b")
        stream.send(create={"key": b"/ann/c"})
        refusal = stream.next()
        check(refusal.canceled)
        has(refusal.cancel_reason, TOO_MANY[1], "watches: 2")
        same(observe(election, metadata=ann.metadata).exception().details(), TOO_MANY[1])
        ann.put(b"/ann/a")
        same(len(stream.events(1)), 1)

        stream.send(cancel={"watch_id": first})
        check(stream.next().canceled)
        root(KV + "Compact", revision=ann.put(b"/ann/x").header.revision)
        stream.create(b"/ann/a", start_revision=1)
        check(stream.next().compact_revision > 0)
        observer = observe(election, metadata=ann.metadata)
        wait_for_usage(server, "ann", "watches", 2)
        observer.cancel()
        wait_for_usage(server, "ann", "watches", 1)
    wait_for_usage(server, "ann", "watches", 0)

    set_limits(root, tenants=True)
    bob = User(server, "bob")
    with watching.Stream(bob.client, metadata=bob.metadata) as stream:
        stream.create(b"/bob/a")
        root(AUTH + "UserRevokeRole", name="bob", role="bob")
        root.put(b"/bob/a")
        check(stream.next().canceled)
        same(usage(server, "bob")["usage"]["watches"], 0)

    set_limits(root, default={"reads": 2})
    begun = time.monotonic()
    with watching.Stream(ann.client, metadata=ann.metadata) as stream:
        for _ in range(3):
            stream.create(b"/ann/a")
        check(time.monotonic() - begun >= 1 / 2, "creating a watch counts as a read")
        server.stop()


@test("a connection beyond the limit gets no service but lease renewals, until another one closes")
def connections(scratch):
    server, root = started(scratch, default={"connections": 2})
    first, second, third, fourth = (User(server, "ann") for _ in range(4))
    first.put(b"/ann/k")
    second.put(b"/ann/k")
    same(third.refused(KV + "Range", key=b"/ann/k"), TOO_MANY)
    has(third.explanation, "connections: 2")
    check(renew(fourth, root.grant()) > 0)
    User(server, "bob").put(b"/bob/k")
    same(usage(server, "ann")["usage"]["connections"], 2)
    first.client.channel.close()
    wait_for_usage(server, "ann", "connections", 1)
    same(post(server, second, "/v3/kv/range", {"key": encoded(b"/ann/k")})[0], 200)
    wait_for_usage(server, "ann", "connections", 1)
    third.put(b"/ann/k")


@test("a user with a certificate is limited over TLS, and etcdctl reports the refusal")
def certificates(scratch):
    pki, url = scratch.sub("pki"), f"https://127.0.0.1:{free_port()}"
    for words in ("init", "issue m --profile server --host 127.0.0.1", "issue ann --profile client"):
        same(run([MOAT, "pki", *words.split(), "--dir", pki])[0], 0)
    server = scratch.server(*FLAGS, "--client-cert-auth", "--trusted-ca-file", f"{pki}/issued/m/ca.pem")
    server.flags += ["--cert-file", f"{pki}/issued/m/cert.pem", "--key-file", f"{pki}/issued/m/key.pem"]
    server.flags += ["--listen-client-urls", f"{server.url},{url}", "--advertise-client-urls", url]
    server.start()
    set_up(server, default={"write-bytes": 10})
    files = [f"{pki}/issued/ann/{name}.pem" for name in ("servers", "cert", "key")]
    put = ["--cacert", files[0], "--cert", files[1], "--key", files[2], "put", "/ann/k", "x" * 100_000]
    Ctl(url)(*put)
    has(Ctl(url).refused(*put), TOO_MANY[1])
    same(usage(server, "ann")["total"]["writes"], 1)


@test("a flood over many connections gets bounded memory, and costs another user nothing", tier="ci")
def flood(scratch):
    server, root = started(
        scratch, "--quota-backend-bytes=4000000", users={"ann": {"writes": 5, "write-bytes": 10_000}}
    )
    ann, bob = User(server, "ann"), User(server, "bob")
    lease = bob.grant()
    token = ((b"token", ann.metadata[0][1].encode()),)
    message = pb.PUT.encode(key=b"/ann/k", value=b"v")
    requests = b"".join(h2.request(2 * i + 1, KV + "Put", message, token) for i in range(90))
    rewrites = [ann.begin(KV + "Put", key=b"/ann/large", value=LARGE) for _ in range(20)]
    wires = [h2.Wire(server.address).settle() for _ in range(100)]
    for wire in wires:
        wire.send(requests)

    def all_answered():
        bob.put(b"/bob/k", lease=lease)
        check(renew(bob, lease) > 0)
        waiting = re.search(r"^moat_limited_requests_waiting (\d+)", metrics(server), re.M)
        check(int(waiting[1]) <= 8192, waiting[0])
        seen = usage(server, "ann")
        return seen["refused"] + seen["total"]["writes"] == 9020

    wait_for(all_answered, 60, "an answer to each request of the flood")
    check(sum(call.exception() is None for call in rewrites) <= 2)
    same((root.alarms(), usage(server, "bob")["delayed"]), ([], 0))
    for wire in wires[:50]:  # clients that go while their requests wait
        wire.send(b"".join(h2.request(2 * i + 201, KV + "Put", message, token) for i in range(10)))
    for wire in wires:
        wire.close()
    wait_for_usage(server, "ann", "connections", 1)
    same(usage(server, "ann")["waiting"], 0)
    server.stop()


@test("a user who retries writes beyond a storage limit is slowed down, but may still delete")
def retries(scratch):
    server, _ = started(scratch, default={"keys": 1})
    ann = User(server, "ann")
    ann.put(b"/ann/a")

    def slowed():
        for call in [ann.begin(KV + "Put", key=b"/ann/b") for _ in range(300)]:
            has(call.exception().details(), "database space exceeded")
        return usage(server, "ann")["delayed"] > 0

    wait_for(slowed, 60, "the retries to be delayed")
    ann(KV + "DeleteRange", key=b"/ann/a")
    ann.put(b"/ann/b")


@test("ctl limits, ctl top and the status page show usage by user, each to those who may see it")
def usage_by_user(scratch):
    server, root = started(scratch)
    name = "<b>\x1b[2J eve"
    root(AUTH + "UserAdd", name=name, password="x")
    User(server, "bob").put(b"/bob/secret", b"x" * 5000)
    seen = usage(server, "bob")
    same((seen["limits"], seen["usage"]["keys"], seen["total"]["writes"]), ({}, 1, 1))
    check(5000 < seen["usage"]["bytes"] < 5100)

    set_limits(root, default={"keys": 10, "writes": 50, "write-bytes": 100 << 10})
    for words in (["limits"], ["top"], ["top", "-w", "table"]):
        shown = ctl(server, "root", *words)
        check(re.search(r"bob\W+4\.9K\W+1 of 10\W", shown), shown)
        has(shown, r'"<b>\x1b[2J eve"')
    has(ctl(server, "root", "limits"), "default limits: keys 10, writes 50/s, write-bytes 100K/s")
    has(ctl(server, "root", "top", "-w", "fields"), '"User" : "bob"', '"UserKeysLimit" : 10')
    top = json.loads(ctl(server, "root", "top", "-w", "json"))
    same({user["name"] for user in top["users"]}, {"root", "ann", "bob", name})

    own = json.loads(ctl(server, "ann", "limits", "-w", "json"))
    same(([user["name"] for user in own["users"]], "default" in own), (["ann"], False))
    has(ctl(server, "ann", "limits", "bob", status=1), "moat:inspect")
    has(ctl(server, "root", "limits", "nobody", status=1), "does not exist")
    root(AUTH + "RoleAdd", name="moat:inspect")
    root(AUTH + "UserGrantRole", user="ann", role="moat:inspect")
    for command in ("limits", "top"):
        shown = ctl(server, "ann", command)
        check("bob" in shown and "/bob/" not in shown, shown)

    web = Web(scratch, "--endpoints", server.url, "--user", "root:root")
    page = web.shows("users", r"bob 4\.9K 1 limit 10")
    has(text_of(page, "users"), r"<b>\x1b[2J eve")

    for i in range(300):
        root(AUTH + "UserAdd", name=f"u{i}", options={"no_password": True})
    names = [user["name"] for user in json.loads(ctl(server, "root", "limits", "-w", "json"))["users"]]
    same((len(names), names), (304, sorted(set(names))))
    same(json.loads(ctl(server, "root", "top", "-w", "json"))["users_total"], 304)
