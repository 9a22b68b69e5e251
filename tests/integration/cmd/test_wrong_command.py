"""A mistyped command fails and names the command that was meant, at every level of every program."""

import os
import re

from harness import MOAT, check, has, plain_environment, run, same, test

PROGRAMS = [[], ["ctl"], ["etcdutl"], ["etcd-ca"], ["cfssl"]]


def call(*words, program=MOAT, **variables):
    status, out, said = run([program, *words], env={**plain_environment(), **variables})
    return status, out.decode(), said.decode()


def subcommands(path):
    """The commands that the help of path lists."""
    usage = call(*path, "--help")[1].partition("Usage:\n")[2]
    if "[command]" not in usage.split("\n")[0]:
        return []
    listed = usage.partition("\n")[2].partition("Flags:")[0]
    return re.findall(r"^  ([a-z][\w-]*) +\S", listed, re.M)


def all_commands(path):
    """(parent, name) of each command below path."""
    for name in subcommands(path):
        yield path, name
        if name != "help" and [*path, name] not in PROGRAMS:
            yield from all_commands([*path, name])


@test("every mistyped command fails, does nothing, and names the nearest command")
def every_typo(_scratch):
    tried = []
    for program in PROGRAMS:
        for parent, name in all_commands(program):
            typo = name[:-1] + "z" + name[-1]
            status, out, said = call(*parent, typo, "root")
            check(status != 0 and not out, parent, typo, status, out)
            has(said, f'unknown command "{typo}" for "{" ".join(["moat", *parent])}"', f"\n\t{name}\n")
            tried.append(" ".join([*parent, name]))
    for line in "pki ssh revoke", "hub audit show", "hub status", "ctl member list", "etcdutl defrag":
        check(line in tried, line, "was not tried")


@test("a word that is no command is reported with what could be meant, also after help")
def other_mistakes(_scratch):
    for line, wanted in [
        (["pki", "revoek", "root"], "Did you mean this?\n\trevoke\n\n"),
        (["pki", "--dir", "x", "revoek", "--help"], "\trevoke\n"),
        (["pki", "revoek", "--serial", "01"], "\trevoke\n"),
        (["revoke", "root"], "\tpki revoke\n\tpki ssh revoke\n"),
        (["doctor", "cluster"], "Available commands:\n\tetcd\n\tssh\n\ttls\n"),
        (["pki", "", "--dir", "x"], 'unknown command ""'),
        (["pki", "--", "revoke", "root"], "the command must come before --"),
        (["help", "recover", "tak"], "\ttake\n"),
        (["ctl", "delete", "a"], "Did you mean this?\n\tdel\n"),
        (["ctl", "tpo"], "Did you mean this?\n\ttop\n\n"),
        (["ctl", "help", "member", "lst"], "\tlist\n"),
        (["etcdutl", "help", "defreg"], "\tdefrag\n"),
        (["server", "gateway", "strat"], "\tstart\n"),
        (["cfssl", "print-defaults", "confg"], "use config or csr"),
    ]:
        status, out, said = call(*line)
        check(status != 0 and not out, line, status, out)
        has(said, wanted)
    status, _, said = call("ctl", "member", "lst", ETCDCTL_API="2")
    same(status, 3)
    has(said, "No help topic for 'lst'", "\tlist\n")


@test("a command of moat ctl without ctl is answered with the whole command, but never with a password")
def without_ctl(_scratch):
    for name in sorted(set(subcommands(["ctl"])) - set(subcommands([]))):
        status, out, said = call(name)
        same((status, out), (2, ""), name)
        has(said.replace(" ...", ""), f"\tmoat ctl {name}\n")
    for line, wanted in [
        (["get", "a", "b c"], "\tmoat ctl get a 'b c'\n"),
        (["put", "a", "secret"], "\tmoat ctl put ...\n"),
        (["get", "a", "--endpoints", "https://root:secret@x"], "\tmoat ctl get ...\n"),
        (["--endpoints", "x", "member", "list"], "\tmoat ctl --endpoints x member list\n"),
        (["compact", "5"], "\tmoat ctl compact 5\n"),
        (["get", "a", "--user=root:secret"], "\tmoat ctl get ...\n"),
        (["get", "a", "-u", "root:secret"], "\tmoat ctl get ...\n"),
        (["watch", "a", "--", "mysql", "-psecret"], "\tmoat ctl watch ...\n"),
        (["lock", "a", "login", "secret"], "\tmoat ctl lock ...\n"),
        (["elect", "a", "secret"], "\tmoat ctl elect ...\n"),
        (["user", "add", "bob:secret"], "\tmoat ctl user add ...\n"),
        (["get", "\x1b"], "\\x1b"),
        (["vers"], "\tversion\n"),
    ]:
        has(call(*line)[2], wanted)


@test("init, join and invite list their everyday flags first, and each other flag in one group")
def flag_groups(_scratch):
    for command, everyday in [("init", "address adopt dir help members name san ssh"),
                              ("join", "address dir help name owner"),
                              ("invite", "cancel help list member user valid")]:
        sections = call(command, "--help")[1].split("\nFlags")[1:]
        first, *groups = (re.findall(r"^  (?:-\w,|   ) --([\w-]+)", text, re.M) for text in sections)
        same(first, everyday.split())
        check(groups and all(groups), groups)


@test("under the name etcdctl an unknown subcommand prints the help and exits with 0, as etcdctl does")
def as_etcdctl(scratch):
    etcdctl = scratch.sub("etcdctl")
    os.symlink(os.path.abspath(MOAT), etcdctl)
    status, out, _ = call("member", "lst", program=etcdctl)
    same(status, 0)
    has(out, "etcdctl member [command]")
    same(call("help", "nothing", program=etcdctl)[0], 0)
