"""Listing and revoking machines: a revocation that reports success is complete and permanent."""

import base64
import hashlib
import json
import os
import re
import shutil
from pathlib import Path

from harness import check, has, same, test, wait_for
from invited import CA, STATE, Local, tokens_in
from mailbox_peer import MOVED, PKCS8_ED25519, Newcomer, Unattended, clock, value_of
from previous_release import LATEST, RELEASE_0_4, require
from routes import both_routes
from sshlab import WAIT_S

URLS = "--endpoints https://127.0.0.1:2379"


def machines(cluster, directory=CA, **wanted):
    listed = json.loads(cluster.sh(f"moat pki list --dir {directory} -w json"))["machines"]
    return [m for m in listed if wanted.items() <= m.items()]


def id_of(cluster, directory):
    return cluster.sh(f"openssl pkey -in {directory}/key.pem -pubout -outform der | sha256sum")[:8]


def accepts(cluster, directory):
    return cluster.lab.run(f"curl -sf --cacert {directory}/servers.pem --cert {directory}/cert.pem "
                           f"--key {directory}/key.pem https://127.0.0.1:2379/version", "ann")[0] == 0


def await_refusal(cluster, directory):
    wait_for(lambda: not accepts(cluster, directory), WAIT_S, f"the revocation of {directory}")


def await_revoked(cluster, member, directory=CA):
    wait_for(lambda: machines(cluster, directory, member=member, state="revoked"), WAIT_S, member)


def enrol(cluster, user, *directories, ca="ca"):
    """Enrol machines while no attendant runs."""
    attendant = cluster.start(f"moat pki attend --dir {ca}")
    for directory in directories:
        token = tokens_in(cluster.sh(f"moat invite --ca-dir {ca} --no-wait --user {user} --root"))
        cluster.sh(f"moat join --dir {directory} {token[0]}")
    wait_for(lambda: attendant.log().count("has joined") == len(directories), WAIT_S, "the receipts")
    cluster.stop(attendant)


def remove(cluster, member):
    line = f"moat ctl --endpoints https://{cluster.address()}:2379 member remove {member}"
    wait_for(lambda: cluster.lab.run(line, "ann")[0] == 0, WAIT_S, member)


def others(cluster, directory=CA):
    return [m for m in machines(cluster, directory) if m["user"].endswith("-admin")]


def switch_ca(cluster):
    """Take the first two steps of a rotation by hand."""
    cluster.sh(f"moat pki rotate-ca --dir ca {URLS} && cp ca/ca.pem {STATE}/*/pki/")
    wait_for(lambda: cluster.lab.run(f"moat pki rotate-ca --dir ca {URLS}", "ann")[0] == 0, WAIT_S, "step 2")


@test("each machine of a user has a row, and --machine or --serial revokes all its certificates", tier="ci")
def one_machine(scratch):
    cluster = Local(scratch).form(1)
    for directory in ("one", "two", "three"):
        cluster.enrol("--user app --root", f"--dir {directory}")
    one, two, three = (id_of(cluster, directory) for directory in ("one", "two", "three"))
    same({m["id"] for m in machines(cluster, user="app", state="good", root=True)}, {one, two, three})
    same(len(re.findall(r"good +enrolled +app +\w{8} +ann@", cluster.sh("moat pki list --all"))), 3)
    has(cluster.sh("moat pki list 2>&1", **clock("+900d")), "the certificate of app has expired")
    cluster.sh("moat pki renew app")
    has(cluster.sh(f"moat pki revoke --serial {machines(cluster, id=three)[0]['serial']}"), "2 cert")
    await_refusal(cluster, "three")
    for wrong in (one[:7], "00000000"):
        has(cluster.fails(f"moat pki revoke --machine {wrong}"), "there is no machine")
    for count in (1, 0):
        same(json.loads(cluster.sh(f"moat pki revoke --machine {one} -w json"))["revoked"], count)
    await_refusal(cluster, "one")
    cluster.sh("moat pki renew app && moat pki verify")
    same([m["id"] for m in machines(cluster, user="app", state="good")], [two])
    check(accepts(cluster, "two"))

    again = Newcomer(cluster, cluster.invite("--user web --root"))
    for directory, reason in (("one", "was revoked"), ("two", "already enrolled")):
        request = cluster.sh(f"openssl req -new -key {directory}/key.pem -subj /CN=web")
        has(again.request(client_csr=request).answer("refused")["note"], reason)


