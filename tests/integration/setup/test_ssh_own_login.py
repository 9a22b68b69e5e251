"""A member logs in to its own sshd, and the log, a metric and doctor report a failure."""

import json

from harness import WAIT_S, check, has, same, test, wait_for
from hosts import Site
from invited import form, suggested
from ssh_site import HEALTH, MEMBERS, eventually, refused, with_client

CONFIG = "/etc/ssh/sshd_config"
DROP_IN = f"{CONFIG}.d/00-moat-forward.conf"
SCRIPT = "/etc/ssh/moat-forward-keys.sh"
RECORD = "/etc/moat/pki/sshd-failure"
LOCK = "/etc/moat/pki/port-2380.lock"
PAM_ACCESS = ("mkdir -p /etc/security && "
              "echo '-:ALL EXCEPT root:ALL EXCEPT LOCAL' >/etc/security/access.conf && "
              "echo 'account required pam_access.so' >>/etc/pam.d/sshd")
METRICS = ("cd /etc/moat/client && "
           "curl -s --cacert servers.pem --cert cert.pem --key key.pem https://127.0.0.1:2379/metrics")


def change_sshd(site, host, line):
    """Run a line, and wait until sshd has read its configuration again."""
    seen = site.sshd[host].log().count("Server listening on 0.0.0.0")
    site.sh(host, f"{line} && systemctl reload ssh")
    wait_for(lambda: site.sshd[host].log().count("Server listening on 0.0.0.0") > seen, WAIT_S, "the reload")


def reaches_state(site, host, state):
    eventually(site, host, f"""{METRICS} | grep -Fx 'moat_sshd_state{{state="{state}"}} 1'""")


def hang_up(site, host):
    """Make the server check now, and not in two minutes."""
    site.sh(host, "systemctl reload moat")


def findings(site, host):
    report = json.loads(site.run(host, "moat doctor -w json")[1])
    return [f for f in report["findings"] if f["id"].startswith("sshd")]


def single_member(scratch):
    site = Site(scratch, "one", separate=True)
    init = form(site, "one", options="--ssh")
    init.logs("Configuration management must keep", DROP_IN, f"Include {CONFIG}.d/*.conf")
    reaches_state(site, "one", "ok")
    return site


@test("a PAM rule is reported, ten runs of doctor and a restart cause one failed login, and the fix works")
def pam_rule(scratch):
    site = single_member(scratch)
    seen = len(site.log("one"))
    same(findings(site, "one"), [])
    check("127.0.0.1:" not in site.log("one")[seen:], "the check's empty connections are logged")
    site.sh("one", PAM_ACCESS)
    for _ in range(10):
        (found,) = findings(site, "one")
        same(found["id"], "sshd-refuses-members")
        has(found["cause"], "PAM rule")
    site.sh("one", "systemctl restart moat")
    reaches_state(site, "one", "closed")
    has(site.log("one"), "sshd.check_failed")

    def failures():
        return site.sshd["one"].log().count("by PAM account configuration")

    same(failures(), 1)
    site.sh("one", f"touch -d '210 seconds ago' {RECORD}")
    wait_for(lambda: failures() == 2, WAIT_S, "the server's next login")
    eventually(site, "one", f"find {RECORD} -mmin -3 | grep .")
    site.sh("one", found["fix"])
    same(findings(site, "one"), [])
    reaches_state(site, "one", "ok")
    has(site.log("one"), "sshd.check_passed")


@test("the server notices each change that locks the members out, and doctor names it", tier="ci")
def changes(scratch):
    site = single_member(scratch)
    extra = f"{CONFIG}.d/extra.conf"
    for change, state, cause, undo in (
            (f"rm {DROP_IN}", "denied", "is missing", "true"),
            (f"chmod 600 {SCRIPT}", "denied", f"cannot read {SCRIPT}", "true"),
            (f"echo AllowUsers root >{extra}", "denied", "AllowUsers root", f"rm {extra}"),
            (f"echo HostKeyAlgorithms ecdsa-sha2-nistp256 >{extra}", "other_host_key", "HostKeyAlgorithms",
             "true"),
            (f"mv {LOCK} {LOCK}.old", "no_forwarding", f"{LOCK} is missing", f"mv {LOCK}.old {LOCK}")):
        change_sshd(site, "one", change)
        hang_up(site, "one")
        reaches_state(site, "one", state)
        (found,) = findings(site, "one")
        has(found["cause"], cause)
        site.sh("one", f"{undo} && {found['fix']}")
        same(findings(site, "one"), [])
        if state == "no_forwarding":
            hang_up(site, "one")
        reaches_state(site, "one", "ok")
    site.sh("one", "systemctl stop moat")
    same(findings(site, "one"), [])


