"""A cut link moves the leader, whichever way the cluster was set up."""

import json

from harness import WAIT_S, Scratch, same, test, wait_for
from hosts import Site
from init_site import MEMBERS
from invited import form, tokens_of
from stateful_set import StatefulSet
from switching import Switching


def drop_from(address: str) -> str:
    """The argument of nft that cuts a host's link to this address."""
    return ("add table cuts; add chain cuts in { type filter hook input priority 0; }; "
            "add chain cuts out { type filter hook output priority 0; }; "
            f"add rule cuts in ip saddr {address} drop; add rule cuts out ip daddr {address} drop")


def survives_cut(site: Site) -> None:
    addresses = {host: f"10.0.0.{number}" for number, host in enumerate(MEMBERS, 1)}

    def ctl(host: str, words: str) -> str:
        return site.run(host, f"moat ctl --endpoints https://{addresses[host]}:2379 {words}")[1]

    def leads(host: str) -> bool:
        return any(entry["Status"].get("leader") == entry["Status"]["header"]["member_id"]
                   for entry in json.loads(ctl(host, "endpoint status -w json") or "null") or [])

    leader = wait_for(lambda: next(filter(leads, MEMBERS), None), WAIT_S, "a leader")
    follower, third = (host for host in MEMBERS if host != leader)
    site.sh(follower, f"nft '{drop_from(addresses[leader])}'")
    wait_for(lambda: leads(third), WAIT_S, f"{third} to lead")
    for host in MEMBERS:
        wait_for(lambda h=host: ctl(h, "put a 1") == "OK\n", WAIT_S, f"a put on {host}")


@test("all members from moat init serve clients after a link is cut", tier="ci")
def from_init(scratch: Scratch) -> None:
    site = Site(scratch, *MEMBERS)
    site.lab.needs("nft")
    form(site, *MEMBERS)
    survives_cut(site)


@test("all members that connect over SSH serve clients after a link is cut", tier="soak")
def over_ssh(scratch: Scratch) -> None:
    site = Site(scratch, *MEMBERS)
    site.lab.needs("nft")
    site.lab.sh("install -o moat -m 600 .ssh/id_ed25519 /etc/ssh/member_key")
    ssh = "--ssh-url root@%h --ssh-id /etc/ssh/member_key"
    init = site.start(MEMBERS[0], f"moat init {ssh}")
    for host, token in zip(MEMBERS[1:], tokens_of(init, 2)):
        site.sh(host, f"moat join {token} {ssh}")
    same(init.ends(), 0, init.log())
    wait_for(lambda: all("peer.over_ssh" in site.log(host) for host in MEMBERS), WAIT_S, "the use of SSH")
    survives_cut(site)


@test("all members with a members file serve clients after a link is cut, and none is replaced", tier="ci")
def members_file(scratch: Scratch) -> None:
    db = StatefulSet(scratch, 3)
    members = db.install()
    leader = db.leader()
    follower, third = (pod for pod in db.pods if pod is not leader)
    follower.namespace("nft", drop_from(leader.ip))
    db.until(lambda: db.leader() is third, f"{third.name} to lead")
    for pod in db.pods:
        db.put(pod, "a", "1")
    same(db.settled(), members)


@test("all members that were switched from etcd serve clients after a link is cut", tier="ci")
def switched(scratch: Scratch) -> None:
    cluster = Switching(scratch, cuttable=True).start()
    cluster.swap_all()
    leader = cluster.leader()
    follower, third = (i for i in range(3) if i != leader)
    cluster.cut(leader, follower)
    wait_for(lambda: cluster.leader() == third, WAIT_S, "the third member to lead")
    for i in range(3):
        cluster.eventually(i, lambda client: client.put(b"a", b"1"))
