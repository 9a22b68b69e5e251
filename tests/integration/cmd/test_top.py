"""`moat ctl member top`: how all members are, of moat's and of etcd's clusters."""

import json
import re
import signal

from certificates import Certificates
from cluster import Cluster, Etcd
from etcd import Ctl
from harness import MOAT, Server, check, free_port, has, run, same, terminal_or_leave_out, test, wait_for
from limits import set_limits
from tenancy import FLAGS, set_up

NUMBERS = ("term", "applied", "lag", "db_size", "fsync_p99_seconds")


def top(cluster, *words, before=()):
    command = [*before, MOAT, "ctl", "--endpoints", cluster.endpoints, "member", "top", *words]
    status, out, err = run(command)
    same(status, 0, f"{words}: {err.decode()}")
    return out.decode()


def roles(cluster):
    found = json.loads(top(cluster, "-w", "json"))
    return {member["name"]: member["role"] for member in found}


@test("member top tells how each member is, of moat's clusters and of etcd's")
def each_member(scratch):
    for kind in (Server, Etcd):
        cluster = Cluster(scratch, kind=kind).start()
        for n in range(10):
            cluster.ctl()("put", "a", str(n))
        if kind is Server:  # etcd measures round trips after half a minute only
            wait_for(lambda c=cluster: top(c, "-w", "json").count("rtt_p99_seconds") == 3, 20, "round trips")
        found = json.loads(top(cluster, "-w", "json"))
        same(sorted(member["name"] for member in found), ["m1", "m2", "m3"], "members")
        for member in found:
            check(all(name in member for name in NUMBERS), "all that there is to know:", member)
        leader = cluster.leader()
        wanted = {m.name: "leader" if m is leader else "follower" for m in cluster.members}
        same(roles(cluster), wanted, "roles")
        applied = [member["applied"] for member in json.loads(top(cluster, "-w", "json"))]
        again = [member["applied"] for member in json.loads(top(cluster, "-w", "json"))]
        same(again, applied, "to look writes nothing")
        away = cluster.follower()
        away.kill()
        same(roles(cluster), {**wanted, away.name: "no answer"}, "roles without one")
        has(top(cluster), "FSYNC P99", "leader", "no answer", away.url)
        cluster.kill()


@test("member top passes over a first endpoint that is silent")
def silent_endpoint(scratch):
    cluster = Cluster(scratch).start()
    first = cluster.members[0]
    first.process.send_signal(signal.SIGSTOP)
    same(roles(cluster)[first.name], "no answer")


@test("member top tells the same over https, to who shows a certificate")
def over_tls(scratch):
    certificates = Certificates(scratch)
    ask = ["--client-cert-auth", "--trusted-ca-file", certificates.file("ca.pem")]
    for kind in (Server, Etcd):
        cluster = Cluster(scratch, 3, *certificates.pair(), *ask, kind=kind)
        for member in cluster.members:
            member.spawn()
        ctl = cluster.ctl()
        ctl.command += certificates.own()
        wait_for(lambda c=ctl: c.run("endpoint", "health")[0] == 0, 30, "healthy members")
        found = json.loads(top(cluster, "-w", "json", *certificates.own()))
        same(sorted(m["role"] for m in found), ["follower", "follower", "leader"], "roles")
        for member in found:
            check(all(name in member for name in NUMBERS), "all that there is to know:", member)
        cluster.kill()


def rows(endpoints, *words):
    """The JSON of member top, by name."""
    status, out, err = run([MOAT, "ctl", "--endpoints", endpoints, "member", "top", "-w", "json", *words])
    same(status, 0, err.decode())
    return {member["name"]: member for member in json.loads(out)}


def is_complete(row):
    return set(row) - {"rtt_p99_seconds"} == {"id", "name", "role", "alarms", *NUMBERS}


@test("member top with a password shows all about each member of a plain HTTP cluster, also with tenants")
def password_over_http(scratch):
    cluster = Cluster(scratch, 3, *FLAGS).start()
    first = cluster.members[0]
    root = set_up(first)
    for tenants in (False, True):
        set_limits(root, tenants=tenants)
        wait_for(lambda: all(map(is_complete, rows(first.url, "--user=ann:ann").values())), 30, "full rows")
        same(sorted(rows(first.url, "--user=ann:ann")), ["m1", "m2", "m3"])
    status, _, err = run([MOAT, "ctl", "--endpoints", first.url, "member", "top", "--user=ann:wrong"])
    has(err.decode(), "authentication failed")
    same(status, 2)


@test("member top shows a member's alarm, and fails like other commands if no endpoint answers")
def alarm_and_failure(scratch):
    cluster = Cluster(scratch, 1).start()
    only = cluster.members[0]
    with only.client() as client:
        client.call("/etcdserverpb.Maintenance/Alarm", action=1, member=cluster.member_id(only), alarm=1)
    same(rows(only.url)["m1"]["alarms"], "NOSPACE")
    only.kill()
    status, out, err = run([MOAT, "ctl", "--endpoints", only.url, "--command-timeout=300ms", "member", "top"])
    has(err.decode(), "context deadline exceeded")
    same((status, out), (1, b""))


