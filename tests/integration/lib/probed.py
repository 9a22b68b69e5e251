"""A moat or etcd server with client certificates and users, for the tests of `moat probe`."""

import base64
import contextlib
import functools
import json
import select
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

import pb
from certificates import Certificates
from etcd import Etcd
from harness import MOAT, Client, check, free_port, run, same, test, tls_client_context, wait_for

KINDS = ("moat", "3.4", "3.7")
READ, WRITE, READ_WRITE = 0, 1, 2
PASSWORD = "correct horse"
HASH_REPLY = pb.Message(hash=(2, int))


def on_each_server(sentence, tier_of_34="soak"):
    """Register a function of (scratch, kind) as one test for each kind of server."""

    def register(function):
        for kind in KINDS:
            name = "moat" if kind == "moat" else "etcd " + kind
            variant = functools.wraps(function)(functools.partial(function, kind=kind))
            test(f"{name}: {sentence}", tier=tier_of_34 if kind == "3.4" else "test")(variant)

    return register


class TlsEtcd(Etcd):
    """An etcd that answers only clients with a certificate."""

    curl_flags = ()

    def up(self):
        check(self.process.poll() is None, "etcd ended:\n" + self.log())
        return run(["curl", "-sf", *self.curl_flags, self.url + "/version"])[0] == 0


class Report:
    """The JSON report of one probe."""

    def __init__(self, status, text):
        self.all = json.loads(text)
        self.status = status
        same(self.all["status"], status, "the status in the report")

    def __str__(self):
        lines = [" ".join(str(v) for k, v in f.items() if k != "keys") for f in self.all["findings"]]
        return "\n".join([*self.all["notes"], *lines])

    def findings(self, *verdicts, action=None):
        return [f for f in self.all["findings"] if f["verdict"] in verdicts and action in (None, f["action"])]

    def names(self, *verdicts):
        """The findings with these verdicts, each as "ACTION TARGET"."""
        return [f"{f['action']} {f.get('target', '')}".strip() for f in self.findings(*verdicts)]

    def keys(self, action, *verdicts):
        """Sorted intervals (from, to); `to` is None if there is no upper bound."""
        return sorted((base64.b64decode(i["from"]), base64.b64decode(i["to"]) if "to" in i else None)
                      for f in self.findings(*verdicts, action=action) for i in f["keys"])


class Probed:
    """One server of a kind in KINDS. `root` is a client with root's rights."""

    def __init__(self, scratch, kind, *flags, tls=True):
        self.scratch, self.kind, self.tls = scratch, kind, tls
        self.certificates = Certificates(scratch) if tls else None
        self.metadata = ()
        flags = ["--bcrypt-cost", "4", "--unsafe-no-fsync", *flags]
        if tls:
            flags += [*self.certificates.pair(), "--client-cert-auth"]
            flags += ["--trusted-ca-file", scratch.sub("ca.pem")]
        if kind == "moat":
            self.server = scratch.server(*flags)
        else:
            self.server = TlsEtcd(scratch, kind, "data", f"http://127.0.0.1:{free_port()}")
            self.server.flags = flags
            if tls:
                self.server.url = self.server.url.replace("http:", "https:")
                self.server.curl_flags = self.credential("root")
        self.server.start()
        self.url = self.server.url
        self.root = self.connect("root")
        wait_for(self._has_leader, 30, "a leader")

    def restart(self):
        """Start a stopped server without TLS again, after enable_auth."""
        self.server.start()
        self.root = self.connect("root")
        self._log_in()

    def _log_in(self):
        self.metadata = ()
        self.metadata = [("token", self.call("Auth/Authenticate", name="root", password=PASSWORD).token)]

    def connect(self, name):
        """A client that shows a certificate for this name, if the server has TLS."""
        address = self.url.partition("//")[2]
        client = Client(address)
        if self.tls:
            ca, cert, key = (Path(path).read_bytes() for path in self.credential(name)[1::2])
            client.channel.close()
            client.channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(ca, key, cert),
                                                 [("grpc.enable_http_proxy", 0)])
        return client

    def _has_leader(self):
        try:
            return self.call("KV/Range", key=b"a")
        except grpc.RpcError:
            return False

    def credential(self, name):
        """The flags with which a client shows a certificate for this name."""
        if not Path(self.scratch.sub(name + ".pem")).exists():
            self.certificates.sign(name, f"URI:spiffe://example/{name}")
        return self.certificates.own(name=name)

    def call(self, method, **fields):
        """Call a method, such as "KV/Put", as root."""
        path = "/etcdserverpb." + method
        return self.root.raw(path, pb.METHODS[path][0].encode(**fields), metadata=self.metadata)

    def add_role(self, user, role, *permissions):
        """Give a user a new role with permissions (type, key, range_end)."""
        self.call("Auth/RoleAdd", name=role)
        for kind, key, end in permissions:
            permission = {"type": kind, "key": key, "range_end": end}
            self.call("Auth/RoleGrantPermission", name=role, perm=permission)
        self.call("Auth/UserGrantRole", user=user, role=role)

    def add_user(self, name, *permissions):
        self.call("Auth/UserAdd", name=name, password=PASSWORD)
        self.add_role(name, "root" if name == "root" else "own-" + name, *permissions)

    def enable_auth(self):
        self.add_user("root")
        self.call("Auth/AuthEnable")
        if not self.tls:
            self._log_in()

    def state(self):
        """Everything that a probe must leave as it is. Hash covers users, roles and leases too."""
        keys = self.call("Maintenance/HashKV")
        whole = self.root.channel.unary_unary("/etcdserverpb.Maintenance/Hash")(b"", 20, self.metadata)
        return {"revision": keys.header.revision, "keys": keys.hash, "compacted": keys.compact_revision,
                "database": HASH_REPLY.decode(whole).hash,
                "leases": sorted(lease.id for lease in self.call("Lease/LeaseLeases").leases),
                "alarms": self.call("Maintenance/Alarm").alarms}

    def access_file(self, text):
        path = self.scratch.sub("access.yaml")
        Path(path).write_text(text, "utf-8")
        return path

    def probe(self, *words, **options):
        """Run `moat probe`. Return (status, standard output, standard error)."""
        status, out, err = run([MOAT, "probe", self.url, *words], **options)
        return status, out.decode(), err.decode()

    def report(self, *words, **options):
        status, out, err = self.probe(*words, "-w", "json", **options)
        check(out, "no report:", err)
        return Report(status, out)

    def apply(self, path, *words):
        status, out, err = run([MOAT, "access", "apply", path, "--endpoints", self.url,
                                *self.credential("root"), *words])
        same(status, 0, (out + err).decode())


