"""moat grpc-proxy before moat and before the real etcd, with etcdctl and Google's gRPC library."""

import contextlib
import itertools
import json
import os
import queue
import re
import signal
import socket
import threading
import urllib.error
import urllib.request

import h2
import pb
from certificates import Certificates
from cluster import Cluster
from etcd import Ctl
from grpc_proxies import Proxy, started, stream_of
from harness import MOAT, SANITIZED, check, free_port, has, peer, run, same, test, wait_for
from names import Names
from watching import RESPONSE, Etcd, Stream

LEASE = "/etcdserverpb.Lease/Lease"
AUTH = "/etcdserverpb.Auth/"
WATCHERS = "etcd_debugging_mvcc_watcher_total"


def page(url):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(url, timeout=30) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def metric(server, name):
    path = "/proxy/metrics" if isinstance(server, Proxy) else "/metrics"
    found = re.search(rf"^{re.escape(name)} (\S+)$", page(server.url + path)[1], re.M)
    return float(found[1]) if found else 0


def watchers_become(server, count):
    wait_for(lambda: metric(server, WATCHERS) == count, 30, f"{count} watchers at the cluster")


def revisions(stream, count):
    return [int(event.rsplit("@", 1)[1]) for event in stream.events(count)]


LINES = [
    "put a 1", "put a 2 --prev-kv", "put b 3", "get a", "get a z --consistency=s", "put a 4",
    "get a z --consistency=s", "get a --rev 2", "get a --rev 99", "get b --from-key",
    "put c 5 --lease 7", "lease timetolive 7", "lease revoke 7", "lease keep-alive --once 7",
    "del b --prev-kv", "compact 4", "get a --rev 2", "watch a --rev 2", "lock mutex true",
    "alarm list", "role add r", "role add r", "role list", "user get nobody",
]  # fmt: skip


def transcript(proxy):
    ctl = Ctl(proxy.address)
    wait_for(lambda: ctl.run("get", "x")[0] == 0, 60, "an answer through the proxy")
    found = []
    for line in LINES:
        status, out, err = ctl.run(*line.split())
        found.append((line, status, out, [e for e in err.splitlines() if not e.startswith(b"{")]))
    return found


@test("etcdctl prints the same through it as through etcd's, before moat and before etcd", tier="ci")
def compared(scratch):
    named = scratch.sub("etcd")
    os.symlink(os.path.abspath(MOAT), named)
    real = Proxy(scratch, [started(Etcd(scratch, "3.7"))], program=peer("etcd-3.7/etcd"))
    wanted = transcript(started(real))
    other = Etcd(scratch, "3.7")
    other.data = scratch.sub("other")
    for server in (scratch.server(), other):
        proxy = started(Proxy(scratch, [started(server)], program=named))
        for found, line in zip(transcript(proxy), wanted):
            same(found, line)
        members = [Ctl(p.address).json("member", "list")["members"] for p in (proxy, real)]
        same(json.dumps(members[0]).replace(proxy.address, real.address), json.dumps(members[1]))
        for path in ("/health", "/proxy/health"):
            wait_for(lambda p=proxy.url + path: page(p)[0] == 200, 30, path)
        has(page(proxy.url + "/metrics")[1], "etcd_server_has_leader 1")
        has(Ctl(proxy.address)("snapshot", "save", scratch.sub("copy")), "Snapshot saved")
        proxy.stop()


@test("it knows every flag of etcd's, and says what is wrong with a command line")
def flags_known(scratch):
    ours = run([MOAT, "grpc-proxy", "start", "--help"])[1].decode()
    for version in ("3.4", "3.7"):
        said = run([peer(f"etcd-{version}/etcd"), "grpc-proxy", "start", "--help"])[1].decode()
        has(ours, *[flag + " " for flag in re.findall(r"^ +(--[\w-]+)", said, re.M)], "--namespace")
    for flags, text in (
        (["--resolver-prefix", "p"], "invalid resolver-ttl 0"),
        (["--resolver-ttl", "5"], 'invalid resolver-prefix ""'),
        (["--listen-addr", "127.0.0.1"], "--listen-addr: "),
        (["--metrics-addr", "127.0.0.1:0"], "--metrics-addr: "),
        (["--cert", "c.pem"], "KeyFile and CertFile must both be present"),
        (["--cacert", scratch.sub("none.pem")], "none.pem"),
        (["--tls-min-version", "TLS1.1"], "unexpected TLS version"),
        (["--namespace", "app/\r"], "--namespace: "),
        (["--experimental-leasing-prefix", "l"], "is not supported"),
    ):
        has(Proxy(scratch, [scratch.server()], *flags).sentence(), text)


