"""What a server does with TLS on its client URLs, beside etcd with the same flags."""

import os
import re
import resource
import select
import shutil
import signal
import socket
import ssl
import time

import etcd
from certificates import Certificates
from harness import (MOAT, check, free_port, has, percentile, raise_fd_limit, run, same, test,
                     tls_client_context, wait_for)
from tls_servers import curl, lock, places, served_by


@test("who has no right certificate is refused as by etcd, and the log says why")
def refusals(scratch):
    made = Certificates(scratch)
    made.sign("server-only", "DNS:a.example", "serverAuth")
    made.sign("any-use", "DNS:a.example", "anyExtendedKeyUsage\nkeyUsage=keyEncipherment")
    made.authority("other")
    made.sign("foreign", "DNS:a.example", "clientAuth", "other")
    trust = ["--cacert", made.file("ca.pem")]
    servers = served_by(
        scratch, [*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    )
    cases = (
        (trust, "tls: client didn't provide a certificate"),
        (made.own(name="server-only"), "x509: certificate specifies an incompatible key usage"),
        (made.own(name="foreign"), "x509: certificate signed by unknown authority"),
    )
    for server in servers:
        for version in ("1.2", "1.3"):
            for name in ("client", "any-use"):
                own = made.own(name=name)
                same(curl("--tls-max", version, *own, server.url + "/health")[0], 0)
            for words, why in cases:
                status, out, _ = curl("--tls-max", version, *words, server.url + "/health")
                check(status != 0 and not out, server, version, why)
                wait_for(lambda s=server, w=why: w in s.log(), 10, why)
        old = ["--tls-max", "1.1", "--ciphers", "DEFAULT@SECLEVEL=0"]
        same(curl(*old, *made.own(), server.url + "/health")[0], 35)
        wait_for(lambda s=server: "unsupported versions: [302 301]" in s.log(), 10, "the version")
        curl(server.url.replace("https", "http") + "/health")
        wait_for(lambda s=server: "first record does not look like a TLS" in s.log(), 10, "HTTP")
    # Ours says whose it was, which rule that is, and what to do.
    servers[0].logs('subject="CN=foreign"', "rule=--trusted-ca-file", "help=")
    servers[0].logs("rule=--client-cert-auth", "rule=--tls-min-version")


@test("revoked certificates, and those that are not allowed, are refused")
def revoked(scratch):
    made = Certificates(scratch)
    made.sign("gone", "DNS:client.example")
    made.revoke("gone")
    ca = ["--trusted-ca-file", made.file("ca.pem")]
    listed = scratch.server(*made.pair(), *ca, "--client-crl-file", made.file("crl.pem"))
    picky = scratch.server(
        *[*made.pair(), *ca, "--client-cert-allowed-hostname", "client.example"],
        data="picky",
        log="picky.log",
    )
    for server in (listed, picky):
        server.start()
        same(curl(*made.own(), server.url + "/health")[0], 0)
    check(curl("--cacert", made.file("ca.pem"), listed.url + "/health")[0] != 0)
    listed.logs("didn't provide a certificate", "rule=--trusted-ca-file")
    check(curl(*made.own(name="gone"), listed.url + "/health")[0] != 0)
    listed.logs("transport: certificate serial ", " revoked", "rule=--client-crl-file")
    check(curl(*made.own(name="elsewhere"), picky.url + "/health")[0] != 0)
    picky.logs("client certificate authentication failed", "rule=--client-cert-allowed-hostname")


@test("allowed-cn in the configuration file restricts clients, as in etcd")
def allowed_common_name(scratch):
    made = Certificates(scratch)
    server = scratch.server(*made.pair())
    config = scratch.sub("etcd.yaml")
    with open(config, "w", encoding="utf-8") as f:
        f.write(f"""data-dir: {server.data}
listen-client-urls: {server.url}
advertise-client-urls: {server.url}
listen-peer-urls: {server.peer_url}
client-transport-security:
  cert-file: {made.file("server.pem")}
  key-file: {made.file("server.key")}
  trusted-ca-file: {made.file("ca.pem")}
  allowed-cn: [client]
""")
    server.flags += ["--config-file", config]
    server.start()
    same(curl(*made.own(), server.url + "/health")[0], 0)
    check(curl(*made.own(name="elsewhere"), server.url + "/health")[0] != 0)
    server.logs("client certificate authentication failed", "rule=--client-cert-allowed-cn")


@test("cipher suites and versions are those that the flags allow")
def ciphers(scratch):
    made = Certificates(scratch)
    trust = ["--cacert", made.file("ca.pem"), "--tls-max", "1.2", "--ciphers"]
    suite = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
    servers = served_by(scratch, [*made.pair(), "--cipher-suites", suite])
    for server in servers:
        same(curl(*trust, "ECDHE-ECDSA-AES128-GCM-SHA256", server.url + "/health")[0], 0)
        same(curl(*trust, "ECDHE-ECDSA-AES256-GCM-SHA384", server.url + "/health")[0], 35)
        why = "tls: no cipher suite supported by both client and server"
        wait_for(lambda s=server, w=why: w in s.log(), 10, why)
    wrong = scratch.server(*made.pair(), "--cipher-suites", "NOPE", data="wrong")
    has(wrong.sentence(), 'unexpected TLS cipher suite "NOPE"')


def serial_at(server):
    """Of the certificate that the server shows now, without naming it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with socket.create_connection(("127.0.0.1", server.port), 20) as plain:
        with context.wrap_socket(plain) as secure:
            return secure.getpeercert(binary_form=True)


def connected(server, made, name="client"):
    """A connection that shows this certificate, once it is through."""
    context = tls_client_context(made.file("ca.pem"))
    context.load_cert_chain(made.file(name + ".pem"), made.file(name + ".key"))
    plain = socket.create_connection(("127.0.0.1", server.port), 20)
    secure = context.wrap_socket(plain, server_hostname="127.0.0.1")
    secure.sendall(b"GET /health HTTP/1.1\r\nHost: a\r\n\r\n")
    has(secure.recv(1000), b"200 OK")
    return secure


def metrics(server, made):
    return curl(*made.own(name="elsewhere"), server.url + "/metrics")[1]


@test("a connection ends, too, when an authority between its certificate and the CA is revoked")
def revoked_between(scratch):
    made = Certificates(scratch)
    made.revoke()
    made.sign("between", "DNS:b.example\nbasicConstraints=critical,CA:true")
    made.sign("below", "DNS:below.example", authority="between")
    with open(made.file("below.pem"), "a", encoding="ascii") as chain:
        with open(made.file("between.pem"), encoding="ascii") as authority:
            chain.write(authority.read())
    asks = ["--trusted-ca-file", made.file("ca.pem"), "--client-crl-file", made.file("crl.pem")]
    server = scratch.server(*made.pair(), *asks)
    server.start()
    with connected(server, made, "below") as connection:
        made.revoke("between")
        check(curl(*made.own(name="below"), server.url + "/health")[0] != 0)
        connection.settimeout(5)
        same(connection.recv(100), b"")


@test("certificates, CAs and lists are read again when they change; what is broken changes nothing")
def reloaded(scratch):
    made = Certificates(scratch)
    made.revoke()
    asks = ["--trusted-ca-file", made.file("ca.pem"), "--client-crl-file", made.file("crl.pem")]
    server = scratch.server(*made.pair(), *asks)
    server.start()
    before = serial_at(server)
    made.sign("server", "IP:127.0.0.1")
    check(serial_at(server) != before, "still the old certificate")
    same(curl(*made.own(), server.url + "/health")[0], 0)
    with connected(server, made) as before_that:
        made.revoke("client")
        check(curl(*made.own(), server.url + "/health")[0] != 0)
        same(before_that.recv(100), b"", "a connection whose certificate was revoked")
    has(metrics(server, made), 'moat_tls_refused_total{endpoint="client",reason="revoked"} 1')
    now = serial_at(server)
    with open(made.file("server.pem"), "w", encoding="ascii") as f:
        f.write("-----BEGIN CERTIFICATE-----\nhalf a file\n")
    same(serial_at(server), now)
    server.logs("tls.reload_failed", made.file("server.pem"))
    os.unlink(made.file("server.pem"))
    same(serial_at(server), now)
    Certificates(scratch)  # another CA
    made.revoke()
    same(curl(*made.own(), server.url + "/health")[0], 0)
    count = server.log().count("tls.reloaded")
    server.process.send_signal(signal.SIGHUP)
    wait_for(lambda: server.log().count("tls.reloaded") > count, 10, "SIGHUP to be heard")


@test("a file that cannot be used is named, with the cause")
def unusable(scratch):
    made = Certificates(scratch)
    made.revoke()
    made.sign("weak", "IP:127.0.0.1", kind="rsa:1024")
    cert, key, sealed, der = map(made.file, ("server.pem", "server.key", "sealed.key", "server.der"))
    made.openssl("pkey", "-in", key, "-aes128", "-passout", "pass:secret", "-out", sealed)
    made.openssl("x509", "-in", cert, "-outform", "DER", "-out", der)
    for files, words in (
        ((cert, sealed), [sealed + ": the key has a passphrase", "openssl pkey -in " + sealed]),
        ((der, key), [der + ": the file is binary (DER), not PEM", "-inform DER -in " + der]),
        ((cert, made.file("client.key")), ["tls: private key does not match public key"]),
        (made.pair("weak")[1::2], [made.file("weak.pem") + " is too weak"]),
    ):
        has(scratch.server("--cert-file", files[0], "--key-file", files[1]).sentence(), *words)
    # A list of revoked ones in the place of the CAs would lock everybody out.
    trusted, why = made.file("trusted.pem"), "trusted.pem: the file contains a revocation list, not"
    shutil.copy(made.file("crl.pem"), trusted)
    server = scratch.server(*made.pair(), "--trusted-ca-file", trusted)
    has(server.sentence(), why)
    shutil.copy(made.file("ca.pem"), trusted)
    server.start()
    shutil.copy(made.file("crl.pem"), trusted)
    server.process.send_signal(signal.SIGHUP)
    server.logs("tls.reload_failed", why)
    same(curl(*made.own(), server.url + "/health")[0], 0)


def shown(port, version, host, signatures):
    """The subject of the certificate that a client gets who names this host."""
    words = ["-" + version, "-servername", host, "-sigalgs", signatures]
    _, out, _ = run(["openssl", "s_client", "-connect", f"127.0.0.1:{port}", *words])
    return re.search(r"^subject=(?:CN ?= ?)?(.*)$", out.decode(), re.M)[1]


@test("who names a host gets the certificate for it, of a kind of key that it takes", tier="ci")
def by_name(scratch):
    made = Certificates(scratch)
    made.sign("b", "DNS:*.b.example")
    made.sign("b-rsa", "DNS:*.b.example", kind="rsa:2048")
    made.sign("c", "DNS:c.example", days="20")
    names = ("server", "b", "b-rsa", "c")
    lists = [",".join(made.file(name + end) for name in names) for end in (".pem", ".key")]
    peers = free_port()
    server = scratch.server(
        *["--cert-file", lists[0], "--key-file", lists[1]],
        *["--peer-cert-file", lists[0], "--peer-key-file", lists[1]],
        *["--listen-peer-urls", f"https://127.0.0.1:{peers}"],
    )
    server.start()

    def ask(host, version):
        words = ["--cacert", made.file("ca.pem"), "--resolve", f"{host}:{server.port}:127.0.0.1"]
        words += ["--tlsv" + version, "--tls-max", version]
        return curl(*words, f"https://{host}:{server.port}/health")[0]

    for version in ("1.2", "1.3"):
        for host in ("127.0.0.1", "one.b.example", "c.example"):
            same(ask(host, version), 0, host)
        same(ask("elsewhere.example", version), 60)
        for port in (server.port, peers):
            flag = "tls" + version.replace(".", "_")
            same(shown(port, flag, "one.b.example", "ECDSA+SHA256"), "b")
            same(shown(port, flag, "one.b.example", "RSA-PSS+SHA256"), "b-rsa")
            same(shown(port, flag, "elsewhere.example", "ECDSA+SHA256"), "server")
    has(metrics(server, made), f'endpoint="client",file="{made.file("c.pem")}"}}')
    made.sign("c", "DNS:new.example")
    same(ask("new.example", "1.3"), 0)
    server.stop()
    server.flags[3] = lists[1].rsplit(",", 1)[0]
    has(server.sentence(), made.file("c.pem") + " has no matching key")


def answer(context, plain, session=None):
    """What /health answers over TLS on this socket, and the session, with whether it was resumed."""
    try:
        with context.wrap_socket(plain, server_hostname="127.0.0.1", session=session) as secure:
            secure.sendall(b"GET /health HTTP/1.1\r\nHost: a\r\n\r\n")
            return secure.recv(1000)[:15], secure.session, secure.session_reused
    except OSError:
        return b"", None, None


@test("a session is resumed where it began, and no longer than its certificate is good")
def resumed(scratch):
    made = Certificates(scratch)
    made.revoke()
    peers = free_port()
    server = scratch.server(
        *[*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")],
        *["--client-crl-file", made.file("crl.pem"), "--peer-cert-allowed-cn", "elsewhere"],
        *["--peer-cert-file", made.file("server.pem"), "--peer-key-file", made.file("server.key")],
        *["--peer-trusted-ca-file", made.file("ca.pem"), "--peer-skip-client-san-verification"],
        *["--listen-peer-urls", f"https://127.0.0.1:{peers}"],
    )
    server.start()

    def dial(port=server.port):
        return socket.create_connection(("127.0.0.1", port), 20)

    def revoke(*names):
        """A new connection makes the server look at its files, but at most once in 10 ms."""
        count = server.log().count("tls.reloaded")
        made.revoke(*names)
        wait_for(lambda: serial_at(server) and server.log().count("tls.reloaded") > count, 20, "the list")

    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        context = tls_client_context(made.file("ca.pem"))
        context.load_cert_chain(made.file("client.pem"), made.file("client.key"))
        context.maximum_version = version
        revoke()
        first, session, _ = answer(context, dial())
        same(first, b"HTTP/1.1 200 OK")
        for _ in range(2):
            again, renewed, reused = answer(context, dial(), session)
            same((again, reused), (first, True))
            if version == ssl.TLSVersion.TLSv1_3:  # RFC 8446 C.4: clients use a ticket once
                check(renewed.id != session.id, "no ticket for the next time")
            session = renewed
        same(answer(context, dial(peers), session)[0], b"", "a session of another URL")
        waiting = dial()  # its settings are those from before
        revoke("client")
        same(answer(context, dial(), session)[0], b"", "a session of a revoked certificate")
        same(answer(context, waiting, session)[0], b"", "the same, connected before")


@test("the common name of a certificate is a user, unless there is a token; JSON has none")
def users(scratch):
    made = Certificates(scratch)
    flags = [*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    for server in served_by(scratch, flags):
        own = ["--endpoints", server.url, *made.own()]
        stranger = ["--endpoints", server.url, *made.own(name="elsewhere")]
        ctl = etcd.Ctl(server.url)
        for words in (
            ["user", "add", "root:r"],
            ["user", "grant-role", "root", "root"],
            ["user", "add", "client", "--no-password"],
            ["role", "add", "r"],
            ["role", "grant-permission", "r", "readwrite", "/k"],
            ["role", "grant-permission", "r", "readwrite", "/lock/", "/lock0"],
            ["user", "grant-role", "client", "r"],
            ["auth", "enable"],
        ):
            status, _, err = ctl.run(*own, *words)
            same(status, 0, err.decode())
        same(ctl.run(*own, "put", "/k", "1")[:2], (0, b"OK\n"))
        has(ctl.run(*own, "put", "/other", "1")[2].decode(), "etcdserver: permission denied")
        has(ctl.run(*stranger, "get", "/k")[2].decode(), "etcdserver: permission denied")
        same(ctl.run(*stranger, "--user", "root:r", "get", "/k")[:2], (0, b"/k\n1\n"))
        has(lock(scratch, server, made.own()), "grpc-status: 0")
        has(lock(scratch, server, made.own(name="elsewhere")), "etcdserver: permission denied")
        proxy = ["-H", "grpcgateway-accept: */*"]  # whose certificate is none of its clients'
        has(lock(scratch, server, made.own(), *proxy), "etcdserver: user name is empty")
        words = [*made.own(), "-i", server.url + "/v3/kv/range", "-d", '{"key":"L2s="}']
        answer = curl(*words)[1]
        has(answer, " 400", "CommonName of client sending a request against gateway will be ignored")
        check("access-control" not in answer.lower(), answer)


@test("a SPIFFE ID can be the user")
def spiffe(scratch):
    made = Certificates(scratch)
    made.sign("work", "DNS:a.example,URI:spiffe://a.example/work")
    server = scratch.server(
        *[*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")],
        *["--client-cert-user", "san-uri"],
    )
    server.start()
    own = ["ctl", "--endpoints", server.url, *made.own(name="work")]
    for words in (
        ["user", "add", "root", "--no-password"],
        ["user", "grant-role", "root", "root"],
        ["user", "add", "spiffe://a.example/work", "--no-password"],
        ["role", "add", "r"],
        ["role", "grant-permission", "r", "readwrite", "/k"],
        ["user", "grant-role", "spiffe://a.example/work", "r"],
        ["auth", "enable"],
        ["put", "/k", "1"],
    ):
        status, _, err = run([MOAT, *own, *words])
        same(status, 0, f"{words}: {err.decode()}")
    has(run([MOAT, *own, "put", "/other", "1"])[2].decode(), "permission denied", "spiffe:")


@test("https and http, HTTP/2 and HTTP/1.1, sockets with and without TLS are served side by side")
def side_by_side(scratch):
    made = Certificates(scratch)
    plain, path = free_port(), scratch.sub("s")
    server = scratch.server(*made.pair())
    urls = f"{server.url},http://127.0.0.1:{plain},unixs://{path}"
    server.flags += ["--listen-client-urls", urls, "--advertise-client-urls", server.url]
    server.start()
    trust = ["--cacert", made.file("ca.pem")]
    for version in ("--http1.1", "--http2"):
        answer = curl(version, *trust, "-o", "-", "-w", "%{http_version}", server.url + "/version")
        has(answer[1], '"etcdserver"', "2" if version == "--http2" else "1.1")
    same(curl(f"http://127.0.0.1:{plain}/health")[0], 0)
    same(curl(*trust, "--unix-socket", path, "https://127.0.0.1/health")[0], 0)
    check(curl("--unix-socket", path, "http://127.0.0.1/health")[1] != '{"health":"true"}')
    same(curl(server.url + "/health")[0], 60)  # curl: its CA is not known
    same(curl("-k", server.url + "/health")[0], 0)
    has(curl(*trust, server.url + "/metrics")[1], "etcd_server_version{server_version=")
    # Behind TLS any Host will do: nobody else's page can have this certificate's name.
    same(curl("-k", "-H", "Host: elsewhere.example", server.url + "/health")[0], 0)


@test("ten thousand who stall in a handshake hold up nobody", tier="ci")
def stalled(scratch):
    made = Certificates(scratch)
    server = scratch.server(*made.pair())
    server.start()
    many = min(10000, resource.getrlimit(resource.RLIMIT_NOFILE)[0] - 100)
    idle = [socket.create_connection(("127.0.0.1", server.port)) for _ in range(many)]
    for i, s in enumerate(idle):
        s.sendall(b"\x16\x03\x01\x02\x00\x01"[: i % 7])
    for _ in range(5):
        same(curl("--cacert", made.file("ca.pem"), server.url + "/health")[0], 0)
    begun = time.monotonic()
    idle[6].settimeout(60)
    while idle[6].recv(100):
        pass
    check(time.monotonic() > begun, "it is cut off")
    server.logs("i/o timeout")
    for s in idle:
        s.close()


@test("--auto-tls makes a certificate, which only its owner can use, and uses it again")
def automatic(scratch):
    server = scratch.server("--auto-tls", "--peer-auto-tls")
    server.secure = True
    server.start()
    made = server.data + "/fixtures/client/"
    same(curl(server.url + "/health")[0], 60)
    same(curl("-k", server.url + "/health")[0], 0)
    same(curl("--cacert", made + "cert.pem", server.url + "/health")[0], 0)
    same(os.stat(made + "key.pem").st_mode & 0o777, 0o600)
    line = wait_for(lambda: re.search(r"^  try +(.*)$", server.log(), re.M), 20, "the line")
    same(run(["sh", "-c", line[1]])[:2], (0, b"OK\n"), line[1])
    before = serial_at(server)
    server.stop()
    server.start()
    same(serial_at(server), before)


@test("a key that everybody can read is refused, or, under the name etcd, told")
def loose(scratch):
    made = Certificates(scratch)
    os.chmod(made.file("server.key"), 0o644)
    server = scratch.server(*made.pair())
    has(server.sentence(), "every user of this machine can read the private key", "chmod")
    server.flags.append("--allow-loose-key-permissions")
    server.start()
    server.logs("tls.loose_key")
    server.stop()
    server.flags.pop()
    link = scratch.sub("etcd")
    os.symlink(MOAT, link)
    own = server.command()[2:]
    server.command = lambda: [link, *own]
    server.start()
    server.logs_exactly(2, "tls.loose_key")


def client_hello(made):
    """What a client says first."""
    context = tls_client_context(made.file("ca.pem"))
    said = ssl.MemoryBIO()
    beginner = context.wrap_bio(ssl.MemoryBIO(), said, server_hostname="127.0.0.1")
    try:
        beginner.do_handshake()
    except ssl.SSLWantReadError:
        pass
    return said.read()


def greeted(server, hello, count=100):
    """Clients that have said hello."""
    plain = [socket.create_connection(("127.0.0.1", server.port), 60) for _ in range(count)]
    for s in plain:
        s.sendall(hello)
    return plain


def beside_handshakes(server, made, count):
    """The seconds that each answer to another client took, until so many hellos were answered."""
    times = []
    with connected(server, made) as canary:
        plain = greeted(server, client_hello(made), count)
        waiting = select.poll()
        waiting.register(plain[-1], select.POLLIN)  # the last one that is answered
        while not times or not waiting.poll(0):
            begun = time.monotonic()
            canary.sendall(b"GET /health HTTP/1.1\r\nHost: a\r\n\r\n")
            has(canary.recv(1000), b"200 OK")
            times.append(time.monotonic() - begun)
    for s in plain:
        same(s.recv(1), b"\x16", "the answer to a hello")
        s.close()
    return times


@test("a thousand handshakes at once are all answered, and another client in between", tier="soak")
def thousand(scratch):
    raise_fd_limit()
    made = Certificates(scratch)
    made.sign("rsa", "IP:127.0.0.1", kind="rsa:2048")
    server = scratch.server(*made.pair("rsa"))
    server.start()
    times = beside_handshakes(server, made, 1000)
    check(len(times) > 10, "only", len(times), "answers beside 1,000 handshakes")
    return f"{len(times)} answers, p99 {percentile(times, 99) * 1e3:.1f} ms"


@test("a hundred handshakes with the costliest key let others have their answers in between", tier="ci")
def storm(scratch):
    made = Certificates(scratch)
    made.sign("large", "IP:127.0.0.1", kind="rsa:4096")
    server = scratch.server(*made.pair("large"))
    server.start()
    hello = client_hello(made)
    answers = len(beside_handshakes(server, made, 100))
    check(answers > 100, "only", answers, "answers beside 100 handshakes")
    begun = server.cpu_s()
    for s in greeted(server, hello):
        check(s.recv(100), "a handshake that nobody answers")
        s.close()
    middle = server.cpu_s()
    for s in greeted(server, hello):
        s.close()
    connected(server, made).close()  # its turn comes behind theirs
    check(server.cpu_s() - middle < (middle - begun) / 2, "clients that gave up cost as much")
    plain = greeted(server, hello)
    check(plain[0].recv(100), "a handshake that nobody answers")
    server.stop()  # while others are under way
    for s in plain:
        s.close()


@test("a peer's certificate must be for its address, by number or by name, as in etcd")
def peers(scratch):
    made = Certificates(scratch)
    made.sign("number", "IP:10.138.0.27")
    made.sign("both", "IP:127.0.0.1,DNS:invalid.example")
    made.sign("name", "DNS:localhost")
    made.sign("stranger", "DNS:b.invalid,DNS:*.c.invalid")
    made.sign("nobody", "email:a@a.example")
    flags = ["--peer-cert-file", made.file("server.pem"), "--peer-key-file", made.file("server.key")]
    flags += ["--peer-client-cert-auth", "--peer-trusted-ca-file", made.file("ca.pem")]
    ours = scratch.server(*flags)
    ours.peer_url = ours.peer_url.replace("http:", "https:")
    ours.flags += ["--initial-advertise-peer-urls", ours.peer_url]
    rival = etcd.Etcd(scratch, "3.7", "rival", f"https://127.0.0.1:{free_port()}")
    rival.flags = flags
    for server in (ours, rival):
        server.start()
        if server is ours:
            server.logs("ready to serve client requests")
        for name in ("both", "name", "nobody"):
            # etcd's peers speak no HTTP/2 to curl.
            words = ["--http1.1", *made.own(name=name)]
            has(curl(*words, server.peer_url + "/members")[1], '"peerURLs"')
        for name, why in (
            ("number", "x509: certificate is valid for 10.138.0.27, not 127.0.0.1"),
            ("stranger", "127.0.0.1"),
        ):
            check(curl(*made.own(name=name), server.peer_url + "/members")[0] != 0, name)
            wait_for(lambda s=server, w=why: w in s.log(), 20, why)
        wait_for(lambda s=server: "does not match any of DNSNames" in s.log(), 20, "the names")
    ours.logs("rejected connection on peer endpoint", "rule=--peer-skip-client-san-verification")
    ours.stop()
    ours.flags.append("--peer-skip-client-san-verification")
    ours.start()
    has(curl(*made.own(name="number"), ours.peer_url + "/members")[1], '"peerURLs"')


@test("a private key is nowhere in memory that a core dump has")
def guarded(scratch):
    made = Certificates(scratch)
    server = scratch.server(*made.pair())
    server.start()
    same(curl("--cacert", made.file("ca.pem"), server.url + "/health")[0], 0)
    _, der, _ = run(["openssl", "ec", "-in", made.file("server.key"), "-outform", "DER"])
    at = der.index(b"\x04\x20") + 2  # RFC 5915: privateKey, an OCTET STRING of 32 bytes
    found = places(server.process, der[at : at + 32][::-1])  # as OpenSSL has numbers here
    check(found, "the key is not where it was looked for")
    for flags in found:
        check("dd" in flags, flags)  # madvise(MADV_DONTDUMP)
        if resource.getrlimit(resource.RLIMIT_MEMLOCK)[0] >= 8 << 20:
            check("lo" in flags, flags)  # mlock
