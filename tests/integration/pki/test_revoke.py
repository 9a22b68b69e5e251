"""moat pki revoke reports success only for what it has revoked, and names what stays valid."""

import shlex
from pathlib import Path

from harness import MOAT, check, has, run, same, test
from invited import suggested
from pki_lab import Pki, member, openssl
from sshd import keygen


def with_ann(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("issue", "ann", "--profile", "client")
    return ca


def listed(ca):
    return openssl("crl", "-in", ca.file("crl.pem"), "-noout", "-text")


def warnings(ca, *words):
    status, _, err = ca.run(*words)
    same(status, 0, err)
    return err.decode()


@test("revoke --serial accepts a decimal number, and says that a renewed certificate stays valid")
def decimal(scratch):
    ca = with_ann(scratch)
    serial = ca.json("inspect", "ann")["serial"]
    ca("renew", "ann")
    has(warnings(ca, "revoke", "--serial", str(int(serial, 16))), "ann still has a valid TLS certificate")
    has(listed(ca), serial)
    same(warnings(ca, "revoke", "ann"), "")


@test("revoke --serial refuses an unknown number, such as one that a member assigned, without --force")
def unknown(scratch):
    ca = with_ann(scratch)
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    server = member(scratch, ca, "--client-cert-auth=false")
    server.start()
    own = Path(server.data, "fixtures/client/cert.pem")
    serial = openssl("x509", "-in", str(own), "-noout", "-serial").strip()
    has(ca.refused("revoke", "--serial", serial), "is unknown", "revoke a member by its name", "--force")
    has(listed(ca), "No Revoked Certificates")
    for _ in range(2):
        has(warnings(ca, "revoke", "--serial", "AB12", "--force"), "AB12 is unknown")
    same(listed(ca).count("AB12"), 1)


@test("an imported CA revokes an unknown serial number with a warning, unless the number looks decimal")
def imported(scratch):
    cert, key = scratch.sub("old.pem"), scratch.sub("old.key")
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "900",
            "-subj", "/CN=old", "-keyout", key, "-out", cert)
    ca = Pki(scratch)
    ca("init", "--ca", cert, "--ca-key", key)
    has(warnings(ca, "revoke", "--serial", "1000"), "1000 is unknown")
    has(listed(ca), "Serial Number: 1000")
    for serial in "7A" * 8, "7A" * 20:  # as long as those of kubeadm and of cfssl
        has(ca.refused("revoke", "--serial", str(int(serial, 16))), "looks decimal", f"--serial 0x{serial},")


@test("revoking a name's TLS or SSH certificates prints the command for the other kind")
def both_kinds(scratch):
    ca = with_ann(scratch)
    ca("ssh", "init")
    keygen("-q", "-t", "ed25519", "-N", "", "-f", scratch.sub("id"))
    sign = ("ssh", "user", "ann", "--key", scratch.sub("id.pub"), "--principal", "ann")
    has(ca.refused("revoke", "--serial", ca.json(*sign)["serial"]), "moat pki ssh revoke ann")
    has(warnings(ca, "ssh", "revoke", "ann"), "moat pki revoke ann")
    ca(*sign)
    (command,) = suggested(warnings(ca, "revoke", "ann"))
    status, out, err = run([MOAT, *shlex.split(command)[1:]])
    same((status, err), (0, b""))
    check(b"1 certificate(s) revoked" in out, out)
