"""etcd's peer protocol on a swapped member: routes, authentication, snapshots and hash comparisons."""

import contextlib
import http.client
import http.server
import json
import os
import queue
import shutil
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pb
from harness import WAIT_S, Client, LeftOut, check, free_port, has, same, test, tls_client_context, wait_for
from switching import CLUSTER, MAINTENANCE, Switching

LEASE = "/etcdserverpb.Lease/"
METADATA = pb.Message(conf=(1, pb.Message(voters=(1, [int]))), index=(2, int), term=(3, int))
MESSAGE = pb.Message(type=(1, int), to=(2, int), sender=(3, int), term=(4, int),
                     snapshot=(9, pb.Message(metadata=(2, METADATA))))
SNAP, HEARTBEAT_RESP, PRE_VOTE, PRE_VOTE_RESP = 7, 9, 17, 18
QUERY, QUERY_REPLY = (pb.Message(inner=(1, message)) for message in pb.LEASE["LeaseTimeToLive"])


def hexadecimal(number):
    return f"{number % 2**64:x}"


def framed(message):
    return len(message).to_bytes(8, "big") + message


class Port:
    """A member's peer port, as the member with the ID `sender` uses it."""

    def __init__(self, cluster, i, sender=1):
        self.member = cluster.members[i]
        self.context = None
        self.headers = {"X-Etcd-Cluster-ID": hexadecimal(cluster.client(i).status().header.cluster_id),
                        "X-Server-From": hexadecimal(sender), "X-Raft-To": hexadecimal(self.member.id),
                        "X-Server-Version": cluster.version + ".0", "X-Min-Cluster-Version": "3.0.0"}

    def send(self, path, body=None, headers=None):
        address = f"127.0.0.1:{self.member.peer_port}"
        connection = (http.client.HTTPSConnection(address, timeout=WAIT_S, context=self.context)
                      if self.context else http.client.HTTPConnection(address, timeout=WAIT_S))
        sent = {name: value for name, value in {**self.headers, **(headers or {})}.items() if value}
        connection.request("GET" if body is None else "POST", path, body, sent)
        return contextlib.closing(connection)

    def ask(self, *request):
        """Return the status and the body."""
        with self.send(*request) as connection:
            response = connection.getresponse()
            return response.status, response.read()


@contextlib.contextmanager
def mock_peer(status):
    """Yield the URL of a server that answers with this status, and a queue of its paths and bodies."""
    requests = queue.Queue()

    class Handler(http.server.BaseHTTPRequestHandler):
        """Records each request."""

        def answer(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response_only(status)
            self.end_headers()
            requests.put((self.path, body))

        do_GET = do_POST = answer

    with http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()


def add_absent_learner(cluster):
    urls = [f"http://127.0.0.1:{free_port()}"]
    client = cluster.client(0)
    cluster.eventually(0, lambda c: c.call(CLUSTER + "MemberAdd", timeout=1, peer_urls=urls, is_learner=True),
                       done="already exists")
    return next(m.id for m in client.call(CLUSTER + "MemberList").members if m.peer_urls == urls)


def metric(member, name):
    with contextlib.closing(http.client.HTTPConnection(member.address, timeout=WAIT_S)) as connection:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(name))


def observe_routes(cluster, learner, removed):
    port, to = Port(cluster, 0, learner), cluster.members[0].id
    stream = "/raft/stream/message/"
    foreign = {"X-Etcd-Cluster-ID": "1"}
    reply = MESSAGE.encode(type=HEARTBEAT_RESP, to=to, sender=learner, term=1)
    query = QUERY_REPLY.decode(port.ask("/leases/internal", QUERY.encode(inner={"id": 7, "keys": True}))[1])
    check(0 < query.inner.ttl <= 601, query)
    query.inner.ttl = 0
    seen = [repr(query), repr(pb.LEASE["LeaseKeepAlive"][1].decode(port.ask("/leases", b"\x08\x07")[1]))]
    seen += [port.ask(*request) for request in (
        (stream + hexadecimal(removed),), (stream + "123",), (stream + "xyz",),
        (stream + hexadecimal(learner), None, foreign),
        (stream + hexadecimal(learner), None, {"X-Raft-To": "1"}),
        ("/raft",), ("/raft", reply), ("/raft", reply, foreign), ("/raft/snapshot", reply, foreign),
        ("/leases",), ("/leases", b"\x08\x08"), ("/leases", b"\x08"),
        ("/leases/internal", QUERY.encode(inner={"id": 8})))]
    seen += [port.ask(*request)[0] for request in (
        ("/raft", b"\x08"), ("/raft/snapshot", framed(reply)), (f"/members/promote/{learner % 2**64}", b""))]
    version, members, probe = (json.loads(port.ask(p)[1]) for p in ("/version", "/members", "/raft/probing"))
    return [*seen, version["etcdcluster"], members, probe["OK"], sorted(probe)]


