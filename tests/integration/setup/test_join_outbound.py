"""moat join makes a member outbound if the cluster cannot reach it, and --address makes it reachable."""

import json
import re

from harness import WAIT_S, check, has, same, test
from hosts import Site
from init_site import members, voters
from invited import form, tokens_in, tokens_of
from layouts import ONE_LAN, STAR, TWO_REACHABLE, add_member, all_serve, build, enrol, lay_out
from mailbox_peer import Newcomer, Unattended
from previous_release import LAST_RELEASE, require
from routes import both_routes
from ssh_site import eventually, refused, token

CENTRE = "https://10.0.0.1:2379"
OWN = "https://127.0.0.1:2379"
UFW_LIMIT = 6  # `ufw limit` rejects this connection, if all come within 30 s


def peer_urls(site):
    listed = json.loads(site.sh("one", "moat ctl member list -w json"))["members"]
    return {member["name"]: member["peerURLs"][0] for member in listed}


def endpoints(site, host):
    settings = site.sh(host, "moat join --renew >/dev/null && cat ~/.config/moat/client.yaml")
    return sorted(re.findall(r'^  - "(.*)"', settings, re.M))


def issuer_hosts(site, host):
    text = site.sh(host, "openssl x509 -in /etc/moat/pki/cert.pem -noout -ext nameConstraints")
    return re.findall(r"(?:DNS|IP):([^/\s]+)", text)


def firewall(site, host, rule):
    site.sh(host, "nft 'add table inet test; add chain inet test in { type filter hook input priority -1; };"
                  f"add rule inet test in {rule}'")


def count_connections(site, host, source):
    firewall(site, host, f"ip saddr {source} tcp flags == syn counter")


def counted(site, host):
    return int(site.sh(host, "nft list table inet test").split("counter packets ")[1].split()[0])


def first_member(site):
    site.sh("one", "moat init --members 1")


@both_routes("two sites with the same private address join by themselves, and clients use only the centre",
             tier="ci")
def star(scratch):
    site = lay_out(scratch, STAR, app="a")
    init = site.start("one", "moat init")
    tokens = tokens_of(init, 2)
    joins = [site.start("two", f"moat join {tokens[0]}"),
             site.start("three", f"moat join -w json {tokens[1]} >result")]
    for program in (*joins, init):
        same(program.ends(2 * WAIT_S), 0, program.log())
    ports = "TCP port 22" if site.over_ssh else "TCP ports 2379 and 2380"
    joins[0].logs("two is an outbound member", f"cannot reach {ports} at 192.168.1.10",
                  "moat join --address 192.168.1.10", "If one is lost, the cluster stops")
    has(joins[0].log() + joins[1].log(), "The member one could not connect to this machine at 192.168.1.10:")
    same(json.loads(site.sh("three", "cat result"))["outbound"], True)
    same(members(site, "one"), voters(*STAR))
    same(peer_urls(site), {"one": "https://10.0.0.1:2380", "two": "https://two.moat.invalid:2380",
                           "three": "https://three.moat.invalid:2380"})
    all_serve(site, *STAR)
    enrol(site, "app")
    same((endpoints(site, "app"), endpoints(site, "one")), ([CENTRE], [CENTRE]))
    same(endpoints(site, "two"), [CENTRE, OWN])
    has(site.sh("two", f"moat join {tokens[0]}"), "already joined", "two is an outbound member")
    refused(site, "two", "moat join --address 192.168.1.10", "of the outbound member three", "--behind-nat")


@test("two members behind one NAT join within the connections that `ufw limit ssh` admits", tier="soak")
def rate_limit(scratch):
    site = lay_out(scratch, ONE_LAN, ssh=True)
    count_connections(site, "one", site.router("two").address)
    form(site, *ONE_LAN)
    all_serve(site, *ONE_LAN)
    check(counted(site, "one") < UFW_LIMIT, counted(site, "one"), site.sshd["one"].log())