@test("a proxy whose endpoints lead back to it does not start, also by way of another")
def loops(scratch):
    proxy = Proxy(scratch, [])
    proxy.endpoints = f"localhost:{proxy.port}"
    has(proxy.sentence(), "points back to this proxy")
    other = Proxy(scratch, [proxy])
    proxy.endpoints = other.url
    started(other)
    proxy.spawn()
    wait_for(lambda: not (proxy.alive() and other.alive()), 30, "one of them to end")
    has(proxy.log() + other.log(), "points back to this proxy")


@test("equal watches cost the cluster one, and whoever joins amid writes gets each event once", tier="ci")
def coalesced(scratch):
    for server in (scratch.server(), Etcd(scratch, "3.4"), Etcd(scratch, "3.7")):
        proxy = started(Proxy(scratch, [started(server)]))
        with proxy.client() as client, contextlib.ExitStack() as stack:
            many = stack.enter_context(Stream(client))
            for _ in range(1000):
                many.send(create={"key": b"k"})
            same([many.next().watch_id for _ in range(1000)], list(range(1000)))
            watchers_become(server, 1)
            client.put(b"k")
            same(sorted(many.next().watch_id for _ in range(1000)), list(range(1000)))
            many.close()
            writer = threading.Thread(target=lambda c=client: [c.put(b"k") for _ in range(98)])
            writer.start()
            streams = []
            for start in [0, 2, 50, 100] * 5:
                stream = stack.enter_context(Stream(client))
                stream.send(create={"key": b"k", "start_revision": start})
                streams.append((stream, start or stream.next().header.revision + 1))
                check(not start or stream.next().created)
            writer.join()
            client.put(b"k")
            for stream, start in streams:
                same(revisions(stream, 102 - start), list(range(start, 102)))
            watchers_become(server, 1)
            stack.close()
            watchers_become(server, 0)
        proxy.stop()


@test("progress, compaction, IDs, filters and fragments are each client's own on a shared watch")
def watch_rules(scratch):
    server = started(scratch.server("--watch-progress-notify-interval", "200ms"))
    proxy = started(Proxy(scratch, [server]))
    with proxy.client() as client, Stream(client) as one, Stream(client) as two:
        one.create(b"k")
        two.create(b"k", start_revision=1000)  # must not keep progress from the other
        for _ in range(4):
            client.put(b"other")
        one.send(progress={})
        two.send(progress={})
        told = one.next()
        same((told.watch_id, told.header.revision), (-1, 5))
        client.compact(4)
        same(two.create(b"k", start_revision=3, watch_id=7), 7)
        lost = two.next()
        same((lost.watch_id, lost.canceled, lost.compact_revision), (7, True, 4))
        two.send(create={"key": b"k", "watch_id": 7})
        has(two.next().cancel_reason, "duplicate watch ID")
        two.send(create={"key": b"z", "range_end": b"a"})
        has(two.next().cancel_reason, "watcher range is empty")
        notified = two.create(b"quiet", progress_notify=True)
        told = two.next()
        same((told.watch_id, told.header.revision, told.events), (notified, 5, []))
        with Stream(client) as three:
            three.create(b"k", filters=[0], prev_kv=True)
            client.put(b"k", b"old")
            client.delete(b"k")
            same([e.prev_kv.value for e in three.next().events], [b"old"])
            same(one.events(2), ["+k@6", "-k@7"])
            for key in (b"big1", b"big2", b"big3"):
                client.put(key, bytes(1 << 20))
            three.create(b"big", range_end=b"bih", prev_kv=True, fragment=True)
            client.delete(b"big", range_end=b"bih")
            same([three.next().fragment for _ in range(3)], [True, True, False])
        one.send(cancel={"watch_id": 0})
        check(one.next().canceled)
    proxy.stop()


@test("a client that does not read holds up no other, costs little, and then gets everything", tier="ci")
def slow_reader(scratch):
    server = started(scratch.server())
    proxy = started(Proxy(scratch, [server]))
    count, value = 80, bytes(1 << 20)
    with proxy.client() as client, Stream(client) as fast, proxy.client() as other:
        requests = queue.Queue()
        slow = other.channel.stream_stream("/etcdserverpb.Watch/Watch")(iter(requests.get, None))
        requests.put(b"\x0a\x03\x0a\x01k")
        next(slow)
        fast.create(b"k")
        for i in range(count):
            client.put(b"k", value)
            same(revisions(fast, 1), [i + 2])
        same(metric(proxy, "etcd_grpc_proxy_watchers_coalescing_total"), 0)
        snapshot = other.channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")(b"")
        size = len(next(snapshot))
        fast.quiet(0.5)
        check(SANITIZED or proxy.anon_kb() < 50 << 10, proxy.anon_kb())
        check(size + sum(map(len, snapshot)) > count << 20)
        found = []
        while len(found) < count:
            found += [event.kv.mod_revision for event in RESPONSE.decode(next(slow)).events]
        same(found, list(range(2, count + 2)))
        watchers_become(server, 1)
        slow.cancel()
        requests.put(None)
    proxy.stop()


