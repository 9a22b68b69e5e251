"""Clusters that `moat init` and `moat join` have built.

    cluster = Local(scratch).form()             # ann's three members on 127.0.0.1, in the foreground
    cluster.sh("moat ctl put a 1")
    cluster.enrol("--user app --write '/app/*'", "--dir app")       # writes /home/ann/app

    site = Site(scratch, "etcd-1", "etcd-2", "etcd-3")              # root, under hosts.py's systemd
    form(site, *site.names)
"""

import json
import os
import re
import signal

from harness import check, same, wait_for
from processes import family
from spread import Spread
from sshlab import WAIT_S, Lab

CA = "/home/ann/.local/state/moat/ca"
STATE = "/home/ann/.local/state/moat"


def tokens_in(text):
    return re.findall(r"moat join (moat1\.\S+)", text)


def tokens_of(program, count):
    """Wait until a running init or invite has printed this many tokens."""
    wait_for(lambda: len(tokens_in(program.log())) >= count or not program.alive(), WAIT_S, "tokens")
    tokens = tokens_in(program.log())
    same(len(tokens), count, program.log())
    return tokens


def suggested(text, start="moat "):
    """The commands that a message offers, each on its own line."""
    return [line.strip() for line in text.splitlines() if line.startswith("  " + start)]


def roles(listed):
    """{name: "voter" or "learner"} from the output of `member list -w json`."""
    return {m.get("name", ""): "learner" if m.get("isLearner") else "voter"
            for m in json.loads(listed)["members"]}


def form(site, first, *others, options=""):
    """Run init on the first host of a hosts.Site, and join on the others."""
    init = site.start(first, f"moat init --members {1 + len(others)} {options}")
    tokens = tokens_of(init, len(others))
    for program in [*(site.start(host, f"moat join {token}") for host, token in zip(others, tokens)), init]:
        same(program.ends(), 0, program.log())
    return init


class Local:
    """The members of the ordinary user ann, on a machine that has only a loopback interface."""

    process = True  # makes the runner print log() after a failure

    def __init__(self, scratch, *users):
        self.over_ssh = scratch.over_ssh
        self.spread = bool(scratch.over_ssh or scratch.nat)
        self.lab = Spread(scratch) if self.spread else Lab(scratch, "ann", *users)
        self.programs = []  # every command that was started; after form(), init and the joins
        self.tokens = []
        scratch.servers.append(self)

    def start(self, line, **environment):
        self.programs.append(self.lab.start(line, "ann", **environment))
        return self.programs[-1]

    def sh(self, line, **options):
        return self.lab.sh(line, "ann", **options)

    def address(self, directory=None):
        """The address of the member in this directory, or of the first member."""
        return self.lab.address(directory) if self.spread else "127.0.0.1"

    def other_address(self, directory):
        """An address to which the member in this directory can move."""
        return self.lab.add_address(directory) if self.spread else "127.0.0.2"

    def copy_ca(self, directory, to):
        """Copy a CA under its locks, because a running attendant replaces files."""
        self.sh(f"mkdir -p {directory}/invitations && "
                f"flock {directory}/invitations/lock flock {directory}/record cp -r {directory} {to}")

    def fails(self, line, **options):
        """Run a command that must exit with 1. Return its standard error."""
        status, out, err = self.lab.run(line, "ann", **options)
        same(status, 1, f"{line}:\n{out}{err}")
        return err

    def init(self, members=3, options=""):
        init = self.start(f"moat init --members {members} {options}")
        self.tokens = tokens_of(init, members - 1)
        return init.logs("is serving")

    def form(self, members=3, options=""):
        """Run init, and all joins at the same moment."""
        init = self.init(members, options)
        for program in [*(self.start(f"moat join {token}") for token in self.tokens), init]:
            program.logs("The server runs until")
        return self

    def invite(self, options):
        """A token. The running init attends."""
        return tokens_in(self.sh(f"moat invite --no-wait {options}"))[0]

    def enrol(self, invite_options, join_options):
        """Invite a user and join. Return what join printed."""
        return self.sh(f"moat join {join_options} {self.invite(invite_options)}")

    def lose_ca(self, to="lost"):
        """Move the CA away. Until init's attendant reports that, it may still write to the old path."""
        init = self.programs[0]
        seen = len(init.log())
        self.sh(f"mv {CA} {to}")
        wait_for(lambda: CA in init.log()[seen:], WAIT_S, "the attendant to miss the CA")

    def roles(self):
        return roles(self.sh("moat ctl member list -w json"))

    def stop(self, *programs):
        """Stop commands as Ctrl-C or a container runtime would. Their servers stop with them."""
        for program in programs:
            check(program.alive(), program.log())
            pid = program.process.pid
            os.kill(family(pid)[1] if self.spread else pid, signal.SIGTERM)  # nsenter passes on no signal
        for program in programs:
            same(program.ends(), 0, program.log())

    def log(self):
        return "".join(f"{p.line[:60]}:\n{p.log()[-1500:]}\n" for p in self.programs)

    def kill(self):
        """The Lab ends the members."""
