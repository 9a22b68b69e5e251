"""moat hub with OpenSSH's client: its life, sessions, endpoints and their owners, publishing."""

import os
import re
import select
import signal
import socket
import time
from pathlib import Path

from harness import check, has, same, test, wait_for
from hub_site import POLICY, Site
from sshlab import HOST_KEY, WAIT_S, ask, connect

NAMES = Path("/var/lib/moat-hub/own/names")
SAMPLE = (Path(__file__).parents[2] / "released/hub-names-1").read_text("ascii")
SOCKET = "/home/tun/web.sock"


def metric(name):
    with connect(9100) as s, s.makefile() as answer:
        s.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        return int(re.search(rf"^moat_hub_{name} (\d+)$", answer.read(), re.M)[1])


def stop(hub):
    hub.process.terminate()
    same(hub.ends(), 0, hub.log())


@test("an endpoint is virtual and its key's; a refusal names the fix, and not whether it exists")
def virtual(scratch):
    lab = Site(scratch)
    hub = lab.open()
    before = lab.through("bob", "localhost:8001")
    has(before, "open failed: administratively prohibited: open failed", 'permitopen="localhost:8001"')
    ann = lab.serve("ann", "LocalHost:8001:localhost:80 -R 8002:localhost:82").logs("moat hub connect tun/")
    same(lab.through("bob", "localhost:8001"), before)
    same(lab.through("ann", "127.0.0.1:8001"), "a!")
    has(lab.through("ann", "localhost:8002"), "connect failed: open failed",
        "endpoint reported: Connection refused")
    same(ask(8001), None)
    much = "0123456789" * 300_000
    check(lab.sh("moat hub connect tun/localhost:8001", said=much) == "a" + much, "the stream has changed")
    has(lab.run("moat hub connect 8002")[2], "Connection refused")
    has(lab.run("moat hub connect 8003")[2], "there is no tunnel endpoint 8003")
    has(lab.run("moat hub status --state-dir /var/lib/moat-hub", "ann")[2], "Permission denied")
    same(os.stat("/var/lib/moat-hub/control").st_mode & 0o777, 0o600)
    hub.logs("Server listening on 0.0.0.0 port 22.", "Accepted publickey for tun from 127.0.0.1 port",
             "to connect to host localhost port 8001, but the request was denied.", before.split(": ", 3)[3][:200])
    wait_for(lambda: metric("forwarded_bytes_total") == 2 * len(much) + 4, WAIT_S, "the count of bytes")
    same([metric("forwards_total"), metric("denials_total")], [2, 3])
    lab.authorize("bob", lab.keys["bob"])
    lab.serve("bob", "8001:localhost:81", "-N bob@server")
    same([lab.sh(f"moat hub connect {account}/8001") for account in ("tun", "bob")], ["a", "b"])
    has(lab.run("moat hub release 8001")[2], "several accounts")
    stop(hub)
    ann.logs("the hub is shutting down")
    has(Path("/var/lib/moat-hub/audit.log").read_text("utf-8"), lab.fingerprint("bob"), "3000001")


@test("a name stays its key's while it is away and across a crash, until it is released, cancelled, or the key goes")
def owned(scratch):
    lab = Site(scratch)
    hub = lab.open()
    ann = lab.serve("ann", "8001:localhost:80")
    has(lab.refused("bob", "8001:localhost:81"), "remote port forwarding failed for listen port 8001",
        "moat hub release tun/localhost:8001")
    ann.kill()
    lab.shows("owner away")
    has(lab.through("ann", "localhost:8001"), "connect failed", "Connection refused")
    hub.kill()
    hub = lab.open()
    has(lab.refused("bob", "127.0.0.1:8001:localhost:81"), "another key owns this endpoint")
    has(lab.sh("moat hub release tun/localhost:8001 -f /etc/ssh/sshd_config"), lab.fingerprint("ann"))
    lab.serve("bob", "8001:localhost:81", "-MN -S master tun@server")
    wait_for(Path("/home/bob/master").exists, WAIT_S, "ssh's socket")
    lab.sh("ssh -S master -O cancel -R 8001:localhost:81 tun@server", "bob")
    lab.shows("localhost:8001", False)
    ann = lab.serve("ann", "8001:localhost:80")
    lab.admit(bob="")
    ann.logs("no longer authorized: it was removed")
    lab.shows("sessions 1, logging in 0, endpoints 0")
    stop(hub)
    lab.open().logs("endpoints restored: 0")


