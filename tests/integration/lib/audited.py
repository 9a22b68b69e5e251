"""Reads and forges a server's audit log without moat, and runs `moat audit`."""

import base64
import hashlib
import json
import urllib.request
from pathlib import Path

from harness import MOAT, run, same, wait_for
from limits import set_limits

MARKERS = ("start", "gap")


def audit(*words, **options):
    """Return the exit status, standard output and standard error of `moat audit`."""
    status, out, err = run([MOAT, "audit", *words], **options)
    return status, out.decode(), err.decode()


def succeeds(*words):
    """Return the output of a `moat audit` command that must exit with 0."""
    status, out, err = audit(*words)
    same(status, 0, f"moat audit {words}:\n{out}{err}")
    return out


def records(path):
    """Return the records of the file's complete lines, after checking their hash chain."""
    found, previous = [], b""
    for line in Path(path).read_bytes().split(b"\n")[:-1]:
        digest, text = line.split(b" ", 1)
        same(digest.decode(), hashlib.sha256(previous + text).hexdigest(), f"line {len(found) + 1} of {path}")
        found.append(json.loads(text))
        previous = digest
    return found


def changes(path):
    return [record for record in records(path) if record["op"] not in MARKERS]


def gaps(path):
    return [record for record in records(path) if record["op"] == "gap"]


def field(record, name):
    """Return a field that may hold any bytes."""
    if name + "_base64" in record:
        return base64.b64decode(record[name + "_base64"])
    return record.get(name, "").encode()


def logged(path, key):
    """Wait until the file has a line for the key."""
    wait_for(lambda: Path(path).exists() and key in Path(path).read_bytes(), 20, f"a line for {key}")


def forge(path, wanted):
    """Write the records with a valid hash chain, as whoever can write the file could."""
    lines, previous = [], b""
    for record in wanted:
        text = json.dumps(record, separators=(",", ":"), ensure_ascii=False).encode()
        previous = hashlib.sha256(previous + text).hexdigest().encode()
        lines.append(previous + b" " + text + b"\n")
    Path(path).write_bytes(b"".join(lines))
    return path


def everybody(scratch, *flags):
    """A running server that audits everybody, a client, and the path of the log."""
    path = scratch.sub("audit.log")
    server = scratch.server("--audit-log", path, *flags)
    server.start()
    client = server.client()
    client.range(b"ready")
    wait_for(lambda: client.call("/moatpb.Limits/Get").level >= 4, 20, "feature level 4")
    set_limits(client.call, audit=True)
    return server, client, path


def keys_of(*paths):
    return [record["key"] for path in paths for record in changes(path) if "key" in record]


def v2(server, method, path, user, body=""):
    login = base64.b64encode(f"{user}:{user}-secret".encode()).decode()
    kind = "application/json" if body.startswith("{") else "application/x-www-form-urlencoded"
    request = urllib.request.Request(server.url + "/v2" + path, body.encode(), method=method,
                                     headers={"Authorization": "Basic " + login, "Content-Type": kind})
    with urllib.request.urlopen(request, timeout=20) as reply:
        return json.loads(reply.read() or "{}")
