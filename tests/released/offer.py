"""What releases offered, a line each, in offer/KIND.txt. Nothing of it may go.

Of most kinds the program says itself what there is: the functions in SAID return it, and run --record
adds it to the file. Gateway paths, HTTP routes and exit codes are asked for; their lines are added by
hand. So are log events whose name reaches the log through a variable.
"""

import glob
import os
import re

from harness import MOAT, run

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "offer")
PAGE = os.path.join(HERE, "../../../docs/reference/flags.md")  # printed from the program's own table
SOURCES = os.path.join(HERE, "../../../src")
PROGRAMS = """ctl etcdutl pki hub recover import verify doctor relay tunnel gateway grpc-proxy proxy
etcd-ca cfssl cfssljson""".split()


def lines(kind):
    with open(f"{HERE}/{kind}.txt", encoding="utf-8") as f:
        return f.read().splitlines()


def settings(_metrics):
    """Flag, variable, key in the file, default; also under the names that a flag had once."""
    with open(PAGE, encoding="utf-8") as f:
        page = re.sub(r"unset \(differs from (`\w+`)\)", r"\1", f.read())  # the value in the table
    rows = [[cell.strip(" `") for cell in line.split(" | ")] for line in page.splitlines()]
    rows = {row[0].strip("| `"): row for row in rows if row[0].startswith("| `--")}
    for flag, row in rows.items():
        row[2] = row[2] or flag.strip("-")  # the page omits a key that is the flag's name
    for flag, row in rows.items():
        if len(row) > 3:
            yield "\t".join([flag, *row[1:4]])
            continue
        now = rows["--" + row[2].strip("-`| \n")]
        variable = "ETCD_" + flag.strip("-").replace("-", "_").upper()
        key = flag.strip("-") if now[2] == now[0].strip("| `-") else "–"
        yield "\t".join([flag, variable, key, now[3]])


def helped(program, path):
    """The commands from here on, and their options, as their help has them."""
    text = run([MOAT, program, *path, "--help"])[1].decode()
    name = " ".join([program, *path])
    yield name
    flags = text.partition("\nFlags:\n")[2].partition("\n\n")[0]
    yield from (f"{name} {flag}" for flag in re.findall(r"^ +(?:-\w, )?(--?[a-z][a-z0-9-]*)", flags, re.M))
    if " [command]\n" in text:
        listed = text.partition(" [command]\n")[2].partition("\nFlags:\n")[0]
        for word in re.findall(r"^  ([a-z][a-z0-9-]*) +\w", listed, re.M):
            yield from helped(program, [*path, word])


def commands(_metrics):
    for program in PROGRAMS:
        yield from helped(program, [])
    common = run([MOAT, "ctl", "options"])[1].decode()
    yield from (f"ctl options {flag}" for flag in re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", common, re.M))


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
    """The names of log events at level info and above, as the sources have them."""
    call = r'\blog_(?:info|warn|error)\([^,;]+,((?:[^,"]|"[^"]*")*)[,)]'
    for path in glob.glob(SOURCES + "/*/*.c"):
        with open(path, encoding="utf-8") as f:
            for argument in re.findall(call, f.read()):
                joined = re.sub(r'"\s+"', "", argument)
                yield from re.findall(r'"([^"]+)"', joined)


SAID = {"settings": settings, "commands": commands, "metrics": metrics, "methods": methods, "events": events}


def record(text):
    """Add what the tested program says to what others said before it."""
    for kind, say in SAID.items():
        path = f"{HERE}/{kind}.txt"
        known = lines(kind) if os.path.exists(path) else []
        with open(path, "w", encoding="utf-8") as f:
            f.writelines(line + "\n" for line in sorted({*known, *say(text)}))
