"""The symptoms of docs/howto/troubleshooting.md occur as quoted, and its cures work as written."""

import re

from backup_howto import follow, names_and_paths
from degraded import Degraded
from diagnosis import environment
from harness import check, has, peer, run, same, test, wait_for
from hosts import Site
from howto import CHECKOUT, Shell, blocks
from sshlab import WAIT_S, Lab

PAGE = "docs/howto/troubleshooting.md"
SALVAGE = "Salvage the data"
CONFIG = "/etc/moat/moat.yaml"
DATA = "/var/lib/moat/moat"
MEMBERS = "etcd-1", "etcd-2", "etcd-3"
ETCD_DATA = "/var/lib/etcd/default"
ETCD_UNIT = f"""[Service]
Type=notify
User=etcd
UMask=0077
Environment=ETCD_DATA_DIR={ETCD_DATA}
ExecStart=/run/host/etcd
"""
C_STRING = r'"((?:[^"\\\n]|\\.)*)"'


def quoted_messages():
    """The lines of the page's text blocks, and the messages that start its list items or sentences."""
    found = [line for block in blocks(PAGE, language="text") for line in block.text.splitlines()]
    page = (CHECKOUT / PAGE).read_text("utf-8")
    inline = r"^(?:- |.*the reason is )?`([^`]+ [^`]+)`(?: or `([^`]+)`)?"
    for first, second in re.findall(inline, page, re.M):
        found += filter(None, (first, second))
    return found


def shows(output, *messages):
    """The output contains these messages, and the page quotes them."""
    has(output, *messages)
    has("\n".join(quoted_messages()), *messages)


def switched_names():
    """What a reader replaces in the commands for a server that was switched from etcd, longest path first."""
    table = {moat: etcd for etcd, moat in names_and_paths().items()}
    renamed = table[f"{DATA}/db"].replace("/member/", "/member.old/")
    names = {f"{DATA}.old/db": renamed} | {path: table[path] for path in (DATA, "/var/lib/moat")}
    return names | {"stop moat": "stop etcd", "start moat": "start etcd", "moat:": "etcd:"}


def host_shell(site, name):
    return Shell(site.lab, command=f"ssh root@{name} bash")


def single_server(scratch, setting=""):
    """A running server with the key a, and root's shell on its host."""
    site = Site(scratch, "etcd-1")
    shell = host_shell(site, "etcd-1")
    shell.sh(f"echo '{setting}' >>{CONFIG}; systemctl start moat; moat ctl put a 1")
    return site, shell


def configure(shell, name, token):
    peers = ",".join(f"{member}=http://{member}:2380" for member in MEMBERS)
    settings = [f"name: {name}", "data-dir: /var/lib/moat", "listen-peer-urls: http://0.0.0.0:2380",
                f"initial-advertise-peer-urls: http://{name}:2380", f"initial-cluster: {peers}",
                f"initial-cluster-token: {token}", "heartbeat-interval: 30", "election-timeout: 300"]
    shell.sh("\n".join([f"cat >{CONFIG} <<END", *settings, "END"]))


@test("every message that the page quotes is in the source")
def quotations(_):
    texts = []
    for path in (CHECKOUT / "src").rglob("*.[ch]"):
        for adjacent in re.finditer(rf"(?:{C_STRING}[\s\\]*)+", path.read_text("utf-8")):
            texts.append("".join(re.findall(C_STRING, adjacent[0])))
    source = "\n".join(texts)
    messages = quoted_messages()
    check(len(messages) > 30, messages)
    same([m for m in messages if not re.search(".*".join(map(re.escape, m.split("..."))), source)], [])


@test("the steps for slow writes name a slow disk and a slow link, and the page's metrics exist", tier="ci")
def slow_writes(scratch):
    cluster = Degraded(scratch, volume_mb=200).start()
    leader, slow_disk, far = cluster.roles()
    client = cluster.client(leader)
    variables = environment(scratch, ETCDCTL_ENDPOINTS=cluster.endpoints)
    doctor, top = blocks(PAGE, "Writes are slow")

    def output(line):
        return run(["bash", "-c", line], env=variables)[1].decode()

    def names(cause):
        wait_for(lambda: client.put(b"a") and cause in output(doctor.text), 60, cause)

    def milliseconds(member):
        """The member's FSYNC P99 and RTT P99."""
        printed = output(top.text)
        top.check_output(printed)
        row = re.search(rf"^ *{member.name} .*", printed, re.M)[0]
        return [float(number) for number in re.findall(r"([\d.]+) ms", row)]

    slow_disk.disk.delay(300)
    names("the member's disk is slow")
    wait_for(lambda: client.put(b"a") and milliseconds(slow_disk)[0] > 200, 60, "a high FSYNC P99")
    slow_disk.disk.heal()
    cluster.link(slow_disk, far, delay_ms=150)
    names("is much slower than the route through another member")
    wait_for(lambda: milliseconds(far)[1] > 200, 60, "a high RTT P99")

    signs = re.findall(r"^\| A [^|]+ \| `(\w+)`", (CHECKOUT / PAGE).read_text("utf-8"), re.M)
    same(len(signs), 5, signs)
    has(output(f"curl -s --noproxy '*' {leader.url}/metrics"), *signs)