@test("a key takes its name over from a silent session, not from a live one; a pool shares it")
def takeover(scratch):
    lab = Site(scratch)
    lab.open(policy="pool: ['tun/localhost:8080']")
    old = lab.serve("ann", "8001:localhost:80")
    has(lab.refused("ann", "8001:localhost:81"), "in use by an active session",
        "pool: ['tun/localhost:8001']")
    old.process.send_signal(signal.SIGSTOP)
    lab.serve("ann", "8001:localhost:81")
    same(lab.through("ann", "localhost:8001"), "b!")
    pool = [lab.serve("ann", f"8080:localhost:{port}") for port in (80, 81, 82)]
    same({lab.sh("moat hub connect 8080") for _ in range(4)}, {"a", "b"})
    pool[0].process.send_signal(signal.SIGSTOP)
    same({lab.sh("moat hub connect 8080") for _ in range(2)}, {"b"})
    wait_for(lambda: metric("takeovers_total") == 2, WAIT_S, "the silent one's end")


@test("a published port has both loopbacks, one owner among all accounts, stays bound, and no alias leads to it")
def ports(scratch):
    lab = Site(scratch, bob='permitopen="*:*"')
    lab.authorize("bob", lab.keys["bob"])
    lab.sh("ip address add 192.0.2.1 dev lo")
    hub = lab.open("GatewayPorts no")
    ann = lab.serve("ann", "2222:localhost:80")
    same([ask((host, 2222)) for host in ("127.0.0.1", "::1", "192.0.2.1")], [b"a", b"a", None])
    has(lab.refused("bob", "2222:localhost:81", "bob"), "remote port forwarding failed for listen port 2222")
    has(lab.refused("ann", "9100:localhost:80"), "Address already in use")
    lab.config(["GatewayPorts yes"])
    same(lab.reaches(("192.0.2.1", 2222)), b"a")
    same(lab.through("bob", "server:81"), "b!")
    for host in ("localhost", "server", "127.0.0.2", "0", "[::]", "[::ffff:127.0.0.1]", "192.0.2.1"):
        has(lab.through("bob", f"{host}:2222"), ":2222: Connection refused")
    ann.kill()
    lab.shows("owner away")
    same(ask(2222), b"")
    stop(hub)
    lab.open("GatewayPorts no").logs("endpoints restored: 1")
    same(ask(2222), b"")
    picked = set()
    for _ in range(2):
        ann = lab.serve("ann", "0:localhost:81").logs("for remote forward to")
        picked.add(port := int(re.search(r"Allocated port (\d+)", ann.log())[1]))
        same(ask(port), b"b")
        ann.kill()
        lab.shows("sessions 0")
    same(len(picked), 1, "the key gets its port again")
    lab.config([])
    wait_for(lambda: ask(2222) is None, WAIT_S, "the port to close")


