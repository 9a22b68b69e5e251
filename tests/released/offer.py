"""What releases offered, a line each, in offer/KIND.txt. Nothing of it may go.

Of most kinds the program says itself what there is: the functions in SAID return it, and run --record
adds it to the file. test_outputs.py records outputs.txt. The other files are extended by hand, as are
log events whose name reaches the log through a variable.
"""

import glob
import os
import re

from harness import MOAT, check, plain_environment, run

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "offer")
PAGE = os.path.join(HERE, "../../../docs/reference/flags.md")  # printed from the program's own table
SOURCES = os.path.join(HERE, "../../../src")
MAN = os.path.join(HERE, "../../../man")


def lines(kind):
    with open(f"{HERE}/{kind}.txt", encoding="utf-8") as f:
        return f.read().splitlines()


def add(kind, found):
    path = f"{HERE}/{kind}.txt"
    merged = sorted({*(lines(kind) if os.path.exists(path) else []), *found})
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(line + "\n" for line in merged)


def nothing_gone(kind, found):
    gone = sorted(set(lines(kind)) - set(found))
    check(not gone, f"{len(gone)} {kind} are gone:", *("\n  " + line for line in gone[:20]))
    return f"{len(lines(kind))} {kind}"


def settings(_metrics):
    """Flag, variable, key in the file, default; also under the names that a flag had once."""
    with open(PAGE, encoding="utf-8") as f:
        page = f.read()
    entries = {}
    for name, variable, text in re.findall(r"^- `--([\w-]+)=[^`]*` \(`(\w+)`\): (.*)", page, re.M):
        key = re.search("YAML key: `([^`]*)`", text)
        default = re.search("Default: [^`]*`([^`]*)`", text)
        key = key[1] if key else "–" if "No YAML key" in text else name
        entries[name] = (key, default[1] if default else "")
        yield "\t".join(["--" + name, variable, *entries[name]])
    for name, current in re.findall(r"^\| `--([\w-]+)` \|.*\| `--([\w-]+)` \|$", page, re.M):
        key, default = entries[current]
        variable = "ETCD_" + name.replace("-", "_").upper()
        yield "\t".join(["--" + name, variable, name if key == current else "–", default])


def flags_in(text):
    """Each long flag, and again with its letter if it has one."""
    for letter, flag in re.findall(r"^ +(?:(-\w), )?(--?[a-z][a-z0-9-]*)", text, re.M):
        yield from {flag, f"{flag} {letter}".strip()}


def subcommands(text):
    listed = text.partition(" [command]\n")[2].partition("\nFlags:\n")[0]
    return re.findall(r"^  ([a-z][a-z0-9-]*) +\w", listed, re.M)


def helped(*path):
    """The commands from here on, and their options, as their help has them."""
    text = run([MOAT, *path, "--help"])[1].decode()
    name = " ".join(path)
    yield name
    flags = text.partition("\nFlags:\n")[2].partition("\nGlobal Flags:\n")[0]
    yield from (f"{name} {flag}" for flag in flags_in(flags))
    for word in subcommands(text):
        yield from helped(*path, word)


def helped_v2(*path):
    """The same for ETCDCTL_API=2, whose help has another layout."""
    text = run([MOAT, *path, "--help"], env={**plain_environment(), "ETCDCTL_API": "2"})[1].decode()
    name = " ".join(["v2", *path])
    yield name
    for flag, letter in re.findall(r"^   (--?[a-z-]+)(?: value)?(?:, (-[\w-]+))?", text, re.M):
        yield from {f"{name} {flag}", f"{name} {flag} {letter}".strip()}
    for word in re.findall(r"^   ([a-z-]+)  ", text.partition("\nCOMMANDS:\n")[2].partition("\n\n")[0], re.M):
        yield from helped_v2(*path, word)


def commands(_metrics):
    for program in subcommands(run([MOAT, "--help"])[1].decode()):
        # settings has the flags of "server", and "help" lists all commands again.
        yield from [program] if program in ("server", "help") else helped(program)
    yield from (f"ctl options {flag}" for flag in flags_in(run([MOAT, "ctl", "options"])[1].decode()))
    yield from helped_v2("ctl")


def metrics(text):
    """Names, with those of their labels."""
    for line in text.splitlines():
        name, _, labels = line.partition("}")[0].partition("{")
        if not line.startswith("#"):
            yield name.split()[0] + "".join(f" {label}" for label in re.findall(r'(\w+)="', labels))


def methods(text):
    """gRPC's: each is counted from the beginning."""
    counted = r'^grpc_server_started_total{grpc_method="(\w+)",grpc_service="([\w.]+)"'
    yield from (f"/{service}/{method}" for method, service in re.findall(counted, text, re.M))


def events(_metrics):
    """The names of log events at all levels, as the sources have them."""
    call = r'\blog_(?:debug|info|warn|error)\([^,;]+,((?:[^,"]|"[^"]*")*)[,)]'
    for path in glob.glob(SOURCES + "/**/*.c", recursive=True):
        with open(path, encoding="utf-8") as f:
            for argument in re.findall(call, f.read()):
                joined = re.sub(r'"\s+"', "", argument)
                yield from re.findall(r'"([^"]+)"', joined)


def rules(_metrics):
    """The IDs of the findings of `moat doctor`, as its man page lists them."""
    with open(MAN + "/moat-doctor.1.md", encoding="utf-8") as f:
        listed = f.read().partition("\n## RULES\n")[2].partition("\n## ")[0]
    for line in re.findall(r"^- `[^(:]*", listed, re.M):
        yield from re.findall(r"`([a-z0-9-]+)`", line)


SAID = {say.__name__: say for say in (settings, commands, metrics, methods, events, rules)}


def record(text):
    """Add what the tested program says to what others said before it."""
    for kind, say in SAID.items():
        add(kind, say(text))
