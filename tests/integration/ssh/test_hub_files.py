"""moat hub works with the files that servers really have. tests/differential/ssh compares it with sshd."""

import contextlib
import signal
from pathlib import Path

from harness import check, has, same, test, wait_for
from sshlab import WAIT_S, Lab, ask, connect

SSH = "ssh -o BatchMode=yes -o KexAlgorithms=curve25519-sha256 -o StrictHostKeyChecking=no"
SFTP = "Subsystem sftp /usr/libexec/sftp-server"
DEBIAN = ["Include /etc/ssh/sshd_config.d/*.conf", "KbdInteractiveAuthentication no", "UsePAM yes",
          "X11Forwarding yes", "PrintMotd no", "AcceptEnv LANG LC_*", SFTP]
# The settings of each system's own files, and then the keywords that its patches add.
SYSTEMS = {
    "Debian and Ubuntu": DEBIAN + ["DebianBanner no", "GSSAPIKeyExchange no", "GSSAPICleanupCreds yes",
                                   "PermitBlacklistedKeys no", "GSSAPIUseSessionCredCache no"],
    "Red Hat and Fedora": [
        "Ciphers aes256-gcm@openssh.com,chacha20-poly1305@openssh.com,aes256-ctr,aes128-gcm@openssh.com",
        "MACs hmac-sha2-256-etm@openssh.com,hmac-sha1-etm@openssh.com,umac-128-etm@openssh.com,hmac-sha1",
        "GSSAPIKexAlgorithms gss-curve25519-sha256-,gss-nistp256-sha256-",
        "KexAlgorithms curve25519-sha256,ecdh-sha2-nistp384,diffie-hellman-group-exchange-sha256",
        "HostKeyAlgorithms sk-ecdsa-sha2-nistp256@openssh.com,ssh-ed25519,rsa-sha2-256",
        "PubkeyAcceptedKeyTypes ecdsa-sha2-nistp256,ssh-ed25519,rsa-sha2-256,ssh-rsa",
        "CASignatureAlgorithms ecdsa-sha2-nistp256,ssh-ed25519", "RequiredRSASize 2048",
        "SyslogFacility AUTHPRIV", "ChallengeResponseAuthentication no", "GSSAPIAuthentication yes",
        "GSSAPICleanupCredentials no", "UsePAM yes", "AuthorizedKeysFile\t.ssh/authorized_keys", SFTP,
        "KerberosUniqueCCache yes", "KerberosUseKuserok yes", "GSSAPIEnablek5users no", "RSAMinSize 2048",
        "GSSAPIIndicators otp", "CanonicalMatchUser yes", "ShowPatchLevel no"],
    "SUSE": ["Include /usr/etc/ssh/sshd_config.d/*.conf", "UsePAM yes", "X11Forwarding yes", SFTP,
             "AcceptEnv LANG LC_CTYPE", "UsePAMCheckLocks no", "KexDHMin 2048"],
    "macOS": ["Include /etc/ssh/sshd_config.d/*", "UsePAM yes", "AcceptEnv LANG LC_*", SFTP,
              "SACLSupport no"],
    "FreeBSD": [SFTP, "VersionAddendum FreeBSD-20240806", "UseBlacklist yes", "UseBlocklist yes",
                "HPNDisabled no", "NoneEnabled no", "TcpRcvBufPoll yes"],
    "OpenSSH 10": ["PerSourcePenalties crash:90 authfail:5", "PAMServiceName sshd", "RefuseConnection no",
                   "SshdAuthPath /usr/libexec/sshd-auth", "Match Invalid-User", "RefuseConnection yes"],
}


def lab_with_key(scratch):
    """ann's key may reach the service on port 80 through the account tun."""
    lab = Lab(scratch, "tun", "ann")
    lab.authorize("tun", lab.key("ann"), 'permitopen="localhost:80"')
    lab.service(80, b"hello")
    return lab


def gets_in(lab, options=""):
    return lab.run(f"{SSH} {options} -W localhost:80 tun@127.0.0.1", "ann")[1] == "hello"


def greets(host, port):
    with contextlib.suppress(OSError), connect((host, port)) as s:
        return s.recv(4) == b"SSH-"
    return False


def reload(lab, hub, lines, port):
    before = hub.log().count("Configuration reloaded")
    lab.config(lines, port)
    wait_for(lambda: hub.log().count("Configuration reloaded") > before, WAIT_S, "the reload")


@test("a reload applies a narrower or wider ListenAddress, also on a port that only root can bind")
def listen_address(scratch):
    lab = Lab(scratch)
    Path("/proc/sys/net/ipv4/ip_unprivileged_port_start").write_text("1024", "ascii")  # of this network
    hosts = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
    for port in (2222, 22):
        hub = lab.hub(port=port)
        for listed in (hosts[:1], hosts[1:], ()):
            reload(lab, hub, [f"ListenAddress {host}" for host in listed], port)
            same(tuple(host for host in hosts if greets(host, port)), listed or hosts, f"port {port}")
        check("another program" not in hub.log(), hub.log())


