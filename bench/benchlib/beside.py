"""What other clients notice while a server does something large."""
import time
from typing import Callable

from . import quiet
from .load import Figures, disturbance
from .server import Server

# Many requests may be in flight, so that the client keeps its rate while the server stalls.
PUTS = "put -P /others/ -r 500 -c 4 -m 250"
# Only four gets, because etcd copies its uncommitted writes for each get in flight.
GETS = "range -P /others/ -k 1 -B 256 -r 500 -c 4"
UNTIL_STOPPED = "-t 86400"
LEAD_S = 0.1  # for kvload to connect


def beside(server: Server, load: str, seconds: float, event: Callable[[], object]) -> Figures:
    """Run the load for some seconds, and then again for as long as the event takes."""
    server.load("put -P /others/ -k 1 -n 1")
    quiet.wait()
    before = server.load(f"{load} -t {seconds}")
    with server.begin(f"{load} {UNTIL_STOPPED}") as during:
        time.sleep(LEAD_S)
        began = time.monotonic()
        event()
        took_ms = (time.monotonic() - began) * 1e3
        return {**disturbance(before, during.stop()), "took_ms": took_ms}
