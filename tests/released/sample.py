"""Data directories that a release left behind, and what it answered about them.

A sample is NAME.tar.xz, with data/, wal/ if the log lies beside it, and record.json: the flags it was
served with, and questions to the JSON gateway, each with the release's answer.
"""

import json
import os
import shutil
import tarfile
import threading
import urllib.error
import urllib.request

import harness
from harness import check, same

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "data")
SUFFIX = ".tar.xz"
EVERYTHING = {"key": "AA==", "range_end": "AA=="}
PASSWORD = {"name": "root", "password": "secret"}
VOLATILE = ("raft_term", "TTL", "ttl", "client_urls", "clientURLs")  # of each life its own


def names():
    return sorted(name.removesuffix(SUFFIX) for name in os.listdir(HERE))


def ask(url, path, body, token=None):
    """The gateway's answer, with its status if it is a refusal. Without a body: a GET of that path."""
    headers = {"Authorization": token} if token else {}
    request = urllib.request.Request(f"{url}/v3/{path}", json.dumps(body).encode(), headers)
    if body is None:
        request = url + path
    try:
        with urllib.request.urlopen(request, timeout=20) as reply:
            return json.load(reply)
    except urllib.error.HTTPError as error:
        return {"status": error.code, **json.load(error)}


def login(url):
    """A token, or None while authentication is off."""
    return ask(url, "auth/authenticate", PASSWORD).get("token")


def lasting(value):
    """An answer without what is different in each life."""
    if isinstance(value, dict):
        return {k: lasting(v) for k, v in value.items() if k not in VOLATILE}
    return [lasting(v) for v in value] if isinstance(value, list) else value


def questions(url, token):
    """All that is stored, as (path, body)."""

    def listed(path, field):
        return ask(url, path, {}, token).get(field, [])

    now = int(ask(url, "kv/range", EVERYTHING, token)["header"]["revision"])
    yield "kv/range", EVERYTHING
    yield from (("kv/range", {**EVERYTHING, "revision": now - back}) for back in (1, 30, 100))
    yield "kv/range", {**EVERYTHING, "revision": 1}  # compacted
    yield from (("maintenance/hashkv", {"revision": now - back}) for back in (0, 1, 50, 150))
    yield "lease/leases", {}
    for lease in listed("lease/leases", "leases"):
        yield "lease/timetolive", {"ID": lease["ID"], "keys": True}
    yield "auth/status", {}
    yield "auth/user/list", {}
    yield from (("auth/user/get", {"name": name}) for name in listed("auth/user/list", "users"))
    yield "auth/role/list", {}
    yield from (("auth/role/get", {"role": name}) for name in listed("auth/role/list", "roles"))
    yield "cluster/member/list", {}
    yield "maintenance/alarm", {"action": "GET"}
    if "node" in ask(url, "/v2/keys/dir", None):
        yield from ((f"/v2/keys/{path}", None) for path in ("?recursive=true", "dir/_hidden", "none"))
        yield from ((f"/v2/keys/?wait=true&recursive=true&waitIndex={n}", None) for n in range(4, 24))


def unpack(scratch, name):
    """A server on a copy, with the flags of then; and what was recorded."""
    if "MOAT_TESTS_APART" not in os.environ:
        raise harness.LeftOut("its members would look for others, and there is no network apart")
    with tarfile.open(f"{HERE}/{name}{SUFFIX}") as archive:
        archive.extractall(scratch.path)
    with open(scratch.sub("record.json"), encoding="utf-8") as f:
        recorded = json.load(f)
    flags = [flag.replace("{}", scratch.path) for flag in recorded["flags"]]
    return scratch.server(*flags), recorded["asked"]


# ---- How the samples are made ----


def text(value):
    """Bytes as JSON has them."""
    import base64  # pylint: disable=import-outside-toplevel

    return base64.b64encode(value.encode() if isinstance(value, str) else value).decode()


def fill(url, token=None):
    """A bit of everything, with history."""

    def call(path, **body):
        answer = ask(url, path, body, token)
        check("status" not in answer, path, body, answer)
        return answer

    def put(key, value, **more):
        return call("kv/put", key=text(key), value=text(value), **more)

    leases = [call("lease/grant", TTL=ttl, ID=ttl)["ID"] for ttl in (86400000, 315360000)]
    for n in range(400):
        put(f"key/{n % 60:02}", f"value {n}")
        if n % 7 == 3:
            call("kv/deleterange", key=text(f"key/{n * 5 % 60:02}"))
    put("leased/1", "x", lease=leases[0])
    put("leased/2", "y", lease=leases[0])
    put(b"\0\xff binary", bytes(range(256)))
    put("empty", "")
    put("large", "moat " * 60000)
    put("ключ", "значение")
    parts = [{"request_put": {"key": text(f"txn/{n}"), "value": text("one revision")}} for n in "abc"]
    call("kv/txn", success=[*parts, {"request_delete_range": {"key": text("empty")}}])
    last = put("last", "one")["header"]["revision"]
    call("kv/compaction", revision=str(int(last) - 200), physical=True)
    put("last", "two")