@test("when its member dies, watches and leases go on at another, and no write is made twice")
def fail_over(scratch):
    cluster = Cluster(scratch).start()
    first = cluster.follower()
    members = [first] + [m for m in cluster.members if m is not first]
    proxy = started(Proxy(scratch, members))
    with proxy.client() as client, Stream(client) as one, Stream(client) as two:
        one.create(b"k")
        two.create(b"k")
        client.call(LEASE + "Grant", ttl=600, id=5)
        wishes = queue.Queue()
        renewals = stream_of(client, LEASE + "KeepAlive", iter(wishes.get, None))
        wishes.put({"id": 5})
        same(next(renewals).ttl, 600)
        client.put(b"k")
        first.process.send_signal(signal.SIGSTOP)
        sent = 'grpc_server_msg_received_total{grpc_method="%s",grpc_service="etcdserverpb.KV",'
        sent += 'grpc_type="unary"}'
        put = client.method("/etcdserverpb.KV/Put").future(pb.PUT.encode(key=b"once"))
        get = client.method("/etcdserverpb.KV/Range").future(pb.RANGE.encode(key=b"k"))
        wait_for(lambda: metric(proxy, sent % "Put") + metric(proxy, sent % "Range") == 3, 30, "them")
        wishes.put({"id": 5})
        cluster.client(members[1]).put(b"k")
        first.kill()
        same(put.exception(30).code().name, "UNAVAILABLE")
        same(get.result(30).count, 1)
        same(next(renewals).ttl, 600)
        wishes.put(None)
        same(client.value(b"once"), None)
        client.put(b"k")
        same([revisions(one, 3), revisions(two, 3)], [[2, 3, 4]] * 2)
        # Or the proxy might connect to the last member just before it dies, and report that loss.
        proxy.process.send_signal(signal.SIGSTOP)
        cluster.kill()
        proxy.process.send_signal(signal.SIGCONT)
        code, text = client.refused(client.range, b"k")
        same(code, "UNAVAILABLE")
        has(text, "no cluster endpoint is available", "refused")
        same(page(proxy.url + "/health")[0], 503)
    proxy.stop()


@test("a watch from revision -1 is refused as by etcd's proxy, also before an etcd that takes it")
def negative_start(scratch):
    server = started(Etcd(scratch, "3.4"))
    said = []
    for program in (MOAT, peer("etcd-3.7/etcd")):
        with started(Proxy(scratch, [server], program=program)).client() as client:
            with Stream(client) as stream:
                stream.send(create={"key": b"k", "start_revision": -1})
                found = stream.next()
                said.append((found.watch_id, found.created, found.canceled, found.cancel_reason))
    same(said[0], said[1])


@test("who wants a leader is told that there is none, as by a member")
def leaderless(scratch):
    cluster = Cluster(scratch, 2, "--election-timeout", "500").start()
    proxy = started(Proxy(scratch, cluster.members[:1]))
    with proxy.client() as client, Stream(client) as patient:
        with Stream(client, metadata=[("hasleader", "true")]) as strict:
            patient.create(b"k")
            strict.create(b"k")
            cluster.members[1].kill()
            same(strict.raw(60), None)
            same(strict.error.details(), "etcdserver: no leader")
        same(patient.create(b"other"), 1)
    proxy.stop()


@test("keep-alives of one lease share renewals, and a revoke is seen at once")
def keep_alives(scratch):
    server = started(scratch.server())
    proxy = started(Proxy(scratch, [server]))
    with proxy.client() as client, server.client() as direct:
        client.call(LEASE + "Grant", ttl=600, id=5)
        calls = [stream_of(client, LEASE + "KeepAlive", [{"id": 5}] * 20) for _ in range(10)]
        same([answer.ttl for call in calls for answer in call], [600] * 200)
        check(metric(proxy, "moat_grpc_proxy_renewals_coalescing_total") >= 100)
        direct.call(LEASE + "Revoke", id=5)
        same([a.ttl for a in stream_of(client, LEASE + "KeepAlive", [{"id": 5}])], [0])
    proxy.stop()


