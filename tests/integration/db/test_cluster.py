"""Several members as their users see them: what the real etcd's clients do on each of them."""

import re

import pb
from cluster import Cluster, Etcd
from etcd import Own
from harness import Server, check, same, test, wait_for
from watching import Stream

LEASE = "/etcdserverpb.Lease/"
LOCK = "/v3lockpb.Lock/"
ELECTION = "/v3electionpb.Election/"
AUTH = "/etcdserverpb.Auth/"
PUT = "/etcdserverpb.KV/Put"


def overview(ctl):
    """All that --cluster says, without versions, sizes and times, and who leads."""
    status = [reply["Status"] for reply in ctl.json("endpoint", "status", "--cluster")]
    ids = {reply["header"]["member_id"] for reply in status}
    leaders = {reply.get("leader") for reply in status}
    check(len(leaders) == 1 and leaders < ids, "one of them leads:", status)
    health = re.sub(r"took = \S+", "took", ctl("endpoint", "health", "--cluster"))
    return {
        "members": sorted(ctl("member", "list").splitlines()),
        "cluster": {reply["header"]["cluster_id"] for reply in status},
        "revisions": sorted((r["header"]["member_id"], r["header"]["revision"]) for r in status),
        "health": sorted(health.splitlines()),
        "hashes": sorted(ctl("endpoint", "hashkv", "--cluster").splitlines()),
    }


@test("three and five members have the IDs, names and data that the real etcd's have with these flags")
def beside_etcd(scratch):
    for size in (3, 5):
        found = []
        cluster = None
        for kind in (Etcd, Server):
            cluster = Cluster(scratch, size, kind=kind, places=cluster).start()
            client = cluster.client(cluster.members[0])
            for value in (b"1", b"2", b"3"):
                client.put(b"a", value)
            client.delete(b"a")
            client.compact(3)
            cluster.same_data()
            found.append(overview(cluster.ctl()))
            if kind is Server:
                found.append(overview(Own(cluster.endpoints)))
            cluster.kill()
        same(found[1], found[0], f"{size} members")
        same(found[2], found[0], "as moat ctl tells it")


@test("what is written through one member, each of the others reads at once, and watches tell in order")
def reads_and_writes(scratch):
    cluster = Cluster(scratch).start()
    clients = [cluster.client(member) for member in cluster.members]
    watches = [Stream(client) for client in clients]
    for watch in watches:
        watch.create(b"k", range_end=b"l")
    wanted = []
    for n in range(30):
        writer = clients[n % 3]
        key = b"k%d" % (n % 4)
        value = b"%d" % n
        if n % 5 == 4:
            revision = writer.delete(key).header.revision
            value = None
        elif n % 5 == 3:
            version = max([0, *(kv.version for kv in writer.range(key).kvs)])
            compare = [{"key": key, "target": 0, "version": version}]
            put = [{"put": {"key": key, "value": value}}]
            done = writer.txn(compare=compare, success=put)
            check(done.succeeded, "a version that another member has just told")
            check(not writer.txn(compare=compare, success=put).succeeded, "the same again")
            revision = done.header.revision
        else:
            revision = writer.put(key, value).header.revision
        wanted.append(f"{'-' if value is None else '+'}{key.decode()}@{revision}")
        same([client.value(key) for client in clients], [value] * 3, f"{key} after write {n}")
    for watch in watches:
        same(watch.events(len(wanted)), wanted)
        watch.close()
    cluster.same_data()


def left(client, lease):
    return client.call(LEASE + "LeaseTimeToLive", id=lease).ttl


