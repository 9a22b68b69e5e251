"""`moat init --restore`. manual/test_backup_howto.py runs it under systemd, with a bucket."""

import json
import shutil

from harness import check, has, peer, same, test
from howto import blocks
from init_site import RUNNING
from mailbox_peer import clock
from previous_release import LATEST, require
from restored import RESTORE, Lost
from routes import both_routes
from sshlab import WAIT_S

AUTHORITY = "/_moat/authority/"


def revision(cluster):
    return json.loads(cluster.sh("moat ctl get a -w json"))["header"]["revision"]


def refused(cluster, line, *parts):
    has(cluster.fails(line), *parts)
    cluster.sh("test ! -e new")


@both_routes(
    "older data is restored with the newest revocations, without the former members and their tokens",
             tier="ci", nat="star")
def whole(scratch):
    cluster = Lost(scratch).found(3)
    cluster.add_client("thief")
    token = cluster.invite("--member")
    cluster.sh("moat ctl put /_moat/learner/1 standby && moat ctl put /_moat/request/1/request x")
    wanted = f"--revision {revision(cluster)}"
    cluster.sh("moat backup run --once && moat ctl put /app/key second && moat pki revoke thief")
    cluster.lose()
    # The first server is killed as it starts, so these lists are the ones that it would have begun with.
    cluster.lab.needs("strace")
    first = cluster.start(f"strace -f -qq -o /dev/null -e trace=execve -e inject=execve:signal=KILL "
                          f"-P /proc/self/exe -P /run/lab/bin/moat {RESTORE} {wanted}")
    check(first.ends(2 * WAIT_S) != 0, first.log())
    lists = cluster.sh("for f in new/pki/*crl.pem; do openssl crl -text -in $f; done")
    for holder in ("old/pki", "old/client", "old2/pki", "old3/client", "thief"):
        has(lists, cluster.sh(f"openssl x509 -noout -serial -in {holder}/cert.pem").strip().split("=")[1])
    has(cluster.fails(f"{RESTORE} --revision 2"), f"--restore bucket {wanted}` has not finished")
    check("Warning" not in cluster.restore(wanted, members=3), cluster.log())
    same(cluster.roles(), dict.fromkeys(("m1", "m2", "m3"), "voter"))
    cluster.serves()
    check(revision(cluster) > 10**9, "the revision was not raised")
    for client in ("thief", "old/client", "old2/client"):
        cluster.refuses(client)
    cluster.fails(f"moat join --dir late {token}")
    same(cluster.sh("moat ctl get /_moat/learner/1 && moat ctl get --prefix /_moat/request/"), "")
    cluster.sh("moat backup run --once && moat backup status")
    cluster.stop_all()
    repeated = cluster.start(f"{RESTORE} {wanted} -w json")
    for number in (2, 3):
        cluster.start(f"moat join --dir new{number}")
    repeated.logs("already restored", '"changed":false')


@test("a wrong key, a wrong clock and a living cluster are refused, and nothing changes", tier="ci")
def refusals(scratch):
    cluster = Lost(scratch).found()
    cluster.lab.needs("faketime")
    cluster.sh("moat backup run --once && moat backup init other --config other-keys/backup.yaml && "
               "grep ^AGE other-keys/restore.key >other.key && grep ^AGE restore.key >bare.key")
    for old, new, cause in (("restore.key", "other.key", "wrong key"),
                            ("restore.key", "recovery.key", "as the restore key"),
                            ("recovery.key", "restore.key", "as the recovery key"),
                            ("recovery.key", "bare.key", "is not the recovery key of this cluster"),
                            ("recovery.key", "missing.key", "missing.key does not exist"),
                            ("bucket", "buckt", "buckt"),
                            ("bucket", "backup.yaml", "not an etcd snapshot"),
                            ("bucket", "bucket --revision 99999", "99999"),
                            ("bucket", "bucket --time 2001-01-01", "2001"),
                            ("moat", "faketime -m -f -2d moat", "clock"),
                            ("moat", "faketime -m --exclude-monotonic -f +900d moat", "has a leader"),
                            ("", "", "has a leader")):
        line = RESTORE.replace(old, new, 1)
        status, out, _ = cluster.lab.run(line + " -w json", "ann")
        same(status, 1, line)
        has(json.loads(out)["error"], cause)
        cluster.sh("test ! -e new")
    cluster.stop_all()
    refused(cluster, RESTORE.replace("new", "old"), "already holds the member m1", "moat leave")
    cluster.sh("moat pki init --dir foreign")
    refused(cluster, RESTORE + " --ca-dir foreign", "another cluster")
    refused(cluster, "moat init --dir new --recovery-key restore.key", "as the recovery key")
    cluster.sh("grep ^AGE recovery.key >bare.key")
    for flag in ("--key recovery.key", "--key bare.key", "--recipient $(grep -o 'age1.*' recovery.key)"):
        has(cluster.fails(f"moat backup init new --config new.yaml {flag} || exit 1"), "recovery key")


