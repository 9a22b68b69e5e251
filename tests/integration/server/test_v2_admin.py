"""Who a client is and what it may do: behind a proxy, and in v2, beside etcd 3.4."""

import base64
import concurrent.futures
import http.client
import json
import os
import re
import signal

import etcd
from certificates import Certificates
from cluster import Cluster
from harness import MOAT, check, free_port, has, peer, plain_environment, run, same, test, wait_for
from tls_servers import Rival, curl, lock

CHEAP = ["--bcrypt-cost", "4"]
HEADERS = ("content-type", "allow", "x-etcd-cluster-id", "x-content-type-options")
ROOT = "root:root-pw"
V3_ROOT = "root:three"


def send(server, method, path, body=None, who=None, **headers):
    """A body that is no text goes as JSON. who: NAME:PASSWORD."""
    if who:
        headers["authorization"] = "Basic " + base64.b64encode(who.encode()).decode()
    if body is not None and not isinstance(body, str):
        body = json.dumps(body)
    if body is not None:
        form = path.startswith("/v2/keys")
        usual = "application/x-www-form-urlencoded" if form else "application/json"
        headers["content-type"] = headers.pop("kind", usual)
    connection = http.client.HTTPConnection(server.url.split("/")[2], timeout=60)
    connection.request(method, path, body and body.encode(), {"connection": "close", **headers})
    return connection.getresponse()


def ask(*request, **more):
    with send(*request, **more) as answer:
        return answer.status, answer.read().decode()


def must(*request, **more):
    status, body = ask(*request, **more)
    check(status < 300, request[1:], status, body)
    return json.loads(body) if body.startswith("{") else body


def kv(read=None, write=None):
    return {"kv": {"read": read, "write": write}}


def user(name, **fields):
    return "PUT", "/v2/auth/users/" + name, {"user": name, **fields}


def role(name, **fields):
    return "PUT", "/v2/auth/roles/" + name, {"role": name, **fields}


def started(scratch, *flags):
    server = scratch.server(*CHEAP, *flags)
    server.start()
    return server


def both(scratch):
    """moat, and etcd 3.4."""
    real = etcd.Etcd(scratch, "3.4", "etcd", f"http://127.0.0.1:{free_port()}")
    real.flags = ["--enable-v2"]
    real.start()
    wait_for(lambda: ask(real, "GET", "/v2/auth/enable")[0] == 200, 30, "etcd to know its version")
    return started(scratch), real


def seen(server, request, **more):
    """Status, headers and body, without what differs from server to server."""
    with send(server, *request, **more) as answer:
        headers = {name: answer.getheader(name) for name in HEADERS}
        headers["x-etcd-cluster-id"] = bool(headers["x-etcd-cluster-id"])
        body = re.sub(r'(Index|"index)":\d+', "", answer.read().decode())
        return answer.status, headers, re.sub(r',"explain":".*"', "", body)


def compare(servers, requests, **more):
    for request in requests:
        same(*[seen(server, request, **more) for server in servers], f"{request} {more}")


def v3_on(server, *own):
    ctl(server, *own, "auth", "enable")


def v3_root(server, *own):
    ctl(server, *own, "user", "add", V3_ROOT)
    ctl(server, *own, "user", "grant-role", "root", "root")


def secured(scratch, made, *flags):
    server = scratch.server(
        *made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem"), *flags
    )
    server.start()
    return server


def ctl(server, *words):
    status, out, err = run([MOAT, "ctl", "--endpoints", server.url, *words])
    same(status, 0, f"{words}: {err.decode()}")
    return out.decode()


