"""`moat backup restore`: snapshots that etcd starts on, data directories, and damaged backups."""

import glob
import json
import os
import re
import shlex
import shutil
import signal
import stat
import time
from datetime import datetime, timezone

import backuplab
from backup_contents import LEASE, contents, etcd_on, revision_of
from cluster import TOKEN, Cluster
from etcd import Ctl, Etcd
from harness import MOAT, Client, LeftOut, check, free_port, has, run, same, test

BILLION = 1000000000


class Backup(backuplab.Backup):
    """Each `once` adds one log, so the tests know what the objects hold."""

    def __init__(self, scratch, url, *flags, name="backup"):
        super().__init__(scratch, url, *flags, name=name)
        self.work = scratch.sub(name + "-work")  # has no backup.yaml, as after a disaster
        os.mkdir(self.work)

    def files(self, pattern):
        return sorted(glob.glob(f"{self.dir}/*/{pattern}"))

    def attempt(self, *flags, key=None, **options):
        words = [MOAT, "backup", "restore", self.dir, "--key", key or self.key, *map(str, flags)]
        status, out, said = run(words, cwd=self.work, **options)
        return status, out.decode(), said.decode()

    def restore(self, *flags):
        status, out, said = self.attempt(*flags, "-w", "json")
        same(status, 0, said)
        return json.loads(out)

    def refused(self, *flags, status=1, key=None):
        before = os.listdir(self.work)
        found, out, said = self.attempt(*flags, key=key)
        same((found, out), (status, ""), said)
        same(os.listdir(self.work), before, "files after a failure")
        return said

    def sub(self, name):
        return os.path.join(self.work, name)


def ttl_of(client, lease):
    return client.call(LEASE + "TimeToLive", id=lease).granted


def write(client, lease):
    """Make every kind of revision, and return the last."""
    client.call(LEASE + "Grant", id=lease, ttl=1000 + lease)
    client.call(LEASE + "Grant", id=lease + 100, ttl=900)
    client.put(b"counter", b"%d" % lease)
    client.put(b"empty/%d" % lease)
    client.put(b"\0\xff/%d" % lease, os.urandom(70000))
    client.put(b"leased/%d" % lease, b"x", lease=lease)
    client.put(b"revoked", b"x", lease=lease + 100)
    client.txn(success=[{"put": {"key": b"t/%d" % i, "value": b"%d" % lease}} for i in (3, 1, 2)])
    client.call(LEASE + "Revoke", id=lease + 100)
    return client.delete(b"t/1", range_end=b"t/3").header.revision


def started(scratch, kind, name="source"):
    if kind == "moat":
        server = scratch.server(data=name, log=name + ".log")
    else:
        server = Etcd(scratch, kind, name, f"http://127.0.0.1:{free_port()}")
    server.start()
    return server, Client(server.url.removeprefix("http://"))


def hash_of(client, revision):
    return client.call("/etcdserverpb.Maintenance/HashKV", revision=revision).hash


def hash_of_file(path):
    status, out, said = run([MOAT, "etcdutl", "hashkv", path, "-w", "json"])
    same(status, 0, said.decode())
    return json.loads(out)["hash"]


def etcd_starts_on_a_restore(scratch, source, targets):
    server, client = started(scratch, source)
    Ctl(server.url)("user", "add", "before:secret")
    client.compact(write(client, 1) - 2, physical=True)
    backup = Backup(scratch, server.url)
    backup.once()
    Ctl(server.url)("user", "add", "after:secret")
    last = write(client, 2)
    backup.once()
    write(client, 3)
    backup.once()
    facts = backup.restore("--revision", last, "--out", "at.db")
    same(facts["revision"], last)
    same(stat.S_IMODE(os.stat(backup.sub("at.db")).st_mode), 0o600)
    same(os.listdir(backup.work), ["at.db"])
    same("/meta/" in facts["metadata"]["object"], source == "moat", "the source of users")
    for version in targets:
        etcd, restored = etcd_on(scratch, version, backup.sub("at.db"))
        same(revision_of(restored), last)
        for revision in range(facts["compact_revision"], last + 1):
            same(contents(restored, revision), contents(client, revision), f"revision {revision}")
        same([ttl_of(restored, lease) for lease in (1, 2, 3)], [1001, 1002, 0])
        same(Ctl(etcd.url)("user", "list").split(), ["after", "before"][source != "moat" :])
        restored.call(LEASE + "Revoke", id=2)
        same((restored.value(b"leased/1"), restored.value(b"leased/2")), (b"x", None))


