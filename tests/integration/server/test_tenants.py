"""`tenants: true`: leases have owners, and a caller without a user gets nothing."""

import contextlib
import json
import re
from pathlib import Path
from urllib.request import urlopen

import h2
import pb
from harness import MOAT, WAIT_S, Client, check, free_port, has, run, same, test, wait_for
from invited import Local
from limits import set_limits
from status_page import Web
from tenancy import AUTH, DENIED, FLAGS, KV, LEASE, User, add_user, set_up
from watching import Stream

NO_USER = ("INVALID_ARGUMENT", "etcdserver: user name is empty")
OBSERVE = "/v3electionpb.Election/Observe"


def started(scratch, *flags):
    server = scratch.server(*FLAGS, *flags)
    server.start()
    return server


def status_of(url, *options):
    return run(["curl", "-s", "-o/dev/null", "-w%{http_code}", *options, url])[1].decode()


@test("only a lease's owner and root may revoke, renew, inspect or list it, or attach keys to it")
def owners(scratch):
    server = started(scratch)
    root = set_up(server, tenants=True)
    ann, bob = User(server, "ann"), User(server, "bob")
    lease, other, roots = ann.grant(), bob.grant(), root.grant()
    for path in ("LeaseRevoke", "LeaseKeepAlive", "LeaseTimeToLive"):
        same(bob.refused(LEASE + path, id=lease), DENIED, path)
        same(bob.refused(LEASE + path, id=roots), DENIED, path)
    same(bob.refused(KV + "Put", key=b"/bob/a", lease=lease), DENIED)
    has(bob.explanation, 'user "bob" does not own the lease')
    nested = {"txn": {"failure": [{"put": {"key": b"/bob/a", "lease": lease}}]}}
    same(bob.refused(KV + "Txn", success=[nested]), DENIED)
    has(bob.refused("/v3lockpb.Lock/Lock", name=b"/bob/lock", lease=lease)[1], DENIED[1])

    ann.put(b"/ann/a", lease=lease)
    same((ann.leases(), bob.leases(), root.leases()), ({lease}, {other}, {lease, other, roots}))
    for user in (ann, root):
        same(user(LEASE + "LeaseKeepAlive", id=lease).ttl, 600)
        same(user(LEASE + "LeaseTimeToLive", id=lease, keys=True).keys, [b"/ann/a"])
    root(LEASE + "LeaseRevoke", id=other)
    ann(LEASE + "LeaseRevoke", id=lease)
    same(bob(LEASE + "LeaseTimeToLive", id=lease).ttl, -1)


@test("a lease from before the switch keeps etcd's rules; a deleted user's lease stays with its name")
def old_leases(scratch):
    server = started(scratch)
    root = set_up(server)
    ann, bob = User(server, "ann"), User(server, "bob")
    old = ann.grant()
    ann.put(b"/ann/a", lease=old)
    set_limits(root, tenants=True)
    same(ann(LEASE + "LeaseKeepAlive", id=old).ttl, 600)
    same(bob.refused(LEASE + "LeaseRevoke", id=old), DENIED)
    same((ann.leases(), bob.leases(), root.leases()), (set(), set(), {old}))

    owned = ann.grant()
    root(AUTH + "UserDelete", name="ann")
    root(AUTH + "RoleDelete", role="ann")
    same(bob.refused(LEASE + "LeaseRevoke", id=owned), DENIED)
    add_user(root, "ann")
    same(User(server, "ann").leases(), {owned})
    set_limits(root)
    bob(LEASE + "LeaseRevoke", id=owned)