@test("a trusted proxy asks in the name of its client, and nobody else does")
def trusted_proxy(scratch):
    made = Certificates(scratch)
    made.sign("proxy", "DNS:proxy.example")
    server = secured(scratch, made, "--trusted-proxy", "other,proxy")
    for line in (
        "user add root:r",
        "user grant-role root root",
        "user add proxy --no-password",
        "user grant-role proxy root",
        "user add jürgen --no-password",
        "role add r",
        "role grant-permission r readwrite /lock/ /lock0",
        "user grant-role jürgen r",
        "auth enable",
    ):
        ctl(server, *made.own(), *line.split())

    def locks(name, *headers):
        ctl(server, *made.own(name="proxy"), "del", "--prefix", "/lock/")
        return lock(scratch, server, made.own(name=name), *[w for h in headers for w in ("-H", h)])

    has(locks("proxy"), "grpc-status: 0")
    has(locks("proxy", "moat-client: j%C3%BCrgen"), "grpc-status: 0")
    has(locks("proxy", "moat-client: client"), "permission denied")
    for nobody in (["moat-client;"], ["moat-client: root%"], ["moat-client: root"] * 2):
        has(locks("proxy", *nobody), "user name is empty")
    has(locks("client", "moat-client: root"), "permission denied")

    def gateway(name, path, body, *words):
        return curl(*made.own(name=name), server.url + "/v3/" + path, "-d", body, *words)[1]

    nobody, key = ["-H", "moat-client;"], '{"key":"aw=="}'
    has(gateway("proxy", "kv/range", key, *nobody), "user name is empty")
    has(gateway("proxy", "kv/range", key, "-H", "moat-client: root"), "CommonName of client")
    has(gateway("client", "kv/range", key, *nobody), "CommonName of client")
    login = gateway("proxy", "auth/authenticate", '{"name":"root","password":"r"}', *nobody)
    token = ["-H", "authorization: " + json.loads(login)["token"]]
    has(gateway("proxy", "kv/range", key, *nobody, *token), '"revision"')

    def version(name):
        return json.loads(curl(*made.own(name=name), server.url + "/version")[1])

    same(version("proxy")["moat_trusts_proxy"], True)
    check("moat_trusts_proxy" not in version("client"))


@test("users and roles are made, changed and refused as by etcd")
def accounts(scratch):
    users, roles = "/v2/auth/users", "/v2/auth/roles"
    lists = [("GET", path) for path in (users, users + "/", roles, roles + "/", "/v2/auth/enable")]
    compare(both(scratch), [
        *lists,
        ("PUT", "/v2/auth/enable"), ("DELETE", "/v2/auth/enable"), ("POST", "/v2/auth/enable"),
        ("PUT", users), ("PUT", users + "/"), ("POST", users + "/a"), ("HEAD", roles),
        ("GET", users + "/a/b"), ("GET", "/v2/auth"), ("GET", "/v2/auth/enable/"),
        *[(method, path + "/no") for method in ("GET", "DELETE") for path in (users, roles)],
        *[("PUT", path + "/a", body) for path in (users, roles) for body in (
            "", "{", "[]", "null", "{}", '{"user":1,"role":1}', '{"user":"b","role":"b"}',
            '{"user":"a","roles":"r","role":"a","grant":[]}')],
        user("a"), user("a", roles=["r"]), user("a", grant=["r"]), user("a", password="p"),
        user("a"), user("a"), user("a", password="q"), user("a", password="q", roles=["r"]),
        user("a", grant=["r"], roles=["r"]), user("a", grant=["z", "r"]), user("a", grant=["r"]),
        user("a", grant=["x", "x"]), user("a", revoke=["x"]), user("a", grant=["x"], revoke=["x"]),
        user("b", password="p" * 72, roles=["z", "r", "z"]), ("GET", users + "/b"), *lists,
        user("b", revoke=["r"]), user("_hidden", password="p", roles=[]),
        ("GET", users + "/_hidden"), ("DELETE", users + "/_hidden"),
        ("PUT", users + "/%3C%C3%BC%3E", '{"USER":"<\\u00fc>","Password":"\\n","x":[{}]} more'),
        role("root"), role("root", grant=kv(["/a"])), ("DELETE", roles + "/root"),
        role("r", grant=kv(["/a"])), role("r"), role("r"), role("r", revoke=kv(["/a"])),
        role("r", revoke=kv(["/a"])), role("r", grant=kv(["/b", "/a*"], ["/<"])),
        role("r", grant=kv(["/b"])), role("r", grant=kv(write=["/<"])),
        role("r", grant=kv(["/c"]), revoke=kv(["/b", "/no"])),
        role("r", grant=kv(["/d"]), permissions=kv(["/d"])),
        role("z", permissions=kv(["/2", "/1", "/2"], []), grant=kv(), revoke=None),
        ("GET", roles + "/z"), role("z", grant=kv(write=["/3"])), role("a", grant={}),
        ("GET", users + "/a"), ("GET", users + "/a/"), ("GET", roles + "/root"), *lists,
        user("root", password="root-pw"), user("root", revoke=["root"]), ("GET", users + "/root"),
        ("DELETE", users + "/root"), ("DELETE", roles + "/r"), ("DELETE", users + "/b"), *lists,
    ])


