"""The rows about other clients' longest wait while a lease with many keys expires."""
import functools
import time
from typing import List

from . import quiet
from .beside import GETS, PUTS, UNTIL_STOPPED
from .load import STALL_S, Failed, Load
from .server import Server, wait_for
from .session import Session

TTL_S = 5
AFTERMATH_S = 2  # a server may write the deletion to its database after the keys have disappeared


def attach_keys(server: Server, keys: int) -> None:
    """Write keys with one lease, which expires TTL_S after the return."""
    lease = server.call("/v3/lease/grant", {"TTL": TTL_S})["ID"]

    def renew() -> bool:
        if not server.call("/v3/lease/keepalive", {"ID": lease}).get("result", {}).get("TTL"):
            raise Failed("the lease expired while its keys were written")
        return True

    with server.begin(f"fill -q -P /e/ -k {keys} -n {-(-keys // 100)} -m 8 -i {lease}") as fill:
        wait_for(lambda: renew() and fill.process.poll() is not None, "the lease's keys", 600, 0.5)
        fill.wait()
    if server.count("/e/") != keys:
        raise Failed("some keys of the lease are missing")
    renew()


def expire(session: Session, rows: List[str], server: Server) -> None:
    """Record the longest get and put from just before the expiry until after the deletion."""
    keys = session.args.lease_keys

    def record(row: str, load: Load) -> None:
        session.record(row, server.name, {"longest_ms": load.stop()["max"]})

    try:
        quiet.wait()
        server.renew()
        server.load("put -P /others/ -k 1 -n 1")
        attach_keys(server, keys)
        time.sleep(TTL_S - 1)
        with server.begin(f"{GETS} {UNTIL_STOPPED}") as reader, \
                server.begin(f"{PUTS} {UNTIL_STOPPED}") as writer:
            # A count would walk etcd's index, and delay the other clients by itself.
            wait_for(lambda: not server.has(f"/e/{0:016}") and not server.has(f"/e/{keys - 1:016}"),
                     "the lease to expire", STALL_S, 0.1)
            time.sleep(AFTERMATH_S)
            # Puts that time out must not discard the readers' figure.
            for row, load in zip(rows, (reader, writer)):
                session.attempt([row], server.name, functools.partial(record, row, load))
        if server.count("/e/"):
            raise Failed("keys remain after their lease has expired")
    finally:
        server.erase()


def measure(session: Session) -> None:
    """Measure the readers' and the writers' row."""
    rows = [f"{kind} during the expiry of a lease with {session.args.lease_keys / 1e3:g}k keys"
            for kind in ("gets", "puts")]
    for _, server in session.turns(session.servers(), session.args.rounds):
        session.prepare(rows, [server], functools.partial(expire, session, rows))