@test("a published socket is 0600 and the account's, and serves again after kill -9 of the client")
def sockets(scratch):
    lab = Site(scratch, bob='permitopen="unix:any"')
    hub = lab.open(policy=f"publish: ['tun/unix:{SOCKET}']")
    for removed in (False, False, True):
        if removed:
            os.unlink(SOCKET)
        ann = lab.serve("ann", f"{SOCKET}:localhost:80")
        same((ask(SOCKET), os.stat(SOCKET).st_mode & 0o777, os.stat(SOCKET).st_uid), (b"a", 0o600, lab.uids["tun"]))
        ann.kill()
    lab.serve("ann", f"{SOCKET}:localhost:80 -R /home/tun/virtual:localhost:81 -L 90:/home/tun/virtual")
    same((lab.reaches(90), os.path.exists("/home/tun/virtual")), (b"b", False))
    lab.service("/run/real.sock", b"c")
    lab.start(f"ssh -N -L 91:{SOCKET} -L 92:/run/real.sock tun@server", "bob")
    same((lab.reaches(92), ask(91)), (b"c", b""))
    has(lab.refused("ann", "'~/x.sock:localhost:80'"), "absolute")
    lab.serve("ann", "/home/tun/brief:localhost:80", "-MN -S master tun@server")
    lab.shows("unix:/home/tun/brief")
    wait_for(Path("/home/ann/master").exists, WAIT_S, "ssh's socket")
    lab.sh("ssh -S master -O cancel -R /home/tun/brief:localhost:80 tun@server", "ann")
    lab.shows("unix:/home/tun/brief", False)
    stop(hub)
    check(not os.path.exists(SOCKET), "the socket is left")


@test("an invited key jumps through the hub to the owner's sshd, and forwards from there")
def chain(scratch):
    lab = Site(scratch, ann="restrict,command=\"echo 'no'\",port-forwarding,permitlisten=\"2222\"")
    lab.authorize("ann", lab.keys["bob"])
    lab.open()
    lab.sshd(port=2200)
    lab.serve("ann", "2222:localhost:2200")
    lab.start("ssh -N -J tun@server -L 5900:localhost:80 -l ann -p 2222 localhost", "bob")
    same(lab.reaches(5900, b"!"), b"a!")


@test("nothing runs in a session: it gets an echo's text or a sentence; allow= lasts while it does")
def sessions(scratch):
    lab = Site(scratch, bob="command=\"echo 'Port forwarding only'; exit\"")
    lab.open("Banner " + lab.write("/etc/banner", "Keep\n\nout.\n"),
             policy="owners: [{endpoint: 'tun/localhost:*', to: 'account:tun'}]")
    same(lab.run("ssh tun@server touch ran", "bob"), (0, "Port forwarding only\n", "Keep\n\nout.\n"))
    status, out, _ = lab.run("ssh tun@server touch ran", "ann")
    same((status, out.count("\n"), os.listdir("/home/tun")), (1, 1, [".ssh"]))
    has(out, "does not run shells")
    has(lab.run("ssh -tt tun@server", "ann")[2], "PTY allocation request failed")
    has(lab.run("ssh -s tun@server sftp", "ann")[2], "subsystem request failed")
    for account in ("tun", "nosuch"):
        same(lab.run(f"ssh -N {account}@server")[2],
             f"Keep\n\nout.\n{account}@server: Permission denied (publickey).\n")
    ann = lab.serve("ann", "8001:localhost:80", f"-n tun@server allow={lab.fingerprint('bob')}").logs("is allowed")
    has(lab.sh("moat hub audit show"), " allow ", f"reason={lab.fingerprint('bob')}")
    same(lab.through("bob", "localhost:8001"), "a!")
    ann.kill()
    lab.serve("ann", "8001:localhost:80")
    has(lab.through("bob", "localhost:8001"), "administratively prohibited")


@test("a reload keeps sessions, judges each channel anew, and survives a bad file; an expired key goes")
def reloads(scratch):
    lab = Site(scratch)
    hub = lab.open()
    ann = lab.serve("ann", "8001:localhost:80")
    bob = lab.start("ssh -vN -L 90:localhost:8001 tun@server", "bob").logs("Entering interactive session")
    same(ask(90), b"")
    lab.write(POLICY, "grants: [{endpoint: 'tun/localhost:8001', to: 'account:tun'}]")
    same(lab.reaches(90), b"a")
    lab.config(["Nonsense yes"])
    hub.logs("the previous configuration stays in effect: /etc/ssh/sshd_config:3")
    same(ask(90), b"a")
    lab.config(["Port 2022"])
    hub.logs("Server listening on 0.0.0.0 port 2022.")
    before = metric("reloads_total")
    hub.process.send_signal(signal.SIGHUP)
    wait_for(lambda: metric("reloads_total") > before, WAIT_S, "a reload")
    same(ask(90), b"a")
    soon = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 1))
    lab.admit(ann='permitlisten="8002"', bob=f'expiry-time="{soon}"')
    ann.logs("stopped forwarding localhost:8001", 'permitlisten="localhost:8001"')
    bob.logs("no longer authorized")
    lab.shows("sessions 1,")


