"""stage.py SEED LOGS PROGRAM... - run one scene on one program, and print the measurement as JSON.

tests/scenes/run starts this in new network, mount and PID namespaces."""

import asyncio
import contextlib
import datetime
import itertools
import json
import os
import shutil
import sys
from pathlib import Path
from typing import Any, Callable

from degraded import TRIMMED_LOG, Degraded
from harness import START_S_MAX, Failure, Scratch, check

from channel import TIMEOUT_S, Channel
from clients import Clients
from draw import draw
from scene import DURATION_S, Scene, role_name
from verdict import Measurement

VOLUME_MB = 1000  # each member has a tmpfs, so that the scenes do not share a disk
SETTLE_S_MAX = 20  # for all members to catch up, after the load and the faults have ended
POLL_S = 0.2


async def _roles(members: list[Any]) -> list[Any]:
    """Wait until all members serve and follow one leader. Return the leader, and then the followers."""
    channels = [Channel(member.address) for member in members]
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(START_S_MAX):
            while True:
                await asyncio.sleep(POLL_S)
                for member in members:
                    member.must_live()
                # A new member of etcd may serve reads, but still lose the writes that it forwards.
                if all([await channel.call(method, key=b"absent") for method in ("KV/Range", "KV/DeleteRange")
                        for channel in channels]):
                    statuses = [await channel.call("Maintenance/Status") for channel in channels]
                    if all(statuses) and len({status.leader for status in statuses}) == 1:
                        for member, status in zip(members, statuses):
                            if status.header.member_id == status.leader:
                                return [member, *(other for other in members if other is not member)]
    raise Failure(f"the cluster was not ready after {START_S_MAX} s")


class Stage:
    """A running cluster with the clients of a scene. `members` is ordered by role."""

    def __init__(self, scene: Scene, network: Any, members: list[Any]) -> None:
        self.scene = scene
        self.network = network
        self.members = members
        self.clients = Clients(scene, [member.address for member in members])
        self.began = datetime.datetime.now(datetime.timezone.utc)
        self.links = list(itertools.permutations(scene.roles, 2))
        self.killed: set[int] = set()
        self.stall_s = 0.0

    async def _inject_faults(self) -> None:
        for at_s in sorted({at_s for e in self.scene.effects for at_s in (e.begin_s, e.end_s)}):
            await self.clients.sleep_until(at_s)
            state = []
            for a, b in self.links:
                settings = self.scene.link((a, b), at_s)
                self.network.set(self.members[a].host, self.members[b].host, *settings)
                if any(settings):
                    state.append(f"{role_name(a)}>{role_name(b)} (delay, loss, rate) {settings}")
            for role, member in enumerate(self.members):
                member.disk.delay(sync_ms := self.scene.sync_ms(role, at_s))
                if sync_ms:
                    state.append(f"{role_name(role)} {sync_ms} ms per sync")
                if self.scene.is_killed(role, at_s):
                    state.append(f"{role_name(role)} killed")
                    self.killed.add(role)
                    member.kill()
                elif role in self.killed:
                    self.killed.remove(role)
                    member.spawn()
            self.clients.note("faults: " + (", ".join(state) or "none"))

    async def _measure_stalls(self) -> None:
        """A timer that fires late shows that the machine is too busy for exact figures."""
        while True:
            due_s = self.clients.now_s() + POLL_S
            await self.clients.sleep_until(due_s)
            self.stall_s = max(self.stall_s, self.clients.now_s() - due_s)

    async def _wait(self, condition: Callable[[], bool], seconds: float) -> None:
        end_s = self.clients.now_s() + seconds
        while not condition() and self.clients.now_s() < end_s:
            await asyncio.sleep(POLL_S)

    async def _settle(self) -> None:
        """Wait until the members, and then their watches, have the last revision of the load."""
        record, statuses = self.clients.record, self.clients.statuses
        last = max([*record.writes, *(status.header.revision for status in statuses.values())])
        await self._wait(lambda: all(s.header.revision >= last for s in statuses.values()), SETTLE_S_MAX)
        due = {role: min(last, statuses[role].header.revision) for role in record.watches}
        await self._wait(lambda: all(record.watches[r].revision >= due[r] for r in due), 2 * TIMEOUT_S)
        for role, watch in record.watches.items():
            if watch.revision < due[role]:
                watch.errors.append(f"stopped at revision {watch.revision}, but its member has {due[role]}")

    def _sent_kb(self, links: Any) -> float:
        return float(sum(self.network.sent_bytes(self.members[a].host, self.members[b].host)
                         for a, b in links) / 1000)

    async def play(self) -> Measurement:
        scene, clients = self.scene, self.clients
        numbers = range(len(scene.leases))
        limited = {link for effect in scene.effects if effect.mbit for link in effect.links}
        first = await Channel(self.members[0].address).call("Maintenance/Status")
        check(first, "the leader does not report its status")
        await asyncio.gather(*map(clients.grant, numbers))
        async with asyncio.TaskGroup() as group:
            endless = [group.create_task(client) for client in (
                self._measure_stalls(), *map(clients.renew, numbers),
                *map(clients.follow_status, scene.roles),
                *(clients.watch_leases(role, first.header.revision) for role in scene.roles),
                *(clients.watch_all(role, first.header.revision) for role in scene.watchers))]
            await asyncio.gather(self._inject_faults(), clients.load(), clients.sleep_until(DURATION_S))
            await self._settle()
            for task in endless:
                task.cancel()
        figures = {**clients.record.figures(clients.now_s()),
                   "sent_kb": self._sent_kb(self.links), "limited_kb": self._sent_kb(limited),
                   "elections": max(s.raft_term for s in clients.statuses.values()) - first.raft_term,
                   "stall_s": self.stall_s,
                   "server_cpu_s": sum(member.cpu_s() for member in self.members if member.alive())}
        exits = [f"{role_name(role)} exited with status {member.process.returncode}"
                 for role, member in enumerate(self.members) if not member.alive()]
        return Measurement(figures, clients.record.violations() + exits)

    def save_logs(self, folder: Path) -> None:
        lines = [self.scene.text(), f"0 s is {self.began.isoformat()}"]
        for role, member in enumerate(self.members):
            shutil.copy(member.log_path, folder / f"{role_name(role)}.log")
            lines.append(f"{role_name(role)} is {member.name}")
        lines += [f"{at_s:6.2f} {text}" for at_s, text in self.clients.timeline]
        (folder / "timeline.txt").write_text("\n".join(lines) + "\n", "utf-8")


async def _measure(scene: Scene, logs: Path, program: list[str], scratch: Any) -> Measurement:
    flags = TRIMMED_LOG if any(fault.backlog for fault in scene.faults) else ()
    cluster = Degraded(scratch, *flags, program=program, volume_mb=VOLUME_MB, size=len(scene.roles))
    for member in cluster.members:
        member.spawn()
    stage = Stage(scene, cluster.network, await _roles(cluster.members))
    try:
        return await stage.play()
    finally:
        stage.save_logs(logs)


def main() -> None:
    seed, logs, *program = sys.argv[1:]
    os.makedirs(logs, exist_ok=True)
    with Scratch() as scratch:
        measurement = asyncio.run(_measure(draw(int(seed)), Path(logs), program, scratch))
    # This process is the namespace's init, so it inherits the helpers that delay the syncs.
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    times = os.times()
    figures = {**measurement.figures, "client_cpu_s": sum(times[:2]), "cpu_s": sum(times[:4])}
    print(json.dumps([{name: round(value, 2) for name, value in figures.items()}, measurement.violations]))


if __name__ == "__main__":
    main()
