"""Networks that lose what is sent, disks that hang, fail and fill up, under clients that remember."""

import collections
import contextlib
import math
import os
import random
import shutil
import signal
import socket
import time

import history
import pb
from cluster import Cluster
from full_disk import fill_disk
from harness import Failure, LeftOut, Server, by_tier, check, knob, run, same, test, wait_for
from network import Switch
from preload import needs_preload

SEEDS = by_tier(1, soak=10)
SECONDS = by_tier(5, ci=8, soak=300)
BALLAST_MB = 80  # more than the log and the store keep in hand
UNSTORED_MB = 48  # WAITING_STORE_LARGE


class Apart(Server):
    """A member in a network namespace. Clients come by a socket in the file system."""

    host = None

    @property
    def address(self):
        return "unix:" + self.scratch.sub(self.name + ".sock")

    @property
    def url(self):
        return self.address.replace("unix:", "unix://")

    def command(self):
        return self.host.inside(super().command())

    def listens(self):
        with socket.socket(socket.AF_UNIX) as s:
            return s.connect_ex(self.address.removeprefix("unix:")) == 0


class Troubled:
    """A cluster whose members have a network each, and the first one a small disk. Each kind of
    trouble is a generator: it begins, yields, and ends."""

    def __init__(self, scratch, seed):
        size = 3 if seed % 2 else 5
        self.rng = random.Random(seed)
        self.switch = Switch(scratch, size)
        short_log = ["--snapshot-count", "100", "--snapshot-catchup-entries", "50"]
        self.cluster = Cluster(scratch, size, *short_log, kind=Apart)
        self.members = self.cluster.members
        self.disk = Disk(scratch, self.cluster)
        self.small = scratch.tmpfs(f"disk-{seed}", "size=640m")
        self.ballast = iter(range(BALLAST_MB))
        self.members[0].data = self.small + "/data"
        for member, host in zip(self.members, self.switch.hosts):
            member.host = host
            member.peer_url = f"http://{host.address}:2380"
        for member in self.members:
            self.cluster.introduce(member, self.members)
        self.cluster.start()

    def one_way(self, member):
        number = self.members.index(member)
        self.switch.cut(number, (number + self.rng.choice([1, 2])) % len(self.members))
        yield
        self.switch.heal()

    def cut_off(self, member):
        self.switch.isolate(self.members.index(member))
        yield
        self.switch.heal()

    @staticmethod
    def killed(member):
        member.kill()
        yield
        member.start()

    @staticmethod
    def halted(member):
        member.process.send_signal(signal.SIGSTOP)
        yield
        member.process.send_signal(signal.SIGCONT)

    def syncs_hang(self, member):
        self.disk.hangs(member)
        yield
        self.disk.works(member)

    def syncs_fail(self, member):
        self.disk.hangs(member, "fail")
        yield
        check(member.process.poll() in (None, 1), "it ended with", member.process.returncode)
        member.kill()  # one that lags behind may not have written to its log
        self.disk.works(member)
        member.start()

    def disk_full(self, member):
        filler = fill_disk(self.small)
        client = self.cluster.client(member)
        with contextlib.suppress(client.grpc.RpcError):
            for number in self.ballast:
                client.put(b"ballast/%d" % number, bytes(1 << 20), timeout=5)
        yield
        os.remove(filler)

    def troubles(self):
        """Make one after the other, every kind before any comes again; yield what each was."""
        kinds = [self.one_way, self.cut_off, self.killed, self.halted, self.syncs_hang,
                 self.syncs_fail, self.disk_full]
        while True:
            for kind in self.rng.sample(kinds, len(kinds)):
                member = self.rng.choice([self.cluster.leader(), self.rng.choice(self.members)])
                for _ in kind(member):
                    time.sleep(self.rng.uniform(0.3, 3))
                for each in self.members:
                    each.must_live()
                yield kind.__name__


def last_write(cluster):
    """Calls, of which the last is answered: a disk that was full may refuse some."""
    calls = []

    def answered():
        client = cluster.client(cluster.leader())
        calls.append(history.Call("put", history.KEYS[0], b"last-%d" % len(calls)))
        with contextlib.suppress(client.grpc.RpcError):
            history.Caller.make(client, calls[-1])
        return calls[-1].revision

    wait_for(answered, 60, "a write after all trouble")
    return calls


