"""moat ctl with API 2 beside the real etcdctl 3.4, each against a server of its own: equal in what
they print, in how they exit, and in the requests that they make."""

import os
import re
import signal
import socket
import subprocess
import time

from certificates import Certificates
from ctl_v2 import Nobody, ctl, start_etcd, start_moat
from harness import MOAT, check, free_port, has, peer, plain_environment, run, same, test, wait_for
from names import Names
from proxies import Mock
from sshlab import Lab

API2 = {**plain_environment(), "ETCDCTL_API": "2"}

# One command a line, its words as for a shell. Behind "<" stands standard input.
KEYS = r"""
ls
get
get /
get missing
set
set a
set a < "from a pipe\n"
set a 1
-o extended set a 2
-o json set a '<b> & "c" \ ü '
-o bogus set a 3
--output=extended get a
--debug get a --quorum --sort
--debug --no-sync get -q a
set a -5
set a -- --ttl
set -- -k -v
get -- -k
set a ''
set a 4 --swap-with-value 5
set a 4 --swap-with-index 1
set a 4
--debug set a '5 + 5' -swap-with-value=4
-o extended set a 6 --swap-with-index 10
--debug set 'd ü/x?y#z%41+&;' 1 --ttl 900
-o json get 'd ü/x?y#z%41+&;'
-o extended get 'd ü/x?y#z%41+&;'
set a/b 1
set / 1
set //x/./y/../z 1 --ttl -1
set x/_hidden 1
--debug mk a 1
mk m 1
-o json mk n 1 --ttl=900
--debug mk --in-order queue first
-o extended mk queue second --in-order --ttl 900
update missing 1
--debug update m 2
update x 1
--debug mkdir dir
mkdir dir
-o extended mkdir dir/in --ttl 900
setdir dir
setdir n
-o json setdir other
--debug updatedir dir --ttl 900
-o json updatedir dir
updatedir missing
get dir
ls --sort
--debug ls --sort -r -p /
ls a
ls other
ls missing
-o json ls --recursive --sort
-o extended ls dir
rm
rm dir
rm dir --dir
rmdir dir
rmdir dir/in
-o json rmdir dir
rmdir m
rm /
rm a --with-value 0
rm a --with-index 1
--debug rm a --with-value 6
--debug rm -r queue
-o extended rm x/z
-o extended rm x --recursive
watch
--debug watch a --after-index 1
-o extended watch a --after-index 2
-o json watch / -r --after-index 20
watch queue --recursive --after-index 1
exec-watch a
exec-watch --after-index 1 -r a -- ./no-such-program
exec-watch --after-index 1 -- no-such-program a
--version
-v
bogus
member bogus
help bogus
"""

ADMINISTRATION = r"""
--debug cluster-health
--debug member list
member list x
member add n
member add n nonsense
member add n http://127.0.0.1
member remove
member remove 1
member update 1
--debug member update 1 http://127.0.0.1:2,http://127.0.0.1:1
member update zz http://127.0.0.1:1
user list
role list
auth enable
auth enable x
auth disable
user add
user get nobody
user remove nobody
--debug user add ann:se:cret
user add bob < "pass word\n"
user add empty:
--debug role add reader
role add reader
role add root
role get nothing
role remove nothing
role grant reader
role grant reader --path pub
role grant reader --path /pub/*
role grant reader --path /pub/* --read --write
--debug role grant reader --path /pub/* --read
role grant reader --path /pub/* --read
role grant --rw -path /own reader
role grant reader --path /box --write
role grant nothing --path /box --write
--debug role revoke reader --path /own --write
role revoke reader --path /none --readwrite
role get reader
user grant ann
--debug user grant ann --roles reader
user grant ann --roles reader
user grant nobody --roles reader
user grant bob --roles reader --roles root
user get bob
--debug user revoke bob --roles root
user get ann
user add root:root
--debug user list
--debug auth enable
auth enable
user list
-u ann:se:cret user list
-u root:root role list
-u root:root user get root
-u root:root role revoke guest --path /* --rw
-u root:root set pub/a 1
get pub/a
-u ann:wrong get pub/a
-u ann:se:cret get pub/a
-u ann:se:cret set pub/a 2
--username bob get pub/a < "pass word\r\n"
--debug -u root user passwd bob < "root\nother\n"
-u bob:other get pub/a
member add n http://127.0.0.1:1
-u root:root user remove root
--debug -u root:root user remove bob
-u root:root role remove reader
-u root:root auth disable
member add n {peer}
--debug member add n http://127.0.0.1:1
"""