@test("a lease is granted, renewed and revoked through any member, and ends on all")
def leases(scratch):
    cluster = Cluster(scratch).start()
    clients = [cluster.client(member) for member in cluster.members]
    granted = [client.call(LEASE + "LeaseGrant", ttl=600).id for client in clients]
    for lease, client in zip(granted, clients[1:] + clients[:1]):
        client.put(b"k%d" % lease, lease=lease)
    wait_for(lambda: all(left(clients[0], lease) < 599 for lease in granted), 20, "time to pass")
    for lease, client, other in zip(granted, clients, clients[1:] + clients[:1]):
        before = left(other, lease)
        wait_for(
            lambda c=client, i=lease, o=other, b=before: c.call(LEASE + "LeaseKeepAlive", id=i).ttl
            == 600 and left(o, i) > b, 20, "a renewal to count",
        )
    short = clients[0].call(LEASE + "LeaseGrant", ttl=1).id
    clients[1].put(b"short", lease=short)
    for lease, client in zip(granted, clients[2:] + clients[:2]):
        client.call(LEASE + "LeaseRevoke", id=lease)
        same([c.value(b"k%d" % lease) for c in clients], [None] * 3)
        same([left(c, lease) for c in clients], [-1] * 3)
    wait_for(lambda: clients[2].value(b"short") is None, 20, "a lease to end that nobody renews")
    # LeaseLeases is not linearizable, in etcd either. A get makes each member apply the revocation first.
    same([client.value(b"short") for client in clients], [None] * 3)
    same([client.call(LEASE + "LeaseLeases").leases for client in clients], [[]] * 3)


@test("who wants a lock, or to be elected, through one member waits for who has it through another")
def locks(scratch):
    cluster = Cluster(scratch).start()
    clients = [cluster.client(member) for member in cluster.members]
    ours = [client.call(LEASE + "LeaseGrant", ttl=600).id for client in clients]

    def ask(client, path, **fields):
        request, _ = pb.METHODS[path]
        return client.method(path).future(request.encode(**fields), timeout=60)

    def queue(prefix, n):
        return wait_for(lambda: clients[0].prefix(prefix, count_only=True).count == n, 20, "a queue")

    calls = []
    for n, (client, lease) in enumerate(zip(clients, ours)):
        calls.append(ask(client, LOCK + "Lock", name=b"lock", lease=lease))
        queue(b"lock/", n + 1)
    for n, call in enumerate(calls):
        key = call.result().key
        check(not any(later.done() for later in calls[n + 1 :]), "two have the lock")
        clients[n - 1].call(LOCK + "Unlock", key=key)
    calls = []
    for n, (client, lease) in enumerate(zip(clients, ours)):
        value = b"%d" % n
        calls.append(ask(client, ELECTION + "Campaign", name=b"office", lease=lease, value=value))
        queue(b"office/", n + 1)
    for n, call in enumerate(calls):
        call.result()
        chosen = [c.call(ELECTION + "Leader", name=b"office").kv.value for c in clients]
        same(chosen, [b"%d" % n] * 3)
        check(not any(later.done() for later in calls[n + 1 :]), "two are elected")
        clients[n - 1].call(LEASE + "LeaseRevoke", id=ours[n])


def denied(client, message, token):
    """Put, and return the code of the refusal. A member that has yet to hear of changed rights says
    that its own are old; then clients ask again."""
    while True:
        code, text = client.refused(client.raw, PUT, message, metadata=[("token", token)])
        if "revision of auth store is old" not in text:
            return code


@test("with authentication on, a token is good on every member, and a right that is taken is gone on all")
def tokens(scratch):
    cluster = Cluster(scratch).start()
    clients = [cluster.client(member) for member in cluster.members]
    ctl = cluster.ctl()
    for line in ("role add r", "role grant-permission r readwrite k", "user add root:pw",
                 "user grant-role root root", "user add ann:pw", "user grant-role ann r",
                 "auth enable"):
        ctl(*line.split())
    message = pb.PUT.encode(key=b"k", value=b"v")
    issued = [c.call(AUTH + "Authenticate", name="ann", password="pw").token for c in clients]
    for token in issued:
        for client in clients:
            client.raw(PUT, message, metadata=[("token", token)])
            same(denied(client, pb.PUT.encode(key=b"other"), token), "PERMISSION_DENIED")
    ctl.command += ["--user", "root:pw"]
    ctl("role", "revoke-permission", "r", "k")
    for token, client in zip(issued, clients):
        same(denied(client, message, token), "PERMISSION_DENIED")
    ctl("auth", "disable")
    same([client.value(b"k") for client in clients], [b"v"] * 3)
