"""Forwards that stop or fail: what the hub, the tunnel and doctor report, and how the forwards return."""

import json
import re
from pathlib import Path

from harness import check, has, same, test, wait_for
from hub_site import POLICY, Site
from sshlab import WAIT_S, ask

DATE = r"\d{4}-\d\d-\d\d.\d\d:\d\d:\d\d"
PUBLISH = "publish: ['tun/localhost:8001']"


def tunnel(lab, words):
    return lab.start(f"moat tunnel -vN {words} tun@server", "ann").logs("Entering interactive session")


def forwards(lab, field):
    return [f[field] for f in json.loads(lab.sh("moat tunnel status -w json", "ann"))[0]["forwards"]]


def has_states(lab, *states):
    wait_for(lambda: tuple(forwards(lab, "state")) == states, WAIT_S, f"the states {states}")


def checks(lab):
    """The exit codes of --check, without and with --strict."""
    return [lab.run(f"moat tunnel status --check {flag}", "ann")[0] for flag in ("", "--strict")]


def hub_status(lab):
    return json.loads(lab.sh("moat hub status -w json"))


def metric(lab, name):
    return int(re.search(rf"^moat_hub_{name} (\d+)", lab.sh("curl -sS localhost:9100/metrics"), re.M)[1])


@test("a remote forward is refused while it lacks permission, and then returns, also with OpenSSH")
def withdrawn(scratch):
    lab = Site(scratch)
    lab.open(policy=PUBLISH)
    ann = tunnel(lab, "-R '*:8001:localhost:80' -R 0:localhost:80 -R /home/tun//é:localhost:80 "
                      "-L 90:localhost:81")
    picked = re.search(r"Allocated port (\d+)", ann.log())[1]
    lab.serve("bob", "8002:localhost:81")
    lab.config(["AllowTcpForwarding local", "AllowStreamLocalForwarding local"])
    has_states(lab, "refused", "refused", "refused", "listening")
    has(forwards(lab, "last_failure")[0], "AllowTcpForwarding")
    same(checks(lab), [1, 1])
    lab.shows("refused localhost:8002: ")
    check("owner away" not in lab.sh("moat hub status"), "the owners are connected")
    has(hub_status(lab)["sessions"][1]["refused"][0]["cause"], "AllowTcpForwarding")
    same(metric(lab, "unserved_endpoints"), 4)

    lab.config(["AllowStreamLocalForwarding local"])
    has_states(lab, "listening", "listening", "refused", "listening")
    lab.config([])
    lab.shows("refused", False)
    same([ask(8001), lab.sh(f"moat hub connect {picked}"), lab.sh("moat hub connect 8002")], [b"a", "a", "b"])
    same(checks(lab), [0, 0])
    same([metric(lab, name) for name in ("logins_total", "denials_total", "unserved_endpoints")], [2, 4, 0])


@test("the hub forgets a withdrawn forward when the client cancels it or disconnects")
def forgotten(scratch):
    lab = Site(scratch)
    lab.open()
    bob = lab.serve("bob", "8001:localhost:81", "-R 8002:localhost:81 -MN -S master tun@server")
    wait_for(Path("/home/bob/master").exists, WAIT_S, "ssh's socket")
    lab.shows("endpoints 2")
    lab.admit(bob='permitlisten="9"')
    bob.logs("stopped forwarding localhost:8001", "stopped forwarding localhost:8002")
    lab.sh("ssh -S master -O cancel -R 8001:localhost:81 tun@server", "bob")
    lab.shows("localhost:8001", False)
    bob.kill()
    lab.shows("owner away")
    lab.shows("refused", False)


@test("hub release warns that a connected owner returns, which it does unless another key was faster",
      tier="ci")
def released(scratch):
    lab = Site(scratch)
    lab.open()
    ann = tunnel(lab, "-R 8001:localhost:80 -R 8002:localhost:80")
    for port in 8001, 8002:
        has(lab.run(f"moat hub release {port}")[2], "will take the endpoint again")
    same(forwards(lab, "state"), ["refused"] * 2)
    lab.serve("bob", "8002:localhost:81")
    ann.logs("resumed forwarding localhost:8001", "another key owns")
    same(forwards(lab, "state"), ["listening", "refused"])
    same([lab.sh(f"moat hub connect {port}") for port in (8001, 8002)], ["a", "b"])


@test("a local forward binds its addresses when another program frees them")
def local(scratch):
    lab = Site(scratch, ann='permitopen="localhost:80"')
    lab.open()
    others = [lab.service(port) for port in (90, 91)]
    ann = tunnel(lab, "-L 127.0.0.1:90:localhost:80 -L 91:localhost:80")
    same(forwards(lab, "state"), ["refused", "listening"])
    for cause in forwards(lab, "last_failure"):
        has(cause or "", "in use")
    for other in others:
        other.close()
    same([lab.reaches(90), lab.reaches(91)], [b"a", b"a"])
    same((checks(lab), forwards(lab, "last_failure")), ([0, 0], [None, None]))
    ann.logs_exactly(1, "\nCould not request local forwarding")


