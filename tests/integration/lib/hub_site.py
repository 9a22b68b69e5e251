"""A hub with accounts, keys and a policy."""

import os
from pathlib import Path

from harness import same, wait_for
from sshlab import WAIT_S, Lab

KEYS = Path("/home/tun/.ssh/authorized_keys")
POLICY = "/etc/ssh/policy.yaml"


class Site(Lab):
    """Ann and Bob have a key each for the account tun; ports 80 and 81 say "a" and "b"."""

    def __init__(self, scratch, **options):
        super().__init__(scratch, "tun", "ann", "bob")
        self.keys = {user: self.key(user) for user in ("ann", "bob")}
        self.admit(**{"ann": "", "bob": "", **options})
        self.service(80, b"a")
        self.service(81, b"b")

    def admit(self, **options):
        """These users' keys, with these options, and no other."""
        lines = "".join(f"{text} {self.keys[user]}\n" for user, text in options.items())
        os.rename(self.write("keys", lines, "tun"), KEYS)

    def open(self, *lines, policy="{}"):
        """Start the hub."""
        return self.hub(*lines, options=f"--metrics 9100 --policy {self.write(POLICY, policy)}")

    def serve(self, user, forward, rest="-N tun@server"):
        """A reverse tunnel that is up."""
        ssh = self.start(f"ssh -v -o ExitOnForwardFailure=yes -R {forward} {rest}", user)
        return ssh.logs("forward success")

    def refused(self, user, forward, account="tun"):
        """What a reverse tunnel that fails says."""
        status, _, err = self.run(f"ssh -vN -o ExitOnForwardFailure=yes -R {forward} {account}@server", user)
        same(status, 255, err)
        return err

    def through(self, user, place):
        """What comes back for a "!", or why nothing does."""
        status, out, err = self.run(f"ssh -W {place} tun@server", user, "!")
        return err if status else out

    def fingerprint(self, user):
        """Of that user's key."""
        return self.sh("ssh-keygen -lf .ssh/id_ed25519.pub", user).split()[1]

    def shows(self, text, there=True):
        """Wait until the status has it, or has not."""
        wait_for(lambda: (text in self.sh("moat hub status")) == there, WAIT_S, f"{text}: {there}")
