"""Who may stand where a client looks for its server: proxies, web servers, tunnels without an end."""

import contextlib
import socket
import socketserver
import struct
import threading

import h2

PAGE = (
    b"<html>\r\n<head><title>%s</title><style>h1 { color: red }</style></head>\r\n"
    b"<body>\r\n<center><h1>%s</h1></center>\r\n<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n"
)


class _Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


@contextlib.contextmanager
def stranger(handle):
    """Let handle(socket) serve each connection. Gives the address."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError):
                handle(self.request)

    with _Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


def frames(connection):
    """The frames of a client's, behind its preface."""
    unread = b""
    while True:
        piece = connection.recv(65536)
        if not piece:
            return
        unread += piece
        unread = unread.removeprefix(h2.PREFACE)
        while len(unread) >= 9 and len(unread) >= 9 + int.from_bytes(unread[:3], "big"):
            size = 9 + int.from_bytes(unread[:3], "big")
            yield struct.unpack(">BBI", unread[3:9])
            unread = unread[size:]


def proxy(status, content_type=None, page=b"", asked=None, passed=0):
    """An HTTP/2 proxy that answers calls itself, after it has passed some on to a server that knows
    none of them. asked grows with each."""
    headers = [(b":status", b"%d" % status)]
    if content_type:
        headers.append((b"content-type", content_type))
    unknown = [(b":status", b"200"), (b"content-type", b"application/grpc"), (b"grpc-status", b"12")]
    asked = [] if asked is None else asked

    def handle(connection):
        connection.sendall(h2.frame(h2.SETTINGS, 0, 0))
        for kind, flags, stream in frames(connection):
            if kind == h2.SETTINGS and not flags & h2.ACK:
                connection.sendall(h2.frame(h2.SETTINGS, h2.ACK, 0))
            if kind == h2.HEADERS:
                asked.append(stream)
                mine = len(asked) > passed
                block = h2.header_block(*(headers if mine else unknown))
                ends = 0 if mine else h2.END_STREAM
                connection.sendall(h2.frame(h2.HEADERS, h2.END_HEADERS | ends, stream, block))
                if mine:
                    connection.sendall(h2.frame(h2.DATA, h2.END_STREAM, stream, page))

    return stranger(handle)


def silent():
    """Takes connections and says nothing: a tunnel whose other end is gone."""
    return stranger(lambda connection: connection.recv(1 << 20) and connection.recv(1 << 20))


def curt():
    """Takes connections and hangs up: a forwarded port without a server."""
    return stranger(lambda connection: None)


def old_web():
    """A web server that knows HTTP/1 only."""
    refusal = b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"

    def handle(connection):
        connection.sendall(refusal)
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(65536):
            pass

    return stranger(handle)
