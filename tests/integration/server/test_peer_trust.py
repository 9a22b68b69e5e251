"""Who is trusted as a peer: on incoming and outgoing connections, and whose word ends a member."""

import os
import pathlib
import socket
import ssl
import struct
import threading

from certificates import Certificates
from cluster import Cluster
from discovery_lab import Seekers, curl, v2_service, v2_token
from harness import MOAT, check, has, run, same, test, tls_client_context, wait_for
from network import Inside, Namespace
from peer_certificates import Pairs
from pki_lab import Pki, later

WELCOME, REFUSED, REMOVED = range(3)


def frame(body):
    return struct.pack("<I", len(body)) + body


def text(words):
    return struct.pack("<H", len(words)) + words.encode()


def port_of(member):
    return int(member.peer_url.rsplit(":", 1)[1])


class Standin:
    """Listens at a stopped member's peer URL, and gives every hello the same answer."""

    process = None

    def __init__(self, scratch, member, answer, pair=None):
        levels_and_marks = struct.pack("<BBQQQ", 5, 0, 1, 2, 3)  # the marks are not the cluster's
        self.answer = frame(struct.pack("<BB", answer, 1) + text("as the test says") + levels_and_marks)
        self.context = None
        if pair:
            self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.context.load_cert_chain(pair + ".pem", pair + ".key")
        self.hellos = []  # the IDs of their senders
        self.connections = 0
        self.listener = socket.create_server(("127.0.0.1", port_of(member)))
        scratch.servers.append(self)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            self.connections += 1
            try:
                connection.settimeout(10)
                if self.context:
                    connection = self.context.wrap_socket(connection, server_side=True)
                hello = connection.recv(4096)
                if hello.startswith(b"MOAT"):
                    self.hellos.append(struct.unpack_from("<Q", hello, 18)[0])
                    connection.sendall(self.answer)
            except OSError:
                pass  # the member has refused the certificate
            finally:
                connection.close()

    def kill(self):
        if self.listener.fileno() >= 0:
            self.listener.shutdown(socket.SHUT_RDWR)
            self.listener.close()


@test('one peer port that answers "removed" does not stop a cluster that has a leader')
def false_removal(scratch):
    cluster = Cluster(scratch).start()
    gone = cluster.follower()
    gone.kill()
    others = cluster.alive()
    ids = [cluster.member_id(member) for member in others]
    standin = Standin(scratch, gone, REMOVED)

    def asked_often():
        for member in others:
            member.must_live()
        return all(standin.hellos.count(its) >= 5 for its in ids)

    wait_for(asked_often, 30, "five answers to each member")
    cluster.client(cluster.leader()).put(b"a", b"b")
    same(cluster.alive(), others)


@test("a member that was removed while it was down ends with status 0 when the others agree")
def true_removal(scratch):
    cluster = Cluster(scratch).start()
    gone = cluster.follower()
    its = f"{cluster.member_id(gone):x}"
    cluster.client(gone).put(b"a", b"b")
    gone.stop()
    ctl = cluster.ctl(*cluster.alive())
    wait_for(lambda: ctl.run("member", "remove", its)[0] == 0, 30, "its removal")
    gone.spawn()
    same(gone.process.wait(30), 0)
    gone.logs("permanently removed from the cluster")


@test("with --peer-identity a server with another key at a member's URL is sent nothing")
def outgoing_identity(scratch):
    pairs = Pairs(scratch)
    cluster = pairs.cluster
    for member in cluster.members:
        pairs.give(member, member.name, "--peer-identity", "tofu")
    gone = cluster.start().follower()
    others = [member for member in cluster.members if member is not gone]
    for member in others:
        keys = pathlib.Path(member.data, "moat/peer-keys-server")
        wait_for(lambda k=keys: k.exists() and k.read_text("ascii").count("\n") == 2, 20, "the others' keys")
    gone.kill()
    standin = Standin(scratch, gone, WELCOME, pairs.certificates.file("guest"))
    for member in others:
        member.logs("peer.unreachable", "the peer's key differs from")
    same(standin.hellos, [])