@both_routes(
    "a member is not revoked without --force; once removed, it is revoked, and doctor reports the delay",
             tier="ci", nat="two")
def removed_member(scratch):
    cluster = Unattended(scratch, 3)
    gone = max(others(cluster, "ca"), key=lambda m: m["member"])  # behind NAT, the outbound member
    for how in (gone["member"], f"--machine {gone['id']}", f"--serial {gone['serial']}"):
        has(cluster.fails(f"moat pki revoke --dir ca {how}"), f"moat ctl member remove {gone['member_id']}")
    remove(cluster, gone["member_id"])
    has(cluster.lab.run("moat doctor", "ann")[1], "is pending",
        f"moat pki revoke {gone['member']}  # on the CA's machine; "
        "if that machine is lost, run `moat pki recover")
    cluster.attend().logs(f"Revoked the machine {gone['id']}")
    wait_for(lambda: not value_of(cluster, f"/_moat/cert/{gone['member']}"), WAIT_S, "the publication")
    check(gone["user"] not in cluster.sh("moat ctl user list").split())
    same([m["id"] for m in machines(cluster, "ca", state="revoked")], [gone["id"]])
    check("revocation is pending" not in cluster.lab.run("moat doctor", "ann")[1])

    (first,) = machines(cluster, "ca", user="root")
    cluster.enrol("--user app --root", "--dir app")
    remove(cluster, first["member_id"])
    await_revoked(cluster, first["member"], "ca")
    has(cluster.sh("moat pki inspect root --dir ca"), "revoked")


@test("one member that reports both others as removed gets neither revoked", tier="ci")
def minority(scratch):
    cluster = Unattended(scratch, 3)
    second, third = others(cluster, "ca")
    for machine in (second, third):
        remove(cluster, machine["member_id"])
    enrol(cluster, "app", "app")
    same(machines(cluster, "ca", state="revoked"), [])
    has(cluster.lab.run("moat doctor", "ann")[1],
        *(f"moat pki revoke {m['member']}" for m in (second, third)))
    cluster.sh(f"moat pki revoke {second['member']} --dir ca")
    cluster.attend().logs(f"Revoked the machine {third['id']}")


@test("two members confirm that three others were removed while the CA was away", tier="ci")
def several(scratch):
    cluster = Unattended(scratch, 5)
    gone = others(cluster, "ca")[1:]
    for machine in gone:
        remove(cluster, machine["member_id"])
    cluster.attend().logs(*(f"Revoked the machine {m['id']}" for m in gone))
    same(len(machines(cluster, "ca", state="good")), 2)


@test("a standby does not block a revocation, which includes the later keys of the member's user", tier="ci")
def enrolled_again(scratch):
    cluster = Local(scratch).form(2)
    (gone,) = others(cluster)
    cluster.start(f"moat join {cluster.invite('--member --standby')}").logs("The server runs until")
    cluster.enrol(f"--user {gone['user']}", "--dir again")
    remove(cluster, gone["member_id"])
    await_revoked(cluster, gone["member"])
    await_refusal(cluster, "again")
    check(gone["user"] not in cluster.sh("moat ctl user list").split())


@test("a member cannot confirm a removal in another member's place", tier="ci")
def witness(scratch):
    cluster = Unattended(scratch, 3)
    second, third = others(cluster, "ca")
    cluster.stop(next(p for p in cluster.programs[1:] if f"{STATE}/{second['member']}" in p.log()))
    config = f"{STATE}/{second['member']}/moat.yaml"
    cluster.sh(f"sed -i '/^advertise-client-urls/s/:[23]2379/:2379/' {config}")
    cluster.start(f"moat server --config-file {config}")
    wait_for(lambda: cluster.sh("moat ctl member list").count(":2379") == 2, WAIT_S, "the new URL")
    remove(cluster, third["member_id"])
    enrol(cluster, "app", "app")
    same(machines(cluster, "ca", state="revoked"), [])


