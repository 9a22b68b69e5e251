"""A browser presents its certificate on behalf of any web page, so it identifies no request."""

import json
from pathlib import Path

import grpc_proxies
import proxies
from certificates import Certificates
from cfssl_lab import Shop, Signer
from cluster import Cluster
from etcd import Ctl
from harness import check, has, same, test, tls_client_context
from tls_servers import curl

BROWSERS = ({"Origin": "https://other.example"}, {"Sec-Fetch-Site": "cross-site"})


def context(made, name):
    tls = tls_client_context(made.file("ca.pem"))
    tls.load_cert_chain(made.file(name + ".pem"), made.file(name + ".key"))
    return tls


def secured(scratch):
    """A server that trusts the proxy `front`, the certificates, and the flag that names their CA."""
    made = Certificates(scratch)
    for name in "root", "front", "other":
        made.sign(name, "IP:127.0.0.1")
    trust = ["--trusted-ca-file", made.file("ca.pem")]
    flags = [*made.pair(), *trust, "--client-cert-auth", "--bcrypt-cost=4", "--trusted-proxy=front"]
    server = Cluster(scratch, 1, *flags).members[0]
    server.start()
    return server, made, trust


@test("a browser's certificate identifies no gRPC call, directly or behind the gRPC proxy")
def grpc_calls(scratch):
    server, made, trust = secured(scratch)
    root = made.own(name="root")
    for line in "user add root:secret", "user grant-role root root", "auth enable":
        Ctl(server.url)(*root, *line.split())
    proxy = grpc_proxies.Proxy(scratch, [server], *made.pair(), *trust, *made.own(name="front"))
    proxy.start()
    Path(scratch.sub("range")).write_bytes(b"\0\0\0\0\x03\x0a\x01a")

    def read(target, *headers):
        call = ["-H", "content-type: application/grpc", "--data-binary", "@" + scratch.sub("range")]
        return curl(*root, *call, *headers, "-o", "/dev/null", "-D", "-",
                    target.url + "/etcdserverpb.KV/Range")[1]

    for target in server, proxy:
        has(read(target), "grpc-status: 0")
        for headers in BROWSERS:
            ((name, value),) = headers.items()
            has(read(target, "-H", f"{name}: {value}"), "user name is empty")


@test("a browser's certificate identifies no v2 request, directly or behind a proxy")
def v2_requests(scratch):
    server, made, trust = secured(scratch)
    root = context(made, "root")
    for path, body in (("users/root", {"user": "root", "password": "r"}),
                       ("users/other", {"user": "other", "password": "p", "roles": ["root"]}),
                       ("roles/guest", {"role": "guest"}), ("enable", {})):
        done = proxies.ask(server.port, "/v2/auth/" + path, "PUT", json.dumps(body), tls=root)
        check(done.status < 300, path, done)
    fronts = [proxies.Proxy(scratch, [server.peer_url], *made.pair(name), *trust).up()
              for name in ("front", "other")]
    password = {"Authorization": "Basic cm9vdDpy"}
    for target in server, *fronts:
        def put(headers, port=target.port):
            return proxies.ask(port, "/v2/keys/a", "POST", "value=1", headers, root).status

        same(put({}), 201)
        for headers in BROWSERS:
            same((put(headers), put({**headers, **password})), (401, 201), headers)


@test("cfssl serve with -mutual-tls-ca refuses a browser")
def signer(scratch):
    made = Certificates(scratch)
    Path(made.file("ca-key.pem")).symlink_to(made.file("ca.key"))
    flags = ["-tls-cert=server.pem", "-tls-key=server.key", "-mutual-tls-ca=ca.pem"]
    port = int(Signer(Shop(scratch), "cfssl", *flags, scheme="https").url.split(":")[2])
    client = context(made, "client")
    same([proxies.ask(port, "/api/v1/cfssl/health", headers=headers, tls=client).status
          for headers in ({}, *BROWSERS)], [200, 403, 403])
