"""Certificates for tests, made with openssl."""

from harness import run, same


class Certificates:
    """A CA, and what it has signed: a server's, for 127.0.0.1; a client's; one for elsewhere."""

    def __init__(self, scratch):
        self.scratch = scratch
        self.authority("ca")
        self.sign("server", "IP:127.0.0.1")
        self.sign("client", "DNS:client.example")
        self.sign("elsewhere", "DNS:elsewhere.example")

    def file(self, name):
        return self.scratch.sub(name)

    def openssl(self, *words):
        status, _, err = run(["openssl", *words])
        same(status, 0, err.decode())

    def request(self, name, kind="ec"):
        key = ["-newkey", kind]
        if kind == "ec":
            key += ["-pkeyopt", "ec_paramgen_curve:P-256"]
        return [*key, "-nodes", "-keyout", self.file(name + ".key"), "-subj", f"/CN={name}"]

    def authority(self, name):
        self.openssl("req", "-x509", *self.request(name), "-out", self.file(name + ".pem"))

    def sign(self, name, host, usage=None, authority="ca", days="90", kind="ec"):
        with open(self.file("names"), "w", encoding="ascii") as f:
            f.write(f"subjectAltName={host}\n")
            if usage:
                f.write(f"extendedKeyUsage={usage}\n")
        self.openssl("req", *self.request(name, kind), "-out", self.file("request"))
        ca = ["-CA", self.file(authority + ".pem"), "-CAkey", self.file(authority + ".key")]
        self.openssl(
            *["x509", "-req", "-in", self.file("request"), *ca, "-CAcreateserial", "-days", days],
            *["-extfile", self.file("names"), "-out", self.file(name + ".pem")],
        )

    def revoke(self, *names):
        """A list of the CA's that has these certificates."""
        for name, text in (
            ("index", ""),
            ("number", "01\n"),
            ("ca.conf", f"[ca]\ndefault_ca=d\n[d]\ndatabase={self.file('index')}\n"
             f"crlnumber={self.file('number')}\ndefault_md=sha256\ndefault_crl_days=30\n"),
        ):
            with open(self.file(name), "w", encoding="ascii") as f:
                f.write(text)
        ca = ["ca", "-config", self.file("ca.conf"), "-cert", self.file("ca.pem")]
        ca += ["-keyfile", self.file("ca.key")]
        for name in names:
            self.openssl(*ca, "-revoke", self.file(name + ".pem"))
        self.openssl(*ca, "-gencrl", "-out", self.file("crl.pem"))

    def pair(self, name="server"):
        """Flags of a server that shows this certificate."""
        return ["--cert-file", self.file(name + ".pem"), "--key-file", self.file(name + ".key")]

    def own(self, prefix="", name="client"):
        """Flags of a client: whom to trust, and what to show."""
        files = {"cacert": "ca.pem", "cert": name + ".pem", "key": name + ".key"}
        return [word for k, v in files.items() for word in (f"--{prefix}{k}", self.file(v))]
