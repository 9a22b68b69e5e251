"""What a server writes to its audit log, and what `moat audit` makes of the file."""

import gzip
import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

import pb
from audited import audit, changes, everybody, field, forge, gaps, keys_of, logged, records, succeeds, v2
from auth_session import AUTH, BOTH, CHEAP, KV, Session, perm
from harness import MOAT, check, has, plain_environment, run, same, test, wait_for
from limits import set_limits

LEASE = "/etcdserverpb.Lease/"
STRANGE = [b"line\nbreak", b"\x1b[2J\x9b", b"\xff\xfe\x00", 'quote" \\ = \u202e\u2028'.encode(), b"star*",
           b"-", "caf\u00e9".encode(), b"long" * 100000]


def with_users(scratch):
    """ann is audited and bob is not. Both may write every key."""
    path = scratch.sub("audit.log")
    server = scratch.server(CHEAP, "--enable-v2", environment={"ETCD_AUDIT_LOG": path})
    server.start()
    server.logs("audit.nobody_audited", "moat access apply")
    session = Session(server.address)
    session.good(None, AUTH + "RoleAdd", name="all")
    session.good(None, AUTH + "RoleGrantPermission", name="all", perm=perm(BOTH, b"\0", b"\0"))
    for name, role in (("root", "root"), ("ann", "all"), ("bob", "all")):
        session.good(None, AUTH + "UserAdd", name=name, password=name + "-secret")
        session.client.call(AUTH + "UserGrantRole", user=name, role=role)
    wait_for(lambda: session.client.call("/moatpb.Limits/Get").level >= 4, 20, "feature level 4")
    set_limits(session.client.call, users={"ann": {"audit": True}})
    session.good(None, AUTH + "AuthEnable")
    for name in ("root", "ann", "bob"):
        same(session.login(name, name + "-secret")[0], "OK")
    return server, session, path


def brief(record, *names):
    return " ".join(str(record[name]) for name in ("user", "op", *names) if name in record)


def since_auth(path, *names):
    found = [brief(record, *names) for record in changes(path)]
    return found[found.index("auth-enable") + 1:]


@test("each change of an audited user has one line; other users, failures and values have none")
def key_changes(scratch):
    server, session, path = with_users(scratch)
    for user in ("bob", "ann"):
        def put(key, **fields):
            return {"put": {"key": key, "value": b"secret", **fields}}

        def call(method, who=user, **fields):
            return session.good(who, method, **fields)

        call(KV + "Put", key=b"/a/1", value=b"secret")
        call(KV + "Put", key=b"/a/1", ignore_value=True)
        check(session(user, KV + "Put", key=b"/failed", lease=99)[0] != "OK")
        call(KV + "DeleteRange", key=b"/missing")
        call(KV + "Txn", compare=[{"key": b"/missing", "version": 7}], success=[put(b"/not-taken")],
             failure=[put(b"/a/2"), {"txn": {"success": [put(b"/a/3")]}}, {"delete_range": {"key": b"/a/1"}}])
        call(KV + "DeleteRange", key=b"/a/", range_end=b"/a0")
        call(LEASE + "LeaseGrant", id=1, ttl=600)
        call("/v3lockpb.Lock/Unlock", key=call("/v3lockpb.Lock/Lock", name=b"/lock", lease=1).key)
        call("/v3electionpb.Election/Campaign", name=b"/vote", lease=1, value=b"secret")
        call(LEASE + "LeaseRevoke", id=1)
    for lease, user in ((2, "bob"), (3, "ann")):
        session.good(user, LEASE + "LeaseGrant", id=lease, ttl=600 if user == "bob" else 2)
        session.good(user, KV + "Put", key=b"/short/" + user.encode(), value=b"secret", lease=lease)
    logged(path, b'"op":"expire"')
    server.stop()
    same(since_auth(path, "key", "range_end", "size", "count", "part"), [
        "ann put /a/1 6", "ann put /a/1 6", "ann put /a/2 6 1", "ann put /a/3 6 2", "ann delete /a/1 3",
        "ann delete /a/ /a0 2", "ann lease-grant", "ann put /lock/1 0", "ann delete /lock/1",
        "ann put /vote/1 6", "ann lease-revoke 1 1", "ann delete /vote/1 2", "ann lease-grant",
        "ann put /short/ann 6", "lease-expire 1 1", "expire /short/ann 2"])
    check(b"secret" not in Path(path).read_bytes())
    same(os.stat(path).st_mode & 0o777, 0o600)
    shown = succeeds("show", path, "--key", "/a/3").splitlines()
    same([line.split()[1:4] for line in shown], [["ann", "put", "/a/3"], ["ann", "delete", "/a/"]])
    for words, count in ((["--key", "/a/*"], 6), (["--key", "/a/9*"], 1), (["--key", "/a0"], 0),
                         (["--key", "/short/*", "--user", "-"], 1), (["--user", "bob"], 0),
                         (["--user", "ann", "--since", "1h"], 14), (["--until", "1h"], 0),
                         (["--since", "2999-01-01"], 0)):
        same(len(succeeds("show", path, *words).splitlines()), count, words)
    has(audit("show", path, "--since", "09:30")[2], "note: --since means ", " 09:30:00 UTC")
    server.start()
    server.logs("ready to serve")
    server.logs_exactly(1, "audit.nobody_audited")