@test("roles, the guest and passwords decide as in etcd", tier="ci")
def rights(scratch):
    servers = both(scratch)
    compare(servers, [
        user("root", password="root-pw"), user("a", password="a:pw", roles=["no", "r"]),
        role("r", permissions=kv(["/r/*", "/exact", "/pre*"], ["/w/*", "/exact"])),
        ("PUT", "/v2/auth/enable"), ("GET", "/v2/auth/enable"), ("PUT", "/v2/keys/r/k", "value=1"),
        ("GET", "/v2/keys/r?recursive=true"), ("GET", "/v2/members/no", None, "a:wrong"),
    ])
    compare(servers, [
        ("PUT", "/v2/auth/enable"), ("GET", "/v2/auth/roles"), ("DELETE", "/v2/auth/users/root"),
        role("guest", grant=kv(["/open/*"]), revoke=kv(["/*"], ["/*"])),
    ], who=ROOT)
    keys = [("GET", "/v2/keys/" + key) for key in (
        "", "r", "r/", "r/k", "r/?recursive=true", "exact", "exact?recursive=true", "exactly",
        "prefix?recursive=true", "w/k", "open/k", "r/k?quorum=true", "w/k?ttl=x")]
    keys += [("PUT", "/v2/keys/" + key, "value=2") for key in ("r/k", "w/k", "exact", "open/k")]
    keys += [("DELETE", "/v2/keys/exact?recursive=true"), ("HEAD", "/v2/keys/r/k")]
    admin = [("GET", "/v2/auth/users"), ("GET", "/v2/auth/roles/r"), role("x"),
             ("DELETE", "/v2/auth/enable"), ("POST", "/v2/members", {}),
             ("DELETE", "/v2/members/1")]
    for who in (None, "a:a:pw"):
        compare(servers, keys + admin, who=who)
    for who in ("a:wrong", "nobody:x", "root:", "a"):
        compare(servers, [("GET", "/v2/keys/open/k"), admin[0]], who=who)
    for value in ("Basic !", "Bearer x", "x"):
        compare(servers, [("GET", "/v2/keys/open/k"), admin[0]], authorization=value)
    compare(servers, [user("a", password="new"), ("DELETE", "/v2/auth/roles/guest")], who=ROOT)
    for who in ("a:a:pw", "a:new", None):
        compare(servers, [("GET", "/v2/keys/r/k"), ("GET", "/v2/keys/open/k")], who=who)

    ours = servers[0]
    for path in ("r/%2e%2e/w/k", "r/..%2Fw/k", "r/%2e%2e/?recursive=true"):
        same(ask(ours, "GET", "/v2/keys/" + path, who="a:new")[0], 301, path)
    same(ask(ours, "GET", "/v2/auth/users", who="x/../" + ROOT)[0], 401)
    must(ours, *role("guest", permissions=kv(["/r", ""])), ROOT)
    same([ask(ours, "GET", "/v2/keys/r" + q)[0] for q in ("", "?recursive=true")], [200, 401])
    for path in ("enable", "users", "users/a", "roles", "roles/r"):
        same(*[ask(ours, "GET", f"/v2/{name}/{path}", who=ROOT) for name in ("security", "auth")])
    ours.logs("auth.login_failed", "auth.denied")
    for event in ("auth.login_failed", "auth.denied"):
        same(any(event in line and "peer=127." in line for line in ours.log().splitlines()), True, event)
    ours.stop()
    for folder, _, names in os.walk(scratch.path):
        for path in [os.path.join(folder, name) for name in names]:
            with open(path, "rb") as file:
                check("etcd" in path or b"root-pw" not in file.read(), "a password is in", path)
    ours.start()
    compare(servers, [("GET", "/v2/auth/users"), admin[3], admin[3]], who=ROOT)


