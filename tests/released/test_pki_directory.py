"""A directory of `moat pki`, as a release left it."""

import json
import time
from pathlib import Path

import archive
from harness import MOAT, Scratch, check, run, same, test
from programs import clock_at

SSH_KEY = b"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBIoMSrI/kj8AEcY3U5q4QY9r/RQLLJuhaEp9gjkBDJf\n"


def pki(scratch, line, **options):
    status, out, err = run([MOAT, "pki", *line.split()], cwd=scratch.path, **options)
    same(status, 0, f"{line}: {err.decode()}")
    return out.decode()


def record(version):
    with Scratch() as scratch:
        for line in ("init", "issue server --profile server --host 127.0.0.1",
                     "issue m1 --profile member --host 127.0.0.1", "issue ann --profile client",
                     "issue bob --profile client", "renew ann", "revoke bob", "ssh init",
                     "ssh user eve --principal tun --key - --out -", "ssh revoke eve"):
            pki(scratch, line, input=SSH_KEY)
        said = {"time": int(time.time()), "list": json.loads(pki(scratch, "list -w json"))}
        archive.pack(f"{version}-pki", scratch.path, ["pki"], said)


def opens(scratch, version):
    recorded = archive.unpack(f"{version}-pki", scratch.path)
    then = clock_at(recorded["time"] + 60)
    pki(scratch, "verify", env=then)
    listed = json.loads(pki(scratch, "list -w json", env=then))
    check(archive.covers(listed, recorded["list"]), listed, "lacks something of", recorded["list"])

    revoked_keys = Path(scratch.sub("pki/ssh/revoked_keys"))
    before = revoked_keys.read_bytes()
    for line in ("issue new --profile client", "renew m1", "crl",
                 "ssh user new-ssh --principal tun --key - --out -", "ssh revoke new-ssh", "verify"):
        pki(scratch, line, env=then, input=SSH_KEY)
    check(revoked_keys.read_bytes() != before, "the second SSH certificate is not revoked")

    def file(name, part):
        return scratch.sub(f"pki/issued/{name}/{part}.pem")

    server = scratch.server("--cert-file", file("server", "cert"), "--key-file", file("server", "key"),
                            "--client-cert-auth", "--trusted-ca-file", file("server", "ca"),
                            "--client-crl-file", scratch.sub("pki/crl.pem"), environment=then)
    server.start()

    def gets_in(name):
        own = ["--cacert", file(name, "servers"), "--cert", file(name, "cert"), "--key", file(name, "key")]
        return run(["curl", "-sf", *own, server.url + "/version"], env=then)[0] == 0

    same([gets_in(name) for name in ("ann", "new", "bob")], [True, True, False])
    server.logs("rule=--client-crl-file")


for _version in archive.versions("pki"):
    test(f"a CA of {_version} verifies, lists and issues; its certificates and revocations hold")(
        lambda scratch, version=_version: opens(scratch, version)
    )
