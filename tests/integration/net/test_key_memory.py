"""Commands that run for long keep their TLS private key out of core dumps and swap."""

import resource
import subprocess
from pathlib import Path

import grpc_proxies
from backuplab import Backup
from certificates import Certificates
from etcd import Ctl
from harness import MOAT, WAIT_S, plain_environment, run, test, wait_for
from invited import Local
from status_page import Web
from tls_servers import places


def is_guarded(process, key_file):
    """Wait until the process holds the key, and check every copy of it in any encoding."""
    der = run(["openssl", "ec", "-in", key_file, "-outform", "DER"])[1]
    at = der.index(b"\x04\x20") + 2  # RFC 5915: privateKey, an OCTET STRING of 32 bytes
    number = der[at : at + 32]
    pem = Path(key_file).read_bytes().split(b"\n")[1][-16:]  # this part encodes the number
    wait_for(lambda: places(process, number[::-1]), WAIT_S, f"the key in {process.args}")
    wanted = {"dd"}  # madvise(MADV_DONTDUMP)
    if resource.getrlimit(resource.RLIMIT_MEMLOCK)[0] >= 8 << 20:
        wanted.add("lo")  # mlock
    for encoding, secret in ("OpenSSL's number", number[::-1]), ("DER", number), ("PEM", pem):
        # A command that is reading the file at this moment has a copy for a short time.
        wait_for(lambda s=secret: all(wanted <= set(flags) for flags in places(process, s)), WAIT_S,
                 f"no unguarded copy as {encoding} in {process.args}")


class Command:
    """A running moat command that has printed its first line."""

    def __init__(self, scratch, *words):
        self.process = subprocess.Popen([MOAT, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, env=plain_environment())
        scratch.servers.append(self)
        self.first_line = self.process.stdout.readline().decode()

    def log(self):
        return self.first_line

    def kill(self):
        self.process.kill()
        self.process.communicate()


@test("no copy of a TLS key is in a core dump of the server, the backup writer, a proxy or moat ctl")
def clients(scratch):
    made = Certificates(scratch)
    server = scratch.server(*made.pair(), "--trusted-ca-file", made.file("ca.pem"), "--client-cert-auth",
                            "--trusted-proxy=client")
    server.start()
    Ctl(server.url)(*made.own(), "put", "a", "1")
    own = ["--endpoints", server.url, *made.own()]
    web = Web(scratch, *own)
    web.shows("members", "Leader")
    running = [web, Backup(scratch, server.url, *made.own()).writer(),
               grpc_proxies.started(grpc_proxies.Proxy(scratch, [server], *made.own()))]
    for line in "watch --rev 1 a", "lock l", "elect e me":
        running.append(Command(scratch, "ctl", *own, *line.split()))
    for command in running:
        is_guarded(command.process, made.file("client.key"))
    is_guarded(server.process, made.file("server.key"))


@test("join --forward keeps its key out of core dumps")
def forwarder(scratch):
    cluster = Local(scratch).form(1)
    cluster.enrol("--user app --root", "--dir app")
    cluster.sh("echo 12379 > app/listen")
    forward = cluster.start("moat join --forward --dir app")
    is_guarded(forward.process, "/home/ann/app/key.pem")
