"""moat pki recover, with and without the recovery key, seal --new-key, and join --trust."""

import hashlib
import json
import random
import re
import shutil
import textwrap
from pathlib import Path

from harness import by_tier, check, has, same, test, wait_for
from hosts import Site
from invited import CA, Local, form, tokens_in
from mailbox_peer import clock
from previous_release import LATEST, require
from routes import both_routes
from sshlab import WAIT_S

RUNNING = "The server runs until"
HOME = Path("/home/ann")
RECOVER = "moat pki recover --recovery-key a/recovery.key --yes"
ALIVE = "/_moat/authority/alive"


class Members(Local):
    """Members in the directories of their names, the client app, and the revoked client gone."""

    def __init__(self, scratch, names="abc", old=False, options=""):
        super().__init__(scratch)
        moat = shutil.copy(require(LATEST), HOME / "moat") if old else "moat"
        self.running = {"a": self.start(f"{moat} init --members {len(names)} --name a --dir a {options}")}
        self.running["a"].logs("Waiting for them" if names[1:] else RUNNING)
        for name, token in zip(names[1:], tokens_in(self.running["a"].log())):
            self.join(name, token, moat)
        for program in self.programs:
            program.logs(RUNNING)
        for user in ("app", "gone"):
            token = tokens_in(self.sh(f"{moat} invite --no-wait --user {user} --write '*'"))[0]
            self.sh(f"XDG_STATE_HOME=~/{user}-state {moat} join --dir {user} {token}")
        self.sh(f"{moat} pki revoke gone")

    def join(self, name, token="", moat="moat"):
        port = 4000 + 10 * ord(name)
        self.running[name] = self.start(f"{moat} join --name {name} --dir {name} --client-port {port} "
                                        f"--peer-port {port + 1} {token}")
        return self.running[name]

    def on(self, name, line):
        return self.sh(line, MOAT_CLIENT_DIR=f"/home/ann/{name}/client")

    def stored(self, name, holder="a"):
        """Wait until a member's disk has the CA's whole record."""
        copy = HOME / name / "data/fixtures/authority"
        record = HOME / holder / "ca/record"
        wait_for(lambda: copy.exists() and copy.read_bytes().endswith(record.read_bytes()), WAIT_S, "a copy")

    def move_ca(self, name, to):
        """Move a CA away while no attendant holds its locks."""
        self.sh(f"mkdir -p {name}/ca/invitations && "
                f"flock {name}/ca/invitations/lock flock {name}/ca/record mv {name}/ca {to}")

    def lose_first(self):
        """Deleting the heartbeat saves the wait for its silence."""
        self.stop(self.running["a"])
        self.on("b", f"mv a/ca lost && rm -r .config/moat && moat ctl del {ALIVE}")

    def refuses(self, client, cause="revoked"):
        wait_for(lambda: cause in self.lab.run(f"moat join --renew --dir {client}", "ann")[2], WAIT_S,
                 f"the refusal of {client}")

    def replace_first(self):
        token = tokens_in(self.on("b", "moat invite --member --replace a --no-wait"))[0]
        self.start(f"moat join --dir d {token}").logs(RUNNING)

    def finish_rotation(self, holder, key, members):
        rotation = self.start(f"moat pki rotate-ca --dir {holder}/ca --recovery-key {key} --grace 0s --yes")

        def finished():
            for client in ("app", *(f"{name}/client" for name in members)):
                self.lab.run(f"moat join --renew --dir {client}", "ann")
            return not rotation.alive() and not (HOME / holder / "ca/rotation").exists()

        wait_for(finished, 3 * WAIT_S, "the end of the rotation")  # it has several phases
        same(rotation.ends(), 0, rotation.log())
        for name in members:
            trusted = (HOME / name / "pki/servers.pem").read_text()
            same(trusted.count("BEGIN"), 2)
            check((HOME / "lost/ca/tls-1/cert.pem").read_text() not in trusted, "the old CA is trusted")
        self.sh(f"MOAT_CLIENT_DIR=app moat ctl put k rotated && moat pki verify --dir {holder}/ca")
        self.fails("moat join --renew --dir gone")


