"""Every way to withdraw access, against every obstacle: the table in docs/howto/certificates.md."""

import base64
import collections
import contextlib
import http.client
import json
import os
import ssl
import threading

from full_disk import fill_disk
from harness import Client, check, has, same, test, wait_for
from init_site import RUNNING
from invited import tokens_in
from limits import set_limits
from mailbox_peer import Newcomer
from named_members import HOME, Named
from previous_release import LAST_RELEASE, require
from ssh_site import MEMBERS, eventually, with_client
from sshlab import WAIT_S

OFFER = "/moat/revocations"
STANDBYS = "10.77.0.9"  # a peer port accepts their certificates only from this address
MEGABYTE = b"x" * 1000000


def credential(cert, key=None):
    """A TLS context that keeps working when the files are deleted, or the CAs are replaced."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_NONE
    tls.load_cert_chain(HOME / cert, key and HOME / key)
    return tls


def client(directory):
    return credential(f"{directory}/cert.pem", f"{directory}/key.pem")


def post(address, tls, path, headers=(), **fields):
    link = http.client.HTTPSConnection(*address, context=tls, timeout=WAIT_S, source_address=(STANDBYS, 0))
    with contextlib.closing(link):
        link.request("POST", path, json.dumps(fields), dict(headers))
        response = link.getresponse()
        return response.status, response.read().decode()


def encoded(**fields):
    return {name: base64.b64encode(value).decode() for name, value in fields.items()}


def put(member, tls, key, value, **more):
    return post(member.address, tls, "/v3/kv/put", **encoded(key=key.encode(), value=value), **more)


def tls_answer(address, tls):
    """"accepted" or "refused", or None if the connection failed for another reason."""
    try:
        post(address, tls, "/version")
    except OSError as error:
        return "refused" if "ALERT" in str(error) else None
    return "accepted"


def may_read(member, tls):
    return post(member.address, tls, "/v3/kv/range", **encoded(key=b"/app/a"), serializable=True)[0] == 200


class Cluster(Named):
    """The voters a, b and c. The member a has the CA, on a small disk."""

    def __init__(self, scratch):
        super().__init__(scratch)
        self.a, self.b, self.c = self.members
        self.running = list(self.members)
        self.current = list(self.members)  # the running members that apply writes
        self.denied = []  # the credentials that every member must refuse
        self.servers = {}
        self.root = None

    def mount(self, directory, size):
        self.sh(f"mkdir -p {directory}")
        self.lab.sh(f"mount -t tmpfs -o size={size},uid=2000,gid=2000,mode=700 none {HOME / directory}")

    def build(self):
        self.mount("a/ca", "4m")
        self.form()
        self.servers = dict(zip(self.members, self.programs))
        self.root = client("a/client")
        return self

    def add_standby(self, name, port):
        """Return the member's two credentials, each with the offset of the port that accepts it."""
        token = tokens_in(self.sh("moat invite --ca-dir a/ca --no-wait --member --standby"))[0]
        self.servers[name] = self.start(f"moat join --dir {name} --name {name} --address {STANDBYS} "
                                        f"--client-port {port} --peer-port {port + 1} {token}").logs(RUNNING)
        return [(client(f"{name}/client"), 0), (client(f"{name}/data/fixtures/peer"), 1)]

    def invite(self, options):
        return tokens_in(self.sh(f"moat invite --ca-dir a/ca --no-wait {options}"))[0]

    def state_of(self, invitation):
        listed = json.loads(self.sh("moat invite --ca-dir a/ca --list -w json"))["invitations"]
        return next(i["state"] for i in listed if i["id"] == invitation)

    def stop_member(self, member):
        self.stop(self.servers[member])
        self.running.remove(member)
        self.current = [m for m in self.current if m is not member]

    def start_member(self, member, program="moat"):
        self.servers[member] = self.start(f"{program} server --config-file {member.dir}/moat.yaml")
        wait_for(lambda: tls_answer(member.address, self.root) == "accepted", WAIT_S, "the member")
        self.running.append(member)

    def await_tls(self, credentials, wanted):
        for member in self.running:
            for tls, offset in credentials:
                address = member.address[0], member.address[1] + offset
                wait_for(lambda a=address, t=tls: tls_answer(a, t) == wanted, WAIT_S, f"{address}: {wanted}")

    def await_refusal(self, credentials):
        self.await_tls(credentials, "refused")
        self.denied += credentials

    def fill_quota(self):
        self.stop_member(self.b)
        self.sh("echo 'quota-backend-bytes: 16777216' >>b/moat.yaml")
        self.start_member(self.b)
        self.current.append(self.b)
        wait_for(lambda: "space exceeded" in put(self.b, self.root, "/app/big", MEGABYTE)[1],
                 WAIT_S, "the quota")
        wait_for(lambda: "NOSPACE" in self.sh("moat ctl alarm list"), WAIT_S, "the alarm")