# Without a server.
ALONE = """
ls
--debug --no-sync get a
--no-sync mk a 1
--no-sync rm a
--no-sync watch a
cluster-health
member list
--no-sync member list
--no-sync member remove 1
--no-sync user list
"""

WRONG = """
--bogus ls
ls -rp
ls ---r
ls --recursive=x
set --ttl x a b
set --ttl
set -5 a
--timeout x ls
member --bogus
member list --bogus
"""


def words_of(line):
    """The words of a line of the scripts above, and its standard input."""
    line, _, given = line.partition(' < "')
    words = [a or b for a, b in re.findall(r"'([^']*)'|(\S+)", line)]
    return words, given[:-1].encode().decode("unicode_escape").encode()


def under_its_name(scratch):
    link = scratch.sub("etcdctl")
    if not os.path.exists(link):
        os.symlink(MOAT, link)
    return link


def real():
    return peer("etcd-3.4/etcdctl")


def outcome(program, server, line):
    """What a line did, without what differs from one server or moment to the next."""
    words, given = words_of(line.replace("{peer}", server.peer_url))
    patience = ["--timeout=30s", "--total-timeout=50s"]  # hashing passwords takes long on a busy machine
    done = subprocess.run([program, "--endpoints", server.url, *patience, *words], input=given, env=API2,
                          capture_output=True, timeout=60, check=False)
    texts = []
    for text in (done.stdout.decode(), done.stderr.decode()):
        text = text.replace(server.url, "URL").replace(server.peer_url, "PEER")
        text = re.sub(r"(?s)\nNAME:\n.*", "HELP", text)  # which has words of our own
        text = re.sub(r"stty: .*\n", "", text)
        text = re.sub(r'(?<=CLUSTER=")[^"]*', lambda m: ",".join(sorted(m[0].split(","))), text)
        text = re.sub(r"\b[0-9a-f]{12,16}\b", "ID", text)
        text = re.sub(r'"expiration":"[-0-9T:.Z]+"', "EXPIRATION", text)
        text = re.sub(r'(TTL: |"ttl":)[89]\d\d', r"\1SOME", text)
        texts.append(text.rstrip("\n") if "exec-watch" in words else text)
    return done.returncode, *texts


def compare(scratch, theirs, ours, script):
    differences = []
    for line in script.strip().splitlines():
        wanted = outcome(real(), theirs, line)
        found = outcome(under_its_name(scratch), ours, line)
        if found != wanted:
            differences.append(f"{line}\n  found  {found}\n  wanted {wanted}")
    check(not differences, "\n".join(differences))


@test("keys, directories and watches: each line prints and exits as etcdctl's", tier="ci")
def _(scratch):
    compare(scratch, start_etcd(scratch, "theirs"), start_etcd(scratch, "ours"), KEYS)


@test("members, users, roles and logins: each line prints and exits as etcdctl's", tier="soak")
def _(scratch):
    servers = [start_etcd(scratch, name) for name in ("theirs", "ours")]
    compare(scratch, *servers, ADMINISTRATION)


@test("the lines about keys do the same against moat as etcdctl's against etcd", tier="ci")
def _(scratch):
    compare(scratch, start_etcd(scratch, "theirs"), start_moat(scratch), KEYS)


@test("the lines about members, users and roles do the same against moat as etcdctl's against etcd",
      tier="ci")
