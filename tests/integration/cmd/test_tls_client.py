"""moat ctl, import and verify as clients of an etcd that is served over TLS."""

import os
import subprocess

import etcd
from certificates import Certificates
from harness import MOAT, has, run, same, test, wait_for
from tls_servers import Secured


def ctl(*words, **variables):
    environment = {**etcd.ENVIRONMENT, **variables}
    return run([MOAT, "ctl", *words], env=environment)


def said(*words, **variables):
    status, out, err = ctl("--command-timeout=30s", *words, **variables)
    same(status, 0, f"{words}: {err.decode()}")
    return out.decode()


@test("moat ctl speaks TLS: to whom it trusts, for the right host, with a certificate of its own", tier="ci")
def secured(scratch):
    made = Certificates(scratch)
    trust = ["--cacert", made.file("ca.pem")]
    open_to_all = Secured(scratch, made, "open")
    asks = ["--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    strict = Secured(scratch, made, "strict", *asks)
    for server in (open_to_all, strict):
        server.start()
    at = ["--endpoints", open_to_all.url]
    bare = open_to_all.url.replace("https://", "")
    same(said(*at, *trust, "put", "a", "1"), "OK\n")
    same(said("--endpoints", bare, *trust, "get", "a"), "a\n1\n")
    same(said(*at, "get", "a", ETCDCTL_CACERT=made.file("ca.pem")), "a\n1\n")
    same(said(*at, "--insecure-skip-tls-verify", "get", "a"), "a\n1\n")
    same(said("--endpoints", bare, "--insecure-transport=false", *trust, "get", "a"), "a\n1\n")
    same(said("--endpoints", strict.url, *made.own(), "put", "b", "2"), "OK\n")
    for words, why in (
        ([*at, "get", "a"], "the server's certificate is not trusted"),
        ([*at, "get", "a"], "(run `moat doctor tls` for details)"),
        (["--endpoints", strict.url, *trust, "get", "b"], "bad certificate (run `moat doctor tls`"),
        (["--endpoints", open_to_all.peer_url.replace("http", "https"), *trust, "get", "a"], "TLS"),
    ):
        status, out, err = ctl("--command-timeout=5s", *words)
        same((status, out), (1, b""))
        has(err.decode(), why)
    status, _, err = ctl(*at, "--cacert", scratch.sub("none"), "get", "a")
    missing = f"Error: open {scratch.sub('none')}: no such file or directory\n"
    same((status, err.decode()), (128, missing))


@test("moat ctl takes a server's certificate for what it may be used for, as etcdctl does", tier="ci")
def usages(scratch):
    made = Certificates(scratch)
    for name, usage, good in (
        ("any", "anyExtendedKeyUsage\nkeyUsage=dataEncipherment", True),
        ("of-client", "clientAuth", False),
    ):
        made.sign(name, "IP:127.0.0.1", usage)
        server = scratch.server(*made.pair(name), data=name, log=name + ".log")
        server.start()
        words = ["--endpoints", server.url, "--cacert", made.file("ca.pem"), "get", "a"]
        same(ctl("--command-timeout=5s", *words)[0] == 0, good, name)
        same(etcd.Ctl(server.url).run("--command-timeout=5s", *words)[0] == 0, good, name)


@test("certificates that are renewed while moat ctl watches are used when it connects again")
def renewed(scratch):
    made = Certificates(scratch)
    asks = ["--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    server = Secured(scratch, made, "renewed", *asks)
    server.start()
    at = ["--endpoints", server.url, *made.own()]
    same(said(*at, "put", "a", "before"), "OK\n")
    command = [MOAT, "ctl", *at, "watch", "a", "--rev", "1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=etcd.ENVIRONMENT) as watch:
        try:
            os.set_blocking(watch.stdout.fileno(), False)
            text = []

            def seen(wanted):
                text.append(watch.stdout.read() or b"")
                return wanted in b"".join(text)

            wait_for(lambda: seen(b"before"), 20, "the first event")
            server.kill()
            Certificates(scratch)  # another CA, which nothing older comes from
            server.start()
            same(said(*at, "put", "a", "after"), "OK\n")
            wait_for(lambda: seen(b"after"), 20, "the second event")
        finally:
            watch.kill()


@test("make-mirror, import and verify take TLS, each side its own", tier="ci")
def secured_tools(scratch):
    made = Certificates(scratch)
    trust = ["--cacert", made.file("ca.pem")]
    one = Secured(scratch, made, "one")
    asks = ["--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    two = Secured(scratch, made, "two", *asks)
    for server in (one, two):
        server.start()
    for n in range(3):
        said("--endpoints", one.url, *trust, "put", f"k{n}", "v")
    command = [MOAT, "ctl", "--endpoints", one.url, *trust, "make-mirror", two.url]
    with subprocess.Popen([*command, *made.own("dest-")], env=etcd.ENVIRONMENT) as mirror:
        try:
            there = ["--endpoints", two.url, *made.own(), "get", "--prefix", "--keys-only", "k"]
            etcd.wait_for(lambda: said(*there).split() == ["k0", "k1", "k2"], 30, "the mirror")
        finally:
            mirror.kill()
    data = scratch.sub("imported")
    command = [MOAT, "import", "--from", one.url, "--from-cacert", made.file("ca.pem")]
    status, out, err = run([*command, "--until-level", "--data-dir", data])
    same(status, 0, err.decode())
    has(out.decode(), "revision 4, 3 stored revisions")
    command = [MOAT, "verify", "--endpoint", one.url, *trust, "--against", one.url]
    same(run([*command, "--against-cacert", made.file("ca.pem")])[0], 0)
    status, _, err = run(command)
    same(status, 2)
    has(err.decode(), "is not trusted")
