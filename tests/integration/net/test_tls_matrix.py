"""Every client, with TLS 1.2 and 1.3 and each kind of key: who is let in, who is refused, and what
both sides say of it. The real etcd must judge alike."""

import re
import socket
import ssl
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import etcd
from harness import MOAT, TIER, Failure, check, free_port, peer, run, test, tls_client_context, wait_for
from tls_doctor_lab import FOR_CAS, Lab
from tls_servers import Rival

KEYS = {
    "rsa": "-algorithm RSA -pkeyopt rsa_keygen_bits:2048",
    "p256": "-algorithm EC -pkeyopt ec_paramgen_curve:P-256",
    "p384": "-algorithm EC -pkeyopt ec_paramgen_curve:P-384",
    "ed25519": "-algorithm ED25519",
}
VERSIONS = {  # a server's flags for it, the version before, suites that no server takes
    "1.2": (["--tls-max-version", "TLS1.2"], "1.1", "ECDHE-ARIA128-GCM-SHA256:AES128-SHA"),
    "1.3": (["--tls-min-version", "TLS1.3"], "1.2", "TLS_AES_128_CCM_SHA256"),
}
USE = "extendedKeyUsage=clientAuth"
HOST = "subjectAltName=DNS:client.example"
CERTIFICATES = {  # of clients: extensions, and what else Lab.issue takes
    "good": ([USE, HOST], {}),
    "foreign": ([USE, HOST], {"by": "other"}),
    "expired": ([USE, HOST], {"days": (-9, -1)}),
    "early": ([USE, HOST], {"days": (1, 9)}),
    "revoked": ([USE, HOST], {}),
    "of-server": (["extendedKeyUsage=serverAuth", HOST], {}),
    "stranger": ([USE, "subjectAltName=DNS:b.example"], {}),
}


class Case(NamedTuple):
    """What is wrong with a client, and what is said then."""

    server: str  # in its log
    counter: str  # of moat_tls_refused_total
    client: str  # a pattern for what it prints
    shows: str = "good"  # the certificate; "": none
    trusts: str = "ca"
    address: str = "127.0.0.1"
    odd: str = ""  # "version" or "suites": it speaks none that the server does


REMOTE = "remote error: tls: "
DISTRUST = "verif|not trusted|x509: certificate|certificate subject name"
CASES = {
    "nothing is wrong": Case("", "", ""),
    "no certificate": Case(
        "client didn't provide a certificate",
        "no_certificate",
        "handshake failure|certificate required",
        shows="",
    ),
    "another CA": Case(
        "signed by unknown authority", "unknown_ca", "unknown (ca|certificate auth)", "foreign"
    ),
    "it has expired": Case(" is after ", "expired", "expired|verification", "expired"),
    "it is not valid yet": Case(" is before ", "expired", "expired|verification", "early"),
    "it is revoked": Case(" revoked", "revoked", "revoked", "revoked"),
    "it is a server's": Case(
        "an incompatible key usage", "usage", "unsupported certificate", "of-server"
    ),
    "it has a name that is not allowed": Case(
        "certificate authentication failed", "not_allowed", "bad certificate", "stranger"
    ),
    "it trusts another CA": Case(REMOTE, "distrusted", DISTRUST, trusts="other"),
    "it expects another name": Case(REMOTE, "distrusted", DISTRUST, address="127.0.0.2"),
    "its TLS is too old": Case(
        "only unsupported versions", "version", "protocol version", odd="version"
    ),
    "it has no suite in common": Case(
        "no cipher suite supported", "cipher", "handshake failure", odd="suites"
    ),
}


class Visit(NamedTuple):
    """How a client is to connect."""

    address: str
    port: int
    trusts: str  # files
    pair: tuple
    version: str  # the server's
    odd: str
    seconds: int  # to go on trying

    def words(self, trust, cert, key):
        shown = [cert, self.pair[0], key, self.pair[1]] if self.pair else []
        return [trust, self.trusts, *shown]


REQUEST = b"GET /health HTTP/1.0\r\n\r\n"


def curl(visit):
    words = ["curl", "-sS", *visit.words("--cacert", "--cert", "--key")]
    _, older, suites = VERSIONS[visit.version]
    if visit.odd == "version":
        words += ["--tls-max", older, "--ciphers", "DEFAULT@SECLEVEL=0"]
    elif visit.odd == "suites":
        words += ["--tls13-ciphers" if visit.version == "1.3" else "--ciphers", suites]
    status, out, err = run([*words, f"https://{visit.address}:{visit.port}/health"])
    return status == 0 and b"true" in out, err.decode()