@test("etcd 3.7 and 3.4 start on a revision of moat, with its keys, history, leases and users")
def from_moat(scratch):
    etcd_starts_on_a_restore(scratch, "moat", ["3.7", "3.4"])


@test("etcd 3.7 starts on a revision of etcd 3.7, with the users of the base")
def from_etcd_37(scratch):
    etcd_starts_on_a_restore(scratch, "3.7", ["3.7"])


@test("etcd 3.4 starts on a revision of etcd 3.4, with the users of the base")
def from_etcd_34(scratch):
    etcd_starts_on_a_restore(scratch, "3.4", ["3.4"])


@test("every revision restores exactly, also those before the base, and --time selects one")
def every_revision(scratch):
    server, client = started(scratch, "moat")
    write(client, 1)
    backup = Backup(scratch, server.url)
    backup.once()
    middle = write(client, 2)
    backup.once()
    then = datetime.now(timezone.utc).isoformat()
    time.sleep(0.01)  # arrival times are in milliseconds
    last = write(client, 3)
    backup.once()
    for revision in range(1, last + 1):
        backup.restore("--revision", revision, "--out", revision)
        same(hash_of_file(backup.sub(str(revision))), hash_of(client, revision), revision)
    same(backup.restore("--time", then, "--out", "then.db")["revision"], middle)
    same(backup.restore("--out", "newest.db")["revision"], last)
    has(backup.refused("--revision", last + 1, "--out", "no.db"), str(last))
    said = backup.attempt("--time", "2001-01-01 14:02", "--out", "no.db", env={"TZ": "EET-2"})[2]
    has(said, "--time means 2001-01-01 14:02:00 UTC (local time: 2001-01-01 16:02:00 +0200)\n", "not go back")
    has(backup.refused("--time", "2999-01-01 14:02", "--out", "no.db", status=2),
        "invalid --time: 2999-01-01 14:02:00 UTC is in the future", "A time without a zone is in UTC")
    has(backup.attempt("--time", "0s", "--out", "/dev/null")[2], "warning: ", "was following the cluster")
    status, out, _ = run([MOAT, "backup", "restore", "--key", backup.key, "--out", "-"], cwd=backup.home)
    with open(backup.sub("newest.db"), "rb") as f:
        check(status == 0 and out == f.read(), "standard output has the snapshot and nothing else")

    # The lease of "revoked" had ended before the base was taken.
    status, out, _ = backup.attempt("--revision", 6, "--compact", "--out", "early.db")
    has(out, "Restored revision 6 ", "later than the restored revision", "lacks the TTL of 1 lease")
    _, restored = etcd_on(scratch, "3.7", backup.sub("early.db"))
    same((revision_of(restored), contents(restored)), (6, contents(client, 6)))
    same((ttl_of(restored, 1), ttl_of(restored, 101)), (1001, 60))
    has(restored.refused(restored.range, b"counter", revision=5)[1], "compacted")


def cluster_flags(cluster):
    members = ",".join(f"{m.name}={m.peer_url}" for m in cluster.members)
    return ["--initial-cluster", members, "--initial-cluster-token", TOKEN]


