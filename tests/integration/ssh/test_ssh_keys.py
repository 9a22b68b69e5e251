"""The keys that moat logs in with: ssh-keygen's files, and ssh-agent. The server is OpenSSH's."""

import os
import signal
from pathlib import Path

from harness import check, has, same, test, wait_for
from host_trust import Visit, text
from sshlab import WAIT_S

DENIED = "tun@server: Permission denied (publickey)."
NO_KEY = "no auth options available"
SMALL = " -o RequiredRSASize=2048"
AGENT = {"SSH_AUTH_SOCK": "/home/ann/agent"}


def save(lab, content):
    """As ~/key, which has no .pub."""
    os.chmod(lab.write("key", content, "ann"), 0o600)


@test("private keys are read in each form and cipher of ssh-keygen's, however an editor has saved them",
      tier="ci")
def formats(scratch):
    lab = Visit(scratch)
    lab.sshd()
    kinds = {"ed": "ed25519", "p256": "ecdsa", "p384": "ecdsa -b 384", "p521": "ecdsa -b 521", "rsa": "rsa -b 2048"}
    for name, kind in kinds.items():
        lab.authorize("tun", lab.key("ann", name, kind))
        lab.works(f"-i .ssh/{name}" + SMALL)
    lab.fails("-i .ssh/rsa -o RequiredRSASize=3072", DENIED, "2048 bits", "RequiredRSASize")
    asking = lab.answering("sésame ouvre")
    for name, form in (*(("ed", "-Z " + cipher) for cipher in lab.sh("ssh -Q cipher").split()),
                       *((name, "-m " + form) for name in ("rsa", "p256") for form in ("PEM", "PKCS8"))):
        lab.sh(f"cp .ssh/{name} key && ssh-keygen -p -a 1 -N 'sésame ouvre' {form} -f key", "ann")
        lab.works("-i key" + SMALL, **asking)
    for content in (text("/home/ann/key"), text("/home/ann/.ssh/ed")):
        save(lab, "\ufeff" + content.strip().replace("\n", " \r\n  "))
        lab.works("-i key", **asking)
    for content, words in (("PuTTY-User-Key-File-3: ssh-ed25519\r\n", "puttygen"), ("", "the file is empty"),
                           (text("/home/ann/.ssh/ed")[:200], "corrupt"),
                           (text("/home/ann/.ssh/ed.pub"), "the file is a public key")):
        save(lab, content)
        lab.fails("-i key", 'Load key "key"', words, NO_KEY)
    Path("/home/ann/key").write_text(text("/home/ann/.ssh/ed"), "utf-16")
    lab.fails("-i key", "UTF-16")


@test("a refused login says which keys were tried, and why others could not be (H3, K4)")
def which(scratch):
    lab = Visit(scratch)
    lab.sshd()
    by_url = "moat tunnel --ssh-url=tun@server -W localhost:80"
    lab.authorize("tun", lab.key("ann", "id_work"))
    has(lab.both_fail("", DENIED), NO_KEY, "ssh-keygen")
    same(lab.sh(by_url, "ann"), "hello")
    os.unlink("/home/ann/.ssh/id_work.pub")
    has(lab.run(by_url, "ann")[2], NO_KEY, "--ssh-id")
    same(lab.sh(by_url + " --ssh-id='~/.ssh/id_work'", "ann"), "hello")
    lab.fails("", DENIED, "refused: /home/ann/.ssh/id_ed25519 ED25519 " + lab.fingerprint(lab.key("ann")))
    lab.works("-i .ssh/id_ed25519 -i lost -o IdentityFile=%d/.ssh/id_work",
              "Warning: Identity file lost not accessible: No such file or directory.")
    lab.fails("-i .ssh/id_work -o PubkeyAcceptedAlgorithms=rsa-sha2-512", "PubkeyAcceptedAlgorithms")
    lab.fails("-i .ssh/id_work -o PubkeyAuthentication=no", "PubkeyAuthentication")
    os.chmod("/home/ann/.ssh/id_work", 0o644)
    has(lab.both_fail("-i .ssh/id_work", "UNPROTECTED PRIVATE KEY FILE", 'Load key ".ssh/id_work": bad permissions',
                      "Permissions 0644 for '.ssh/id_work' are too open.", DENIED), "chmod 600 .ssh/id_work")
    os.chown("/home/ann/.ssh/id_work", 0, 0)
    lab.works("-i .ssh/id_work")


