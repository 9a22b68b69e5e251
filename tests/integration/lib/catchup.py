"""A cluster with enough data that a new member needs the leader's snapshot."""

import os
import re

from cluster import LEAD_S_MAX, Cluster
from harness import run, same, wait_for
from preload import needs_preload

KEYS, VALUE_BYTES = 100, 30000
# An install begins when the received file is locked, to be made this member's.
STEPS = rb"""
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic int begun, steps;

static void step(void)
{
    if (begun && getenv("DIE_AT") && ++steps == atoi(getenv("DIE_AT")))
        raise(SIGKILL);
}

int flock(int fd, int how)
{
    char link[64], path[4096] = "";
    sprintf(link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof(path) - 1) > 0 && strstr(strrchr(path, '/'), "-state"))
        begun = 1;
    if (begun && getenv("FAIL"))
        return errno = EIO, -1;
    return syscall(SYS_flock, fd, how);
}

int rename(const char *from, const char *to)
{
    step();
    while (strcmp(strrchr(to, '/'), "/db") == 0 && begun && getenv("HOLD") &&
           access(getenv("HOLD"), F_OK) == 0)
        usleep(10000);
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int fsync(int fd) { return step(), syscall(SYS_fsync, fd); }
int fdatasync(int fd) { return step(), syscall(SYS_fdatasync, fd); }
"""


class Grown(Cluster):
    """One member with data, whose log no longer begins at the beginning."""

    def __init__(self, scratch, *flags, scheme="http"):
        short = ["--snapshot-count", "10", "--snapshot-catchup-entries", "5"]
        quick = ["--heartbeat-interval", "20", "--election-timeout", "200"]
        super().__init__(scratch, 1, *short, *quick, *flags, scheme=scheme)
        self.first = self.start().leader()
        for n in range(KEYS):
            self.client(self.first).put(b"k%d" % n, os.urandom(VALUE_BYTES))
        self.shorten_log()

    def shorten_log(self):
        self.client(self.first).channel.close()
        self.first.stop()  # all is stored
        self.start()
        self.trims(self.first)

    def join(self, member, url=None, **steps):
        """Start it as a learner; steps: what becomes of its install."""
        said = self.ctl(self.first)("member", "add", member.name, "--learner",
                                    "--peer-urls", url or member.peer_url)
        member.environment = dict(re.findall(r'^(ETCD_\w+)="(.*)"$', said, re.M))
        library = self.scratch.sub("steps.so")
        if steps and not os.path.exists(library):
            same(run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=STEPS)[0], 0)
        if steps:
            needs_preload()
            member.environment.update(steps, LD_PRELOAD=library, ASAN_OPTIONS="verify_asan_link_order=0")
        return member.spawn()

    def catches_up(self, member):
        """It has the state, and what is written after it."""
        mark = os.urandom(8)
        self.client(self.first).put(b"k", mark)
        wanted = [(kv.key, kv.value) for kv in self.client(self.first).prefix(b"k").kvs]

        def has_all():
            member.must_live()
            client = self.client(member)
            try:
                return [(kv.key, kv.value) for kv in client.prefix(b"k", serializable=True).kvs] == wanted
            except client.grpc.RpcError:  # an install has cut it off; gRPC's library may never try again
                self.clients.pop(member.process.pid).channel.close()
                return False

        wait_for(has_all, LEAD_S_MAX, f"{member.name} to catch up")
