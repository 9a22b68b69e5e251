"""A directory of `moat pki` with an imported intermediate CA and a member's server certificate."""

import time
from pathlib import Path

import archive
from harness import Scratch, has, same, test
from pki_lab import Pki, company, openssl
from programs import clock_at


def record(version):
    with Scratch() as scratch:
        ca = Pki(scratch)
        ca("init", *company(scratch)[0])
        ca("issue", "m1", "--profile", "member", "--host", "127.0.0.1")
        archive.pack(f"{version}-imported", scratch.path, ["pki"], {"time": int(time.time())})


def opens(scratch, version):
    then = clock_at(archive.unpack(f"{version}-imported", scratch.path)["time"] + 60)
    ca = Pki(scratch)
    files = [Path(ca.file(f"issued/m1/{name}.pem")) for name in ("server-cert", "ca", "servers")]
    before = [path.read_bytes() for path in files]
    ca("crl", env=then)
    same([path.read_bytes() for path in files], before)
    ca("revoke", "m1", env=then)
    serial = openssl("x509", "-in", str(files[0]), "-noout", "-serial").removeprefix("serial=")
    has(openssl("crl", "-in", ca.file("members-crl.pem"), "-noout", "-text"), serial)


for _version in archive.versions("imported"):
    test(f"an imported CA of {_version} keeps its trust, and keeps and revokes its server certificate")(
        lambda scratch, version=_version: opens(scratch, version)
    )