@both_routes("a member recovers the CA from its disk after `del --prefix /`, and the former CA is refused",
             tier="ci", nat="two")
def recovers(scratch):
    cluster = Members(scratch)
    token = cluster.invite("--user late --root")
    cluster.stored("b")
    cluster.lose_first()
    cluster.on("b", "moat ctl del --prefix /")
    has(cluster.fails("moat pki recover --recovery-key a/recovery.key --dir b"), "not confirmed", "--yes")
    has(cluster.fails(RECOVER), "found no member", "--dir")
    check(not (HOME / "b/ca").exists(), "a refused command has left a directory")
    has(cluster.sh(f"{RECOVER} --dir b"), "The CA is now in /home/ann/b/ca", "a thief may have enrolled")
    cluster.running["b"].logs("also attends")
    same(json.loads(cluster.sh(f"{RECOVER} --dir b --force -w json"))["changed"], False)
    cluster.refuses("gone")
    check(not (HOME / "b/ca/maybe-outdated").exists(), "the recovered CA counts as an outdated copy")
    cluster.fails(f"moat join --dir late {token}")
    check("invite-" not in cluster.on("b", "moat ctl user list"), "the token's user remains")
    cluster.start("moat pki attend --dir lost").logs("superseded")
    cluster.sh("cp -r app b/former && cp lost/issued/moat-ca/*.pem b/former")
    cluster.refuses("b/former")
    cluster.replace_first()
    cluster.refuses("a/client")
    cluster.finish_rotation("b", "a/recovery.key", "bcd")


@test("recover refuses a wrong key, another cluster's or an outdated copy, and foreign files", tier="ci")
def refusals(scratch):
    cluster = Members(scratch, "a")
    cluster.start("moat init --members 1 --dir o --client-port 7000 --peer-port 7001 "
                  "--recovery-key a/recovery.key").logs(RUNNING)
    cluster.stored("o", "o")
    cluster.stored("a")
    has(cluster.fails("moat pki recover --new-ca --dir a --yes"), "not lost", "seal --new-key")
    copy = "a/data/fixtures/authority"
    cluster.sh(f"cp {copy} outdated && cp o/data/fixtures/authority foreign && head -c -10 {copy} >cut")
    cluster.move_ca("a", "lost")
    cluster.sh(f"{RECOVER} --dir a --force")
    cluster.stored("a")
    cluster.sh("moat pki seal --dir o/ca --new-key --recovery-key other.key")
    cluster.stop(cluster.running["a"])
    cluster.sh("rm -r a/ca")
    cluster.start("moat init --dir a").logs(RUNNING)
    has(cluster.fails(f"{RECOVER} --dir a --recovery-key other.key"), "not the recovery key of this cluster")
    has(cluster.fails("moat pki recover --new-ca --dir a --yes --force"), "is the current recovery key")
    has(cluster.fails(f"{RECOVER} --dir a --ca-dir o/ca"), "not the CA of this cluster")
    has(cluster.fails("moat join --dir a --trust o/ca/trust.pem"), "another cluster")
    has(cluster.fails("moat join --dir a --trust lost/trust.pem"), "outdated")
    cluster.sh("moat ctl del --prefix / && moat pki verify --dir o/ca")
    for name, cause in (("outdated", "is outdated"), ("foreign", "another cluster"), ("cut", "incomplete")):
        has(cluster.fails(f"cp {name} {copy} && {RECOVER} --dir a >&2"), cause, "no current sealed copy")


