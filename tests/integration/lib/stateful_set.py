"""Servers with --members-file, run as the Helm chart runs them, with network namespaces as pods."""

import contextlib
import http.client
import itertools
import os
import shutil
import time
from pathlib import Path

from certificates import Certificates
from cluster import MEMBER_LIST
from cluster_writer import Writer
from harness import MOAT, WAIT_S, Client, Failure, LeftOut, Server, check, run, same, wait_for
from names import Names
from network import Namespace

NEW = {"initial-cluster-state": "new"}
NOT_PERMITTED = "creating a cluster is not permitted"
TRIMMING = {"snapshot-count": 10, "snapshot-catchup-entries": 5}
_devices = itertools.count()


def succeed(*command, **options):
    status, out, err = run(list(command), **options)
    same(status, 0, f"{command}: {(out + err).decode()}")
    return (out + err).decode()


def lines(pods):
    return "".join(f"{pod.name}={pod.peer_url}\n" for pod in pods)


class Pod(Server):
    """A server with its own volume and copy of the ConfigMap. Each start gets a new address."""

    def __init__(self, owner, name):
        super().__init__(owner.scratch, data=name, log=name + ".log")
        self.owner = owner
        self.name = name
        self.peer_url = f"https://{self.host}:2380"
        self.program = [MOAT, "server"]
        self.settings = {}  # override those of the set; None omits a flag
        self.namespace = None
        self.ip = None
        self.file = Path(self.scratch.sub(name + ".config"), "members")
        self.file.parent.mkdir()
        self.file.symlink_to("..data/members")
        os.makedirs(self.data + "/lost+found")
        self.scratch.servers.append(self)

    @property
    def host(self):
        return f"{self.name}.db.test"

    @property
    def url(self):
        return f"https://{self.host}:2379"

    def command(self):
        settings = {"name": self.name, "data-dir": self.data, "members-file": self.file,
                    "initial-advertise-peer-urls": self.peer_url, "advertise-client-urls": self.url,
                    **self.owner.settings, **self.settings}
        flags = [f"--{flag}={value}" for flag, value in settings.items() if value is not None]
        return self.namespace.inside([*self.program, *flags])

    def spawn(self):
        self.owner.connect(self)
        return super().spawn()

    def receive(self, text):
        """Replace the members file as the kubelet does."""
        folder = self.file.parent
        version = folder / f"..{len(os.listdir(folder))}"
        version.mkdir()
        (version / "members").write_text(text, "utf-8")
        (folder / "..new").symlink_to(version.name)
        (folder / "..new").replace(folder / "..data")

    def replace_volume(self, source=None):
        """Kill the server, and give it an empty volume or a copy of the source."""
        self.kill()
        shutil.rmtree(self.data)
        if source:
            succeed("cp", "-a", source, self.data)
        os.makedirs(self.data + "/lost+found", exist_ok=True)

    def copy_volume(self):
        """Stop the server, and return a copy of its volume."""
        self.stop()
        copy = f"{self.data}.{self.process.pid}"
        succeed("cp", "-a", self.data, copy)
        return copy

    def kept(self):
        """The databases of removed members on the volume."""
        return list(Path(self.data).glob("*.removed-*/**/db"))

    def is_empty(self):
        return os.listdir(self.data) == ["lost+found"]

    def probe(self, path):
        with contextlib.closing(http.client.HTTPConnection(self.ip, 2381, timeout=2)) as connection:
            try:
                connection.request("GET", path)
                response = connection.getresponse()
                return response.status, response.read().decode()
            except (OSError, http.client.HTTPException) as error:
                return 0, str(error)

    def is_ready(self):
        return self.probe("/readyz")[0] == 200

    def waits(self, *parts):
        """Wait until the server is alive but not ready, for this reason."""

        def explained():
            self.must_live()
            status, text = self.probe("/readyz")
            return status == 503 and all(part in text for part in parts) and self.probe("/livez")[0] == 200

        self.owner.until(explained, f"{self.name} to wait with {parts}")

    def client(self, target=None):
        tls = [Path(self.scratch.sub(name)).read_bytes() for name in ("ca.pem", "root.key", "root.pem")]
        return Client(target or f"{self.ip}:2379", tls, **{"grpc.ssl_target_name_override": self.host})

    def ctl(self, *words, **options):
        """Run moat ctl as root, and return all that it prints."""
        _, out, err = run([MOAT, "ctl", "--endpoints", self.url, *self.owner.root, *words], **options)
        return (out + err).decode()