def run_seed(scratch, seed, seconds):
    """Return the calls, the writes as the watches had them, and what the trouble was."""
    troubled = Troubled(scratch, seed)
    cluster = troubled.cluster
    callers = [history.Caller(cluster, member, n) for member in cluster.members for n in (1, 2)]
    watchers = [history.Follower(cluster, member) for member in cluster.members]
    end = time.monotonic() + seconds
    kinds = []
    for kind in troubled.troubles():
        kinds.append(kind)
        if time.monotonic() > end:
            break
    for caller in callers:
        caller.end()
    last = last_write(cluster)
    for watcher in watchers:
        watcher.until = last[-1].revision
        watcher.join(30)
        same(watcher.wrong_header, None, f"a header from {watcher.member.name}")
        same(watcher.events, watchers[0].events, f"through {watcher.member.name}, beside another")
    cluster.same_data()
    for member in cluster.members:
        kinds += ["install"] * member.log().count("server.state_installed")
        cluster.lose_data(member)
    return [*(call for caller in callers for call in caller.calls), *last], watchers[0].events, kinds


@test("cuts, kills, halts and bad disks by seed: what clients saw is strictly serializable, and watches miss nothing",
      scales=True)
def serializable(scratch):
    said = []
    seconds = knob("MOAT_CLUSTER_S", SECONDS)
    first = knob("MOAT_CLUSTER_FIRST", by_tier(1, ci=2, soak=1))
    for seed in range(first, first + knob("MOAT_CLUSTER_SEEDS", SEEDS)):
        signal.alarm(seconds + 200)  # instead of the runner's
        calls, events, kinds = run_seed(scratch, seed, seconds)
        history.judge(calls, events)
        lost = sum(call.ended == math.inf for call in calls)
        said.append(f"seed {seed}: {len(calls)} calls, {lost} without answer, "
                    f"{dict(collections.Counter(kinds))}")
    return "; ".join(said)


def small_history():
    """One that is fine: [call], [event]."""
    a, calls = history.KEYS[0], []
    for at, (kind, value, expected, won, found, revision) in enumerate([
        ("put", b"1", None, True, None, 2),
        ("read", b"x", None, False, b"1", 2),
        ("swap", b"2", b"1", True, None, 3),
        ("swap", b"3", b"1", False, b"2", 3),
        ("put", b"4", None, True, None, None),
        ("read", b"y", None, False, b"4", 4),
    ]):
        call = history.Call(kind, a, value, expected)
        call.begun, call.ended = at, at + 0.5 if revision else math.inf
        call.won, call.found, call.revision = won, found, revision
        calls.append(call)
    return calls, [(2, a, b"1"), (3, a, b"2"), (4, a, b"4")]


# What the judge must find: the call, or None for the events, and what is changed there.
FLAWS = {
    "a stale read": lambda calls, events: calls[5].__dict__.update(revision=2, found=b"1"),
    "a read of what never was": lambda calls, events: calls[1].__dict__.update(found=b"0"),
    "a lost write": lambda calls, events: events.pop(1),
    "a write made twice": lambda calls, events: events.append((5, *events[0][1:])),
    "a write of nobody's": lambda calls, events: events.append((5, history.KEYS[0], b"5")),
    "a swap that should have failed": lambda calls, events: calls[2].__dict__.update(expected=b"0"),
    "a swap that should have worked": lambda calls, events: calls[3].__dict__.update(expected=b"2"),
    "a write that came too late": lambda calls, events: calls[4].__dict__.update(begun=7),
}


@test("the judge of these histories finds what is wrong with one")
def judge_judged(_):
    history.judge(*small_history())
    for flaw, make in FLAWS.items():
        calls, events = small_history()
        make(calls, events)
        try:
            history.judge(calls, events)
        except Failure:
            continue
        raise Failure(f"it does not see {flaw}")


SLOW_DISK = """
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* All files are, unless $TROUBLE_FILE names one. */
static int is_meant(int fd)
{
    char link[64], path[4096] = "";
    sprintf(link, "/proc/self/fd/%d", fd);
    const char *only = getenv("TROUBLE_FILE");
    return !only || (readlink(link, path, sizeof(path) - 1) > 0 && !strcmp(path, only));
}

/* While there is a file $TROUBLE, syncs wait; or fail, if something is in it. */
static int sync_with(long call, int fd)
{
    struct stat st;
    while (stat(getenv("TROUBLE"), &st) == 0 && is_meant(fd)) {
        if (st.st_size > 0) {
            errno = EIO;
            return -1;
        }
        usleep(2000);
    }
    return (int)syscall(call, fd);
}

int fsync(int fd) { return sync_with(SYS_fsync, fd); }
int fdatasync(int fd) { return sync_with(SYS_fdatasync, fd); }
"""


