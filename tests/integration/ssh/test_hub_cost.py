"""What one tenant or stranger costs a hub. Nothing here is timed; bench/tenants measures."""

import base64
import json
import os
import signal
import socket
from pathlib import Path

from costs import CLIENT, key_lines, silent_name_server
from harness import check, has, same, test, wait_for
from sshlab import WAIT_S, Lab, connect

SOCKET = "/run/echo.sock"
MAY = f'permitopen="*:7",permitopen="localhost:9",permitopen="unix:{SOCKET}"'
NAMES = Path("/var/lib/moat-hub/own/names")


class Pair(Lab):
    """Two accounts, each with its user's key."""

    def __init__(self, scratch):
        super().__init__(scratch, "ann", "eve")
        self.keys = {user: self.key(user) for user in ("ann", "eve")}
        for user, key in self.keys.items():
            self.authorize(user, key, MAY)
        self.service(7)
        self.service(SOCKET)

    def replace(self, text):
        """Eve's authorized_keys."""
        os.rename(self.write("next", text, "eve"), "/home/eve/.ssh/authorized_keys")

    def echoes(self, user, place="localhost:7", options=""):
        """That user logs in, and reaches the echo."""
        same(self.sh(f"ssh {options} -W {place} hub", user, "?"), "?")

    def certify(self, options=""):
        """Give eve's key a certificate; the line that trusts its CA."""
        ca = self.key("eve", "ca")
        self.sh(f"ssh-keygen -q -s .ssh/ca -I eve -n eve {options} .ssh/id_ed25519.pub", "eve")
        return f"cert-authority {ca}\n"


def cpu_ticks(path):
    """Of a process or a thread, by its folder in /proc."""
    return sum(map(int, Path(path, "stat").read_text("ascii").rpartition(")")[2].split()[11:13]))


def keeper_of(hub):
    """Its process ID."""
    pid = hub.process.pid
    return int(Path(f"/proc/{pid}/task/{pid}/children").read_text("ascii").split()[0])


@test("100,000 keys are read and parsed on threads, by the keeper and by the hub; a removed key goes",
      tier="ci")
def large_file(scratch):
    lab = Pair(scratch)
    hub = lab.hub()
    lab.replace(key_lines(99_999) + f"{MAY} {lab.keys['eve']}\n")
    session = lab.start(f"ssh -N -L 1007:{SOCKET} hub", "eve")
    lab.reaches(1007, b"?")
    lab.replace(key_lines(100_000))
    session.logs("it was removed")
    for pid in (hub.process.pid, keeper_of(hub)):
        main, everything = cpu_ticks(f"/proc/{pid}/task/{pid}"), cpu_ticks(f"/proc/{pid}")
        check(main < everything / 2, "the main thread has used", main, "of", everything, "ticks")


@test("40,000 lines of one key cost a socket forward linear work, and other accounts log in", tier="ci")
def repeated_key(scratch):
    lab = Pair(scratch)
    lab.hub()
    key = lab.keys["eve"]
    lab.replace(f'from="192.0.2.1" {key}\n' * 20_000 + f"{MAY} {key}\n" * 20_000)
    session = lab.start(f"ssh -v -N -L 1007:{SOCKET} hub", "eve").logs("Entering interactive session")
    with connect(1007) as s:
        s.sendall(b"?")
        same(s.recv(1), b"?")
    lab.echoes("ann")
    lab.replace("")
    session.logs("it was removed")


@test("certificates and unknown keys in RevokedKeys are read once, not for each offered key", tier="ci")
def revoked_certificates(scratch):
    lab = Pair(scratch)
    lab.certify()
    old = base64.b64encode(b"\0\0\0\7ssh-dss\0\0\0\1x").decode()
    text = Path("/home/eve/.ssh/id_ed25519-cert.pub").read_text("ascii") * 2000 + f"ssh-dss {old}\n"
    hub = lab.hub("RevokedKeys " + lab.write("/etc/revoked", text))
    lab.echoes("ann")
    first = cpu_ticks(f"/proc/{hub.process.pid}")
    for _ in range(3):
        lab.echoes("ann")
    more = cpu_ticks(f"/proc/{hub.process.pid}") - first
    check(more < first / 2, "ticks for the first login:", first, "and for three more:", more)
    has(lab.run("ssh -N hub", "eve")[2], "Permission denied")
    hub.logs("revoked by file")


