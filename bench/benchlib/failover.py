"""The rows about elections: the first leader, and the loss of a leader."""
import contextlib
import functools
import itertools
import json
import random
import re
import selectors
import signal
import socket
import time
from typing import Dict, List

from .cluster import PROBE, Cluster
from .load import Failed, Figures
from .session import Session

RETRY_S = 0.005
PATIENCE_S = 30
REST_S = 1  # after a restart, so that all members have connected to each other again
START = "three members start until one leads"
# A stopped process sends nothing and closes nothing, like a machine that has lost power.
LOSSES = {
    "writes resume after kill -9 of the leader": signal.SIGKILL,
    "writes resume after the leader goes silent": signal.SIGSTOP,
    "writes resume after SIGTERM to the leader": signal.SIGTERM,
}


def acknowledged_after(response: bytes, term: int) -> bool:
    """Return whether a put has succeeded under a later leader than that of the term."""
    found = re.search(rb'"raft_term": ?"(\d+)"', response)
    return response[9:12] == b"200" and found is not None and int(found[1]) > term


def wait_for_write(ports: List[int], term: int) -> None:
    """Send a put every RETRY_S, to the members in turn, until one is acknowledged.

    Earlier puts stay open. The result therefore does not depend on a client's timeout, nor on
    whether a member without a leader holds, drops or rejects a put.
    """
    body = json.dumps(PROBE)
    request = f"POST /v3/kv/put HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
    responses: Dict[int, bytes] = {}
    turns = itertools.cycle(ports)
    began = due = time.monotonic()
    with contextlib.ExitStack() as sockets, selectors.DefaultSelector() as selector:
        while (now := time.monotonic()) < began + PATIENCE_S:
            if now >= due:
                due = now + RETRY_S
                new = sockets.enter_context(socket.create_connection(("127.0.0.1", next(turns)), 5))
                new.sendall(request)
                selector.register(new, selectors.EVENT_READ, new)
            for key, _ in selector.select(due - now):
                piece = key.data.recv(4096)
                responses[key.fd] = responses.get(key.fd, b"") + piece
                if acknowledged_after(responses[key.fd], term):
                    return
                if not piece:
                    selector.unregister(key.fd)
    raise Failed(f"no put was acknowledged within {PATIENCE_S} s")


def lose_leader(rested: Dict[str, float], how: int, cluster: Cluster, _: int) -> Figures:
    """Return the time from the signal to the first acknowledged put, and restart the member."""
    leader, followers = cluster.settled()
    term = int(leader.status()["raftTerm"])
    # The random part spreads the losses over the heartbeat interval.
    time.sleep(max(0, rested.get(cluster.name, 0) - time.monotonic()) + random.uniform(0, 0.1))
    began = time.monotonic()
    leader.process.send_signal(how)
    try:
        wait_for_write([m.port for m in followers], term)
        ms = (time.monotonic() - began) * 1e3
    finally:
        leader.kill()
        leader.spawn()
    cluster.settled()
    rested[cluster.name] = time.monotonic() + REST_S
    return {"ms": ms, "worst_ms": ms}


def measure(session: Session) -> None:
    """Measure all rows."""
    clusters = session.clusters()
    kills = session.args.kills
    session.measure(START, clusters, lambda c, _: {"ms": c.renew()}, -(-kills // 2))
    session.prepare(list(LOSSES), clusters, Cluster.renew)
    rested = {cluster.name: time.monotonic() + REST_S for cluster in clusters}
    for row, how in LOSSES.items():
        rounds = -(-kills // 4) if how == signal.SIGTERM else kills
        session.measure(row, clusters, functools.partial(lose_leader, rested, how), rounds)
    for cluster in clusters:
        cluster.erase()