def cached(proxy, read):
    """Read until the cache has answered; return that answer."""

    def hit():
        before = metric(proxy, "etcd_grpc_proxy_cache_hits_total")
        read()
        found = read()
        return metric(proxy, "etcd_grpc_proxy_cache_hits_total") > before and [found]

    return wait_for(hit, 30, "a hit")[0]


@test("what is written through it is never hidden by its cache, and other writes not for long")
def cache(scratch):
    server = started(scratch.server())
    proxy = started(Proxy(scratch, [server], "--experimental-serializable-ordering"))
    with proxy.client() as client, server.client() as direct:

        def read():
            return [kv.value for kv in client.prefix(b"k", serializable=True).kvs]

        client.call(LEASE + "Grant", ttl=600, id=5)
        nested = [{"txn": {"success": [{"put": {"key": b"k2", "value": b"2", "lease": 5}}]}}]
        for write, wanted in (
            (lambda: client.put(b"k1", b"1"), [b"1"]),
            (lambda: client.txn(success=nested), [b"1", b"2"]),
            (lambda: client.call(LEASE + "Revoke", id=5), [b"1"]),
            (lambda: client.delete(b"a", range_end=b"\0"), []),
        ):
            cached(proxy, read)
            write()
            same(read(), wanted)
        direct.put(b"k", b"3")
        wait_for(lambda: read() == [b"3"], 30, "the other write")
        same(client.refused(client.put, b"k", bytes(1600000))[0], "RESOURCE_EXHAUSTED")
    proxy.stop()


def add_users(ctl, *how):
    """root, and alice, who may use the key a, and bob, who may nothing."""
    for name in ("root", "alice", "bob"):
        ctl(*how, "user", "add", f"{name}:secret")
        ctl(*how, "role", "add", name)
        ctl(*how, "user", "grant-role", name, name)
    ctl(*how, "role", "grant-permission", "alice", "readwrite", "a")
    ctl(*how, "auth", "enable")


@test("no user gets out of its cache or its watches what only another may see")
def users(scratch):
    server = started(scratch.server("--bcrypt-cost", "4"))
    proxy = started(Proxy(scratch, [server]))
    add_users(Ctl(proxy.address))
    with proxy.client() as client, server.client() as direct:

        def login(name):
            return [("token", client.call(AUTH + "Authenticate", name=name, password="secret").token)]

        def read(who):
            request = pb.RANGE.encode(key=b"a", serializable=True)
            return client.raw("/etcdserverpb.KV/Range", request, metadata=who)

        root, alice, bob = login("root"), login("alice"), login("bob")
        for who, text in ((bob, "permission denied"), ([], "user name is empty")):
            cached(proxy, lambda: read(alice))
            same(client.refused(read, who)[1], "etcdserver: " + text)
        with contextlib.ExitStack() as stack:
            streams = [stack.enter_context(Stream(client, metadata=w)) for w in (alice, root, bob)]
            streams[0].create(b"a")
            streams[1].create(b"a")
            watchers_become(server, 2)
            revoke = pb.AUTH["UserRevokeRole"][0].encode(name="alice", role="alice")
            direct.raw(AUTH + "UserRevokeRole", revoke, metadata=root)
            for stream in (streams[2], streams[0]):
                stream.send(create={"key": b"a"})
                has(stream.next().cancel_reason, "permission denied")
            change = pb.AUTH["UserChangePassword"][0].encode(name="root", password="other")
            direct.raw(AUTH + "UserChangePassword", change, metadata=root)
            server.stop()
            server.start()
            same(streams[1].raw(), None)  # so that its client logs in again
            same(streams[1].error.code().name, "UNAVAILABLE")
        wait_for(lambda: page(proxy.url + "/health")[0] == 200, 30, "health")
    proxy.stop()


