"""Connects to an SSH server with moat and with ssh, to compare which hosts and keys they accept."""

import os
import pty
import select
from pathlib import Path

from harness import check, has, terminal_or_leave_out
from sshlab import WAIT_S, Lab

KNOWN = "/home/ann/.ssh/known_hosts"
FAILED = "Host key verification failed."
CHANGED = "REMOTE HOST IDENTIFICATION HAS CHANGED"
STRICT = "-o StrictHostKeyChecking=yes"
ACCEPT = "-o StrictHostKeyChecking=accept-new"


def text(path):
    return Path(path).read_text("utf-8")


class Visit(Lab):
    """Ann goes to a service behind the account tun."""

    def __init__(self, scratch):
        super().__init__(scratch, "tun", "ann")
        self.service(80, b"hello")

    def go(self, options="", host="server", program="moat tunnel", **environment):
        """Whether she has got there, and what was said."""
        line = f"{program} -o KexAlgorithms=curve25519-sha256 {options} -W localhost:80 tun@{host}"
        status, out, err = self.run(line, "ann", **environment)
        check((status, out) in ((0, "hello"), (255, "")), line, status, out, err)
        return status == 0, err

    def works(self, options="", *parts, **more):  # pylint: disable=keyword-arg-before-vararg
        worked, said = self.go(options, **more)
        check(worked, options, said)
        has(said, *parts)
        return said

    def fails(self, options, *parts, **more):
        worked, said = self.go(options, **more)
        check(not worked, options, "has worked", said)
        has(said, *parts)
        return said

    def both_fail(self, options, *parts, **more):
        """With the same words as ssh; what moat has said."""
        self.fails(options, *parts, program="ssh", **more)
        return self.fails(options, *parts, **more)

    def fingerprint(self, key):
        return self.sh("ssh-keygen -lf -", said=key + "\n").split()[1]

    def answering(self, answer):
        """The environment in which a program answers for her; the questions are in ~/asked."""
        path = self.write("askpass", f'#!/bin/sh\necho "$1" >>/home/ann/asked\necho "{answer}"\n', "ann")
        os.chmod(path, 0o755)
        self.write("asked", "", "ann")
        return {"SSH_ASKPASS": path, "SSH_ASKPASS_REQUIRE": "force"}

    def at_terminal(self, *dialogue):
        """Go there, with (question, answer)s; all that the terminal has shown."""
        terminal_or_leave_out()
        ours, hers = pty.openpty()
        os.fchown(hers, self.uids["ann"], -1)
        self.start(f"moat tunnel -W localhost:80 tun@server <>{os.ttyname(hers)} >&0 2>&0", "ann")
        shown = ""
        for question, answer in (*dialogue, ("hello", "")):
            before = len(shown)
            while question not in shown[before:]:
                check(select.select([ours], [], [], WAIT_S)[0], question, "does not come:", shown)
                shown += os.read(ours, 1000).decode()
            os.write(ours, answer.encode() + b"\n")
        os.close(ours)
        os.close(hers)
        return shown


class Stranger(Visit):
    """She may log in, and knows no host."""

    def __init__(self, scratch):
        super().__init__(scratch)
        os.unlink("/etc/ssh/ssh_known_hosts")
        self.authorize("tun", self.key("ann"))
        self.other = self.key("root", "other")

    def knows(self, *lines):
        self.write(KNOWN, "".join(line + "\n" for line in lines), "ann")


UNBOUND = """
server:
  interface: 127.0.0.1
  username: ""
  chroot: ""
  pidfile: ""
  directory: /home/root
  use-syslog: no
  module-config: "validator iterator"
  trust-anchor-file: anchor
  domain-insecure: plain.
""" + "".join(f"auth-zone:\n  name: {name}\n  zonefile: {file}\n  for-downstream: no\n"
              for name, file in ((".", "root.signed"), ("plain.", "plain")))
