"""The keys of the v2 API: what curl and plain HTTP clients get, also beside etcd 3.4."""

import http.client
import json
import os
import re
import signal
import socket
import threading
import urllib.parse

from certificates import Certificates
from cluster import Cluster
from harness import MOAT, Server, check, free_port, has, peer, run, same, test, wait_for

FORM = "application/x-www-form-urlencoded"
PATIENCE_S = 60


class Etcd34(Server):
    """The last etcd whose v2 API is the measure."""

    def command(self):
        return [peer("etcd-3.4/etcd"), "--enable-v2", *super().command()[2:]]

    def listens(self):
        return run(["curl", "-sfm5", self.url + "/health"])[0] == 0


class NamedEtcd(Server):
    """moat under the name etcd."""

    def command(self):
        name = self.scratch.sub("etcd")
        if not os.path.exists(name):
            os.symlink(MOAT, name)
        return [name, *super().command()[2:]]


def serve(scratch, *flags, kind=Server):
    place = str(len(scratch.servers))
    server = kind(scratch, *flags, data=place, log=place + ".log")
    scratch.servers.append(server)
    server.start()
    return server


class Keys:
    """One connection to a server."""

    def __init__(self, server, receive_bytes=0):
        self.connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=PATIENCE_S)
        if receive_bytes:
            self.connection.sock = socket.socket()
            self.connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
            self.connection.sock.settimeout(PATIENCE_S)
            self.connection.sock.connect(("127.0.0.1", server.port))

    def begin(self, method, path, headers=None, **form):
        """The answer, of which only the head is read."""
        body = urllib.parse.urlencode(form) if form else None
        headers = {"Content-Type": FORM, **(headers or {})}
        self.connection.request(method, "/v2/keys" + path, body, headers)
        return self.connection.getresponse()

    def ask(self, method, path, headers=None, **form):
        answer = self.begin(method, path, headers, **form)
        return answer.status, json.loads(answer.read())

    def put(self, path, value, **form):
        status, event = self.ask("PUT", path, value=value, **form)
        check(status in (200, 201), path, status, event)
        return event["node"]

    def value(self, path):
        return self.ask("GET", path)[1].get("node", {}).get("value")


def curl(url, *options):
    """Status and body."""
    status, out, err = run(["curl", "-sS", "-m", "30", "-w", "%{http_code}", *options, url])
    check(status == 0, f"curl {options} {url}: exit status {status}, {err.decode()}")
    return int(out[-3:]), out[:-3].decode()


def metric(server, name):
    found = re.search(rf"^{re.escape(name)} (\d+)$", curl(server.url + "/metrics")[1], re.M)
    return int(found[1]) if found else None


# ---- Beside etcd ----

