"""What Kubernetes does to servers: more replicas, keys from Secrets, and new addresses."""

import os
import re
import shutil
from pathlib import Path

from certificates import Certificates
from cluster import Cluster
from etcd import Own
from harness import MOAT, READY, check, has, root_or_leave_out, run, same, test, wait_for
from names import Names
from network import Switch, ctl_in, started_in
from previous_release import Installed

FAST = ("--heartbeat-interval", "30", "--election-timeout", "300", "--strict-reconfig-check=false")
WAITS = "server.not_a_member"


def succeed(*command):
    status, out, err = run(list(command))
    same(status, 0, f"{command}: {err.decode()}")
    return (out + err).decode()


# ---- More replicas ----


def scale_up(cluster, *empty):
    """Start empty servers, restart the first member, and paste the commands that they log."""
    first = cluster.members[0]
    Own(first.url)("put", "old", "1")
    for member in empty:
        cluster.introduce(member, cluster.members)
        member.spawn().logs(WAITS, first.peer_url)
    empty[0].stop()
    first.stop()
    first.start()
    check(not any(member.listens() for member in empty), "an empty server serves clients")
    empty[0].spawn()
    for member in empty:
        Own(first.url)(*re.search(r'moat ctl (member add [^"]*)', member.log())[1].split())
        cluster.caught_up(member)
        same(Own(member.url)("get", "old"), "old\n1\n")


@test("empty servers wait beside a running cluster, and join it one by one when they are added")
def scaled(scratch):
    cluster = Cluster(scratch, 1, *FAST).start()
    scale_up(cluster, cluster.make(), cluster.make())


@test("empty servers also wait beside a cluster whose founders have all been replaced")
def no_founder(scratch):
    cluster = Cluster(scratch, 1, *FAST).start()
    founder = cluster.members[0]
    heir = cluster.add(Own(founder.url))
    Own(heir.url)("member", "remove", f"{cluster.member_id(founder):x}")
    founder.process.wait(30)
    cluster.members.remove(founder)
    scale_up(cluster, cluster.make(), cluster.make())


@test("removed founders that return empty do not found their cluster again")
def returned(scratch):
    cluster = Cluster(scratch, 3, *FAST).start()
    first, *others = cluster.members
    for member in others:
        Own(first.url)("member", "remove", f"{cluster.member_id(member):x}")
        member.process.wait(30)
        cluster.lose_data(member)
        os.truncate(member.log_path, 0)
    scale_up(cluster, *others)


@test("a waiting server founds the cluster once the running server has been emptied")
def emptied(scratch):
    cluster = Cluster(scratch, 1, *FAST).start()
    first, second = cluster.members[0], cluster.make()
    for member in cluster.members:
        cluster.introduce(member, cluster.members)
    second.spawn().logs(WAITS)
    cluster.lose_data(first)
    cluster.start_member(first)


@test("servers that a package has started alone also wait beside a single server that has data")
def packaged(scratch):
    cluster = Cluster(scratch, 1, *FAST).start()
    unused = cluster.make(), cluster.make()
    for member in unused:
        member.start()
        member.stop()
    scale_up(cluster, *unused)


@test("a founder does not wait for a founder of an earlier release that has no leader yet")
def earlier_founders(scratch):
    cluster = Cluster(scratch, 3, *FAST, kind=Installed)
    first, second, _ = cluster.members
    first.start(ready=False)
    second.program = MOAT
    second.spawn().logs(READY)


# ---- Secrets and volumes ----

POD = ["setpriv", "--reuid=1000", "--regid=1000", "--groups=2000"]


def mount_secret(scratch, name, mode, files):
    """As the kubelet does for a pod with the fsGroup 2000."""
    folder = Path(scratch.tmpfs(name, "mode=3777,gid=2000"))
    (folder / "..1").mkdir()
    (folder / "..data").symlink_to("..1")
    for file in files:
        os.chmod(shutil.copy(file, folder / "..1"), mode)
        (folder / file.name).symlink_to("..data/" + file.name)
    succeed("mount", "-o", "remount,bind,ro", str(folder))
    return folder


def volume(scratch, name):
    path = scratch.sub(name)
    succeed("install", "-d", "-g2000", "-m2775", path, path + "/lost+found")
    return path


