"""Random programs. Names are few, so that requests meet what earlier ones have left.

{modified} in a request stands for the modifiedIndex of its key, {index-2} for the store's index
less two. They are filled in when it is sent, so a step keeps its sense when others are taken out.
"""

import base64
import dataclasses
import json
import random
import string

from wire import FORM, Request

KEYS = "/v2/keys"
TTL_UNIT_S = 1000  # every ttl is a multiple, so none runs out by itself, and times can be rounded
HISTORY_EVENTS = 1000
HOLDERS = ("root", "ann", "bob", "client")  # of certificates; the last is never a user


def raw(text):
    return text.encode().decode("latin-1")


NAMES = ["a", "ab", "b", "_h"]
ODD_NAMES = [
    raw("größe"),
    raw("鍵"),
    raw("🔑"),
    "\xff\xfe",
    "a b",
    "a+b",
    "a%b",
    "<&>",
    'q"\\',
    "a?b#c",
]
ODD_NAMES += ["\x00", "\n\t\x7f", raw("\u2028"), "a_", "_", "...", "A", "1", "a;b=c", "n" * 300]
VALUES = ["1", "2", "3"]
ODD_VALUES = ["", " ", "a&b=c+d;%", '{"a":"\\"}', "<b>&", "\r\n\t\b\f\x00\x1f\x7f", "v" * 5000]
ODD_VALUES += [raw("größe 🔑 \u2028\u2029\ufffd"), "\xff", "\xc3", "\xed\xa0\x80", "\xc0\x80x"]
TRUE = ["true"] * 8 + ["1", "t", "T", "TRUE", "True"]
FALSE = ["false"] * 4 + ["0", "f", "F", "FALSE", "False"]
SWITCHES = ["recursive", "sorted", "dir", "quorum", "stream", "noValueOnSuccess", "prevExist"]
NO_SWITCH = ["", "yes", "tRUE", "2", " true"]
NO_NUMBER = ["", "x", "-1", "+1000", "1.5", "0x10", "1_000", " 1", str(2**64)]
USERS = ["root", "ann", "bob", "ann", "bob", "_cy", raw("zoë")]
ROLES = ["guest", "guest", "one", "two", "one", "two", "root", "_r", "<r>"]
# The guest gets only these: etcd lets it read and delete all below a key that it has a right to,
# and moat does not, which would leave the two with different keys.
PREFIXES = ["/*", "*", "/a*", "/a/*", "/b/*", "/_h*", "a*"]
PATTERNS = PREFIXES + ["/a", "/b", "/", "/*/b"]
MULTIPART = '--b\r\nContent-Disposition: form-data; name="value"\r\n\r\n1\r\n--b--\r\n'
NO_JSON = ["", "{", "[]", "null", "1", '"x"', "{}", "{} x", "\xef\xbb\xbf{}"]


@dataclasses.dataclass(frozen=True)
class Step:
    """kind: "ask"; "wait", whose body is read when the program ends; "expire", after which the
    key is waited for to go; "flood", which is sent until the history has nothing else."""

    kind: str
    request: Request

    def __str__(self):
        after = {"expire": ", until it expires", "flood": f", {HISTORY_EVENTS} times"}
        return str(self.request) + after.get(self.kind, "")


