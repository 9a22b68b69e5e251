"""The series that a running program exports, and which of them have been seen to change."""

import collections
import http.client
import re
import time

from harness import check, same, wait_for
from metrics_page import Families
from proxies import ask

# Series that differ only in these labels count as one. The reasons of TLS are in test_tls_matrix.py.
OPEN_LABELS = {"Local", "Remote", "To", "From", "server_id", "file", "endpoint", "reason", "grpc_code"}
OPEN_LABELS |= {"learner", "learner_id"}
OPEN_LABELS |= {"limit"}  # test_rates.py has the kinds of limits
# test_doctor_faults.py has the states of disks and links.
OPEN_LABELS |= {"member", "link", "from", "to", "peer"}
STATES = ("moat_member_disk_state", "moat_link_state")
# Each method has its own series of grpc_server_started_total; in the other families any method will do.
METHOD_LABELS = {"grpc_method", "grpc_service", "grpc_type"}
# These exist only while a member joins, and test_join_progress.py changes them.
JOINING = "moat_catch_up_"
LEVELS = ("gauge", "untyped")


def kind_of(series):
    """The series without what OPEN_LABELS and METHOD_LABELS leave open; a histogram is its count."""
    name, _, text = series.partition("{")
    ignored = OPEN_LABELS | (set() if name == "grpc_server_started_total" else METHOD_LABELS)
    ignored |= {"state"} if name in STATES else set()
    labels = [f"{k}={v}" for k, v in re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', text) if k not in ignored]
    return " ".join([name, *labels])


class Exported:
    """Collects scrapes of one kind of program. A series that is absent counts as 0."""

    def __init__(self, path="/metrics"):
        self.path = path
        self.families = set()
        self.first = {}  # by process: its first scrape
        self.kinds = set()
        self.moved = set()

    def scrape(self, program, port=None):
        """Returns the values by series, or none while the program answers 503."""
        values = collections.defaultdict(float)
        try:
            answer = ask(port or program.port, self.path)
        except (ConnectionResetError, BrokenPipeError, http.client.IncompleteRead):
            return values  # a member closes its connections when it installs the leader's state
        if answer.status == 503:
            return values
        found = Families(answer.body)
        self.families |= {name + "_count" * (kind == "histogram") for name, kind in found.types.items()
                          if not name.startswith(JOINING)}
        values.update({k: v for k, v in found.values.items() if k.partition("{")[0] in self.families})
        levels = {k: v for k, v in values.items() if found.types.get(k.partition("{")[0]) in LEVELS}
        first = self.first.setdefault(program.process.pid, levels)  # counters began at 0
        self.kinds |= {kind_of(series) for series in values}
        self.moved |= {kind_of(series) for series, value in values.items() if value != first.get(series, 0)}
        return values

    def until(self, program, name, holds=bool, act=None, port=None):
        """Scrape until the sum of the series that begin with name holds; act runs before each scrape."""

        def attempt():
            if act:
                act()
            values = self.scrape(program, port)
            return values and holds(sum(v for k, v in values.items() if k.startswith(name)))

        wait_for(attempt, 60, name + " to change")

    def all_moved(self, program, constants=None, port=None):
        """Every series has changed, except the constants, which have these values in the program."""
        constants = {**process_limits(program), **(constants or {})}
        for name in ("process_cpu_seconds_total", "moat_tls_certificate_expiry_seconds"):
            if name in self.kinds:  # these change with time alone
                self.until(program, name, lambda _, n=name: n in self.moved, port=port)
        values = self.scrape(program, port)
        same({series: values[series] for series in constants}, constants, "the constants")
        # The information is in the labels, and tests/clients/test_prometheus.py checks those.
        constants |= {series: 1 for series in values if series.startswith("moat_tls_file_info")}
        age = time.time() - values["process_start_time_seconds"]
        check(-2 < age < 600, f"the process is {age} s old")
        empty = self.families - {kind.split()[0] for kind in self.kinds}
        constant = {kind_of(series) for series in [*constants, "process_start_time_seconds"]}
        same(sorted((self.kinds | empty) - self.moved - constant), [], "series that no scenario changes")


def process_limits(program):
    with open(f"/proc/{program.process.pid}/limits", encoding="ascii") as f:
        limits = f.read().replace("unlimited", str(2**64))
    files, space = (float(re.search(n + r" +(\d+)", limits)[1]) for n in ("open files", "address space"))
    return {"os_fd_limit": files, "process_max_fds": files, "process_virtual_memory_max_bytes": space}