def routes(scratch, version):
    cluster = Switching(scratch, version, 1).start()
    removed = add_absent_learner(cluster)
    cluster.eventually(0, lambda c: c.call(CLUSTER + "MemberRemove", timeout=1, id=removed), done="not found")
    learner = add_absent_learner(cluster)
    cluster.client(0).call(LEASE + "LeaseGrant", id=7, ttl=600)
    cluster.client(0).put(b"leased", lease=7)
    wanted = observe_routes(cluster, learner, removed)
    cluster.swap(0)
    for ours, theirs in zip(observe_routes(cluster, learner, removed), wanted):
        same(ours, theirs)
    port = Port(cluster, 0, learner)
    same(json.loads(port.ask("/version")[1])["etcdserver"], version + ".0")
    same(port.ask("/downgrade/enabled"), (200, b"false"))
    same(port.ask("/members/hashkv")[0], 404)
    same(Port(cluster, 0, removed).ask("/moat/switch", b"\1")[0], 403)


def mixed(scratch, version):
    prefix = "--experimental-" if version in ("3.4", "3.5") else "--"
    cluster = Switching(scratch, version, flags=[prefix + "corrupt-check-time=500ms"]).start()
    moat, *_ = cluster.leader_last()
    client = cluster.client(moat)
    client.put(b"kept")
    client.put(b"deleted")
    client.compact(client.delete(b"deleted").header.revision, physical=True)
    cluster.swap(moat)
    cluster.members[moat].logs("switch.verified")
    wait_for(lambda: any("404 page not found" in m.log() for m in cluster.members), WAIT_S, "etcd's check")
    client = cluster.client(moat)
    client.call(LEASE + "LeaseGrant", id=7, ttl=600)
    with ThreadPoolExecutor(100) as pool:
        same(set(pool.map(lambda _: client.call(LEASE + "LeaseKeepAlive", id=7).ttl, range(300))), {600})
    check(0 < client.call(LEASE + "LeaseTimeToLive", id=7).ttl <= 601)
    same(client.call(LEASE + "LeaseKeepAlive", id=8).ttl, 0)
    same(client.call(LEASE + "LeaseTimeToLive", id=8).ttl, -1)
    client.put(b"large", bytes(1_400_000))
    for member in cluster.members:
        wait_for(lambda m=member: metric(m, "etcd_network_active_peers") == 2, WAIT_S, "two active peers")
    cluster.same_data()


def membership(scratch, version):
    cluster = Switching(scratch, version, 2).start()
    cluster.swap(1)
    same(cluster.etcd_leader(), 0)
    new = cluster.members[cluster.add(0, learner=True)]
    cluster.eventually(0, lambda c: c.call(CLUSTER + "MemberPromote", id=new.id), done="a learner member$")
    new.is_learner = False
    cluster.stop(2)
    new.peer_url = f"http://localhost:{free_port()}"
    urls = [f"http://127.0.0.1:{free_port()}", new.peer_url]  # nothing listens at the first
    cluster.eventually(0, lambda c: c.call(CLUSTER + "MemberUpdate", id=new.id, peer_urls=urls))
    cluster.start_member(2)
    cluster.client(0).call(LEASE + "LeaseGrant", id=7, ttl=600)
    cluster.client(cluster.leader()).raw(MAINTENANCE + "MoveLeader", b"\x08" + pb.varint(new.id))
    same(cluster.etcd_leader(), 2)
    same(cluster.client(1).call(LEASE + "LeaseKeepAlive", id=7).ttl, 600)
    cluster.remove(1, through=2)
    same(cluster.members[1].process.wait(WAIT_S), 0)
    cluster.members[1].logs("permanently removed")


for function, sentence, tiers in (
        (routes, "a swapped member answers on its peer port as etcd {} did", ("test", "soak", "soak", "ci")),
        (mixed, "moat forwards leases to etcd {}, and neither finds the other's data corrupt",
         ("soak", "soak", "soak", "ci")),
        (membership, "moat follows while etcd {} adds, promotes and moves a member, and exits when removed",
         ("soak", "soak", "ci", "soak"))):
    for minor, tier in enumerate(tiers, 4):
        test(sentence.format(f"3.{minor}"), tier)(lambda scratch, f=function, v=f"3.{minor}": f(scratch, v))


