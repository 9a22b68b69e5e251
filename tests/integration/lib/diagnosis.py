"""Runs `moat doctor` from another machine's point of view, and pastes its fixes."""

import functools
import json
import os
import subprocess

from cluster import Etcd
from harness import MOAT, Failure, Server, check, has, peer, plain_environment, run, same, test, wait_for

SETTLE_S_MAX = 40
# What test servers on loopback report about their own settings, and every new cluster about itself.
USUAL = {"auth-off", "compaction-off", "disk-slow"}  # tests share one disk, which may really be slow
FAST = ("--heartbeat-interval", "50", "--election-timeout", "500")


class Etcd34(Etcd):
    """A member of a cluster of etcd 3.4."""

    def command(self):
        return [peer("etcd-3.4/etcd"), *super().command()[1:]]


KINDS = {"moat": Server, "etcd 3.4": Etcd34, "etcd 3.7": Etcd}


def for_each_kind(sentence, *names, slow=False):
    """Register a test for each of these kinds of server, or for all. The test gets the kind.

    CI runs a test of all kinds with only one etcd, and a slow test only with moat."""

    def register(function):
        for name in names or KINDS:
            if slow:
                tier = "ci" if name == "moat" else "soak"
            else:
                tier = "soak" if name == "etcd 3.4" and not names else "test"
            test(f"{sentence} ({name})", tier)(functools.update_wrapper(
                functools.partial(function, kind=KINDS[name]), function))
        return function

    return register


def moat(*words, status=0, **options):
    found, out, err = run([MOAT, *words], **options)
    same(found, status, (out + err).decode())
    return (out + err).decode()


def ctl(server, *words):
    return moat("ctl", "--endpoints", server.url, *words)


def environment(scratch, **more):
    """A user without a client directory, who has the program under test as `moat`."""
    directory = scratch.sub("doctor-bin")
    if not os.path.exists(directory):
        os.mkdir(directory)
        os.symlink(MOAT, directory + "/moat")
    own = {k: v for k, v in plain_environment().items() if not k.startswith("XDG_")}
    return {**own, "HOME": scratch.sub("doctor-home"), "PATH": f"{directory}:{own['PATH']}", **more}


def after_condition(finding, condition):
    """A fix that depends on a condition must state it before the command. Return only the command."""
    words, _, command = finding["fix"].partition(": ")
    has(words, condition)
    check(command and "  # " not in finding["fix"], finding["fix"])
    return {**finding, "fix": command}


class Doctor:
    """The command with fixed flags. `inside` turns a command into one that runs in a namespace."""

    def __init__(self, scratch, *flags, inside=list, ignored=frozenset(USUAL), **variables):
        self.flags = [str(flag) for flag in flags]
        self.inside = inside
        self.ignored = ignored
        self.environment = environment(scratch, **variables)
        self.scratch = scratch
        self.report = {}

    def run(self, *words):
        command = self.inside([MOAT, "doctor", *self.flags, *words])
        status, out, err = run(command, env=self.environment, stdin=subprocess.DEVNULL)
        check(status in (0, 1), "exit status", status, err.decode())
        return status, out.decode()

    def findings(self):
        """The findings by identifier, without those about files of the machine that runs the tests."""
        status, out = self.run("-w", "json")
        self.report = json.loads(out)
        same(status, int(bool(self.report["findings"])), "the exit status for:\n" + out)
        found = {}
        for finding in self.report["findings"]:
            foreign = finding["where"].startswith("/") and self.scratch.path not in finding["where"]
            if finding["id"] not in self.ignored and not foreign:
                found.setdefault(finding["id"], []).append(finding)
        return found

    def finds(self, *wanted):
        """Wait until there is exactly one finding for each identifier, and no other. Return the first.

        A survey that began while the members were starting can lack details, so a second one must agree.
        """

        def attempt():
            found = self.findings()
            return sorted(key for key, value in found.items() for _ in value) == sorted(wanted) and [found]

        try:
            (found,) = wait_for(lambda: attempt() and attempt(), SETTLE_S_MAX, "")
        except Failure:
            raise Failure(f"wanted {wanted}, but got:\n{json.dumps(self.report, indent=1)}") from None
        return found[wanted[0]][0] if wanted else {}

    def not_checked(self):
        return "\n".join(f"{entry['what']}: {entry['why']}" for entry in self.report["not_checked"])

    def paste(self, finding, *parts):
        """Run a finding's fix in a shell, and return what it prints."""
        has(finding["fix"], *parts)
        command = self.inside(["bash", "-c", finding["fix"]])
        status, out, err = run(command, env=self.environment, stdin=subprocess.DEVNULL)
        same(status, 0, finding["fix"] + "\n" + (out + err).decode())
        return out.decode()
