"""The v2 proxy: before clusters of moat and of etcd 3.4, and before members that fail."""

import base64
import http.client
import json
import os
import pathlib
import socket
import threading
import time

from certificates import Certificates
from cluster import Cluster
from harness import MOAT, Server, check, free_port, has, peer, run, same, test, tls_client_context, wait_for
from names import Names
from proxies import Mock, OldEtcd, Proxy, ask, mocks, running_cluster
from sshlab import Lab

NONE = '{"message":"httpproxy: zero endpoints currently available"}'


def unable(count):
    return f'{{"message":"httpproxy: unable to get response from {count} endpoint(s)"}}'


def nowhere():
    return f"http://127.0.0.1:{free_port()}"


def real_proxy(scratch, peers, mode):
    return Proxy(scratch, peers, f"--proxy={mode}", program=[peer("etcd-3.4/etcd")]).up()


def serve_and_fail_over(scratch, kind):
    cluster = running_cluster(scratch, 3, kind)
    peers = sorted(member.peer_url for member in cluster.members)
    proxy = Proxy(scratch, peers[:1], "--proxy=on", program=[MOAT, "server"]).up()
    wait_for(lambda: sorted(proxy.endpoints()) == sorted(m.url for m in cluster.members), 30, "all")
    proxy.logs("proxy: this proxy supports v2 API only!", "endpoints found [")
    same(proxy.stored(), json.dumps({"PeerURLs": peers}, separators=(",", ":")))
    made = proxy.ask("/v2/keys/a", "PUT", "value=1")
    same((made.status, json.loads(made.body)["node"]["value"]), (201, "1"))
    check(made.headers["X-Etcd-Index"] and len(made.headers.get_all("Date")) == 1, made.headers)
    waiter = http.client.HTTPConnection("127.0.0.1", proxy.port, timeout=30)
    waiter.request("GET", "/v2/keys/a?wait=true&stream=true")
    events = waiter.getresponse()
    for value in "23":
        proxy.ask("/v2/keys/a", "PUT", "value=" + value)
        same(json.loads(events.readline())["node"]["value"], value)
    waiter.close()
    first = proxy.endpoints()[0]
    next(member for member in cluster.members if member.url == first).kill()
    wait_for(lambda: '"value":"3"' in proxy.ask("/v2/keys/a").body, 30, "the others to have it")
    check(proxy.endpoints()[0] != first)
    has(proxy.ask("/metrics").body, 'etcd_proxy_requests_total{method="PUT"} 3',
        'etcd_proxy_handled_total{code="201",method="PUT"} 1', "process_cpu_seconds_total",
        'etcd_proxy_handling_duration_seconds_count{method="PUT"} 3')
    proxy.stop()


@test("it finds all members of moat by one, passes on writes and streams, and outlives a member")
def before_moat(scratch):
    serve_and_fail_over(scratch, Server)


@test("it does the same before a cluster of etcd 3.4")
def before_etcd(scratch):
    serve_and_fail_over(scratch, OldEtcd)


@test("its answers and its file are those of etcd 3.4's proxy")
def beside_etcd(scratch):
    real = real_proxy(scratch, [nowhere()], "on")
    same(real.ask("/v2/keys/a")[::2], (503, NONE))
    cluster = running_cluster(scratch, 1, OldEtcd)
    peers = [cluster.members[0].peer_url]
    for mode in ("on", "readonly"):
        pair = real_proxy(scratch, peers, mode), Proxy(scratch, peers, "--proxy", mode).up()
        wait_for(pair[1].endpoints, 30, "endpoints")
        for words in (["/v2/config/local/proxy"], ["/v2/config/local/proxy", "PUT"], ["/version"],
                      ["/v2/keys/none"], ["/v2/keys/none", "DELETE"], ["/v2/keys", "OPTIONS"],
                      ["/v2/keys/none", "HEAD"], ["/v2/members"], ["/nothing"]):
            found = [proxy.ask(*words) for proxy in pair]
            seen = [(a.status, a.body, a.headers["Content-Type"], a.headers["Allow"]) for a in found]
            same(seen[1], seen[0], (mode, words))
        same(pair[1].stored(), pair[0].stored())
    same(pair[1].ask("/v2/keys/a", "PUT", "value=1").status, 501)
    for path in ("/new?size=3", "/ne%77"):
        same(pair[1].ask(path).status, 501, path)
    cluster.kill()
    for proxy in pair:
        same(proxy.ask("/v2/keys/a")[::2], (502, unable(1)))
    has(pair[1].ask("/v2/keys/a").headers["Moat-Explain"], "Connection refused")