@test("a passphrase is asked for once, and only for a key that the server would take", tier="ci")
def passphrases(scratch):
    lab = Visit(scratch)
    lab.sshd()
    lab.key("ann", "id_ecdsa", "ecdsa")
    lab.authorize("tun", lab.key("ann"))
    lab.sh("for k in ecdsa ed25519; do ssh-keygen -p -a 2 -N sesame -f .ssh/id_$k; done", "ann")
    question = "Enter passphrase for key '/home/ann/.ssh/id_ed25519': "
    lab.works("-J tun@hub", **lab.answering("sesame"))
    same(text("/home/ann/asked"), question + "\n")
    for options, answer, times, words in (("", "barley", 3, "incorrect passphrase"), ("", "", 1, "no passphrase"),
                                          ("-o BatchMode=yes", "sesame", 0, "ssh-add")):
        lab.fails(options, DENIED, words, **lab.answering(answer))
        same(text("/home/ann/asked").count(question), times)
    lab.fails("", "cannot prompt for it")
    check("sesame" not in lab.at_terminal((question, "barley"), (question, "sesame")))


@test("an agent's keys are used as IdentitiesOnly and IdentityAgent say; AddKeysToAgent gives it ours",
      tier="ci")
def agent(scratch):
    lab = Visit(scratch)
    lab.sshd()
    running = lab.start("ssh-agent -D -a /home/ann/agent", "ann", **lab.answering("yes"))
    wait_for(lambda: lab.run("ssh-add -l", "ann", **AGENT)[0] == 1, WAIT_S, "the agent")
    for name, kind in (("rsa", "rsa -b 2048"), ("ec", "ecdsa"), ("ed", "ed25519")):
        lab.authorize("tun", lab.key("ann", name, kind))
        lab.sh("ssh-add -D", "ann", **AGENT)
        lab.works(f"-i .ssh/{name} -o AddKeysToAgent=yes" + SMALL, **AGENT)
        lab.works(SMALL, **AGENT)
    lab.fails("-o IdentitiesOnly=yes", DENIED, "IdentitiesOnly", **AGENT)
    same(lab.works("-o IdentitiesOnly=yes -i .ssh/ed.pub", **AGENT), "")
    lab.works("-v -i .ssh/ec", "Server accepts key: .ssh/ec ", **AGENT)
    same(len(lab.sh("ssh-add -l", "ann", **AGENT).splitlines()), 1)
    lab.fails("-o IdentityAgent=none", NO_KEY, **AGENT)
    lab.works("-o IdentityAgent=~/agent")
    lab.fails("-o IdentityAgent=~/gone", "the agent at /home/ann/gone: No such file")
    lab.sh("ssh-add -D", "ann", **AGENT)
    lab.works("-i .ssh/ec -o AddKeysToAgent=ask", **AGENT, **lab.answering("no"))
    lab.works("-i .ssh/ed -o AddKeysToAgent=1s", **AGENT)
    wait_for(lambda: lab.run("ssh-add -l", "ann", **AGENT)[0] == 1, WAIT_S, "the key's end")
    lab.works("-i .ssh/ed -o 'AddKeysToAgent confirm 1h'", **AGENT)
    lab.fails("-i .ssh/ed", "agent refused operation", **AGENT)
    running.process.send_signal(signal.SIGSTOP)
    lab.works("-v -i .ssh/ed", "communication with agent failed", **AGENT)


@test("a certificate is found beside its key, by CertificateFile, or in the agent")
def certificates(scratch):
    lab = Visit(scratch)
    lab.sshd()
    lab.authorize("tun", lab.key("ann", "ca"), "cert-authority")
    lab.key("ann", "key")
    lab.sh("ssh-keygen -s .ssh/ca -I ann -n tun -V -2d:-1d .ssh/key.pub", "ann")
    lab.fails("-i .ssh/key", "ED25519-CERT", "the certificate has expired")
    lab.sh("ssh-keygen -s .ssh/ca -I ann -n tun .ssh/key.pub", "ann")
    lab.works("-i .ssh/key")
    lab.works("-i .ssh/key-cert.pub")
    lab.start("ssh-agent -D -a /home/ann/agent", "ann")
    wait_for(lambda: lab.run("ssh-add .ssh/key", "ann", **AGENT)[0] == 0, WAIT_S, "the agent")
    lab.works(**AGENT)
    lab.sh("mv .ssh/key-cert.pub cert", "ann")
    lab.works("-i .ssh/key -o CertificateFile=cert")
    lab.works("-o IdentitiesOnly=yes -o CertificateFile=cert", **AGENT)
    lab.fails("-o CertificateFile=cert", "the matching private key is neither")