@test("the server, ctl, backup and recover work with Secrets and with volumes that have an fsGroup")
def secrets(scratch):
    root_or_leave_out()
    Certificates(scratch)
    os.chmod(scratch.path, 0o755)
    moat = [*POD, shutil.copy(MOAT, scratch.sub("moat"))]
    Path(scratch.sub("password")).write_text("pw\n", "ascii")
    files = [Path(scratch.sub(name)) for name in ("ca.pem", "server.pem", "server.key", "password")]
    for mode in (0o440, 0o644):
        tls = mount_secret(scratch, f"tls{mode}", mode, files)
        cert, key = f"{tls}/server.pem", f"{tls}/server.key"
        data, bucket, work, copy = (volume(scratch, f"{name}{mode}") for name in "dbwc")
        server = scratch.server("--cert-file", cert, "--key-file", key, "--peer-cert-file", cert,
                                "--peer-key-file", key, f"--auth-token=jwt,priv-key={key},sign-method=ES256",
                                data=data, log=f"{mode}.log")
        server.command = lambda words=(*moat, *server.command()[1:]): words
        server.start()
        same("tls.loose_key" in server.log(), mode == 0o644)
        login = ["--endpoints", server.url, "--cacert", f"{tls}/ca.pem", "--cert", cert]
        said = succeed(*moat, "ctl", *login, "--key", key, "put", "a", "1")
        said += succeed(*moat, "backup", "init", bucket, f"--config={work}/backup.yaml", *login,
                        "--cert-key", key, "--user=root", f"--password-file={tls}/password")
        held = mount_secret(scratch, f"backup{mode}", mode, Path(work).glob("*.*"))
        backup = [*moat, "backup", f"--config={held}/backup.yaml"]
        said += succeed(*backup, "run", "--once")
        said += succeed(*backup, "restore", f"--key={held}/restore.key", "--data-dir", copy)
        server.stop()
        succeed("chmod", "-R", "g+rwX", data)  # the kubelet does that when it mounts the volume again
        said += succeed(*moat, "recover", "report", "--data-dir", data)
        server.start()
        server.stop()
        check("chmod" not in said + server.log(), said, server.log())
    succeed("mount", "-o", "remount,bind,rw", str(tls))
    has(server.sentence(), "chmod o-rwx")


# ---- New addresses ----


class Pods:
    """Three members with a wildcard certificate, whose names never follow their addresses."""

    def __init__(self, scratch):
        self.scratch = scratch
        Names(scratch, {})  # which the pods cannot reach, so that every lookup fails at once
        self.names = Path(scratch.sub("hosts"))
        self.names.write_text("".join(f"10.77.0.{n + 1} m{n}.db.test\n" for n in range(3)), "ascii")
        succeed("mount", "--bind", str(self.names), "/etc/hosts")
        scratch.mounts.append("/etc/hosts")
        Certificates(scratch).sign("peer", "DNS:*.db.test")
        self.hosts = Switch(scratch, 3).hosts
        self.servers = [self.spawn(n) for n in range(3)]
        for server in self.servers:
            server.logs(READY)
        self.meet()

    def spawn(self, n):
        file = self.scratch.sub
        return started_in(
            self.scratch, self.hosts[n], *FAST, f"--name=m{n}", "--listen-peer-urls=https://0.0.0.0:2380",
            f"--initial-advertise-peer-urls=https://m{n}.db.test:2380",
            "--initial-cluster=" + ",".join(f"m{k}=https://m{k}.db.test:2380" for k in range(3)),
            "--peer-cert-file", file("peer.pem"), "--peer-key-file", file("peer.key"),
            "--peer-trusted-ca-file", file("ca.pem"), "--peer-skip-client-san-verification",
            "--snapshot-count=1", "--snapshot-catchup-entries=1", name=f"m{n}")

    def meet(self):
        """Wait until every member has stored the others' addresses."""

        def knows(server, own):
            path = Path(server.data, "moat/peer-addresses")
            stored = path.read_bytes() if path.exists() else b""
            return all(host is own or f" {host.address} ".encode() in stored for host in self.hosts)

        wait_for(lambda: all(map(knows, self.servers, self.hosts)), 30, "the members to connect")

    def delete(self, n):
        """The address vanishes first, so that the others' connections stay open."""
        self.hosts[n]("ip", "address", "flush", "dev", "eth")
        self.servers[n].kill()
        os.truncate(self.servers[n].log_path, 0)

    def create(self, n, address):
        self.hosts[n].address = address
        self.hosts[n]("ip", "address", "add", address + "/24", "dev", "eth")
        for host in self.hosts:
            host("ip", "neighbour", "flush", "all")
        self.servers[n] = self.spawn(n)
        self.servers[n].logs(READY)
        self.meet()


@test("members with new addresses rejoin although their names lead nowhere, or to another member")
def moved(scratch):
    pods = Pods(scratch)
    for n, address in enumerate(("10.77.0.11", "10.77.0.1", "10.77.0.13")):
        pods.delete(n)
        pods.create(n, address)
    pods.names.write_text("", "ascii")
    pods.delete(0)
    wait_for(lambda: ctl_in(pods.hosts[1], "get", "a", "--command-timeout=500ms")[0] == 0, 30, "a leader")
    for host in pods.hosts[1:] * 3:  # a snapshot flushes the database, so the log is trimmed
        ctl_in(host, "put", "a", "1")
        ctl_in(host, "snapshot", "save", scratch.sub("snapshot"))
    pods.create(0, "10.77.0.21")
    pods.servers[0].logs("server.state_installed")
