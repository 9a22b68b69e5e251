"""moat pki ssh: certificates, as OpenSSH sees them."""

import os
import shutil

from harness import check, has, same, terminal_or_leave_out, test
from pki_lab import Pki, at_terminal
from sshd import Sshd, keygen


def new_key(scratch, name, kind="ed25519"):
    path = scratch.sub(name)
    keygen("-q", "-t", kind, "-N", "", "-f", path)
    return path


@test("sshd lets in who has a certificate of moat's, ssh trusts hosts that have one, until it is revoked",
      tier="ci")
def trusted(scratch):
    ca = Pki(scratch)
    ca("init")
    known = scratch.sub("known_hosts")
    with open(known, "w", encoding="ascii") as f:
        f.write(ca.json("ssh", "init")["known_hosts"] + "\n")
    server = Sshd(scratch)
    for setting, name in (("TrustedUserCAKeys", "user_ca.pub"), ("RevokedKeys", "revoked_keys")):
        shutil.copy(ca.file("ssh/" + name), server.file(name))
        server.lines.append(f"{setting} {server.file(name)}")
    ca("ssh", "host", "db1", "--host", "DB1.example", "--key", server.file("host_key.pub"))
    server.lines.append("HostCertificate " + server.file("host_key-cert.pub"))
    server.start()
    own = scratch.sub("id")
    options = [f"UserKnownHostsFile={known}", f"IdentityFile={own}"]
    reach = lambda *more, host="db1.example": server.reach(*options, *more, host=host)
    new_key(scratch, "id")
    has(reach()[2], "Permission denied (publickey")
    ca("ssh", "user", "ann", "--principal", "root,daemon", "--key", own + ".pub")
    status, out, err = reach()
    same(status, 0, err)
    has(out, "SSH-2.0-OpenSSH")
    server.logs("ID ann (serial " + ca.json("inspect", "ann")["serial"])
    # Neither for other hosts, nor for other accounts; and a host's is no user's.
    has(reach(host="db2.example")[2], "Certificate invalid: name is not a listed principal")
    ca("ssh", "user", "bob", "--principal", "root", "--key", own + ".pub")
    has(reach()[2], "Permission denied")
    ca("ssh", "host", "db2", "--host", "daemon", "--key", own + ".pub")
    has(reach()[2], "Permission denied")
    # What it forbids, sshd does.
    for flags in (["--no-port-forwarding"], ["--source-address", "10.0.0.0/8"]):
        ca("ssh", "user", "ann", "--principal", "daemon", "--key", own + ".pub", *flags)
        check(reach()[0] != 0, flags)
    ca("ssh", "user", "ann", "--principal", "daemon", "--key", own + ".pub",
       "--source-address", "10.0.0.0/8,127.0.0.1")
    same(reach()[0], 0)
    same(ca.json("ssh", "revoke", "ann"), {"revoked": 4})
    shutil.copyfile(ca.file("ssh/revoked_keys"), server.file("revoked_keys"))
    has(reach()[2], "Permission denied")
    server.logs("revoked by file")
    ca("ssh", "revoke", "db1")
    has(reach("RevokedHostKeys=" + ca.file("ssh/revoked_keys"))[2], "revoked by file")


@test("ssh-keygen reads the certificates of each kind of key as they are meant, and the list of revoked ones",
      tier="ci")
