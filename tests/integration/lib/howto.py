"""Runs the commands of a manual page as they are written.

    shell = Shell(Lab(scratch, "ann"), "ann")
    shell.follow("docs/howto/x.md")                     # every sh block of the page, in order
    shell.follow("docs/howto/x.md", "Revoke a key")     # only the blocks under these headings
    same(shell.sh("moat ctl get a"), "a\\n1\\n")          # sees the variables that the page has set

A line of a block that starts with "#> " shows output. The block must print these texts, in this order,
on standard output or standard error. In such a line, "..." matches any text within one line.
"""

import os
import re
import textwrap
from pathlib import Path
from typing import NamedTuple

from harness import check, same, wait_for

CHECKOUT = Path(__file__).resolve().parents[3]
BLOCK_S_MAX = 120
_HEADING_OR_FENCE = re.compile(r"^#+ ([^\n]*)$|^( *)```(\w*)\n(.*?)^\2```$", re.M | re.S)


class Block(NamedTuple):
    """A fenced block, and the nearest heading above it."""

    heading: str
    text: str

    @property
    def shown(self):
        """The output that the block shows."""
        return re.findall(r"^#> (.*)", self.text, re.M)

    def check_output(self, output):
        """Fail unless the output contains what the block shows."""
        rest = output
        for line in self.shown:
            found = re.search(".*?".join(map(re.escape, line.split("..."))), rest)
            check(found, f"the page shows {line!r} for:\n{self.text}but the output is:\n{output}")
            rest = rest[found.end():]


def _patient(text):
    """`moat status` gives up after 3 s, which a busy test machine can need for the SSH logins."""
    return re.sub(r"(?m)^moat status(?= *(#|$))", "moat status --command-timeout 30s", text)


def blocks(page, *headings, language="sh"):
    """The blocks of a page (a path in the checkout) under these headings, or all of its blocks."""
    found, heading = [], ""
    for match in _HEADING_OR_FENCE.finditer((CHECKOUT / page).read_text("utf-8")):
        if match[1] is not None:
            heading = match[1]
        elif match[3] == language:
            found.append(Block(heading, _patient(textwrap.dedent(match[4]))))
    for wanted in headings:
        check(any(block.heading == wanted for block in found), page, "has no block under", repr(wanted))
    check(found, page, "has no block of", language)
    return [block for wanted in headings for block in found if block.heading == wanted] or found


class Shell:
    """A reader's terminal in an sshlab.Lab. Variables and the working directory last between blocks."""

    def __init__(self, lab, user="root", command="bash", **environment):
        self.program = lab.start(command, user, **environment)
        self.prefix = f"/run/user/{lab.uids[user]}/shell-{self.program.process.pid}"
        self._type("set -Ee -o pipefail; trap 'echo \"exit status $?: $BASH_COMMAND\" >&2' ERR")

    def _type(self, line):
        self.program.process.stdin.write(line.encode() + b"\n")
        self.program.process.stdin.flush()

    def sh(self, text):
        """Run commands, which must all succeed. Return their standard output and standard error."""
        script, output, done = (Path(f"{self.prefix}.{suffix}") for suffix in ("sh", "out", "done"))
        for path in (output, done):
            path.unlink(missing_ok=True)
        script.write_text(text + "\n", "utf-8")
        os.chmod(script, 0o644)
        self._type(f". {script} </dev/null >{output} 2>&1; : >{done}")
        wait_for(lambda: done.exists() or not self.program.alive(), BLOCK_S_MAX, "the end of:\n" + text)
        printed = output.read_text("utf-8", "replace")
        check(done.exists(), f"a command failed in:\n{text}\nThe output was:\n{printed}")
        return printed

    def fails(self, line):
        """Run a command that must fail. Return its standard output and standard error."""
        printed, _, verdict = self.sh(f"({line}) && printf '\\nok' || printf '\\nfailed'").rpartition("\n")
        same(verdict, "failed", f"{line}:\n{printed}")
        return printed

    def run(self, block):
        """Run a block and compare its output with the page. Return the output."""
        printed = self.sh(block.text)
        block.check_output(printed)
        return printed

    def follow(self, page, *headings):
        """Run the page's blocks under these headings, or all of them. Return their output."""
        return "".join(self.run(block) for block in blocks(page, *headings))
