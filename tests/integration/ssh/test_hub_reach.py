"""moat hub: who listens where and reaches what, with OpenSSH's client, and beside its server."""

import os
import re
import shutil
from pathlib import Path
from xml.etree import ElementTree

from harness import check, has, same, test, wait_for
from sshlab import WAIT_S, Lab, ask

SSH = "ssh -o KexAlgorithms=curve25519-sha256 -o ExitOnForwardFailure=yes"
PROHIBITED = "open failed: administratively prohibited: open failed"
SAMPLE = Path("/run/lab/checkout/docs/hub")
POLICY = "--policy /etc/ssh/policy.yaml"
SOCKET = "/run/real.sock"
LOOPBACK, EVERYWHERE = "127.0.0.1 [::1]", "0.0.0.0 [::]"

# A setting, the key's options, the place; whether sshd connects, and whether the hub does.
OPENS = [
    ("", "", "localhost:80", True, False),
    ("", 'permitopen="localhost:80"', "localhost:80", True, True),
    ("", 'permitopen="localhost:80"', "127.0.0.1:80", False, True),
    ("", 'permitopen="localhost:80"', "LOCALHOST:80", False, True),
    ("", 'permitopen="localhost:*"', "localhost:80", True, True),
    ("", 'permitopen="local*:80"', "localhost:80", False, False),
    ("", 'permitopen="255.255.255.255:9"', "localhost:80", False, False),
    ("", 'permitopen="localhost:80"', SOCKET, False, False),
    ("", 'permitopen="*:*"', SOCKET, True, False),
    ("", 'restrict,port-forwarding,permitlisten="2222"', SOCKET, True, False),
    ("AllowTcpForwarding remote", 'permitopen="*:*"', "localhost:80", False, False),
    ("AllowTcpForwarding remote", "", SOCKET, False, False),
    ("PermitOpen none", 'permitopen="localhost:80"', "localhost:80", False, False),
    ("PermitOpen any", "", "localhost:80", True, True),
    ("DisableForwarding yes", 'permitopen="*:*"', "localhost:80", False, False),
]
# The same for what stands before -R's port ("/": a socket); what is bound, or None for a refusal.
LISTENS = [
    ("", "", "", LOOPBACK, ""),
    ("", 'permitlisten="2222"', "", None, None),
    ("", 'permitlisten="local*:*"', "", LOOPBACK, ""),
    ("", 'permitlisten="localhost:*"', "127.0.0.1:", None, ""),
    ("", 'permitlisten="2222"', "/", "file", None),
    ("", 'command="true",permitopen="localhost:80"', "", LOOPBACK, None),
    ("GatewayPorts no", "", "0.0.0.0:", LOOPBACK, LOOPBACK),
    ("GatewayPorts no", "", "127.0.0.1:", "127.0.0.1", "127.0.0.1"),
    ("GatewayPorts yes", "", "127.0.0.1:", EVERYWHERE, EVERYWHERE),
    ("GatewayPorts clientspecified", "", "", LOOPBACK, LOOPBACK),
    ("GatewayPorts clientspecified", "", ":", EVERYWHERE, EVERYWHERE),
    ("GatewayPorts clientspecified", "", "127.0.0.2:", "127.0.0.2", "127.0.0.2"),
    ("PermitListen none", "", "", None, None),
    ("PermitListen none", "", "/", "file", None),
    ("AllowTcpForwarding local", "", "/", None, None),
    ("AllowTcpForwarding remote", "", "/", "file", ""),
    ("DisableForwarding yes\nAllowTcpForwarding remote", "", "", None, None),
]


def opens(lab, login, place):
    """What comes back from there, and what ssh says."""
    if not place.startswith("/"):
        return lab.run(f"{SSH} -W '{place}' {login}")[1:]
    ssh = lab.start(f"{SSH} -v -N -L 127.0.0.1:81:{place} {login}").logs("Entering interactive session")
    heard = ask(81).decode()
    ssh.kill()
    return heard, ssh.log()


def listens(lab, login, forward):
    """The client, once it has its answer."""
    ssh = lab.start(f"{SSH} -v -N -R {forward} {login}")
    wait_for(lambda: "remote forward success" in ssh.log() or not ssh.alive(), WAIT_S, "the answer to -R")
    return ssh