@both_routes("a stranger at the newcomer's address gets few connections, and no login", tier="soak")
def stranger(scratch):
    site = lay_out(scratch, {"one": None, "two": "a"}, stranger=None)
    site.sh("stranger", "ip address add 192.168.1.10/32 dev eth && "
                        "moat init --members 1 --address 192.168.1.10")
    site.sh("one", "ip route add 192.168.1.10 via 10.0.0.3")
    first_member(site)
    count_connections(site, "stranger", "10.0.0.1")
    has(add_member(site, "two"), "two joins as an outbound member")
    attempts = counted(site, "stranger")
    check(0 < attempts < UFW_LIMIT, attempts)
    check(not re.search(r"moat-forward (from )?10\.0\.0\.1 ", site.sshd["stranger"].log()), "a login")
    site.sh("one", "systemctl restart moat")
    all_serve(site, "one", "two")
    same(counted(site, "stranger"), attempts, "the attempts have not ended with the fallback")


@both_routes("a closed firewall is reported, and --address makes the member reachable once it is open",
             tier="soak")
def closed_firewall(scratch):
    site = lay_out(scratch, {"one": None, "two": None, "three": None})
    port = 22 if site.over_ssh else 2380
    form(site, "one", "two")
    firewall(site, "three", f"ip saddr 10.0.0.2 tcp dport {port} ct state new drop")  # one can connect
    has(add_member(site, "three"), f"The member two could not connect to this machine at 10.0.0.3:{port}",
        "run: moat join --address 10.0.0.3")
    all_serve(site, "one", "two", "three")
    site.sh("three", "nft delete table inet test")
    has(site.sh("three", "moat join --address 10.0.0.3"), "three is no longer an outbound member")
    same(peer_urls(site)["three"], "https://10.0.0.3:2380")
    same(issuer_hosts(site, "three")[:2], ["10.0.0.3", "localhost"])
    same(endpoints(site, "three"), [f"https://10.0.0.{n}:2379" for n in (1, 2, 3)])
    eventually(site, "one", "moat ctl endpoint health --cluster")


@both_routes("an outbound member survives a new LAN address and a failed --address, and follows a forwarding",
             tier="soak")
def changed_address(scratch):
    site = build(scratch, TWO_REACHABLE)
    site.plug("three", ("a", "192.168.1.77"))
    site.sh("three", "systemctl restart moat")
    has(site.sh("three", "systemctl stop moat && moat join"), "three is serving")
    eventually(site, "three", "moat ctl put a 1")

    for status in (0, 1):  # the second command tries to make the member reachable
        move = site.start("three", "moat join --address 192.168.1.77")
        same(move.ends(4 * WAIT_S), status, move.log())
        move.logs("three is still an outbound member", "192.168.1.77")
        has(site.sh("one", "moat ctl member list"), "three.moat.invalid:2379,https://192.168.1.77:2379")
        check("192.168.1.77" in issuer_hosts(site, "three"), "the issuer lacks the new LAN address")
        check(OWN in endpoints(site, "three"), "the client directory lacks its own member")
        all_serve(site, *TWO_REACHABLE)

    router = site.router("three")
    router.forward_ports("192.168.1.77", 22, 2379, 2380)
    has(site.sh("three", f"moat join --address {router.address} --behind-nat"), "no longer an outbound")
    same(peer_urls(site)["three"], f"https://{router.address}:2380")
    all_serve(site, *TWO_REACHABLE)


@both_routes("a member stays outbound if only its LAN reaches the address of --address", tier="soak")
def lan_only(scratch):
    site = build(scratch, ONE_LAN)
    eventually(site, "one", "moat ctl move-leader three")
    move = site.start("two", f"moat join --address {site.address('two')}")
    same(move.ends(4 * WAIT_S), 1, move.log())
    move.logs("two is still an outbound member", "cannot connect to")
    site.switch_off("three")
    all_serve(site, "one", "two")


@test("a star switches to SSH, and a leaf then becomes reachable", tier="soak")
def switched(scratch):
    site = Site(scratch, *STAR, separate=True, behind=STAR)
    form(site, *STAR)
    for host in STAR:
        site.sh(host, "moat join --ssh")
    site.only_port_22(*STAR)
    all_serve(site, *STAR)
    router = site.router("two")
    router.forward_ports(site.address("two"), 22, hairpin=True)
    has(site.sh("two", f"moat join --address {router.address} --behind-nat"), "no longer an outbound")
    site.switch_off("one")
    all_serve(site, "two", "three")


