"""python3-etcd, the client of the v2 API that Patroni, Salt and CTDB build on."""

import concurrent.futures
import logging

from certificates import Certificates
from harness import Failure, check, free_port, same, test
from setting import python_etcd

etcd = python_etcd()
auth = etcd.auth
logging.getLogger("etcd").setLevel(logging.CRITICAL)
WAIT_S_MAX = 30


def connect(server, **options):
    return etcd.Client(host="127.0.0.1", port=server.port, read_timeout=WAIT_S_MAX, **options)


def raises(kind, call, *words, **options):
    """The client knows an error by its code; return what came with that."""
    try:
        found = call(*words, **options)
    except etcd.EtcdException as error:
        same(type(error), kind)
        return error.payload
    raise Failure(f"{kind.__name__} is not raised: {found}")


@test("keys, directories, queues and conditions, and an exception of its own for each refusal")
def keys(scratch):
    client = connect(scratch.v2_server())
    check(client.write("/conf/größe", "a&b=c+d ü").newKey, "the key is new")
    first = client.read("/conf/größe", quorum=True)
    same((first.key, first.value), ("/conf/größe", "a&b=c+d ü"))
    first.value = "two"
    check(not client.update(first).newKey, "the key is not new")
    raises(etcd.EtcdCompareFailed, client.update, first)
    same(client.test_and_set("/conf/größe", "three", "two").action, "compareAndSwap")
    raises(etcd.EtcdAlreadyExist, client.write, "/conf/größe", "x", prevExist=False)
    raises(etcd.EtcdNotDir, client.write, "/conf/größe/below", "x")
    raises(etcd.EtcdNotFile, client.write, "/conf", "x")
    raises(etcd.EtcdDirNotEmpty, client.delete, "/conf", dir=True)
    raises(etcd.EtcdRootReadOnly, client.delete, "/", recursive=True)
    raises(etcd.EtcdValueError, client.write, "/conf/x", "x", ttl="soon")
    same(raises(etcd.EtcdKeyNotFound, client.read, "/conf/no/more")["cause"], "/conf/no")

    for job in "cab":
        client.write("/queue", job, append=True)
    client.write("/queue/_hidden", "h")
    jobs = list(client.read("/queue", recursive=True, sorted=True).leaves)
    same([job.value for job in jobs], list("cab"))
    same(client.pop(jobs[0].key).value, "c")
    check("/queue/_hidden" in client and jobs[0].key not in client, "what is there")
    client.delete("/queue", recursive=True)
    same([leaf.key for leaf in client.read("/", recursive=True).leaves], ["/conf/größe"])


@test("a watch tells of changes and of an expiry, and not of a refresh")
def watch(scratch):
    client = connect(scratch.v2_server())
    begun = client.write("/hosts/a", "up", ttl=1000)
    events = client.eternal_watch("/hosts", index=begun.modifiedIndex, recursive=True)
    client.write("/hosts/b", "up")
    same(client.refresh("/hosts/a", 1).value, "up")
    told = [next(events) for _ in range(3)]
    same(
        [(event.action, event.key, event.value) for event in told],
        [("set", "/hosts/a", "up"), ("set", "/hosts/b", "up"), ("expire", "/hosts/a", None)],
    )
    raises(etcd.EtcdKeyNotFound, client.refresh, "/hosts/a", 1000)
    raises(etcd.EtcdWatchTimedOut, client.watch, "/hosts/b", timeout=0.1)


@test("under its lock, four clients count to 40 and lose no step")
def lock(scratch):
    server = scratch.v2_server()
    connect(server).write("/count", 0)

    def count(_):
        client = connect(server)
        for _ in range(10):
            with etcd.Lock(client, "count"):
                client.write("/count", int(client.read("/count").value) + 1)

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(count, range(4)))
    same(connect(server).read("/count").value, "40")


@test("members, leader and statistics; it passes over a dead host, and a restart loses nothing")
def cluster(scratch):
    server = scratch.v2_server()
    hosts = (("127.0.0.1", free_port()), ("127.0.0.1", server.port))
    client = etcd.Client(host=hosts, allow_reconnect=True, read_timeout=WAIT_S_MAX)
    same(client.machines, [server.url])
    (member,) = client.members.values()
    same((member["name"], member["clientURLs"]), ("default", [server.url]))
    same(client.leader, member)
    same((client.stats["state"], client.leader_stats["leader"]), ("StateLeader", member["id"]))
    sets = client.store_stats["setsSuccess"]
    written = client.write("/kept", "yes", ttl=1000)
    same(client.store_stats["setsSuccess"], sets + 1)

    server.kill()
    server.start()
    client = connect(server, expected_cluster_id=client.expected_cluster_id)
    found = client.read("/kept", quorum=True)
    same(
        (found.value, found.modifiedIndex, found.expiration),
        ("yes", written.modifiedIndex, written.expiration),
    )
    same(client.watch("/kept", index=written.modifiedIndex).action, "set")
    raises(etcd.EtcdClusterIdChanged, connect(server, expected_cluster_id="1").read, "/kept")


@test("users, roles and the guest, by its classes for them")
def users(scratch):
    server = scratch.v2_server()
    guest = connect(server)
    role = auth.EtcdRole(guest, "app")
    role.acls = {"/app/*": "RW", "/shared": "R"}
    role.write()
    for name, roles in (("root", []), ("app", ["app"])):
        user = auth.EtcdUser(guest, name)
        user.password, user.roles = "pw-" + name, roles
        user.write()
    guest.write("/shared", "1")
    auth.Auth(guest).active = True
    same(guest.read("/shared").value, "1")

    root = connect(server, username="root", password="pw-root")
    role = auth.EtcdRole(root, "guest")
    role.read()
    same(role.acls, {"/*": "RW"})
    role.revoke("/*", "RW")
    role.write()
    denied = etcd.EtcdInsufficientPermissions
    raises(denied, guest.read, "/shared")
    raises(denied, auth.EtcdRole(guest, "app").read)
    raises(denied, connect(server, username="app", password="wrong").read, "/shared")
    app = connect(server, username="app", password="pw-app")
    app.write("/app/key", app.read("/shared").value)
    raises(denied, app.write, "/shared", "2")

    auth.Auth(root).active = False
    same(guest.read("/app/key").value, "1")


@test("over TLS, with a certificate of its own and not without")
def secure(scratch):
    made = Certificates(scratch)
    flags = [*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]
    server = scratch.v2_server(*flags, asker=made.own())
    trust = {"protocol": "https", "ca_cert": made.file("ca.pem")}
    client = connect(server, cert=(made.file("client.pem"), made.file("client.key")), **trust)
    client.write("/key", "value")
    same(client.read("/key").value, "value")
    raises(etcd.EtcdConnectionFailed, connect(server, **trust).read, "/key")