def _(scratch):
    compare(scratch, start_etcd(scratch, "theirs"), start_moat(scratch), ADMINISTRATION)


@test("wrong options, a server that is not there or has no API 2: as etcdctl, and moat says more")
def _(scratch):
    nobody = Nobody()
    compare(scratch, nobody, nobody, ALONE + WRONG.lstrip())
    without = start_etcd(scratch, "etcd", "--enable-v2=false")
    compare(scratch, without, without, "ls\nset a 1\nmember list\ncluster-health")
    has(ctl("--endpoints", without.url, "ls", status=4), "moat: ", "--enable-v2")
    ours = scratch.server("--enable-v2=false")
    ours.start()
    has(ctl("--endpoints", ours.url, "ls", status=4), "moat: ", "--enable-v2")
    has(ctl("--endpoints", "ftp://127.0.0.1", "ls", status=1), 'protocol scheme "ftp"')


@test("--total-timeout 0 expires at once, as in etcdctl", tier="ci")
def _(scratch):
    # etcdctl sends the request anyway, and accepts a response that arrives before it checks the deadline.
    with socket.create_server(("127.0.0.1", 0)) as listener:
        silent = Nobody()
        silent.url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        for server in (start_etcd(scratch, "etcd"), start_moat(scratch)):
            for line in ("--total-timeout 0 get a", "--total-timeout 0 --no-sync get a"):
                same(outcome(under_its_name(scratch), server, line), outcome(real(), silent, line))


@test("a web server in the place of a member: as etcdctl, and moat says what it is")
def _(scratch):
    web = Mock(scratch)
    web.peer_url = web.url
    for status in (200, 404, 502):
        web.act = lambda request, s=status: request.answer("\n<html>hello</html>", s)
        compare(scratch, web, web, "--debug set a 1\nmember list\ncluster-health\nuser list\nauth enable")
        has(ctl("--endpoints", web.url, "ls", status=4), f"moat: the response is HTML (status {status})")

    def late_body(request):
        request.answer("", 502, **{"Content-Length": 6})
        time.sleep(0.1)
        request.wfile.write(b"<html>")

    web.act = late_body
    has(ctl("--endpoints", web.url, "--timeout", "30s", "--total-timeout", "60s", "ls", status=4),
        "moat: the response is HTML")


@test("help, completion and the manual name every command and option that etcdctl's help does", tier="ci")
def _(scratch):
    def names(program, path):
        text = run([program, *path, "--help"], env=API2)[1].decode()
        commands = text.partition("COMMANDS:\n")[2].partition("\n\n")[0]
        listed = text.partition("OPTIONS:")[2]
        options = re.findall(r"(?:^   |, )(--?[a-zA-Z][-a-z0-9]*)", listed, re.M)
        return re.findall(r"^   ([-a-z]+) ", commands, re.M), set(options)

    with open(os.path.join(os.path.dirname(__file__), "../../../man/moat-ctl-v2.1.md"),
              encoding="utf-8") as f:
        manual = f.read()
    with open(scratch.sub("completion"), "w", encoding="utf-8") as f:
        f.write(ctl("completion", "bash"))
    paths = [[]]
    for path in paths:
        commands, options = names(real(), path)
        found = names(under_its_name(scratch), path)
        same((found[0], options - found[1]), (commands, set()), path)
        paths += [[*path, command] for command in commands]
        same(found[1] - {"--help", "-h"} - set(re.findall(r"(?<![\w-])-[\w-]+", manual)), set(), path)
        if not commands:
            check(re.search(f"`{' '.join(path)}[` ]", manual), f"the man page lacks {path}")
        long = sorted(option for option in options if option.startswith("--"))
        for begun, wanted in (("", commands), ("--", long)):
            script = f""". {scratch.sub('completion')}
                COMP_WORDS=(etcdctl {' '.join(path)} '{begun}') COMP_CWORD={len(path) + 1}
                $(complete -p etcdctl | sed 's/.*-F //; s/ .*//') etcdctl; echo ${{COMPREPLY[*]}}"""
            offered = run(["bash", "-c", script])[1].decode().split()
            same([offered.count(word) for word in wanted], [1] * len(wanted), f"{path} {offered}")
    check(len(paths) > 30, paths)