class StatefulSet:
    """The pods m0, m1 and so on, which the test reaches through a bridge. None is started yet."""

    process = None

    def __init__(self, scratch, size, settings=None):
        if "MOAT_TESTS_APART" not in os.environ:
            raise LeftOut("needs a network namespace; run: sudo make test")
        self.scratch = scratch
        Names(scratch, {})  # which the pods cannot reach, so that other lookups fail at once
        Path(scratch.sub("hosts")).touch()
        succeed("mount", "--bind", scratch.sub("hosts"), "/etc/hosts")
        scratch.mounts.append("/etc/hosts")
        # Without its own MAC address, a bridge takes that of a port, and changes it when ports are added.
        succeed("ip", "-b", "-", input=b"link add pods up address 02:00:00:00:00:01 type bridge\n"
                                       b"address add 10.78.0.1/24 dev pods\n")
        scratch.servers.append(self)
        self.addresses = (f"10.78.0.{n}" for n in range(100, 255))
        self.certs = Certificates(scratch)
        self.certs.sign("peer", "DNS:*.db.test")
        self.certs.sign("root", "DNS:root.test")
        self.root = self.certs.own(name="root")
        tls = {"cert-file": scratch.sub("peer.pem"), "key-file": scratch.sub("peer.key"),
               "trusted-ca-file": scratch.sub("ca.pem"), "client-cert-auth": "true"}
        self.settings = {
            **tls, **{"peer-" + flag: value for flag, value in tls.items()},
            "peer-skip-client-san-verification": "true", "initial-auth": "true",
            "initial-cluster-state": "existing", "listen-peer-urls": "https://0.0.0.0:2380",
            "listen-client-urls": "https://0.0.0.0:2379", "listen-metrics-urls": "http://0.0.0.0:2381",
            "heartbeat-interval": 50, "election-timeout": 1000, **(settings or {})}
        self.pods = [Pod(self, f"m{n}") for n in range(size)]
        self.names_follow = True
        self.cluster = None  # its ID; a test resets this before it creates another cluster
        self.publish(*self.pods)

    def kill(self):
        succeed("ip", "link", "delete", "pods")

    def connect(self, pod):
        """Give the pod a new address, and make its name lead there."""
        if not pod.namespace:
            pod.namespace = Namespace(self.scratch)
            succeed("ip", "link", "add", f"pod{next(_devices)}", "up", "master", "pods", "type", "veth",
                    "peer", "name", "eth", "netns", str(pod.namespace.holder.pid))
        pod.ip = next(self.addresses)
        steps = f"address flush dev eth\naddress add {pod.ip}/24 dev eth\nlink set eth up\n"
        succeed(*pod.namespace.inside(["ip", "-b", "-"]), input=steps.encode())
        if not self.names_follow:
            return
        with open(self.scratch.sub("hosts"), "r+", encoding="ascii") as hosts:  # the text never shrinks
            hosts.write("".join(f"{each.ip} {each.host}\n" for each in self.pods if each.ip))

    def publish(self, *listed, more=""):
        for pod in self.pods:
            pod.receive(lines(listed) + more)

    def bootstrap_command(self, pod):
        return [MOAT, "bootstrap", "--members-file", str(pod.file), *self.certs.own(name="peer")]

    @staticmethod
    def start(*pods):
        for pod in pods:
            if not pod.alive():
                pod.spawn()

    def install(self, *pods):
        """Create a cluster of these pods, or all, with one key. Return the members' IDs by name."""
        pods = pods or self.pods
        self.publish(*pods)
        self.start(*pods)
        self.cluster = succeed(*self.bootstrap_command(pods[0])).split()[1]
        members = self.settled(*pods)
        self.put(pods[0], "cluster", self.cluster)
        return members

    def put(self, pod, key, value):
        self.until(lambda: pod.ctl("put", key, value) == "OK\n", "a put")

    def scale(self, *pods):
        self.publish(*pods)
        return self.settled(*pods)

    def until(self, condition, what, seconds=WAIT_S):
        try:
            return wait_for(condition, seconds, what)
        except Failure as failure:
            states = [f"{pod.name}: {pod.probe('/readyz')}" for pod in self.pods if pod.alive()]
            raise Failure("\n".join([str(failure), *states])) from None

    def members(self, pod):
        """The members according to a pod, or none if the pod is not ready."""
        pod.must_live()
        if not pod.is_ready():
            return []
        with pod.client() as client:
            try:
                reply = client.call(MEMBER_LIST, timeout=2)
            except client.grpc.RpcError:
                return []
        cluster = f"{reply.header.cluster_id % (1 << 64):x}"
        self.cluster = self.cluster or cluster
        same(cluster, self.cluster, f"the cluster of {pod.name}")
        return reply.members

    def settled(self, *pods):
        """Start these pods, or all, and wait until exactly they are the voters. Return their IDs by name."""
        pods = pods or self.pods
        self.start(*pods)
        wanted = sorted((pod.name, False) for pod in pods)

        def agreed():
            for pod in pods:
                pod.must_live()
            if not all(pod.is_ready() for pod in pods):
                return None
            views = [self.members(pod) for pod in pods]
            complete = all(sorted((m.name, m.is_learner) for m in view) == wanted for view in views)
            return complete and {m.name: f"{m.id % (1 << 64):x}" for m in views[0]}

        return self.until(agreed, f"the members {[pod.name for pod in pods]}")

    def leader(self):
        def leads(pod):
            return pod.alive() and "\netcd_server_is_leader 1" in pod.probe("/metrics")[1]

        return self.until(lambda: next(filter(leads, self.pods), None), "a leader")

    def trim_logs(self, *pods):
        """With TRIMMING, make it impossible to catch up or repair without a snapshot."""
        with pods[0].client() as client:

            def trimmed():
                with contextlib.suppress(client.grpc.RpcError):
                    client.txn(failure=[{"put": {"key": b"never", "value": bytes(1 << 18)}}])
                return not any(Path(pod.data, f"moat/wal/{1:016x}.seg").exists() for pod in pods)

            self.until(trimmed, "the logs to be trimmed")


