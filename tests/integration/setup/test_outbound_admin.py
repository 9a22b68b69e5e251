"""Commands reach outbound members through streams that other members carry."""

import json
import re
import socket
import ssl
import sys

from harness import MOAT, WAIT_S, Server, check, has, run, same, test, tls_client_context, wait_for
from layouts import FIVE, ONE_LAN, STAR, TWO_REACHABLE, all_serve, build, enrol
from previous_release import LAST_RELEASE, Installed, require
from tls_doctor_lab import Lab

HOME = "/home/root/.config/moat"
FILES = f"--cacert {HOME}/servers.pem --cert {HOME}/cert.pem --key {HOME}/key.pem"
V2_FILES = f"--ca-file {HOME}/servers.pem --cert-file {HOME}/cert.pem --key-file {HOME}/key.pem"
STRANGER = """import socket
server = socket.create_server(("", 2379))
print("listening", flush=True)
while server.accept():
    print("connected", flush=True)
"""


def url(site, host):
    name = f"{host}.moat.invalid" if host in site.places else site.address(host)
    return f"https://{name}:2379"


def statuses(site, host, options=""):
    found = json.loads(site.sh(host, f"moat ctl endpoint status -w json {options}"))
    return sorted((one["Endpoint"], one["Status"]["header"]["member_id"]) for one in found)


def administer(site, layout, host):
    """Run the commands of `moat ctl` that contact every member."""
    listed = json.loads(site.sh(host, "moat ctl member list -w json"))["members"]
    ids = {member["name"]: member["ID"] for member in listed}
    same(statuses(site, host, "--cluster"), sorted((url(site, name), ids[name]) for name in layout), host)
    same(sorted(number for _, number in statuses(site, host)), sorted(ids.values()), host)
    for line, word in (("endpoint health --cluster", "is healthy"), ("endpoint hashkv --cluster", "https"),
                       ("defrag --cluster", "Finished"), ("defrag", "Finished")):
        same(site.sh(host, f"moat ctl {line}").count(word), len(layout), f"{host}: {line}")
    top = site.sh(host, "moat ctl member top --once")
    same(top.count("follower"), len(layout) - 1, top)
    for name in layout:
        same(site.sh(host, f"moat ctl --endpoints {url(site, name)} alarm list"), "")


def use_other_tools(site, host, leaf):
    same(site.run(host, "moat access export")[::2], (0, ""))
    status, out, said = site.run(host, f"moat probe {url(site, leaf)}")
    check(status in (0, 1) and "client directory" in out, status, out, said)
    site.sh(host, f"moat doctor tls --endpoints {url(site, leaf)} {FILES}")
    site.sh(host, f"moat ctl --endpoints {url(site, leaf)} snapshot save /home/root/saved.db")


def back_up(site, host, layout):
    site.sh(host, "moat backup init /home/root/bucket --config /home/root/backup.yaml")
    writer = site.start(host, "moat backup run --config /home/root/backup.yaml")
    has_report = "grep -q /home/root/bucket /var/lib/moat/moat/backup-reports"
    for name in layout:
        wait_for(lambda n=name: site.run(n, has_report)[0] == 0, WAIT_S, f"a report on {name}")
    check("report_failed" not in writer.log(), writer.log())


@test("in a star, commands reach each member once and by its name, from every machine", tier="ci")
def star(scratch):
    site = build(scratch, STAR, app="a", three=("b", "192.168.1.20"), stranger=("a", "192.168.1.20"))
    path = site.lab.write("/run/lab/stranger.py", STRANGER)
    stranger = site.start("stranger", f"{sys.executable} {path}").logs("listening")
    has(enrol(site, "app"), "use_proxies: true")
    for host in (*STAR, "app"):
        administer(site, STAR, host)
    use_other_tools(site, "app", "three")
    back_up(site, "two", STAR)

    # A leaf that is the only endpoint names the centre.
    own = "--endpoints https://127.0.0.1:2379"
    same(len(statuses(site, "two", f"{own} {FILES} --cluster")), 3)
    site.sh("two", "moat ctl auth disable && sed -i 's/^enable-v2: false/enable-v2: true\\ntrusted-proxy: "
                   "two-admin/' /etc/moat/*.yaml && systemctl restart moat")
    all_serve(site, "two")
    v2 = f"ETCDCTL_API=2 moat ctl {own} {V2_FILES}"
    health = site.sh("two", f"{v2} cluster-health")
    has(health, f"got healthy result from {url(site, 'three')}", "cluster is healthy")
    has(site.sh("two", f"{v2} --debug member list 2>&1"),
        "got endpoints(https://127.0.0.1:2379,https://10.0.0.1:2379) after sync")
    grpc = site.start("two", f"moat grpc-proxy start {own} {FILES} --endpoints-auto-sync-interval 100ms")
    synced = re.search(r"grpc_proxy.endpoints +endpoints=(\S+)", grpc.logs("grpc_proxy.endpoints").log())
    same(sorted(synced[1].split(",")), [url(site, "one"), "https://127.0.0.1:2379"])

    site.switch_off("three")
    status, out, said = site.run("app", "moat ctl endpoint health")
    same((status, out.count("is healthy")), (1, 2), said)
    has(said, f"{url(site, 'three')} is unhealthy")
    wait_for(lambda: f"{url(site, 'one')} has no link to the member" in
             site.run("app", f"moat ctl --endpoints {url(site, 'three')} --command-timeout 1s get a")[2],
             WAIT_S, "the cause")
    check("connected" not in stranger.log(), "a command dialed an outbound member's LAN address")


