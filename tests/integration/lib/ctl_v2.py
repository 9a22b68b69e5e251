"""Servers with the v2 API, and etcdctl in v2 mode."""

import socket
import urllib.request

import etcd
from harness import MOAT, WAIT_S, free_port, plain_environment, run, same, wait_for


def start_etcd(scratch, name, *flags):
    server = etcd.Etcd(scratch, "3.4", name, f"http://127.0.0.1:{free_port()}")
    server.flags = ["--enable-v2", *flags]
    server.start()
    # etcd stores the cluster's version some time after it is ready, which raises the v2 index.
    wait_for(lambda: '"etcdcluster":"3.4' in version_of(server), WAIT_S, "the cluster's version")
    return server


def version_of(server):
    with urllib.request.urlopen(server.url + "/version", timeout=WAIT_S) as response:
        return response.read().decode()


def ctl(*words, status=0, **variables):
    """moat ctl, which must end with that status; what it printed."""
    found, out, err = run([MOAT, "ctl", *words], env={**plain_environment(), **variables})
    same(found, status, f"{words}: {out.decode()}{err.decode()}")
    return out.decode() + err.decode()


class Nobody:
    """In the place of a server: a port that is ours, and refuses."""

    def __init__(self):
        self.socket = socket.socket()
        self.socket.bind(("127.0.0.1", 0))
        self.url = self.peer_url = f"http://127.0.0.1:{self.socket.getsockname()[1]}"


def start_moat(scratch):
    server = scratch.server()
    server.flags += ["--initial-advertise-peer-urls", server.peer_url]
    server.start()
    return server