class Refusing(grpc.GenericRpcHandler):
    """A gRPC proxy for a server without TLS. It refuses requests `times` times, and passes on the next.

    `calls` has each request, and whether it was passed on."""

    def __init__(self, server, times):
        self.channel, self.times, self.calls = server.root.channel, times, []
        self.proxy = grpc.server(ThreadPoolExecutor(2), [self])
        self.url = f"http://127.0.0.1:{self.proxy.add_insecure_port(f'127.0.0.1:{free_port()}')}"

    def __enter__(self):
        self.proxy.start()
        return self

    def __exit__(self, *_):
        self.proxy.stop(None).wait()

    def service(self, handler_call_details):
        return grpc.unary_unary_rpc_method_handler(functools.partial(self._answer, handler_call_details))

    def _answer(self, details, request, context):
        passes = len(self.calls) % (self.times + 1) == self.times
        self.calls.append((request, passes))
        if not passes:
            context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, "etcdserver: too many requests")
        token = [(name, value) for name, value in details.invocation_metadata if name == "token"]
        call = self.channel.unary_unary(details.method).future(request, 20, token)
        if call.code() != grpc.StatusCode.OK:
            context.abort(call.code(), call.details())
        return call.result()


class Front:
    """A port without TLS that passes gRPC on to a server, and redirects all other requests.

    If `location` is None, it passes those on too.
    With `certificate`, it connects to the server with the certificate of that name."""

    def __init__(self, server, location="", certificate=None):
        self.port = int(server.url.rpartition(":")[2])
        self.location = location
        self.edit_reply = lambda piece: piece
        self.passed = b""
        self.before_request = lambda: None  # called before the end of `passed` goes to the server
        self.context = None
        if certificate:
            ca, cert, key = server.credential(certificate)[1::2]
            self.context = tls_client_context(ca)
            self.context.load_cert_chain(cert, key)
            self.context.set_alpn_protocols(["h2"])
        self.listener = socket.create_server(("127.0.0.1", free_port()))
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self.listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, contextlib.suppress(OSError):
            if self.location is not None and client.recv(3, socket.MSG_PEEK | socket.MSG_WAITALL) != b"PRI":
                client.sendall(b"HTTP/1.1 307 Moved\r\nContent-Length: 0\r\nLocation: %s\r\n\r\n"
                               % self.location.encode())
                while client.recv(1 << 16):
                    pass
                return
            server = socket.create_connection(("127.0.0.1", self.port))
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self.context:
                server = self.context.wrap_socket(server, server_hostname="127.0.0.1")
            with server:
                self._relay(client, server)

    def _relay(self, client, server):
        server.setblocking(False)  # a TLS record may hold no data
        while True:
            source = select.select([client, server], [], [])[0][0]
            with contextlib.suppress(ssl.SSLWantReadError):
                if not (piece := source.recv(1 << 16)):
                    return
                if source is client:
                    self.passed += piece
                    self.before_request()
                    server.sendall(piece)
                else:
                    client.sendall(self.edit_reply(piece))

    def probe(self, *words, **options):
        """Run `moat probe` through this port. Return (status, standard output, standard error)."""
        url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        status, out, err = run([MOAT, "probe", url, *words], **options)
        return status, out.decode(), err.decode()