# ---- The ways to withdraw access. Each prepares a victim, and returns a Way. ----

class Way:
    """The command that withdraws one victim's access."""

    def __init__(self, command, credentials, then=None):
        self.command = command
        self.credentials = credentials  # what TLS must refuse afterwards
        self.then = then or (lambda: None)


def enrolled(cluster, user):
    cluster.enrol(f"--user {user} --read '/app/*'", f"--dir {user}")
    return client(user)


def issued(cluster, user):
    cluster.sh(f"moat pki issue {user} --profile client --dir a/ca")
    return client(f"a/ca/issued/{user}")


def revocation(user, certify):
    return lambda cluster: Way(f"moat pki revoke {user} --dir a/ca", [(certify(cluster, user), 0)])


def cancel(cluster):
    holder = Newcomer(cluster, cluster.invite("--user late --read /a"))
    return Way(f"moat invite --ca-dir a/ca --cancel {holder.id}", [(credential(f"{holder.id}.pem"), 0)])


def remove(cluster):
    credentials = cluster.add_standby("d", 2409)
    listed = json.loads(cluster.sh("moat ctl member list -w json"))["members"]
    member_id = next(m["ID"] for m in listed if m["name"] == "d")
    return Way(f"moat ctl member remove {member_id:x}", credentials)


def leave(cluster):
    credentials = cluster.add_standby("e", 2419)
    return Way("moat leave --dir e --yes", credentials)


def change_of_rights(user, command):
    def prepare(cluster):
        cluster.sh(f"moat ctl role add {user} && moat ctl role grant-permission {user} read /app/a && "
                   f"moat ctl user add {user} --no-password && moat ctl user grant-role {user} {user}")
        tls = issued(cluster, user)
        check(may_read(cluster.a, tls), user)

        def then():
            for member in cluster.current:
                wait_for(lambda m=member: not may_read(m, tls), WAIT_S, f"{user} on {member.dir.name}")

        return Way(f"moat ctl {command}", [], then)

    return prepare


def rotate(cluster):
    return Way("moat pki rotate-ca --dir a/ca --recovery-key a/recovery.key --yes --grace 0 --force",
               [(issued(cluster, "stale"), 0)])


WAYS = {
    "revoke": revocation("app", enrolled),
    "cancel": cancel,
    "remove": remove,
    "leave": leave,
    "user": change_of_rights("gone", "user delete gone"),
    "role": change_of_rights("bare", "user revoke-role bare bare"),
    "permission": change_of_rights("less", "role revoke-permission less /app/a"),
    "rotate": rotate,
    "revoke after rotate": revocation("filler", issued),
}


# ---- The obstacles. Each is in place while its `with` block runs. ----

@contextlib.contextmanager
def full_quota(cluster):
    cluster.fill_quota()
    yield


@contextlib.contextmanager
def full_member_disk(cluster):
    cluster.stop_member(cluster.c)
    cluster.sh("mv c/data c/moved")
    cluster.mount("c/data", "400m")
    cluster.sh("cp -a c/moved/. c/data")
    cluster.start_member(cluster.c)
    fill_disk(HOME / "c/data")

    def is_full():
        put(cluster.a, cluster.root, "/app/big", MEGABYTE)
        return "space exceeded" in post(cluster.c.address, cluster.root, "/v3/maintenance/status")[1]

    wait_for(is_full, 4 * WAIT_S, "the full disk")
    yield


