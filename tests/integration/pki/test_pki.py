"""moat pki: what it makes, as other programs see it."""

import json
import os
import shutil
import stat
import subprocess
import threading
import time

import etcd
from harness import (MOAT, check, free_port, has, peer, plain_environment, run, same, terminal_or_leave_out,
                     test, wait_for)
from pki_lab import Pki, at_terminal, later, member, openssl
from tls_servers import Rival, curl, served_by


@test("a CA is made once, its key for its owner alone, sealed if he wants", tier="ci")
def founded(scratch):
    kinds = (("ecdsa-256", "256 bit"), ("rsa-3072", "3072 bit"), ("ed25519", "ED25519"))
    for kind, shown in kinds:
        ca = Pki(scratch, kind)
        check(ca.json("init", "--key", kind)["made"])
        text = openssl("x509", "-in", ca.file("ca.pem"), "-noout", "-text")
        has(text, shown, "CA:TRUE", "Certificate Sign, CRL Sign")
        openssl("verify", "-x509_strict", "-CAfile", ca.file("ca.pem"), ca.file("ca.pem"))
        same(stat.S_IMODE(os.stat(ca.file("ca/tls-1/key.pem")).st_mode), 0o600)
        check(not ca.json("init")["made"])
        has(ca.refused("init", "--name", "Other"), ca.dir, 'already contains a different CA, "moat CA"')
    with open(scratch.sub("word"), "w", encoding="ascii") as f:
        f.write("open sesame\n")
    ca = Pki(scratch, "sealed")
    ca("init", "--passphrase-file", scratch.sub("word"))
    key = ["pkey", "-in", ca.file("ca/tls-1/key.pem"), "-noout", "-passin"]
    openssl(*key, "pass:open sesame")
    has(ca("init"), "--profile PROFILE --host HOST --dir " + ca.dir)
    other = Pki(scratch, "other")
    has(other.refused("init", "--permit", "", status=2), "--permit is empty")
    has(other.refused("init", "--life", "0s", status=2), "--life must be at least one hour")
    check(not os.path.exists(other.dir))
    for made in (True, False):
        same(other.json("init", "--permit", "example.org,10.0.0.1")["made"], made)
    check(run(["openssl", *key, "pass:other"])[0] != 0)


@test("who sits at a terminal is asked for the passphrase of the CA's key", tier="ci")
def asked(scratch):
    terminal_or_leave_out()
    ca = Pki(scratch)
    fresh, again, old = b"New passphrase of the CA's key: ", b"Repeat the passphrase: ", b"Passphrase of"
    same(at_terminal(ca, ["init", "--passphrase"], [(fresh, b"one"), (again, b"two")]), 1)
    check(not os.path.exists(ca.dir))
    same(at_terminal(ca, ["init", "--passphrase"], [(fresh, b"one"), (again, b"one")]), 0)
    issue = ["issue", "ann", "--profile", "client"]
    same(at_terminal(ca, issue, [(old, b"two")]), 1)
    with open(scratch.sub("word"), "w", encoding="ascii") as f:
        f.write("one")
    # Who is asked holds up nobody.
    other = ["issue", "bob", "--profile", "client", "--passphrase-file", scratch.sub("word")]
    same(at_terminal(ca, issue, [(old, b"one")], lambda: ca(*other)), 0)
    ca.matches("ann")
    ca.matches("bob")
    status, _, err = run(["setsid", "-w", MOAT, "pki", *issue, "--replace", "--dir", ca.dir])
    same(status, 1)
    has(err.decode(), "without a terminal: use --passphrase-file")


@test("a CA that others made is adopted with its key")
def adopted(scratch):
    cert, key = scratch.sub("ca.crt"), scratch.sub("ca.key")
    # As kubeadm has it.
    openssl(*"req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -days 3650 -keyout".split(),
            key, "-out", cert, "-addext", "keyUsage=critical,digitalSignature,keyCertSign")
    ca = Pki(scratch)
    ca("init", "--ca", cert, "--ca-key", key)
    has(openssl("x509", "-in", ca.file("ca.pem"), "-noout", "-subject"), "kubernetes")
    has(ca.refused("init", "--ca", cert, status=2), "--ca and --ca-key must be used together")
    other = Pki(scratch, "other")
    has(other.refused("init", "--ca", key, "--ca-key", key), key, "no CERTIFICATE found in PEM")
    check(not os.path.exists(other.dir))


