"""A client of the JSON gateway, with streams."""

import base64
import contextlib
import http.client
import json
import socket

from harness import check


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Answer:
    """A complete HTTP response."""

    def __init__(self, response):
        self.status = response.status
        self.headers = {k.lower(): v for k, v in response.getheaders()}
        self.body = response.read()

    def json(self):
        return json.loads(self.body)


def ask(address, method, path, body=b"", headers=None):
    """One request on a connection of its own."""
    connection = http.client.HTTPConnection(address, timeout=10)
    with contextlib.closing(connection):
        body = body.encode() if isinstance(body, str) else body
        connection.request(method, path, body, headers or {})
        return Answer(connection.getresponse())


def post(address, path, message=None, headers=None):
    body = message if isinstance(message, (str, bytes)) else json.dumps(message or {})
    return ask(address, "POST", path, body, headers)


def serve(scratch, *flags):
    server = scratch.server(*flags)
    server.start()
    return server


A, B, Z = b64("a"), b64("b"), b64("z")


class Stream:
    """A POST whose answer is read chunk by chunk, as the clients of the gateway do."""

    def __init__(self, address, path, *messages, more=False):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), 10)
        self.rest = b""
        head = f"POST {path} HTTP/1.1\r\nHost: {address}\r\nTransfer-Encoding: chunked\r\n\r\n"
        self.socket.sendall(head.encode())
        for message in messages:
            self.send(message)
        if not more:
            self.socket.sendall(b"0\r\n\r\n")
        self.head = None

    def send(self, message):
        text = json.dumps(message).encode()
        self.socket.sendall(b"%x\r\n%s\r\n" % (len(text), text))

    def _until(self, end):
        while end not in self.rest:
            piece = self.socket.recv(65536)
            check(piece, "closed after", self.rest)
            self.rest += piece
        found, _, self.rest = self.rest.partition(end)
        return found

    def chunk(self):
        """The next chunk; None: it was the last."""
        if self.head is None:
            self.head = self._until(b"\r\n\r\n").decode()
        size = int(self._until(b"\r\n"), 16)
        while len(self.rest) < size + 2:
            piece = self.socket.recv(65536)
            check(piece, "closed within a chunk")
            self.rest += piece
        found, self.rest = self.rest[:size], self.rest[size + 2 :]
        return found if size else None

    def message(self):
        chunk = self.chunk() or b""
        check(chunk, "the stream has ended")
        check(chunk.endswith(b"\n"), "a message ends in a line's end:", chunk[-100:])
        return json.loads(chunk)

    def close(self):
        self.socket.close()