def connect_as_stranger(certificates, name, member, status, url):
    """Send a hello to the peer port as an unknown ID, with that certificate; return the connection."""
    context = tls_client_context(certificates.file("ca.pem"))
    context.load_cert_chain(certificates.file(name + ".pem"), certificates.file(name + ".key"))
    ids = [number & (1 << 64) - 1 for number in (status.header.cluster_id, 0x99, status.header.member_id)]
    plain = socket.create_connection(("127.0.0.1", port_of(member)), 30)
    connection = context.wrap_socket(plain, server_hostname="127.0.0.1")
    connection.sendall(b"MOAT" + frame(struct.pack("<BBQQQ", 1, 2, *ids) + text(url) + b"\0\5\0"))
    return connection


def say_hello(certificates, member, status, url):
    """The answer to an unknown ID with a client's certificate."""
    with connect_as_stranger(certificates, "user", member, status, url) as connection:
        return connection.recv(4096)[4:]


@test("by default a client's certificate of the peers' CA is refused under an unknown ID", tier="ci")
def unknown_id(scratch):
    pairs = Pairs(scratch)
    certificates, cluster = pairs.certificates, pairs.cluster
    certificates.sign("user", "IP:127.0.0.1", usage="clientAuth")
    for member in cluster.members:
        pairs.give(member, member.name)
    first, second, third = (cluster.members[i] for i in range(3))
    cluster.start()
    cluster.client(first).put(b"a", b"b")
    status = cluster.status(first)
    answer = say_hello(certificates, first, status, third.peer_url)
    same(answer[0], REFUSED, answer)
    second.kill()
    third.kill()
    wait_for(lambda: cluster.status(first).leader == 0, 30, "the loss of the leader")
    Standin(scratch, third, WELCOME, certificates.file("user"))
    answer = say_hello(certificates, first, status, third.peer_url)
    same(answer[0], REFUSED, answer)
    has(answer.decode("latin-1"), "could not be verified at its peer URL")


@test("a single server accepts only its history from an unknown ID, and keeps its data if that stops it",
      tier="ci")
def alone(scratch):
    pairs = Pairs(scratch)
    certificates, cluster = pairs.certificates, pairs.cluster
    server, elsewhere = cluster.members[0], cluster.members[1]
    cluster.introduce(server, [server])
    pairs.begun[server] = server.flags
    pairs.give(server, server.name)
    cluster.start_member(server)
    cluster.client(server).put(b"a", b"b")
    Standin(scratch, elsewhere, WELCOME, certificates.file("guest"))
    status = cluster.status(server)
    with connect_as_stranger(certificates, "guest", server, status, elsewhere.peer_url) as connection:
        same(connection.recv(4096)[4], WELCOME)
        # A message of any other kind would end the connection, because its fields are missing.
        ping = frame(b"\0")
        connection.sendall(b"".join(frame(bytes([kind])) for kind in range(1, 256) if kind != 70) + ping)
        same(connection.recv(4096), ping)
        # The stranger has no entries, and has seen run 9 of this server (docs/internals/formats/peer.md).
        connection.sendall(frame(struct.pack("<BBBQQQQBQBQQQ", 70, 1, 0, 0, 0, 0, 0, 0, 1, 0, 9, 9, 9)))
        same(server.process.wait(30), 1)
    has(server.sentence(), "has lost data")
    server.flags.append("--force-new-cluster")
    cluster.start_member(server)
    same(cluster.client(server).value(b"a"), b"b")


@test("with separate certificates for connecting, a member follows a leader that was added while it was down",
      tier="ci")
def lagging(scratch):
    pairs = Pairs(scratch)
    certificates, cluster = pairs.certificates, pairs.cluster
    certificates.sign("caller", "IP:127.0.0.1", usage="clientAuth")
    own = ["--strict-reconfig-check=false", "--peer-client-cert-file", certificates.file("caller.pem")]
    own += ["--peer-client-key-file", certificates.file("caller.key")]
    for member in cluster.members:
        pairs.give(member, member.name, *own)
    away = cluster.start().follower()
    cluster.own_flags = away.flags[len(pairs.begun[away]) :]
    cluster.client(away).put(b"a", b"old")
    away.stop()
    ctl = cluster.ctl(*cluster.alive())
    new = cluster.add(ctl, "--learner")
    its = f"{cluster.member_id(new):x}"
    wait_for(lambda: ctl.run("member", "promote", its)[0] == 0, 30, "the learner to catch up")
    wait_for(lambda: ctl.run("move-leader", its)[0] == 0, 30, "the new member to lead")
    away.start()
    check(cluster.leader() is new, "the new member still leads")
    cluster.client(away).put(b"a", b"new")


