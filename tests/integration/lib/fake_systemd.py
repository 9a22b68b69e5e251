#!/usr/bin/python3 -IS
"""Stands in for systemctl, journalctl and dpkg on the hosts of hosts.py.

  systemctl start|stop|restart|reload UNIT   runs ExecStart of the unit in debian/ as its User and Group
  systemctl enable|disable [--now] UNIT      notes it in /run/host/UNIT.enabled; a timer never fires
  systemctl cat|is-active|is-enabled UNIT    only sets the exit status
  systemctl disable --now etcd               stops the process that /run/host/etcd.pid names
  systemctl reload ssh                       reloads sshd, the first process of the host
  journalctl ...                             prints the end of the host's journal
  dpkg --install --force-confold FILE        installs FILE, a moat program, and restarts the service
"""

import os
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

DEBIAN = Path("/run/lab/checkout/debian")
PROGRAM = "/run/host/moat"
PID_FILE = "/run/host/{}.pid"
ENABLED = "/run/host/{}.enabled"
JOURNAL = f"/var/log/{socket.gethostname()}.journal"


def unit_file(unit):
    name = re.sub(r"@.*\.", "@.", unit if "." in unit else unit + ".service")
    return next((path for path in (DEBIAN / name, DEBIAN / "system" / name) if path.exists()), None)


def settings(unit, name):
    text = unit_file(unit).read_text("utf-8").replace("%i", unit.partition("@")[2])
    return re.findall(f"^{name}=(.*)", text, re.M)


def environment_of(unit, user):
    lines = [f"HOME=/home/{user}", *settings(unit, "Environment")]
    for name in settings(unit, "EnvironmentFile"):
        if os.path.exists(path := name.removeprefix("-")):
            lines += shlex.split(Path(path).read_text("utf-8"), comments=True)
    return {**os.environ, **dict(line.split("=", 1) for line in lines)}


def command_of(line, unit, user, environment):
    group = (settings(unit, "Group") or [user])[0]
    line = re.sub(r" \$([A-Z]+)\b", lambda found: " " + environment.get(found[1], ""), line)
    words = shlex.split(line.removeprefix("+").replace("$$", "$").replace("/usr/bin/moat", PROGRAM))
    return ["setpriv", "--reuid", user, "--regid", group, "--clear-groups", *words]


def make_directories(unit, user):
    for kind, top in (("StateDirectory", "/var/lib"), ("LogsDirectory", "/var/log"),
                      ("RuntimeDirectory", "/run")):
        for name in settings(unit, kind):
            subprocess.run(["install", "-d", os.path.dirname(f"{top}/{name}")], check=True)
            os.makedirs(f"{top}/{name}", 0o700, exist_ok=True)
            if Path(top, name).owner() != user:
                subprocess.run(["chown", "-R", user + ":", f"{top}/{name}"], check=True)


def running(unit):
    """A pidfd of the service, or None."""
    try:
        service = os.pidfd_open(int(Path(PID_FILE.format(unit)).read_text("ascii")))
    except (FileNotFoundError, ProcessLookupError):
        return None
    return None if select.select([service], [], [], 0)[0] else service


def start(unit):
    """Return when the service has sent READY=1, as for Type=notify, or when a oneshot has ended."""
    if unit.endswith(".timer") or running(unit) is not None:
        return
    user = (settings(unit, "User") or ["root"])[0]
    environment = environment_of(unit, user)
    make_directories(unit, user)
    command = command_of(settings(unit, "ExecStart")[0], unit, user, environment)
    source = (settings(unit, "StandardInput") or [os.devnull])[0].removeprefix("file:")
    journal = (os.POSIX_SPAWN_OPEN, 1, JOURNAL, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    files = [(os.POSIX_SPAWN_OPEN, 0, source, os.O_RDONLY, 0), journal, (os.POSIX_SPAWN_DUP2, 1, 2)]
    os.chdir("/")
    os.umask(int(settings(unit, "UMask")[0], 8))
    for line in settings(unit, "ExecStartPre"):
        subprocess.check_output(command_of(line, unit, user, environment), env=environment)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.bind(f"\0notify-{unit}")
        environment["NOTIFY_SOCKET"] = f"@notify-{unit}"
        pid = os.posix_spawnp(command[0], command, environment, file_actions=files, setsid=True)
        if settings(unit, "Type") == ["oneshot"]:
            sys.exit(os.waitpid(pid, 0)[1] and f"Job for {unit}.service failed.")
        Path(PID_FILE.format(unit)).write_text(str(pid), "ascii")
        if notify not in select.select([notify, os.pidfd_open(pid)], [], [])[0]:
            sys.exit(f"Job for {unit}.service failed.")


def stop(unit):
    if (service := running(unit)) is not None:
        signal.pidfd_send_signal(service, signal.SIGTERM)
        select.select([service], [], [])
        os.unlink(PID_FILE.format(unit))


def systemctl(*words):
    unit = words[-1].removesuffix(".service")
    enabled = Path(ENABLED.format(unit))
    match words[:-1]:
        case ["start"]:
            start(unit)
        case ["stop"]:
            stop(unit)
        case ["restart"]:
            stop(unit)
            start(unit)
        case ["reload"] if unit == "ssh":
            os.kill(1, signal.SIGHUP)
        case ["reload"]:
            signal.pidfd_send_signal(running(unit), signal.SIGHUP)
        case ["enable"] | ["enable", "--now"]:
            enabled.touch()
            if "--now" in words:
                start(unit)
        case ["disable"] | ["disable", "--now"]:
            enabled.unlink(missing_ok=True)
            if "--now" in words:
                stop(unit)
        case ["cat"]:
            sys.exit(not unit_file(unit))
        case ["is-active"]:
            sys.exit(running(unit) is None)
        case ["is-enabled"]:
            sys.exit(not enabled.exists())
        case _:
            sys.exit(f"fake_systemd.py does not know this command: {sys.argv}")


def main():
    match os.path.basename(sys.argv[0]), *sys.argv[1:]:
        case "systemctl", *words:
            systemctl(*words)
        case "journalctl", *_:
            print(*Path(JOURNAL).read_text("utf-8", "replace").splitlines()[-10:], sep="\n")
        case "dpkg", "--install", "--force-confold", package:
            os.chmod(package, 0o755)
            os.replace(shutil.copy(package, PROGRAM + ".new"), PROGRAM)
            systemctl("restart", "moat")
        case _:
            sys.exit(f"fake_systemd.py does not know this command: {sys.argv}")


if __name__ == "__main__":
    main()