def record_lines():
    return Path(f"{MOVED}/record").read_text("ascii").splitlines()


def append_to_record(event):
    text = json.dumps(event)
    digest = hashlib.sha256((record_lines()[-1][:64] + text).encode()).hexdigest()
    with open(f"{MOVED}/record", "a", encoding="ascii") as record:
        record.write(f"{digest} {text}\n")


@test("a member of another cluster ID is only reported; an interrupted revocation is completed", tier="ci")
def other_cluster(scratch):
    cluster = Unattended(scratch, 3)
    gone = others(cluster, "ca")[0]
    note = next(json.loads(line[65:]) for line in record_lines() if gone["member_id"] in line)
    append_to_record({**note, "cluster_id": "1"})
    remove(cluster, gone["member_id"])
    enrol(cluster, "app", "app")
    has(cluster.lab.run("moat doctor", "ann")[1], f"moat pki revoke {gone['member']}")
    append_to_record({"did": "revoke", "at": note["at"], "ca": "tls-1",
                      "serial": "6B65793A" + note["key"].upper()})
    cluster.sh("moat pki crl --dir ca")
    has(cluster.sh(f"moat pki inspect {gone['user']} --dir ca"), "revoked")
    same(machines(cluster, "ca", state="revoked"), [])
    cluster.sh(f"moat pki revoke --machine {gone['id']} --dir ca")
    await_revoked(cluster, gone["member"], "ca")


@test("machines whose short IDs are equal get long IDs; revoking one cancels its invitations", tier="ci")
def equal_ids(scratch):
    cluster = Local(scratch).form(1)
    for seed in (16622, 39771):  # both keys have the ID bdbdf1f4
        Path("/home/ann/key.der").write_bytes(PKCS8_ED25519 + seed.to_bytes(32, "big"))
        request = cluster.sh("openssl req -new -key key.der -keyform der -subj /CN=app")
        Newcomer(cluster, cluster.invite("--user app --root")).request(client_csr=request).answer("granted")
    has(cluster.fails("moat pki revoke --machine bdbdf1f4"), "several machines")
    first, second = machines(cluster, user="app")
    token = cluster.invite(f"--user web --root --inviter {first['id']}")
    has(cluster.sh(f"moat pki revoke --machine {first['id']}"), "1 invitation(s) cancelled")
    cluster.fails(f"moat join --dir web {token}")
    same(machines(cluster, user="app", state="good"), [second])


@test("an outdated copy revokes certificates that it has never seen, and undoes no revocation", tier="ci")
def outdated_copy(scratch):
    cluster = Unattended(scratch)
    enrol(cluster, "app", "a", "b", "c")
    cluster.sh("moat pki issue job --profile client --dir ca && cp -r ca copy && cp -r ca older")
    cluster.sh("moat pki renew job --dir ca && moat pki revoke job --dir copy")
    await_refusal(cluster, "ca/issued/job")
    enrol(cluster, "web", "web")
    cluster.sh("moat pki renew web --dir ca && moat pki crl --dir ca")
    cluster.sh("moat ctl del --prefix /_moat/authority/")  # leaves only the newest certificate
    has(cluster.fails("moat pki revoke web --dir copy", **clock("-2m")), "copy may be an outdated copy")
    await_refusal(cluster, "web")
    os.rename(MOVED, MOVED + ".away")
    forget = "moat ctl del --prefix /_moat/"
    cluster.sh(f"{forget} && moat pki revoke --machine {id_of(cluster, 'a')} --dir older")  # a low CRL number
    await_refusal(cluster, "a")
    cluster.sh("for i in 1 2 3 4 5 6; do moat pki crl --dir older; done")
    cluster.sh(f"moat pki revoke --machine {id_of(cluster, 'b')} --dir older")
    await_refusal(cluster, "b")
    cluster.stop(cluster.programs[0])
    cluster.start(f"moat server --config-file {STATE}/*/moat.yaml")
    wait_for(lambda: accepts(cluster, "c"), WAIT_S, "the restart")
    same([d for d in ("web", "a", "b") if accepts(cluster, d)], [])


