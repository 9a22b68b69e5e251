"""One moat or etcd process under test."""
import base64
import contextlib
import ctypes
import http.client
import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import time
import urllib.request
from pathlib import Path
from typing import Any, Callable, Dict, List, Optional

from . import quiet
from .load import KVLOAD, PATIENCE_S, STALL_S, Failed, Figures, Load, require_running

QUOTA = 8 << 30
MOATS = ("moat", "other")  # the columns of moat's builds
# Below the kernel's range for outgoing connections, which could take a stopped server's port.
PORTS = itertools.count(10000 + os.getpid() % 100 * 100)


def free_port() -> int:
    """Return a port that is not in use, and was not returned before."""
    while True:
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind(("127.0.0.1", next(PORTS)))
            return int(s.getsockname()[1])


def encode(text: str) -> str:
    """Return a key or value in the form of the JSON gateway."""
    return base64.b64encode(text.encode()).decode()


def cpu_seconds(pid: int) -> float:
    """Return the CPU time of a process, including its threads that have ended."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise Failed(f"process {pid} has exited")
    return time.clock_gettime(clock.value)


def wait_for(condition: Callable[[], object], what: str, seconds: float = 120,
             every_s: float = 0.002) -> float:
    """Return the milliseconds until the condition holds."""
    began = time.monotonic()
    while not condition():
        if time.monotonic() - began > seconds:
            raise Failed(f"waited {seconds:g} s for {what}")
        time.sleep(every_s)
    return (time.monotonic() - began) * 1e3


def make_certificate(home: str) -> None:
    """Create the certificate of the servers in this directory, unless it exists."""
    if not os.path.exists(f"{home}/cert.pem"):
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        command += " -keyout key.pem -out cert.pem -subj /CN=localhost"
        subprocess.run(command.split(), cwd=home, check=True, capture_output=True)


class Server:
    """A single member that keeps its ports and its data across restarts."""

    def __init__(self, name: str, command: List[str], home: str) -> None:
        self.name = name
        self.command = command
        self.home = home
        self.dir = os.path.join(home, name)
        self.quota = QUOTA
        self.port, self.peer_port, self.tls_port = free_port(), free_port(), free_port()
        self.started: Optional["subprocess.Popen[bytes]"] = None
        make_certificate(home)

    @property
    def process(self) -> "subprocess.Popen[bytes]":
        """The process, which must be running."""
        if not self.started:
            raise Failed(f"{self.name} is not running")
        try:
            require_running([self.started])
        except Failed as why:
            log = Path(self.dir + ".log").read_text("utf-8", "replace")
            raise Failed(f"{why}: {' '.join(log[-300:].split())}") from None
        return self.started

    def arguments(self) -> List[str]:
        """Return the command line."""
        client = f"http://127.0.0.1:{self.port},https://127.0.0.1:{self.tls_port}"
        peer = f"http://127.0.0.1:{self.peer_port}"
        return [*self.command, "--name=bench", f"--data-dir={self.dir}",
                f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                f"--initial-cluster=bench={peer}", f"--quota-backend-bytes={self.quota}",
                f"--cert-file={self.home}/cert.pem", f"--key-file={self.home}/key.pem",
                "--logger=zap", "--log-level=error"]

    def spawn(self, **environment: str) -> None:
        """Start the process without waiting for it."""
        with open(self.dir + ".log", "ab") as log:
            self.started = subprocess.Popen(self.arguments(), stdout=log, stderr=log,
                                            env={**os.environ, **environment})

    def start(self) -> Figures:
        """Start the server, and return the time and the CPU time until it is healthy."""
        began = time.monotonic()
        self.spawn()
        wait_for(lambda: self.process and self.healthy(), f"{self.name} to start", 900, 0.001)
        return {"ms": (time.monotonic() - began) * 1e3, "cpu_ms": self.cpu_ms()}

    def stop(self) -> None:
        """Stop the server cleanly."""
        process = self.process
        quiet.WATCH.before_freeing()
        process.terminate()
        try:
            process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self.name} did not stop within {PATIENCE_S} s") from None
        finally:
            self.kill()
        if process.returncode not in (0, -15):  # etcd raises SIGTERM again when it has stopped
            raise Failed(f"{self.name} stopped with status {process.returncode}")

    def kill(self) -> None:
        """Send SIGKILL, if the server runs, and wait for its exit."""
        quiet.WATCH.before_freeing()
        if self.started:
            self.started.kill()
            self.started.wait()
        self.started = None

    def erase(self) -> None:
        """Kill the server, and remove its data."""
        self.kill()
        shutil.rmtree(self.dir, ignore_errors=True)

    def renew(self) -> Figures:
        """Start the server without data."""
        self.erase()
        return self.start()

    def try_call(self, path: str, body: Optional[Dict[str, Any]], seconds: float) -> Any:
        """Return the JSON response to a POST, or to a GET without a body; None if it fails."""
        with contextlib.suppress(Failed):
            return self.call(path, body, seconds)
        return None

    def call(self, path: str, body: Optional[Dict[str, Any]], seconds: float = PATIENCE_S) -> Any:
        """Return the JSON response to a request that must succeed."""
        client = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds)
        try:
            if body is None:
                client.request("GET", path)
            else:
                client.request("POST", path, json.dumps(body))
            response = client.getresponse()
            text = response.read().decode()
            if response.status != 200:
                raise Failed(f"{path}: status {response.status}: {text[:200].strip()}")
            return json.loads(text)
        except (OSError, ValueError, http.client.HTTPException) as why:
            raise Failed(f"{path}: {why}") from None
        finally:
            client.close()

    def healthy(self) -> bool:
        """Return whether /health reports success."""
        return (self.try_call("/health", None, 5) or {}).get("health") == "true"

    def status(self) -> Any:
        """Return the response to the Status RPC."""
        return self.call("/v3/maintenance/status", {})

    def metrics(self) -> str:
        """Return the page /metrics."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.port}/metrics", timeout=STALL_S) as page:
            return str(page.read().decode())

    def has(self, key: str) -> bool:
        """Return whether a key exists."""
        return "kvs" in self.call("/v3/kv/range", {"key": encode(key), "serializable": True}, STALL_S)

    def count(self, prefix: str) -> int:
        """Return the number of keys with a prefix that ends in a slash."""
        body = {"key": encode(prefix), "range_end": encode(prefix[:-1] + "0"), "count_only": True}
        return int(self.call("/v3/kv/range", body).get("count", 0))

    def cpu_ms(self) -> float:
        """Return the CPU time since the start."""
        return cpu_seconds(self.process.pid) * 1e3

    def memory(self) -> Figures:
        """Return VmRSS and RssAnon in MB."""
        text = Path(f"/proc/{self.process.pid}/status").read_text("ascii")
        found = {k: int(v) / 1024 for k, v in re.findall(r"(VmRSS|RssAnon):\s+(\d+)", text)}
        if not found:
            raise Failed(f"{self.name} has exited")
        return found

    def accounted(self) -> List["subprocess.Popen[bytes]"]:
        """Return the processes whose CPU time a load counts, and which must survive it."""
        return [self.process]

    def begin(self, options: str, program: str = KVLOAD) -> Load:
        """Start a load."""
        words = options.split()
        port = self.tls_port if {"-T", "-R"} & set(words) else self.port
        return Load([program, *words, "-e", f"127.0.0.1:{port}"], self.accounted())

    def load(self, options: str, program: str = KVLOAD) -> Figures:
        """Run a load, and return its figures."""
        return self.begin(options, program).wait()

    def fill(self, prefix: str, keys: int, options: str = "") -> None:
        """Write keys in order, 100 in each transaction, which is faster than single puts."""
        load = self.begin(f"fill -q -P {prefix} -k {keys} -n {-(-keys // 100)} -m 8 {options}")
        load.wait(PATIENCE_S + keys / 1000)

    def begin_compaction(self) -> Load:
        """Compact at the current revision. The load ends when the old revisions are removed."""
        return self.begin(f"compact -n 1 -l {self.status()['header']['revision']}")
