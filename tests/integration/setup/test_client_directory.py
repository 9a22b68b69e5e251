"""`moat ctl` takes its settings from the client directory, and renews the certificate in it."""

import json
import shutil
from pathlib import Path

from crl_site import CLIENTS, Site
from harness import MOAT, check, free_port, has, peer, plain_environment, run, same, test
from pki_lab import Pki, later, openssl

KEY = b"/_moat/cert/ann"


class Client:
    """The client directory of ann, in a home directory with an awkward name."""

    def __init__(self, scratch, size=1, listed=None):
        self.site = Site(scratch, size)
        self.urls = [f"https://127.0.0.1:{member.tls_port}" for member in self.site.members]
        self.home = scratch.sub("ann's $home")
        self.dir = Path(self.home, ".config/moat")
        self.dir.mkdir(parents=True)
        for name in ("cert.pem", "key.pem", "servers.pem"):
            shutil.copy(self.site.ca.file("issued/ann/" + name), self.dir)
        self.list_endpoints(self.urls[:listed])
        self.environment = {**plain_environment(), "HOME": self.home}

    def list_endpoints(self, urls):
        (self.dir / "client.yaml").write_text(f"user: ann\nendpoints: {json.dumps(urls)}\n", "ascii")

    def run(self, *words, **variables):
        status, out, err = run([MOAT, *words], env={**self.environment, **variables})
        return status, out.decode(), err.decode()

    def __call__(self, *words, **variables):
        status, out, err = self.run(*words, **variables)
        same((status, err), (0, ""), words)
        return out

    def fails(self, *words, **variables):
        status, out, err = self.run(*words, **variables)
        check(status != 0, words, out)
        return err

    def cert(self):
        return (self.dir / "cert.pem").read_bytes()

    def signed(self, days, name="ann", key=None, ca=None):
        """A certificate that expires in so many days, by default a renewal of ann's."""
        signer = (ca or self.site.ca).file("ca/tls-1/")
        request = str(self.dir.parent / "request.pem")
        key = key or str(self.dir / "key.pem")
        openssl("req", "-new", "-key", key, "-subj", f"/CN={name}", "-out", request)
        return openssl("x509", "-req", "-in", request, "-days", str(days), "-set_serial", str(days),
                       "-CA", signer + "cert.pem", "-CAkey", signer + "key.pem").encode()

    def go_to_day(self, days):
        """Move the clocks of the first member and of the client."""
        self.site.first.stop()
        self.site.first.environment = later(days)
        self.environment.update(later(days))
        self.site.cluster.start_member(self.site.first)


BRIEFLY = ("--command-timeout", "1s")


@test("ctl and verify need no flags, and --endpoints with some members needs no other flag")
def no_flags(scratch):
    client = Client(scratch, 3)
    same(client("ctl", "put", "a", "1"), "OK\n")
    status = json.loads(client("ctl", "endpoint", "status", "-w", "json"))
    same([row["Endpoint"] for row in status], client.urls)
    for one in (client.urls[1], client.urls[2].removeprefix("https://"), client.urls[0] + "/"):
        same(client("ctl", "--endpoints", one, "get", "a"), "a\n1\n")
        same(client("ctl", "get", "a", ETCDCTL_ENDPOINTS=one), "a\n1\n")
    same(client("ctl", "get", "a", HOME="/nonexistent", MOAT_CLIENT_DIR=str(client.dir)), "a\n1\n")
    same(client.run("verify", "--against", client.site.first.url)[0], 0)
    client.site.first.stop()
    client.site.cluster.leader()
    has(client.run("ctl", "snapshot", "save", scratch.sub("db"))[1], "Snapshot saved")


@test("a member that joined later is recognized, and added to the endpoints")
def new_member(scratch):
    client = Client(scratch, 3, listed=1)
    same(client("ctl", "--endpoints", client.urls[2], "put", "a", "1"), "OK\n")
    has((client.dir / "client.yaml").read_text("ascii"), *client.urls)


@test("flags win, and other endpoints and the name etcdctl do not get the certificate", tier="ci")
def precedence(scratch):
    client = Client(scratch)
    same(client("ctl", "--endpoints", client.site.first.address, "put", "a", "1"), "OK\n")

    # This server would accept the directory's certificate, and the directory trusts the server.
    client.site.ca("issue", "other", "--profile", "server", "--host", "127.0.0.1")
    other = scratch.server(*client.site.ca.pair("other"))
    other.start()
    for urls in (other.url, f"{other.url},{client.urls[0]}"):
        has(client.fails("ctl", *BRIEFLY, "--endpoints", urls, "get", "a"),
            "was not used, because " + other.url)
    client.fails("ctl", *BRIEFLY, "--endpoints", other.url, "get", "a",
                 ETCDCTL_CACERT=str(client.dir / "servers.pem"))
    other.logs("provide a certificate")

    link = Path(scratch.sub("etcdctl"))
    link.symlink_to(MOAT)
    status, _, said = run([link, *BRIEFLY, "--endpoints", client.urls[0], "get", "a"], env=client.environment)
    check(status != 0 and b"client directory" not in said, said)

    client.site.put(CLIENTS, client.site.revoke("ann"))
    client.site.rejects_soon("ann")
    has(client.fails("ctl", "--command-timeout", "2s", "get", "a"),
        f"come from the client directory {client.dir}", "has been revoked", "moat invite --user ann")
    bob = client.site.ca.file("issued/bob/")
    same(client("ctl", "get", "a", "--cert", bob + "cert.pem", ETCDCTL_KEY=bob + "key.pem"), "a\n1\n")