@test("a member that requires certificates dials no http peer, and lets none be added", tier="ci")
def plaintext(scratch):
    pairs = Pairs(scratch)
    cluster = pairs.cluster
    *secure, plain = cluster.members
    plain.peer_url = plain.peer_url.replace("https:", "http:")
    standin = Standin(scratch, plain, WELCOME)
    for member in secure:
        cluster.introduce(member, cluster.members)
        pairs.begun[member] = member.flags
        pairs.give(member, member.name)
        member.spawn()
    cluster.client(cluster.leader()).put(b"a", b"b")
    for member in secure:
        member.logs("peer.unreachable", "the peer URL does not use TLS")
    ctl = [MOAT, "ctl", "--endpoints", secure[0].url, "member"]
    for change in (["add", "m4", "--learner"], ["update", f"{cluster.member_id(secure[1]):x}"]):
        status, _, said = run([*ctl, *change, "--peer-urls", "http://127.0.0.1:9"])
        same(status, 1, change)
        has(said.decode(), "given member URLs are invalid", "use an https peer URL")
    same(standin.connections, 0)


@test("a member that requires certificates does not join through an http peer URL")
def plaintext_join(scratch):
    pairs = Pairs(scratch)
    joiner, plain = pairs.cluster.members[0], pairs.cluster.members[1]
    plain.peer_url = plain.peer_url.replace("https:", "http:")
    standin = Standin(scratch, plain, WELCOME)
    pairs.cluster.introduce(joiner, [joiner, plain], "existing")
    pairs.begun[joiner] = joiner.flags
    pairs.give(joiner, joiner.name)
    joiner.spawn().logs(plain.peer_url + " does not use TLS")
    same(standin.connections, 0)


@test("a member that requires certificates refuses a discovery token that lists an http peer URL", tier="ci")
def plaintext_token(scratch):
    token = v2_token(v2_service(scratch), "token", 2)
    pairs = Pairs(scratch)
    seeker, plain = pairs.cluster.members[0], pairs.cluster.members[1]
    plain.peer_url = plain.peer_url.replace("https:", "http:")
    standin = Standin(scratch, plain, WELCOME)
    curl("-XPUT", token + "/99", "--data-urlencode", f"value={plain.name}={plain.peer_url}")
    Seekers.introduce(seeker, [])
    pairs.begun[seeker] = seeker.flags
    pairs.give(seeker, seeker.name, "--discovery", token)
    has(seeker.sentence(), plain.peer_url, "TLS")
    same(standin.connections, 0)


@test("with --pki, a member's ID is bound to the hosts of its peer URLs by default")
def pki_identity(scratch):
    ca = Pki(scratch)
    ca("init")
    cluster = Cluster(scratch, 3, "--peer-skip-client-san-verification", scheme="https")
    *others, third = cluster.members
    for member in cluster.members:
        host = "127.0.0.9" if member is third else "127.0.0.1"
        ca("issue", member.name, "--profile", "member", "--host", host)
        member.flags += ["--pki", ca.file("issued/" + member.name)]
    cluster.start_member(*others)
    third.spawn()
    for member in others:
        member.logs("peer.refused", "--peer-identity=san")


@test("with --peer-auto-tls and no CA, a member sends nothing to a revoked certificate")
def auto_tls_revoked(scratch):
    certificates = Certificates(scratch)
    certificates.revoke("server")
    flags = ["--peer-auto-tls", "--peer-crl-file", certificates.file("crl.pem")]
    cluster = Cluster(scratch, 3, *flags, scheme="https")
    revoked = Standin(scratch, cluster.members[1], WELCOME, certificates.file("server"))
    valid = Standin(scratch, cluster.members[2], WELCOME, certificates.file("elsewhere"))
    cluster.members[0].spawn().logs("peer.unreachable", "revoked")
    wait_for(lambda: valid.hellos, 30, "a hello to the other certificate")
    same(revoked.hellos, [])


