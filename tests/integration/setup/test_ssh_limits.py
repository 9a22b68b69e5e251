"""Members and clients of a cluster from `moat init --ssh` stay within the limits of a defended sshd.

tests/unit/ssh/client/retry.c has the pauses themselves, and tests/deb runs the real ufw and fail2ban.
"""

import time

from harness import WAIT_S, check, has, same, test, wait_for
from hosts import Site
from ssh_site import ETCDCTL, HEALTH, eventually, refused, with_client

DENY = ("printf '%s\\n' 'account [success=1 default=ignore] pam_succeed_if.so user = root' "
        "'account requisite pam_deny.so' | cat - /etc/pam.d/sshd >pam && cp pam /etc/pam.d/sshd")
# A program that retried once a second would make ten attempts in this time. A slow machine makes
# fewer, so the upper limits below hold at any speed.
OBSERVE_S = 10


def reject(site, host, *sources):
    """Reject new connections to port 22 from these hosts, as ufw does, and count them."""
    rules = "".join(f"add rule ip limit22 in ip saddr {site.address(name)} tcp dport 22 "
                    f'tcp flags == syn counter reject comment "{name}"; ' for name in sources)
    site.sh(host, "nft 'add table ip limit22; "
                  "add chain ip limit22 in { type filter hook input priority 0; }; " + rules + "'")


def rejected(site, host, source):
    line = site.sh(host, f"nft list table ip limit22 | grep 'comment \"{source}\"'")
    return int(line.split("packets ")[1].split()[0])


def cut_sessions(site, host, *sources):
    """End the processes of sshd that serve these hosts. The end of one can end the other."""
    for name in sources:
        found = site.sh(host, f"ss -Htnp sport = :22 dst {site.address(name)} | grep -o 'pid=[0-9]*'")
        site.run(host, "kill " + " ".join(found.replace("pid=", "").split()))


@test("a member and a local port that port 22 rejects make few attempts, and return by themselves", tier="ci")
def rejected_connections(scratch):
    site = with_client(scratch, "one", "two", "three")
    site.sh("app", "moat join --ssh --listen 12379")
    for source in ("one", "app"):
        eventually(site, "two", f"ss -Htn sport = :22 dst {site.address(source)} | grep .")
    reject(site, "two", "one", "app")
    begun = time.monotonic()
    cut_sessions(site, "two", "one", "app")
    wait_for(lambda: rejected(site, "two", "one") and rejected(site, "two", "app"), 2 * WAIT_S, "attempts")
    time.sleep(OBSERVE_S)
    for source in ("one", "app"):
        count = rejected(site, "two", source)
        check(count <= 3 + (time.monotonic() - begun) / 10, source, count)
    site.sh("two", "nft delete table ip limit22")
    eventually(site, "two", "ss -Htn sport = :22 dst 10.0.0.1 | grep .")
    eventually(site, "two", HEALTH)


@test("a command that port 22 rejects names the rate limit and --listen, and tries at most twice", tier="ci")
def rejected_command(scratch):
    site = with_client(scratch, "one")
    reject(site, "one", "app")
    refused(site, "app", "moat ctl get a", "Connection refused", "rate limit", "--listen")
    check(rejected(site, "one", "app") <= 2, rejected(site, "one", "app"))


@test("a login that PAM refuses is not repeated by a command, and only once by a member", tier="ci")
def refused_by_pam(scratch):
    site = with_client(scratch, "one", "two", "three")
    sshd = site.sshd["two"]

    def logins(source):
        return sshd.log().count(f"Failed publickey for moat-forward from {site.address(source)} ")

    site.sh("two", DENY + " && echo 'LogLevel VERBOSE' >/etc/ssh/sshd_config.d/log.conf && kill -HUP 1")
    sshd.logs_exactly(3, "Server listening on 0.0.0.0")
    refused(site, "app", "moat ctl --endpoints https://10.0.0.2:2379 get a",
            "closed the connection during the login", "moat doctor")
    same(logins("app"), 1)
    cut_sessions(site, "two", "three")
    # sshd also closes a connection when it is stopped, so a member tries once more.
    wait_for(lambda: logins("three") == 2, 2 * WAIT_S, "the member's logins")
    time.sleep(OBSERVE_S + 2)
    same(logins("three"), 2)
    has(site.log("three"), "sshd on 10.0.0.2 closed the connection during the login")
    # The connection from the restarted member ends a pause of 12 minutes.
    site.sh("two", "sed -i 1,2d /etc/pam.d/sshd && systemctl restart moat")
    eventually(site, "two", "ss -Htn sport = :22 dst 10.0.0.3 | grep .")