@test("members get X-Forwarded-For and nothing that concerns one hop, on one kept connection")
def headers(scratch):
    proxy, (member,) = mocks(scratch, 1)
    member.act = lambda r: r.answer("x", Keep_Alive="timeout=1", X_Etcd_Index="7")
    many = {f"X-{n}": "y" for n in range(60)}
    sent = {"X-Forwarded-For": "192.0.2.1", "Moat-Client": "root", "Connection": "X-Hop", "X-Hop": "1",
            "Authorization": "Basic eDp5", "Proxy-Authorization": "secret", **many}
    answer = proxy.ask("/v2/keys/%C3%A4?x=1", "PUT", iter([b"val", b"ue=1"]), sent)
    same((answer.headers["X-Etcd-Index"], answer.headers["Keep-Alive"]), ("7", None))
    method, path, got, body, _ = member.seen[0]
    same((method, path, body), ("PUT", "/v2/keys/%C3%A4?x=1", b"value=1"))
    same((got["X-Forwarded-For"], got.get_all("Moat-Client")), ("192.0.2.1, 127.0.0.1", [""]))
    same([got[name] for name in ("Authorization", "X-59", "X-Hop", "Proxy-Authorization")],
         ["Basic eDp5", "y", None, None])
    for _ in range(20):
        proxy.ask("/v2/keys/a", "PUT", "value=1")
    check(len({seen[4] for seen in member.seen}) <= 2, "one may have been busy with /health")
    status, out, _ = run(["curl", "-s", "--http2-prior-knowledge", proxy.url + "/v2/keys/a", "-d", "b"])
    same((status, out, member.seen[-1][3]), (0, b"x", b"b"))
    with proxy.client() as client:
        has(client.refused(client.status)[1], "this proxy supports v2 API only!")
    same(proxy.ask("/v2/keys/a", "PUT", "v" * (16 * 2**20 + 1)).status, 413)


@test("--cors and --host-whitelist hold at the proxy, too")
def pages(scratch):
    proxy, (member,) = mocks(scratch, 1, "--cors=http://a.test", "--host-whitelist=127.0.0.1")
    member.act = lambda r: r.answer("x", Access_Control_Allow_Origin="*")
    for origin, allowed, status in (("http://a.test", ["*"], 200), ("http://b.test", None, 403)):
        found = proxy.ask("/v2/keys/a", headers={"Origin": origin})
        same(found.headers.get_all("Access-Control-Allow-Origin"), allowed)
        same(proxy.ask("/v2/keys/a", "PUT", "value=1", {"Origin": origin}).status, status)
    same(proxy.ask("/v2/keys/a", headers={"Host": "b.test"}).status, 421)


@test("a write that was not sent goes to the next member; one that may have been is not repeated")
def once(scratch):
    proxy, (dead, losing, good) = mocks(scratch, 3, "--proxy-failure-wait=0")
    dead.kill()
    losing.act = lambda request: request.hang_up()
    lost = proxy.ask("/v2/keys/a", "POST", "value=1")
    same(lost[::2], (502, unable(2)))
    has(lost.headers["Moat-Explain"], losing.url, "may have executed it")
    same((len(losing.seen), good.seen), (1, []))
    for _ in range(5):  # it has closed the kept connection, which is nobody's failure
        same(proxy.ask("/v2/keys/a", "POST", "value=2")[::2], (200, good.url))
        good.hang_up()
    same(len(good.seen), 5)
    same(proxy.ask("/v2/keys/a").status, 200)
    good.act, losing.act = losing.act, lambda request: request.answer("next")
    same(proxy.ask("/v2/keys/a", "DELETE").status, 502, "on a kept connection")
    same([seen[0] for seen in good.seen + losing.seen].count("DELETE"), 1)
    same(proxy.ask("/v2/keys/a")[::2], (200, "next"), "a read may be repeated")


