"""`moat ctl web`: what the page says, and who gets it. tests/clients/test_chromium.py has a browser."""

import os
import re
import signal
import socket

from certificates import Certificates
from cluster import Cluster
from diagnosis import for_each_kind
from harness import MOAT, check, free_port, has, run, same, test, wait_for
from howto import Shell, blocks
from sshlab import Lab
from status_page import SHOWN_S_MAX, Web, text_of

HOWTO = "docs/howto/monitoring.md"
PATIENT = "--command-timeout=60s"  # a page that is written once gets no second chance on a busy machine


def started(scratch, *flags):
    server = scratch.server(*flags)
    server.start()
    return server


def ctl(*words):
    status, out, err = run([MOAT, "ctl", *words])
    same(status, 0, err.decode())
    return out.decode()


@test("the page is served only on loopback, for GET, with the secret and a loopback Host")
def access(scratch):
    server = started(scratch)
    port = free_port()
    web = Web(scratch, "--endpoints", server.url, "--port", str(port))
    check(re.fullmatch(rf"http://127\.0\.0\.1:{port}/[0-9a-f]{{32}}/", web.url), web.url)
    check(Web(scratch, "--endpoints", server.url).path != web.path, "two runs have the same secret")
    with socket.socket() as other:
        check(other.connect_ex(("127.0.0.2", port)) != 0, "the page is served on another address")
    secret = web.path.strip("/")
    almost = secret[:-1] + ("0" if secret[-1] != "0" else "1")
    refusals = [(404, {"path": path}) for path in ("/", f"/{almost}/", f"/{secret[:-1]}/", f"/{secret}/x")]
    refusals += [(405, {"method": method}) for method in ("POST", "PUT", "HEAD", "OPTIONS")]
    hosts = ("example.org", f"example.org:{port}", "127.0.0.1.example.org")
    refusals += [(403, {"Host": host}) for host in hosts]
    for wanted, request in refusals:
        status, headers, body = web.request(**request)
        same(status, wanted, str(request))
        check(secret not in f"{headers}{body}" and "<" not in body, request, headers, body)
    for host in ("localhost:8080", "127.0.0.1:1", "[::1]:9", "LOCALHOST"):  # as through ssh -L
        same(web.request(Host=host)[0], 200, host)
    status, headers, _ = web.request(f"/{secret}")
    same((status, headers["location"]), (308, web.path))
    _, headers, _ = web.request()
    has(headers["content-security-policy"], "default-src 'none'", "frame-ancestors 'none'")
    check("unsafe" not in headers["content-security-policy"], headers)
    names = ("cache-control", "referrer-policy", "x-content-type-options")
    same([headers[name] for name in names], ["no-store", "no-referrer", "nosniff"])
    web.process.send_signal(signal.SIGINT)
    same(web.process.wait(), 0, web.log())


@test("the page has prefixes and slow watchers, but no values, and stays small with very long keys",
      tier="ci")
def contents(scratch):
    server = started(scratch)
    client = server.client()
    for i in range(40):
        client.put(b"k%d\xff\xe2\x80\xae" % i + b'"' * 50000 + b"/key", b"confidential")
    client.put(b"<script>/a", b"confidential" * 10000)
    web = Web(scratch, "--endpoints", server.url)
    page = web.shows("space", "<script>/ 1 120 kB", r'\d\\xff\\u202e"+…', "Other keys 35")
    check("confidential" not in page and "<script" not in page and len(page.encode()) <= 100000, page)
    with socket.create_connection(("127.0.0.1", server.port)) as stuck:
        body = b'{"create_request":{"key":"L3cv","range_end":"L3cw"}}'
        head = b"POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n" % len(body)
        stuck.sendall(head + body)
        stuck.recv(1)
        for _ in range(40):
            client.put(b"/w/key", b"x" * 1000000)
        web.shows("watchers", r"1 of 1 .* /w/ \(range\) 127.0.0.1:\d+ on default")


@test("keys without a slash are listed by name")
def plain_keys(scratch):
    server = started(scratch)
    for key, size in ((b"<script>", 3000), (b"<script>2", 2000), (b"<script>/a", 1000)):
        server.client().put(key, b"x" * size)
    web = Web(scratch, "--endpoints", server.url)
    page = web.shows("space", "<script> 1 3.* <script>2 1 2.* <script>/ 1 1")
    check("<script" not in page, page)


