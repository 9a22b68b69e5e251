"""Members that find each other by a token: at a URL, or in a v3 store; beside the real etcd."""

import base64
import hashlib
import http.server
import json
import os
import select
import shutil
import signal
import socket
import socketserver
import ssl
import threading

import etcd
from certificates import Certificates
from cluster import Etcd
from discovery_lab import Etcd34, Seekers, curl, entries, says, v2_service, v2_token
from harness import MOAT, check, free_port, has, run, same, test, wait_for
from proxies import Proxy
from tls_servers import Secured

WAITS = "found peers from discovery server; waiting for more"
RETRIES = "retry connecting to discovery service"


@test("members begin by a token at an etcd 3.4, with the entries and IDs of etcd's own (D3)")
def by_url(scratch):
    service = v2_service(scratch)
    url = v2_token(service, "token", 3)
    real = Seekers(scratch, 3, "--discovery", url, kind=Etcd34).start()
    wanted = real.ids(), entries(url)
    real.kill()
    curl("-XDELETE", url + "?recursive=true")
    v2_token(service, "token", 3)
    ours = Seekers(scratch, 3, "--discovery", url, places=real).start()
    same((ours.ids(), entries(url)), wanted)
    ours.client(ours.members[0]).put(b"a", b"1")
    has(Seekers(scratch, 1, "--discovery", url).members[0].sentence(), "discovery: cluster is full")

    first, second, _ = ours.members
    ours.lose_data(first)
    has(first.sentence(), "has already been bootstrapped")
    service.kill()  # it counts at a first start only
    second.stop()
    os.truncate(second.log_path, 0)
    ours.start_member(second)
    same(ours.client(second).value(b"a"), b"1")
    check(not any(word in second.log() for word in ("discovery.", "without_effect")), second.log())


@test("who waits for the others outlasts its service, a signal and a crash, and then goes on", tier="ci")
def patience(scratch):
    service = v2_service(scratch)
    url = v2_token(service, "token", 2)
    cluster = Seekers(scratch, 2, "--discovery", url)
    first, second = cluster.members
    service.kill()
    says(first.spawn(), RETRIES, "connection refused")
    first.stop(signal.SIGINT)
    first.spawn()
    service.start()
    says(first, "found self from discovery server", WAITS, "needed-peers=1")
    first.stop()
    check(not os.path.exists(first.data) and "registry/token" not in first.log(), first.log())
    for end in (first.kill, service.kill):
        os.truncate(first.log_path, 0)
        says(first.spawn(), WAITS)
        end()
    says(first, RETRIES)
    service.start()
    second.spawn()
    cluster.caught_up(first, second)
    same(len(entries(url)), 2)


@test("a first start that was cut off between its files does not begin a cluster of one")
def cut_off(scratch):
    service = v2_service(scratch)
    cluster = Seekers(scratch, 2, "--discovery", v2_token(service, "token", 2))
    first, second = cluster.members
    says(second.spawn(), WAITS)
    second.kill()
    first.start(ready=False)  # without the other nothing is agreed on, so its data are as they were made
    first.kill()
    shutil.rmtree(first.data + "/moat/wal")
    own = first.flags
    first.flags = [*own[:-1], v2_token(service, "other", 1)]
    has(first.sentence(), "an interrupted first start")
    first.flags = own
    cluster.start()
    same(len({cluster_id for cluster_id, _ in cluster.ids()}), 1)
    same(len(cluster.ctl().json("member", "list")["members"]), 2)


@test("a token that cannot be used is refused in etcd's words, and is not spoiled (D3, D7)")
def refusals(scratch):
    service = v2_service(scratch)
    url = v2_token(service, "token", 3)
    first = Seekers(scratch, 1, "--discovery", url).members[0]
    says(first.spawn(), WAITS)
    same_urls = ["--name", "m2", "--initial-advertise-peer-urls", first.peer_url]
    for flags, said in (
        ([url], "discovery: found duplicate name"),
        ([url, *same_urls], "discovery: found duplicate id"),
        ([url + "x"], "discovery: size key not found"),
        ([v2_token(service, "bad", "three")], "discovery: size key is bad"),
        ([service.url + "/token"], "discovery: bad discovery endpoint"),
        ([service.url], "discovery: invalid URL"),
        ([url, "--discovery-proxy", "socks5://127.0.0.1:1"], "invalid proxy address"),
        ([url, "--initial-cluster-state", "existing"], "`member add`"),
        ([url, "--discovery-srv", "x.test"], "multiple discovery or bootstrap flags are set"),
        ([url, "--name", "m3", "--listen-peer-urls", service.url], "cannot listen on"),
    ):
        member = Seekers(scratch, 1, "--discovery", *flags).members[0]
        has(member.sentence(), said)
        check(not os.path.exists(member.data), said)
    same(list(entries(url).values()), [f"m1={first.peer_url}"])
    curl("-XDELETE", url + "?recursive=true")
    same(first.process.wait(60), 1)
    first.logs("discovery: size key not found")


