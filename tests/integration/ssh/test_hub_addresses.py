"""moat hub connects to and binds the address that was written, as sshd does."""

import re

from harness import check, has, same, test, wait_for
from sshlab import WAIT_S, Lab, ask

SSH = "ssh -o KexAlgorithms=curve25519-sha256 -o ExitOnForwardFailure=yes"
POLICY = "--policy /etc/ssh/policy.yaml"
SSHD, STRICT, HUB = 22, 23, 24


def tenant(lab, name, options=""):
    """Authorize a new key; the words with which ssh logs in with it."""
    lab.authorize("tun", lab.key("root", name), options)
    return f"-i .ssh/{name} tun@hub"


def servers(lab, *lines):
    """sshd, the strict hub and the hub."""
    lab.sshd(*lines)
    lab.hub(*lines, port=STRICT, options="--strict-openssh")
    lab.hub(*lines, port=HUB)


def opens(lab, login, place):
    """What comes back from there."""
    return lab.run(f"{SSH} -W '{place}' {login}")[1]


def listens(lab, login, *forwards):
    """The client, once each forward has succeeded or one has failed."""
    ssh = lab.start(f"{SSH} -v -N {login} " + " ".join(f"-R '{forward}'" for forward in forwards))
    wait_for(lambda: ssh.log().count("remote forward success") == len(forwards) or not ssh.alive(),
             WAIT_S, "the answers to -R")
    return ssh


@test("a literal loopback address is dialled as written, and localhost as its rule writes it")
def literals(scratch):
    lab = Lab(scratch, "tun")
    both = tenant(lab, "both", 'permitopen="127.0.0.1:*",permitopen="[::1]:*"')
    four = tenant(lab, "four", 'permitopen="127.0.0.1:5432"')
    named = tenant(lab, "named", 'permitopen="localhost:5432"')
    servers(lab)
    lab.service(("127.0.0.1", 5432), b"four")
    lab.service(("::1", 5432), b"six")
    stranger = lab.service(("::1", 2379), b"stranger")
    for port in (SSHD, STRICT, HUB):
        same([opens(lab, f"-p {port} {both}", place)
              for place in ("127.0.0.1:5432", "[::1]:5432", "127.0.0.1:2379")], ["four", "six", ""], port)
    same(stranger.visits, 0)
    same(opens(lab, f"-p {HUB} {four}", "localhost:5432"), "four")
    same([opens(lab, f"-p {HUB} {named}", f"{host}:5432") for host in ("127.0.0.1", "127.0.0.1.", "[0::1]")],
         ["four", "four", "six"])


@test("a trailing dot, in the rule or in the request, is kept for the lookup")
def trailing_dot(scratch):
    lab = Lab(scratch, "tun")
    # The hosts file tells the two spellings apart, as a resolver with search domains does.
    lab.write("/etc/hosts", "127.0.0.2 db.example.test.\n127.0.0.3 db.example.test\n", mode="a")
    lab.write("/etc/nsswitch.conf", "hosts: files\n")
    dotted = tenant(lab, "dotted", 'permitopen="db.example.test.:80"')
    bare, granted = tenant(lab, "bare", 'permitopen="db.example.test:80"'), tenant(lab, "granted")
    lab.write("/etc/ssh/policy.yaml", "grants: [{endpoint: 'db.example.test.:81', to: any}]")
    lab.hub(options=POLICY)
    for port in (80, 81):
        lab.service(("127.0.0.2", port), b"absolute")
        lab.service(("127.0.0.3", port), b"searched")
    for login, place, expected in [(dotted, "db.example.test.:80", "absolute"),
                                   (dotted, "DB.example.test:80", "absolute"),
                                   (bare, "db.example.test.:80", "absolute"),
                                   (bare, "db.example.test:80", "searched"),
                                   (granted, "db.example.test:81", "absolute")]:
        same(opens(lab, login, place), expected, f"{login} {place}")


