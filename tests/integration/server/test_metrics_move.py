"""Every series that a program exports changes in some scenario.

The series are read from the running program, so a new one fails here until a scenario changes it."""

import contextlib
import glob
import os
import re
import signal
import socket
import struct
import threading
import time

import grpc_proxies
import tenancy
from certificates import Certificates
from cluster import Cluster, Etcd
from exported import Exported
from harness import MOAT, check, free_port, run, same, test, wait_for, without_sanitizers
from hub_site import Site
from limits import set_limits
from metrics_page import scrape
from proxies import ask, mocks
from sshlab import connect
from watching import REQUEST, Stream

LEASE = "/etcdserverpb.Lease/Lease"
MAINTENANCE = "/etcdserverpb.Maintenance/"
MEMBER = "/etcdserverpb.Cluster/Member"
QUICK = ["--heartbeat-interval=20", "--election-timeout=1000"]
SCRUB = "--scrub-interval=100ms"
APPLYING = "etcd_server_snapshot_apply_in_progress_total"
QUOTA = 64 << 20
MEGABYTE = os.urandom(1 << 20)


def call_each_method(seen, program):
    """With an empty request. Most are refused, which counts, too."""
    started = [series for series in seen.scrape(program) if series.startswith("grpc_server_started_total")]
    with program.client() as client:
        for series in started:
            method, service = re.findall(r'grpc_(?:method|service)="([^"]*)"', series)
            call = client.channel.stream_stream(f"/{service}/{method}")(iter([b""]), timeout=60)
            seen.until(program, series)
            call.cancel()


@contextlib.contextmanager
def connections(port, count=50):
    """Enough connections to change the numbers of descriptors and of bytes in use."""
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            s = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            s.sendall(b"GET /metrics HTTP/1.1\r\nX: " + b"x" * 4000)
        yield


def use_memory(seen, program, port=None):
    without_sanitizers("measure memory")
    with connections(port or program.port):
        for name in ("process_open_fds", "process_resident_memory_bytes", "process_virtual_memory_bytes"):
            seen.until(program, name, lambda _, n=name: n in seen.moved, port=port)


def tls_flags(scratch):
    """A second client URL with TLS, for the series about certificates: (its port, flags)."""
    return free_port(), Certificates(scratch).pair()


def fail_handshake(seen, program, port):
    with socket.create_connection(("127.0.0.1", port)) as s:
        s.sendall(b"GET / HTTP/1.0\r\n\r\n")
        seen.until(program, "moat_tls_refused_total")


# ---- The server ----


def keys_and_leases(seen, server, client):
    client.call(LEASE + "Grant", ttl=1, id=1)
    client.call(LEASE + "Grant", ttl=600, id=2)
    list(grpc_proxies.stream_of(client, LEASE + "KeepAlive", [{"id": 2}]))
    with Stream(client) as watch:
        watch.create(b"k")
        client.put(b"k")
        watch.events(1)
        seen.scrape(server)
    client.range(b"k")
    client.txn(success=[{"delete_range": {"key": b"k"}}])
    client.compact(client.put(b"k").header.revision, physical=True)
    client.raw("/etcdserverpb.Auth/RoleAdd", b"\x0a\x01r")
    seen.until(server, "moat_unflushed_bytes", act=lambda: client.put(b"k"))
    for path in ("/health", "/livez", "/readyz"):
        ask(server.port, path)


def v2_keys(seen, server):
    for method, path, body in (
        ("PUT", "a", "value=1&ttl=1"), ("PUT", "b", "value=1"), ("PUT", "b?prevExist=true", "value=2"),
        ("PUT", "b?prevValue=2", "value=3"), ("POST", "d", "value=1"), ("GET", "b", None),
        ("GET", "?recursive=true", None), ("DELETE", "b?prevValue=3", None),
        ("DELETE", "d?recursive=true", None), ("GET", "missing", None),
    ):
        ask(server.port, "/v2/keys/" + path, method, body)
    with socket.create_connection(("127.0.0.1", server.port)) as s:
        s.sendall(b"GET /v2/keys/w?wait=true HTTP/1.1\r\nHost: localhost\r\n\r\n")
        seen.until(server, "etcd_debugging_store_watchers")