@test("a proxy waits for a token's cluster without taking a place, and one too many becomes one (D6)")
def proxies(scratch):
    service = scratch.server()
    service.start()
    service.client().put(b"/_etcd/registry/blue/_config/size", b"1")
    by_token = ["--discovery-token", "blue", "--discovery-endpoints", service.url]
    by_url = ["--discovery", v2_token(service, "token", 1)]
    for flags in (by_token, by_url):
        proxy = Proxy(scratch, [], *flags)
        says(proxy.spawn(), WAITS)
        member = Seekers(scratch, 1, *flags).start().members[0]
        wait_for(proxy.listens, 60, "the proxy")
        wait_for(lambda p=proxy, m=member: p.endpoints() == [m.url], 60, "its endpoint")
    late = Seekers(scratch, 1, *by_url, "--discovery-fallback", "proxy").members[0]
    late.start(ready=False)
    late.logs("discovery cluster is full, falling back to proxy")
    curl("-XPUT", late.url + "/v2/keys/a", "-d", "value=1")
    has(curl(member.url + "/v2/keys/a"), '"value":"1"')
    same(len(entries(by_url[1])), 1)


class Forwarder(socketserver.StreamRequestHandler):
    """An HTTP proxy for ann, which knows one server, by whatever name it is asked for."""

    rbufsize = 0

    def handle(self):
        head = [self.rfile.readline()]
        while head[-1].strip():
            head.append(self.rfile.readline())
        login = b"Basic " + base64.b64encode(b"ann:p@ss")
        if not any(line.lower().startswith(b"proxy-auth") and login in line for line in head):
            self.wfile.write(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
            return
        self.server.asked.append(head[0].decode())
        with socket.create_connection(self.server.target) as onward:
            if head[0].startswith(b"CONNECT"):
                self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            else:
                onward.sendall(b"".join(head))
            other = {onward: self.request, self.request: onward}
            while True:
                ready = select.select(list(other), [], [])[0][0]
                if not (piece := ready.recv(65536)):
                    return
                other[ready].sendall(piece)


@test("--discovery-proxy is the way to a token, with TLS and without")
def through_proxy(scratch):
    made = Certificates(scratch)
    made.sign("server", "DNS:localhost,IP:127.0.0.1")
    secure = Secured(scratch, made, "secure", "--enable-v2")
    secure.start()
    nowhere = f"localhost:{free_port()}"
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Forwarder) as proxy:
        proxy.daemon_threads = True
        proxy.handle_error = lambda *_: None  # members hang up
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        at = f"127.0.0.1:{proxy.server_address[1]}"
        for service, asked in ((v2_service(scratch), f"GET http://{nowhere}/v2/keys/"),
                               (secure, f"CONNECT {nowhere} ")):
            proxy.asked = []
            proxy.target = ("127.0.0.1", int(service.url.rsplit(":", 1)[1]))
            url = v2_token(service, "token", 1, "--cacert", made.file("ca.pem"))
            flags = ["--discovery", url.replace(service.url.split("//")[1], nowhere)]
            trust = ["--discovery-cacert", made.file("ca.pem")]
            member = Seekers(scratch, 1, *flags, *trust, "--discovery-proxy", at).members[0]
            says(member.spawn(), RETRIES, "407 Proxy Authentication Required")
            member.kill()
            flags += ["--discovery-proxy", "http://ann:p%40ss@" + at]
            if service is secure:
                member = Seekers(scratch, 1, *flags).members[0]
                says(member.spawn(), RETRIES, "certificate is not trusted")
                member.kill()
            member = Seekers(scratch, 1, *flags, *trust).start().members[0]
            has(proxy.asked[0], asked)
            check("p%40ss" not in member.log(), member.log())
        proxy.shutdown()


