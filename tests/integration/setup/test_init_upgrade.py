"""A rolling upgrade of a cluster that the latest release created with `moat init` and `moat join`."""

import base64
import contextlib
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import check, has, same, test, wait_for
from invited import Local
from previous_release import LATEST, require

OLD, NEW = "/run/lab/old", "/run/lab/bin"  # each directory has a program named moat
RUNNING = "The server runs until"
CTL = "moat ctl --command-timeout 30s"
APP = f"MOAT_CLIENT_DIR=app {OLD}/{CTL}"  # a client that is not upgraded
URLS = [f"https://127.0.0.1:{port}" for port in (2379, 22379, 32379)]


def use(cluster, release):
    """Run later commands with this release."""
    cluster.lab.environment["PATH"] = f"{release}:{cluster.lab.environment['PATH']}"


def check_release(command, release):
    """Check the program of the server that a running init or join has started."""
    tasks = Path(f"/proc/{command.process.pid}/task")
    (server,) = [pid for path in tasks.glob("*/children") for pid in path.read_text("ascii").split()]
    same(os.readlink(f"/proc/{server}/exe"), f"{release}/moat")


def old_cluster(scratch):
    """Return the cluster, and the running init or join of each client URL."""
    require(LATEST)
    program = Path(LATEST).read_bytes()  # the lab may hide this path
    cluster = Local(scratch)
    cluster.lab.sh(f"install -D /dev/null {OLD}/moat")
    Path(OLD, "moat").write_bytes(program)
    use(cluster, OLD)
    cluster.init()
    for token in cluster.tokens:  # one at a time, so that the ports are in the order of URLS
        cluster.start(f"moat join {token}").logs(RUNNING)
    for command in cluster.programs:
        check_release(command.logs(RUNNING), OLD)
    return cluster, dict(zip(URLS, cluster.programs))


@contextlib.contextmanager
def writing(cluster, urls, written):
    """Put new keys through these members before, during and after the block. No put may fail."""
    done = threading.Event()

    def write():
        while not done.is_set():
            key, url = f"/app/{len(written):06}", urls[len(written) % len(urls)]
            reply = json.loads(cluster.sh(f"{APP} --endpoints {url} put {key} x -w json"))
            written[key] = reply["header"]["revision"]

    def wait_for_writes():
        wanted = len(written) + 2 * len(urls)
        wait_for(lambda: len(written) >= wanted or writer.done(), 60, "more writes")

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            wait_for_writes()
            yield
            wait_for_writes()
        finally:
            done.set()
        writer.result()


def make_leader(cluster, url):
    (found,) = json.loads(cluster.sh(f"{CTL} --endpoints {url} endpoint status -w json"))
    cluster.sh(f"{CTL} --endpoints {','.join(URLS)} move-leader {found['Status']['header']['member_id']:x}")


def check_keys(cluster, url, written):
    """Each put was applied once, at the revision that was acknowledged."""
    kvs = json.loads(cluster.sh(f"{APP} --endpoints {url} get --prefix /app/ -w json"))["kvs"]
    same({base64.b64decode(kv["key"]).decode(): kv["mod_revision"] for kv in kvs}, written, url)
    check(all(kv["version"] == 1 for kv in kvs), "a put was applied twice at", url)


@test("a cluster from the latest release's init is upgraded under writes, and keeps its users and tokens")
def rolling(scratch):
    cluster, commands = old_cluster(scratch)
    cluster.enrol("--user app --write '/app/*'", "--dir app")
    tokens = {name: cluster.invite(f"--user {name} --read '/app/*'") for name in ("during", "after")}
    member_token = cluster.invite("--member")
    written = {}

    def restart(url, release):
        use(cluster, release)
        with writing(cluster, [other for other in URLS if other != url], written):
            cluster.stop(commands[url])
            commands[url] = cluster.start(commands[url].line).logs(RUNNING)
            check_release(commands[url], release)
            cluster.sh(f"{CTL} endpoint health --cluster")
            make_leader(cluster, url)

    # Each release leads the other. The third member is also rolled back once, while it leads.
    first, second, third = URLS
    for release in (NEW, OLD, NEW):
        restart(third, release)
    cluster.sh(f"{NEW}/moat join --dir during {tokens['during']}")  # the old init answers
    restart(second, NEW)
    restart(first, NEW)
    cluster.sh(f"{OLD}/moat join --dir after {tokens['after']}")  # the new init answers

    for url in URLS:
        check_keys(cluster, url, written)
    cluster.sh("moat join --renew")
    for name in ("app", *tokens):
        same(cluster.sh(f"MOAT_CLIENT_DIR={name} {CTL} get /app/000000"), "/app/000000\nx\n")
        has(cluster.fails(f"MOAT_CLIENT_DIR={name} {CTL} put /other x"), "permission denied")
    cluster.start(f"moat join {member_token}").logs(RUNNING)
    same(list(cluster.roles().values()), ["voter"] * 4)
    return f"{len(written)} writes"