def s_client(visit):
    words = ["openssl", "s_client", "-quiet", "-verify_return_error", "-verify_ip", visit.address]
    words += ["-connect", f"{visit.address}:{visit.port}", *visit.words("-CAfile", "-cert", "-key")]
    _, older, suites = VERSIONS[visit.version]
    if visit.odd == "version":
        words += ["-tls" + older.replace(".", "_"), "-cipher", "DEFAULT@SECLEVEL=0"]
    elif visit.odd == "suites":
        words += ["-ciphersuites" if visit.version == "1.3" else "-cipher", suites]
    _, out, err = run(words, input=REQUEST)
    return b" 200 OK" in out, err.decode()


def python(visit):
    context = tls_client_context(visit.trusts)
    if visit.pair:
        context.load_cert_chain(*visit.pair)
    if visit.odd == "suites" and visit.version == "1.3":
        return None  # it has no say in these
    if visit.odd == "suites":
        context.set_ciphers(VERSIONS["1.2"][2])
    elif visit.odd:
        context.set_ciphers("DEFAULT@SECLEVEL=0")
        context.minimum_version = ssl.TLSVersion.TLSv1
        older = "TLSv" + VERSIONS[visit.version][1].replace(".", "_")
        context.maximum_version = getattr(ssl.TLSVersion, older)
    try:
        with socket.create_connection((visit.address, visit.port), 60) as plain:
            with context.wrap_socket(plain, server_hostname=visit.address) as secure:
                secure.sendall(REQUEST)
                return b" 200 OK" in secure.recv(1000), ""
    except OSError as error:
        return False, str(error)


def api2(visit):
    if visit.odd:
        return None
    words = ["--endpoints", f"https://{visit.address}:{visit.port}"]
    words += visit.words("--ca-file", "--cert-file", "--key-file")
    environment = {**etcd.ENVIRONMENT, "ETCDCTL_API": "2"}
    _, _, err = run([peer("etcd-3.4/etcdctl"), *words, "ls"], env=environment)
    return b"unavailable" not in err, err.decode()  # the server has no API 2


def api3(*program):
    def ctl(visit):
        if visit.odd:
            return None
        words = ["--endpoints", f"https://{visit.address}:{visit.port}"]
        words += visit.words("--cacert", "--cert", "--key")
        words += [f"--command-timeout={visit.seconds}s", "get", "a"]
        status, _, err = run([*program, *words], env=etcd.ENVIRONMENT, timeout=100)
        return status == 0, err.decode()

    return ctl


def clients():
    return {
        "curl": curl,
        "openssl s_client": s_client,
        "Python": python,
        "etcdctl 3.4, API 2": api2,
        "etcdctl 3.4": api3(peer("etcd-3.4/etcdctl")),
        "etcdctl 3.7": api3(peer("etcd-3.7/etcdctl")),
        "moat ctl": api3(MOAT, "ctl"),
    }


PATIENT = ("etcdctl 3.4", "etcdctl 3.7", "moat ctl")


def make_certificates(lab):
    lab.issue("other", FOR_CAS, by=None)
    for kind, how in KEYS.items():
        key = kind + ".key"
        lab.make_key(key, how)
        extensions = ["subjectAltName=IP:127.0.0.1", "extendedKeyUsage=serverAuth"]
        lab.issue(kind + "-server", extensions, key=key)
        for name, (extensions, given) in CERTIFICATES.items():
            lab.issue(f"{kind}-{name}", extensions, key=key, **given)
    lab.revoke(*(kind + "-revoked" for kind in KEYS))
    lab.openssl(f"crl -in {lab.file('crl')} -outform DER -out {lab.file('crl.der')}")