@contextlib.contextmanager
def full_ca_disk(cluster):
    filler = fill_disk(cluster.a.dir / "ca")
    yield
    os.remove(filler)


@contextlib.contextmanager
def limits(cluster):
    files = [(HOME / "a/client" / name).read_bytes() for name in ("servers.pem", "key.pem", "cert.pem")]
    root = Client(":".join(map(str, cluster.a.address)), tls=files)
    set_limits(root.call, users={"moat-ca": {"bytes": 1, "keys": 1, "leases": 1}}, tenants=True)
    yield


@contextlib.contextmanager
def absent_member(cluster):
    cluster.stop_member(cluster.c)
    yield
    cluster.start_member(cluster.c)


@contextlib.contextmanager
def absent_member_and_full_quota(cluster):
    with full_quota(cluster), absent_member(cluster):
        yield


@contextlib.contextmanager
def overwritten_keys(cluster, connections=1):
    for key in "crl/clientsx", "cert/nobody", "authority/trustx", "authority/record/99", "request/x":
        same(put(cluster.a, cluster.root, "/_moat/" + key, MEGABYTE)[0], 200, key)
    done = threading.Event()

    def overwrite():
        link = http.client.HTTPSConnection(*cluster.a.address, context=client("a/client"), timeout=WAIT_S)
        puts = [{"request_put": encoded(key=b"/_moat/crl/" + key, value=b"x")}
                for key in (b"clients", b"members")]
        with contextlib.closing(link):
            while not done.is_set():
                link.request("POST", "/v3/kv/txn", json.dumps({"success": puts}))
                link.getresponse().read()

    def keep_overwriting():
        """After a rotation has closed the connection, continue with the renewed certificate."""
        while not done.is_set():
            try:
                overwrite()
            except (OSError, http.client.HTTPException):
                done.wait(0.1)

    writers = [threading.Thread(target=keep_overwriting, daemon=True) for _ in range(connections)]
    for writer in writers:
        writer.start()
    try:
        yield
    finally:
        done.set()
        for writer in writers:
            writer.join()


# A command's exit status, what it must print, and when the members refuse the credential.
Result = collections.namedtuple("Result", "status words when")
WORKS = Result(0, (), "at once")
LATER = Result(0, (), "after the obstacle")
PARTLY = Result(1, ("in effect on only", "10.77.0.3:2399 does not answer", "Copy crl.pem"), "at once")
NOT_RECORDED = Result(1, ("Free some space on the CA's disk",), None)
NOT_WRITTEN = Result(1, ("the rotation cannot continue", "database space exceeded", "pki revoke NAME"), None)
WAITS = Result(0, ("It waits, because the member c",), None)

# For each obstacle, the ways whose result is not WORKS.
TABLE = {
    "the quota is full": (full_quota, {"rotate": NOT_WRITTEN}),
    "the CA's user is over its limits": (limits, {"rotate": NOT_WRITTEN}),
    "a client overwrites the keys below /_moat/": (overwritten_keys, {}),
    "a member's disk is full": (full_member_disk, {"rotate": WAITS}),
    "a member is absent": (absent_member, {"rotate": WAITS}),
    "a member is absent and the quota is full": (
        absent_member_and_full_quota,
        {"revoke": PARTLY, "cancel": PARTLY, "rotate": NOT_WRITTEN, "revoke after rotate": PARTLY}),
    "the CA's disk is full": (
        full_ca_disk, {"revoke": NOT_RECORDED, "cancel": NOT_RECORDED, "remove": LATER, "leave": LATER,
                       "rotate": NOT_RECORDED, "revoke after rotate": NOT_RECORDED}),
}


