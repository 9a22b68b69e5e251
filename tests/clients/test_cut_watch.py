"""Real clients miss no event when the connection of their watch is cut at random bytes.

MOAT_CUT_SEED and MOAT_CUT_ROUNDS choose the cuts. Each client prints a line "REVISION KEY" per event.
"""

import contextlib
import json
import os
import random
import subprocess
import sys
import threading
from pathlib import Path

from cutting_relay import CuttingRelay
from harness import by_tier, check, knob, plain_environment, same, test, wait_for
from setting import CLIENTS, PACKAGES, PROGRAM_S_MAX, go_program, installed, program, python_module

HERE = os.path.dirname(os.path.abspath(__file__))
PREFIX = "/registry/configmaps/default/"  # where kube-apiserver expects the objects
BACKLOG_BYTES = 2_400_000  # more than moat queues for a stream, and less than gRPC's largest message
FIRST_RESPONSE_BYTES = 400_000  # more than moat's first response with past events

# Each function returns the command that watches a prefix. The words are ADDRESS PREFIX REVISION.


def clientv3(_scratch, *words):
    return [go_program("clientv3"), "watch", *words]


def npm_etcd3(_scratch, *words):
    return ["env", "NODE_PATH=" + installed("node/node_modules"),
            program("usr/bin/node", "usr/local/bin/node"), f"{HERE}/node/watch.js", *words]


def jetcd(_scratch, *words):
    return [program("usr/bin/java"), "-XX:TieredStopAtLevel=1", "-cp", installed("java") + "/*",
            f"{HERE}/java/WatchPrefix.java", *words]


def python_etcd3(_scratch, *words):
    python_module("etcd3")
    return ["env", "PYTHONPATH=" + PACKAGES, sys.executable, f"{HERE}/etcd3_watch.py", *words]


def kube_apiserver(scratch, address, _prefix, _revision):
    import apiserver  # pylint: disable=import-outside-toplevel

    server = apiserver.ApiServer(scratch, "--etcd-servers", f"http://{address}", log="apiserver.log")
    scratch.servers.append(server)
    apiserver.serving(server.spawn())
    listed = apiserver.request("GET", apiserver.MAPS)[1]["metadata"]["resourceVersion"]
    return ["env", f"PYTHONPATH={os.pathsep.join(sys.path)}", f"MOAT_CLIENTS={CLIENTS}", sys.executable,
            f"{HERE}/apiserver_watch.py", listed]


class Trial:
    """A server that is written to directly, and a client that watches it through the relay."""

    def __init__(self, scratch, client):
        server = scratch.server()
        self.relay = CuttingRelay(scratch, server)
        self.direct = server.client()
        self.written, self.seen = [], []
        command = client(scratch, self.relay.address, PREFIX, str(self.direct.status().header.revision + 1))
        self.log = Path(scratch.sub("client.log"))
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                            stderr=log, text=True, env=plain_environment())
        threading.Thread(target=self._read, daemon=True).start()

    def close(self):
        self.process.kill()
        self.process.wait()

    def _read(self):
        for line in self.process.stdout:
            if line.endswith("\n"):  # the client may be killed within a line
                revision, key = line.split()
                self.seen.append((int(revision), key))

    def put(self, size):
        name = f"map-{len(self.written)}"
        value = {"apiVersion": "v1", "kind": "ConfigMap", "data": {"text": "x" * size},
                 "metadata": {"name": name, "namespace": "default"}}
        reply = self.direct.put((PREFIX + name).encode(), json.dumps(value).encode())
        self.written.append((reply.header.revision, PREFIX + name))
        return PREFIX + name

    def write_backlog(self, rng):
        """Write while the client receives nothing."""
        self.relay.pause()
        total, keys = 0, []
        while total < BACKLOG_BYTES:
            size = rng.randrange(40_000)
            keys.append(self.put(size))
            total += size
            if rng.random() < 0.1:
                key = keys.pop(rng.randrange(len(keys)))
                self.written.append((self.direct.delete(key.encode()).header.revision, key))

    def missed(self):
        """Write until the client reports one of these writes. Return the earlier events that it lacks."""
        before = list(self.written)

        def has_caught_up():
            check(self.process.poll() is None, "the client has exited:", self.log.read_text("utf-8"))
            self.put(0)
            return self.seen and self.seen[-1][0] > (before[-1][0] if before else 0)

        wait_for(has_caught_up, PROGRAM_S_MAX, "the client to catch up")
        seen = set(self.seen)
        return [event for event in before if event not in seen]


def misses_nothing(scratch, client):
    seed, rounds = knob("MOAT_CUT_SEED", 1), knob("MOAT_CUT_ROUNDS", by_tier(3, soak=20))
    rng = random.Random(seed)
    with contextlib.closing(Trial(scratch, client)) as trial:
        trial.missed()
        for number in range(rounds):
            trial.write_backlog(rng)
            # The second cut hits the past events that the client requests after the first.
            first = rng.randrange(BACKLOG_BYTES)
            second = rng.randrange(BACKLOG_BYTES // 2)
            if client not in TRUST_CREATE_RESPONSE:
                cuts = [first, second]
            else:  # etcd sends all past events in its first response
                cuts = [first, FIRST_RESPONSE_BYTES + second] if scratch.kind == "moat" else [first]
            trial.relay.resume(cuts)
            missed = trial.missed()
            check(not missed, f"seed {seed}, round {number}, cuts {cuts}: {len(missed)} events are missing")
            trial.relay.resume()
            same(trial.missed(), [])
        check(trial.relay.cuts >= rounds, "only", trial.relay.cuts, "cuts")
        return f"{len(trial.written)} events, {trial.relay.cuts} cuts"


def misses_as_with_etcd(scratch, client):
    with contextlib.closing(Trial(scratch, client)) as trial:
        trial.missed()
        trial.write_backlog(random.Random(1))
        trial.relay.resume([0, 30_000])
        check(trial.missed(), "the client no longer needs this exception")


# These clients resume from the header of the create response, which has the current revision. With any
# server, they skip the past events if the connection is cut before the first of them has arrived.
TRUST_CREATE_RESPONSE = (npm_etcd3, jetcd)

for _client in (clientv3, npm_etcd3, python_etcd3, kube_apiserver, jetcd):
    _tier = "soak" if _client is jetcd else "test"
    test(f"{_client.__name__} misses no event when its connection is cut at random bytes", tier=_tier)(
        lambda scratch, client=_client: misses_nothing(scratch, client))
for _client in TRUST_CREATE_RESPONSE:
    test(f"{_client.__name__} skips past events when cut just after the create response, as with etcd",
         tier="soak")(lambda scratch, client=_client: misses_as_with_etcd(scratch, client))
