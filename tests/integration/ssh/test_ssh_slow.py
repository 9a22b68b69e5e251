"""A slow peer is not a dead peer: links of 48 kbit/s, name servers that do not answer, and slow users.

With MOAT_SLOW_LINK=full each transfer is 1 MB and has default settings, which takes over three minutes.
"""

import contextlib
import hashlib
import os
import signal
import socket
import threading
from pathlib import Path

from harness import LeftOut, check, same, test, wait_for
from sshlab import WAIT_S, Lab, connect

FULL = os.environ.get("MOAT_SLOW_LINK") == "full"
SIZE = 1 << 20 if FULL else 48 << 10
SCALED = "ServerAliveInterval 1\nServerAliveCountMax 3\n"
SINK, SOURCE = "localhost:9", "localhost:19"

# A ProxyCommand with a large buffer: the client's bytes disappear into it at once.
PROXY = """
import os, socket, sys, threading
s = socket.socket()
s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 20)
s.connect((sys.argv[1], int(sys.argv[2])))
def up():
    while piece := os.read(0, 1 << 16):
        s.sendall(piece)
threading.Thread(target=up, daemon=True).start()
while piece := s.recv(1 << 16):
    os.write(1, piece)
"""


class Countryside(Lab):
    """Ann sends `data` to a sink that answers with its digest, or fetches it from a source."""

    def __init__(self, scratch, settings=""):
        super().__init__(scratch, "tun", "ann")
        self.authorize("tun", self.key("ann"))
        self.write(".ssh/config", "HostKeyAlias server\nUser tun\nKexAlgorithms curve25519-sha256\n"
                   + settings, "ann")
        self.write("proxy.py", PROXY, "ann")
        self.data = os.urandom(SIZE // 2).hex()
        self.digest = hashlib.sha256(self.data.encode()).hexdigest()
        self.write("data", self.data, "ann")
        self.service(19, self.data.encode())
        self.sunk = 0
        self.links = 1
        self.services.append(socket.create_server(("127.0.0.1", 9)))
        threading.Thread(target=self._accept, args=(self.services[-1],), daemon=True).start()

    def _accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._sink, args=(listener.accept()[0],), daemon=True).start()

    def _sink(self, s):
        digest = hashlib.sha256()
        with s, contextlib.suppress(OSError):
            while piece := s.recv(1 << 16):
                digest.update(piece)
                self.sunk += len(piece)
            s.sendall(digest.hexdigest().encode())

    def slow_address(self):
        """A new address of this machine, with a link of 48 kbit/s in each direction."""
        self.links += 1
        address = f"127.0.0.{self.links}"
        steps = ["qdisc add dev lo root handle 1: htb"] if self.links == 2 else []
        for number, side in ((2 * self.links, "dst"), (2 * self.links + 1, "src")):
            steps += [f"class add dev lo parent 1: classid 1:{number} htb rate 48kbit quantum 1500",
                      f"qdisc add dev lo parent 1:{number} bfifo limit {12000 if FULL else 6000}",
                      f"filter add dev lo parent 1: protocol ip prio 1 u32 match ip {side} {address} "
                      f"flowid 1:{number}"]
        status, _, said = self.run("ip link set lo mtu 1500 gso_max_segs 1 && tc -b -", said="\n".join(steps))
        if status != 0:
            raise LeftOut("this kernel cannot shape a link: " + said)
        return address


@test("uploads and downloads at 48 kbit/s complete: directly, through a jump host and through a command",
      tier="ci")
def transfers(scratch):
    lab = Countryside(scratch, "" if FULL else SCALED)
    interval = 3 if FULL else 1
    for server, port in ((lab.sshd, 22), (lab.hub, 32)):
        server(f"Port {port + 1}", f"Port {port + 2}", "MaxStartups 100", "PermitOpen any",
               f"Match LocalPort {port + 1}", f"ClientAliveInterval {interval}",
               f"Match LocalPort {port + 2}", f"RekeyLimit {SIZE // 4}", port=port)
    command = "-o 'ProxyCommand python3 proxy.py %h %p'"
    ssh = f"ssh -o ServerAliveInterval={interval}"
    lines = [(f"{ssh} -p 32 {{}}", SINK), ("ssh -p 33 {}", SOURCE)]
    for port in (22, 32):
        for target in (SINK, SOURCE):
            lines += [(f"moat tunnel -p {port} {{}}", target),
                      (f"moat tunnel -J {{}}:{port} -p {port} localhost", target)]
        lines += [(f"moat tunnel -p {port + 1} {{}}", SOURCE),
                  (f"moat tunnel {command} -p {port} {{}}", SINK),
                  (f"moat tunnel {command} -p {port + 2} {{}}", SINK)]
    lines += [("moat tunnel -p 34 {}", SINK)]
    lines = [(line.format(lab.slow_address()), target) for line, target in lines]
    clients = [lab.start(f"{line} -W {target} <{'data' if target == SINK else '/dev/null'}", "ann")
               for line, target in lines]
    failures = []
    for client, (line, target) in zip(clients, lines):
        status = client.process.wait(900)
        if (status, client.log()) != (0, lab.digest if target == SINK else lab.data):
            failures.append(f"\n{line} -W {target}: {status} {client.log()[-70:]!r}")
    check(not failures, *failures)
    return f"{len(lines)} transfers of {SIZE} bytes"