def slow_clients(seen, server, client):
    """A snapshot and a watch that nobody reads, defragmentation, and a quota that is used up."""
    with server.client() as other:
        create = REQUEST.encode(create={"key": b"big"})
        done = threading.Event()
        requests = (create for first in (True, False) if first or not done.wait())
        unread = other.channel.stream_stream("/etcdserverpb.Watch/Watch")(requests)
        try:
            seen.until(server, "etcd_debugging_mvcc_slow_watcher", act=lambda: client.put(b"big", MEGABYTE))
        finally:
            done.set()
            unread.cancel()
        snapshot = other.channel.unary_stream(MAINTENANCE + "Snapshot")(b"")
        seen.until(server, "moat_pinned_revisions")
        list(snapshot)
    defragment = client.channel.unary_unary(MAINTENANCE + "Defragment")
    calls = []
    seen.until(server, "etcd_disk_defrag_inflight", act=lambda: calls.append(defragment.future(b"")))
    calls[-1].result()

    def put():
        with contextlib.suppress(client.grpc.RpcError):
            client.put(b"big", MEGABYTE)

    seen.until(server, "moat_no_space", act=put)
    ask(server.port, "/health")


def limited_user(seen, scratch):
    server = scratch.server(*tenancy.FLAGS, data="limited", log="limited.log")
    server.start()
    root = tenancy.set_up(server, default={"writes": 1}, enforce=False)
    ann = tenancy.User(server, "ann")
    seen.scrape(server)
    calls = []

    def flood():
        calls.extend(ann.begin(tenancy.KV + "Put", key=b"/ann/k") for _ in range(10))

    series = 'moat_limited_requests_total{limit="writes",outcome='
    seen.until(server, series + '"reported"', act=flood)
    set_limits(root, default={"writes": 1})
    seen.until(server, "moat_limited_requests_waiting", act=flood)
    seen.until(server, series + '"refused"')


def single_server(seen, scratch):
    port, flags = tls_flags(scratch)
    server = scratch.server(*flags, "--metrics=extensive", f"--quota-backend-bytes={QUOTA}")
    server.secure = False
    server.flags += ["--listen-client-urls", f"{server.url},https://127.0.0.1:{port}"]
    server.flags += ["--advertise-client-urls", server.url, "--warning-apply-duration=1ns"]
    server.spawn().logs("ready to serve client requests")
    seen.scrape(server)
    use_memory(seen, server)
    fail_handshake(seen, server, port)
    call_each_method(seen, server)
    with server.client() as client:
        keys_and_leases(seen, server, client)
        v2_keys(seen, server)
        seen.until(server, "etcd_debugging_server_lease_expired_total")
        seen.until(server, "etcd_debugging_store_expires_total")
        slow_clients(seen, server, client)
    return server


def with_learner(seen, scratch, *flags):
    """A leader whose log is trimmed, and a learner that is added but not started."""
    short = ["--snapshot-count=10", "--snapshot-catchup-entries=5"]
    cluster = Cluster(scratch, 1, *QUICK, *short, *flags).start()
    leader = cluster.leader()
    client = cluster.client(leader)
    seen.scrape(leader)
    for n in range(30):
        client.put(b"%d" % n, MEGABYTE[:10000])
    cluster.trims(leader)
    seen.until(leader, "etcd_debugging_snap_save_total_duration_seconds", act=lambda: client.put(b"k"))
    learner = cluster.make()
    client.call(MEMBER + "Add", peer_urls=[learner.peer_url], is_learner=True)
    cluster.introduce(learner, cluster.members, "existing")
    return cluster, leader, learner