@test("a member does not move while it is the only link between the other voters", tier="soak")
def only_link(scratch):
    site = build(scratch, TWO_REACHABLE)
    firewall(site, "one", f"ip saddr {site.router('three').address} drop")
    eventually(site, "two", "moat doctor | grep 'link between .* is down'")
    site.sh("two", "ip address add 10.0.0.77/24 dev eth")
    refused(site, "two", "moat join --address 10.0.0.77", "would cost the quorum", "connect the other voters")
    all_serve(site, "two")


@test("a newcomer does not become outbound because a member has just died", tier="soak")
def member_died(scratch):
    site = build(scratch, dict.fromkeys(("one", "two", "three", "four", "five")), spare=None)
    invitation = token(site, "--member")
    eventually(site, "one", "moat ctl move-leader one")
    site.switch_off("five")
    said = site.sh("spare", f"moat join {invitation}")
    same(peer_urls(site)["spare"], f"https://{site.address('spare')}:2380", said)


@test("after an init behind NAT by mistake, init with the public address prints tokens that work",
      tier="soak")
def moved_founder(scratch):
    site = lay_out(scratch, {"one": "a", "two": "a", "three": None})
    old = tokens_in(site.sh("one", "moat init --no-wait"))
    refused(site, "three", f"moat join {old[0]}", "192.168.1.10 is a private address", "--behind-nat")
    router = site.router("one")
    router.forward_ports(site.address("one"), 2379, 2380, hairpin=True)
    new = tokens_in(site.sh("one", f"moat init --no-wait --address {router.address} --behind-nat"))
    same((len(new), set(old) & set(new)), (2, set()))
    has(site.sh("two", f"moat join {new[0]}"), "two is an outbound member")  # on the first member's LAN
    site.sh("three", f"moat join {new[1]}")
    all_serve(site, "one", "two", "three")


@test("after an init behind NAT by mistake, the machine leaves, and joins another cluster", tier="soak")
def start_over(scratch):
    site = lay_out(scratch, {"one": None, "two": "a"})
    site.sh("two", "moat init --no-wait && moat leave --yes --force")
    first_member(site)
    has(add_member(site, "two"), "two is an outbound member")
    has(site.run("two", "moat doctor")[1], "/var/lib/moat-ca", "this machine uses another cluster")


@test("with --address or --host, a newcomer behind NAT fails, and is told which port was unreachable",
      tier="soak")
def no_fallback(scratch):
    site = lay_out(scratch, {"one": None, "two": "a"})
    first_member(site)
    refused(site, "one", "moat invite --no-wait --member --host two.moat.invalid", "reserved for outbound")
    bound = token(site, "--member --host 192.168.1.10")
    refused(site, "two", f"moat join --address two.moat.invalid {bound}", "reserved for outbound")
    refused(site, "two", f"moat join {bound}", "could not connect to this machine at 192.168.1.10:2380",
            "use a token without --host")
    site.sh("one", "moat invite --cancel $(moat invite --list -w json | jq -r '.invitations[0].id')")
    site.sh("two", "moat leave --yes")
    free = token(site, "--member")
    refused(site, "two", f"moat join --address 192.168.1.10 {free}", "leave --address out")
    has(site.sh("two", f"moat join {free}"), "two is an outbound member")


@test("a join that is killed after its fallback resumes, with a name that is no DNS label", tier="soak")
def interrupted(scratch):
    site = lay_out(scratch, {"one": None, "two": "a"})
    first_member(site)
    join = f"moat join --name DB_2.site {token(site, '--member')}"
    firewall(site, "one", "tcp dport 2380 drop")  # keeps the first command from finishing
    site.start("two", f"echo $$ >pid && exec {join}")
    eventually(site, "two", "grep -q outbound /etc/moat/setup.json")
    site.sh("two", "kill -KILL $(cat pid)")
    site.sh("one", "nft delete table inet test")
    said = site.sh("two", join)
    check("could not connect" not in said, "the address was tried again", said)
    check(re.fullmatch(r"https://db-2-site-[0-9a-f]{8}\.moat\.invalid:2380", peer_urls(site)["DB_2.site"]),
          peer_urls(site))
    all_serve(site, "one", "two")