class Disk:
    """Makes the syncs of members hang or fail, each by a file of its own."""

    def __init__(self, scratch, cluster):
        needs_preload()
        if not shutil.which("cc"):
            raise LeftOut("there is no C compiler")
        library = scratch.sub("slow.so")
        command = ["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"]
        status, _, said = run(command, input=SLOW_DISK.encode())
        same(status, 0, said.decode())
        for member in cluster.members:
            member.trouble = scratch.sub(member.name + ".trouble")
            member.environment = {"LD_PRELOAD": library, "TROUBLE": member.trouble}

    @staticmethod
    def hangs(member, text=""):
        with open(member.trouble, "w", encoding="ascii") as f:
            f.write(text)

    @staticmethod
    def works(member):
        os.remove(member.trouble)


@test("a leader whose disk hangs gives up the lead, answers all the same, and takes part again when it works")
def disk_hangs(scratch):
    cluster = Cluster(scratch)
    disk = Disk(scratch, cluster)
    cluster.start()
    for _ in range(2):
        leader = cluster.leader()
        client = cluster.client(leader)
        client.put(b"a", b"before")
        disk.hangs(leader)
        # The next write is what hangs.
        call = client.method("/etcdserverpb.KV/Put").future(pb.PUT.encode(key=b"a", value=b"during"), timeout=60)
        cluster.members.remove(leader)
        other = cluster.client(cluster.leader())
        cluster.members.append(leader)
        wait_for(lambda c=other: c.value(b"a") == b"during", 20, "the write to be made by others")
        same(client.range(b"a", serializable=True).kvs[0].key, b"a")
        check(cluster.status(leader).leader not in (0, cluster.status(leader).header.member_id), "it leads")
        disk.works(leader)
        call.result()
        cluster.leader()
        cluster.same_data()


@test("a leader whose database hangs, while its log works, gives up the lead when writes have to wait for it",
      tier="ci")
def database_hangs(scratch):
    cluster = Cluster(scratch)
    disk = Disk(scratch, cluster)
    for member in cluster.members:
        member.environment["TROUBLE_FILE"] = os.path.realpath(member.data + "/moat/db")
    leader, other = cluster.start().leader(), cluster.client(cluster.follower())
    disk.hangs(leader)
    for _ in range(UNSTORED_MB + 2):
        other.put(b"a", bytes(1 << 20), timeout=30)
    check(cluster.leader() is not leader, "it leads")
    disk.works(leader)
    cluster.same_data()


@test("a member whose disk fails ends with a sentence, the others go on, and its next start is fine")
def disk_fails(scratch):
    cluster = Cluster(scratch)
    disk = Disk(scratch, cluster)
    cluster.start()
    member = cluster.follower()
    disk.hangs(member, "fail")
    cluster.client(cluster.leader()).put(b"a", b"1")
    check(member.process.wait(20) != 0, "its exit status")
    member.logs("server.stopping")
    cluster.client(cluster.leader()).put(b"a", b"2")
    disk.works(member)
    cluster.start_member(member)
    same(cluster.client(member).value(b"a"), b"2")
    cluster.same_data()


@test("a member whose disk is full stays, and has everything once there is room; the others take writes",
      tier="ci")
def disk_full(scratch):
    cluster = Cluster(scratch)
    member = cluster.members[0]
    member.data = scratch.tmpfs("disk", "size=320m") + "/data"
    cluster.start()
    if cluster.leader() is member:
        cluster.ctl()("move-leader", f"{cluster.member_id(cluster.members[1]):x}")
    filler = fill_disk(scratch.sub("disk"))
    client = cluster.client(cluster.members[1])
    value = os.urandom(800000)
    for n in range(100):
        client.put(b"k%d" % n, value, timeout=60)
    member.logs("no_space")
    os.remove(filler)
    member.must_live()
    cluster.leader()
    cluster.same_data()
    same(cluster.client(member).value(b"k99"), value)
