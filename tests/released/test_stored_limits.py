"""The limits document and a lease's owner, in the data directory of a killed server and in a snapshot."""

import archive
import limits
from harness import MOAT, Scratch, run, same, test
from tenancy import DENIED, FLAGS, KV, LEASE, NO_SPACE, User, set_up

SETTINGS = {
    "users": {"ann": {"bytes": None, "keys": 1, "enforce": True, "audit": True}},
    "default": {kind: 1000 + number for number, kind in enumerate(limits.KINDS)},
    "enforce": False,
    "tenants": True,
    "audit": True,
}
LEASE_ID = 7


def ctl(*words):
    status, _, said = run([MOAT, "ctl", *words])
    same(status, 0, said.decode())


def record(version):
    with Scratch() as scratch:
        server = scratch.server(*FLAGS)
        server.start()
        root = set_up(server, **SETTINGS)
        User(server, "ann")(LEASE + "LeaseGrant", id=LEASE_ID, ttl=10**9)
        User(server, "ann").put(b"/ann/a")
        ctl("--endpoints", server.url, "--user=root:root", "snapshot", "save", scratch.sub("saved.db"))
        limits.set_limits(root, **SETTINGS)  # this entry is only in the WAL
        server.kill()
        archive.pack(f"{version}-limits", scratch.path, ["data", "saved.db"], {})


def is_read(scratch, version):
    archive.unpack(f"{version}-limits", scratch.path)
    ctl("snapshot", "restore", scratch.sub("saved.db"), "--data-dir", scratch.sub("restored"))
    wanted = limits.DOCUMENT.decode(limits.DOCUMENT.encode(**limits.document(**SETTINGS)))
    for data in ("data", "restored"):
        server = scratch.server(*FLAGS, data=data, log=data + ".log")
        server.start()
        same(User(server, "root")(limits.GET).document, wanted)
        same(User(server, "ann").refused(KV + "Put", key=b"/ann/b"), NO_SPACE)
        same(User(server, "bob").refused(LEASE + "LeaseRevoke", id=LEASE_ID), DENIED)
        same(User(server, "ann").leases(), {LEASE_ID})


for _version in archive.versions("limits"):
    test(f"limits and lease owners of {_version} are read")(
        lambda scratch, version=_version: is_read(scratch, version)
    )
