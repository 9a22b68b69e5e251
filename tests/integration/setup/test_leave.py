"""moat leave, the recovery key of moat init, and -w json for init, join and leave."""

import json
from pathlib import Path

from harness import check, has, same, test, wait_for
from hosts import Site
from invited import STATE, Local, roles, tokens_in
from restored import Lost
from routes import both_routes

RUNNING = "The server runs until"


def three(scratch):
    """The members a, b and c, each in the directory of its name."""
    cluster = Local(scratch)
    cluster.init(3, "--name a --dir a")
    for port, name, token in zip((4379, 5379), "bc", cluster.tokens):
        cluster.start(f"moat join --name {name} --dir {name} --client-port {port} "
                      f"--peer-port {port + 1} {token}")
    for program in cluster.programs:
        program.logs(RUNNING)
    return cluster


def foreground(cluster, line):
    """Start a command with -w json. Return it and its result."""
    program = cluster.start(f"{line} -w json >result").logs(RUNNING)
    return program, json.loads(cluster.sh("cat result"))


def failure(cluster, line, status=1):
    got, out, err = cluster.lab.run(f"{line} -w json", "ann")
    same((got, sorted(json.loads(out))), (status, ["error", "fix"]), err)
    return " ".join(json.loads(out).values())


@both_routes("leave removes a leader and a standby, deletes their keys and keeps their data", tier="ci",
             nat="two")
def members_leave(scratch):
    cluster = three(scratch)
    has(failure(cluster, "moat leave --dir c"), "moat leave --dir c --write-out json --yes")
    has(failure(cluster, "moat leave --dir a --yes"), "has the cluster's CA", "--force")
    has(failure(cluster, "moat leave --yes"), "set up with --dir")
    has(failure(cluster, "moat leave --dir b --name c --yes"), "is b, not c")
    has(cluster.fails("echo n | script -qec 'moat leave --dir c' /dev/null >&2"), "canceled")
    member = json.loads(cluster.sh("cat c/setup.json"))["member_id"]
    cluster.sh(f"moat ctl move-leader {member}")
    same(json.loads(cluster.sh("moat leave --dir c --yes -w json")),
         {"changed": True, "name": "c", "member_id": member, "state": "left", "endpoints": []})
    same(cluster.programs[2].ends(), 0)
    has(cluster.fails(cluster.programs[2].line), "token")  # as when its container restarts
    same(cluster.roles(), {"a": "voter", "b": "voter"})
    cluster.sh("test -s c/data/moat.old/db -a -s c/moat.yaml.old && ! grep -r 'PRIVATE KEY' c")
    same(json.loads(cluster.sh("moat leave --dir c -w json"))["changed"], False)
    wait_for(lambda: "c-admin" not in cluster.sh("moat ctl user list"), 30, "the revocation")

    token = cluster.invite("--member --standby")
    standby, result = foreground(cluster, f"moat join --dir c --name c {token}")
    same((result["name"], result["state"]), ("c", "learner"))
    cluster.sh("echo y | script -qec 'moat leave --dir c' /dev/null")
    same((standby.ends(), sorted(cluster.roles())), (0, ["a", "b"]))

    cluster.sh("cp -r a/client first && moat leave --dir a --yes --force && moat pki verify --dir a/ca")
    cluster.sh("test -s a/recovery.key && MOAT_CLIENT_DIR=b/client moat ctl put k 1")
    wait_for(lambda: "revoked" in cluster.lab.run("moat join --renew --dir first", "ann")[2], 30,
             "the revocation of the CA's machine")


@both_routes("leave needs --force to cost the quorum, and without the cluster", tier="ci")
def quorum(scratch):
    cluster = three(scratch)
    cluster.stop(cluster.programs[1])
    has(cluster.fails("moat leave --dir c --yes"), "lose its quorum", ": b", "--force")
    same(len(cluster.roles()), 3)
    cluster.sh("moat leave --dir b --yes")
    cluster.sh("moat pki recover --dir c --recovery-key a/recovery.key --force --yes")
    cluster.programs[2].logs("also attends the CA")
    wait_for(lambda: cluster.sh("cat a/pki/trust.pem") == cluster.sh("cat c/ca/trust.pem"), 30, "the claim")
    has(cluster.fails("moat leave --dir a"), "--yes is missing")  # an outdated CA needs no --force
    cluster.stop(cluster.programs[0])
    has(cluster.fails("moat leave --dir c --yes"), "unreachable", "--force")
    has(cluster.sh("moat leave --dir c --yes --force"), "member remove c")
    same(cluster.programs[2].ends(), 0)


