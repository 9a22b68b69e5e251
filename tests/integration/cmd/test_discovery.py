"""moat ctl beside the real etcdctl 3.7, where a domain's SRV records say which servers to ask."""

import etcd
from certificates import Certificates
from harness import MOAT, check, free_port, has, peer, run, same, test
from names import Names
from tls_servers import Secured

PLAIN = "_etcd-client._tcp."
SECURE = "_etcd-client-ssl._tcp."


def own_words(text):
    """Standard error without what either client tells of its connections."""
    lines = text.decode().splitlines()
    return [line for line in lines if not line.startswith(("{", "warning: "))]


def both(names, *words):
    """Run a line with each; what they did, if it was the same."""
    found = []
    for command in ([peer("etcd-3.7/etcdctl")], [MOAT, "ctl"]):
        names.asked.clear()
        status, out, err = run([*command, *words], env=etcd.ENVIRONMENT)
        records = {name for kind, name in names.asked if kind == "SRV"}
        found.append((status, out.decode(), own_words(err), records))
    same(found[1], found[0], " ".join(words))
    return found[1]


@test("--discovery-srv finds the servers that etcdctl finds, and says as it does if there are none")
def discovered(scratch):
    server = etcd.Etcd(scratch, "3.7", "etcd", f"http://127.0.0.1:{free_port()}")
    server.start()
    port = int(server.url.rsplit(":", 1)[1])
    hosts = [f"a-server-with-a-long-name-{n}.many.test" for n in range(20)]
    address = {"A": ["127.0.0.1"]}
    records = {
        PLAIN + "one.test": {"SRV": [(10, 0, port, "etcd1.one.test")]},
        "_etcd-client-blue._tcp.one.test": {"SRV": [(10, 0, port, "etcd1.one.test")]},
        "etcd1.one.test": address,
        PLAIN + "many.test": {"SRV": [(10, 5, port, host) for host in hosts]},
        **{host: address for host in hosts},
        PLAIN + "failed.test": None,
        SECURE + "failed.test": None,
        PLAIN + "alias.test": address,
        PLAIN + "silent.test": "silence",
        SECURE + "silent.test": "silence",
    }
    names = Names(scratch, records)
    # Should they find nobody, they must not ask whoever has etcd's port here.
    at = ["--endpoints", server.url]
    same(both(names, *at, "-d", "one.test", "put", "a", "1")[:2], (0, "OK\n"))
    blue = ["--discovery-srv=one.test", "--discovery-srv-name=blue"]
    asked = {"_etcd-client-blue._tcp.one.test", "_etcd-client-ssl-blue._tcp.one.test"}
    same(both(names, *at, *blue, "get", "a"), (0, "a\n1\n", [], asked))
    same(both(names, *at, "-d", "many.test", "get", "a")[:2], (0, "a\n1\n"))
    for domain in ("missing.test", "failed.test", "alias.test", "two..dots"):
        status, _, said, _ = both(names, *at, "-d", domain, "get", "a")
        same((status, len(said)), (1, 1), said)
        has(said[0], "lookup " + SECURE + domain, "lookup " + PLAIN + domain)
    ignored = f'ignoring discovered insecure endpoint "http://etcd1.one.test.:{port}"'
    same(both(names, *at, "-d", "one.test", "--insecure-discovery=false", "get", "a")[2], [ignored])
    quick = {**etcd.ENVIRONMENT, "RES_OPTIONS": "timeout:1 attempts:1"}
    status, _, err = run([MOAT, "ctl", *at, "-d", "silent.test", "get", "a"], env=quick)
    same(status, 1)
    has(err.decode(), f"lookup {PLAIN}silent.test on {names.address}:53: i/o timeout")
    names.stop_streams()
    status, _, err = run([MOAT, "ctl", *at, "-d", "many.test", "get", "a"])
    same(status, 1)
    has(err.decode(), f"lookup {PLAIN}many.test on {names.address}:53: the DNS response is truncated")
    # etcdctl looks for servers here, too, and then asks --endpoints.
    status, out, _ = run([MOAT, "ctl", *at, "-d", "one.test", "endpoint", "health"])
    check(status == 0 and out.startswith(f"http://etcd1.one.test.:{port} is healthy".encode()), out)


@test("a server that was discovered by its https record shows a certificate for its name and domain")
def secured(scratch):
    made = Certificates(scratch)
    made.sign("server", "DNS:etcd1.secure.test,DNS:secure.test,DNS:other.test")
    server = Secured(scratch, made, "secured")
    server.start()
    port = int(server.url.rsplit(":", 1)[1])
    plain = etcd.Etcd(scratch, "3.7", "plain", f"http://127.0.0.1:{free_port()}")
    plain.start()
    address = {"A": ["127.0.0.1"]}
    records = {
        SECURE + "secure.test": {"SRV": [(10, 0, port, "etcd1.secure.test")]},
        SECURE + "other.test": {"SRV": [(10, 0, port, "etcd2.secure.test")]},
        SECURE + "forged.test": {"SRV": [(10, 0, port, "etcd1.secure.test")]},
        PLAIN + "plain.test": {"SRV": [(10, 0, port, "etcd1.secure.test")]},
        "etcd1.secure.test": address,
        "etcd2.secure.test": address,
    }
    names = Names(scratch, records)
    words = ["--endpoints", plain.url.removeprefix("http://"), "--insecure-discovery=false"]
    trust = ["--cacert", made.file("ca.pem"), "--command-timeout=5s"]
    same(both(names, *words, *trust, "-d", "secure.test", "put", "a", "1")[:2], (0, "OK\n"))
    same(both(names, *words, *trust, "-d", "other.test", "get", "a", "--command-timeout=1s")[0], 1)
    # etcdctl believes a record that names the server of another domain.
    status, _, err = run([MOAT, "ctl", *words[:2], *trust, "-d", "forged.test", "get", "a"])
    same(status, 1)
    has(err.decode(), "the server's certificate is not valid for forged.test")
    # With etcd's rule a CA file is enough, but the CAs of the system are not.
    has(err.decode(), "--discovery-srv-require-domain=false")
    loose = [MOAT, "ctl", "-d", "forged.test", "--discovery-srv-require-domain=false", "get", "a"]
    same(run([*loose, *trust])[:2], (0, b"a\n1\n"))
    system = {"SSL_CERT_FILE": made.file("ca.pem")}
    err = run([*loose, "--command-timeout=1s"], env=system)[2]
    has(err.decode(), "is not valid for forged.test")
    # Without a secure one they turn to --endpoints, and want TLS there.
    same(both(names, *words, "--command-timeout=1s", "-d", "plain.test", "get", "a")[0], 1)
