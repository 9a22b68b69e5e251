"""A cluster whose peer URLs, and therefore its member IDs, are the same in every run."""

import os

from cluster import Cluster
from harness import LeftOut


def three(scratch):
    """Members at the peer URLs that are stored in the samples."""
    if "MOAT_TESTS_APART" not in os.environ:
        raise LeftOut("the sample has fixed ports, and this machine allows no network namespace")
    cluster = Cluster(scratch)
    for number, member in enumerate(cluster.members, 1):
        member.peer_url = f"http://127.0.0.1:{number}2380"
        member.data = scratch.sub(member.name)
    for member in cluster.members:
        cluster.introduce(member, cluster.members)
    return cluster