def tampered(scratch, change, warning):
    cluster = Lost(scratch).found()
    cluster.add_client("thief")
    cluster.sh("moat backup run --once")
    before = revision(cluster)
    cluster.sh("moat pki revoke thief && mv old/ca ca")  # no attendant repairs the keys
    cluster.sh(change.replace("BEFORE", str(before)) + " && moat backup run --once")
    cluster.sh(f"moat ctl compact --physical {revision(cluster)} && moat backup run --once --base-every 1ms")
    cluster.stop_all()
    has(cluster.restore(f"--revision {before}"), warning, "newest verified copy")
    cluster.serves()
    cluster.refuses("thief")


@test("a deleted copy of the CA is found in the backup's history")
def deleted(scratch):
    tampered(scratch, "moat ctl del --prefix /", "was deleted")


@test("a forged copy of the CA is reported and ignored", tier="ci")
def forged(scratch):
    tampered(scratch, f"moat ctl put {AUTHORITY}record/0 forged", "damaged or forged")


@test("a replayed copy of the CA undoes no revocation", tier="ci")
def replayed(scratch):
    tampered(scratch, "for k in $(moat ctl get --prefix /_moat/ --keys-only --rev BEFORE); do "
             "moat ctl get $k --rev BEFORE --print-value-only | head -c -1 | moat ctl put $k; done",
             "is outdated")


@test("a CA directory keeps its own revocations, whether it is ahead of the backup or has diverged",
      tier="ci")
def existing_directory(scratch):
    cluster = Lost(scratch).found()
    for user in ("early", "late"):
        cluster.add_client(user)
    cluster.copy_ca("old/ca", "diverged")
    cluster.sh("moat pki revoke early && moat backup run --once && moat pki revoke late")
    cluster.stop_all()
    cluster.sh("mv diverged/cluster . && moat pki revoke late --dir diverged && mv cluster diverged")
    for directory in ("old/ca", "diverged"):
        cluster.restore("--ca-dir " + directory)
        cluster.sh(f"moat join --renew --dir app && cmp app/trust.pem {directory}/trust.pem")
        cluster.serves()
        for client in ("early", "late", "old/client"):
            cluster.refuses(client)
        cluster.stop_all()
        cluster.sh("rm -r new")


@both_routes("a rotation continues in the restored cluster, which can be restored again afterwards",
             tier="ci")
def rotation(scratch):
    cluster = Lost(scratch).found()
    rotate = "moat pki rotate-ca --recovery-key recovery.key --yes --grace"
    cluster.add_client("slow")
    before = revision(cluster)
    cluster.copy_ca("old/ca", "outdated")
    cluster.sh(f"cp -a app retired && {rotate} 1d && moat join --renew --dir app")
    cluster.lose()
    cluster.restore(f"--revision {before}", members=2)
    for client in ("app", "slow"):
        cluster.serves(client)
        cluster.sh("moat join --renew --dir " + client)
    cluster.refuses("old/client")
    cluster.sh(f"{rotate} 1s && test ! -e new/ca/rotation")
    cluster.lose()
    cluster.sh("rm -r new")
    cluster.restore("--ca-dir outdated")
    cluster.serves("slow")
    cluster.fails("curl -sk --cert retired/cert.pem --key retired/key.pem https://localhost:2379/version "
                  "|| exit 1")


@test("a replaced recovery key does not bring back an earlier copy of the CA", tier="ci")
def replaced_key(scratch):
    cluster = Lost(scratch).found()
    cluster.sh("moat backup run --once && moat pki seal --new-key --recovery-key next.key --yes")
    cluster.lose()
    refused(cluster, RESTORE, "is not the recovery key", "--new-ca")
    cluster.restore("--recovery-key next.key")
    cluster.serves()


@test("a backup of release 0.3.0 is restored with an older copy of its CA, for that release's clients")
def unsealed(scratch):
    with open(require(LATEST), "rb") as program:
        cluster = Lost(scratch)
        old = "/run/lab/old/moat"
        cluster.lab.sh("install -D /dev/null " + old)
        with open(old, "wb") as copy:
            shutil.copyfileobj(program, copy)
    cluster.found(options="", moat=old)
    cluster.copy_ca("old/ca", "copy")
    cluster.add_client("thief", old)
    cluster.sh(old + " pki revoke thief")
    cluster.start(f"{old} join --dir old2 --name m2 {cluster.invite('--member --standby')}").logs(RUNNING)
    cluster.lose()
    refused(cluster, RESTORE, "no sealed copy", "--ca-dir", "--new-ca")
    has(cluster.restore("--ca-dir copy"), "recovery key is in")
    cluster.sh(f"{old} join --renew --dir app --endpoints https://localhost:2379")
    cluster.serves(moat=old)
    for client in ("thief", "old/client", "old2/client"):
        cluster.refuses(client)


