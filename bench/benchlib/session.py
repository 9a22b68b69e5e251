"""What every run of a benchmark has: options, rounds in rotating order, and an exit status."""
import argparse
import contextlib
import functools
import json
import os
import resource
import signal
import sys
import tempfile
from typing import Callable, Dict, Iterator, List, Optional, Protocol, Sequence, Tuple, TypeVar

from . import quiet
from .cluster import Cluster
from .load import BUILD, KVLOAD, MOAT, PEERS, Failed, Figures, build, say
from .server import Server
from .table import Table, add_json_option


class Named(Protocol):
    """A server, a cluster or anything else that has a column."""

    name: str


Subject = TypeVar("Subject", bound=Named)


def parser(description: Optional[str], seconds: float = 3, rounds: int = 3) -> argparse.ArgumentParser:
    """Return a parser with the common options. With seconds=0, the rows have fixed lengths."""
    p = argparse.ArgumentParser(description=description, allow_abbrev=False,
                                formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rounds", type=positive, default=rounds, help=f"rounds of each row ({rounds})")
    if seconds:
        p.add_argument("--seconds", type=float, default=seconds, help=f"length of a load ({seconds})")
    p.add_argument("--rows", default="", help="only rows with one of these comma-separated words")
    p.add_argument("--skip", default="", help="no rows with one of these comma-separated words")
    p.add_argument("--moat", default=MOAT, help="the program to measure (build/moat)")
    p.add_argument("--other", help="another build of moat, for a column of its own")
    p.add_argument("--no-34", action="store_true", help="leave etcd 3.4 out")
    p.add_argument("--no-37", action="store_true", help="leave etcd 3.7 out")
    p.add_argument("--turn", type=int, default=0, help="number of the server that goes first (0)")
    add_json_option(p)
    p.add_argument("--markdown", action="store_true", help=argparse.SUPPRESS)  # now the only form
    return p


def positive(text: str) -> int:
    """Parse a count."""
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def find_programs(args: argparse.Namespace) -> Dict[str, List[str]]:
    """Return each column's command."""
    found = {"moat": [os.path.abspath(args.moat), "server"]}
    if args.other:
        found["other"] = [os.path.abspath(args.other), "server"]
    for version, left_out in (("3.4", args.no_34), ("3.7", args.no_37)):
        if not left_out:
            found[version] = [str(PEERS / f"etcd-{version}" / "etcd")]
    for name, (path, *_) in found.items():
        if not os.access(path, os.X_OK):
            fix = f"run tools/peers, or pass --no-{name.replace('.', '')}"
            sys.exit(f"bench: {path} does not exist; {fix if name[0] == '3' else 'run make'}")
    return found


def exit_on_sigterm() -> None:
    """Let SIGTERM unwind the stack, so that servers and data are removed."""
    for number in (signal.SIGTERM, signal.SIGINT):  # a shell's background jobs ignore SIGINT
        signal.signal(number, signal.default_int_handler)


class Session:
    """One run. Its servers and their data are removed when `cleanup` closes."""

    def __init__(self, args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
        self.args = args
        self.cleanup = cleanup
        self.programs = find_programs(args)
        self.table = Table()
        self.table.data.update(servers=list(self.programs), complete=False)
        build(KVLOAD)
        self.home = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="run-", dir=BUILD))

    def servers(self) -> List[Server]:
        """Return a server of each program, not yet started."""
        servers = [Server(name, command, self.home) for name, command in self.programs.items()]
        for server in servers:
            self.cleanup.callback(server.erase)
        return servers

    def clusters(self) -> List[Cluster]:
        """Return a cluster of each program, not yet started."""
        clusters = [Cluster(name, command, self.home) for name, command in self.programs.items()]
        for cluster in clusters:
            self.cleanup.callback(cluster.erase)
        return clusters

    def wanted(self, *rows: str) -> List[str]:
        """Return those of the rows that the options select."""
        return [row for row in rows if any(word in row for word in self.args.rows.split(","))
                and not any(word and word in row for word in self.args.skip.split(","))]

    def turns(self, subjects: Sequence[Subject], rounds: int) -> Iterator[Tuple[int, Subject]]:
        """Yield each round's number with each subject; the order rotates between rounds."""
        for r in range(rounds):
            for i in range(len(subjects)):
                yield r, subjects[(self.args.turn + r + i) % len(subjects)]

    def attempt(self, rows: Sequence[str], name: str, action: Callable[[], object]) -> None:
        """Run a step that the rows depend on. If it fails, they all fail for this server."""
        rows = [row for row in self.wanted(*rows) if not self.table.failed(row, name)]
        try:
            if rows:
                action()
        except (Failed, OSError) as why:
            say(f"FAILED: {rows[0]}, {name}: {why}")
            for row in rows:
                self.table.fail(row, name, str(why))

    def prepare(self, rows: Sequence[str], subjects: Sequence[Subject],
                action: Callable[[Subject], object]) -> None:
        """Run a step for each subject, if one of the rows is wanted."""
        for _, subject in self.turns(subjects, 1):
            self.attempt(rows, subject.name, functools.partial(action, subject))

    def record(self, row: str, name: str, figures: Figures) -> None:
        """Add a round to a row, if the row is wanted."""
        if self.wanted(row):
            self.table.add(row, name, figures)

    def measure(self, row: str, subjects: Sequence[Subject],
                action: Callable[[Subject, int], Figures], rounds: int = 0, thorough: bool = False) -> None:
        """Measure a row. The action gets the subject and the number of the round.

        Each round waits for a quiet disk; quiet.wait explains `thorough`.
        """

        def one_round(subject: Subject, r: int) -> None:
            quiet.wait(thorough)
            self.record(row, subject.name, action(subject, r))

        if self.wanted(row):
            say(row)
        for r, subject in self.turns(subjects, rounds or self.args.rounds):
            self.attempt([row], subject.name, functools.partial(one_round, subject, r))


def main(args: argparse.Namespace, *parts: Callable[[Session], None]) -> int:
    """Run the parts, print the table, and return 0 only if every wanted row has succeeded."""
    exit_on_sigterm()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    load_before = os.getloadavg()[0]
    with contextlib.ExitStack() as cleanup:
        session = Session(args, cleanup)
        table = session.table
        try:
            for part in parts:
                part(session)
            table.data["complete"] = True
        except KeyboardInterrupt:
            say("interrupted; the table is incomplete")
    length = f" of {args.seconds:g} s" if "seconds" in args else ""
    print(f"Medians of {args.rounds} rounds{length}, with their spread in parentheses; "
          f"{os.cpu_count()} cores; load average {load_before:.1f} before the run.\n\n{table.render()}")
    if args.json:
        args.json.write_text(json.dumps(table.data), "utf-8")
    if not table.data["rows"] and not table.data["left_out"]:
        say("no row was measured; check --rows and --skip")
        return 1
    return int(bool(table.data["failed"]) or not table.data["complete"])
