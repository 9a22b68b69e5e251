"""Clients that keep working while a cluster is switched from etcd, and the checks of what they saw.

    with Load(cluster) as load:
        cluster.swap(0)
        load.progresses()

Leaving the block checks that the history is linearizable, that no watch has a gap, that a renewed lease
has not expired, that no member's term has decreased, and that the members have equal data and no alarm.
"""

import concurrent.futures
import contextlib
import itertools
import random
import threading
import time

import grpc

import history
from harness import WAIT_S, Failure, check, same, wait_for
from switching import AUTH
from watching import RESPONSE, Stream

LEASE = "/etcdserverpb.Lease/"
TTL_S = 10
TIMEOUT_S = 1  # etcd drops proposals during an election; a call that times out has an unknown result
RENEWED = b"renewed"


class Observer:
    """What the clients of one member have seen, in all of its runs."""

    def __init__(self, revision):
        self.calls = []
        self.written = 0  # the time at which the last acknowledged write began
        self.error = None
        self.events = []  # (revision, key, value); each revision changes one key
        self.watched = revision
        self.streams = 0


class Load:
    """A writer and a watcher on each voter, and clients that use leases, compactions and users."""

    def __init__(self, cluster, pause_s=0.02):
        self.cluster = cluster
        self.pause_s = pause_s
        self.lease, self.revision = self._leased_key(RENEWED, TTL_S)
        self.observers = {i: Observer(self.revision) for i in cluster.voters()}
        self.writes_end, self.all_end = threading.Event(), threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(2 * len(self.observers) + 2)

    def __enter__(self):
        submit = self.pool.submit
        self.writers = [submit(self._administer), *(submit(self._call, i) for i in self.observers)]
        self.tasks = [*self.writers, submit(self._renew), *(submit(self._watch, i) for i in self.observers)]
        return self

    def __exit__(self, failure, *_):
        try:
            if not failure:
                self._verify()
        finally:
            self.writes_end.set()
            self.all_end.set()
            self.pool.shutdown()

    # ---- Checks ----

    def progresses(self, *indexes):
        """Wait until each member (default: all that run) has served a new write and its watch event."""
        now = time.monotonic()
        for i in indexes or self._running():
            seen = self.observers[i]
            self._wait(lambda o=seen: o.written > now, i, "a write")
            self._await_event(i, max(call.revision or 0 for call in seen.calls))

    def outlasts_a_lease(self):
        """Wait until a lease expires that would outlast the renewed one, if the renewals had no effect."""
        self._leased_key(b"expires", TTL_S + 2)  # a new leader extends leases by the election timeout
        wait_for(lambda: not self._ask(lambda c: c.value(b"expires")), TTL_S + WAIT_S, "a lease to expire")

    @contextlib.contextmanager
    def stays_connected(self, *indexes):
        """Check that the watch streams to these members, and thus their connections, survive the block."""
        self.progresses(*indexes)
        before = [self.observers[i].streams for i in indexes]
        yield
        self.progresses(*indexes)
        same([self.observers[i].streams for i in indexes], before, "the numbers of watch streams so far")

    def _verify(self):
        self.progresses()
        self.writes_end.set()
        for task in self.writers:
            task.result()
        last = self._ask(lambda client: client.range(RENEWED))
        same([kv.lease for kv in last.kvs], [self.lease], "the key of the renewed lease")
        for i in self._running():
            self._await_event(i, last.header.revision)
        watches = [list(seen.events) for seen in self.observers.values()]
        events = max(watches, key=len)
        for watch in watches:
            same([pair for pair in zip(watch, events) if pair[0] != pair[1]], [], "events that differ")
        history.judge([call for seen in self.observers.values() for call in seen.calls],
                      [event for event in events if event[1] in history.KEYS])
        self.cluster.same_data()
        for member in self.cluster.members:
            for line in member.all_logs().splitlines():
                check("switch.suspended" not in line and not line.startswith("panic:"), member.name, line)

    def _await_event(self, i, revision):
        self._wait(lambda: self.observers[i].watched >= revision, i, f"the event of revision {revision}")

    def _wait(self, condition, i, what):
        deadline = time.monotonic() + WAIT_S
        while True:
            for task in self.tasks:
                if task.done():
                    task.result()
            for k in self.cluster.present():
                self.cluster.members[k].must_not_have_crashed()
            if condition():
                return
            check(time.monotonic() < deadline, f"m{i} does not serve {what}:", self.observers[i].error)
            time.sleep(0.02)

    # ---- Clients ----

    def _running(self):
        return [i for i in self.cluster.voters() if i in self.observers]

    def _ask(self, call):
        return self.cluster.eventually(self.cluster.voters()[0], call)

    def _leased_key(self, key, ttl):
        lease = self._ask(lambda client: client.call(LEASE + "LeaseGrant", TIMEOUT_S, ttl=ttl)).id
        return lease, self._ask(lambda c: c.put(key, b"1", lease=lease, timeout=TIMEOUT_S)).header.revision

    def _clients(self, choose, pause_s, end):
        """Yield a client of the chosen member after each pause, unless that member is down."""
        while not end.wait(pause_s):
            i = choose()
            try:
                client = self.cluster.members[i].alive() and self.cluster.client(i)
            except Failure:
                continue
            if client:
                yield client

    def _call(self, i):
        seen, rng, values, term = self.observers[i], random.Random(i), {}, 0
        for client in self._clients(lambda: i, self.pause_s, self.writes_end):
            key = rng.choice(history.KEYS)
            call = history.Call(rng.choice(["read", "put", "swap"]), key, b"%d-%d" % (i, len(seen.calls)),
                                values.get(key))
            seen.calls.append(call)
            try:
                header = history.Caller.make(client, call, TIMEOUT_S)
            except grpc.RpcError as error:
                seen.error = error.details()
                continue
            call.ended = time.monotonic()
            same(header.member_id, self.cluster.members[i].id, "the member ID")
            check(header.raft_term >= term, f"the term of m{i} fell from {term} to {header.raft_term}")
            term = header.raft_term
            values[key] = call.value if call.won else call.found
            if call.won:
                seen.written = call.begun

    def _watch(self, i):
        seen, member = self.observers[i], self.cluster.members[i]
        for client in self._clients(lambda: i, 0.05, self.all_end):
            # An open stream would delay each stop of etcd by 6 s.
            def wanted():
                return not self.all_end.is_set() and (member.is_moat or not member.is_stopping)

            with contextlib.suppress(grpc.RpcError):
                runs, is_moat = member.runs, member.is_moat
                client.range(RENEWED, timeout=TIMEOUT_S)  # replaces an invalid token
                with Stream(client, metadata=client.metadata()) as stream:
                    seen.streams += 1
                    stream.send(create={"key": b"\0", "range_end": b"\0", "start_revision": seen.watched + 1})
                    while wanted() and self._receive(stream, i, is_moat and member.runs == runs):
                        pass

    def _receive(self, stream, i, is_moat):
        """Record the next events, if any arrive. Return whether the watch continues."""
        seen = self.observers[i]
        try:
            raw = stream.raw(0.1)
        except Failure:
            return True
        if raw is None:
            return False
        reply = RESPONSE.decode(raw)
        if is_moat:  # etcd's header is ahead in a batch of 1,000 past revisions
            stream.headers.check(reply)
        same(reply.compact_revision, 0, f"the compaction that canceled the watch on m{i}")
        for kv in (event.kv for event in reply.events):
            same(kv.mod_revision, seen.watched + 1, f"the next revision of the watch on m{i}")
            seen.events.append((kv.mod_revision, kv.key, kv.value))
            seen.watched = kv.mod_revision
        return not reply.canceled

    def _renew(self):
        """Renew through moat members. Use etcd members too only after a failure."""
        turns, failed = itertools.count(), False

        def choose():
            swapped = [i for i in self._running() if self.cluster.members[i].is_moat]
            among = swapped if swapped and not failed else list(self.observers)
            return among[next(turns) % len(among)]

        for client in self._clients(choose, 0.2, self.all_end):
            try:
                reply = client.call(LEASE + "LeaseKeepAlive", TIMEOUT_S, id=self.lease)
                same(reply.ttl, TTL_S, "the TTL of the renewed lease")
                failed = False
            except grpc.RpcError:
                failed = True

    def _administer(self):
        """Add the other common kinds of entries to the log. The takeover compares their results."""
        rng = random.Random(0)
        # Before 3.6, a lease that expires while a user is added may suspend a member that has just started.
        adds_users = self.cluster.version >= "3.6" or not self.cluster.auth_enabled
        clients = self._clients(lambda: rng.choice(list(self.observers)), 0.3, self.writes_end)
        for n, client in enumerate(clients):
            with contextlib.suppress(grpc.RpcError):
                if n % 5 == 3:
                    client.compact(min(seen.watched for seen in self.observers.values()), timeout=TIMEOUT_S)
                elif n % 5 == 4 and adds_users:
                    client.call(AUTH + "UserAdd", TIMEOUT_S, name=f"user{n}", password="p", options={})
                else:
                    lease = client.call(LEASE + "LeaseGrant", TIMEOUT_S, ttl=1).id
                    client.put(b"short/%d" % n, lease=lease, timeout=TIMEOUT_S)
