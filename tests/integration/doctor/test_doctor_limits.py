"""What `moat doctor`, `moat access` and the server's errors report about tenants and their limits."""

import json
import re
from pathlib import Path

import pb
from grpc_proxies import started
from harness import MOAT, check, has, run, same, test
from limits import set_limits
from tenancy import AUTH, DENIED, FLAGS, KV, LEASE, NO_SPACE, User, add_user, set_up

REFUSES, EXCEEDS = "limit-refuses-user", "limits-exceed-quota"
DIAGNOSE = "/moatpb.Inspect/Diagnose"
FORGED = "\nforged\x1b[2J"


def moat(server, *words):
    """Run a command as root, and return all its output."""
    _, out, err = run([MOAT, *words, "--endpoints", server.url, "--user", "root:root"])
    return (out + err).decode(errors="replace")


def causes(server, rule):
    findings = json.loads(moat(server, "doctor", "-w", "json"))["findings"]
    return [finding["cause"] for finding in findings if finding["id"] == rule]


def write(scratch, text):
    Path(scratch.sub("access.yaml")).write_text(text, encoding="utf-8")
    return scratch.sub("access.yaml")


@test("doctor names a user whom a limit refuses, until the limit is raised or the user frees space")
def refusals(scratch):
    server = started(scratch.server(*FLAGS))
    root = set_up(server, default={"keys": 1, "leases": 1})
    ann = User(server, "ann")
    ann.put(b"/ann/1")
    same(causes(server, REFUSES), [])
    same(ann.refused(KV + "Put", key=b"/ann/2"), NO_SPACE)
    (cause,) = causes(server, REFUSES)
    has(cause, '`keys: 1` refused a request of user "ann"')
    ann(KV + "DeleteRange", key=b"/ann/1")
    same(causes(server, REFUSES), [])

    ann.grant()
    same(ann.refused(LEASE + "LeaseGrant", ttl=600), NO_SPACE)
    has(causes(server, REFUSES)[0], "`leases: 1`")
    set_limits(root, default={"leases": 2, "write-bytes": 100})
    same(causes(server, REFUSES), [])

    ann.put(b"/ann/1", bytes(100_000))
    same(ann.refused(KV + "Put", key=b"/ann/1")[1], "etcdserver: too many requests")
    has(causes(server, REFUSES)[0], "`write-bytes: 100/s`")
    root(AUTH + "UserDelete", name="ann")
    same(causes(server, REFUSES), [])


@test("doctor and access plan agree on whether the limits fit the quota, and count a reader's leases")
def quota(scratch):
    flags = ("--quota-backend-bytes=100000000", "--auto-compaction-retention=1h")
    server = started(scratch.server(*FLAGS, *flags))
    set_up(server)
    for limits, fits in (("bytes: 60M, write-bytes: 1K/s, leases: 10", True),  # bob stores no keys
                         ("bytes: 10M, write-bytes: 1M/s", False),
                         ("bytes: 10M, leases: 600000", False)):
        path = write(scratch, f"limits: {{default: {{{limits}}}}}\n"
                     "users: {root: {may: root}, ann: {write: '/ann/*'}, bob: {read: '/bob/*'}}\n")
        planned = re.findall("the limits do not fit.*? of history", moat(server, "access", "plan", path))
        same(len(planned), 0 if fits else 1, limits)
        moat(server, "access", "apply", path)
        same(causes(server, EXCEEDS), planned)


@test("a fits test fails for a read-only user without limits, and bounds the space of the user's leases")
def fits_with_leases(scratch):
    def passes(limits):
        path = write(scratch, f"users: {{ann: {{read: '*'{limits}}}}}\ntests: [{{fits: 1M}}]\n")
        return run([MOAT, "access", "test", path])[0] == 0

    check(not passes(""), "a reader without limits fits")
    check(not passes(", limits: {leases: 15000}"), "15,000 leases fit")
    check(passes(", limits: {leases: 1000}"), "1,000 leases do not fit")


@test("a fits test that fails only because of leases says what to add, and passes with it")
def fits_advice(scratch):
    for limits, user in (("", "{read: '*'}"), ("bytes: 1M, write-bytes: 1K/s, ", "{write: '*'}")):
        rest = f"users: {{ann: {user}}}\ntests: [{{fits: 10M, retention: 1h}}]\n"
        default = f"limits: {{default: {{{limits}watches: 9"
        status, out, _ = run([MOAT, "access", "test", write(scratch, default + "}}\n" + rest)])
        same(status, 1)
        for line in out.decode().splitlines():
            has(line, "add `leases: N` under limits.default")
        same(run([MOAT, "access", "test", write(scratch, default + ", leases: 100}}\n" + rest)])[0], 0)


@test("a tenant's key or name starts no line in an error, a report, the log or the audit log")
def escaped(scratch):
    audit = Path(scratch.sub("audit.log"))
    server = started(scratch.server(*FLAGS, "--quota-backend-bytes=1000000", f"--audit-log={audit}"))
    name = "eve" + FORGED
    root = set_up(server)
    add_user(root, name)
    set_limits(root, users={name: {"leases": 1, "audit": True}})
    eve = User(server, name)
    eve.grant()
    eve.refused(LEASE + "LeaseGrant", ttl=600)
    explanations = [eve.explanation]
    eve.refused(KV + "Put", key=FORGED.encode())
    explanations.append(eve.explanation)
    eve.refused(AUTH + "UserList")
    explanations.append(eve.explanation)
    while not eve.begin(KV + "Put", key=f"/{name}/k".encode(), value=bytes(100_000)).exception():
        pass
    texts = [moat(server, *line.split()) for line in (
        "ctl put a b", "ctl du", "ctl top", "ctl limits", "doctor", "access export", "access who-can read *")]
    server.stop()
    for text in (*texts, server.log(), audit.read_text(encoding="utf-8")):
        check("\nforged" not in text and "\x1b" not in text, text)
    for text in texts:
        has(text, "forged")
    for text in explanations:
        check(not re.search("%0A|%1B", text), text)


@test("only root can list the clients' connections, although the role moat:inspect can call Diagnose")
def connections(scratch):
    pb.METHODS[DIAGNOSE] = (pb.Message(clients_of_ca=(1, bytes)), pb.Message(name=(2, str)))
    server = started(scratch.server(*FLAGS))
    root = set_up(server)
    root(AUTH + "RoleAdd", name="moat:inspect")
    root(AUTH + "UserGrantRole", user="ann", role="moat:inspect")
    ann = User(server, "ann")
    check(ann(DIAGNOSE).name, "the member's name")
    same(ann.refused(DIAGNOSE, clients_of_ca=b"key"), DENIED)
    same(root(DIAGNOSE, clients_of_ca=b"key").name, "")