@test("a certificate's signature is verified only if its CA is trusted, and a forged one is refused")
def forged(scratch):
    lab = Pair(scratch)
    trust = lab.certify()
    path = Path("/home/eve/.ssh/id_ed25519-cert.pub")
    kind, blob = path.read_text("ascii").split()[:2]
    forgery = base64.b64decode(blob).replace(b"permit-pty", b"permit-all")
    path.write_text(f"{kind} {base64.b64encode(forgery).decode()}\n", "ascii")
    hub = lab.hub("LogLevel VERBOSE")
    has(lab.run(f"{CLIENT} requests 1 eve", "eve")[2], "Authentication failed")
    hub.logs("is not among the authorized keys of eve")
    check("signature does not match" not in hub.log(), hub.log())
    lab.replace(trust)
    has(lab.run(f"{CLIENT} requests 1 eve", "eve")[2], "Authentication failed")
    hub.logs("the certificate's signature does not match its CA key")


@test("while a key's 160 names get no answer, names are resolved for other accounts and other keys")
def silent_dns(scratch):
    lab = Pair(scratch)
    lab.authorize("eve", lab.key("eve", "second"), MAY)
    with silent_name_server(lab) as dns:
        lab.write("/etc/nsswitch.conf", "hosts: files dns\n")
        hub = lab.hub()
        lab.start(f"{CLIENT} open 160 eve 'host#.example.test:7'", "eve").logs("answered")
        dns.settimeout(WAIT_S)
        dns.recv(512)
        lab.echoes("ann", "server:7")
        lab.echoes("eve", "server:7", "-o IdentitiesOnly=yes -i .ssh/second")
        check("connect_to" not in hub.log(), "a lookup has ended:", hub.log())


def stall(lab, hub, sink):
    """Let eve's session end while its streams wait for a reader; the hub's descriptors without them."""
    before = hub.fds()
    sink.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 16384 65536", "ascii")  # of this network
    client = lab.start("ssh -v -N -L 1009:localhost:9 hub", "eve").logs("Entering interactive session")
    streams = [connect(1009) for _ in range(8)]
    for s in streams:
        s.sendall(bytes(400_000))

    def has_arrived():
        status = lab.sh("ss -Htni state established sport = :22")
        return int(status.split("bytes_received:")[1].split()[0]) > 8 * 300_000

    wait_for(has_arrived, WAIT_S, "the hub to take the bytes")
    client.kill()
    hub.logs("Disconnected from user eve")
    for s in streams:
        s.close()
    check(hub.fds() >= before + 8, "the streams have not stayed")
    return before


@test("streams whose session has ended meet the limit of memory, and go when their key is removed")
def left_streams(scratch):
    lab = Pair(scratch)
    hub = lab.hub(options="--policy " + lab.write("policy", "{}"))
    with socket.create_server(("127.0.0.1", 9)) as sink:
        before = stall(lab, hub, sink)
        os.rename(lab.write("next", "limits: [{memory: 1M}]"), "/home/root/policy")
        hub.logs('raise "memory:"')
        wait_for(lambda: hub.fds() < before + 8, WAIT_S, "a stream to be closed")
        check(hub.fds() > before, "streams within the limit were cut")
        lab.replace("")
        wait_for(lambda: hub.fds() <= before, WAIT_S, "all streams to be closed")


