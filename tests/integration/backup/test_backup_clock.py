"""`moat backup` when a clock jumps."""

import json
import os
from pathlib import Path

from backup_faults import add_compacted_base
from backup_format import Reader
from backuplab import Backup, contents, restored
from harness import MOAT, check, has, run, same, test, wait_for, without_sanitizers
from mailbox_peer import clock
from preload import needs_preload

# Every clock advances in steps of 100 ms.
COARSE_CLOCK = b"""
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t id, struct timespec *now)
{
    int result = syscall(SYS_clock_gettime, id, now);
    now->tv_nsec -= now->tv_nsec % 100000000;
    return result;
}
"""


class Clocked(Backup):
    """A backup of a new server. Its commands share a clock, which can be set while they run."""

    def __init__(self, scratch, offset):
        self.server = scratch.server()
        self.server.start()
        self.client = self.server.client()
        self.clock_file = Path(scratch.sub("clock"))
        self.set_clock(offset)
        faked = {**clock(offset), "FAKETIME_TIMESTAMP_FILE": str(self.clock_file), "FAKETIME_NO_CACHE": "1"}
        del faked["FAKETIME"]
        faked["LD_PRELOAD"] = faked["LD_PRELOAD"].replace("libfaketime.", "libfaketimeMT.")
        super().__init__(scratch, self.server.url, environment=faked)

    def set_clock(self, offset):
        new = self.clock_file.with_suffix(".new")
        new.write_text(offset, "ascii")
        new.replace(self.clock_file)

    def user(self, *words):
        same(run([MOAT, "ctl", "--endpoints", self.server.url, "user", *words])[0], 0)

    def put(self):
        return self.client.put(b"key", os.urandom(8)).header.revision

    def restore(self, *flags):
        return json.loads(self("restore", "--key", self.key, "--out", "/dev/null", "-w", "json", *flags))

    def status(self):
        return json.loads(self.run("status", "-w", "json")[1])


@test("marks that are written within one millisecond get different names")
def same_millisecond(scratch):
    server = scratch.server()
    server.start()
    library = scratch.sub("coarse.so")
    needs_preload()
    without_sanitizers("fake the clock")
    same(run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=COARSE_CLOCK)[0], 0)
    backup = Backup(scratch, server.url, environment={"LD_PRELOAD": library})
    for number in range(5):
        same(run([MOAT, "ctl", "--endpoints", server.url, "role", "add", f"role{number}"])[0], 0)
        backup.once()


@test("after the clock is set back a little, the timeline continues, and a deleted user stays deleted")
def small_step(scratch):
    backup = Clocked(scratch, "+50")
    backup.user("add", "gone:secret")
    backup.once()
    backup.set_clock("+0")
    backup.user("delete", "gone")
    backup.once()
    same(backup.restore()["users"], 0)
    same(len(backup.timelines()), 1)


@test("a running writer whose clock is set back far begins one new timeline, and loses nothing")
def large_step(scratch):
    backup = Clocked(scratch, "+400d")
    backup.user("add", "gone:secret")
    writer = backup.writer()
    writer.confirms(backup.put())
    backup.set_clock("+0")
    backup.user("delete", "gone")
    last = [backup.put() for _ in range(5)][-1]
    writer.logs("backup.timeline_ended", "check this machine's clock")
    writer.until(lambda: len(backup.timelines()) == 2, "a base in the new timeline")
    writer.stop()
    for flags in ([], ["--time", "0s"]):
        found = backup.restore(*flags)
        same((found["revision"], found["users"]), (last, 0), flags)
    same(backup.status()["findings"], [])
    has(backup("status"), "the writer's clock was set back")

    # The next start continues the new timeline, and does not mistake the old one for a second writer.
    last = backup.put()
    log = backup.once()
    check("timeline_ended" not in log and "other_writer" not in log, log)
    same(backup.restore()["revision"], last)
    Reader(scratch, backup.dir, backup.key)

    # Damage in the old timeline is not the lost end of the new one.
    Path(backup.path(backup.objects("log")[-1])).write_bytes(b"damaged")
    same(backup.restore()["revision"], last)