@test("an anonymous caller gets only health and version; users get the metrics; only root gets v2")
def anonymous(scratch):
    metrics_url = f"http://127.0.0.1:{free_port()}"
    server = started(scratch, "--enable-v2", "--listen-metrics-urls", metrics_url)
    root = set_up(server)
    same(status_of(server.url + "/v2/auth/enable", "-XPUT", "-uroot:root"), "200")
    guest = json.dumps({"role": "guest", "grant": {"kv": {"read": ["/*"], "write": ["/*"]}}})
    options = ("-XPUT", "-uroot:root", "-HContent-Type: application/json", "-d" + guest)
    same(status_of(server.url + "/v2/auth/roles/guest", *options), "200")
    paths = ("/metrics", "/debug/vars", "/v2/keys/")
    same([status_of(server.url + path) for path in paths], ["200"] * len(paths))
    set_limits(root, tenants=True)

    for path in pb.METHODS:
        if path != AUTH + "Authenticate" and not path.startswith("/grpc.health"):
            User(server, None).refused(path)
    same(User(server, None).refused("/etcdserverpb.Cluster/MemberList"), NO_USER)
    listed = json.loads(run(["curl", "-s", "-d{}", server.url + "/v3/cluster/member/list"])[1])
    same(listed, {"members": [{"clientURLs": [server.url]}]}, "what Patroni needs before its login")
    same([status_of(server.url + path) for path in (*paths, "/v2/members")], ["401"] * (len(paths) + 1))
    for url in (server.url + "/health", server.url + "/version", metrics_url + "/metrics"):
        same(status_of(url), "200", url)
    token = User(server, "ann").metadata[0][1]
    logins = ("-uann:ann", "-HAuthorization: Bearer " + token, "-uann:wrong", "-HAuthorization: wrong.1")
    same([status_of(server.url + "/metrics", login) for login in logins], ["200", "200", "401", "401"])
    logins = ("-uann:ann", "-uroot:root")
    same([status_of(server.url + "/v2/keys/", login) for login in logins], ["401", "200"])

    top = run([MOAT, "ctl", "--endpoints", server.url, "--user=root:root", "member", "top", "--once"])[1]
    has(top.decode().splitlines()[-1], " ms ")  # the fsync latency comes from the metrics


@test("a watch and an election's observer end when their user loses the right to read")
def lost_rights(scratch):
    server = started(scratch)
    root = set_up(server, tenants=True)
    ann, bob = User(server, "ann"), User(server, "bob")
    lease = root.grant()
    root("/v3electionpb.Election/Campaign", name=b"/ann/e", lease=lease, value=b"first")
    observe = ann.client.channel.unary_stream(OBSERVE)
    values = observe(pb.Message(name=(1, bytes)).encode(name=b"/ann/e"), timeout=20, metadata=ann.metadata)
    check(b"first" in next(values))
    with Stream(ann.client, metadata=ann.metadata) as anns, Stream(bob.client, metadata=bob.metadata) as bobs:
        anns.create(b"/ann/", range_end=b"/ann0")
        bobs.create(b"/bob/a")
        root(AUTH + "UserRevokeRole", name="ann", role="ann")
        withheld = root.put(b"/ann/e/%x" % lease, b"secret").header.revision
        root.put(b"/bob/a")
        last = anns.next()
        same((last.canceled, last.events), (True, []))
        check(last.header.revision < withheld, "the header is ahead of the events:", last)
        has(last.cancel_reason, DENIED[1])
        has(bobs.events(1)[0], "+/bob/a")
    same(list(values), [])


@test("the wait for a lock or an election ends when its user loses the right to write")
def lost_waits(scratch):
    server = started(scratch)
    root = set_up(server)
    ann = User(server, "ann")
    keys = {"key": b"/ann/", "range_end": b"/ann0"}
    paths = ("/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign")
    root(paths[0], name=b"/ann/l")
    waits = [ann.begin(path, name=b"/ann/l") for path in paths]
    wait_for(lambda: root(KV + "Range", **keys).count == 3, 20, "the keys of the waiters")
    add_user(root, "eve")
    same(root(KV + "Range", **keys).count, 3)
    root(AUTH + "RoleGrantPermission", name="ann", perm=keys)  # only to read
    same([wait.exception().details() for wait in waits], [DENIED[1]] * 2)


@test("a v2 watch ends when `tenants` takes its right away")
def lost_v2_watch(scratch):
    server = started(scratch, "--enable-v2")
    root = set_up(server)
    same(status_of(server.url + "/v2/auth/enable", "-XPUT", "-uroot:root"), "200")
    guest = json.dumps({"role": "guest", "grant": {"kv": {"read": ["/*"]}}})
    options = ("-XPUT", "-uroot:root", "-HContent-Type: application/json", "-d" + guest)
    same(status_of(server.url + "/v2/auth/roles/guest", *options), "200")
    with urlopen(server.url + "/v2/keys/a?wait=true", timeout=20) as watch:
        set_limits(root, tenants=True)
        same(status_of(server.url + "/v2/keys/a", "-XPUT", "-uroot:root", "-dvalue=secret"), "201")
        same(watch.read(), b"")