@test("changes of users, roles, members, alarms and v2 keys name their user, and no password or token")
def administration(scratch):
    server, session, path = with_users(scratch)

    def root(method, **fields):
        same(session.login("root", "root-secret")[0], "OK")
        return session.good("root", method, **fields)

    root(AUTH + "UserChangePassword", name="bob", password="new-secret")
    root(AUTH + "UserGrantRole", user="ann", role="root")
    root(AUTH + "UserGrantRole", user="ann", role="root")
    root(AUTH + "UserRevokeRole", name="bob", role="all")
    root(AUTH + "UserDelete", name="bob")
    root(AUTH + "RoleRevokePermission", role="all", key=b"\0", range_end=b"\0")
    root(AUTH + "RoleDelete", role="all")
    root(AUTH + "UserList")
    check(session("root", AUTH + "RoleDelete", role="all")[0] != "OK")
    root("/etcdserverpb.Cluster/MemberAdd", peer_urls=["http://127.0.0.1:1"], is_learner=True)
    logged(path, b"member-add-learner")
    root("/etcdserverpb.Cluster/MemberRemove", id=int(changes(path)[-1]["member"], 16))
    for action in (1, 1, 0, 2, 2):
        root("/etcdserverpb.Maintenance/Alarm", action=action, member=7, alarm=1)
    v2(server, "PUT", "/auth/enable", "root")
    v2(server, "PUT", "/auth/users/carl", "root", '{"user":"carl","password":"carl-secret"}')
    v2(server, "PUT", "/keys/unaudited", "root", "value=secret")
    created = v2(server, "POST", "/keys/queue", "ann", "value=secret")["node"]["key"]
    v2(server, "DELETE", "/keys/queue?recursive=true", "ann")
    v2(server, "PUT", "/keys/short", "ann", "value=secret&ttl=1")
    logged(path, b"v2-expire")
    session.login("ann", "ann-secret")
    session.good("ann", KV + "Compact", revision=1)
    set_limits(root)
    server.stop()
    same(since_auth(path, "key", "name", "role", "detail"), [
        "root user-passwd bob", "root user-grant-role ann root", "root user-revoke-role bob all",
        "root user-delete bob", "root role-revoke-permission \0 all", "root role-delete all",
        "root member-add-learner http://127.0.0.1:1", "root member-remove", "root alarm-raise NOSPACE",
        "root alarm-disarm NOSPACE", "root v2-auth-put /roles/guest", "root v2-auth-put /enabled",
        "root v2-auth-put /users/carl",
        f"ann v2-put {created}", "ann v2-delete /queue", "ann v2-put /short", "v2-expire /short",
        "ann compact 1", "root limits-set version 0, tenants off, audited: nobody"])
    text = Path(path).read_text("utf-8")
    has(text, "level-raise", "audited: users ann")
    for secret in ("secret", "$2", *session.tokens.values()):
        check(secret not in text, secret)
    same(len(succeeds("show", path, "--key", created).splitlines()), 2)