# Method, what follows /v2/keys, and perhaps a body and its type.
REQUESTS = [
    ("GET", "?sorted=true"),
    ("PUT", "/foo", "value=bar"),
    ("PUT", "/foo?value=query", "value=body&value=second"),
    ("PUT", "/foo?value=query", "value=text", "text/plain"),
    ("PUT", "/foo", "value=x+%2B%3C%ff%e2%80%a8", FORM.upper() + "; charset=UTF-8;"),
    ("HEAD", "/foo"),
    ("HEAD", "/nope?quorum=true"),
    ("GET", "/foo/?quorum=1&sorted=T&recursive=False"),
    ("GET", "/foo?wait=true&quorum=true"),
    ("GET", "/foo?wait=true&waitIndex=5"),
    ("GET", "/foo/bar"),
    ("PUT", "/é/ü#1", "value=roh"),
    ("GET", "/%C3%A9%2F%C3%BC%231"),
    ("PUT", "/%ff%00%3F%253F+"),
    ("PUT", "/foo?noValueOnSuccess=true"),
    ("PUT", "/ttl", "value=1&ttl=1000"),
    ("PUT", "/ttl", "ttl=2000&refresh=true&prevExist=true"),
    ("PUT", "/ttl", "value=2&ttl=&prevValue=1"),
    ("PUT", "/ttl", "value=3&prevValue=1&prevIndex=1"),
    ("PUT", "/ttl?prevExist=false"),
    ("PUT", "/dir?dir=true"),
    ("POST", "/dir", "value=first"),
    ("PUT", "/dir/_hidden"),
    ("PUT", "/dir/a/b/c"),
    ("PUT", "/dir/empty?dir=true"),
    ("GET", "/dir?sorted=true"),
    ("GET", "/dir?sorted=true&recursive=true"),
    ("GET", "/?sorted=true&recursive=true"),
    ("DELETE", "/dir"),
    ("DELETE", "/dir?dir=true"),
    ("DELETE", "/dir?recursive=true"),
    ("DELETE", "/ttl?prevValue=no"),
    ("DELETE", "/ttl", "prevValue=in+a+body"),
    ("PUT", ""),
    ("DELETE", "/"),
    ("OPTIONS", "/foo"),
    ("PATCH", "/foo"),
    ("GET", "x"),
    ("GET", "//foo?a=1&b=2"),
    ("PUT", "/a/../foo?value=1"),
    ("GET", "/é%2F%2Fa%20b%3F'"),
    ("GET", "/%2e%2e/x"),
    ("GET", "/foo/."),
    ("PUT", "/foo", "value=a;b"),
    ("PUT", "/foo", "value=%zz&x=%y;"),
    ("PUT", "/foo?a;", "value=100%"),
    ("GET", '/foo?x=%"é'),
    ("GET", "/foo?x=%é"),
    ("PUT", "/foo?wait=true"),
    ("PUT", "/foo?prevValue="),
    ("PUT", "/foo?refresh=true&value=1"),
    ("PUT", "/foo?refresh=true"),
    ("PUT", "/foo?ttl=x&dir=x&waitIndex=x"),
    *(("PUT", "/foo", "value=1", t) for t in (";", "a b", "a/", "a/b c", "a/b;c", "a/b;c=1;C=2")),
    *(("PUT", f"/foo?{name}={value}") for name in ("prevIndex", "waitIndex", "ttl")
      for value in ("-1", "1s", "18446744073709551616")),
    *(("GET", f"/foo?{name}={value}") for value in ("", "yes") for name in
      "recursive sorted wait dir quorum stream noValueOnSuccess prevExist refresh".split()),
]  # fmt: skip


def exchange(server, version, method, path, body="", kind=FORM):
    """All bytes of the answer, but for what no two servers have in common, and what we explain."""
    head = f"{method} /v2/keys{path} HTTP/{version}\r\nHost: localhost\r\nConnection: close\r\n"
    head += f"Content-Type: {kind}\r\nContent-Length: {len(body)}\r\n\r\n"
    with socket.create_connection(("127.0.0.1", server.port), PATIENCE_S) as s:
        s.sendall((head + body).encode())
        head, _, body = s.makefile("rb").read().decode().partition("\r\n\r\n")
    status, *lines = re.sub(r"(Date|X-Raft-\w+): .*", r"\1", head.replace("\r", "")).split("\n")
    kept = re.sub(r',"explain":"[^"]*"|(?<="expiration":)"[^"]*"|(?<="ttl":)\d+', "", body)
    varies = kept != body or '"errorCode":2' in body
    left_out = ("Connection", "Content-Length") if varies else "Connection"
    return status, sorted(line for line in lines if not line.startswith(left_out)), kept


@test("statuses, headers and bodies are those of etcd 3.4, in HTTP/1.1 and 1.0")
def beside_etcd(scratch):
    theirs, ours = serve(scratch, kind=Etcd34), serve(scratch)
    wait_for(lambda: Keys(theirs).begin("GET", "").headers["X-Etcd-Index"] == "3", 30, "its start")
    for version in ("1.1", "1.0"):
        for request in REQUESTS:
            same(exchange(ours, version, *request), exchange(theirs, version, *request), request)
    return f"{2 * len(REQUESTS)} requests"


# ---- With curl ----


def sets_bar(answer):
    event = json.loads(answer[1])
    same((event["action"], event["node"]["key"], event["node"]["value"]), ("set", "/foo", "bar"))


