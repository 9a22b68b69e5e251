"""A mixed load in rounds. Every round does the same work, and leaves the same amount of live data."""

import collections
import concurrent.futures
import contextlib
import http.client
import queue
import random

import grpc

import pb
from backup_contents import LEASE, revision_of
from deployment import NAMES, PREFIX
from harness import WAIT_S, check, same
from watching import Stream

# The values that each of the three workers puts in a round: about 230 kB.
SIZES = [0, 16, 16, 100, 100, 100, 300, 300, 1000, 1000, 1000, 3000, 3000, 5000, 16000, 200000]
SLOTS = 10  # the keys for each of those values
# In rounds. This history fills 64 MiB, below which a database has no index checkpoints.
COMPACT_EVERY, HISTORY = 10, 100
QUEUE_ROUNDS, LEASE_ROUNDS = 10, 5  # how long the keys of the queue and the renewed leases live
TTL_S = 120  # of the leases that must not expire
# A stalled machine can cause an election or a timeout. No other error is acceptable.
EXCUSED = ("etcdserver: leader changed", "etcdserver: no leader", "etcdserver: request timed out")


def at_once(client, name, requests):
    """Make concurrent calls of a method of the KV service, and return the responses."""
    path = "/etcdserverpb.KV/" + name
    calls = [client.method(path).future(pb.METHODS[path][0].encode(**fields), timeout=WAIT_S)
             for fields in requests]
    return [call.result() for call in calls]


@contextlib.contextmanager
def counted_step(counts):
    """An excused error ends the step. Later steps must work whether or not the request was applied."""
    counts["steps"] += 1
    try:
        yield
    except grpc.RpcError as error:
        if not error.details().startswith(EXCUSED):
            raise
        counts["interrupted steps"] += 1


class Mirror:
    """A copy of all keys, which one watch keeps current for the whole run."""

    def __init__(self, client):
        reply = client.range(b"\0", range_end=b"\0")
        self.revision = reply.header.revision
        self.pairs = {kv.key: kv for kv in reply.kvs}
        self.stream = Stream(client)
        self.stream.create(b"\0", range_end=b"\0", start_revision=self.revision + 1)

    def follow(self, revision):
        while self.revision < revision:
            reply = self.stream.next(WAIT_S)
            check(not reply.canceled, "the long-lived watch was canceled:", reply)
            for event in reply.events:
                check(event.kv.mod_revision - self.revision in (0, 1),
                      f"the watch sent revision {event.kv.mod_revision} after {self.revision}")
                self.revision = event.kv.mod_revision
                if event.type:
                    del self.pairs[event.kv.key]
                else:
                    self.pairs[event.kv.key] = event.kv


