"""Runs a program on two new servers, step by step, until they disagree."""

import collections
import contextlib
import dataclasses
import re
import urllib.parse

import harness
import rules
from certificates import Certificates
from generate import HISTORY_EVENTS, HOLDERS, KEYS
from wire import Connection, Request

AHEAD_MAX = 3  # of a waitIndex, before the store's index
END = "the-end"


class Disagreement(Exception):
    """With the number of the step, what was sent, and the two answers as they were compared."""

    def __init__(self, at, request, answers):
        super().__init__()
        self.at, self.request, self.answers = at, request, answers
        self.logs = []  # of the servers that have ended


class Lab:
    """What all programs share: which two servers, certificates, and a count of what was reached."""

    def __init__(self, scratch, commands):
        self.commands = commands
        self.reached = collections.Counter()
        made = Certificates(scratch)
        self.tls = {}
        for name in HOLDERS:
            made.sign(name, "DNS:client.example")
            self.tls[name] = harness.tls_client_context(made.file("ca.pem"))
            self.tls[name].load_cert_chain(made.file(name + ".pem"), made.file(name + ".key"))
        # Both tell of the same addresses, which nobody uses, and so have the same IDs.
        self.peer, client = (f"http://127.0.0.1:{harness.free_port()}" for _ in range(2))
        self.flags = ["--enable-v2=true", "--advertise-client-urls", client, "--bcrypt-cost=4"]
        self.flags += [
            "--initial-advertise-peer-urls",
            self.peer,
            f"--initial-cluster=default={self.peer}",
        ]
        self.flags += [*made.pair(), "--client-cert-auth", "--trusted-ca-file", made.file("ca.pem")]

    def run(self, steps, seconds):
        """Return a Disagreement, or None. seconds: after which silence is the answer."""
        with harness.Scratch() as scratch, contextlib.ExitStack() as opened:
            sides = [Side(self, scratch, command, opened, seconds) for command in self.commands]
            for side in sides:
                harness.wait_for(side.is_ready, harness.START_S_MAX, "a server to start")
            try:
                Run(self, sides).all(steps)
            except Disagreement as found:
                found.logs = [side.log()[-2000:] for side in sides if not side.alive()]
                return found
            return None


class Side(harness.Server):
    """A server, and the connections to it."""

    def __init__(self, lab, scratch, program, opened, seconds):
        name = str(len(scratch.servers))
        super().__init__(scratch, *lab.flags, data=name, log=name + ".log")
        self.lab, self.program, self.opened, self.seconds = lab, program, opened, seconds
        self.tls_port = harness.free_port()
        self.flags += [
            "--listen-client-urls",
            f"http://{self.address},https://127.0.0.1:{self.tls_port}",
        ]
        self.is_moat = program[0] == harness.MOAT
        self.kept = {}
        scratch.servers.append(self)
        self.spawn()

    def command(self):
        return [*self.program, *super().command()[2:]]

    def is_ready(self):
        """etcd writes the cluster's version into the store, which counts in the index."""
        self.must_live()
        if not self.listens():
            return False
        with contextlib.closing(Connection(self.port, harness.START_S_MAX)) as connection:
            return '"etcdcluster":"3.' in version(connection)

    def send(self, request):
        """Return the connection, which is the caller's until it is put back into kept."""
        connection = self.kept.pop(request.certificate, None)
        if not connection:
            tls = self.lab.tls.get(request.certificate)
            connection = Connection(self.tls_port if tls else self.port, self.seconds, tls)
            self.opened.callback(connection.close)
            version(connection)  # etcd drops a connection whose first line has more than 4 KiB
        connection.send(request if self.is_moat else rules.for_etcd(request))
        return connection

    def finish(self, connection, request):
        answer = connection.body(request, connection.head())
        if answer.code and answer.header("connection") != "close":
            self.kept[request.certificate] = connection
        return answer


@dataclasses.dataclass
class Wait:
    at: int
    request: Request
    connections: list
    heads: list