@test("the lines of etcd's guide to TLS: a server's certificate, clients' certificates, -Xput")
def guide(scratch):
    certs = Certificates(scratch)
    put = ["-XPUT", "-d", "value=bar", "-v"]
    trust = ["--cacert", certs.file("ca.pem")]
    server = serve(scratch, *certs.pair(), kind=NamedEtcd)
    sets_bar(curl(server.url + "/v2/keys/foo", *trust, *put))
    sets_bar(curl(server.url + "/v2/keys/foo", "-k", "-Xput", *put[1:]))
    sets_bar(curl(server.url + "/v2/keys/foo", "-k", "-Xput", "--http1.1", *put[1:]))
    asks = ["--client-cert-auth", "--trusted-ca-file", certs.file("ca.pem")]
    server = serve(scratch, *certs.pair(), *asks, kind=NamedEtcd)
    check(run(["curl", *trust, server.url + "/v2/keys/foo", *put])[0] != 0, "without a certificate")
    sets_bar(curl(server.url + "/v2/keys/foo", *trust, *certs.own(), "-L", *put))


@test("forms in parts, POST and waits in HTTP/2, and what is too large")
def forms(scratch):
    server = serve(scratch)
    url = server.url + "/v2/keys"
    with open(scratch.sub("file"), "w", encoding="utf-8") as f:
        f.write("two\n--lines;%")
    for version in ("--http1.1", "--http2-prior-knowledge"):
        node = json.loads(curl(url + "/m", version, "-XPUT", "-Fvalue=a b", "-Fttl=99")[1])["node"]
        same((node["value"], node["ttl"]), ("a b", 99))
        same(curl(url + "/m", version, "-XPUT", "-Fvalue=c", "-FprevValue=no")[0], 412)
        status, said = curl(url + "/q", version, "-Fvalue=@" + scratch.sub("file"))
        node = json.loads(said)["node"]
        same((status, node["value"]), (201, "two\n--lines;%"))
        wait = f"/q?wait=true&recursive=true&waitIndex={node['createdIndex']}"
        same(curl(url + wait, version), (200, said))
    for size, cause in ((2 << 20, "--max-request-bytes"), (11 << 20, "http: POST too large")):
        with open(scratch.sub("file"), "w", encoding="utf-8") as f:
            f.write("value=" + "x" * size)
        status, said = curl(url + "/big", "-XPUT", "-d@" + scratch.sub("file"))
        same((status, json.loads(said)["errorCode"]), (400, 210))
        has(said, cause)
    has(curl(url + "/m", "-XPUT", "-d", "value=1;2")[1], "--data-urlencode")
    same(metric(server, 'etcd_http_received_total{method="POST"}'), 2)
    same(metric(server, 'etcd_http_failed_total{code="412",method="PUT"}'), 2)
    same(metric(server, 'etcd_http_successful_duration_seconds_count{method="PUT"}'), 2)
    same(metric(server, 'etcd_debugging_store_writes_total{action="compareAndSwap"}'), 2)


# ---- Who is served ----


@test("it is on for loopback and Unix sockets, and elsewhere says which flag turns it on")
def where(scratch):
    def start(*flags, scheme="http", kind=Server):
        """Its URL on a wildcard, the one on loopback, and its socket."""
        port, own, path = free_port(), free_port(), scratch.sub(f"{len(scratch.servers)}.sock")
        urls = f"{scheme}://0.0.0.0:{port},http://localhost:{own},unix://{path}"
        listen = ["--listen-client-urls", urls, f"--advertise-client-urls=http://localhost:{own}"]
        server = kind(scratch, *listen, *flags, data=path + ".data", log=f"{own}.log")
        server.port = own
        scratch.servers.append(server)
        server.start()
        server.logs("ready to serve")
        answers = [
            curl(f"{scheme}://127.0.0.1:{port}/v2/keys", "-k", *certs.own()),
            curl(f"http://127.0.0.1:{own}/v2/keys"),
            curl("http://localhost/v2/keys", "--unix-socket", path),
        ]
        server.kill()
        for status, said in answers:
            check(status == 200 or "--enable-v2" in said, said)
        return [status for status, _ in answers]

    certs = Certificates(scratch)
    asks = [*certs.pair(), "--trusted-ca-file", certs.file("ca.pem")]
    same(start(), [404, 200, 200])
    same(start("--enable-v2"), [200, 200, 200])
    same(start("--enable-v2=false"), [404, 404, 404])
    same(start(*asks, scheme="https"), [404, 200, 200])
    same(start(*asks, scheme="https", kind=NamedEtcd), [200, 200, 200])
    same(start(*asks, kind=NamedEtcd), [404, 200, 200], "without TLS nobody shows a certificate")
    same(start(*certs.pair(), scheme="https", kind=NamedEtcd), [404, 200, 200])
    same(start(*asks, "--enable-v2=false", scheme="https", kind=NamedEtcd), [404, 404, 404])