@test("a whole cluster starts on restored data directories, at a higher revision and without alarms")
def whole_cluster(scratch):
    server, client = started(scratch, "moat")
    backup = Backup(scratch, server.url)
    backup.once()
    last = write(client, 1)
    alarm = {"member": client.status().header.member_id, "alarm": 1}
    client.call("/etcdserverpb.Maintenance/Alarm", action=1, **alarm)
    backup.once()
    cluster = Cluster(scratch)
    facts = backup.restore("--data-dir", "new", *cluster_flags(cluster))
    same((facts["start_revision"], facts["alarms_dropped"]), (last + BILLION, 1))
    same(sorted(os.listdir(backup.sub("new"))), ["m1", "m2", "m3"])
    for member in cluster.members:
        member.data = backup.sub("new/" + member.name)
    # A member that is restored alone must match the others.
    status, out, said = backup.attempt("--data-dir", "alone", "--name", "m3", *cluster_flags(cluster))
    same(status, 0, said)
    has(out, f"--revision {last} --bump-revision {BILLION}", "alarms are not restored")
    cluster.members[2].data = backup.sub("alone")
    cluster.start()
    for member in cluster.members:
        same(contents(cluster.client(member)), contents(client))
    restored = cluster.client(cluster.members[2])
    has(restored.refused(restored.range, b"counter", revision=last)[1], "compacted")
    same(ttl_of(restored, 1), 1001)
    same(restored.put(b"counter", b"new").header.revision, last + BILLION + 1)
    cluster.same_data()
    has(backup.refused("--data-dir", "new", *cluster_flags(cluster)), "new/m1", "a server is using it")


@test("a cluster that was restored can be backed up and restored again, past all revisions of both")
def restored_twice(scratch):
    server, client = started(scratch, "moat")
    backup = Backup(scratch, server.url)
    backup.once()
    last = write(client, 1)
    backup.once()
    wanted = contents(client)
    backup.restore("--data-dir", scratch.sub("second"))
    second, client = started(scratch, "moat", "second")
    backup.once("--endpoints", second.url)
    # No row has the bumped revision.
    same(backup.restore("--out", "bumped.db")["revision"], last + BILLION)
    for version in ("3.4", "3.7"):
        _, restored = etcd_on(scratch, version, backup.sub("bumped.db"))
        same((revision_of(restored), contents(restored)), (last + BILLION, wanted))
    newest = write(client, 2)
    backup.once("--endpoints", second.url)
    backup.restore("--out", "newest.db")
    same(hash_of_file(backup.sub("newest.db")), hash_of(client, newest))

    same(backup.restore("--revision", last, "--data-dir", "third")["start_revision"], last + 2 * BILLION)
    one = ["--revision", last, "--data-dir", "one", "--name", "m1", *cluster_flags(Cluster(scratch))]
    has(backup.refused(*one), f"--bump-revision {2 * BILLION}")
    backup.restore("--revision", last, "--data-dir", scratch.sub("plain"), "--bump-revision", 0)
    _, restored = started(scratch, "moat", "plain")
    same((revision_of(restored), len(contents(restored, 2))), (last, 1))


def edit(change):
    def apply(path):
        with open(path, "rb") as f:
            data = f.read()
        os.remove(path)
        with open(path, "wb") as f:
            f.write(change(data))

    return apply


def flip(at):
    return edit(lambda data: data[:at] + bytes([data[at] ^ 1]) + data[at:][1:])


def replace_by(other):
    with open(other, "rb") as f:
        data = f.read()
    return edit(lambda _: data)


def damages(backup, stranger, pattern):
    """Pairs of a way to damage an object and a pattern for the cause."""
    return [
        (edit(lambda data: data[: len(data) - 9]), "truncated|bytes"),
        (edit(lambda data: b""), "truncated|empty|bytes"),
        (flip(-20), "altered"),
        (flip(40), "altered|forged"),
        (replace_by(backup.files(pattern)[0]), "another object|renamed|copy|altered|bytes"),
        (replace_by(stranger.files(pattern)[0]), "forged|altered|bytes"),
    ]


def suggested(backup, said, lead="To restore that revision"):
    """Run the command that the message offers."""
    words = shlex.split(said.split(lead)[1].splitlines()[1])
    status, out, said = run([MOAT, *words[1:], "-w", "json"], cwd=backup.work)
    same(status, 0, said.decode())
    facts = json.loads(out)
    found = hash_of_file(backup.sub(facts["out"]))
    os.remove(backup.sub(facts["out"]))
    return facts["revision"], found


def damaged(backup, path, damage, *flags):
    """Return the message of a restore that must fail, and the result of the command that it offers."""
    shutil.copy(path, backup.scratch.sub("intact"))
    damage(path)
    said = backup.refused("--out", "it's.db", *flags)
    offered = suggested(backup, said)
    shutil.move(backup.scratch.sub("intact"), path)
    return said, offered