@test("moat, etcd, curl and etcdctl take what is issued, and refuse who has nothing")
def served(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "peer", "--host", "localhost,127.0.0.1")
    ca("issue", "root", "--profile", "client")
    for server in served_by(scratch, ca.pair("etcd-1")):
        same(curl(*ca.own("root"), server.url + "/health")[0], 0)
        check(curl("--cacert", ca.file("ca.pem"), server.url + "/health")[0] != 0)
        ctl = etcd.Ctl(server.url)
        same(ctl.run(*ca.own("root"), "put", "a", "b")[:2], (0, b"OK\n"))
        same(run([MOAT, "ctl", "--endpoints", server.url, *ca.own("root"), "get", "a"])[1], b"a\nb\n")


@test("another CA takes the place of the old one, once all servers trust it, and nobody is refused")
def rotated(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "peer", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    # One reads the files in the directory, the other its copy.
    shutil.copytree(ca.dir, scratch.sub("copy"))
    copy = [word.replace(ca.dir, scratch.sub("copy")) for word in ca.pair("etcd-1")]
    server = scratch.server(*ca.pair("etcd-1"))
    late = Rival(scratch, "3.7", copy)
    server.start()
    late.start()
    answers = lambda: same([curl(*ca.own("root"), s.url + "/health")[0] for s in (server, late)], [0, 0])
    both = ["--endpoints", f"{server.url},{late.url}"]
    has(ca("rotate-ca"), "tls-2 is trusted in addition to tls-1, but does not sign yet")
    answers()
    has(ca.run("rotate-ca")[2].decode(), "client and peer URLs with --endpoints")
    for words in (["rotate-ca", *both], ["rotate-ca", *both, "--status"]):
        status, out, err = ca.run(*words)
        same(status, 1)
        has(out.decode(), server.url + " trusts the new CA", late.url + " does not trust the new CA yet")
        has(err.decode(), "1 servers are not ready")
    late.kill()
    os.remove(late.log_path)  # which says when it serves again
    shutil.copy(ca.file("ca.pem"), scratch.sub("copy/issued/etcd-1/ca.pem"))
    late.start()
    has(ca("rotate-ca", *both), "tls-2 now signs. 2 certificates are still from the old CA tls-1")
    answers()
    has(ca.run("rotate-ca", *both)[1].decode(),
        server.url + " still presents a certificate issued by the old CA")
    ca("renew", "--all")
    same(ca.json("inspect", "root")["ca"], "tls-2")
    answers()
    for name in ("cert.pem", "key.pem"):  # etcd reads these anew
        shutil.copy(ca.file("issued/etcd-1/" + name), scratch.sub("copy/issued/etcd-1/" + name))
    answers()
    has(ca("rotate-ca", *both), "tls-2 is the only trusted CA, and signs")
    answers()
    has(ca.run("rotate-ca")[2].decode(), "tls-2 finished recently")
    ca("verify")


@test("a CA is replaced under load, and no request fails", tier="ci")
def rotated_busy(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "peer", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    server = scratch.server(*ca.pair("etcd-1"), "--client-crl-file", ca.file("crl.pem"))
    server.start()
    put = [*ca.own("root"), "--fail", server.url + "/v3/kv/put", "-d", '{"key":"YQ=="}']
    answers, done = ([], []), threading.Event()

    def load(own):
        while not done.is_set():
            own.append(curl(*put))

    def some_more():
        """Of each client, so that none still has files from before the last step."""
        before = [len(own) for own in answers]
        wait_for(lambda: all(len(own) >= n + 5 for own, n in zip(answers, before)), 60, "answers")

    clients = [threading.Thread(target=load, args=(own,)) for own in answers]
    for client in clients:
        client.start()
    try:
        step = ["rotate-ca", "--endpoints", server.url]
        for words in (step, step, ["renew", "--all"], step):
            some_more()
            said = ca(*words)
        some_more()
    finally:
        done.set()
        for client in clients:
            client.join()
    has(said, "tls-2 is the only trusted CA")
    same([err for own in answers for status, _, err in own if status != 0], [])


@test("a member that was switched off for 400 days starts, and is trusted, without a hand")
def asleep(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    server = member(scratch, ca, "--client-cert-auth")
    server.start()
    for version in etcd.ctl_versions():
        same(etcd.Ctl(server.url, version).run(*ca.own("root"), "put", "a", "b")[:2], (0, b"OK\n"))
    # Members vouch for themselves, and for no client.
    own = scratch.sub("data/fixtures/client/")
    trust = ["--cacert", ca.file("members.pem")]
    pair = ["--cert", own + "cert.pem", "--key", own + "key.pem"]
    check(curl(*trust, *pair, server.url + "/health")[0] != 0)
    server.logs("x509: certificate signed by unknown authority")
    server.stop()
    env = {**plain_environment(), **later(400)}
    status, _, err = run([MOAT, "pki", "--dir", ca.dir, "renew", "root"], env=env)
    same(status, 0, err.decode())
    server.environment = later(400)
    server.start()
    words = [MOAT, "ctl", "--endpoints", server.url, *ca.own("root"), "get", "a"]
    same(run(words, env=env)[:2], (0, b"a\nb\n"))
    same(run(["curl", "-sS", *ca.own("root"), server.url + "/health"], env=env)[0], 0)


def is_new(server, issued):
    """Wait until it has made so many certificates for itself; the next connection has them read."""
    wait_for(lambda: server.log().count("tls.issued") >= issued, 20, "new certificates")


@test("another CA for members takes the place of the old one, once all members trust it, and nobody is refused",
      tier="ci")
def members_rotated(scratch):
    ca = Pki(scratch)
    ca("init")
    servers = []
    for name in ("etcd-1", "etcd-2"):
        ca("issue", name, "--profile", "member", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    copy = scratch.sub("copy")
    shutil.copytree(ca.file("issued/etcd-2"), copy)  # one reads the directory, the other its copy
    for folder in (ca.file("issued/etcd-1"), copy):
        server = scratch.server("--pki", folder, data=f"data-{len(servers)}", log=f"log-{len(servers)}")
        server.secure = True
        server.peer_url = server.peer_url.replace("http:", "https:")
        server.start()
        servers.append(server)
    answers = lambda: same([curl(*ca.own("root"), s.url + "/health")[0] for s in servers], [0, 0])
    rotate = lambda *urls: ca.run("rotate-ca", "--members", *(["--endpoints", ",".join(urls)] if urls else []))
    own, late = [[s.url, s.peer_url] for s in servers]
    answers()
    has(rotate()[1].decode(), "members-2 is trusted in addition to members-1, but does not sign yet")
    answers()
    status, out, _ = rotate(*own, *late)
    same(status, 1)
    has(out.decode(), own[0] + " is a client URL", own[1] + " trusts the new CA",
        late[1] + " does not trust the new CA yet")
    has(out.decode(), "etcd-2 is not confirmed as ready")
    shutil.copy(ca.file("members.pem"), copy)
    for urls in (own, [*own, late[0]]):
        status, out, _ = rotate(*urls)
        same(status, 1)
        has(out.decode(), "etcd-2 is not confirmed as ready: include its client and peer URLs")
    has(rotate(*own, *late)[1].decode(),
        "members-2 now signs. 2 certificates are still from the old CA members-1")
    ca("renew", "--all")
    is_new(servers[0], 4)
    answers()
    status, out, _ = rotate(*own, *late)
    same(status, 1)
    has(out.decode(), late[0] + " still presents a certificate issued by the old CA")
    shutil.copy(ca.file("issued/etcd-2/cert.pem"), copy)
    is_new(servers[1], 4)
    answers()
    has(rotate(*own, *late)[1].decode(), "members-2 is the only trusted CA, and signs")
    answers()
    has(rotate()[2].decode(), "members-2 finished recently")
    ca("verify")


@test("the next CA of clients signs nothing until each member has said that it trusts it")
def members_heard(scratch):
    ca = Pki(scratch)
    ca("init")
    servers = []
    for name, scheme in (("etcd-1", "http:"), ("etcd-2", "https:")):
        ca("issue", name, "--profile", "member", "--host", "127.0.0.1")
        shutil.copytree(ca.file("issued/" + name), scratch.sub(name))
        server = scratch.server("--pki", scratch.sub(name), data=name + ".data", log=name + ".log")
        server.secure = True
        server.peer_url = server.peer_url.replace("http:", scheme)
        server.start()
        servers.append(server)
    own, late = [[s.url, s.peer_url] for s in servers]
    ca("rotate-ca")
    shutil.copy(ca.file("ca.pem"), scratch.sub("etcd-1"))

    def waits(urls, *words):
        for flags in (["--status"], []):
            status, out, _ = ca.run("rotate-ca", *flags, "--endpoints", ",".join(urls))
            same(status, 1, out.decode())
            has(out.decode(), own[0] + " trusts the new CA", "does not sign yet", *words)

    waits(own, "etcd-2 is not confirmed as ready")
    waits([*own, late[1]], "etcd-2 is not confirmed as ready")
    waits([*own, *late], late[0] + " does not trust the new CA yet")
    shutil.copy(ca.file("ca.pem"), scratch.sub("etcd-2"))
    everybody = ["--endpoints", ",".join([*own, *late])]
    has(ca("rotate-ca", *everybody), late[1] + " is a peer URL", "tls-2 now signs")
    has(ca("rotate-ca", *everybody), "tls-2 is the only trusted CA")


@test("the CA of a member that has no TLS among members is replaced, too", tier="ci")
def alone_rotated(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    server = member(scratch, ca)
    server.start()
    urls = ["--endpoints", server.url + "," + server.peer_url]
    ca("rotate-ca", "--members")
    has(ca("rotate-ca", "--members", *urls), server.peer_url + " is served without TLS",
        "members-2 now signs")
    ca("renew", "--all")
    is_new(server, 2)
    has(ca("rotate-ca", "--members", *urls), "members-2 is the only trusted CA, and signs")
    same(curl(*ca.own("root"), server.url + "/health")[0], 0)


@test("a member's issuer is renewed under load, and no request fails", tier="ci")
def reissued(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    server = member(scratch, ca)
    server.start()
    server.logs_exactly(1, "tls.issued")
    ca("renew", "etcd-1", "--new-key")
    while "tls.reloaded" not in server.log():
        same(curl(*ca.own("root"), server.url + "/health")[0], 0)
    server.logs_exactly(2, "tls.issued")
    same(curl(*ca.own("root"), server.url + "/health")[0], 0)
    # One that is broken changes nothing, and is told of.
    with open(ca.file("issued/etcd-1/key.pem"), "wb") as f:
        f.write(b"half")
    server.logs("tls.renewal_failed")
    same(curl(*ca.own("root"), server.url + "/health")[0], 0)
    server.stop()
    server.start()
    same(curl(*ca.own("root"), server.url + "/health")[0], 0)


@test("what a member's issuer signs for another host is refused, by OpenSSL and by Go", tier="ci")
def confined(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    of, cert, key, ext = ca.file("issued/etcd-1/"), *(scratch.sub(n) for n in ("c", "k", "x"))
    with open(ext, "w", encoding="ascii") as f:
        f.write("subjectAltName=DNS:localhost,IP:127.0.0.1\n")
    openssl(*"req -newkey rsa:2048 -nodes -subj /CN=thief -keyout".split(), key, "-out", cert)
    openssl(*f"x509 -req -in {cert} -CA {of}cert.pem -CAkey {of}key.pem -CAcreateserial".split(),
            "-CAserial", scratch.sub("s"), "-extfile", ext, "-out", cert + "2")
    with open(cert, "w", encoding="ascii") as out:
        for name in (cert + "2", of + "cert.pem"):
            with open(name, encoding="ascii") as f:
                out.write(f.read())
    server = scratch.server("--cert-file", cert, "--key-file", key)
    server.start()
    url = f"https://localhost:{server.port}"
    same(curl("--cacert", ca.file("members.pem"), url + "/health")[0], 60)
    for version in etcd.ctl_versions():
        ctl = etcd.Ctl(url, version)
        check(ctl.run("--cacert", ca.file("members.pem"), "put", "a", "b")[0] != 0)
    server.logs("bad certificate")


@test("etcd's grpc-proxy takes a certificate of profile proxy")
def proxied(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "peer", "--host", "127.0.0.1")
    ca("issue", "front", "--profile", "proxy", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    server = scratch.server(*ca.pair("etcd-1"))
    server.start()
    port, of = free_port(), ca.file("issued/front/")
    words = ["--cert-file", of + "cert.pem", "--key-file", of + "key.pem"]
    proxy = subprocess.Popen(
        [peer("etcd-3.7/etcd"), "grpc-proxy", "start", "--endpoints", server.url, *words]
        + ["--listen-addr", f"127.0.0.1:{port}", "--trusted-ca-file", of + "ca.pem"]
        + ca.own("front"),
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        env=plain_environment(),
    )
    try:
        ctl = etcd.Ctl(f"https://127.0.0.1:{port}")
        put = lambda: ctl.run(*ca.own("root"), "put", "a", "b")[:2] == (0, b"OK\n")
        wait_for(put, 30, "an answer through the proxy")
    finally:
        proxy.kill()
        proxy.wait()


@test("a CA that is for some hosts alone is trusted for them, by OpenSSL and by Go, and for no others")
def limited(scratch):
    for permitted, host, other in (
        ("localhost", "localhost", "127.0.0.1"),
        ("127.0.0.0/8", "127.0.0.1", "localhost"),
    ):
        ca = Pki(scratch, host)
        check(ca.json("init", "--permit", permitted)["made"])
        check(not ca.json("init", "--permit", permitted)["made"])
        has(ca.refused("issue", "s", "--profile", "server", "--host", other), other, permitted)
        ca("issue", "s", "--profile", "server", "--host", host)
        ca("issue", "root", "--profile", "client")
        server = scratch.server(*ca.pair("s"), data=host + "-data", log=host + ".log")
        server.start()
        url = f"https://{host}:{server.port}"
        same(curl(*ca.own("root"), url + "/health")[0], 0)
        for version in etcd.ctl_versions():
            same(etcd.Ctl(url, version).run(*ca.own("root"), "put", "a", "b")[:2], (0, b"OK\n"))


@test("a certificate is renewed under a running server, and keeps its key unless told otherwise")
def renewed(scratch):
    ca = Pki(scratch)
    ca("init")
    before = ca.json("issue", "etcd-1", "--profile", "server", "--host", "127.0.0.1")
    ca("issue", "root", "--profile", "client")
    server = scratch.server(*ca.pair("etcd-1"))
    server.start()
    same(ca.json("renew", "--all", "--before", "30d"), {"crl": False, "renewed": []})
    same(ca("renew", "--all", "--before", "30d"), "")
    # Half of a list's life is over at once if it is to live twice as long.
    with open(ca.file("policy.yaml"), encoding="ascii") as f:
        text = f.read().replace("crl: 90d", "crl: 200d")
    with open(ca.file("policy.yaml"), "w", encoding="ascii") as f:
        f.write(text)
    has(ca("renew", "--all", "--before", "30d"), ca.file("crl.pem"), "was updated")
    after = ca.json("renew", "--all", "--before", "366d")["renewed"]
    same([one["name"] for one in after], ["etcd-1", "root"])
    same(ca.json("inspect", "tls-1")["name"], "moat CA")
    check(after[0]["serial"] != before["serial"])
    shown = curl("-v", *ca.own("root"), server.url + "/health")
    same(shown[0], 0)
    old = openssl("pkey", "-in", before["key"], "-pubout")
    ca("renew", "etcd-1", "--new-key")
    check(openssl("pkey", "-in", before["key"], "-pubout") != old)
    same(curl(*ca.own("root"), server.url + "/health")[0], 0)
    server.logs("tls.reloaded")
    brief = Pki(scratch, "brief")
    brief("init", "--life", "80d")
    said = brief.run("issue", "ann", "--profile", "client")
    same(said[0], 0)
    has(said[2].decode(), "moat: the CA tls-1 in " + brief.dir + " expires on ")
    same(brief.json("inspect", "ann")["until"], brief.json("inspect", "tls-1")["until"])
    has(ca.refused("renew", "nobody"), "no certificate was issued for nobody")


@test("who is revoked is refused by running servers, moat's and etcd's, once they have the list")
def revoked(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "peer", "--host", "127.0.0.1")
    for name in ("ann", "bob"):
        ca("issue", name, "--profile", "client")
    # etcd 3.7 does not read PEM here, 3.4 and moat take both.
    servers = served_by(scratch, [*ca.pair("etcd-1"), "--client-crl-file", ca.file("crl.der")])
    for server in servers:
        same(curl(*ca.own("ann"), server.url + "/health")[0], 0)
    same(ca.json("revoke", "ann")["revoked"], 1)
    for server in servers:
        check(curl(*ca.own("ann"), server.url + "/health")[0] != 0, server)
        same(curl(*ca.own("bob"), server.url + "/health")[0], 0)
    same(ca.json("revoke", "ann")["revoked"], 0)
    has(ca.refused("revoke", "eve"), "no certificate was issued for eve")
    serial = ca.json("inspect", "bob")["serial"]
    ca("revoke", "--serial", serial)
    same(ca.json("inspect", "bob")["state"], "revoked")
    has(openssl("crl", "-in", ca.file("crl.pem"), "-noout", "-text"), serial)


@test("several commands at once lose nothing, and one that is killed is completed by the next", tier="ci")
def killed(scratch):
    ca = Pki(scratch)
    ca("init")
    words = [MOAT, "pki", "--dir", ca.dir]
    options = {"stdout": subprocess.DEVNULL, "env": plain_environment()}
    for i in range(10):
        new = [MOAT, "pki", "init", "--dir", scratch.sub(f"new-{i}")]
        same([one.wait(60) for one in [subprocess.Popen(new, **options) for _ in "1234"]], [0] * 4)
    many = [
        subprocess.Popen([*words, "issue", f"one-{i}", "--profile", "client"], **options)
        for i in range(12)
    ]
    same([one.wait(60) for one in many], [0] * 12)
    same(len(ca.json("list")["issued"]), 12)
    for i in range(12):
        one = subprocess.Popen([*words, "renew", "one-1", "one-2", "--new-key"], **options)
        time.sleep(i / 1000)
        one.kill()
        one.wait()
        ca("renew", "one-3")
        ca("verify")
        ca.matches("one-1")
        ca.matches("one-2")


@test("verify finds what was changed, lint what others would refuse")
def checked(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "ann", "--profile", "client")
    noted = ca.json("verify")["hash"]
    ca("issue", "bob", "--profile", "client")
    ca("issue", "etcd-1", "--profile", "member", "--host", "etcd-1.example")
    same(ca.json("verify", "--noted", noted)["faults"], [])
    ca("lint")
    has(ca("lint", ca.file("issued/etcd-1/cert.pem")), "nothing is wrong")
    os.chmod(ca.file("issued/etcd-1/key.pem"), 0o644)
    status, out, _ = ca.run("lint")
    same(status, 1)
    has(out.decode(), "issued/etcd-1/key.pem: other users can read the private key")
    os.chmod(ca.file("issued/etcd-1/key.pem"), 0o600)
    with open(ca.file("issued/bob/key.pem"), "rb") as f:
        key = f.read()
    with open(ca.file("issued/ann/key.pem"), "wb") as f:
        f.write(key)
    for command, part in (("verify", "the key does not match the certificate"), ("lint", "error:")):
        status, out, _ = ca.run(command)
        same(status, 1)
        has(out.decode(), ca.file("issued/ann"), part)
    # As somebody made it with openssl, for want of a CA.
    words = "req -x509 -newkey rsa:2048 -nodes -subj /CN=a.example -days 3650 -keyout".split()
    openssl(*words, scratch.sub("k"), "-out", scratch.sub("c"))
    status, out, _ = run([MOAT, "pki", "lint", scratch.sub("c"), "-w", "json"])
    same(status, 1)
    found = {one["id"] for one in json.loads(out)["findings"]}
    check({"lint-ca", "lint-usage", "lint-life"} <= found, found)
    # Another record, each line of which is right.
    other = Pki(scratch, "other")
    other("init")
    status, out, _ = other.run("verify", "--noted", noted)
    same(status, 1)
    has(out.decode(), "does not contain the hash " + noted)
    with open(ca.file("record"), "r+b") as f:
        f.seek(100)
        f.write(b"x")
    has(ca.refused("list"), "record:1: this line or an earlier one was modified or is corrupt")


@test("a certificate is exported with its key, for programs that want one file")
def exported(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "ann", "--profile", "client")
    one, store, word = (scratch.sub(name) for name in ("ann.pem", "ann.p12", "word"))
    with open(word, "w", encoding="ascii") as f:
        f.write("open sesame\n")
    ca("export", "ann", "--out", one)
    same(stat.S_IMODE(os.stat(one).st_mode), 0o600)
    openssl("verify", "-CAfile", ca.file("ca.pem"), one)
    openssl("pkey", "-in", one, "-noout")
    ca("export", "ann", "--format", "pkcs12", "--out", store, "--passphrase-file", word)
    text = openssl("pkcs12", "-in", store, "-passin", "file:" + word, "-nodes")
    has(text, "friendlyName: ann", "PRIVATE KEY", "moat CA")
    # As after a renewal that was cut off.
    ca("issue", "bob", "--profile", "client")
    os.replace(ca.file("issued/bob/key.pem"), ca.file("issued/ann/key.pem"))
    said = ca.refused("export", "ann", "--out", scratch.sub("other.pem"))
    has(said, "issued/ann/key.pem", "does not match the certificate")
    check(not os.path.exists(scratch.sub("other.pem")))
