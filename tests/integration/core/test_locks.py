"""A lock that cannot be taken stops the command, which names the path, the cause and the fix."""

import fcntl
import fnmatch
import os
from pathlib import Path

import preload
from enrolled import JOINED, Fleet
from harness import MOAT, check, has, plain_environment, run, same, test
from invited import CA, STATE, Local
from member_dir import contents
from switching import single

# Locks fail on each path whose end matches the pattern $NO_LOCKS. With $LIKE_NFS, an exclusive lock
# needs a descriptor that is open for writing.
SHIM = b"""
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fails(int fd)
{
    char link[64], pattern[256], path[4096] = "";
    sprintf(link, "/proc/self/fd/%d", fd);
    sprintf(pattern, "*%s", getenv("NO_LOCKS") ?: "/none");
    return readlink(link, path, sizeof(path) - 1) > 0 && fnmatch(pattern, path, 0) == 0;
}

int flock(int fd, int how)
{
    if (getenv("LIKE_NFS") && (how & LOCK_EX) && (syscall(SYS_fcntl, fd, F_GETFL) & O_ACCMODE) == O_RDONLY)
        return errno = EBADF, -1;
    return fails(fd) ? (errno = ENOLCK, -1) : syscall(SYS_flock, fd, how);
}

int fcntl64(int fd, int command, ...)
{
    va_list args;
    va_start(args, command);
    void *argument = va_arg(args, void *);
    va_end(args);
    if ((command == F_SETLK || command == F_OFD_SETLK || command == F_GETLK) && fails(fd))
        return errno = ENOLCK, -1;
    return syscall(SYS_fcntl, fd, command, argument);
}
"""
OVERRIDE = {"MOAT_ALLOW_UNLOCKED": "1"}
ACCESS = "moat access ssh access.yaml --for hub --out out"


def explains(said, path):
    message = f"*cannot lock *{path}: No locks available; *MOAT_ALLOW_UNLOCKED=1*"
    check(fnmatch.fnmatchcase(said, message), message, "does not match:", said)


def failing_locks(lab):
    """Return a function that runs one of ann's commands, which must fail because of a path's lock."""
    shim = preload.environment("/run/no-locks.so", SHIM)

    def refused(line, path, user="ann"):
        program = lab.start(line, user, NO_LOCKS=path, **shim)
        explains(program.logs("cannot lock").log(), path)
        check(program.ends() != 0, line, "succeeded")

    return shim, refused


def write_access_file(lab):
    lab.key("ann")
    lab.write("access.yaml", "users: {web: {ssh: {account: ann, key: .ssh/id_ed25519.pub, listen: [8001]}}}",
              "ann")


@test("a server does not start with an audit log that it cannot lock, unless the operator allows it")
def audit_log(scratch):
    shim = preload.environment(scratch.sub("no-locks.so"), SHIM)
    server = scratch.server("--audit-log", scratch.sub("audit"), environment={**shim, "NO_LOCKS": "/audit"})
    explains(server.refused(), "/audit")
    server.environment.update(OVERRIDE)
    server.start()
    server.stop()
    server.environment["NO_LOCKS"] = "/moat/db"
    has(server.refused(), "lock")


@test("etcd's data is neither switched nor imported if its locks cannot show that etcd has stopped")
def data_of_etcd(scratch):
    shim = preload.environment(scratch.sub("no-locks.so"), SHIM)
    cluster, member = single(scratch)
    cluster.stop(0)
    original = contents(member.data)
    for path in ("/snap/db", ".wal"):
        member.use_moat().environment.update(shim, NO_LOCKS=path)
        explains(member.refused(), path)
    words = [MOAT, "import", "--snapshot", member.data + "/member/snap/db", "--skip-hash-check", "--data-dir"]
    environment = {**plain_environment(), **shim}
    for target in (member.data, scratch.sub("other")):
        status, _, said = run([*words, target], env={**environment, "NO_LOCKS": "/member/snap/db"})
        same(status, 1, said.decode())
        explains(said.decode(), "/member/snap/db")
    same(contents(member.data), original)


