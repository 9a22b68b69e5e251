"""A cluster whose members are started by the logic of the Bitnami image, with moat as etcd.

The logic is that of etcd_initialize and is_node_still_a_member in bitnami/containers,
bitnami/etcd/3.7/debian-12/rootfs/opt/bitnami/scripts/libetcd.sh. The script configures etcd by
variables alone, sets no log format, and follows the log of a trial start without a time limit.
"""

import os
import re
import shutil

from cluster import LEAD_S_MAX, Cluster
from etcd import Ctl
from harness import Server, check, same, test, wait_for
from member_dir import named

CONNECTED = "established TCP streaming connection with remote peer"
REMOVED = "the member has been permanently removed from the cluster"
OTHER_MEMBER = "ignored streaming request; ID mismatch"
OTHER_CLUSTER = '"error":"cluster ID mismatch"'
FATAL = '"level":"fatal"'
NOT_A_MEMBER = [REMOVED, OTHER_MEMBER, OTHER_CLUSTER, FATAL]


class Pod(Server):
    """A member that is configured by variables."""

    name = ""

    def command(self):
        return [named(self.scratch, "etcd")]


class StatefulSet:
    """Three pods, and the start script that each of them runs."""

    def __init__(self, scratch, token="etcd-cluster-k8s", places=None):
        self.cluster = Cluster(scratch, kind=Pod, places=places)
        self.pods = self.cluster.members
        self.token = token
        self.ctl = self.cluster.ctl()
        for pod in self.pods:
            self.configure(pod)
        self.cluster.start()
        self.ctl("put", "key", token)

    def configure(self, pod):
        pod.environment = {
            "ETCD_NAME": pod.name,
            "ETCD_DATA_DIR": pod.data,
            "ETCD_LOG_LEVEL": "info",
            "ETCD_AUTO_TLS": "false",
            "ETCD_CLIENT_CERT_AUTH": "false",
            "ETCD_ON_K8S": "yes",
            "ETCD_LISTEN_CLIENT_URLS": pod.url,
            "ETCD_ADVERTISE_CLIENT_URLS": pod.url,
            "ETCD_LISTEN_PEER_URLS": pod.peer_url,
            "ETCD_INITIAL_ADVERTISE_PEER_URLS": pod.peer_url,
            "ETCD_INITIAL_CLUSTER": ",".join(f"{p.name}={p.peer_url}" for p in self.pods),
            "ETCD_INITIAL_CLUSTER_TOKEN": self.token,
        }

    def others(self, pod):
        return self.cluster.ctl(*(other for other in self.pods if other is not pod))

    def member_id(self, pod):
        lines = self.others(pod)("member", "list").splitlines()
        return next((line.split(",")[0] for line in lines if f" {pod.peer_url}," in line), None)

    def change(self, pod, *words):
        """etcd refuses changes of members for some seconds after a member has connected."""
        return wait_for(lambda: self.others(pod).run("member", *words)[1], LEAD_S_MAX, words).decode()

    @staticmethod
    def trial_start(pod):
        """Run the member until it logs one of the texts; return those that say it is no member."""
        at = len(pod.log())
        pod.spawn()
        texts = [CONNECTED, *NOT_A_MEMBER]
        wait_for(lambda: any(text in pod.log()[at:] for text in texts), LEAD_S_MAX, "an awaited log line")
        pod.process.terminate()
        pod.process.wait(LEAD_S_MAX)
        return [text for text in NOT_A_MEMBER if text in pod.log()[at:]]

    def start(self, pod):
        """The start script beside a healthy quorum. Return why the pod's data was deleted."""
        self.configure(pod)
        for other in self.pods:
            if other is not pod:
                ask = Ctl(other.url)
                wait_for(lambda a=ask: a.run("endpoint", "health")[0] == 0, LEAD_S_MAX, "a healthy member")
        reasons = self.trial_start(pod) if os.listdir(pod.data) else ["no data"]
        if reasons:
            shutil.rmtree(pod.data)
            if self.member_id(pod):
                self.change(pod, "remove", self.member_id(pod))
            said = self.change(pod, "add", pod.name, "--peer-urls=" + pod.peer_url)
            os.mkdir(pod.data)
            with open(pod.data + "/new_member_envs", "w", encoding="utf-8") as file:
                file.write(said)
            pod.environment.update(re.findall(r'^(ETCD_\w+)="(.*)"$', said, re.M))
        pod.environment["ETCD_INITIAL_CLUSTER_STATE"] = "existing"
        self.cluster.start_member(pod)
        same(Ctl(pod.url)("get", "key", "--print-value-only"), self.token + "\n")
        return reasons

    @staticmethod
    def stop(pod):
        pod.process.terminate()
        pod.process.wait(LEAD_S_MAX)


@test("a rolling restart by Bitnami's start script completes, and each member keeps its ID and data")
def rolling_restart(scratch):
    pods = StatefulSet(scratch)
    members = pods.ctl("member", "list")
    for pod in reversed(pods.pods):
        pods.stop(pod)
        pods.others(pod)("put", pod.name, "written while it was down")
        same(pods.start(pod), [])
    same(pods.ctl("member", "list"), members)
    pods.cluster.same_data()


@test("Bitnami's start script replaces a member that was removed, while it was down or while it ran")
def removed(scratch):
    pods = StatefulSet(scratch)
    down, running, _ = pods.pods
    pods.stop(down)
    pods.change(down, "remove", pods.member_id(down))
    check(REMOVED in pods.start(down))
    pods.change(running, "remove", pods.member_id(running))
    running.process.wait(LEAD_S_MAX)
    check(REMOVED in pods.start(running))


@test("Bitnami's start script replaces a member whose volume is of another cluster, damaged or empty")
def wrong_volume(scratch):
    earlier = StatefulSet(scratch, token="earlier")
    earlier.cluster.kill()
    pods = StatefulSet(scratch, places=earlier.cluster)
    foreign, damaged, empty = pods.pods

    pods.cluster.lose_data(foreign)
    os.rename(earlier.pods[0].data, foreign.data)
    check(OTHER_CLUSTER in pods.start(foreign))

    pods.stop(damaged)
    with open(damaged.data + "/member/snap/db", "wb") as db:
        db.write(b"\xff" * 65536)
    same(pods.start(damaged), [FATAL])

    pods.cluster.lose_data(empty)
    os.mkdir(empty.data)
    same(pods.start(empty), ["no data"])
    pods.cluster.same_data()