@test("recover keeps a revocation that only the member's CRL has, without the cluster", tier="ci")
def offline(scratch):
    cluster = Members(scratch, "a")
    cluster.stored("a")
    cluster.sh("cp a/data/fixtures/authority before && moat pki revoke app")
    cluster.refuses("app")
    cluster.stop(cluster.running["a"])
    cluster.move_ca("a", "lost")
    cluster.sh("cp before a/data/fixtures/authority")
    has(cluster.fails(f"{RECOVER} --dir a", **clock("-2d")), "clock")
    has(cluster.sh(f"{RECOVER} --dir a"), "only this member's disk", "The CA is now")
    serial = cluster.sh("openssl x509 -noout -serial -in app/cert.pem").strip().split("=")[1]
    has(cluster.sh("openssl crl -noout -text -in a/ca/crl.pem"), serial)


@test("a running attendant and a wrong clock stop a recovery, and one of two forced ones wins", tier="ci")
def moves(scratch):
    cluster = Members(scratch)
    cluster.stored("b")
    for offset in ("+1h", "+900d"):
        has(cluster.fails(f"{RECOVER} --dir b", **clock(offset)), "clock")
    cluster.sh("echo damaged >b/client/cert.pem")
    has(cluster.fails(f"{RECOVER} --dir b"), "its attendant still runs", "--force")
    # Both read the same copy before either one continues.
    rivals = [cluster.start(f"script -qec '{RECOVER}=false --force --dir {name}' /dev/null").logs("Continue?")
              for name in "bc"]
    for rival in rivals:
        rival.process.stdin.write(b"y\n")
        rival.process.stdin.flush()
    same(sorted(rival.ends() for rival in rivals), [0, 1])
    has("".join(rival.log() for rival in rivals), "another machine has claimed generation 2")
    cluster.running["a"].logs("superseded")
    has(cluster.sh(f"{RECOVER} --dir a --force"), "superseded CA directory is now /home/ann/a/ca.old")
    cluster.sh("moat pki verify --dir a/ca.old")
    cluster.enrol("--user back", "--dir back")


@both_routes("a forged heartbeat only delays a recovery, which needs no quorum", tier="soak")
def forged_heartbeat(scratch):
    cluster = Members(scratch)
    cluster.stored("b")
    cluster.lose_first()
    cluster.on("b", f"moat ctl put {ALIVE} x --lease $(moat ctl lease grant 999999 | cut -d' ' -f2)")
    has(cluster.sh(f"{RECOVER} --dir c"), "Waiting up to", "The CA is now")
    cluster.stored("b", "c")
    cluster.stop(cluster.running["c"])
    has(cluster.sh(f"{RECOVER} --dir b"), "reaches a quorum", "The CA is now")
    cluster.join("c").logs("superseded")
    cluster.replace_first()


@both_routes("a recovery that is killed can be repeated, and continues a rotation", tier="ci")
def killed(scratch):
    cluster = Members(scratch, "a")
    cluster.lab.needs("strace")
    cluster.sh("moat pki rotate-ca --recovery-key a/recovery.key --yes")
    cluster.sh("install -D a/ca/ca/tls-1/cert.pem lost/ca/tls-1/cert.pem")
    calls = "rename,renameat,renameat2"
    for count in random.Random(1).sample(range(1, 50), by_tier(4, soak=49)):
        cluster.stored("a")
        cluster.move_ca("a", f"lost{count}")
        cluster.lab.run(f"strace -o /dev/null -e {calls} -e inject={calls}:signal=KILL:when={count} "
                        f"{RECOVER} --dir a --force", "ann")
        has(cluster.sh(f"{RECOVER} --dir a --force && moat pki verify && ! ls a/ca | grep recover"),
            "unfinished rotation", "--again")
    cluster.finish_rotation("a", "a/recovery.key", "a")


