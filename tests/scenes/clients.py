"""The clients of a scene. Each uses one member, and writes what it observes into a Record."""

import asyncio
import collections
import contextlib
import math
import os
import struct
import time
from typing import Any, AsyncIterator

import pb
import watching
from harness import check

from channel import Channel, Stream
from record import Outcome, Record, WatchHistory
from scene import Request, Scene, role_name

RETRY_S = 0.5  # as in clientv3, for a new stream and for an unanswered renewal
LEASE_PREFIX = b"/leases/"
KEYS = 20  # of each member's load
SENT = struct.Struct("d")  # a value begins with the time of its request, whose response may never come
_DELETE = 1
_KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive"


class Clients:
    """`addresses` has the client address of each role."""

    def __init__(self, scene: Scene, addresses: list[str]) -> None:
        self.scene = scene
        self.addresses = addresses
        self.record = Record(scene)
        self.timeline: list[tuple[float, str]] = []  # for the reader of a failure
        self.statuses: dict[int, Any] = {}  # the latest of each role
        self._channels = [Channel(address) for address in addresses]
        self._began = time.monotonic()

    def now_s(self) -> float:
        return time.monotonic() - self._began

    async def sleep_until(self, at_s: float) -> None:
        await asyncio.sleep(at_s - self.now_s())

    def note(self, text: str) -> None:
        self.timeline.append((self.now_s(), text))

    async def send(self, request: Request, number: int) -> None:
        channel, sent_s = self._channels[request.role], self.now_s()
        key = b"/load/%d/%d" % (request.role, number % KEYS)
        put = {"key": key, "value": SENT.pack(sent_s) + os.urandom(max(0, request.size - SENT.size))}
        if request.kind == "get":
            response = await channel.call("KV/Range", key=LEASE_PREFIX)
        elif request.kind == "put":
            response = await channel.call("KV/Put", **put)
        else:  # the comparison, of an absent key's version with 0, always succeeds
            response = await channel.call("KV/Txn", compare=[{"key": b"absent"}], success=[{"put": put}])
        if response and request.kind != "get":
            self.record.writes[response.header.revision] = key
        if not response:
            self.note(f"{role_name(request.role)}: the {request.kind} sent at {sent_s:.1f} s has failed")
        self.record.outcomes.append(
            Outcome(request.role, request.at_s, self.now_s() - sent_s if response else math.inf))

    async def load(self) -> None:
        """Send each request on schedule, whether or not the earlier requests have been answered."""
        async with asyncio.TaskGroup() as group:
            for number, request in enumerate(self.scene.requests):
                await self.sleep_until(request.at_s)
                group.create_task(self.send(request, number))

    async def grant(self, number: int) -> None:
        """Grant a lease with one key. The lease's ID is its number plus 1."""
        lease, history = self.scene.leases[number], self.record.leases[number]
        channel = self._channels[lease.role]
        history.last_sent_s = self.now_s()
        history.promised_s = history.last_sent_s + lease.ttl_s
        check(await channel.call("Lease/LeaseGrant", id=number + 1, ttl=lease.ttl_s), "a grant has failed")
        check(await channel.call("KV/Put", key=LEASE_PREFIX + b"%d" % number, lease=number + 1),
              "the put of a lease's key has failed")

    async def renew(self, number: int) -> None:
        """Renew a lease on a stream of its own, until the lease is abandoned or has expired."""
        lease, history = self.scene.leases[number], self.record.leases[number]
        channel = Channel(self.addresses[lease.role])
        seconds = None if lease.abandoned_s is None else lease.abandoned_s - self.now_s()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while history.expired_s == math.inf:
                    with contextlib.suppress(OSError):
                        async with channel.stream(_KEEP_ALIVE) as stream:
                            await self._renew_on(stream, number)
                    await asyncio.sleep(RETRY_S)

    async def _renew_on(self, stream: Stream, number: int) -> None:
        """Like clientv3, renew after a third of the TTL, and repeat the request until it is answered."""
        history = self.record.leases[number]
        request, response = pb.METHODS[_KEEP_ALIVE]
        unanswered: collections.deque[float] = collections.deque()
        due_s = self.now_s()
        while history.expired_s == math.inf:
            if self.now_s() >= due_s:
                history.last_sent_s = self.now_s()
                unanswered.append(history.last_sent_s)
                stream.send(request.encode(id=number + 1))
                due_s = history.last_sent_s + RETRY_S
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(due_s - self.now_s()):
                    message = await stream.responses.get()
                if message is None:
                    return
                sent_s, ttl_s = unanswered.popleft(), response.decode(message).ttl
                self.note(f"lease of {self.scene.lease_text(number)}: TTL {ttl_s}, sent at {sent_s:.1f} s")
                if ttl_s > 0:
                    history.promised_s = max(history.promised_s, sent_s + ttl_s)
                    history.confirmed_s.append(self.now_s())
                due_s = self.now_s() + self.scene.leases[number].ttl_s / 3

    async def _events(self, role: int, key: bytes, range_end: bytes, revision: int) -> AsyncIterator[Any]:
        """Yield the events after a revision. Like clientv3, resume a watch whose stream has ended."""
        channel = Channel(self.addresses[role])
        while True:
            with contextlib.suppress(OSError):
                async with channel.stream(watching.PATH) as stream:
                    stream.send(watching.REQUEST.encode(
                        create={"key": key, "range_end": range_end, "start_revision": revision + 1}))
                    while (message := await stream.responses.get()) is not None:
                        for event in watching.RESPONSE.decode(message).events:
                            revision = event.kv.mod_revision
                            yield event
            await asyncio.sleep(RETRY_S)

    async def watch_all(self, role: int, revision: int) -> None:
        history = self.record.watches[role] = WatchHistory(revision)
        async for event in self._events(role, b"\0", b"\0", revision):
            history.add(event.kv.mod_revision, event.kv.key, len(event.kv.value))
            if len(event.kv.value) >= SENT.size:
                self.record.sent_s[event.kv.mod_revision] = SENT.unpack_from(event.kv.value)[0]

    async def watch_leases(self, role: int, revision: int) -> None:
        async for event in self._events(role, LEASE_PREFIX, pb.prefix_end(LEASE_PREFIX), revision):
            number = int(event.kv.key.removeprefix(LEASE_PREFIX))
            if event.type == _DELETE and self.record.leases[number].expired_s == math.inf:
                self.record.leases[number].expired_s = self.now_s()
                self.note(f"lease of {self.scene.lease_text(number)}: expired")

    async def follow_status(self, role: int) -> None:
        """Sample a member's revision and leader in each second."""
        channel = Channel(self.addresses[role])
        while True:
            if status := await channel.call("Maintenance/Status"):
                self.statuses[role] = status
                self.record.revisions[role].append((self.now_s(), status.header.revision))
                names = {other.header.member_id: role_name(r) for r, other in self.statuses.items()}
                self.note(f"{role_name(role)}: revision {status.header.revision}, term {status.raft_term}, "
                          f"leader {names.get(status.leader, 'unknown')}")
            await self.sleep_until(math.floor(self.now_s()) + 1)
