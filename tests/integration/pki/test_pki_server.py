"""moat server --pki works with its defaults, and does not lock its owner out."""

import json
import re
import shlex

from harness import MOAT, check, has, run, same, test
from network import Namespace, ctl_in, started_in, wait_until_ready
from pki_lab import Pki, member
from tls_servers import curl


def issued(scratch, *hosts):
    """A CA with the member etcd-1 for these hosts, and the client root."""
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "member", *[f"--host={host}" for host in hosts])
    ca("issue", "root", "--profile", "client")
    return ca


@test("with --pki a certificate names its user, unless --client-cert-auth=false is given")
def root_gets_in(scratch):
    """A client of the JSON gateway still logs in with a password, and only with a password."""
    ca = issued(scratch, "127.0.0.1")
    server = member(scratch, ca)
    server.start()
    ctl = [MOAT, "ctl", "--endpoints", server.url, *ca.own("root")]
    for words in ("user add root --no-password", "user grant-role root root", "user add al:pw",
                  "user grant-role al root", "auth enable", "put a b"):
        status, _, err = run([*ctl, *words.split()])
        same(status, 0, f"{words}: {err.decode()}")
    api = [*ca.own("root"), server.url + "/v3/kv/range", "-d", '{"key":"YQ=="}']
    has(curl(*api)[1], "user name is empty")
    login = curl(*ca.own("root"), server.url + "/v3/auth/authenticate",
                 "-d", '{"name":"al","password":"pw"}')[1]
    has(curl(*api, "-H", "Authorization: " + json.loads(login)["token"])[1], '"value":"Yg=="')
    server.stop()
    server.flags.append("--client-cert-auth=false")
    server.start()
    has(run([*ctl, "get", "a"])[2].decode(), "user name is empty")


def try_defaults(scratch, hosts, url):
    """Start without URLs, and run the command that the server prints; return its namespace."""
    ca = issued(scratch, *hosts)
    namespace = Namespace(scratch)
    namespace("ip", "address", "add", "10.77.0.1/32", "dev", "lo")
    server = started_in(scratch, namespace, "--pki", ca.file("issued/etcd-1"))
    wait_until_ready(server)
    server.logs("put hello world")
    words = shlex.split(re.search(r"try +\S+ ctl (.*)", server.log())[1])
    same(words[:4], ["--endpoints", url, "--cacert", ca.file("issued/etcd-1/servers.pem")])
    check("tls.url_not_covered" not in server.log(), server.log())
    own = {"YOURS.pem": ca.file("issued/root/cert.pem"),
           "YOUR-KEY.pem": ca.file("issued/root/key.pem")}
    return namespace, [own.get(word, word) for word in words], server


@test("with --pki the default client URL is the certificate's address")
def default_address(scratch):
    """An address of another machine, as behind NAT, is advertised but not listened on."""
    namespace, words, server = try_defaults(scratch, ["10.77.0.1", "10.77.0.9"],
                                            "https://10.77.0.1:2379")
    same(ctl_in(namespace, *words), (0, "OK\n", ""))
    server.logs("ClientURLs:[https://10.77.0.1:2379 https://10.77.0.9:2379]")


@test("with --pki the default client URL stays on loopback if the certificate covers it")
def default_loopback(scratch):
    """Such a server is not opened to the network."""
    namespace, words, _ = try_defaults(scratch, ["10.77.0.1", "127.0.0.1"],
                                       "https://127.0.0.1:2379")
    same(ctl_in(namespace, *words), (0, "OK\n", ""))
    check("10.77.0.1:" not in namespace("ss", "-ltn"))


@test("with --pki and a certificate for a name, the server advertises the name")
def default_name(scratch):
    """The server does not look the name up, so it listens on all addresses."""
    _, _, server = try_defaults(scratch, ["etcd-1.test"], "https://etcd-1.test:2379")
    server.logs("clients  https://0.0.0.0:2379", "ClientURLs:[https://etcd-1.test:2379]")


@test("--pki on a directory of another profile names the cause and both ways out")
def other_profile(scratch):
    """Such a directory has no issuer and no members.pem."""
    ca = Pki(scratch)
    ca("init")
    ca("issue", "etcd-1", "--profile", "peer", "--host", "127.0.0.1")
    has(member(scratch, ca).sentence(), ca.file("issued/etcd-1"), "--profile member", "--cert-file")


@test("--pki on a path that is no member's directory says what the path is, and which one to pass")
def wrong_directory(scratch):
    ca = issued(scratch, "127.0.0.1")
    for path, cause in ((scratch.sub("typo"), "does not exist"), (ca.file("issued"), "has no cert.pem"),
                        (ca.file("issued/etcd-1/cert.pem"), "is a file"), (ca.file(""), "is a CA directory")):
        has(scratch.server("--pki", path).sentence(), f"cannot use --pki {path}", cause, "issued/NAME")
