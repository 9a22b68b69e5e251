"""One account's files and requests do not stall the keeper, and a removed key loses its session.

Nothing here is timed: the tests wait for events and compare CPU time or the order of events.
"""

import contextlib
import os
import signal
from pathlib import Path

from costs import CLIENT, key_lines, krl
from harness import check, same, test, wait_for
from sshlab import WAIT_S, Lab, connect

SOCKET = "/run/echo.sock"
MAY = f'permitopen="*:7",permitopen="unix:{SOCKET}"'

# 40 connections name the account. After a line of input each offers the key .ssh/other.
STRANGERS = """
import base64, sys, paramiko
from costs import string
blob = base64.b64decode(open(".ssh/other.pub").read().split()[1])
offer = b"\\x32" + b"".join(map(string, (b"eve", b"ssh-connection", b"publickey")))
offer += b"\\0" + string(b"ssh-ed25519") + string(blob)
transports = [paramiko.Transport(("127.0.0.1", 22)) for _ in range(40)]
for t in transports:
    t.start_client()
    try:
        t.auth_none("eve")
    except paramiko.BadAuthenticationType:
        pass
print("ready", flush=True)
sys.stdin.readline()
for t in transports:
    t.packetizer.send_message(paramiko.Message(offer))
print("sent", flush=True)
sys.stdin.readline()
"""


def two_accounts(scratch):
    """A lab in which ann and eve may reach an echo, and their keys."""
    lab = Lab(scratch, "ann", "eve")
    keys = {user: lab.key(user) for user in ("ann", "eve")}
    for user, key in keys.items():
        lab.authorize(user, key, MAY)
    lab.service(7)
    lab.service(SOCKET)
    return lab, keys


def replace(lab, text):
    """Replace eve's authorized_keys in one step."""
    os.rename(lab.write("next", text, "eve"), "/home/eve/.ssh/authorized_keys")


def keeper_of(hub):
    """The keeper's folder in /proc."""
    pid = hub.process.pid
    return Path("/proc", Path(f"/proc/{pid}/task/{pid}/children").read_text("ascii").split()[0])


def cpu_ticks(folder):
    """Of a process or a thread."""
    return sum(map(int, (folder / "stat").read_text("ascii").rpartition(")")[2].split()[11:13]))


def sleeping_threads(folder):
    """How many a process has, without its main thread."""
    count = 0
    for task in (folder / "task").iterdir():
        with contextlib.suppress(OSError):
            count += task.name != folder.name and ") S " in (task / "stat").read_text("ascii")
    return count


def slow_link(lab, target):
    """A path that leads to the target through 38 links of 2,000 components each."""
    for i in range(38):
        os.symlink("/home/eve/" + "./" * 2000 + target, f"/home/eve/link{i}")
        os.lchown(f"/home/eve/link{i}", lab.uids["eve"], lab.uids["eve"])
        target = f"link{i}"
    return "/home/eve/" + target


@test("the limit of waiting requests applies to one account, and other accounts' sockets still work")
def waiting_requests(scratch):
    lab, _ = two_accounts(scratch)
    hub = lab.hub()
    lab.start(f"ssh -N -L 1007:{SOCKET} hub", "ann")
    lab.reaches(1007, b"?")
    floods = [lab.start(f"{CLIENT} sockets 1400 eve {SOCKET}", "eve", COSTS_WAIT="1") for _ in range(3)]
    for flood in floods:
        flood.logs("ready")
    os.mkfifo("/etc/shadow")  # the next reading of each account waits here, and eve's requests with it
    wait_for(lambda: sleeping_threads(keeper_of(hub)) == 2, WAIT_S, "a reading of both accounts")
    for flood in floods:
        flood.process.stdin.write(b"\n")
        flood.process.stdin.flush()
    hub.logs("4096 requests are already waiting for the hub to read the key files of account eve")
    same(lab.reaches(1007, b"?"), b"?")


@test("a wildcard that matches 20,000 slow links delays neither other logins nor the key's removal",
      tier="ci")