def three_servers(scratch, rows):
    """sshd, the strict hub and the hub on ports 22 to 24, with an account for each row."""
    lab = Lab(scratch, *(f"u{i}" for i in range(len(rows))))
    key = lab.key("root")
    lines = [f"Match User u{i}\n{row[0]}" for i, row in enumerate(rows) if row[0]]
    for i, row in enumerate(rows):
        lab.authorize(f"u{i}", key, row[1])
    return lab, {22: lab.sshd(*lines), 23: lab.hub(*lines, port=23, options="--strict-openssh"),
                 24: lab.hub(*lines, port=24)}


def tenant(lab, name, options="", account="tun"):
    """Authorize a new key; the words with which ssh logs in with it."""
    lab.authorize(account, lab.key("root", name), options)
    return f"-i .ssh/{name} {account}@hub"


def fingerprint(lab, name):
    return lab.sh(f"ssh-keygen -lf .ssh/{name}.pub").split()[1]


@test("with --strict-openssh the hub opens what sshd opens, and without only what a line allows", tier="ci")
def opening(scratch):
    lab, servers = three_servers(scratch, OPENS)
    lab.service(80, b"real")
    lab.service(SOCKET, b"real")
    for port, server in servers.items():
        for i, row in enumerate(OPENS):
            heard, said = opens(lab, f"-p {port} u{i}@hub", row[2])
            same(heard == "real", row[4 if port == 24 else 3], f"port {port}: {row}: {said}")
            if not heard and row[2] != SOCKET:
                has(said, "channel 0: " + PROHIBITED)
        server.logs("Received request from ", "to connect to host localhost port 80, but the request was denied.",
                    "refused local port forward: originator 127.0.0.1 port 65535, target localhost port 80")


@test("with --strict-openssh the hub binds what sshd binds, and without only what a line publishes",
      tier="ci")
def listening(scratch):
    lab, servers = three_servers(scratch, LISTENS)
    for port, server in servers.items():
        for i, row in enumerate(LISTENS):
            number, path = 100 * port + 50 + i, f"/home/u{i}/{port}.sock"
            place = path if row[2] == "/" else f"{row[2]}{number}"
            ssh = listens(lab, f"-p {port} u{i}@hub", place + ":localhost:80")
            bound = " ".join(sorted(re.findall(rf"(\S+):{number}\b", lab.sh("ss -ltn"))))
            found = ("file" if os.path.exists(path) else bound) if ssh.alive() else None
            same(found, row[4 if port == 24 else 3], f"port {port}: {row}")
            if found is None:
                ssh.logs("remote port forwarding failed for listen ")
            if "DisableForwarding" in row[0]:
                ssh.logs("Server has disabled port forwarding.")
            ssh.kill()
        server.logs(f"to remote forward to host localhost port {port}51, but the request was denied.")


@test("a neighbour neither reaches an endpoint, nor learns of it, nor takes it; the refusal's grant works")
def neighbours(scratch):
    lab = Lab(scratch, "tun")
    one, two = tenant(lab, "one"), tenant(lab, "two")
    lab.write("/etc/ssh/policy.yaml", "")
    lab.hub(options=POLICY)
    service = lab.service(80, b"one's")
    before = opens(lab, two, "localhost:8001")
    has(before[1], PROHIBITED, 'permitopen="localhost:8001"')
    owner = listens(lab, one, "8001:localhost:80 -R /home/tun/a.sock:localhost:80").logs("is virtual")
    same(opens(lab, two, "localhost:8001"), before)
    has(opens(lab, two, "/home/tun/a.sock")[1], PROHIBITED)
    lab.write("jump", "IdentityFile ~/.ssh/two\n")
    has(lab.run("ssh -F jump -J tun@hub -p 8001 localhost")[2], PROHIBITED)
    lab.run(f"{SSH} {two} touch /home/tun/ran")
    same((ask(8001), os.listdir("/home/tun"), service.visits), (None, [".ssh"], 0))
    same(opens(lab, one, "/home/tun/a.sock")[0], "one's")
    owner.kill()
    has(listens(lab, two, "127.0.0.2:8001:localhost:80").log(), "failed for listen port 8001", "moat hub release")
    same(opens(lab, two, "localhost:8001"), before)
    listens(lab, one, "8001:localhost:80")
    lab.write("/etc/ssh/policy.yaml", re.search(r"grants: \[.*\]", before[1])[0])
    wait_for(lambda: opens(lab, two, "[::1]:8001")[0] == "one's", WAIT_S, "the grant")


