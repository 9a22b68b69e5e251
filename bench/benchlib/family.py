"""The CPU time and memory of programs in an SSH lab, with all their processes."""
import contextlib
import os
from pathlib import Path
from typing import Any, Dict, List


def family(*programs: Any) -> List[int]:
    """Their processes, with all descendants."""
    children: Dict[int, List[int]] = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):
            parent = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[1]
            children.setdefault(int(parent), []).append(pid)

    def tree(pid: int) -> List[int]:
        return [pid, *(p for child in children.get(pid, []) for p in tree(child))]

    return [pid for program in programs for pid in tree(program.process.pid)]


def cpu_ms(*programs: Any) -> float:
    """What their threads have used."""
    tasks = (task for pid in family(*programs) for task in Path(f"/proc/{pid}/task").iterdir())
    return sum(int((task / "schedstat").read_bytes().split()[0]) for task in tasks) / 1e6


def memory_mb(program: Any, kind: str) -> float:
    """Rss, or Pss, in which what processes share counts once."""
    texts = (Path(f"/proc/{pid}/smaps_rollup").read_text("ascii") for pid in family(program))
    return sum(int(text.split(f"\n{kind}:")[1].split()[0]) for text in texts) * 1024 / 1e6
