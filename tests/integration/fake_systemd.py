#!/usr/bin/python3 -IS
"""Stands in for systemctl and dpkg on the hosts of hosts.py.

  systemctl start|stop|restart|reload moat   runs ExecStart of debian/moat.service as its User
  systemctl disable --now etcd               stops the process that /run/host/etcd.pid names
  dpkg --install --force-confold FILE        installs FILE, a moat program, and restarts the service
"""

import os
import re
import select
import shutil
import signal
import socket
import sys

UNIT = "/run/lab/checkout/debian/moat.service"
PROGRAM = "/run/host/moat"
PID_FILE = "/run/host/{}.pid"


def setting(name):
    with open(UNIT, encoding="utf-8") as file:
        return re.search(f"^{name}=(.*)", file.read(), re.M)[1]


def running(name="moat"):
    """A pidfd of the service, or None."""
    try:
        with open(PID_FILE.format(name), encoding="ascii") as file:
            return os.pidfd_open(int(file.read()))
    except (FileNotFoundError, ProcessLookupError):
        return None


def start():
    """Return when the server has sent READY=1, as for Type=notify."""
    if running() is not None:
        return
    user = setting("User")
    command = ["setpriv", "--reuid", user, "--regid", user, "--clear-groups", PROGRAM]
    journal = (os.POSIX_SPAWN_OPEN, 1, f"/var/log/{socket.gethostname()}.journal",
               os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    files = [(os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0), journal, (os.POSIX_SPAWN_DUP2, 1, 2)]
    os.chdir("/")
    os.umask(int(setting("UMask"), 8))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.bind("\0notify")
        pid = os.posix_spawnp(command[0], command + setting("ExecStart").split()[1:],
                              {**os.environ, "NOTIFY_SOCKET": "@notify"}, file_actions=files, setsid=True)
        if notify not in select.select([notify, os.pidfd_open(pid)], [], [])[0]:
            sys.exit("Job for moat.service failed.")
    with open(PID_FILE.format("moat"), "w", encoding="ascii") as file:
        file.write(str(pid))


def stop(name="moat"):
    if (service := running(name)) is not None:
        signal.pidfd_send_signal(service, signal.SIGTERM)
        select.select([service], [], [])
        os.unlink(PID_FILE.format(name))


def main():
    match os.path.basename(sys.argv[0]), *sys.argv[1:]:
        case "systemctl", "start", "moat":
            start()
        case "systemctl", "stop", "moat":
            stop()
        case "systemctl", "restart", "moat":
            stop()
            start()
        case "systemctl", "reload", "moat":
            signal.pidfd_send_signal(running(), signal.SIGHUP)
        case "systemctl", "disable", "--now", "etcd":
            stop("etcd")
        case "dpkg", "--install", "--force-confold", package:
            os.chmod(package, 0o755)
            os.replace(shutil.copy(package, PROGRAM + ".new"), PROGRAM)
            stop()
            start()
        case _:
            sys.exit(f"fake_systemd.py does not know this command: {sys.argv}")


if __name__ == "__main__":
    main()