@test("a CA with a passphrase still needs it after an ordinary user's recovery", tier="ci")
def passphrase(scratch):
    cluster = Local(scratch)
    cluster.sh("echo right >right && echo wrong >wrong")
    cluster.form(1, "--passphrase-file right --recovery-key key")
    recover = "moat pki recover --recovery-key - <key --yes --force"
    cluster.lose_ca()
    has(cluster.fails(recover), "--passphrase-file")
    has(cluster.fails(f"{recover} --passphrase-file wrong"), "passphrase")
    has(cluster.sh(f"{recover} --passphrase-file right"), f"moat pki attend --dir {CA}")
    cluster.sh(f"grep ENCRYPTED {CA}/ca/tls-1/key.pem && moat pki crl --passphrase-file right")


@both_routes("root's recovery gives the CA to moat-ca, and starts its service", tier="ci", ssh_tier="ci",
             nat="star")
def system(scratch):
    site = Site(scratch, "etcd-1", "etcd-2")
    form(site, "etcd-1", "etcd-2")
    site.lab.sh("ssh root@etcd-1 cat /etc/moat/recovery.key | ssh root@etcd-2 'cat >key'")
    site.sh("etcd-2", "moat pki recover --recovery-key key --yes --force && systemctl is-active moat-ca")
    same(site.sh("etcd-2", "find /var/lib/moat-ca ! -user moat-ca"), "")
    token = tokens_in(site.sh("etcd-2", "moat invite --no-wait --user app"))[0]
    site.sh("etcd-1", f"moat join --dir app {token}")
    word = json.loads(site.sh("etcd-2", "moat pki seal --new-key -w json"))["trust"]
    has(site.sh("etcd-1", f"moat join --trust {word}"), "/etc/moat/pki", "/etc/moat/client", "root/app")
    same(site.sh("etcd-1", "find /etc/moat/pki ! -user moat"), "")


def install_new_ca(cluster):
    line = "moat pki recover --new-ca --dir b --yes -w json"
    result = json.loads(cluster.sh(line))
    again = json.loads(cluster.sh(f"{line} 2>said"))
    check(again["member_id"] and "ignoring" not in cluster.sh("cat said"), cluster.sh("cat said"))
    same((result["changed"], again["changed"], again["trust"]), (True, False, result["trust"]))
    check("moat CA-" not in cluster.sh("openssl x509 -noout -subject -in c/pki/ca.pem"), "no approval")
    for name in ("c", "app", "gone"):
        has(cluster.sh(f"moat join --dir {name} --trust {result['trust']}"), "now trusts", "full access")
    cluster.sh("MOAT_CLIENT_DIR=app moat ctl put k 1 && moat pki verify --dir b/ca")
    cluster.stored("c", "b")
    cluster.move_ca("b", "b/lost")
    cluster.sh("moat pki recover --dir b --recovery-key b/recovery.key --yes --force")
    cluster.replace_first()
    cluster.sh("cp -r gone d")  # elsewhere, a revoked client cannot learn the new member's host key
    cluster.refuses(f"d/gone --endpoints https://{cluster.address('d')}:2379")  # by the new member
    has(cluster.fails("moat pki revoke --dir b/ca --serial abcd --force"), "the key of its CA is lost")
    cluster.on("b", "moat pki revoke root")
    cluster.refuses(f"a/client --endpoints https://{cluster.address('b')}:4980")
    wait_for(lambda: "rotate-ca --rec" in cluster.lab.run("MOAT_CLIENT_DIR=b/client moat doctor", "ann")[1],
             WAIT_S, "doctor's reminder")
    listed = cluster.fails("moat pki rotate-ca --dir b/ca --recovery-key b/recovery.key >&2")
    adopted = re.findall(r"^  (\w{8})  (\S+)", listed.split("were adopted")[1], re.M)
    same(sorted(user for _, user in adopted), ["app", "b-admin", "c-admin"])
    has(cluster.fails("moat pki rotate-ca --dir b/ca --recovery-key b/recovery.key --yes"),
        "cannot finish without these adopted members", "--keep")
    cluster.finish_rotation("b", re.search(r"--recovery-key (.* --keep .*)", listed)[1], "bcd")
    cluster.on("b", "moat leave --dir c --yes")
    wait_for(lambda: "c-admin" not in cluster.on("b", "moat ctl user list"), WAIT_S, "the revocation")