def relay_and_reset(listener, port):
    """Pass on the first words of the next connection, then reset it."""
    source, _ = listener.accept()
    with source, socket.create_connection(("127.0.0.1", port)) as sink:
        sink.sendall(source.recv(1 << 16))
        sink.recv(1)
        sink.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def state_in_transit(seen, scratch):
    """The leader sends its state so slowly that it never arrives."""
    _, leader, learner = with_learner(seen, scratch, "--snapshot-send-rate=1000")
    learner.start(ready=False)
    seen.until(learner, APPLYING)
    seen.moved.add(APPLYING)  # it was 0 on the learner that has its state
    learner.kill()
    port = free_port()
    learner.flags += ["--listen-peer-urls", f"http://127.0.0.1:{port}"]
    learner.start(ready=False)
    with socket.create_server(("127.0.0.1", int(learner.peer_url.rsplit(":", 1)[1]))) as listener:
        listener.settimeout(60)
        name = "etcd_network_peer_received_failures_total"
        seen.until(learner, name, act=lambda: relay_and_reset(listener, port))
    leader.kill()
    learner.kill()


def pause(server):
    server.process.send_signal(signal.SIGSTOP)
    time.sleep(0.05)  # more than two heartbeats
    server.process.send_signal(signal.SIGCONT)


def promotion(seen, scratch):
    cluster, leader, learner = with_learner(seen, scratch, SCRUB)
    client = cluster.client(leader)
    (number,) = [m.id for m in client.call(MEMBER + "List").members if not m.client_urls]
    for refused in (number, 1, cluster.member_id(leader)):
        client.refused(client.call, MEMBER + "Promote", id=refused)
    learner.start()
    seen.until(learner, "etcd_snap_db_save_total_duration_seconds_count")
    cluster.caught_up(learner)
    seen.until(learner, "etcd_server_is_learner")
    seen.until(learner, "moat_learner_lag_seconds", lambda _: "moat_learner_lag_seconds" in seen.moved)
    seen.until(learner, APPLYING, lambda value: value == 0)
    seen.until(leader, "etcd_server_heartbeat_send_failures_total", act=lambda: pause(leader))
    seen.until(leader, "etcd_network_peer_round_trip_time_seconds_count")
    same(seen.scrape(leader)["etcd_server_learner_promote_successes"], 0)
    promote = [MOAT, "ctl", "--endpoints", leader.url, "member", "promote", f"{number % 2**64:x}"]
    wait_for(lambda: run(promote)[0] == 0, 60, "the promotion")
    seen.until(learner, "etcd_server_is_learner", lambda value: value == 0)
    same([seen.scrape(m)["etcd_server_learner_promote_successes"] for m in (leader, learner)], [1, 0])
    same(sum(series.startswith("etcd_network_known_peers") for series in seen.scrape(leader)), 2)
    return cluster


def moved_leader(seen, scratch):
    """The leader hears of a new member with a priority, and hands over to it."""
    cluster = Cluster(scratch, 1, *QUICK).start()
    first = cluster.leader()
    seen.scrape(first)
    second = cluster.add(cluster.ctl())
    second.kill()
    second.flags += ["--leader-priority=1"]
    cluster.start_member(second)
    for name in ("moat_member_leader_priority", "moat_link_round_trip_high_seconds"):
        seen.until(first, name)
    leader = cluster.leader()
    cluster.client(leader).call(MAINTENANCE + "MoveLeader", target=cluster.member_id(cluster.follower()))
    seen.until(leader, "moat_leader_move_age_seconds")
    seen.until(first, "moat_leader_move_age_seconds")
    seen.until(leader, "moat_leader_moves_total")  # the member counts the move at its next tick
    first.kill()
    second.kill()


def lose_quorum(seen, cluster):
    """Returns the member that is left, and its calls, which will time out."""
    left, other = cluster.leader(), cluster.follower()
    client = cluster.client(left)
    other.kill()
    calls = [client.method("/etcdserverpb.KV/" + name).future(b"\x0a\x01k") for name in ("Put", "Range")]
    seen.until(left, "etcd_server_proposals_pending")
    return left, calls


def damaged_wal(seen, member):
    """The member has an uncommitted entry, so the segment stays."""
    with open(max(glob.glob(member.data + "/moat/wal/*.seg")), "r+b") as file:
        file.write(b"damage")
    seen.until(member, "moat_wal_damaged")


