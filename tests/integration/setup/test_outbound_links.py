"""The links of outbound members behind real masquerading: to the centre, and to each other on a LAN."""

from harness import WAIT_S, check, wait_for
from invited import form
from layouts import ONE_LAN, STAR, all_serve, build, lay_out
from routes import both_routes

ADDRESSES = "/var/lib/moat/moat/peer-addresses"
COUNTER = ("nft 'add table inet seen; add chain inet seen in { type filter hook input priority -10; }; "
           "add rule inet seen in ip saddr 192.168.1.10 tcp flags == syn counter'")


@both_routes("two outbound members on one LAN keep a quorum without the centre, also after their restart",
             tier="soak", ssh_tier="ci")
def lan(scratch):
    site = build(scratch, ONE_LAN)
    for host, other in (("two", "three"), ("three", "two")):
        wait_for(lambda h=host, o=other: site.address(o) in site.run(h, f"cat {ADDRESSES}")[1], WAIT_S,
                 f"{host} to verify its neighbour")
    site.switch_off("one")
    all_serve(site, "two", "three")
    site.switch_off("two", "three")
    site.boot("two", "three")
    all_serve(site, "two", "three")


@both_routes("an outbound member serves again after its NAT changes address or forgets its mappings",
             tier="ci")
def nat_changes(scratch):
    site = build(scratch, STAR)
    for change in (site.router("two").change_address, site.router("three").forget_mappings):
        all_serve(site, *STAR)
        change()
    all_serve(site, *STAR)
    check("10.0.0." not in site.run("one", f"cat {ADDRESSES}")[1], "the centre has stored a NAT's address")


@both_routes("a stranger at another site's private address gets few connections and no credential", tier="ci")
def stranger(scratch):
    """The stranger runs a cluster of its own, so that it answers on every port."""
    site = lay_out(scratch, STAR, three=("b", "192.168.1.20"), stranger=("a", "192.168.1.20"))
    site.sh("stranger", f"moat init --members 1 {'--ssh' * scratch.over_ssh} && {COUNTER}")
    form(site, *STAR)

    def connections():
        return int(site.sh("stranger", "nft list table inet seen").split("counter packets ")[1].split()[0])

    wait_for(connections, WAIT_S, "an attempt at the address")
    first = connections()  # includes the attempts while three asked to be a member at that address
    site.router("three").change_address()  # the recovery outlasts several ordinary retries
    all_serve(site, *STAR)
    check(connections() <= first + 1, "the address is still dialed:", first, connections())
    check(not scratch.over_ssh or connections() < 5, "fail2ban could ban", connections(), "connections")
    check("192.168.1.20" not in site.run("two", f"cat {ADDRESSES}")[1], "the address counts as verified")
    seen = site.sshd["stranger"].log() + site.log("stranger")
    check("user moat-forward 192.168.1.10" not in seen and "two.moat.invalid" not in seen,
          "the stranger has seen a login or a certificate:\n", seen)


@both_routes("outbound members find a centre with a DNS name after its IP address has changed", tier="soak")
def centre_moves(scratch):
    site = lay_out(scratch, STAR)
    form(site, *STAR, options="--address one --behind-nat")
    site.sh("one", "ip address del 10.0.0.1/24 dev eth && ip address add 10.0.0.9/24 dev eth")
    site.lab.sh("hosts=$(sed 's/^10.0.0.1 one$/10.0.0.9 one/' /etc/hosts) && echo \"$hosts\" >/etc/hosts")
    all_serve(site, *STAR)
