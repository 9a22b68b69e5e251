"""A TCP relay between members, whose connections a test can interrupt."""

import contextlib
import socket
import threading

from harness import free_port


class Relay:
    """Stands at a member's peer URL, and breaks the first connection that carries a given key."""

    process = None  # the runner ends it like a server

    def __init__(self, scratch, member):
        self.listener = socket.create_server(("127.0.0.1", int(member.peer_url.rsplit(":", 1)[1])))
        self.port = free_port()
        self.key = None
        self.delivers = False  # the bytes with the key still reach the member
        member.flags += ["--listen-peer-urls", f"http://127.0.0.1:{self.port}"]
        scratch.servers.append(self)
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self.listener.accept()[:1], daemon=True).start()

    def _serve(self, near):
        with contextlib.suppress(OSError), near, socket.create_connection(("127.0.0.1", self.port)) as far:
            threading.Thread(target=self._copy, args=(far, near), daemon=True).start()
            self._copy(near, far)

    def _copy(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                breaks = self.key is not None and self.key in data
                if breaks:
                    self.key = None
                if self.delivers or not breaks:
                    sink.sendall(data)
                if breaks:
                    break
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def kill(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    @staticmethod
    def log():
        return ""