@both_routes("--new-ca needs each machine's approval, keeps revocations, and ends with a rotation", tier="ci")
def new_ca(scratch):
    cluster = Members(scratch, options="--san lb.example.org")
    cluster.stored("b")
    cluster.lose_first()
    cluster.on("b", "moat ctl del --prefix /")
    install_new_ca(cluster)
    has(cluster.sh("openssl x509 -noout -text -in d/pki/cert.pem"), "lb.example.org")


@test("--new-ca works for a cluster of 0.3.0 that was never sealed", tier="ci")
def never_sealed(scratch):
    cluster = Members(scratch, old=True)
    for name in "bc":
        cluster.stop(cluster.running[name])
        cluster.join(name).logs(RUNNING)
    cluster.lose_first()
    install_new_ca(cluster)


@both_routes("after seal --new-key and its approval, only the new key recovers the CA")
def new_key(scratch):
    cluster = Members(scratch, "a")
    word = re.search(r"--trust (\S+)", cluster.sh("moat pki seal --new-key"))[1]
    again = json.loads(cluster.sh("moat pki seal --new-key -w json"))
    same((again["changed"], again["trust"]), (False, word))
    cluster.refuses("app", "moat join --trust")
    for at in random.Random(1).sample(range(len(word) - 10), 5):
        for damaged in (word[:at], word[:at] + word[at + 1:]):
            has(cluster.fails(f"moat join --dir app --trust {damaged}"), "Pass the whole word")
    has(cluster.sh("moat join --dir app --trust " + " ".join(textwrap.wrap(word))), "now trusts")
    mail = "> moat join --trust " + "\r\n> ".join(textwrap.wrap(word)) + "\r\nThanks"
    (HOME / "mail").write_text(mail, "utf-16")
    for source in ("mail", "- <mail", "a/ca/trust.pem"):
        same(json.loads(cluster.sh(f"moat join -w json --dir app --trust {source}"))["changed"], False)
    cluster.sh(f"moat join --dir a --trust {word}")
    cluster.move_ca("a", "lost")
    has(cluster.fails(f"{RECOVER} --dir a"), "not the recovery key")
    cluster.sh(f"{RECOVER} --dir a --force --recovery-key new-recovery.key --ca-dir elsewhere")
    cluster.enrol("--user later", "--dir later")


def without_attendant(scratch):
    """One member, whose CA directory is now `lost`."""
    cluster = Members(scratch, "a")
    cluster.stop(cluster.running["a"])
    cluster.move_ca("a", "lost")
    cluster.running["a"] = cluster.start("moat init --dir a").logs(RUNNING)
    return cluster


def reseal(cluster, change):
    """Publish the lost directory's copy with a changed record."""
    record = change((HOME / "lost/record").read_text())
    head = json.loads(cluster.sh("moat ctl get /_moat/authority/sealed").split(" ", 1)[1])
    text = json.dumps({**head, "sequence": head["sequence"] + 1, "record_bytes": len(record),
                       "record_hash": hashlib.sha256(record.encode()).hexdigest()})
    signature = cluster.sh("openssl dgst -sha256 -sign lost/ca/tls-1/key.pem | base64 -w0",
                           said="moat sealed 1\0" + text)
    cluster.sh("moat ctl put /_moat/authority/record/0", said=record)
    cluster.sh("moat ctl put /_moat/authority/sealed", said=f"{signature} {text}")


def adding(**event):
    def change(record):
        line = json.dumps({"at": "2026-01-01T00:00:00Z", "ca": "tls-1", **event})
        chained = record.splitlines()[-1].split()[0] + line
        return f"{record}{hashlib.sha256(chained.encode()).hexdigest()} {line}\n"
    return change


