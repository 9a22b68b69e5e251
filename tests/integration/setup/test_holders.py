"""The statements of "Stolen disks and keys" in SECURITY.md, with one test for each holder.

Each docstring names the other tests that hold the remaining statements.
"""

import json

from harness import check, has, same, test, wait_for
from init_site import RUNNING
from invited import tokens_in
from named_members import HOME, Named
from sshlab import WAIT_S

URL = "https://10.77.0.1:2379"
SECRET = "a confidential value"
UNTRUSTED = "unknown certificate authority"
IMPATIENT = "--command-timeout 300ms"  # ctl repeats a refused handshake until its timeout
RESTORE = "moat init --members 1 --dir copy --address 10.77.0.9 --client-port 3379 --peer-port 3380 --restore"


class Owner(Named):
    """ann's member a, which has the CA. The account eve holds only what it is given."""

    def __init__(self, scratch, options=""):
        super().__init__(scratch, "eve")
        self.form(1, options)
        self.put("/secret", SECRET)

    def give(self, paths):
        self.lab.sh(f"cd {HOME} && cp -r {paths} /home/eve && chown -R eve /home/eve")

    def holder(self, line, **options):
        return self.lab.sh(line, "eve", **options)

    def holder_fails(self, line, **options):
        status, out, err = self.lab.run(line, "eve", **options)
        check(status != 0, f"{line}:\n{out}{err}")
        return err

    def read_secret(self, directory, options=""):
        """What `get` prints with the certificate in a directory of eve's. The CA certificates are public."""
        self.give("a/pki/servers.pem")
        files = f"--cert {directory}/cert.pem --key {directory}/key.pem" if directory else ""
        line = f"moat ctl get /secret --endpoints {URL} --cacert servers.pem {files} {options}"
        return "".join(self.lab.run(line, "eve")[1:])

    def refuses(self, directory, cause, options=""):
        wait_for(lambda: cause in self.read_secret(directory, f"{IMPATIENT} {options}"), WAIT_S,
                 f"{directory}: {cause}")

    def machine(self, user):
        (found,) = [m for m in json.loads(self.pki("list -w json"))["machines"] if m["user"] == user]
        return found

    def rotate(self, key="a/recovery.key"):
        self.pki(f"rotate-ca --recovery-key {key} --yes --grace 0")
        wait_for(lambda: not (HOME / "a/ca/rotation").exists(), WAIT_S, "the end of the rotation")
        self.sh("moat join --renew --dir a/client")

    def has_ca_key(self, path):
        """Whether a file below the path has a CA's private key in clear text."""
        keys = f"awk 'FNR == 3' {HOME}/a/ca/ca/*/key.pem"
        # With -q, a match counts even if a running server renames another file during the search.
        return self.lab.sh(f"{keys} | grep -rqFf - {path} && echo found || test $? = 1") != ""


@test("a member's disk is root until its removal, and a server until a rotation, but not the CA", tier="ci")
def member_disk(scratch):
    """An issuer for one unused host at a time: test_move.py, `abandoned` and `refusals`.
    A removal is a revocation only with the attendant and a majority: test_machines.py, `removed_member` and
    `minority`."""
    cluster = Owner(scratch, "--san 10.77.0.9")
    member = cluster.members[1]
    server = cluster.start(f"moat join {member.options} {cluster.invite('--member --standby')}").logs(RUNNING)
    wait_for(lambda: member.read("data/fixtures/authority"), WAIT_S, "the sealed copy")
    cluster.stop(server)
    cluster.give("b")
    check(cluster.has_ca_key(HOME / "a") and not cluster.has_ca_key(HOME / "b"), "only a has the CA")
    same(cluster.sh("grep -rl AGE-SECRET-KEY a b || true"), "a/recovery.key\n")  # files may vanish
    cluster.holder(f"grep -r '{SECRET}' b/data")
    cluster.holder("moat ctl user add x --no-password", MOAT_CLIENT_DIR="b/client")
    for words in ("invite --member", "invite --user x", "pki revoke root", "pki list", "pki names --san x"):
        has(cluster.holder_fails("moat " + words, MOAT_CLIENT_DIR="b/client"), "may not manage the CA")
    cluster.refuses("b/data/fixtures/peer", UNTRUSTED)

    cluster.sh("moat ctl member remove " + cluster.machine("b-admin")["member_id"])
    cluster.refuses("b/client", "revoked")
    url, peer = "https://10.77.0.2:3379", "https://10.77.0.2:3380"
    cluster.lab.start(f"moat server --name b --pki b/pki --data-dir other --advertise-client-urls {url} "
                      f"--listen-client-urls {url},https://10.77.0.9:3379 "
                      f"--listen-peer-urls {peer} --initial-advertise-peer-urls {peer}",
                      "eve").logs("ready to serve")
    files = "--cacert a/client/servers.pem --cert a/client/cert.pem --key a/client/key.pem"
    lines = [f"moat ctl put k v {files} --endpoints https://10.77.0.{host}:3379" for host in (2, 9)]
    for line in lines:
        cluster.sh(line)
    cluster.rotate()
    for line in lines:
        wait_for(lambda put=line: "is not trusted" in cluster.fails(f"{put} {IMPATIENT}"), WAIT_S, line)