@test("a foreign Host is refused, and a foreign Origin changes nothing")
def pages(scratch):
    server = serve(scratch, "--cors", "https://app.example", "--host-whitelist", "127.0.0.1")
    keys = Keys(server)
    same(curl(server.url + "/v2/keys", "-HHost: other.example")[0], 421)
    for method in ("POST", "put", "DELETE"):
        same(keys.ask(method, "/a", {"Origin": "https://other.example"}, value="1")[0], 403)
    answer = keys.begin("GET", "/a", {"Origin": "https://other.example"})
    same((answer.status, answer.headers["Access-Control-Allow-Origin"]), (404, None))
    answer = Keys(server).begin("PUT", "/a", {"Origin": "https://app.example"}, value="1")
    same(answer.status, 201)
    same(answer.headers["Access-Control-Allow-Origin"], "https://app.example")


# ---- Waits ----


@test("a wait has its head at once, then changes and expiry; a stop ends it")
def waits(scratch):
    server = serve(scratch)
    keys = Keys(server)
    once = Keys(server).begin("GET", "/d/a?wait=true")
    stream = Keys(server).begin("GET", "/d?wait=true&stream=true&recursive=true")
    leaves = Keys(server)
    same((once.status, once.headers["X-Etcd-Index"]), (200, "3"))
    leaves.begin("GET", "/never?wait=true").close()
    leaves.connection.close()
    wait_for(lambda: metric(server, "etcd_debugging_store_watchers") == 2, 30, "one to be gone")
    keys.put("/d/a", "1", ttl=1)
    same(json.loads(once.read())["node"]["value"], "1")
    same([json.loads(stream.readline())["action"] for _ in range(2)], ["set", "expire"])
    same(metric(server, "etcd_debugging_store_expires_total"), 1)
    past = Keys(server).begin("GET", "/d/a?wait=true&stream=true&waitIndex=4")
    same([json.loads(past.readline())["action"] for _ in range(2)], ["set", "expire"])
    server.stop()
    same((stream.read(), past.read()), (b"", b""))


@test("a slow reader misses nothing that the history has, and beyond it its stream ends")
def slow_reader(scratch):
    server = serve(scratch)
    keys = Keys(server)
    path = "/k?wait=true&stream=true"
    slow, stuck = (Keys(server, 4096).begin("GET", path) for _ in range(2))
    written = [keys.put("/k", str(i % 10) * 50000)["modifiedIndex"] for i in range(100)]
    same([json.loads(slow.readline())["node"]["modifiedIndex"] for _ in written], written)
    slow.close()
    for _ in range(20):  # more bytes than the history keeps
        keys.put("/other", "x" * 1000000)
    got = [json.loads(line)["node"]["modifiedIndex"] for line in stuck.read().splitlines()]
    check(0 < len(got) < len(written), len(got), "events were queued")
    same(got, written[: len(got)])
    status, error = keys.ask("GET", f"/k?wait=true&waitIndex={got[-1] + 1}")
    same((status, error["errorCode"]), (400, 401))


