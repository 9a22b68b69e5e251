"""A client that was invited with --root runs the CA's commands through the attendant."""

import base64
import fcntl
import json
import re
import signal
import time

from harness import check, has, same, test, wait_for
from invited import CA, Local, tokens_in, tokens_of
from sshlab import WAIT_S

PREFIX = "/_moat/request/"
RUNNING = "The server runs until"


def with_admin(scratch, options=""):
    """ann has the member and the CA, and bob is an administrator."""
    cluster = Local(scratch, "bob", "eve")
    cluster.sh("echo secret >passphrase")
    cluster.form(1, options)
    cluster.lab.sh(f"moat join {cluster.invite('--user admin --root ' + options)}", "bob")
    return cluster, cluster.lab


def refused(lab, line, user="bob"):
    status, out, err = lab.run(line, user)
    same(status, 1, out + err)
    return err


def values(cluster, options=""):
    found = json.loads(cluster.sh(f"moat ctl get --prefix {PREFIX} -w json {options}")).get("kvs", [])
    return {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv["value"]) for kv in found}


def revision(cluster):
    return json.loads(cluster.sh("moat ctl get x -w json"))["header"]["revision"]


def post(cluster, name, text):
    """Write a request with a lease, as a client does."""
    lease = cluster.sh("moat ctl lease grant 90").split()[1]
    cluster.lab.write("request", text, "ann")
    cluster.sh(f"moat ctl put --lease {lease} {PREFIX}{name}/request <request")


def signed(lab, user, fields):
    body = json.dumps(fields)
    lab.write("body", "moat request 1\0" + body, user)
    return lab.sh("openssl dgst -sha256 -sign .config/moat/key.pem body | base64 -w0", user) + " " + body


@test("a root client invites, lists, revokes and changes names, with the output of the CA's machine",
      tier="ci")
def commands(scratch):
    cluster, lab = with_admin(scratch)
    invite = lab.start("moat invite --user app --write '/app/*,/b'", "bob")
    lab.sh(f"moat join {tokens_of(invite, 1)[0]} && moat ctl put /b 1", "eve")
    same(invite.ends(), 0, invite.log())
    listed = json.loads(cluster.sh("moat invite --list -w json"))["invitations"]
    used = [i for i in listed if i["user"] == "app"]
    invite.logs("Waiting for the token", *used[0]["history"])
    has(refused(lab, "moat pki list", "eve"), "app lacks the role root", "--root")
    lab.sh("moat pki names --san etcd.test", "bob")
    has(cluster.sh("moat pki names"), "etcd.test")
    for line in ("pki list", "pki list --all -w json", "invite --list", "pki names -w json", "pki revoke x",
                 "pki revoke -- --dir=/tmp", "invite --user moat-ca", "invite --cancel 0", "pki revoke"):
        same(lab.run("moat " + line, "bob"), lab.run("moat " + line, "ann"), line)
    has(refused(lab, "moat pki list --passphrase-file x"), "only on the CA's machine")

    invite = lab.start("moat invite --member", "bob")
    has(lab.sh(f"moat invite --cancel {tokens_of(invite, 1)[0]}", "bob"), "is cancelled")
    same(invite.ends(), 1, invite.log())
    invite.logs("was cancelled before it was used")
    has(lab.sh("moat pki revoke app", "bob"), "revoked")
    wait_for(lambda: "revoked" in lab.run("moat join --renew", "eve")[2], WAIT_S, "the revocation")
    same(values(cluster), {})

    lab.sh("moat join --dir web " + tokens_in(lab.sh("moat invite --no-wait --user web", "bob"))[0], "eve")
    has(cluster.sh("moat pki revoke admin 2>&1"), "invited", "web")