@test("a member that a repaired sshd has refused returns without a restart of either server", tier="ci")
def repaired(scratch):
    site = with_client(scratch, "one", "two", "three")
    site.sh("two", "rm /etc/ssh/sshd_config.d/00-moat-forward.conf && kill -HUP 1")
    site.sshd["two"].logs_exactly(3, "Server listening on 0.0.0.0")
    eventually(site, "one", "moat ctl move-leader $(moat ctl member list | grep ' one,' | cut -d, -f1)")
    cut_sessions(site, "two", "three")
    wait_for(lambda: "10.0.0.2 refuses this machine's SSH" in site.log("three"), 2 * WAIT_S, "the refusal")
    seen = len(site.log("three"))
    check("Restarted" not in site.sh("two", "moat join --ssh 2>&1"), "the server was restarted")
    wait_for(lambda: "established TCP" in site.log("three")[seen:], 2 * WAIT_S, "the link")


@test("a member that all others refuse makes at most two logins at each, even with doctor", tier="ci")
def refused_everywhere(scratch):
    site = with_client(scratch, "one", "two", "three")
    site.on(("two", "three"), "echo 'AllowUsers root' >/etc/ssh/sshd_config.d/users.conf && kill -HUP 1")
    for host in ("two", "three"):
        site.sshd[host].logs_exactly(3, "Server listening on 0.0.0.0")
    site.sh("one", "systemctl restart moat")
    wait_for(lambda: site.log("one").count("refuses this machine's SSH certificate") >= 4, WAIT_S,
             "the refusals")
    for _ in range(2):
        report = site.run("one", "moat doctor")[1]
        has(report, "The server on this machine reports this")
        check("missed a rotation" not in report, report)
    for host in ("two", "three"):  # the server's login, and that of the CA's service
        count = site.sshd[host].log().count("User moat-forward from 10.0.0.1 not allowed")
        check(1 <= count <= 2, host, count)


@test("a login that is refused because the machine boots is repeated soon", tier="ci")
def booting(scratch):
    site = with_client(scratch, "one")
    site.sh("app", "moat join --ssh --listen 12379 && moat ctl put a 1")
    site.sh("one", "echo 'System is booting up.' >/run/nologin && "
                   "sed -i '1i account required pam_nologin.so' /etc/pam.d/sshd")
    cut_sessions(site, "one", "app")
    wait_for(lambda: site.run("app", f"{ETCDCTL} --command-timeout 1s get a")[0] != 0 and
             "by PAM account configuration" in site.sshd["one"].log(), WAIT_S, "a refusal")
    site.sh("one", "rm /run/nologin")
    wait_for(lambda: site.run("app", f"{ETCDCTL} get a")[0] == 0, 2 * WAIT_S, "the local port")


@test("a tunnel keeps within sshd's limits unless it is exempt, and its service does not exit on a refusal",
      tier="ci")
def tunnels(scratch):
    site = Site(scratch, "gate", "polite", "exempt", "service", separate=True)
    site.sh("gate", "echo 'LogLevel VERBOSE' >/etc/ssh/sshd_config.d/log.conf && kill -HUP 1")
    sshd = site.sshd["gate"]
    sshd.logs_exactly(2, "Server listening on 0.0.0.0")
    reject(site, "gate", "polite", "exempt")
    tunnel = ("ssh-keygen -q -t ed25519 -N '' -f key && {} moat tunnel -N -i key "
              "-o StrictHostKeyChecking=accept-new -L 81:localhost:80 root@gate")
    begun = time.monotonic()
    site.start("polite", tunnel.format("")).logs("Connection refused")
    site.start("exempt", tunnel.format("MOAT_SSH_EXEMPT=1"))
    service = site.start("service", tunnel.format("NOTIFY_SOCKET=@none"))
    service.logs("Permission denied", "in 12 minutes")
    wait_for(lambda: rejected(site, "gate", "exempt") > 12, WAIT_S, "quick attempts")
    count = rejected(site, "gate", "polite")
    check(count <= 2 + (time.monotonic() - begun) / 16, count)
    check(service.alive(), service.log())
    same(sshd.log().count(f"Connection from {site.address('service')} "), 1)
