"""moat init and moat join as an ordinary user, with all members on one machine."""

import json
import os
import re
import select
import socket
from pathlib import Path

from data_files import contents
from harness import (WAIT_S, check, has, optional, same, terminal_or_leave_out, test, wait_for,
                     without_sanitizers)
from invited import CA, STATE, Local, suggested, tokens_of
from preload import needs_preload
from processes import readable_pages
from sshlab import Lab

RUNNING = "The server runs until"


def listed(cluster):
    members = json.loads(cluster.sh("moat ctl member list -w json"))["members"]
    return sorted((m["name"], *m["peerURLs"], *m["clientURLs"]) for m in members)


def files(*directories):
    return {str(path): contents(path) for directory in directories
            for path in Path(directory).rglob("*") if path.is_file()}


@test("init shows no secret key on a terminal, and a v2 command is then answered with the v3 command")
def first_steps(scratch):
    terminal_or_leave_out()
    lab = Lab(scratch, "ann")
    ours, theirs = os.openpty()
    os.fchown(theirs, lab.uids["ann"], -1)
    lab.start(f"moat init --members 1 >{os.ttyname(theirs)} 2>&1", "ann")
    shown = ""
    while RUNNING not in shown:
        check(select.select([ours], [], [], WAIT_S)[0], shown)
        shown += os.read(ours, 1000).decode()
    check("recovery.key" in shown and "AGE-SECRET" not in shown, shown)
    for v2, v3 in [("ls", "get --prefix --keys-only /"), ("set a 'b c'", "put KEY VALUE"), ("rm a", "del a"),
                   ("cluster-health", "endpoint health --cluster"), ("mkdir d", "--help")]:
        said = lab.sh(f"! moat ctl {v2} 2>&1", "ann")
        has(said, "ran as a v2 command", f"\n  moat ctl {v3}\n")
        check("use https://" not in said, said)
        lab.sh("moat ctl " + v3, "ann")
    has(lab.sh("! moat ctl --endpoint https://127.0.0.1:2379 get a 2>&1", "ann"), "Did you mean --endpoints?")
    os.close(ours)
    os.close(theirs)


@test("three commands without flags give a secure cluster, and the same commands start it again")
def three_members(scratch):
    cluster = Local(scratch).form()
    names = [name for name, *_ in listed(cluster)]
    same(listed(cluster), [(names[0] + suffix, f"https://127.0.0.1:{port + 1}", f"https://127.0.0.1:{port}")
                           for suffix, port in (("", 2379), ("-2", 22379), ("-3", 32379))])
    same(set(cluster.roles().values()), {"voter"})
    has(cluster.sh("moat ctl auth status"), "Status: true")
    cluster.sh("moat ctl put a 1 && moat ctl endpoint health --cluster && moat doctor")
    same(cluster.sh('eval "$(moat ctl env)"; /run/lab/peers/etcd-3.4/etcdctl get a'), "a\n1\n")
    own = "--cacert .config/moat/servers.pem --cert .config/moat/cert.pem --key .config/moat/key.pem"
    for port in (2379, 22379, 32379):
        url = f"https://127.0.0.1:{port}"
        has(cluster.sh(f"curl -sS {own} {url}/v3/kv/range -d '{{\"key\":\"YQ==\"}}'"), "MQ==")
        for refused in (f"-k {url}/version", f"http://127.0.0.1:{port}/version", f"{own} {url}/v2/keys",
                        f"{own} https://127.0.0.1:{port + 1}/version"):
            check(cluster.lab.run(f"curl -sf {refused}", "ann")[0] != 0, refused)
    same(cluster.sh(f"sed -sn '1,/ready to serve/{{/ warn /p}}' {STATE}/*/moat.log"), "")
    for program in cluster.programs:
        check(len(program.log().splitlines()) < 25, program.log())

    first = list(cluster.programs)
    cluster.stop(*first)
    same(cluster.sh("ss -Hltn"), "")
    for again in [cluster.start(program.line) for program in reversed(first)]:
        again.logs(RUNNING)
    same(cluster.sh("moat ctl --command-timeout 30s get a"), "a\n1\n")
    same(len(listed(cluster)), 3)

    has(cluster.fails("moat init"), "already running", "moat invite --member")
    cluster.stop(*cluster.programs[3:])
    said = cluster.fails("moat join")
    has(said, "several members")
    starts = [f"moat {word} --dir {STATE}/{name}" for word, name in zip(("init", "join", "join"), names)]
    same(suggested(said), starts)
    has(cluster.fails(f"moat join --dir {STATE}/{names[0]}"), starts[0])
    has(cluster.fails(f"moat init --dir {STATE}/{names[1]}"), starts[1])
    for line in (*starts[:2], "moat join"):
        cluster.start(line).logs(RUNNING)
    cluster.sh("moat ctl --command-timeout 30s endpoint health --cluster")
    for directory in ("/home/ann", f"{STATE}/{names[0]}"):
        has(cluster.fails(f"ETCD_DATA_DIR={directory} moat server"), "holds the cluster member", starts[0])
        check(not os.path.exists(f"{directory}/moat"), directory)
    same(cluster.lab.run("moat join --dir new", "ann")[0], 2)