@test("nothing gets out of --namespace, and nothing from outside gets in")
def namespace(scratch):
    server = started(scratch.server())
    proxy = started(Proxy(scratch, [server], "--namespace", "n/"))
    with proxy.client() as client, server.client() as direct, Stream(client) as stream:
        everything = {"key": b"\0", "range_end": b"\0"}
        stream.create(b"", range_end=b"\0")
        for lease in (5, 6):
            client.call(LEASE + "Grant", ttl=600, id=lease)
        for key in (b"a", b"n", b"n0", b"z"):
            direct.put(key, b"outside", lease=5)
        client.put(b"a", b"inside", lease=5)
        same(stream.events(1), ["+a@6"])
        same([kv.key for kv in client.range(**everything).kvs], [b"a"])
        same(client.call(LEASE + "TimeToLive", id=5, keys=True).keys, [b"a"])
        same(client.refused(client.call, LEASE + "Revoke", id=5)[0], "PERMISSION_DENIED")
        same(client.refused(client.put, b"")[1], "etcdserver: key is not provided")
        held = client.call("/v3lockpb.Lock/Lock", name=b"l", lease=6).key
        client.call("/v3electionpb.Election/Campaign", name=b"e", lease=6, value=b"me")
        same((held, client.call("/v3electionpb.Election/Leader", name=b"e").kv.key), (b"l/6", b"e/6"))
        same(stream.events(2), ["+l/6@7", "+e/6@8"])
        lock = pb.METHODS["/v3lockpb.Lock/Lock"][0].encode(name=b"l", lease=5)
        second = client.method("/v3lockpb.Lock/Lock").future(lock)
        same(stream.events(1), ["+l/5@9"])
        second.cancel()
        same(stream.events(1), ["-l/5@10"])
        client.call("/v3lockpb.Lock/Unlock", key=held)
        client.call(LEASE + "Revoke", id=6)
        same(stream.events(2), ["-l/6@11", "-e/6@12"])
        inner = {"success": [{"delete_range": {**everything, "prev_kv": True}}]}
        done = client.txn(compare=[{"key": b"z", "version": 0}], success=[{"txn": inner}])
        same([kv.key for kv in done.responses[0].txn.responses[0].delete_range.prev_kvs], [b"a"])
        same([kv.key for kv in direct.range(**everything).kvs], [b"a", b"n", b"n0", b"z"])
    has(Ctl(proxy.address).refused("snapshot", "save", scratch.sub("copy")), "permission denied")
    proxy.stop()


@test("proxies of moat and of etcd list each other, until one stops; --metrics-addr has no gRPC")
def resolver(scratch):
    server = started(scratch.server())
    flags = ["--resolver-prefix", "proxies", "--resolver-ttl", "60"]
    metrics = f"http://127.0.0.1:{free_port()}"
    ours = started(Proxy(scratch, [server], *flags, "--metrics-addr", metrics))
    real = started(Proxy(scratch, [server], *flags, program=peer("etcd-3.7/etcd")))

    def lists(proxy, *wanted):
        members = Ctl(proxy.address).json("member", "list")["members"]
        found = sorted((m["name"], *m["clientURLs"]) for m in members)
        return found == sorted((socket.gethostname(), p.address) for p in wanted)

    wait_for(lambda: lists(ours, ours, real) and lists(real, ours, real), 30, "both lists")
    has(page(metrics + "/proxy/metrics")[1], "moat_grpc_proxy_connected 1")
    with ours.client(metrics[7:]) as client:
        client.refused(client.put, b"a")
    ours.stop()
    wait_for(lambda: lists(real, real), 30, "the list without it")


@test("it finds its endpoints by SRV records, and follows the cluster's members")
def endpoints(scratch):
    cluster = Cluster(scratch).start()
    first = cluster.follower()
    record = {"SRV": [(0, 0, first.port, "m.one.test")]}
    Names(scratch, {"_etcd-client._tcp.one.test": record, "m.one.test": {"A": ["127.0.0.1"]}})
    flags = ["--discovery-srv", "one.test", "--endpoints-auto-sync-interval", "100ms"]
    proxy = started(Proxy(scratch, [scratch.server()], *flags, "--insecure-discovery"))
    wait_for(lambda: all(m.url in proxy.log() for m in cluster.members), 30, "all members")
    first.kill()
    with proxy.client() as client:
        same(client.value(b"a"), None)
    proxy.stop()


@test("behind it each certificate has its own rights, where the cluster believes it; else it ends")
def identity(scratch):
    certs = Certificates(scratch)
    for name in ("etcd-proxy", "root", "alice", "bob"):
        certs.sign(name, "IP:127.0.0.1")
    secured = [*certs.pair(), "--trusted-ca-file", certs.file("ca.pem")]
    asking = [*secured, "--client-cert-auth", "--bcrypt-cost", "4"]
    real = Etcd(scratch, "3.7", *asking)
    real.listens = lambda: "ready to serve client requests" in real.log()
    for server in (real, scratch.server(*asking, data="doubting")):
        said = Proxy(scratch, [started(server)], *certs.own(name="etcd-proxy")).sentence()
        has(said, "cert has non empty Common Name (etcd-proxy): ", "--trusted-proxy=etcd-proxy")
    server = started(scratch.server(*asking, "--trusted-proxy", "root"))
    add_users(Ctl(server.url), *certs.own(name="root"))
    proxy = started(Proxy(scratch, [server], *secured, *certs.own(name="root")))
    ctl = Ctl(proxy.url)
    ctl(*certs.own(name="alice"), "put", "a", "1")
    same(ctl(*certs.own(name="alice"), "get", "a", "--consistency=s"), "a\n1\n")
    has(ctl.refused(*certs.own(name="bob"), "get", "a", "--consistency=s"), "permission denied")
    ctl(*certs.own(name="bob"), "--user", "root:secret", "put", "b", "1")
    check(run(["curl", "-s", "--cacert", certs.file("ca.pem"), proxy.url + "/health"])[0] != 0)
    proxy.logs("rejected connection on proxy endpoint", "give the client a certificate")
    proxy.stop()
    plain = started(Proxy(scratch, [server], *certs.own(name="root")))
    with plain.client() as client:
        request, claim = pb.RANGE.encode(key=b"a"), [("moat-client", "root")]
        said = client.refused(client.raw, "/etcdserverpb.KV/Range", request, metadata=claim)
        same(said[1], "etcdserver: user name is empty")
    has(page(plain.url + "/metrics")[1], "etcd_server_has_leader 1")
    plain.stop()


