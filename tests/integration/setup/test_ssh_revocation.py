"""The sshd of each member refuses the credentials that the cluster has withdrawn."""

import json
import shutil

from harness import MOAT, WAIT_S, check, has, same, test, wait_for
from hosts import Site
from invited import form
from previous_release import LAST_RELEASE, require
from ssh_site import HEALTH, MEMBERS, eventually, refused, token, with_client

CLIENT = ".config/moat"
LISTS = "/etc/moat/pki/*crl.pem"
SSH_OPTIONS = "-S none -o StrictHostKeyChecking=no -o KexAlgorithms=curve25519-sha256"


def admits(site, member, host, directory):
    """Log in with OpenSSH's client. The account has no sessions, so ssh exits afterwards."""
    log = site.run(host, f"ssh -v {SSH_OPTIONS} -i {directory}/key.pem "
                         f"moat-forward@{site.address(member)} true")[2]
    check("Authenticated to" in log or "Permission denied" in log, log)
    return "Authenticated to" in log


def await_refusal(site, members, host, directory):
    for member in members:
        wait_for(lambda m=member: not admits(site, m, host, directory), WAIT_S, f"the refusal by {member}")


def token_logins(site):
    return sum(site.sshd[name].log().count(" ID invite-") for name in site.names)


def check_token_is_refused(site, word, why):
    def is_refused():
        before = token_logins(site)
        refused(site, "app", f"moat join {word} --dir again", why)
        return token_logins(site) == before

    wait_for(is_refused, WAIT_S, "sshd's refusal of the token")


def invite(site, options):
    return json.loads(site.sh("one", f"moat invite --no-wait {options} -w json"))


def sshd_findings(site, host):
    findings = json.loads(site.run(host, "moat doctor -w json")[1])["findings"]
    return [finding for finding in findings if finding["id"].startswith("sshd-")]


@test("every sshd refuses a revoked client, and a member that was removed or has left", tier="ci")
def machines(scratch):
    site = with_client(scratch, *MEMBERS)
    site.sh("app", f"moat join {token(site, '--user other --root')} --dir other")
    site.sh("app", f"cp -r {CLIENT} older")
    site.sh("one", "moat pki renew app")
    eventually(site, "app", f"moat join --renew && ! cmp {CLIENT}/cert.pem older/cert.pem")
    check(admits(site, "two", "app", "older"), "the older certificate is refused too early")

    site.sh("one", "moat pki revoke app")
    for directory in (CLIENT, "older"):
        await_refusal(site, MEMBERS, "app", directory)
    refused(site, "app", "moat ctl get a", "has been revoked")
    has(site.run("app", "moat doctor")[1], "link-refused", "revoked certificate")
    check(all(admits(site, member, "app", "other") for member in MEMBERS), "another client is refused")

    site.sh("three", "cp -r /etc/moat/pki /etc/moat/client . && moat leave --yes")
    for directory in ("pki", "client"):
        await_refusal(site, ("one", "two"), "three", directory)

    site.sh("three", f"moat join {token(site, '--member --standby')}")
    check(admits(site, "one", "three", "/etc/moat/pki"), "the member is refused after it has joined again")
    site.switch_off("three")
    members = json.loads(site.sh("one", "moat ctl member list -w json"))["members"]
    site.sh("one", f"moat ctl member remove {next(m['ID'] for m in members if m['name'] == 'three'):x}")
    wait_for(lambda: "because the member three was removed" in site.log("one").rpartition("as a learner")[2],
             WAIT_S, "the revocation")
    site.boot("three")
    for directory in ("/etc/moat/pki", "/etc/moat/client"):
        await_refusal(site, ("one", "two"), "three", directory)
    wait_for(lambda: "member-removed" in site.run("three", "moat doctor")[1], WAIT_S, "doctor's finding")
    site.sh("three", "moat leave --yes")


@test("sshd refuses a used, cancelled or expired token, and moat join names the cause", tier="ci")
def tokens(scratch):
    site = Site(scratch, "one", "app", separate=True)
    form(site, "one", options="--ssh")
    used, cancelled, valid = (invite(site, f"--user {name} --root") for name in ("ann", "bob", "cid"))
    expired = invite(site, "--user dan --root --valid 1s")
    site.sh("app", f"moat join {used['token']}")
    check(token_logins(site) > 0, "sshd's log does not show the token's login")
    site.sh("one", f"moat invite --cancel {cancelled['id']}")
    check_token_is_refused(site, used["token"], "was already used")
    check_token_is_refused(site, cancelled["token"], "was cancelled")
    eventually(site, "one", f"moat invite --list | grep '{expired['id']}.*expired'")
    check_token_is_refused(site, expired["token"], "expired")
    site.sh("app", f"moat join {valid['token']} --dir valid")
    check("7373683A" not in site.sh("one", "moat pki list --all"), "an SSH entry is listed as a certificate")
    same(site.run("one", "moat doctor")[0], 0, site.run("one", "moat doctor")[1])


