"""A cluster with --pki whose revocation lists are published as keys."""

import base64
import http.client
import json
import re
import shutil
import ssl
from pathlib import Path

from cluster import Cluster
from harness import free_port, has, wait_for
from pki_lab import Pki

CLIENTS, MEMBERS = b"/_moat/crl/clients", b"/_moat/crl/members"
WAIT_S = 30


class Site:
    """A CA with the clients ann and bob, and members whose copies of their --pki directories never change.

    Each member serves TLS on tls_port, and plain HTTP for the test's own writes."""

    def __init__(self, scratch, size, *flags):
        self.ca = Pki(scratch)
        self.ca("init")
        for name in ("ann", "bob"):
            self.ca("issue", name, "--profile", "client")
        self.cluster = Cluster(scratch, size, *flags, scheme="https")
        for member in self.cluster.members:
            self.ca("issue", member.name, "--profile", "member", "--host", "127.0.0.1")
            member.pki = shutil.copytree(self.ca.file("issued/" + member.name), member.data + "-pki")
            member.tls_port = free_port()
            secure = f"https://127.0.0.1:{member.tls_port}"
            member.flags += ["--pki", member.pki, "--listen-client-urls", f"{member.url},{secure}",
                             "--advertise-client-urls", secure]
        self.members = self.cluster.start().members
        self.first = self.members[0]

    def put(self, key, value, member=None):
        self.cluster.client(member or self.first).put(key, value)

    def revoke(self, name, file="crl.pem"):
        """Revoke a name, and return the new list."""
        self.ca("revoke", name)
        return Path(self.ca.file(file)).read_bytes()

    def context(self, name):
        context = ssl.create_default_context(cafile=self.ca.file("servers.pem"))
        context.load_cert_chain(*(self.ca.file(f"issued/{name}/{part}.pem") for part in ("cert", "key")))
        return context

    def connect(self, name, member):
        return http.client.HTTPSConnection("127.0.0.1", member.tls_port, timeout=WAIT_S,
                                           context=self.context(name))

    def accepts(self, name, member=None):
        connection = self.connect(name, member or self.first)
        try:
            connection.request("GET", "/version")
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def rejects_soon(self, name, member=None):
        wait_for(lambda: not self.accepts(name, member), WAIT_S, f"the rejection of {name}")

    def watch(self, name, member):
        connection = self.connect(name, member)
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": b64("a")}}))
        stream = connection.getresponse()
        has(stream.readline().decode(), '"created":true')
        return stream

    def number(self, member):
        connection = self.connect("bob", member)
        connection.request("GET", "/metrics")
        page = connection.getresponse().read().decode()
        connection.close()
        found = re.search(r'^moat_tls_crl_number\{endpoint="client",issuer="[^"]+"\} (\d+)$', page, re.M)
        return int(found[1])


def b64(text):
    return base64.b64encode(text.encode()).decode()