@test("an outdated copy that cannot learn of a user's other machine does not report success", tier="ci")
def hidden_machine(scratch):
    cluster = Unattended(scratch)
    enrol(cluster, "app", "a")
    cluster.sh("cp -r ca copy")
    enrol(cluster, "app", "b")
    cluster.sh("moat ctl del --prefix /_moat/")
    has(cluster.fails("moat pki revoke app --dir copy"), "copy is an outdated copy", "moat pki recover")
    await_refusal(cluster, "a")
    cluster.sh("moat pki revoke app --dir ca")
    check(not accepts(cluster, "b"), "the command has returned before the member applied the list")


@test("an outdated copy revokes a certificate that another copy has issued, also after it has published",
      tier="ci")
def issued_elsewhere(scratch):
    cluster = Unattended(scratch)
    cluster.sh("moat pki issue job --profile client --dir ca && moat pki crl --dir ca && cp -r ca copy")
    cluster.sh("moat pki issue job --profile client --replace --dir ca")
    check(accepts(cluster, "ca/issued/job"), "the new certificate is refused")
    cluster.sh("moat pki crl --dir copy && moat pki verify --dir copy && moat pki revoke job --dir copy")
    same([d for d in ("ca", "copy") if accepts(cluster, d + "/issued/job")], [])


@test("a copy that has found the cluster's record deleted reports no success until it is confirmed",
      tier="ci")
def deleted_record(scratch):
    cluster = Unattended(scratch)
    cluster.sh("moat pki issue job --profile client --dir ca && moat pki crl --dir ca && cp -r ca copy")
    serial = cluster.sh("openssl x509 -in ca/issued/job/cert.pem -noout -serial").strip()
    cluster.sh("moat pki issue job --profile client --replace --dir ca && moat ctl del --prefix /_moat/")
    for what in ("job", "job", f"--serial {serial}"):
        said = cluster.fails(f"moat pki revoke {what} --dir copy")
        has(said, "copy may be an outdated copy")
    check(accepts(cluster, "ca/issued/job") and not accepts(cluster, "copy/issued/job"))
    cluster.sh("moat pki revoke job --dir ca")
    check(not accepts(cluster, "ca/issued/job"))
    cluster.sh(re.search("`(rm .*)`", said)[1] + " && moat pki revoke job --dir copy")


def replaced_record(scratch, program):
    cluster = Unattended(scratch)
    cluster.sh("moat pki issue job --profile client --dir ca && for d in one two three; do cp -r ca $d; done")
    cluster.sh("moat pki issue job --profile client --replace --dir ca")
    cluster.sh("moat pki issue new --profile client --dir ca")
    cluster.sh("moat pki issue other --profile client --dir one")  # replaces the cluster's record
    cluster.sh(f"{program} pki crl --dir three && {program} pki verify --dir one")  # and again
    has(cluster.sh("moat pki revoke job --dir two"), "2 certificate(s)", "that two and the cluster know")
    check(not accepts(cluster, "ca/issued/job") and accepts(cluster, "ca/issued/new"))
    same(json.loads(cluster.sh("moat pki revoke new --dir two -w json"))["scope"], "cluster")
    check(not accepts(cluster, "ca/issued/new"))
    cluster.sh("moat pki verify --dir two")


test("an outdated copy revokes a certificate after other copies have replaced the cluster's record",
     tier="ci")(
    lambda scratch: replaced_record(scratch, "moat"))
test("0.4.0 passes on what a record says about other copies' certificates", tier="ci")(
    lambda scratch: replaced_record(scratch, require(RELEASE_0_4)))


@test("a certificate that the cluster's record has lost is published again, and survives a recovery",
      tier="ci")