def three_logs(scratch):
    server, client = started(scratch, "moat")
    backup, stranger = Backup(scratch, server.url), Backup(scratch, server.url, name="stranger")
    ends = []
    for lease in (1, 2, 3, 4):
        ends.append(write(client, lease))
        backup.once()
        if lease <= 2:
            stranger.once()
    return client, backup, stranger, ends


@test("a missing, truncated, altered, swapped or forged log gives the cause and the last revision", tier="ci")
def damaged_logs(scratch):
    client, backup, stranger, ends = three_logs(scratch)
    *_, middle, newest = backup.files("log/*")
    for path, last in ((middle, ends[1]), (newest, ends[2])):
        for damage, cause in damages(backup, stranger, "log/*"):
            said, offered = damaged(backup, path, damage)
            has(said, os.path.basename(path), f"can be restored is {last}")
            check(re.search(cause, said), cause, "is not in", said)
            same(offered, (last, hash_of(client, last)))
    said, offered = damaged(backup, middle, os.remove)
    has(said, f"{ends[1] + 1} to {ends[2]}", "missing", f"can be restored is {ends[1]}")
    same(offered, (ends[1], hash_of(client, ends[1])))
    lost_ms = int(os.path.basename(middle).split("-")[2])
    in_gap = datetime.fromtimestamp((lost_ms - 1) / 1000, timezone.utc).isoformat()
    said, offered = damaged(backup, middle, os.remove, "--time", in_gap)
    has(said, "cannot tell which revision")
    same(offered, (ends[1], hash_of(client, ends[1])))
    now = datetime.now(timezone.utc).isoformat()
    for damage in (flip(-20), flip(40)):
        same(damaged(backup, newest, damage, "--time", now)[1][0], ends[2])
    has(backup.refused("--out", "no.db", key=stranger.key, status=2), "wrong key")
    # The offered command must reach the same cluster, and must show no password.
    os.remove(middle)
    said = backup.refused("--to-cluster", "--prefix=t/", "--yes", "--endpoints=127.0.0.1:1,127.0.0.1:2",
                          "--user=ann:secret", "--command-timeout=90s")
    has(said, "--endpoints 127.0.0.1:1 --endpoints 127.0.0.1:2", "--user ann ", "--command-timeout 1m30s")
    check("secret" not in said and "--yes" not in said, said)


@test("a damaged base is bypassed with an older one, and otherwise the restore fails with the cause")
def damaged_bases(scratch):
    client, backup, stranger, _ = three_logs(scratch)
    backup.once("--base-every", "1ms")
    last = write(client, 5)
    backup.once()
    for pattern in ("base/*.000000", "base/*.manifest"):
        _, path = backup.files(pattern)
        shutil.copy(path, scratch.sub("intact"))
        for damage, cause in damages(backup, stranger, pattern):
            damage(path)
            status, _, said = backup.attempt("--out", "at.db")
            same(status, 0, said)
            has(said, os.path.basename(path))
            check(re.search(cause, said), cause, "is not in", said)
            same(hash_of_file(backup.sub("at.db")), hash_of(client, last))
            os.remove(backup.sub("at.db"))
            replace_by(scratch.sub("intact"))(path)
    older, newer = backup.files("base/*.000000")
    os.remove(newer)
    flip(-1)(older)
    said = backup.refused("--data-dir", "no/such")
    has(said, os.path.basename(older), os.path.basename(newer), "missing", "altered")


@test("a restore does not fall back to an older timeline when the newest one is damaged")
def damaged_timeline(scratch):
    server, client = started(scratch, "moat")
    backup = Backup(scratch, server.url)
    last = write(client, 1)
    backup.once()
    other = scratch.server(data="other", log="other.log")
    backup.restore("--data-dir", other.data)
    other.start()
    older = set(backup.files("base/*"))
    backup.once("--endpoints", other.url)
    for path in set(backup.files("base/*")) - older:
        said, offered = damaged(backup, path, flip(40))
        has(said, os.path.basename(path))
        same(offered, (last, hash_of(client, last)))