@test("a timeline with times in the future is named for --time, and leaves no gap when the next is pruned")
def future_timeline(scratch):
    backup = Clocked(scratch, "+0")
    for offset in ("+0", "+5d", "+1d"):
        backup.set_clock(offset)
        backup.put()
        backup.once()
    has(backup.run("restore", "--key", backup.key, "--out", "/dev/null", "--time", "0s")[2],
        "also has that time")
    add_compacted_base(backup, backup.client)
    backup("prune", "--keep", "0")
    same((len(backup.timelines()), backup.status()["findings"]), (2, []))


@test("the timeline of a restored cluster is the current one, although the clock was set back")
def restored_cluster(scratch):
    backup = Clocked(scratch, "+3h")
    backup.put()
    backup.once()
    for number, offset in enumerate(("+2h", "+1h")):
        other = scratch.server(f"--initial-cluster-token={number}", data=f"d{number}", log=f"{number}.log")
        other.start()
        revision = other.client().put(b"cluster", b"%d" % number).header.revision
        backup.set_clock(offset)
        backup.once("--endpoints", other.url)
        same(contents(restored(backup, revision).client()), contents(other.client()))
    same((len(backup.timelines()), backup.status()["findings"]), (3, []))


@test("a clock that was years behind for a while does not make prune delete the revisions before it")
def pruning(scratch):
    backup = Clocked(scratch, "+0")
    backup.once()
    first = backup.put()
    wanted = contents(backup.client)
    backup.set_clock("-10y")
    backup.once("--base-every", "100000h")
    second = backup.put()
    backup.once("--base-every", "100000h")
    backup.client.compact(second, physical=True)
    backup.once()
    backup.set_clock("+0")
    backup.once()
    backup("prune")
    same(contents(restored(backup, first).client()), wanted)


@test("when a second writer with a fast clock stops, restores follow the remaining writer")
def two_writers(scratch):
    backup = Clocked(scratch, "+0")
    remaining = backup.writer()
    correct = backup.environment
    backup.environment = {**correct, "FAKETIME": "+1h"}
    fast = backup.writer()
    backup.environment = correct
    remaining.until(lambda: len(backup.timelines()) == 2, "a timeline for each writer")
    fast.confirms(backup.put())
    fast.stop()
    last = backup.put()
    remaining.until(lambda: backup.status()["last_revision"] == last, "the remaining writer's revision")
    same(backup.restore()["revision"], last)


@test("a failed drill is shown, although the clock was set back after the last drill had passed")
def drills(scratch):
    backup = Clocked(scratch, "+0")
    backup.once()
    backup("drill", "--key", backup.key)
    backup.set_clock("-1d")
    for scratch_dir, passed in (("missing", False), (".", True)):
        status, _, said = backup.run("drill", "--key", backup.key, "--scratch-dir", scratch_dir)
        same((status == 0, backup.status()["last_drill"]["passed"]), (passed, passed), said)
        has(said, "check this machine's clock")


@test("many leases that expire together in a restored cluster are not mistaken for another restore")
def mass_expiry(scratch):
    backup = Clocked(scratch, "+0")
    for lease in range(1, 301):
        backup.client.call("/etcdserverpb.Lease/LeaseGrant", id=lease, ttl=3600)
        backup.client.put(b"k%d" % lease, b"v", lease=lease)
    backup.once()
    server = scratch.server(data="new", log="new.log",
                            environment={**backup.environment, "FAKETIME_DONT_FAKE_MONOTONIC": "0"})
    backup("restore", "--key", backup.key, "--data-dir", server.data, "--bump-revision", "0")
    server.start()
    backup.once("--endpoints", server.url)
    backup.set_clock("+2h")
    wait_for(lambda: not contents(server.client()), 60, "the leases to expire")
    log = backup.once("--endpoints", server.url)
    check("timeline_ended" not in log, log)