class Generator:
    """One program."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.one = self.random.choice
        self.odd_names = self.random.sample(ODD_NAMES, 3)

    def chance(self, percent):
        return self.random.random() * 100 < percent

    def some(self, pool, most=2):
        return [self.one(pool) for _ in range(self.random.randint(0, most))]

    def escape(self, text, plain):
        """Percent-encode what must be, and now and then more or less."""
        plain += string.ascii_letters + string.digits + "._"
        if self.chance(5):
            plain = ""
        high = self.chance(50)
        spelled = self.one(["%{:02X}", "%{:02x}"])
        return "".join(
            c if c in plain or high and c > "\x7f" else spelled.format(ord(c)) for c in text
        )

    def path(self):
        depth = self.one([0, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 2, 3, 3])
        names = [self.one(self.odd_names if self.chance(15) else NAMES) for _ in range(depth)]
        between = "%2F" if self.chance(3) else "/"
        path = between.join(self.escape(name, "+;=&<>") for name in names)
        return KEYS + "/" * bool(path) + path + "/" * self.chance(8)

    def value(self):
        return self.one(ODD_VALUES if self.chance(15) else VALUES)

    def switch(self, name, percent):
        return [(name, self.one(TRUE if self.chance(88) else FALSE))] * self.chance(percent)

    def ttl(self, percent):
        ttl = self.one([1, 2, 3, 4_000_000]) * TTL_UNIT_S
        return [("ttl", self.one([str(ttl)] * 8 + [f"0{ttl}", ""]))] * self.chance(percent)

    def conditions(self, percent):
        index = self.one(["{modified}"] * 4 + ["{index+0}", "0", "1", str(2**64 - 1)])
        found = [("prevValue", self.value())] * self.chance(percent)
        return found + [("prevIndex", index)] * self.chance(percent)

    def form(self, pairs):
        def spell(value):
            if value.startswith(("{index", "{modified")):
                return value
            return self.escape(value, " -").replace(" ", self.one(["+", "%20"]))

        return "&".join(f"{name}={spell(value)}" for name, value in pairs)

    def request(self, method, pairs, path=None):
        """Each value goes into the query or, where the method has one, the body."""
        share = self.one([0, 50, 100, 100]) if method in ("PUT", "POST") else 0
        query, body = [], []
        for pair in pairs:
            (body if self.chance(share) else query).append(pair)
        return Request(
            method,
            path or self.path(),
            self.form(query),
            self.form(body),
            (("Content-Type", FORM),) * bool(body),
            chunked=bool(body) and self.chance(5),
        )

    # ---- Keys ----

    def get(self):
        pairs = self.switch("recursive", 50) + self.switch("sorted", 60) + self.switch("quorum", 15)
        return self.request("HEAD" if self.chance(8) else "GET", pairs)

    def put(self):
        pairs = self.one([[("value", self.value())]] * 4 + [self.switch("dir", 90)])
        pairs += self.ttl(25) + self.conditions(12) + self.switch("noValueOnSuccess", 6)
        pairs += [("prevExist", self.one(TRUE + FALSE))] * self.chance(25) + self.switch("dir", 3)
        return self.request("PUT", pairs)

    def refresh(self):
        pairs = self.switch("refresh", 100) + self.ttl(92) + self.conditions(12)
        pairs += self.switch("prevExist", 50) + self.switch("dir", 15)
        return self.request("PUT", pairs + [("value", self.one(["", "1"]))] * self.chance(12))

    def post(self):
        pairs = [("value", self.value())] + self.ttl(20) + self.switch("dir", 15)
        pairs += self.conditions(3) + self.switch("refresh", 3) + self.switch("noValueOnSuccess", 6)
        return self.request("POST", pairs)

    def delete(self):
        pairs = self.switch("dir", 35) + self.switch("recursive", 30) + self.conditions(18)
        return self.request("DELETE", pairs + self.switch("noValueOnSuccess", 4))

    def wait(self):
        path = self.path()
        pairs = [("wait", self.one(TRUE))] + self.switch("stream", 30) + self.switch("quorum", 3)
        # Nothing ends a wait for the root alone.
        root = path.rstrip("/") == KEYS
        pairs += [("recursive", "true")] if root else self.switch("recursive", 55)
        back = self.one([-3, -2, -1, 0, 0, 1, 2, 5, 20, 60, HISTORY_EVENTS - 1, HISTORY_EVENTS])
        since = self.one([f"{{index{-back:+}}}"] * 6 + ["{modified}", "0", "1"])
        return Step(
            "wait", self.request("GET", pairs + [("waitIndex", since)] * self.chance(65), path)
        )

    def expire(self):
        ways = [
            [("value", "soon")],
            [("prevExist", "true")],
            [("refresh", "true")],
            [("dir", "true")],
        ]
        return Step("expire", self.request("PUT", self.one(ways) + [("ttl", self.one("0001"))]))

    # ---- What is wrong, or rare ----

    def wrong_value(self):
        wrong = [(self.one(SWITCHES + ["refresh", "wait"]), self.one(NO_SWITCH))]
        wrong += [(self.one(["prevIndex", "waitIndex", "ttl"]), self.one(NO_NUMBER))]
        wrong += [("prevValue", ""), ("value", "again"), ("Value", "1"), ("unknown", "1")]
        wrong += [(self.one(SWITCHES), self.one(TRUE + FALSE))]
        method = self.one(["GET", "PUT", "PUT", "POST", "DELETE", "HEAD"])
        wrong += [("wait", "true")] * (method != "GET")
        pairs = [("value", self.value()), *self.random.sample(wrong, self.one([1, 1, 2, 3]))]
        self.random.shuffle(pairs)
        return self.request(method, pairs)

    def odd_form(self):
        texts = [
            "value=%",
            "value=%4",
            "value=%zz",
            "%zz=1&value=1",
            "value=1;dir=true",
            "value",
            "=",
            "&&",
        ]
        texts += [
            "value=a=b",
            "v%61lue=1",
            "value=1&value=2",
            "dir",
            "&value=1&",
            "value=%\xc3\xa4",
        ]
        kinds = [FORM] * 6 + [
            FORM + "; charset=utf-8",
            FORM.upper(),
            "text/plain",
            "application/json",
        ]
        kinds += [None, "", "nonsense/", FORM + "; charset", "multipart/form-data; boundary=b"]
        kind = self.one(kinds)
        body = self.one(texts + ["value=1 2\n", "value=3", "value=3"])
        if kind and kind.startswith("multipart"):
            body = MULTIPART
        return Request(
            self.one(["PUT", "PUT", "PUT", "POST", "DELETE", "GET"]),
            self.path(),
            self.one(texts) if self.chance(35) else "",
            body,
            (("Content-Type", kind),) * (kind is not None),
        )

    def odd_path(self):
        ends = [
            "//a",
            "/a//b",
            "/a/./b",
            "/a/../b",
            "/a/..",
            "/../machines",
            "/%2e%2e/a",
            "/a/%2F",
            "x",
        ]
        ends += ["/a//", "/.", raw("//größe"), "//a%20b", "/%", "/%zz"]
        paths = [KEYS + end for end in ends] + [
            "/v2",
            "/v2/",
            "/v2/Keys/a",
            "/v2/%6beys/a",
            "//v2/keys/a",
        ]
        return self.request(
            self.one(["GET", "PUT", "DELETE", "HEAD"]), [("value", "1")], self.one(paths)
        )

    def odd_method(self):
        method = self.one(["PATCH", "OPTIONS", "TRACE", "put", "get", "Delete", "QGET", "SYNC"])
        return self.request(method, [("value", "1")])

    def cluster(self):
        """Nothing here changes the members: one that is added would take the quorum away."""
        paths = [
            "machines",
            "machines/",
            "members",
            "members/",
            "members/leader",
            "members/1f",
            "members/x",
        ]
        paths += ["stats/self", "stats/leader", "stats/store", "stats", "auth", "auth/enable/"]
        path = "/v2/" + self.one(paths)
        method = self.one(["GET"] * 4 + ["HEAD", "POST", "PUT", "DELETE", "PATCH"])
        if method not in ("POST", "PUT"):
            return Request(method, path)
        bodies = [
            "{}",
            '{"peerURLs":[]}',
            '{"peerURLs":["ftp://127.0.0.1:1"]}',
            '{"peerURLs":["{peer}"]}',
        ]
        kind = self.one(
            ["application/json"] * 4 + ["Application/JSON; charset=utf-8", "text/plain"]
        )
        return Request(method, path, "", self.one(bodies + ["", "{"]), (("Content-Type", kind),))

    # ---- Authentication ----

    def admin(self, kind, name, fields):
        path = f"/v2/auth/{kind}s/{self.escape(name, '')}"
        if self.chance(20):
            return Request(self.one(["GET"] * 5 + ["DELETE"] * 4 + ["POST", "HEAD"]), path)
        if self.chance(10):
            return Request(
                "GET", self.one([f"/v2/auth/{kind}s"] * 3 + [f"/v2/auth/{kind}s/", path + "/x"])
            )
        if self.chance(8):
            fields = {
                self.one(["roles", "grant", "permissions", "password", "unknown"]): self.one(
                    [1, None]
                )
            }
        member = kind.upper() if self.chance(4) else kind
        body = json.dumps(
            {member: "other" if self.chance(3) else name, **fields}, ensure_ascii=False
        )
        return Request("PUT", path, "", self.one(NO_JSON) if self.chance(6) else body)

    def user(self):
        fields = {"password": self.one(["one", "one", "t:wo", ""])} if self.chance(25) else {}
        for name, percent in (("roles", 12), ("grant", 55), ("revoke", 25)):
            if self.chance(percent):
                fields[name] = self.some(ROLES)
        return self.admin("user", self.one(USERS), fields)

    def role(self):
        role, fields = self.one(ROLES), {}
        patterns = PREFIXES if role == "guest" else PATTERNS
        for name, percent in (("permissions", 25), ("grant", 50), ("revoke", 35)):
            if self.chance(percent):
                ways = [way for way in ("read", "write") if self.chance(80)]
                fields[name] = {"kv": {way: self.some(patterns) for way in ways}}
        return self.admin("role", role, fields)

    def enable(self):
        return Request(self.one(["PUT"] * 5 + ["GET", "GET", "DELETE", "POST"]), "/v2/auth/enable")

    def by_somebody(self, request):
        """Mostly by certificate: etcd works some 60 ms on each password."""
        holders = ["root"] * (14 if request.path.startswith("/v2/auth") else 1)
        request = dataclasses.replace(
            request, certificate=self.one(holders + [*HOLDERS[1:], "ann", "", ""])
        )
        if not self.chance(8):
            return request
        login = f"{self.one(USERS + ['nobody', ''])}:{self.one(['one', 'one', 't:wo', ''])}"
        coded = base64.b64encode(login.encode("latin-1")).decode()
        said = self.one(
            [f"Basic {coded}"] * 6 + [f"basic {coded}", f"Bearer {coded}", "Basic !", "Basic YQ=="]
        )
        return dataclasses.replace(request, headers=(*request.headers, ("Authorization", said)))

    def accounts(self):
        """What most programs with authentication begin with; the rest is chance."""
        rights = {"read": [self.one(PATTERNS), "/a*"], "write": ["/b*", self.one(PATTERNS)]}
        bodies = [
            ("role", {"role": "one", "permissions": {"kv": rights}}),
            ("user", {"user": "root", "password": "one"}),
            ("user", {"user": "ann", "password": "one", "roles": ["one"]}),
            ("role", {"role": "guest", "permissions": {"kv": {"read": self.some(PREFIXES, 3)}}}),
        ]
        requests = [
            Request("PUT", f"/v2/auth/{kind}s/{body[kind]}", "", json.dumps(body))
            for kind, body in bodies[: self.one([3, 4, 4])]
        ]
        return [Step("ask", request) for request in requests + [Request("PUT", "/v2/auth/enable")]]

    def steps(self, weights, count):
        made = [make() for make in self.random.choices(list(weights), weights.values(), k=count)]
        return [one if isinstance(one, Step) else Step("ask", one) for one in made]


def program(seed):
    """Of four seeds in a row, one has authentication, and one outruns the history."""
    g = Generator(seed)
    weights = {
        g.put: 30,
        g.get: 16,
        g.delete: 13,
        g.post: 4,
        g.refresh: 7,
        g.wait: 8,
        g.wrong_value: 6,
    }
    weights |= {g.odd_form: 4, g.odd_path: 2, g.odd_method: 1, g.cluster: 3}
    if seed % 4 == 0:
        weights |= {g.user: 14, g.role: 20, g.enable: 4}
        steps = [Step(s.kind, g.by_somebody(s.request)) for s in g.steps(weights, 250)]
        at = g.one([0, 5, 40])
        return steps[:at] + g.accounts() + steps[at:]
    steps = g.steps(weights, 500)
    steps.insert(g.random.randrange(50, 500), g.expire())
    if seed % 4 == 1:
        flood = Request("PUT", KEYS + "/flood", "value=1")
        steps.insert(g.random.randrange(100, 450), Step("flood", flood))
    return steps
