"""A hub with more logins than it can serve at once, and a client of such a hub."""

import contextlib
import os
import signal
import socket
import struct
import time
from pathlib import Path

from costs import string
from harness import check, same, test
from sshlab import WAIT_S, Lab

DISCONNECT, KEXINIT, KEX_SHARE, KEX_REPLY = 1, 20, 30, 31
VERSION = b"SSH-2.0-test\r\n"
TOO_MANY = struct.pack(">BI", DISCONNECT, 12)


def packet(payload):
    padding = 4 + -(len(payload) + 9) % 8
    return string(bytes([padding]) + payload + bytes(padding))


OFFER = [b"curve25519-sha256", b"ssh-ed25519", *[b"aes256-gcm@openssh.com"] * 2,
         *[b"hmac-sha2-256"] * 2, b"none", b"none", b"", b""]
EXCHANGE = (VERSION + packet(bytes([KEXINIT]) + bytes(16) + b"".join(map(string, OFFER)) + bytes(5)) +
            packet(bytes([KEX_SHARE]) + string(b"\x09" + bytes(31))))


@contextlib.contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def signer_of(hub):
    pids = map(int, filter(str.isdigit, os.listdir("/proc")))
    for pid in pids:
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{pid}/stat").read_bytes().split()
            if fields[1] == b"(moat-signer)" and int(fields[3]) == hub.process.pid:
                return pid
    raise AssertionError("the hub has no signer")


def client(source, sent):
    s = socket.create_connection(("127.0.0.1", 22), WAIT_S, (f"127.1.0.{source + 1}", 0))
    s.sendall(sent)
    return s


def reply(s):
    """Return the hub's first message after its KEXINIT, and close the connection."""
    with s, s.makefile("rb") as stream:
        stream.readline()
        stream.read(int.from_bytes(stream.read(4), "big"))
        return stream.read(int.from_bytes(stream.read(4), "big"))[1:]


def small_hub(scratch):
    """Start a hub that has descriptors for 100 unauthenticated connections."""
    lab = Lab(scratch)
    line = f"prlimit --nofile=200 moat hub -D -e -f {lab.config(['MaxStartups 3', 'LogLevel VERBOSE'])}"
    return lab.start(line).logs("Server listening")


@test("above MaxStartups, the hub evicts silent connections, but none that wait for the hub")
def waiting(scratch):
    hub = small_hub(scratch)
    with stopped(signer_of(hub)):
        with stopped(hub.process.pid):
            clients = [client(n, EXCHANGE) for n in range(30)]
        for silent in [client(30, b""), client(31, VERSION)]:
            same(reply(silent)[:5], TOO_MANY)
    same({reply(s)[:1] for s in clients}, {bytes([KEX_REPLY])})


@test("a hub that is full of waiting logins accepts further connections later")
def full(scratch):
    hub = small_hub(scratch)
    with stopped(signer_of(hub)):
        with stopped(hub.process.pid):
            clients = [client(n, EXCHANGE) for n in range(125)]
        hub.logs("Connection from 127.1.0.100 ")
    same({reply(s)[:1] for s in clients}, {bytes([KEX_REPLY])})


@test("one source cannot fill the hub, and its evicted clients get the reason")
def one_source(scratch):
    hub = small_hub(scratch)
    with stopped(signer_of(hub)):
        with stopped(hub.process.pid):
            clients = [client(0, EXCHANGE) for _ in range(120)] + [client(1, EXCHANGE)]
        hub.logs("Connection from 127.1.0.2 ")
    same([reply(s)[:1] for s in clients], [bytes([DISCONNECT])] * 70 + [bytes([KEX_REPLY])] * 51)


@test("a tunnel that is disconnected for too many connections waits at least five seconds", tier="ci")
def backoff(scratch):
    lab = Lab(scratch, "ann")
    lab.key("ann")
    with socket.create_server(("127.0.0.1", 22)) as listener:
        listener.settimeout(WAIT_S)
        tunnel = lab.start("moat tunnel -N -R 8001:localhost:80 127.0.0.1", "ann")
        with listener.accept()[0] as first:
            begun = time.monotonic()
            first.sendall(VERSION + packet(TOO_MANY + string(b"busy") + string(b"")))
            tunnel.logs("busy")
        listener.accept()[0].close()
        check(time.monotonic() - begun >= 5, "the tunnel came back too soon")
