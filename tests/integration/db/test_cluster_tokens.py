"""A simple token is valid on every member, across restarts, and no file contains it."""

import hashlib
import pathlib

from auth_session import AUTH, CHEAP, KV, MAINTENANCE, Session, move_in
from cluster import Cluster
from data_files import contents
from harness import check, same, test, wait_for

INVALID = ("UNAUTHENTICATED", "etcdserver: invalid auth token")
SHORT_LOG = ("--snapshot-count", "10", "--snapshot-catchup-entries", "5")


class Users:
    """A cluster in which root, alice and bob have logged in."""

    def __init__(self, scratch, *flags):
        self.cluster = Cluster(scratch, 3, CHEAP, *flags).start()
        self.leader = self.cluster.leader()
        self.session = Session(self.leader.address)
        self.session.good(None, AUTH + "UserAdd", name="bob", password="bob-pw")
        move_in(self.session)
        for name in ("root", "alice", "bob"):
            same(self.session.login(name, name + "-pw"), ("OK", None))

    def on(self, member):
        """A new connection with the same tokens."""
        session = Session(member.address)
        session.tokens = self.session.tokens
        return session

    def start(self, *members):
        for member in members:
            member.start(ready=False)
        for member in members:
            wait_for(lambda m=member: self.read(m, "root")[0] != "UNAVAILABLE", 30, "a read")

    def read(self, member, user):
        return self.on(member)(user, KV + "Range", key=b"public/1")

    def revoke(self):
        """The user who gets bob's name and password again does not get his token."""
        self.session.good("root", AUTH + "UserChangePassword", name="alice", password="alice-pw")
        self.session.good("root", AUTH + "UserDelete", name="bob")
        self.session.good("root", AUTH + "UserAdd", name="bob", password="bob-pw")

    def only_root_is_valid(self, member):
        same(self.read(member, "root")[0], "OK")
        same([self.read(member, user) for user in ("alice", "bob")], [INVALID] * 2)


@test("a token survives a stop and a kill -9 of every member, and a revoked one stays invalid")
def restarts(scratch):
    users = Users(scratch)
    members = users.cluster.members
    follower = next(member for member in members if member is not users.leader)
    for end in (follower.stop, follower.kill):
        end()
        users.start(follower)
        same(users.read(follower, "alice")[0], "OK")
    users.revoke()
    users.cluster.kill()
    users.start(*members)
    for member in members:
        users.only_root_is_valid(member)
    for member in members:
        member.stop()
    users.start(*members)
    for member in members:
        users.only_root_is_valid(member)


@test("a token is valid on a member that got the leader's snapshot instead of the login")
def installed(scratch):
    users = Users(scratch, *SHORT_LOG)
    behind = next(member for member in users.cluster.members if member is not users.leader)
    behind.stop()
    same(users.session.login("root", "root-pw"), ("OK", None))
    users.revoke()
    for _ in range(3):  # each snapshot waits for a batch, and batches trim the log
        for _ in range(20):
            users.session.good("root", KV + "Put", key=b"k")
        save(users, scratch.sub("snapshot.db"))
    users.start(behind)
    behind.logs("server.state_installed")
    users.only_root_is_valid(behind)


def save(users, path):
    users.cluster.ctl(users.leader)("--user", "root:root-pw", "snapshot", "save", path)


@test("no file of a member contains a token, and snapshots and HashKV do not depend on logins")
def not_stored(scratch):
    users = Users(scratch)
    hashed = users.session.good("root", MAINTENANCE + "HashKV")
    same(users.session.login("alice", "alice-pw"), ("OK", None))
    snapshot = pathlib.Path(scratch.sub("snapshot.db"))
    save(users, str(snapshot))
    same(users.session.good("root", MAINTENANCE + "HashKV").hash, hashed.hash)
    letters = [token.split(".")[0].encode() for token in users.session.tokens.values()]
    digests = [hashlib.sha256(one).digest() for one in letters]
    check(not any(secret in snapshot.read_bytes() for secret in letters + digests), "in the snapshot")
    users.leader.stop()
    files = [contents(path) for path in pathlib.Path(users.leader.data).rglob("*") if path.is_file()]
    check(all(any(digest in data for data in files) for digest in digests), "a digest is missing")
    check(not any(one in data for one in letters for data in files), "a file contains a token")
