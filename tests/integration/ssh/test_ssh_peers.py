"""Other implementations of SSH at the other end: dropbear, asyncssh, paramiko, libssh2, PuTTY, Go's; and an auditor."""

import os
import re
from pathlib import Path

from harness import has, peer, same, test
from sshlab import HOST_KEY, Lab

LIBRARY = (Path(__file__).parents[1] / "lib/ssh_library.py").read_text("utf-8")
GO = "/run/lab/peers/ssh-go/peer"
FIX = 'permitopen="localhost:7"'


def furnished(scratch):
    lab = Lab(scratch, "tun", "ann")
    lab.needs("dbclient")  # with it come the others
    lab.authorize("tun", lab.key("ann"))
    lab.write("library.py", LIBRARY, "ann")
    lab.service(7)
    return lab


def there_and_back(lab, *forwards):
    """moat tunnel carries bytes through the server on port 2222, under several keys."""
    tunnel = lab.start("moat tunnel -v -N -p 2222 -o StrictHostKeyChecking=accept-new -o RekeyLimit=1M "
                       f"-o GlobalKnownHostsFile=/dev/null {' '.join(forwards)} tun@hub", "ann")
    sent = os.urandom(3 << 20)
    same(lab.reaches(81, b"?"), b"?")
    same(lab.reaches(81, sent) == sent, True)
    return tunnel


BOTH_WAYS = "-R 127.0.0.1:8001:127.0.0.1:7", "-L 81:127.0.0.1:8001"


@test("dropbear as a client")
def dbclient(scratch):
    lab = furnished(scratch)
    lab.hub("RekeyLimit 1M")
    lab.sh("dropbearconvert openssh dropbear .ssh/id_ed25519 key", "ann")
    lab.start("dbclient -y -i key -N -R 8001:127.0.0.1:7 -L 81:localhost:8001 tun@hub", "ann")
    sent = os.urandom(3 << 20)
    same(lab.reaches(81, b"?"), b"?")
    same(lab.reaches(81, sent) == sent, True)


@test("dropbear as a server")
def dropbear(scratch):
    lab = furnished(scratch)
    lab.sh(f"dropbearconvert openssh dropbear {HOST_KEY} key")
    lab.start("dropbear -F -E -s -r key -p 127.0.0.1:2222").logs("Not backgrounding")
    there_and_back(lab, *BOTH_WAYS)


@test("paramiko and asyncssh as clients")
def libraries(scratch):
    lab = furnished(scratch)
    lab.hub()
    has(lab.sh("python3 library.py paramiko_client", "ann"), "echoed True", "refused 1")
    has(lab.sh("python3 library.py asyncssh_client", "ann"), "echoed True", "refused 1 open failed", FIX)


@test("libssh2, which has neither an AEAD cipher nor encrypt-then-MAC, as a client")
def libssh2(scratch):
    lab = furnished(scratch)
    lab.write("client.py", (Path(__file__).parents[1] / "lib/ssh_libssh2.py").read_text("utf-8"), "ann")
    lab.hub("RekeyLimit 1M", "ClientAliveInterval 30")
    has(lab.sh("python3 client.py", "ann"), "echoed True")


@test("PuTTY as a client")
def putty(scratch):
    lab = furnished(scratch)
    lab.needs("plink")
    lab.hub("RekeyLimit 1M", "ClientAliveInterval 30")
    lab.sh("puttygen .ssh/id_ed25519 -o key.ppk", "ann")
    lab.start(f"plink -batch -hostkey {lab.host_key.split()[1]} -i key.ppk -N -R 8001:127.0.0.1:7 "
              "-L 81:localhost:8001 tun@hub", "ann")
    sent = os.urandom(3 << 20)
    same(lab.reaches(81, b"?"), b"?")
    same(lab.reaches(81, sent) == sent, True)


@test("asyncssh as a server")
def asyncssh_server(scratch):
    lab = furnished(scratch)
    lab.start("python3 library.py asyncssh_server", "ann").logs("listening")
    there_and_back(lab, *BOTH_WAYS)


@test("Go's library at either end, with ML-KEM alone")
def golang(scratch):
    peer("ssh-go/peer")
    lab = furnished(scratch)
    lab.hub()
    has(lab.sh(GO + " client", "ann"), "echoed true", "ssh: rejected: administratively prohibited", "permitopen=")
    lab.start(GO + " server", "ann").logs("listening")
    there_and_back(lab, "-L 81:anywhere:1")


@test("ssh-audit complains of nothing but NIST's curve, plain HMAC, and names that are newer than it is")
def audit(scratch):
    lab = furnished(scratch)
    lab.hub()
    said = lab.run("ssh-audit -n -b -v 127.0.0.1")[1]
    has(said, "(enc) aes256-gcm@openssh.com")
    complaints = re.findall(r"^\(\w+\) (\S+).*\[(?:fail|warn)\] (.*)", said, re.M)
    explained = re.compile("unknown algorithm|post-quantum")
    same({name for name, why in complaints if not explained.search(why)},
         {"ecdh-sha2-nistp256", "hmac-sha2-256", "hmac-sha2-512"}, said)