@test("init opens no port until its data has authentication enabled")
def no_open_port(scratch):
    """The server's process is killed when it would execute the server, and is then started by hand."""
    cluster = Local(scratch)
    cluster.lab.needs("strace")
    strace = "strace -f -qq -yy -o trace -e trace=listen,execve -e inject=execve:signal=KILL"
    has(cluster.fails(f"{strace} moat init --members 1 --dir d"), "the server did not start")
    listeners = re.findall(r"listen\(\d+<(\w+)", cluster.sh("cat trace"))
    same(set(listeners), {"UNIX"})
    cluster.start("moat server --config-file d/moat.yaml").logs("put hello world")
    has(cluster.sh("MOAT_CLIENT_DIR=d/client moat ctl auth status"), "Status: true")


@test("the CA's keys are in no member's files, memory or snapshot, and no key is readable by others",
      tier="ci")
def keys_stay(scratch):
    cluster = Local(scratch).form()
    cluster.sh("moat ctl --endpoints https://127.0.0.1:2379 snapshot save snapshot.db")
    secrets = []
    for path in Path(CA).glob("ca/*/key.pem"):
        text = cluster.sh(f"openssl pkey -in {path} -noout -text")
        secrets += [bytes.fromhex(re.sub(r"\W", "", re.search(r"priv:(.*?)pub:", text, re.S)[1])),
                    path.read_bytes().splitlines()[1]]
    same(len(secrets), 4)
    secrets += [secret[::-1] for secret in secrets]  # as OpenSSL keeps numbers
    places = {path: data for path, data in files("/home/ann").items() if not path.startswith(CA)}
    for pid in Path(f"/proc/{cluster.programs[0].process.pid}/task").glob("*/children"):
        for child in pid.read_text("ascii").split():
            places[f"the memory of {child}"] = memory_of(child)
    check(any(name.startswith("the memory") for name in places))
    for name, data in places.items():
        check(not any(secret in data for secret in secrets), "a CA's key is in", name)
        if b"PRIVATE KEY" in data and os.path.exists(name):
            same(os.stat(name).st_mode & 0o077, 0, name)
    keys = [data for path, data in files(STATE).items() if path.endswith("/pki/key.pem")]
    same(len(set(keys)), 3)
    check(not set(keys) & set(files(CA).values()), "a member's key is in the CA directory")


def memory_of(pid):
    data = bytearray()
    maps = Path(f"/proc/{pid}/maps").read_text("utf-8")
    without_sanitizers("search memory")
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for start, end in re.findall(r"^(\w+)-(\w+) rw-p", maps, re.M):
            if int(end, 16) - int(start, 16) <= 64 << 20:
                data += readable_pages(memory, int(start, 16), int(end, 16))
    return data