@test("a CA for both clients and peers is warned of, unless something else limits the peers")
def shared_ca(scratch):
    certificates = Certificates(scratch)
    certificates.authority("other")
    ca, other, bundle = (pathlib.Path(certificates.file(name + ".pem")) for name in ("ca", "other", "bundle"))
    bundle.write_bytes(other.read_bytes() + ca.read_bytes())
    below, namesake = certificates.file("below.pem"), certificates.file("namesake.pem")
    issuer = ["-CA", str(ca), "-CAkey", certificates.file("ca.key")]
    certificates.openssl("req", "-x509", *certificates.request("below"), *issuer, "-out", below)
    request = certificates.request("namesake")
    certificates.openssl("req", "-x509", *request, "-subj", "/CN=ca", "-out", namesake)
    cases = [
        (ca, [], True),
        (below, [], True),
        (namesake, [], False),
        (bundle, [], True),
        (other, [], False),
        (ca, ["--peer-cert-allowed-cn", "server"], False),
        (ca, ["--peer-identity", "san"], False),
    ]
    for clients_ca, more, warned in cases:
        flags = ["--peer-cert-file", certificates.file("server.pem"), "--peer-trusted-ca-file", str(ca)]
        flags += ["--peer-key-file", certificates.file("server.key"), "--trusted-ca-file", str(clients_ca)]
        member = Cluster(scratch, 1, *flags, *more, scheme="https").members[0]
        member.start()
        same("peer.shared_ca" in member.log(), warned, (clients_ca, more))
        member.kill()


@test("with SetMemberLocalAddr, members on one host connect from their advertised addresses")
def source_address(scratch):
    namespace = Namespace(scratch)
    certificates = Certificates(scratch)
    cluster = Cluster(scratch, 2, "--feature-gates", "SetMemberLocalAddr=true", kind=Inside, scheme="https")
    for number, member in enumerate(cluster.members, 1):
        namespace("ip", "address", "add", f"10.0.0.{number}/32", "dev", "lo")
        certificates.sign(member.name, f"IP:10.0.0.{number}")
        member.namespace = namespace
        member.peer_url = f"https://10.0.0.{number}:2380"
        files = {"cert": member.name + ".pem", "key": member.name + ".key", "trusted-ca": "ca.pem"}
        for flag, name in files.items():
            member.own_flags += [f"--peer-{flag}-file", certificates.file(name)]
    for member in cluster.members:
        cluster.introduce(member, cluster.members)
        member.spawn()
    put = namespace.inside([MOAT, "ctl", "--endpoints", cluster.members[0].url, "put", "a", "b"])
    wait_for(lambda: run(put)[0] == 0, 30, "a write")


@test("--pki with --peer-identity tofu survives the renewal of the members' certificates")
def renewal(scratch):
    ca = Pki(scratch)
    ca("init")
    cluster = Cluster(scratch, 3, "--peer-identity", "tofu", scheme="https")
    for member in cluster.members:
        ca("issue", member.name, "--profile", "member", "--host", "127.0.0.1")
        member.flags += ["--pki", ca.file("issued/" + member.name)]
    cluster.start()
    cluster.client(cluster.follower()).put(b"a", b"b")
    files = [pathlib.Path(member.data, "fixtures/peer/cert.pem") for member in cluster.members]
    before = [file.read_bytes() for file in files]
    for member in cluster.members:
        keys = pathlib.Path(member.data, "moat/peer-keys")
        wait_for(lambda k=keys: k.exists() and k.read_text("ascii").count("\n") == 2, 20, "the others' keys")
    cluster.kill()
    for member in cluster.members:
        member.environment = later(28)
    cluster.start()
    check(all(file.read_bytes() != old for file, old in zip(files, before)), "each was renewed")
    cluster.client(cluster.follower()).put(b"a", b"c")


@test("a TLS file whose reading hangs stops neither heartbeats nor new connections", tier="ci")
def hung_file(scratch):
    pairs = Pairs(scratch)
    cluster = pairs.cluster
    ca = pathlib.Path(pairs.certificates.file("ca.pem"))
    for member in cluster.members:
        pairs.give(member, member.name)
    follower = cluster.start().follower()
    follower.kill()
    trusted = ca.read_bytes()
    os.mkfifo(scratch.sub("fifo"))  # opening it blocks, as on a mount that hangs
    os.rename(scratch.sub("fifo"), ca)
    for member in cluster.alive():
        member.logs("tls.reload_slow")
    pathlib.Path(scratch.sub("copy.pem")).write_bytes(trusted)
    follower.flags += ["--peer-trusted-ca-file", scratch.sub("copy.pem")]
    follower.start()
    cluster.client(follower).put(b"a", b"b")
