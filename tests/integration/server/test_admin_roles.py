"""The reserved roles for single administrative tasks, and what replies reveal about unreadable keys."""

import base64
import json

import h2
from admin_users import TASKS, start
from auth_session import KV
from harness import MOAT, check, has, plain_environment, run, same, test
from watching import REQUEST

LEASE = "/etcdserverpb.Lease/"
DENIED = "permission denied"


def ctl(server, user, *words):
    """The exit status, and everything that the command printed."""
    status, out, err = run([MOAT, "ctl", "--endpoints", server.address, f"--user={user}:{user}-pw", *words],
                           env=plain_environment())
    return status, (out + err).decode()


@test("each reserved role allows its own task and no other, until it is revoked")
def one_task_each(scratch):
    server, session = start(scratch, {task: [task] for task in TASKS})
    session.good("root", KV + "Put", key=b"/other", value=b"v")
    commands = {"snapshot": ["snapshot", "save", scratch.sub("copy.db")], "compact": ["compact", "2"],
                "inspect": ["top"]}
    for user in TASKS:
        for task, words in commands.items():
            status, printed = ctl(server, user, *words)
            same(status == 0, task == user, f"{task} by {user}: {printed}")
            if task != user:
                has(printed, DENIED)
        status, printed = ctl(server, user, "endpoint", "hashkv")  # a snapshot yields the hash, too
        same(status == 0, user == "snapshot", f"hashkv by {user}: {printed}")
        for words in ("get /other", "put /other w", "user list", "defrag", "member remove 1", "move-leader 1",
                      "auth disable", f"user grant-role {user} root"):
            status, printed = ctl(server, user, *words.split())
            check(status != 0, words, "by", user, printed)
        same(ctl(server, "root", "user", "revoke-role", user, "moat:" + user)[0], 0)
        has(ctl(server, user, *commands[user])[1], DENIED)


@test("a refusal does not name a key of another user that is attached to the lease")
def leased_keys(scratch):
    server, session = start(scratch, {"ann": [], "bob": []})
    lease = session.good("ann", LEASE + "LeaseGrant", ttl=600).id
    session.good("bob", KV + "Put", key=b"/bob/hidden", lease=lease)
    for path, fields in ((LEASE + "LeaseRevoke", {"id": lease}),
                         (LEASE + "LeaseTimeToLive", {"id": lease, "keys": True}),
                         (LEASE + "LeaseLeases", {}),
                         (KV + "Put", {"key": b"/ann/a", "lease": lease}),
                         ("/v3lockpb.Lock/Lock", {"name": b"/ann/lock", "lease": lease}),
                         ("/v3electionpb.Election/Campaign", {"name": b"/ann/vote", "lease": lease})):
        has(session("ann", path, **fields)[1], DENIED)
        check("hidden" not in str(session.trailers), path, session.trailers)
    session("ann", LEASE + "LeaseRevoke", id=lease)
    same(session.trailers["moat-explain"],
         'user "ann" has no WRITE permission on a key that is attached to the lease')
    status, printed = ctl(server, "ann", "lease", "keep-alive", "--once", f"{lease:x}")
    check(status != 0 and "hidden" not in printed, printed)
    _, out, _ = run(["curl", "-si", "-H", "Authorization: " + session.tokens["ann"],
                     "-d", json.dumps({"ID": str(lease)}), server.url + "/v3/lease/revoke"])
    check(DENIED.encode() in out and b"hidden" not in out, out)
    server.logs("/bob/hidden")


@test("top, du, the metrics and a full quota show only keys that the reader may read")
def inspected_keys(scratch):
    server, session = start(scratch, {"ann": ["inspect"], "hidden": []}, "--quota-backend-bytes=8000000")

    def shown(user):
        found = json.loads(ctl(server, user, "top", "-w", "json")[1])
        return [sorted(base64.b64decode(entry[field]).decode() for entry in found.get(section, []))
                for section, field in (("prefixes", "prefix"), ("slow", "key"))]

    with h2.Wire(server.address, window=1000).settle() as wire:
        create = REQUEST.encode(create={"key": b"/hidden/", "range_end": b"/hidden0"})
        token = [(b"token", session.tokens["hidden"].encode())]
        wire.send(wire.request(1, "/etcdserverpb.Watch/Watch", create, headers=token, flags=0))
        wire.until(h2.DATA)
        session.good("ann", KV + "Put", key=b"/ann/a", value=b"v")
        while session("hidden", KV + "Put", key=b"/hidden/a", value=b"v" * 100_000)[0] == "OK":
            pass
        same(shown("root"), [["/ann/", "/hidden/"], ["/hidden/"]])
        same(shown("ann"), [["/ann/"], []])
    has(ctl(server, "root", "put", "/ann/b", "v")[1], "/hidden/")
    for words in ("put /ann/b v", "du", "du /"):
        status, printed = ctl(server, "ann", *words.split())
        check(status != 0 and "hidden" not in printed, printed)
    _, out, _ = run(["curl", "-s", server.url + "/metrics"])
    check(b"etcd_server_has_leader" in out and b"hidden" not in out, out)
