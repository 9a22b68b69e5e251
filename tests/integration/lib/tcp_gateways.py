"""A running `moat gateway`."""

import socket

from harness import MOAT, Server


class Gateway(Server):
    """It is ready when it says so: a look at its port would be a client."""

    ready_line = None

    def __init__(self, scratch, *flags, program=MOAT, fds=None):
        super().__init__(scratch, *flags, fds=fds, log=f"gateway{len(scratch.servers)}.log")
        self.program = program
        scratch.servers.append(self)

    def command(self):
        return [self.program, "gateway", "start", "--listen-addr", self.address, *self.flags]

    def listens(self):
        return "ready to proxy client requests" in self.log()

    def up(self):
        self.start()
        return self

    def talk(self, text=b""):
        """Say this, close our half, and return all that comes."""
        with socket.create_connection(("127.0.0.1", self.port), 30) as s:
            s.sendall(text)
            s.shutdown(socket.SHUT_WR)
            return s.makefile("rb").read()
