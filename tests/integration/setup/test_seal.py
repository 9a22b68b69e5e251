"""The sealed copy of the CA, the attendant's heartbeat, and what doctor says about them."""

import base64
import hashlib
import itertools
import json
import os
from pathlib import Path

from harness import check, has, same, test, wait_for
from invited import CA, STATE, Local, tokens_in
from mailbox_peer import MOVED, Unattended, clock, value_of
from previous_release import LATEST, require
from sshlab import WAIT_S
from status_page import Web

PREFIX = "/_moat/authority/"
KEY = f"--recovery-key {STATE}/*/recovery.key"
OWN = f"{MOVED}/issued/moat-ca"
INVITE = f"moat invite --ca-dir {MOVED} --no-wait --user app --read /app"


def stored(cluster):
    """{name: value} of the sealed copy's keys."""
    pairs = json.loads(cluster.sh(f"moat ctl get --prefix {PREFIX} -w json")).get("kvs", [])
    return {base64.b64decode(kv["key"]).decode()[len(PREFIX):]: base64.b64decode(kv["value"]).decode()
            for kv in pairs if not kv.get("lease")}


def head(cluster):
    return json.loads(stored(cluster)["sealed"].split(" ", 1)[1])


def findings(cluster, **environment):
    """{ID: cause} of doctor's findings about the CA."""
    report = json.loads(cluster.lab.run("moat doctor -w json", "ann", **environment)[1])
    return {f["id"]: f["cause"] for f in report["findings"] if f["id"].startswith("ca-")}


def heartbeat(cluster):
    return wait_for(lambda: json.loads(cluster.sh(f"moat ctl get {PREFIX}alive -w json")).get("kvs"),
                    WAIT_S, "the heartbeat")[0]


def expire_heartbeat(cluster):
    cluster.sh(f"moat ctl lease revoke {heartbeat(cluster)['lease']:x}")


def check_gap_follows(before, after):
    """An attendant that finds no usable copy adds one line to the record."""
    same(after[:len(before)], before)
    same([json.loads(line[65:]).get("profile") for line in after[len(before):].splitlines()], ["gap"])


@test("a deleted, forged or replayed copy is reported by doctor, and restored by the attendant", tier="ci")
def tampering(scratch):
    cluster = Unattended(scratch)
    old = stored(cluster)
    cluster.sh("moat pki issue web --profile client --dir ca; moat pki revoke web --dir ca")
    good = stored(cluster)
    same(good["record/0"], Path(MOVED, "record").read_text("ascii"))
    same(findings(cluster), {})
    for values, cause in (({"trust": None}, "does not exist"), ({"trust": "junk"}, "BEGIN"),
                          ({"record/0": old["record/0"]}, "record is incomplete"),
                          ({"sealed": good["sealed"].replace('"sequence":', '"sequence":9')}, "not signed"),
                          (old, "outdated")):
        for name, value in values.items():
            cluster.sh(f"moat ctl {'put' if value else 'del'} {PREFIX}{name}", said=value or "")
        has(findings(cluster)["ca-copy-invalid"], cause)
        attendant = cluster.attend().logs(f"Published {PREFIX}sealed")
        cluster.stop(attendant)
        restored = stored(cluster)
        if values is old:
            same(restored, good)
        else:
            check_gap_follows(good["record/0"], restored["record/0"])
            same((restored["trust"], findings(cluster)), (good["trust"], {}))
        good = restored


@test("a new policy is sealed with a higher sequence, even after deletion; no change writes nothing")
def sequence(scratch):
    cluster = Unattended(scratch)
    before, record = head(cluster), stored(cluster)["record/0"]
    cluster.sh(f"moat ctl del --prefix {PREFIX}; echo '# changed' >> ca/policy.yaml")
    cluster.attend()
    heartbeat(cluster)
    same(head(cluster)["sequence"], before["sequence"] + 1)
    check_gap_follows(record, stored(cluster)["record/0"])
    header = cluster.sh("moat ctl get none -w json")
    same(json.loads(cluster.sh(f"moat pki seal --dir ca {KEY} -w json"))["changed"], False)
    same(cluster.sh("moat ctl get none -w json"), header)