@test("any bytes in a key come back exactly, stay on one line, and can be searched as they are shown")
def strange_keys(scratch):
    server, client, path = everybody(scratch)
    for key in STRANGE:
        client.put(key)
    server.stop()
    printed = [json.loads(line) for line in succeeds("show", path, "-w", "json").splitlines()]
    same(printed, records(path))
    same([field(record, "key") for record in printed if record["op"] == "put"], STRANGE)
    shown = succeeds("show", path).splitlines()
    same(len(shown), len(printed))
    check(all(line.isprintable() for line in shown), shown[:-1])
    for line in shown[-len(STRANGE):-1]:
        word = line.split(" ", 3)[3].rpartition(" size=")[0]
        same(succeeds("show", path, "--key", '"star*"' if word == "star*" else word), line + "\n")


@test("huge range bounds and keys full of escapes take little space, and are still found")
def huge_lines(scratch):
    server, client, path = everybody(scratch)
    padding = b"\x01" * 500000
    for key, begin, end in ((b"/b", b"/a" + padding, b"/b" + padding),
                            (b"/c\xff", b"/c", b"/c" + b"\xff" * 5000),
                            (b"\xff\xff", b"\xff", b"\xff" * 5000)):
        client.put(key)
        same(client.call(KV + "DeleteRange", key=begin, range_end=end).deleted, 1)
    client.put(b"/e" + padding)
    server.stop()
    check(os.path.getsize(path) < 1.4 * len(padding), os.path.getsize(path))
    same(field(changes(path)[-1], "key"), b"/e" + padding)
    same([(field(r, "key"), field(r, "range_end"), r["detail"]) for r in changes(path) if "count" in r],
         [(b"/a" + padding[:1022], b"/b" + padding[:1021] + b"\x02", "widened"),
          (b"/c", b"/d", "widened"), (b"\xff", b"\0", "widened")])
    has(succeeds("show", path, "--key", "/b"), "put /b", "count=1 detail=widened")


@test("a transaction whose large delete takes several turns has one line for each operation")
def large_delete(scratch):
    server, client, path = everybody(scratch, "--max-txn-ops", "5000")
    for batch in range(6):
        client.txn(success=[pb.REQUEST_OP.encode(put={"key": b"/k/%d/%d" % (batch, n)}) for n in range(5000)])
    client.txn(success=[pb.REQUEST_OP.encode(put={"key": b"/x"}),
                        pb.REQUEST_OP.encode(delete_range={"key": b"/k/", "range_end": b"/k0"})])
    server.stop()
    same([brief(r, "key", "count") for r in changes(path) if "key" in r][30000:],
         ["put /x", "delete /k/ 30000"])