def run_row(scratch, obstacle, exceptions):
    cluster = Cluster(scratch).build()
    ways = {name: prepare(cluster) for name, prepare in WAYS.items()}
    for way in ways.values():
        cluster.await_tls(way.credentials, "accepted")
    expiring = Newcomer(cluster, cluster.invite("--user never --read /a --valid 5s"))
    later = []
    with obstacle(cluster):
        cluster.await_refusal([(credential(f"{expiring.id}.pem"), 0)])
        for name, way in ways.items():
            wanted = exceptions.get(name, WORKS)
            status, out, err = cluster.lab.run(way.command, "ann")
            same(status, wanted.status, f"{way.command}:\n{out}{err}")
            has(out + err, *wanted.words)
            if wanted.when == "at once":
                cluster.await_refusal(way.credentials)
                way.then()
            elif wanted.when == "after the obstacle":
                later += way.credentials
    cluster.await_refusal(later + cluster.denied)


for situation, row in TABLE.items():
    test(f"every withdrawal of access takes effect or says what to do when {situation}", tier="ci")(
        lambda scratch, row=row: run_row(scratch, *row))


@test("a rotation finishes although the revocation lists in the keys change with every batch of writes",
      tier="soak")
def rotation_against_flood(scratch):
    cluster = Cluster(scratch).build()
    way = rotate(cluster)
    with overwritten_keys(cluster, connections=24):
        has(cluster.sh(way.command), "The rotation has finished")
        cluster.await_refusal(way.credentials)


@test("a member that returns with a full disk gets a revocation that was published in its absence", tier="ci")
def returns_with_full_disk(scratch):
    cluster = Cluster(scratch).build()
    app = [(enrolled(cluster, "app"), 0)]
    with full_member_disk(cluster):
        cluster.stop_member(cluster.c)
        cluster.sh("moat pki revoke app --dir a/ca")
        enrolled(cluster, "other")  # by now, the attendant has tried to send the lists
        cluster.start_member(cluster.c)
        cluster.await_refusal(app)


@test("a revocation works although a thief has deleted the CA's user, and a remote one says what to do",
      tier="ci")
def thief(scratch):
    cluster = Cluster(scratch).build()
    for user in "thief", "admin":
        cluster.enrol(f"--user {user} --root", f"--dir {user}")
    stolen = client("thief")
    cluster.fill_quota()
    has(cluster.fails("MOAT_CLIENT_DIR=~/admin HOME=~/admin moat pki revoke thief"),
        "database space exceeded", "run the command where the CA is")
    lists = {"clients": (HOME / "a/ca/crl.pem").read_text("ascii")}
    same(post(cluster.a.address, stolen, OFFER, **lists)[0], 403)
    cluster.sh("MOAT_CLIENT_DIR=thief moat ctl user delete moat-ca")
    has(cluster.fails("moat pki revoke thief --dir a/ca"), "is in effect on 3 member(s)", "user add")
    cluster.await_refusal([(stolen, 0)])
    cluster.stop(*cluster.servers.values())
    cluster.running.clear()
    cluster.start_member(cluster.b)  # alone, and without an attendant
    cluster.await_refusal([(stolen, 0)])


@test("in a cluster over SSH, every member refuses a client that was revoked while the quota is full",
      tier="ci")
def over_ssh(scratch):
    site = with_client(scratch, *MEMBERS)
    site.only_port_22()
    site.sh("two", "echo 'quota-backend-bytes: 16777216' >>/etc/moat/moat.yaml && systemctl restart moat")
    eventually(site, "two", "for n in 1 2 3 4 5 6; do head -c 1400000 /dev/zero | moat ctl put big; done; "
                            "moat ctl alarm list | grep NOSPACE")
    site.sh("app", "moat ctl get a")
    has(site.sh("one", "moat pki revoke app 2>&1"), "all members have received the revocation lists directly")
    serial = site.sh("app", "openssl x509 -noout -serial -in .config/moat/cert.pem").strip().split("=")[1]
    for host in MEMBERS:
        has(site.sh(host, "openssl crl -noout -text -in /etc/moat/pki/published-client-crl.pem"), serial)
    check(site.run("app", "moat ctl get a")[0] != 0, "the revoked client still reads")