@test("doctor and the status page report a missing attendant, and doctor mentions recovery.key", tier="ci")
def missing(scratch):
    cluster = Local(scratch).form(1)
    has(cluster.sh("moat doctor"), "No problems found", "Note: the recovery key is still in")
    check("Note" not in cluster.sh(f"mv {STATE}/*/recovery.key . && moat doctor"), "the note remains")
    has(cluster.sh(f"moat ctl lease timetolive {heartbeat(cluster)['lease']:x}"), "TTL(60s)")
    os.rename(CA, MOVED)
    cluster.programs[0].logs("there is no CA")
    expire_heartbeat(cluster)
    cluster.sh("moat pki crl --dir ca")
    same(list(findings(cluster)), ["ca-unattended"])
    files = "/home/ann/.config/moat"
    Web(scratch, "--endpoints=https://127.0.0.1:2379", f"--cacert={files}/servers.pem",
        f"--cert={files}/cert.pem", f"--key={files}/key.pem").shows("", "attendant is not running")
    cluster.start("moat pki attend --dir ca")
    wait_for(lambda: not findings(cluster), WAIT_S, "no finding")


@test("a CA with a passphrase is reported only when a renewal is a week overdue", tier="ci")
def by_hand(scratch):
    cluster = Local(scratch)
    cluster.lab.write("phrase", "correct horse\n", "ann")
    cluster.form(1, "--passphrase-file phrase")
    cluster.stop(*cluster.programs)
    os.rename(CA, MOVED)
    for days, wanted in ((51, []), (53, ["ca-unattended"])):
        later = clock(f"+{days}d")
        server = cluster.start(f"moat server --config-file {STATE}/*/moat.yaml", **later)
        cluster.sh(f"moat ctl --dial-timeout 30s --command-timeout 30s del {PREFIX}alive", **later)
        same(list(findings(cluster, **later)), wanted)
        cluster.stop(server)


@test("an older copy takes over the sealed revocations, and stops after a rotation", tier="ci")
def older_copy(scratch):
    cluster = Unattended(scratch)
    cluster.sh("cp -r ca copy; moat pki issue web --profile client --dir ca; moat pki revoke web --dir ca")
    serial = cluster.sh("openssl x509 -noout -serial -in ca/issued/web/cert.pem").strip().split("=")[1]
    cluster.sh("moat ctl del --prefix /_moat/c; moat pki crl --dir copy && moat pki verify --dir copy")
    has(stored(cluster)["record/0"], serial)
    has(cluster.sh("openssl crl -noout -text", said=value_of(cluster, "/_moat/crl/clients")), serial)

    cluster.sh("moat pki rotate-ca --dir ca")
    has(cluster.fails("moat pki crl --dir copy"), "superseded", "lacks a CA")
    cluster.sh(f"moat pki seal --dir ca {KEY}")
    good = stored(cluster)
    attendant = cluster.start("moat pki attend --dir copy")
    same(attendant.ends(), 3, attendant.log())
    attendant.logs("before a rotation", "moat pki recover")
    has(cluster.fails("rm copy/trust.pem; moat pki seal --dir copy --recovery-key new --yes"), "superseded")
    same((stored(cluster), os.path.exists("/home/ann/new")), (good, False))


@test("an attendant whose certificate another directory has revoked stops, and issues no new one", tier="ci")
def revoked(scratch):
    cluster = Unattended(scratch)
    own = cluster.attend()
    cluster.copy_ca("ca", "copy")
    cluster.sh("moat pki revoke moat-ca --dir ca")
    files = "--cacert copy/servers.pem --cert copy/issued/moat-ca/cert.pem --key copy/issued/moat-ca/key.pem"
    wait_for(lambda: cluster.lab.run(f"curl -sf {files} https://127.0.0.1:2379/version", "ann")[0],
             WAIT_S, "the revocation")
    record = cluster.sh("cat copy/record")
    attendant = cluster.start("moat pki attend --dir copy")
    same(attendant.ends(), 3, attendant.log())
    attendant.logs("refuses its certificate as revoked", "moat pki recover")
    same(cluster.sh("cat copy/record"), record)
    cluster.stop(own)