@test("the hub shows the addresses that it cannot bind or publish, and binds them when they are free",
      tier="ci")
def unbound(scratch):
    lab = Site(scratch)
    others = [lab.service(port) for port in (23, 8001)]
    path = lab.write("web", "", "tun")
    hub = lab.open("Port 23")
    tunnel(lab, f"-R 8001:localhost:80 -R {path}:localhost:81")
    lab.write(POLICY, f"publish: ['tun/localhost:8001', 'tun/unix:{path}']")
    hub.logs("Cannot publish tunnel endpoint localhost:8001", path + ": ")
    has(lab.sh("moat hub status"), "cannot listen on 0.0.0.0:23: ", "cannot publish: bind [127.0.0.1]")
    has(hub_status(lab)["listen_failures"][0], "in use")
    has(hub_status(lab)["endpoints"][0]["publish_failure"], "in use")
    for other in others:
        other.close()
    Path(path).unlink()
    same([lab.reaches(8001), lab.reaches(path)], [b"a", b"b"])
    lab.shows("cannot", False)
    lab.serve("bob", "8002:localhost:80", "-4N -p 23 tun@server")
    hub.logs_exactly(2, "Cannot publish")


@test("a failed connection is shown at both ends, and fails --strict and doctor until a connection succeeds")
def failing(scratch):
    lab = Site(scratch, ann='permitlisten="8001",permitopen="localhost:80"')
    hub = lab.open(policy=PUBLISH)
    ann = tunnel(lab, "-R 8001:localhost:82 -L 90:localhost:81 -D 91")
    ask(91, b"not SOCKS")
    same(checks(lab), [0, 0])
    same([ask(8001), ask(8001)], [b"", b""])
    same((checks(lab), forwards(lab, "failing")), ([0, 1], [True, False, False]))
    for text in lab.sh("moat tunnel status", "ann"), lab.sh("moat hub status"), lab.run("moat doctor")[1]:
        check(re.search(f"failing.*{DATE}.*connect", text, re.S), text)
    has(hub_status(lab)["endpoints"][0]["last_failure"], "cannot connect to the target")
    hub.logs("open failed: localhost:8001")
    has(lab.sh("moat hub audit show"), "open failed: localhost:8001")
    same([metric(lab, "forward_failures_total"), metric(lab, "denials_total")], [2, 0])

    hub.kill()
    lab.open(policy=PUBLISH)
    ann.logs("Reconnected")
    has_states(lab, *["listening"] * 3)
    same(checks(lab), [0, 1], "a reconnection proves nothing about the target")
    same(ask(8001), b"")
    service = lab.service(82, b"c")
    same((ask(8001), checks(lab), service.visits), (b"c", [0, 0], 1))
    check("failing" not in lab.sh("moat tunnel status", "ann") + lab.sh("moat hub status"), "it works again")
    same((ask(90), checks(lab), forwards(lab, "failing")), (b"", [0, 1], [False, True, False]))


@test("doctor reports each tunnel whose hub is down, to the tunnel's user and to root")
def doctor(scratch):
    lab = Site(scratch)
    hub = lab.open()
    tunnels = [tunnel(lab, words) for words in ("-R 8001:localhost:80", "--control control")]
    check("tunnel-unhealthy" not in lab.run("moat doctor -w json", "ann")[1], "the tunnels work")
    hub.process.terminate()
    for running in tunnels:
        running.logs("Connection refused")
    for user in "ann", "root":
        code, out, _ = lab.run("moat doctor -w json", user)
        same((code, out.count("tunnel-unhealthy")), (1, 2), out)
        has(out, "away", "Connection refused")
    has(lab.run("moat doctor", "bob")[1], "sudo moat doctor")


@test("a pool does not hide an unserved endpoint, and the status says since when its owner is disconnected")
def unserved(scratch):
    lab = Site(scratch)
    lab.open(policy="pool: ['tun/localhost:8080']\n" + PUBLISH)
    for _ in range(2):
        lab.serve("ann", "8080:localhost:80")
    lab.serve("bob", "8001:localhost:81").kill()
    lab.shows("owner away")
    same((ask(8001), metric(lab, "unserved_endpoints"), metric(lab, "forward_failures_total")), (b"", 1, 1))
    check(re.search(f"disconnected since {DATE}", lab.sh("moat hub status")), "the time is shown")
    same(["unserved_since" in e for e in hub_status(lab)["endpoints"]], [False, True])