@test("users and roles have limits that are told")
def limits(scratch):
    server = started(scratch)
    many = [f"/{i}" for i in range(4096)]
    must(server, *role("r", permissions=kv(many)))
    for request in (role("r", grant=kv(["/more"])), role("s", permissions=kv([*many, "/more"])),
                    role("s", permissions=kv(["x" * (256 << 10)]))):
        status, body = ask(server, *request)
        same(status, 413)
        has(body, "256 KiB per user or role")
    large = kv(["x" * (255 << 10)])
    same([ask(server, *role(f"r{i}", permissions=large))[0] for i in range(66)][-2:], [201, 413])
    must(server, *role("r", revoke=kv(["/1"])))
    has(ask(server, *user("a", password="a\0b"))[1], "NUL byte")


@test("a certificate is a v2 user, as in etcd, and behind a trusted proxy", tier="ci")
def certificate_users(scratch):
    made = Certificates(scratch)
    made.sign("proxy", "DNS:proxy.example")
    ours = secured(scratch, made, "--trusted-proxy", "proxy", *CHEAP)
    real = Rival(scratch, "3.4", [*ours.flags[:7], "--enable-v2"])
    real.start()

    def status(server, name, method, path, body=None, words=()):
        data = ["-d", json.dumps(body)] if body else []
        words = [*made.own(name=name), "-X", method, *data, *words, server.url + path]
        return int(curl("-o", os.devnull, "-w", "%{http_code}", *words)[1])

    read = ("GET", "/v2/keys/mine", None)
    for server in (ours, real):
        wait_for(lambda s=server: status(s, "client", "GET", "/v2/auth/enable") == 200, 30, "v2")
        for request in (
            user("root", password="root-pw"), user("client", password="p", roles=["r"]),
            user("proxy", password="p", roles=["root"]), role("r", permissions=kv(["/mine"])),
            role("guest", permissions=kv(["/open"])), ("PUT", "/v2/auth/enable"),
        ):
            check(status(server, "client", *request) < 300, request)
        same([status(server, name, *read) for name in ("client", "elsewhere")], [404, 401])
        same([status(server, name, "GET", "/v2/keys/open") for name in ("client", "elsewhere")],
             [401, 404])
        same([status(server, name, "GET", "/v2/auth/users") for name in ("proxy", "client")],
             [200, 401])
        same(status(server, "proxy", *read, ["-u", "client:wrong"]), 401)
    for name, header, wanted in (
        ("proxy", "moat-client: client", 404), ("proxy", "moat-client;", 401),
        ("proxy", "moat-client: x%2F..%2Froot", 401), ("elsewhere", "moat-client: client", 401),
    ):
        same(status(ours, name, *read, ["-H", header]), wanted, header)
    same(status(ours, "proxy", "GET", "/v2/auth/users", None, ["-H", "moat-client: client"]), 401)
    v3_root(ours, *made.own())
    ctl(ours, *made.own(), "user", "add", "elsewhere", "--no-password")
    ctl(ours, *made.own(), "user", "grant-role", "elsewhere", "root")
    v3_on(ours, *made.own())
    same([status(ours, name, "PUT", "/v2/auth/enable") for name in ("proxy", "elsewhere")],
         [401, 200])


@test("changes of users and roles that meet, at several members, lose nothing")
def together(scratch):
    members = Cluster(scratch, 3, *CHEAP).start().members
    must(members[0], *role("r"))
    must(members[0], *user("a", password="p"))
    names = sorted(f"/{i}" for i in range(30))
    requests = [r for name in names for r in (role("r", grant=kv([name])), user("a", grant=[name]))]
    with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
        list(pool.map(lambda i: must(members[i % 3], *requests[i]), range(len(requests))))
        made = list(pool.map(lambda i: ask(members[i % 3], *role("once"))[0], range(9)))
    same(sorted(made), [201] + [409] * 8)
    changed = must(members[1], *role("r", grant=kv(write=["/w"])))
    same(changed["permissions"]["kv"]["read"], names)
    same(must(members[2], *user("a", password="q"))["roles"], names)


