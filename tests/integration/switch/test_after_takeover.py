"""A cluster that was etcd 3.4 has each member's own password hashes, and logged passwords as plain text."""

import concurrent.futures
import contextlib
import threading
from pathlib import Path

import backuplab
import snapshots
from etcd import Ctl, Etcd
from harness import MOAT, check, free_port, has, run, same, test
from switching import AUTH, FAST, PASSWORD, Switching

ROOT = f"root:{PASSWORD}"
PLAIN = "a plain password"


def succeeds(*words):
    status, out, err = run([MOAT, *words])
    same(status, 0, (out + err).decode())


@test("comparisons, a running backup and a restore into etcd work after a switch from etcd 3.4", tier="ci")
def tools(scratch):
    cluster = Switching(scratch, auth=True, flags=["--experimental-initial-corrupt-check",
                                                   "--experimental-corrupt-check-time=1s"]).start()
    urls = [member.url for member in cluster.members]
    Path(scratch.sub("password")).touch(0o600)
    Path(scratch.sub("password")).write_text(PASSWORD, "ascii")
    backup = backuplab.Backup(scratch, ",".join(urls), "--user=root", "--password-file",
                              scratch.sub("password"))
    writer = backup.writer()
    for n, i in enumerate(cluster.leader_last()):
        cluster.swap(i)
        cluster.eventually(i, lambda client: client.put(b"key", b"value"))
        cluster.ctl(i, moat=True)("snapshot", "save", scratch.sub(f"{n}.db"))
    cluster.wait_for_takeover()
    cluster.stop(0)
    cluster.members[0].start()
    revision = cluster.eventually(0, lambda client: client.put(b"last", b"1")).header.revision
    cluster.same_data()
    succeeds("verify", "--endpoint", urls[0], "--user", ROOT, "--against", urls[1], "--against-user", ROOT)
    writer.confirms(revision)
    same(len(backup.timelines()), 1)
    backup("drill", "--key", backup.key)
    has(Ctl(backuplab.restored(backup, revision).url)("--user", ROOT, "get", "key"), "value")
    cluster.ctl(0, moat=True)("downgrade", "enable", "3.6")
    cluster.ctl(0, moat=True)("snapshot", "save", scratch.sub("3.db"))
    for n, version in ((0, "3.4"), (0, "3.6"), (3, "3.4"), (3, "3.6")):
        etcd = Etcd(scratch, version, f"back-{n}-{version}", f"http://127.0.0.1:{free_port()}")
        etcd.flags = FAST
        snapshots.restore("3.4" if version == "3.4" else "3.7", scratch.sub(f"{n}.db"), etcd)
        etcd.start()
        has(Ctl(etcd.url, "3.4")("--user", ROOT, "get", "key"), "value")
    cluster.same_data()


@test("only etcd's WAL has a plain password, even if the password changes during the takeover", tier="ci")
def passwords(scratch):
    cluster = Switching(scratch).start()
    first, *others = cluster.leader_last()
    member, finished = cluster.members[first], threading.Event()
    member.flags += ["--audit-log", member.data + "/audit"]
    cluster.swap(first)
    client = cluster.client(first)
    client.call(AUTH + "UserAdd", name="alice", password=PLAIN)

    def change():
        while not finished.is_set():
            with contextlib.suppress(client.grpc.RpcError):
                client.call(AUTH + "UserChangePassword", name="alice", password=PLAIN)

    cluster.swap(others[0])
    cluster.stop(others[1])
    cluster.leader()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for _ in range(4):
            pool.submit(change)
        try:
            cluster.swap(others[1])
            cluster.wait_for_takeover()
        finally:
            finished.set()
    cluster.stop(first)
    data = Path(member.data)
    has((data / "audit").read_text("utf-8"), "alice")
    same({str(path.parent.relative_to(data)) for path in data.rglob("*")
          if path.is_file() and PLAIN.encode() in path.read_bytes()}, {"etcd-backup/member/wal"})
    check(PLAIN not in member.log(), "the server's log has the password")