@test("with --auto-tls it makes its certificate where etcd's does")
def automatic(scratch):
    proxy = started(Proxy(scratch, [started(scratch.server())], "--auto-tls"))
    made = os.path.join(proxy.data, "fixtures/proxy/cert.pem")
    same(Ctl("https://" + proxy.address)("--cacert", made, "put", "a", "b"), "OK\n")
    proxy.stop()


LOCK = "/v3lockpb.Lock/Lock"
OBSERVE = "/v3electionpb.Election/Observe"


def count_of(server, what, method):
    """Of one of gRPC's counters at a server, or a proxy."""
    path = "/proxy/metrics" if isinstance(server, Proxy) else "/metrics"
    line = rf'^grpc_server_{what}_total{{.*grpc_method="{method}".*}} (\S+)$'
    return sum(map(float, re.findall(line, page(server.url + path)[1], re.M)))


def cancel_many(proxy, frames, count):
    """Begin so many calls, a hundred at a time, and cancel each once the proxy has passed it on."""
    with h2.Wire(proxy.address, timeout=60).settle() as wire:
        for first in range(1, 2 * count, 200):
            streams = range(first, first + 200, 2)
            for out in (
                [frames(s) for s in streams],
                [h2.frame(h2.RST_STREAM, 0, s, h2.CANCEL.to_bytes(4, "big")) for s in streams],
            ):
                # A ping would be one too many: settings are acknowledged, too.
                wire.send(b"".join(out) + h2.frame(h2.SETTINGS, 0, 0))
                check(wire.until(h2.SETTINGS, seconds=60))


@test("however many calls one client cancels, those of others go on")
def cancels(scratch):
    server = started(scratch.server())
    proxy = started(Proxy(scratch, [server]))
    get = h2.header_block(
        (b":method", b"GET"), (b":scheme", b"http"), (b":path", b"/health"), (b":authority", b"p")
    )
    with proxy.client() as client:
        for lease in (5, 6):
            client.call(LEASE + "Grant", ttl=600, id=lease)
        held = client.call(LOCK, name=b"l", lease=5).key
        lock = client.method(LOCK).future(pb.METHODS[LOCK][0].encode(name=b"l", lease=6))
        wait_for(lambda: client.prefix(b"l/").count == 2, 30, "the second in line")
        server.process.send_signal(signal.SIGSTOP)  # it then reads requests and cancels at once
        for _ in range(2):
            cancel_many(proxy, lambda s: h2.request(s, OBSERVE, b"\x0a\x01e"), 7000)
            cancel_many(proxy, lambda s: h2.frame(h2.HEADERS, h2.END_HEADERS | 1, s, get), 7000)
        put = client.method("/etcdserverpb.KV/Put").future(pb.PUT.encode(key=b"k"))
        wait_for(lambda: count_of(proxy, "msg_received", "Put") == 1, 30, "the put")
        server.process.send_signal(signal.SIGCONT)
        put.result(30)
        client.call("/v3lockpb.Lock/Unlock", key=held)
        same(lock.result(30).key, b"l/6")
    proxy.stop()


