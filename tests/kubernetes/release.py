"""The fixture of these tests: the release "db" in a Kubernetes namespace of its own."""

import base64
import http.client
import json
import os
import shutil
import sys
import time
from pathlib import Path

from harness import MOAT, Client, Scratch, check, run, same
from howto import CHECKOUT, blocks
from writer import SERVICE, Writer

WAIT_S = 180  # several steps in a row may each wait for the DNS cache or the kubelet
CTL = "kubectl exec db-0 -- moat ctl"
WAIT = "--wait --wait-for-jobs"
# The how-to's placeholders, and the S3 server of node/start.
PLACEHOLDERS = {"YOUR_KEY_ID": "test-key", "YOUR_SECRET": "test-secret",
                "https://s3.example.org": "http://192.0.2.1:9000"}
os.environ.update(GRPC_ENABLE_FORK_SUPPORT="0", GRPC_VERBOSITY="NONE")


def enter_cluster(program):
    """Start this program again inside a new cluster, unless it is in one."""
    if "MOAT_KUBERNETES" not in os.environ:
        cluster = CHECKOUT / "tests/kubernetes/cluster"
        os.execv(cluster, [cluster, program, *sys.argv[1:]])


def secret(release, name):
    return {key: base64.b64decode(text) for key, text in release.get(f"secret/{name}")["data"].items()}


def plain_ctl(release, service="db"):
    return f"moat ctl --endpoints http://{release.get(f'service/{service}')['spec']['clusterIP']}:2379"


def on_node(path):
    return Path(os.environ["MOAT_KUBERNETES"], "node-root", path)


def eventually(read, wanted, what):
    """Wait until read() returns the wanted value, or a text that contains it."""
    deadline = time.monotonic() + WAIT_S
    while (found := read()) != wanted and not (isinstance(found, str) and wanted in found):
        check(time.monotonic() < deadline, f"{what}: after {WAIT_S} s, found {found!r}, wanted {wanted!r}")
        time.sleep(1)  # most conditions start kubectl


def probe(address, path):
    """Return the status and the text of a health check; the status is 0 without a response."""
    connection = http.client.HTTPConnection(address, 2381, timeout=10)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except OSError as error:
        return 0, str(error)
    finally:
        connection.close()