@test("a connection that fills the memory outside any share is closed, and the others are served", tier="ci")
def eviction(scratch):
    server = started(scratch)
    set_up(server, tenants=True)
    bob = User(server, "bob")
    token = (b"token", User(server, "ann").metadata[0][1].encode())
    as_json = h2.header_block(
        (b":method", b"POST"), (b":scheme", b"http"), (b":path", b"/v3/kv/put"),
        (b":authority", b"localhost"))
    floods = (
        (h2.grpc_headers(KV + "Put", token), h2.grpc_message(bytes(60000))[:16000]),
        (as_json, b'{"key":"' + b"A" * 33000),
        (h2.grpc_headers("/grpc.health.v1.Health/Watch", (b"x", b"x" * 15000)), h2.grpc_message(b"")),
    )
    with Stream(bob.client, metadata=bob.metadata) as bobs:
        bobs.create(b"/bob/a")
        for block, body in floods:
            with h2.Wire(server.address, window=0, timeout=60).settle() as wire:
                with contextlib.suppress(ConnectionError):
                    for stream in range(1, 80000, 2):
                        wire.send(h2.frame(h2.HEADERS, h2.END_HEADERS, stream, block))
                        wire.send(h2.data(stream, body, flags=0))
                bob.put(b"/bob/b", bytes(1000000))
                same(status_of(server.url + "/health"), "200")
                same(wire.ending(), "closed")
        bob.put(b"/bob/a")
        has(bobs.events(1)[0], "+/bob/a")
    server.logs("http.limit", "limit=HTTP_BUDGET")
    check(server.log().count("request stats") < 100, "incomplete requests are logged as slow")


@test("a tenant's keys stay text in the log, the reports and the status page")
def hostile_keys(scratch):
    server = started(scratch, "--log-level=debug", "--warning-unary-request-duration=1ns")
    set_up(server, tenants=True, default={"keys": 1})
    ann = User(server, "ann")
    text = "evil\x1b[2J\x9b\u202e<script>\nforged/".encode()
    lease = ann.grant()
    for _ in range(100):
        ann.put(b"/ann/" + text, text, lease=lease)
    ann.refused(KV + "Put", key=b"/ann/2" + text)
    ann.refused(KV + "Put", key=text)
    login = ("--endpoints", server.url, "--user=root:root")
    page = Web(scratch, *login).shows(None, "evil")
    check("<script>\\" not in page and "&lt;script" in page, page)
    shown = {"page": page, "log": server.log()}
    for command in ("ctl top", "ctl top -w table", "ctl du /ann/", "ctl du /ann/ -w table"):
        shown[command] = run([MOAT, *command.split(), *login])[1].decode()
    for where, output in shown.items():
        check("evil" in output and not re.search("[\x1b\x9b\u202e]|\nforged", output), where, ascii(output))


def leave_unread(wire, token, as_json):
    """Send 64 transactions that read all of ann's keys."""
    for stream in range(1, 129, 2):
        if as_json:
            block = h2.header_block(
                (b":method", b"POST"), (b":scheme", b"http"), (b":path", b"/v3/kv/txn"),
                (b":authority", b"localhost"), (b"authorization", token))
            body = b'{"success":[{"request_range":{"key":"L2Fubi8=","range_end":"L2FubjA="}}]}'
            wire.send(h2.frame(h2.HEADERS, h2.END_HEADERS, stream, block) + h2.data(stream, body))
        else:
            body = pb.TXN.encode(success=[{"range": {"key": b"/ann/", "range_end": b"/ann0"}}])
            wire.send(h2.request(stream, KV + "Txn", body, [(b"token", token)]))
    for _ in range(64):
        check(wire.until(h2.HEADERS, seconds=60))