@test("a damaged directory is named, and does not stop commands that do not need it")
def damaged(scratch):
    client = Client(scratch)
    client("ctl", "put", "a", "1")
    client.run("ctl", "snapshot", "save", scratch.sub("db"))
    (client.dir / "cert.pem").write_bytes(client.cert()[:200])
    has(client.fails("ctl", "get", "a"), "cert.pem is damaged", "moat invite --user ann")
    (client.dir / "key.pem").unlink()
    has(client.fails("ctl", "get", "a"), "key.pem: No such file", "moat invite --user ann")
    (client.dir / "client.yaml").write_text("user: ann\nendpoints: [\n", "ascii")
    for command in (["get", "a"], ["env"]):
        has(client.fails("ctl", *command), f"{client.dir}/client.yaml is damaged: line 3")
    same(client("ctl", "--endpoints", client.site.first.url, "get", "a"), "a\n1\n")
    same(client.run("ctl", "snapshot", "status", scratch.sub("db"))[0], 0)


@test("env sets up the real etcdctl 3.4 and 3.7")
def environment(scratch):
    client = Client(scratch)
    for program in (peer("etcd-3.4/etcdctl"), peer("etcd-3.7/etcdctl"), MOAT + " ctl"):
        script = f'eval "$({MOAT} ctl env)" && cd / && {program} put a 1'
        same(run(["sh", "-c", script], env=client.environment), (0, b"OK\n", b""))
    same(json.loads(client("ctl", "env", "-w", "json", ETCDCTL_ENDPOINTS="stale:1", ETCDCTL_KEY="stale")),
         {"ETCDCTL_ENDPOINTS": client.urls[0], "ETCDCTL_CACERT": f"{client.dir}/servers.pem",
          "ETCDCTL_CERT": f"{client.dir}/cert.pem", "ETCDCTL_KEY": f"{client.dir}/key.pem"})
    has(client.fails("ctl", "env", HOME=scratch.path), "no client directory", "moat join")


@test("ctl fetches a renewal silently, but only when it is due")
def silent_renewal(scratch):
    client = Client(scratch)
    old, renewed = client.cert(), client.signed(900)
    client.site.put(KEY, renewed)
    same(client("ctl", "put", "a", "1"), "OK\n")
    same(client.cert(), old)
    client.go_to_day(100)
    same(client("ctl", "get", "a"), "a\n1\n")
    same(client.cert(), renewed)
    same(client("ctl", "get", "a"), "a\n1\n")


@test("join --renew accepts only a later certificate of the same key and name from a trusted CA")
def renewal(scratch):
    client = Client(scratch)
    old = client.cert()
    stranger = Pki(scratch, "stranger")
    stranger("init")
    of_other_key = client.signed(1000, key=client.site.ca.file("issued/bob/key.pem"))
    for offer, said in ((b"garbage", "not a list of PEM"), (client.signed(900, name="root"), "another name"),
                        (client.signed(900, ca=stranger), "cannot be verified"),
                        (client.signed(10), "is valid until"), (of_other_key, "is valid until")):
        client.site.put(KEY, offer)
        has((client if said == "is valid until" else client.fails)("join", "--renew"), said)
        same(client.cert(), old)
    renewed = client.signed(900)
    client.site.put(KEY, of_other_key + renewed + client.signed(800))
    has(client("join", "--renew"), "renewed the certificate")
    same(client.cert(), renewed)


@test("join --renew drops former members, and explains an overdue, expired or unreachable renewal")
def renewal_trouble(scratch):
    client = Client(scratch)
    gone = f"https://127.0.0.1:{free_port()}"
    client.list_endpoints([gone])
    has(client.fails("join", "--renew"), "no member of the cluster answered", gone)
    client.list_endpoints([gone, *client.urls])
    has(client("join", "--renew"), "updated the endpoints")
    check(gone not in (client.dir / "client.yaml").read_text("ascii"), "the former member")
    has(client.fails("join", "--renew", HOME=scratch.path), "no client directory")
    client.go_to_day(100)
    has(client.fails("join", "--renew"), "no renewal has been published", "moat pki attend")
    has(client.fails("join", "--renew", **later(900)), "expired on", "moat invite --user ann")