@test("sshd refuses a member whose join was cancelled, and TLS refuses it in an open connection", tier="ci")
def undone_join(scratch):
    site = Site(scratch, "one", "two", separate=True)
    form(site, "one", options="--ssh")
    invitation = invite(site, "--member --standby")
    site.sh("two", "nft 'add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
                   f"add rule ip cut in ip saddr {site.address('one')} tcp dport 22 drop'")
    join = f"moat join {invitation['token']} --address {site.address('two')}"  # never an outbound member
    site.start("two", join).logs("is catching up")
    site.sh("two", "cp -r /etc/moat/pki /etc/moat/client .")
    tunnel = site.start("two", f"ssh -vN {SSH_OPTIONS} -i client/key.pem -L 12379:127.0.0.1:2379 "
                               f"moat-forward@{site.address('one')}").logs("Entering interactive session")
    request = ("curl -sS --cacert client/servers.pem --cert client/cert.pem --key client/key.pem "
               f"--connect-to ::127.0.0.1:12379 https://{site.address('one')}:2379/version")
    site.sh("two", request)

    site.sh("one", f"moat invite --cancel {invitation['id']}")
    for directory in ("pki", "client"):
        await_refusal(site, ["one"], "two", directory)
    refused(site, "two", request)
    check(tunnel.alive(), "the open connection has ended")


@test("missing, empty, unreadable or damaged revocation lists lock nobody out of sshd", tier="ci")
def bad_lists(scratch):
    site = with_client(scratch, *MEMBERS)
    site.sh("one", "moat pki revoke app")
    await_refusal(site, MEMBERS, "app", CLIENT)
    site.sh("one", f"mkdir saved && cp -p {LISTS} saved")

    def each(damage, files=LISTS):
        return f"for file in {files}; do {damage}; done"

    for damage in ("rm $file", ": >$file", "chmod 0 $file", "head -c 999 /dev/urandom >$file",
                   "truncate -s 333 $file", "rm $file && mkfifo $file", "rm $file && mkdir $file"):
        site.sh("one", each(damage))
        check(admits(site, "one", "two", "/etc/moat/pki"), damage)
        site.sh("one", f"rm -rf {LISTS} && cp -p saved/* /etc/moat/pki")
    site.sh("one", "truncate -s 333 /etc/moat/pki/published-peer-crl.pem && "
                   "head -c 999 /dev/urandom >/etc/moat/pki/published-a-crl.pem")
    check(not admits(site, "one", "app", CLIENT), "a damaged list hides an intact one")

    for host, damage in zip(MEMBERS, (": >$file", "rm $file", "head -c 999 /dev/urandom >$file")):
        site.sh(host, each(damage, "/etc/moat/pki/published-*-crl.pem"))
    refused(site, "app", "moat ctl get a", "tls: revoked certificate")
    site.switch_off(*MEMBERS)
    site.boot(*MEMBERS)
    eventually(site, "one", HEALTH)
    await_refusal(site, MEMBERS, "app", CLIENT)


@test("after an upgrade, moat join --ssh makes sshd refuse what the last release issued and revoked",
      tier="ci")
def upgrade(scratch):
    site = with_client(scratch, "one", program=require(LAST_RELEASE))
    for name in ("early", "valid"):
        site.sh("app", f"moat join {token(site, f'--user {name} --root')} --dir {name}")
    cancelled = invite(site, "--user bob --root")
    site.sh("one", f"moat pki revoke early && moat invite --cancel {cancelled['id']}")

    shutil.copy(MOAT, "/run/lab/new")
    site.sh("one", "cp /run/lab/new moat.deb && dpkg --install --force-confold moat.deb && "
                   "systemctl restart moat-ca")
    eventually(site, "app", "moat ctl put a 1")
    check(admits(site, "one", "app", "early"), "the old drop-in no longer works as before")
    (finding,) = sshd_findings(site, "one")
    same((finding["id"], finding["severity"], finding["fix"]),
         ("sshd-outdated", "warning", "moat join --ssh"))

    check("log in again" not in site.sh("one", finding["fix"] + " 2>&1"), "the upgrade counts as a repair")
    same(sshd_findings(site, "one"), [])
    await_refusal(site, ["one"], "app", "early")
    check_token_is_refused(site, cancelled["token"], "token")
    site.sh("app", "moat ctl put a 2")
    site.sh("one", "moat pki revoke app")
    await_refusal(site, ["one"], "app", CLIENT)
    check(admits(site, "one", "app", "valid"), "a valid client is refused")
