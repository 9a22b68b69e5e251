"""The real kubeadm grows a control plane's etcd from one member to three. `make soak` runs this.

There is no kubelet: the test starts the programs of the static pod manifests that kubeadm writes,
and creates their mirror pods. Each node is a directory (kubeadm --rootfs) and a network."""

import json
import os
import pathlib
import shutil
import subprocess

from etcd import Ctl
from harness import MOAT, PEERS, LeftOut, check, plain_environment, run, same, test, wait_for
from network import Switch

WAIT_S = 150
API_VERSION = "kubeadm.k8s.io/v1beta4"
SHARED_KEYS = ["ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key"]
SHARED_KEYS += ["etcd/ca.crt", "etcd/ca.key"]


def program(name):
    path = os.pathsep.join([os.path.join(PEERS, "kubernetes/bin"), os.environ["PATH"]])
    found = shutil.which(name, path=path)
    if not found:
        raise LeftOut(
            f"{name} is neither in $MOAT_PEERS/kubernetes/bin nor in $PATH; conda-forge has it in "
            "kubernetes-server, kubernetes-client and kubernetes-node"
        )
    return os.path.abspath(found)


def succeed(*command, **options):
    status, out, said = run(command, timeout=WAIT_S, **options)
    same(status, 0, f"{command}:\n{said.decode()}")
    return out.decode()


class Process:
    """A program in the background, which the scratch directory ends."""

    def __init__(self, scratch, name, command):
        self.path = pathlib.Path(scratch.sub(name + ".log"))
        with self.path.open("wb") as log:
            self.process = subprocess.Popen(  # pylint: disable=consider-using-with
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=plain_environment()
            )
        scratch.servers.append(self)

    def log(self):
        return self.path.read_text("utf-8", "replace")

    def kill(self):
        self.process.kill()
        self.process.wait()


class Node:
    """A machine of the control plane."""

    def __init__(self, scratch, number, network):
        self.scratch = scratch
        self.name = f"node{number}"
        self.network = network
        self.address = network.address
        self.root = pathlib.Path(scratch.sub(self.name))
        self.etc = self.root / "etc/kubernetes"
        (self.etc / "pki/etcd").mkdir(parents=True)
        (self.root / "tmp").mkdir()

    def configure(self, *documents):
        text = "\n---\n".join(json.dumps({"apiVersion": API_VERSION, **d}) for d in documents)
        (self.root / "kubeadm.yaml").write_text(text, "ascii")

    def kubeadm(self, words):
        flags = ["--rootfs", self.root, "--config", "/kubeadm.yaml"]
        return self.network.inside([program("kubeadm"), *words.split(), *flags])

    def kubectl(self, *words):
        flags = ["--kubeconfig", self.etc / "super-admin.conf", "--cache-dir", self.root / "tmp"]
        return self.network.inside([program("kubectl"), *flags, *words])

    def pod(self, name):
        manifest = self.etc / f"manifests/{name}.yaml"
        convert = ["patch", "--local", "--type=merge", "-p", "{}", "-o", "json", "-f", manifest]
        return json.loads(succeed(program("kubectl"), *convert))

    def start_pod(self, name, executable):
        """With kubeadm's flags; only the paths become this node's."""
        flags = self.pod(name)["spec"]["containers"][0]["command"][1:]
        flags = [f.replace("=/", f"={self.root}/") for f in flags]
        return Process(self.scratch, f"{self.name}-{name}", self.network.inside([executable, *flags]))

    def start_etcd(self):
        (self.root / "etcd").symlink_to(MOAT)
        self.start_pod("etcd", self.root / "etcd")

    def announce_etcd(self, first):
        """kubeadm finds the members by the annotations of their mirror pods."""
        pod = self.pod("etcd")
        pod["metadata"]["name"] = f"etcd-{self.name}"
        pod["metadata"]["annotations"]["kubernetes.io/config.mirror"] = self.name
        pod["spec"]["nodeName"] = self.name
        succeed(*first.kubectl("create", "-f", "-"), input=json.dumps(pod).encode())

    def registration(self):
        return {"name": self.name, "criSocket": "unix:///nowhere.sock"}


def init(node):
    version = succeed(program("kubeadm"), "version", "-o", "short").strip()
    node.configure(
        {
            "kind": "InitConfiguration",
            "localAPIEndpoint": {"advertiseAddress": node.address},
            "nodeRegistration": node.registration(),
        },
        {
            "kind": "ClusterConfiguration",
            "kubernetesVersion": version,  # otherwise kubeadm asks the internet
            "controlPlaneEndpoint": node.address + ":6443",
        },
    )
    for phase in ("certs all", "kubeconfig all", "etcd local", "control-plane apiserver"):
        succeed(*node.kubeadm("init phase " + phase))
    node.start_etcd()
    node.start_pod("kube-apiserver", program("kube-apiserver"))
    wait_for(lambda: run(node.kubectl("get", "--raw", "/readyz"))[0] == 0, WAIT_S, "the API server")
    for phase in ("upload-config all", "bootstrap-token"):
        succeed(*node.kubeadm("init phase " + phase))
    node.announce_etcd(node)


def join(node, first):
    for name in SHARED_KEYS:
        shutil.copy(first.etc / "pki" / name, node.etc / "pki" / name)
    shutil.copy(first.etc / "admin.conf", node.root / "discovery.conf")
    node.configure(
        {
            "kind": "JoinConfiguration",
            "controlPlane": {"localAPIEndpoint": {"advertiseAddress": node.address}},
            "discovery": {"file": {"kubeConfigPath": "/discovery.conf"}},
            "nodeRegistration": node.registration(),
        }
    )
    for phase in ("certs", "kubeconfig"):
        succeed(*node.kubeadm("join phase control-plane-prepare " + phase))
    # In recent versions the phase "control-plane-join etcd" still exists, but does nothing.
    recent = "etcd-join" in succeed(program("kubeadm"), "join", "--help")
    phase = "etcd-join" if recent else "control-plane-join etcd"
    kubeadm = Process(node.scratch, node.name + "-join", node.kubeadm("join phase " + phase))

    def written():
        check(kubeadm.process.poll() is None, "kubeadm ended early:\n", kubeadm.log())
        return "Creating static Pod manifest" in kubeadm.log() and (node.etc / "manifests/etcd.yaml").exists()

    wait_for(written, WAIT_S, "the manifest")
    node.start_etcd()
    same(kubeadm.process.wait(WAIT_S), 0, kubeadm.log())
    node.announce_etcd(first)


@test("the etcd phase of kubeadm join ends with three voters", tier="soak")
def three_voters(scratch):
    for name in ("kubeadm", "kube-apiserver", "kubectl"):
        program(name)
    if os.geteuid() != 0:
        raise LeftOut("only root can run kubeadm --rootfs")
    first, *others = [Node(scratch, i + 1, host) for i, host in enumerate(Switch(scratch, 3).hosts)]
    init(first)
    for node in others:
        join(node, first)
    pki = first.etc / "pki/etcd"
    tls = ["--cacert", f"{pki}/ca.crt", "--cert", f"{pki}/peer.crt", "--key", f"{pki}/peer.key"]
    ctl = Ctl(f"https://{others[-1].address}:2379")
    ctl.command = first.network.inside(ctl.command)
    members = ctl.json(*tls, "member", "list")["members"]
    found = sorted((member["name"], member.get("isLearner", False)) for member in members)
    same(found, [("node1", False), ("node2", False), ("node3", False)])