@test("one session forwards one port on several addresses, each to its own target, as with sshd")
def one_port(scratch):
    lab = Lab(scratch, "tun")
    login = tenant(lab, "one")
    servers(lab, "GatewayPorts clientspecified")
    for port, greeting in ((80, b"a"), (81, b"b"), (82, b"c")):
        lab.service(port, greeting)
    for port in (SSHD, STRICT, HUB):
        wide, narrow = 8000 + port, 9000 + port
        ssh = listens(lab, f"-p {port} -M -S /run/m{port} {login}",
                      f"0.0.0.0:{wide}:localhost:80", f"[::]:{wide}:localhost:81",
                      *(f"{host}:{narrow}:localhost:{80 + i}"
                        for i, host in enumerate(("127.0.0.2", "127.0.0.3", "[0::1]"))))
        check(ssh.alive(), ssh.log())
        for _ in range(2):
            same([ask((host, wide)) for host in ("127.0.0.1", "127.0.0.1", "::1")], [b"a", b"a", b"b"], port)
        hosts = ("127.0.0.1", "127.0.0.2", "127.0.0.3", "::1")
        same([ask((host, narrow)) for host in hosts], [None, b"a", b"b", b"c"], port)
        same([opens(lab, f"-p {port} {login}", f"[::1]:{wide}") for _ in range(2)], ["b", "b"], port)
        master = f"ssh -S /run/m{port} hub -O"
        check(lab.run(f"{master} forward -R 127.0.0.2:{narrow}:localhost:82")[0] != 0, "an address twice")
        lab.sh(f"{master} cancel -R 127.0.0.2:{narrow}:localhost:80")
        wait_for(lambda n=narrow: ask(("127.0.0.2", n)) is None, WAIT_S, "the cancelled address to close")
        same([ask((host, narrow)) for host in hosts], [None, None, b"b", b"c"], port)


@test("a virtual endpoint keeps 127.0.0.1 and ::1 apart, and a reload moves a port with two addresses")
def virtual_pair(scratch):
    lab = Lab(scratch, "tun")
    login = tenant(lab, "one")
    lab.hub()
    lab.service(80, b"four")
    lab.service(81, b"six")
    listens(lab, login, "127.0.0.1:8001:localhost:80", "[::1]:8001:localhost:81")
    same([opens(lab, login, f"{host}:8001") for host in ("127.0.0.1", "127.0.0.1", "[::1]", "[::1]")],
         ["four", "four", "six", "six"])
    for setting, addresses in (("no", ["127.0.0.1", "[::1]"]), ("yes", ["0.0.0.0", "[::]"])):
        lab.config([f"GatewayPorts {setting}"])
        wait_for(lambda a=addresses: sorted(re.findall(r"(\S+):8001\b", lab.sh("ss -ltn"))) == a,
                 WAIT_S, f"listeners on {addresses}")
        check(ask(("::1", 8001)), "an answer")


@test("with --strict-openssh two keys share a port on different addresses, as with sshd")
def two_keys(scratch):
    lab = Lab(scratch, "tun")
    one, two = tenant(lab, "one"), tenant(lab, "two")
    servers(lab, "GatewayPorts clientspecified")
    lab.service(80, b"one")
    lab.service(81, b"two")
    for port in (SSHD, STRICT):
        number = 8000 + port
        listens(lab, f"-p {port} {one}", f"127.0.0.2:{number}:localhost:80")
        listens(lab, f"-p {port} {two}", f"127.0.0.3:{number}:localhost:81")
        same([ask((host, number)) for host in ("127.0.0.2", "127.0.0.3")], [b"one", b"two"], port)
        has(listens(lab, f"-p {port} {two}", f"127.0.0.2:{number}:localhost:81").log(), "forwarding failed")


@test("one port is published on 16 addresses at most")
def many_addresses(scratch):
    lab = Lab(scratch, "tun")
    login = tenant(lab, "one")
    lab.hub("GatewayPorts clientspecified")
    said = listens(lab, login, *(f"127.0.0.{i}:8001:localhost:80" for i in range(1, 18))).log()
    same(said.count("remote forward success"), 16)
    has(said, "already published on 16 addresses")


def socks(port, host, target_port):
    """What comes back from a name, through a SOCKS 4a proxy."""
    request = b"\4\1" + target_port.to_bytes(2, "big") + b"\0\0\0\1\0" + host.encode() + b"\0"
    return ask(port, request)[8:]


@test("moat tunnel connects a remote SOCKS request to the address that PermitRemoteOpen names")
def remote_socks(scratch):
    lab = Lab(scratch, "tun")
    lab.write("/etc/hosts", "127.0.0.2 db.test.\n127.0.0.3 db.test localhost..\n", mode="a")
    lab.write("/etc/nsswitch.conf", "hosts: files\n")
    login = tenant(lab, "one")
    lab.sshd()
    for host, greeting in (("127.0.0.1", b"four"), ("::1", b"six"), ("127.0.0.2", b"absolute"),
                           ("127.0.0.3", b"searched")):
        lab.service((host, 80), greeting)
    lab.start(f"moat tunnel -v -N -R 1080 -o 'PermitRemoteOpen 127.0.0.1:80 db.test.:80' {login}").logs(
        "remote forward success")
    same([socks(1080, host, 80) for host in ("127.0.0.1", "localhost", "localhost..", "db.test")],
         [b"four", b"four", b"four", b"absolute"])