@test("damaged users and roles fail the restore, unless older ones are accepted")
def damaged_metadata(scratch):
    server, client = started(scratch, "moat")
    backup = Backup(scratch, server.url)
    backup.once()
    last = write(client, 1)
    Ctl(server.url)("user", "add", "late:secret")
    backup.once()
    same(backup.restore("--out", "/dev/null")["users"], 1)
    flip(-1)(backup.files("meta/*")[-1])
    said = backup.refused("--out", "at.db")
    has(said, "/meta/", "altered", f"can be restored is {last - 1}")
    same(suggested(backup, said)[0], last - 1)
    same(suggested(backup, said, "older users"), (last, hash_of(client, last)))


@test("a deleted user does not come back unnoticed when a meta object is deleted")
def deleted_metadata(scratch):
    server, client = started(scratch, "moat")
    ctl = Ctl(server.url)
    ctl("user", "add", "gone:secret")
    backup = Backup(scratch, server.url)
    backup.once()
    last = write(client, 1)
    ctl("user", "delete", "gone")
    backup.once()
    lost = backup.files("meta/*")[-1]
    os.remove(lost)
    said = backup.refused("--out", "at.db")
    has(said, os.path.basename(lost), "which is missing")
    same(suggested(backup, said)[0], last - 1)
    same(backup.restore("--older-metadata", "--out", "/dev/null")["users"], 1)
    has("".join(backup.run("drill", "--key", backup.key, "--no-compare")[1:]), "which is missing")

    # One run of the writer stores two copies at the same revision, and deletes its older marks.
    newest = write(client, 2)
    writer = backup.writer()
    writer.until(lambda: f"/{newest:019}-" in backup.files("meta/*")[-1], "a meta object")
    lost = backup.files("meta/*")[-1]
    then = datetime.now(timezone.utc).isoformat()
    ctl("user", "add", "new:secret")
    writer.stop()
    for path in [lost, *(path for path in backup.files("mark/*") if f"/{newest:019}-" in path)]:
        os.remove(path)
    has(backup.refused("--revision", last, "--out", "at.db"), "which is missing")
    has(backup.refused("--time", then, "--out", "at.db"), os.path.basename(lost))
    same(backup.restore("--out", "/dev/null")["users"], 1)


@test("a restore replaces no file, and explains mistakes in its flags")
def mistakes(scratch):
    server, _ = started(scratch, "moat")
    backup = Backup(scratch, server.url)
    has(backup.refused("--out", "at.db"), "the backup is empty")
    backup.once()
    has(backup.refused("--out", backup.key), "already exists")
    has(backup.refused("--out", "no/at.db"), "no/at.db", "No such file")
    has(backup.refused("--out", "at.db", "--scratch-dir", "none"), "none", "--scratch-dir")
    pair = "a=http://a:2380,b=http://b:2380"
    for flags, words in (
        ([], "give one of --out"),
        (["--out", "."], "is a directory"),
        (["--out", "a", "--data-dir", "b"], "only one"),
        (["--out", "a", "--revision", "0"], "at least 1"),
        (["--out", "a", "--revision", "1", "--time", "1h"], "not both"),
        (["--out", "a", "--time", ""], "--time is empty"),
        (["--out", "a", "--time", "noon"], "noon"),
        (["--out", "a", "--prefix", "/a"], "only be used with --to-cluster"),
        (["--data-dir", "a", "--bump-revision", "5", "--mark-compacted=false"], "--mark-compacted"),
        (["--data-dir", "a", "--name", "c", "--initial-cluster", pair], 'local name "c"'),
        (["--data-dir", "a", "--initial-cluster", "../" + pair], "cannot name a directory"),
    ):
        has(backup.refused(*flags, status=2), words)


@test("a full disk is named, and leaves no part of a snapshot or of the data directories")
def full_disk(scratch):
    small = scratch.tmpfs("small", "size=1m")
    server, client = started(scratch, "moat")
    for i in range(3):
        client.put(b"%d" % i, b"x" * 700000)
    backup = Backup(scratch, server.url)
    backup.once()
    elsewhere = ["--scratch-dir", scratch.path]
    has(backup.refused("--out", small + "/at.db"), "no space left", "--scratch-dir")
    has(backup.refused("--out", small + "/at.db", *elsewhere), "no space left", "at.db")
    # The first member is complete when the second fails.
    os.mkdir(backup.sub("new"))
    os.symlink(small, backup.sub("new/m2"))
    has(backup.refused("--data-dir", "new", *cluster_flags(Cluster(scratch))), "new/m2", "space")
    same((os.listdir(small), os.listdir(backup.sub("new"))), ([], ["m2"]))


