"""How many SSH connections commands open, and what doctor says when a member's SSH port refuses it."""

import json

from harness import WAIT_S, check, has, same, test, wait_for
from hosts import Site
from invited import form
from ssh_site import MEMBERS, eventually, token, with_client

NOTES = "/home/root/.config/moat/ssh-refusals"
CTL = "moat ctl --dial-timeout 20s --command-timeout 20s"
DOCTOR = "moat doctor --command-timeout 20s -w json"
EXEMPTIONS = ("ufw prepend allow from $a to any port 22 proto tcp", "ignoreip = 10.0.0.",
              "PerSourcePenaltyExemptList 10.0.0.", "10.0.0.1", "10.0.0.2", "10.0.0.3")
GROUP = 4242  # the commands that are counted run with this group, unlike the services beside them


def connections(site, host, line, members=MEMBERS):
    """Run a line, and return the number of SSH connections that it has opened to each member."""
    rules = "".join(f"meta skgid {GROUP} ip daddr {site.address(member)} tcp dport 22 "
                    "tcp flags == syn counter\n" for member in members)
    site.sh(host, f"cat >counted <<'END'\nset -e\n{line}\nEND\nnft -f - <<END\ntable ip counted {{\n"
                  f"chain out {{\ntype filter hook output priority 0\n{rules}}}\n}}\nEND")
    site.sh(host, f"setpriv --regid {GROUP} --clear-groups sh counted")
    listed = site.sh(host, "nft list table ip counted && nft delete table ip counted")
    return [int(rest.split()[0]) for rest in listed.split("counter packets ")[1:]]


def repeated(count, line):
    return f"for n in $(seq {count}); do {line}; done"


def ban(site, host, *sources):
    """Make port 22 reject these hosts, and cut their open connections."""
    addresses = ", ".join(map(site.address, sources))
    site.sh(host, "nft -f - <<END\ntable ip banned {\nchain in {\ntype filter hook input priority 0\n"
                  f"ip saddr {{ {addresses} }} tcp dport 22 reject with tcp reset\n}}\n}}\nEND")


def finding(report, name=None):
    """Return the text of doctor's findings with this name, or of all. None may give a member up."""
    for advice in ("--replace", "member remove", "moat recover", "lost for good"):
        check(advice not in report, advice, report)
    found = [each for each in json.loads(report)["findings"] if name in (None, each["id"])]
    check(found, name, report)
    return json.dumps(found)


@test("commands use the local member or a local port instead of SSH, and SSH if that fails", tier="ci")
def shortcuts(scratch):
    site = with_client(scratch, *MEMBERS)
    site.only_port_22()
    others = "moat join --renew; moat access export; moat ctl snapshot save copy.db"
    script = repeated(100, f"{CTL} put key $n") + "; " + others
    same(connections(site, "three", script), [0, 0, 0])
    same(sorted(connections(site, "app", f"{CTL} get key")), [0, 0, 1])
    same(connections(site, "app", f"{CTL} endpoint status --cluster"), [1, 1, 1])

    site.sh("app", "moat join --ssh --listen 12379")
    eventually(site, "app", "moat ctl --endpoints https://127.0.0.1:12379 get key")
    same(connections(site, "app", script + "; moat pki list"), [0, 0, 0])
    status = site.sh("app", f"{CTL} endpoint status")
    same(sorted(line.split(",")[0] for line in status.splitlines()),
         [f"https://{site.address(member)}:2379" for member in MEMBERS])

    site.sh("app", "systemctl stop moat-listen@root")
    same(sorted(connections(site, "app", f"{CTL} get key")), [0, 0, 1])
    stranger = "https://127.0.0.1:12379"
    site.start("app", f"moat server --data-dir other --auto-tls --listen-client-urls {stranger} "
                      f"--advertise-client-urls {stranger}")
    eventually(site, "app", f"moat ctl --insecure-skip-tls-verify --endpoints {stranger} put key other")
    same(site.sh("app", f"{CTL} get --print-value-only key 2>&1"), "100\n")
    site.sh("three", "systemctl stop moat")
    same(site.sh("three", f"{CTL} get --print-value-only key 2>&1"), "100\n")


@test("moat leave opens one SSH connection to each other member", tier="ci")
def leave(scratch):
    site = with_client(scratch, *MEMBERS)
    same(connections(site, "three", "moat leave --yes"), [1, 1, 0])


@test("root's service on a new learner renews without SSH, and a command asks a voter", tier="ci")
def learner(scratch):
    site = Site(scratch, "one", "two", separate=True)
    form(site, "one", options="--ssh")
    site.sh("two", f"moat join {token(site, '--member --standby')}")
    has(site.sh("two", "curl -k --cert .config/moat/cert.pem --key .config/moat/key.pem "
                       "https://127.0.0.1:2379/metrics"), "etcd_server_is_learner 1")
    site.sh("two", f"groupadd -g {GROUP} moat-client && useradd -rg moat-client moat-client")
    same(connections(site, "two", repeated(6, "moat join --renew --unprivileged"), ("one",)), [0])
    check(connections(site, "two", "moat join --renew", ("one",))[0] > 0, "no voter was asked")