@test("joins at the same moment with --dir and no other flag get their own names and ports", tier="ci")
def own_directories(scratch):
    cluster = Local(scratch)
    init = cluster.init(options="--dir 'one: [1]'")
    joins = [cluster.start(f"moat join --dir d{i} {token}") for i, token in enumerate(cluster.tokens)]
    for program in [*joins, init]:
        program.logs(RUNNING)
    same(len({member[0] for member in listed(cluster)}), 3)
    same(sorted(member[1][-6:] for member in listed(cluster)), ["1:2380", ":22380", ":32380"])
    check(os.path.exists("/home/ann/one: [1]/ca/record") and not os.path.exists(CA))

    has(cluster.fails("moat init --dir 'one: [1]'"), "already running in /home/ann/one: [1]")
    other = cluster.start("moat init --members 1 --dir other --client-port 4379 --peer-port 4380")
    export, = suggested(other.logs(RUNNING).log(), "export ")
    same(len(cluster.sh(f"{export}; moat ctl member list").splitlines()), 1)
    same(len(listed(cluster)), 3)

    cluster.enrol("--user app --write '/app/*'", "--dir app")
    foreign = [cluster.invite(f"--ca-dir other/ca {terms}") for terms in ("--member", "--user app --root")]
    kept = ("/home/ann/app", "/home/ann/d0/pki", "/home/ann/d0/client")
    has(cluster.fails(f"moat join --dir d0 {foreign[0]}"), "another cluster", "still unused")
    cluster.stop(joins[0])
    before = files(*kept), Path("/home/ann/d0/setup.json").read_bytes()
    for line in (f"--dir d0 {foreign[0]}", foreign[0], f"--dir app {foreign[1]}", foreign[1]):
        has(cluster.fails(f"moat join {line}"), "another cluster")
    same((files(*kept), Path("/home/ann/d0/setup.json").read_bytes()), before)
    cluster.sh(f"moat join --dir second {foreign[1]}")


@test("a port in use is named with its process before the token is used, and the offered command works")
def port_in_use(scratch):
    cluster = Local(scratch)
    squatter = cluster.start("python3 -m http.server --bind 127.0.0.1 2380")
    wait_for(lambda: ":2380" in cluster.sh("ss -Hltn"), 30, "the other program")
    said = cluster.fails("moat init --members 2")
    has(said, f"the peer port 127.0.0.1:2380 is already in use by python3 (pid {squatter.process.pid})")
    same(files("/home/ann"), {})
    init = cluster.start(suggested(said)[0])
    token, = tokens_of(init, 1)
    with socket.create_server(("127.0.0.1", 32379)):
        said = cluster.fails(f"moat join {token}")
        has(said, "the client port 127.0.0.1:32379 is already in use")
        cluster.start(suggested(said)[0]).logs("is a voter")
    init.logs("2 voters")


