"""Members fail before, during and after the takeover. switch_load.py has the checks of the clients."""

import signal

from harness import WAIT_S, check, run, same, test
from preload import needs_preload
from switch_load import Load
from switching import Switching

# The takeover entry has an empty header, and then 12 bytes in field 20009.
KILL_AT_TAKEOVER_ENTRY = rb"""
#define _GNU_SOURCE
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pwrite64(int fd, const void *data, size_t n, off64_t offset)
{
    if (memmem(data, n, "\x00\xca\xe2\x09\x0c", 5))
        raise(SIGKILL);
    return syscall(SYS_pwrite64, fd, data, n, offset);
}
"""


def lose_last_etcd(cluster, stop):
    with Load(cluster) as load:
        cluster.swap(0)
        cluster.swap(1)
        same(cluster.etcd_leader(), 2)
        stop(2)
        load.progresses()
        cluster.start_member(2)
        same(cluster.etcd_leader(), 2)


@test("two moat members serve while the last etcd is stopped, and return the leadership to it", tier="ci")
def last_etcd_stops(scratch):
    cluster = Switching(scratch, "3.7").start()
    lose_last_etcd(cluster, cluster.stop)


@test("two moat members elect a leader when the last etcd is killed, and return the leadership to it")
def last_etcd_is_killed(scratch):
    cluster = Switching(scratch).start()
    lose_last_etcd(cluster, cluster.kill)


@test("if the leader dies and only moat has its last writes, the remaining etcd receives them and leads",
      tier="ci")
def longer_log(scratch):
    cluster = Switching(scratch, cuttable=True).start()
    with Load(cluster) as load:
        cluster.swap(0)
        cluster.cut(1)
        load.progresses(0, 2)
        cluster.kill(2)
        cluster.heal()
        same(cluster.etcd_leader(), 1)


@test("a member that misses the takeover entry gets it from the others, even after they have restarted",
      tier="ci")
def misses_the_entry(scratch):
    needs_preload()
    library = scratch.sub("kill.so")
    status, _, said = run(["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=KILL_AT_TAKEOVER_ENTRY)
    same(status, 0, said.decode())
    cluster = Switching(scratch, tls=True).start()
    late = cluster.members[2]
    with Load(cluster) as load:
        cluster.swap(0)
        cluster.swap(1)
        cluster.stop(2)
        load.progresses()  # m2 will be a follower
        late.environment = {"LD_PRELOAD": library}
        cluster.swap(2, wait=False)
        same(late.process.wait(WAIT_S), -signal.SIGKILL)
        late.environment, late.is_stopping = {}, True
        cluster.wait_for_takeover(finished=False)
        load.progresses()
        cluster.kill(0, 1)
        cluster.start_member(0, 1)
        check(not cluster.members[0].has_taken_over(finished=True), "m0 has cleaned up without m2")
        cluster.start_member(2)
        cluster.wait_for_takeover()


@test("after the takeover, members restart, and a new member joins by a snapshot transfer", tier="ci")
def afterwards(scratch):
    cluster = Switching(scratch, "3.6", tls=True, auth=True).start()
    with Load(cluster) as load:
        cluster.swap_all()
        cluster.stop(0)
        load.progresses()
        cluster.kill(1, 2)
        cluster.start_member(0, 1, 2)
        new = cluster.add(through=0, moat=True)
        cluster.members[new].logs("server.state_installed")
        cluster.kill(1)  # the quorum now needs the new member