def slow_wildcard(scratch):
    lab, _ = two_accounts(scratch)
    hub = lab.hub("AuthorizedKeysFile .ssh/authorized_keys .ssh/keys.d/*")
    lab.write("empty", "", "eve")
    first = lab.write("later/0", "", "eve")
    os.remove(first)
    os.symlink(slow_link(lab, "empty"), first)
    for i in range(1, 20_000):
        os.link(first, f"/home/eve/later/{i}", follow_symlinks=False)
    session = lab.start("ssh -v -N hub", "eve").logs("Authenticated")
    keeper = keeper_of(hub)
    os.rename("/home/eve/later", "/home/eve/.ssh/keys.d")
    wait_for(lambda: cpu_ticks(keeper) > 30, WAIT_S, "the keeper to look at the links")
    main = cpu_ticks(keeper / "task" / keeper.name)
    check(main < 15, "the keeper's main thread has used", main, "of 30 ticks")
    same(lab.sh("ssh -W localhost:7 hub", "ann", "?"), "?")
    lab.config(["AuthorizedKeysFile .ssh/authorized_keys .ssh/keys.d/*", "DenyUsers eve"])
    session.logs("no longer authorized")


@test("a key file behind a long chain of links is read, and its changes are noticed")
def slow_path(scratch):
    lab, keys = two_accounts(scratch)
    lab.hub()
    lab.write("keys", f"{MAY} {keys['eve']}\n", "eve")
    os.remove("/home/eve/.ssh/authorized_keys")
    os.symlink(slow_link(lab, "keys"), "/home/eve/.ssh/authorized_keys")
    session = lab.start("ssh -v -N hub", "eve").logs("Authenticated")
    lab.write("keys", "", "eve")
    session.logs("it was removed")


@test("the search for a key that may forward does not cost lines times the size of a KRL")
def search_with_krl(scratch):
    lab, keys = two_accounts(scratch)
    Path("/etc/krl").write_bytes(krl(100_000))
    hub = lab.hub("RevokedKeys /etc/krl")
    restricted = f"restrict {lab.key('eve', 'other')}\n"
    replace(lab, restricted * 5000 + key_lines(5000) + f"{MAY} {keys['eve']}\n")
    session = lab.start(f"ssh -v -N -L 1007:{SOCKET} hub", "eve").logs("Local forwarding listening")
    with connect(1007) as s:
        s.sendall(b"?")
        same(s.recv(1), b"?")
    keeper, loop = cpu_ticks(keeper_of(hub)), cpu_ticks(Path(f"/proc/{hub.process.pid}"))
    check(keeper < 10 * loop + 20, "ticks of the keeper:", keeper, "and of the hub:", loop)
    replace(lab, "")
    session.logs("it was removed")


@test("a revocation does not wait for the login attempts that strangers have queued for the account",
      tier="ci")
def queued_attempts(scratch):
    lab, keys = two_accounts(scratch)
    lab.write("/etc/revoked", "")
    hub = lab.hub("RevokedKeys /etc/revoked", "PerSourcePenalties no", "MaxStartups 100")
    elsewhere = ",".join(["*" + "?" * 8 + "x"] * 20_000)
    replace(lab, f"{keys['eve']}\n" + f'from="{elsewhere}" {lab.key("eve", "other")}\n' * 8)
    lab.start("ssh -v -N hub", "eve").logs("Authenticated")
    folders = "/run/lab/checkout/tests/integration/lib:" + lab.environment["PYTHONPATH"]
    script = lab.write("strangers.py", STRANGERS, "eve")
    strangers = lab.start(f"/usr/bin/python3 -B {script}", "eve", PYTHONPATH=folders).logs("ready")
    counters = keeper_of(hub) / "io"

    def keeper_has_read():
        return int(counters.read_text("ascii").split()[1])

    hub.process.send_signal(signal.SIGSTOP)  # so that the attempts and the change arrive together
    strangers.process.stdin.write(b"\n")
    strangers.process.stdin.flush()
    strangers.logs("sent")
    lab.write("/etc/revoked", keys["eve"] + "\n")
    enough = keeper_has_read() + 8 * len(elsewhere)
    wait_for(lambda: keeper_has_read() >= enough, WAIT_S, "the keeper to read the files again")
    hub.process.send_signal(signal.SIGCONT)
    hub.logs("no longer authorized")
    before = hub.log().split("no longer authorized")[0].count("not from a permitted host")
    check(before < 40, "the revocation came after all", before, "attempts")
    hub.logs("revoked by file", "not from a permitted host")
