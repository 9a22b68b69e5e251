"""What the checks of clients share: a server of the chosen kind, and the clients' programs."""

import importlib
import os
import re
import subprocess
import sys

import harness

CLIENTS = os.path.abspath(os.environ.get("MOAT_CLIENTS", "build/clients"))
DEBIAN = os.path.join(CLIENTS, "debian")
PACKAGES = os.path.join(DEBIAN, "usr/lib/python3/dist-packages")
PROGRAM_S_MAX = 120


class Scratch(harness.Scratch):
    """A scratch directory whose servers are moat, or an etcd in its place."""

    def __init__(self, kind):
        super().__init__()
        self.kind = kind

    def unstarted(self, *flags, kind=None, **options):
        """A server, of another kind if one is given."""
        kind = kind or self.kind
        if kind == "moat":
            made = harness.Server(self, *flags, **options)
        else:
            made = Etcd(self, kind, *flags, **options)
        self.servers.append(made)
        return made

    def server(self, *flags, asker=(), **options):
        """Start one that answers. asker: the options that curl needs to ask it."""
        made = self.unstarted(*flags, **options)
        made.start()
        harness.wait_for(lambda: healthy(made, *asker), harness.START_S_MAX, "a healthy server")
        return made

    def v2_server(self, *flags, **options):
        return self.server(*v2_flags(self.kind), *flags, **options)

    def not_on(self, kind, why):
        """Leave the check out where an etcd of this kind is known to answer otherwise."""
        if self.kind == kind:
            raise harness.LeftOut(f"{kind} {why}")


class Etcd(harness.Server):
    """A real etcd, on the same flags."""

    def __init__(self, scratch, kind, *flags, **options):
        super().__init__(scratch, *flags, **options)
        self.program = harness.peer(f"{kind}/etcd")

    def command(self):
        return [self.program, *super().command()[2:]]


def v2_flags(kind):
    """What a server of this kind is started with for clients of the v2 API."""
    if kind == "etcd-3.7":
        raise harness.LeftOut(f"{kind} has no v2 API")
    return ["--enable-v2=true"]


def healthy(server, *asker):
    """Does /health say so? The port alone takes connections before there is a leader."""
    server.must_live()
    status, _, _ = harness.run(["curl", "-fs", *asker, "-o", os.devnull, server.url + "/health"])
    return status == 0


def python_module(name):
    """A module out of the unpacked packages, or out of an installed one."""
    if PACKAGES not in sys.path:
        sys.path.append(PACKAGES)
    try:
        return importlib.import_module(name)
    except ImportError as error:
        raise harness.LeftOut(f"{error}; see tools/clients") from None


def python_etcd():
    """python3-etcd, whose name a module of the integration tests has as well."""
    shared = os.path.dirname(harness.__file__)
    sys.path[:] = [*(place for place in sys.path if place != shared), PACKAGES, shared]
    python_module("etcd.auth")
    return python_module("etcd")


def program(*places):
    """The first of these programs that is there, below the unpacked packages or installed."""
    for place in places:
        for root in (DEBIAN, "/"):
            path = os.path.join(root, place)
            if os.access(path, os.X_OK):
                return path
    raise harness.LeftOut(f"there is no {os.path.basename(places[0])}; see tools/clients")


def installed(name):
    """The path of something that tools/clients puts below the clients' folder."""
    path = os.path.join(CLIENTS, name)
    if not os.path.exists(path):
        raise harness.LeftOut(f"{path} is missing; run: MOAT_TIER=soak tools/clients")
    return path


def link(name):
    """Give our program another name, by which it takes another command line."""
    path = os.path.join(CLIENTS, "moat", name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if not os.path.islink(path) or os.readlink(path) != harness.MOAT:
        if os.path.lexists(path):
            os.remove(path)
        os.symlink(harness.MOAT, path)
    return path


def own_program_checks(client, command, listing, one, flags=lambda kind: [], tier="test"):
    """Register the checks of a test program that lists them by name and runs one at a time.

    listing and one(name) give the arguments for that. The program finds the server in $ENDPOINT and
    its kind in $SERVER; "SKIP reason" in its output leaves a check out. flags(kind) are what the
    server is started with.
    """
    done = subprocess.run([*command, *listing], capture_output=True, text=True, check=False)
    if done.returncode != 0 or not done.stdout.strip():
        raise harness.Failure(f"{command[0]} lists no checks:\n{done.stdout}{done.stderr}")
    for name in done.stdout.splitlines():
        check = _run_one_check([*command, *one(name)], flags)
        harness.TESTS.append(harness.Test(f"{client}: {sentence(name)}", check, tier))


def go_program(client):
    """The path of a test program in Go."""
    path = os.path.join(CLIENTS, "go", client)
    if not os.access(path, os.X_OK):
        harness.check(not os.path.exists(path + ".log"), f"{client} did not compile; see {path}.log")
        raise harness.LeftOut(f"{client} is not compiled; with Go, run: MOAT_TIER=soak tools/clients")
    return path


def go_checks(client, tier="test", **options):
    """Register the tests of a test program in Go."""
    try:
        path = go_program(client)
    except (harness.LeftOut, harness.Failure):
        # Only the program can list its tests, so one test stands for them all.
        harness.TESTS.append(harness.Test(f"{client}: all checks in Go", lambda _: go_program(client), tier))
        return
    own_program_checks(
        client,
        [path],
        ["-test.list", "."],
        lambda name: ["-test.v", "-test.run", f"^{name}$"],
        tier=tier,
        **options,
    )


def node_checks(client, package, script, **options):
    """Register the checks of a script in node/, which uses this package of npm's."""
    node = program("usr/bin/node", "usr/local/bin/node")
    modules = os.path.join(CLIENTS, "node", "node_modules")
    if not os.path.isdir(os.path.join(modules, package)):
        raise harness.LeftOut(f"npm did not bring {package}; see tools/clients")
    os.environ["NODE_PATH"] = modules
    path = os.path.join(os.path.dirname(os.path.abspath(__file__)), "node", script)
    own_program_checks(client, [node, path], [], lambda name: [name], **options)


def sentence(name):
    """Turn a name as Go has them, TestLeaseExpires, into words."""
    words = re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[^A-Z]+", name.removeprefix("Test"))
    return name if " " in name else " ".join(words).lower()


def _run_one_check(command, flags):
    def check(scratch):
        server = scratch.server(*flags(scratch.kind))
        environment = {
            **harness.plain_environment(),
            "ENDPOINT": server.address,
            "SERVER": scratch.kind,
        }
        done = subprocess.run(
            command,
            capture_output=True,
            text=True,
            check=False,
            timeout=PROGRAM_S_MAX,
            env=environment,
            stdin=subprocess.DEVNULL,
            cwd=scratch.path,
        )
        said = done.stdout + done.stderr
        skipped = re.search(r"\bSKIP (.*)", said)
        if skipped:
            raise harness.LeftOut(skipped[1])
        harness.check(done.returncode == 0, f"exit status {done.returncode}:\n{said[-4000:]}")

    return check