@test("a full quota is cured by delete, compact, defrag and disarm")
def full_quota(scratch):
    _, shell = single_server(scratch, "quota-backend-bytes: 4M")
    fill = "for i in $(seq 100); do printf '%0500000d' 0 | moat ctl put /old/$i || exit; done"
    shows(shell.fails(fill), "etcdserver: mvcc: database space exceeded")
    shows(shell.sh("moat ctl alarm list"), "NOSPACE")
    revision = ""
    for block in blocks(PAGE, "The disk or the quota is full"):
        printed = shell.run(block._replace(text=block.text.replace("REVISION", revision)))
        if found := re.search(r'"Revision" : (\d+)', printed):
            revision = found[1]
    same(shell.sh("moat ctl put b 2; moat ctl get a"), "OK\na\n1\n")


@test("a single server is rebuilt from its database when its WAL is lost")
def lost_wal(scratch):
    site, shell = single_server(scratch)
    shell.sh(f"systemctl stop moat; rm -r {DATA}/wal")
    shell.fails("systemctl start moat")
    has(site.log("etcd-1"), "--salvage")
    shell.follow(PAGE, SALVAGE)
    same(shell.sh("moat ctl get a"), "a\n1\n")


@test("a single server rebuilds its damaged database from the WAL, and without that it is salvaged")
def damaged_database(scratch):
    site, shell = single_server(scratch)
    shell.sh(f"systemctl stop moat; truncate -s 8192 {DATA}/db")
    shell.sh("systemctl start moat; moat ctl put b intact-value")
    shows(site.log("etcd-1"), "storage.damaged")
    shell.sh(f"systemctl stop moat; rm -r {DATA}/wal; sed -i s/intact-value/broken-value/g {DATA}/db")
    shell.fails("systemctl start moat")
    shows(site.log("etcd-1"), "storage.no_intact_copy")
    shell.follow(PAGE, SALVAGE)
    same(shell.sh("moat ctl get a"), "a\n1\n")


@test("a server that was switched from etcd is salvaged, without its WAL and with a damaged database",
      tier="ci")
def switched_server(scratch):
    peer("etcd-3.4/etcd")
    site = Site(scratch, "etcd-1")
    site.lab.write("/etc/systemd/system/etcd.service", ETCD_UNIT)
    shell = host_shell(site, "etcd-1")
    shell.sh("chown etcd: /var/lib/etcd; ln -s /run/lab/peers/etcd-3.4/etcd /run/host; "
             "systemctl start etcd; moat ctl put a 1")
    wait_for(lambda: "capabilities for version 3.4" in site.log("etcd-1"), WAIT_S, "etcd's version")
    shell.sh("ln -sf moat /run/host/etcd; systemctl restart etcd")
    wait_for(lambda: "switch.finished" in site.log("etcd-1"), WAIT_S, "the end of the switch")
    for damage in ("true", f"sed -i s/intact-value/broken-value/g {ETCD_DATA}/member/snap/db"):
        shell.sh(f"moat ctl put b intact-value; systemctl stop etcd; {damage}; "
                 f"rm -rf {ETCD_DATA}/member/wal {ETCD_DATA}/member.old")
        shell.fails("systemctl start etcd")
        follow(shell, blocks(PAGE, SALVAGE), switched_names())
        same(shell.sh(f"moat ctl get a; test -s {ETCD_DATA}/member/snap/db"), "a\n1\n")
        same(shell.sh("moat ctl get b"), "b\nintact-value\n" if damage == "true" else "")


