"""moat under the name etcd-ca: a CA and certificates that others take, and what it refuses."""

import json
import os
import pty
import stat
import termios

from harness import MOAT, check, has, plain_environment, run, same, terminal_or_leave_out, test, wait_for
from tls_servers import served_by

SMALL = ["--key-bits", "2048"]
PLAIN = ["--passphrase", "", *SMALL]
QUESTION, AGAIN = b"Enter passphrase (empty for no passphrase): ", b"Enter same passphrase again: "


class EtcdCa:
    """A directory to call etcd-ca in."""

    def __init__(self, scratch):
        self.scratch = scratch
        self.program = scratch.sub("etcd-ca")
        os.symlink(MOAT, self.program)

    def run(self, *words, **options):
        status, out, err = run([self.program, *words], cwd=self.scratch.path, **options)
        return status, out, err.decode()

    def __call__(self, *words, **options):
        status, out, err = self.run(*words, **options)
        same(status, 0, f"{words}: {err}")
        return out.decode()

    def refused(self, *words, **options):
        before = self.files()
        status, out, err = self.run(*words, **options)
        same((status, out), (1, b""), err)
        same(self.files(), before)
        return err

    def file(self, name):
        return self.scratch.sub(".etcd-ca/" + name)

    def files(self):
        depot = self.file("")
        return {name: os.stat(depot + name).st_mtime_ns for name in os.listdir(depot)} if os.path.exists(depot) else {}

    def openssl(self, *words, **options):
        status, out, err = run(["openssl", *words], cwd=self.scratch.path, **options)
        same(status, 0, err.decode())
        return out.decode()

    def verify(self, name):
        self.openssl("verify", "-x509_strict", "-CAfile", self.file("ca.crt"), self.file(name + ".host.crt"))


@test("init, new-cert, sign and export make the files that moat, etcd and curl take")
def guide(scratch):
    ca = EtcdCa(scratch)
    same(ca("init", *PLAIN), "Created ca/key\nCreated ca/crt\n")
    same(ca("new-cert", *PLAIN, "--ip=127.0.0.1", "--domain=localhost", "node"), "Created node/key\nCreated node/csr\n")
    has(ca("status"), "ca: OK (", "node: Unsigned\n")
    same(ca("sign", "node"), "Created node/crt from node/csr signed by ca.key\n")
    has(ca("status"), "node: OK (")
    ca.verify("node")
    said = ca.openssl("x509", "-in", ca.file("node.host.crt"), "-noout", "-text")
    has(said.replace(" = ", "="), "Subject: C=USA, O=etcd-ca, OU=node, CN=localhost\n",
        "DNS:localhost, IP Address:127.0.0.1\n")
    has(said, "TLS Web Server Authentication, TLS Web Client Authentication\n", "CA:FALSE\n")
    modes = {"ca.key": 0o400, "node.host.key": 0o440, "ca.crt": 0o444, "node.host.crt": 0o444, "node.host.csr": 0o444}
    same({name: stat.S_IMODE(os.stat(ca.file(name)).st_mode) for name in ca.files()}, modes)
    chain = ca("chain", "node")
    with open(ca.file("node.host.crt"), encoding="ascii") as leaf, open(ca.file("ca.crt"), encoding="ascii") as root:
        same(chain, leaf.read() + root.read())

    same(run(["tar", "xf", "-"], input=ca.run("export", "--insecure", "node")[1], cwd=scratch.path)[0], 0)
    pair = [scratch.sub("node.crt"), scratch.sub("node.key.insecure")]
    trusted = ["--client-cert-auth", "--trusted-ca-file", ca.file("ca.crt")]
    for server in served_by(scratch, ["--cert-file", pair[0], "--key-file", pair[1], *trusted]):
        own = ["--cacert", ca.file("ca.crt"), "--cert", pair[0], "--key", pair[1]]
        status, out, said = run(["curl", "-sS", *own, server.url + "/version"])
        same(status, 0, said.decode())
        has(out.decode(), "etcdserver")


@test("a passphrase seals keys, and is taken from a flag or from standard input", tier="ci")
def passphrases(scratch):
    ca = EtcdCa(scratch)
    same(ca.refused("init", *SMALL, input=b"one\ntwo\n").splitlines()[-1],
         "The passphrases do not match. Nothing was changed.")
    has(ca.refused("init", *SMALL, input=b""), "No passphrase was given.")
    has(ca.refused("init", *SMALL, "--passphrase", "x" * 1024), "at most 1023 bytes")
    ca("init", *SMALL, input=b"a word\na word\n")
    ca.openssl("pkey", "-in", ca.file("ca.key"), "-passin", "pass:a word", "-noout")
    ca("new-cert", "--passphrase", "other", *SMALL, "node")
    has(ca.refused("sign", "node", "--passphrase", "wrong"), "ca.key: ", "the passphrase is wrong")
    has(ca.refused("sign", "node", input=b"wrong\n"), "Enter passphrase for ca/key: ", "the passphrase is wrong")
    ca("sign", "node", input=b"a word\n")
    ca.verify("node")
    has(ca.refused("export", "--insecure", "node", "--passphrase", "a word"), "node.host.key: ")
    for flags, name in ([], "node.key"), (["--insecure", "--passphrase", "other"], "node.key.insecure"):
        archive = ca.run("export", "node", *flags)[1]
        same(run(["tar", "tf", "-"], input=archive)[1].decode().split(), ["node.crt", name])
        key = run(["tar", "xOf", "-", name], input=archive)[1]
        same(b"ENCRYPTED" in key, not flags)
        ca.openssl("pkey", "-passin", "pass:other", "-noout", input=key)


