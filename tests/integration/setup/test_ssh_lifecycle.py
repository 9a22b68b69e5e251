"""A cluster over SSH: obstacles to the move, the way back, other ports for sshd, and a long downtime."""

import re
import shlex

import preload
from harness import has, same, test
from hosts import FIREWALL, Site
from init_site import members, voters
from invited import form, tokens_of
from ssh_site import ETCDCTL, HEALTH, MEMBERS, eventually, refused, token, with_client

# With libfaketime, sshd's sandbox kills some logins.


@test("the move to port 22 waits for a member that is down, and cancels only unused member tokens",
      tier="soak")
def member_down(scratch):
    site = Site(scratch, *MEMBERS, "app", separate=True)
    form(site, *MEMBERS)
    for_member, for_client = token(site, "--member"), token(site)
    site.sh("three", "moat join --ssh && systemctl stop moat")
    eventually(site, "one", "moat ctl put a 1")
    refused(site, "two", "moat join --ssh", "the member three does not answer", "start or remove it")
    site.sh("two", "! id moat-forward && test ! -e /etc/moat/pki/member-hosts && moat ctl put a 2")
    site.sh("three", "systemctl start moat")
    eventually(site, "one", HEALTH)
    site.sh("one", "moat join --ssh")
    has(site.sh("two", "moat join --ssh"), "All members now connect through SSH")
    eventually(site, "one", "test $(moat ctl user list | grep -c invite-) = 1")
    refused(site, "app", f"moat join {for_member}", "cancelled")
    same(members(site, "one"), voters(*MEMBERS))
    site.sh("app", f"moat join {for_client} && moat ctl put a 3")


@test("join --ssh=false makes a client connect directly, also after a renewal", tier="ci")
def direct_client(scratch):
    site = with_client(scratch, "one")
    has(site.sh("app", "moat join --ssh=false"), "does not connect through the members' sshd")
    site.sh("app", "echo 'ProxyCommand false' >.ssh/config && moat join --renew && moat ctl put a 1")
    has(site.sh("app", f"{ETCDCTL} get a"), "a\n1\n")
    site.sh("app", "rm .ssh/config && moat join --ssh")
    site.only_port_22()
    site.sh("app", "moat ctl put a 2")


@test("init --restore --ssh=false turns a cluster over SSH into a direct one", tier="soak")
def direct_restore(scratch):
    site = Site(scratch, *MEMBERS, "app", separate=True)
    form(site, "one", options="--ssh")
    site.sh("app", f"moat join {token(site)} && moat ctl put key value")
    site.sh("one", "moat ctl snapshot save copy.db")
    site.lab.sh("scp -3 root@one:copy.db root@one:/etc/moat/recovery.key root@two:")
    site.switch_off("one")
    init = form(site, "two", "three", options="--restore copy.db --recovery-key recovery.key --ssh=false")
    site.on(("two", "three"), f"! id moat-forward && test ! -e /etc/moat/pki/member-hosts && {HEALTH}")
    site.sh("app", re.search("moat join --renew .*", init.log())[0])
    same(site.sh("app", f"moat ctl get key && {ETCDCTL} get key"), "key\nvalue\n" * 2)


@test("three members and a client use the ports of --ssh-port, also after a power cut", tier="soak")
def other_ports(scratch):
    site = Site(scratch, *MEMBERS, "app", separate=True)
    ports = dict(zip(MEMBERS, (2201, 2202, 2203)))
    # Port 22 stays open only for the admin host.
    rules = FIREWALL.replace("tcp dport 22 accept", "ip saddr 10.0.0.100 accept; tcp dport 2201-2203 accept")
    rules = rules.replace("sport 22", "sport 2201-2203")
    for host, port in ports.items():
        site.sh(host, f"printf 'Port 22\\nPort {port}\\n' >/etc/ssh/sshd_config.d/ports.conf && "
                      f"echo {shlex.quote(rules)} >/etc/nftables.conf && nft -f /etc/nftables.conf && "
                      "systemctl reload ssh")
        site.sshd[host].logs(f"port {port}.")
    init = site.start("one", f"moat init --ssh --ssh-port {ports['one']}")
    for host, word in zip(MEMBERS[1:], tokens_of(init, 2)):
        site.sh(host, f"moat join {word} --ssh-port {ports[host]}")
    same(init.ends(), 0, init.log())
    same(members(site, "one"), voters(*MEMBERS))
    has(site.sh("two", "moat join --ssh"), "already set up")
    site.sh("app", f"moat join {token(site)} --listen 12379 && {HEALTH}")
    site.switch_off(*MEMBERS)
    site.boot("two", "three")
    eventually(site, "app", f"moat ctl put a 1 && {ETCDCTL} put a 2")


def downtime(site, days):
    """Switch all hosts off. They boot with a later clock for sshd and for all that it starts."""
    library = preload.faketime_library("libfaketimeMT")
    clock = f"LD_PRELOAD={library} FAKETIME=+{days}d FAKETIME_DONT_FAKE_MONOTONIC=1"
    site.on(site.names, f"sed -i 's|^SetEnv|& {clock}|' /etc/ssh/sshd_config.d/lab.conf")
    site.switch_off(*site.names)
    preload.sshd_clock("/run/lab/clock.so", days * 86400)
    # libfaketime names its files in /dev/shm by process ID, and the hosts use the same IDs.
    site.lab.sh("sed -i 's|^exec|mount -t tmpfs none /dev/shm; & env LD_PRELOAD=/run/lab/clock.so|' "
                "/run/lab/boot")


@test("members and a client over SSH return after 400 days, at first without the CA's machine", tier="soak")
def long_downtime(scratch):
    site = with_client(scratch, *MEMBERS)
    site.only_port_22()
    site.sh("app", "moat ctl put a 1 && cp -r .config/moat old")
    expiry = site.lab.sh("date -d '399 days' +%Y%m%d").strip()
    expired = site.lab.key("postgres")
    site.sh("two", f"echo 'expiry-time=\"{expiry}\" {expired}' >/etc/ssh/postgres_keys")
    site.lab.sh("ssh -S none two true", "postgres")
    downtime(site, 400)
    site.boot("two", "three", "app")
    has(site.lab.run("ssh -S none two true", "postgres")[2], "Permission denied")  # by sshd's clock
    eventually(site, "app", "moat ctl get a | grep -x 1")
    site.boot("one")
    eventually(site, "app", "moat join --renew && ! cmp old/cert.pem .config/moat/cert.pem && "
                            "! cmp old/key.pem-cert.pub .config/moat/key.pem-cert.pub")
    for host in site.names:
        eventually(site, host, HEALTH)
