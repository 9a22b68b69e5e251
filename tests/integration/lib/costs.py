"""Large inputs for a hub, and a client that sends many messages at once.

For test_hub_cost.py and bench/tenants. As a program it is that client, and needs paramiko:

    costs.py WHAT COUNT ACCOUNT [ARGUMENT]

It says "sent" when all is sent and "answered" when the hub has worked through it, and then stays.
With $COSTS_WAIT it first says "ready", and waits for a line of input.
"""

import base64
import os
import socket
import struct
import sys
import threading
from pathlib import Path

CLIENT = "/usr/bin/python3 /run/lab/checkout/tests/integration/lib/costs.py"


def string(data):
    """As SSH encodes it."""
    return struct.pack(">I", len(data)) + data


def key_blob(number):
    """An Ed25519 key that nobody has."""
    return string(b"ssh-ed25519") + string(number.to_bytes(32, "big"))


def key_lines(count):
    """So many such keys, for authorized_keys."""
    blobs = (base64.b64encode(key_blob(i + 1)).decode() for i in range(count))
    return "".join(f"ssh-ed25519 {blob} someone@example.com\n" for blob in blobs)


def krl(count):
    """A KRL that revokes so many such keys."""
    head = b"SSHKRL\n\0" + struct.pack(">IQQQ", 1, 1, 0, 0) + string(b"") * 2
    return head + b"\2" + string(b"".join(string(key_blob(i + 1)) for i in range(count)))


def silent_name_server(lab):
    """Names that are not in /etc/hosts now go to this socket, which answers none."""
    lab.write("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    return server


class Corked(socket.socket):
    """While `held` is not None, it collects what is sent."""

    held = None

    def send(self, data, flags=0):
        """As socket's."""
        if self.held is None:
            return super().send(data, flags)
        self.held += data
        return len(data)


def messages(what, count, argument):
    """The payloads of a flood."""
    for i in range(count):
        if what == "requests":
            yield b"\x50" + string(b"unknown@example.com") + b"\0"
        elif what == "listen":
            yield b"\x50" + string(b"tcpip-forward") + b"\0" + string(b"") + struct.pack(">I", 10000 + i)
        elif what == "churn":  # every tenth endpoint stays
            place = b"\0" + string(b"") + struct.pack(">I", int(argument) + i)
            yield b"\x50" + string(b"tcpip-forward") + place
            if i % 10:
                yield b"\x50" + string(b"cancel-tcpip-forward") + place
        elif what == "sockets":
            place = string(argument.encode()) + string(b"") + bytes(4)
            yield b"\x5a" + string(b"direct-streamlocal@openssh.com") + window(i) + place
        else:
            host, port = argument.replace("#", str(i)).split(":")
            place = string(host.encode()) + struct.pack(">I", int(port)) + string(b"::1") + bytes(4)
            yield b"\x5a" + string(b"direct-tcpip") + window(i) + place


def window(number):
    """A channel's number, window and largest packet."""
    return struct.pack(">III", number, 1 << 20, 1 << 15)


def main(what, count, account, argument=""):
    """Log in with the user's key, and its certificate if it has one."""
    import paramiko  # pylint: disable=import-outside-toplevel,import-error

    sock = Corked()
    sock.connect(("127.0.0.1", 22))
    transport = paramiko.Transport(sock)
    key = paramiko.Ed25519Key(filename=".ssh/id_ed25519")
    if os.path.exists(".ssh/id_ed25519-cert.pub"):
        key.load_certificate(Path(".ssh/id_ed25519-cert.pub").read_text("ascii"))
    transport.connect(username=account, pkey=key)
    ignored = {kind: lambda *_: None for kind in (91, 92)}  # the answers to channels
    transport._handler_table = {**transport._handler_table, **ignored}  # pylint: disable=protected-access
    if os.getenv("COSTS_WAIT"):
        print("ready", flush=True)
        sys.stdin.readline()
    if what == "rekeys":
        for _ in range(int(count)):
            transport.renegotiate_keys()
    else:
        sock.held = bytearray()
        for payload in messages(what, int(count), argument):
            transport.packetizer.send_message(paramiko.Message(payload))
        held, sock.held = sock.held, None
        with socket.socket(fileno=os.dup(sock.fileno())) as same:
            same.settimeout(60)
            same.sendall(held)
    print("sent", flush=True)
    transport.global_request("keepalive@openssh.com")
    print("answered" if transport.is_active() else "cut off", flush=True)
    threading.Event().wait()


if __name__ == "__main__":
    main(*sys.argv[1:5])