@test("tokens that are truncated, used or of the wrong kind are refused with the cause, and write nothing")
def bad_tokens(scratch):
    without_sanitizers("fake the clock")
    cluster = Local(scratch)
    cluster.init(2)
    member, user = cluster.tokens[0], cluster.invite("--user app --write '/app/*'")
    for line, cause in ((f"moat join --dir new {member[:-40]}", "truncated"),
                        ("moat join --dir new - </dev/null", "token"),
                        (f"moat join --dir new --owner ann {member}", "--owner is for a client"),
                        (f"moat join --dir 'new #1' {member}", "a server cannot use"),
                        ("moat init --dir new --client-port 4379 --peer-port 4380 --ssh-url a@%p", "%p"),
                        (f"moat join --dir new --name b {user}", 'this token enrols the client "app"'),
                        (f"moat join --dir .config/moat {member}", "is a client directory"),
                        (f"moat join --dir $(dirname {STATE}/*/pki) {user}", "a server's directory"),
                        (f"moat join {user}", 'the key of the user "root"'),
                        (f"moat join --dir /etc/new {member}", "permission denied"),
                        (f"moat join --dir /etc/new {user}", "The token is still unused"),
                        (f"moat join --dir new --name 'a b' {member}", "not a valid name"),
                        (f"moat join --dir new --address 10.9.9.9 {member}", "not an address of this"),
                        (f"moat join --dir new --address https://a:1 {member}", "without a scheme"),
                        (f"moat join --dir new --peer-port 70000 {member}", "between 1 and 65535"),
                        (f"faketime -f +1h moat join --dir new {user}", "clock")):
        if cause == "clock" and not optional(needs_preload):
            continue
        has(cluster.fails(line), cause)
        check(not os.path.exists("/home/ann/new"), line)

    same(suggested(cluster.fails(f"cd / && moat join --dir /data {member}")), [f"moat join {member}"])
    check("MOAT_CLIENT_DIR" not in cluster.fails(f"moat join {user}"), "two different fixes are offered")
    bound = cluster.invite("--member --host 10.9.9.9")
    said = cluster.fails(f"moat join --dir new {bound}")
    has(said, "only for the host 10.9.9.9")
    check("--address" not in said, said)
    has(cluster.sh("moat invite --no-wait --user b --write /b/ 2>&1"), "use --write '/b/*'")

    wrapped = "\ufeffmoat join " + "\r\n".join(re.findall(".{1,72}", user)) + " \r\n\r\n"
    printed = cluster.sh("moat join --dir app -", said=wrapped)
    has(printed, "/home/ann/app", "etcd3:", "crontab")
    cluster.sh(re.search(r"Try it: +(.*)", printed)[1])
    cluster.sh("MOAT_CLIENT_DIR=app moat ctl put /app/a 1")
    before = files("/home/ann/app")
    same(cluster.sh(f"moat join --dir app {user}"), printed)
    same(files("/home/ann/app"), before)
    cluster.start(f"moat join {member}").logs("is a voter")
    for token in (member, user):
        has(cluster.fails(f"moat join --dir new {token}"), "used", "moat invite")
    same(len(listed(cluster)), 2)


@test("a token that has expired or is from another cluster is refused, and init then offers new ones",
      tier="ci")
def stale_tokens(scratch):
    cluster = Local(scratch)
    init = cluster.init(2, "--valid 2s").logs("expired before it was used", RUNNING)
    has(cluster.fails(f"moat join {cluster.tokens[0]}"), "expired", "moat invite")
    cluster.stop(init)
    init = cluster.init(2)
    cluster.stop(init)
    has(cluster.fails(f"moat join {cluster.tokens[0]}"), "127.0.0.1:2379", "refused")
    other = cluster.start("moat init --members 1 --dir other").logs(RUNNING)
    has(cluster.fails(f"moat join {cluster.tokens[0]}"), "another cluster")
    cluster.stop(other)
    cluster.start(init.line).logs(cluster.tokens[0])
    cluster.start(f"moat join {cluster.tokens[0]}").logs("is a voter")
    cluster.start(f"moat join {cluster.invite('--member --standby')}").logs("stays a standby", RUNNING)
    same(sorted(cluster.roles().values()), ["learner", "voter", "voter"])


