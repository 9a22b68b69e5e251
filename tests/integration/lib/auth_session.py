"""Calls with a login token, and a server with users, roles and authentication enabled."""

import pb
from harness import Client, same

AUTH = "/etcdserverpb.Auth/"
KV = "/etcdserverpb.KV/"
MAINTENANCE = "/etcdserverpb.Maintenance/"
READ, WRITE, BOTH = 0, 1, 2
CHEAP = "--bcrypt-cost=4"


def perm(kind, key, range_end=b""):
    return {"type": kind, "key": key, "range_end": range_end}


class Session:
    """Calls on one server, as several users; the outcome as something to compare."""

    def __init__(self, address):
        self.client = Client(address)
        self.tokens = {}

    def raw(self, path, message=b"", token=None, name="token"):
        metadata = ((name, token),) if token is not None else ()
        try:
            reply = self.client.raw(path, message, metadata=metadata)
        except self.client.grpc.RpcError as error:
            self.trailers = dict(error.trailing_metadata() or ())
            return error.code().name, error.details()
        reply.__dict__.pop("header", None)
        return "OK", reply

    def __call__(self, user, path, /, **fields):
        token = self.tokens.get(user, user and "bad.token") if user else None
        return self.raw(path, pb.METHODS[path][0].encode(**fields), token)

    def login(self, name, password):
        code, reply = self(None, AUTH + "Authenticate", name=name, password=password)
        if code != "OK":
            return code, reply
        self.tokens[name] = reply.token
        return "OK", None

    def good(self, user, path, /, **fields):
        code, reply = self(user, path, **fields)
        same(code, "OK", f"{path} {fields} by {user}: {reply}")
        return reply


def move_in(session):
    """root, and alice who reads public/; authentication is on."""
    session.good(None, AUTH + "UserAdd", name="root", password="root-pw")
    session.good(None, AUTH + "UserGrantRole", user="root", role="root")
    session.good(None, AUTH + "UserAdd", name="alice", password="alice-pw")
    session.good(None, AUTH + "RoleAdd", name="reader")
    session.good(None, AUTH + "RoleGrantPermission", name="reader",
                 perm=perm(READ, b"public/", b"public0"))
    session.good(None, AUTH + "UserGrantRole", user="alice", role="reader")
    session.good(None, AUTH + "AuthEnable")