@test("idle channels, unused and silent connections, and stalled logins end as the configuration says")
def timeouts(scratch):
    lab = Site(scratch)
    hub = lab.open("Port 23", "Port 24", "PermitOpen any", "MaxStartups 5", "ChannelTimeout direct-tcpip=1",
                   "Match LocalPort 23", "UnusedConnectionTimeout 1",
                   "Match LocalPort 24", "ClientAliveInterval 1", "ClientAliveCountMax 1")
    hasty = lab.hub("LoginGraceTime 1", port=25)
    idle = lab.start("ssh -W localhost:80 tun@server", "ann")
    unused = lab.start("ssh -N -p 23 tun@server", "ann")
    lab.serve("ann", "8001:localhost:80", "-N -p 24 tun@server").process.send_signal(signal.SIGSTOP)
    wait_for(lambda: metric("logins_total") == 3, WAIT_S, "the logins")
    stalled = [connect(25)] + [connect(22) for _ in range(50)]
    hub.logs("Exceeded MaxStartups")
    wait_for(lambda: metric("startups") <= 5, WAIT_S, "room")
    same(lab.through("bob", "localhost:81"), "b!")
    hasty.logs("Timeout before authentication")
    hub.logs("inactive direct-tcpip channel", "Timeout, not responding")
    unused.logs("UnusedConnectionTimeout")
    same(idle.ends(), 0)
    for s in stalled:
        s.close()


@test("a key keeps to the policy's limits, and exchanges keys as often as RekeyLimit says")
def limits(scratch):
    lab = Site(scratch)
    lab.open("PermitOpen any", "RekeyLimit 64K",
             policy="limits: [{bandwidth: 1M, channels: 1, endpoints: 1, sessions: 2}]")
    ann = lab.serve("ann", "8001:localhost:80 -L 90:localhost:81")
    has(lab.refused("ann", "8002:localhost:80"), "limit of 1 endpoints")
    began = time.monotonic()
    same(len(ask(90, bytes(1 << 20))), 1 + (1 << 20))
    check(time.monotonic() - began > 0.7, "faster than its rate")
    check(ann.log().count("SSH2_MSG_NEWKEYS received") > 3, ann.log())
    lab.shows("sessions 1, logging in 0, endpoints 1, channels 0")
    lab.start("ssh -W localhost:80 tun@server", "ann").logs("a")
    same(ask(90), b"")
    ann.logs("resource shortage: open failed", "limit of 1 channels")
    has(lab.through("ann", "localhost:80"), "limit of 2 sessions")
    ann.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: "does not run shells" in lab.run("ssh tun@server", "ann")[1], WAIT_S,
             "the dead session's place")
    same(lab.through("bob", "localhost:80"), "a!")


