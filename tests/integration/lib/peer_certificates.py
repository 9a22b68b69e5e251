"""Certificates and flags for members that use TLS between them."""

from certificates import Certificates
from cluster import Cluster


class Pairs:
    """Members with a certificate each, which can be changed for another."""

    def __init__(self, scratch):
        self.certificates = Certificates(scratch)
        self.certificates.authority("other")
        for name, host, authority in (
            ("m1", "DNS:member.example,IP:127.0.0.1", "ca"),
            ("m2", "DNS:member.example,IP:127.0.0.1", "ca"),
            ("m3", "DNS:member.example,IP:127.0.0.1", "ca"),
            ("guest", "DNS:guest.example,IP:127.0.0.1", "ca"),
            ("foreign", "DNS:member.example,IP:127.0.0.1", "other"),
            ("moved", "IP:127.0.0.9", "ca"),
        ):
            self.certificates.sign(name, host, authority=authority)
        self.cluster = Cluster(scratch, scheme="https")
        self.begun = {member: member.flags for member in self.cluster.members}

    def give(self, member, name, *more):
        file = self.certificates.file
        member.flags = [*self.begun[member], "--peer-client-cert-auth", *more]
        for flag, path in (("cert", name + ".pem"), ("key", name + ".key"), ("trusted-ca", "ca.pem")):
            member.flags += [f"--peer-{flag}-file", file(path)]


CN = ["--peer-cert-allowed-cn", "m1,m2,m3"]
