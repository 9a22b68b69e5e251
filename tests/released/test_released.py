"""Promises to those who use a release: later ones open its data, and have all that it had."""

import json
import re
import urllib.error
import urllib.request
from pathlib import Path

import offer
import sample
from archive import covers
from harness import MOAT, Scratch, by_tier, check, free_port, has, run, same, test, wait_for
from offer import nothing_gone


def opens_whole(scratch, name):
    server, recorded = sample.unpack(scratch, name)
    for _ in range(2):  # also what it made of them itself
        server.start()
        token = sample.login(server.url)
        for asked in recorded:
            found = sample.ask(server.url, asked["path"], asked["body"], token)
            if not covers(found, asked["answer"]):
                same(found, asked["answer"], f"{asked['path']} {asked['body']}")
        server.stop()
    return f"{len(recorded)} answers"


for _name in sample.names():
    test(f"data of {_name} opens whole: keys, history, leases, users, members, alarms")(
        lambda scratch, name=_name: opens_whole(scratch, name)
    )


@test("data keeps its cluster level when a newer release opens it", tier="ci")
def keeps_level(_scratch):
    levels = {"0.1.0": 3, "0.2.0": 3, "50ff2a3d": 3, "level-4": 4, "890d0f97": 4}
    killed = [name for name in sample.names() if name.endswith("-killed")]  # one of each release
    for name in by_tier(killed, soak=sample.names()):
        with Scratch() as own:
            server, _ = sample.unpack(own, name)
            server.start()
            user = ["--user", "root:secret"] if sample.login(server.url) else []
            status, out, err = run([MOAT, "ctl", "--endpoints", server.url, *user, "level", "-w", "json"])
            same(status, 0, err.decode())
            same(json.loads(out)["level"], levels.get(name.rpartition("-")[0], 5), name)


@test("one member with data of a release becomes three, which all answer as it did")
def grows(scratch):
    first, recorded = sample.unpack(scratch, "0.1.0-killed")
    first.start()

    def ctl(*words):
        return run([MOAT, "ctl", "--endpoints", first.url, *words])

    def must(*words):
        status, out, err = ctl(*words)
        same(status, 0, err.decode())
        return out.decode()

    must("member", "update", must("member", "list").split(",")[0], "--peer-urls", first.peer_url)
    for name in ("second", "third"):
        other = scratch.server(data=name, log=name + ".log")
        added = must("member", "add", name, "--learner", "--peer-urls", other.peer_url)
        (cluster,) = re.findall('ETCD_INITIAL_CLUSTER="(.*)"', added)
        (number,) = re.findall("Member +([0-9a-f]+) added", added)
        other.flags = ["--name", name, "--initial-advertise-peer-urls", other.peer_url]
        other.flags += ["--initial-cluster", cluster, "--initial-cluster-state", "existing"]
        other.start()
        wait_for(lambda n=number: ctl("member", "promote", n)[0] == 0, 30, "it to be level")
        wait_for(lambda o=other: "isLearner" not in sample.ask(o.url, "maintenance/status", {}), 30, "it to vote")
        for asked in recorded:
            if asked["path"] != "cluster/member/list":
                wanted = {k: v for k, v in asked["answer"].items() if k != "header"}  # names the member
                found = sample.ask(other.url, asked["path"], asked["body"])
                check(covers(found, wanted), asked["path"], found, wanted)


# ---- What was offered ----


def metrics_of(scratch):
    server = scratch.server("--metrics", "extensive")
    server.start()
    with urllib.request.urlopen(server.url + "/metrics", timeout=20) as reply:
        return reply.read().decode()


def record(version):
    sample.record(version)
    with Scratch() as scratch:
        offer.record(metrics_of(scratch))


@test("all metrics and gRPC methods of releases are there")
def counted(scratch):
    text = metrics_of(scratch)
    counts = nothing_gone("metrics", offer.metrics(text)), nothing_gone("methods", offer.methods(text))
    return ", ".join(counts)


@test("all commands, with their options")
def commands(_scratch):
    return nothing_gone("commands", offer.commands(None))


@test("commands accept the released flags that their help does not list")
def hidden_flags(scratch):
    for line in offer.lines("hidden-flags"):
        command, _, names = line.partition(": ")
        for flag in names.split():
            # Parsing stops at the first unknown flag, so the command does nothing.
            _, _, err = run([MOAT, *command.split(), flag, "--the-last-one"], cwd=scratch.path)
            check("-the-last-one" in err.decode(), command, flag, err.decode())


@test("each global flag of ctl has its ETCDCTL_ variable")
def ctl_variables(_scratch):
    nobody = f"--endpoints=127.0.0.1:{free_port()}"
    for line in offer.lines("commands"):
        if found := re.fullmatch(r"ctl options --(?!help)(\S+)", line):
            variable = "ETCDCTL_" + found[1].replace("-", "_").upper()
            _, _, err = run([MOAT, "ctl", f"--{found[1]}=0", nobody, "get", "a"], env={variable: "0"})
            has(err.decode(), "conflicting environment variable", variable)