@test("streams beyond a member's --max-concurrent-streams get connections, and starve no write", tier="ci")
def few_streams(scratch):
    server = started(scratch.server("--max-concurrent-streams", "2"))
    proxy = started(Proxy(scratch, [server], "--namespace", "n/"))
    with proxy.client() as client:
        observe = client.channel.unary_stream(OBSERVE)
        calls = [observe(b"\x0a\x01e", timeout=60) for _ in range(2 * 64)]  # UPLINK_SIDES_MAX
        client.call(LEASE + "Grant", ttl=600, id=5)
        client.put(b"e/5", b"me", lease=5)
        leader = pb.METHODS["/v3electionpb.Election/Leader"][1]
        same({leader.decode(next(call)).kv.key for call in calls}, {b"e/5"})
        waiting = observe(b"\x0a\x01e", timeout=60)
        wait_for(lambda: count_of(proxy, "msg_received", "Observe") == 129, 30, "one more")
        same(page(proxy.url + "/health")[0], 200)
        calls[0].cancel()
        same(leader.decode(next(waiting)).kv.value, b"me")
        code, text = client.refused(next, observe(b"\x0a\x01e", timeout=60))
        same(code, "UNAVAILABLE")
        has(text, "64 connections", "--max-concurrent-streams")
    proxy.stop()


@test("a range comes through it in parts, within --namespace; messages have limits")
def range_stream(scratch):
    server = started(scratch.server())
    proxy = started(Proxy(scratch, [server], "--namespace", "n/"))
    small = started(Proxy(scratch, [server], "--max-recv-bytes", "1000"))
    path = "/etcdserverpb.KV/RangeStream"
    request, reply = pb.METHODS[path]
    keys = [b"%02d" % i for i in range(20)]
    with proxy.client() as client, small.client() as other:
        other.put(b"outside")
        for key in keys:
            client.put(key, bytes(300000))
        call = client.channel.unary_stream(path, response_deserializer=reply.decode)
        parts = list(call(request.encode(key=b"\0", range_end=b"\0"), timeout=60))
        check(len(parts) > 1)
        same([kv.key for part in parts for kv in part.reply.kvs], keys)
        has(other.refused(other.range, b"n/00")[1], "larger than max", "vs. 1000")
        has(client.refused(client.put, b"k", bytes(5 << 20))[1], "larger than max", "vs. 4194304")
        wishes = [{"id": i} for i in range(1, 3001)]  # beyond KEEP_ALIVE_OPEN_MAX
        answers = stream_of(client, LEASE + "KeepAlive", wishes)
        same(sorted(answer.id for answer in answers), list(range(1, 3001)))
    proxy.stop()


@test("no write that it has acknowledged is lost when its member, or it, is killed amid writes")
def killed(scratch):
    cluster = Cluster(scratch).start()
    first = cluster.leader()
    proxy = started(Proxy(scratch, [first] + [m for m in cluster.members if m is not first]))
    acknowledged, done = [], threading.Event()

    def write(client, name):
        for i in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
            try:
                key = b"k/%d/%d" % (name, i)
                client.raw("/etcdserverpb.KV/Put", pb.PUT.encode(key=key), wait_for_ready=True)
                acknowledged.append(key)
            except client.grpc.RpcError:
                done.wait(0.02)

    with proxy.client() as client:
        writers = [threading.Thread(target=write, args=(client, name)) for name in range(4)]
        for writer in writers:
            writer.start()
        try:
            for step in (first.kill, lambda: (proxy.kill(), proxy.start()), done.set):
                wanted = len(acknowledged) + 100
                wait_for(lambda n=wanted: len(acknowledged) >= n, 60, "more writes")
                step()
        finally:
            done.set()
            for writer in writers:
                writer.join()
        kvs = client.prefix(b"k/").kvs
        same(set(acknowledged) - {kv.key for kv in kvs}, set())
        same({kv.version for kv in kvs}, {1})
    proxy.stop()


@test("what it refuses names its own flags, not a server's")
def own_flags(scratch):
    certs = Certificates(scratch)
    server = started(scratch.server())
    secured = [*certs.pair(), "--trusted-ca-file", certs.file("ca.pem")]
    suite = ["--listen-cipher-suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"]
    proxy = started(Proxy(scratch, [server], *secured, *suite))
    curl = ["curl", "-s", "--cacert", certs.file("ca.pem"), proxy.url + "/health"]
    run(curl)
    run([*curl, "--tls-max", "1.2", "--ciphers", "ECDHE-ECDSA-AES256-GCM-SHA384"])
    proxy.logs("--trusted-ca-file", "--listen-cipher-suites")
    proxy.stop()
    said = proxy.log()
    for flags in (
        [*secured, "--listen-cipher-suites", "NONE"],
        [*secured, *suite, "--tls-min-version", "TLS1.3"],
        ["--trusted-ca-file", certs.file("ca.pem")],
        ["--metrics-addr", "https://127.0.0.1:0"],
        [*secured, "--metrics-addr", f"http://{server.address}", "--listen-addr", server.address],
        ["--listen-addr", server.address],
    ):
        said += Proxy(scratch, [server], *flags).refused()
    known = run([MOAT, "grpc-proxy", "start", "--help"])[1].decode()
    same(set(re.findall(r"--[a-z-]+", said)) - set(re.findall(r"--[a-z-]+", known)), set(), said)