class Run:
    """The second side is etcd; what fills the gaps of a request is taken from its answers."""

    def __init__(self, lab, sides):
        self.lab, self.sides = lab, sides
        self.at = 0
        self.index = 1
        self.modified = {}
        self.waits = []

    def all(self, steps):
        if any(re.match("/v2/auth/(user|role)", step.request.path) for step in steps):
            for side in self.sides:
                for request in rules.leveling(side.is_moat):
                    side.finish(side.send(request), request)
        for self.at, step in enumerate(steps):
            getattr(self, step.kind)(self.fill(step.request))
        self.end_waits()

    def fill(self, request):
        def fill(text):
            text = text.replace("{modified}", str(self.modified.get(key_of(request), 1)))
            text = text.replace("{peer}", self.lab.peer)
            return re.sub(r"{index([-+]\d+)}", lambda m: str(max(self.index + int(m[1]), 1)), text)

        return dataclasses.replace(request, query=fill(request.query), body=fill(request.body))

    def judge(self, request, answers, at=None):
        compared = rules.compare(request, *answers, self.lab.reached)
        if compared:
            raise Disagreement(self.at if at is None else at, request, compared)

    def exchange(self, request):
        connections = [side.send(request) for side in self.sides]
        return [side.finish(c, request) for side, c in zip(self.sides, connections)]

    def ask(self, request):
        answers = self.exchange(request)
        self.judge(request, answers)
        answer = answers[1]
        if answer.code in (200, 201) and answer.header("x-etcd-index"):
            self.index = int(answer.header("x-etcd-index"))
            if request.method == "PUT":
                self.modified[key_of(request)] = self.index
        if answer.code in (200, 201) and request.method != "GET" and "/auth/" in request.path:
            self.note_rights()
        return answer

    def note_rights(self):
        """Would each wait still be let in?"""
        for wait in self.waits:
            query = f"recursive={rules.is_on(wait.request, 'recursive')}"
            if self.ask(dataclasses.replace(wait.request, query=query)).code == 401:
                wait.heads = [
                    h.but(headers=(*h.headers, (rules.RIGHT_LOST, "yes"))) for h in wait.heads
                ]

    def flood(self, request):
        for _ in range(HISTORY_EVENTS):
            self.ask(request)

    def expire(self, request):
        """Meanwhile the servers may be one change apart: only the event is compared."""
        if self.ask(request).code in (200, 201):
            wait = Request("GET", request.path, f"wait=true&waitIndex={self.index + 1}")
            self.judge(wait, [answer.but(headers=()) for answer in self.exchange(wait)])

    def wait(self, request):
        connections = [side.send(request) for side in self.sides]
        heads = [connection.head() for connection in connections]
        if all(head.code == 200 for head in heads):
            self.judge(request, heads)
            self.waits.append(Wait(self.at, request, connections, heads))
        else:
            both = zip(connections, heads)
            self.judge(request, [h if h.code == 200 else c.body(request, h) for c, h in both])

    def end_waits(self):
        """Compare all that is stored. Then give each wait an event that it must tell of: what it
        was told before is then complete, and no clock has to say that nothing more will come."""
        self.ask(Request("DELETE", "/v2/auth/enable", certificate="root"))
        for path in (KEYS, KEYS + "/_h", "/v2/auth/users", "/v2/auth/roles"):
            self.ask(Request("GET", path, "recursive=true&sorted=true"))
        for _ in range(AHEAD_MAX if self.waits else 0):
            self.ask(Request("PUT", KEYS + "/_ahead"))
        for wait in self.waits:
            key = key_of(wait.request) or "/end"
            top, path = (
                urllib.parse.quote(p, encoding="latin-1") for p in (key.split("/")[1], key)
            )
            mark = f'"{END}-{wait.at}"'
            self.ask(Request("DELETE", f"{KEYS}/{top}", "recursive=true"))
            self.ask(Request("PUT", KEYS + path, "value=" + mark.strip('"')))
            both = zip(wait.connections, wait.heads)
            told = [c.body(wait.request, head, has_told(wait, head, mark)) for c, head in both]
            self.judge(wait.request, told, wait.at)


def version(connection):
    request = Request("GET", "/version")
    connection.send(request)
    return connection.body(request, connection.head()).body


def key_of(request):
    return urllib.parse.unquote(request.path, "latin-1")[len(KEYS) :].rstrip("/")


def has_told(wait, head, mark):
    """When a stream has told all. One of etcd's that begins in the history tells nothing after its
    first event."""

    def enough(body):
        if not rules.is_on(wait.request, "stream") or not body.endswith("\n"):
            return False
        return mark in body or rules.begins_in_history(head.but(body=body))

    return enough