@test("a user who reads no responses holds only a share of the memory, and is named in the log")
def unread_responses(scratch):
    server = started(scratch)
    set_up(server, tenants=True)
    ann = User(server, "ann")
    for i in range(9):
        ann.put(b"/ann/%d" % i, bytes(1000000))

    def metric(name):
        page = run(["curl", "-s", "-uroot:root", f"http://{server.address}/metrics"])[1].decode()
        return float(page.split(f"\n{name} ")[1].split()[0])

    for as_json in (False, True):
        with h2.Wire(server.address, window=0).settle() as wire:
            leave_unread(wire, ann.metadata[0][1].encode(), as_json)
            check(32 << 20 < metric("moat_connection_buffers_bytes") < 65 << 20)
            User(server, "bob").put(b"/bob/a", bytes(1000000))
            ann.put(b"/ann/small")
            same(status_of(f"http://{server.address}/health"), "200")
        wait_for(lambda: metric("moat_connection_buffers_bytes") < 1 << 20, 30, "released memory")
    server.logs("limits.exceeded", "user=ann  limit=memory  max=67108864  action=refused")
    check(metric('moat_limited_requests_total{limit="memory",outcome="refused"}') > 100)


@test("denials, failed logins and invalid tokens are logged with the client's address")
def logged_addresses(scratch):
    server = started(scratch)
    set_up(server)
    ann = User(server, "ann")
    ann.refused(KV + "Put", key=b"/bob/a")
    ann.refused("/v3electionpb.Election/Campaign", name=b"/bob/e")
    ann.refused(AUTH + "Authenticate", name="bob", password="wrong")
    ann.refused(AUTH + "Authenticate", name="gone\n\x1b" + "x" * 5000, password="wrong")
    ann.metadata = (("token", "outdated.1"),)
    ann.refused(KV + "Range", key=b"/ann/a")
    server.logs("auth.invalid_token")
    log = server.log()
    for line in ("denied.*Put", "denied.*Txn", "login_failed.*bob", "login_failed.*gone", "invalid_token"):
        check(re.search(rf"auth\.{line}.* peer=127\.[\d.]+:\d+", log), f"{line} in {log}")
    check("outdated" not in log and "\x1b" not in log and "x" * 300 not in log)


def client_of(cluster):
    """A client with the certificate that `moat init` made for its operator."""
    found = json.loads(cluster.sh("moat ctl env -w json"))
    files = [Path(found["ETCDCTL_" + name]).read_bytes() for name in ("CACERT", "KEY", "CERT")]
    target = found["ETCDCTL_ENDPOINTS"].split(",")[0].removeprefix("https://")
    client = Client(target)
    client.channel = client.grpc.secure_channel(target, client.grpc.ssl_channel_credentials(*files))
    return client, "https://" + target


@test("invite, join, renewal and doctor work; a certificate without a user gets only health and version",
      tier="ci")
def certificates(scratch):
    cluster = Local(scratch).form(1)
    client, url = client_of(cluster)
    set_limits(client.call, default={"keys": 1, "leases": 1}, tenants=True)
    cluster.enrol("--user app", "--dir app")
    # The CA revokes the used token after join has returned, and then publishes the new list.
    wait_for(lambda: "crl-not-published" not in cluster.lab.run("moat doctor", "ann")[1], WAIT_S, "the list")
    cluster.sh("moat doctor")
    cluster.start("moat join " + cluster.invite("--member")).logs("The server runs until")
    cluster.sh("moat join --renew --dir app")

    ctl = f"moat ctl --endpoints {url} --cacert app/servers.pem --cert app/cert.pem --key app/key.pem "
    curl = "curl -s -o/dev/null -w%{http_code} --cacert app/servers.pem --cert app/cert.pem --key app/key.pem"
    commands = ("lease grant 60", "lease list", "member list", "endpoint status", "alarm list", "auth status")
    for command in commands:
        cluster.sh(ctl + command)
    pages = (f"{url}/metrics", f"-d{{}} {url}/v3/cluster/member/list", f"{url}/health", f"{url}/version")
    same([cluster.sh(f"{curl} {page}") for page in pages], ["200"] * 4)
    cluster.sh(f"moat ctl --endpoints {url} user delete app")
    for command in commands:
        has(cluster.lab.run(ctl + command, "ann")[2], "permission denied")
    has(cluster.lab.run(ctl + "put /a b", "ann")[2], 'user "app" does not exist')
    same([cluster.sh(f"{curl} {page}") for page in pages], ["401", "403", "200", "200"])