@test("doctor on a client reports a member's failed check, which ends when sshd's port opens", tier="ci")
def closed_port(scratch):
    site = with_client(scratch, "one")
    site.sh("one", "systemctl stop moat")  # the rule would cut a check that is in progress
    site.sh("one", "nft 'add table ip f; add chain ip f in { type filter hook input priority 0; }; "
                   "add rule ip f in iif lo tcp dport 22 reject with tcp reset' && systemctl start moat")
    reaches_state(site, "one", "unreachable")
    (found,) = findings(site, "app")
    same(found["id"], "sshd-refuses-members")
    has(found["cause"], "sshd accepts no connections")
    site.sh("one", "nft delete table ip f")
    reaches_state(site, "one", "ok")
    same(findings(site, "app"), [])


@test("one dropped connection and a recent /run/nologin are no failures, but an old one is", tier="ci")
def passing_refusals(scratch):
    site = single_member(scratch)
    site.sh("one", "systemctl stop moat")
    change_sshd(site, "one", f"echo MaxStartups 1 >{CONFIG}.d/extra.conf")
    idle = site.start("one", f"bash -c 'exec 3<>/dev/tcp/{site.address('one')}/22; head -1 <&3; "
                             "until test -e release; do sleep 0.1; done'").logs("SSH-2.0")
    site.sh("one", "systemctl start moat")
    site.sshd["one"].logs("past MaxStartups")
    site.sh("one", "touch release")
    idle.ends()
    reaches_state(site, "one", "ok")

    site.sh("one", "echo 'account required pam_nologin.so' >>/etc/pam.d/sshd && echo booting >/run/nologin")
    site.sh("one", "systemctl restart moat")
    has(site.run("one", "moat doctor -w json")[1], "/run/nologin shows")
    check("sshd.check_failed" not in site.log("one"), site.log("one"))
    site.sh("one", f"test ! -e {RECORD} && touch -d '2 minutes ago' /run/nologin")
    reaches_state(site, "one", "closed")

    site.sh("one", f"printf 'denied a\\033[2Jb\\n' >{RECORD}")  # the server's account can write this
    has(site.run("one", "moat doctor")[1], "a\\x1b[2Jb")


@test("a repair of sshd does not restart a server that refuses the command's certificate", tier="ci")
def refused_certificate(scratch):
    site = single_member(scratch)
    change_sshd(site, "one", f"rm {DROP_IN}")
    site.sh("one", "cd /etc/moat/client && openssl req -new -x509 -key key.pem -subj /CN=other >cert.pem")
    stops = site.log("one").count("server.stopped")
    status, out, err = site.run("one", "moat join --ssh")
    same(status, 1, out + err)
    has(out + err, "Wrote " + DROP_IN, "cannot ask the server of one", "certificate")
    same(site.log("one").count("server.stopped"), stops)


@test("a member behind NAT finds its sshd on the loopback address", tier="ci")
def behind_nat(scratch):
    site = Site(scratch, "one", separate=True)
    site.sh("one", "moat init --ssh --members 1 --address 10.0.0.77 --behind-nat --ssh-port 2222")
    reaches_state(site, "one", "ok")
    same(findings(site, "one"), [])


@test("if sshd and moat have no algorithm in common, init prints the line to add", tier="ci")
def algorithms(scratch):
    site = Site(scratch, "one", separate=True)
    init = "moat init --ssh --members 1"
    change_sshd(site, "one", "printf '%s\\n' 'KexAlgorithms diffie-hellman-group16-sha512' "
                             f"'Ciphers aes128-cbc' >{CONFIG}.d/hard.conf")
    for keyword in ("KexAlgorithms diffie-hellman-group16-sha512,", "Ciphers aes128-cbc,"):
        errors = site.run("one", init)[2]
        has(errors, "no matching", keyword)
        check("PAM" not in errors, errors)
        site.sh("one", *suggested(errors, "sed"))
    site.sh("one", init)


@test("after sshd has cost the quorum, doctor's fix succeeds on each member and restores it", tier="ci")
def outage(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    form(site, *MEMBERS, options="--ssh")
    for host in MEMBERS:
        change_sshd(site, host, f"rm {DROP_IN}")
    site.on(MEMBERS, "systemctl restart moat")
    refused(site, "one", "moat ctl --command-timeout 1s put a 1")
    for host in MEMBERS:
        said = site.sh(host, "moat join --ssh 2>&1")
        has(said, "Wrote " + DROP_IN)
        check("sed -i" not in said, said)
    for host in MEMBERS:
        eventually(site, host, HEALTH)
    # With a quorum, a restart could cost connections that another sshd would not admit again.
    starts = site.log("two").count("server.stopped")
    change_sshd(site, "two", f"rm {DROP_IN}")
    has(site.sh("two", "moat join --ssh"), "will log in again within")
    same(site.log("two").count("server.stopped"), starts)