@test("no wildcard leads into a neighbour's published port, by any name of the hub's machine")
def aliases(scratch):
    lab = Lab(scratch, "tun")
    lab.sh("ip address add 192.0.2.1/32 dev lo")
    one, wild = tenant(lab, "one"), tenant(lab, "wild", 'permitopen="*:*"')
    lab.hub("GatewayPorts yes")
    service = lab.service(80, b"one's")
    hosts = "localhost hub 127.0.0.2 127.1 0.0.0.0 [::] [::ffff:127.0.0.1] 192.0.2.1 [::ffff:192.0.2.1]".split()
    before = [opens(lab, wild, host + ":8001") for host in hosts]
    listens(lab, one, "8001:localhost:80")
    for host, answer in zip(hosts, before):
        same(opens(lab, wild, host + ":8001"), answer, host)
    same(service.visits, 0)
    same(lab.run("moat hub explain .ssh/wild.pub localhost:8001")[0], 1)
    same(ask(("192.0.2.1", 8001)), b"one's")


@test("a tenant's endpoint does not stand in for a real service")
def shadow(scratch):
    lab = Lab(scratch, "tun")
    client, other = tenant(lab, "client", 'permitopen="localhost:2379"'), tenant(lab, "other")
    lab.write("/etc/ssh/policy.yaml", "")
    lab.hub(options=POLICY)
    real = lab.service(2379, b"real")
    lab.service(80, b"tenant")
    check(listens(lab, other, "2379:localhost:80").alive(), "the tenant listens")
    same(opens(lab, client, "127.0.0.1:2379")[0], "real")
    real.close()
    same(opens(lab, client, "127.0.0.1:2379")[0], "tenant")
    lab.write("/etc/ssh/policy.yaml", re.search(r"reserve: \[.*\]", lab.sh("moat hub check"))[0])
    wait_for(lambda: "connect failed" in opens(lab, client, "127.0.0.1:2379")[1], WAIT_S, "the reservation")


@test("a port that is published on another address does not draw a real service's visitors")
def beside(scratch):
    lab = Lab(scratch, "tun", "etcd")
    client, other = tenant(lab, "client", 'permitopen="127.0.0.1:2379"', "etcd"), tenant(lab, "other")
    lab.hub("GatewayPorts clientspecified")
    lab.service(("127.0.0.1", 2379), b"real")
    lab.service(80, b"tenant")
    for host in ("[::1]", "127.0.0.2"):
        ssh = listens(lab, other, f"'{host}:2379:localhost:80'")
        same(opens(lab, client, "127.0.0.1:2379")[0], "real", host)
        ssh.logs("Address already in use")


@test("a pattern for sockets holds against slashes, .. and symbolic links")
def sockets(scratch):
    lab = Lab(scratch, "tun")
    key = tenant(lab, "key", 'permitopen="unix:/home/tun/*/*.sock",permitlisten="unix:/home/tun/*/*.sock"')
    lab.sh(f"mkdir -p in/deep out && ln -s {SOCKET} in/link.sock && ln -s /run run && ln -s in/deep link", "tun")
    lab.write("/etc/ssh/policy.yaml", "publish: ['tun/unix:any']")
    lab.hub("PermitStreamLocalListen /home/tun/in/* /home/tun/link/*", options=POLICY)
    for place in (80, SOCKET, "/home/a.sock", "/home/tun/in/a.sock", "/home/tun/in/deep/a.sock"):
        lab.service(place, b"real")
    same(opens(lab, key, "/home/tun/in/a.sock")[0], "real")
    for path in ("in/deep/a.sock", "../a.sock", "in/link.sock", "run/real.sock"):
        same(opens(lab, key, "/home/tun/" + path)[0], "", path)
    for path in ("out/b.sock", "link/b.sock", "in/b.txt"):
        has(listens(lab, key, f"/home/tun/{path}:localhost:80").log(), "forwarding failed for listen path")
    listens(lab, key, "/home/tun/in/b.sock:localhost:80")
    same(ask("/home/tun/in/b.sock"), b"real")


@test("an owner lets a guest in with allow=, and explain and who-can know it from the running hub")
def guests(scratch):
    lab = Lab(scratch, "tun", "ann")
    one, guest, other = tenant(lab, "one"), tenant(lab, "guest", account="ann"), tenant(lab, "other")
    keys = {name: fingerprint(lab, name) for name in ("one", "guest", "other")}
    lab.write("/etc/ssh/policy.yaml", "owners: [{endpoint: 'tun/localhost:*', to: 'account:ann'}]")
    lab.hub(options=POLICY)
    lab.service(80, b"one's")
    lab.start(f"{SSH} -R 8001:localhost:80 {one} allow={keys['guest']},{keys['other']}")
    wait_for(lambda: opens(lab, guest, "localhost:8001")[0] == "one's", WAIT_S, "the owner's grant")
    has(opens(lab, other, "localhost:8001")[1], PROHIBITED)
    lines = lab.sh(f"moat hub who-can reach localhost:8001 {POLICY}").splitlines()
    same([line.split()[0] for line in lines], [keys["one"], keys["guest"]])
    for key in (keys["guest"], ".ssh/guest.pub", ".ssh/guest", '"$(cat .ssh/guest.pub)"', "root-guest"):
        has(lab.sh(f"moat hub explain {POLICY} {key} 127.0.0.1:8001"), "allowed /etc/ssh/policy.yaml:1 owners")
    has(lab.run(f"{SSH} {guest} allow={keys['one']} 2>&1")[1], "owners: [{endpoint: 'ann/")