@test("verify names the first bad line, accepts a file as people save it, and says what another file is")
def verification(scratch):
    server, client, path = everybody(scratch)
    for number in range(5):
        client.put(b"/key/%d" % number)
    server.stop()
    lines = Path(path).read_bytes().splitlines(keepends=True)
    whole, last, copy = b"".join(lines), len(lines), scratch.sub("copy")

    def verdict(content):
        Path(copy).write_bytes(content)
        status, out, err = audit("verify", copy)
        return status, out + err

    intact = f"ok: {last} intact lines in {copy}; the last hash is {lines[-1][:64].decode()}\n"
    for saved in (whole.replace(b"\n", b"\r\n"), b"\xef\xbb\xbf" + whole, whole[:-1], whole + b"\n \n",
                  whole.replace(b"\n", b" \t\n"), gzip.compress(whole)):
        same(verdict(saved), (0, intact))
    for edited, line in ((whole.replace(b"/key/2", b"/key/9"), last - 2), (b"".join(lines[1:]), 1),
                         (b"".join(lines[:2] + lines[3:]), 3), (b"".join(lines[:3] + lines[2:]), 4),
                         (b"x" + whole[1:], 1), (whole[:-1] + b"x", last), (whole + b"note\n", last + 1)):
        status, said = verdict(edited)
        same((status, said.split(": ")[0]), (1, f"{copy}:{line}"), said)
        same(audit("show", copy)[0], 1)
        same(json.loads(audit("verify", copy, "-w", "json")[1])["bad_lines"][0]["line"], line)
    status, said = verdict(whole[:-30])
    same(status, 0, said)
    has(said, "incomplete last line")
    hub = b"0" * 64 + b' {"time":"2026-01-05T09:30:00.120Z","event":"login"}\n'
    for other, why in ((b"", "is empty"), (whole.decode().encode("utf-16"), "UTF-16"),
                       (hub, "moat hub audit"), (b"text\n" * 20, "not the audit log"), (bytes(50), ""),
                       (gzip.compress(whole)[:-20], "damaged or incomplete")):
        status, said = verdict(other)
        same(status, 2, said)
        has(said, why)
    same(audit("verify", "-", input=whole)[0], 0)
    for words in (["verify", scratch.sub("missing")], ["verify", scratch.path], ["compare", path],
                  ["show", path, "--since", "x"], ["show", path, "--key", ""], ["show", path, "-w", "xml"],
                  ["compare", path, path]):
        same(audit(*words)[0], 2, words)
    found = records(path)
    same(audit("verify", forge(copy, found + found[-1:]))[0], 1, "a doubled line with a valid chain")


@test("rotation by renaming or emptying, running or stopped, keeps one chain that --follow and verify read")
def rotation(scratch):
    server, client, path = everybody(scratch)
    followed = scratch.sub("followed")
    with open(followed, "wb") as out:
        follower = subprocess.Popen([MOAT, "audit", "show", path, "--follow", "--key", "/*"],
                                    stdout=out, stderr=out, env=plain_environment())
    try:
        def put(key):
            server.client().put(key)
            logged(followed, key)

        put(b"/renamed")
        os.rename(path, path + ".4")
        server.process.send_signal(signal.SIGHUP)
        logged(path, b'"follows"')
        put(b"/emptied")
        shutil.copy(path, path + ".3")
        os.truncate(path, 0)
        put(b"/stopped")
        server.stop()
        os.rename(path, path + ".2")
        server.start()
        put(b"/killed")
        client.put(b"/unflushed")
        logged(followed, b"/unflushed")
        server.kill()
        os.rename(path, path + ".1")
        server.start()
        put(b"/last")
    finally:
        follower.kill()
        follower.wait()
    server.stop()
    keys = ["/renamed", "/emptied", "/stopped", "/killed", "/unflushed", "/last"]
    same([line.split()[3] for line in Path(followed).read_text("utf-8").splitlines()], keys)
    same(keys_of(*(path + suffix for suffix in (".4", ".3", ".2", ".1", ""))), keys)
    same(run(["gzip", path + ".4"])[0], 0)
    shutil.copy(path, path + ".bak")
    same([line.split()[3] for line in succeeds("show", path, "--key", "/*").splitlines()], keys)
    has(succeeds("verify", path), "audit.log.4.gz")
    os.unlink(path + ".4.gz")
    has(succeeds("verify", path), "not verified: the changes up to index")
    has(audit("show", path, "--key", "/renamed")[2], "rotated files that were not read")
    same(audit("verify", "-", input=Path(path + ".1").read_bytes() + Path(path).read_bytes())[0], 0)
    forge(path + ".2", records(path + ".2")[:-1])
    status, out, _ = audit("verify", path)
    same(status, 1, out)
    has(out, "audit.log.1:1: the line does not continue the previous file")


@test("a server that stops logs the hash of the last line")
def last_hash(scratch):
    server, client, path = everybody(scratch)
    client.put(b"/last", b"v")
    server.stop()
    same(keys_of(path), ["/last"])
    server.logs("audit.closed", Path(path).read_bytes().splitlines()[-1].split(b" ")[0].decode())


