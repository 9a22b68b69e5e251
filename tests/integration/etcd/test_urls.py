"""URLs that etcd accepts: both schemes on one port, and IPv6 zones."""

import socket

from certificates import Certificates
from harness import MOAT, check, free_port, has, run, same, test
from network import Namespace, ctl_in, started_in, wait_until_ready
from tls_servers import curl


@test("http:// and https:// are both served on one client port")
def both_schemes(scratch):
    """TLS still checks client certificates there, and a silent client delays nobody."""
    made = Certificates(scratch)
    port = free_port()
    plain, secure = (f"{scheme}://127.0.0.1:{port}" for scheme in ("http", "https"))
    server = scratch.server(*made.pair(), "--trusted-ca-file", made.file("ca.pem"),
                            "--listen-client-urls", f"{secure},{plain}",
                            "--advertise-client-urls", secure)
    server.port = port
    server.start()
    with socket.create_connection(("127.0.0.1", port)):
        same(run([MOAT, "ctl", "--endpoints", plain, "put", "a", "b"])[:2], (0, b"OK\n"))
        same(run([MOAT, "ctl", "--endpoints", secure, *made.own(), "get", "a"])[:2],
             (0, b"a\nb\n"))
        has(curl(plain + "/health")[1], '"health":"true"')
        has(curl(*made.own(), secure + "/health")[1], '"health":"true"')
        check(curl("--cacert", made.file("ca.pem"), secure + "/health")[0] != 0)
        server.stop()


@test("plaintext is not extended to an address, or a peer port, that was given for TLS")
def schemes_apart(scratch):
    """Only equal client addresses share a socket."""
    made = Certificates(scratch)
    port = free_port()
    plain = f"http://127.0.0.1:{port}"
    wider = ["--listen-client-urls", f"{plain},https://0.0.0.0:{port}"]
    server = scratch.server(*made.pair(), *wider, "--advertise-client-urls", plain)
    has(server.sentence(), "another port")
    peers = [flag.replace("--", "--peer-", 1) if flag[0] == "-" else flag for flag in made.pair()]
    server = scratch.server(*peers, "--listen-peer-urls", f"{plain},https://127.0.0.1:{port}")
    has(server.sentence(), "another port")


@test("members and clients use link-local URLs with a percent-encoded zone")
def zones(scratch):
    """The zone is no part of the address that the certificate must cover."""
    made = Certificates(scratch)
    made.sign("server", "IP:fe80::1,IP:fe80::2")
    namespace = Namespace(scratch)
    hosts = {"one": "[fe80::1%25lo]", "two": "[fe80::2%25lo]"}
    for address in ("fe80::1/64", "fe80::2/64"):
        namespace("ip", "address", "add", address, "dev", "lo", "nodad")
    cluster = ",".join(f"{name}=http://{host}:2380" for name, host in hosts.items())
    servers = [
        started_in(scratch, namespace, "--name", name, "--initial-cluster", cluster, *made.pair(),
                   "--listen-peer-urls", f"http://{host}:2380",
                   "--initial-advertise-peer-urls", f"http://{host}:2380",
                   "--listen-client-urls", f"https://{host}:2379",
                   "--advertise-client-urls", f"https://{host}:2379", name=name)
        for name, host in hosts.items()
    ]
    for server in servers:
        wait_until_ready(server)
    trust = ["--cacert", made.file("ca.pem"), "--command-timeout=30s", "--endpoints"]
    one, two = (f"https://{host}:2379" for host in hosts.values())
    same(ctl_in(namespace, *trust, one, "put", "a", "b"), (0, "OK\n", ""))
    same(ctl_in(namespace, *trust, two, "get", "a"), (0, "a\nb\n", ""))
    check("tls.url_not_covered" not in servers[0].log(), servers[0].log())
    wrong = "http://[fe80::1%25nosuch0]:2379"
    server = scratch.server("--listen-client-urls", wrong, "--advertise-client-urls", wrong)
    has(server.sentence(), "no interface nosuch0")
