"""Who a member is, through restarts, restores and moves: what its data say, as of a real etcd."""

import os
import shutil
import socket

from etcd import Ctl, Etcd
from harness import MOAT, check, free_port, has, peer, run, same, test
from member_identity import IGNORED, OTHER, URL, flags, identity, restart, snapshot_of

# What somebody may change, and what moat says has no effect.
CHANGES = [
    ([], []),
    (flags(token="U"), ["--initial-cluster-token"]),
    (flags(OTHER), ["--initial-advertise-peer-urls"]),
    ([*flags(), "--initial-cluster", f"m1={URL},m2={OTHER}"], ["--initial-cluster"]),
    ([*flags(), "--initial-cluster", f"m2={OTHER}"], []),
    ([*flags(), "--initial-cluster", "nonsense,"], ["--initial-cluster"]),
    ([*flags(), "--name", "renamed"], []),
    ([*flags(), "--initial-cluster-state", "existing"], []),
]


@test("other --initial-... flags, or another name, at a restart: the same member as in etcd 3.7")
def restarts(scratch):
    theirs = Etcd(scratch, "3.7", "etcd", f"http://127.0.0.1:{free_port()}")
    ours = scratch.server()
    for server in (theirs, ours):
        server.flags = flags()
        server.start()
        Ctl(server.url)("put", "a", "1")
    for changed, complaints in CHANGES:
        before = len(ours.log())
        same(restart(ours, changed), restart(theirs, changed), changed)
        said = [line for line in ours.log()[before:].splitlines() if IGNORED in line]
        same([line.split("flag=")[1].split()[0] for line in said], complaints, changed)
    return f"{len(CHANGES)} changes"


@test("a joining member names a peer that does not answer, and suggests no new cluster", tier="ci")
def silent_peer(scratch):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        said = scratch.server("--initial-cluster-state", "existing", "--name", "b",
                              "--initial-advertise-peer-urls", "http://127.0.0.1:1",
                              "--initial-cluster", f"a={url},b=http://127.0.0.1:1").sentence()
    has(said, f"{url} did not answer within 5 s")
    check("state=new" not in said, said)


@test("--initial-cluster-state=existing without data is refused, and nothing is made")
def existing(scratch):
    server = scratch.server("--initial-cluster-state", "existing")
    has(server.sentence(), "cannot fetch cluster info from peer urls: ", server.data, "has no data", "mounted", "--initial-cluster-state=new")
    check(not os.path.exists(server.data), "it made", server.data)


@test("a first start that cannot listen leaves nothing, as etcd's, so that another member may begin there")
def cannot_listen(scratch):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        url = f"http://127.0.0.1:{taken.getsockname()[1]}"
        server = scratch.server(*flags(), "--listen-peer-urls", url)
        has(server.sentence(), "the port is in use by another program")
    check(not os.path.exists(server.data), "it made", server.data)


@test("a restore with --data-dir alone, then the manifest of old: the member that it names")
def restore_alone(scratch):
    snapshot = snapshot_of(scratch)
    fresh = scratch.server(*flags(), data="fresh", log="fresh.log")
    fresh.start()
    wanted = identity(fresh)[:2]
    server = scratch.server(*flags())
    same(run([MOAT, "etcdutl", "snapshot", "restore", snapshot, "--data-dir", server.data])[0], 0)
    for _ in range(2):
        server.start()
        same(identity(server), (*wanted, "a\n1\n"))
        server.kill()
    check(IGNORED not in server.log(), server.log())


@test("restored beside the log of what was there before: refused until that is moved away")
def restore_beside_log(scratch):
    log = scratch.sub("log of its own")
    server = scratch.server("--wal-dir", log)
    for number in range(2):  # once from a snapshot of its own, once from one of restored data
        server.start()
        ctl = Ctl(server.url)
        ctl("put", "a", "stored")
        ctl("snapshot", "save", scratch.sub(f"snapshot{number}"))
        ctl("put", "a", "lost")
        server.stop()
        os.rename(server.data + "/moat", scratch.sub(f"old{number}"))
        command = [MOAT, "etcdutl", "snapshot", "restore", scratch.sub(f"snapshot{number}")]
        same(run([*command, "--data-dir", server.data])[0], 0)
        has(server.sentence(), "restored from a snapshot", "move the WAL away")
        os.rename(log, scratch.sub(f"log{number}"))
        server.start()
        same(Ctl(server.url)("get", "a", "--print-value-only"), "stored\n")
        server.kill()  # at once: what was begun is known all the same
        server.start()
        same(Ctl(server.url)("get", "a", "--print-value-only"), "stored\n")
        server.stop()


@test("a restore for a member with a name, URLs and token: it stays so, as with etcdutl and etcd 3.7")
def restore_chosen(scratch):
    snapshot = snapshot_of(scratch)
    theirs = Etcd(scratch, "3.7", "etcd", f"http://127.0.0.1:{free_port()}")
    ours = scratch.server()
    for server, utl in ((theirs, [peer("etcd-3.7/etcdutl")]), (ours, [MOAT, "etcdutl"])):
        command = [*utl, "snapshot", "restore", snapshot, "--data-dir", server.data, *flags()]
        same(run(command)[0], 0, command)
    for later in (["--name", "m1"], flags(OTHER)):
        same(restart(ours, later), restart(theirs, later), later)


@test("a data directory and its log may move; without its log it is refused, saying where that is")
def moves(scratch):
    server = scratch.server()
    server.start()
    Ctl(server.url)("put", "a", "1")
    before = identity(server)
    server.stop()
    moved = scratch.sub("moved")
    os.rename(server.data, moved)
    server.data = moved
    same(restart(server, []), before)
    server.stop()
    log = scratch.sub("log of its own")
    os.makedirs(log + "/lost+found")
    server.flags = ["--wal-dir", log]
    db, aside = moved + "/moat/db", scratch.sub("db")
    has(server.sentence(), f"{log} contains no write-ahead log", f"WAL in {moved}/moat/wal")
    os.rename(db, aside)  # the log alone has everything, too
    has(server.sentence(), f"{log} contains no write-ahead log", f"WAL in {moved}/moat/wal")
    check(not os.path.exists(db), "it made", db)
    os.rename(aside, db)
    shutil.copytree(moved + "/moat/wal", log, dirs_exist_ok=True)
    shutil.rmtree(moved + "/moat/wal")
    same(restart(server, server.flags), before)
    server.stop()
    server.flags = []
    has(server.sentence(), f"{moved}/moat/wal contains no write-ahead log", "--wal-dir")