def read(scratch):
    ca = Pki(scratch)
    ca("init")
    check(ca.json("ssh", "init")["made"])
    check(not ca.json("ssh", "init")["made"])
    for kind in ("ed25519", "ecdsa", "rsa"):
        key = new_key(scratch, kind, kind)
        ca("ssh", "user", kind, "--principal", "deploy", "--key", key + ".pub", "--valid", "90m",
           "--force-command", "uptime -p", "--no-pty")
        text = keygen("-L", "-f", key + "-cert.pub")
        has(text, "user certificate", f'Key ID: "{kind}"', "deploy\n", "force-command uptime -p",
            "permit-port-forwarding", "Signing CA: ED25519")
        check("permit-pty" not in text)
        has(keygen("-Q", "-f", ca.file("ssh/revoked_keys"), key + "-cert.pub"), ": ok")
    same(sorted(one["name"] for one in ca.json("list")["ssh"]), ["ecdsa", "ed25519", "rsa"])
    has(ca.json("inspect", "ssh-host-1")["key"], ca.json("ssh", "init")["known_hosts"].split()[3])
    has(ca("ssh", "revoke", "rsa"), "rsa: 1 certificate(s) revoked")
    has(ca("ssh", "revoke", "rsa"), "no certificates left to revoke")
    revoked = ["-Q", "-f", ca.file("ssh/revoked_keys")]
    has(keygen(*revoked, scratch.sub("rsa-cert.pub"), status=1), "REVOKED")
    has(keygen(*revoked, scratch.sub("ecdsa-cert.pub")), ": ok")
    same(ca.json("verify")["faults"], [])
    shutil.copy(scratch.sub("rsa.pub"), ca.file("ssh/user_ca.pub"))
    status, out, _ = ca.run("verify")
    same(status, 1)
    has(out.decode(), "ssh/user_ca.pub: the file differs from the CA's record")


@test("moat pki ssh works in a pipe, with a CA whose keys are sealed", tier="ci")
def sealed(scratch):
    word = ["--passphrase-file", scratch.sub("word")]
    with open(word[1], "w", encoding="ascii") as f:
        f.write("open sesame\n")
    ca = Pki(scratch)
    ca("init", *word)
    ca("ssh", "init", *word)
    ca("ssh", "init")  # which has nothing to sign
    for kind in ("user", "host"):
        with open(ca.file(f"ca/ssh-{kind}-1/key.pem"), encoding="ascii") as f:
            has(f.read(), "ENCRYPTED PRIVATE KEY")
    os.remove(ca.file("ca/tls-1/key.pem"))  # it may be elsewhere
    key = new_key(scratch, "id")
    with open(key + ".pub", "rb") as f:
        line = ca("ssh", "user", "ann", "--key", "-", "--principal", "root", *word, stdin=f)
    has(line, "ssh-ed25519-cert-v01@openssh.com AAAA", " ann\n")
    check(not os.path.exists(key + "-cert.pub"))
    has(ca("ssh", "revoke", "ann"), "ann: 1 certificate(s) revoked")
    terminal_or_leave_out()
    user = ["ssh", "user", "bob", "--principal", "root", "--key", key + ".pub"]
    same(at_terminal(ca, user, [(b"Passphrase of the CA's key: ", b"sesame")]), 1)
    same(at_terminal(ca, user, [(b"Passphrase of the CA's key: ", b"open sesame")]), 0)
    has(keygen("-L", "-f", key + "-cert.pub"), 'Key ID: "bob"')


@test("moat pki ssh says what is wrong with its input, and what to do")
def told(scratch):
    ca = Pki(scratch)
    ca("init")
    key = new_key(scratch, "id")
    user = ["ssh", "user", "ann", "--key", key + ".pub", "--principal"]
    has(ca.refused(*user, "root"), "no SSH CAs yet: run `moat pki ssh init`")
    ca("ssh", "init")
    ca(*user, "root")
    for words, said in (
        ([*user, "a b"], '"a b" is not a valid account name'),
        ([*user, ""], "an SSH certificate needs at least one principal: add --principal"),
        ([*user, "root", "--source-address", "10.0.0.1/8"], "such as 10.0.0.0/8"),
        (["ssh", "user", "ann", "--principal", "root", "--key", key],
         key + ": the file contains a private key"),
        (["ssh", "revoke", "eve"], "no SSH certificate was issued for eve"),
        (["revoke", "ann"], "ann has only SSH certificates: run `moat pki ssh revoke ann`"),
    ):
        has(ca.refused(*words), said)
    for words, said in (
        (["--valid", "0s"], "--valid must be at least one minute"),
        (["--source-address", ""], "--source-address is empty"),
    ):
        has(ca.refused(*user, "root", *words, status=2), said)
    host = ["ssh", "host", "db1", "--key", key + ".pub", "--host"]
    has(ca.refused(*host, "https://db1:22"), "write only the host name or address")
    has(ca.refused(*host, "*.example.org"), "list each host")
    has(ca.refused("ssh", "host", "ann", "--key", key + ".pub", "--host", "a"),
        "ann already has an SSH user certificate: choose another name")
