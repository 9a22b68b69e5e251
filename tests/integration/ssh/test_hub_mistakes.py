"""A new user's mistakes with the hub and the tunnel get a message whose advice works."""

import re
from pathlib import Path

from harness import check, has, same, test, wait_for
from sshlab import WAIT_S, Lab

OPTIONS = "-o BatchMode=yes -o IdentitiesOnly=yes -o KexAlgorithms=curve25519-sha256"
OPEN = 'permitopen="localhost:80"'


def asks(lab, options="", program="ssh", place="localhost:80"):
    """What comes back from there, and what the client says."""
    return lab.run(f"{program} {OPTIONS} {options} -W {place} tun@hub")[1:]


def serving(scratch, *lines):
    """A hub on which root's key reaches port 80 as tun."""
    lab = Lab(scratch, "tun")
    lab.authorize("tun", lab.key("root"), OPEN)
    lab.service(80, b"hello")
    return lab, lab.hub("PerSourcePenalties no", *lines)


LOCKOUTS = [
    (["RevokedKeys /nonexistent"], "cannot read /nonexistent"),
    (["RevokedKeys /etc/ssh"], "RevokedKeys"),
    (["RevokedKeys /etc/passwd"], "/etc/passwd is corrupt"),
    (["AuthorizedKeysFile none", "TrustedUserCAKeys /nonexistent"], "cannot read /nonexistent"),
    (["PermitRootLogin no", "AllowUsers root bob"], "PermitRootLogin is no"),
    (["AllowUsers bob@127.0.0.1 eve"], "bob, but there is no such account"),
    (["AllowUsers tun", "DenyUsers tun"], "DenyUsers overrides"),
    (["AllowUsers tun", "DenyGroups t*"], "DenyGroups lists"),
    (["AllowUsers tun", "AllowGroups root"], "AllowGroups lists no group"),
    (["AllowGroups nosuch"], "nosuch, but there is no such group"),
]
NO_LOCKOUTS = [
    ["AllowUsers bob tun"], ["AllowUsers b*"], ["AllowGroups nosuch tun"], ["AllowGroups n?"],
    ["AllowUsers root"], ["RevokedKeys /dev/null"], ["RevokedKeys none"],
    ["PermitRootLogin no", "AllowUsers root", "Match Address 127.0.0.1", "PermitRootLogin yes"],
    ["AllowUsers bob", "Match Address 127.0.0.1", "AllowUsers tun"],
    ["Match Address 192.0.2.1", "AllowUsers bob"],
]


@test("-t and check fail if this machine's accounts, groups or files leave nobody who can log in")
def lockouts(scratch):
    lab = Lab(scratch, "tun")
    for lines, cause in LOCKOUTS:
        lab.config(lines)
        for command, expected in (("-t", 255), ("check", 1)):
            status, out, err = lab.run("moat hub " + command)
            same(status, expected, f"{command}: {lines}")
            has(out + err, "sshd_config:", "nobody can log in", cause)
    for lines in NO_LOCKOUTS:
        lab.config(lines)
        lab.sh("moat hub -t && moat hub check")


@test("a start and a reload log such a lock-out, and obey the file")
def logged_lockouts(scratch):
    lab, hub = serving(scratch, "RevokedKeys /nonexistent")
    hub.logs("error: nobody can log in: RevokedKeys")
    lab.config(["PerSourcePenalties no", "AllowUsers bob"])
    hub.logs("sshd_config:4: error: nobody can log in: AllowUsers names bob", "Configuration reloaded")
    has(asks(lab)[1], "Permission denied")
    lab.config(["PerSourcePenalties no", "AllowUsers tun"])
    wait_for(lambda: asks(lab)[0] == "hello", WAIT_S, "a login")
    hub.logs_exactly(2, "nobody can log in")


@test("-t and check report each bad line of the configuration in one run")
def all_faults(scratch):
    lab = Lab(scratch)
    lab.config(["PasswordAuthentication yes", "ChallengeResponseAuthentication yes", "PermitRootLogn no"])
    for command, expected in (("-t", 255), ("check", 1)):
        status, _, err = lab.run("moat hub " + command)
        same((status, re.findall(r"sshd_config:(\d)", err)), (expected, ["3", "4", "5"]), err)


@test("the advice for a short RSA key names only a RequiredRSASize that the hub honours")
def rsa_advice(scratch):
    lab = Lab(scratch, "tun")
    for bits in (1024, 2048):
        lab.authorize("tun", lab.key("root", f"r{bits}", f"rsa -b {bits}"), OPEN)
    config = Path(lab.config(["RequiredRSASize 3072"]))
    said = lab.run("moat hub explain .ssh/r1024.pub localhost:80")[1]
    check("RequiredRSASize" not in said and "ssh-keygen -t ed25519" in said, said)
    said = lab.run("moat hub explain .ssh/r2048.pub localhost:80")[1]
    setting = re.search('change this setting to "(.*)"', said)[1]
    config.write_text(config.read_text("ascii").replace("RequiredRSASize 3072", setting), "ascii")
    lab.sh("moat hub explain .ssh/r2048.pub localhost:80")