@test("check, explain, who-can and graph answer from the sample's files alone")
def offline(scratch):
    lab = Lab(scratch, "tun", "tyler", "etcd")
    shutil.copytree(SAMPLE, "/etc/moat/hub")
    lab.sh("chmod -R go=rX /etc/moat")
    hub = "moat hub {} -f /etc/moat/hub/sshd_config --policy /etc/moat/hub/policy.yaml".format
    has(lab.sh(hub("check")), "to localhost:2222: tyler@laptop.", "\n7 keys, 0 errors, 0 warnings\n")
    same(lab.sh(hub("graph")), (SAMPLE / "graph.txt").read_text("utf-8"))
    same(lab.sh(hub("graph --svg")), (SAMPLE / "graph.svg").read_text("utf-8"))
    same([line.split()[2] for line in lab.sh(hub("who-can reach tun/localhost:8001")).splitlines()],
         ["shop", "monitor"])
    for question, status, answer in [
            ("tyler@laptop localhost:2222", 0, "allowed /etc/moat/hub/keys/tyler:2 permitlisten="),
            ("blog localhost:8001", 1, "refused /etc/moat/hub/keys/tun:2 no permitopen\nopen failed"),
            ("monitor tyler/localhost:8001", 1, "refused "),
            ("mgmt 127.0.0.1:2379", 0, 'allowed /etc/moat/hub/keys/etcd:1 permitopen="localhost:2379"\n'),
            ("mgmt 127.0.0.1:2379 --strict-openssh", 1, "refused "),
            ("mgmt 127.0.0.1:2379 -o PermitOpen=none", 1, "refused "),
            ("/etc/ssh/ssh_host_ed25519_key.pub db:1", 1, "refused "),
            ("mgmt db", 2, "")]:
        found = lab.run(hub("explain " + question))
        check(found[0] == status and found[1].startswith(answer), question, found)
    has(lab.sh(hub("check -o PermitOpen=none -o PermitListen=2222")), 'keys/etcd:1: warning: permitopen=',
        'keys/tun:1: warning: permitlisten="8001" has no effect', 'warning: "grants: tun/localhost:8002')
    has(lab.sh("moat hub check -f /etc/moat/hub/sshd_config -o GatewayPorts=no"),
        "keys/etcd:1: note: when no real service listens")
    key = lab.key("root")
    lab.write("/etc/moat/hub/keys/tun", f'permitopen="5900" {key}\npermitlisten="8001" {key} <b>&é\n', mode="a")
    lab.write("/etc/moat/hub/policy.yaml", "pool: [tnu/8001]\n", mode="a")
    status, out, _ = lab.run(hub("check"))
    same(status, 1)
    has(out, "keys/tun:4: error: ", "the first key to listen",
        "no key may log in to the account that the tunnel endpoint belongs to")
    has("".join(ElementTree.fromstring(lab.sh(hub("graph --svg"))).itertext()), "<b>&é")
    lab.sh("ssh-keygen -q -s /etc/ssh/ssh_host_ed25519_key -I ann -n etcd .ssh/id_ed25519.pub")
    lab.write("/etc/moat/hub/keys/etcd", f'cert-authority,permitopen="db:1" {lab.host_key}\n', mode="a")
    has(lab.sh(hub("explain .ssh/id_ed25519-cert.pub db:1")), "allowed /etc/moat/hub/keys/etcd:3")
    ca = lab.sh("ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub").split()[1]
    lab.write("/etc/moat/hub/policy.yaml", f"limits: [{{to: 'key:{ca}', sessions: 1}}]\n")
    has(lab.run(hub("check"))[1], "does not apply to certificates signed by this CA")
    lab.write("/etc/moat/hub/policy.yaml", "grant: []\n")
    has(lab.run(hub("check") + " || echo failed >&2")[2], "policy.yaml:1:1: ", "failed")
