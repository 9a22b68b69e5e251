"""The leader of a cluster whose members are behind real masquerading."""

import json

from harness import WAIT_S, Scratch, check, same, test, wait_for
from hosts import Site
from layouts import FIVE, ONE_LAN, OWN_CTL, STAR, TWO_REACHABLE, Layout, add_member, all_serve, build
from routes import both_routes


def status(site: Site, host: str) -> dict:
    return json.loads(site.sh(host, f"{OWN_CTL} endpoint status -w json"))[0]["Status"]


def member_id(site: Site, host: str) -> int:
    return status(site, host)["header"]["member_id"]


def leader_among(site: Site, *hosts: str) -> str:
    """Wait until one of these members is the leader."""

    def leads(host: str) -> bool:
        said = status(site, host)
        return said.get("leader") == said["header"]["member_id"]

    return wait_for(lambda: next(filter(leads, hosts), None), WAIT_S, f"a leader among {hosts}")


def add_voters(site: Site, *hosts: str) -> None:
    for host in hosts:
        add_member(site, host)
    wait_for(lambda: not any(status(site, h).get("isLearner") for h in hosts), WAIT_S, f"{hosts} to vote")


def ask_each_to_lead(site: Site, layout: Layout, *reaching_all: str) -> None:
    for host in layout:
        leader = leader_among(site, *reaching_all)
        site.sh(leader, f"{OWN_CTL} move-leader {member_id(site, host):x}")
        all_serve(site, *layout)
        leader_among(site, *([host] if host in reaching_all else reaching_all))


@both_routes("a star behind NAT serves after each member was asked to lead, and refuses to lose its centre",
             tier="soak", ssh_tier="soak")
def star(scratch: Scratch) -> None:
    site = build(scratch, STAR)
    ask_each_to_lead(site, STAR, "one")
    for _ in range(3):
        site.switch_off("one")
        site.boot("one")
        all_serve(site, *STAR)
        for host in STAR:
            code, _, err = site.run(host, f"{OWN_CTL} member remove {member_id(site, 'one'):x}")
            check(code != 0 and "would lose its quorum without this member" in err, host, err)


@test("two reachable members and one or three behind NAT serve after each was asked to lead", tier="soak")
def two_reachable(scratch: Scratch) -> None:
    site = build(scratch, {"one": None}, two=None, three="a", four="b", five="c")
    add_voters(site, "two", "three")
    ask_each_to_lead(site, TWO_REACHABLE, *TWO_REACHABLE)
    add_voters(site, "four", "five")
    ask_each_to_lead(site, FIVE, "one", "two")


@both_routes("an outbound member joins while the leader is an outbound member at another site", tier="soak",
             ssh_tier="soak")
def leader_at_another_site(scratch: Scratch) -> None:
    site = build(scratch, ONE_LAN, four="b")
    ask_each_to_lead(site, ONE_LAN, *ONE_LAN)
    same(leader_among(site, *ONE_LAN), "three")
    add_member(site, "four")
    same(leader_among(site, *ONE_LAN), "one")
    all_serve(site, *ONE_LAN)
    site.sh("four", f"{OWN_CTL} get --consistency s /serves/one | grep -q /serves/one")
