"""A PEM file is read whole or refused with its cause, in the same words by every command."""

import base64
import json
import os
import textwrap

from certificates import Certificates
from harness import MOAT, check, free_port, has, run, same, test
from pki_lab import later


class Files(Certificates):
    """Certificates whose files are rewritten."""

    def text(self, *names):
        """The files, one after the other."""
        parts = []
        for name in names:
            with open(self.file(name), encoding="ascii") as f:
                parts.append(f.read())
        return "".join(parts)

    def write(self, name, content):
        """Write a file that only its owner can read; return its path."""
        with open(self.file(name), "wb") as f:
            f.write(content if isinstance(content, bytes) else content.encode())
        os.chmod(self.file(name), 0o600)
        return self.file(name)


def findings(*words):
    """What moat doctor tls finds."""
    return json.loads(run([MOAT, "doctor", "tls", "-w", "json", *words])[1])["findings"]


@test("indented blocks, byte-order marks, CRLF and a mislabelled key are read", tier="ci")
def read_whole(scratch):
    """The block that matters is the second one of each file."""
    made = Files(scratch)
    made.authority("other")
    made.sign("middle", "DNS:middle\nbasicConstraints=CA:TRUE")
    made.sign("server", "IP:127.0.0.1", authority="middle", kind="rsa:2048")
    made.sign("gone", "DNS:gone.example")
    made.revoke()
    old_list = made.text("crl.pem")
    made.revoke("gone")
    made.openssl("rsa", "-in", made.file("server.key"), "-traditional", "-out", made.file("pkcs1"))

    def pasted(name, first, second):
        text = "\ufeff" + first + textwrap.indent(second, "    ")
        return made.write(name, text.replace("\n", "\r\n"))

    cas = pasted("cas", made.text("other.pem"), made.text("ca.pem"))
    files = {"cert": pasted("chain", made.text("server.pem"), made.text("middle.pem")),
             "key": made.write("key", made.text("pkcs1").replace("RSA PRIVATE", "PRIVATE")),
             "crl": pasted("lists", old_list, made.text("crl.pem"))}
    server = scratch.server("--cert-file", files["cert"], "--key-file", files["key"],
                            "--trusted-ca-file", cas, "--client-crl-file", files["crl"])
    server.start()
    ctl = [MOAT, "ctl", "--endpoints", server.url, "--cacert", cas]
    same(run([*ctl, *made.own()[2:], "put", "a", "b"]), (0, b"OK\n", b""))
    same(run([*ctl, *made.own(name="gone")[2:], "--command-timeout=300ms", "get", "a"])[0], 1)
    server.logs("revoked")
    found = findings("--server", "--cacert", cas, *[f"--{k}={v}" for k, v in files.items()])
    same({(f["id"], f["severity"]) for f in found},
         {("file-bom", "warning"), ("file-indented", "warning"), ("file-crlf", "warning")})


def spoiled_pairs(made):
    """(the doctor's ID, a certificate file, a key file)"""
    cert, key = made.file("server.pem"), made.file("server.key")
    own, ca = made.text("server.pem"), made.text("ca.pem")
    made.openssl("pkey", "-in", key, "-outform", "DER", "-out", made.file("key.der"))
    made.openssl("crl2pkcs7", "-nocrl", "-certfile", made.file("ca.pem"), "-out", made.file("p7"))
    yield "file-swapped", key, cert
    yield "file-der", cert, made.file("key.der")
    yield "pair-mismatch", cert, made.file("client.key")
    for rule, content in (
        ("pair-order", ca + own),
        ("file-joined", own.rstrip() + ca),
        ("file-base64", base64.b64encode(own.encode())),
        ("file-one-line", own + ca.replace("\n", "\\n")),
        ("file-begin", own + ca[1:]),
        ("file-cut", own + ca[:200]),
        ("file-utf16", own.encode() + ca.encode("utf-16")),
        ("file-mixed", own.encode() + base64.b64decode("".join(ca.splitlines()[1:-1]))),
        ("file-pkcs7", own + made.text("p7")),
    ):
        yield rule, made.write(rule, content), key


