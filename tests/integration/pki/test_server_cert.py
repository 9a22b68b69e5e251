"""A member presents a server certificate from the CA to clients, or else one from its own issuer."""

import os
import re
import shutil
from pathlib import Path

from crl_site import Site
from harness import WAIT_S, check, has, run, same, test, wait_for
from invited import STATE
from mailbox_peer import MOVED, Unattended, clock, value_of
from pki_lab import Pki, later, member, openssl

KEY = "/_moat/certs-for-servers"
FILE = "server-cert.pem"


def presented(port, *options):
    """The certificates that a server sends, as PEM."""
    out = run(["openssl", "s_client", "-showcerts", "-connect", f"127.0.0.1:{port}", *options], input=b"")[1]
    return re.findall(r"-----BEGIN CERTIFICATE.*?END CERTIFICATE-----\n", out.decode(), re.S)


def read(*path):
    return Path(*path).read_text("ascii")


def await_presented(port, pem):
    wait_for(lambda: presented(port) == [pem], WAIT_S, "the server certificate")


def with_member(scratch, key="ecdsa-256"):
    ca = Pki(scratch)
    ca("init")
    policy = Path(ca.file("policy.yaml"))
    policy.write_text(read(policy).replace("key: ecdsa-256", f"key: {key}"), "ascii")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    return ca, ca.file(f"issued/etcd-1/{FILE}")


@test("a member takes only its own valid certificate from the key, and keeps it when the key is gone")
def published(scratch):
    site = Site(scratch, 1)
    server = site.first
    own = read(server.pki, FILE)
    same(presented(server.tls_port), [own])
    site.ca("issue", "other", "--profile", "member", "--host", "127.0.0.1")
    site.ca("crl", env=later(400))
    lines = own.splitlines(keepends=True)
    damaged = "".join([*lines[:-3], lines[-3][:-12] + lines[-3][-12:].swapcase(), *lines[-2:]])
    check(damaged != own, own)
    wrong = damaged + "".join(read(site.ca.file(f"issued/{path}"))
                              for path in (f"other/{FILE}", f"{server.name}/{FILE}", "ann/cert.pem"))
    site.put(KEY.encode(), wrong.encode())
    server.stop()
    os.remove(Path(server.pki, FILE))
    Path(server.data, "fixtures/client", FILE).write_text("junk", "ascii")
    site.cluster.start_member(server)
    server.logs("tls.server_cert_missing", "moat pki crl")
    check(site.accepts("ann"), server.log())
    same(presented(server.tls_port)[1:], [read(server.pki, "cert.pem")])

    site.put(KEY.encode(), (wrong + own).encode())
    await_presented(server.tls_port, own)
    site.put(KEY.encode(), b"junk")
    server.stop()
    site.cluster.start_member(server)
    same(presented(server.tls_port), [own])


@test("the attendant renews the server certificate yearly; without it, the member falls back at expiry")
def renewal(scratch):
    cluster = Unattended(scratch)
    (first,) = presented(2379)
    cluster.stop(cluster.programs[0])
    serve = f"moat server --config-file {STATE}/*/moat.yaml"
    for days, chain in ((400, 1), (1300, 2)):
        then = clock(f"+{days}d")
        server = cluster.start(serve, **then).logs("put hello world")
        same(len(presented(2379)), chain)
        attendant = cluster.attend(**then).logs(f"Published {KEY}")
        (renewed,) = map(read, Path(MOVED).glob(f"issued/*/{FILE}"))
        check(renewed != first, "no renewal")
        await_presented(2379, renewed)
        cluster.stop(attendant, server)


@test("two copies of a CA directory do not replace each other's server certificates, but replace junk")
def copies(scratch):
    cluster = Unattended(scratch)
    cluster.sh("moat pki crl --dir ca")
    before = value_of(cluster, KEY)
    cluster.sh("cp -r ca copy && rm copy/ca/members-1/server-* && moat pki crl --dir copy")
    same(value_of(cluster, KEY), before)
    cluster.sh(f"moat ctl put {KEY} junk && moat pki crl --dir ca")
    same([value_of(cluster, KEY)], presented(2379))


@test("a server certificate admits no client or peer, and each year's is revoked with its issuer")
def revoked(scratch):
    ca, path = with_member(scratch)
    verify = ["openssl", "verify", "-no_check_time", "-x509_strict", "-CAfile", ca.file("members.pem"),
              "-crl_check", "-CRLfile", ca.file("members-crl.pem"), "-purpose"]
    same([run([*verify, use, path])[0] for use in ("sslserver", "sslclient")], [0, 2])
    copy = Pki(scratch, "copy")
    shutil.copytree(ca.dir, copy.dir)
    copy("crl", env=later(3400))
    ca("revoke", "--serial", openssl("x509", "-in", path, "-noout", "-serial").strip())
    for file in (path, copy.file(f"issued/etcd-1/{FILE}"), ca.file("issued/etcd-1/cert.pem")):
        has(run([*verify, "any", file])[2].decode(), "certificate revoked")


@test("a running member follows a new key of its issuer, and serves clients that lack its key type")
def new_key(scratch):
    ca, path = with_member(scratch, "ed25519")
    server = member(scratch, ca)
    server.start()
    ca("renew", "etcd-1", "--new-key")
    await_presented(server.port, read(path))
    same(presented(server.port, "-sigalgs", "ECDSA+SHA256")[1:], [read(ca.file("issued/etcd-1/cert.pem"))])


@test("a member with a comma in the path of its directory serves with its issuer, and says why")
def comma(scratch):
    ca, _ = with_member(scratch)
    server = member(scratch, ca, "--pki", shutil.copytree(ca.file("issued/etcd-1"), scratch.sub("a,b")))
    server.start()
    server.logs("tls.server_cert_missing", "contains a comma")
    same(len(presented(server.port)), 2)
