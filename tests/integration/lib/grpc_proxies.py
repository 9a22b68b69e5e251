"""A running `moat grpc-proxy`, and streaming calls through it."""

import pb
from harness import MOAT, Server


class Proxy(Server):
    """A gRPC proxy before these servers; program: how it is called."""

    ready_line = None

    def __init__(self, scratch, servers, *flags, program=MOAT):
        super().__init__(scratch, *flags, log=f"proxy-{len(scratch.servers)}.log")
        self.program = program
        self.endpoints = ",".join(server.url for server in servers)
        scratch.servers.append(self)

    def command(self):
        own = ["--listen-addr", self.address, "--advertise-client-url", self.address]
        own += ["--endpoints", self.endpoints, "--data-dir", self.data]
        return [self.program, "grpc-proxy", "start", *own, *self.flags]


def started(server):
    server.start()
    return server


def stream_of(client, path, requests, **options):
    """The answers of a call with many requests."""
    request, reply = pb.METHODS[path]
    call = client.channel.stream_stream(path, response_deserializer=reply.decode)
    return call((request.encode(**fields) for fields in requests), timeout=60, **options)