@test("who sits at a terminal is asked there, and sees no archive")
def terminal(scratch):
    terminal_or_leave_out()
    ca = EtcdCa(scratch)

    def typed(words, answers=()):
        pid, fd = pty.fork()
        if pid == 0:
            os.chdir(scratch.path)
            os.execve(ca.program, [ca.program, *words], plain_environment())
        shown = b""
        for question, answer in answers:
            while question not in shown:
                shown += os.read(fd, 1000)
            wait_for(lambda: not termios.tcgetattr(fd)[3] & termios.ECHO, 20, "the echo to go")
            os.write(fd, answer + b"\n")
        while True:
            try:
                shown += os.read(fd, 1000)
            except OSError:  # the other end is closed
                break
        os.close(fd)
        return os.WEXITSTATUS(os.waitpid(pid, 0)[1]), shown.decode()

    status, shown = typed(["init", *SMALL], [(QUESTION, b"a word"), (AGAIN, b"a word")])
    same(status, 0, shown)
    check("a word" not in shown, "the passphrase was shown")
    status, shown = typed(["export"])
    same(status, 1)
    has(shown, "| tar xf -")


@test("what cannot be is refused in a sentence, and leaves every file as it was")
def refusals(scratch):
    ca = EtcdCa(scratch)
    has(ca.refused("sign", "node"), "There is no .etcd-ca/ca.crt: run `etcd-ca init` first.")
    has(ca.refused("status"), ".etcd-ca")
    ca("init", *PLAIN)
    has(ca.refused("sign", "node"), "There is no .etcd-ca/node.host.csr: run `etcd-ca new-cert node` first.")
    ca("new-cert", *PLAIN, "node")
    has(ca.refused("init", *PLAIN), "CA has existed!")
    has(ca.refused("new-cert", *PLAIN, "node"), "Certificate request has existed!")
    ca("sign", "node")
    has(ca.refused("sign", "node"), "Certificate has existed!")
    for command in "new-cert", "sign", "chain":
        same(ca.refused(command), "One host name must be provided.\n")
    for name in "../x", "two words", "", "a\nb":
        has(ca.refused("new-cert", *PLAIN, name), "is not a valid name")
    for flag, value in ("--ip", "10.0.0.1,10.0.0.2"), ("--ip", "host"), ("--domain", "https://a"), ("--key-bits", "1024"):
        has(ca.refused("new-cert", *PLAIN, flag, value, "x"), value)
    has(ca.refused("new-cert", *PLAIN, "--ip", "", "x"), "--ip and --domain are both empty")
    has(ca.refused("init", *PLAIN, "--years", "0", "--depot-path", "other"), "--years")
    has(ca.refused("init", *PLAIN, "--depot-path", "etcd-ca/depot"), "etcd-ca")
    with open(ca.file("bad.host.csr"), "w", encoding="ascii") as f:
        f.write("-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n")
    has(ca.refused("sign", "bad"), "bad.host.csr: ")


@test("a depot of old goes on: its CA's encrypted key, requests of others, certificates about to end")
def old_depot(scratch):
    ca = EtcdCa(scratch)
    os.mkdir(ca.file(""))
    made = ["-newkey", "rsa:2048", "-subj", "/C=US/O=etcd-ca"]
    root = ["-days", "60", "-addext", "keyUsage=keyCertSign", "-out", ca.file("ca.crt")]
    ca.openssl("req", "-x509", *made, "-nodes", "-keyout", "plain.key", *root)
    old = ["-traditional", "-des3", "-passout", "pass:word"]
    ca.openssl("rsa", "-in", "plain.key", *old, "-out", ca.file("ca.priv.key"))
    asks = ["-addext", "basicConstraints=critical,CA:TRUE", "-addext", "subjectAltName=DNS:a.example"]
    ca.openssl("req", "-new", *made[:-1], "/CN=a", "-nodes", "-keyout", "a.key", *asks, "-out", ca.file("a.host.csr"))
    has(ca.refused("init", *PLAIN), "CA has existed!")
    ca("sign", "a", "--passphrase", "word")
    ca.verify("a")
    said = ca.openssl("x509", "-in", ca.file("a.host.crt"), "-noout", "-text")
    has(said, "CA:FALSE", "DNS:a.example")
    same(ca("status").replace("(60", "(59"), "ca: WARN (59 days until expiration)\na: WARN (59 days until expiration)\n")
    past = {"expiry": "24h", "not_before": "2020-01-01T00:00:00Z", "not_after": "2021-01-01T00:00:00Z", "usages": ["any"]}
    for name, what in ("past.json", {"signing": {"default": past}}), ("c.json", {"CN": "c"}):
        with open(scratch.sub(name), "w", encoding="ascii") as f:
            json.dump(what, f)
    by = ["-ca", ca.file("ca.crt"), "-ca-key", "plain.key", "-config", "past.json"]
    status, out, said = run([MOAT, "cfssl", "gencert", *by, "c.json"], cwd=scratch.path)
    same(status, 0, said.decode())
    for name, text in ("b", "damaged"), ("c", json.loads(out)["cert"]):
        with open(ca.file(name + ".host.crt"), "w", encoding="ascii") as f:
            f.write(text)
    status, out, said = ca.run("status")
    same((status, out.decode().count("WARN")), (1, 2))
    has(said, "1 of 3 hosts cannot be read")
    has(out.decode(), "b.host.crt: ", "c: EXPIRED (")