def add_users(url):
    for name in ("root", "alice", "bob"):
        ask(url, "auth/user/add", {**PASSWORD, "name": name})
    ask(url, "auth/user/add", {"name": "nopassword", "options": {"no_password": True}})
    for role in ("root", "readers"):
        ask(url, "auth/role/add", {"name": role})
    perm = {"permType": "READ", "key": text("key/"), "range_end": text("key0")}
    ask(url, "auth/role/grant", {"name": "readers", "perm": perm})
    ask(url, "auth/user/grant", {"user": "root", "role": "root"})
    ask(url, "auth/user/grant", {"user": "alice", "role": "readers"})
    same(sorted(ask(url, "auth/enable", {})), ["header"])


def put_until_killed(server, acknowledged):
    """Several writers, until the server dies under them."""

    def write(writer):
        for n in range(1 << 30):
            try:
                body = {"key": text(f"load/{writer}/{n % 50}"), "value": text(f"load {n}")}
                acknowledged.append(int(ask(server.url, "kv/put", body)["header"]["revision"]))
            except (OSError, ValueError):
                return

    threads = [threading.Thread(target=write, args=(n,)) for n in range(8)]
    for thread in threads:
        thread.start()
    harness.wait_for(lambda: len(acknowledged) > 500, 30, "load")
    server.kill()
    for thread in threads:
        thread.join()


def stopped(scratch, flags):
    """Everything there is, the log beside the data, stopped as an operator does."""
    server = scratch.server(*flags, "--wal-dir", scratch.sub("wal"))
    server.start()
    fill(server.url)
    add_users(server.url)
    token = login(server.url)
    urls = ["http://10.0.0.2:2380"]
    added = ask(server.url, "cluster/member/add", {"peerURLs": urls, "isLearner": True}, token)
    alarm = {"action": "ACTIVATE", "memberID": added["member"]["ID"], "alarm": "NOSPACE"}
    ask(server.url, "maintenance/alarm", alarm, token)
    server.stop()
    return server


def killed(scratch, flags):
    """Members never changed, authentication off; killed while eight clients write."""
    server = scratch.server(*flags)
    acknowledged = []
    server.start()
    fill(server.url)
    put_until_killed(server, acknowledged)
    server.acknowledged = max(acknowledged)
    return server


def v2(scratch, flags):
    """The v2 store, too: each kind of write once in storage, and once in the log alone."""
    server = scratch.server(*flags)

    def write(method, path):
        with urllib.request.urlopen(urllib.request.Request(f"{server.url}/v2/keys/{path}", method=method), timeout=20):
            pass

    server.start()
    fill(server.url)
    server.stop()
    for top, end in (("dir", server.stop), ("later", server.kill)):
        server.start()
        write("PUT", f"{top}/brief?ttl=0")
        harness.wait_for(lambda t=top: "status" in ask(server.url, f"/v2/keys/{t}/brief", None), 20, "expiry")
        write("PUT", f"{top}/_hidden?value=%00%FF")
        write("PUT", f"{top}/timed?value=1&ttl=3000000000")
        write("PUT", f"{top}/timed?refresh=true&ttl=4000000000&prevExist=true")
        write("POST", f"{top}/queue?value=2")
        write("PUT", f"{top}/gone/key?value=3")
        write("PUT", f"{top}/gone/key?value=4&prevValue=3")
        write("DELETE", f"{top}/gone/key?prevValue=4")
        write("DELETE", f"{top}/gone?dir=true")
        end()
    return server


def answers(server):
    """All that is stored, asked for and answered."""
    token = login(server.url)
    return [
        {"path": path, "body": body, "answer": lasting(ask(server.url, path, body, token))}
        for path, body in questions(server.url, token)
    ]


def record(version, makers=(stopped, killed, v2)):
    """Make the samples, with the program that is tested. They are packed before it opens them again;
    what was a hole stays one."""
    flags = ["--name", "one", "--initial-cluster-token", "released"]
    flags += ["--initial-advertise-peer-urls", "http://10.0.0.1:2380"]
    flags += ["--initial-cluster", "one=http://10.0.0.1:2380"]
    for make in makers:
        with harness.Scratch() as scratch:
            server = make(scratch, flags)
            archive = scratch.sub("sample.tar")
            tar = ["tar", "--sparse", "--owner=0", "--group=0", "-C", scratch.path]
            parts = [part for part in ("data", "wal") if os.path.isdir(scratch.sub(part))]
            same(harness.run([*tar, "-cf", archive, *parts])[0], 0)
            server.start()
            asked = answers(server)
            revision = int(asked[0]["answer"]["header"]["revision"])
            check(revision >= getattr(server, "acknowledged", 0), "writes were lost")
            kept = [flag.replace(scratch.path, "{}") for flag in server.flags]
            with open(scratch.sub("record.json"), "w", encoding="utf-8") as f:
                json.dump({"flags": kept, "asked": asked}, f)
            same(harness.run([*tar, "-rf", archive, "record.json"])[0], 0)
            same(harness.run(["xz", "-9", archive])[0], 0)
            shutil.move(archive + ".xz", f"{HERE}/{version}-{make.__name__}{SUFFIX}")
