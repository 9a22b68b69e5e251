"""For random access files, three answers agree: the server's as `moat probe` measures it after
`moat access apply`, that of `moat access test` and `who-can`, and that of the oracle in this file.

The oracle only asks whether a pattern matches a key. Rights change only at the bounds of patterns and of
measured intervals, so comparing at every bound compares the whole key space.

MOAT_ACCESS_FILES files are tried on each server, with the seeds from MOAT_ACCESS_FIRST on. By default,
each server gets other files.
"""

import contextlib
import json
import random
import re
import signal
from typing import NamedTuple, Optional

import grpc

import pb
import runner
from harness import MOAT, Failure, by_tier, check, has, knob, run, same
from probed import KINDS, READ, READ_WRITE, WRITE, Probed, on_each_server

FILES = knob("MOAT_ACCESS_FILES", by_tier(3, soak=1000))
USERS = ("ann", "bob", "eve")
PIECES = (b"/", b"/", b"a", b"a", b"b", b"0", b"\0", b"\xff", b"*", b" ", "é".encode())
SECTIONS = {"read": READ, "write": READ_WRITE, "write-only": WRITE}
ACTIONS = {"read": (READ, READ_WRITE), "write": (WRITE, READ_WRITE)}
PLANTED = "planted"
MAY = ("root", "snapshot", "compact", "inspect")


def exact(key):
    return f"{{hex: '{key.hex()}'}}"


class Pattern(NamedTuple):
    """One key, a prefix, or a range whose `to` is None if it has no end."""

    form: str
    key: bytes
    to: Optional[bytes] = None

    def matches(self, key):
        if self.form == "range":
            return self.key <= key and (self.to is None or key < self.to)
        return key == self.key if self.form == "key" else key.startswith(self.key)

    def range_end(self):
        return {"key": b"", "prefix": pb.prefix_end(self.key), "range": self.to or b"\0"}[self.form]

    def bounds(self):
        return {self.key, self.key + b"\0", self.range_end()} - {b""}

    def yaml(self):
        if self.form == "range":
            return f"{{from: {exact(self.key)}" + (f", to: {exact(self.to)}}}" if self.to else "}")
        if re.fullmatch(rb"[/\w]*", self.key):
            return f"'{self.key.decode()}{'*' * (self.form == 'prefix')}'"
        return f"{{{self.form}: {exact(self.key)}}}"


def random_key(rng):
    return b"".join(rng.choices(PIECES, k=rng.randint(1, 3)))


def random_pattern(rng):
    low, high = sorted((random_key(rng), random_key(rng)))
    return rng.choices([Pattern("key", random_key(rng)), Pattern("prefix", random_key(rng)),
                        Pattern("range", low, high if low < high else None), Pattern("range", high),
                        Pattern("prefix", b"")], [12, 20, 6, 1, 1])[0]


class Rights(NamedTuple):
    """The oracle for one user: pairs of a permission type and a pattern, and the words of `may:`."""

    grants: tuple = ()
    may: tuple = ()

    def allows(self, action, key):
        return "root" in self.may or any(k in ACTIONS[action] and p.matches(key) for k, p in self.grants)

    def may_do(self, right):
        return "root" in self.may or right in self.may

    def bounds(self):
        return {b"\0"}.union(*(pattern.bounds() for _, pattern in self.grants))

    def yaml(self):
        lists = {name: [p.yaml() for k, p in self.grants if k == kind] for name, kind in SECTIONS.items()}
        parts = [f"{name}: [{', '.join(v)}]" for name, v in {**lists, "may": self.may}.items() if v]
        return "{" + ", ".join(parts) + "}"

    def tests(self, name):
        """A test for each bound. A user who may take a snapshot fails `cannot: read`."""
        for key in sorted(self.bounds()):
            for action in ACTIONS:
                if (allowed := self.allows(action, key)) or action == "write" or "snapshot" not in self.may:
                    question = f"{{{action}: {{key: {exact(key)}}}}}"
                    yield f"{{user: {name}, {'can' if allowed else 'cannot'}: {question}}}"
        for right in MAY:
            yield f"{{user: {name}, {'can' if self.may_do(right) else 'cannot'}: {right}}}"


def random_users(rng):
    users = {"root": Rights(may=("root",))}
    for name in rng.sample(USERS, rng.randint(2, 3)):
        kinds = rng.choices(list(SECTIONS.values()), k=rng.randint(0, 6))
        grants = [(kind, random_pattern(rng)) for kind in kinds]
        may = [right for right in MAY if rng.random() < (0.05 if right == "root" else 0.2)]
        users[name] = Rights(tuple(grants), tuple(may))
    return users


def file_text(users):
    lines = ["users:", *(f"  {name}: {rights.yaml()}" for name, rights in users.items()), "tests:"]
    lines += [f"  - {line}" for name, rights in users.items() for line in rights.tests(name)]
    return "\n".join([*lines, ""])


