"""How two answers are compared, and where moat is known to answer otherwise.

Each rule is named, allows one difference and nothing more, and must be of use in a long run.
"""

import base64
import dataclasses
import datetime
import json
import re
import time
import urllib.parse

from generate import KEYS, MULTIPART, TTL_UNIT_S
from wire import FORM, Request

# As Go prints a time in UTC: no zero at the end of the fraction.
EXPIRATION = re.compile(r'"expiration":"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d{0,8}[1-9])?Z"')
DATE = re.compile(r"\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT")
FRAMING = ("Content-Length", "Transfer-Encoding")  # times are of different lengths
RIGHT_LOST = "right-lost"  # no header of a server's: a note on the answers to a wait

RULES = {}


def rule(function):
    """A rule gets the request and the two answers, and returns them without its difference."""
    RULES[function.__name__] = function
    return function


def for_etcd(request):
    """What moat understands and etcd does not, in the spelling for which etcd must do the same:
    a method in any case (curl -Xput); a form in parts (curl -F), which etcd takes for empty; the
    root without its slash, which in etcd the permission for "/*" does not cover; JSON after
    a byte order mark."""
    request = dataclasses.replace(request, body=request.body.removeprefix("\xef\xbb\xbf"))
    if request.path == KEYS:
        request = dataclasses.replace(request, path=KEYS + "/")
    if request.body == MULTIPART:
        plain = [pair for pair in request.headers if pair[0] != "Content-Type"]
        request = dataclasses.replace(
            request, body="value=1", headers=(*plain, ("Content-Type", FORM))
        )
    return dataclasses.replace(request, method=request.method.upper())


def leveling(is_moat):
    """At the first change of a user or role, etcd writes four nodes of its own, which count in the
    index. These requests make it do that, and make moat count as many."""
    path = "/v2/auth/roles/level"
    if is_moat:
        return [Request("PUT", path, "", '{"role":"level"}'), Request("DELETE", path)] * 2
    return [Request("DELETE", path)]


def is_on(request, name):
    values = urllib.parse.parse_qs(request.query).get(name, [""])
    return values[0] in ("1", "t", "T", "true", "TRUE", "True")


def begins_in_history(answer):
    first = re.search(r'"modifiedIndex":(\d+)', answer.body)
    return bool(first) and int(first[1]) <= int(answer.header("x-etcd-index") or 0)


def timeless(request, answer):
    """Round times to the unit of every ttl; of raft's numbers and the date leave the form."""

    def expiration(found):
        at = datetime.datetime.fromisoformat(found[1] + "+00:00").timestamp()
        return f'"expiration":"in {round((at - time.time()) / TTL_UNIT_S)}"'

    def ttl(found):
        units = round(int(found[1]) / TTL_UNIT_S)
        return f',"ttl":{units * TTL_UNIT_S}' if units else ""

    def header(name, value):
        if name.startswith("X-Raft-"):
            return name, re.sub(r"^[1-9]\d*$", "N", value)
        return name, DATE.sub("DATE", value)

    body = re.sub(r',"ttl":(-?[1-9]\d*)', ttl, EXPIRATION.sub(expiration, answer.body))
    if request.path.startswith("/v2/stats/"):
        body = re.sub(r'"(startTime|uptime)":"[^"]+"', r'"\1":"TIME"', body)
    headers = tuple(header(*pair) for pair in answer.headers if pair[0] not in FRAMING)
    return answer.but(headers=headers, body=body)


def compare(request, moat, etcd, reached):
    """None if they agree, else what is left of the two. reached counts what was seen."""
    moat, etcd = timeless(request, moat), timeless(request, etcd)
    reached["answers"] += 1
    reached[f"status {etcd.code}"] += 1
    reached.update(
        " ".join(found) for found in re.findall(r'"(errorCode|action)":"?(\w+)', etcd.body)
    )
    for name, allow in RULES.items():
        if moat == etcd:
            break
        before = moat, etcd
        moat, etcd = allow(request, moat, etcd) or before
        reached[f"rule {name}"] += (moat, etcd) != before
    return None if moat == etcd else (moat, etcd)


@rule
def unsorted(request, moat, etcd):
    """Without sorted=true, etcd lists a directory in any order."""

    def by_key(members):
        return [(name, sorted(value) if name == "nodes" else value) for name, value in members]

    def tree(answer):
        escapes_kept = re.sub(r"\\(.)", lambda found: f"\0{ord(found[1]):x}", answer.body)
        return json.loads(escapes_kept, strict=False, object_pairs_hook=by_key)

    if (
        '"nodes":[' not in etcd.body
        or is_on(request, "sorted")
        or sorted(moat.body) != sorted(etcd.body)
    ):
        return None
    return (moat, etcd.but(body=moat.body)) if tree(moat) == tree(etcd) else None


@rule
def counts(request, moat, etcd):
    """etcd's statistics of the store count its own reads and writes, too."""
    if request.path != "/v2/stats/store":
        return None
    return [answer.but(body=re.sub(r"\d+", "N", answer.body)) for answer in (moat, etcd)]


@rule
def explain(_, moat, etcd):
    """moat adds a member to a refusal that says what to do."""
    if etcd.code < 400:
        return None
    return moat.but(body=re.sub(r',"explain":"([^"\\]|\\.)+"(?=}\n?\Z)', "", moat.body)), etcd


@rule
def stream_goes_on(request, moat, etcd):
    """A stream of etcd's that begins in the history falls silent after its first event."""
    if not is_on(request, "stream") or not begins_in_history(etcd):
        return None
    return moat.but(body="".join(moat.body.partition("\n")[:2])), etcd


@rule
def bad_escape(request, moat, etcd):
    """A path that cannot be decoded: moat says why it refuses, and keeps the connection."""
    if re.search("%(?![0-9a-fA-F]{2})", request.path) and moat.code == etcd.code == 400:
        return etcd, etcd
    return None


@rule
def right_lost(_, moat, etcd):
    """moat ends a wait when its client may no longer read the key."""
    if etcd.header(RIGHT_LOST) and etcd.body.startswith(moat.body):
        return moat, etcd.but(body=moat.body)
    return None


@rule
def hidden_accounts(request, moat, etcd):
    """etcd does not list users and roles whose names begin with "_"."""
    listing = re.fullmatch("/v2/auth/(user|role)s/?", request.path)
    if not listing or not moat.code == etcd.code == 200 or f'{{"{listing[1]}":"_' not in moat.body:
        return None
    ((name, entries),) = json.loads(moat.body).items()
    shown = [entry for entry in entries if not entry[listing[1]].startswith("_")]
    return (
        (moat, etcd.but(body=moat.body)) if {name: shown or None} == json.loads(etcd.body) else None
    )


@rule
def no_name(request, moat, etcd):
    """etcd drops the connection of a client that gives a password and no name."""
    login = re.fullmatch(r"basic (\S{4,})", dict(request.headers).get("Authorization", ""), re.I)
    if login and base64.b64decode(login[1]).startswith(b":") and (moat.code, etcd.code) == (401, 0):
        return moat, moat
    return None
