"""Restores are exact although the writer, the bucket and the leader are killed at random under load."""

import contextlib
import random
import shutil
import threading
import time

import buckets
from backup_contents import LEASE, contents, etcd_on, revision_of
from backuplab import Backup
from cluster import Cluster
from harness import by_tier, has, knob, optional, same, test

KILLS = knob("MOAT_BACKUP_KILLS", by_tier(2, soak=100))
RESTORES = knob("MOAT_RESTORES", by_tier(8, soak=1000))
ETCD_EVERY = 25  # etcd 3.7 starts on every 25th restore, and moat on the others


class Load:
    """Makes every kind of revision through each member, and records what the cluster holds."""

    def __init__(self, cluster, seed):
        self.held = {}  # the keys at each sampled revision, as a member returned them
        self.stopped = threading.Event()
        self.faults = []
        self.threads = [threading.Thread(target=self.work, args=(member, random.Random(f"{seed}{n}")))
                        for n, member in enumerate(cluster.members)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        same(self.faults, [], "exceptions in the load")

    def work(self, member, rng):
        with member.client() as client:
            while not self.stopped.is_set():
                try:
                    revision = self.change(client, rng).header.revision
                    if rng.random() < 0.1:
                        self.held[revision] = contents(client, revision)
                except client.grpc.RpcError:
                    self.stopped.wait(0.02)
                except Exception as fault:  # pylint: disable=broad-except
                    self.faults.append(fault)
                    return

    @staticmethod
    def change(client, rng):
        keys = [b"/%02d" % n for n in sorted(rng.sample(range(60), 3))]
        kind = rng.random()
        if kind < 0.6:
            return client.put(rng.choice(keys), rng.randbytes(rng.choice((0, 10, 300, 5000))), timeout=2)
        if kind < 0.7:
            return client.delete(keys[0], range_end=keys[0] + b"\0" if kind < 0.68 else keys[1], timeout=2)
        if kind < 0.9:
            puts = [{"put": {"key": key, "value": rng.randbytes(20)}} for key in keys[1:]]
            return client.txn(success=[*puts, {"delete_range": {"key": keys[0]}}], timeout=2)
        lease = client.call(LEASE + "Grant", ttl=rng.choice((1, 600)), timeout=2).id
        reply = client.put(rng.choice(keys), b"leased", lease=lease, timeout=2)
        if kind < 0.93:
            client.call(LEASE + "Revoke", id=lease, timeout=2)
        return reply


def compact(cluster, revision):
    client = cluster.client(cluster.leader())
    with contextlib.suppress(client.grpc.RpcError):  # it may be compacted already
        client.compact(revision)


def kill_at_random(rng, cluster, writer, bucket):
    """Kill and restart one, two or all three of the victims. Return their names."""
    victims = {"writer": writer, "bucket": bucket, "leader": cluster.leader()}
    names = rng.sample(sorted(victims), rng.choice((1, 1, 2, 3)))
    for name in names:
        time.sleep(rng.random() * 0.3)
        victims[name].kill()
    restarts = rng.sample(names, len(names))
    if isinstance(bucket, Directory):  # a writer that starts without its directory exits
        restarts.sort(key="bucket".__ne__)
    for name in restarts:
        time.sleep(rng.random() * 0.2)
        if name == "bucket":
            bucket.start()
        else:
            victims[name].spawn()
    cluster.caught_up(*cluster.members)
    return names


def restored(scratch, backup, revision, by_etcd):
    """Return the keys of a server that starts on the restored revision."""
    words = ["restore", "--key", backup.key, "--revision", str(revision)]
    if by_etcd:
        backup(*words, "--out", scratch.sub(f"{revision}.db"))
        server, client = etcd_on(scratch, "3.7", scratch.sub(f"{revision}.db"))
    else:
        server = scratch.server(data=f"at-{revision}", log=f"at-{revision}.log")
        backup(*words, "--data-dir", server.data, "--bump-revision", "0")
        server.start()
        client = server.client()
    with client:
        found, now = contents(client, revision), contents(client)
    # The only change that may follow the restored revision is the expiry of a short lease.
    same([key for key in found if key in now or not key[-1]], now, f"the keys after revision {revision}")
    server.kill()
    shutil.rmtree(server.data)
    return found


class Directory:
    """Takes the bucket's place where MinIO is not installed: the directory goes away and comes back."""

    def __init__(self, path):
        self.path = path

    def kill(self):
        shutil.move(self.path, self.path + ".away")

    def start(self):
        shutil.move(self.path + ".away", self.path)


def make_backup(scratch, cluster):
    bucket = optional(lambda: buckets.MinIO(scratch).start())
    if not bucket:
        backup = Backup(scratch, cluster.endpoints)
        return backup, Directory(backup.dir)
    flags = ["--s3-endpoint", bucket.endpoint]
    environment = buckets.environment(scratch.path)
    return Backup(scratch, cluster.endpoints, *flags, target=f"s3://{buckets.BUCKET}/etcd",
                  environment=environment), bucket


@test("the writer, the bucket and the leader are killed under load: random revisions restore exactly")
def kills(scratch):
    seed = knob("MOAT_SEED", 1)
    rng = random.Random(seed)
    cluster = Cluster(scratch, 3, "--heartbeat-interval", "30", "--election-timeout", "300").start()
    backup, bucket = make_backup(scratch, cluster)
    writer = backup.writer("--every", "200ms", "--base-every", "2s")
    killed = []
    with Load(cluster, seed) as load:
        while min(map(killed.count, ("writer", "bucket", "leader"))) < KILLS:
            killed += kill_at_random(rng, cluster, writer, bucket)
            if rng.random() < 0.5:  # otherwise the next kill comes while the writer catches up
                revision = revision_of(cluster.client(cluster.leader()))
                writer.confirms(revision)
                compact(cluster, revision - 1)
        writer.until(lambda: len(load.held) >= RESTORES, "enough samples")
    writer.confirms(max(load.held))
    writer.stop()
    has(backup("status"), "no gaps")
    backup("drill", "--key", backup.key, "--verify-all")
    cluster.kill()
    for number, revision in enumerate(rng.sample(sorted(load.held), RESTORES)):
        found = restored(scratch, backup, revision, number % ETCD_EVERY == 0)
        same(found, load.held[revision], f"the keys at revision {revision}")
    return f"{type(bucket).__name__}, {len(killed)} kills, {RESTORES} of {max(load.held)} revisions"
