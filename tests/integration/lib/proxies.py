"""Proxies for tests, the clusters behind them, and members that do what a test says."""

import collections
import http.client
import http.server
import json
import os
import socket
import threading

from cluster import Cluster
from harness import MOAT, Server, check, free_port, peer, wait_for

Answer = collections.namedtuple("Answer", "status headers body")


def ask(port, path, method="GET", body=None, headers=None, tls=None):
    """One request on a connection of its own."""
    if tls:
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=tls)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    form = {"Content-Type": "application/x-www-form-urlencoded"} if body else {}
    try:
        connection.request(method, path, body, {**form, **(headers or {})})
        answer = connection.getresponse()
        return Answer(answer.status, answer.headers, answer.read().decode())
    finally:
        connection.close()


class Proxy(Server):
    """A v2 proxy for the cluster that has these peer URLs."""

    ready_line = None

    def __init__(self, scratch, peers, *flags, program=(MOAT, "proxy"), data=None):
        place = f"proxy{len(scratch.servers)}"
        super().__init__(scratch, *flags, data=data or place, log=place + ".log")
        self.program = program
        self.peers = peers
        scratch.servers.append(self)

    def command(self):
        own = ["--data-dir", self.data, "--listen-client-urls", self.url]
        if self.peers:
            own += ["--initial-cluster", ",".join(f"m{n}={url}" for n, url in enumerate(self.peers))]
        return [*self.program, *own, *self.flags]

    def up(self):
        self.start()
        return self

    def ask(self, *words, **options):
        return ask(self.port, *words, **options)

    def endpoints(self):
        """Those that get requests, the one in use first."""
        return json.loads(self.ask("/v2/config/local/proxy").body)["endpoints"]

    @property
    def file(self):
        return os.path.join(self.data, "proxy", "cluster")

    def stored(self):
        with open(self.file, encoding="utf-8") as f:
            return f.read()


class OldEtcd(Server):
    """A member of a cluster of etcd 3.4, with its v2 API."""

    def command(self):
        return [peer("etcd-3.4/etcd"), "--enable-v2", *super().command()[2:]]


def running_cluster(scratch, size, kind=Server):
    """One of which every member has told the others where its clients come."""
    cluster = Cluster(scratch, size, kind=kind)
    for member in cluster.members:
        member.spawn()

    def knows_all(member):
        member.must_live()
        try:
            listed = json.loads(ask(int(member.peer_url.rsplit(":", 1)[1]), "/members").body)
        except (OSError, ValueError):
            return False
        return sum(bool(m.get("clientURLs")) for m in listed) == size

    for member in cluster.members:
        wait_for(lambda m=member: knows_all(m), 60, "all members to have started")
    return cluster


class Mock:
    """A member with one port for peers and clients. It says what `members` has at /members, and is
    healthy; all else it notes in `seen`, and leaves to act, which gets the request's handler."""

    process = None

    def __init__(self, scratch, act=None):
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.members = [self.url]
        self.pages = {"/health": '{"health":"true"}', "/version": "{}"}
        self.act = act or (lambda request: request.answer(self.url))
        self.seen = []
        self.served = []  # the paths of pages that it has answered
        self.connections = []
        self.server = None
        scratch.servers.append(self)
        self.start()

    def page(self, path):
        if path == "/members" and path not in self.pages:
            return json.dumps([{"peerURLs": [self.url], "clientURLs": [url]} for url in self.members])
        return self.pages.get(path)

    def start(self):
        mock = self

        class Request(http.server.BaseHTTPRequestHandler):
            """One connection."""

            protocol_version = "HTTP/1.1"
            close_connection = False

            def setup(self):
                super().setup()
                mock.connections.append(self.connection)

            def answer(self, text, status=200, **headers):
                self.send_response(status)
                for name, value in {"Content-Length": len(text), **headers}.items():
                    self.send_header(name.replace("_", "-"), value)
                self.end_headers()
                self.wfile.write(text.encode())

            def hang_up(self):
                self.close_connection = True

            def serve(self):
                if mock.page(self.path) is not None:
                    self.answer(mock.page(self.path))
                    mock.served.append(self.path)
                    return
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                mock.seen.append((self.command, self.path, self.headers, body, self.client_address))
                mock.act(self)

            do_GET = do_PUT = do_POST = do_DELETE = serve

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Request)
        self.server.handle_error = lambda *_: None  # the proxy hangs up where it should
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def hang_up(self):
        for connection in self.connections:
            try:
                connection.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # it is closed already

    def kill(self):
        if self.server:
            self.server.shutdown()
            self.server.server_close()
            self.server = None
        self.hang_up()


def mocks(scratch, count, *flags):
    """A proxy, and its members in the order in which it tries them."""
    made = [Mock(scratch) for _ in range(count)]
    made[0].members = [mock.url for mock in made]
    proxy = Proxy(scratch, [made[0].url], *flags).up()
    order = wait_for(proxy.endpoints, 30, "endpoints")
    check(len(order) == count, order)
    made.sort(key=lambda mock: order.index(mock.url))
    # The proxy checks its first endpoint at once. If a test killed that one now, the order would change.
    wait_for(lambda: "/health" in made[0].served, 30, "the proxy's first health check")
    return proxy, made