def forgotten_certificate(scratch):
    cluster = Unattended(scratch)
    cluster.sh("moat pki crl --dir ca && cp -r ca old && cp -r ca copy")
    cluster.sh("moat pki issue job --profile client --dir ca && moat pki crl --dir ca")
    cluster.sh(f"{require(RELEASE_0_4)} pki crl --dir old")  # forgets the certificate
    cluster.sh("moat pki issue job --profile client --dir ca")  # changes nothing in the directory
    cluster.sh("moat pki crl --dir copy")
    wait_for(lambda: cluster.lab.run(f"grep -qF \"$(cat copy/sealed)\" {STATE}/*/data/fixtures/authority",
                                     "ann")[0] == 0, WAIT_S, "the member's copy")
    cluster.sh(f"moat pki recover --recovery-key {STATE}/*/recovery.key --yes --force && moat pki revoke job")
    check(not accepts(cluster, "ca/issued/job"))


@test("pki issue works without the cluster, warns, and publishes the certificate when it is repeated",
      tier="ci")
def unpublished_issue(scratch):
    cluster = Unattended(scratch)
    issue = "moat pki issue job --profile client --dir ca"
    cluster.stop(*cluster.programs)
    cluster.sh("cp -r ca copy")
    has(cluster.sh(f"{issue} 2>&1"), "no other copy of the CA can revoke it", "cannot reach the cluster")
    cluster.start(f"moat server --config-file {STATE}/*/moat.yaml")
    wait_for(lambda: accepts(cluster, "ca/issued/job"), WAIT_S, "the restart")
    cluster.sh(f"{issue} && moat pki revoke job --dir copy")
    check(not accepts(cluster, "ca/issued/job"))


@test("concurrent issues, and renewals beside a failed one, are all published", tier="ci")
def all_published(scratch):
    cluster = Unattended(scratch)
    cluster.sh("seq 8 | xargs -P8 -I% moat pki issue job% --profile client --dir ca")
    cluster.fails("moat pki renew job1 nobody --dir ca")
    same(value_of(cluster, "/_moat/authority/record/0").splitlines(), record_lines())


@test("a joining machine gets its certificate only after the cluster has it")
def published_first(scratch):
    cluster = Local(scratch).form(1)
    Newcomer(cluster, cluster.invite("--user app --root")).request().answer("granted")
    wait_for(lambda: value_of(cluster, "/_moat/cert/app"), WAIT_S, "the publication")
    keys = json.loads(cluster.sh("moat ctl get --prefix /_moat/ --keys-only -w json"))["kvs"]
    created = {base64.b64decode(kv["key"]).decode(): kv["create_revision"] for kv in keys}
    (answered,) = (revision for key, revision in created.items() if key.endswith("/answer"))
    has(cluster.sh(f"moat ctl get /_moat/authority/record/0 --rev {answered}"), '"name":"app"')


@test("after the cluster's record was deleted, later and recovered copies report no success either",
      tier="ci")
def inherited_doubt(scratch):
    cluster = Unattended(scratch)
    cluster.sh("moat pki issue job --profile client --dir ca && cp -r ca one && cp -r ca two")
    cluster.sh("moat pki issue job --profile client --replace --dir ca")
    cluster.sh("moat ctl del --prefix /_moat/authority/ && moat pki crl --dir one")
    said = cluster.fails("moat pki revoke job --dir two")
    has(said, "two may be an outdated copy")
    cluster.sh(re.search("`(rm .*)`", said)[1] + " && moat pki revoke job --dir two")
    wait_for(lambda: cluster.lab.run(f"grep -q '\"gap\"' {STATE}/*/data/fixtures/authority", "ann")[0] == 0,
             WAIT_S, "the member's copy")
    cluster.sh(f"moat pki recover --recovery-key {STATE}/*/recovery.key --yes --force")
    has(cluster.fails("moat pki revoke job"), "may be an outdated copy")


@test("the file unpublished excuses a missing record only once, and 0.4.0 ignores that file", tier="ci")
def unpublished_marker(scratch):
    cluster = Unattended(scratch)
    old, forget = require(RELEASE_0_4), "moat ctl del --prefix /_moat/authority/"
    cluster.sh("test ! -e ca/unpublished && moat pki issue job --profile client --dir ca")
    cluster.sh(f"echo >ca/unpublished && {forget} && moat pki revoke job --dir ca")
    cluster.sh("test ! -e ca/unpublished")
    cluster.sh(f"echo >ca/unpublished && {old} pki crl --dir ca && {old} pki verify --dir ca")
    cluster.sh(f"moat pki revoke job --dir ca && {forget}")
    has(cluster.fails("moat pki revoke job --dir ca"), "the cluster had lost the CA's record")