@test("an endpoint that has failed is held off for --proxy-failure-wait, and then used again")
def hold_off(scratch):
    for wait, flags in ((False, ["--proxy-failure-wait=600000"]), (True, ["--proxy-failure-wait=200"])):
        proxy, (member,) = mocks(scratch, 1, *flags)
        member.kill()
        same(proxy.ask("/v2/keys/a")[::2], (502, unable(1)))
        member.start()
        if wait:
            wait_for(lambda p=proxy: p.ask("/v2/keys/a").status == 200, 30, "the end of the hold")
            continue
        same((proxy.ask("/v2/keys/a")[::2], proxy.endpoints()), ((503, NONE), []))
        has(proxy.ask("/metrics").body, 'moat_proxy_endpoints{state="held"} 1',
            'etcd_proxy_dropped_total{method="GET",proxying_error="zero_endpoints"} 1')


@test("a member that is silent, reads nothing, or breaks off its answer, is not waited for")
def timeouts(scratch):
    over = threading.Event()
    proxy, (member,) = mocks(scratch, 1, "--proxy-failure-wait=0")
    member.act = lambda r: (r.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
                                          b"2\r\nab\r\n"), r.hang_up())
    same(run(["curl", "-s", proxy.url + "/v2/keys/a"])[:2], (18, b"ab"), "it must not look whole")
    member.act = lambda _: over.wait(60)
    proxy = Proxy(scratch, [member.url], "--proxy-read-timeout=1000").up()
    wait_for(proxy.endpoints, 30, "endpoints")
    has(proxy.ask("/v2/keys/a").headers["Moat-Explain"], "--proxy-read-timeout")
    over.set()
    with socket.create_server(("127.0.0.1", free_port())) as deaf:
        member.members = [f"http://127.0.0.1:{deaf.getsockname()[1]}"]
        proxy = Proxy(scratch, [member.url], "--proxy-write-timeout=200").up()
        wait_for(proxy.endpoints, 30, "endpoints")
        has(proxy.ask("/v2/keys/a", "PUT", "v" * 15000000).headers["Moat-Explain"],
            "--proxy-write-timeout")


@test("a member that takes no connection within --proxy-dial-timeout costs no write")
def dial_timeout(scratch):
    member = Mock(scratch)
    # The kernel answers nobody while the one place in this queue is taken.
    with socket.create_server(("127.0.0.1", free_port()), backlog=0) as full, \
            socket.create_connection(full.getsockname()):
        member.members = [f"http://127.0.0.1:{full.getsockname()[1]}"]
        proxy = Proxy(scratch, [member.url], "--proxy-dial-timeout=200", "--proxy-failure-wait=0").up()
        wait_for(proxy.endpoints, 30, "endpoints")
        answer = proxy.ask("/v2/keys/a", "PUT", "value=1")
    same(answer[::2], (502, unable(1)))
    has(answer.headers["Moat-Explain"], member.members[0], "--proxy-dial-timeout")
    check("may have executed" not in answer.headers["Moat-Explain"], answer.headers)


@test("a body that is too large for a proxy is refused, and reaches no member")
def large(scratch):
    proxy, (member,) = mocks(scratch, 1)
    pathlib.Path(scratch.sub("body")).write_bytes(b"v" * ((16 << 20) + 1))
    said = run(["curl", "-si", "-XPUT", "--data-binary", "@" + scratch.sub("body"), proxy.url + "/v2/keys/a"])
    has(said[1].decode(), " 413 ", "at most 16 MiB")
    same(member.seen, [])


@test("--listen-metrics-urls has a proxy's metrics and health, and passes nothing on")
def metrics(scratch):
    port = free_port()
    proxy, (member,) = mocks(scratch, 1, f"--listen-metrics-urls=http://127.0.0.1:{port}",
                             "--proxy-failure-wait=600000")
    same(proxy.ask("/v2/keys/a").status, 200)
    has(ask(port, "/metrics").body, 'etcd_proxy_requests_total{method="GET"} 1')
    same((ask(port, "/v2/keys/a").status, len(member.seen)), (404, 1))
    same(ask(port, "/health")[::2], (200, '{"health":"true"}'))
    member.kill()
    same(proxy.ask("/v2/keys/a").status, 502)
    same(ask(port, "/health")[::2], (503, '{"health":"false"}'))


