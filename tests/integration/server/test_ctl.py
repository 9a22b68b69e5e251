"""etcdctl against moat and against the etcd of the same version: what they print must be equal."""

import json
import re

from ctl_script import SCRIPT, Ctl, start_etcd
from harness import check, peer, same, test

# What two servers cannot have in common, in the order in which it is looked for.
NORMAL = [
    (r"127\.0\.0\.1:\d+", "HOST"),
    (r"took = [\d.µm]+s", "took = TIME"),
    (r'"(revision|raft_term|term)" : \d+', r'"\1" : N'),
    (r'"raft_term":\d+', '"raft_term":N'),
    (r'"ts":"[^"]*"', '"ts":"TIME"'),
    (r"client-[0-9a-f-]{36}", "client-ID"),
    (r'"caller":"[^"]*",', ""),
]


def normal(text):
    text = text.decode("utf-8", "backslashreplace")
    for pattern, to in NORMAL:
        text = re.sub(pattern, to, text)
    return text


def without(text, *names):
    """JSON without the members of these names, at any depth."""

    def strip(value):
        if isinstance(value, dict):
            return {k: strip(v) for k, v in value.items() if k not in names}
        return [strip(v) for v in value] if isinstance(value, list) else value

    return strip(json.loads(text))


def compare(line, ours, theirs):
    shown = line if isinstance(line, list) else f"{line[0]} < {line[1]!r}"
    same(ours[0], theirs[0], f"{shown}: exit status, with {normal(ours[2])}")
    if line[:2] == ["endpoint", "status"]:
        # Sizes and raft's numbers are each server's own.
        names = ["dbSize", "dbSizeInUse", "raftIndex", "raftAppliedIndex", "raft_term", "raftTerm"]
        names += ["Endpoint", "version", "raft_used_db_size"]
        same(without(ours[1], *names), without(theirs[1], *names), shown)
    elif "protobuf" in line:
        same(strip_term(ours[1]), strip_term(theirs[1]), shown)
    else:
        same(normal(ours[1]), normal(theirs[1]), f"{shown}: stdout")
        same(normal(ours[2]), normal(theirs[2]), f"{shown}: stderr")


def strip_term(message):
    """A RangeResponse's bytes with the header's term, a small number at its end, set to 0."""
    size = message[1]
    same(message[0:1], b"\x0a", "the header comes first")
    same(message[size : size + 1], b"\x20", "the term comes last in the header")
    return message[: size + 1] + b"\0" + message[size + 2 :]


@test("etcdctl 3.4 prints and exits with the same as against etcd 3.4")
def etcdctl_34(scratch):
    program = peer("etcd-3.4/etcdctl", "etcdctl-3.4")
    etcd, address, peer_url = start_etcd(scratch, peer("etcd-3.4/etcd"))
    try:
        moat = scratch.server(
            *["--initial-advertise-peer-urls", peer_url, "--initial-cluster"],
            f"default={peer_url}",
        )
        moat.start()
        ours, theirs = Ctl(program, moat.address), Ctl(program, address)
        wrong = []
        for line in SCRIPT:
            try:
                compare(line, ours(line), theirs(line))
            except Exception as error:  # pylint: disable=broad-except
                wrong.append(str(error))
        check(not wrong, f"{len(wrong)} of {len(SCRIPT)} commands differ\n" + "\n".join(wrong))
        return f"{len(SCRIPT)} commands"
    finally:
        etcd.kill()
        etcd.wait()


@test("etcdctl 3.7 works: put, get, del, txn, compaction, status, members")
def etcdctl_37(scratch):
    program = peer("etcd-3.7/etcdctl")
    server = scratch.server()
    server.start()
    ctl = Ctl(program, server.address)

    def good(line, wanted=None):
        status, out, err = ctl(line)
        same(status, 0, f"{line}: {err.decode()}")
        if wanted is not None:
            same(out.decode(), wanted, line)
        return out.decode()

    good(["put", "k", "v"], "OK\n")
    good(["put", "k", "w", "--prev-kv"], "OK\nk\nv\n")
    good(["get", "k"], "k\nw\n")
    good(["get", "k", "--rev", "2"], "k\nv\n")
    good(["get", "", "--prefix", "--count-only", "-w", "fields"])
    good((["txn"], 'value("k") = "w"\n\nput k x\n\nget k\n\n'), "SUCCESS\n\nOK\n")
    good(["del", "k", "--prev-kv"], "1\nk\nx\n")
    good(["compaction", "4", "--physical"], "compacted revision 4\n")
    status = json.loads(good(["endpoint", "status", "-w", "json"]))[0]["Status"]
    same(status["version"], "3.7.0")
    check(status["dbSizeQuota"] == 2 << 30, "the quota is 2 GiB:", status)
    same(len(json.loads(good(["member", "list", "-w", "json"]))["members"]), 1)