@test("an attendant that is killed while it replaces its own key can be started again", tier="ci")
def killed_in_renewal(scratch):
    cluster = Unattended(scratch)
    cluster.lab.needs("strace")
    for count in itertools.count(1):
        status = cluster.start(f"strace -o /dev/null -e inject=/^rename:signal=KILL:when={count} "
                               "moat pki revoke moat-ca --dir ca").ends()
        cluster.sh(f"{INVITE} && moat pki verify --dir ca")
        if status != -9:
            same(status, 0)
            check(count > 3, "the command was not killed")
            return


def stopped_after_reading(cluster, path, line):
    """Start a command, and stop it when it first closes the file. Return it and its process ID."""
    trace = Path("/home/ann/trace")
    trace.unlink(missing_ok=True)
    command = cluster.start(f"strace -f -o {trace} -P {path} -e inject=close:signal=STOP:when=1 {line}")
    wait_for(lambda: trace.exists() and "stopped by" in trace.read_text("ascii"), WAIT_S, f"{line} to stop")
    return command, trace.read_text("ascii").split()[0]


@test("an attendant connects although another process replaces its key while it reads the files", tier="ci")
def concurrent_renewal(scratch):
    cluster = Unattended(scratch)
    cluster.lab.needs("strace")
    for name in ("cert.pem", "key.pem"):
        reader, pid = stopped_after_reading(cluster, f"{OWN}/{name}", INVITE)
        cluster.sh(f"moat pki revoke moat-ca --dir ca && kill -CONT {pid}")
        same(reader.ends(), 0, reader.log())


@test("commands that compare a key with its certificate keep the CA's writers out", tier="ci")
def consistent_reads(scratch):
    cluster = Unattended(scratch)
    cluster.lab.needs("strace")
    for words in ("verify", "lint", "export moat-ca --format pem --out both"):
        reader, pid = stopped_after_reading(cluster, f"{OWN}/key.pem", f"moat pki {words} --dir {MOVED}")
        cluster.fails("flock --nonblock ca/record true")
        cluster.sh(f"kill -CONT {pid}")
        same(reader.ends(), 0, reader.log())


@test("an attendant restores its deleted certificate, and names a key that it cannot use")
def damaged_identity(scratch):
    cluster = Unattended(scratch)
    cluster.sh(f"rm {OWN}/cert.pem ca/servers.pem && {INVITE}")
    for damage in ("cat .config/moat/key.pem", "echo junk"):
        has(cluster.fails(f"{damage} >{OWN}/key.pem && {INVITE}"), f"{OWN}/key.pem", "delete")
    attendant = cluster.start("moat pki attend --dir ca").logs("delete")
    cluster.sh(f"rm {OWN}/key.pem")
    attendant.logs("Renewed the attendant's own certificate")