@test("a sealed copy with an invented record is refused, and --new-ca works without it", tier="ci")
def invented_record(scratch):
    cluster = without_attendant(scratch)
    cluster.sh("moat pki crl --dir lost")
    cert = (HOME / "app/cert.pem").read_text()
    for change in (adding(did="issue", name="../../../../outside", profile="client", serial="01", cert=cert),
                   adding(did="retire"), adding(did="crl", cert=""), lambda record: record + "junk\njunk\n"):
        reseal(cluster, change)
        has(cluster.fails(f"{RECOVER} --dir a --force"), "--new-ca")
        cluster.sh("test ! -e a/ca && test ! -e outside")
    cluster.sh("moat pki recover --new-ca --dir a --recovery-key next.key --yes --force")
    cluster.enrol("--user later", "--dir later")
    cluster.refuses("gone")


@test("a CA that only the lost directory has added is never trusted; --new-ca keeps remote requests off",
      tier="ci")
def unapproved_ca(scratch):
    cluster = without_attendant(scratch)
    cluster.sh("echo 'remote-requests: false' >>lost/policy.yaml && moat pki rotate-ca --dir lost && "
               "moat pki crl --dir lost")
    has(cluster.fails(f"{RECOVER} --dir a --force"), "tls-2", "--new-ca")
    cluster.sh("moat pki recover --new-ca --dir a --recovery-key next.key --yes --force")
    check(cluster.sh("cat lost/ca/tls-2/cert.pem") not in cluster.sh("cat a/pki/ca.pem"), "tls-2 is trusted")
    cluster.sh("grep -x 'remote-requests: false' a/ca/policy.yaml")


@test("a recovery after a step-by-step rotation keeps its CA, with and without `pki seal`", tier="ci")
def step_by_step(scratch):
    cluster = Members(scratch, "a")
    clients = ("app", "a/client", ".config/moat")

    def step(flags="--endpoints https://127.0.0.1:2379"):
        wait_for(lambda: cluster.lab.run(f"moat pki rotate-ca {flags}", "ann")[0] == 0, WAIT_S, "a step")
        cluster.sh("cp a/ca/ca.pem a/ca/servers.pem a/ca/crl.pem a/pki")

    for number, seal in enumerate(("moat pki seal --recovery-key a/recovery.key", "moat pki crl"), 1):
        step("--again")
        step()
        cluster.sh("moat pki renew --all", **clock(f"+{number}m"))  # a renewal must expire later
        for client in clients:
            cluster.sh(f"cp a/ca/servers.pem {client} && moat join --renew --dir {client}")
        step()
        has(cluster.fails("moat doctor >&2"), "ca-bundle-outdated", "still lists the retired")
        cluster.sh(seal)
        cluster.move_ca("a", f"lost{number}")
        cluster.sh(f"{RECOVER} --dir a --force")
        cluster.sh(f"cmp a/ca/ca.pem lost{number}/ca.pem")
        for client in clients:
            cluster.sh(f"moat join --renew --dir {client}")
        check("ca-bundle-outdated" not in cluster.lab.run("moat doctor", "ann")[1], "the finding remains")


@test("a recovered CA revokes its clients' SSH keys, or prints the command for the hub's machine", tier="ci")
def ssh_keys(scratch):
    cluster = Members(scratch, "a")
    for user in ("near", "far"):
        invited = cluster.sh(f"moat invite --user {user} --ssh --address 127.0.0.1 --no-wait -w json")
        joined = json.loads(cluster.sh(f"moat join --dir {user} -w json {json.loads(invited)['token']}"))
    cluster.stored("a")
    cluster.move_ca("a", "lost")
    cluster.sh(f"{RECOVER} --dir a --force")
    has(cluster.sh("moat pki revoke near"), "Revoked the key of near")
    cluster.sh("mv .local/state/moat-hub elsewhere")
    has(cluster.fails(f"moat pki revoke --machine {joined['machine_id']}"), "moat hub revoke far --state-dir")
    cluster.sh("mv elsewhere .local/state/moat-hub")
    cluster.refuses("far")