@test("a prefix that holds nearly everything is split")
def dominant_prefix(scratch):
    server = started(scratch)
    for key, size in ((b"greeting", 5), (b"/blobs/a", 50000), (b"/small/a", 1000)):
        server.client().put(key, b"x" * size)
    Web(scratch, "--endpoints", server.url).shows("space", "/blobs/ 1 50.* /small/ 1 1.* greeting 1")


@test("web starts while its SSH host is down, but not if that host rejects the key")
def ssh_host_down(scratch):
    lab = Lab(scratch, "ann")
    key = lab.key("ann")
    lab.start("moat server", "ann").logs("ready to serve client requests")
    line = "moat ctl web --ssh-url ann@127.0.0.1"
    web = lab.start(line, "ann").logs("Press Ctrl-C")
    fetch = "curl -sS " + re.search(r"http://127.0.0.1:\d+/\w+/", web.log())[0]
    wait_for(lambda: "<title>Unreachable." in lab.sh(fetch), SHOWN_S_MAX, "the page")
    lab.authorize("ann", key)
    lab.sshd()
    wait_for(lambda: "<title>Healthy." in lab.sh(fetch), SHOWN_S_MAX, "the login")
    os.unlink("/home/ann/.ssh/authorized_keys")
    check(lab.run(line, "ann")[0] != 0, "web runs with a rejected key")


