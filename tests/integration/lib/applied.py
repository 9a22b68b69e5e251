"""Servers for `moat access plan`, `apply` and `export`, and an independent view of their users."""

import contextlib
import http.client
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import pb
from harness import (MOAT, Client, Server, check, free_port, optional, peer, plain_environment, run, same,
                     wait_for)
from previous_release import PREVIOUS, require

AUTH = "/etcdserverpb.Auth/"
READ, WRITE, READ_WRITE = 0, 1, 2
ROOT = ["--user", "root:pw"]
# No test here crashes a server, and etcd writes every query about users to its log.
QUICK = ["--bcrypt-cost", "4", "--unsafe-no-fsync", "--heartbeat-interval", "40", "--election-timeout", "200"]
CHANGES = tuple(
    AUTH + name
    for name in ("UserAdd", "UserDelete", "UserGrantRole", "UserRevokeRole", "RoleAdd", "RoleDelete",
                 "RoleGrantPermission", "RoleRevokePermission", "AuthEnable")
) + ("/moatpb.Limits/Set",)


def kinds():
    """The servers that this machine has. Each missing one counts as a skip."""
    etcds = [kind for kind in ("etcd-3.4", "etcd-3.7") if optional(peer, kind + "/etcd")]
    return ["moat", *etcds] + (["moat-0.2"] if optional(require, PREVIOUS) else [])


class Store(Server):
    """One server of any kind, started."""

    def __init__(self, scratch, kind, *flags):
        name = f"{len(scratch.servers)}-{kind}"
        super().__init__(scratch, *QUICK, *flags, data=name, log=name + ".log")
        self.kind = kind
        self.token = None
        scratch.servers.append(self)
        self.start()
        self.rpc = Client(self.address)
        if not self.secure:
            wait_for(self.is_healthy, 30, "a healthy server")

    def is_healthy(self):
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=5)) as connection:
            try:
                connection.request("GET", "/health")
                return connection.getresponse().status == 200
            except (OSError, http.client.HTTPException):
                return False

    def command(self):
        if self.kind.startswith("etcd"):
            return [peer(self.kind + "/etcd"), *super().command()[2:]]
        return [PREVIOUS if self.kind == "moat-0.2" else MOAT, *super().command()[1:]]

    def call(self, path, token=None, **fields):
        """Make a call as root, or with another token."""
        path = path if path.startswith("/") else AUTH + path
        token = token or self.token
        message = pb.METHODS[path][0].encode(**fields)
        return self.rpc.raw(path, message, metadata=[("token", token)] if token else [])

    def login(self, name="root", password="pw"):
        return self.rpc.call(AUTH + "Authenticate", name=name, password=password).token

    def build(self, roles, users):
        """Create root, these roles and these users, all with the password pw. Enable authentication."""
        for role, permissions in roles.items():
            self.call("RoleAdd", name=role)
            for kind, key, end in permissions:
                self.call("RoleGrantPermission", name=role, perm={"type": kind, "key": key, "range_end": end})
        for user, held in {"root": ["root"], **users}.items():
            self.call("UserAdd", name=user, password="pw")
            for role in held:
                self.call("UserGrantRole", user=user, role=role)
        self.call("AuthEnable")
        self.token = self.login()
        return self

    def tables(self):
        """All users with their roles, and all roles with their permissions."""
        users = {user: self.call("UserGet", name=user).names for user in self.call("UserList").names}
        roles = {
            role: sorted((p.type, p.key, p.range_end) for p in self.call("RoleGet", role=role).perm)
            for role in self.call("RoleList").names
        }
        return users, roles

    def rights(self, keys):
        """The set of all (user, right, key), with "exists", "root" and the reserved roles as rights."""
        users, roles = self.tables()
        found = {(user, "exists", None) for user in users}
        for user, held in users.items():
            found |= {(user, role, None) for role in held if role == "root" or role.startswith("moat:")}
            everything = [(READ_WRITE, b"\0", b"\0")]
            for kind, start, end in (p for r in held for p in (everything if r == "root" else roles[r])):
                end = end or start + b"\0"
                inside = [key for key in keys if start <= key and (end == b"\0" or key < end)]
                found |= {(user, "read", key) for key in inside if kind != WRITE}
                found |= {(user, "write", key) for key in inside if kind != READ}
        return found

    def access(self, *words, status=0):
        return access(*words, "--endpoints", self.url, status=status)


def access(*words, status=0):
    """Run `moat access`. Return its standard output, followed by its standard error."""
    found, out, err = run([MOAT, "access", *words], input=b"")
    same(found, status, f"exit status of {words}:\n{out.decode()}{err.decode()}")
    return (out + err).decode()


def typed(words, *answers):
    """Run moat on a terminal, and answer its prompts. Return what it printed."""
    terminal, side = os.openpty()
    printed, prompts = b"", 0
    with subprocess.Popen(
        ["setsid", "-cw", MOAT, *words], stdin=side, stdout=side, stderr=side, env=plain_environment()
    ):
        os.close(side)
        with contextlib.suppress(OSError), open(terminal, "r+b", buffering=0) as stream:
            while more := stream.read(4096):
                printed += more
                if len(re.findall(rb"(?:Password|again): ", printed)) > prompts:
                    stream.write(answers[prompts].encode() + b"\n")
                    prompts += 1
    return printed.decode()


def write(scratch, text, name="access.yaml"):
    Path(scratch.sub(name)).write_text(text, "utf-8")
    return scratch.sub(name)


def changes(printed):
    """The + and - lines of a plan, with single blanks between the columns."""
    return [" ".join(line.split()) for line in printed.splitlines() if line[:2] in ("+ ", "- ")]


class Relay(grpc.GenericRpcHandler):
    """Forwards calls to a store, and calls `after(path)` before it returns the reply to a change.

    With `certificates`, it demands a client certificate, whose name the store never learns.
    """

    def __init__(self, store, after, certificates=None):
        self.store = store
        self.after = after
        self.paths = []
        self.url = f"127.0.0.1:{free_port()}"
        self.server = grpc.server(ThreadPoolExecutor(4), handlers=[self])
        if not certificates:
            check(self.server.add_insecure_port(self.url), "the relay has no port")
            return
        names = ("server.key", "server.pem", "ca.pem")
        key, own, ca = (Path(certificates.file(name)).read_bytes() for name in names)
        credentials = grpc.ssl_server_credentials([(key, own)], ca, require_client_auth=True)
        check(self.server.add_secure_port(self.url, credentials), "the relay has no port")
        self.url = "https://" + self.url

    def __enter__(self):
        self.server.start()
        return self

    def __exit__(self, *_):
        self.server.stop(0).wait()

    def service(self, handler_call_details):
        path = handler_call_details.method
        token = [pair for pair in handler_call_details.invocation_metadata if pair[0] == "token"]

        def forward(message, context):
            self.paths.append(path)
            try:
                reply = self.store.rpc.channel.unary_unary(path)(message, metadata=token, timeout=20)
            except grpc.RpcError as error:
                return context.abort(error.code(), error.details())  # pylint: disable=no-member
            if path in CHANGES:
                self.after(path)
            return reply

        return grpc.unary_unary_rpc_method_handler(forward)
