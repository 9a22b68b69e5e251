"""moat invite, and what the attendant does with an invitation. test_join.py tests the other side."""

import base64
import json
import re
from pathlib import Path

from harness import check, has, same, test, wait_for
from invited import CA, STATE, Local, tokens_of
from mailbox_peer import MOVED, Newcomer, Unattended, clock, leftovers, value_of
from sshlab import WAIT_S


def states(cluster, directory="ca"):
    listed = json.loads(cluster.sh(f"moat pki list --dir {directory} -w json"))["issued"]
    return {issued["name"]: issued["state"] for issued in listed}


def await_cleanup(cluster):
    wait_for(lambda: not leftovers(cluster), WAIT_S, "the deletion of the tokens' users and keys")


def with_wrong_signature(csr):
    """Return the PEM request with one bit of its signature inverted."""
    begin, *body, end = csr.splitlines()
    der = bytearray(base64.b64decode("".join(body)))
    der[-2] ^= 1
    return f"{begin}\n{base64.encodebytes(der).decode()}{end}\n"


@test("a user gets exactly its rights, and the used token is worthless")
def user(scratch):
    cluster = Unattended(scratch)
    invite = cluster.start("moat invite --ca-dir ca --user app --write '/app/*' --read /motd --read '/pub/*'")
    (token,) = tokens_of(invite, 1)
    check(len(token) < 800, len(token))
    holder = Newcomer(cluster, token)
    for words in ("get /motd", "get /_moat/ --prefix", "user list"):
        has(cluster.fails(f"{holder.ctl} {words}"), "permission denied")
    cluster.sh(f"moat join --dir app {token}")
    same(invite.ends(), 0, invite.log())
    invite.logs("The user app has joined from ann@")
    same(leftovers(cluster), [])

    app = "MOAT_CLIENT_DIR=app moat ctl"
    cluster.sh(f"{app} put /app/a 1 && {app} get /app/a && {app} get /motd && {app} get /pub/x")
    for words in ("put /motd 1", "get /motd2", "put /pub/x 1", "get /ap", "put /_moat/cert/app 1"):
        has(cluster.fails(f"{app} {words}"), "permission denied")
    wait_for(lambda: "revoked" in cluster.lab.run(f"{holder.ctl} --command-timeout 1s member list", "ann")[2],
             WAIT_S, "the revocation")
    has(cluster.fails(f"moat join --dir again {token}"), "already used", "moat invite --list")
    has(cluster.sh("moat invite --ca-dir ca --list"), holder.id, "used by ann@", "write /app/*")
    check(token not in Path(f"{MOVED}/invitations/{holder.id}").read_text("ascii"), "the token is kept")

    cluster.attend()
    has(cluster.fails(f"{app} compact 2"), "permission denied")
    cluster.enrol("--user app --read '/app/*' --may compact", "--dir second")  # takes nothing away
    cluster.sh(f"{app} compact 2")
    has(cluster.lab.run(f"{app} snapshot save app.db", "ann")[2], "permission denied")
    cluster.sh(f"{app} put /app/a 2 && MOAT_CLIENT_DIR=second moat ctl put /app/a 3")
    wait_for(lambda: value_of(cluster, "/_moat/cert/app").count("BEGIN CERT") == 2, WAIT_S, "both keys")


@test("mistakes on the command line are explained, and create nothing")
def mistakes(scratch):
    cluster = Local(scratch)
    has(cluster.fails("moat invite --member"), "no CA on this machine", "moat init", "--ca-dir")
    has(cluster.fails("moat pki attend --dir /home/ann"), "there is no CA in /home/ann", "moat init")
    has(cluster.fails("moat pki init >&2; moat invite --member --ca-dir pki"), "moat pki issue")
    cluster.form(1)
    cluster.sh(f"moat pki issue old --profile client --dir {CA}")
    (member,) = cluster.roles()
    for options, cause in (
            ("", "--member or --user"), ("--member --user a", "only one of"), ("--write /a", "need --user"),
            ("--user a --write /a /b", "quotation marks"), ("--may snapshot", "need --user"),
            ("--user a --may backup", "accepts snapshot, compact"), ("--user a --may ''", "--may is empty"),
            ("--user a --root --may compact", "grants all rights"),
            ("--user root --may compact", "role root"),
            ("--user 'a b' --root", "not a valid name"), ("--user moat-ca --root", "reserved"),
            (f"--user {member} --root", "name of a member"), ("--user old --root", "moat pki revoke old"),
            ("--user a --read '/a/*/b'", "only at the end"), ("--user a --write ''", "--write is empty"),
            ("--member --host ''", "--host is empty"), ("--member --host b:2380", "without a port"),
            ("--member --valid 31d", "--valid"), ("--replace nobody", f"the members are {member}"),
            (f"--replace {member}", "is alive"), ("--cancel 1234", "moat invite --list")):
        status, _, err = cluster.lab.run(f"moat invite --no-wait {options}", "ann")
        check(status != 0, options)
        has(err, cause)
    has(cluster.sh("moat invite --list"), "no invitations")
    has(cluster.sh("moat invite --no-wait --user a 2>&1"), "no rights on keys", "--write '/a/*'", "moat join")
    made = json.loads(cluster.sh("moat invite --user ' Ann@example.org\r' --root --no-wait -w json"))
    same((made["user"], made["state"], made["token"][:6]), ("Ann@example.org", "open", "moat1."))


