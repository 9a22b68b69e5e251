"""moat import --v2: the v2 store of a real etcd 3.4 arrives with its directories and times."""

import http.server
import json
import os
import pty
import subprocess
import threading
import time
import types
import urllib.parse
import urllib.request

from ctl_v2 import Nobody, ctl, start_etcd, start_moat
from harness import MOAT, check, has, plain_environment, run, same, test
from proxies import Mock

HIDDEN = ["/_top", "/empty/_lock"]


def ask(server, method, key, **fields):
    form = urllib.parse.urlencode(fields)
    request = urllib.request.Request(f"{server.url}/v2/keys{urllib.parse.quote(key)}?{form}",
                                     method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        return json.load(answer)["node"]


def contents(server, roots=("/", *HIDDEN)):
    """Each node's value, and its time to live in thousands of seconds."""
    found = {}
    nodes = [ask(server, "GET", root, recursive="true") for root in roots]
    for node in nodes:
        nodes += node.get("nodes", [])
        found[node.get("key")] = (node.get("value"), round(node.get("ttl", 0), -3))
    return found


def source_of(scratch):
    source = start_etcd(scratch, "source")
    for i in range(100):
        ask(source, "PUT", f"/many/{i % 7}/{i}", value=i)
    for _ in range(150):
        ask(source, "PUT", "/busy", value="x")
    ask(source, "POST", "/queue", value="first")
    ask(source, "PUT", "/ü ?#%41/+", value="a\0\n&=\"<ü", ttl=9000)
    ask(source, "PUT", "/blank", value="")
    ask(source, "PUT", "/empty", dir="true")
    ask(source, "PUT", "/timed", dir="true", ttl=5000)
    ask(source, "PUT", "/timed/inner", dir="true", ttl=3000)
    ask(source, "PUT", "/timed/key", value=b"\xff")
    for key in ("/_top/a", "/empty/_lock", "/_unnamed"):
        ask(source, "PUT", key, value="hidden")
    return source


def imported(source, *words, status=0):
    found, out, err = run([MOAT, "import", "--from", source.url, "--v2", *words],
                          env=plain_environment(), timeout=120)
    same(found, status, err.decode())
    return out.decode() + err.decode()


@test("--to a running server: all arrives, what cannot is said, and nothing is overwritten", tier="ci")
def _(scratch):
    source = source_of(scratch)
    target = start_etcd(scratch, "target")
    words = ["--to", target.url, "--v2-hidden", ",".join([*HIDDEN, "/blank"])]
    ask(target, "PUT", "/blank", value="mine")
    has(imported(source, *words, status=1), '"/blank"', "different content", "nothing was copied")
    same(list(contents(target, ["/"])), [None, "/blank"])
    ask(target, "PUT", "/blank", value="")
    said = imported(source, *words)
    has(said, "107 keys, 14 directories; 3 with a TTL", "begin with _", '"/queue/000', "U+FFFD")
    check("changed during the import" not in said, said)
    same(contents(target), contents(source))
    ask(target, "DELETE", "/many/3", recursive="true")
    imported(source, *words)
    same(contents(target), contents(source))
    has(imported(source, "--to", target.url, "--v2-hidden=/_lost", status=1), "Key not found")
    has(imported(source, "--to", Nobody().url, status=1), "connection refused")
    has(imported(source, *words, "--data-dir=x", status=2), "cannot be used with --to")
    has(imported(source, *words, "--skip-hash-check", status=2), "cannot be used with --v2")
    for line in ("user add root:pw", "auth enable", "-u root:pw role remove guest"):
        ctl("--endpoints", source.url, "--timeout=60s", "--total-timeout=60s", *line.split())
    has(imported(source, *words, status=1), "give --from-user")
    imported(source, *words, "--from-user=root:pw")


@test("a directory arrives also if all its keys expire on the way")
def _(scratch):
    key = {"key": "/alive/a", "value": "1", "expiration": "2020-01-01T00:00:00Z", "ttl": 0}
    root = {"dir": True, "nodes": [{"key": "/alive", "dir": True, "nodes": [key]}]}

    class Source(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps({"action": "get", "node": root}).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    target = start_moat(scratch)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Source) as site:
        threading.Thread(target=site.serve_forever, daemon=True).start()
        source = types.SimpleNamespace(url=f"http://127.0.0.1:{site.server_port}")
        has(imported(source, "--to", target.url), "0 keys, 1 directories")
        site.shutdown()
    same(list(contents(target, ["/"])), [None, "/alive"])


@test("the keys share a few connections, also if those are closed now and then; a terminal sees progress")
def _(scratch):
    def act(request):
        if request.command == "PUT" and not slow.is_set():  # a short import shows no progress
            time.sleep(0.25)
            slow.set()
        last = len(target.seen) % 100 == 0
        request.answer('{"node":{"dir":true}}', **({"Connection": "close"} if last else {}))

    slow = threading.Event()
    source, target = Mock(scratch), Mock(scratch, act)
    target.server.socket.listen(64)
    keys = [{"key": f"/{i}", "value": "v"} for i in range(400)]
    source.act = lambda request: request.answer(json.dumps({"node": {"dir": True, "nodes": keys}}))
    screen, terminal = pty.openpty()
    subprocess.run([MOAT, "import", "--from", source.url, "--v2", "--to", target.url], check=True,
                   env=plain_environment(), stdout=subprocess.DEVNULL, stderr=terminal, timeout=120)
    os.close(terminal)
    with open(screen, "rb", buffering=0) as shown:
        has(shown.read(4096), b" of 400 keys and directories (")
    same(sorted(path for method, path, *_ in target.seen if method == "PUT"),
         sorted(f"/v2/keys{key['key']}?prevExist=false" for key in keys))
    check(len(target.connections) < 100, len(target.connections))


@test("a source that fails leaves no data directory")
def _(scratch):
    data = ["--data-dir", scratch.sub("data")]
    has(imported(Nobody(), *data, status=1), "connection refused")
    has(imported(start_etcd(scratch, "v3", "--enable-v2=false"), *data, status=1),
        "check that the server runs with --enable-v2")
    has(imported(Nobody(), *data, "--initial-cluster-state=existing", status=1), "--to URL")
    check(not os.path.exists(data[1]))


@test("into a data directory, beside the keys of API 3; backup has both")
def _(scratch):
    source = source_of(scratch)
    ctl("--endpoints", source.url, "put", "three", "3")
    server = scratch.server()
    three = [MOAT, "import", "--from", source.url, "--until-level", "--data-dir", server.data]
    same(run(three)[0], 0)
    has(imported(source, "--data-dir", server.data, "--v2-hidden", ",".join(HIDDEN)), "107 keys")
    server.start()
    same(contents(server), contents(source))
    same(ctl("--endpoints", server.url, "get", "three"), "three\n3\n")
    has(imported(source, "--data-dir", server.data, status=1), "--to URL")
    for name in ("hot", "cold"):
        ctl("--endpoints", server.url, "backup", "--data-dir", server.data, "--backup-dir",
            scratch.sub(name))
        server.kill()
        copy = scratch.server("--force-new-cluster", data=name)
        copy.start()
        same(contents(copy), contents(source), name)
