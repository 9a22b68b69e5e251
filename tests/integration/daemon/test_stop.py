"""A server that stops says so to whoever is connected, in the words of his protocol."""

import json
import signal
import socket
import subprocess

import h2
import watching
from harness import check, has, same, test
from json_gateway import A, serve

WATCH = json.dumps({"create_request": {"key": A}})


class WebSocket:
    def __init__(self, address, path, text):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), 10)
        self.socket.sendall(
            f"GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: Upgrade\r\n"
            "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            f"Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode()
        )
        self.file = self.socket.makefile("rb")
        while self.file.readline() != b"\r\n":
            pass
        self.socket.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text.encode())

    def frame(self):
        """The next short one: its first byte, and what is in it."""
        kind, n = self.file.read(2)
        if n == 126:
            n = int.from_bytes(self.file.read(2), "big")
        return kind, self.file.read(n)


@test("at a stop streams end with a last word, and connections with GOAWAY or Close")
def goodbyes(scratch):
    server = serve(scratch)
    command = ["curl", "-sN", "-d", WATCH, server.url + "/v3/watch"]
    page = WebSocket(server.address, "/v3/watch", WATCH)
    has(page.frame()[1].decode(), "created")
    with (
        subprocess.Popen(command, stdout=subprocess.PIPE) as curl,
        h2.Wire(server.address) as wire,
        server.client() as c,
        watching.Stream(c) as watch,
    ):
        has(curl.stdout.readline().decode(), "created")
        wire.settle()
        watch.create(b"a")
        server.process.send_signal(signal.SIGTERM)
        has(curl.communicate()[0].decode(), "etcdserver: server stopped")
        same(curl.returncode, 0, "curl's status")
        same(wire.ending(), 0, "GOAWAY with NO_ERROR")
        same(watch.raw(), None)
        same(watch.error.details(), "etcdserver: server stopped")
        has(page.frame()[1].decode(), "etcdserver: server stopped")
        same(page.frame(), (0x88, b"\x03\xe8"), "Close")
        same(server.process.wait(10), 0)
    check("server.stopped" in server.log(), server.log())