@test("a backup with its restore key gives the data and the writer's key, but no access and no CA", tier="ci")
def backup(scratch):
    """A restore from a backup keeps the newest revocations: test_init_restore.py, `whole`."""
    cluster = Owner(scratch)
    cluster.sh("moat ctl user add app:sesame && moat backup init bucket && moat backup run --once")
    cluster.give("bucket restore.key")
    cluster.holder("moat backup restore bucket --key restore.key --out all.db")
    cluster.holder(rf"grep '{SECRET}' all.db && grep '\$2[ab]\$' all.db && ! grep 'PRIVATE KEY' all.db")
    cluster.holder("grep ^AGE restore.key >bare.key")
    restore = f"{RESTORE} bucket --key restore.key"
    has(cluster.holder_fails(f"{restore} --recovery-key bare.key"), "not the recovery key of this cluster")
    cluster.lab.start(f"{restore} --new-ca", "eve").logs(RUNNING)
    has(cluster.holder("moat ctl get /secret"), SECRET)
    cluster.refuses("copy/client", UNTRUSTED)

    cluster.holder("moat ctl put /secret forged && moat backup init bucket --key restore.key && "
                   "moat backup run --once")
    cluster.lab.sh(f"cp -r /home/eve/bucket {HOME}/changed && chown -R ann {HOME}/changed")
    cluster.sh("moat backup restore changed --key restore.key --out all.db && grep /secret.*forged all.db")

    cluster.sh("moat backup init next --config keys/backup.yaml && "
               "moat backup run --once --config keys/backup.yaml")
    cluster.give("next")
    has(cluster.holder_fails("moat backup restore next --key restore.key --out next.db"), "wrong key")


@test("a root certificate has no CA key, and its machines and passwords outlive its revocation", tier="ci")
def root_certificate(scratch):
    """Remote requests: test_requests.py, `commands` (what they do), `refusals` (who may make them) and
    `replayed` (requests are signed and readable, and answers are encrypted).
    A bundle without the recovery key's signature: test_ca_feed.py, `bundles`."""
    cluster = Owner(scratch)
    cluster.holder(f"moat join {cluster.invite('--user admin --root')}")
    (token,) = tokens_in(cluster.holder("moat invite --no-wait --user guest --read '/_moat/*'"))
    cluster.holder(f"moat join --dir guest {token}")
    cluster.holder("moat ctl user add spare:sesame && moat ctl user grant-role spare root")
    published = cluster.holder("moat ctl get --prefix /_moat/authority/", MOAT_CLIENT_DIR="guest")
    has(published, '"admin"', "eve@")
    cluster.holder("moat ctl snapshot save before.db")
    check(not cluster.has_ca_key("/home/eve"), "the snapshot has a CA key")
    for words in ("seal --new-key", "rotate-ca --force"):
        has(cluster.holder_fails("moat pki " + words), "has no CA")

    admin, guest = (cluster.machine(user)["id"] for user in ("admin", "guest"))
    has(cluster.pki(f"revoke --machine {admin} 2>&1"), guest)
    cluster.refuses(".config/moat", "revoked")
    has(cluster.read_secret("guest"), "permission denied")
    has(cluster.read_secret("guest", "--user spare:sesame"), SECRET)
    has(cluster.sh("moat access export"), "spare")
    cluster.refuses(".config/moat", "revoked", "--user spare:sesame")

    cluster.stop(cluster.programs[0])
    cluster.lab.sh(f"install -o ann /home/eve/before.db {HOME}")
    cluster.start("moat init --members 1 --dir new --address 10.77.0.1 --restore before.db "
                  "--recovery-key a/recovery.key").logs("a snapshot lacks the revocations", RUNNING)
    has(cluster.read_secret(".config/moat"), SECRET)