@test("a long listing waits for its reader, and shows one moment whatever is written meanwhile", tier="ci")
def long_listing(scratch):
    server = serve(scratch)
    keys = Keys(server)
    for i in range(50):
        keys.put(f"/d/{i % 7}/{i}", "<" * 50000)  # six times as long in JSON
    url = server.url + "/v2/keys/d?recursive=true"
    whole = curl(url)[1]
    same(sum(len(d["nodes"]) for d in json.loads(whole)["node"]["nodes"]), 50)
    for version in ("--http1.0", "--http2-prior-knowledge"):
        check(curl(url, version)[1] == whole, version)
    same(curl(url, "--head")[0], 200)
    for version in ("--http1.1", "--http2-prior-knowledge"):
        status, head = curl(server.url + "/v2/keys/d/0/0", "--head", version)
        check(status == 200 and "x-etcd-index: 53" in head.lower(), head)
        check("content-length" not in head.lower(), "a long answer is not made for its length")
    same(metric(server, 'etcd_debugging_store_reads_total{action="getRecursive"}'), 4)
    slow, leaves = (Keys(server, 4096).begin("GET", "/d?recursive=true") for _ in range(2))
    check(metric(server, "moat_connection_buffers_bytes") < 2 << 20, "it is not held in memory")
    keys.put("/d/6/6", "changed")
    keys.put("/d/6/new", "1")
    keys.ask("DELETE", "/d/5?recursive=true")
    leaves.close()
    check(slow.read().decode() == whole, "it is as before the changes")
    server.stop()


@test("a directory of many names is listed in order, and after its removal stays gone")
def large_directory(scratch):
    server = serve(scratch)
    run(["curl", "-s", "--parallel", "-XPUT", server.url + "/v2/keys/d/[1-5000]"])
    keys = Keys(server)
    listed = [node["key"] for node in keys.ask("GET", "/d")[1]["node"]["nodes"]]
    check(listed == sorted(f"/d/{i}" for i in range(1, 5001)))
    same(keys.ask("DELETE", "/d?recursive=true")[0], 200)
    keys.put("/d/new", "1")
    server.kill()
    server.start()
    same([node["key"] for node in Keys(server).ask("GET", "/d")[1]["node"]["nodes"]], ["/d/new"])


@test("many large answers that fall due at once, and are not read, take no more than the budget", tier="ci")
def due_at_once(scratch):
    cluster = Cluster(scratch).start()
    server = cluster.leader()
    others = [member for member in cluster.members if member is not server]
    Keys(server).put("/k", "<" * 1400000)  # six times as long in JSON
    for method, query, served, refused in (
        ("GET", "quorum=true", b"200", b"500"), ("PUT", "prevValue=other", b"412", b""),
    ):
        clients = [Keys(server, 4096).connection for _ in range(70)]
        for member in others:
            member.process.send_signal(signal.SIGSTOP)
        for client in clients:
            client.request(method, "/v2/keys/k?" + query)
        curl(server.url + "/version")  # it has taken those before
        for member in others:
            member.process.send_signal(signal.SIGCONT)
        statuses = [client.sock.recv(12, socket.MSG_WAITALL)[9:] for client in clients]
        check(statuses.count(served) <= 64, statuses)  # fill 512 MiB
        check(set(statuses) <= {served, refused, b"500"}, statuses)
        for client in clients:
            client.close()
        wait_for(lambda: (metric(server, "moat_connection_buffers_bytes") or 0) in range(1, 1 << 20),
                 30, "the memory to be free")
        same(len(Keys(server).value("/k")), 1400000)


# ---- What is kept ----