@test("a period without the flag, a shortened file, older data and a restore each leave a gap line")
def gap_lines(scratch):
    server, client, path = everybody(scratch)
    with_flag = server.flags

    def life(key):
        server.start()
        server.client().put(key)
        applied = server.client().status().raft_applied_index
        server.stop()
        return applied

    client.put(b"/first")
    snapshot = scratch.sub("snapshot.db")
    same(run([MOAT, "ctl", "--endpoints", server.address, "snapshot", "save", snapshot],
             env=plain_environment())[0], 0)
    server.stop()
    before = life(b"/second")
    same(gaps(path), [])
    server.flags = []
    after = life(b"/unlogged")
    server.flags = with_flag
    life(b"/third")
    same([(g["detail"], g["from"], g["index"]) for g in gaps(path)], [("not-enabled", before + 1, after)])
    has(audit("show", path, "--key", "/unlogged")[2], "warning", "not-enabled")
    has(succeeds("verify", path), "not-enabled")
    server.logs("audit.gap")
    forge(path, records(path)[:-1])
    life(b"/fourth")
    shutil.copytree(server.data, scratch.sub("older"))
    life(b"/fifth")
    life(b"/sixth")
    server.data = scratch.sub("older")
    life(b"/again")
    server.data = scratch.sub("restored")
    same(run([MOAT, "etcdutl", "snapshot", "restore", snapshot, "--data-dir", server.data])[0], 0)
    life(b"/restored")
    server.data = scratch.sub("other")
    server.flags += ["--initial-cluster-token", "other"]
    life(b"/not-audited")
    same([g["detail"] for g in gaps(path)],
         ["not-enabled", "file-changed", "other-data", "restore", "other-member"])
    same(keys_of(path), ["/first", "/second", "/fourth", "/fifth", "/sixth", "/again", "/restored"])
    succeeds("verify", path)


@test("a server refuses a file that another server writes, a foreign file, and a path that it cannot use")
def refusals(scratch):
    _, _, path = everybody(scratch)
    foreign = Path(scratch.sub("notes"))
    foreign.write_bytes(b"my notes")
    for given, why in ((path, "another server is writing"), (foreign, "is not the audit log"),
                       (scratch.sub("no/audit.log"), "mkdir -p " + scratch.sub("no")),
                       (os.devnull, "not a regular file"), (scratch.path, "regular file")):
        has(scratch.server("--audit-log", str(given), data="second", log="second.log").sentence(), why)
    same(foreign.read_bytes(), b"my notes")
    configured = scratch.server("--config-file", scratch.sub("moat.yaml"), data="third", log="third.log")
    Path(scratch.sub("moat.yaml")).write_text(
        f"audit-log: {path}\ndata-dir: {configured.data}\nlisten-client-urls: {configured.url}\n"
        f"advertise-client-urls: {configured.url}\nlisten-peer-urls: {configured.peer_url}\n", "utf-8")
    has(configured.sentence(), "another server is writing")


@test("on a full audit disk the member stops with the cause, and later writes every acknowledged change")
def full_disk(scratch):
    disk = scratch.tmpfs("small", "size=256k")
    Path(disk, "ballast").write_bytes(bytes(200 << 10))
    os.symlink(disk + "/audit.log", scratch.sub("audit.log"))
    server, client, path = everybody(scratch)
    acknowledged = []
    try:
        for number in range(20):
            key = b"/%d/" % number + b"k" * 5000
            client.put(key)
            acknowledged.append(key.decode())
    except client.grpc.RpcError:
        pass
    same(server.process.wait(20), 1)
    server.logs(f"cannot write to the audit log {path}: No space left on device")
    has(server.sentence(), "audit log", "free some space")
    os.unlink(disk + "/ballast")
    server.start()
    stored = [kv.key.decode() for kv in server.client().range(b"/", range_end=pb.prefix_end(b"/")).kvs]
    server.stop()
    same(keys_of(path)[:len(acknowledged)], acknowledged)
    same(sorted(keys_of(path)), stored)
    same(gaps(path), [])