@test("a cluster ID mismatch and a lost quorum are cured")
def mismatch_and_quorum(scratch):
    site = Site(scratch, *MEMBERS)
    shells = first, second, third = [host_shell(site, name) for name in MEMBERS]
    for shell, name, token in zip(shells, MEMBERS, ("blue", "blue", "green")):
        configure(shell, name, token)
        shell.sh("systemctl start moat")
    wait_for(lambda: "cluster ID mismatch" in site.log("etcd-3"), WAIT_S, "a mismatch")
    shows(site.log("etcd-3"), "cluster ID mismatch")
    configure(third, "etcd-3", "blue")
    third.follow(PAGE, "A member has the wrong data directory")
    for shell in (third, first):
        shell.sh("until moat ctl put a 1; do sleep 0.1; done")
    same(len(first.follow(PAGE, "Members have different data").splitlines()), 3, "no alarm, three hashes")

    for shell in (second, third):
        shell.sh("systemctl stop moat")
    shows(first.fails("moat ctl put a 2 --command-timeout 500ms"), "context deadline exceeded")
    list_members, start = blocks(PAGE, "Requests time out")
    has(first.run(list_members), *MEMBERS)
    second.run(start)
    first.sh("until moat ctl put a 3; do sleep 0.1; done")


@test("the doctor explains an unknown authority, and passes with the right CA")
def unknown_authority(scratch):
    lab = Lab(scratch)
    lab.sh("moat pki init && moat pki init --dir other && "
           "moat pki issue one --profile peer --host localhost && cp pki/issued/one/* . && "
           "cp other/servers.pem .")
    url = "https://localhost:2379"
    lab.start("moat server --cert-file cert.pem --key-file key.pem --trusted-ca-file ca.pem "
              f"--listen-client-urls {url} --advertise-client-urls {url}").logs("ready to serve")
    shell = Shell(lab)
    get = f"moat ctl --endpoints {url} --cacert servers.pem --cert cert.pem --key key.pem get a"
    wait_for(lambda: "the server's certificate is not" in shell.fails(get + " --command-timeout 500ms"),
             WAIT_S, "the client to reject the server")
    has(shell.fails(blocks(PAGE, "TLS connections fail")[0].text), "servers.pem")
    shell.sh("cp pki/servers.pem .")
    shell.follow(PAGE, "TLS connections fail")
    shell.sh(get)


@test("a denied permission is granted")
def denied(scratch):
    lab = Lab(scratch)
    lab.start("moat server --bcrypt-cost 4").logs("ready to serve")
    shell = Shell(lab)
    for command in ("user add root:secret", "user add app:secret", "role add app", "user grant-role app app",
                    "auth enable"):
        shell.sh("moat ctl " + command)
    put = "moat ctl put /app/a 1"
    shows(shell.fails(put), "etcdserver: user name is empty")
    shows(shell.fails(put + " --user app:wrong"), "authentication failed, invalid user ID or password")
    shows(shell.fails(put + " --user app:secret"), "etcdserver: permission denied")
    shell.sh("export ETCDCTL_USER=root:secret")
    shell.follow(PAGE, "Authentication fails")
    same(shell.sh("ETCDCTL_USER=app:secret " + put), "OK\n")


@test("the hub explains a denied forward, and releases another key's endpoint")
def denied_forward(scratch):
    lab = Lab(scratch, "tun")
    lab.service(2379, b"etcd")
    lab.authorize("tun", lab.key("root", "first"))
    key = lab.key("root", "second")
    lab.write("key.pub", key + "\n")
    lab.hub()
    shell = Shell(lab)
    check_keys, explain, release = blocks(PAGE, "An SSH login or forward fails")
    ssh = "ssh -n -i .ssh/second -o ExitOnForwardFailure=yes tun@hub"
    shows(shell.fails(f"{ssh} -N"), "Permission denied (publickey)")
    lab.authorize("tun", key)
    shell.run(check_keys)
    shows(shell.fails(f"{ssh} -W localhost:2379"), "administratively prohibited")
    option = re.search(r'add (permitopen="\S+")', shell.fails(explain.text))[1]
    shell.sh(f"sed -i '2s/^/{option} /' ~tun/.ssh/authorized_keys")
    shell.run(explain)
    same(shell.sh(f"{ssh} -W localhost:2379"), "etcd")

    offer = "-N -R 8001:localhost:80"
    lab.start(f"ssh -v -i .ssh/first {offer} tun@hub").logs("remote forward success")
    shows(shell.fails(f"{ssh} {offer}"), "remote port forwarding failed for listen")
    shell.run(release)
    lab.start(f"{ssh} -v {offer}").logs("remote forward success")