@test("a wait ends with the right to it, and is told nothing later")
def waits(scratch):
    server = started(scratch)

    def wait(who=None):
        answer = send(server, "GET", "/v2/keys/k?wait=true&stream=true", who=who)
        same(answer.status, 200)
        return answer

    def loses(waiting, change, who=ROOT):
        staying = wait(who)
        must(server, *change)
        must(server, "PUT", "/v2/keys/k", "value=secret", who)
        same(waiting.read(), b"", change)
        has(staying.readline().decode(), "secret")
        staying.close()

    for request in (user("root", password="root-pw"), role("guest"),
                    role("r", permissions=kv(["/k"])), user("a", password="p", roles=["r"])):
        must(server, *request)
    waiting = wait()
    must(server, "PUT", "/v2/auth/enable")
    same(waiting.read(), b"")
    loses(wait("a:p"), (*user("a", password="q"), ROOT))
    loses(wait("a:q"), (*user("a", revoke=["r"]), ROOT))
    must(server, *user("a", grant=["r"]), ROOT)
    loses(wait("a:q"), (*role("r", revoke=kv(["/k"])), ROOT))
    must(server, *role("guest", grant=kv(["/k"])), ROOT)
    loses(wait(), ("DELETE", "/v2/auth/roles/guest", None, ROOT))
    v3_root(server)
    waiting = wait(ROOT)
    v3_on(server)
    same(waiting.read(), b"")
    must(server, "PUT", "/v2/auth/enable", who=V3_ROOT)
    as_root = ["--user", V3_ROOT, "user"]
    ctl(server, *as_root, "add", "second:s")
    ctl(server, *as_root, "grant-role", "second", "root")
    waiting = wait("second:s")
    ctl(server, *as_root, "revoke-role", "second", "root")
    same(waiting.read(), b"")


def is_closed(server, who=None):
    for method, path in (
        ("GET", "keys/k"), ("PUT", "keys/k"), ("GET", "members"), ("POST", "members"),
        ("GET", "machines"), ("GET", "stats/self"), ("GET", "stats/leader"), ("GET", "stats/store"),
        ("GET", "auth/enable"), ("DELETE", "auth/enable"), ("GET", "security/users"),
    ):
        status, body = ask(server, method, "/v2/" + path, who=who)
        same(status, 401, path)
        has(body, "blocked while only v3 authentication is enabled", "/v2/auth/enable")
        same(json.loads(body).get("errorCode"), 110 if path == "keys/k" else None, path)


@test("v3's authentication closes v2 until its root opens it, and keeps the members")
def gate(scratch):
    cluster = Cluster(scratch, 3, *CHEAP).start()
    server, other = cluster.members[0], cluster.members[1]
    enable = ("PUT", "/v2/auth/enable")
    must(server, "PUT", "/v2/keys/k", "value=1")
    must(server, *user("root", password="root-pw"))
    must(server, *enable)
    v3_root(server)
    ctl(server, "user", "add", "plain:p")
    v3_on(server)
    for who in (None, ROOT, V3_ROOT):
        is_closed(server, who)
    for who in (None, ROOT, "plain:p", "root:wrong"):
        same(ask(server, *enable, who=who)[0], 401, who)
    real = [peer("etcd-3.4/etcdctl"), "--endpoints", server.url, "--username", V3_ROOT]
    said = run([*real, "auth", "enable"], env={**plain_environment(), "ETCDCTL_API": "2"})
    same(said[:2], (0, b"Authentication Enabled\n"), said[2])
    same(ask(other, *enable, who=V3_ROOT), (409, '{"message":"auth: already enabled"}'))
    other.kill()
    cluster.start_member(other, login=V3_ROOT.split(":"))
    same([ask(other, "GET", "/v2/keys/k", who=who)[0] for who in (None, "plain:p", ROOT, V3_ROOT)],
         [401, 401, 200, 200])

    for who in (None, ROOT):
        for member in must(other, "GET", "/v2/members", who=who)["members"]:
            same((member["name"], member["peerURLs"], len(member["clientURLs"])), ("", [], 1))
        same(must(other, "GET", "/v2/members/leader", who=who)["peerURLs"], [])
        same(ask(other, "GET", "/v2/stats/self", who=who)[0], 401)
    listed = must(other, "GET", "/v2/members", who="plain:p")["members"][0]
    path, urls = "/v2/members/" + listed["id"], {"peerURLs": listed["peerURLs"]}
    for who in (None, ROOT, "plain:p"):
        for request in (("PUT", path, urls), ("DELETE", path, None), ("POST", "/v2/members", urls)):
            status, body = ask(other, *request, who)
            same(status, 401, request)
            has(body, "only a v3 user with the root role")
    login = must(other, "POST", "/v3/auth/authenticate", {"name": "root", "password": "three"})
    same(ask(other, "PUT", path, urls, authorization=login["token"])[0], 204)
    same(ask(other, "PUT", path, urls, V3_ROOT)[0], 204)

    must(server, "DELETE", "/v2/auth/enable", who=ROOT)
    is_closed(server)
    must(server, *enable, who=V3_ROOT)
    ctl(server, "--user", V3_ROOT, "auth", "disable")
    same([ask(server, "GET", "/v2/keys/k", who=who)[0] for who in (None, V3_ROOT, ROOT)],
         [401, 401, 200])
    v3_on(server)
    is_closed(server, ROOT)


