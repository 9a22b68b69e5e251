"""The rows about one member with a million small keys."""
import concurrent.futures
import os
import subprocess
import tempfile
import time
from typing import List

from . import quiet
from .beside import GETS, PUTS, beside
from .load import PEERS, Failed, Figures, cost
from .server import Server, encode, wait_for
from .session import Session
from .single import measure_load

ETCDCTL = PEERS / "etcd-3.4" / "etcdctl"


def growth(server: Server, options: str) -> Figures:
    """Return the most anonymous memory that a load adds."""
    before = most = server.memory()["RssAnon"]
    with concurrent.futures.ThreadPoolExecutor() as pool, server.begin(options) as load:
        result = pool.submit(load.wait)
        while not result.done():
            most = max(most, server.memory()["RssAnon"])
            time.sleep(0.002)
        result.result()
    return {"RssAnon": most - before}


def snapshot(server: Server, seconds: float) -> Figures:
    """Save a snapshot in memory, so that writing it does not compete with the server's log."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as place:

        def save() -> None:
            done = subprocess.run(
                [ETCDCTL, f"--endpoints=127.0.0.1:{server.port}", "snapshot", "save", "db"],
                cwd=place, env={"ETCDCTL_API": "3"}, capture_output=True, text=True, check=False)
            if done.returncode:
                raise Failed(f"etcdctl snapshot save: {done.stderr[-200:].strip()}")

        figures = beside(server, PUTS, seconds, save)
        quiet.WATCH.before_freeing()
        return {**figures, "size_mb": os.path.getsize(f"{place}/db") / (1 << 20)}


class Million:
    """The rows share one set of keys, so their order matters, and each round loads the keys again."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.keys: int = session.args.million
        self.all = f"-P /m/ -k {self.keys}"
        size = f"{self.keys / 1e6:g}M"
        self.rows = {
            "load": f"load 10x100 of {size} keys",
            "loaded": f"memory after loading {size} keys",
            "start": f"start with {size} keys",
            "restarted": f"memory after a restart with {size} keys",
            "limit": f"list 10 of {size} keys",
            "count": f"count {size} keys",
            "get": f"get 10x10 of {size} keys",
            "read": f"memory after reading each of {size} keys",
            "list": f"memory added by a Range of {size} keys",
            "stream": f"memory added by a RangeStream of {size} keys",
            "snapshot": f"puts during a snapshot of {size} keys",
            "compact": f"puts during a compaction of {session.args.revisions / 1e6:g}M revisions",
            "delete": f"gets during a delete of {size} keys",
        }

    def load(self, server: Server) -> None:
        """Write the keys with single puts."""
        server.renew()
        quiet.wait()
        line = server.load(f"put -q {self.all} -n {self.keys} -c 10 -m 100")
        self.session.record(self.rows["load"], server.name, cost(line))
        time.sleep(2)
        self.session.record(self.rows["loaded"], server.name, server.memory())

    def restart(self, server: Server) -> None:
        """Restart with a warm page cache."""
        server.stop()
        quiet.wait()
        self.session.record(self.rows["start"], server.name, server.start())
        time.sleep(1)
        self.session.record(self.rows["restarted"], server.name, server.memory())

    def read(self, server: Server, _: int) -> Figures:
        """Get each key once."""
        server.load(f"range -q {self.all} -n {self.keys} -B 256 -c 10 -m 100")
        return server.memory()

    def compact(self, server: Server, _: int) -> Figures:
        """Compact the old revisions of 10,000 other keys."""
        server.load(f"fill -q -P /c/ -n {-(-self.session.args.revisions // 100)} -m 8")
        return beside(server, PUTS, self.session.args.seconds, lambda: server.begin_compaction().wait())

    def delete(self, server: Server, _: int) -> Figures:
        """Delete all keys with one request."""

        def delete_all() -> None:
            server.call("/v3/kv/deleterange", {"key": encode("/m/"), "range_end": encode("/m0")})
            wait_for(lambda: server.count("/m/") == 0, "the keys to disappear", every_s=0.1)
            time.sleep(1)  # a server may write the deletion to its database after it has answered

        figures = beside(server, GETS, self.session.args.seconds, delete_all)
        return {**figures, "took_ms": figures["took_ms"] - 1000}

    def one_round(self, server: Server) -> None:
        """Measure each row once."""
        session, servers, rows = self.session, [server], self.rows
        names: List[str] = list(rows.values())
        session.prepare(names, servers, self.load)
        session.prepare(names[2:], servers, self.restart)
        measure_load(session, servers, rows["limit"], f"list {self.all} -l 10 -B 2560", 1)
        measure_load(session, servers, rows["count"], f"count {self.all}", 1)
        measure_load(session, servers, rows["get"], f"range {self.all} -B 256 -c 10 -m 10", 1)
        session.measure(rows["read"], servers, self.read, 1)
        whole = f"{self.all} -n 1 -B {self.keys * 256}"
        session.measure(rows["list"], servers, lambda s, _: growth(s, f"list {whole}"), 1)
        if server.name != "3.4":  # etcd 3.4 has no RangeStream
            session.measure(rows["stream"], servers, lambda s, _: growth(s, f"stream {whole}"), 1)
        session.measure(rows["snapshot"], servers, lambda s, _: snapshot(s, session.args.seconds), 1)
        session.measure(rows["compact"], servers, self.compact, 1)
        session.measure(rows["delete"], servers, self.delete, 1)
        server.erase()  # etcd would stay busy during the next server's turn


def measure(session: Session) -> None:
    """Measure all rows."""
    million = Million(session)
    for _, server in session.turns(session.servers(), session.args.rounds):
        million.one_round(server)
