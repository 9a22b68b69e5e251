"""moat status: whether everything is all right, and what this machine is."""

import json
import signal
import socket

from cluster import Cluster
from diagnosis import FAST, environment, for_each_kind, moat
from harness import MOAT, WAIT_S, check, has, run, same, test, wait_for
from invited import Local
from ssh_site import MEMBERS, with_client
from sshlab import Lab

PATIENT = "--command-timeout 30s"
READY = "ready to serve client requests"


def brief(result):
    """Check what holds for every answer, and return its text."""
    status, out, err = result
    check(0 < len(out.splitlines()) <= 10 and "\x1b" not in out, out, err)
    same(status, 0 if out.startswith("OK:") else 1, out + err)
    return out


def says(ask, *parts):
    """Wait for an answer with these parts, because a busy machine may miss the time limit."""
    (out,) = wait_for(lambda: [out for out in [brief(ask())] if all(part in out for part in parts)],
                      WAIT_S, str(parts))
    return out


@test("a wrong command line has status 2")
def command_line(scratch):
    for words, said in ((["--endpoints", ""], "empty entry"), (["--cacert", ""], "empty string"),
                        (["extra"], "extra")):
        has(moat("status", *words, status=2, env=environment(scratch)), said)


@test("a machine with nothing, with a plain server, and with a server that hangs")
def single(scratch):
    lab = Lab(scratch, "ann")
    says(lambda: lab.run("moat status", "ann"), "Unknown:", "no server", "moat init")
    server = lab.start("moat server --name solo", "ann").logs(READY)
    says(lambda: lab.run(f"moat status {PATIENT}", "ann"), "solo (leader)", "1 of 1 member up")
    server.process.send_signal(signal.SIGSTOP)
    check(not brief(lab.run("moat status --command-timeout 1s", "ann")).startswith("OK"))
    check(not brief(lab.run("ETCDCTL_COMMAND_TIMEOUT=1h moat status", "ann")).startswith("OK"))


@test("a proxy is not all right while its cluster is unknown")
def proxy(scratch):
    lab = Lab(scratch, "ann")
    lab.start("moat gateway start --endpoints 127.0.0.1:4001", "ann")
    says(lambda: lab.run(f"moat status {PATIENT}", "ann"), "Unknown:", "behind this machine's proxy")


@for_each_kind("members that hang or are down are named, and a lost quorum is the worst problem",
               "moat", "etcd 3.7", slow=True)
def members_down(scratch, kind):
    cluster = Cluster(scratch, 7, *FAST, kind=kind).start()
    leader = cluster.leader()
    others = [member for member in cluster.members if member is not leader]

    def ask():
        status, out, err = run([MOAT, "status", "--endpoints", leader.url], env=environment(scratch))
        return status, out.decode(), err.decode()

    says(ask, f"7 of 7 members up, leader {leader.name}")
    others[0].process.send_signal(signal.SIGSTOP)
    says(ask, "6 of 7", f"no answer from {others[0].name}", f"Problem:   member {others[0].name}")
    for member in others[1:4]:
        member.kill()
    says(ask, "Error:", "3 of 7", "no leader", "quorum", "moat doctor")


@test("a member and a limited user are named, and a healthy doctor lists its checks only on request")
def enrolled(scratch):
    cluster = Local(scratch).form(1)
    cluster.enrol("--user app --write '/app/*'", "--dir app")
    says(lambda: cluster.lab.run(f"moat status {PATIENT}", "ann"),
         "OK:", "(leader)", "root, certificate expires 20")
    says(lambda: cluster.lab.run(f"MOAT_CLIENT_DIR=app moat status {PATIENT}", "ann"),
         "OK:", "app, certificate expires", "Not known:")
    says(lambda: cluster.lab.run(f"MOAT_CLIENT_DIR=none moat status {PATIENT}", "ann"),
         "Unknown:", "requires a client certificate")
    cluster.sh("moat ctl user add eve:secret && moat ctl user grant-role eve root")
    says(lambda: cluster.lab.run(f"echo secret | moat status --user eve {PATIENT}", "ann"),
         "OK:", "eve, with a password")
    short = cluster.sh(f"moat doctor {PATIENT}")
    has(short, "No problems found.", "Not checked:\n  backups")
    check("Checked:" not in short and "Endpoints:" not in short, short)
    has(cluster.sh(f"moat doctor --verbose {PATIENT}"), "No problems found.", "Endpoints:", "Checked:")


@test("a hub and a device are named, and neither is all right while it hangs or cannot be asked")
def tunnels(scratch):
    lab = Lab(scratch, "moat-tunnel", "ann")
    hub = lab.hub()
    token = json.loads(lab.sh("moat hub invite web --listen 8001 -w json"))["token"]
    lab.sh("moat hub invite spare --listen 8002")
    device = lab.start(f"moat join {token} --to 80", "ann").logs("The tunnel runs until")
    says(lambda: lab.run(f"moat status {PATIENT}"), "OK:", "Hub:       running", "web (moat-tunnel@", ": up")
    says(lambda: lab.run(f"moat status {PATIENT}", "ann"), "Unknown:", "sudo moat status", ": up")
    device.process.send_signal(signal.SIGSTOP)
    says(lambda: lab.run("moat status --command-timeout 500ms"), "Unknown:", "the tunnel could not be")
    device.process.send_signal(signal.SIGCONT)
    hub.kill()
    says(lambda: lab.run("moat status", "ann"), "Error:", "web (moat-tunnel@", ": away")


@test("a name lookup that never ends does not hold up the answer")
def hanging_lookup(scratch):
    lab = Lab(scratch, "ann")
    lab.key("ann")
    lab.write("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
    lab.write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: dns\n")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 53))
        for flags in ("--discovery-srv example.test", "--endpoints a.example.test:2379",
                      "--endpoints localhost:2379 --ssh-url a.example.test"):
            out = brief(lab.run(f"timeout 8 moat status --command-timeout 1s {flags}", "ann"))
            check(not out.startswith("OK"), out)


@test("over SSH, members without power are named, and repeated runs cause one refused login", tier="ci")
def over_ssh(scratch):
    site = with_client(scratch, *MEMBERS)
    out = says(lambda: site.run("app", "moat status"), "OK:", "app, certificate", "over SSH", "3 of 3")
    check("Member:" not in out, "the package's configuration file does not make a member", out)
    site.sh("three", "echo 'AllowUsers root' >/etc/ssh/sshd_config.d/users.conf && kill -HUP 1")
    site.sshd["three"].logs_exactly(3, "Server listening on 0.0.0.0")
    for _ in range(4):
        brief(site.run("app", f"moat status {PATIENT}"))
    same(site.sshd["three"].log().count(f"from {site.address('app')} not allowed"), 1)
    site.switch_off("three")
    says(lambda: site.run("one", "moat status"), "Member:    one", "2 of 3", "no answer from three")
    site.switch_off("two")
    for host in ("one", "app"):
        says(lambda h=host: site.run(h, "moat status"), "Error:", "1 of 3", "no leader")
