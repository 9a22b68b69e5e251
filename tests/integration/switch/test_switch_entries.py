"""etcd and moat members apply one log with the same result, or the moat member suspends itself."""

import contextlib
import functools
import random
import re
import urllib.error
import urllib.request
from pathlib import Path

import pb
from harness import WAIT_S, Failure, by_tier, check, has, same, test, wait_for
from switching import VERSIONS, Switching

PATHS = {path.rsplit("/", 1)[1]: path for path in pb.METHODS}
KEYS = [b"a1", b"a2", b"a3", b"b1", b"w1", b"z"]
READ, WRITE, READ_WRITE = range(3)
NOSPACE = {"member": 1, "alarm": 1}


class Mixed(Switching):
    """A cluster with authentication, in which the follower `new` runs moat and `old` is the leader."""

    def __init__(self, scratch, version, **options):
        super().__init__(scratch, version, auth=True, **options)
        self.start()
        self.new, self.other, self.old = self.leader_last()
        self.swap(self.new)
        self.call(self.new, "UserAdd", name="alice", password="alice")
        self.call(self.old, "RoleAdd", name="app")
        self.call(self.old, "UserGrantRole", user="alice", role="app")
        for kind, key in ((READ_WRITE, b"a"), (READ, b"b"), (WRITE, b"w")):
            self.call(self.old, "RoleGrantPermission", name="app",
                      perm={"type": kind, "key": key, "range_end": pb.prefix_end(key)})
        self.caught_up(*self.present())

    def call(self, i, method, token=None, junk=b"", **fields):
        message = pb.METHODS[PATHS[method]][0].encode(**fields) + junk
        options = {"metadata": [("token", token)]} if token else {}
        return self.client(i).raw(PATHS[method], message, **options)

    def error(self, i, method, token=None, **fields):
        """The error's text and moat's explanation, or "" if the call succeeds."""
        try:
            self.call(i, method, token, **fields)
        except self.client(i).grpc.RpcError as error:
            return error.details() + dict(error.trailing_metadata()).get("moat-explain", "")
        return ""

    def login(self, i):
        token = self.call(i, "Authenticate", name="alice", password="alice").token
        self.caught_up(*self.running())  # etcd does not wait until it has applied the login
        return token

    def http(self, i, path, method="GET"):
        request = urllib.request.Request(self.members[i].url + path, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return response.read().decode()

    def contents(self, i):
        call = functools.partial(self.call, i)
        keys = call("Range", key=b"\0", range_end=b"\0")
        users = call("UserList").names
        return (keys.header.revision, keys.kvs, sorted(lease.id for lease in call("LeaseLeases").leases),
                {user: call("UserGet", name=user).names for user in users},
                {role: call("RoleGet", role=role).perm for role in call("RoleList").names if role != "root"},
                [(user, word) for user in users for word in ("", "one", "two")
                 if not self.error(i, "Authenticate", name=user, password=word)],
                re.search(r"\netcd_debugging_auth_revision (\d+)", self.http(i, "/metrics"))[1])

    def agree(self):
        same(self.contents(self.new), self.contents(self.old))


class Requests(random.Random):
    """Random requests. `risky` ones have an outcome that depends on the release if etcd proposes them."""

    risky = False

    def span(self):
        return {"key": self.choice(KEYS), "range_end": self.choice([b"", b"", b"", b"\0", *KEYS])}

    def put(self, options=True):
        extra = [{"lease": self.randint(1, 3)}, {"prev_kv": True}] if options else []
        extra += [{"ignore_lease": True}, {"ignore_value": True, "value": b""}] if self.risky else []
        return {"key": self.choice(KEYS), "value": self.randbytes(2), **self.choice([{}, *extra])}

    def txn(self, root, depth=0):
        free = root or self.risky

        def operation():
            if free and depth < 2 and self.random() < 0.25:
                return {"txn": self.txn(root, depth + 1)}
            revision = self.choice([0, 0, -1, -2, 2, 10**6]) if self.risky else 0
            read = self.span() if free else {"key": b"b1"}
            return self.choice([*[{"put": self.put(free)}] * 2, {"delete_range": self.span()},
                                {"range": {**read, "revision": revision}}])

        compare = {**self.span(), "result": self.randrange(5), "target": self.randrange(6), "version": 1}
        return {"compare": [compare] * self.randrange(2),
                "success": [operation() for _ in range(self.randint(1, 3))],
                "failure": [operation() for _ in range(self.randrange(2))]}

    def administration(self):
        user, role, word = self.choice("uv"), self.choice("rs"), self.choice(["one", "two"])
        span = self.span() if self.risky else {"key": self.choice(KEYS)}
        return self.choice([
            ("UserAdd", {"name": user, "password": word, "options": {"no_password": self.random() < 0.2}}),
            ("UserChangePassword", {"name": user, "password": word}),
            ("UserChangePassword", {"name": user,
                                    "hashed_password": self.choice(["AA", "AAAA"]) if self.risky else ""}),
            ("UserGrantRole", {"user": user, "role": role}), ("UserRevokeRole", {"name": user, "role": role}),
            ("RoleAdd", {"name": role}), ("RoleRevokePermission", {"role": role, **span}),
            ("RoleGrantPermission", {"name": role, "perm": {"type": self.randrange(4), **span}}),
            self.choice([("UserDelete", {"name": user}), ("RoleDelete", {"role": role})])])

    def next(self, root):
        lease = self.randint(1, 3)
        return self.choice([*[("Txn", self.txn(root))] * 4, *[self.administration()] * 3,
                            *[("Put", self.put())] * 2, ("DeleteRange", self.span()),
                            ("LeaseGrant", {"id": lease, "ttl": self.choice([900, 900, 10**10])}),
                            ("LeaseRevoke", {"id": lease})])


def send_random(cluster, requests, tokens):
    count, succeeded = by_tier(120, soak=3000), 0
    for n in range(count):
        i = (cluster.old, cluster.new)[n % 2]
        requests.risky = i == cluster.new
        token = requests.choice([None, None, None, *tokens])
        method, fields = requests.next(root=not token)
        # Field 1 with a wrong wire type, and an unknown field.
        junk = requests.choice([b"", b"\x0d1234\x78\x01"]) if requests.risky else b""
        cluster.caught_up(i)  # with an old auth revision, any nested transaction is risky
        succeeded += not cluster.error(i, method, token, junk=junk, **fields)
    check(succeeded > count / 5, "too few requests succeeded:", succeeded)
    cluster.agree()


def random_requests(version, scratch):
    cluster = Mixed(scratch, version)
    requests = Requests(version)
    tokens = [cluster.login(cluster.old), cluster.login(cluster.new)]
    cluster.call(cluster.new, "Put", tokens[0], key=b"a1")
    cluster.call(cluster.old, "Put", tokens[1], key=b"a1")
    has(cluster.http(cluster.new, "/version"), f'"etcdcluster":"{version}.0"')
    send_random(cluster, requests, tokens)
    cluster.same_data()
    cluster.call(cluster.new, "Compact", revision=5, physical=True)
    send_random(cluster, requests, tokens)

    # The takeover compares the state that moat has applied with the state that it imports from etcd.
    cluster.swap(cluster.other)
    cluster.swap(cluster.old)
    cluster.wait_for_takeover()
    for token in tokens:
        cluster.call(cluster.new, "Put", token, key=b"a1")
    cluster.agree()
    cluster.same_data()


for each in VERSIONS:
    run = functools.update_wrapper(functools.partial(random_requests, each), random_requests)
    test(f"random requests to etcd {each} and moat leave the same keys, leases, users and auth revision",
         tier="ci" if each in ("3.4", "3.7") else "soak")(run)


@test("requests that would harm an etcd member or weaken a password are refused with an explanation")
def refusals(scratch):
    cluster = Mixed(scratch, "3.4")
    url = "http://127.0.0.1:1"
    cluster.call(cluster.old, "Put", key=b"b")
    cluster.call(cluster.old, "MemberAdd", peer_urls=[url + "0"], is_learner=True)
    learner = next(m.id for m in cluster.call(cluster.old, "MemberList").members if m.is_learner)
    cluster.caught_up(cluster.new)
    crash = [{"delete_range": {"key": b"a", "range_end": b"\0"}},
             {"put": {"key": b"b", "ignore_value": True}}]
    for method, fields in (("MemberPromote", {"id": learner}), ("MemberAdd", {"peer_urls": [url]}),
                           ("MemberUpdate", {"id": learner, "peer_urls": [url]}),
                           ("Alarm", {"action": 1, "alarm": 2}),
                           ("Downgrade", {"action": 1, "version": "3.6"}),
                           ("UserChangePassword", {"name": "alice", "hashed_password": "AAAA"}),
                           ("UserAdd", {"name": "bob", "hashed_password": "moat:unset"}),
                           ("UserAdd", {"name": "x" * 32769, "password": "one"}),
                           ("RoleAdd", {"name": "x" * 32769}),
                           ("Txn", {"success": crash})):
        has(method + cluster.error(cluster.new, method, **fields), "not capable", "switching from etcd")
    for urls in ([], ["no URL"], [url + "/path"]):
        has(cluster.error(cluster.new, "MemberUpdate", id=cluster.members[0].id, peer_urls=urls), "URLs")
    has(cluster.error(cluster.new, "RoleGrantPermission", name="app"), "permission not given")
    has(cluster.error(cluster.old, "Authenticate", name="alice", password=""), "authentication failed")
    cluster.login(cluster.old)
    cluster.call(cluster.new, "MemberRemove", id=learner)
    cluster.call(cluster.new, "AuthDisable")
    cluster.auth_enabled = False
    try:
        raise Failure("a v2 write was accepted: " + cluster.http(cluster.new, "/v2/keys/k?value=1", "PUT"))
    except urllib.error.HTTPError as error:
        has(str(error.headers) + error.read().decode(), "switching from etcd")
    cluster.agree()
    same(len(cluster.call(cluster.old, "MemberList").members), 3)


@contextlib.contextmanager
def suspends(cluster, why):
    """The block's requests suspend the moat member, and the fix in its message works."""
    yield
    cluster.members[cluster.new].logs("switch.suspended", why, "run etcd on this member")
    check(cluster.error(cluster.new, "Range", key=b"a", serializable=True), "a suspended member serves")
    cluster.swap_back(cluster.new)
    cluster.call(cluster.new, "Put", key=b"new")  # etcd 3.4 records its position only with a write
    cluster.swap(cluster.new)
    cluster.agree()


@test("a transaction that only some releases deny suspends the member, until etcd has applied it", tier="ci")
def nested_denial(scratch):
    cluster = Mixed(scratch, "3.4")
    nested = [{"txn": {"success": [{"put": {"key": b"z"}}]}}]
    token = cluster.login(cluster.old)
    has(cluster.error(cluster.new, "Txn", token, success=nested), "permission denied")
    with suspends(cluster, "lacks a permission"):
        cluster.error(cluster.old, "Txn", token, success=nested)


@test("each other kind of uncertain entry suspends the member, until etcd has applied it", tier="soak")
def other_doubts(scratch):
    cluster = Mixed(scratch, "3.4", flags=["--enable-v2", "--max-txn-ops=1000"])
    send = functools.partial(cluster.error, cluster.old)
    nested = [{"txn": {"success": [{"put": {"key": b"z"}}]}}]
    with suspends(cluster, "invalid range"):
        send("RoleGrantPermission", name="app", perm={"key": b"y", "range_end": b"x"})
    with suspends(cluster, "longer than 72 bytes"):
        send("UserAdd", name="long", password="x" * 73)
    with suspends(cluster, "future revision"):  # it deletes nothing, because etcd's members would diverge
        send("Txn", success=[{"delete_range": {"key": b"none"}}, {"range": {"key": b"a", "revision": 999}}])
    with suspends(cluster, "lacks a permission"):
        send("Txn", cluster.login(cluster.old),
             success=[{"delete_range": {"key": b"a"}}, {"range": {"key": b"z"}}])
    with suspends(cluster, "TxnRequest"):
        send("Txn", success=functools.reduce(lambda ops, _: [{"txn": {"success": ops}}], range(150), nested))
    with suspends(cluster, "nested put"):
        send("Alarm", action=1, **NOSPACE)
        send("Txn", success=nested)
        send("Alarm", action=2, **NOSPACE)
    with suspends(cluster, "during an alarm"):
        send("Alarm", action=1, **NOSPACE)
        send("DeleteRange", cluster.call(cluster.old, "Authenticate", name="alice", password="alice").token,
             key=b"z")
        send("Alarm", action=2, **NOSPACE)
    with suspends(cluster, "v2 key"):
        cluster.http(cluster.old, "/v2/keys/k?value=1", "PUT")
        cluster.http(cluster.old, "/v2/keys/k", "DELETE")


def jwt_flags(scratch):
    key = Path(scratch.sub("jwt.key"))
    key.touch(0o600)
    key.write_bytes(b"k" * 32)
    return [f"--auth-token=jwt,priv-key={key},sign-method=HS256"]


@test("root's revocation with an old auth revision has the outcome of the peers' release", tier="soak")
def outdated_revocation(scratch):
    for version in ("3.4", "3.5"):
        cluster = Mixed(scratch, version, flags=jwt_flags(scratch))
        cluster.call(cluster.old, "LeaseGrant", id=1, ttl=900)
        cluster.call(cluster.old, "Put", key=b"k", lease=1)
        token = cluster.client(cluster.old).token
        cluster.call(cluster.old, "RoleAdd", name="other")
        cluster.error(cluster.old, "LeaseRevoke", token, id=1)
        cluster.agree()


@test("JWTs and certificate users work on both programs, and an interim leader expires leases", tier="soak")
def other_logins(scratch):
    cluster = Mixed(scratch, "3.5", tls=True, flags=jwt_flags(scratch))
    cluster.call(cluster.old, "UserAdd", name="client", options={"no_password": True})
    cluster.call(cluster.old, "UserGrantRole", user="client", role="app")
    for one, other in ((cluster.old, cluster.new), (cluster.new, cluster.old)):
        cluster.call(one, "Put", cluster.login(other), key=b"a1")
        put = functools.partial(cluster.client(one).raw, PATHS["Put"], metadata=[])
        put(pb.PUT.encode(key=b"a2"))
        has(cluster.client(one).refused(put, pb.PUT.encode(key=b"z"))[1], "permission denied")
    cluster.swap(cluster.other)
    cluster.stop(cluster.old)
    leader = cluster.leader()
    for key in KEYS:
        cluster.call(leader, "Put", key=key, lease=cluster.call(leader, "LeaseGrant", ttl=3).id)
    wait_for(lambda: not cluster.call(leader, "LeaseLeases").leases, WAIT_S, "the leases to expire")
    cluster.start_member(cluster.old)
    same(cluster.client(cluster.old).range(b"\0", range_end=b"\0").kvs, [])
    cluster.same_data()