@test("the CA's directory issues and revokes until a rotation, but cannot change a pin", tier="ci")
def ca_directory(scratch):
    """A rotation does not renew what a copy has enrolled: test_rotate.py, `adopted`."""
    cluster = Owner(scratch)
    for user in ("pinned", "unpinned"):
        cluster.enrol(f"--user {user}", f"--dir {user}")
    token = cluster.invite("--user invited --root")
    cluster.pki("ssh init")
    ssh_keys = cluster.sh("cat a/ca/ca/ssh-*/key.pem")
    cluster.copy_ca("a/ca", "ca")
    cluster.give("ca")
    cluster.holder(f"grep -rF {token} ca && moat join --dir invited {token}")
    same(cluster.holder("ls ca/issued/*/key.pem"), "ca/issued/moat-ca/key.pem\n")

    pin = cluster.sh("cat a/pki/trust.pem")
    cluster.restart_unattended()
    cluster.sh("rm unpinned/trust.pem")
    cluster.holder("moat pki seal --dir ca --new-key")
    cluster.members[0].logs("pki.not_updated", "not signed with the recovery key")
    has(cluster.fails("moat join --renew --dir pinned"), "not signed with the recovery key")
    same(cluster.sh("cat a/pki/trust.pem pinned/trust.pem"), pin * 2)
    cluster.sh("moat join --renew --dir unpinned")
    same(cluster.sh("cat unpinned/trust.pem"), cluster.holder("cat ca/trust.pem"))
    cluster.holder("moat pki revoke --dir ca pinned && moat pki revoke --dir ca unpinned")
    wait_for(lambda: "revoked" in cluster.fails("moat join --renew --dir pinned"), WAIT_S, "the revocation")
    cluster.holder("moat pki issue root --profile client --replace --dir ca")
    has(cluster.read_secret("ca/issued/root"), SECRET)

    cluster.stop(cluster.programs[-1])
    cluster.start("moat init --dir a").logs(RUNNING)
    listed = cluster.fails("moat pki rotate-ca --recovery-key a/recovery.key >&2")
    has(listed, cluster.machine("invited")["id"])
    cluster.pki("revoke invited")
    cluster.rotate()
    for directory in ("ca/issued/root", "ca/issued/moat-ca", "invited"):
        cluster.refuses(directory, UNTRUSTED)
    attendant_key = "cat ca/issued/moat-ca/key.pem"
    check(cluster.sh(f"cd a && {attendant_key}") != cluster.holder(attendant_key), "the key was renewed")
    same(cluster.sh("cat a/ca/ca/ssh-*/key.pem"), ssh_keys)


@test("the recovery key opens the CA in an old snapshot, until it is replaced and the CAs rotated", tier="ci")
def recovery_key(scratch):
    """test_recover_ca.py: `recovers` (with a member's disk, the key takes over and replaces the CAs) and
    `new_key` (a replaced key no longer does). A restore with --new-ca: test_init_restore.py, `test_copy`."""
    cluster = Owner(scratch)
    cluster.sh("moat ctl snapshot save old.db && moat backup init bucket && moat backup run --once")
    cluster.give("a/recovery.key bucket")
    cluster.refuses("", "certificate required")
    cluster.holder("grep ^AGE recovery.key >bare.key")
    has(cluster.holder_fails("moat backup restore bucket --key bare.key --out all.db"), "wrong key")

    cluster.give("old.db")
    cluster.stop(cluster.programs[0])  # a restore refuses to run beside the cluster
    cluster.stop(cluster.lab.start(f"{RESTORE} old.db --recovery-key recovery.key", "eve").logs(RUNNING))
    cluster.start("moat init --dir a").logs(RUNNING)
    has(cluster.read_secret("copy/client"), SECRET)

    word = json.loads(cluster.pki("seal --new-key -w json"))["trust"]
    cluster.sh(f"moat join --dir a --trust {word}")
    has(cluster.read_secret("copy/client"), SECRET)
    cluster.rotate("new-recovery.key")
    cluster.refuses("copy/client", UNTRUSTED)