@test("a snapshot of a cluster whose CA has a passphrase is restored at another address, with a warning",
      tier="ci")
def snapshot(scratch):
    cluster = Lost(scratch)
    flags = "--recovery-key recovery.key --passphrase-file secret"
    cluster.sh("echo sesame-sesame >secret")
    cluster.grow(f"moat init --dir old {flags}", "old")
    cluster.enrol("--user app --write '/app/*' --passphrase-file secret", "--dir app")
    cluster.sh("moat ctl put /app/key first && moat ctl snapshot save backup.db")
    cluster.stop_all()
    line = f"moat init --dir new --restore backup.db --address 127.0.0.2 --client-port 3379 {flags}"
    refused(cluster, line.replace("secret", "recovery.key"), "passphrase")
    has(cluster.grow(line, "new"), "a snapshot lacks the revocations", "retired CAs are trusted again")
    cluster.sh("moat join --renew --dir app --endpoints https://127.0.0.2:3379")
    cluster.serves()
    revoke = "moat pki revoke app --dir new/ca --passphrase-file secret"
    has(cluster.fails(revoke), "restored from a snapshot", "new/ca/maybe-outdated")
    cluster.sh(f"rm new/ca/maybe-outdated && {revoke}")


@test("--new-ca makes a test copy beside the running cluster, which refuses the old clients", tier="ci")
def test_copy(scratch):
    cluster = Lost(scratch).found(2)
    cluster.sh("moat backup run --once")
    cluster.grow("moat init --dir new --restore bucket --key restore.key --new-ca --client-port 3379 "
                 "--peer-port 3380", "new")
    cluster.serves("new/client")
    same(cluster.sh("moat ctl user list", MOAT_CLIENT_DIR="new/client").split(), ["app", "moat-ca", "root"])
    cluster.fails("curl -sk --cert app/cert.pem --key app/key.pem https://localhost:3379/version || exit 1")
    cluster.serves()


@test("migrate-from-etcd: etcd's snapshot gets moat's CA, and its users keep their roles")
def from_etcd(scratch):
    peer("etcd-3.7/etcd")
    cluster = Lost(scratch)
    etcd = cluster.start("/run/lab/peers/etcd-3.7/etcd --heartbeat-interval 10 --election-timeout 100 "
                         "--bcrypt-cost 4").logs("serving client traffic")
    for words in ("put /app/key first", "user add root:secret", "user grant-role root root",
                  "role add reader", "role grant-permission reader --prefix read /app/",
                  "user add app:secret", "user grant-role app reader", "auth enable",
                  "--user root:secret snapshot save backup.db"):
        cluster.sh("moat ctl " + words)
    etcd.kill()
    refused(cluster, "moat init --dir new --restore backup.db", "--new-ca")
    cluster.grow(blocks("docs/howto/migrate-from-etcd.md", "Move to moat's CA")[0].text.strip(), "new")
    cluster.enrol("--user app", "--dir app")
    cluster.serves()
    has(cluster.fails("moat ctl put /app/key second", MOAT_CLIENT_DIR="app"), "permission denied")


@test("--time keeps a revocation from a later gap, and a client that joined later is told to enrol again",
      tier="ci")
def by_time(scratch):
    cluster = Lost(scratch).found()
    cluster.add_client("gone")
    moment = cluster.sh("moat backup run --once >&2 && date -u +%FT%T.%3NZ").strip()
    cluster.add_client("later")
    cluster.sh("moat pki revoke gone && moat ctl put /app/key second")
    cluster.sh(f"moat ctl compact --physical {revision(cluster)}")
    cluster.lose()
    has(cluster.restore(f"--time {moment}"), "need a new invitation")
    cluster.serves()
    cluster.refuses("gone")
    has(cluster.fails("moat join --renew --dir later"), "moat invite --user later")
    cluster.enrol("--user later --read '/app/*'", "--dir later")
    cluster.serves("later")


@test("a restore warns about a clock that is far ahead, and can be done again with the right one", tier="ci")
def clock_ahead(scratch):
    cluster = Lost(scratch).found()
    cluster.lose()
    has(cluster.start(RESTORE + " --members 1", **clock("+900d")).logs(RUNNING).log(), "this machine's clock")
    cluster.stop_all()
    cluster.sh("moat leave --dir new --force --yes")
    cluster.restore()
    cluster.sh("moat join --renew --dir app")
    cluster.serves()
    cluster.refuses("old/client")
