"""Each proxy leaves a member that has gone silent, and keeps one that only has nothing to say."""

import concurrent.futures
import contextlib
import http.client
import queue
import signal
import socket
import subprocess
import sys
import threading

import pb
from certificates import Certificates
from cluster import Cluster
from damaged import MARKED, Filled, database, flip_in
from grpc_proxies import Proxy, started, stream_of
from harness import MOAT, check, has, run, same, test, wait_for
from network import Namespace, started_in, wait_until_ready
from proxies import Mock, Proxy as V2Proxy, mocks
from tcp_gateways import Gateway
from watching import Stream

LEASE = "/etcdserverpb.Lease/Lease"
SILENT = "no response to requests or health checks"


def freeze(server):
    def stopped():
        with open(f"/proc/{server.process.pid}/status", encoding="utf-8") as status:
            return "(stopped)" in status.read()

    server.process.send_signal(signal.SIGSTOP)
    wait_for(stopped, 30, "the process to stop")


@test("the gRPC proxy leaves a frozen member: reads, watches and leases continue, and no write is repeated",
      tier="ci")
def grpc_leaves(scratch):
    cluster = Cluster(scratch).start()
    first = cluster.follower()
    proxy = started(Proxy(scratch, [first, cluster.leader()], "--dial-keepalive-time=1h"))
    with proxy.client() as client, Stream(client) as watch:
        watch.create(b"k")
        client.call(LEASE + "Grant", ttl=600, id=5)
        requests = queue.Queue()
        renewals = stream_of(client, LEASE + "KeepAlive", iter(requests.get, None))
        leader = cluster.client(cluster.leader())
        freeze(first)
        put = client.method("/etcdserverpb.KV/Put").future(pb.PUT.encode(key=b"once"))
        requests.put({"id": 5})
        leader.put(b"k", b"1")
        same(client.value(b"k"), b"1")
        same(put.exception(30).code().name, "UNAVAILABLE")
        has(put.exception().details(), SILENT, "may have been applied")
        same(next(renewals).ttl, 600)
        requests.put(None)
        same(watch.events(1), ["+k@2"])
        same(client.value(b"once"), None)
    proxy.logs("grpc_proxy.endpoint_silent", first.url)
    proxy.stop()


@test("an idle watch is enough for the gRPC proxy to leave; without a replacement or keepalive, proxies wait",
      tier="ci")
def waiting(scratch):
    server, spare = started(scratch.server()), started(scratch.server(data="spare", log="spare.log"))
    leaving = started(Proxy(scratch, [server, spare], "--dial-keepalive-time=1h"))
    staying = [
        started(Proxy(scratch, [server])),
        started(Proxy(scratch, [server, spare], "--dial-keepalive-time=0")),
        Gateway(scratch, "--endpoints", server.address).up(),
        Gateway(scratch, "--endpoints", f"{server.address},{spare.address}", "--health-checks=false").up(),
    ]
    clients = [proxy.client() for proxy in staying]
    for c in clients:
        c.put(b"a")
    with leaving.client() as client, Stream(client) as watch:
        watch.create(b"k")
        freeze(server)
        puts = [c.method("/etcdserverpb.KV/Put").future(pb.PUT.encode(key=b"a")) for c in clients]
        leaving.logs("grpc_proxy.endpoint_silent")
        watch.quiet(1)
    server.process.send_signal(signal.SIGCONT)
    same(sorted(put.result(30).header.revision for put in puts), [6, 7, 8, 9])


@test("proxies keep a member that answers health checks, however long a request waits", tier="ci")
def keeping(scratch):
    server, spare = started(scratch.server()), started(scratch.server(data="spare", log="spare.log"))
    secure = started(scratch.server(*Certificates(scratch).pair(), data="secure", log="secure.log"))
    grpc = started(Proxy(scratch, [server, spare]))
    gateway = Gateway(scratch, "--endpoints", f"{server.address},{secure.address}").up()
    v2, (member, _) = mocks(scratch, 2)

    def answer_late(request):
        wait_for(lambda: member.served.count("/version") >= 5, 30, "health checks")
        request.answer("late")

    member.act = answer_late
    address = ("127.0.0.1", gateway.port)
    with grpc.client() as client, Stream(client) as watch:
        with socket.create_connection(address), socket.create_connection(address):
            watch.create(b"k")
            same(v2.ask("/v2/keys/a", "PUT", "value=1").body, "late")
    for proxy in (grpc, gateway, v2):
        proxy.stop()
        check(SILENT not in proxy.log(), proxy.log())
    check("rejected connection" not in secure.log(), secure.log())


@test("the v2 proxy leaves a silent member: it repeats a read, fails a write, and breaks off a watch",
      tier="ci")