@test("with --ssh-url a proxy reaches peers and endpoints through that host, also after its restart")
def bastion(scratch):
    lab = Lab(scratch, "ann", "etcd")
    lab.authorize("etcd", lab.key("ann"), 'permitopen="localhost:2379",permitopen="localhost:2380"')
    sshd = lab.hub()
    lab.start("moat server", "etcd").logs("ready to serve client requests")
    lab.start("moat proxy --initial-cluster m=http://localhost:2380 --ssh-url etcd@etcdserver "
              "--listen-client-urls http://127.0.0.1:8080 --proxy-failure-wait 0 "
              "--proxy-dial-timeout 30000", "ann").logs("v2 proxy started listening", "endpoints found")
    same(ask(8080, "/v2/keys/a", "PUT", "value=1").status, 201)
    sshd.kill()
    wait_for(lambda: ask(8080, "/v2/keys/a").status == 502, 30, "the only way to be cut")
    lab.hub()
    wait_for(lambda: '"value":"1"' in ask(8080, "/v2/keys/a").body, 30, "the way to be back")


@test("a client that does not read holds up its member, not memory; one that goes ends its wait")
def back_pressure(scratch):
    proxy, (member,) = mocks(scratch, 1)
    piece, count, sent, gone = os.urandom(2**20), 128, [], threading.Event()

    def flood(request):
        request.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (count << 20))
        for _ in range(count):
            sent.append(request.wfile.write(piece))

    def stands_still():
        before = len(sent)
        time.sleep(0.3)
        return 0 < before == len(sent)

    member.act = flood
    before_kb = proxy.anon_kb()
    client = http.client.HTTPConnection("127.0.0.1", proxy.port, timeout=30)
    client.request("GET", "/v2/keys/large")
    wait_for(stands_still, 30, "the member to be held up")
    check(len(sent) < count and proxy.anon_kb() < before_kb + 16384, len(sent), proxy.anon_kb())
    answer = client.getresponse()
    check(all(answer.read(len(piece)) == piece for _ in range(count)), "the bytes differ")
    member.act = lambda r: (r.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"),
                            r.rfile.read(1), gone.set(), r.hang_up())
    client.request("GET", "/v2/keys/a?wait=true")
    client.getresponse().close()
    client.close()
    check(gone.wait(30), "the member still waits")


@test("members that come and go are followed, the file outlives the flags, and the sick go last")
def follows(scratch):
    old, new = Mock(scratch), Mock(scratch)
    proxy = Proxy(scratch, [old.url], "--proxy-refresh-interval=50").up()
    same(wait_for(proxy.endpoints, 30, "endpoints"), [old.url])
    listed = [{"peerURLs": [new.url], "clientURLs": [new.url]},
              {"peerURLs": [new.url], "clientURLs": [nowhere()], "isLearner": True}]
    old.pages["/members"] = json.dumps(listed)
    wait_for(lambda: proxy.endpoints() == [new.url], 30, "the new member")
    new.pages["/members"] = "<html>"
    proxy.logs("returned HTML for /members")
    same(proxy.ask("/v2/keys/a")[::2], (200, new.url), "what was known stays")
    proxy.stop()
    del new.pages["/members"]
    new.members = [new.url, old.url]
    proxy.program = [MOAT, "server", "--advertise-client-urls", proxy.url]
    proxy.peers = [nowhere()]
    proxy.start()
    proxy.logs("already initialized as proxy before", "which overrides the flags")
    first, second = wait_for(proxy.endpoints, 30, "endpoints")
    (old if first == old.url else new).pages["/health"] = "<html>"
    wait_for(lambda: proxy.endpoints() == [second, first], 30, "the other one to go first")
    proxy.logs("the response to /health is not JSON")


@test("a peer URL that is dead, a web server's or a client URL is named, with what is wrong")
def no_cluster(scratch):
    web, other, large, server = Mock(scratch), Mock(scratch), Mock(scratch), scratch.server()
    web.pages["/members"] = "\n<!DOCTYPE html><title>Log in</title>"
    other.pages["/members"] = '[{"peerURLs": 3}]'
    large.pages["/members"] = "[" + " " * 2**20
    server.start()
    for url, cause in ((nowhere(), "Connection refused"), (web.url, "it is a web server"),
                       (other.url, "invalid member list"), (large.url, "too large"),
                       (server.url, "check that it is a peer URL")):
        proxy = Proxy(scratch, [url]).up()
        proxy.logs("failed to get cluster from remote peers", cause)
        answer = proxy.ask("/v2/keys/a")
        same(answer[::2], (503, NONE))
        has(answer.headers["Moat-Explain"], url, cause)
    proxy = Proxy(scratch, [web.url]).up()
    del web.pages["/members"]
    wait_for(proxy.endpoints, 25, "a cluster that comes late, before the usual interval is over")


