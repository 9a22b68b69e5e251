"""The description of the machine and of the programs, which is saved with the results."""
import hashlib
import json
import os
import platform
import re
import subprocess
from pathlib import Path
from typing import Dict, Iterator, List

from .load import MOAT, PEERS, ROOT

SOURCES = ("src", "meson.build", "meson_options.txt")


def first_line(*command: str) -> str:
    """Return the first line that a command prints, or "unknown"."""
    try:
        lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError):
        return "unknown"
    return lines.partition("\n")[0].strip()


def field(path: str, pattern: str) -> str:
    """Return a pattern's group from a file, or "unknown"."""
    found = re.search(pattern, Path(path).read_text("utf-8"), re.M)
    return found[1] if found else "unknown"


def git(*words: str) -> str:
    """Return the first line that git prints about this checkout, or "unknown"."""
    return first_line("git", "-C", str(ROOT), *words)


def doubts() -> Iterator[str]:
    """Yield each reason why the program may not be the build of the checkout's commit."""
    if Path(MOAT).resolve() != (ROOT / "build" / "moat").resolve():
        yield f"MOAT names {MOAT} instead of build/moat"
    if git("status", "--porcelain", "--", *SOURCES, "bench", "charts", ":!bench/results.md"):
        yield "the sources or the benchmarks have uncommitted changes, or this is not a git checkout"
    planned = subprocess.run(["ninja", "-C", ROOT / "build", "-n", "src/cmd/moat"], capture_output=True,
                             text=True, check=False).stdout
    if "no work to do" not in planned:
        yield "build/moat is older than its sources; run make"


def older_than_sources(program: Path) -> bool:
    """Return whether a source file has changed since a program was built."""
    files = (path for name in SOURCES for path in (ROOT / name, *(ROOT / name).rglob("*")))
    return any(path.stat().st_mtime > program.stat().st_mtime
               for path in files if path.is_file() and path.suffix != ".md")


def build_type() -> str:
    """Return meson's main options for build/moat."""
    path = ROOT / "build" / "meson-info" / "intro-buildoptions.json"
    if not path.exists() or Path(MOAT).resolve() != (ROOT / "build" / "moat").resolve():
        return "unknown"
    options = {o["name"]: o["value"] for o in json.loads(path.read_text("utf-8"))}
    return str(options["buildtype"]) + " with link-time optimization" * bool(options.get("b_lto"))


def compilation(program: str) -> List[str]:
    """Return the compilers and the optimization flags that a program's debugging information names."""
    text = subprocess.run(["readelf", "--string-dump=.debug_str", program], capture_output=True, text=True,
                          errors="replace", check=False).stdout
    producers = re.findall(r"(?:GNU (?:C\w+|GIMPLE)|clang version) (\d\S*)(.*)", text)
    return sorted({" ".join([version, *re.findall(r"(?<!\S)-(?:O|flto|fsanitize|march)\S*", flags)])
                   for version, flags in producers if "-fbuilding-libgcc" not in flags})


def describe() -> Dict[str, str]:
    """Return the facts that must stay the same during a run."""
    flags = field("/proc/cpuinfo", r"^flags\s*: (.*)")
    return {
        "processor": field("/proc/cpuinfo", r"^model name\s*: (.*)"),
        "cores": f"{len(os.sched_getaffinity(0))}{' virtual' * ('hypervisor' in flags)}",
        "memory": f"{os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGESIZE') / 2**30:.0f} GiB",
        "file system": first_line("findmnt", "-no", "FSTYPE", "-T", str(ROOT / "build")),
        "system": field("/etc/os-release", r'^PRETTY_NAME="(.*)"'),
        "kernel": platform.release().partition("-")[0],
        "compiler": first_line("cc", "--version"),
        "build": build_type(),
        "moat sha256": hashlib.sha256(Path(MOAT).read_bytes()).hexdigest(),
        **{f"etcd {v}": first_line(str(PEERS / f"etcd-{v}" / "etcd"), "--version").split()[-1]
           for v in ("3.4", "3.7")},
    }
