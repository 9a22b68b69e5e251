"""`moat join --ssh` is killed before one of its changes, and the same command finishes the job."""

import re
import shutil

from harness import by_tier, check, has, same, test
from hosts import Site
from invited import form
from kill_points import kill_points
from ssh_site import ETCDCTL, HEALTH, MEMBERS, eventually, token, with_client
from sshlab import DISK, HOST_KEY

CHANGES = "/^rename,kill,pidfd_send_signal"
WITH_PROGRAMS = CHANGES + ",wait4"  # the command waits for each program that it runs, such as systemctl
NEW_HOST_KEY = (f"rm {HOST_KEY}* && ssh-keygen -q -t ed25519 -N '' -f {HOST_KEY} && "
                f"systemctl reload ssh && cat {HOST_KEY}.pub")


def repeats(site, host, line, prepare, *, calls=CHANGES, flags=""):
    """For a sample of calls: prepare, kill the command there, and yield the output of its repetition."""
    site.lab.needs("strace")
    kills = 0
    for prefix in kill_points(lambda cat: site.sh(host, cat), calls, sample=by_tier(2, soak=8), at_least=1):
        prepare()
        status, _, errors = site.run(host, f"{prefix} {flags} {line}; exit $?")
        # The number of calls varies, so a command may survive.
        check(status in (0, 137) or "cannot run a process" in errors, prefix, errors)
        kills += status != 0
        yield site.sh(host, f"{line} # after {prefix}")
    check(kills, "no command was killed")


def move(scratch, *order):
    site = Site(scratch, *MEMBERS[:len(order)], separate=True)
    first, last = order[0], order[-1]

    def new_cluster():
        site.switch_off(*site.names)
        for host in site.names:
            shutil.rmtree(f"{DISK}/{site.address(host)}")
        site.boot(*site.names)
        form(site, "one", *site.names[1:])
        site.on(order[:-1], "moat join --ssh")

    for _ in repeats(site, last, "moat join --ssh", new_cluster):
        eventually(site, first, "test -e /etc/moat/pki/member-hosts")
        site.only_port_22()
        eventually(site, last, HEALTH)


@test("a move to port 22 that is killed on the CA's machine finishes when it is repeated", tier="soak")
def move_with_ca(scratch):
    move(scratch, "two", "three", "one")


@test("a move to port 22 that is killed on another member finishes when it is repeated", tier="soak")
def move_without_ca(scratch):
    move(scratch, "one", "two")


@test("the publication of a host key finishes when it is killed and repeated", tier="ci")
def publication(scratch):
    site = with_client(scratch, "one")
    site.only_port_22()

    def change_key():
        key = site.sh("one", NEW_HOST_KEY).split()[1]
        eventually(site, "one", f"ssh-keyscan -t ed25519 127.0.0.1 | grep -F {key}")

    for said in repeats(site, "one", "moat join --ssh", change_key):
        site.sh("one", HEALTH)
        has(said, "moat join --renew")
        site.sh("app", re.search("moat join --renew .*", said)[0] + " && moat ctl put a 1")


@test("a client's switch to SSH with --listen finishes when it is killed and repeated", tier="soak")
def switch(scratch):
    site = Site(scratch, "one", "app", separate=True)
    form(site, "one")
    site.sh("app", f"moat join {token(site)} && cp -a .config/moat direct")
    site.sh("one", "moat join --ssh")

    def connect_directly():
        site.sh("one", "nft flush ruleset")
        site.sh("app", "systemctl disable --now moat-listen@root && "
                       "rm -rf .config/moat /etc/moat/listen && cp -a direct .config/moat")

    # A child process makes the switch, so strace needs -f.
    for _ in repeats(site, "app", "moat join --ssh", connect_directly, flags="-f"):
        site.only_port_22("one")
        site.sh("app", "moat ctl put a 1")
    for _ in repeats(site, "app", "moat join --ssh --listen 12379", connect_directly, calls=WITH_PROGRAMS):
        site.only_port_22("one")
        site.sh("app", f"systemctl is-enabled moat-listen@root && moat ctl put a 1 && {ETCDCTL} put a 2")


@test("a change of the ports of --listen finishes when it is killed and repeated", tier="soak")
def other_port(scratch):
    site = with_client(scratch, "one")
    site.only_port_22()
    listen = "moat join --ssh --listen "
    for _ in repeats(site, "app", listen + "12380", lambda: site.sh("app", listen + "12379"),
                     calls=WITH_PROGRAMS):
        same(set(re.findall(r":(123\d\d) ", site.sh("app", "ss -Hltn"))), {"12380"})
        site.sh("app", f"{ETCDCTL} put a 1")
