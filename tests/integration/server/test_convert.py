"""A data directory of the real etcd's: moat import converts it in place."""

import os
from concurrent.futures import ThreadPoolExecutor

from etcd import ENVIRONMENT, Ctl, Etcd, ctl_versions
from harness import (MOAT, check, free_port, has, optional, peer, plain_environment, root_or_leave_out, run,
                     same, test)
from member_dir import contents, etcd, fill, has_layout, shell, snapshot, stored, succeeds


def convert(server, status=0):
    """Import etcd's database in place, and return what the command said."""
    wal_dir = server.flags[:2] if server.flags[:1] == ["--wal-dir"] else []
    command = [MOAT, "import", "--snapshot", server.data + "/member/snap/db", "--skip-hash-check",
               "--data-dir", server.data, *wal_dir]
    found, _, said = run(command, env={**plain_environment(), **server.environment})
    same(found, status, said.decode())
    return said.decode()


def restore(scratch, version, data):
    saved = snapshot(fill(etcd(scratch, data="source")))
    program = peer("etcd-3.7/etcdutl" if version == "3.7" else "etcd-3.4/etcdctl")
    succeeds(program, "snapshot", "restore", saved, "--data-dir", scratch.sub(data), env=ENVIRONMENT)
    return etcd(scratch, data=data)


@test("moat import converts what etcd's own snapshot restore has made")
def restored(scratch):
    for version in ctl_versions():
        server = restore(scratch, version, f"it's $HOME {version}")
        if optional(root_or_leave_out):
            shell(server, "chown -R 1234:1234 .")
        original = contents(server.data)
        has(convert(server), "etcd-backup")
        same(contents(server.data + "/etcd-backup"), original)
        has_layout(server.data)
        same(os.stat(server.data + "/member/snap/db").st_uid, os.stat(server.data).st_uid)
        same(stored(server), b"v", version)


@test("moat import converts the directory of a real etcd, once that has stopped")
def used(scratch):
    for version in ctl_versions():
        real = Etcd(scratch, version, version, f"http://127.0.0.1:{free_port()}")
        real.flags = ["--wal-dir", scratch.sub("wal")] if version == "3.4" else []
        real.flags += ["--heartbeat-interval=10", "--election-timeout=100"]
        real.start()
        Ctl(real.url)("put", "k", "v")
        server = etcd(scratch, *real.flags, data=version)
        has(convert(server, status=1), "etcd is running")
        real.process.terminate()
        real.process.wait()
        convert(server)
        same(stored(server), b"v", version)
        real.flags = [flag + "/etcd-backup" * flag.endswith("/wal") for flag in real.flags]
        real.data += "/etcd-backup"
        real.start()
        has(Ctl(real.url)("get", "k"), "v")


def half_stopped(scratch, version, scheme="http", flags=()):
    """Two members of an etcd cluster, of which the first has stopped, and their --initial-cluster."""
    first, second = (Etcd(scratch, version, name, f"{scheme}://127.0.0.1:{free_port()}") for name in "ab")
    cluster = f"--initial-cluster=a={first.peer_url},b={second.peer_url}"
    for name, real in zip("ab", (first, second)):
        real.flags = ["--name", name, cluster, "--heartbeat-interval=50", "--election-timeout=500", *flags]
    with ThreadPoolExecutor() as pool:
        list(pool.map(Etcd.start, (first, second)))
    Ctl(first.url)("put", "k", "v")
    for real in (first, second):
        Ctl(real.url)("get", "k")
        Ctl(real.url)("defrag")  # commits the database
    first.kill()
    return first, second, cluster


@test("no member is converted while another runs etcd, but the others may already run moat", tier="ci")
def running_cluster(scratch):
    for version, scheme in [("3.4", "http"), *((version, "https") for version in ctl_versions())]:
        tls = ["--peer-auto-tls"] if scheme == "https" else []
        first, second, _ = half_stopped(scratch, version, scheme, tls)
        before = contents(first.data)
        has(convert(etcd(scratch, data="a"), status=1), f"etcd is running at {second.peer_url}")
        same(contents(first.data), before)
        second.kill()
        servers = [etcd(scratch, "--name", name, "--listen-peer-urls", real.peer_url, *tls,
                        "--initial-advertise-peer-urls", real.peer_url, data=name)
                   for name, real in zip("ab", (first, second))]
        for server in servers:
            convert(server)
            server.start()
        for server in servers:
            server.stop()
            succeeds("rm", "-r", server.data, server.log_path)


