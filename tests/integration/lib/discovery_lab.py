"""Members that find each other through a discovery service."""

import json

import etcd
from cluster import Cluster
from harness import Server, free_port, peer, run, same, wait_for


class Seekers(Cluster):
    """Members that are told only where they are themselves."""

    @staticmethod
    def introduce(member, members, state="new"):
        member.flags = ["--name", member.name, "--initial-advertise-peer-urls", member.peer_url]
        member.flags += member.own_flags

    def ids(self):
        """The cluster's, and each member's."""
        headers = [self.status(member).header for member in self.members]
        return [(header.cluster_id % 2**64, header.member_id % 2**64) for header in headers]


class Etcd34(Server):
    """A member of a cluster of real etcds that have discovery by URL."""

    def command(self):
        return [peer("etcd-3.4/etcd"), *super().command()[2:]]

    def listens(self):
        return run(["curl", "-sfm5", self.url + "/health"])[0] == 0


def says(member, *parts):
    """Wait for these in its log, while it runs."""
    wait_for(lambda: all(p in member.log() for p in parts) or not member.alive(), 60, parts)
    member.logs(*parts)


def curl(*words):
    """The answer to a request that must work."""
    status, out, err = run(["curl", "-sSf", *words])
    same(status, 0, f"{words}: {err.decode()}")
    return out.decode()


def v2_service(scratch):
    """An etcd 3.4 with its v2 API."""
    service = etcd.Etcd(scratch, "3.4", "service", f"http://127.0.0.1:{free_port()}")
    service.flags = ["--enable-v2"]
    service.start()
    return service


def v2_token(service, name, size, *words):
    """The URL of a token that is made by hand, as etcd's guide says."""
    url = f"{service.url}/v2/keys/_etcd/registry/{name}"
    curl(*words, "-XPUT", url + "/_config/size", "-d", f"value={size}")
    return url


def entries(url):
    """Who has registered: {ID: value}."""
    nodes = json.loads(curl(url))["node"].get("nodes", [])
    return {node["key"].rsplit("/", 1)[1]: node["value"] for node in nodes}
