"""Flags from other projects' manifests, with which etcd starts."""

import json
import os
import re

from harness import MOAT, check, run, same, test
from member_dir import etcd, named
from names import Names
from network import Inside, Namespace, ctl_in, wait_until_ready

FLAGS_MD = os.path.join(os.path.dirname(__file__), "../../../docs/reference/flags.md")
ADDRESS = "10.79.0.2"
PEERS = ["--listen-peer-urls", "http://0.0.0.0:2380"]
CLIENTS = ["--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://localhost:2379"]


def pod_network(scratch, default_route=True):
    network = Namespace(scratch)
    network("ip", "link", "add", "eth", "up", "type", "veth", "peer", "name", "node")
    network("ip", "link", "set", "node", "up")
    network("ip", "address", "add", ADDRESS + "/24", "dev", "eth")
    if default_route:
        network("ip", "route", "add", "default", "via", "10.79.0.1")
    return network


def advertised(scratch, network, program, *flags, data="data"):
    """Run a server with only these flags. Return its peer URL, its client URL and its log."""
    server = Inside(scratch, data=data, log=f"{len(scratch.servers)}.log")
    server.command = lambda: network.inside([*program, "--name", "a", "--data-dir", server.data, *flags])
    scratch.servers.append(server)
    wait_until_ready(server.spawn())
    same(ctl_in(network, "--command-timeout=30s", "put", "k", "v")[0], 0)
    (member,) = json.loads(ctl_in(network, "member", "list", "-w", "json")[1])["members"]
    server.stop()
    return *member["peerURLs"], *member["clientURLs"], server.log()


@test("a default advertised URL becomes the default route's address, as in etcd")
def routed_address(scratch):
    network, as_etcd = pod_network(scratch), [named(scratch, "etcd")]
    routed = f"http://{ADDRESS}:2380", f"http://{ADDRESS}:2379"
    same(advertised(scratch, network, as_etcd, *PEERS, *CLIENTS)[:2], routed)
    same(advertised(scratch, network, [MOAT, "server"], *PEERS, *CLIENTS, data="moat")[:2],
         (routed[0], "http://localhost:2379"), "moat server keeps a URL that was given")
    listed = "--initial-cluster=a=http://localhost:2380"
    same(advertised(scratch, network, as_etcd, *PEERS, listed, data="listed")[0], "http://localhost:2380")


@test("a member starts without --initial-advertise-peer-urls if --initial-cluster has its host name")
def karmada(scratch):
    with open(scratch.sub("hosts"), "w", encoding="ascii") as hosts:
        hosts.write(f"127.0.0.1 localhost\n{ADDRESS} store-0.test\n")
    Names(scratch, {})
    same(run(["mount", "--bind", scratch.sub("hosts"), "/etc/hosts"])[0], 0)
    scratch.mounts.append("/etc/hosts")
    flags = [*PEERS, "--initial-cluster=a=http://store-0.test:2380"]
    network = pod_network(scratch)
    for _ in range(2):
        peer_url, _, log = advertised(scratch, network, [named(scratch, "etcd")], *flags)
        same(peer_url, "http://store-0.test:2380")
        check("flag_without_effect" not in log, log)


@test("without a default route the peer URL is localhost, and a member keeps it when a route appears")
def no_route(scratch):
    for network in (pod_network(scratch, default_route=False), pod_network(scratch)):
        peer_url, _, log = advertised(scratch, network, [MOAT, "server"], *PEERS)
        same(peer_url, "http://localhost:2380")
        check("flag_without_effect" not in log, log)


def largest_values():
    """Each flag that has a number or a duration as its default, with the largest value that Go has."""
    with open(FLAGS_MD, encoding="utf-8") as page:
        rows = re.findall(r"^- `(--[\w-]+)=.* Default: `(\d+)([\dhms]*)`", page.read(), re.M)
    largest = {flag: "2562047h" if unit else str(2**63 - 1) for flag, _, unit in rows}
    largest["--leader-priority"] = "1000"  # etcd has no such flag, so no manifest has a larger value
    # etcd refuses larger values for these, too.
    return {**largest, "--heartbeat-interval": "100", "--election-timeout": "1000",
            "--max-concurrent-streams": str(2**32 - 1), "--auto-compaction-retention": "2562047h"}


@test("the server starts with the largest value of every number, and warns where it uses its own maximum")
def maximums(scratch):
    flags = [f"{flag}={value}" for flag, value in largest_values().items()]
    check(len(flags) > 30, flags)
    rotation = json.dumps(dict.fromkeys(("maxsize", "maxage", "maxbackups"), 2**40))
    flags += ["--peer-auto-tls", "--enable-log-rotation", "--log-rotation-config-json", rotation]
    server = etcd(scratch, *flags, "--log-outputs", f"stderr,{scratch.sub('rotated.log')}")
    for value in (b"new", b"restarted"):
        server.start()
        with server.client() as client:
            client.compact(client.put(b"k", value).header.revision, physical=True)
            same(client.value(b"k"), value)
        server.stop()
    same(sorted(set(re.findall(r"([\w-]+)=\d+ is above moat's maximum", server.log()))),
         ["--auth-token-ttl", "--max-request-bytes", "--max-txn-ops", "--quota-backend-bytes",
          "--self-signed-cert-validity", "maxage", "maxbackups", "maxsize"])
    server.logs(f"--max-request-bytes={2**63 - 1} is above moat's maximum: using 33554432")