@test("an imported member of an etcd cluster does not start while another member runs")
def one_member(scratch):
    first, second, cluster = half_stopped(scratch, "3.4")
    flags = ["--name=a", cluster, "--initial-advertise-peer-urls", first.peer_url]
    os.rename(first.data, scratch.sub("old"))
    succeeds(MOAT, "import", "--snapshot", scratch.sub("old/member/snap/db"), "--skip-hash-check",
             "--data-dir", first.data)
    for state in ("new", "existing"):
        server = etcd(scratch, *flags, "--initial-cluster-state", state, data="a")
        os.truncate(server.log_path, 0)
        has(server.refused(), f"etcd is running at {second.peer_url}", "Stop etcd")
    second.kill()
    same(stored(server), b"v")


@test("moat import also works in the environment that configures the server")
def in_container(scratch):
    server = restore(scratch, "3.4", "data")
    words = [word for word in server.command() if word not in ("--data-dir", server.data)]
    server.command = lambda: words
    server.environment = {"ETCD_DATA_DIR": server.data}
    convert(server)
    same(stored(server), b"v")


@test("the flags of a restore override the variables that configure a server")
def restore_in_container(scratch):
    saved = snapshot(fill(etcd(scratch, data="source")))
    for variable in ("ETCD_DATA_DIR", "ETCD_CONFIG_FILE"):
        succeeds(MOAT, "etcdutl", "snapshot", "restore", saved, "--data-dir", scratch.sub(variable),
                 env={**plain_environment(), variable: scratch.sub("other"),
                      "ETCD_DATA_DIR": scratch.sub("other"), "ETCD_WAL_DIR": scratch.sub("other/wal")})
        same(stored(etcd(scratch, data=variable)), b"v")
    check(not os.path.exists(scratch.sub("other")), "the variable was used")


@test("in a container image, no new default data directory is created beside etcd's volume")
def beside_volume(scratch):
    root_or_leave_out()
    os.mkdir(scratch.tmpfs("lib", "size=500m") + "/etcd")
    restore(scratch, "3.4", "lib/etcd/default.etcd")
    server = scratch.server()
    words = ["/var/lib/moat" if word == server.data else word for word in server.command()]
    server.command = lambda: ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /var/lib && exec "$@"',
                              scratch.sub("lib"), *words]
    server.environment = {"MOAT_IMAGE": "moat"}
    has(server.refused(), "/var/lib/etcd/default.etcd has data", "MOAT_IGNORE_ETCD=1")
    server.environment["KUBERNETES_SERVICE_HOST"] = "10.96.0.1"
    has(server.refused(), '"Move from another chart" in docs/howto/kubernetes.md')
    same(os.listdir(scratch.sub("lib")), ["etcd"])
    server.environment["MOAT_IGNORE_ETCD"] = "1"
    server.start()


@test("a conversion that fails, and a restore into etcd's directory, change nothing")
def failed(scratch):
    server = restore(scratch, "3.4", "data")
    before = contents(server.data)
    own = ["snapshot", "restore", server.data + "/member/snap/db", "--skip-hash-check"]
    check(run([MOAT, "etcdutl", *own, "--data-dir", server.data])[0] != 0, "it was restored")
    same(contents(server.data), before)
    for script, reason in (("mkdir etcd-backup", "move it away"),
                           ("rmdir etcd-backup; truncate -s 9000 member/snap/db", "member/snap/db")):
        shell(server, script)
        before = contents(server.data)
        has(convert(server, status=1), reason)
        same(contents(server.data), before)


@test("etcd's member beside moat's data is refused, and no switch is offered")
def beside(scratch):
    fill(scratch.server())
    shell(restore(scratch, "3.4", "other"), "mv member ../data/")
    server = etcd(scratch)
    before = contents(server.data)
    has(server.sentence(), "both moat's data", "member/")
    check("--switch-from-etcd" not in server.log(), server.log())
    same(contents(server.data), before)
