"""Who a client is and what it may do: behind a proxy, and in v2, beside etcd 3.4."""

import json

from certificates import Certificates
from harness import MOAT, check, has, run, same, test
from test_tls import curl, lock


def secured(scratch, made, *flags):
    server = scratch.server(
        *made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem"), *flags
    )
    server.start()
    return server


def ctl(server, *words):
    status, out, err = run([MOAT, "ctl", "--endpoints", server.url, *words])
    same(status, 0, f"{words}: {err.decode()}")
    return out.decode()


@test("a trusted proxy asks in the name of its client, and nobody else does")
def trusted_proxy(scratch):
    made = Certificates(scratch)
    made.sign("proxy", "DNS:proxy.example")
    server = secured(scratch, made, "--trusted-proxy", "other,proxy")
    for line in (
        "user add root:r",
        "user grant-role root root",
        "user add proxy --no-password",
        "user grant-role proxy root",
        "user add jürgen --no-password",
        "role add r",
        "role grant-permission r readwrite /lock/ /lock0",
        "user grant-role jürgen r",
        "auth enable",
    ):
        ctl(server, *made.own(), *line.split())

    def locks(name, *headers):
        ctl(server, *made.own(name="proxy"), "del", "--prefix", "/lock/")
        return lock(scratch, server, made.own(name=name), *[w for h in headers for w in ("-H", h)])

    has(locks("proxy"), "grpc-status: 0")
    has(locks("proxy", "moat-client: j%C3%BCrgen"), "grpc-status: 0")
    has(locks("proxy", "moat-client: client"), "permission denied")
    for nobody in (["moat-client;"], ["moat-client: root%"], ["moat-client: root"] * 2):
        has(locks("proxy", *nobody), "user name is empty")
    has(locks("client", "moat-client: root"), "permission denied")

    def gateway(name, path, body, *words):
        return curl(*made.own(name=name), server.url + "/v3/" + path, "-d", body, *words)[1]

    nobody, key = ["-H", "moat-client;"], '{"key":"aw=="}'
    has(gateway("proxy", "kv/range", key, *nobody), "user name is empty")
    has(gateway("proxy", "kv/range", key, "-H", "moat-client: root"), "CommonName of client")
    has(gateway("client", "kv/range", key, *nobody), "CommonName of client")
    login = gateway("proxy", "auth/authenticate", '{"name":"root","password":"r"}', *nobody)
    token = ["-H", "authorization: " + json.loads(login)["token"]]
    has(gateway("proxy", "kv/range", key, *nobody, *token), '"revision"')

    def version(name):
        return json.loads(curl(*made.own(name=name), server.url + "/version")[1])

    same(version("proxy")["moat_trusts_proxy"], True)
    check("moat_trusts_proxy" not in version("client"))