@test("a restored database is synced after its last write, before it gets its name")
def synced(scratch):
    if not shutil.which("strace"):
        raise LeftOut("there is no strace")
    backup = Backup(scratch, started(scratch, "moat")[0].url)
    backup.once()
    trace = ["strace", "-qq", "-y", "-o", scratch.sub("trace"), "-e", "trace=/write|^rename|^f(data)?sync$"]
    environment = {**backup.environment, "ASAN_OPTIONS": "detect_leaks=0"}  # it fails under strace
    for name, flags in (("alone", []), ("members", cluster_flags(Cluster(scratch)))):
        words = [MOAT, "backup", "restore", "--key", backup.key, "--data-dir", backup.sub(name), *flags]
        status, _, said = run(trace + words, cwd=backup.home, env=environment)
        same(status, 0, said)
        with open(scratch.sub("trace"), encoding="ascii") as f:
            calls = " ".join(line.split("(")[0] for line in f if re.search(r'\.part(>|",)', line))
        check(re.fullmatch(r"(((?!rename)\w+ )*\w*write\w* (f\w*sync )+rename\w* ?)+", calls), calls)
    failing = ["strace", "-qq", "-o", "/dev/null", "-P", backup.sub("failed/moat/db.part"), "-e",
               "inject=fdatasync:error=ENOSPC:when=2+"]
    words = [MOAT, "backup", "restore", "--key", backup.key, "--data-dir", backup.sub("failed")]
    status, _, said = run(failing + words, cwd=backup.home, env=environment)
    has(said.decode(), "cannot sync the database", "free space")
    same((status, os.path.exists(backup.sub("failed"))), (1, False))


@test("an interrupted restore leaves no data directory")
def interrupted(scratch):
    def interrupt():
        """The signal is pending from the start, and is noticed while a directory is written."""
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
        os.kill(os.getpid(), signal.SIGINT)

    backup = Backup(scratch, started(scratch, "moat")[0].url)
    backup.once()
    words = [MOAT, "backup", "restore", "--key", backup.key, "--data-dir", backup.sub("a/b")]
    same(run(words, cwd=backup.home, preexec_fn=interrupt)[0], -signal.SIGINT)
    same(os.listdir(backup.work), [])


@test("authentication and the v2 store are restored as of --time, also member by member")
def metadata_by_time(scratch):
    server, client = started(scratch, "moat")
    backup = Backup(scratch, server.url, "--plaintext")
    backup.once()
    ctl, root = Ctl(server.url), "--user=root:secret"
    client.put(b"k", b"v")
    same(run(["curl", "-sfXPUT", server.url + "/v2/keys/old", "-d", "value=api"])[0], 0)
    ctl("user", "add", "root:secret")
    ctl("user", "add", "alice:secret")
    ctl("auth", "enable")
    backup.once(root)
    then = datetime.now(timezone.utc).isoformat()
    ctl(root, "user", "delete", "alice")  # makes no revision
    backup.once(root)
    same(backup.restore("--out", "/dev/null")["users"], 1)
    members = cluster_flags(Cluster(scratch))
    out = backup.attempt("--time", then, "--data-dir", "m1", "--name", "m1", *members)[1]
    flags = out.split("other members with:")[1].splitlines()[1].split()
    same(backup.restore(*flags, "--data-dir", "m2", "--name", "m2", *members)["users"], 2)
    backup("restore", *flags, "--data-dir", scratch.sub("new"))  # needs no key
    server, client = started(scratch, "moat", "new")
    ctl = Ctl(server.url)
    same(ctl(root, "user", "list").split(), ["alice", "root"])
    has(client.refused(client.range, b"k")[1], "user name is empty")
    ctl(root, "auth", "disable")
    has(run(["curl", "-sf", server.url + "/v2/keys/old"])[1].decode(), '"value":"api"')
