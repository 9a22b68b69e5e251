"""The scrub finds damage that no client reads, a damaged WAL segment is trimmed, and doctor reports both."""

import mmap
import os
import re
import signal
from pathlib import Path

from cluster import Cluster
from diagnosis import FAST, Doctor
from harness import check, has, same, test, wait_for
from metrics_page import scrape
from preload import environment, faketime_library
from status_page import Web

OFTEN = "--scrub-interval=100ms"
NEVER = "--scrub-interval=0"
VALUE = b"a value that no client reads"
PAGE = 4096


def segment(server, number=1):
    return Path(f"{server.data}/moat/wal/{number:016x}.seg")


def overwrite(path, at, data):
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(data)


def damage(path):
    """Flip a bit in each copy of VALUE, and return the offset of the first."""
    places = wait_for(lambda: [m.start() for m in re.finditer(VALUE, path.read_bytes())], 30, "the value")
    with open(path, "r+b") as file:  # only once, because a repair renames the file
        for at in places:
            os.pwrite(file.fileno(), bytes([VALUE[0] ^ 1]), at)
    return places[0]


def fill(server, megabytes=0):
    """Five megabytes reach the second segment."""
    with server.client() as client:
        client.put(b"key", VALUE)
        for _ in range(megabytes):
            client.put(b"large", bytes(1 << 20))
        client.put(b"last", b"1")


def single(scratch, *flags, megabytes=0, **options):
    server = scratch.server(*flags, **options)
    server.start()
    fill(server, megabytes)
    return server


def restarts(server):
    server.stop()
    server.start()
    with server.client() as client:
        same((client.value(b"key"), client.value(b"last")), (VALUE, b"1"))


@test("the scrub finds damage in the newest WAL segment, which is trimmed and reported")
def newest_segment(scratch):
    server = single(scratch, OFTEN)
    at = damage(segment(server))
    server.logs("wal.damaged", str(segment(server)), "wal.repaired")
    offset = int(re.search(r"wal\.damaged.*offset\W+(\d+)", server.log())[1])
    check(0 < at - offset < 500, "the damage is at", at, "but the log says", offset)
    values = scrape(server.address).values
    same((values["moat_wal_damaged"], values["moat_wal_damage_total"]), (0, 1))
    doctor = Doctor(scratch, "--endpoints", server.url)
    doctor.finds("wal-repaired")
    Web(scratch, "--endpoints", server.url).shows("warnings", "damaged WAL segment")
    restarts(server)
    doctor.finds()


@test("the scrub finds WAL damage that is on the device but not in the page cache", tier="ci")
def below_the_cache(scratch):
    scratch.image("disk", "ext4", 400)
    server = single(scratch, OFTEN, megabytes=5, data="disk/data")
    with open(scratch.sub("disk.img"), "r+b") as file, mmap.mmap(file.fileno(), 0) as device:
        device[device.find(segment(server).read_bytes()[:PAGE]) + 200] ^= 1
    server.logs("wal.damaged", "wal.repaired")


@test("the scrub finds a damaged row, and doctor and the status page follow the repair", tier="ci")
def database(scratch):
    cluster = Cluster(scratch, 3, *FAST, OFTEN).start()
    leader, member = cluster.leader(), cluster.follower()
    fill(leader)
    damage(segment(member))  # so that the repair needs a peer
    member.logs("wal.repaired")
    others = [m for m in cluster.members if m is not member]
    for other in others:
        other.stop()
        other.flags += ["--snapshot-send-rate=1"]
    cluster.start_member(*others)
    cluster.caught_up(member)
    damage(Path(member.data, "moat/db"))
    member.logs("storage.damaged")
    doctor, web = Doctor(scratch, "--endpoints", leader.url), Web(scratch, "--endpoints", leader.url)
    same(doctor.finds("database-damaged")["where"], "member " + member.name)
    Doctor(scratch, "--endpoints", member.url).finds("database-damaged")
    web.shows("errors", "database is damaged")
    web.shows("members", "repairing its database")
    for other in others:
        other.stop()
        other.flags.pop()
    cluster.start_member(*others)
    member.logs("storage.repaired")
    doctor.finds("database-set-aside", "wal-repaired")
    os.remove(member.data + "/moat/db.damaged")
    doctor.finds("wal-repaired")


@test("doctor reports damage that its own hash request hits")
def hash_request(scratch):
    cluster = Cluster(scratch, 3, *FAST, NEVER).start()
    member = cluster.follower()
    fill(member)
    member.stop()
    cluster.start_member(member)
    damage(Path(member.data, "moat/db"))
    doctor = Doctor(scratch, "--endpoints", cluster.leader().url)
    check({"database-damaged", "database-set-aside"} & set(doctor.findings()), doctor.report)


@test("a follower gets a snapshot instead of the entries that the leader cannot read")
def for_follower(scratch):
    cluster = Cluster(scratch, 3, *FAST, NEVER).start()
    behind, *others = cluster.members
    behind.stop()
    fill(cluster.leader())
    cluster.caught_up(*others)
    for member in others:  # a restart empties the cache of entries
        member.stop()
    cluster.start_member(*others)
    for member in others:
        damage(segment(member))
    cluster.start_member(behind)
    has("".join(member.log() for member in others), "wal.damaged")
    cluster.same_data()