@test("move-leader finds an outbound leader, and a LAN is administered while no reachable member runs",
      tier="soak")
def one_lan(scratch):
    site = build(scratch, ONE_LAN)
    for host, to in (("one", "two"), ("one", "three"), ("two", "one"), ("three", "two")):
        has(site.sh(host, f"moat ctl move-leader {to}"), "Leadership transferred")
    site.switch_off("one")
    all_serve(site, "two", "three")
    status, out, said = site.run("three", "moat ctl endpoint status --cluster --command-timeout 3s")
    same(status, 1)
    has(out, url(site, "two"), url(site, "three"))
    has(said, f"Failed to get the status of endpoint {url(site, 'one')}")


def everywhere(scratch, layout, ssh):
    site = build(scratch, layout, ssh, app="z")
    enrol(site, "app")
    for host in (*layout, "app"):
        site.sh(host, "moat join --renew")  # a reachable member may have become a voter later
        administer(site, layout, host)
    use_other_tools(site, "app", "three")
    back_up(site, "three", layout)
    return site


@test("over SSH, commands reach the leaves of a star with one login", tier="soak")
def star_over_ssh(scratch):
    site = everywhere(scratch, STAR, True)
    centre = site.sshd["one"]
    source = f"Accepted publickey for moat-forward from {site.router('app').address} "
    before = centre.log().count(source)
    site.sh("app", "moat ctl endpoint status --cluster")
    same(centre.log().count(source) - before, 1)


@test("commands reach all of five members, also while one of the two reachable members is off", tier="soak")
def five(scratch):
    site = everywhere(scratch, FIVE, False)
    site.switch_off("one")
    all_serve(site, "two", "three", "four", "five")
    for host in ("app", "three"):
        has(site.sh(host, f"moat ctl --endpoints {url(site, 'five')} endpoint health"), "is healthy")


@test("over SSH, commands reach an outbound member beside two reachable ones", tier="soak")
def two_reachable(scratch):
    everywhere(scratch, TWO_REACHABLE, True)


def ask(site, host, request):
    """Ask the centre, with this host's certificate. Return the connection and the reply."""
    files = site.disk(host) + HOME
    context = tls_client_context(f"{files}/servers.pem")
    context.load_cert_chain(f"{files}/cert.pem", f"{files}/key.pem")
    context.set_alpn_protocols(["moat-stream/1"])
    centre = site.address("one")
    stream = context.wrap_socket(socket.create_connection((centre, 2379), WAIT_S), server_hostname=centre)
    stream.sendall(request.encode())
    return stream, stream.recv(4096).decode()


def is_closed(stream):
    try:
        return stream.recv(1) == b""
    except (ssl.SSLError, ConnectionResetError):
        return True


@test("a stream leads only to a member's ports, and ends with its client's certificate or its member",
      tier="ci")
def guards(scratch):
    site = build(scratch, STAR, app="a")
    enrol(site, "app", "--read /app")
    for request, reply in (("two.moat.invalid:22\n", "unknown\n"), ("six.moat.invalid:2379\n", "unknown\n"),
                           ("10.0.0.1:2379\n", "malformed\n"), ("a" * 300, "malformed\n")):
        stream, said = ask(site, "app", request)
        same((said, is_closed(stream)), (reply, True), request)
    # The member behind the stream applies the client's own rights.
    has(site.run("app", f"moat ctl --endpoints {url(site, 'two')} put /app 1")[2], "permission denied")

    revoked, first = ask(site, "app", "three.moat.invalid:2380\n")
    removed, second = ask(site, "one", "three.moat.invalid:2380\n")
    site.router("three").cut()  # so that only the centre can close the streams
    same((first, second), ("ok\n", "ok\n"))
    site.sh("one", "moat pki revoke app")
    check(is_closed(revoked), "the stream of a revoked client")
    has(site.run("app", f"moat ctl --endpoints {url(site, 'two')} --command-timeout 2s get a")[2], "revoked")
    site.sh("one", "moat ctl member remove three")
    check(is_closed(removed), "the stream to a removed member")
    same(ask(site, "one", "three.moat.invalid:2379\n")[1], "unknown\n")


@test("a server without client certificate authentication, or of the last release, says why it has no stream")
def refusing_servers(scratch):
    class Old(Installed):
        """A server of the last release."""

        program = require(LAST_RELEASE)

    lab = Lab(scratch)
    own = ("--cert-file", lab.issue("server", ["subjectAltName=IP:127.0.0.1"]), "--key-file", lab.file("key"))
    for kind, cause in ((Server, "requires the certificate of an enrolled client"),
                        (Old, "runs an older release of moat")):
        server = kind(scratch, *own, data=kind.__name__, log=f"{kind.__name__}.log")
        scratch.servers.append(server)
        server.start()
        status, _, said = run([MOAT, "ctl", "--cacert", lab.file("ca"), "--command-timeout", "1s",
                               "--endpoints", f"https://far.moat.invalid:2379,{server.url}", "endpoint",
                               "status"])
        same(status, 1)
        has(said.decode(), f"no member could connect to this outbound member: {server.url} {cause}")