@test("an endpoint that leads back to the proxy, also through another one, is passed over")
def loops(scratch):
    member = Mock(scratch)
    one, two = Proxy(scratch, [member.url]), Proxy(scratch, [member.url])
    member.members = [one.url]
    wait_for(one.up().endpoints, 30, "endpoints")
    answer = one.ask("/v2/keys/a", "PUT", "value=1")
    same(answer[::2], (502, unable(1)))
    has(answer.headers["Moat-Explain"], "points back to this proxy")
    member.members = [two.url]
    three = Proxy(scratch, [])
    three.peers = [three.url]
    three.up().logs("failed to get cluster from remote peers")
    wait_for(lambda: "points back" in three.ask("/").headers["Moat-Explain"], 30, "the cause")
    four, five = Proxy(scratch, []), Proxy(scratch, [])
    four.peers, five.peers = [five.url], [four.url]
    four.up()
    five.up().logs("is another proxy: configure each proxy with the peer URLs of members")
    one.stop()
    wait_for(one.up().endpoints, 30, "endpoints")
    member.members = [one.url]
    wait_for(two.up().endpoints, 30, "endpoints")
    has(one.ask("/v2/keys/a", "PUT", "value=1").headers["Moat-Explain"], "points back to this proxy")
    same(member.seen, [])


@test("a broken file is refused with the way out; a member's directory stays a member's")
def directories(scratch):
    member = Mock(scratch)
    proxy = Proxy(scratch, [nowhere()])
    os.makedirs(os.path.dirname(proxy.file))
    for text in ("", '{"PeerURLs":["http://a:1"', '{"PeerURLs":[]}', '{"PeerURLs":["a:1"]}', "\0" * 9):
        pathlib.Path(proxy.file).write_text(text, encoding="utf-8")
        has(proxy.sentence(), proxy.file, "Remove the file")
    pathlib.Path(proxy.file).write_bytes(f'\ufeff{{"PeerURLs":\r\n["{member.url}"]}}\r\n'.encode())
    same(wait_for(proxy.up().endpoints, 30, "endpoints"), [member.url])
    second = Proxy(scratch, [member.url])
    second.port = proxy.port
    has(second.sentence(), "the port is in use by another program")
    check(not os.path.exists(second.data), "a start that failed has left a directory")
    server = scratch.server()
    server.start()
    server.stop()
    has(Proxy(scratch, [member.url], data=server.data).sentence(), "data directory of a cluster member")
    server.flags = ["--proxy=on"]
    server.start()
    server.logs("already initialized as member before", "ready to serve client requests")
    server.stop()
    os.mkdir(os.path.join(server.data, "proxy"))
    has(server.sentence(), "invalid datadir. Both member and proxy directories exist.")
    same(run([MOAT, "proxy", "--help"])[1].count(b"--proxy-"), 5)


@test("a full disk keeps the proxy from writing its file, not from serving")
def full_disk(scratch):
    member, disk = Mock(scratch), scratch.tmpfs("disk", "size=64k")
    pathlib.Path(disk, "filler").write_bytes(bytes(65536))
    proxy = Proxy(scratch, [member.url], "--proxy-refresh-interval=50", data=disk).up()
    proxy.logs("proxy failed to write cluster file", "no space left")
    same(proxy.ask("/v2/keys/a").status, 200)
    os.remove(os.path.join(disk, "filler"))
    wait_for(lambda: os.path.exists(proxy.file), 30, "the file")


def context(made, name=None):
    tls = tls_client_context(made.file("ca.pem"))
    if name:
        tls.load_cert_chain(made.file(name + ".pem"), made.file(name + ".key"))
    return tls