@test("what was acknowledged outlives kill -9 and a stop, with indexes, TTLs and history")
def kills(scratch):
    server = serve(scratch)
    told = {}
    expiration = Keys(server).put("/ttl", "1", ttl=1000)["expiration"]

    def write(name):
        keys = Keys(server)
        try:
            while True:
                node = keys.ask("POST", "/queue", value=name)[1]["node"]
                told[node["key"]] = node
        except (OSError, http.client.HTTPException):
            pass

    for end in (server.kill, server.stop, server.kill):
        goal = len(told) + 100
        writers = [threading.Thread(target=write, args=(str(i),)) for i in range(4)]
        for writer in writers:
            writer.start()
        wait_for(lambda goal=goal: len(told) >= goal, PATIENCE_S, "writes")
        end()
        for writer in writers:
            writer.join()
        server.start()
        keys = Keys(server)
        found = {node["key"]: node for node in keys.ask("GET", "/queue")[1]["node"]["nodes"]}
        same([key for key, node in told.items() if found.get(key) != node], [], "lost")
        same(keys.ask("GET", "/ttl")[1]["node"]["expiration"], expiration)
        last = told[max(told)]
        wait = f"/queue?wait=true&recursive=true&waitIndex={last['createdIndex']}"
        same(keys.ask("GET", wait)[1]["node"], last)


@test("followers and learners serve it; without a quorum only plain reads are answered")
def members(scratch):
    cluster = Cluster(scratch).start()
    learner = cluster.add(cluster.ctl(), "--learner")
    leader = cluster.leader()
    for i, member in enumerate(cluster.members):
        Keys(member).put("/k", str(i))
        same([Keys(m).value("/k?quorum=true") for m in cluster.members], [str(i)] * 4)
    Keys(leader).put("/lock", "held", ttl=2)
    index = Keys(leader).put("/k", "last")["modifiedIndex"]
    leader.kill()
    event = Keys(learner).ask("GET", f"/lock?wait=true&waitIndex={index}")[1]
    same((event["action"], event["prevNode"]["value"]), ("expire", "held"))
    cluster.start_member(leader)
    same(Keys(leader).value("/k?quorum=true"), "last")
    for member in cluster.members:
        if member is not leader:
            member.process.send_signal(signal.SIGSTOP)
    same(Keys(leader).value("/k"), "last")
    waits = Keys(leader).begin("GET", "/later?wait=true")
    asking = [Keys(leader), Keys(leader)]
    asking[0].connection.request("GET", "/v2/keys/k?quorum=true")
    asking[1].connection.request("PUT", "/v2/keys/k?value=alone")
    for keys in asking:
        answer = keys.connection.getresponse()
        error = json.loads(answer.read())
        same((answer.status, error["errorCode"]), (500, 300))
        has(error["cause"], "etcdserver: request timed out")
        check(error["explain"], error)
    for member in cluster.members:
        member.process.send_signal(signal.SIGCONT)
    wait_for(lambda: asking[0].ask("PUT", "/later", value="back")[0] < 300, 60, "a leader")
    same(json.loads(waits.read())["node"]["value"], "back", "a wait goes on, as in etcd")


@test("a member that takes over the leader's state cuts its waits and listings off, and serves on")
def install(scratch):
    cluster = Cluster(scratch, 1, "--snapshot-count", "10", "--snapshot-catchup-entries", "5")
    first = cluster.start().leader()
    member = cluster.add(cluster.ctl(), "--learner")
    for i in range(8):
        Keys(first).put(f"/d/{i}", "<" * 250000)  # six times as long in JSON
    same(len(Keys(member).value("/d/7?quorum=true")), 250000)
    open_ones = [Keys(member, 4096).begin("GET", path) for path in ("/k?wait=true", "/d")]
    installs = member.log().count("server.state_installed")
    member.process.send_signal(signal.SIGSTOP)
    first.stop()  # so that nothing waits in the member's socket
    cluster.start_member(first)
    keys = Keys(first)
    index = [keys.put("/k", "x" * 200000) for _ in range(40)][-1]["modifiedIndex"]
    first.stop()
    cluster.start_member(first)
    cluster.trims(first)
    member.process.send_signal(signal.SIGCONT)
    wait_for(lambda: member.log().count("server.state_installed") > installs, 30, "its state")
    for answer in open_ones:
        try:
            check(False, "it looks complete:", answer.read()[-100:])
        except (OSError, http.client.IncompleteRead):
            pass
    event = Keys(member).ask("GET", f"/k?wait=true&waitIndex={index}")[1]
    same(event["node"]["modifiedIndex"], index)
