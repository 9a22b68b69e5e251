"""The route of a cluster over SSH: its credentials, changed host keys, and the move to port 22."""

import json
import re
import shutil

from harness import MOAT, check, has, same, test, wait_for
from hosts import Site
from init_site import MEMBERS, members, voters
from invited import suggested, tokens_in, tokens_of
from previous_release import RELEASE_0_4, require
from ssh_site import HEALTH, eventually
from sshlab import WAIT_S

NEW_HOST_KEY = "rm /etc/ssh/ssh_host_* && for t in ecdsa ed25519; do " \
               "ssh-keygen -q -t $t -N '' -f /etc/ssh/ssh_host_${t}_key; done"
REJECT_SSH = "nft 'add table ip admins; add chain ip admins in {{ type filter hook input priority 0; }}; " \
             "add rule ip admins in ip saddr {} tcp dport 22 reject'"


def form(site, flags="--ssh", names=MEMBERS):
    first = site.start(names[0], f"moat init --members {len(names)} {flags}")
    for name, token in zip(names[1:], tokens_of(first, len(names) - 1)):
        site.sh(name, f"moat join {token}")
    same(first.ends(), 0, first.log())


def invite(site, flags="--user app --write '/app/*'"):
    return tokens_in(site.sh("etcd-1", f"moat invite --no-wait {flags}"))[0]


def fails(result, *parts):
    check(result[0] != 0, result[1])
    for part in parts:
        has(result[2], part)
    return result[2]


def change_host_keys(site, *names):
    """The reboot ends the sessions that began with the old keys."""
    for name in names:
        key = site.sh(name, NEW_HOST_KEY + "; cat /etc/ssh/ssh_host_ed25519_key.pub")
        site.lab.write("/etc/ssh/ssh_known_hosts", f"{name} {key}", mode="a")
    site.switch_off(*names)
    site.boot(*names)


@test("a changed host key is refused by members, clients and tokens until one command publishes it",
      tier="ci")