def damaged_database(seen, scratch):
    """Neither the WAL nor a peer has the data, so the repair waits."""
    cluster, leader, learner = with_learner(seen, scratch, SCRUB)
    cluster.start_member(learner)
    name = "moat_scrub_last_completion_timestamp_seconds"
    seen.until(learner, name, lambda _: name in seen.moved)
    leader.kill()
    with open(learner.data + "/moat/db", "r+b") as file:
        for found in re.finditer(re.escape(MEGABYTE[:16]), file.read()):
            os.pwrite(file.fileno(), bytes(16), found.start())
    seen.until(learner, "moat_database_set_aside_bytes")
    learner.kill()


def full_log(seen, scratch):
    server = scratch.server("--log-outputs", "stderr,/dev/full", data="full-log", log="full-log.log")
    server.start()
    seen.until(server, "moat_log_lines_dropped_total")
    server.stop()


@test("every series of the server changes", tier="ci")
def of_server(scratch):
    seen = Exported()
    left, calls = lose_quorum(seen, promotion(seen, scratch))
    state_in_transit(seen, scratch)
    damaged_wal(seen, left)
    damaged_database(seen, scratch)
    moved_leader(seen, scratch)
    limited_user(seen, scratch)
    full_log(seen, scratch)
    server = single_server(seen, scratch)
    for call in calls:
        same(call.exception(60).code().name, "UNAVAILABLE")
    seen.until(left, "etcd_server_has_leader", lambda value: value == 0)
    version = run([MOAT, "version"])[1].decode().split()[1]
    seen.all_moved(server, {
        f'moat_info{{version="{version}"}}': 1,
        'etcd_server_version{server_version="3.7.0"}': 1,
        'etcd_cluster_version{cluster_version="3.7"}': 1,
        'etcd_server_id{server_id="8e9e05c52164694d"}': 1,
        "etcd_server_quota_backend_bytes": QUOTA,
        "moat_connection_buffers_limit_bytes": 512 << 20,
        "moat_scrub_interval_seconds": 86400,
    })


# What the alerts and the dashboard of etcd's mixin (contrib/mixin in etcd 3.7) read.
MIXIN = """
etcd_disk_backend_commit_duration_seconds etcd_disk_wal_fsync_duration_seconds
etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes
etcd_network_client_grpc_received_bytes_total etcd_network_client_grpc_sent_bytes_total
etcd_network_peer_received_bytes_total etcd_network_peer_round_trip_time_seconds
etcd_network_peer_sent_bytes_total etcd_network_peer_sent_failures_total etcd_server_has_leader
etcd_server_leader_changes_seen_total etcd_server_proposals_applied_total
etcd_server_proposals_committed_total etcd_server_proposals_failed_total etcd_server_proposals_pending
etcd_server_quota_backend_bytes grpc_server_handled_total grpc_server_handling_seconds
grpc_server_started_total process_resident_memory_bytes
""".split()
LABELLED = r"etcd_server_(request_duration|range_duration|learner_promote_failures)"


@test("request durations and failed promotions have etcd 3.7's labels and buckets; the mixin finds its own")
def beside_37(scratch):
    found = []
    for options in ({}, {"kind": Etcd}):
        cluster = Cluster(scratch, 1, "--metrics=extensive", *QUICK, **options).start()
        leader = cluster.leader()
        client = cluster.client(leader)
        client.call(LEASE + "Grant", ttl=600, id=1)
        client.call(LEASE + "Revoke", id=1)
        client.put(b"k")
        client.refused(client.put, b"k", lease=1)
        client.refused(client.range, b"k", revision=99)
        client.txn(success=[{"range": {"key": b"k"}}])
        client.txn(success=[{"put": {"key": b"k"}}])
        client.compact(client.delete(b"k").header.revision)
        for method in ("RoleAdd", "RoleGet", "RoleList", "RoleDelete", "UserList", "AuthStatus"):
            client.raw("/etcdserverpb.Auth/" + method, b"\x0a\x01r")
        client.call(MEMBER + "Add", peer_urls=[f"http://127.0.0.1:{free_port()}"], is_learner=True)
        for number in [1, *(m.id for m in client.call(MEMBER + "List").members)]:
            client.refused(client.call, MEMBER + "Promote", id=number)
        if not options:
            wait_for(lambda m=leader: set(MIXIN) <= set(scrape(m.address).types), 30, "the mixin's series")
        series = [name for name in scrape(leader.address).values if re.match(LABELLED, name)]
        # etcd also counts the entries that it proposes for itself.
        found.append({name for name in series if 'type="Cluster' not in name})
    check(len(found[1]) > 200, "etcd has only", found[1])
    same(sorted(name for name in found[0] ^ found[1] if "_bucket" not in name), [])
    same(found[0], found[1])