def bad_snapshots(port):
    to, snap = port.member.id, Path(port.member.data, "member/snap")
    before = sorted(snap.iterdir())
    old, new = (MESSAGE.encode(type=SNAP, to=to, sender=1, term=term, snapshot={
        "metadata": {"conf": {"voters": [to, 1]}, "index": term, "term": term}}) for term in (1, 1000))

    def leaves_nothing(body, status):
        # The previous request's file may still be being removed.
        wait_for(lambda: port.ask("/raft/snapshot", body)[0] == status, WAIT_S, f"status {status}")
        wait_for(lambda: sorted(snap.iterdir()) == before, WAIT_S, "the removal of the file")

    same(port.ask("/raft", new)[0], 400)
    with port.send("/raft/snapshot", framed(new) + bytes(3 << 20), {"Content-Length": str(4 << 20)}):
        wait_for((snap / "db.tmp.received").exists, WAIT_S, "the partial file")
        same(port.ask("/raft/snapshot", framed(old) + b"db")[0], 503)
    for body in (b"", b"\xff" * 9, framed(new)[:-1], framed(new)):
        leaves_nothing(body, 400)
    leaves_nothing(framed(old) + b"db", 204)
    (snap / "db.tmp.received").mkdir()
    same(port.ask("/raft/snapshot", framed(new) + b"db")[0], 500)
    port.member.logs("switch.snapshot_failed", "db.tmp.received")


@test("malformed requests, browsers, broken snapshots and a proxy's 403 leave a swapped member unchanged")
def malformed(scratch):
    cluster = Switching(scratch, size=1).start()
    learner = add_absent_learner(cluster)
    cluster.swap(0)
    port, to = Port(cluster, 0), cluster.members[0].id
    term = cluster.client(0).status().header.raft_term
    deposing = MESSAGE.encode(type=HEARTBEAT_RESP, to=to, sender=learner, term=1000)
    for status, *request in (
            (400, "/raft", deposing), (400, "/raft", MESSAGE.encode(to=5, sender=1)), (400, "/raft", b""),
            (412, "/moat/switch", b"\1", {"X-Etcd-Cluster-ID": None}),
            (412, "/moat/switch", b"\1", {"X-Raft-To": "5"}),
            (404, "/moat/switch", b"\1", {"X-Server-From": None}),
            (400, "/moat/switch", b"\xff", {"X-Server-From": hexadecimal(learner)}),
            (400, "/leases", b"\x08\x07", {"Origin": "http://example.com"}),
            (400, "/raft/stream/message/" + hexadecimal(learner), None, {"Accept-Language": "en"}),
            (400, "/leases/internal", b""), (413, "/leases", bytes(1025)),
            (413, "/raft", bytes((66 << 20) + 1))):
        same(port.ask(*request)[0], status, request[0])
    bad_snapshots(port)
    with mock_peer(403) as (url, requests):
        # An unknown sender gets its answers at the URL that it announces. The second answer is sent only
        # after the 403 for the first, which would stop the member within a second.
        for _ in range(2):
            port.ask("/raft", MESSAGE.encode(type=PRE_VOTE, to=to, sender=1, term=1), {"X-PeerURLs": url})
            path, body = requests.get(timeout=WAIT_S)
            same((path, MESSAGE.decode(body).type), ("/raft", PRE_VOTE_RESP))
    with port.send("/raft/stream/msgapp/" + hexadecimal(learner)) as connection:
        same(connection.getresponse().read(2), b"\0\0", "two heartbeats")
    same(cluster.client(0).put(b"a").header.raft_term, term)


@test("a swapped member refuses a snapshot whose database is unreadable or at another entry")
def unusable_snapshots(scratch):
    source = Switching(scratch, size=1).start()
    for _ in range(30):
        source.client(0).put(b"from the snapshot")
    index = source.client(0).status().raft_index
    source.stop(0)
    database = Path(source.members[0].data, "member/snap/db").read_bytes()

    cluster = Switching(scratch, size=1).start()
    learner = add_absent_learner(cluster)
    cluster.swap(0)
    port, member = Port(cluster, 0, learner), cluster.members[0]
    snap = Path(member.data, "member/snap")
    before = sorted(snap.iterdir())
    # An etcd leader that has just restarted sends the first kind.
    for claimed, body, why in ((index - 2, database, f"its database is at entry {index}"),
                               (index + 2, database, f"its database is at entry {index}"),
                               (index, database[:100], "cannot read the database")):
        message = MESSAGE.encode(type=SNAP, to=member.id, sender=learner, term=1000, snapshot={
            "metadata": {"conf": {"voters": [member.id, learner]}, "index": claimed, "term": 1000}})
        status, answer = port.ask("/raft/snapshot", framed(message) + body)
        same(status, 500, why)
        has(answer.decode(), why)
        same(sorted(snap.iterdir()), before)
        cluster.client(0).put(b"the member still serves")
    member.logs("switch.snapshot_failed", "waits for the leader's next snapshot")