@test("a member that has missed the start of authentication lets nobody past it")
def lagging(scratch):
    cluster = Cluster(scratch, 3, *CHEAP).start()
    late = cluster.follower()
    others = [m for m in cluster.members if m is not late]
    late.stop()
    must(others[0], "PUT", "/v2/keys/k", "value=1")
    v3_root(others[0])
    v3_on(others[0])
    must(others[0], "PUT", "/v2/auth/enable", who=V3_ROOT)
    for member in others:
        member.process.send_signal(signal.SIGSTOP)
    late.start(ready=False)
    basic = {"authorization": "Basic " + base64.b64encode(V3_ROOT.encode()).decode()}
    asked = []
    for method, path, headers, wanted in (
        ("DELETE", "/v2/keys/k", {}, 401), ("GET", "/new", {}, 401), ("GET", "/v2/keys/k", {}, 401),
        ("GET", "/v2/keys/k", basic, 200), ("PUT", "/v2/keys/own", basic, 201),
    ):
        connection = http.client.HTTPConnection(late.url.split("/")[2], timeout=60)
        connection.request(method, path, headers=headers)
        asked.append((connection, (method, path), wanted))
    must(late, "GET", "/version")  # it has read those before
    for member in others:
        member.process.send_signal(signal.SIGCONT)
    for connection, request, wanted in asked:
        answer = connection.getresponse()
        body = answer.read().decode()
        check(answer.status == wanted or "request timed out" in body, request, answer.status, body)
        connection.close()
    wait_for(lambda: ask(late, "GET", "/v2/keys/k?quorum=true", who=V3_ROOT)[0] == 200, 30, "/k")


@test("without a root of its own, v2's authentication ends with v3's")
def lapse(scratch):
    server = started(scratch, "--auth-member-list", "none")
    v3_root(server)
    v3_on(server)
    must(server, "PUT", "/v2/auth/enable", who=V3_ROOT)
    for path in ("/v2/members", "/v2/members/leader", "/v2/machines", "/v2/keys/"):
        same([ask(server, "GET", path, who=who)[0] for who in (None, V3_ROOT)], [401, 200], path)
    ctl(server, "--user", V3_ROOT, "auth", "disable")
    must(server, *user("root", password="root-pw"))
    same(must(server, "GET", "/v2/auth/enable"), {"enabled": False})