class Release(Scratch):
    """Commands run in the scratch directory, which has the checkout's charts. Pods are given by number."""

    def __init__(self):
        super().__init__()
        self.namespace = "test-" + os.urandom(4).hex()
        self.environment = {
            "HOME": self.path, "MOAT_KUBERNETES": os.environ["MOAT_KUBERNETES"],
            "KUBECONFIG": shutil.copy(os.environ["KUBECONFIG"], self.path),
            "PATH": f"{os.environ['PATH']}:{CHECKOUT}/tests/kubernetes:{os.path.dirname(MOAT)}"}
        self.tls = self.writer = None
        os.symlink(CHECKOUT / "charts", self.sub("charts"))
        self.sh(f"kubectl create namespace {self.namespace}\n"
                f"kubectl config set-context --current --namespace {self.namespace}")

    def __exit__(self, *_):
        if self.writer:
            self.writer.close()
        if self.keep:
            self.run("kubectl get all,pvc,events -o wide >objects.log\n"
                     "for p in $(kubectl get pods -o name); do\n"
                     "kubectl logs --all-containers $p >${p#*/}.log || true; done")
        self.run(f"kubectl delete namespace {self.namespace} --wait=false")
        super().__exit__()

    def run(self, script):
        status, out, err = run(["bash", "-e", "-o", "pipefail", "-c", script], env=self.environment,
                               cwd=self.path, input=b"", timeout=2 * WAIT_S)
        return status, out.decode(), err.decode()

    def sh(self, script):
        status, out, err = self.run(script)
        same(status, 0, f"{script}\n{out}{err}")
        return out

    def fails(self, script):
        status, out, err = self.run(script)
        check(status, "this should have failed:", script, out)
        return err

    def follow(self, heading, part=slice(None)):
        """Run a section of the how-to. Exported variables remain set, and each release has its own backup."""
        for block in blocks("docs/howto/kubernetes.md", heading)[part]:
            script = block.text.replace("s3://acme/", f"s3://acme/{self.namespace}/")
            for placeholder, value in PLACEHOLDERS.items():
                script = script.replace(placeholder, value)
            block.check_output(self.sh(f"exec 2>&1\n{script}env -0 >variables"))
            variables = Path(self.sub("variables")).read_text("utf-8").split("\0")[:-1]
            self.environment = dict(variable.split("=", 1) for variable in variables)

    def get(self, name):
        return json.loads(self.sh(f"kubectl get {name} --ignore-not-found -o json") or "{}")

    def address(self, pod):
        return self.get(f"pod/db-{pod}").get("status", {}).get("podIP")

    def client(self, address):
        return Client(f"{address}:2379", self.tls, **{"grpc.ssl_target_name_override": "db"})

    def certificate(self, user):
        files = secret(self, f"db-user-{user}")
        return [files[name] for name in ("ca.crt", "tls.key", "tls.crt")]

    def users(self):
        return self.sh(f"{CTL} user list").split()

    def volume(self, pod):
        return on_node("var/lib/volumes") / self.get(f"pvc/data-db-{pod}")["spec"]["volumeName"]

    def install(self, members):
        self.sh(f"helm install db charts/moat --set members={members} --wait --wait-for-jobs")
        self.start_writer()
        return self.settled(members)

    def start_writer(self, **options):
        if self.get("secret/db-user-root"):
            self.tls = self.certificate("root")
        self.writer = Writer(self, **options)

    def upgrade(self, values):
        self.sh(f"helm upgrade db charts/moat --reuse-values --set {values}")

    def scale(self, pods):
        """Change the number of pods without Helm, and wait until surplus pods have ended."""
        self.sh(f"kubectl scale statefulset/db --replicas {pods}")
        self.has_pods(pods)

    def has_pods(self, count):
        eventually(lambda: self.get("statefulset/db")["status"]["replicas"], count, "the number of pods")

    def delete(self, *objects):
        """kubectl can wait for ever if an object is recreated at once, so compare the UIDs instead."""

        def uids():
            return {found["metadata"]["uid"] for found in map(self.get, objects) if found}

        old = uids()
        self.sh("kubectl delete --wait=false " + " ".join(objects))
        eventually(lambda: uids() & old, set(), f"what is left of {objects}")

    def lose_volumes(self, *pods):
        """Kubernetes deletes a claim when its pod has ended, and then creates both again."""
        self.delete(*(f"{kind}-{pod}" for kind in ("pvc/data-db", "pod/db") for pod in pods))

    def members(self):
        """Return the IDs by name, as the first pod knows them. Learners have another name."""
        out = self.run("kubectl exec db-0 -- moat ctl member list -w json")[1]
        return {f"learner {each['ID']}" if each.get("isLearner") else each.get("name", ""): each["ID"]
                for each in json.loads(out or "{}").get("members", [])}

    def accepts_writes(self, *pods):
        """Wait until these pods and the Service acknowledge a put; check that no put has been lost."""
        now, targets = time.monotonic(), {SERVICE, *(f"db-{pod}" for pod in pods)}
        eventually(lambda: targets - self.writer.targets_since(now), set(), "the targets that accept no put")
        for pod in pods:
            with self.client(self.address(pod)) as client:
                self.writer.verify(client)

    def settled(self, count):
        """Wait until exactly the first pods are voters, are ready, and have all data. Return members()."""
        eventually(lambda: set(self.members()), {f"db-{pod}" for pod in range(count)}, "the members")
        self.accepts_writes(*range(count))
        eventually(lambda: self.get("statefulset/db")["status"].get("readyReplicas"), count, "ready pods")
        same(set(self.starts().values()), {0}, "the servers' restart counts")
        return self.members()

    def starts(self):
        """Return the restart count of each server's container, by the container's ID."""
        return {status.get("containerID"): status["restartCount"] for pod in self.get("pods").get("items", [])
                for status in pod["status"].get("containerStatuses", []) if status["name"] == "moat"}

    def logs(self, pod, text):
        eventually(lambda: self.run(f"kubectl logs db-{pod}")[1], text, f"the log of db-{pod}")

    def waits(self, pod, *reasons):
        """Wait until the pod states why it is not ready. It must stay alive, and refuse writes."""
        for reason in reasons:
            self.logs(pod, reason)
        eventually(lambda: bool(self.address(pod)), True, "the pod's address")
        address = self.address(pod)
        eventually(lambda: probe(address, "/readyz")[0], 503, f"/readyz of db-{pod}")
        for reason in reasons:
            eventually(lambda: probe(address, "/readyz")[1], reason, f"/readyz of db-{pod}")
        with self.client(address) as client:
            client.refused(client.put, b"refused", timeout=3)
        same(probe(address, "/livez")[0], 200, f"/livez of db-{pod}")
        same(set(self.starts().values()), {0}, "the servers' restart counts")