@test("a revocation by name says when it covers only one directory", tier="ci")
def scope(scratch):
    cluster = Local(scratch)
    cluster.sh("moat pki init --dir pki && moat pki ssh init --dir pki && ssh-keygen -qN '' -t ed25519 -f id")
    cluster.sh("moat pki issue ann --profile client --dir pki")
    cluster.sh("moat pki ssh user ann --principal ann --key id.pub --dir pki")
    for command in ("revoke", "ssh revoke"):
        has(cluster.sh(f"moat pki {command} ann --dir pki"), "only the certificates that pki knows")
    same(json.loads(cluster.sh("moat pki revoke ann --dir pki -w json"))["scope"], "directory")


@test("an outdated copy revokes an SSH certificate that the cluster knows, and works without the cluster",
      tier="ci")
def ssh_elsewhere(scratch):
    cluster = Unattended(scratch)
    cluster.sh("moat pki ssh init --dir ca && ssh-keygen -qN '' -t ed25519 -f id")
    sign = "moat pki ssh user ann --principal ann --key id.pub --dir ca && moat pki crl --dir ca"
    cluster.sh(f"{sign} && cp -r ca copy && {sign}")
    has(cluster.sh("moat pki ssh revoke ann --dir copy"), "2 certificate(s)", "copy and the cluster know")
    has(cluster.lab.run("ssh-keygen -Q -f copy/ssh/revoked_keys id-cert.pub", "ann")[1], "REVOKED")
    cluster.stop(*cluster.programs)
    has(cluster.sh("moat pki ssh revoke ann --dir ca"), "2 certificate(s)", "only the certificates that ca")


@test("a wrong clock neither skips a certificate nor drops it from a revocation list")
def wrong_clock(scratch):
    cluster = Local(scratch)
    cluster.sh("moat pki init --dir pki")
    cluster.sh("for n in a b c; do moat pki issue $n --profile client --dir pki; done")
    for name, offset in (("a", "+0d"), ("b", "-400d"), ("c", "+3000d")):
        has(cluster.sh(f"moat pki revoke {name} --dir pki", **clock(offset)), "1 certificate(s) revoked")
    same(cluster.sh("openssl crl -in pki/crl.pem -noout -text").count("Serial Number"), 3)
    cluster.sh("ssh-keygen -q -t ed25519 -N '' -f id && moat pki ssh init --dir pki")
    cluster.sh("moat pki ssh user ann --principal ann --key id.pub --dir pki")
    cluster.sh("moat pki ssh revoke ann --dir pki", **clock("+30d"))
    has(cluster.lab.run("ssh-keygen -Q -f pki/ssh/revoked_keys id-cert.pub", "ann")[1], "REVOKED")


@test("a new CA renews an adopted machine only with --keep, and a revocation covers both CAs", tier="ci")
def adopted(scratch):
    cluster = Unattended(scratch)
    enrol(cluster, "app", "a", "b")
    cluster.sh("cp -r ca copy")
    enrol(cluster, "root", "known", "unknown", ca="copy")
    cluster.sh("moat pki crl --dir ca")
    known, unknown = id_of(cluster, "known"), id_of(cluster, "unknown")
    before = {m["id"]: m["serial"] for m in machines(cluster, "ca", state="adopted")}
    same(set(before), {known, unknown})
    switch_ca(cluster)
    has(cluster.sh(f"moat pki renew --all --keep {known} --dir ca 2>&1"), f"--keep {unknown}")
    cluster.sh("moat pki renew root --dir ca")
    same([i for i in before if machines(cluster, "ca", id=i, serial=before[i])], [unknown])

    cluster.sh("for d in a .config/moat; do cp ca/servers.pem $d; moat join --renew --dir $d; done")
    has(cluster.sh("openssl x509 -in a/cert.pem -noout -issuer"), " 2")
    revoke = f"moat pki revoke --machine {id_of(cluster, 'a')} --dir copy"
    has(cluster.fails(revoke), "older copy")
    cluster.sh(f"moat ctl del --prefix /_moat/authority/ && {revoke}")
    await_refusal(cluster, "a")
    cluster.sh("moat pki crl --dir ca && mv ca/ca/tls-1/key.pem old.key")
    revoke = f"moat pki revoke --machine {id_of(cluster, 'b')} --dir ca"
    has(cluster.fails(revoke), "the key of the CA tls-1 is needed")
    cluster.sh(f"mv old.key ca/ca/tls-1/key.pem && {revoke}")
    await_refusal(cluster, "b")
    cluster.sh(f"moat pki rotate-ca --dir ca {URLS}")
    check(re.search(r"retired +ca +tls-1", cluster.sh("moat pki list --dir ca")))
    same([m["id"] for m in machines(cluster, "ca", state="retired")], [unknown])