@test("without ETCDCTL_API, only what API 3 does not have selects API 2; variables count")
def _(scratch):
    server = start_etcd(scratch, "etcd")
    at = ["--endpoints", server.url]
    nobody = Nobody()
    same(ctl(*at, "set", "k", "two") + ctl(*at, "put", "k", "three"), "two\nOK\n")
    for words in (["get", "k"], ["ge", "k"], ["get", "k", "-w", "simple"], ["--hex=0", "get", "k"]):
        same(ctl(*at, *words, ETCDCTL_API=""), "k\nthree\n", words)
    for words in (["get", "k", "--quorum"], ["--no-sync", "get", "k"], ["-o=simple", "get", "k"]):
        same(ctl(*at, *words), "two\n", words)
    same(ctl(*at, "get", "k", ETCDCTL_API="2"), "two\n")
    same(ctl(*at, "put", "ls", "--", "--sort") + ctl(*at, "get", "ls"), "OK\nls\n--sort\n")
    has(ctl(*at, "get", "k", "--prefix", "--sort", status=1), "unknown flag: --sort")
    has(ctl(*at, "ls", status=1, ETCDCTL_API="3"), 'unknown command "ls"')
    has(ctl(*at, "role", "grant", "r", "read", "k", status=1), "etcdserver: role name not found")
    has(ctl(*at, "role", "grant", "r", "--read", "--path", "/k", status=1), "auth: Role r")
    has(ctl(*at, "user", "remove", "u", status=1), "auth: User u")
    has(ctl(*at, "exec-watch", "--after-index=1", "k", "--", "./lost", "-r", status=1), "./lost")
    has(ctl("help", "ls"), "moat ctl ls - ")
    same(ctl("set", "k", "behind", *at, ETCDCTL_ENDPOINTS=nobody.url), "behind\n")
    for name in ("ETCDCTL_ENDPOINTS", "ETCDCTL_ENDPOINT", "ETCDCTL_PEERS"):
        same(ctl("ls", **{name: f"{nobody.url}, {server.url[7:]}"}), "/k\n", name)
    same(ctl("-C", nobody.url, "ls", ETCDCTL_ENDPOINT=server.url), "/k\n")


@test("a write passes a dead endpoint, but is not sent again after one that may have seen it")
def _(scratch):
    server = start_etcd(scratch, "etcd")
    mute = Nobody()
    both = ["--no-sync", "--total-timeout=60s", "--endpoints", f"{mute.url},{server.url}"]
    same(ctl(*both, "--timeout=30s", "mk", "--in-order", "q", "1"), "1\n")
    mute.socket.listen()
    has(ctl(*both, "mk", "--in-order", "q", "2", status=4), "exceeded header timeout",
        "a server may have applied it")
    same(len(ctl("--endpoints", server.url, "ls", "q").split()), 1)


