"""A client that writes to a release throughout a test, and records what was acknowledged."""

import functools
import itertools
import subprocess
import threading
import time
from typing import NamedTuple

import pb
from harness import same

EVENT = r'jsonpath={.type} {.object.metadata.name} {.object.status.podIP}{"\n"}'
SERVICE = "db"


class Put(NamedTuple):
    """An acknowledged put. The target is the name of a pod, or SERVICE."""

    time: float
    target: str
    key: bytes
    revision: int
    cluster_id: int


class Writer:
    """Sends puts to the Service and to every server pod, without waiting for responses.

    Pods that are not ready get puts too, so that a second cluster cannot go unnoticed."""

    def __init__(self, release, interval_s=0.1, prefix=b"/written/"):
        self.release = release
        self.prefix = prefix
        self.puts = []
        self.clients = {SERVICE: release.client(release.get("service/db")["spec"]["clusterIP"])}
        self.watch = subprocess.Popen(
            ["kubectl", "get", "pods", "--watch", "--output-watch-events", "-o", EVENT,
             "--selector", "statefulset.kubernetes.io/pod-name"],
            env=release.environment, stdout=subprocess.PIPE, text=True)
        self.threads = [threading.Thread(target=self._follow_pods),
                        threading.Thread(target=self._write, args=[interval_s])]
        for thread in self.threads:
            thread.start()

    def close(self):
        self.watch.kill()
        for thread in self.threads:
            thread.join()
        for client in self.clients.values():
            client.channel.close()

    def _follow_pods(self):
        for line in self.watch.stdout:
            event, pod, *address = line.split()
            if event == "DELETED":
                self.clients.pop(pod, None)
            elif address and pod not in self.clients:
                self.clients[pod] = self.release.client(*address)

    def _write(self, interval_s):
        keys = (self.prefix + b"%d" % n for n in itertools.count())
        while self.watch.poll() is None:
            for (target, client), key in zip(self.clients.copy().items(), keys):
                put = client.method("/etcdserverpb.KV/Put").future(pb.PUT.encode(key=key, value=key), 10)
                put.add_done_callback(functools.partial(self._record, target, key))
            time.sleep(interval_s - time.monotonic() % interval_s)

    def _record(self, target, key, put):
        if not put.cancelled() and not put.exception():
            header = put.result().header
            self.puts.append(Put(time.monotonic(), target, key, header.revision, header.cluster_id))

    def targets_since(self, moment):
        return {put.target for put in self.puts if put.time > moment}

    def verify(self, client):
        """Check that one cluster acknowledged all puts, and that this client's server has them all."""
        puts = self.puts.copy()
        same(len({put.cluster_id for put in puts}), 1, "the number of cluster IDs")
        stored = {kv.key: (kv.value, kv.mod_revision) for kv in client.prefix(self.prefix).kvs}
        lost = [put for put in puts if stored.get(put.key) != (put.key, put.revision)]
        same(lost[:3], [], f"{len(lost)} of {len(puts)} acknowledged puts are lost")