@test("it says why a certificate with a common name cannot be used at a port without HTTP")
def without_http(scratch):
    certs = Certificates(scratch)
    flags = [*certs.pair(), "--trusted-ca-file", certs.file("ca.pem"), "--client-cert-auth"]
    flags += ["--listen-client-http-urls", f"https://127.0.0.1:{free_port()}"]
    server = started(scratch.server(*flags, "--trusted-proxy", "client"))
    said = Proxy(scratch, [server], *certs.own()).sentence()
    has(said, "cert has non empty Common Name (client): ", "without --listen-client-http-urls")


@test("it finds members with TLS by SRV, and takes new certificates and revocations as it runs")
def renewals(scratch):
    certs = Certificates(scratch)
    certs.sign("member", "DNS:m.one.test,DNS:one.test")
    certs.sign("other", "DNS:client.example")
    certs.revoke()
    ca = ["--trusted-ca-file", certs.file("ca.pem")]
    trusting = [*ca, "--client-cert-auth", "--trusted-proxy", "client"]
    server = started(scratch.server(*certs.pair("member"), *trusting))
    record = {"SRV": [(0, 0, server.port, "m.one.test")]}
    names = {"_etcd-client-ssl._tcp.one.test": record, "m.one.test": {"A": ["127.0.0.1"]}}
    Names(scratch, names)
    flags = [*certs.pair(), *ca, "--client-crl-file", certs.file("crl.pem"), *certs.own()]
    proxy = started(Proxy(scratch, [scratch.server()], *flags, "--discovery-srv", "one.test"))
    ctl = Ctl(proxy.url)
    ctl(*certs.own(name="other"), "lock", "l", "true")
    certs.authority("new")
    for name, hosts in (("server", "IP:127.0.0.1"), ("client", "DNS:client.example")):
        certs.sign(name, hosts, authority="new")
    server.stop()
    server.flags[server.flags.index(certs.file("ca.pem"))] = certs.file("new.pem")
    server.start()
    anew = [*certs.own(name="other"), "--cacert", certs.file("new.pem")]
    ctl(*anew, "lock", "l", "true")
    certs.revoke("other")
    hasty = [*anew, "--command-timeout", "300ms", "--dial-timeout", "300ms", "get", "a"]
    # On a busy machine the client may give up before its handshake.
    wait_for(lambda: ctl.refused(*hasty) and "--client-crl-file" in proxy.log(), 30, "the refusal")
    proxy.stop()


@test("an idle watch survives compaction, endpoint syncs, and the refusal or removal of another member")
def watch_stays(scratch):
    cluster = Cluster(scratch).start()
    used = cluster.leader()
    gone, other = (m for m in cluster.members if m is not used)
    gone_id, other_id = cluster.member_id(gone), cluster.member_id(other)
    proxy = Proxy(scratch, [], "--endpoints-auto-sync-interval", "300ms")
    proxy.endpoints = f"localhost:{used.port}"  # not the advertised URL
    remove = "/etcdserverpb.Cluster/MemberRemove"
    with started(proxy).client() as client, Stream(client) as watch:
        watch.create(b"idle")
        client.put(b"busy")
        client.compact(client.put(b"busy").header.revision, physical=True)
        proxy.logs_exactly(1, "grpc_proxy.endpoints")
        gone.kill()
        client.put(b"busy")  # meanwhile, the leader notices the closed connections
        same(client.refused(client.call, remove, id=other_id)[1], "etcdserver: unhealthy cluster")
        client.call(remove, id=gone_id)
        proxy.logs_exactly(2, "grpc_proxy.endpoints")
        client.put(b"idle")
        same(watch.events(1), ["+idle@5"])
    same(proxy.log().count("grpc_proxy.connected"), 1)
    proxy.stop()


@test("with --namespace it prefixes lock names, which etcd's proxy does not", tier="ci")
def lock_names(scratch):
    server = started(scratch.server())
    with server.client() as direct:
        for lease, program in ((5, MOAT), (6, peer("etcd-3.7/etcd"))):
            direct.call(LEASE + "Grant", ttl=600, id=lease)
            proxy = started(Proxy(scratch, [server], "--namespace", "shop/", program=program))
            with proxy.client() as client:
                client.call("/v3lockpb.Lock/Lock", name=b"job", lease=lease)
        same([kv.key for kv in direct.range(b"a", range_end=b"z").kvs], [b"job/6", b"shop/job/5"])
