"""A node of Patroni with its PostgreSQL, and patronictl."""

import json
import os
import signal
import subprocess

import harness
from harness import check, free_port, plain_environment, run, wait_for
from setting import DEBIAN, PACKAGES, program, python_module

PATRONI, PATRONICTL = program("usr/bin/patroni"), program("usr/bin/patronictl")
PSQL = program("usr/bin/psql")
VERSIONS = ("17", "16", "15", "14", "13")
POSTGRES = program(*(f"usr/lib/postgresql/{version}/bin/postgres" for version in VERSIONS))
python_module("patroni")
START_S_MAX = 90
FAILOVER_S_MAX = 90

# PostgreSQL refuses to run as root. In a namespace of its own, a node is nobody to itself, and all
# that it started ends with it.
NAMESPACE = [
    "unshare",
    "--user",
    "--map-user=65534",
    "--map-group=65534",
    "--ipc",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
]

CONFIGURATION = """
scope: test
name: {name}
restapi: {{listen: "{listen}:{rest}", connect_address: "{host}:{rest}"}}
{api}: {{hosts: "{etcd}"{login}}}
bootstrap:
  dcs: {{ttl: 20, loop_wait: 1, retry_timeout: 5, postgresql: {{use_pg_rewind: true}}}}
  initdb: [encoding: UTF8, locale: C, data-checksums]
  pg_hba: ["local all all trust", "host all all {network} trust",
           "host replication all {network} trust"]
postgresql:
  listen: "{listen}:{port}"
  connect_address: "{host}:{port}"
  data_dir: {folder}/data
  bin_dir: {bin}
  pgpass: {folder}/pgpass
  authentication: {{superuser: {{username: postgres}}, replication: {{username: replicator}}}}
  parameters: {{unix_socket_directories: "{folder}", fsync: "off", shared_buffers: 16MB}}
"""


def environment():
    libraries = os.path.join(DEBIAN, "usr/lib", os.uname().machine + "-linux-gnu")
    return {
        **plain_environment(),
        "PYTHONPATH": PACKAGES,
        "LD_LIBRARY_PATH": libraries,
        "LC_ALL": "C",
        "PYTHONWARNINGS": "ignore",
    }


class Node:
    """Patroni and the PostgreSQL that it runs."""

    # A subclass can put the node on another host. `inside` is the command that enters that host's network.
    host, listen, network = "127.0.0.1", "127.0.0.1", "127.0.0.1/32"
    inside = ()

    def __init__(self, scratch, etcd, name, login="", api="etcd3"):
        self.folder = scratch.sub(name)
        self.port, self.rest = free_port(), free_port()
        self.name = name
        self.process = None
        os.makedirs(self.folder)
        self.configuration = os.path.join(self.folder, "patroni.yml")
        with open(self.configuration, "w", encoding="ascii") as file:
            file.write(
                CONFIGURATION.format(
                    name=name,
                    host=self.host,
                    listen=self.listen,
                    network=self.network,
                    rest=self.rest,
                    api=api,
                    etcd=etcd,
                    login=login,
                    port=self.port,
                    folder=self.folder,
                    bin=os.path.dirname(POSTGRES),
                )
            )

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        namespace = NAMESPACE if os.geteuid() == 0 else []
        with open(os.path.join(self.folder, "log"), "ab") as log:
            self.process = subprocess.Popen(
                [*self.inside, *namespace, PATRONI, self.configuration],
                env=environment(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def kill(self):
        """Lose the whole node at once."""
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def log(self):
        with open(os.path.join(self.folder, "log"), encoding="utf-8", errors="replace") as file:
            return file.read()[-3000:]

    def curl(self, path, *options):
        return run([*self.inside, "curl", "-s", *options, f"http://127.0.0.1:{self.rest}/{path}"])

    def state(self):
        """What Patroni's REST interface says, or None.

        This request depends only on Patroni and its PostgreSQL, not on the server under test. If it
        hangs, wait_for_role asks again, and shows Patroni's log in the end."""
        status, out, _ = self.curl("patroni", "--max-time", "20")
        return json.loads(out) if status == 0 else None

    def is_running_as(self, *roles):
        found = self.state()
        return bool(found) and found["state"] == "running" and found["role"] in roles

    def is_published_as(self, role):
        """Whether the keys in etcd show this node as a running "leader" or "replica"."""
        status, out, _ = self.curl("cluster", "-f")
        members = json.loads(out)["members"] if status == 0 else []
        return (self.name, role, "running") in [(m["name"], m["role"], m["state"]) for m in members]

    def wait_for_role(self, *roles, seconds=START_S_MAX):
        """Wait for the role in PostgreSQL and in etcd. Patroni writes its keys in a later cycle."""
        published = "leader" if "primary" in roles else "replica"

        def reached():
            check(self.process.poll() is None, "it ended")
            return self.is_running_as(*roles) and self.is_published_as(published)

        try:
            wait_for(reached, seconds, "")
        except harness.Failure:
            raise harness.Failure(
                f"{self.name} does not become {roles[0]}, it is {self.state()}:\n{self.log()}"
            ) from None

    def sql(self, text):
        """Run SQL; return what it answers, or None if it fails."""
        status, out, _ = run(
            [
                *self.inside,
                PSQL,
                "-h",
                "127.0.0.1",
                "-p",
                str(self.port),
                "-U",
                "postgres",
                "-Atc",
                text,
                "postgres",
            ],
            env=environment(),
        )
        return out.decode().strip() if status == 0 else None


def ctl(node, *arguments, **options):
    status, out, err = run(
        [PATRONICTL, "-c", node.configuration, *arguments], env=environment(), **options
    )
    check(
        status == 0,
        f"patronictl {' '.join(arguments)} ended with {status}:\n{(out + err).decode()}",
    )
    return out.decode()


def can_run():
    if os.geteuid() == 0:
        status, _, err = run([*NAMESPACE, "true"])
        if status != 0:
            raise harness.LeftOut(
                f"PostgreSQL does not run as root, nor in a namespace here: {err}"
            )
