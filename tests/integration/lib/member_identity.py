"""Reads a member's identity, and restarts the member with other flags."""

from etcd import Ctl
from harness import free_port

# Nobody is there, should anything ever ask.
URL, OTHER = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
IGNORED = "server.flag_without_effect"


def flags(url=URL, token="T"):
    """Those of a manifest."""
    own = ["--name", "m1", "--initial-advertise-peer-urls", url, "--initial-cluster", f"m1={url}"]
    return [*own, "--initial-cluster-token", token]


def identity(server):
    """All that says who it is, and that the data are there."""
    ctl = Ctl(server.url)
    listed = ctl.json("member", "list")
    return listed["header"]["cluster_id"], ctl("member", "list").replace(server.url, ""), ctl("get", "a")


def restart(server, with_flags):
    server.kill()
    server.flags = with_flags
    server.start()
    return identity(server)


def snapshot_of(scratch):
    server = scratch.server(data="first", log="first.log")
    server.start()
    ctl = Ctl(server.url)
    ctl("put", "a", "1")
    ctl("snapshot", "save", scratch.sub("snapshot"))
    server.stop()
    return scratch.sub("snapshot")