def v2_leaves(scratch):
    proxy, (first, second) = mocks(scratch, 2)
    over = threading.Event()

    def hang(request):
        if "wait" in request.path:
            request.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        over.wait(60)

    first.act = hang
    with concurrent.futures.ThreadPoolExecutor(3) as threads:
        watch = threads.submit(proxy.ask, "/v2/keys/a?wait=true")
        read = threads.submit(proxy.ask, "/v2/keys/a")
        write = threads.submit(proxy.ask, "/v2/keys/a", "PUT", "value=1")
        wait_for(lambda: len(first.seen) == 3, 30, "the requests")
        del first.pages["/version"]
    over.set()
    same(read.result().body, second.url)
    same(write.result().status, 502)
    has(write.result().headers["Moat-Explain"], SILENT, "may have executed")
    check(isinstance(watch.exception(), http.client.IncompleteRead), watch.exception())
    same([seen[:2] for seen in second.seen], [("GET", "/v2/keys/a")])
    same(proxy.endpoints()[0], second.url)
    proxy.stop()


@test("the gateway closes a frozen member's connections, and uses the member again only when it responds",
      tier="ci")
def gateway_leaves(scratch):
    server, spare = started(scratch.server()), started(scratch.server(data="spare", log="spare.log"))
    gateway = Gateway(scratch, "--endpoints", f"{server.address},{spare.address}", "--retry-delay=1ms").up()
    freeze(server)
    request = b"GET /version HTTP/1.0\r\n\r\n"
    same(gateway.talk(request), b"")
    gateway.logs("deactivated endpoint", SILENT)
    for _ in range(50):
        has(gateway.talk(request), b"etcdserver")
    check('"activated"' not in gateway.log(), gateway.log())
    server.process.send_signal(signal.SIGCONT)
    gateway.logs('"activated"')
    gateway.stop()


@test("the gateway keeps its connection to a relay that ignores half-closes or has stopped listening",
      tier="ci")
def gateway_relays(scratch):
    with contextlib.ExitStack() as stack:
        keep = stack.enter_context
        relays = [keep(socket.create_server(("127.0.0.1", 0))) for _ in range(2)]
        endpoints = ",".join(f"127.0.0.1:{relay.getsockname()[1]}" for relay in relays)
        gateway = Gateway(scratch, "--endpoints", endpoints).up()
        pairs = []
        for relay in relays:
            relay.settimeout(30)
            client = keep(socket.create_connection(("127.0.0.1", gateway.port), 30))
            pairs.append((client, keep(relay.accept()[0])))
        relays[1].close()
        for _ in range(3):  # together longer than the limit for silence
            pairs[0][0].sendall(b"request")
            while not (asking := keep(relays[0].accept()[0])).recv(100):
                pass
            asking.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
            same(asking.recv(1), b"")
        for client, server in pairs:
            server.sendall(b"late")
            same(client.recv(4), b"late")
    check(SILENT not in gateway.log(), gateway.log())


@test("the gateway closes an idle connection to a member whose packets are dropped", tier="ci")
def gateway_idle(scratch):
    host = Namespace(scratch)
    host("nft", "add table cuts; add chain cuts in { type filter hook input priority 0; }")
    wait_until_ready(started_in(scratch, host))
    gateway = Gateway(scratch, "--endpoints", "127.0.0.1:2379,127.0.0.1:2380")
    command = host.inside(gateway.command())
    gateway.command = lambda: command
    gateway.up()

    def keepalives():
        names, values = (line.split() for line in host("cat", "/proc/net/netstat").splitlines()[:2])
        return int(values[names.index("TCPKeepAlive")])

    idle = "import socket; s = socket.create_connection(('127.0.0.1', %d), 40); "
    idle += r"s.sendall(b'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n'); s.makefile().read()"
    with subprocess.Popen(host.inside([sys.executable, "-c", idle % gateway.port])) as client:
        wait_for(keepalives, 30, "a TCP keepalive probe")
        host("nft", "add rule cuts in tcp dport 2379 drop")
        same(client.wait(), 0)
    gateway.logs("deactivated endpoint", SILENT)
    gateway.stop()


@test("the gRPC proxy, the v2 proxy and moat ctl leave a member that repairs its database", tier="ci")
def repairing(scratch):
    cluster = Filled(scratch, 3, "--scrub-interval=0")
    member = cluster.follower()
    spare = started(scratch.server(data="spare", log="spare.log"))
    grpc = started(Proxy(scratch, [member, spare]))
    peer = Mock(scratch)
    peer.members = [member.url]
    v2 = V2Proxy(scratch, [peer.url]).up()
    wait_for(v2.endpoints, 30, "endpoints")
    with grpc.client() as client:
        same(client.value(b"k/marked"), MARKED)
        for other in cluster.others(member):  # so that the repair cannot end
            other.kill()
        flip_in(database(member), MARKED)
        with contextlib.suppress(client.grpc.RpcError):  # the read that finds the damage may fail
            client.range(b"k/marked", serializable=True)
        member.logs("storage.damaged")
        same(client.value(b"k/marked"), None)
        client.put(b"k", b"1")
    peer.members.append(peer.url)
    wait_for(lambda: v2.ask("/v2/keys/a").body == peer.url, 30, "the v2 proxy to move")
    for words in (["put", "k", "2"], ["get", "k"]):
        status, _, err = run([MOAT, "ctl", "--endpoints", f"{member.url},{spare.url}", *words])
        same(status, 0, err)