@test("the page does not count its own requests, and browsers that do not read delay nothing", tier="ci")
def own_requests(scratch):
    server = started(scratch)
    web = Web(scratch, "--endpoints", server.url)
    web.shows(None, "Writes 0/s", "Reads 0/s", "The cluster has no keys", "No keys have changed")
    with socket.create_connection(("127.0.0.1", web.port)) as stuck:
        stuck.sendall(f"GET {web.path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode() * 500)
        server.kill()
        web.shows("verdict", "Unreachable")


@test("web starts while the cluster is down, and follows members that stop, hang and return", tier="ci")
def outages(scratch):
    cluster = Cluster(scratch)
    first, second, third = cluster.members
    web = Web(scratch, "--endpoints", first.url)
    has(text_of(web.shows("verdict", "Unreachable. No member answers."), "members"), first.url, "refused")
    cluster.start()
    web.shows("verdict", "Healthy. Can lose 1 member.")
    third.process.send_signal(signal.SIGSTOP)
    web.shows(None, "Degraded. 1 member is unreachable.", "Errors member m3")
    web.shows("members", r"m3 \S+ Unreachable .* Last answer")
    first.kill()  # the only endpoint
    web.shows(None, "No quorum. Writes fail.", r"m2 \S+ No leader")
    third.process.send_signal(signal.SIGCONT)
    cluster.start_member(first)
    web.shows(None, "Healthy. Can lose 1 member.", "Warnings .* authentication is off", "^(?!.*Error)")
    cluster.ctl(second)("member", "add", "m4", "--learner", "--peer-urls", f"http://127.0.0.1:{free_port()}")
    web.shows(None, "Healthy. Can lose 1 member.", "Not started")


@test("the page shows certificates, and names the permission that a section needs")
def permissions(scratch):
    certs = Certificates(scratch)
    server = started(scratch, *certs.pair(), "--client-cert-auth", "--trusted-ca-file", certs.file("ca.pem"),
                     "--bcrypt-cost", "4")
    flags = ["--endpoints", server.url, *certs.own()]
    for line in ("put /secret/a b", "user add root:pw", "user add client --no-password", "auth enable"):
        ctl(*flags, *line.split())
    page = Web(scratch, *flags).shows(None, "Healthy", "on all keys", "Some checks require the root role")
    check("/secret/" not in page, page)
    web = Web(scratch, *flags, "--user", "root:pw")
    web.shows(None, "/secret/ 1", "default server 89 days", "client this client 89 days", "ca authority")


@test("with a password for one follower, the page still has the members' names and the sizes")
def password(scratch):
    # On a busy machine, a login with the default cost takes longer than the page waits for it.
    cluster = Cluster(scratch, 3, "--bcrypt-cost", "4").start()
    follower = cluster.follower()
    for line in ("put /a/b c", "user add root:pw", "auth enable"):
        ctl("--endpoints", follower.url, *line.split())
    Web(scratch, "--endpoints", follower.url, "--user", "root:pw").shows(None, "m1 .* m2 .* m3 ", "/a/ 1 ")


@test("a full quota is the verdict")
def no_space(scratch):
    server = started(scratch, "--quota-backend-bytes", "2000000")
    while run([MOAT, "ctl", "--endpoints", server.url, "put", "a"], input=b"x" * 500000)[0] == 0:
        pass
    space = ["of 2.0 MB quota", " a 1 500 kB", r"Old revisions and overhead [\d.]+ .B"]
    Web(scratch, "--endpoints", server.url).shows(None, "Out of space. Writes fail.", *space)


@test("--out writes the page once, and mistakes get a message")
def once(scratch):
    server = started(scratch)
    path = scratch.sub("status.html")
    same(ctl("web", "--endpoints", server.url, "--out", path, PATIENT), "")
    with open(path, encoding="utf-8") as file:
        page = file.read()
    has(text_of(page), "As of 2", "Healthy. Stops if 1 member fails.", "Writes 0/s")
    check("refresh" not in page and "Content-Security-Policy" in page, page)
    has(ctl("web", "--endpoints", f"127.0.0.1:{free_port()}", "--out", "-"), "<title>Unreachable.")
    for words, wanted, message in (
        (["--port", str(server.port)], 1, "choose another --port"),
        (["--port", "65536"], 128, "between 0 and 65535"),
        (["--port", "1", "--out", "-"], 128, "cannot be used together"),
        (["--out", os.path.join(path, "x")], 1, "not a directory"),
        (["--out", ""], 128, "needs a file name"),
        (["8080"], 128, "use --port"),
    ):
        status, out, err = run([MOAT, "ctl", "web", "--endpoints", server.url, *words])
        same((status, out), (wanted, b""), err.decode())
        has(err.decode(), message)


@test("the how-to works as written, and so does --ssh-url")
def howto(scratch):
    lab = Lab(scratch, "ann")
    lab.authorize("ann", lab.key("ann"))
    lab.sshd("SetEnv PATH=/run/lab/bin:/usr/bin")
    lab.write("/home/ann/.ssh/config", "Host etcd-1\n  HostName localhost\n", "ann")
    lab.start("moat server", "ann").logs("ready to serve client requests")
    local, forwarded, saved = blocks(HOWTO, "Open the status page")
    for block, port in ((local, None), (forwarded, 8090)):
        # Both ends of the forward are on one machine here, so they need different ports.
        program = lab.start(block.text.splitlines()[0].replace("-L 8091:", "-L 8090:"), "ann")
        program.logs("Press Ctrl-C")
        block.check_output(program.log())
        found = re.search(r"http://127.0.0.1:(\d+)(/\w+/)", program.log())
        fetch = f"curl -sS http://127.0.0.1:{port or found[1]}{found[2]}"
        wait_for(lambda line=fetch: "<title>Healthy." in lab.sh(line), SHOWN_S_MAX, "the page")
    shell = Shell(lab, "ann", ETCDCTL_COMMAND_TIMEOUT="60s")
    shell.run(saved)
    has(shell.sh("cat status.html"), "<title>Healthy.")
    has(lab.sh(f"moat ctl web --ssh-url ann@127.0.0.1 --out - {PATIENT}", "ann"), "<title>Healthy.")


@for_each_kind("the page works against etcd, and says what etcd does not report", "etcd 3.4", "etcd 3.7")
def against_etcd(scratch, kind):
    cluster = Cluster(scratch, kind=kind).start()
    web = Web(scratch, "--endpoints", cluster.endpoints)
    version = cluster.status(cluster.leader()).version
    web.shows("members", rf"Leader etcd {version} \d+ [\d.]+ m?s")
    web.shows(None, "Healthy. Can lose 1", "Reads 0/s", "of 2.1 GB quota", "etcd does not report sizes")
    cluster.leader().kill()
    web.shows("verdict", "Degraded. 1 member is unreachable.")