@test("a machine without sshd joins a cluster over SSH as an outbound member", tier="soak")
def without_sshd(scratch):
    site = lay_out(scratch, TWO_REACHABLE, ssh=True)
    form(site, "one", "two")
    # The host needs its sshd for the test's logins, so a new PID namespace hides that process.
    hidden = "unshare --mount --pid --fork --mount-proc"
    joining = site.start("three", f"{hidden} sh -c 'moat join --dir m {token(site, '--member')}'")
    joining.logs("sshd is not running on this machine", "three is a voter", "start sshd")
    all_serve(site, *TWO_REACHABLE)
    check("three" not in site.sh("one", "cat /etc/moat/pki/member-hosts"), "three has published a host key")
    check("sshd.check_failed" not in joining.log() and "Warning" not in joining.log(), joining.log())


@test("a newcomer that an outbound member cannot reach becomes outbound too", tier="soak")
def private_to_centre(scratch):
    site = build(scratch, {"one": None, "two": "a"}, three=None, four=None)
    firewall(site, "three", f"ip saddr {site.router('two').address} ct state new drop")
    has(add_member(site, "three"), "The member two could not connect to this machine at 10.0.0.3:2380")
    check("outbound" not in add_member(site, "four"), "every member can reach four")
    all_serve(site, "one", "two", "three", "four")


@test("an outbound member is refused while a member or the CA runs the last release", tier="soak")
def older_release(scratch):
    site = Site(scratch, "one", "two", program=require(LAST_RELEASE), behind={"one": None, "two": "a"})
    upgrade = "ln -sf /run/lab/bin/moat /run/host/moat"
    first_member(site)
    site.sh("two", upgrade)
    old = token(site, "--member")
    refused(site, "two", f"moat join {old}", "0.6 or later on the CA's machine")
    site.sh("one", f"{upgrade} && systemctl restart moat-ca")
    eventually(site, "one", "moat ctl get --prefix /_moat/invite/ | grep -q admits_outbound")
    refused(site, "two", f"moat join {old}", "cannot add an outbound member", "one runs moat 0.5.0")
    same(members(site, "one"), voters("one"))
    site.sh("one", "systemctl restart moat")
    has(site.sh("two", f"moat join {old}"), "two is an outbound member")


@test("an outbound member's issuer never has another member's host")
def admission(scratch):
    cluster = Unattended(scratch)
    cluster.attend()
    first, second = (Newcomer(cluster, cluster.invite("--member"), label) for label in ("first", "second"))

    def outbound(newcomer, name, lan):
        return newcomer.request(name, f"{name}.moat.invalid", bound=True,
                                client_url=f"https://{lan}:7000")

    def hosts(granted):
        return cluster.sh("openssl x509 -noout -ext nameConstraints", said=granted["issuer_cert"])

    for host in ("c.moat.invalid", "x.b.moat.invalid", "moat.invalid", "invalid"):
        has(first.request("b", host).answer("refused")["note"], "is reserved", "only b.moat.invalid")
    has(first.request("b", "b.moat.invalid").answer("refused")["note"], "needs an IP address")
    has(cluster.lab.run("moat pki names --dir ca --san moat.invalid", "ann")[2], "reserved for outbound")

    granted = outbound(first, "b", "192.168.1.10").answer("granted")
    has(hosts(granted), "DNS:b.moat.invalid", "IP:192.168.1.10")
    answer = second.request("c", "192.168.1.10").answer("refused")
    has(answer["note"], "LAN address in the certificate of the outbound member b")
    same(answer["address_taken"], True)
    same(outbound(second, "b", "192.168.1.11").answer("refused")["name_taken"], True)

    second.request("c", "192.168.1.11", bound=True).answer("pending")  # b must start first
    granted = outbound(first, "d", "192.168.1.11").answer("granted")
    check("192.168.1.11" not in hosts(granted), hosts(granted))
