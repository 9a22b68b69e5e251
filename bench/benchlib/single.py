"""The rows about one member with few keys, and the echo server as their floor."""
import http.client
import json
import time
from typing import List, Union

from .load import ECHO, Failed, Figures, Load, build, cost
from .server import Server, encode
from .session import Session
from .table import FLOOR

KEYS = 10000
GET = "-B 256"  # a get of a missing key must not count
LIST = f"-B {KEYS * 256}"
# The row, and kvload's options.
LOADS = {
    "put c1": "put -c 1",
    "put c100": "put -c 100",
    "put c1000": "put -c 1000",
    "put 10x10": "put -c 10 -m 10",
    "put 10x100": "put -c 10 -m 100",
    "compare and put 10x10": "txn -c 10 -m 10",
    "get c1": f"range -c 1 {GET}",
    "get c100": f"range -c 100 {GET}",
    "get 10x10": f"range -c 10 -m 10 {GET}",
    "get serializable 10x10": f"srange -c 10 -m 10 {GET}",
    "list 10k keys": f"list -P /list/ {LIST}",
    "list 10k keys rewritten at random": f"list {LIST}",
    "TLS put 10x10": "put -T -c 10 -m 10",
    "TLS put c100": "put -T -c 100",
    "TLS get 10x10": f"range -T -c 10 -m 10 {GET}",
    "TLS connect and put": "fresh -T -c 4",
    "TLS resume and put": "fresh -R -c 4",
}
# Each put goes to all watchers, and an operation is one delivered event.
WATCH_LOADS = {
    "watch event to 1,000 watchers on 10 connections": "watch -w 1000 -c 10 -n 300",
    "watch event to 1,000 watchers with a connection each": "watch -w 1000 -c 1000 -n 100",
}
GATEWAY = "list 10k keys through the JSON gateway"
GRANT, LEASE_PUT, RENEWAL = "lease grant 10x10", "put with a lease 10x10", "lease renewal 10x10"
# The arguments of bench/echo.c. The sizes are about those of the row's messages on the wire.
FLOORS = {
    "put c100": "reply 100 1 320 60",
    "put 10x100": "reply 10 100 320 60",
    "get c100": "reply 100 1 60 360",
    "get 10x10": "reply 10 10 60 360",
    "list 10k keys": f"reply 1 1 60 {KEYS * 296}",
    "watch event to 1,000 watchers with a connection each": "fanout 1000 1 320 340",
}


class Echo:
    """The column of the floor."""

    name = FLOOR


def measure_load(session: Session, servers: List[Server], row: str, options: str, rounds: int = 0) -> None:
    """Measure a load, with the echo server in the same rounds if the row has a floor."""
    seconds = session.args.seconds

    def one_round(server: Union[Server, Echo], r: int) -> Figures:
        if isinstance(server, Echo):
            line = Load([build(ECHO), *FLOORS[row].split(), str(seconds)]).wait()
            return {"rate": line["rate"], "cpu_us": line["srv_us"]}
        # -s seeds the keys, and gives each round lease IDs that no other round uses.
        return cost(server.load(f"{options} -t {seconds} -s {(r + 1) << 32}"))

    subjects: List[Union[Server, Echo]] = [*servers, *[Echo()] * (row in FLOORS)]
    session.measure(row, subjects, one_round, rounds)


def start_idle(server: Server) -> Figures:
    """Start an empty server, and return its memory one second after 20 puts."""
    server.renew()
    server.load("put -n 20")
    time.sleep(1)
    return server.memory()


def idle_watchers(server: Server, _: int) -> Figures:
    """Return the memory that 10,000 watchers add."""
    start_idle(server)
    return {"VmRSS": server.load("idlewatch -c 10 -w 10000 -I 1")["rss_delta_mb"]}


def list_as_json(server: Server, seconds: float) -> Figures:
    """List the keys repeatedly over one HTTP connection."""
    body = json.dumps({"key": encode("/list/"), "range_end": encode("/list0")})
    times: List[float] = []
    began, cpu = time.monotonic(), server.cpu_ms()
    client = http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)
    try:
        while not times or time.monotonic() - began < seconds:
            sent = time.monotonic()
            client.request("POST", "/v3/kv/range", body)
            response = client.getresponse()
            if response.status != 200 or len(response.read()) < KEYS * 256:
                raise Failed(f"the list is incomplete; the HTTP status is {response.status}")
            times.append((time.monotonic() - sent) * 1e3)
    except http.client.HTTPException as why:
        raise Failed(f"the list is incomplete: {why!r}") from None
    finally:
        client.close()
    times.sort()
    return {"rate": len(times) / (time.monotonic() - began),
            "cpu_us": (server.cpu_ms() - cpu) * 1e3 / len(times),
            "p50_ms": times[len(times) // 2], "p99_ms": times[len(times) * 99 // 100]}


def load_keys(server: Server) -> None:
    """Start a server with one prefix that is written in order, and one rewritten at random."""
    server.renew()
    server.load(f"put -P /list/ -q -n {KEYS} -c 10 -m 10")
    server.fill("/bench/", KEYS)
    server.load(f"put -n {5 * KEYS} -c 10 -m 100")


def measure(session: Session) -> None:
    """Measure all rows."""
    servers = session.servers()
    session.measure("start without data", servers, lambda s, _: s.renew())
    session.measure("memory when idle", servers, lambda s, _: start_idle(s))
    session.measure("memory of 10,000 idle watchers on 10 streams", servers, idle_watchers)
    session.prepare([*LOADS, *WATCH_LOADS, GATEWAY, GRANT, LEASE_PUT, RENEWAL], servers, load_keys)
    for row, options in {**LOADS, **WATCH_LOADS}.items():
        measure_load(session, servers, row, options)
    session.measure(GATEWAY, servers, lambda s, _: list_as_json(s, session.args.seconds))
    session.prepare([LEASE_PUT, RENEWAL], servers, lambda s: s.load(f"lease -n {KEYS} -c 10 -m 100"))
    measure_load(session, servers, LEASE_PUT, "leaseput -c 10 -m 10")
    measure_load(session, servers, RENEWAL, "renew -c 10 -m 10")
    measure_load(session, servers, GRANT, "lease -c 10 -m 10")
    for server in servers:
        server.erase()