@test("names as format 1 stores them are read; a torn end is cut, and damage stops the start")
def stored(scratch):
    lab = Site(scratch)
    lab.authorize("tun", SAMPLE.rsplit("\t", 1)[1].strip())
    lab.write(str(NAMES), SAMPLE + "-\ttun\tlocalhost:8001")
    hub = lab.open("Match Address 192.0.2.7", "GatewayPorts no", policy=f"publish: ['tun/unix:{SOCKET}']")
    same(re.findall(r"^endpoint (\S+)", lab.sh("moat hub status"), re.M),
         ["tun/localhost:8001", "tun/localhost:50123", "gone/localhost:8003", f"tun/unix:{SOCKET}"])
    wait_for(lambda: ask(SOCKET) == b"", WAIT_S, "the socket")
    same([ask(8001), ask(("::1", 8001)), ask(("::1", 50123))], [b"", None, b""])
    stop(hub)
    has(NAMES.read_text("ascii"), *(line for line in SAMPLE.splitlines() if "8002" not in line))
    for old, new, sentence in (("names 1", "names 2", "a newer version"),
                               ("\tpicked", "", "line 4 is corrupt")):
        lab.write(str(NAMES), SAMPLE.replace(old, new))
        status, _, err = lab.run("moat hub")
        same(status, 255)
        has(err, str(NAMES), sentence)


@test("users start hubs of their own, in the background too; ssh learns a host's other keys")
def started(scratch):
    lab = Site(scratch)
    lab.sh(f"install -o tun -m 600 {HOST_KEY} /home/tun/host")
    other = lab.key("tun", "other", "ecdsa").split()[1]
    config = lab.write("d" * 100 + "/config", "HostKey host\nMatch User tun\nPermitOpen localhost:80\n", "tun")
    os.chown(os.path.dirname(config), lab.uids["tun"], -1)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0manager")
        lab.sh(f"moat hub -4 -f {config} -h .ssh/other -E log -o PidFile=pid", "tun", NOTIFY_SOCKET="@manager")
        check(select.select([manager], [], [], WAIT_S)[0], "no word to the manager")
        same(manager.recv(99), b"READY=1")
    same((lab.through("ann", "localhost:80"), ask(("::1", 22))), ("a!", None))
    known = Path(lab.write(".ssh/known_hosts", f"server {lab.host_key}\n", "ann"))
    lab.serve("ann", "8001:localhost:81", "-N -o GlobalKnownHostsFile=none -o UpdateHostKeys=yes tun@server")
    wait_for(lambda: other in known.read_text("ascii"), WAIT_S, "the other key")
    second = lab.start(f"moat hub -d -f {config} -p 23", "tun").logs("Server listening")
    lab.authorize("bob", lab.keys["bob"])
    has(lab.run("ssh -p 23 bob@server", "bob")[2], "Permission denied")
    second.logs("Invalid user bob", "only its own account")
    same(lab.sh(f"moat hub connect 8001 -f {config}", "tun"), "b")
    for line, wanted, text in ((f"-4 -f {config}", 255, "Cannot bind any address."),
                               ("-t -f /dev/null", 1, "no hostkeys available"),
                               ("-t -f missing", 255, "missing"),
                               (f"-T -C user=tun -f {config}", 0, "permitopen localhost:80"),
                               ("-x", 2, "unknown option -x"), ("--help", 0, "--metrics")):
        status, out, err = lab.run("moat hub " + line, "tun")
        same(status, wanted, line + err)
        has(out + err, text)
    pid = Path("/home/tun/pid")
    os.kill(int(pid.read_text("ascii")), signal.SIGTERM)
    wait_for(lambda: not pid.exists(), WAIT_S, "the end")
    has(Path("/home/tun/log").read_text("utf-8"), "Received signal 15; terminating.")
    has(lab.run(f"moat hub status -f {config}", "tun")[2], "cannot connect to a hub")


@test("with --strict-openssh a port is real, anybody's to reach, and free when its session ends")
def strict(scratch):
    lab = Site(scratch)
    lab.hub(options="--strict-openssh")
    ann = lab.serve("ann", "8001:localhost:80")
    same((ask(8001), lab.through("bob", "localhost:8001")), (b"a", "a!"))
    has(lab.refused("ann", "8001:localhost:81"), "remote port forwarding failed for listen port 8001")
    ann.kill()
    lab.shows("endpoints 0")
    has(lab.through("bob", "localhost:8001"), "open failed: connect failed: Connection refused")
    lab.serve("bob", "8001:localhost:81")
    same(ask(8001), b"b")
