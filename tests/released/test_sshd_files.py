"""What a release's `moat init --ssh` added to a machine (docs/reference/sshd.md), a member and a client.

An upgrade does not rewrite sshd's drop-in file and the script that prints the authorized keys, so later
releases must work with these files as they are. The sample's keys protect nothing else."""

import json
import re
import time
from pathlib import Path

import archive
import preload
from harness import WAIT_S, Scratch, check, same, test, wait_for
from invited import tokens_in
from programs import clock_at
from sshlab import HOST_KEY, Lab

INCLUDE = "Include /etc/ssh/sshd_config.d/*.conf"
SSHD_FILES = ("/etc/ssh/sshd_config.d/00-moat-forward.conf", "/etc/ssh/moat-forward-keys.sh")
ACCOUNT_FILES = ("/etc/passwd", "/etc/group", "/etc/shadow")
MEMBER = "/home/root/member"
INIT = f"moat init --ssh --members 1 --address 10.0.0.1 --dir {MEMBER}"
RUNNING = "The server runs until"
APP = "MOAT_CLIENT_DIR=app moat ctl"


def machine(scratch):
    lab = Lab(scratch)
    lab.needs("useradd")
    lab.write("/etc/shadow", "")
    lab.sh("ip address add 10.0.0.1/32 dev lo")
    return lab


def account():
    """The lines of moat-forward in each file of the user database."""
    return {path: re.findall(r"^moat-forward:.*\n", Path(path).read_text("utf-8"), re.M)
            for path in ACCOUNT_FILES}


def record(version):
    with Scratch() as scratch:
        lab = machine(scratch)
        lab.sshd(INCLUDE)
        member = lab.start(INIT).logs(RUNNING)
        invitation = lab.sh(f"moat invite --no-wait --user app --write '/app/*' --ca-dir {MEMBER}/ca",
                            MOAT_CLIENT_DIR=MEMBER + "/client")
        lab.sh(f"moat join --dir app {tokens_in(invitation)[0]} && {APP} put /app/a 1")
        member.process.terminate()
        member.ends()
        lab.sh(f"rm -f {MEMBER}/moat.log && cp -p --parents {HOST_KEY}* {' '.join(SSHD_FILES)} .")
        archive.pack(f"{version}-sshd", "/home/root", ["etc", "member", "app"],
                     {"time": int(time.time()), "account": account()})


def installed(scratch, version):
    """Put the sample's files and account in place, and start sshd."""
    lab = machine(scratch)
    recorded = archive.unpack(f"{version}-sshd", "/home/root")
    lab.sh("cp -a etc/ssh /etc")
    for path, lines in recorded["account"].items():
        lab.write(path, "".join(lines), mode="a")
    now = recorded["time"] + 60
    clock = preload.sshd_clock("/run/lab/clock.so", now - int(time.time()))
    lab.start(lab.sshd_command(INCLUDE), **clock).logs("Server listening")
    lab.environment.update(clock_at(now))
    return lab


def serves(scratch, version):
    lab = installed(scratch, version)
    lab.start(f"moat server --config-file {MEMBER}/moat.yaml")
    wait_for(lambda: lab.run(f"{APP} get /app/a")[1] == "/app/a\n1\n", WAIT_S, "the client's read")

    # A client on the member's machine connects directly, so log in to sshd with each key.
    probe = "moat probe ssh://moat-forward@server --reach 127.0.0.1:2379 --reach 127.0.0.1:2380 -w json"
    lab.sh(f"sed 's/^/server /' {HOST_KEY}.pub >/etc/ssh/ssh_known_hosts")
    for key, ports in (("app/key.pem", ["2379"]), ("member/pki/key.pem", ["2379", "2380"])):
        findings = json.loads(lab.sh(f"{probe} -i {key}"))["findings"]
        reached = [found.get("target", "") for found in findings
                   if found["verdict"] not in ("denied", "not-tried")]
        same(re.findall(r"127\.0\.0\.1:(\d+)", " ".join(reached)), ports, key)

    report = json.loads(lab.run(f"moat doctor --config-file {MEMBER}/moat.yaml -w json")[1])
    findings = [(found["id"], found["severity"]) for found in report["findings"]
                if found["id"].startswith("ssh")]
    checks_revocations = "keys.sh %k" in lab.sh("cat /etc/ssh/sshd_config.d/00-moat-forward.conf")
    same(findings, [] if checks_revocations else [("sshd-outdated", "warning")])


def is_removed(version):
    for command in (f"moat leave --yes --force --dir {MEMBER}",
                    "set -e; . /run/lab/checkout/debian/sshd.sh; remove_ssh_account"):
        with Scratch() as own:
            lab = installed(own, version)
            lab.sh(command)
            check(not any(Path(path).exists() for path in SSHD_FILES), command, "has left a file of sshd")
            check(not any(account().values()), command, "has left the account")


for _version in archive.versions("sshd"):
    test(f"sshd's files of {_version} admit its client and member, and doctor accepts them")(
        lambda scratch, version=_version: serves(scratch, version)
    )
    test(f"leave and the packages' removal script remove sshd's files and the account of {_version}")(
        lambda _scratch, version=_version: is_removed(version)
    )