@test("existing files and data are kept and refused, and --adopt keeps a single server's data", tier="ci")
def existing(scratch):
    cluster = Local(scratch)
    old = cluster.start("moat server --data-dir d/data").logs("ready to serve")
    cluster.sh("moat ctl put a 1 && moat ctl user add al:pw")
    cluster.sh("moat ctl user add root:pw && moat ctl auth enable")
    has(cluster.fails("moat init --dir d"), "a server is already running", f"pid {old.process.pid}")
    cluster.stop(old)
    has(cluster.fails("moat init --dir d --adopt"), "while its authentication is enabled", "auth disable")
    old = cluster.start(old.line).logs("ready to serve")
    cluster.sh("moat ctl --user root:pw auth disable")
    cluster.stop(old)
    for path in ("d/moat.yaml", "d/pki/key.pem"):
        cluster.sh(f"mkdir -p d/pki; echo 'name: mine' >{path}")
        said = cluster.fails("moat init --dir d")
        has(said, "is not overwritten")
        cluster.sh(suggested(said, "mv ")[0])
    same(cluster.sh("cat d/moat.yaml.old d/pki.old/key.pem"), "name: mine\n" * 2)
    said = cluster.fails("moat init --dir d")
    has(said, "/home/ann/d/data already contains data")
    init = cluster.start(suggested(said)[0])
    for program in [*(cluster.start(f"moat join {token}") for token in tokens_of(init, 2)), init]:
        program.logs(RUNNING)
    same(cluster.sh("moat ctl --endpoints https://127.0.0.1:32379 get a"), "a\n1\n")
    has(cluster.sh("moat ctl user list; moat ctl auth status"), "al\n", "Status: true")
    cluster.sh("moat doctor")


@test("etcd's data is refused with a command that converts and adopts it")
def etcd_data(scratch):
    cluster = Local(scratch)
    etcd = cluster.start("/run/lab/peers/etcd-3.4/etcd --data-dir d/data").logs("ready to serve")
    cluster.sh("moat ctl put a 1")
    etcd.process.terminate()
    etcd.ends()
    convert, adopt = suggested(cluster.fails("moat init --members 2 --dir d"))[0].split(" && ")
    cluster.sh(convert)
    init = cluster.start(adopt)
    cluster.start(f"moat join {tokens_of(init, 1)[0]}").logs("is a voter")
    same(cluster.sh("moat ctl --endpoints https://127.0.0.1:22379 get a"), "a\n1\n")


@test("a member that has lost only its database is started by its usual command, and repairs it", tier="ci")
def lost_database(scratch):
    cluster = Local(scratch).form()
    cluster.sh("moat ctl put a 1")
    for lost in cluster.programs[1], cluster.programs[0]:
        name = re.search(r"^(\S+) (is serving|has started)", lost.log(), re.M)[1]
        cluster.stop(lost)
        cluster.sh(f"rm {STATE}/{name}/data/moat/db")
        cluster.start(lost.line).logs("is serving")
    cluster.sh("moat ctl endpoint health --cluster")
    same(cluster.sh("moat ctl get a"), "a\n1\n")


@test("a member that has lost its data does not start empty, and is replaced in its own directory", tier="ci")
def lost_data(scratch):
    cluster = Local(scratch).form()
    cluster.sh("moat ctl put a 1")
    before = listed(cluster)
    for lost in cluster.programs[1], cluster.programs[0]:
        name = re.search(r"^(\S+) (is serving|has started)", lost.log(), re.M)[1]
        cluster.stop(lost)
        cluster.sh(f"rm -r {STATE}/{name}/data")
        said = cluster.fails(lost.line)
        has(said, "has no data")
        invite = cluster.start(suggested(said)[0])
        cluster.start(f"moat join {tokens_of(invite, 1)[0]}").logs(f"{name} is a voter")
        same(invite.ends(), 0, invite.log())
        same(listed(cluster), before)
    cluster.sh("moat ctl endpoint health --cluster")
    same(cluster.sh("moat ctl get a"), "a\n1\n")

    removed = cluster.programs[2]
    name = re.search(r"^(\S+) has started", removed.log(), re.M)[1]
    cluster.stop(removed)
    invite = cluster.start(f"moat invite --member --replace {name}")
    token, = tokens_of(invite, 1)
    has(cluster.fails(removed.line), f"the member {name} was removed", "moat invite --member")
    cluster.start(f"moat join {token}").logs(f"{name} is a voter")