@test("a swapped member syncs a leader's snapshot after each 8 MiB", tier="ci")
def snapshot_syncs(scratch):
    if not shutil.which("strace"):
        raise LeftOut("there is no strace")
    cluster = Switching(scratch, size=1).start()
    learner = add_absent_learner(cluster)
    member, trace = cluster.members[0], Path(scratch.sub("trace"))
    command = member.use_moat().command()
    member.command = lambda: ["strace", "-Dfqqy", "-efdatasync", f"-o{trace}", *command]
    cluster.swap(0)
    message = MESSAGE.encode(type=SNAP, to=member.id, sender=learner, term=1000, snapshot={
        "metadata": {"conf": {"voters": [member.id, learner]}, "index": 1000, "term": 1000}})
    same(Port(cluster, 0, learner).ask("/raft/snapshot", framed(message) + bytes(20 << 20))[0], 500)
    same(trace.read_text("utf-8").count("db.tmp.received"), 3, "at 8 MiB, at 16 MiB and at the end")


@test("every peer route of a swapped member needs an allowed certificate, and no peer is sent plain HTTP")
def authentication(scratch):
    cluster = Switching(scratch, size=1, tls=True).start()
    member, files = cluster.members[0], cluster.certificates
    files.authority("other-ca")
    for name, authority in (("foreign", "other-ca"), ("revoked", "ca"), ("unlisted", "ca")):
        files.sign(name, "IP:127.0.0.1", authority=authority)
    files.revoke("revoked")
    add_absent_learner(cluster)
    cluster.stop(0)
    member.flags += ["--peer-cert-allowed-cn=server,foreign,revoked", "--peer-crl-file",
                     files.file("crl.pem"), "--peer-identity=san"]
    has(member.use_moat().sentence(), "--peer-identity=off")
    same(sorted(os.listdir(member.data + "/member")), ["snap", "wal"])
    member.flags.pop()
    cluster.swap(0)
    port = Port(cluster, 0)

    def is_served(path):
        with contextlib.suppress(OSError, http.client.HTTPException), port.send(path, b"") as connection:
            return bool(connection.getresponse().getheader("X-Etcd-Cluster-ID"))
        return False

    for name in ("plain", "anonymous", "foreign", "revoked", "unlisted", "server"):
        port.context = None if name == "plain" else tls_client_context(files.file("ca.pem"))
        if name not in ("plain", "anonymous"):
            port.context.load_cert_chain(files.file(name + ".pem"), files.file(name + ".key"))
        for path in ("/moat/switch", "/raft", "/raft/snapshot", "/raft/stream/message/1", "/leases"):
            same(is_served(path), name == "server", f"{name} at {path}")
    member.logs("peer.unreachable", "http is not used")


@test("a member whose keys differ from etcd's suspends itself, and the cluster continues without an alarm")
def mismatch(scratch):
    cluster = Switching(scratch, size=2).start()
    cluster.client(1).put(b"key", b"the right value")
    cluster.stop(1)
    database = Path(cluster.members[1].data, "member/snap/db")
    database.write_bytes(database.read_bytes().replace(b"the right value", b"the wrong value"))
    cluster.swap(1, wait=False)
    cluster.members[1].logs("switch.suspended", "HashKV", hexadecimal(cluster.members[0].id))
    cluster.client(1).refused(cluster.client(1).range, b"key", serializable=True, timeout=1)
    cluster.eventually(0, lambda client: client.put(b"the suspended member still votes"))
    same(cluster.client(0).call(MAINTENANCE + "Alarm").alarms, [])


@test("writes and compactions during the hash comparison cause no suspension", tier="soak")
def compactions(scratch):
    cluster = Switching(scratch).start()
    moat, _, leader = cluster.leader_last()
    client = cluster.client(leader)
    for n in range(8):
        if n == 4:  # until now, the key space was often empty
            client.put(b"kept")
        cluster.swap(moat)
        for _ in range(150):
            client.put(b"deleted")
            client.compact(client.delete(b"deleted").header.revision)
        cluster.members[moat].logs("switch.verified")


