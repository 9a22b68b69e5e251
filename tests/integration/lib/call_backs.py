"""Outbound members on loopback, started with etcd's flags."""

import re

from cluster import LEAD_S_MAX, Cluster
from harness import Server, wait_for


def name_url(member: Server) -> str:
    return member.peer_url.replace("127.0.0.1", f"{member.name}.moat.invalid")


def join_outbound(cluster: Cluster, centre: Server) -> Server:
    """Add an outbound learner, and wait until it has caught up."""
    member = cluster.make()
    said = cluster.ctl(centre)("member", "add", member.name, "--learner", "--peer-urls", name_url(member))
    member.environment = dict(re.findall(r'^(ETCD_\w+)="(.*)"$', said, re.M))
    cluster.start_member(member)
    return member


def join_voter(cluster: Cluster, centre: Server) -> Server:
    member = join_outbound(cluster, centre)
    words = ("member", "promote", f"{cluster.member_id(member):x}")
    wait_for(lambda: cluster.ctl(centre).run(*words)[0] == 0, LEAD_S_MAX, "the promotion")
    return member


def all_write(cluster: Cluster, text: str) -> None:
    for member in cluster.alive():
        wait_for(lambda m=member: cluster.ctl(m).run("put", m.name, text)[0] == 0, LEAD_S_MAX,
                 f"a write through {member.name}")
    cluster.same_data()
