"""`gateway start`: TCP to one of several endpoints, which flags or SRV records name."""

import collections
import contextlib
import hashlib
import os
import re
import socket
import socketserver
import threading

from certificates import Certificates
from harness import MOAT, check, free_port, has, peer, run, same, test, wait_for
from names import Names
from tcp_gateways import Gateway

PLAIN = "_etcd-client._tcp."
SECURE = "_etcd-client-ssl._tcp."
HERE = {"A": ["127.0.0.1"]}


class Endpoint:
    """It reads to the end, and then says its port; or does what act says, with the socket."""

    process = None

    def __init__(self, scratch, act=None, port=None):
        self.port = port or free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.name = str(self.port).encode()
        self.act = act or (lambda s: (s.makefile("rb").read(), s.sendall(self.name)))
        self.server = None
        scratch.servers.append(self)
        self.start()

    def start(self):
        class Threads(socketserver.ThreadingTCPServer):
            """One for each connection."""

            allow_reuse_address = daemon_threads = True
            request_queue_size = 256

        self.server = Threads(("127.0.0.1", self.port), lambda s, *_: self.act(s))
        self.server.handle_error = lambda *_: None  # a look at its health hangs up at once
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def kill(self):
        if self.server:
            self.server.shutdown()
            self.server.server_close()
            self.server = None


@test("under the name etcd it passes gRPC and TLS on unread")
def opaque(scratch):
    made = Certificates(scratch)
    server = scratch.server(*made.pair())
    server.start()
    os.symlink(MOAT, scratch.sub("etcd"))
    gateway = Gateway(scratch, "--endpoints", server.url, program=scratch.sub("etcd")).up()
    ctl = [MOAT, "ctl", "--endpoints", "https://" + gateway.address, "--cacert", made.file("ca.pem")]
    same(run([*ctl, "put", "a", "1"])[:2], (0, b"OK\n"))
    gateway.stop()


@test("a half-close is passed on, and much data go both ways whole, in little memory", tier="ci")
def halves(scratch):
    data = os.urandom(1 << 20) * 48

    def digest_then_data(s):
        s.sendall(hashlib.sha256(s.makefile("rb").read()).digest())
        s.sendall(data)

    gateway = Gateway(scratch, "--endpoints", Endpoint(scratch, digest_then_data).address).up()
    check(gateway.talk(data) == hashlib.sha256(data).digest() + data, "the bytes differ")
    with socket.create_connection(("127.0.0.1", gateway.port), 30) as slow:
        slow.shutdown(socket.SHUT_WR)
        with slow.makefile("rb") as answer:
            answer.read(32)
            check(gateway.talk(b"x")[32:] == data, "another client is held up")
            check(gateway.anon_kb() < 16384, gateway.anon_kb())
            check(answer.read() == data, "the slow reader's bytes differ")


@test("endpoints take turns; one that is down costs no client, and is back after --retry-delay")
def health(scratch):
    one, two = Endpoint(scratch), Endpoint(scratch)
    both = ["--endpoints", f"{one.address},http://{two.address}"]
    quick, patient = Gateway(scratch, *both, "--retry-delay=50ms").up(), Gateway(scratch, *both).up()
    same([quick.talk() for _ in range(4)], [one.name, two.name] * 2)
    one.kill()
    for gateway in (quick, patient):
        same([gateway.talk(b"x") for _ in range(3)], [two.name] * 3)
        gateway.logs("deactivated endpoint", one.address, "Connection refused")
    quick.logs("failed to activate endpoint")
    one.start()
    quick.logs('"activated"')
    same({quick.talk() for _ in range(2)}, {one.name, two.name})
    same({patient.talk() for _ in range(4)}, {two.name}, "its minute is not over")
    two.kill()
    same(patient.talk(), one.name, "with no active one left, the others are tried")
    one.kill()
    same(patient.talk(), b"")
    patient.logs("no endpoint accepts connections")


@test("gateways that lead to each other say so, end the connections, and serve when that is mended")
def loop(scratch):
    def descriptors():
        return [len(os.listdir(f"/proc/{g.process.pid}/fd")) for g in (one, two)]

    def pair(*flags):
        a, b = Gateway(scratch, fds=1024), Gateway(scratch, fds=1024)
        a.flags, b.flags = ["--endpoints", b.address, *flags], ["--endpoints", a.address, *flags]
        return a.up(), b.up()

    one, two = pair()
    idle = descriptors()
    same(one.talk(), b"")
    wait_for(lambda: descriptors() == idle, 30, "all connections to end")
    wait_for(lambda: "points back to this gateway" in one.log() + two.log(), 30, "the warning")
    check("descriptor" not in one.log() + two.log(), one.log(), two.log())
    one, two = pair("--retry-delay=50ms")
    wait_for(lambda: one.talk() == b"" and (one.log() + two.log()).count("points back") > 4, 30,
             "the loop to be noticed after each retry")
    two.stop()
    member = Endpoint(scratch, port=two.port)
    wait_for(lambda: one.talk() == member.name, 30, "the member")