def changed_key(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    site.only_port_22()
    form(site)
    same(members(site), voters(*MEMBERS))
    site.lab.sh(f"moat join {invite(site)} && moat ctl put /app/a 1")
    change_host_keys(site, "etcd-3")
    third = "moat ctl --endpoints https://10.0.0.3:2379 get /app/a"
    fails(site.lab.run(third), "host key of 10.0.0.3", "moat join --ssh")
    wait_for(lambda: "host key of 10.0.0.3" in site.log("etcd-1"), WAIT_S, "the member's warning")
    logins = set(re.findall(r"Accepted publickey for moat-forward from (\S+)", site.sshd["etcd-3"].log()))
    check(logins <= {"10.0.0.3"}, "another machine has logged in", logins)

    has(site.sh("etcd-3", "moat join --ssh"), "The host key of etcd-3 is published")
    eventually(site, "etcd-3", HEALTH)
    has(site.lab.sh("moat join --renew && " + third), "/app/a")
    same(json.loads(site.sh("etcd-3", "moat join --ssh -w json"))["changed"], False)


@test("the only member's new host key reaches a client in a signed word, and a forged word is refused",
      tier="soak")
def only_member(scratch):
    site = Site(scratch, "etcd-1", separate=True)
    site.only_port_22()
    form(site, names=site.names)
    site.lab.sh(f"moat join {invite(site)}")
    unused = invite(site, "--user other --read /a")
    change_host_keys(site, "etcd-1")
    fails(site.lab.run(f"moat join {unused} --dir other"), "differs from the one in this token")
    command = re.search(r"moat join --renew .*", site.sh("etcd-1", "moat init --ssh"))[0]
    at = command.index("moatroute1.") + 31  # within the signature
    forged = command[:at] + ("M" if command[at] != "M" else "N") + command[at + 1:]
    fails(site.lab.run(forged), "no CA that this machine trusts")
    fails(site.lab.run(command[:-40]), "copy the whole word")
    site.lab.sh(command + " && moat ctl put /app/a 1")


@test("SSH certificates expire with the TLS ones, and a rotation replaces their CA but not that for logins",
      tier="soak")
def credentials(scratch):
    site = Site(scratch, "etcd-1", separate=True)
    form(site, names=site.names)
    site.sh("etcd-1", "moat pki ssh init")
    logins = site.sh("etcd-1", "cat /var/lib/moat-ca/ca/ssh-*/key.pem")

    def signer(directory, principal):
        text = site.sh("etcd-1", f"TZ=UTC ssh-keygen -Lf {directory}/key.pem-cert.pub")
        same(re.search(r"Principals:(.*)Critical", text, re.S)[1].split(), [principal])
        tls = site.sh("etcd-1", f"openssl x509 -noout -enddate -in {directory}/cert.pem").split("=")[1]
        ends = [int(site.lab.sh(f"date -u +%s -d '{date}'"))
                for date in (tls.strip(), re.search(r"Valid: before (\S+)", text)[1])]
        same(ends[1], ends[0] + 1)  # X.509 names the last valid second, and SSH the first invalid one
        return re.search(r"Signing CA: \S+ (\S+)", text)[1]

    def authority():
        found = {signer("/etc/moat/pki", "moat-member"), signer("/etc/moat/client", "moat-client")}
        accepted = site.sh("etcd-1", "ssh-keygen -lf /etc/moat/pki/forwarding-ca.pub")
        return found if found == set(re.findall(r"SHA256:\S+", accepted)) and len(found) == 1 else None

    before = authority()
    check(before, "sshd does not accept exactly the certificates' CA")
    rotation = site.start("etcd-1",
                          "moat pki rotate-ca --recovery-key /etc/moat/recovery.key --grace 0 --yes")
    same(rotation.ends(), 0, rotation.log())
    eventually(site, "etcd-1", "moat join --renew && test ! -e /var/lib/moat-ca/rotation")
    wait_for(lambda: authority() not in (None, before), WAIT_S, "the new CA alone")
    same(site.sh("etcd-1", "cat /var/lib/moat-ca/ca/ssh-*/key.pem"), logins)


@test("a running cluster moves to port 22 without a restart or a lost write, but not with an older member",
      tier="ci")
def move_to_ssh(scratch):
    site = Site(scratch, *MEMBERS, program=require(RELEASE_0_4), separate=True)
    form(site, "")
    site.lab.sh(f"/run/lab/installed join {invite(site)}")
    shutil.copy(MOAT, "/run/lab/new")
    for name in MEMBERS:
        if name == "etcd-3":
            fails(site.run("etcd-1", "moat join --ssh"), "etcd-3 runs an older release")
            site.sh("etcd-1", "! id moat-forward")
        site.sh(name, "ln -sf /run/lab/new /run/host/moat && systemctl restart moat && "
                      "if systemctl is-active moat-ca; then systemctl restart moat-ca; fi")
        eventually(site, "etcd-1", HEALTH + " && ! moat ctl level | grep 'not connected'")
    pids = [site.sh(name, "cat /run/host/moat*.pid") for name in MEMBERS]
    writer = site.start("etcd-2", "n=0; until [ -e stop ]; do n=$((n + 1)); sleep 0.1; "
                                  "moat ctl --endpoints https://10.0.0.2:2379 put n $n || exit; done")
    has(site.sh("etcd-2", "moat join --ssh"), "Keep its ports open")
    has(site.sh("etcd-1", "moat init --ssh"), "on: etcd-3")
    check("peer.over_ssh" not in site.log(*MEMBERS), "a member dials through SSH before all accept it")
    has(site.sh("etcd-3", "moat join --ssh"), "All members now connect through SSH")
    for name in MEMBERS:
        eventually(site, name, "! ss -Htn state established dst 10.0.0.0/24 dport = 2380 | grep .")
    site.lab.sh("/run/lab/installed join --renew")  # the older client ignores the route
    site.only_port_22()
    for name in MEMBERS:
        eventually(site, name, "moat join --renew && " + HEALTH)
    site.sh("etcd-2", "touch stop")
    same(writer.ends(), 0, writer.log())
    same(int(site.sh("etcd-3", "moat ctl get n --print-value-only")), writer.log().count("OK"))
    same([site.sh(name, "cat /run/host/moat*.pid") for name in MEMBERS], pids)


@test("a member that was off while another one joined forms a quorum with that member", tier="soak")
def absent_member(scratch):
    site = Site(scratch, *MEMBERS, "etcd-4", separate=True)
    site.only_port_22()
    form(site)
    token = invite(site, "--member")
    site.sh("etcd-3", "cp -a /etc/moat/pki earlier")
    site.sh("etcd-4", f"moat join {token}")
    eventually(site, "etcd-2", "moat leave --yes")
    site.switch_off("etcd-1")
    # The member's files are older than the join, and it cannot replace them.
    site.sh("etcd-3", "systemctl stop moat && cp -a earlier/. /etc/moat/pki && chmod a-w /etc/moat/pki && "
                      "systemctl start moat")
    eventually(site, "etcd-3", "moat ctl --endpoints https://10.0.0.3:2379 put a 1")
    site.sh("etcd-3", "! grep 10.0.0.4 /etc/moat/pki/member-hosts")


@test("the printed advice restores the quorum after all host keys have changed", tier="soak")
def all_keys(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    site.only_port_22()
    form(site)
    change_host_keys(site, *MEMBERS)
    site.on(MEMBERS, suggested(fails(site.run("etcd-2", "moat join --ssh"), "no member with a quorum"),
                               "sed ")[0])
    for name in MEMBERS:
        eventually(site, name, "moat join --ssh")
    site.switch_off(*MEMBERS)
    site.boot(*MEMBERS)
    eventually(site, "etcd-2", "moat join --renew && " + HEALTH)
    same(site.sh("etcd-2", "wc -l </etc/moat/pki/member-hosts"), "3\n")


@test("the move stops while sshd cannot reach a peer port, and continues after the fix", tier="soak")
def unreachable_peer_port(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    form(site, "")
    site.sh("etcd-2",
            "sed -i.whole 's|,https://127.0.0.1:2380||' /etc/moat/moat.yaml; systemctl restart moat")
    eventually(site, "etcd-1", HEALTH)
    site.sh("etcd-1", "moat join --ssh")
    for name in MEMBERS[1:]:
        fails(site.run(name, "moat join --ssh"), "10.0.0.2:2380 through SSH", "still connect directly")
    site.on(MEMBERS, "test ! -e /etc/moat/pki/member-hosts && moat ctl put a 1")
    site.sh("etcd-2", "mv /etc/moat/moat.yaml.whole /etc/moat/moat.yaml; systemctl restart moat")
    has(site.sh("etcd-2", "moat join --ssh"), "All members now connect through SSH")


@test("the move stops while other machines cannot reach the last member's sshd", tier="ci")
def unreachable_last_member(scratch):
    site = Site(scratch, *MEMBERS[:2], separate=True)
    form(site, "", site.names)
    site.sh("etcd-2", REJECT_SSH.format(site.address("etcd-1")))
    site.sh("etcd-1", "moat join --ssh")
    fails(site.run("etcd-2", "moat join --ssh"), "the CA's machine cannot reach", "blocking this machine",
          "still connect directly")
    site.on(site.names, "test ! -e /etc/moat/pki/member-hosts && moat ctl put a 1")
    site.sh("etcd-2", "nft delete table ip admins")
    has(site.sh("etcd-1", "moat join --ssh"), "once more on another member")  # the CA's machine is not enough
    has(site.sh("etcd-2", "moat join --ssh"), "All members now connect through SSH")


@test("the members' logins do not depend on the system's ssh_config", tier="ci")
def foreign_ssh_config(scratch):
    site = Site(scratch, *MEMBERS[:2], separate=True)
    form(site, "", site.names)
    site.on(site.names, "printf 'Host 10.0.0.*\\nProxyCommand false\\n' >/etc/ssh/ssh_config.d/site.conf")
    for name in site.names:
        site.sh(name, "moat join --ssh")
    site.only_port_22()
    site.switch_off(*site.names)
    site.boot(*site.names)
    eventually(site, "etcd-2", "moat ctl --endpoints https://10.0.0.2:2379 put a 1")


@test("the move finishes when all members run its command at once", tier="soak")
def move_at_once(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    form(site, "")
    site.on(MEMBERS, "moat join --ssh")
    for name in MEMBERS:
        eventually(site, name, "moat join --renew && test -e /etc/moat/pki/member-hosts")
    site.only_port_22()
    eventually(site, "etcd-2", HEALTH)


@test("join --ssh names the restart that a deleted lock file needs", tier="soak")
def deleted_lock(scratch):
    site = Site(scratch, "etcd-1", separate=True)
    form(site, names=site.names)
    fails(site.run("etcd-1", "rm /etc/moat/pki/port-2380.lock && moat join --ssh"), "systemctl restart moat")
    site.sh("etcd-1", "systemctl restart moat && moat join --ssh")


@test("members with host names move to port 22, and form a quorum after a power cut", tier="soak")
def named(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    first = site.start("etcd-1", "moat init --address etcd-1")
    for name, token in zip(MEMBERS[1:], tokens_of(first, 2)):
        site.sh(name, f"moat join {token} --address {name}")
    same(first.ends(), 0, first.log())
    site.on(MEMBERS, "moat join --ssh")
    site.only_port_22()
    eventually(site, "etcd-2", "moat join --renew && " + HEALTH)
    site.switch_off(*MEMBERS)
    site.boot(*MEMBERS[1:])
    eventually(site, "etcd-2", "moat ctl put a 1")
    check("peer.refused" not in site.log(*MEMBERS), "a member was reported as a copy")


@test("a member that was down while a host key was published gets that key with join --ssh", tier="soak")
def missed_key(scratch):
    site = Site(scratch, *MEMBERS, "etcd-4", separate=True)
    site.only_port_22()
    form(site)
    site.sh("etcd-4", f"moat join {invite(site, '--member --standby')}")
    site.switch_off("etcd-4")
    change_host_keys(site, "etcd-3")
    leader = json.loads(site.sh("etcd-3", "moat join --ssh -w json"))["member_id"]
    eventually(site, "etcd-1", f"moat ctl move-leader {leader} && moat ctl put a new")
    site.boot("etcd-4")
    wait_for(lambda: "also here if" in site.log("etcd-4"), WAIT_S, "the advice")
    site.sh("etcd-4", "moat join --ssh")
    eventually(site, "etcd-4", "moat ctl --endpoints https://10.0.0.4:2379 get a --consistency s | grep new")


@test("after an init without --ssh, repeating it with the flag prints tokens that work", tier="soak")
def forgotten_flag(scratch):
    site = Site(scratch, *MEMBERS, separate=True)
    site.only_port_22()
    direct = tokens_in(site.sh("etcd-1", "moat init --no-wait"))
    fails(site.run("etcd-2", f"moat join {direct[0]}"), "moat init --ssh")
    # The first attempt prepares sshd, but cannot finish the move.
    site.sh("etcd-1", "nft insert rule inet only22 in ip daddr 127.0.0.1 tcp dport 2380 drop")
    fails(site.run("etcd-1", "moat init --ssh --no-wait"), "still connect directly")
    site.sh("etcd-1", "nft flush ruleset && nft -f /etc/nftables.conf")
    form(site)
    same(members(site), voters(*MEMBERS))


@test("a member moves and is repaired although its own name leads to an address without sshd", tier="soak")
def own_name_on_loopback(scratch):
    site = Site(scratch, "etcd-1", separate=True)
    site.sh("etcd-1", "rm /etc/hosts && printf '127.0.0.1 localhost\\n127.0.1.1 etcd-1\\n' >/etc/hosts && "
                      "echo ListenAddress 10.0.0.1 >/etc/ssh/sshd_config.d/address.conf")
    site.switch_off("etcd-1")
    site.boot("etcd-1")
    form(site, "--address etcd-1", site.names)
    has(site.sh("etcd-1", "moat join --ssh && moat join --ssh"), "now connect through SSH", "already set up")
    site.only_port_22()
    site.lab.sh(f"moat join {invite(site)} && moat ctl put /app/a 1")
