"""Users with passwords, each of whom may write the keys below /NAME/."""

import pb
from harness import Failure
from limits import set_limits

AUTH, KV, LEASE = "/etcdserverpb.Auth/", "/etcdserverpb.KV/", "/etcdserverpb.Lease/"
FLAGS = ("--bcrypt-cost=4",)
NO_SPACE = ("RESOURCE_EXHAUSTED", "etcdserver: mvcc: database space exceeded")
DENIED = ("PERMISSION_DENIED", "etcdserver: permission denied")
READ_WRITE = 2


class User:
    """Calls on one member, as one user. The name None is an anonymous caller."""

    def __init__(self, server, name):
        self.client = server.client()
        self.metadata = ()
        self.explanation = ""
        if name:
            self.metadata = (("token", self(AUTH + "Authenticate", name=name, password=name).token),)

    def __call__(self, path, /, **fields):
        return self.begin(path, **fields).result()

    def begin(self, path, /, **fields):
        message = pb.METHODS[path][0].encode(**fields)
        return self.client.method(path).future(message, timeout=30, metadata=self.metadata)

    def refused(self, path, /, **fields):
        """Return the code and text of a call that must fail, and keep its explanation."""
        error = self.begin(path, **fields).exception()
        if not error:
            raise Failure(f"{path} was answered, and must be refused")
        self.explanation = dict(error.trailing_metadata() or ()).get("moat-explain", "")
        return error.code().name, error.details()

    def put(self, key, value=b"", **fields):
        return self(KV + "Put", key=key, value=value, **fields)

    def grant(self):
        return self(LEASE + "LeaseGrant", ttl=600).id

    def leases(self):
        return {lease.id for lease in self(LEASE + "LeaseLeases").leases}

    def alarms(self):
        return self("/etcdserverpb.Maintenance/Alarm").alarms


def add_user(call, name):
    prefix = f"/{name}/".encode()
    permission = {"type": READ_WRITE, "key": prefix, "range_end": pb.prefix_end(prefix)}
    call(AUTH + "UserAdd", name=name, password=name)
    call(AUTH + "RoleAdd", name=name)
    call(AUTH + "RoleGrantPermission", name=name, perm=permission)
    call(AUTH + "UserGrantRole", user=name, role=name)


def set_up(server, **settings):
    """Create root, ann and bob, enable authentication and set the limits. Return root."""
    for name in ("root", "ann", "bob"):
        add_user(User(server, None), name)
    User(server, None)(AUTH + "AuthEnable")
    root = User(server, "root")
    set_limits(root, **settings)
    return root