class Load:
    """Writes to each running pod in turn, whether it is ready or not."""

    process = None

    def __init__(self, pods):
        self.turns = itertools.cycle(pods)
        self.clients = {pods[0].ip: pods[0].client()}
        self.grpc = self.clients[pods[0].ip].grpc
        self.clusters = set()
        self.writer = Writer(self, "w", timeout=0.5)
        pods[0].scratch.servers.append(self)

    def raw(self, *request, **options):
        time.sleep(0.01)  # leaves processor time for the servers
        pod = next(pod for pod in self.turns if pod.ip)
        ip = pod.ip
        if ip not in self.clients:
            self.clients[ip] = pod.client()
        reply = self.clients[ip].raw(*request, **options)
        self.clusters.add(reply.header.cluster_id)
        return reply

    def kill(self):
        self.writer.end()
        for client in self.clients.values():
            client.channel.close()

    def verify(self, *pods):
        """Check that one cluster has acknowledged all writes, and that each of the pods has them."""
        self.writer.wrote(5)
        self.kill()
        same(len(self.clusters), 1, "the number of cluster IDs")
        for pod in pods:
            with pod.client() as client:
                found = {kv.key: kv.mod_revision for kv in client.prefix(b"w/").kvs}
            lost = [key for key, at in self.writer.done.items() if at and found.get(key) != at]
            check(not lost, pod.name, "lacks", lost)
