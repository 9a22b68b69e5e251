"""HTTP/1.1 by hand: a library would mend the odd requests, and hide how an answer is spelled."""

import dataclasses
import socket

FORM = "application/x-www-form-urlencoded"


@dataclasses.dataclass(frozen=True)
class Request:
    """Texts here stand for bytes, one character each (Latin-1)."""

    method: str
    path: str
    query: str = ""
    body: str = ""
    headers: tuple = ()  # of (name, value)
    certificate: str = ""  # over TLS, with the one of this name
    chunked: bool = False

    @property
    def target(self):
        return self.path + "?" * bool(self.query) + self.query

    def encode(self):
        headers, body = [("Host", "v2.test"), *self.headers], self.body
        if self.chunked:
            headers.append(("Transfer-Encoding", "chunked"))
            parts = [part for part in (body[:3], body[3:]) if part]
            body = "".join(f"{len(part):x}\r\n{part}\r\n" for part in [*parts, ""])
        elif body or self.method in ("PUT", "POST"):
            headers.append(("Content-Length", len(body)))
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers)
        return f"{self.method} {self.target} HTTP/1.1\r\n{lines}\r\n{body}".encode("latin-1")

    def __str__(self):
        words = [self.method, ascii(self.target)]
        words += [ascii(f"{name}: {value}") for name, value in self.headers if value != FORM]
        words += [f"body {brief(self.body)}"] * bool(self.body) + ["in chunks"] * self.chunked
        return " ".join(words + [f"as {self.certificate}"] * bool(self.certificate))


@dataclasses.dataclass(frozen=True)
class Answer:
    status: str  # the whole line, or why there is none
    headers: tuple = ()  # of (name, value), sorted
    body: str = ""

    @property
    def code(self):
        return int(self.status[9:12]) if self.status.startswith("HTTP/") else 0

    def header(self, name):
        return next((value for have, value in self.headers if have.lower() == name), "")

    def but(self, **changes):
        return dataclasses.replace(self, **changes)


def brief(text, most=600):
    return ascii(text[:most]) + f" and {len(text) - most} more" * (len(text) > most)


class Connection:
    """Reading gives an Answer whatever happens: silence is something to compare, too."""

    def __init__(self, port, seconds, tls=None):
        self.socket = socket.create_connection(("127.0.0.1", port), seconds)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, request):
        try:
            self.socket.sendall(request.encode())
        except OSError:
            pass  # reading tells

    def _line(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the connection has ended")
        return line[:-2].decode("latin-1")

    def head(self):
        try:
            status = self._line()
            headers = [tuple(line.split(": ", 1)) for line in iter(self._line, "")]
        except OSError as error:
            return Answer(f"no answer: {error}")
        return Answer(status, tuple(sorted(headers)))

    def _parts(self, head):
        if head.header("transfer-encoding") == "chunked":
            while size := int(self._line(), 16):
                yield self.file.read(size + 2)[:-2]
            self._line()
        else:
            yield self.file.read(int(head.header("content-length") or -1))

    def body(self, request, head, enough=lambda body: False):
        """The answer with its body, or with as much of a stream as is enough."""
        if request.method == "HEAD" or head.code in (0, 204):
            return head
        body = ""
        try:
            for part in self._parts(head):
                body += part.decode("latin-1")
                if enough(body):
                    break
        except OSError as error:
            body += f"<no more: {error}>"
        return head.but(body=body)
