"""Creates valid and faulty certificates, and examines them with `moat doctor tls`."""

import json
import os
import subprocess
import time

from harness import MOAT, free_port, plain_environment, run, same, wait_for

DAY = 86400
CONFIG = """
[ca]
default_ca = own
[own]
database = {0}/index
new_certs_dir = {0}
unique_subject = no
policy = any
rand_serial = yes
default_md = sha256
crl_extensions = list
[any]
commonName = optional
[list]
authorityKeyIdentifier = keyid
"""
FOR_SERVERS = ["subjectAltName=IP:127.0.0.1,DNS:localhost", "extendedKeyUsage=serverAuth"]
FOR_CLIENTS = ["extendedKeyUsage=clientAuth"]
FOR_CAS = ["basicConstraints=critical,CA:TRUE", "subjectKeyIdentifier=hash"]


def when(days):
    """So many days from now, as openssl takes it."""
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * DAY))


class Lab:
    """Certificates made with openssl, and servers that show them."""

    def __init__(self, scratch):
        self.scratch = scratch
        self.environment = {**plain_environment(), "SSL_CERT_FILE": "/dev/null"}
        self.write("config", CONFIG.format(scratch.path))
        self.write("index", "")
        self.make_key("key")
        self.issue("ca", FOR_CAS, by=None)

    def file(self, name):
        return self.scratch.sub(name)

    def write(self, name, text, mode="w"):
        with open(self.file(name), mode) as f:  # pylint: disable=unspecified-encoding
            f.write(text)
        return self.file(name)

    def read(self, *names):
        text = ""
        for name in names:
            with open(self.file(name), encoding="utf-8") as f:
                text += f.read()
        return text

    def openssl(self, words, *more):
        status, _, err = run(["openssl", *words.split(), *more])
        same(status, 0, f"openssl {words}: {err.decode()}")

    def make_key(self, name, kind="-algorithm EC -pkeyopt ec_paramgen_curve:P-256"):
        self.openssl(f"genpkey {kind} -out {self.file(name)}")
        os.chmod(self.file(name), 0o600)

    def issue(self, name, extensions=(), by="ca", **given):
        """Make a certificate; by None it signs itself. given: cn, key, by_key, days, digest."""
        key = self.file(given.get("key", "key"))
        begin, end = given.get("days", (-1, 365))
        self.write("extensions", "\n".join(extensions) + "\n")
        subject = f"/CN={given.get('cn', name)}"
        self.openssl(f"req -new -key {key} -out {self.file('request')} -subj", subject)
        issuer = f"-cert {self.file(by)}" if by else "-selfsign"
        self.openssl(
            f"ca -batch -notext -config {self.file('config')} {issuer} "
            f"-keyfile {self.file(given.get('by_key', 'key'))} -md {given.get('digest', 'sha256')} "
            f"-startdate {when(begin)} -enddate {when(end)} -extfile {self.file('extensions')} "
            f"-in {self.file('request')} -out {self.file(name)}"
        )
        return self.file(name)

    def revoke(self, *names, by="ca", last=-1, next_one=30):
        """Write the file crl, with these in it."""
        own = f"ca -config {self.file('config')} -cert {self.file(by)} -keyfile {self.file('key')}"
        for name in names:
            self.openssl(f"{own} -revoke {self.file(name)}")
        dates = f"-crl_lastupdate {when(last)} -crl_nextupdate {when(next_one)}"
        self.openssl(f"{own} -gencrl {dates} -out {self.file('crl')}")
        return ["--crl", self.file("crl")]

    def serve(self, *flags, cert="server", key="key"):
        """An https URL, behind which openssl s_server shows the certificate."""
        port = free_port()
        command = ["openssl", "s_server", "-accept", f"127.0.0.1:{port}", "-www"]
        command += ["-alpn", "h2", "-cert", self.file(cert), "-cert_chain", self.file(cert)]
        command += ["-key", self.file(key), *flags]
        server = Child(command, self.file("served"))
        self.scratch.servers.append(server)
        wait_for(lambda: "ACCEPT" in server.log(), 20, "openssl s_server")
        return f"https://127.0.0.1:{port}"

    def examine(self, words):
        status, out, err = run([MOAT, "doctor", "tls", "-w", "json", *words], env=self.environment)
        same(err.decode(), "")
        found = json.loads(out)["findings"]
        same(status, 1 if found else 0, found)
        return found

    def pair(self, cert, key="key"):
        return ["--cert", self.file(cert), "--key", self.file(key)]

    def trust(self, name="ca"):
        return ["--cacert", self.file(name)]


class Child:
    """A process that ends with the test."""

    def __init__(self, command, log):
        self.path = log
        with open(log, "wb") as f:
            self.process = subprocess.Popen(  # pylint: disable=consider-using-with
                command, stdin=subprocess.PIPE, stdout=f, stderr=f
            )

    def log(self):
        with open(self.path, encoding="utf-8", errors="replace") as f:
            return f.read()

    def kill(self):
        self.process.kill()
        self.process.wait()
