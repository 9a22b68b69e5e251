"""What differs in the life of a cluster with outbound members.

The other lifecycle tests also run behind NAT: see routes.py."""

import json

from harness import WAIT_S, has, same, wait_for
from init_site import members, voters
from invited import tokens_in
from layouts import FIVE, ONE_LAN, OWN_CTL, STAR, add_member, all_serve, build, enrol
from quorum_howto import install_unit
from routes import both_routes
from ssh_site import eventually, refused

COPY = "runs on another machine"
PORTS = (22, 2379, 2380)


def term(site, host):
    return json.loads(site.sh(host, f"{OWN_CTL} endpoint status -w json"))[0]["Status"]["raftTerm"]


def has_voters(site, host, *names):
    wait_for(lambda: members(site, host) == voters(*names), WAIT_S, f"the voters {names}")


def copy_key(site, host):
    site.lab.sh(f"cp -p {site.disk('one')}/etc/moat/recovery.key {site.disk(host)}/home/root/key")


def move_ca(site, host):
    copy_key(site, host)
    site.sh(host, "moat pki recover --recovery-key key --yes --force")


def await_revoked(site, ca, member):
    eventually(site, ca, "moat pki list -w json | jq -e "
                         f"'any(.machines[]; .member == \"{member}\" and .state == \"revoked\")'")


@both_routes("in a star, a leaf leaves, but not the centre, a stopped leaf, or a leaf through its copy",
             tier="ci")
def star_leaves(scratch):
    site = build(scratch, STAR, copy="c")
    before = term(site, "one")
    refused(site, "one", "moat leave --yes", "lose its quorum", "cannot connect to each other",
            "moat invite --member")
    refused(site, "one", "moat init --address 10.0.0.9 --behind-nat", "would not learn its new",
            "make an outbound member reachable")
    same(term(site, "one"), before, "a refused command has caused an election")

    site.sh("three", "systemctl stop moat")
    site.copy("three", "copy")
    site.sh("three", "systemctl start moat")
    all_serve(site, *STAR)
    site.boot("copy")
    eventually(site, "copy", "! systemctl is-active moat")
    same(site.address("copy"), site.address("three"))
    refused(site, "copy", "moat join", COPY)
    site.sh("three", "systemctl stop moat")  # the copy remembers what it is
    has(site.sh("copy", "moat leave --yes --force"), COPY)
    site.sh("three", "systemctl start moat")
    same(members(site, "one"), voters(*STAR))
    all_serve(site, "three")

    site.sh("two", "systemctl stop moat")
    refused(site, "two", "moat leave --yes", "may be a copy")
    refused(site, "three", "moat leave --yes", "these voters are down: two")
    site.sh("two", "systemctl start moat")
    all_serve(site, *STAR)
    has(site.sh("two", "moat leave --yes"), "two has left the cluster")
    same(members(site, "three"), voters("one", "three"))
    await_revoked(site, "one", "two")


@both_routes("the last reachable member leaves only with --force, and the members on one LAN continue",
             tier="soak")
def last_reachable(scratch):
    site = build(scratch, ONE_LAN)
    move_ca(site, "two")
    refused(site, "one", "moat leave --yes", "all other voters are outbound members", "--force")
    has(site.sh("one", "moat leave --yes --force"), "one has left the cluster")
    all_serve(site, "two", "three")
    same(members(site, "three"), voters("two", "three"))


@both_routes("of five members, one reachable member leaves, and then the other cannot", tier="soak")
def five(scratch):
    site = build(scratch, FIVE)
    eventually(site, "two", "moat ctl move-leader two")
    has(site.sh("two", "moat leave --yes"), "two has left the cluster")
    all_serve(site, "one", "three", "four", "five")
    refused(site, "one", "moat leave --yes", "cannot connect to each other")
    site.switch_off("five")
    site.sh("one", "moat invite --member --replace five --no-wait")
    same(members(site, "four"), voters("one", "three", "four"))


@both_routes("a CA on a leaf adds, replaces, revokes and rotates at sites that it cannot reach", tier="soak")
def ca_on_leaf(scratch):
    site = build(scratch, STAR, app="b", spare="c")
    move_ca(site, "two")
    refused(site, "two", "moat invite --member --replace three --no-wait", "is alive")
    enrol(site, "app", ca="two")

    site.switch_off("three")
    add_member(site, "spare", "--replace three", ca="two")
    has_voters(site, "one", *STAR)
    all_serve(site, "one", "two", "spare")
    await_revoked(site, "two", "three")

    site.lab.sh(f"cp -r {site.disk('app')}/home/root/.config/moat {site.disk('spare')}/home/root/stolen")
    thief = OWN_CTL.replace(".config/moat", "stolen") + " --command-timeout 2s get a"
    site.sh("spare", thief)
    site.sh("two", "moat pki revoke app")
    refused(site, "app", "moat ctl get a", "revoked")
    refused(site, "spare", thief, "revoked")

    site.sh("two", "moat pki rotate-ca --recovery-key key --yes")
    site.on(["one", "two", "spare"], "moat join --renew")
    has(site.sh("two", "moat pki rotate-ca --recovery-key key --yes --grace 0 2>&1"), "rotation has finished")
    site.on(["one", "two", "spare"], "moat join --renew")
    all_serve(site, "one", "two", "spare")


@both_routes("an outbound survivor recovers with a warning, becomes reachable, and grows", tier="soak")
def survivor(scratch):
    site = build(scratch, STAR, far="c")
    copy_key(site, "two")
    site.sh("one", "moat ctl put kept yes && systemctl stop moat-ca")
    all_serve(site, "two")
    site.switch_off("one", "three")
    install_unit(site, "two")
    said = site.sh("two", "systemctl stop moat && moat recover take --yes && systemctl start moat")
    has(said, "this is an outbound member", "moat join --address PUBLIC-ADDRESS --behind-nat")
    site.sh("two", "moat pki recover --recovery-key key --yes --force")
    has(site.sh("two", "moat invite --member --replace three --no-wait 2>&1"),
        "all members are outbound members")

    router = site.router("two")
    router.forward_ports(site.address("two"), *PORTS)
    said = site.sh("two", f"moat join --address {router.address} --behind-nat")
    same("hairpin NAT" in said, not site.over_ssh, said)
    add_member(site, "far", "--replace three", ca="two")
    has_voters(site, "far", "two", "three")
    has(site.sh("far", "moat ctl get kept"), "yes")


@both_routes("a restore warns about outbound members, which then join the restored cluster", tier="soak")
def restore(scratch):
    site = build(scratch, STAR, spare=None)
    copy_key(site, "spare")
    site.sh("one", "moat ctl put kept yes")
    site.sh("three", "moat ctl snapshot save backup.db")
    site.lab.sh(f"cp {site.disk('three')}/home/root/backup.db {site.disk('spare')}/home/root")
    site.switch_off("one")
    said = site.sh("spare", "moat init --restore backup.db --recovery-key key --no-wait 2>&1")
    has(said, "the former cluster had outbound members", f"connect to {site.address('spare')}")
    site.on(["two", "three"], "moat leave --yes --force")
    joins = [site.start(host, f"moat join {token}") for host, token in zip(("two", "three"), tokens_in(said))]
    for join in joins:
        same(join.ends(2 * WAIT_S), 0, join.log())
    has_voters(site, "two", "spare", "two", "three")
    has(site.sh("three", f"{OWN_CTL} get kept"), "yes")