@test("watch --forever and exec-watch follow changes, and SIGINT ends them with 0")
def _(scratch):
    server = start_etcd(scratch, "etcd")
    at = ["--endpoints", server.url]
    first = re.search(r"Index: (\d+)", ctl(*at, "-o", "extended", "set", "d/old", "0"))[1]
    tell = ("echo $ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_MODIFIED_INDEX "
            '"$ETCD_WATCH_VALUE" $(cat)')
    lines = [["watch", "-f", "-r", "--after-index", first, "d"],
             ["exec-watch", "--after-index", first, "-r", "d", "--", "sh", "-c", tell],
             ["cluster-health", "-f"]]
    started = []
    try:
        for program in (real(), under_its_name(scratch)):
            for words in lines:
                path = scratch.sub(f"out{len(started)}")
                with open(path, "wb") as out:
                    process = subprocess.Popen(  # pylint: disable=consider-using-with
                        [program, *at, *words], stdout=out, stderr=out, env=API2)
                started.append((process, path))
        for words in (["set", "d/a", "1 2"], ["mkdir", "d/sub"], ["update", "d/a", "3"],
                      ["set", "d/short", "4", "--ttl", "1"], ["rm", "d/a"]):
            ctl(*at, *words)

        def printed(i):
            with open(started[i][1], encoding="utf-8") as f:
                return f.read().splitlines()

        counts = [10, 6, 5] * 2
        wait_for(lambda: all(len(printed(i)) >= n for i, n in enumerate(counts)), 30, "changes")
        for process, _ in started:
            process.send_signal(signal.SIGINT)
            same(process.wait(30), 0)
        same(printed(3), printed(0))
        same(sorted(printed(4)), sorted(printed(1)))
        same(printed(5)[:5], printed(2)[:5])
    finally:
        for process, _ in started:
            process.kill()


@test("F1, F2: cluster-health over TLS at 0.0.0.0, with options or variables; degraded is 5")
def _(scratch):
    made = Certificates(scratch)
    made.sign("server", "IP:127.0.0.1,IP:0.0.0.0,DNS:one.test")
    ports = [free_port(), free_port()]
    urls = [f"https://127.0.0.1:{port}" for port in ports]
    files = {"ca-file": made.file("ca.pem"), "cert-file": made.file("client.pem"),
             "key-file": made.file("client.key")}
    flags = [f"--{name}={path}" for name, path in files.items()]
    server = start_etcd(scratch, "etcd")
    server.kill()
    server.flags += ["--listen-client-urls", f"{urls[0]},{server.url}", "--advertise-client-urls",
                     urls[0], *made.pair(), "--client-cert-auth", "--trusted-ca-file",
                     files["ca-file"], "--strict-reconfig-check=false"]
    server.start()
    plain, server.url = server.url, f"https://0.0.0.0:{ports[0]}"
    has(ctl("--endpoints", server.url, *flags, "cluster-health"),
        f"is healthy: got healthy result from {urls[0]}\ncluster is healthy\n")
    variables = {"ETCDCTL_" + name.upper().replace("-", "_"): path for name, path in files.items()}
    same(ctl("--endpoints", server.url, "set", "a", "1", **variables), "1\n")
    same(ctl("--endpoints", plain, "ls", **variables), "/a\n")
    has(ctl("--endpoints", plain, "ls", status=4), "certificate is not trusted")
    has(ctl("--endpoints", urls[0], flags[0], "cluster-health", status=4),
        "failed to list members", "bad certificate")
    has(ctl("--endpoints", urls[0], "--ca-file=lost", "ls", status=1), "lost")
    has(ctl("--endpoints", plain, "cluster-health", status=5), "are all unreachable",
        "cluster is unavailable")
    ctl("--endpoints", urls[0], *flags, "member", "add", "n", urls[1])
    found = ctl("--endpoints", urls[0], *flags, "--total-timeout=60s", "cluster-health", status=5)
    has(found, "is unreachable: no available published client urls")
    check(re.search("cluster is (degraded|unavailable)", found), found)


@test("--discovery-srv finds what etcdctl finds, and wants the domain in the certificate")
def _(scratch):
    made = Certificates(scratch)
    made.sign("server", "DNS:one.test")
    server = start_etcd(scratch, "etcd")
    server.kill()
    port = free_port()
    server.flags += ["--listen-client-urls", f"https://127.0.0.1:{port},{server.url}", *made.pair()]
    server.start()
    secure = {"SRV": [(10, 0, port, "etcd1.one.test")]}
    plain = {"SRV": [(10, 0, int(server.url.rsplit(":", 1)[1]), "etcd1.one.test")]}
    Names(scratch, {"_etcd-client-ssl._tcp.one.test": secure, "_etcd-client._tcp.one.test": plain,
                    "_etcd-client-ssl._tcp.other.test": secure, "_etcd-client._tcp.two.test": plain,
                    "etcd1.one.test": {"A": ["127.0.0.1"]}})
    trust = f"--no-sync --ca-file {made.file('ca.pem')}"
    compare(scratch, Nobody(), Nobody(), f"""
{trust} --debug -D one.test get /
{trust} --debug -D two.test --insecure-discovery get /
-D missing.test ls""")
    has(ctl(*trust.split(), "ls", status=4, ETCDCTL_DISCOVERY_SRV="other.test"), "mismatch")


