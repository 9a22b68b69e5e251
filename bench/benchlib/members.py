"""The rows about three members under load, with a faulty follower, and with a new member."""
import functools
import os
import signal
import statistics
import subprocess
import tempfile
import time

from . import disk, quiet
from .beside import PUTS, beside
from .cluster import SIZE, Cluster, Member
from .load import Failed, Figures, cost, disturbance
from .server import wait_for
from .session import Session

LOADS = {
    "put c1": "put -c 1",
    "put 10x10": "put -c 10 -m 10",
    "put 10x10 at a follower": "put -c 10 -m 10",
    "put c100": "put -c 100",
    "get 10x10": "range -c 10 -m 10 -B 256",
    "get 10x10 at a follower": "range -c 10 -m 10 -B 256",
    "get serializable 10x10 at a follower": "srange -c 10 -m 10 -B 256",
}
RENEWALS = dict.fromkeys(("lease renewal 10x10", "lease renewal 10x10 at a follower"), "renew -c 10 -m 10")
FAULTS = {
    "puts while a follower is suspended": signal.SIGSTOP,
    "puts while a follower is down": signal.SIGKILL,
}
SLOW_DISK = "puts while a follower has a slow disk"
SLOW_SYNC = """
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int fd) { usleep(100000); return syscall(SYS_fdatasync, fd); }
"""


def load_keys(cluster: Cluster) -> None:
    """Start a cluster that has the keys of the loads."""
    cluster.renew()
    cluster.settled()[0].fill("/bench/", 10000)


def grant_leases(cluster: Cluster) -> None:
    """Start a cluster that has the leases of the renewals."""
    cluster.renew()
    cluster.settled()[0].load("lease -n 10000 -c 10 -m 100")


def load(row: str, options: str, seconds: float, cluster: Cluster, r: int) -> Figures:
    """Run one round of a load."""
    leader, followers = cluster.settled()
    member = followers[0] if "follower" in row else leader
    return cost(member.load(f"{options} -t {seconds} -s {r}"))


def faulty_follower(how: int, seconds: float, cluster: Cluster, _: int) -> Figures:
    """Return the leader's put latency before and after a follower gets the signal."""
    leader, (follower, *_others) = cluster.settled()
    before = leader.load(f"{PUTS} -t {seconds}")
    try:
        if how == signal.SIGKILL:
            follower.kill()
        else:
            follower.process.send_signal(how)
        return disturbance(before, leader.load(f"{PUTS} -t {seconds}"))
    finally:
        if follower.started:
            follower.process.send_signal(signal.SIGCONT)
        else:
            follower.spawn()
        cluster.settled()


def slow_disk(seconds: float, cluster: Cluster, _: int) -> Figures:
    """Return the leader's put latency while each sync of a follower takes 100 ms."""
    library = os.path.join(cluster.home, "slow.so")
    if not os.path.exists(library):
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=SLOW_SYNC,
                       text=True, check=True)
    leader, (follower, *_others) = cluster.settled()
    lines = []
    for preload in (library, ""):
        follower.stop()
        follower.spawn(LD_PRELOAD=preload)
        wait_for(follower.revision, f"{follower.name} to start")
        leader.load(f"{PUTS} -t {seconds}")  # a start keeps the disk busy for a while
        lines.append(leader.load(f"{PUTS} -t {seconds}"))
    return disturbance(lines[1], lines[0])


def start_and_catch_up(member: Member, leader: Member) -> None:
    """Start a member, and wait until it serves the leader's revision."""

    def has_caught_up() -> bool:
        goal = leader.revision()
        time.sleep(0.02)
        return 0 < goal <= member.revision()

    member.spawn()
    wait_for(has_caught_up, f"{member.name} to catch up", 600)


def join(session: Session, home: str, cluster: Cluster) -> Figures:
    """Add a learner with its data in `home`, and remove it when it has caught up."""
    os.sync()
    leader, _ = cluster.settled()
    learner = Member(cluster, SIZE, home)
    learner.state = "existing"
    request = {"peerURLs": [learner.peer_url], "isLearner": True}
    added = []

    def catch_up() -> None:
        added.append(leader.call("/v3/cluster/member/add", request)["member"]["ID"])
        cluster.members.append(learner)
        start_and_catch_up(learner, leader)

    try:
        figures = beside(leader, PUTS, session.args.seconds, catch_up)
        leader.call("/v3/cluster/member/remove", {"ID": added[0]})
        return figures
    finally:
        learner.erase()
        del cluster.members[SIZE:]