@test("the server, the proxies and ctl refuse a file with the doctor's cause and fix", tier="ci")
def same_words(scratch):
    """None of them gets as far as a connection."""
    made = Files(scratch)
    url = f"https://127.0.0.1:{free_port()}"
    for rule, cert, key in spoiled_pairs(made):
        found = [f for f in findings("--cert", cert, "--key", key) if f["severity"] == "error"][0]
        same(found["id"], rule)
        words = found["where"], found["cause"], found["fix"]
        served = ["--cert-file", cert, "--key-file", key]
        has(scratch.server(*served).sentence(), *words)
        for command in (
            ["ctl", "--endpoints", url, "--cert", cert, "--key", key, "get", "a"],
            ["grpc-proxy", "start", "--endpoints", url, "--cert", cert, "--key", key],
            ["proxy", "--data-dir", scratch.sub("proxy"), "--initial-cluster", "a=" + url, *served,
             "--listen-client-urls", url],
        ):
            status, _, err = run([MOAT, *command])
            check(status != 0, command)
            has(err.decode(), *words)


@test("a CA file or a revocation list with a damaged second block is refused with the line")
def second_block(scratch):
    """Otherwise a CA or a revocation would be dropped without a message."""
    made = Files(scratch)
    made.revoke("client")
    for flag, name in (("--trusted-ca-file", "ca.pem"), ("--client-crl-file", "crl.pem")):
        text = made.text(name)
        path = made.write("damaged", text + text[1:])
        line = f"line {len(text.splitlines()) + 1} is missing or malformed"
        has(scratch.server(*made.pair(), flag, path).sentence(), path, line)


@test("a JWT key that is empty, mismatched, too short or not PEM stops the start")
def jwt_keys(scratch):
    """An indented pair works."""
    made = Files(scratch)
    made.openssl("genrsa", "-out", made.file("short"), "512")
    cert, key = made.file("server.pem"), made.file("server.key")
    empty = made.write("empty", "")
    secret = made.write("secret", base64.b64encode(made.text("server.key").encode()))
    for options, *words in (
        (f"ES256,pub-key={cert},priv-key={empty}", empty, "is empty"),
        (f"ES256,pub-key={cert},priv-key={made.file('client.key')}", "don't match"),
        (f"ES256,priv-key={secret}", secret, "Kubernetes secret"),
        (f"ES256,pub-key={secret},priv-key={key}", secret, "Kubernetes secret"),
        (f"PS512,priv-key={made.file('short')}", "512 bits", "too short"),
    ):
        has(scratch.server("--auth-token=jwt,sign-method=" + options).sentence(), *words)
    both = made.write("both", textwrap.indent(made.text("server.pem", "server.key"), "  "))
    scratch.server(f"--auth-token=jwt,sign-method=ES256,pub-key={both},priv-key={both}").start()


def warnings_of(scratch, name, *flags, **options):
    """The server's warnings about certificates at its start, by event."""
    server = scratch.server(*flags, "--log-format=json", data=name, log=name + ".log", **options)
    server.start()
    server.logs("ready to serve client requests")
    server.stop()
    lines = [json.loads(line) for line in server.log().splitlines() if line.startswith("{")]
    return {line["msg"]: line for line in lines if line["msg"].startswith("tls.")}


@test("a server warns at its start about a certificate that clients will reject")
def warnings(scratch):
    """The certificates are valid for 90 days from now."""
    made = Files(scratch)
    made.sign("nameless", "email:a@example.org")
    same(warnings_of(scratch, "good", *made.pair()), {})
    same(list(warnings_of(scratch, "no-san", *made.pair("nameless"))), ["tls.no_san"])
    found = warnings_of(scratch, "other-host", *made.pair("elsewhere"))
    has(found["tls.url_not_covered"]["url"], "https://127.0.0.1:")
    for hours, event, days in ((298 * 24 + 12, "tls.expired", 208),
                               (85 * 24 + 12, "tls.expires_soon", 5),
                               (-3 * 24 - 12, "tls.not_yet_valid", 3)):
        clock = {**later(0), "FAKETIME": f"{hours:+}h"}
        found = warnings_of(scratch, event, *made.pair(), environment=clock)
        same({name: line["days"] for name, line in found.items()}, {event: days})
    outgoing = ["--peer-client-cert-file", made.file("client.pem"),
                "--peer-client-key-file", made.file("client.key")]
    found = warnings_of(scratch, "outgoing", *outgoing, environment=later(100))
    same(found["tls.expired"]["file"], made.file("client.pem"))