@test("an expired, cancelled or foreign token and a wrong clock each get their message")
def bad_tokens(scratch):
    cluster = Unattended(scratch)
    token = cluster.invite("--user app --root")
    for offset, words in (("+3d", "(3 days) ahead of"), ("-400d", "(400 days) behind"),
                          ("-600", "(10 minutes) behind")):
        has(cluster.fails(f"moat join --dir app {token}", **clock(offset)), "clock", words)

    waiting = cluster.start("moat invite --ca-dir ca --user brief --root --valid 1s")
    same(waiting.ends(), 1)
    waiting.logs("expired before it was used", "moat invite --user brief")
    has(cluster.fails(f"moat join --dir app {tokens_of(waiting, 1)[0]}"), "token expired at")

    has(cluster.sh(f"moat invite --ca-dir ca --cancel {token}"), "is cancelled")
    has(cluster.fails(f"moat join --dir app {token}"), "cancelled")
    same(sorted(i["state"] for i in cluster.invitations().values()), ["cancelled", "expired"])
    same(leftovers(cluster), [])
    same(cluster.sh("moat ctl user list").split(), ["moat-ca", "root"])

    token = cluster.invite("--user app --root")
    cluster.stop(cluster.programs[0])
    cluster.start("moat init --members 1 --dir other", MOAT_CLIENT_DIR="/home/ann/c").logs("is serving")
    has(cluster.fails(f"moat join --dir app {token}"), "from another cluster")


@test("a request gets only what the invitation grants, whatever is in the mailbox")
def requests(scratch):
    cluster = Unattended(scratch)
    (first,) = cluster.roles()
    cluster.sh("moat ctl user add ops --no-password")
    token = cluster.invite("--member --host 127.0.0.1")
    newcomer = Newcomer(cluster, token)
    attendant = cluster.attend()
    unproven = with_wrong_signature(newcomer.csrs[0])
    for name, changes, cause in (
            (first, {}, "is taken"), ("ops", {}, "is taken"), ("root", {}, "reserved"),
            ("b", {"host": "127.0.0.2"}, "only for the host 127.0.0.1"),
            ("b", {"client_url": "https://10.0.0.9:1"}, "another host"),
            ("b", {"peer_url": "https://127.0.0.1:2380"}, "already has the peer URL"),
            ("b", {"client_csr": unproven}, "not signed"), ("b\033[2J", {}, "not a valid name")):
        has(newcomer.request(name, **changes).answer("refused")["note"], cause)
    same(list(cluster.roles()), [first])

    granted = newcomer.request("b").answer("granted")
    same(granted["user"], "b-admin")
    has(cluster.sh("openssl x509 -noout -subject -nameopt oneline", said=granted["client_cert"]),
        "CN = b-admin")
    key = f"/_moat/invite/{newcomer.id}/request"
    accepted = value_of(cluster, key)
    other = Newcomer(cluster, token, "other")
    for overwrite in (lambda: other.request("c"), lambda: cluster.sh(f"moat ctl put {key} x"),
                      lambda: cluster.sh(f"moat ctl del --prefix /_moat/invite/{newcomer.id}/")):
        overwrite()
        wait_for(lambda: value_of(cluster, key) == accepted, WAIT_S, "the accepted request")
    same(newcomer.answer("granted")["issuer_cert"], granted["issuer_cert"])
    has(cluster.fails(f"moat join {token}"), "already used by newcomer@there", f"--cancel {newcomer.id}")
    check("c" not in states(cluster) and "\033" not in attendant.log(), attendant.log())

    cluster.sh(f"moat invite --ca-dir ca --cancel {newcomer.id}")
    same(list(cluster.roles()), [first])
    same((states(cluster)["b"], states(cluster)["b-admin"], leftovers(cluster)), ("revoked", "revoked", []))


@test("an unreachable newcomer is removed and revoked, and the token can be used again")
def unreachable(scratch):
    cluster = Unattended(scratch)
    invite = cluster.start("moat invite --ca-dir ca --member --standby")
    (token,) = tokens_of(invite, 1)
    newcomer = Newcomer(cluster, token)
    newcomer.request("b").answer("granted")
    same(cluster.roles()[""], "learner")
    later = cluster.attend(**clock("+31"))
    has(newcomer.answer("refused")["note"], "127.0.0.1:7001", "30 s")
    invite.logs("b was not added", "127.0.0.1:7001")
    cluster.stop(later)
    same(len(cluster.roles()), 1)
    same((states(cluster)["b"], states(cluster)["b-admin"]), ("revoked", "revoked"))
    check("b-admin" not in cluster.sh("moat ctl user list"), "the member's user remains")
    same(cluster.sh("moat ctl get /_moat/learner/ --prefix"), "")

    cluster.start(f"moat join --name b {token}")
    same(invite.ends(), 0, invite.log())
    invite.logs("standby", "1 voter and 1 learner")
    same(cluster.roles()["b"], "learner")
    has(cluster.sh("moat ctl get /_moat/learner/ --prefix"), "standby")


