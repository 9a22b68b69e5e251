"""Several hosts with moat's Debian package, and an admin host that logs in to them as root with OpenSSH.

    site = Site(scratch, "etcd-1", "etcd-2")    # 10.0.0.1 and 10.0.0.2; the admin host is 10.0.0.100
    site.on(site.names, "systemctl start moat")
    site.shell.sh("ssh root@etcd-1 moat ctl put a 1")

Each host has its own network, processes and moat directories. The hosts share the rest of /etc.
fake_systemd.py stands in for systemctl, journalctl and dpkg.
"""

import os
import shlex
import shutil
from pathlib import Path

from harness import MOAT, same
from howto import Shell
from sshd import newer_sshd_settings
from sshlab import DISK, HOST_KEY, OPENSSH, Lab

OWN_DIRECTORIES = ("/etc/moat /etc/etcd /etc/prometheus /var/lib/moat /var/lib/moat-ca /var/lib/etcd "
                   "/var/lib/logrotate /var/backups /var/log/moat /home/root /run/host")
BOOT = f"""set -e
hostname $1
for directory in {OWN_DIRECTORIES}; do
    mkdir -p {DISK}/$2$directory
    mount --bind {DISK}/$2$directory $directory
done
install -d -o moat -g moat -m 700 /var/lib/moat
cp /run/lab/checkout/debian/moat.yaml /etc/moat/
ln -s /run/lab/installed /run/host/moat
ip link set lo up
ip address add $2/24 dev eth
ip link set eth up
exec {OPENSSH}/usr/sbin/sshd -D -e
"""
SSH_CONFIG = """ControlMaster auto
ControlPath /run/lab/ssh-%h
ControlPersist yes
BatchMode yes
"""


class Site:
    """The hosts. No server runs yet; `program` is the moat that is installed on them."""

    process = True  # makes the runner print log() after a failure

    def __init__(self, scratch, *names, program=MOAT):
        self.lab = lab = Lab(scratch, "moat", "prometheus", "moat-ca", "postgres", "moat-backup",
                             "moat-backup-drill", "etcd")
        self.names = names
        scratch.servers.append(self)
        lab.needs("nsenter", "runuser", "curl", "jq")
        shutil.copy(program, "/run/lab/installed")
        for directory in [*OWN_DIRECTORIES.split(), "/run/systemd/system"]:
            os.makedirs(directory, exist_ok=True)
        for name in ("systemctl", "journalctl", "dpkg"):
            os.symlink("/run/lab/checkout/tests/integration/lib/fake_systemd.py", "/run/lab/bin/" + name)
        os.symlink("/run/lab/installed", "/run/host/moat")  # for the admin host's services
        self._configure_ssh()
        lab.write("/etc/pam.d/runuser", "auth sufficient pam_rootok.so\nsession required pam_permit.so\n")
        lab.write("/run/lab/boot", BOOT)
        lab.sh("ip link add lan type bridge && ip address add 10.0.0.100/24 dev lan && ip link set lan up")
        for sshd in [self._boot(name, number) for number, name in enumerate(names, 1)]:
            sshd.logs("Server listening")
        self.shell = Shell(lab)

    def on(self, names, line):
        """Run a line on each of these hosts, at the same time."""
        programs = [self.start(name, line) for name in names]
        for program in programs:
            same(program.ends(), 0, f"{program.line}:\n{program.log()}")

    def start(self, name, line):
        """Start a line on a host, beside the test."""
        return self.lab.start(f"ssh root@{name} {shlex.quote(line)}")

    def run(self, name, line):
        """Run a line on a host. Return (status, standard output, standard error)."""
        return self.lab.run(f"ssh root@{name} {shlex.quote(line)}")

    def sh(self, name, line):
        """Run a line that must succeed on a host. Return its standard output."""
        return self.lab.sh(f"ssh root@{name} {shlex.quote(line)}")

    def _configure_ssh(self):
        lab = self.lab
        lab.write("/etc/ssh/root_keys", lab.key("root") + "\n")
        lab.write("/etc/ssh/ssh_known_hosts", f"* {lab.host_key}\n")
        lab.write("/etc/ssh/ssh_config", SSH_CONFIG)
        environment = {**lab.environment, "PATH": "/run/host:" + lab.environment["PATH"]}
        lines = [f"HostKey {HOST_KEY}", "AuthorizedKeysFile /etc/ssh/root_keys",
                 "Subsystem sftp internal-sftp",
                 "KexAlgorithms curve25519-sha256",  # the default takes ten times as long
                 "SetEnv " + " ".join(f'"{name}={value}"' for name, value in environment.items())]
        lines += newer_sshd_settings(OPENSSH)
        lab.write("/etc/ssh/sshd_config", "\n".join([*lines, ""]))

    def _boot(self, name, number):
        """sshd is the first process of the host, so all processes of the host end with it."""
        self.lab.write("/etc/hosts", f"10.0.0.{number} {name}\n", mode="a")
        self.lab.sh(f"ip netns add {name} && ip link add port{number} type veth peer name eth netns {name} &&"
                    f"ip link set port{number} master lan up")
        return self.lab.start(f"nsenter --net=/run/netns/{name} unshare --mount --uts --pid --kill-child "
                              f"--mount-proc sh /run/lab/boot {name} 10.0.0.{number}")

    def log(self, *names):
        """The journal of these hosts, or the end of every journal."""
        if not names:
            return "".join(f"{name}:\n{self.log(name)[-700:]}\n" for name in self.names)
        paths = [Path(f"/var/log/{name}.journal") for name in names]
        return "".join(path.read_text("utf-8", "replace") for path in paths if path.exists())

    def kill(self):
        """The Lab and its programs end the hosts."""