@test("a member accepts directly sent lists only from its CA, and they never undo a revocation", tier="ci")
def offers(scratch):
    cluster = Named(scratch).form(1)
    address = cluster.members[0].address
    users = [issued(cluster, user) for user in ("one", "two", "three")]
    cluster.copy_ca("a/ca", "copy")
    cluster.sh("rm copy/cluster && moat pki revoke two --dir copy && moat pki crl --dir copy && "
               "moat pki init --dir other")
    cluster.pki("revoke one")
    cluster.restart_unattended()
    attendant = client("a/ca/issued/moat-ca")

    def offer(text):
        def answer():
            line = post(address, attendant, OFFER, clients=text)[1]
            return line not in ("verifying\n", "storing\n") and line

        return wait_for(answer, WAIT_S, "the answer")

    has(offer(5), "refused: the request is not a JSON object")
    has(offer("x"), "refused: the value does not consist of")
    has(offer(cluster.sh("cat other/crl.pem")), "refused: ", "is not signed by a CA")
    same(offer(cluster.sh("cat copy/crl.pem")), "stored\n")
    same([tls_answer(address, tls) for tls in users], ["refused", "refused", "accepted"])


@test("with a full quota, a revocation names a member of the last release, and its advice works", tier="ci")
def mixed(scratch):
    cluster = Cluster(scratch)
    cluster.lab.sh(f"install {require(LAST_RELEASE)} /home/ann/old-moat")
    cluster.build()
    app = [(enrolled(cluster, "app"), 0)]
    cluster.stop_member(cluster.c)
    cluster.start_member(cluster.c, "./old-moat")
    cluster.fill_quota()
    has(cluster.fails("moat pki revoke app --dir a/ca"), "on only 2 of 3 members",
        "10.77.0.3:2399 runs an older release", "Copy crl.pem and members-crl.pem")
    same([tls_answer(m.address, app[0][0]) for m in cluster.members], ["refused", "refused", "accepted"])
    cluster.sh("cp a/ca/crl.pem a/ca/members-crl.pem c/pki")
    cluster.await_refusal(app)


@test("the user of an unused token can store only the messages of one enrolment, and cannot use leases")
def unused_token(scratch):
    cluster = Named(scratch).form(1)
    member = cluster.members[0]
    (token,) = tokens_in(cluster.sh("moat invite --ca-dir a/ca --no-wait --user app --read /x"))
    holder = Newcomer(cluster, token)
    tls = credential(f"{holder.id}.pem")
    box = f"/_moat/invite/{holder.id}/"
    lease = json.loads(post(member.address, client("a/client"), "/v3/lease/grant", TTL=600)[1])["ID"]
    request = encoded(key=(box + "request").encode())
    other = {"request_put": encoded(key=(box + "other").encode())}
    for path, fields in (
            ("lease/grant", {"TTL": 600}), ("lease/revoke", {"ID": lease}),
            ("lease/keepalive", {"ID": lease}), ("lease/timetolive", {"ID": lease}), ("lease/leases", {}),
            ("lock/lock", {**encoded(name=(box + "lock").encode()), "lease": lease}),
            ("kv/put", other["request_put"]), ("kv/put", encoded(key=(box + "answer").encode())),
            ("kv/put", {**request, "lease": lease}), ("kv/put", {**request, "ignore_value": True}),
            ("kv/put", {**request, **encoded(value=b"x" * 40000)}),
            ("kv/txn", {"success": [other]}), ("kv/txn", {"failure": [other]}),
            ("kv/txn", {"success": [{"request_txn": {"success": [other]}}]})):
        has(post(member.address, tls, "/v3/" + path, **fields)[1], "permission denied")
    has(cluster.sh("moat ctl lease list"), f"{int(lease):x}")

    def raft_index():
        return json.loads(post(member.address, client("a/client"), "/v3/maintenance/status")[1])["raftIndex"]

    before = int(raft_index())
    for header in ("Origin", "https://127.0.0.1"), ("Grpcgateway-Accept", "*/*"), ("Authorization", "a.1"):
        for _ in range(20):
            check(put(member, tls, "/a", b"x", headers=[header])[0] != 200, header)
    check(int(raft_index()) < before + 20, "the denied writes have gone through Raft")
    answers = [put(member, tls, box + "request", b"x" * 30000) for _ in range(10)]
    same([status for status, _ in answers], [200] * 8 + [400] * 2)
    has(answers[-1][1], "the invitation token was used too often")