@test("the second of three members stays a learner until a third has caught up")
def founders(scratch):
    cluster = Local(scratch)
    init = cluster.init(3)
    cluster.start(f"moat join --name b {cluster.tokens[0]}").logs("stays a learner")
    cluster.sh(f"moat invite --cancel {cluster.tokens[1]}")
    init.logs("b stays a learner", "moat invite --member")
    same(sorted(cluster.roles().values()), ["learner", "voter"])
    cluster.start(f"moat join --name c {cluster.invite('--member')}").logs("is a voter")
    wait_for(lambda: list(cluster.roles().values()) == ["voter"] * 3, WAIT_S, "three voters")
    await_cleanup(cluster)
    wait_for(lambda: not cluster.sh("moat ctl get /_moat/learner/ --prefix"), WAIT_S, "no learner's mark")
    same(len(json.loads(Path(CA + "/cluster").read_text("ascii"))["endpoints"]), 3)


@test("--replace removes only a lost member, revokes its certificates and passes on its name", tier="ci")
def replace(scratch):
    cluster = Local(scratch)
    cluster.init(3)
    lost, other = [cluster.start(f"moat join --name {name} {token}")
                   for name, token in zip("bc", cluster.tokens)]
    wait_for(lambda: list(cluster.roles().values()) == ["voter"] * 3, WAIT_S, "three voters")
    lost.logs("The server runs until")
    has(cluster.fails("moat invite --member --replace b --no-wait"), "b is alive")
    cluster.stop(lost)
    cluster.sh(f"mv {STATE}/b lost")
    token = cluster.invite("--member --replace b")
    check("b" not in cluster.roles() and "b-admin" not in cluster.sh("moat ctl user list"), cluster.roles())
    same((states(cluster, CA)["b"], states(cluster, CA)["b-admin"]), ("revoked", "revoked"))
    same(cluster.invite("--member --replace b"), token)
    cluster.start(f"moat join {token}").logs("b is a voter")
    same(list(cluster.roles().values()), ["voter"] * 3)
    same(states(cluster, CA)["b"], "good")

    cluster.stop(other)
    cluster.sh(f"mv {STATE}/c other")
    cluster.start(f"moat join --name d {cluster.invite('--member --replace c')}").logs("d is a voter")
    same((states(cluster, CA)["c"], states(cluster, CA)["d"]), ("revoked", "good"))


@test("attendants that are killed at any write are continued by the next, with one certificate", tier="ci")
def killed(scratch):
    cluster = Unattended(scratch)
    cluster.lab.needs("strace")
    newcomer = Newcomer(cluster, cluster.invite("--member")).request("b")

    def interrupt_until(done):
        # Each attendant dies at one of its first writes to the CA directory or to the cluster.
        for turn in range(200):
            if done():
                return turn
            call, count = ("fsync", 2 + turn // 8) if turn % 2 else ("sendto", 8 + turn // 2)
            victim = cluster.start(f"strace -o /dev/null -e inject={call}:signal=KILL:when={count} "
                                   "moat pki attend --dir ca")
            wait_for(lambda program=victim: not program.alive() or done(), WAIT_S, "the kill")
            victim.kill()
        return check(False, "no progress")

    check(interrupt_until(lambda: value_of(cluster, f"/_moat/invite/{newcomer.id}/answer")) > 3, "no kills")
    has(newcomer.answer("granted")["initial_cluster"], "b=https://127.0.0.1:7001")
    same(sorted(cluster.roles().values()), ["learner", "voter"])
    issued = json.loads(cluster.sh("moat pki list --all --dir ca -w json"))["issued"]
    same([i["name"] for i in issued if re.match("b(-admin)?$", i["name"])], ["b", "b-admin"])

    learner = cluster.sh("moat ctl member list | grep 7001 | cut -d, -f1")
    cluster.sh(f"moat ctl member remove {learner}")
    interrupt_until(lambda: cluster.invitations()[newcomer.id]["state"] == "open")
    same((states(cluster)["b"], states(cluster)["b-admin"]), ("revoked", "revoked"))
    cluster.stop(cluster.attend())
    cluster.sh("moat pki verify --dir ca")


@test("with a default limit of one key, a client and a member join, and their tokens are withdrawn")
def limited(scratch):
    cluster = Local(scratch).form(1)
    cluster.sh("echo '{limits: {default: {keys: 1}}, users: {root: {may: root}}}' >access.yaml && "
               "moat access apply access.yaml")
    cluster.enrol("--user app --write '/app/*'", "--dir app")
    cluster.start(f"moat join --dir b --name b {cluster.invite('--member')}").logs("The server runs until")
    wait_for(lambda: "invite-" not in cluster.sh("moat ctl user list"), WAIT_S, "the end of the tokens")
