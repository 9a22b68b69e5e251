"""A cluster that `moat init` and `moat join` build on 127.0.0.1."""
import os
import re
import subprocess
import sys
from typing import List


class InvitedCluster:
    """One cluster in its own directory."""

    def __init__(self, moat: str, home: str):
        self.moat = moat
        self.home = home
        self.environment = {"PATH": os.environ["PATH"], "HOME": home}
        self.members: List["subprocess.Popen[str]"] = []

    def start(self, *words: str) -> "subprocess.Popen[str]":
        """Start init or join. With --dir, root leaves the machine's service alone."""
        directory = os.path.join(self.home, f"member-{len(self.members)}")
        self.members.append(subprocess.Popen(  # pylint: disable=consider-using-with
            [self.moat, *words, "--dir", directory], env=self.environment,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        return self.members[-1]

    def run(self, *words: str) -> str:
        """Run a command that must succeed, and return its output."""
        return subprocess.run([self.moat, *words], env=self.environment, check=True, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def form(self) -> None:
        """Create three voters."""
        init = self.start("init", "--address", "127.0.0.1")
        for token in [read_until(init, r"moat join (moat1\.\S+)") for _ in range(2)]:
            read_until(self.start("join", token), "(The server runs until)")
        read_until(init, "(3 voters)")

    def stop(self) -> None:
        """Stop the members."""
        for member in self.members:
            member.terminate()
        for member in self.members:
            member.communicate()


def read_until(process: "subprocess.Popen[str]", pattern: str) -> str:
    """Return the pattern's group from the next line of output that matches."""
    for line in process.stdout or ():
        if found := re.search(pattern, line):
            return found[1]
    sys.exit(f"the command has ended without printing {pattern}")