@test("every command on a removed member suggests leave, whether or not it is revoked", tier="ci")
def removed(scratch):
    cluster = three(scratch)
    leave = "moat leave --dir /home/ann/c"
    cluster.sh("mv a/ca away && moat ctl member remove c")
    cluster.programs[2].logs(leave).ends()
    has(cluster.fails("moat join --dir c"), "no longer list it", leave)
    has(cluster.fails("moat init --dir c"), leave)
    doctor = "MOAT_CLIENT_DIR=c/client moat doctor"
    cluster.sh(f"mkdir -p {STATE} && ln -s ~/c {STATE}/c")  # where doctor looks for stopped members
    has(cluster.lab.run(doctor, "ann")[1], "member-removed", "moat leave --dir")
    cluster.sh("mv away b/ca")
    cluster.programs[1].logs("also attends the CA")
    wait_for(lambda: "revoked" in cluster.lab.run("moat join --renew --dir c/client", "ann")[2], 30,
             "the revocation")
    has(cluster.fails("moat join --dir c"), "as revoked", leave)
    has(cluster.lab.run(doctor, "ann")[1], "member-removed", "moat leave --dir")
    cluster.sh(f"{leave} --yes")
    cluster.start("moat init --dir c --members 1 --client-port 5379 --peer-port 5380").logs(RUNNING)


@test("init creates a private recovery key once, and never prints it", tier="ci")
def recovery_key(scratch):
    cluster = Local(scratch)
    line = "moat init --members 1 --dir a"
    cluster.sh("echo nonsense >bad")
    has(failure(cluster, f"{line} --recovery-key bad"), "as the recovery key")
    has(failure(cluster, f"{line} --recovery-key a/data/key"), "a service can read")
    has(failure(cluster, "moat init --members 0", 2), "--members")
    has(failure(cluster, f"{line} --san x,y --peer-port 2379"), "--san x --san y")
    cluster.sh("test ! -e a")
    init, result = foreground(cluster, line)
    same((result["changed"], result["recovery_key_file"]), (True, "/home/ann/a/recovery.key"))
    same(cluster.sh("stat -c %a a/recovery.key"), "600\n")
    same(cluster.sh("grep -rl AGE-SECRET . || true"), "./a/recovery.key\n")  # files may vanish
    check("AGE-SECRET" not in init.log(), init.log())
    cluster.sh("for d in a/pki a/client .config/moat; do cmp a/ca/trust.pem $d/trust.pem || exit; done")
    cluster.stop(init)
    cluster.sh("mv a/recovery.key safe")
    init, again = foreground(cluster, line)
    same(again, {**result, "changed": False})
    check(not Path("/home/ann/a/recovery.key").exists(), "a second key")

    has(cluster.fails("moat leave --dir a --yes"), "last voter")
    cluster.sh("moat leave --dir a --yes --force && moat pki verify --dir a/ca && cp safe a/recovery.key")
    same(init.ends(), 0)
    init = cluster.start(f"script -qec '{line}' /dev/null").logs(RUNNING)
    check("a/recovery.key" in init.log() and "AGE-SECRET" not in init.log(), init.log())
    cluster.sh("cmp safe a/recovery.key.old && moat pki verify --dir a/ca.old")

    cluster.sh("moat leave --dir a --yes --force")
    cluster.init(2, "--client-port 4379 --peer-port 4380")
    cluster.start(f"moat join --dir a {cluster.tokens[0]}").logs("a/ca is kept as", RUNNING)


@both_routes("leave --force clears the rest of a cluster that has a dead member", tier="ci")
def dead_member(scratch):
    cluster = three(scratch)
    cluster.programs[1].kill()
    for name in "ac":
        has(cluster.sh(f"moat leave --dir {name} --force --yes"), f"member remove {name}")
    cluster.sh("test -s a/data/moat.old/db -a -s c/data/moat.old/db && moat pki verify --dir a/ca")


@both_routes("after leave, a restore finds the recovery key, and the revocations that the backup lacks",
             tier="ci",
             ssh_tier="ci")