def measure_new_member(session: Session, cluster: Cluster) -> None:
    """Measure one round of the transfer of the data to a new member.

    Each round has a new cluster, because the puts of a round could change whether the log is complete.
    """
    size = session.args.keys * disk.VALUE_BYTES
    row = f"puts while a new member receives {size / 1e6:g} MB"
    apart = f"{row} on another disk"

    def fill(_: Cluster) -> None:
        cluster.renew()
        began = time.monotonic()
        cluster.settled()[0].fill("/m/", session.args.keys, f"-v {disk.VALUE_BYTES}")
        os.sync()
        quiet.wait(thorough=True)  # the members remove the load's log files late
        if not cluster.is_moat:  # etcd refuses a new member until all members have been connected for 5 s
            time.sleep(max(0, began + 6 - time.monotonic()))

    def join_apart(*_: object) -> Figures:
        with tempfile.TemporaryDirectory(dir=session.args.other_disk) as home:
            return join(session, home, cluster)

    def join_and_copy(*_: object) -> Figures:
        figures = join(session, cluster.home, cluster)
        os.sync()
        with tempfile.TemporaryFile(dir=cluster.home, buffering=0) as file:
            floor = beside(cluster.settled()[0], PUTS, session.args.seconds,
                           lambda: disk.write_synced(file.fileno(), size))
            quiet.WATCH.before_freeing()
        return {**figures, "copying_ms": floor["during_ms"],
                "disk_ms": disk.write_ms(cluster.home, size)}

    session.prepare([row, apart], [cluster], fill)
    session.measure(apart, [cluster], join_apart, 1)
    session.measure(row, [cluster], join_and_copy, 1)
    cluster.erase()


def measure_repair(session: Session, cluster: Cluster) -> None:
    """Compare the repair of a follower's truncated database with adding a member."""
    args = session.args
    row = f"puts during the repair of {args.keys * disk.VALUE_BYTES / 1e6:g} MB"

    def fill(_: Cluster) -> None:
        cluster.create()
        for member in cluster.members:
            member.command = [*member.command, "--snapshot-count=10000"]
        cluster.start()
        leader = cluster.settled()[0]
        leader.fill("/m/", args.keys, f"-v {disk.VALUE_BYTES}")
        leader.load("put -P /others/ -n 40000 -c 10 -m 100")
        disk.wait_for_removals(cluster.home)
        if any(path.name == f"{1:016x}.seg" for path in disk.files(cluster.home)):
            raise Failed("a WAL is still complete, so the repair would need no peer")

    def repair(*_: object) -> Figures:
        join_ms = join(session, cluster.home, cluster)["took_ms"]
        leader, (follower, *_others) = cluster.settled()
        follower.stop()
        db = disk.database(follower.dir)
        os.truncate(db, db.stat().st_size // 2)
        os.sync()
        figures = beside(leader, PUTS, args.seconds, lambda: start_and_catch_up(follower, leader))
        db.with_name("db.damaged").unlink()  # or the member would refuse the next round's repair
        return {**figures, "join_ms": join_ms, "ratio": figures["took_ms"] / join_ms}

    session.prepare([row], [cluster], fill)
    session.measure(row, [cluster], repair)
    cluster.erase()


def memory(keys: int, cluster: Cluster, _: int) -> Figures:
    """Return the median member's memory."""
    try:
        cluster.renew()
        cluster.settled()[0].load(f"put -P /m/ -q -k {keys} -n {keys} -c 10 -m 100")
        time.sleep(2)
        each = [member.memory() for member in cluster.members]
        return {key: statistics.median(m[key] for m in each) for key in each[0]}
    finally:
        cluster.erase()


def measure(session: Session) -> None:
    """Measure all rows."""
    clusters = session.clusters()
    seconds, keys = session.args.seconds, session.args.million
    session.prepare([*LOADS, *FAULTS, SLOW_DISK], clusters, load_keys)
    for row, options in LOADS.items():
        session.measure(row, clusters, functools.partial(load, row, options, seconds))
    for row, how in FAULTS.items():
        session.measure(row, clusters, functools.partial(faulty_follower, how, seconds))
    # LD_PRELOAD has no effect on etcd, because Go does not call the C library.
    moats = [cluster for cluster in clusters if cluster.is_moat]
    session.measure(SLOW_DISK, moats, functools.partial(slow_disk, seconds))
    session.prepare(list(RENEWALS), clusters, grant_leases)
    for row, options in RENEWALS.items():
        session.measure(row, clusters, functools.partial(load, row, options, seconds))
    for cluster in clusters:
        cluster.erase()
    for _, cluster in session.turns(clusters, session.args.rounds):
        measure_new_member(session, cluster)
    measure_repair(session, moats[0])
    session.measure(f"memory of a member with {keys / 1e6:g}M keys", clusters,
                    functools.partial(memory, keys))
