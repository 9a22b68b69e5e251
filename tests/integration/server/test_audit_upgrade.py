"""Entries that name their caller for the audit log, in a cluster with the previous release."""

import shutil

from audited import changes, logged, v2
from auth_session import AUTH, CHEAP, Session
from cluster import Cluster
from harness import MOAT, Server, same, test, wait_for
from previous_release import PREVIOUS, require

MEMBER = "/etcdserverpb.Cluster/Member"
MAINTENANCE = "/etcdserverpb.Maintenance/"
LOGIN = ("root", "root-secret")


class Upgradable(Server):
    """Runs the previous release until `program` is changed."""

    program = PREVIOUS

    def command(self):
        return [self.program, *super().command()[1:]]


def as_root(member, method, **fields):
    session = Session(member.address)
    same(session.login(*LOGIN)[0], "OK")
    return session.good("root", method, **fields)


def leads(wanted, ids):
    """Return True if the member is the leader. Otherwise, ask the leader to hand over to it."""
    leaders = {member: as_root(member, MAINTENANCE + "Status").leader % 2**64 for member in ids}
    for member, leader in leaders.items():
        if leader == ids[member] and member is not wanted:
            as_root(member, MAINTENANCE + "MoveLeader", target=ids[wanted])
    return set(leaders.values()) == {ids[wanted]}


def view(member):
    members = as_root(member, MEMBER + "List").members
    return (sorted((m.id, list(m.peer_urls), m.is_learner) for m in members),
            v2(member, "GET", "/keys/?recursive=true&sorted=true&quorum=true", "root"),
            v2(member, "GET", "/auth/users", "root"),
            as_root(member, MAINTENANCE + "HashKV").hash)


@test("the previous release applies and replays member changes and v2 writes that name their caller")
def mixed(scratch):
    require(PREVIOUS)
    cluster = Cluster(scratch, 3, CHEAP, "--enable-v2", kind=Upgradable).start()
    new, old, _ = cluster.members
    path = scratch.sub("audit.log")
    new.stop()
    shutil.copy(new.data + "/moat/db", scratch.sub("db"))
    new.program, new.environment = MOAT, {"ETCD_AUDIT_LOG": path}
    cluster.start_member(new)
    ids = {member: cluster.member_id(member) for member in cluster.members}
    cluster.ctl(new)("user", "add", ":".join(LOGIN))
    cluster.ctl(new)("user", "grant-role", "root", "root")
    cluster.client(new).call(AUTH + "AuthEnable")
    v2(new, "PUT", "/auth/enable", "root")
    learner = None
    for number, leader in enumerate((old, new)):
        wait_for(lambda m=leader: leads(m, ids), 30, f"{leader.name} to lead")
        if learner:
            as_root(new, MEMBER + "Remove", id=learner)
        as_root(new, MEMBER + "Add", peer_urls=[f"http://127.0.0.1:{number + 1}"], is_learner=True)
        learner = next(m.id for m in as_root(new, MEMBER + "List").members if m.is_learner)
        as_root(new, MEMBER + "Update", id=learner, peer_urls=[f"http://127.0.0.1:{number + 3}"])
        v2(new, "PUT", f"/auth/users/u{number}", "root", f'{{"user":"u{number}","password":"p"}}')
        v2(new, "POST", "/keys/queue", "root", "value=v")
        as_root(new, "/etcdserverpb.KV/Put", key=b"/k")
    wanted = view(new)
    logged(path, b"/users/u1")
    same([r.get("user") for r in changes(path) if r["op"] == "member-update"], ["root", "root"])
    for member in cluster.members:
        wait_for(lambda m=member: view(m) == wanted, 20, f"{member.name} to have the same state")
    cluster.kill()
    shutil.copy(scratch.sub("db"), new.data + "/moat/db")  # so that every entry is replayed from the WAL
    new.program, new.environment, old.program = PREVIOUS, {}, MOAT
    cluster.start_member(*cluster.members, login=LOGIN)
    same([view(member) for member in cluster.members], [wanted] * 3)