def calls(member, method):
    """How many calls of a method the member has received."""
    page = run(["curl", "-sf", member.url + "/metrics"])[1].decode()
    return int(re.findall(rf'^grpc_server_started_total{{grpc_method="{method}".* (\d+)$', page, re.M)[0])


@test("member top with an https endpoint sends no password or token to an http URL, and says so", tier="ci")
def no_password_in_clear(scratch):
    certificates = Certificates(scratch)
    cluster = Cluster(scratch, 2, *FLAGS)
    secure = [f"https://127.0.0.1:{free_port()}" for _ in cluster.members]
    for member, url in zip(cluster.members, secure):
        member.flags += ["--listen-client-urls", f"{member.url},{url}", "--advertise-client-urls", member.url]
        member.flags += certificates.pair()
    other = cluster.start().members[1]
    root = set_up(cluster.members[0])
    cluster.caught_up(other, login=("root", "root"))
    trust = ("--cacert", certificates.file("ca.pem"))
    password, token = "--user=root:root", "--auth-jwt-token=" + root.metadata[0][1]

    def both(endpoints, *words):
        """The rows, once the first is complete."""
        wait_for(lambda: is_complete(rows(endpoints, *trust, *words)["m1"]), 30, "the first row")
        return rows(endpoints, *trust, *words)

    logins = calls(other, "Authenticate")
    for words in ([password], [password, "--insecure-skip-tls-verify"], [token]):
        row = both(secure[0], *words)["m2"]
        same(calls(other, "Authenticate"), logins, "logins in clear text")
        check("term" not in row and "db_size" in row, "only what the metrics show:", row)
        has(row["note"], "was not sent", "not https")
    shown = run([MOAT, "ctl", "--endpoints", secure[0], *trust, password, "member", "top"])[1].decode()
    has(shown, "2 of 2 reachable")
    same([line.split()[0] for line in shown.splitlines() if "was not sent" in line], ["m2"])
    wait_for(lambda: is_complete(both(",".join(secure), password)["m2"]), 30, "the second row")
    same(calls(other, "Authenticate") > logins, True, "logins over https")

    set_limits(root, tenants=True)
    wait_for(lambda: both(secure[0], password)["m2"]["role"] == "no login", 30, "a row without metrics")


@test("the check that the endpoints belong to one cluster contacts no other member")
def agreement_stays(scratch):
    cluster = Cluster(scratch).start()
    *given, other = cluster.members
    before = [calls(member, "MemberList") for member in cluster.members]
    same(run([MOAT, "ctl", "--endpoints", ",".join(m.url for m in given), "endpoint", "status"])[0], 0)
    check(all(calls(member, "MemberList") > n for member, n in zip(given, before)), "the endpoints are asked")
    same(calls(other, "MemberList"), before[2])


@test("member top shows it anew on a terminal, until q is typed")
def on_a_terminal(scratch):
    terminal_or_leave_out()
    cluster = Cluster(scratch, 1).start()
    command = f"{MOAT} ctl --endpoints {cluster.endpoints} member top"
    status, out, _ = run(["script", "-qec", command, "/dev/null"], input=b"q")
    same(status, 0, "exit status")
    has(out.decode(), "\x1b[?1049h", "leader", "\x1b[?1049l")


@test("top --cluster is member top; on a terminal top points to it if there are several members")
def from_top(scratch):
    terminal_or_leave_out()
    for size in (1, 2):
        cluster = Cluster(scratch, size).start()
        cluster.ctl()("put", "a", "1")
        command = [MOAT, "ctl", "--endpoints", cluster.endpoints, "top"]
        has(run([*command, "--cluster"])[1].decode(), "FSYNC P99", "leader")
        check(b"--cluster" not in run(command)[1], "a hint in a pipe")
        shown = run(["script", "-qec", " ".join(command), "/dev/null"])[1]
        same(b"top --cluster to see all" in shown, size > 1, shown)


def words_of(said):
    """What was said, without values, and in any order: etcdctl asks for health all at once."""
    said = re.sub(r"[\d.]+(ms|µs|s)\b", "time", said)
    said = re.sub(r"[\d.]+", "N", said)
    return sorted(re.findall(r"[^\s│─,\[\]{}]+", said))


@test("endpoint status, health and hashkv --cluster say what etcdctl says, in each format")
def whole_cluster(scratch):
    cluster = Cluster(scratch).start()
    theirs = Ctl(cluster.endpoints, "3.7")
    ours = cluster.ctl()
    ours.command = [MOAT, "ctl", "--endpoints", cluster.endpoints]
    for command in ("status", "health", "hashkv"):
        for form in ("simple", "json", "table", "fields"):
            line = ("endpoint", command, "--cluster", "-w", form)
            # etcdctl 3.7.5 no longer repeats RaftTerm after RaftIndex.
            said = re.sub(r'("RaftIndex" : \d+\n)"RaftTerm" : \d+\n', r"\1", ours(*line))
            same(words_of(said), words_of(theirs(*line)), line)
    return "12 lines"