@test("on NFS, a conversion in place sees etcd's lock, and succeeds once that has ended")
def conversion_on_nfs(scratch):
    environment = {**plain_environment(), **preload.environment(scratch.sub("nfs.so"), SHIM), "LIKE_NFS": "1"}
    cluster, member = single(scratch)
    database = member.data + "/member/snap/db"
    command = [MOAT, "import", "--snapshot", database, "--skip-hash-check", "--data-dir", member.data]
    has(run(command, env=environment)[2].decode(), "etcd is running")
    cluster.stop(0)
    status, _, said = run(command, env=environment)
    same(status, 0, said.decode())


@test("commands that write keys and certificates stop at a failed lock, and a reader warns")
def writers(scratch):
    lab = Fleet(scratch)
    shim, refused = failing_locks(lab)
    write_access_file(lab)
    refused(ACCESS, "out")
    same(os.listdir("/home/ann/out"), [])
    lab.sh(ACCESS, "ann", NO_LOCKS="out", **shim, **OVERRIDE)
    lab.sh("ln -s /run/lab/bin/moat etcd-ca && moat pki init --dir ca", "ann")
    refused("./etcd-ca init --passphrase '' --key-bits 2048", ".etcd-ca")
    status, _, said = lab.run("moat pki verify --dir ca", "ann", NO_LOCKS="/record", **shim)
    same(status, 0, said)
    explains(said, "/record")


@test("a hub and a tunnel do not run without their locks, and known_hosts is not written without its own")
def hub_and_tunnel(scratch):
    lab = Fleet(scratch)
    shim, refused = failing_locks(lab)
    refused(f"moat hub -D -e -f {lab.config([])}", "/audit.log", "root")
    token = lab.open().invite("web --listen 8001")
    refused(f"moat join {token} --dir web --to 80", "/web.state")
    refused(f"moat join {token} --dir web --to 80", "/web.state/lock")
    lab.start("moat join --name web --dir web", "ann", NO_LOCKS="/lock", **shim, **OVERRIDE).logs(JOINED)
    lab.write("/etc/ssh/ssh_known_hosts", "")
    said = lab.run("moat tunnel -o StrictHostKeyChecking=accept-new -W localhost:80 ann@hub", "ann",
                   NO_LOCKS="/known_hosts", **shim)[2]
    explains(said, "/known_hosts")
    same(Path("/home/ann/.ssh/known_hosts").read_text("ascii"), "")


@test("init, join, leave and pki recover stop at each lock that fails, and can be repeated")
def setup(scratch):
    cluster = Local(scratch)
    shim, refused = failing_locks(cluster.lab)
    init = "moat init --members 1 --name a --recovery-key recovery.key"
    cluster.sh(f"mkdir -p {STATE}")  # init locks this directory only if it exists
    for path in (STATE, STATE + "/a", "/a/client"):
        refused(init, path)
    cluster.start(init).logs("The server runs until")
    join = "moat join --dir app " + cluster.invite("--user app --write '/app/*'")
    for path in ("/.invitation-*", "/app"):
        refused(join, path)
    status, out, err = cluster.lab.run(join, "ann", NO_LOCKS=STATE, **shim)
    same(status, 0, err)
    has(out + err, "may not be renewed automatically")
    explains(out + err, STATE)
    refused("moat pki recover --recovery-key recovery.key --yes --force", CA)
    for path in (STATE, STATE + "/a"):
        refused("moat leave --yes --force", path)
    cluster.sh("moat ctl put k v")


@test("a command says which lock it waits for, and continues when it is free", tier="ci")
def waits(scratch):
    lab = Fleet(scratch)
    write_access_file(lab)
    lab.sh("mkdir out", "ann")
    held = os.open("/home/ann/out", os.O_RDONLY)
    fcntl.flock(held, fcntl.LOCK_EX)
    program = lab.start(ACCESS, "ann").logs("Waiting up to 600 s for another process to unlock out.")
    same(os.listdir("/home/ann/out"), [])
    os.close(held)
    same(program.ends(), 0, program.log())