@test("members are listed, added, changed and removed as by etcd")
def membership(scratch):
    servers = both(scratch)
    new = {"peerURLs": [f"http://127.0.0.1:{free_port()}"]}
    compare(servers, [
        ("GET", "/v2/members/x"), ("HEAD", "/v2/members"), ("PUT", "/v2/machines"),
        ("GET", "/v2/machines/"), ("DELETE", "/v2/members"), ("PUT", "/v2/members/", new),
        *[(method, "/v2/members/" + name, new) for method in ("PUT", "DELETE")
          for name in ("zz", "0A", "1" * 17)],
        ("POST", "/v2/members"), ("POST", "/v2/members", ""), ("POST", "/v2/members", "{"),
        ("POST", "/v2/members", {}), ("POST", "/v2/members", {"peerURLs": []}),
        *[("POST", "/v2/members", {"peerurls": [url]})
          for url in ("", "ftp://a:1", "http://a", "http://a:1/", "http://a/b", "a:1")],
        ("PUT", "/v2/stats/self"), ("GET", "/v2/stats"), ("HEAD", "/v2/stats/store"),
    ])
    for kind in ("text/plain", "text/plain; charset=x", "Application/JSON ; charset=x"):
        compare(servers, [("POST", "/v2/members", {})], kind=kind)
    told = []
    for server in servers:
        own = must(server, "GET", "/v2/members/leader")
        path = "/v2/members/" + own["id"]
        requests = [("GET", "/v2/members"), ("GET", "/v2/members/leader"), ("GET", "/v2/machines"),
                    ("POST", "/v2/members", own), ("DELETE", path), ("PUT", path, own),
                    ("POST", "/v2/members", new)]
        answers = []
        for request in requests:
            # etcd responds to a change of members before its Raft node knows that the change is applied,
            # and drops another change that arrives until then. A quorum read waits for that moment.
            must(server, "GET", "/v2/keys/?quorum=true")
            answers.append(seen(server, request))
        text = repr(answers)
        text = text.replace(own["peerURLs"][0], "PEER").replace(server.url, "CLIENT")
        told.append(re.sub('"id":"[0-9a-f]+"', "ID", text))
    same(told[0], told[1])

    cluster = Cluster(scratch, 3).start()
    asked = cluster.follower()
    wait_for(lambda: len(must(asked, "GET", "/v2/machines").split()) == 3, 30, "all to publish")
    same(must(asked, "GET", "/v2/machines"), ", ".join(sorted(m.url for m in cluster.members)))
    same(must(asked, "GET", "/v2/members/leader")["name"], cluster.leader().name)
    wait_for(lambda: ask(asked, "POST", "/v2/members", new)[0] == 201, 30, "all to be connected")
    listed = must(asked, "GET", "/v2/members")["members"]
    path = "/v2/members/" + next(m["id"] for m in listed if m["peerURLs"] == new["peerURLs"])
    has(ctl(asked, "member", "list"), new["peerURLs"][0])
    same(ask(asked, "PUT", path, {"peerURLs": [asked.peer_url]})[0], 409)
    same([ask(asked, "DELETE", path)[0] for _ in range(2)], [204, 410])
    status, body = ask(asked, "POST", "/v2/members", {"peerURLs": "http://a:1"})
    same(status, 400)
    has(body, "peerURLs")


def shape(value):
    if not isinstance(value, dict):
        return "number" if isinstance(value, (int, float)) else "text"
    return [(name, shape(member)) for name, member in value.items()]


@test("statistics have etcd's members, and count what happens")
def statistics(scratch):
    ours, real = both(scratch)
    for path in ("self", "leader", "store"):
        same(*[shape(must(server, "GET", "/v2/stats/" + path)) for server in (ours, real)], path)
        same(*[seen(server, ("GET", "/v2/stats/" + path))[:2] for server in (ours, real)], path)
    cluster = Cluster(scratch, 3).start()
    leader, follower = cluster.leader(), cluster.follower()
    leader_id, follower_id = (f"{cluster.member_id(m):x}" for m in (leader, follower))

    def stats(member, name):
        return must(member, "GET", "/v2/stats/" + name)

    before = stats(follower, "self")["recvAppendRequestCnt"]
    for _ in range(10):
        must(follower, "PUT", "/v2/keys/k", "value=1")
    own = stats(follower, "self")
    same((own["name"], own["id"], own["state"], own["leaderInfo"]["leader"]),
         (follower.name, follower_id, "StateFollower", leader_id))
    check(own["recvAppendRequestCnt"] >= before + 10, own)
    check(re.fullmatch(r"(\d+m)?\d+\.\d+s", own["leaderInfo"]["uptime"]), own)
    check(stats(leader, "self")["sendAppendRequestCnt"] >= 10)
    same(stats(follower, "store")["setsSuccess"], 10)
    same(ask(follower, "GET", "/v2/stats/leader"), (403, '{"message":"not current leader"}'))
    followers = stats(leader, "leader")["followers"]
    latency, counts = followers[follower_id]["latency"], followers[follower_id]["counts"]
    check(len(followers) == 2 and counts["success"] >= 10, followers)
    check(0 < latency["minimum"] <= latency["average"] <= latency["maximum"], latency)
    follower.kill()
    wait_for(lambda: stats(leader, "leader")["followers"][follower_id]["counts"]["fail"]
             > counts["fail"], 30, "failures to be counted")