@test("the machines of the previous release are paired and completely revoked, and it reads the new record",
      tier="ci")
def previous_release(scratch):
    require(LATEST)
    cluster = Local(scratch)
    shutil.copy(LATEST, "/home/ann/moat")
    cluster.start("./moat init --members 1").logs("The server runs until")
    token = "$(./moat invite --no-wait {} | grep -o 'moat1[^ ]*')"
    cluster.sh(f"./moat join --dir web {token.format('--user web --root')}")
    cluster.start(f"./moat join {token.format('--member --standby')}").logs("The server runs until")
    cluster.sh("./moat pki renew web")
    cluster.sh(f"./moat pki revoke --serial {machines(cluster, user='web')[0]['serial']}")
    check(accepts(cluster, "web"))
    (standby,) = others(cluster)
    same((len(machines(cluster)), standby["user"]), (3, standby["member"] + "-admin"))
    cluster.start("moat pki attend")
    await_refusal(cluster, "web")
    wait_for(lambda: sum("member_id" in m for m in machines(cluster)) == 2, WAIT_S, "the members' IDs")
    remove(cluster, standby["member"])
    await_revoked(cluster, standby["member"])
    cluster.stop(cluster.programs[-1])
    cluster.sh("./moat pki crl && ./moat pki verify")


@test("messages name the fix for a deleted user moat-ca, and for ca.pem in place of servers.pem", tier="ci")
def messages(scratch):
    cluster = Local(scratch).form(1)
    files = f"{URLS} --cert .config/moat/cert.pem --key .config/moat/key.pem --cacert {CA}"
    has(cluster.lab.run(f"moat doctor tls {files}/ca.pem", "ann")[1], f"pass {CA}/servers.pem as --cacert")
    cluster.sh(f"moat doctor tls {files}/servers.pem")
    has(cluster.lab.run("moat doctor", "ann", **clock("+100d"))[1], "the user root is 100 days old")
    cluster.sh("moat ctl user delete moat-ca")
    has(cluster.lab.run("moat doctor", "ann")[1], "grant-role -- moat-ca root")
    refusal = cluster.fails("moat invite --no-wait --user app --root")
    has(refusal, "moat-ca was deleted")
    cluster.sh(refusal.split("run: ")[1])
    cluster.enrol("--user app --root", "--dir app")


@test("invite --replace and leave warn if their CA directory may be outdated", tier="ci")
def doubtful_removals(scratch):
    cluster = Local(scratch)
    init = cluster.init(3, "--dir a")
    members = [cluster.start(f"moat join --name {name} --dir {name} {token}")
               for name, token in zip("bc", cluster.tokens)]
    for program in (*members, init):
        program.logs("The server runs until")
    cluster.sh("echo 'a reason' > a/ca/maybe-outdated")
    cluster.stop(members[0])
    said = cluster.sh("moat invite --ca-dir a/ca --member --replace b --no-wait 2>&1")
    has(said, "may be an outdated copy", "moat pki revoke b")
    check("are revoked" not in said, said)
    has(cluster.sh("moat leave --dir a --yes --force 2>&1"), "Warning: the revocation may be incomplete")