class Host:
    """A server with one version and kind of key, and what it says of those whom it refuses."""

    def __init__(self, lab, kind, version, rival=False):
        self.lab, self.kind, self.version, self.rival = lab, kind, version, rival
        self.name = f"{'etcd' if rival else 'moat'} with TLS {version} and {kind}"
        data = self.name.replace(" ", "-")
        flags = [
            *["--cert-file", lab.file(kind + "-server"), "--key-file", lab.file(kind + ".key")],
            *["--client-cert-auth", "--trusted-ca-file", lab.file("ca")],
            *["--client-crl-file", lab.file("crl.der")],
            *["--client-cert-allowed-hostname", "client.example", *VERSIONS[version][0]],
        ]
        if rival:
            self.server = Rival(lab.scratch, "3.7", flags, data)
        else:
            self.server = lab.scratch.server(*flags, data=data, log=data + ".log")
        self.port = int(self.server.url.rsplit(":", 1)[1])
        self.metrics = f"http://127.0.0.1:{free_port()}"
        other = self.server.url.replace("127.0.0.1", "127.0.0.2")
        self.server.flags += ["--listen-client-urls", f"{self.server.url},{other}"]
        self.server.flags += ["--advertise-client-urls", self.server.url]
        self.server.flags += ["--listen-metrics-urls", self.metrics]

    def counts(self):
        """How many were refused, by reason, without those who hung up."""
        with urllib.request.urlopen(self.metrics + "/metrics") as answer:
            text = answer.read().decode()
        found = re.findall(r'_refused_total{endpoint="client",reason="(\w+)"} (\d+)', text)
        return {(reason, n) for reason, n in found if reason != "gone"}

    def log(self, begin=0):
        with open(self.server.log_path, encoding="utf-8") as f:
            return f.read()[begin:]

    def visit(self, client, case, seconds):
        """(was it let in, what did it say); None: it cannot do this."""
        own = self.lab.file(f"{self.kind}-{case.shows}"), self.lab.file(self.kind + ".key")
        return client(
            Visit(
                *(case.address, self.port, self.lab.file(case.trusts), case.shows and own),
                *(self.version, case.odd, seconds),
            )
        )

    def notices(self, case, begin):
        try:
            return wait_for(lambda: case.server in self.log(begin), 5, "")
        except Failure:
            return False

    def judge(self, who, client, case):
        """What is not as it must be, of this client in this case."""
        if not case.server:
            let_in, said = self.visit(client, case, 60)
            return "" if let_in else f"it is refused: {said}"
        # curl looks at the name once all is agreed. Of etcd's side TLS 1.3 hides what clients think.
        silent = who == "curl" and case.address != "127.0.0.1"
        silent |= self.rival and case.counter == "distrusted"
        begin, counts = len(self.log()), self.counts()
        for seconds in (1, 20):  # some go on trying until their time is up
            visited = self.visit(client, case, seconds)
            if not visited:
                return ""
            let_in, said = visited
            if let_in:
                return "it is let in"
            noticed = silent or self.notices(case, begin)
            # On a busy machine, the short time can end before the client has read the server's alert.
            says_why = self.rival or who == "etcdctl 3.4" or re.search(case.client, said)
            if noticed and says_why:
                break
        if not noticed:
            return f"the server's log has no {case.server!r}: {self.log(begin)}"
        if self.rival:
            return ""
        counted = {reason for reason, _ in self.counts() - counts}
        if not silent and case.counter not in counted:
            return f"it is counted as {counted}"
        return "" if says_why else f"it says: {said}"

    def cases(self, who):
        """Test each refusal with one key type. In soak, clients that do not retry use every key type."""
        for i, (name, case) in enumerate(CASES.items()):
            turn = not self.rival and self.kind == list(KEYS)[i % len(KEYS)]
            # The outcome for a suite depends on the key type, so every tier tries all of them.
            always = who not in PATIENT and (self.rival or TIER == "soak" or case.odd == "suites")
            if turn or always or not case.server:
                yield name, case

    def judge_all(self):
        self.server.start()
        found = [
            f"{who} at {self.name}, if {name}: {wrong}"
            for who, client in clients().items()
            for name, case in self.cases(who)
            for wrong in [self.judge(who, client, case)]
            if wrong
        ]
        self.server.kill()
        return found


@test("each client is let in or refused, and told why, with every version and key, as by etcd", tier="ci")
def matrix(scratch):
    lab = Lab(scratch)
    make_certificates(lab)
    hosts = [Host(lab, "p256", version, rival=True) for version in VERSIONS]
    hosts += [Host(lab, kind, version) for version in VERSIONS for kind in KEYS]
    with ThreadPoolExecutor(len(hosts)) as pool:
        wrong = [line for lines in pool.map(Host.judge_all, hosts) for line in lines]
    check(not wrong, "\n".join(wrong))
