"""Services on hardened machines, with a mock of systemd. tests/deb/hardened.sh uses the real one."""

import re
from pathlib import Path

from diagnosis import after_condition
from examined import Machine
from harness import check, has, same, test
from howto import CHECKOUT

CHECK = "-+/usr/bin/moat join --sandbox %n"
FAILED = "moat.service: Failed with result 'exit-code'."
NO_USERS = "moat.service: Failed to set up user namespacing: No space left on device"
SYSTEMCTL = """#!/bin/sh
case $1 in
list-units) echo "moat.service loaded activating auto-restart moat" ;;
show) sed -n "s/^$4=//p" /run/properties ;;
*) echo "$*" >>/run/commands ;;
esac
"""


def with_systemd(scratch):
    machine = Machine(scratch)
    machine.lab.write("/run/lab/bin/systemctl", SYSTEMCTL)
    machine.lab.write("/run/lab/bin/journalctl", "#!/bin/sh\ntac /run/journal\n")
    machine.lab.write("/run/properties",
                      "User=moat\nProtectHome=yes\nReadWritePaths=-/etc/moat/pki /var/lib/new\n")
    machine.sh("chmod +x /run/lab/bin/*ctl && mkdir -p /run/systemd/system && touch /run/commands")
    return machine


@test("every unit with PrivateUsers= first checks for user namespaces")
def units_check(_scratch):
    units = {path.name: path.read_text("utf-8") for path in (CHECKOUT / "debian").rglob("*.service")}
    first = {name: re.search(r"(?m)^ExecStart\w*=(.*)", text)[1]
             for name, text in units.items() if "\nPrivateUsers=yes" in text}
    check("moat.service" in first, first)
    same(first, dict.fromkeys(first, CHECK))


@test("join --sandbox turns PrivateUsers= off only while user namespaces are disabled")
def user_namespaces(scratch):
    machine = with_systemd(scratch)
    drop_in = Path("/run/systemd/system/moat.service.d/20-user-namespace.conf")
    line = "moat join --sandbox moat.service"
    # The kernel refuses a user namespace to a process in a chroot.
    machine.sh("mkdir /run/jail && mount --rbind / /run/jail")
    for _ in range(2):
        has(machine.sh(f"chroot /run/jail {line}"), "no user namespaces")
        same(drop_in.read_text("ascii"), "[Service]\nPrivateUsers=no\n")
        same(machine.sh("cat /run/commands"), "daemon-reload\n")
    allowed = machine.lab.run("unshare --user true")[0] == 0
    machine.sh(line)
    same(drop_in.read_text("ascii") == "", allowed)
    for unit in ("sshd.service", "moat", "moat/../sshd.service"):
        has(machine.lab.run(f"moat join --sandbox {unit}")[2], "such as moat.service")
    has(machine.lab.run(line, "ann")[2], "needs root")


def log(machine, *lines):
    machine.lab.write("/run/journal", "".join(line + "\n" for line in ("Starting moat...", *lines)))


@test("doctor names the setting of the sandbox that stops a service, and its fix writes a drop-in")
def doctor(scratch):
    machine = with_systemd(scratch)
    machine.sh("install -d -o moat /var/lib/data /home/ann/data")
    for line, setting, written in (
        (NO_USERS, "PrivateUsers=yes", "PrivateUsers=no"),
        ("moat: cannot start a thread: Operation not permitted", "EPERM", "SystemCallErrorNumber=ENOSYS"),
        ("Main process exited, code=killed, status=31/SYS", "SystemCallFilter=",
         "SystemCallFilter=@system-service"),
        ("moat: cannot open /var/lib/data/a/b: read-only file system", "ProtectSystem",
         "ReadWritePaths=/var/lib/data"),
        ("moat: cannot open /home/ann/data/a: permission denied", "ProtectHome", "BindPaths=/home/ann/data"),
    ):
        log(machine, line, FAILED, "Starting moat...")
        machine.sh(machine.finds("service-sandbox", setting, user="root")["fix"])
        drop_in = machine.sh("cd /etc/systemd/system/moat.service.d && cat * && rm *")
        has(drop_in, "[Service]\n", f"\n{written}\n")
    log(machine, "moat.service: Failed to set up mount namespacing: No such file or directory", FAILED)
    finding = machine.finds("service-sandbox", "/var/lib/new does not exist", user="root")
    machine.sh(after_condition(finding, "mount the volume")["fix"])
    same(machine.sh("stat -c %U /var/lib/new"), "moat\n")
    for setting, paths in (("ReadOnlyPaths", "/etc -/srv/optional /srv/gone"),
                           ("BindPaths", "/etc:/srv/target:rbind /srv/gone:/mnt:rbind")):
        machine.lab.write("/run/properties", f"{setting}={paths}\n")
        machine.finds("service-sandbox", f"{setting}=: /srv/gone does not exist", user="root")


@test("doctor blames no sandbox for an earlier attempt, for another failure, or to open root's directories")
def innocent(scratch):
    machine = with_systemd(scratch)
    for lines in ((NO_USERS, FAILED, "Starting moat...", "moat: unknown setting", FAILED),
                  (NO_USERS, FAILED, "Starting moat...", "Started moat."),
                  ("moat: cannot open /etc/passwd: read-only file system", FAILED)):
        log(machine, *lines)
        machine.lacks("service-sandbox", user="root")