@test("an administrator needs --force to revoke its own machine", tier="ci")
def own_machine(scratch):
    _, lab = with_admin(scratch)
    own, = (m for m in json.loads(lab.sh("moat pki list -w json", "bob"))["machines"] if m["user"] == "admin")
    for what in ("admin", "admin --force=false", f"--machine {own['id']}", f"--serial {own['serial']}"):
        has(refused(lab, f"moat pki revoke {what}"), "nothing was revoked", "--force")
    has("".join(lab.run("moat pki revoke admin --force", "bob")[1:]), "revoked")
    has(refused(lab, "moat pki list"), "has been revoked")


@test("the heartbeat continues while a requested command waits", tier="ci")
def slow_command(scratch):
    cluster, lab = with_admin(scratch)
    with open(f"{CA}/invitations/lock", "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        invite = lab.start("moat invite --no-wait --user app", "bob")
        wait_for(lambda: any(b'"nonce"' in v for v in values(cluster).values()), WAIT_S, "the request")
        cluster.sh("moat ctl del /_moat/authority/alive")
        wait_for(lambda: cluster.sh("moat ctl get /_moat/authority/alive"), WAIT_S, "the heartbeat")
    same(invite.ends(), 0, invite.log())


@test("a member's certificate, a role that the CA did not grant, a wrong clock and the policy are refused",
      tier="ci")
def refusals(scratch):
    cluster, lab = with_admin(scratch)
    lab.needs("faketime")
    invite = lab.start("moat invite --member --standby", "bob")
    lab.start(f"moat join {tokens_of(invite, 1)[0]}", "eve").logs(RUNNING)
    same(invite.ends(), 0, invite.log())
    invite.logs("The cluster has 1 voter and 1 learner.")
    has(refused(lab, "moat invite --user x --root", "eve"), "may not manage the CA", "--root")
    lab.sh(f"moat join --dir app {cluster.invite('--user app')}", "bob")
    cluster.sh("moat ctl user grant-role app root")
    has(refused(lab, "MOAT_CLIENT_DIR=app moat pki list"), "was not invited here with --root")
    has(refused(lab, "FAKETIME_DONT_FAKE_MONOTONIC=1 faketime -f +10m moat pki list"), "s ahead of the clock")
    cluster.sh("moat ctl role add all && moat ctl role grant-permission --prefix all readwrite / &&"
               "moat ctl user grant-role admin all && moat ctl user revoke-role admin root")
    has(refused(lab, "moat pki list"), "admin lacks the role root")
    cluster.sh(f"moat ctl user grant-role admin root && echo remote-requests: false >>{CA}/policy.yaml")
    has(refused(lab, "moat pki list"), "remove `remote-requests: false`")


@test("a replayed or forged request does nothing, and the cluster never holds a token in clear text",
      tier="ci")
def replayed(scratch):
    cluster, lab = with_admin(scratch)
    first = revision(cluster)
    (token,) = tokens_in(lab.sh("moat invite --no-wait --user app", "bob"))
    seen = {v for r in range(first, revision(cluster)) for v in values(cluster, f"--rev {r}").values()}
    check(len(seen) == 4 and not any(token.encode() in value for value in seen), seen)
    (request,) = [value.decode() for value in seen if b'"nonce"' in value]
    invitations = cluster.sh("moat invite --list")
    post(cluster, "0", request)
    same(lab.sh("moat invite --list", "bob"), invitations)
    cluster.stop(cluster.programs[0])
    cluster.start("moat server --config-file " + cluster.sh(f"ls {CA}/../*/moat.yaml").strip())
    attendant = cluster.start("moat pki attend")
    same(lab.sh("moat invite --list", "bob"), invitations)

    fields = {**json.loads(request.partition(" ")[2]), "action": "list", "nonce": "", "at": int(time.time())}
    post(cluster, "1", signed(lab, "ann", fields))
    post(cluster, "2", signed(lab, "bob", {**fields, "cluster": "0" * 16}))
    post(cluster, "3", signed(lab, "bob", {**fields, "action": "move"}))
    cluster.sh(f"moat ctl put {PREFIX}4 junk")
    attendant.logs("Deleted a forged", "as a member")
    same(attendant.log().count("no valid certificate for the key"), 2)
    same(attendant.log().count("Executing"), 1)
    post(cluster, "5", signed(lab, "bob", fields))
    wait_for(lambda: attendant.log().count("Executing") == 2, WAIT_S, "the authentic request")
    check(PREFIX + "4" not in values(cluster), "the junk has stayed")


@test("a missing attendant and a forged answer are reported, and the request is withdrawn", tier="ci")
def unanswered(scratch):
    cluster, lab = with_admin(scratch)
    lab.needs("age")
    cluster.programs[0].process.send_signal(signal.SIGSTOP)
    cluster.sh("moat ctl del /_moat/authority/alive")
    deceived = lab.start("moat pki list", "bob")
    ((key, request),) = wait_for(lambda: values(cluster), WAIT_S, "the request").items()
    deceived.process.send_signal(signal.SIGSTOP)
    body = json.dumps({"request": key.split("/")[3], "out": "invented"})
    lab.write("body", "moat answer 1\0" + body, "ann")
    signature = cluster.sh(f"openssl dgst -sha256 -sign {CA}/../*/pki/key.pem body | base64 -w0")
    lab.write("answer", f"{signature} {body}", "ann")
    recipient = re.findall(r"age1\w{58}", request.decode())[0]
    cluster.sh(f"age -r {recipient} answer | moat ctl put {key.removesuffix('request')}answer")
    deceived.process.send_signal(signal.SIGCONT)
    has(refused(lab, "moat pki revoke admin"), "attendant does not answer", "moat pki recover")
    same(deceived.ends(), 1)
    deceived.logs("is forged")
    cluster.programs[0].process.send_signal(signal.SIGCONT)
    lab.sh("moat pki list", "bob")
    wait_for(lambda: not values(cluster), WAIT_S, "the keys to be deleted")


@test("a request goes through SSH to a CA with a passphrase, and its wait outlasts a restart", tier="ci")
def through_ssh(scratch):
    option = "--passphrase-file passphrase"
    cluster, lab = with_admin(scratch, option)
    lab.authorize("ann", lab.key("bob"))
    lab.write(".ssh/known_hosts", f"* {lab.host_key}\n", "bob")
    lab.write(".config/moat/client.yaml", "ssh-url: ann@127.0.0.1\n", "bob", "a")
    sshd = lab.sshd()
    invite = lab.start("moat invite --user app", "bob").logs("Waiting")
    sshd.logs("Accepted publickey")
    cluster.stop(cluster.programs[0])
    cluster.start(f"moat init {option}").logs(RUNNING)
    lab.sh(f"moat join {tokens_of(invite, 1)[0]}", "eve")
    same(invite.ends(), 0, invite.log())
    invite = lab.start("moat invite --user web", "bob").logs("Waiting")
    cluster.stop(invite)
    invite.logs("the invitation continues")


@test("join --ssh-hostkey replaces known_hosts, also for ctl and the renewal", tier="ci")
def pinned_host_key(scratch):
    _, lab = with_admin(scratch)
    other = lab.key("eve")
    lab.authorize("ann", other)
    lab.sshd()
    right, wrong = lab.host_key.split()[1], other.split()[1]
    token = tokens_of(lab.start("moat invite --user app --read /app", "bob").logs("Waiting"), 1)[0]
    has(lab.run(f"moat join {token} --ssh-hostkey {right}", "eve")[2], "needs --ssh-url")
    join = f"moat join {token} --ssh-url ann@127.0.0.1 --ssh-hostkey"
    has(lab.run(f"{join} {wrong}", "eve")[2], "host key mismatch")
    lab.sh(f"{join} {right} && moat ctl get /app && moat join --renew", "eve")
    lab.sh(f"sed -i 's|{right}|{wrong}|' .config/moat/client.yaml", "eve")
    for command in ("moat ctl get /app", "moat join --renew"):
        has(lab.run(command, "eve")[2], "host key mismatch")