def compare_keys(report, stated, real):
    """Each key must be in exactly one finding, with the verdict that the oracle gives."""
    verdicts = {(True, True): "allowed", (False, False): "denied", (False, True): "excess"}
    for action in ACTIONS:
        measured = [(*keys, v) for v in verdicts.values() for keys in report.keys(action, v)]
        for key in real.bounds().union(*(interval[:2] for interval in measured)) - {None}:
            found = [verdict for low, high, verdict in measured if low <= key and (not high or key < high)]
            wanted = verdicts[stated.allows(action, key), real.allows(action, key)]
            same(found, [wanted], f"{action} {key!r} in:\n{report}")


def admin_verdict(kind, right, stated, real):
    if kind != "moat" and right == "inspect":
        return "not-tried"
    everybody = kind == "3.4" and right == "compact"
    allowed = everybody or real.may_do(right if kind == "moat" else "root")
    if stated.may_do(right):
        return "allowed" if allowed else "missing"
    if everybody and not real.may_do("root"):
        return "inherent"
    return "excess" if allowed else "denied"


def compare_probe(server, path, name, stated, real):
    """Probe a user who has the rights `real` on the server, and `stated` in the file."""
    report = server.report(*server.credential(name), "--access", path)
    compare_keys(report, stated, real)
    for right in MAY:
        verdict = admin_verdict(server.kind, right, stated, real)
        check(report.findings(verdict, action=right), f"{right} is not {verdict} in:\n{report}")
    same(report.status, int(real != stated), report)
    return report


def compare_who_can(rng, path, users):
    key = rng.choice(sorted(set().union(*(rights.bounds() for rights in users.values()))))
    action = rng.choice(list(ACTIONS))
    question = action + ' "' + "".join(f"\\x{byte:02x}" for byte in key) + '"'
    status, out, err = run([MOAT, "access", "who-can", question, path, "-w", "json"])
    same(status, 0, err.decode())
    same({user["user"] for user in json.loads(out)["users"]},
         {name for name, rights in users.items()
          if rights.allows(action, key) or (action == "read" and rights.may_do("snapshot"))}, question)


def plant(rng, server, name, stated):
    """Give the user a right that the file does not give. Return its new rights and the responsible role."""
    while True:
        kind = rng.choice(list(SECTIONS.values()))
        near = rng.choice(sorted(stated.bounds()))
        pattern = rng.choice([Pattern("key", near), Pattern("key", random_key(rng)), random_pattern(rng)])
        real = stated._replace(grants=(*stated.grants, (kind, pattern)))
        right = rng.choice(MAY if server.kind == "moat" else MAY[:1])
        if rng.random() < 0.1 and not stated.may_do(right):
            role = right if right == "root" else "moat:" + right
            with contextlib.suppress(grpc.RpcError):  # the role may exist
                server.call("Auth/RoleAdd", name=role)
            server.call("Auth/UserGrantRole", user=name, role=role)
            return stated._replace(may=(*stated.may, right)), role
        if any(real.allows(a, key) != stated.allows(a, key) for a in ACTIONS for key in real.bounds()):
            server.add_role(name, PLANTED, (kind, pattern.key or b"\0", pattern.range_end()))
            return real, PLANTED


def try_file(server, seed):
    rng = random.Random(seed)
    users = random_users(rng)
    path = server.access_file(file_text(users))
    status, out, err = run([MOAT, "access", "test", path])
    same(status, 0, (out + err).decode())
    compare_who_can(rng, path, users)
    server.apply(path, "--prune")  # also takes away what was planted for the previous file
    server.call("KV/Put", key=random_key(rng), value=b"%d" % seed)

    before = server.state()
    for name in USERS:
        compare_probe(server, path, name, users.get(name, Rights()), users.get(name, Rights()))
    same(server.state(), before)

    with contextlib.suppress(grpc.RpcError):  # the role may not exist
        server.call("Auth/RoleDelete", role=PLANTED)
    victims = [name for name, rights in users.items() if "root" not in rights.may]
    if not victims:
        return 0
    name = rng.choice(victims)
    real, role = plant(rng, server, name, users[name])
    before = server.state()
    for finding in compare_probe(server, path, name, users[name], real).findings("excess"):
        has(finding["detail"], f'role "{role}"')
    same(server.state(), before)
    return 1


@on_each_server("after apply of random files, probe measures what test computes, and finds planted rights")
def random_files(scratch, kind):
    server = Probed(scratch, kind)
    planted = 0
    first = knob("MOAT_ACCESS_FIRST", 1 + KINDS.index(kind) * FILES)
    for seed in range(first, first + FILES):
        signal.alarm(runner.TEST_S_MAX)  # the time limit is for each file
        # A lease for each file, because the checkpoint of an older lease would change the hash.
        lease = server.call("Lease/LeaseGrant", ttl=1000000).id
        try:
            planted += try_file(server, seed)
        except Failure as failure:
            users = file_text(random_users(random.Random(seed))).partition("tests:")[0]
            raise Failure(f"MOAT_ACCESS_FIRST={seed}: {failure}\n{users}") from failure
        server.call("Lease/LeaseRevoke", id=lease)
    return f"{FILES} files, {planted} planted rights"
