"""Runs `moat pki` and openssl, also at a terminal or with a clock that is ahead."""

import json
import os
import pty
import termios
from pathlib import Path

from harness import MOAT, plain_environment, run, same, wait_for
from preload import faketime_library


class Pki:
    """A directory with a CA."""

    def __init__(self, scratch, name="pki"):
        self.dir = scratch.sub(name)

    def run(self, *words, **options):
        return run([MOAT, "pki", *words, "--dir", self.dir], **options)

    def __call__(self, *words, **options):
        status, out, err = self.run(*words, **options)
        same(status, 0, f"{words}: {err.decode()}")
        return out.decode()

    def json(self, *words):
        return json.loads(self(*words, "-w", "json"))

    def refused(self, *words, status=1):
        found, out, err = self.run(*words)
        same((found, out), (status, b""), err.decode())
        return err.decode()

    def file(self, name):
        return os.path.join(self.dir, name)

    def pair(self, name):
        """Flags of a server that has this certificate, and wants one of the same CA."""
        of = self.file(f"issued/{name}/")
        return [*["--cert-file", of + "cert.pem", "--key-file", of + "key.pem"],
                *["--client-cert-auth", "--trusted-ca-file", of + "ca.pem"]]

    def own(self, name):
        """Flags of a client."""
        of = self.file(f"issued/{name}/")
        return ["--cacert", of + "servers.pem", "--cert", of + "cert.pem", "--key", of + "key.pem"]

    def matches(self, name):
        """The files of a name belong together, and openssl trusts them."""
        of = self.file(f"issued/{name}/")
        openssl("verify", "-x509_strict", "-CAfile", of + "ca.pem", of + "cert.pem")
        same(openssl("pkey", "-in", of + "key.pem", "-pubout"),
             openssl("x509", "-in", of + "cert.pem", "-noout", "-pubkey"))


def openssl(*words):
    status, out, err = run(["openssl", *words])
    same(status, 0, f"openssl {words}: {err.decode()}")
    return out.decode()


def company(scratch):
    """Create a root with the intermediates etcd and vpn. Return the flags that import each of them."""
    new = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "900"]
    root = scratch.sub("company")
    openssl(*new, "-subj", "/CN=company", "-keyout", root + ".key", "-out", root + ".pem")
    flags = []
    for name in ("etcd", "vpn"):
        cert, key = scratch.sub(name + ".pem"), scratch.sub(name + ".key")
        pem = openssl(*new, "-subj", f"/CN={name}", "-keyout", key,
                      "-CA", root + ".pem", "-CAkey", root + ".key")
        Path(cert).write_text(pem + Path(root + ".pem").read_text("ascii"), "ascii")
        flags.append(["--ca", cert, "--ca-key", key])
    return flags


def at_terminal(ca, words, answers, meanwhile=lambda: None):
    """Run a command at a terminal, and answer each question, whose echo must be off."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execve(MOAT, [MOAT, "pki", *words, "--dir", ca.dir], plain_environment())
    shown = b""
    for question, answer in answers:
        while question not in shown:
            shown += os.read(terminal, 1000)
        wait_for(lambda: not termios.tcgetattr(terminal)[3] & termios.ECHO, 20, "the echo to go")
        meanwhile()
        os.write(terminal, answer + b"\n")
        shown = b""
    _, status = os.waitpid(pid, 0)
    os.close(terminal)
    return os.WEXITSTATUS(status)


def member(scratch, ca, *flags, **options):
    """A server that makes its own certificates."""
    server = scratch.server("--pki", ca.file("issued/etcd-1"), *flags, **options)
    server.secure = True
    return server


def later(days):
    """The environment of programs whose clock is ahead."""
    library = faketime_library()
    return {"LD_PRELOAD": library, "FAKETIME": f"+{days}d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