@test("a certificate of TrustedUserCAKeys is not advised to add options to a line that accepts none")
def certificate_advice(scratch):
    lab = Lab(scratch, "tun")
    lab.key("root", "ca")
    lab.key("root")
    lab.config(["TrustedUserCAKeys /home/root/.ssh/ca.pub"])
    explain = "moat hub explain -l tun .ssh/id_ed25519-cert.pub db:80"
    for options, advice in (("-O no-port-forwarding", "permit-port-forwarding"), ("", "grants:")):
        lab.sh(f"ssh-keygen -q -s .ssh/ca -I id -n tun {options} .ssh/id_ed25519.pub")
        said = lab.run(explain)[1]
        check(advice in said and "permitopen=" not in said, said)
    lab.sh(explain + " --policy " + lab.write("policy", re.search(r"grants: \[.*\]", said)[0]))


@test("like ssh, the client offers no key if PreferredAuthentications or PubkeyAuthentication exclude keys")
def preferred_authentications(scratch):
    lab, _ = serving(scratch)
    for setting, works in (("PreferredAuthentications=password,keyboard-interactive", False),
                           ("PreferredAuthentications=PublicKey", False),
                           ("PreferredAuthentications=password,,publickey", False),
                           ("PreferredAuthentications=password,publickey", True),
                           ("PubkeyAuthentication=no", False)):
        heard, said = asks(lab, "-o " + setting, "moat tunnel")
        same([heard, asks(lab, "-o " + setting)[0]], ["hello" * works] * 2, setting)
        check(works or ("Permission denied" in said and setting.split("=", maxsplit=1)[0] in said), said)


def pasted(lab, said):
    """Run the command for UTF-16 that a message has at the end of a line."""
    lab.sh(re.search(r"LC_ALL=C sed .*", said)[0])


@test("a line appended to authorized_keys in UTF-16 lets nobody in, and the advised command fixes the file")
def utf16_keys(scratch):
    lab = Lab(scratch, "tun")
    first, second = (f"{OPEN} {lab.key('root', name)}" for name in ("first", "second"))
    path = Path(lab.write("it's keys", "", "tun"))
    path.write_bytes(f"{first}\r\n".encode("utf-16") + f"{second}\n".encode())
    lab.config([f'AuthorizedKeysFile "{path.name}"'])
    said = lab.run("moat hub check")[1]
    has(said, "keys:2: error: this line is skipped: the line begins with a NUL byte", "0 keys")
    pasted(lab, said)
    same((path.read_text("ascii"), path.stat().st_uid), (f"{first}\n{second}\n", lab.uids["tun"]))
    has(lab.sh("moat hub check"), "2 keys")


@test("known_hosts in UTF-16 trusts no host, and the advice is a command that converts the whole file")
def utf16_hosts(scratch):
    lab, _ = serving(scratch)
    path = Path("/home/root/hosts")
    options = f"-o GlobalKnownHostsFile=none -o UserKnownHostsFile={path}"
    line, other = (f"{name} {lab.host_key}\r\n" for name in ("hub", "other"))
    for text, cause in ((line.encode("utf-16"), ":1 is skipped: the line is encoded as UTF-16"),
                        (b"\xfe\xff" + line.encode("utf-16-be"),
                         ":1 is skipped: the line is encoded as UTF-16"),
                        (other.encode("utf-16") + line.encode(),
                         ":2 is skipped: the line begins with a NUL")):
        path.write_bytes(text)
        heard, said = asks(lab, options, "moat tunnel")
        same([heard, asks(lab, options)[0]], ["", ""])
        check(cause in said and "add this line" not in said, said)
        pasted(lab, said)
        same([asks(lab, options, "moat tunnel"), asks(lab, options)[0]], [("hello", ""), "hello"])


@test("explain has one line for all accounts that one setting shuts out")
def folded_accounts(scratch):
    lab = Lab(scratch, *(f"u{i}" for i in range(6)))
    lab.write("/etc/ssh/keys", f"{OPEN} {lab.key('root')}\n")
    for allowed, port, expected, first in (("u3", 80, 0, "allowed"), ("u3", 81, 1, "refused"),
                                           ("x*", 80, 1, "refused")):
        lab.config(["AuthorizedKeysFile /etc/ssh/keys", f"AllowUsers {allowed}"])
        status, out, _ = lab.run(f"moat hub explain .ssh/id_ed25519.pub localhost:{port}")
        lines = out.splitlines()
        same((status, len(lines), lines[0].split()[0]), (expected, 4, first), out)
        has(lines[3], "sshd_config:4", f"{len(lab.uids) - 1} other accounts", "not listed in AllowUsers")


@test("a refused forward names the key, the address and the fix, and is asked for only once")
def refused_forward(scratch):
    lab, hub = serving(scratch)
    key = lab.sh("ssh-keygen -lf .ssh/id_ed25519.pub").split()[1]
    said = asks(lab, program="moat tunnel", place="localhost:2380")[1]
    has(said, f'key {key} may not connect to localhost:2380; add permitopen="localhost:2380" to its line in '
              "authorized_keys")
    check("root-id_ed25519" not in said, said)
    same((said.count("may not connect"), hub.log().count("may not connect")), (1, 1), hub.log())