@test("one command seals a cluster of 0.3.0, whose clients and attendant keep working", tier="ci")
def upgraded(scratch):
    program = Path(require(LATEST)).read_bytes()
    cluster = Local(scratch)
    Path("/home/ann/old").mkdir()
    Path("/home/ann/old/moat").write_bytes(program)
    os.chmod("/home/ann/old/moat", 0o755)
    init = cluster.start("old/moat init --members 1 --name one").logs("The server runs until")
    for name, rights in (("boss", "--root"), ("app", "--read /a")):
        token = tokens_in(cluster.sh(f"old/moat invite --no-wait --user {name} {rights}"))[0]
        cluster.sh(f"old/moat join --dir {name} {token}")
    cluster.stop(init)
    init = cluster.start("moat init --members 1 --name one").logs("The server runs until")
    heartbeat(cluster)
    same(list(findings(cluster)), ["ca-not-sealed"])

    has(cluster.fails("moat pki seal --recovery-key key"), "--recovery-key key --yes")
    check(not os.path.exists("/home/ann/key"), "a key without a confirmation")
    # A failure after the key and the machines are written stands for an interruption.
    command = f"moat pki seal --dir {CA} --recovery-key /home/root/key --yes"
    os.chmod(CA, 0o500)
    has(cluster.lab.run(command)[2], "trust.pem")
    os.chmod(CA, 0o700)
    said = cluster.lab.sh(command)
    has(said, "member one (", "root client boss", "The CA is sealed")
    check("app" not in said, said)
    same(cluster.lab.sh(f"stat -c '%u %a' /home/root/key; find {CA} ! -user ann"), "0 600\n")
    has(stored(cluster)["record/0"], '"member_id"', '"root":1')
    same(findings(cluster), {})
    has(cluster.lab.sh(command), "already sealed")
    has(cluster.fails("moat pki seal --recovery-key key --yes"), "already has a recovery key")
    check(not os.path.exists("/home/ann/key"), "a second key")

    later = clock("+2m")  # a client accepts only a certificate that expires later
    cluster.sh("moat pki renew app", **later)
    has(value_of(cluster, "/_moat/cert/app"), "BEGIN MOAT TRUST BUNDLE")
    cluster.sh(f"old/moat join --renew --dir app && cmp app/cert.pem {CA}/issued/app/cert.pem")
    os.rename(CA, MOVED)
    has(cluster.sh("old/moat pki revoke app --dir ca"), "published in the cluster")
    has(findings(cluster)["ca-copy-invalid"], "outdated")


@test("a record of several transactions is sealed completely", tier="ci")
def large_record(scratch):
    cluster = Unattended(scratch)
    record = Path(MOVED, "record").read_text("ascii")
    last, event = record.splitlines()[-1].split(" ", 1)
    event = json.dumps({**json.loads(event), "padding": "x" * 50000})
    for _ in range(100):
        last = hashlib.sha256((last + event).encode()).hexdigest()
        record += f"{last} {event}\n"
    Path(MOVED, "record").write_text(record, "ascii")
    cluster.sh("moat pki crl --dir ca")
    same(head(cluster)["record_bytes"], os.path.getsize(f"{MOVED}/record"))
    wait_for(lambda: any(path.stat().st_size > len(record) for path in Path(STATE).rglob("authority")),
             WAIT_S, "the member's verified copy")


@test("the attendant reports and replaces what another copy of the directory has sealed")
def other_copy(scratch):
    cluster = Unattended(scratch)
    cluster.sh(f"cp -r ca copy; echo '# newer' >>ca/policy.yaml; moat pki seal --dir ca {KEY}")
    wanted = head(cluster)["files_hash"]
    cluster.sh(f"echo '# other' >>copy/policy.yaml; moat pki seal --dir copy {KEY}")
    check(head(cluster)["files_hash"] != wanted, "the copy has sealed nothing")
    cluster.attend().logs("Another copy", "policy.yaml", f"Published {PREFIX}sealed")
    same(head(cluster)["files_hash"], wanted)


@test("`pki seal` can be killed before each rename, and repeated", tier="ci")
def killed(scratch):
    program = Path(require(LATEST)).read_bytes()
    cluster = Local(scratch)
    cluster.lab.needs("strace")
    Path("/home/ann/moat").write_bytes(program)
    os.chmod("/home/ann/moat", 0o755)
    cluster.start("./moat init --members 1").logs("The server runs until")
    os.rename(CA, MOVED)
    for count in itertools.count(1):
        seal = f"moat pki seal --dir ca{count} --recovery-key key{count} --yes"
        cluster.sh(f"cp -r ca ca{count} && moat ctl del --prefix {PREFIX}")
        status = cluster.lab.run(f"strace -o /dev/null -e inject=/^rename:signal=KILL:when={count} {seal}",
                                 "ann")[0]
        cluster.sh(f"{seal} && moat pki verify --dir ca{count}")
        has(stored(cluster)["record/0"], '"member_id"')
        if status == 0:
            check(count > 3, "the command was not killed")
            return