@test("an endpoint that is only slow to answer keeps its clients, however many wait")
def quiet(scratch):
    heard = []
    member = Endpoint(scratch, lambda s: (heard.append(s.makefile("rb").read()), s.sendall(b"!")))
    gateway = Gateway(scratch, "--endpoints", member.address).up()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection(("127.0.0.1", gateway.port), 30))
                   for _ in range(70)]
        has(wait_for(lambda: heard, 30, "the probe")[0], b"GET /version?moat-gateway=")
        for client in clients:
            client.shutdown(socket.SHUT_WR)
        same([client.recv(9) for client in clients], [b"!"] * 70)
    same([gateway.talk(heard[0]), gateway.talk()], [b"!"] * 2, "who has seen the probe has no power")
    check("deactivated" not in gateway.log(), gateway.log())


@test("an endpoint that is the gateway itself, or no address, is refused in etcd's words")
def refusals(_):
    port = free_port()
    for flags in ([f"--endpoints=127.0.0.1:{port}"], ["--endpoints=127.0.0.1"],
                  ["--listen-addr=nothing", f"--endpoints=127.0.0.1:{free_port()}"]):
        words = ["gateway", "start", f"--listen-addr=127.0.0.1:{port}", *flags]
        status, said, _ = run([peer("etcd-3.7/etcd"), *words])
        found = run([MOAT, *words])
        same(found[0], status)
        has(found[2], said.strip())
    for listen, endpoint in (("localhost", "127.0.0.1"), ("127.0.0.1", "0.0.0.0"),
                             ("127.0.0.1", "localhost"), ("0.0.0.0", "127.0.0.9")):
        words = [f"--listen-addr={listen}:{port}", f"--endpoints={endpoint}:{port}"]
        has(run([MOAT, "gateway", "start", *words])[2], b"should not resolve to the gateway listen")


@test("SRV records share clients by priority and weight; a name that turns to the gateway is left")
def records(scratch):
    heavy, light, spare = (Endpoint(scratch) for _ in range(3))
    gateway = Gateway(scratch, "--discovery-srv=a.test", "--insecure-discovery")
    listed = [(1, 80, heavy.port, "m.a.test"), (1, 20, light.port, "m.a.test"),
              (2, 0, gateway.port, "turns.a.test"), (3, 100, spare.port, "m.a.test")]
    names = Names(scratch, {PLAIN + "a.test": {"SRV": listed}, "m.a.test": HERE,
                            "turns.a.test": {"A": ["127.0.0.2"]}})
    gateway.up()
    counts = collections.Counter(gateway.talk() for _ in range(200))
    same(set(counts), {heavy.name, light.name})
    check(counts[heavy.name] > 120, counts)
    names.records["turns.a.test"] = HERE
    heavy.kill()
    light.kill()
    same(gateway.talk(), spare.name)
    gateway.logs("resolves to the gateway's own address")
    has(Gateway(scratch, "--discovery-srv=a.test").sentence(), "no endpoints found", "without TLS")
    has(Gateway(scratch, "--discovery-srv=b.test").sentence(), "dns lookup errors", SECURE + "b.test")


@test("what SRV records name gets clients only with a certificate for their domain, also later", tier="ci")
def proven(scratch):
    made = Certificates(scratch)
    made.sign("good", "DNS:a.test,DNS:m.a.test,IP:127.0.0.1")
    made.sign("bad", "DNS:m.a.test,DNS:m.b.test,IP:127.0.0.1")
    good, bad = (scratch.server(*made.pair(n), data=n, log=n + ".log") for n in ("good", "bad"))
    bad.start()
    listed = [(1, 0, bad.port, "m.a.test"), (2, 0, good.port, "m.a.test")]
    Names(scratch, {SECURE + "a.test": {"SRV": listed}, SECURE + "b.test": {"SRV": listed[:1]},
                    "m.a.test": HERE})
    trust = ["--trusted-ca-file", made.file("ca.pem")]
    has(Gateway(scratch, "--discovery-srv=b.test", *trust).sentence(), "certificate for b.test")
    gateway = Gateway(scratch, "--discovery-srv=a.test", *trust).up()
    ctl = [MOAT, "ctl", "--cacert", made.file("ca.pem"), "--endpoints"]
    same(gateway.talk(), b"")
    good.start()
    wait_for(lambda: run([*ctl, "https://" + gateway.address, "put", "a", "1"])[0] == 0, 30, "a put")
    same([run([*ctl, server.url, "get", "a"])[1] for server in (good, bad)], [b"a\n1\n", b""])
    again = Gateway(scratch, "--discovery-srv=a.test", "--retry-delay=50ms", *trust).up()
    again.logs('"activated"')
    good.kill()
    bad.kill()
    same(again.talk(), b"")
    bad.port = good.port
    bad.start()
    wait_for(lambda: re.search(rf":{good.port}\b.*certificate", again.log()), 30, "its refusal")
    put = [*ctl, "https://" + again.address, "--dial-timeout=1s", "--command-timeout=1s", "put", "a", "2"]
    check(run(put)[0] != 0, "who has taken over the address gets clients")