@test("a finished member refuses other flags and a second cluster's files are not overwritten")
def other_flags(scratch):
    cluster = Local(scratch)
    cluster.stop(cluster.init(1).logs(RUNNING))
    before = files(CA, "/home/ann/.config")
    for flag in ("--peer-port 4380", "--members 3", "--address localhost --client-port 4379"):
        has(cluster.fails(f"moat init {flag}"), "already", "To continue with that")
    said = cluster.fails("moat init --dir d --ca-dir .config")
    has(said, "contains other files", "--ca-dir /home/ann/.config/moat-ca")
    has(cluster.fails("moat init --name second"), "already holds the CA of a cluster")
    has(cluster.fails("moat init --name second --ca-dir ca2"), "of another cluster", "MOAT_CLIENT_DIR")
    same(files(CA, "/home/ann/.config"), before)


@test("a server that cannot start shows its log, and a server's exit status becomes the command's", tier="ci")
def server_fails(scratch):
    cluster = Local(scratch)
    init = cluster.init(1, "--dir d").logs(RUNNING)
    os.kill(int(Path(f"/proc/{init.process.pid}/task/{init.process.pid}/children").read_text("ascii")), 9)
    same(init.ends(), 137)
    init.logs("killed with SIGKILL")
    with socket.create_server(("127.0.0.1", 2379)):
        has(cluster.fails(init.line), "did not start", "the port is in use", "/home/ann/d/moat.log")
    again = cluster.start(init.line).logs(RUNNING)
    os.rename("/home/ann/d/ca", "/home/ann/moved")
    again.logs("Warning: ")
    cluster.stop(again)
    check(not os.path.exists("/home/ann/d/ca"), "the CA directory was created again")
    cluster.start("moat server --config-file d/moat.yaml")
    wait_for(lambda: ":2379" in cluster.sh("ss -Hltn"), 30, "the server")
    has(cluster.fails(init.line), "is already running on /home/ann/d/data")


@test("a full disk is found before the token is used")
def full_disk(scratch):
    cluster = Local(scratch)
    cluster.init(2)
    cluster.lab.sh("mkdir /home/small && mount -t tmpfs -o size=20m,mode=777 none /home/small")
    for line in ("moat init --client-port 4379 --peer-port 4380", f"moat join {cluster.tokens[0]}"):
        has(cluster.fails(f"{line} --dir /home/small/d"), "no space left", "MiB are free")
    same(os.listdir("/home/small"), [])
    cluster.start(f"moat join {cluster.tokens[0]}").logs("is a voter")


@test("with a passphrase the CA's keys are encrypted, and a finished member starts without it", tier="ci")
def passphrase(scratch):
    cluster = Local(scratch)
    cluster.sh("echo 'correct horse' >phrase")
    cluster.form(1, "--passphrase-file phrase --ca-dir stick")
    for path in Path("/home/ann/stick").glob("ca/*/key.pem"):
        has(path.read_text("ascii"), "ENCRYPTED")
    cluster.stop(cluster.programs[0])
    cluster.start("moat init").logs("moat pki attend", RUNNING)
    cluster.sh("moat ctl --command-timeout 30s get a")


@test("a cluster that was switched off for 400 days comes back by itself", tier="ci")
def long_downtime(scratch):
    cluster = Local(scratch).form()
    cluster.lab.needs("faketime")
    cluster.enrol("--user app --write '/app/*'", "--dir app")
    cluster.sh("moat ctl put /app/a 1")
    first = list(cluster.programs)
    cluster.stop(*first)
    old = Path("/home/ann/app/cert.pem").read_text("ascii")
    later = "faketime -m --exclude-monotonic -f +400d"
    for again in [cluster.start(f"{later} {program.line}") for program in first]:
        again.logs(RUNNING)
    for directory in (".config/moat", "app"):
        same(cluster.sh(f"MOAT_CLIENT_DIR={directory} {later} moat ctl --command-timeout 30s get /app/a"),
             "/app/a\n1\n")

    def renewed():
        cluster.lab.run(f"{later} moat join --renew", "ann")
        return Path("/home/ann/app/cert.pem").read_text("ascii") != old

    wait_for(renewed, 30, "the client's renewed certificate")
    cluster.sh(f"{later} moat ctl endpoint health --cluster")
