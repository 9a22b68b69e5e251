"""--initial-auth, and the passwords that `moat access apply` then reads from files."""

import json
import os
from pathlib import Path

from applied import ROOT, Store, access, kinds, write
from certificates import Certificates
from cluster import Cluster
from harness import MOAT, READY, check, has, run, same, test, wait_for

FLAG = "--initial-auth"
OPEN = "every client has all rights until"
USERS = "users: {app: {write: ['/app/*']}}\n"


class Site:
    """Certificates for root and for a client that is no user, and the servers' flags."""

    def __init__(self, scratch):
        self.certs = Certificates(scratch)
        self.certs.sign("root", "DNS:root.example")
        self.flags = [*self.certs.pair(), "--trusted-ca-file", self.certs.file("ca.pem"),
                      "--client-cert-auth",
                      "--bcrypt-cost", "4", "--heartbeat-interval", "30", "--election-timeout", "300"]

    def login(self, server, name="root"):
        return ["--endpoints", server.url, *self.certs.own(name=name)]

    def ctl(self, server, name, *words):
        _, out, err = run([MOAT, "ctl", *self.login(server, name), *words])
        return (out + err).decode()

    def is_closed(self, server):
        has(self.ctl(server, "client", "get", "a", "--consistency=s"), "permission denied")
        has(self.ctl(server, "root", "auth", "status"), "Status: true", "AuthRevision: 3")


@test("--initial-auth closes every API of every member, and does not undo `auth disable`")
def closes(scratch):
    site = Site(scratch)
    cluster = Cluster(scratch, 3, *site.flags, FLAG, "--enable-v2", "--grpc-gateway-cert-auth")
    for member in cluster.members:
        member.start(ready=False)
    for member in cluster.members:
        site.is_closed(member)
        curl = ["curl", "-s", *site.certs.own(), "-w", " %{http_code}"]
        has(run([*curl, member.url + "/v2/keys/a", "-XPUT", "-dvalue=1"])[1].decode(), " 401")
        has(run([*curl, member.url + "/v3/kv/put", '-d{"key":"YQ=="}'])[1].decode(), " 403")
        check(OPEN not in member.log(), member.log())
    first = cluster.members[0]
    login = run([*curl, first.url + "/v3/auth/authenticate", '-d{"name":"root","password":""}'])[1]
    has(login.decode(), "authentication failed")
    has(site.ctl(first, "root", "auth", "disable"), "Disabled")
    cluster.kill()
    for member in cluster.members:
        os.truncate(member.log_path, 0)
        member.spawn()
    for member in cluster.members:
        member.logs(READY, OPEN)
    has(site.ctl(first, "root", "auth", "status"), "Status: false")


@test("a member with --initial-auth serves nothing until it has become the leader of members without it")
def waits(scratch):
    site = Site(scratch)
    first, second = Cluster(scratch, 2, *site.flags).members
    second.flags += [FLAG, "--election-timeout", "30000", "--initial-election-tick-advance=false"]
    second.start(ready=False)
    first.start()
    wait_for(lambda: second.url in site.ctl(first, "root", "member", "list"), 30, "the second member")
    has(site.ctl(second, "client", "get", "a", "--command-timeout=300ms"), "deadline exceeded")
    line = next(x for x in site.ctl(first, "root", "member", "list").splitlines() if second.url in x)
    site.ctl(first, "root", "move-leader", line.split(",")[0])
    site.is_closed(second)


@test("--initial-auth protects restored data without users, and warns about other data")
def with_data(scratch):
    site = Site(scratch)
    server = scratch.server(*site.flags)
    server.start()
    site.ctl(server, "client", "put", "a", "1")
    server.kill()
    server.flags.append(FLAG)
    server.start()
    server.logs(OPEN)
    for name in ("without", "with"):
        site.ctl(server, "client", "snapshot", "save", scratch.sub(name + ".db"))
        copy = scratch.server(*server.flags, data=name, log=name + ".log")
        same(run([MOAT, "etcdutl", "snapshot", "restore", copy.data + ".db", "--data-dir", copy.data])[0], 0)
        copy.start()
        if name == "with":
            copy.logs(OPEN)
        else:
            site.is_closed(copy)
        same(site.ctl(copy, "root", "get", "a"), "a\n1\n")
        site.ctl(server, "client", "user", "add", "root", "--no-password")


@test("--initial-auth is refused if no certificate can log in")
def nobody(scratch):
    flags = Site(scratch).flags
    plain = ["--listen-client-urls", "http://127.0.0.1:1", "--advertise-client-urls", "http://127.0.0.1:1"]
    for wrong in ([], [*flags, "--client-cert-auth=false"], flags + plain,
                  [*flags, "--client-cert-allowed-cn=app"]):
        has(scratch.server(FLAG, *wrong).sentence(), FLAG, "--client-cert-auth")


@test("--password-dir sets only the passwords that differ, including that of the initial root")
def passwords(scratch):
    site = Site(scratch)
    server = scratch.server(*site.flags, FLAG)
    server.start()
    folder = Path(scratch.sub("secret"))
    (folder / "..data").mkdir(parents=True)
    for name in ("root", "app"):
        (folder / name).symlink_to("..data/" + name)
    (folder / "app").write_text("a b\n")
    words = ["apply", write(scratch, USERS), "--password-dir", str(folder), *site.login(server)]
    for password, changed in (("one", 2), ("one", 0), ("two", 1)):
        (folder / "root").write_text(password)
        before = site.ctl(server, "root", "auth", "status")
        same(json.loads(access(*words, "-w", "json"))["passwords_set"], changed)
        same(site.ctl(server, "root", "auth", "status") != before, changed > 0)
        for user in ("root:" + password, "app:a b"):
            same(site.ctl(server, "client", "--user", user, "put", "/app/a", "1"), "OK\n")
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        (folder / "app").write_bytes("a b\r\n".encode(encoding))
        same(json.loads(access(*words, "-w", "json"))["passwords_set"], 0, encoding)


@test("--password-dir checks all files before the first change, and works with etcd")
def invalid_passwords(scratch):
    for kind in kinds():
        store = Store(scratch, kind)
        folder = Path(scratch.sub(kind))
        words = ["apply", write(scratch, USERS), f"--password-dir={folder}", "--endpoints", store.url, *ROOT]
        has(access(*words, status=2), str(folder))
        folder.mkdir()
        for name, text, why in (("app", "\n", "1 to 72"), ("app", "x" * 73, "1 to 72"),
                                ("app", "ab\0", "NUL"), ("app", "p\xe4ss", "UTF-8"),
                                ("app", "a\n\n", "one line"), ("app", "a\rb", "one line"),
                                ("ap", "x", "no such user"), ("root", "other", "your own login")):
            (folder / name).write_text(text, "latin-1")
            has(access(*words, status=2), str(folder / name), why)
            (folder / name).unlink()
        os.mkfifo(folder / "app")
        has(access(*words, status=2), "not a regular file")
        (folder / "app").unlink()
        same(store.call("UserList").names, [])
        (folder / "app").write_text("secret")
        (folder / "root").write_text("pw")
        has(access(*words), "Set 1 password.")
        has(access(*words), "No changes.")
        store.login("app", "secret")
        store.kill()