@test("each client keeps its own rights behind a proxy that is trusted; one that is not says so")
def identity(scratch):
    made = Certificates(scratch)
    for name in ("front", "other", "root", "ann"):
        made.sign(name, "IP:127.0.0.1")
    trust = ["--trusted-ca-file", made.file("ca.pem")]
    cluster = Cluster(scratch, 1, *made.pair(), *trust, "--client-cert-auth", "--bcrypt-cost=4",
                      "--trusted-proxy=front")
    server = cluster.members[0]
    server.start()
    root = context(made, "root")
    role = {"role": "a", "permissions": {"kv": {"read": ["/a*"], "write": ["/a*"]}}}
    for path, body in (("users/root", {"user": "root", "password": "r"}), ("roles/a", role),
                       ("users/ann", {"user": "ann", "password": "p", "roles": ["a"]}),
                       ("users/front", {"user": "front", "password": "p", "roles": ["root"]}),
                       ("roles/guest", {"role": "guest"}), ("enable", {})):
        done = ask(server.port, "/v2/auth/" + path, "PUT", json.dumps(body), tls=root)
        check(done.status < 300, path, done)
    proxy = Proxy(scratch, [server.peer_url], *made.pair("front"), *trust).up()
    proxy.logs("proxy.trusted")
    login = {"Authorization": "Basic " + base64.b64encode(b"root:r").decode()}
    for name, key, sent, status in (("ann", "a", {}, 201), ("ann", "b", {}, 401),
                                    ("ann", "b", {"Moat-Client": "root"}, 401),
                                    ("client", "a", {}, 401), ("root", "b", {}, 201),
                                    ("ann", "c", login, 201)):
        found = proxy.ask("/v2/keys/" + key, "PUT", "value=1", sent, context(made, name))
        same(found.status, status, (name, key, sent, found.body))
    plain = Proxy(scratch, [server.peer_url], "--client-cert-file", made.file("front.pem"),
                  "--client-key-file", made.file("front.key"), *trust).up()
    plain.logs("proxy.trusted")
    same(plain.ask("/v2/keys/b").status, 401, "nobody does not get the proxy's rights")
    Proxy(scratch, [server.peer_url], *made.pair("other"), *trust).up().logs("proxy.not_trusted")


@test("with --grpc-gateway-cert-auth, a forwarded JSON call runs as the proxy, unless the proxy is trusted")
def gateway_identity(scratch):
    made = Certificates(scratch)
    for name in ("front", "other", "ann", "root"):
        made.sign(name, "IP:127.0.0.1")
    trust = ["--trusted-ca-file", made.file("ca.pem")]
    server = Cluster(scratch, 1, *made.pair(), *trust, "--client-cert-auth", "--grpc-gateway-cert-auth",
                     "--trusted-proxy=front").members[0]
    server.start()
    steps = [("user/add", {"name": name, "options": {"no_password": True}}) for name in ("root", "other")]
    steps += [("user/grant", {"user": name, "role": "root"}) for name in ("root", "other")]
    for path, body in (*steps, ("enable", {})):
        done = ask(server.port, "/v3/auth/" + path, "POST", json.dumps(body), tls=context(made, "root"))
        same(done.status, 200, path)

    def put(proxy, name, **sent):
        return proxy.ask("/v3/kv/put", "POST", '{"key": "YQ=="}', sent, context(made, name)).status

    front, other = (Proxy(scratch, [server.peer_url], *made.pair(name), *trust).up()
                    for name in ("front", "other"))
    same([put(front, "root"), put(front, "ann"), put(front, "ann", **{"Moat-Client": "root"})],
         [200, 403, 403])
    same([put(other, "ann"), put(other, "ann", Origin="https://x"), put(front, "root", Origin="https://x")],
         [200, 400, 400])


@test("its listener explains refusals, and both sides take new certificates without a start")
def certificates(scratch):
    made = Certificates(scratch)
    made.authority("stranger")
    made.sign("front", "IP:127.0.0.1", authority="stranger")
    trust = ["--trusted-ca-file", made.file("ca.pem")]
    server = Cluster(scratch, 1, *made.pair(), *trust).members[0]
    server.start()
    proxy = Proxy(scratch, [server.peer_url], *made.pair("front"), *trust, "--proxy-failure-wait=0")
    proxy.up().logs("endpoints found")
    curl = ["curl", "-s", "-D-", proxy.url + "/version"]
    own = ["--cert", made.file("client.pem"), "--key", made.file("client.key")]
    check(run([*curl, "--cacert", made.file("stranger.pem")])[0] != 0, "let in without a certificate")
    proxy.logs("rejected connection", "--trusted-ca-file")
    has(run([*curl, *own, "--cacert", made.file("stranger.pem")])[1].decode(), " 502", server.url)
    made.sign("front", "IP:127.0.0.1")
    wait_for(lambda: b"etcdserver" in run([*curl, *own, "--cacert", made.file("ca.pem")])[1], 30,
             "the new certificate")


