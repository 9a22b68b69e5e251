"""The requests of a simulated Kubernetes cluster, and their schedule."""
import heapq
import itertools
import math
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterable, Iterator, List, Tuple

from .kube_api import ApiServer, Request
from .kube_objects import NAMESPACES, Node, Pod

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
CONTROLLER = "kube-controller-manager"
LEASE_S, NODE_STATUS_S = 10, 300  # the kubelet's defaults
STEP_S = 0.2  # between the requests of a job
THREADS_MAX = 500

Job = Iterator[Request]  # each request depends on the one before


def path(pod: Pod, resource: str = "") -> str:
    """Return the path of a pod, or of a resource in its namespace."""
    return f"/api/v1/namespaces/{pod.namespace}/{resource or 'pods/' + pod.name}"


class Workload:
    """The jobs take their sequence number, so every store gets the same requests."""

    def __init__(self, nodes: int, pods: int, churn: float) -> None:
        self.nodes, self.pods, self.churn = nodes, pods, churn
        self.cancelled = threading.Event()

    def _add_namespace(self, n: int) -> Job:
        yield Request("POST", "/api/v1/namespaces", {"metadata": {"name": f"team-{n}"}}, "kubectl")
        yield Request("POST", f"/api/v1/namespaces/team-{n}/serviceaccounts",
                      {"metadata": {"name": "default"}}, CONTROLLER)

    def _add_node(self, n: int) -> Job:
        yield Request("POST", "/api/v1/nodes", Node(n).registration())
        yield Request("POST", LEASES, Node(n).lease())

    def _add_pod(self, n: int) -> Job:
        pod = Pod(n, self.nodes)
        yield Request("POST", path(pod, "pods"), pod.creation(nodeName=pod.node.name), CONTROLLER)
        yield Request("PATCH", path(pod) + "/status", pod.status("Running"))

    def _renew_lease(self, n: int) -> Job:
        node = Node(n % self.nodes)
        yield Request("PATCH", f"{LEASES}/{node.name}", {"spec": node.lease()["spec"]})

    def _report_node(self, n: int) -> Job:
        yield Request("PATCH", f"/api/v1/nodes/{Node(n % self.nodes).name}/status", Node.heartbeat())

    def _replace_pod(self, n: int) -> Job:
        old, new = Pod(n, self.nodes), Pod(self.pods + n, self.nodes)
        yield Request("POST", path(new, "pods"), new.creation(), CONTROLLER)
        yield Request("POST", path(new) + "/binding", new.binding(), "kube-scheduler")
        yield Request("PATCH", path(new) + "/status", new.status("Pending"))
        for reason in ("Scheduled", "Pulled", "Created", "Started"):
            yield Request("POST", path(new, "events"), new.event(reason))
        yield Request("PATCH", path(new) + "/status", new.status("Running"))
        yield Request("DELETE", path(old), None, CONTROLLER)
        yield Request("POST", path(old, "events"), old.event("Killing"))
        yield Request("PATCH", path(old) + "/status", old.status("Succeeded"))
        yield Request("DELETE", path(old) + "?gracePeriodSeconds=0")

    def _look(self, n: int) -> Job:
        pod = Pod(self.pods + int(n * self.churn), self.nodes)
        yield Request("GET", path(pod, "pods?limit=500"))
        yield Request("GET", path(pod, "events?limit=500"))
        yield Request("GET", f"/api/v1/nodes/{pod.node.name}")

    def create(self, api: ApiServer) -> None:
        """Create all objects, as fast as the API server accepts them."""
        with ThreadPoolExecutor(16) as pool:
            for add, count in ((self._add_namespace, NAMESPACES), (self._add_node, self.nodes),
                               (self._add_pod, self.pods)):
                list(pool.map(lambda job: all(map(api.send, job)), map(add, range(count))))

    def _schedule(self) -> Iterable[Tuple[float, Job]]:
        def repeat(job: Callable[[int], Job], rate: float) -> Iterator[Tuple[float, Job]]:
            chance = random.Random(job.__name__)
            return (((n + chance.random()) / rate, job(n)) for n in itertools.count())

        return heapq.merge(repeat(self._renew_lease, self.nodes / LEASE_S),
                           repeat(self._report_node, self.nodes / NODE_STATUS_S),
                           repeat(self._replace_pod, self.churn), repeat(self._look, 1),
                           key=lambda entry: entry[0])

    def update(self, api: ApiServer, seconds: float) -> List[float]:
        """Send the updates, and return each request's milliseconds from the time when it was due."""

        def run(due: float, job: Job) -> List[float]:
            waits = []
            for request in job:
                time.sleep(max(0, due - time.monotonic()))
                api.send(request)
                waits.append((time.monotonic() - due) * 1e3)
                due += STEP_S
            return waits

        watch = ("?watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan"
                 f"&allowWatchBookmarks=true&timeoutSeconds={math.ceil(seconds)}")
        pool = ThreadPoolExecutor(THREADS_MAX)
        try:
            watches = [pool.submit(api.send, Request("GET", resource + watch))
                       for resource in ("/api/v1/pods", "/api/v1/nodes", "/api/v1/events", LEASES)]
            began, jobs = time.monotonic(), []
            for at, job in itertools.takewhile(lambda entry: entry[0] < seconds, self._schedule()):
                if self.cancelled.wait(began + at - time.monotonic()):
                    return []
                jobs.append(pool.submit(run, began + at, job))
            for each in watches:
                each.result()
            return [ms for done in jobs for ms in done.result()]
        finally:
            pool.shutdown(wait=False, cancel_futures=True)  # after a failure, the watches still run