@test("backup.yaml accepts all released keys")
def backup_keys(scratch):
    for line in offer.lines("backup-settings"):
        with open(scratch.sub("backup.yaml"), "w", encoding="utf-8") as f:
            f.write(f"{line}\nthe-last-one: 1\n")
        _, _, err = run([MOAT, "backup", "status", "--config=backup.yaml"], cwd=scratch.path)
        has(err.decode(), 'unknown setting "the-last-one"')


def named_in_program(kind):
    with open(MOAT, "rb") as f:
        program = f.read()
    return nothing_gone(kind, [name for name in offer.lines(kind) if name.encode() + b"\0" in program])


@test("the program has the names of all log events of releases")
def events(_scratch):
    return named_in_program("events")


@test("the program has the names of all released doctor rules, and of the variables that have no flag")
def other_names(_scratch):
    return ", ".join(map(named_in_program, ("rules", "variables")))


def settings(scratch, server):
    """Each as (flag, variable, key, value): the default that it had, or what this server needs."""
    own = {
        "--data-dir": scratch.sub("data"),
        "--listen-client-urls": server.url,
        "--listen-peer-urls": server.peer_url,
    }
    for line in offer.lines("settings"):
        flag, variable, key, value = line.split("\t")
        if flag not in ("--help", "--version", "--config-file"):
            yield flag, variable, key, own.get(flag, value)


@test("all flags of releases, with the defaults they had")
def flags(scratch):
    given = [f"{flag}={value}" for flag, _, _, value in settings(scratch, scratch.server())]
    status, _, err = run([MOAT, "server", *given, "--the-last-one"])
    same(status, 2, err.decode())
    has(err.decode(), "flag provided but not defined: -the-last-one")
    return f"{len(given)} flags"


@test("all variables, each for its flag")
def variables(scratch):
    for flag, variable, _, value in settings(scratch, scratch.server()):
        # Set both ways is fatal, before anything is made of the values.
        _, _, err = run([MOAT, "server", f"{flag}={value}"], env={variable: "x"})
        has(err.decode(), f'conflicting environment variable "{variable}"')


@test("all keys of the configuration file")
def keys(scratch):
    server = scratch.server()
    tree = {}
    for _, _, path, value in settings(scratch, server):
        *parents, key = path.split(".")
        place = tree
        for parent in parents:
            place = place.setdefault(parent, {})
        if path != "–":
            place[key] = json.loads(value) if re.fullmatch(r"true|false|-?\d+", value) else value
    with open(scratch.sub("moat.yml"), "w", encoding="utf-8") as f:
        json.dump(tree, f, indent=1)
    server.command = lambda: [MOAT, "server", "--config-file", scratch.sub("moat.yml")]
    server.start()
    unknown = re.findall(r".*unknown key.*", server.log())
    check(not unknown, *unknown)


def status_of(url, body=None):
    try:
        with urllib.request.urlopen(url, body, timeout=20) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        return error.code


@test("all paths of the JSON gateway, and all HTTP routes, each on its port")
def routes(scratch):
    metrics = f"http://127.0.0.1:{free_port()}"
    server = scratch.server("--listen-metrics-urls", metrics)
    server.start()
    for path in offer.lines("gateway"):  # a broken body: nothing is done
        same(status_of(f"{server.url}/v3/{path}", b"{"), 400, path)
    same(status_of(f"{server.url}/v3/no/such/path", b"{"), 404)
    ports = {"client": server.url, "peer": server.peer_url, "metrics": metrics}
    for line in offer.lines("routes"):
        port, path = line.split()
        same(status_of(ports[port] + path), 200, line)


def write_inputs(scratch):
    """The files that the commands in exits.txt name."""
    log = Path(__file__).with_name("server-audit-1.log").read_bytes()
    files = {
        "access.yaml": b"users: {root: {may: [root]}, ann: {read: /a}}",
        "failing.yaml": b"users: {ann: {}}\ntests: [{user: ann, can: read /a}]",
        "audit.log": log,
        "copy.log": log,
        "changed.log": log.replace(b'"ann"', b'"bob"'),
    }
    for name, content in files.items():
        Path(scratch.sub(name)).write_bytes(content)


@test("the same exit codes")
def exits(scratch):
    write_inputs(scratch)
    server = scratch.server()
    server.start()
    nobody = f"--endpoints=127.0.0.1:{free_port()} --command-timeout=200ms --dial-timeout=100ms"
    for line in offer.lines("exits"):
        wanted, command = line.split(" ", 1)
        words = command.replace("SERVER", f"--endpoints={server.address}").replace("NOBODY", nobody)
        status, _, err = run([MOAT, *words.split()], cwd=scratch.path)
        same(status, int(wanted), f"{command}: {err.decode()}")
