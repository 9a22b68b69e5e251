"""`snapshot save` to other places than a file, and from a server that does not answer."""

import os
import pty
import signal
import stat
import subprocess
from pathlib import Path

from harness import MOAT, check, free_port, has, root_or_leave_out, run, same, test
from member_dir import succeeds


def save(url, *words):
    return [MOAT, "ctl", "--endpoints", url, "snapshot", "save", *words]


def holds_key(scratch, snapshot):
    restored = scratch.server(data=f"restored-{len(scratch.servers)}")
    Path(scratch.sub("saved.db")).write_bytes(snapshot)
    succeeds(MOAT, "etcdutl", "snapshot", "restore", scratch.sub("saved.db"), "--data-dir", restored.data)
    restored.start()
    same(restored.client().value(b"k"), b"v")


@test("snapshot save writes only the snapshot to standard output, and keeps a named pipe")
def to_streams(scratch):
    server = scratch.server()
    server.start()
    server.client().put(b"k", b"v")
    status, out, err = run(save(server.url, "-"), cwd=scratch.path)
    same((status, err), (0, b""))
    check(not os.path.exists(scratch.sub("-")), "a file named - was created")
    holds_key(scratch, out)
    status, out, _ = run(save(server.url, "/dev/fd/1"))
    same(status, 0)
    holds_key(scratch, out)

    pipe = scratch.sub("pipe")
    os.mkfifo(pipe)
    with subprocess.Popen(save(server.url, pipe), stdout=subprocess.DEVNULL) as saving:
        holds_key(scratch, Path(pipe).read_bytes())
    same(saving.returncode, 0)
    check(stat.S_ISFIFO(os.stat(pipe).st_mode), "the pipe was replaced")

    with open("/dev/full", "wb") as full:
        failed = subprocess.run(save(server.url, "-"), stdout=full, stderr=subprocess.PIPE, check=False)
    same(failed.returncode, 5)
    has(failed.stderr.decode(), "no space left on device")


@test("snapshot save refuses a named pipe of another user")
def to_foreign_pipe(scratch):
    root_or_leave_out()
    server = scratch.server()
    server.start()
    pipe = scratch.sub("backup.db")
    os.mkfifo(pipe)
    os.chown(pipe, 65534, 65534)
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        status, _, err = run(save(server.url, pipe))
        same(len(reader.read()), 0, "bytes in the pipe")
    same(status, 5)
    has(err.decode(), pipe, "another user")


@test("snapshot save suggests standard output on a read-only file system")
def to_read_only(scratch):
    status, _, err = run(save(f"127.0.0.1:{free_port()}", scratch.tmpfs("read-only", "ro") + "/backup.db"))
    same(status, 5)
    has(err.decode(), "read-only file system); ", "the name - and redirect standard output")


@test("snapshot save refuses to write to a terminal")
def to_terminal(scratch):
    ends = pty.openpty()
    refused = subprocess.run(save(f"127.0.0.1:{free_port()}", "-", "--command-timeout=1s"), stdout=ends[1],
                             stderr=subprocess.PIPE, cwd=scratch.path, check=False)
    for end in ends:
        os.close(end)
    has(refused.stderr.decode(), "cannot write a snapshot to a terminal")


@test("snapshot save fails without --command-timeout if the server is down or frozen", tier="ci")
def no_answer(scratch):
    frozen = scratch.server()
    frozen.start()
    frozen.process.send_signal(signal.SIGSTOP)
    urls = [frozen.url, f"127.0.0.1:{free_port()}"]
    commands = [subprocess.Popen(save(url, f"{n}.db"), stderr=subprocess.PIPE, cwd=scratch.path)
                for n, url in enumerate(urls)]
    try:
        for command, url in zip(commands, urls):
            has(command.communicate(timeout=60)[1].decode(), url.removeprefix("http://"), "deadline exceeded")
            same(command.returncode, 5)
    finally:
        for command in commands:
            command.kill()
        frozen.kill()
    same(list(Path(scratch.path).glob("*.db*")), [])