@test("etcd's outdated hash after a compaction at revision 0 does not stop the switch", tier="ci")
def compaction_at_zero(scratch):
    cluster = Switching(scratch, "3.6").start()
    first, second, leader = cluster.leader_last()

    def hash_of(i, revision=0):
        return cluster.client(i).call(MAINTENANCE + "HashKV", revision=revision).hash

    empty = hash_of(leader)
    cluster.swap(first)
    revision = cluster.client(leader).put(b"key").header.revision
    cluster.client(first).compact(0, physical=True)
    # etcd caches the hash of each compacted revision, but in a request, 0 means the current one.
    wait_for(lambda: hash_of(leader) == empty, WAIT_S, "etcd's cached hash")
    cluster.swap(second)
    cluster.caught_up(first, second)
    same({hash_of(first), hash_of(second)}, {hash_of(leader, revision)})
    cluster.swap(leader)
    cluster.wait_for_takeover()
    cluster.same_data()


@test("a newly swapped member does not make the leader hash a large database", tier="soak")
def large_database(scratch):
    cluster = Switching(scratch, flags=["--election-timeout=3000"]).start()
    moat, follower, leader = cluster.leader_last()
    for _ in range(70):
        cluster.client(leader).put(b"key", os.urandom(1 << 20))
    cluster.caught_up(moat, follower)
    cluster.stop(moat, follower)
    cluster.swap(moat)
    cluster.members[moat].logs("peer.unreachable")  # later than a comparison would begin
    cluster.start_member(follower)
    cluster.members[moat].logs("switch.verified")
    same(metric(cluster.members[leader], "etcd_mvcc_hash_rev_duration_seconds_count"), 0)
    check(metric(cluster.members[follower], "etcd_mvcc_hash_rev_duration_seconds_count") > 0)


@test("an empty moat member cannot join before the takeover, and creates no files", tier="ci")
def joining(scratch):
    cluster = Switching(scratch, size=1).start()
    new = cluster.members[cluster.add(0, learner=True, moat=True, start=False)]
    has(new.sentence(), "start this member with etcd")
    cluster.swap(0, hold=True)
    has(new.sentence(), "start this member with etcd")
    check(not os.path.exists(new.data), "the data directory was created")
    new.use_etcd().start()


@test("members with --peer-auto-tls are switched, and the takeover logs no warning about peers", tier="ci")
def automatic_tls(scratch):
    cluster = Switching(scratch, "3.5", 2, flags=["--peer-auto-tls"])
    for member in cluster.members:
        member.peer_url = member.peer_url.replace("http:", "https:")
        member.flags = [flag.replace("http:", "https:") for flag in member.flags]
    cluster.start().swap(0)
    cluster.members[0].logs("switch.verified")
    cluster.swap(1)
    cluster.wait_for_takeover()
    for member in cluster.members:
        check("peer.etcd" not in member.log() and "peer.refused" not in member.log(), member.log())


@test("moat catches up from a leader that was added while it was down, and learns of its removal", "soak")
def absent(scratch):
    cluster = Switching(scratch, "3.7").start()
    cluster.swap(0)
    cluster.stop(0)
    new = cluster.members[cluster.add(1, learner=True)]
    cluster.eventually(1, lambda c: c.call(CLUSTER + "MemberPromote", id=new.id))
    new.is_learner = False
    cluster.caught_up(3)
    cluster.client(cluster.leader()).raw(MAINTENANCE + "MoveLeader", b"\x08" + pb.varint(new.id))
    cluster.start_member(0)
    same(cluster.eventually(0, Client.status).leader, new.id)
    cluster.stop(0)
    cluster.remove(0, through=3)
    has(cluster.members[0].refused(0), "permanently removed")


@test("a frozen peer becomes inactive, and active again when it continues", tier="soak")
def frozen(scratch):
    cluster = Switching(scratch).start()
    moat, other, _ = cluster.leader_last()
    cluster.swap(moat)
    for number, active in ((signal.SIGCONT, 2), (signal.SIGSTOP, 1), (signal.SIGCONT, 2)):
        cluster.members[other].process.send_signal(number)
        wait_for(lambda n=active: metric(cluster.members[moat], "etcd_network_active_peers") == n, WAIT_S,
                 f"{active} active peers")
    same(metric(cluster.members[moat], "etcd_network_disconnected_peers_total"), 1)