@test("a host on a slow link is reported as up during an upload, and as lost when the link breaks", tier="ci")
def broken(scratch):
    lab = Countryside(scratch, SCALED)
    lab.sshd()
    address = lab.slow_address()
    client = lab.start(f"moat tunnel -v -N -L 81:{SINK} {address}", "ann").logs("Entering interactive")
    with connect(81) as s:
        s.sendall(bytes(100000))
        wait_for(lambda: lab.sunk > 0, WAIT_S, "the upload")
        wait_for(lambda: ": up for" in lab.run("moat tunnel status", "ann")[1], WAIT_S, "the state up")
        check(lab.sunk < 100000 and "Timeout" not in client.log(), client.log())
        lab.sh(f"ip route add blackhole {address} table local")
        client.logs("not responding")


@test("a session that is busy with a slow download keeps its endpoint when its key asks for it again",
      tier="ci")
def busy_holder(scratch):
    lab = Countryside(scratch)
    source = lab.service(20, bytes(1 << 20))
    hub = lab.hub("PermitOpen any")
    forward = "-o ExitOnForwardFailure=yes -R 8001:localhost:9"
    holder = lab.start(f"ssh {forward} -o ClearAllForwardings=no -W localhost:20 {lab.slow_address()}", "ann")
    wait_for(lambda: source.visits > 0 and "is served by" in hub.log(), WAIT_S, "the download")
    rival = lab.start(f"ssh -N {forward} localhost", "ann")
    wait_for(lambda: not rival.alive() or "replaces this session" in hub.log(), WAIT_S,
             "an answer to the rival")
    check("replaces this session" not in hub.log() and holder.alive(), hub.log())
    rival.logs("forwarding failed")


@test("with default settings a passphrase, a ProxyCommand's sign-on and sshd's name server may take 16 s",
      tier="ci")
def waits(scratch):
    lab = Countryside(scratch)
    lab.service(80, b"hello")
    lab.services.append(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
    lab.services[-1].bind(("127.0.0.1", 53))  # it never answers
    lab.write("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:16 attempts:1\n")
    os.chmod(lab.write("askpass", "#!/bin/sh\nsleep 16\necho sesame\n", "ann"), 0o755)
    lab.sh("cp .ssh/id_ed25519 locked && ssh-keygen -p -a 1 -N sesame -f locked", "ann")
    lab.sshd()
    lab.sshd("UseDNS yes", port=23)
    lab.hub("PermitOpen any", port=32)
    tunnel = lab.start("moat tunnel -N -L 81:localhost:80 -L 82:nowhere.example.:80 localhost", "ann")
    lab.reaches(81)
    clients = [lab.start(f"moat tunnel {options} -W localhost:80 </dev/null", "ann",
                         SSH_ASKPASS="/home/ann/askpass", SSH_ASKPASS_REQUIRE="force")
               for options in ("-i locked -p 32 localhost", "-i locked -J localhost:32 localhost",
                               "-o 'ProxyCommand sh -c \"sleep 16; exec python3 proxy.py %h %p\"' localhost",
                               "-b 127.0.0.99 -p 23 localhost")]
    jumper = lab.start("moat tunnel -J localhost -W localhost:80 nowhere.example.", "ann")
    with connect(81) as bystander:
        same(bystander.recv(5), b"hello")
        lab.services.append(connect(82))
        same([(client.process.wait(150), client.log()) for client in clients], [(0, "hello")] * len(clients))
        jumper.logs("open failed: connect failed")
        tunnel.logs("open failed: connect failed")
        bystander.sendall(b"!")
        same(bystander.recv(1), b"!", tunnel.log())


@test("a server that hangs is given up, although its kernel acknowledges what is sent")
def hanging(scratch):
    lab = Countryside(scratch, "ServerAliveInterval 1\nServerAliveCountMax 1\n")
    pid = lab.hub("PermitOpen any").process.pid
    client = lab.start(f"moat tunnel -v -N -L 81:{SINK} localhost", "ann").logs("Entering interactive")
    with connect(81) as s:
        for one in [pid, *Path(f"/proc/{pid}/task/{pid}/children").read_text("ascii").split()]:
            os.kill(int(one), signal.SIGSTOP)

        def lost():
            with contextlib.suppress(OSError):
                s.sendall(b"trickle")
            return "not responding" in client.log()

        wait_for(lost, WAIT_S, "the timeout")