@test("neither a token nor a password gets into the log, from a variable or from a redirection")
def secrets(scratch):
    class ToPlaintext(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(301)
            self.send_header("Location", nowhere + self.path)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    nowhere = f"http://127.0.0.1:{free_port()}"
    made = Certificates(scratch)
    made.sign("server", "IP:127.0.0.1")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(made.file("server.pem"), made.file("server.key"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), ToPlaintext) as site:
        site.socket = tls.wrap_socket(site.socket, server_side=True)
        threading.Thread(target=site.serve_forever, daemon=True).start()
        url = {"ETCD_DISCOVERY": f"https://ann:hush@127.0.0.1:{site.server_port}/hush\r"}
        proxy = {"ETCD_DISCOVERY_PROXY": nowhere.replace("//", "//ann:hush@")}
        for variables, said in ((url, f"redirects to {nowhere}, which does not use TLS"),
                                ({**url, **proxy}, "proxyconnect")):
            member = scratch.server("--discovery-cacert", made.file("ca.pem"), environment=variables)
            says(member.spawn(), said, *variables)
            member.kill()
            check("hush" not in member.log(), member.log())
        site.shutdown()


@test("a snapshot is not restored for members that discovery is to name: each would be alone")
def restored(scratch):
    source = scratch.server()
    source.start()
    file = scratch.sub("snapshot.db")
    same(run([MOAT, "ctl", "--endpoints", source.url, "snapshot", "save", file])[0], 0)
    for words, advice in ((["--snapshot", file], "--initial-cluster"),
                          (["--from", source.url, "--until-level"], "--initial-cluster"),
                          (["--from", source.url, "--v2"], "--to URL")):
        status, _, err = run([MOAT, "import", *words, "--data-dir", scratch.sub("new"),
                              "--discovery", source.url + "/v2/keys/token"])
        same(status, 1, words)
        has(err.decode(), advice)
        check(not os.path.exists(scratch.sub("new/moat/db")), words)


@test("members begin by v3 discovery at an etcd 3.7, with the entries and IDs of etcd's own")
def by_endpoints(scratch):
    service = etcd.Etcd(scratch, "3.7", "service", f"http://127.0.0.1:{free_port()}")
    service.start()
    ctl = etcd.Ctl(service.url)
    members = "/_etcd/registry/blue/members"
    flags = ["--discovery-token", "blue", "--discovery-endpoints", service.url]
    has(Seekers(scratch, 1, *flags).members[0].sentence(), "discovery: size key not found")
    ctl("put", "/_etcd/registry/blue/_config/size", "2")
    real = Seekers(scratch, 2, *flags, kind=Etcd).start()
    wanted = real.ids(), ctl("get", "--prefix", members)
    real.kill()
    ctl("del", "--prefix", members)
    flags[-1] = f"127.0.0.1:{free_port()},{service.url}"
    ours = Seekers(scratch, 2, *flags, places=real)
    first, second = ours.members
    says(first.spawn(), WAITS)
    first.stop()
    os.truncate(first.log_path, 0)
    says(first.spawn(), WAITS)
    service.kill()
    says(first, RETRIES)
    service.start()
    second.spawn()
    ours.caught_up(first, second)
    same((ours.ids(), ctl("get", "--prefix", members)), wanted)
    has(Seekers(scratch, 1, *flags).members[0].sentence(), "discovery: cluster is full")


@test("v3 discovery takes its certificates and its login from etcd's keys in a file")
def from_file(scratch):
    made = Certificates(scratch)
    service = scratch.server(*made.pair(), "--trusted-ca-file", made.file("ca.pem"))
    service.start()
    for words in (["put", "/_etcd/registry/blue/_config/size", "1"], ["user", "add", "root:right"],
                  ["user", "grant-role", "root", "root"], ["auth", "enable"]):
        same(run([MOAT, "ctl", "--endpoints", service.url, *made.own(), *words])[0], 0, words)
    member = scratch.server("--config-file", scratch.sub("member.yaml"), data="m", log="m.log")
    secure = {"cacert": made.file("ca.pem"), "cert": made.file("client.pem"),
              "key": made.file("client.key"), "insecure-transport": False}

    def configure(password):
        client = {"endpoints": [service.address], "secure": secure, "dial-timeout": 30 * 10**9,
                  "request-timeout": "30s", "auth": {"username": "root", "password": password}}
        with open(scratch.sub("member.yaml"), "w", encoding="ascii") as f:
            json.dump({"data-dir": member.data, "listen-client-urls": member.url,
                       "advertise-client-urls": member.url, "listen-peer-urls": member.peer_url,
                       "initial-advertise-peer-urls": member.peer_url,
                       "discovery-config": {"token": "blue", "client": client}}, f)

    configure("wrong")
    has(member.sentence(), "--discovery-user", "invalid user ID or password")
    configure("right")
    member.start()
    own = hashlib.sha1((member.peer_url + "blue").encode()).digest()[:8]
    same(member.client().status().header.member_id % 2**64, int.from_bytes(own, "big"))