class Worker:
    """The clients of one member. They write below their own prefix as the user app."""

    def __init__(self, deployment, member, neighbor):
        self.deployment, self.member = deployment, member
        self.prefix = PREFIX + member.encode() + b"/"
        self.client, self.neighbor = deployment.client(member, "app"), deployment.client(neighbor, "app")
        self.random = random.Random(member)
        self.counts = collections.Counter()
        self.round = 0
        self.stream = Stream(self.client)
        self.renewals = None
        self.renewed = collections.deque()
        self.session = self.leased_key(b"session", TTL_S)

    def key(self, kind):
        """A name that no other round uses."""
        return self.prefix + b"%s/%08d" % (kind, self.round)

    def run(self, number):
        self.round = number
        for step in (self.renew, self.overwrite, self.read, self.transact, self.enqueue, self.leases,
                     self.short_watch, self.visit, self.scrape):
            with counted_step(self.counts):
                step()

    def overwrite(self):
        """Concurrent puts, which another member must then return. A tenth of each value is random."""
        slot = self.prefix + b"slot/%02d/" % (self.round % SLOTS)
        pairs = {slot + b"%02d" % index: self.random.randbytes(size // 10).ljust(size)
                 for index, size in enumerate(SIZES)}
        at_once(self.client, "Put", [{"key": key, "value": value, "prev_kv": self.round % 2}
                                     for key, value in pairs.items()])
        replies = at_once(self.neighbor, "Range", [{"key": key} for key in pairs])
        check({kv.key: kv.value for reply in replies for kv in reply.kvs} == pairs,
              "another member lacks a new value below", slot)

    def read(self):
        slots = self.prefix + b"slot/"
        revision = self.client.prefix(slots, count_only=True).header.revision
        self.client.prefix(slots, limit=len(SIZES), revision=revision - 1)
        self.client.prefix(slots, limit=10, sort_order=2, sort_target=3, keys_only=True)
        self.client.prefix(self.prefix + b"queue/", serializable=True)

    def transact(self):
        key = self.prefix + b"counter"
        version = sum(kv.version for kv in self.client.range(key).kvs)
        for wanted in (True, False):
            reply = self.client.txn(compare=[{"key": key, "version": version}],
                                    success=[{"put": {"key": key, "value": b"%08d" % self.round}}],
                                    failure=[{"range": {"key": key}}])
            # An interrupted transaction of an earlier round may be applied late.
            check(reply.succeeded == wanted or self.counts["interrupted steps"], "a wrong comparison:", reply)

    def enqueue(self):
        """The index must forget these keys, because their names never return."""
        keys = [self.key(b"queue") + b"/%02d" % i for i in range(20)]
        self.client.txn(success=[{"put": {"key": key, "value": self.random.randbytes(50)}} for key in keys])
        self.client.delete(keys[0], prev_kv=True)
        start = self.prefix + b"queue/"
        self.client.delete(start, range_end=start + b"%08d" % max(self.round - QUEUE_ROUNDS, 0))

    def leased_key(self, kind, ttl):
        lease = self.client.call(LEASE + "Grant", ttl=ttl).id
        self.client.put(self.key(kind), b"leased", lease=lease)
        return lease

    def leases(self):
        self.client.call(LEASE + "Revoke", id=self.leased_key(b"revoked", TTL_S))
        same(self.neighbor.value(self.key(b"revoked")), None, "the key of a revoked lease")
        self.renewed.append(self.leased_key(b"renewed", TTL_S))
        if len(self.renewed) > LEASE_ROUNDS:
            self.client.call(LEASE + "Revoke", id=self.renewed.popleft())
        self.leased_key(b"expiring", 10)

    def renew(self):
        """All renewals use one stream, unless an excused error ends it."""
        request, response = pb.LEASE["LeaseKeepAlive"]
        if self.renewals is None or self.renewals[1].done():
            requests = queue.Queue()
            method = self.client.channel.stream_stream(LEASE + "KeepAlive")
            self.renewals = requests, method(iter(requests.get, None))
        for lease in (self.session, *self.renewed):
            self.renewals[0].put(request.encode(id=lease))
            same(response.decode(next(self.renewals[1])).ttl, TTL_S, "the TTL of a renewed lease")

    def short_watch(self):
        """A watch that comes and goes on a stream that stays. It starts in the past."""
        key = self.prefix + b"watched"
        revision = self.client.put(key, b"%08d" % self.round).header.revision
        watch = self.stream.create(key, start_revision=revision, prev_kv=True)
        same(self.stream.events(1), [f"+{key.decode()}@{revision}"])
        self.stream.send(cancel={"watch_id": watch})
        check(self.stream.next().canceled, "a watch was not canceled")

    def visit(self):
        """A new TLS connection, which ends while it has watches."""
        key = self.prefix + b"visited"
        with self.deployment.client(self.member, "app") as client:
            client.raw("/etcdserverpb.KV/Range", pb.RANGE.encode(key=key), wait_for_ready=True)
            with Stream(client) as stream:
                stream.create(self.key(b"idle"), range_end=pb.prefix_end(self.key(b"idle")))
                stream.create(key)
                revision = client.put(key, b"here").header.revision
                while stream.events(1) != [f"+{key.decode()}@{revision}"]:
                    check(self.counts["interrupted steps"], "an unexpected event of", key)
                if self.round % 2:
                    client.channel.close()

    def scrape(self):
        """A new TLS connection with HTTP/1."""
        link = http.client.HTTPSConnection("127.0.0.1", self.deployment.ports[self.member], timeout=WAIT_S,
                                           context=self.deployment.https)
        with contextlib.closing(link):
            link.request("GET", "/metrics")
            response = link.getresponse()
            response.read()
            same(response.status, 200, "the status of /metrics")


class Load:
    """A worker and a mirror for each member, and the compactions."""

    def __init__(self, deployment):
        self.writer = deployment.writer
        self.roots = [deployment.client(name) for name in NAMES]
        self.mirrors = [Mirror(client) for client in self.roots]
        self.workers = [Worker(deployment, name, NAMES[i - 1]) for i, name in enumerate(NAMES)]
        self.threads = concurrent.futures.ThreadPoolExecutor(len(NAMES))
        self.revisions = collections.deque(maxlen=HISTORY)
        self.counts = collections.Counter()

    def run(self, number):
        """Run one round."""
        list(self.threads.map(lambda worker: worker.run(number), self.workers))
        root = self.roots[number % len(NAMES)]
        with counted_step(self.counts):
            self.revisions.append(revision_of(root))
            for mirror in self.mirrors:
                mirror.follow(self.revisions[-1])
            if number >= HISTORY and number % COMPACT_EVERY == 0:
                self.writer.confirms(self.revisions[0])  # or else a slow machine would cause a gap
                root.compact(self.revisions[0])
                self.counts["compactions"] += 1

    def totals(self):
        return sum((worker.counts for worker in self.workers), self.counts)