@test("300 endpoints keep their owner's certificate once, across a restart, and within its memory")
def endpoints(scratch):
    lab = Pair(scratch)
    lab.replace(lab.certify(f"-O extension:pad@example.com={'x' * 20_000}"))
    options = "--policy " + lab.write("policy", "publish: ['eve/localhost:10299']")
    hub = lab.hub(options=options)
    lab.start(f"{CLIENT} listen 300 eve", "eve").logs("answered")
    check(NAMES.stat().st_size < 200_000, "the file of names has", NAMES.stat().st_size, "bytes")
    hub.process.terminate()
    hub.ends()
    hub = lab.hub(options=options).logs("endpoints restored: 300")
    same(NAMES.read_text("ascii").count("ssh-ed25519-cert"), 1)
    connect(10299).close()  # only the certificate can have had it published
    os.rename(lab.write("next", "limits: [{memory: 32K}]"), "/home/root/policy")
    hub.logs("Configuration reloaded")
    large = f"-O extension:pad@example.com={'y' * 20_000}"
    lab.sh(f"ssh-keygen -q -s .ssh/ca -I new -n eve {large} .ssh/id_ed25519.pub", "eve")
    line = "ssh -v -N -o ExitOnForwardFailure=yes -R 9000:localhost:7 hub"
    has(lab.run(line, "eve")[2], "would exceed the limit of 32 KiB")
    lab.replace(lab.host_key)
    wait_for(lambda: "localhost:1" not in lab.sh("moat hub status"), WAIT_S, "the endpoints to be freed")


@test("one account's 1,000 requests do not all come before another's single one")
def flood(scratch):
    lab = Pair(scratch)
    lab.replace(lab.keys["eve"])
    hub = lab.hub()
    clients = [lab.start(f"{CLIENT} {words}", user, COSTS_WAIT="1")
               for user, words in (("eve", "listen 1000 eve"), ("ann", "open 1 ann localhost:8"))]
    for client in clients:
        client.logs("ready")
    hub.process.send_signal(signal.SIGSTOP)
    for client in clients:
        client.process.stdin.write(b"\n")
        client.process.stdin.flush()
        client.logs("sent")
    hub.process.send_signal(signal.SIGCONT)
    for client in clients:
        client.logs("answered")
    clients[0].kill()

    def events():
        lines = Path(next(Path("/var/lib/moat-hub").glob("audit*"))).read_text("ascii").split("\n")[:-1]
        return [json.loads(line[line.index("{"):line.rindex("}") + 1])["event"] for line in lines]

    wait_for(lambda: events().count("unlisten") == 1000, WAIT_S, "the end of each endpoint in the audit log")
    check(events().index("denied") < 200, "it came after", events().index("denied"), "events")


@test("a key whose patterns would be slow to match is refused, and no later line admits it")
def patterns(scratch):
    lab = Pair(scratch)
    hub = lab.hub()
    pattern = f'permitlisten="*{"a" * 200}:80",'
    lab.replace(f"{pattern * 10}{MAY} {lab.keys['eve']}\n")
    lab.echoes("eve")
    lab.replace(f"{pattern * 11}{MAY} {lab.keys['eve']}\n{MAY} {lab.keys['eve']}\n")
    has(lab.run("ssh -W localhost:7 hub", "eve")[2], "Permission denied")
    hub.logs("authorized_keys:1: the wildcard patterns in permitopen and permitlisten are too long: "
             "the text after their * wildcards totals 2200 bytes")


@test("a very long line is charged to its key's memory for each session, also when it is added later")
def long_line(scratch):
    lab = Pair(scratch)
    lab.hub(options="--policy " + lab.write("policy", "limits: [{memory: 3M}]"))
    sessions = [lab.start("ssh -v -N hub", "eve").logs("Authenticated") for _ in range(4)]
    lab.replace(f"{MAY} {lab.keys['eve']} {'x' * 1_000_000}\n")
    sessions[-1].logs("KiB for the key's authorized_keys lines")
    has(lab.run("ssh -N hub", "eve")[2], "KiB for the key's authorized_keys lines")
    check(sessions[0].alive(), sessions[0].log())


@test("the file of names is compacted while endpoints come and go, and loses none")
def compaction(scratch):
    lab = Pair(scratch)
    lab.replace(lab.certify())
    hub = lab.hub()
    inode, rounds = NAMES.stat().st_ino, 0
    with NAMES.open("rb"):  # so that its inode is not used again
        while NAMES.stat().st_ino == inode:
            check(rounds < 50, "the file was never compacted")
            lab.start(f"{CLIENT} churn 1000 eve {10000 + 1000 * rounds}", "eve").logs("answered")
            rounds += 1
    hub.kill()
    lab.hub().logs(f"endpoints restored: {100 * rounds}.")
    same(NAMES.read_text("ascii").count("ssh-ed25519-cert"), 1)
