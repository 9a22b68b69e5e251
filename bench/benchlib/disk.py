"""Remove a server's own files from the page cache, and measure the disk."""
import ctypes
import mmap
import os
import subprocess
import time
from pathlib import Path
from typing import List, Set

from . import quiet
from .load import Failed

VALUE_BYTES = 4000  # with its key, a value fills one page, so the file is as large as the data
# These numbers are the same on all current architectures.
SYS_PIDFD_OPEN = 434  # portable builds of Python lack os.pidfd_open
SYS_PROCESS_MADVISE = 440
MADV_PAGEOUT = 21
STEP_BYTES = 1 << 30  # the kernel accepts less than 2 GiB in one call
REMOVAL_PAUSE_S = 3
CACHED_SHARE_MAX = 0.05
CACHED_BYTES_MAX = 8 << 20  # a running server reads a few pages again at once


def files(directory: str) -> List[Path]:
    """Return the files below a directory."""
    return [path for path in Path(directory).rglob("*") if path.is_file()]


def database(directory: str) -> Path:
    """Return the database file of moat or etcd."""
    return next(path for path in files(directory) if path.name == "db")


def wait_for_removals(directory: str) -> None:
    """Wait until the servers below a directory have removed the old log files of a load.

    Each removal delays writes, which would make a later measurement depend on the load before it.
    """
    before, now = None, len(files(directory))
    while now != before:
        time.sleep(REMOVAL_PAUSE_S)
        before, now = now, len(files(directory))


def unmap(pid: int, path: Path) -> None:
    """Page out a process's mappings of a file, because posix_fadvise skips mapped pages."""
    libc = ctypes.CDLL(None, use_errno=True)
    pidfd = libc.syscall(SYS_PIDFD_OPEN, pid, 0)
    if pidfd < 0:
        raise Failed(f"pidfd_open of process {pid}: {os.strerror(ctypes.get_errno())}")
    try:
        for line in Path(f"/proc/{pid}/maps").read_text("utf-8").splitlines():
            if not line.endswith(f" {path.resolve()}"):
                continue
            begin, end = (int(address, 16) for address in line.split()[0].split("-"))
            end = min(end, begin + path.stat().st_size)
            for at in range(begin, end, STEP_BYTES):
                iovec = (ctypes.c_size_t * 2)(at, min(STEP_BYTES, end - at))
                if libc.syscall(SYS_PROCESS_MADVISE, pidfd, iovec, ctypes.c_size_t(1),
                                MADV_PAGEOUT, 0) < 0:
                    why = os.strerror(ctypes.get_errno())
                    raise Failed(f"process_madvise: {why}; it needs root and Linux 5.10")
    finally:
        os.close(pidfd)


def cached_bytes(path: Path) -> int:
    """Return how much of a file is in the page cache."""
    command = ["fincore", "--bytes", "--noheadings", "--output=RES", str(path)]
    return int(subprocess.run(command, check=True, capture_output=True).stdout)


def cached_pages(path: Path) -> Set[int]:
    """Return the numbers of a file's pages that are in the page cache."""
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(mapped)))
        flags = ctypes.create_string_buffer(-(-len(mapped) // mmap.PAGESIZE))
        if ctypes.CDLL(None).mincore(address, ctypes.c_size_t(len(mapped)), flags):
            raise Failed(f"mincore failed for {path}")
    return {page for page, flag in enumerate(flags.raw) if flag & 1}


def evict(directory: str, pid: int = 0) -> None:
    """Remove a data directory from the page cache. `pid` is its server, if that is running."""
    db = database(directory)
    quiet.WATCH.before_freeing()
    for path in [db] if pid else files(directory):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            if pid:
                unmap(pid, path)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    cached = cached_bytes(db)
    if cached > max(CACHED_BYTES_MAX, CACHED_SHARE_MAX * db.stat().st_size):
        raise Failed(f"{cached >> 20} MB of {db} remain in the page cache")


def read_ms(directory: str) -> float:
    """Return the time to read a stopped server's database sequentially from the disk."""
    evict(directory)
    quiet.wait()
    room = bytearray(4 << 20)
    with open(database(directory), "rb", buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_SEQUENTIAL)
        began = time.monotonic()
        while file.readinto(room):
            pass
        return (time.monotonic() - began) * 1e3


def write_synced(fd: int, size: int) -> None:
    """Write this many bytes to a file, and sync after each MiB."""
    piece = os.urandom(1 << 20)
    for _ in range(size >> 20):
        os.write(fd, piece)
        os.fdatasync(fd)


def write_ms(directory: str, size: int) -> float:
    """Return the time to write and sync a file of this size."""
    path = Path(directory, "plain")
    piece = os.urandom(1 << 20)
    began = time.monotonic()
    with open(path, "wb") as file:
        for _ in range(size >> 20):
            file.write(piece)
        file.flush()
        os.fsync(file.fileno())
    ms = (time.monotonic() - began) * 1e3
    quiet.WATCH.before_freeing()
    path.unlink()
    return ms