@test("the hub and hub check warn of a rule for sshd in /etc/hosts.deny")
def wrappers(scratch):
    lab = lab_with_key(scratch)
    lab.write("/etc/hosts.deny", "# ALL: PARANOID\nftpd: ALL\n")
    lab.config([])
    check("hosts.deny" not in lab.sh("moat hub check"), "a rule for another daemon is reported")
    lab.write("/etc/hosts.deny", "sshd: 192.0.2.\n", mode="a")
    warning = "/etc/hosts.deny:3: warning: this rule blocks clients for sshd"
    has(lab.sh("moat hub check"), warning)
    has(lab.hub().log(), warning)


@test("a key appended in UTF-16 is skipped and logged; the other keys and their tunnels stay")
def utf16(scratch):
    lab = lab_with_key(scratch)
    hub = lab.hub()
    tunnel = lab.start(f"{SSH} -N -L 81:localhost:80 tun@127.0.0.1", "ann")
    same(lab.reaches(81), b"hello")
    second, third = lab.key("ann", "second"), lab.key("ann", "third")
    with open("/home/tun/.ssh/authorized_keys", "ab") as f:
        f.write(f"{second}\r\n".encode("utf-16") + f'\npermitopen="localhost:80" {third}\n'.encode())
    skipped = "/home/tun/.ssh/authorized_keys:2: error: this line is skipped: it contains NUL bytes"
    hub.logs("authorized_keys:2:", "may be UTF-16")
    same([gets_in(lab, f"-o IdentitiesOnly=yes -i .ssh/{name}") for name in ("second", "third")],
         [False, True])
    same((tunnel.alive(), ask(81)), (True, b"hello"))
    has(lab.run("moat hub check")[1], skipped)
    has(lab.run("moat doctor ssh --hub /home/tun/.ssh/authorized_keys")[1], "authorized_keys:2")


@test("a line of sshd_config in UTF-16 may restrict, so it stops the start, and is named")
def utf16_config(scratch):
    lab = Lab(scratch)
    with open(lab.config([]), "ab") as f:
        f.write("DenyUsers ann\r\n".encode("utf-16"))
    status, _, said = lab.run("moat hub -t")
    same(status, 255)
    has(said, "/etc/ssh/sshd_config has NUL bytes in line 3 and may be UTF-16")


@test("each file of RevokedKeys counts, and one that is missing keeps everybody out")
def revoked_files(scratch):
    lab = lab_with_key(scratch)
    other = lab.write("/etc/ssh/revoked.1", lab.key("ann", "other") + "\n")
    hub = lab.hub(f"RevokedKeys {other} /etc/ssh/revoked.2")
    check(not gets_in(lab), "without the second file")
    lab.write("/etc/ssh/revoked.2", "")
    check(gets_in(lab), "with an empty second file")
    lab.sh("ssh-keygen -k -f /etc/ssh/revoked.2 /home/ann/.ssh/id_ed25519.pub")
    check(not gets_in(lab), "a revoked key")
    hub.logs("revoked by file /etc/ssh/revoked.2")
    has(lab.sh("moat hub -T"), "revokedkeys /etc/ssh/revoked.1 /etc/ssh/revoked.2\n")


@test("the stock settings and the keywords of Debian, Red Hat, SUSE, macOS, FreeBSD and OpenSSH 10 work")
def vendors(scratch):
    lab = lab_with_key(scratch)
    for system, lines in SYSTEMS.items():
        hub = lab.hub(*lines)
        check(gets_in(lab), system)
        hub.process.send_signal(signal.SIGTERM)
        hub.ends()
    lab.config(["UsePAMCheckLocks yes"])
    has(lab.run("moat hub -t")[2], "sshd_config:3: UsePAMCheckLocks yes is not supported")


@test("the log explains MaxAuthTries 0, and warns of ~ in AuthorizedKeysFile and of a missing zone")
def explanations(scratch):
    lab = lab_with_key(scratch)
    hub = lab.hub("AuthorizedKeysFile ~/keys .ssh/authorized_keys", "Match Address fe80::/10", "Banner none",
                  "Match Address 127.0.0.2", "MaxAuthTries 0")
    same([gets_in(lab), gets_in(lab, "-b 127.0.0.2")], [True, False])
    hub.logs("sshd_config:3: warning: AuthorizedKeysFile expands to /home/root/keys for all accounts",
             "sshd_config:4: warning: a link-local address without a zone never matches",
             "sshd_config:7: User tun from 127.0.0.2 not allowed because of MaxAuthTries 0")
