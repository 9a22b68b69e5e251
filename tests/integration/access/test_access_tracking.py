"""`moat access apply --track` withdraws what it has given, and --ticket stops an outdated run."""

import json
from pathlib import Path

from applied import AUTH, ROOT, Relay, Store, access, write
from harness import MOAT, check, has, run, same, test

NOTHING = "users: {}"
APP = "audit: true\nusers: {app: {write: a, limits: {keys: 5}}}"
TICKET = "moat-apply-1-job"


def tracked(scratch, text):
    Path(scratch.sub("passwords")).mkdir(exist_ok=True)
    return ["apply", write(scratch, text), "--track", "--raise-level", "--password-dir",
            scratch.sub("passwords"), *ROOT]


def logs_in(store, user):
    own_entry = ["user", "get", user.split(":")[0]]
    return run([MOAT, "ctl", "--endpoints", store.url, "--user", user, *own_entry])[0] == 0


def users(store):
    return store.call("UserList").names


@test("--track withdraws the users, limits and passwords of earlier runs, and nothing else")
def withdraws(scratch):
    store = Store(scratch, "moat").build({}, {"manual": []})
    store.access("apply", write(scratch, "tenants: true\nusers: {manual: {limits: {keys: 7}}}"), *ROOT,
                 "--raise-level")
    by_hand = store.access("export", *ROOT)
    has(store.access(*tracked(scratch, NOTHING)), "No changes")
    same(store.access("export", *ROOT), by_hand)

    password = Path(scratch.sub("passwords/app"))
    password.write_text("secret", "ascii")
    store.access(*tracked(scratch, APP))
    token = store.login("app", "secret")
    password.unlink()
    for ended in (1, 0):
        same(json.loads(store.access(*tracked(scratch, APP), "-w", "json"))["passwords_ended"], ended)
    same([logs_in(store, user) for user in ("app:secret", "manual:pw")], [False, True])
    store.rpc.refused(store.call, "UserGet", token=token, name="app")

    has(store.access(*tracked(scratch, NOTHING)), "moat pki revoke app")
    same(users(store), ["manual", "root"])
    exported = store.access("export", *ROOT)
    check("keys: 7" in exported and "audit" not in exported, exported)
    check("app" not in store.access("plan", write(scratch, NOTHING), *ROOT), "the user's limits remain")
    store.call("UserAdd", name="app", password="pw")
    store.access(*tracked(scratch, NOTHING))
    same(users(store), ["app", "manual", "root"])


@test("--track records a user before it creates the user, and refuses to end its caller's password")
def interrupted(scratch):
    store = Store(scratch, "moat").build({}, {})

    def interfere(path):
        if path == AUTH + "UserAdd":
            store.call("RoleAdd", name="other")

    with Relay(store, interfere) as relay:
        access(*tracked(scratch, "users: {app: {write: a}}"), "--endpoints", relay.url, status=1)
    same(users(store), ["app", "root"])
    Path(scratch.sub("passwords/root")).write_text("pw", "ascii")
    store.access(*tracked(scratch, NOTHING))
    same(users(store), ["root"])
    Path(scratch.sub("passwords/root")).unlink()
    has(store.access(*tracked(scratch, NOTHING), status=1), "would end your own password")


@test("--track keeps the users of a restored cluster")
def restored(scratch):
    store = Store(scratch, "moat").build({}, {})
    store.access(*tracked(scratch, APP))
    snapshot = scratch.sub("backup.db")
    for words in (["ctl", "--endpoints", store.url, *ROOT, "snapshot", "save", snapshot],
                  ["etcdutl", "snapshot", "restore", snapshot, "--initial-cluster-token=other",
                   "--data-dir", scratch.sub(f"{len(scratch.servers)}-moat")]):
        status, *output = run([MOAT, *words])
        same(status, 0, output)
    copy = Store(scratch, "moat")
    copy.access(*tracked(scratch, NOTHING))
    copy.token = copy.login()
    same(users(copy), ["app", "root"])
    same([role for role in copy.call("RoleList").names if "tracked" in role], [])


@test("a run with --ticket changes no user or password after another run, and otherwise deletes its ticket")
def ticket(scratch):
    store = Store(scratch, "moat").build({}, {})
    words = [*tracked(scratch, "users: {app: {write: a}}"), "--ticket", TICKET]
    has(store.access(*words[:-1], "root", status=2), "temporary role")
    store.call("RoleAdd", name=TICKET)
    store.access("apply", write(scratch, NOTHING, "newer.yaml"), *ROOT)
    has(store.access(*words, status=1), TICKET, "Nothing was changed")
    same(users(store), ["root"])
    store.call("RoleAdd", name=TICKET)
    store.access(*words)
    check(TICKET not in store.call("RoleList").names, "the ticket remains")

    class Overtaken(Relay):
        """Deletes the ticket when the run has executed its steps, and tries the new password."""

        def service(self, handler_call_details):
            if handler_call_details.method == AUTH + "Authenticate" and AUTH + "UserList" in self.paths:
                run([MOAT, "access", "apply", scratch.sub("newer.yaml"), "--endpoints", store.url, *ROOT])
            return super().service(handler_call_details)

    store.call("RoleAdd", name=TICKET)
    Path(scratch.sub("passwords/app")).write_text("outdated", "ascii")
    with Overtaken(store, lambda _: None) as relay:
        has(access(*words, "--endpoints", relay.url, status=1), TICKET, "apply stopped")
    check(not logs_in(store, "app:outdated"), "the outdated run has set its password")