def before_restore(scratch):
    cluster = Lost(scratch).found(options="")
    cluster.add_client("thief")
    cluster.sh("moat backup run --once && moat pki revoke thief && moat leave --dir old --force --yes")
    cluster.grow("moat init --dir old --restore bucket --key restore.key", "old")
    cluster.serves()
    cluster.refuses("thief")


@test("a member's repeated leave keeps another key in the default client directory", tier="ci")
def other_key(scratch):
    cluster = Local(scratch).form(1)
    cluster.enrol("--user app --read /a", "--dir app")
    cluster.sh("rm -r .config/moat && mv app .config/moat")
    for changed in (True, False):
        same(json.loads(cluster.sh("moat leave --force --yes -w json"))["changed"], changed)
    cluster.sh("test -s .config/moat/key.pem && moat leave --yes --dir .config/moat")
    cluster.sh("test ! -e .config/moat/key.pem")


@test("leave finishes inside a container, whose restarted command creates no new cluster", tier="ci")
def container(scratch):
    cluster = Local(scratch)
    line = "unshare --pid --kill-child moat init --members 1 --dir a"
    main = cluster.lab.start(line).logs(RUNNING)
    cluster.lab.sh(f"nsenter --pid=/proc/{main.process.pid}/ns/pid_for_children "
                   "moat leave --dir a --force --yes")
    same(main.ends(), 0)
    again = cluster.lab.start(line).logs("has left its cluster")
    same(again.ends(), 1)


@test("with -w json, a mistake in the command line of init, join or leave is JSON, and --follow reports once")
def json_forms(scratch):
    cluster = Local(scratch)
    for line, cause in (("init --bogus", "--bogus"), ("join --peer-port x", "--peer-port"),
                        ("leave --bogus", "--bogus"), ("pki recover --bogus", "--bogus"),
                        ("init --install-only --adopt", "no other option"),
                        ("init --restore s3://a/b --key k --revision 0", "at least 1")):
        has(failure(cluster, f"moat {line}", 2), cause)
    for flag in ("-wjson", "-w=json", "--write-out=json", "--write-out json"):
        has(cluster.lab.run(f"moat leave {flag} --bogus")[1], '"error"')
    same(cluster.lab.run("moat leave --dir json --bogus")[1], "")
    failure(cluster, "moat init --install-only")
    cluster.form(1)
    follower = cluster.start("moat join --renew --follow -w json").logs('"changed":false')
    cluster.stop(follower)


@both_routes("under systemd, init, join and leave print JSON, and change nothing when they are repeated",
             tier="ci", ssh_tier="ci", nat="star", nat_tier="ci")
def services(scratch):
    site = Site(scratch, "one", "two")

    def twice(host, line):
        first, second = (json.loads(site.sh(host, f"{line} -w json")) for _ in range(2))
        same((first["changed"], second["changed"], second["state"]), (True, False, first["state"]), line)
        return first

    init = "moat init --members 2 --no-wait"
    token, = twice("one", init)["tokens"]
    site.sh("one", "test -s /etc/moat/recovery.key && ! runuser -u moat cat /etc/moat/recovery.key")
    joined = twice("two", f"moat join {token}")
    same((joined["name"], joined["state"]), ("two", "voter"))
    own = ["https://127.0.0.1:2379"] if scratch.nat else []  # an outbound member's endpoint on its machine
    has(site.sh("one", "moat ctl member list") + str(own), joined["member_id"], *joined["endpoints"])
    for host, line in (("one", init), ("two", "moat join")):
        same(json.loads(site.sh(host, f"{line} -w json"))["changed"], False, line)
    twice("two", "moat leave --yes")
    same(roles(site.sh("one", "moat ctl member list -w json")), {"one": "voter"})
    site.sh("two", "! systemctl is-active moat && ! systemctl is-enabled moat-renew@root.timer")

    token, = tokens_in(site.sh("one", "moat invite --no-wait --user app --read /a"))
    same(twice("two", f"moat join {token}")["name"], "app")
    same(json.loads(site.sh("two", "moat join --renew -w json"))["changed"], False)
    twice("two", "moat leave --yes")
    has(site.run("two", "moat join --renew -w json")[1], '"error"')
    site.sh("two", "! grep -r 'PRIVATE KEY' ~ /etc/moat /var/lib/moat && moat init --members 1")