@test("a damaged segment with an uncommitted entry stays, and doctor reports it, until there is a quorum",
      tier="ci")
def uncommitted(scratch):
    cluster = Cluster(scratch, 2, "--election-timeout=2000", OFTEN).start()
    leader, follower = cluster.leader(), cluster.follower()
    put = cluster.client(leader).method("/etcdserverpb.KV/Put")
    follower.process.send_signal(signal.SIGSTOP)
    call = put.future(bytes([0x0A, len(VALUE)]) + VALUE)
    damage(segment(leader))
    follower.kill()
    leader.logs("wal.damaged")
    Doctor(scratch, "--endpoints", leader.url).finds("wal-damaged", "no-quorum")
    check(segment(leader).exists())
    call.cancel()
    cluster.start_member(follower)
    leader.logs("wal.repaired")
    cluster.same_data()


@test("a server starts with a damaged older segment whose entries are in its database")
def older_segment(scratch):
    server = single(scratch, megabytes=5)
    server.stop()
    damage(segment(server))
    server.start()
    server.logs("wal.damaged", "wal.repaired")
    restarts(server)
    check(not segment(server).exists())


UNREADABLE = rb"""
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int fd, void *to, size_t n, off64_t at)
{
    char link[64], path[4096] = "";
    sprintf(link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, getenv("UNREADABLE")))
        return errno = EIO, -1;
    return syscall(SYS_pread64, fd, to, n, at);
}

ssize_t pread(int fd, void *to, size_t n, off_t at) { return pread64(fd, to, n, at); }
"""


@test("a server starts whatever is wrong with an applied segment, a spare segment or another optional file")
def needless_files(scratch):
    def replace_with_link(path):
        path.unlink(missing_ok=True)
        path.symlink_to(path.name)  # opening it fails

    for name, spoil in (("header", lambda path: overwrite(path, 40, b"?")), ("link", replace_with_link),
                        ("short", lambda path: os.truncate(path, 2 * PAGE))):
        server = single(scratch, megabytes=5, data=name, log=name + ".log")
        server.stop()
        spoil(segment(server))
        for optional in ("wal/spare.0", "wal/pairing", "wal/runs.new", "index", "index.new"):
            replace_with_link(Path(server.data, "moat", optional))
        server.start()
        server.logs("wal.damaged", str(segment(server)), "wal.repaired")
        restarts(server)
        check(not os.path.lexists(segment(server)))
        server.stop()


@test("an unreadable segment prevents a start only if it is needed, and then the error has advice")
def unreadable_segment(scratch):
    server = single(scratch, megabytes=5)
    server.stop()
    preload = environment(scratch.sub("unreadable.so"), UNREADABLE)
    server.environment = {**preload, "UNREADABLE": segment(server, 2).name}
    has(server.sentence(), str(segment(server, 2)), "input/output error", "snapshot restore")
    server.environment = {**preload, "UNREADABLE": segment(server).name}
    server.start()
    server.logs("wal.damaged", "wal.repaired")
    restarts(server)


@test("a server does not start if its newest segment is damaged, missing, or lacks its last batches")
def shortened(scratch):
    server = single(scratch, megabytes=5)
    for _ in range(50):
        fill(server)
    server.stop()
    newest = segment(server, 2)
    with open(newest, "rb") as file:
        intact = file.read(4 << 20)
    for at, said in ((0, "header"), (PAGE, "a later batch follows"),
                     ((intact.rindex(VALUE) - PAGE // 2) // PAGE * PAGE, "a later batch follows")):
        overwrite(newest, at, bytes(PAGE))
        has(server.sentence(), said)
        overwrite(newest, 0, intact)
    os.rename(newest, scratch.sub("away"))
    has(server.sentence(), "the WAL ends at entry")
    os.rename(scratch.sub("away"), newest)
    server.start()
    restarts(server)


@test("doctor reports a scrub that is a day late, unless the scrub is disabled")
def overdue(scratch):
    library = faketime_library("libfaketimeMT")
    clock = Path(scratch.sub("clock"))

    def advance(hours):
        Path(scratch.sub("next")).write_text(f"+{hours}h\n", "ascii")
        os.rename(scratch.sub("next"), clock)

    advance(0)
    faked = {"LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
             "DONT_FAKE_MONOTONIC": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    disabled = single(scratch, NEVER, environment=faked, data="disabled", log="disabled.log")
    server = single(scratch, environment=faked)
    server.logs("storage.scrubbed")
    doctor = Doctor(scratch, "--endpoints", server.url)
    advance(47)
    doctor.finds("clock-skew")
    advance(49)
    doctor.finds("scrub-overdue", "clock-skew")
    Doctor(scratch, "--endpoints", disabled.url).finds("clock-skew")
    check("storage.scrubbed" not in disabled.log())
