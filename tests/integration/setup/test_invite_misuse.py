"""Tokens that are misused, and leftovers that init, invite and join must neither trust nor delete."""

import json
from pathlib import Path

from harness import check, has, same, test, wait_for
from invited import Local, suggested
from mailbox_peer import MOVED, Newcomer, Unattended, value_of
from sshlab import WAIT_S


def await_restored(newcomer, accepted):
    """Wait until the attendant has dealt with a second request, and check that it kept the first."""
    cluster = newcomer.cluster
    key = f"/_moat/invite/{newcomer.id}"
    before = cluster.invitations()[newcomer.id]["history"]
    wait_for(lambda: value_of(cluster, key + "/request") == accepted
             or cluster.invitations()[newcomer.id]["history"] != before
             or newcomer.request_id in value_of(cluster, key + "/answer"), WAIT_S, "the attendant")
    check(value_of(cluster, key + "/request") == accepted, cluster.invitations()[newcomer.id]["history"])


def edit(path, **changes):
    stored = json.loads(Path(path).read_text("ascii"))
    Path(path).write_text(json.dumps({**stored, **changes}), "ascii")


@test("a granted token cannot be reopened by its user, or with a certificate request from the mailbox",
      tier="ci")
def reopening(scratch):
    cluster = Unattended(scratch)
    cluster.attend()
    for options, name in ("--user app --write '/app/*'", None), ("--member", "b"):
        token = cluster.invite(options)
        first = Newcomer(cluster, token)
        first.request(name).answer("granted")
        accepted = value_of(cluster, f"/_moat/invite/{first.id}/request")
        second = Newcomer(cluster, token, "second")
        await_restored(second.request("c", client_csr=first.csrs[0]), accepted)
    same(first.request("d", bound=True).answer("granted")["user"], "d-admin")


@test("a request that is too large to store is ignored, and leaves the token unused", tier="ci")
def huge_request(scratch):
    cluster = Unattended(scratch)
    newcomer = Newcomer(cluster, cluster.invite("--user app --read /a"))
    newcomer.request(nonce="x" * 32768)
    cluster.attend()
    cluster.enrol("--user other --read /a", "--dir other")
    same(cluster.invitations()[newcomer.id]["state"], "open")
    newcomer.request().answer("granted")


@test("an invitation with patterns grants neither the role root nor a deleted user's rights", tier="ci")
def earlier_rights(scratch):
    cluster = Local(scratch).form(1)
    cluster.sh("moat ctl user add ops --no-password && moat ctl user grant-role ops root")
    for user in "root", "ops":
        has(cluster.fails(f"moat invite --no-wait --user {user} --read /a"), "has the role root", "--root")
    cluster.enrol("--user app --write '/old/*'", "--dir old")
    cluster.sh("moat ctl user delete app && moat ctl user grant-role ops moat-user-app")
    has(cluster.fails("moat invite --no-wait --user app --read /a"), "the user ops has", "role delete")
    cluster.sh("moat ctl user revoke-role ops moat-user-app")
    has(cluster.sh("moat invite --no-wait --user app --read /a 2>&1"), "moat pki revoke app")
    cluster.enrol("--user app --write '/new/*'", "--dir new")
    cluster.sh("MOAT_CLIENT_DIR=new moat ctl put /new/a 1")
    has(cluster.fails("MOAT_CLIENT_DIR=new moat ctl put /old/a 1"), "permission denied")


@test("a voter and its user survive an old copy of the CA directory, an interrupted undo and --cancel",
      tier="ci")
def voter_stays(scratch):
    cluster = Unattended(scratch)
    attendant = cluster.attend()
    earlier = Newcomer(cluster, cluster.invite("--member"))
    earlier.request("b").answer("granted")
    cluster.stop(attendant)
    cluster.sh(f"cp -a ca copy && moat invite --ca-dir ca --cancel {earlier.id}")
    attendant = cluster.attend()
    cluster.start(f"moat join --name b {cluster.invite('--member')}").logs("b is a voter")
    cluster.stop(attendant)
    (used,) = set(cluster.invitations()) - {earlier.id}

    cluster.stop(cluster.start("moat pki attend --dir copy").logs("b was not added"))
    has(cluster.sh("moat ctl user list"), "b-admin")
    for state in "undoing", "joining":
        edit(f"{MOVED}/invitations/{used}", state=state)
        has(cluster.fails(f"moat invite --ca-dir ca --cancel {used}"), "already used", "member remove")
        same(cluster.roles()["b"], "voter")


@test("files next to an unused database, and data that is newer than a failed join, are not deleted")
def other_files(scratch):
    cluster = Local(scratch)
    cluster.sh("mkdir -p a/data/moat && echo mine >a/data/moat/backup.db")
    old = cluster.start("moat server --data-dir b/data").logs("ready to serve")
    cluster.sh("moat ctl put a 1")
    cluster.stop(old)
    init = cluster.start("moat init --members 1 --dir a")
    wait_for(lambda: not init.alive() or "is serving" in init.log(), WAIT_S, "init")
    init.logs("a/data/moat/backup.db is in the way")
    cluster.sh(suggested(init.log(), "mv ")[0])
    same(cluster.sh("cat a/data/moat.old/backup.db"), "mine\n")

    cluster.start(init.line).logs("The server runs until")
    token = cluster.invite("--member")
    cluster.sh("mkdir b/pki && echo mine >b/pki/key.pem")
    for step in "begun", "failed":
        plan = {"step": step, "invitation": "0123abcd", "name": "b", "address": "127.0.0.1"}
        cluster.lab.write("b/setup.json", json.dumps(plan), "ann")
        for line in f"moat join {token}", "moat init --members 1 --client-port 7000 --peer-port 7001":
            refused = cluster.start(f"{line} --dir b")
            same(refused.ends(), 1, refused.log())
            refused.logs("is not overwritten")
            cluster.sh("test -e b/data/moat/db && grep mine b/pki/key.pem")
