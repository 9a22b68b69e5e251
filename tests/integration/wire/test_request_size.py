"""--max-request-bytes: the largest request that is accepted is the same as in etcd 3.4 and 3.7."""

import pb
from certificates import Certificates
from harness import Server, check, peer, run, same, test, wait_for

LIMIT = 20000
TOO_LARGE = "etcdserver: request is too large"
KV = "/etcdserverpb.KV/"
AUTH = "/etcdserverpb.Auth/"
QUICK = ["--heartbeat-interval=10", "--election-timeout=100", "--bcrypt-cost=4"]


def text(number, data):
    return pb.varint(number << 3 | 2) + pb.varint(len(data)) + data


def put(n):
    return text(1, b"b/1") + text(2, b"x" * n)


REQUESTS = {
    "put": (KV + "Put", put),
    "put with default values": (KV + "Put", lambda n: put(n) + b"\x18\x00\x20\x00"),
    "delete": (KV + "DeleteRange", lambda n: text(1, b"x" * n)),
    "txn": (KV + "Txn", lambda n: text(2, text(2, put(n))) + text(3, text(1, text(1, b"k")))),
    "role": (AUTH + "RoleDelete", lambda n: text(1, b"x" * n)),
    "user": (AUTH + "UserAdd", lambda n: text(1, b"x" * n) + text(2, b"secret") + text(3, b"")),
}


def servers(scratch, *flags):
    """moat first, then the real ones, all with the same member ID."""
    found = {}
    for version in ["moat", "3.4", "3.7"]:
        server = scratch.server(*QUICK, *flags, data=f"{len(scratch.servers)}", log=version + ".log")
        if version != "moat":
            program = peer(f"etcd-{version}/etcd")
            server.command = lambda s=server, p=program: [p, *Server.command(s)[2:]]
        found[version] = server.spawn()
    for server in found.values():
        wait_for(lambda s=server: "ready to serve client requests" in s.log(), 60, "a server")
        wait_for(server.listens, 60, "its port")
    return found


def largest(accepts, limit):
    low, high = limit - 256, limit
    check(accepts(low) and not accepts(high), "the limit is not near", limit)
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (middle, high) if accepts(middle) else (low, middle)
    return low


def largest_of(client, name, **options):
    def accepts(n):
        path, message = REQUESTS[name]
        try:
            client.raw(path, message(n), **options)
        except client.grpc.RpcError as error:
            return error.details() != TOO_LARGE
        return True

    return largest(accepts, LIMIT)


def agree(found, what):
    """Where the versions of etcd differ, moat follows one of them."""
    check(list(found.values()).count(found["moat"]) > 1, what, found)


@test("with the default limit, a put of 1,572,838 bytes to b/1 is the largest")
def default(scratch):
    server = scratch.server()
    for _ in range(8):  # it must not depend on the request IDs, which each start chooses at random
        server.start()
        with server.client() as client:
            client.put(b"b/1", b"x" * 1572838)
            same(client.refused(client.put, b"b/1", b"x" * 1572839)[1], TOO_LARGE)
        server.stop()


@test("each kind of request has etcd's limit, for several member IDs and with a token")
def beside(scratch):
    for token in ("etcd-cluster", "b"):
        found = servers(scratch, f"--max-request-bytes={LIMIT}", f"--initial-cluster-token={token}")
        clients = {version: server.client() for version, server in found.items()}
        for name in REQUESTS:
            agree({v: largest_of(client, name) for v, client in clients.items()}, name)
        for server in found.values():
            server.kill()
    found = servers(scratch, f"--max-request-bytes={LIMIT}")
    sizes = {}
    for version, server in found.items():
        with server.client() as client:
            client.raw(AUTH + "UserAdd", text(1, b"root") + text(2, b"secret"))
            client.raw(AUTH + "UserGrantRole", text(1, b"root") + text(2, b"root"))
            client.raw(AUTH + "AuthEnable", b"")
            token = client.call(AUTH + "Authenticate", name="root", password="secret").token
            sizes[version] = [largest_of(client, n, metadata=[("token", token)]) for n in ("put", "txn")]
    agree(sizes, "with a token")


@test("the name in a client's certificate counts as in etcd, even without authentication")
def certificate(scratch):
    made = Certificates(scratch)
    flags = [*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    sizes = {}
    for version, server in servers(scratch, f"--max-request-bytes={LIMIT}", *flags).items():
        ctl = [peer("etcd-3.4/etcdctl"), "--endpoints", server.url, *made.own(), "put", "k"]
        sizes[version] = largest(lambda n, c=ctl: run([*c, "x" * n])[0] == 0, LIMIT)
    agree(sizes, "with a certificate")