@test("ten runs of doctor cause one refused login, and name the causes", tier="ci")
def refused_logins(scratch):
    site = with_client(scratch, *MEMBERS)
    same(connections(site, "app", f"{DOCTOR} || true"), [1, 1, 1])
    same(connections(site, "one", f"{DOCTOR} || true")[1:], [1, 1])
    allow_users = "echo 'AllowUsers root' >/etc/ssh/sshd_config.d/admins.conf"
    pam = ("rm /etc/ssh/sshd_config.d/admins.conf && "
           "echo 'account required pam_succeed_if.so user = root' >>/etc/pam.d/sshd")
    for fault, host, runs in ((allow_users, "one", 10), (pam, "app", 2)):
        site.sh("two", f"{fault} && systemctl reload ssh")
        eventually(site, "app", f"ssh-keyscan -t ed25519 {site.address('two')} | grep -q ed25519")
        same(connections(site, host, repeated(runs, f"{DOCTOR} >report$n || true"))[1:], [1, runs])
        for report in ("report1", f"report{runs}"):
            has(finding(site.sh(host, f"cat {report}"), "member-unreachable"), "member two",
                "the member is running", "AllowUsers", "PAM", "fail2ban", *EXEMPTIONS)
        has(site.sh(host, f"cat report{runs}"), f"unless you delete {NOTES}")

    for line in ("1", str(2**63 - 1), "x"):  # expired, in the future, and invalid
        site.sh("app", f"sed -i 's/^[0-9]*/{line}/' {NOTES}")
        same(connections(site, "app", f"{DOCTOR} || true")[1], 1, line)

    site.sh("one", "moat pki revoke app")
    revoked = f"rm -f {NOTES}; {DOCTOR}; grep -q '{site.address('one')} .*revoked' {NOTES}"
    eventually(site, "app", revoked)
    same(connections(site, "app", f"{DOCTOR} >report || true")[0], 0)
    has(site.sh("app", "cat report"), "revoked")
    site.sh("app", f"moat leave --yes && test ! -e {NOTES}")


@test("any number of commands cause one refused login at each member, until the notes end", tier="ci")
def refused_commands(scratch):
    site = with_client(scratch, *MEMBERS)
    site.only_port_22()
    extra = "/etc/ssh/sshd_config.d/admins.conf"

    def change_sshd(line, hosts):
        for host in hosts:
            site.sh(host, f"{line} && systemctl reload ssh")
            eventually(site, "app", f"ssh-keyscan -t ed25519 {site.address(host)} | grep -q ed25519")

    change_sshd(f"echo 'AllowUsers root' >{extra}", MEMBERS)
    get = "moat ctl --dial-timeout 3s --command-timeout 3s get key 2>said || true"
    wait_for(lambda: site.sh("app", f"{get}; cat {NOTES} || true").count("\n") == 3, WAIT_S, "the notes")
    same(connections(site, "app", f"{repeated(2, get)}; moat join --renew || true; {DOCTOR} || true"),
         [0, 0, 0])
    has(site.sh("app", "cat said"), "refuses this machine's SSH certificate", f"unless you delete {NOTES}")
    check(sum(connections(site, "app", f"MOAT_SSH_EXEMPT=1 {get}")) > 0, "an exempt command has waited")

    change_sshd(f"rm {extra}", ["two"])
    site.sh("app", f"cp {NOTES} notes")
    for line in f"rm {NOTES}", "touch .config/moat/key.pem-cert.pub", "touch .config/moat/route.pem":
        site.sh("app", "find .config/moat -type f | xargs touch -d '2 minutes ago' && "
                       f"cp notes {NOTES} && touch -d '1 minute ago' {NOTES} && {line} && {CTL} get key")

    site.sh("two", "echo 'account required pam_succeed_if.so user = root' >>/etc/pam.d/sshd")
    only_two = get.replace(" get ", f" --endpoints https://{site.address('two')}:2379 get ")
    age = f"sed -i \"s/^[0-9]*/$(($(date +%s) - 60))/\" {NOTES}"
    same(connections(site, "app", f"rm -f {NOTES}; " + repeated(3, f"{only_two}; {age}"))[1], 2)


@test("doctor and ctl name port 22's rate limit, and do not give up members that are running", tier="ci")
def rejected_connections(scratch):
    site = with_client(scratch, *MEMBERS)
    causes = ("rate limit", "fail2ban", "penalties", *EXEMPTIONS)
    site.sh("app", f"ip route add blackhole {site.address('two')}")
    has(finding(site.run("app", DOCTOR)[1], "member-down"), "the other members still have contact")
    site.sh("app", f"ip route delete blackhole {site.address('two')}")

    ban(site, "two", "app")
    has(finding(site.run("app", DOCTOR)[1], "member-unreachable"), "the member is running", *causes)
    has(site.sh("app", f"cat {NOTES}"), site.address("two"), "Connection refused")

    ban(site, "two", "one")
    wait_for(lambda: "The server on this machine reports" in site.run("one", "moat doctor")[1], WAIT_S,
             "the error of the local server")
    site.sh("one", f"rm -f {NOTES}")
    same(connections(site, "one", "moat doctor --command-timeout 5s -w json >report || true")[1], 0)
    has(finding(site.sh("one", "cat report")), *causes)

    ban(site, "three", "app", "one", "two")
    ban(site, "one", "app", "two", "three")
    has(finding(site.run("app", DOCTOR)[1], "endpoint-unreachable"), *causes)
    explained = "a rate limit or ban on their SSH port"
    wait_for(lambda: explained in site.run("one", "moat ctl get key")[2], WAIT_S, "the explanation")
    check("moat recover" not in site.run("one", "moat ctl get key")[2], "ctl suggests a recovery")
    for line in ("true", "systemctl restart moat"):  # after its start, a server does not list the members
        report = site.run("one", f"{line}; moat doctor --command-timeout 5s -w json")[1]
        has(finding(report, "no-quorum"), *causes)
