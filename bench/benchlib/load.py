"""Build and run the load generators. A load either returns its figures or raises Failed."""
import os
import re
import signal
import subprocess
import sys
from pathlib import Path
from typing import Dict, List, Sequence

HERE = Path(__file__).resolve().parents[1]
ROOT = HERE.parent
BUILD = ROOT / "build" / "bench"
PEERS = Path(os.environ.get("MOAT_PEERS", ROOT / "build" / "peers")).absolute()
MOAT = os.path.abspath(os.environ.get("MOAT", ROOT / "build" / "moat"))
KVLOAD, HTTPLOAD, ECHO = (str(BUILD / name) for name in ("kvload", "httpload", "echo"))
REPLICATE, BARE_STORE = str(BUILD / "replicate"), str(BUILD / "bare_store")
SOURCES = {
    KVLOAD: "kvload.c client.c request.c watch.c histogram.c usage.c",
    HTTPLOAD: "httpload.c histogram.c usage.c",
    ECHO: "echo.c usage.c",
    REPLICATE: "replicate.c usage.c",
    BARE_STORE: "bare_store.c ../src/core/base/crc32c.c",
}
LIBRARIES = {KVLOAD: "-lnghttp2 -lssl -lcrypto", BARE_STORE: "-lnghttp2 -llmdb"}
# The preferences in /etc/ssl/openssl.cnf differ between machines.
ENVIRONMENT = {**os.environ, "OPENSSL_CONF": os.devnull}
PATIENCE_S = 300  # a load that takes longer is taken to hang
STALL_S = 90  # a server that stalls for longer fails the row

Figures = Dict[str, float]


class Failed(Exception):
    """A round has no valid result."""


def say(text: str) -> None:
    """Report progress or a failure."""
    print(f"bench: {text}", file=sys.stderr, flush=True)


def build(program: str) -> str:
    """Compile a load generator if it is older than its sources, and return its path."""
    sources = [HERE / name for name in SOURCES[program].split()]
    newest = max(path.stat().st_mtime for path in (*sources, *HERE.glob("*.h")))
    if not os.path.exists(program) or os.path.getmtime(program) <= newest:
        BUILD.mkdir(parents=True, exist_ok=True)
        flags = "-std=gnu2x -D_GNU_SOURCE -O2 -g -Wall -Wextra".split()
        libraries = LIBRARIES.get(program, "").split()
        partial = f"{program}.{os.getpid()}"
        subprocess.run(["cc", *flags, f"-I{ROOT}/src", "-o", partial, *sources, *libraries], check=True)
        os.rename(partial, program)
    return program


def parse(output: str) -> Figures:
    """Return the name=value pairs that a load generator has printed."""
    return {key: float(value) for key, value in re.findall(r"(\w+)=(-?[\d.]+)", output)}


def checked(status: int, output: str, errors: str = "") -> Figures:
    """Return the figures of a load in which every request has succeeded."""
    figures = parse(output)
    detail = "; ".join(dict.fromkeys(errors.replace("kvload: ", "").splitlines()))[:200]
    if figures.get("err"):
        raise Failed(f"{figures['err']:.0f} of {figures['n']:.0f} requests failed, and the slowest "
                     f"took {figures['max']:,.0f} ms: {detail}")
    if status:
        raise Failed(f"the load generator exited with status {status}: {detail}")
    if not figures.get("n") or "srv_us" not in figures:
        raise Failed("the load generator reported no completed request")
    return figures


def require_running(servers: Sequence["subprocess.Popen[bytes]"]) -> None:
    """Fail if one of the servers has exited."""
    for server in servers:
        if server.poll() is not None:
            raise Failed(f"a server exited with status {server.returncode}")


class Load:
    """A running load generator. Leaving its `with` block kills it."""

    def __init__(self, command: List[str], servers: Sequence["subprocess.Popen[bytes]"] = ()):
        require_running(servers)
        self.servers = servers
        pids = ["-p", ",".join(str(server.pid) for server in servers)] if servers else []
        self.process = subprocess.Popen([*command, *pids], env=ENVIRONMENT, text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def __enter__(self) -> "Load":
        return self

    def __exit__(self, *_: object) -> None:
        with self.process:
            self.process.kill()

    def wait(self, seconds: float = PATIENCE_S) -> Figures:
        """Wait for the end of the load, and return its figures."""
        with self:
            try:
                output, errors = self.process.communicate(timeout=seconds)
            except subprocess.TimeoutExpired:
                raise Failed(f"the load did not finish within {seconds:g} s") from None
        require_running(self.servers)
        return checked(self.process.returncode, output, errors)

    def stop(self) -> Figures:
        """End kvload before its time, and return its figures."""
        self.process.send_signal(signal.SIGUSR1)
        return self.wait(STALL_S)


def cost(line: Figures) -> Figures:
    """Return the figures of a load under the names that tables use."""
    return {"rate": line["rate"], "cpu_us": line["srv_us"],
            "p50_ms": line["p50"] / 1e3, "p99_ms": line["p99"] / 1e3}


def disturbance(before: Figures, during: Figures) -> Figures:
    """Return the latencies of one load before and during an event."""
    return {"before_ms": before["p99"] / 1e3, "during_ms": during["p99"] / 1e3,
            "longest_ms": during["max"]}
