"""Kubernetes objects as kubelets and controllers send them.

The API server adds UIDs, defaults, the token volume and managedFields. Hashes differ where they
differ in a real cluster, so that the objects are as compressible as real ones.
"""
import hashlib
import random
import time
import uuid
from typing import Any, Dict

Object = Dict[str, Any]
REPLICAS = 20
NAMESPACES = 50
APPS = "checkout catalog search billing gateway accounts inventory mailer reports sessions".split()
NODE_CONDITIONS = (
    ("MemoryPressure", "False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
    ("DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
    ("PIDPressure", "False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
    ("Ready", "True", "KubeletReady", "kubelet is posting ready status"))


def digest(*seed: object) -> str:
    """Return 64 hexadecimal digits that depend on the seed."""
    return hashlib.sha256(repr(seed).encode()).hexdigest()


def uid(*seed: object) -> str:
    """Return a UUID that depends on the seed."""
    return str(uuid.UUID(digest(*seed)[:32], version=4))


def now(fraction: str = "") -> str:
    """Return the time in RFC 3339 form."""
    return time.strftime(f"%Y-%m-%dT%H:%M:%S{fraction}Z", time.gmtime())


def app_name(app: int) -> str:
    """Return the name of a Deployment."""
    return f"{APPS[app % len(APPS)]}-{app}"


def image(app: int) -> Object:
    """Return a Deployment's image, named by digest and by tag."""
    path = f"registry.example.com/team-{app % NAMESPACES}/{app_name(app)}"
    return {"names": [f"{path}@sha256:{digest(path)}", f"{path}:v1.{app % 37}.{app % 7}"],
            "sizeBytes": int(digest(app)[:7], 16)}


class Node:
    """A machine with 15 to 50 images; a kubelet reports at most 50."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.address = f"10.0.{number // 250}.{number % 250 + 1}"
        self.name = f"worker-{number}-{digest('node', number)[:8]}"

    def registration(self) -> Object:
        """Return the new node."""
        chance = random.Random(self.number)
        resources = {"cpu": "16", "memory": f"{chance.randrange(65_000_000, 65_001_000)}Ki", "pods": "110",
                     "ephemeral-storage": "203056560Ki", "hugepages-1Gi": "0", "hugepages-2Mi": "0"}
        return {
            "metadata": {"name": self.name, "labels": {
                "kubernetes.io/arch": "amd64", "kubernetes.io/os": "linux",
                "beta.kubernetes.io/arch": "amd64", "beta.kubernetes.io/os": "linux",
                "kubernetes.io/hostname": self.name, "node.kubernetes.io/instance-type": "standard-16",
                "topology.kubernetes.io/region": "west",
                "topology.kubernetes.io/zone": f"west-{self.number % 3}"}, "annotations": {
                    "node.alpha.kubernetes.io/ttl": "30",
                    "volumes.kubernetes.io/controller-managed-attach-detach": "true"}},
            "spec": {"podCIDR": f"10.{128 + self.number // 256}.{self.number % 256}.0/24",
                     "providerID": f"openstack:///{uid(self.name, 'system')}"},
            "status": {
                "capacity": resources, "allocatable": {**resources, "cpu": "15890m"},
                "addresses": [{"type": "InternalIP", "address": self.address},
                              {"type": "Hostname", "address": self.name}],
                "conditions": [{"type": kind, "status": status, "reason": reason, "message": message,
                                "lastHeartbeatTime": now(), "lastTransitionTime": now()}
                               for kind, status, reason, message in NODE_CONDITIONS],
                "daemonEndpoints": {"kubeletEndpoint": {"Port": 10250}},
                "images": [image(app) for app in chance.sample(range(500), chance.randint(15, 50))],
                "nodeInfo": {"machineID": digest(self.name)[:32], "systemUUID": uid(self.name, "system"),
                             "bootID": uid(self.name, "boot"), "kernelVersion": "6.1.0-28-amd64",
                             "osImage": "Debian GNU/Linux 12 (bookworm)", "kubeletVersion": "v1.34.3",
                             "containerRuntimeVersion": "containerd://2.1.4",
                             "operatingSystem": "linux", "architecture": "amd64"}}}

    @staticmethod
    def heartbeat() -> Object:
        """Return the periodic patch of the status."""
        return {"status": {"conditions": [{"type": kind, "lastHeartbeatTime": now()}
                                          for kind, *_ in NODE_CONDITIONS]}}

    def lease(self) -> Object:
        """Return the lease, renewed now."""
        owner = {"apiVersion": "v1", "kind": "Node", "name": self.name, "uid": uid(self.name)}
        return {"metadata": {"name": self.name, "ownerReferences": [owner]},
                "spec": {"holderIdentity": self.name, "leaseDurationSeconds": 40,
                         "renewTime": now(f".{time.time_ns() // 1000 % 10**6:06}")}}


class Pod:
    """A replica of a Deployment. Every third Deployment has a sidecar."""

    def __init__(self, number: int, nodes: int) -> None:
        self.number = number
        self.app = number // REPLICAS
        self.node = Node(number % nodes)
        self.namespace = f"team-{self.app % NAMESPACES}"
        self.owner = f"{app_name(self.app)}-{digest('template', self.app)[:10]}"
        self.name = f"{self.owner}-{digest('pod', number)[:3]}{number % REPLICAS:02}"
        self.images = {"app": image(self.app), **({} if self.app % 3 else {"proxy": image(4)})}

    def _container(self, name: str, port: int) -> Object:
        services = random.Random(self.app + port).sample(APPS, 1 + self.app % 7)
        return {
            "name": name, "image": self.images[name]["names"][1],
            "args": [f"--listen=:{port}", f"--config=/etc/{name}/config.yaml"],
            "ports": [{"name": f"http-{name}", "containerPort": port}],
            "env": [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
                    *({"name": f"{s.upper()}_URL", "value": f"http://{s}.{self.namespace}.svc:8080"}
                      for s in services)],
            "resources": {"requests": {"cpu": f"{50 + self.app % 9 * 50}m", "memory": "256Mi"},
                          "limits": {"memory": "512Mi"}},
            "livenessProbe": {"httpGet": {"path": "/healthz", "port": port}},
            "readinessProbe": {"httpGet": {"path": "/ready", "port": port}},
            "securityContext": {"allowPrivilegeEscalation": False, "runAsNonRoot": True},
            "volumeMounts": [{"name": "config", "mountPath": f"/etc/{name}", "readOnly": True}]}

    def creation(self, **spec: str) -> Object:
        """Return the new pod."""
        return {
            "metadata": {
                "name": self.name, "generateName": self.owner + "-",
                "labels": {"app.kubernetes.io/name": app_name(self.app),
                           "pod-template-hash": self.owner[-10:]},
                "annotations": {"checksum/config": digest(self.owner), "prometheus.io/scrape": "true"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": self.owner,
                                     "uid": uid("owner", self.app), "controller": True,
                                     "blockOwnerDeletion": True}]},
            "spec": {"containers": [self._container(name, port) for port, name in enumerate(self.images, 8080)],
                     "volumes": [{"name": "config", "configMap": {"name": app_name(self.app)}}], **spec}}

    def binding(self) -> Object:
        """Return the scheduler's decision."""
        return {"metadata": {"name": self.name}, "target": {"kind": "Node", "name": self.node.name}}

    def status(self, phase: str) -> Object:
        """Return the kubelet's patch for a phase."""
        ready = phase == "Running"
        state = {"Pending": {"waiting": {"reason": "ContainerCreating"}},
                 "Running": {"running": {"startedAt": now()}},
                 "Succeeded": {"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": now()}}}
        conditions = {"PodReadyToStartContainers": ready, "Initialized": True, "Ready": ready,
                      "ContainersReady": ready, "PodScheduled": True}
        address = f"10.{128 + self.node.number // 256}.{self.node.number % 256}.{self.number % 251 + 2}"
        return {"status": {
            "phase": phase, "startTime": now(), "podIP": address, "podIPs": [{"ip": address}],
            "hostIP": self.node.address, "hostIPs": [{"ip": self.node.address}],
            "conditions": [{"type": kind, "status": str(holds), "lastTransitionTime": now()}
                           for kind, holds in conditions.items()],
            "containerStatuses": [
                {"name": name, "ready": ready, "started": ready, "restartCount": 0, "state": state[phase],
                 "imageID": found["names"][0], "image": found["names"][1],
                 "containerID": f"containerd://{digest(self.name, name)}"}
                for name, found in self.images.items()]}}

    def event(self, reason: str) -> Object:
        """Return an event about the pod."""
        messages = {"Scheduled": f"Successfully assigned {self.namespace}/{self.name} to {self.node.name}",
                    "Pulled": f'Container image "{self.images["app"]["names"][1]}" already present on machine',
                    "Created": "Created container: app", "Started": "Started container app",
                    "Killing": "Stopping container app"}
        return {"metadata": {"name": f"{self.name}.{time.time_ns():x}"},
                "involvedObject": {"apiVersion": "v1", "kind": "Pod", "namespace": self.namespace,
                                   "name": self.name, "uid": uid(self.name)},
                "reason": reason, "message": messages[reason], "type": "Normal", "count": 1,
                "firstTimestamp": now(), "lastTimestamp": now(),
                "source": {"component": "kubelet", "host": self.node.name},
                "reportingComponent": "kubelet", "reportingInstance": self.node.name}
