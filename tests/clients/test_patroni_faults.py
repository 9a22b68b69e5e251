"""With bad links and disks, Patroni keeps a live primary, and replaces a dead primary on time."""

import contextlib
import os
import re
import time
from pathlib import Path
from typing import Iterator

from degraded import Degraded, Member, bulk_write, outlast_lease, stalling_disks
from full_disk import fill_disk
from harness import MOAT, WAIT_S, Client, check, peer, same, test, wait_for
from patroni_node import START_S_MAX, Node, can_run, ctl
from setting import Scratch

TTL_S = 20  # of Patroni's leader key
LOCAL = ", use_proxies: true"  # Patroni does not discover the other members
WRITE = "select pg_logical_emit_message(true, '', '')"  # Patroni puts each new WAL position


def started(scratch: Scratch) -> Degraded:
    can_run()
    program = [MOAT, "server"] if scratch.kind == "moat" else [peer(f"{scratch.kind}/etcd")]
    return Degraded(scratch, program=program, volume_mb=400).start()


def only_moat(scratch: Scratch) -> None:
    if "MOAT_PATRONI_CONTROL" not in os.environ:
        for kind in ("etcd-3.4", "etcd-3.7"):
            scratch.not_on(kind, "lets Patroni demote its primary; set MOAT_PATRONI_CONTROL=1 to see that")


@contextlib.contextmanager
def no_failover(cluster: Degraded, hosts: list[str], options: str = "", retry_s: int = 8) -> Iterator[Node]:
    """Run a primary and a replica with these endpoints. The primary must stay until after the block."""
    primary, replica = (Node(cluster.scratch, endpoints, name, options)
                        for name, endpoints in zip(("one", "two"), hosts))
    settings = Path(primary.configuration)
    text = settings.read_text("ascii").replace("retry_timeout: 5", f"retry_timeout: {retry_s}")
    settings.write_text(text, "ascii")

    def lasting() -> tuple:
        log = Path(primary.folder, "log").read_text("utf-8", "replace")
        demoted = log.lower().find("demot")
        check(demoted < 0, "the primary was demoted:\n" + log[:demoted + 200][-6000:])
        keys = cluster.client(cluster.leader()).range(b"/service/test/leader").kvs
        return keys, primary.state()["timeline"], primary.sql("select pg_postmaster_start_time()")

    with primary:
        primary.wait_for_role("master", "primary")
        with replica:
            replica.wait_for_role("replica")
            before = lasting()
            yield primary
            same(lasting(), before, "the leader key, the timeline and PostgreSQL's start")
            ctl(primary, "edit-config", "--force", "--pg", "work_mem=7MB")
            wait_for(lambda: primary.sql("show work_mem") == replica.sql("show work_mem") == "7MB",
                     START_S_MAX, "the new setting")
            same(primary.sql("create table t as select 1 as n"), "SELECT 1")
            wait_for(lambda: replica.sql("select n from t") == "1", START_S_MAX, "the row on the replica")
            same(lasting(), before, "the leader key, the timeline and PostgreSQL's start")


@test("a primary that uses only its local member stays when that member's link to the leader is cut")
def cut_link(scratch: Scratch) -> None:
    only_moat(scratch)
    cluster = started(scratch)
    leader, follower, third = cluster.roles()
    with no_failover(cluster, [follower.address, leader.address], LOCAL):
        cluster.move_leader(leader)
        cluster.link(leader, follower, loss=1)
        outlast_lease(cluster.client(third), TTL_S)


@test("a primary that uses only its local member stays when that member's disk hangs for 10 s", tier="soak")
def hung_disk(scratch: Scratch) -> None:
    only_moat(scratch)
    cluster = started(scratch)
    local, other, _ = cluster.roles()
    # With a longer retry_timeout, Patroni would simply wait for the disk.
    with no_failover(cluster, [local.address, other.address], LOCAL, retry_s=5) as primary:
        for leader in (local, other):
            cluster.move_leader(leader)
            local.disk.hang()
            primary.sql(WRITE)
            sync = local.disk.blocked_sync()
            for _ in range(10):
                primary.sql(WRITE)
                time.sleep(1)
            same(local.disk.blocked_sync(), sync, "the blocked sync")
            local.disk.heal()
            outlast_lease(cluster.client(other), 5)


@test("a primary that uses only its local member stays while a bulk write fills that member's slow links",
      tier="soak")
def slow_site(scratch: Scratch) -> None:
    cluster = started(scratch)
    leader, remote, third = cluster.roles()
    with no_failover(cluster, [remote.address, leader.address], LOCAL):
        cluster.move_leader(leader)
        for member in (leader, third):
            cluster.link(member, remote, mbit=2)
        revision = bulk_write(cluster.client(leader), 400, 30000)  # a link needs 48 s for these
        outlast_lease(cluster.client(third), TTL_S)
        check(cluster.status(remote).header.revision < revision, "the remote member has caught up too soon")
        cluster.link(*cluster.members)
        cluster.caught_up(remote)


@test("a replica replaces a dead primary within the TTL plus 5 s while the disks stall in turn", tier="soak")
def failover_with_stalls(scratch: Scratch) -> str:
    cluster = started(scratch)
    endpoints = ",".join(member.address for member in cluster.members)
    with Node(scratch, endpoints, "one") as primary:
        primary.wait_for_role("master", "primary")
        with Node(scratch, endpoints, "two") as replica:
            replica.wait_for_role("replica")
            with stalling_disks(cluster):
                primary.kill()
                killed = time.monotonic()
                wait_for(lambda: replica.is_running_as("master", "primary"), TTL_S + 5, "the failover")
                seconds = time.monotonic() - killed
                wait_for(lambda: replica.sql("create table t as select 1") == "SELECT 1", WAIT_S, "a write")
    return f"the failover took {seconds:.1f} s"


def member_of(cluster: Degraded, node: Node) -> Member:
    """The member to which Patroni sends its requests."""
    log = Path(node.folder, "log").read_text("utf-8", "replace")
    url = re.findall(r"Selected new etcd server (\S+)", log)[-1]
    return next(member for member in cluster.members if member.url == url)


def put_ballast(client: Client) -> object:
    with contextlib.suppress(client.grpc.RpcError):
        return client.put(b"ballast", os.urandom(200000), timeout=5)
    return None


def through_full_disk(scratch: Scratch, connected: bool) -> None:
    """Fill the leader's disk, and write more than its reserved space and its write buffer hold."""
    cluster = started(scratch)
    with no_failover(cluster, [",".join(member.address for member in cluster.members)] * 2) as primary:
        used = member_of(cluster, primary)
        other, third = (member for member in cluster.members if member is not used)
        full = used if connected else other
        cluster.move_leader(full)
        fill_disk(full.volume)
        for _ in range(25):
            for _ in range(20):
                wait_for(lambda: put_ballast(cluster.client(third)), WAIT_S, "a put")
            primary.sql(WRITE)
            time.sleep(0.5)
        outlast_lease(cluster.client(third), TTL_S)
        revision = cluster.status(third).header.revision
        check(not full.alive() or cluster.status(full).header.revision < revision, "the member still stores")


@test("a primary with all endpoints stays when the disk of its member, the leader, is full", tier="soak")
def own_member_full(scratch: Scratch) -> None:
    through_full_disk(scratch, connected=True)


@test("a primary with all endpoints stays when it uses a follower and the leader's disk is full", tier="soak")
def leader_full(scratch: Scratch) -> None:
    through_full_disk(scratch, connected=False)