@test("API 2 goes through --ssh-url, the endpoints that the cluster names too")
def _(scratch):
    lab = Lab(scratch, "ann", "etcd")
    lab.authorize("etcd", lab.key("ann"), 'permitopen="localhost:2379"')
    lab.sshd()
    lab.start("/run/lab/peers/etcd-3.4/etcd --enable-v2", "etcd").logs("ready to serve client requests")
    through = "moat ctl --ssh-url=etcd@etcdserver --endpoints http://localhost:2379"
    same(lab.sh(f"{through} set a b", "ann"), "b\n")
    has(lab.sh(f"{through} cluster-health", "ann"), "cluster is healthy")
    same(lab.run("moat ctl ls", "ann", ETCDCTL_SSH_URL="etcd@etcdserver")[:2], (0, "/a\n"))
    status, _, err = lab.run(through.replace("2379", "2380") + " ls", "ann")
    has(err, "administratively prohibited")
    same(status, 2)


@test("backup of a running and of a killed server starts as a new cluster, with all the data")
def _(scratch):
    wal = ["--wal-dir", scratch.sub("wal")]
    server = scratch.server(*wal)
    other = scratch.server("--initial-cluster-token=other", data="other", log="other.log")
    server.start()
    other.start()
    at = ["--endpoints", server.url]
    ctl(*at, "put", "k", "first")
    backup = ["backup", "--data-dir", server.data, *wal, "--backup-dir"]
    has(ctl("--endpoints", other.url, *backup, scratch.sub("no"), status=1), "a different cluster")
    has(ctl(*backup, scratch.sub("no"), status=1), "stop it, or give its URL with --endpoints")
    ctl(*at, *backup, scratch.sub("hot"), ETCD_WAL_DIR=wal[1])
    ctl(*at, "put", "k", "last")
    old = re.search(r'"cluster_id":\d+', ctl(*at, "get", "k", "-w", "json"))[0]
    ctl(*at, "member", "add", "n", "--peer-urls", Nobody().url)
    server.kill()
    ctl(*backup, scratch.sub("cold"), "--with-v3")
    ctl(*backup, scratch.sub("apart"), "--backup-wal-dir", scratch.sub("apart-wal"))
    has(ctl(*backup, scratch.sub("cold"), status=1), "is not empty")
    has(ctl(*backup, server.data, status=1), "is not empty")
    has(ctl(*backup[:3], "--backup-dir", scratch.sub("no"), status=1), "--wal-dir")
    has(ctl("backup", status=1), "--data-dir and --backup-dir")
    for name, flags, value in (("hot", ["--force-new-cluster"], "first"),
                               ("cold", ["--force-new-cluster"], "last"),
                               ("apart", ["--wal-dir", scratch.sub("apart-wal")], "last")):
        same(os.listdir(scratch.sub(name)), ["moat"])
        copy = scratch.server(*flags, data=name, log=name + ".log")
        copy.start()
        at = ["--endpoints", copy.url, "--command-timeout=60s"]
        same(ctl(*at, "get", "k"), f"k\n{value}\n", name)
        same(ctl(*at, "put", "new", "1"), "OK\n")
        same(len(ctl(*at, "member", "list").splitlines()), 1)
        check(old not in ctl(*at, "get", "k", "-w", "json"), name, "is of the old cluster")