@test("it warns when it takes any certificate of a member")
def unverified(scratch):
    member = Mock(scratch)
    for flags in ([], ["--auto-tls"], ["--peer-auto-tls"]):
        proxy = Proxy(scratch, [member.url], *flags).up()
        proxy.logs("v2 proxy started listening")
        same("proxy.unverified" in proxy.log(), bool(flags), flags)


@test("it finds its cluster by a domain's SRV records")
def by_records(scratch):
    member = Mock(scratch)
    Names(scratch, {"_etcd-server._tcp.one.test": {"SRV": [(0, 0, member.port, "m.one.test")]},
                    "m.one.test": {"A": ["127.0.0.1"]}})
    proxy = Proxy(scratch, [], "--discovery-srv=one.test").up()
    same(wait_for(proxy.endpoints, 30, "endpoints"), [member.url])
    has(Proxy(scratch, [], "--discovery-srv=none.test").sentence(), "none.test")


@test("a server for which a token has no place becomes a proxy with --discovery-fallback=proxy")
def fallback(scratch):
    service, member = scratch.server(), Mock(scratch)
    service.start()
    ask(service.port, "/v2/keys/token/_config/size", "PUT", "value=1")
    ask(service.port, "/v2/keys/token/1", "PUT", f"value=one%3D{member.url}")
    own = nowhere()
    flags = ["--discovery", service.url + "/v2/keys/token", "--discovery-fallback=proxy"]
    flags += ["--listen-peer-urls", own, "--initial-advertise-peer-urls", own]
    late = Proxy(scratch, [], *flags, program=[MOAT, "server"]).up()
    late.logs("falling back to proxy")
    same(wait_for(late.endpoints, 30, "endpoints"), [member.url])
    late.stop()
    ask(service.port, "/v2/keys/free/_config/size", "PUT", "value=1")
    pathlib.Path(scratch.sub("taken")).touch()
    flags = [*flags, "--discovery", service.url + "/v2/keys/free"]
    blocked = Proxy(scratch, [], *flags, "--listen-peer-urls", "unix://" + scratch.sub("taken"),
                    program=[MOAT, "server"])
    has(blocked.sentence(), "the path exists and is not a socket")
    check("falling back" not in blocked.log(), "only a full cluster makes a proxy")
    service.stop()
    same(wait_for(late.up().endpoints, 30, "endpoints"), [member.url], "by its file")


@test("a proxy with peer certificates asks an http peer URL only if --initial-cluster has one")
def http_peers(scratch):
    certificates, plain = Certificates(scratch), Mock(scratch)
    pair = ["--peer-cert-file", certificates.file("server.pem"), "--peer-key-file", certificates.file("server.key")]
    secure = [*pair, "--peer-trusted-ca-file", certificates.file("ca.pem")]
    member = Cluster(scratch, 1, *pair, scheme="https").start().members[0]
    added = run([MOAT, "ctl", "--endpoints", member.url, "member", "add", "m2", "--learner", "--peer-urls", nowhere()])
    same(added[0], 0, added)
    proxy = Proxy(scratch, [member.peer_url], *secure).up()
    same(wait_for(proxy.endpoints, 30, "endpoints"), [member.url])
    same(json.loads(proxy.stored())["PeerURLs"], [member.peer_url])
    proxy.kill()
    pathlib.Path(proxy.file).write_text(json.dumps({"PeerURLs": [plain.url]}), encoding="utf-8")
    has(proxy.sentence(), "needs https peer URLs", plain.url, proxy.file)
    same(plain.connections, [])
    chosen = Proxy(scratch, [plain.url], *secure).up()
    same(wait_for(chosen.endpoints, 30, "endpoints"), [plain.url])