# ---- The other programs ----


@test("every series of the v2 proxy changes")
def of_proxy(scratch):
    seen = Exported()
    proxy, (member,) = mocks(scratch, 1, "--proxy-failure-wait=600000")
    seen.scrape(proxy)
    use_memory(seen, proxy)
    proxy.ask("/v2/keys/a")
    release = threading.Event()
    member.act = lambda request: release.wait(60)
    with socket.create_connection(("127.0.0.1", proxy.port)) as s:
        s.sendall(b"GET /v2/keys/w?wait=true HTTP/1.1\r\nHost: localhost\r\n\r\n")
        seen.until(proxy, "moat_proxy_open")
    release.set()
    member.kill()
    seen.until(proxy, 'moat_proxy_endpoints{state="held"}', act=lambda: proxy.ask("/v2/keys/a"))
    seen.all_moved(proxy)


@test("every series of the gRPC proxy changes", tier="ci")
def of_grpc_proxy(scratch):
    seen = Exported("/proxy/metrics")
    server = grpc_proxies.started(scratch.server())
    proxy = grpc_proxies.started(grpc_proxies.Proxy(scratch, [server]))
    seen.until(proxy, "moat_grpc_proxy_connected")
    use_memory(seen, proxy)
    call_each_method(seen, proxy)
    with proxy.client() as client, Stream(client) as one, Stream(client) as other:
        for watch in (one, other):
            watch.create(b"k")
        seen.until(proxy, "etcd_grpc_proxy_events_coalescing_total", act=lambda: client.put(b"k"))
        seen.until(proxy, "etcd_grpc_proxy_cache_hits", act=lambda: client.range(b"c", serializable=True))
        client.call(LEASE + "Grant", ttl=600, id=5)

        def renew():
            requests = [{"id": 5}] * 5
            calls = [grpc_proxies.stream_of(client, LEASE + "KeepAlive", requests) for _ in range(5)]
            return [list(call) for call in calls]

        seen.until(proxy, "moat_grpc_proxy_renewals_coalescing_total", act=renew)
    server.kill()
    seen.until(proxy, "moat_grpc_proxy_connected", lambda value: value == 0)
    seen.all_moved(proxy)


@test("every series of the hub changes")
def of_hub(scratch):
    seen = Exported()
    lab = Site(scratch)
    hub = lab.open("MaxStartups 5", "PerSourcePenalties authfail:300")
    hub.port = 9100
    seen.scrape(hub)
    with contextlib.ExitStack() as stack:
        for _ in range(20):
            stack.enter_context(connect(22))
        seen.until(hub, "moat_hub_evictions_total")
    lab.serve("ann", "8001:localhost:80").process.send_signal(signal.SIGSTOP)
    lab.serve("ann", "8001:localhost:81")
    lab.through("bob", "localhost:8001")
    same(lab.through("ann", "localhost:8001"), "b!")
    lab.start("sh -c 'sleep 600 | ssh -W localhost:8001 tun@server'", "ann")
    seen.until(hub, "moat_hub_channels")
    lab.serve("bob", "8002:localhost:82").kill()
    seen.until(hub, "moat_hub_unserved_endpoints")
    seen.until(hub, "moat_hub_forward_failures_total", act=lambda: lab.through("bob", "localhost:8002"))
    seen.until(hub, "moat_hub_penalties_total", act=lambda: lab.run("ssh -N root@server", "bob"))
    seen.until(hub, "moat_hub_reloads_total", act=lambda: hub.process.send_signal(signal.SIGHUP))
    lab.config(["Nonsense yes"])
    seen.until(hub, "moat_hub_reload_failures_total")
    use_memory(seen, hub)
    seen.all_moved(hub)
