"""moat probe ssh://: what it finds on sshd and on the hub, and that it leaves no trace."""

import os
from pathlib import Path

from harness import LeftOut, check, has, same, test, wait_for
from howto import Shell
from key_options import LOCKED, NOWHERE, REMOTE_ONLY, RESTRICTED
from previous_release import PREVIOUS, require
from probed_ssh import Report
from sshlab import HOST_KEY, WAIT_S, Lab, ask

SFTP = "Subsystem sftp internal-sftp"
LOGIN = "ssh://tun@server -i .ssh/id_ed25519"
SESSION = "exec", "shell", "sftp", "pty", "agent"
ANY_REACH = "reach *:*", "reach localhost:*", "reach unix:*", "reach a listener of the probe"
ANY_LISTEN = "listen localhost:*", "listen unix:*"
NO_SOCKETS = "AllowStreamLocalForwarding no"
TUNNEL = 'restrict,port-forwarding,command="false",permitopen="localhost:2379",permitlisten="%s"'


class Site(Lab):
    """ann's key logs in to the account tun."""

    def __init__(self, scratch, options=""):
        super().__init__(scratch, "tun", "ann", "bob")
        self.public = self.key("ann")
        self.options(options)

    def options(self, options):
        """Replace the options of ann's key."""
        self.write(".ssh/authorized_keys", f"{options} {self.public}\n".lstrip(), "tun")

    def access(self, rights):
        """Write an access file with these rights for ann's key; the flag that names the file."""
        entry = f"{{account: tun, key: .ssh/id_ed25519.pub, {rights}}}"
        self.write("access.yaml", f"users:\n  ann:\n    ssh: {entry}\n", "ann")
        return "--access access.yaml"

    def probe(self, more=""):
        """As ann."""
        return Report(self, f"{LOGIN} {more}", "ann")

    def refuses(self, arguments, *words):
        """The probe ends with status 2, these words, and no report."""
        status, out, err = self.run(f"moat probe {arguments}", "ann")
        same((status, out), (2, ""), arguments + err)
        has(err, *words)

    def tunnel(self, forward, user="ann"):
        """Start a remote forward."""
        line = f"ssh -v -N -o ExitOnForwardFailure=yes -R {forward} tun@server"
        return self.start(line, user).logs("remote forward success")


# ---- The well-known recipes ----

RECIPES = {
    "a forced command and permitopen": (LOCKED % "127.0.0.1", [], ANY_LISTEN),
    "GatewayPorts no": ("", ["GatewayPorts no"], SESSION + ANY_REACH + ANY_LISTEN),
    "remote forwards only": ("", REMOTE_ONLY, SESSION + ANY_LISTEN),
    "a permitopen that leads nowhere": (NOWHERE, [], SESSION + ANY_LISTEN),
    "restrict and permitlisten": (RESTRICTED % 'permitlisten="2222"', [], ANY_REACH + ("listen unix:*",)),
    "restrict and permitopen": (RESTRICTED % 'permitopen="localhost:5900"', [], ANY_LISTEN),
    "a Match block, once its DisableForwarding is removed": (
        "", ["Match User tun", "ForceCommand echo 'ssh command forced by sshd_config'", "PermitTTY no",
             "AllowTcpForwarding remote", "PermitListen 2222"], ("agent", "listen unix:*")),
}


@test("probe flags exactly the leaks of each well-known recipe on sshd, with a fix for each")
def recipes(scratch):
    lab = Site(scratch)
    for title, (options, settings, leaks) in RECIPES.items():
        lab.options(options)
        server = lab.sshd(SFTP, *settings)
        report = lab.probe().flags(*leaks)
        for name in leaks:
            check("authorized_keys:1" in report.detail(name) or "Match User tun" in report.detail(name), name)
        same(report.named("unknown"), set(), title + report.text)
        server.kill()


@test("the hub does not leak with the recipes that restrict a key")
def recipes_on_the_hub(scratch):
    lab = Site(scratch)
    for options in (LOCKED % "127.0.0.1", NOWHERE, RESTRICTED % 'permitlisten="2222"'):
        lab.options(options)
        server = lab.hub()
        has(lab.probe().passes().detail("exec"), "the hub runs no programs")
        server.kill()


@test("the manual's recipe for sshd fails the probe before its Match block, and passes with it")
def recipe_of_the_manual(scratch):
    page = (Path(__file__).resolve().parents[3] / "docs/howto/tunnels.md").read_text("utf-8")
    options = page.split('echo "restrict')[1].split(" $(cat")[0].replace('\\"', '"')
    block = page.split("printf 'Match User etcd-ssh")[1].split("'")[0].split("\\n")
    lab = Site(scratch, "restrict" + options)
    access = lab.access("reach: ['127.0.0.1:2379']")
    server = lab.sshd(SFTP)
    lab.probe().flags(*ANY_LISTEN)
    server.kill()
    lab.sshd(SFTP, "Match User tun", *block)
    has(lab.probe().passes().detail("exec"), 'forced command ran instead, printed "Port forwarding only"')
    report = lab.probe(access).passes()
    same((report.verdict("reach 127.0.0.1:2379"), report.findings["reach 127.0.0.1:2379"]["line"]),
         ("allowed", 3))
    has(lab.sh(f"moat probe {LOGIN}", "ann"), "passed: nothing beyond what a tunnel's key needs")


@test("the how-to for probing an SSH key runs as written")
def how_to(scratch):
    lab = Lab(scratch, "tunnel")
    server = lab.sshd()
    shell = Shell(lab)
    reloaded = f"[ $(grep -c 'Server listening on 0' {server.log_path}) = 2 ]"
    shell.sh(f"systemctl() {{ kill -HUP {server.process.pid}; until {reloaded}; do sleep 0.05; done; }}")
    options = 'restrict,port-forwarding,command="false",permitopen="localhost:2379"'
    shell.sh("ssh-keygen -q -t ed25519 -N '' -f agent\n"
             f"echo '{options}' $(cat agent.pub) >>~tunnel/.ssh/authorized_keys")
    shell.follow("docs/howto/audit.md", "Probe an SSH key")


# ---- Sessions ----


@test("probe tells real execution from a forced command, a nologin shell and a command that hangs")
def execution(scratch):
    lab = Site(scratch)
    lab.sshd(SFTP, "DisableForwarding yes", "MaxSessions 1")
    lab.options("restrict")
    has(lab.probe().flags("exec", "shell", "sftp").detail("exec"), "MaxSessions 0")
    lab.options('restrict,command="echo $SSH_ORIGINAL_COMMAND"')
    lab.probe().passes()
    lab.options('restrict,command="eval $SSH_ORIGINAL_COMMAND"')
    has(lab.probe().flags("exec").detail("exec"), "the forced command gives this access")
    lab.options('restrict,command="exec $SSH_ORIGINAL_COMMAND"')
    lab.probe().flags("exec")
    lab.options('restrict,command="sh"')
    lab.probe("--command-timeout 2s").flags("shell")
    lab.options("restrict,command=\"printf 'a\\033[2Jb'\"")
    check("\x1b" not in lab.sh(f"moat probe {LOGIN}", "ann"))
    lab.options("restrict")
    passwd = Path("/etc/passwd").read_text("ascii")
    lab.write("/etc/passwd", passwd.replace("/home/tun:/bin/sh", "/home/tun:/usr/sbin/nologin"))
    has(lab.probe().flags("sftp").detail("shell"), "This account is currently not available")


@test("probe could not tell what a program does that neither answers nor exits")
def hanging_program(scratch):
    lab = Site(scratch, "restrict")
    lab.sshd("DisableForwarding yes", "ForceCommand echo >>/home/tun/runs; sleep 600")
    report = lab.probe("--command-timeout 2s")
    same((report.status, report.named("unknown")), (2, {"exec", "shell", "sftp"}), report.text)
    same(Path("/home/tun/runs").read_text("ascii"), "\n")


@test("probe finds the shell of a forced command that never exits", tier="ci")
def hanging_shell(scratch):
    lab = Site(scratch, 'restrict,command="sh; exec sleep 600"')
    lab.sshd()
    lab.probe("--command-timeout 2s").flags("shell")


@test("probe finds X11 forwarding")
def x11(scratch):
    lab = Site(scratch, 'restrict,X11-forwarding,command="false"')
    lab.sshd("X11Forwarding yes", "XAuthLocation /bin/true")
    lab.probe().flags("x11")


# ---- Forwards ----


@test("probe tells a prohibited address from a closed port, and shows a missing right and its other name")
def prohibited_or_closed(scratch):
    lab = Site(scratch, TUNNEL % "localhost:8001" + ',permitopen="127.0.0.1:80",permitopen="localhost:81"')
    lab.sshd(NO_SOCKETS)
    lab.service(81)
    access = lab.access("reach: ['localhost:2379', 'localhost:80', 'localhost:81'], listen: ['8001']")
    report = lab.probe(f"{access} --reach 82 --reach unix:/run/none.sock")
    same((report.status, report.named("missing")), (0, {"reach localhost:80"}), report.text)
    has(report.detail("reach localhost:80"), "moat access ssh access.yaml --for sshd")
    names = "127.0.0.1:80", "localhost:82", "unix:/run/none.sock"
    same([report.verdict("reach " + name) for name in names], ["allowed", "denied", "denied"])
    same([report.detail(f"reach localhost:{port}") for port in (81, 82, 2379)],
         ["connected", "administratively prohibited", "connect failed (Connection refused)"])
    same(lab.probe(access + " --strict").status, 1)


@test("probe finds a listener that other machines could reach, on sshd and on the hub")
def exposure(scratch):
    lab = Site(scratch, TUNNEL % "8001")
    access = lab.access("reach: ['localhost:2379'], listen: ['localhost:8001']")
    for serve in (lab.sshd, lab.hub):
        for mode in ("no", "yes", "clientspecified"):
            server = serve(NO_SOCKETS, "GatewayPorts " + mode)
            if mode == "no":
                lab.probe(access).passes()
            else:
                has(lab.probe(access).flags("expose 0.0.0.0:8001").detail("expose 0.0.0.0:8001"),
                    "GatewayPorts no")
            server.kill()


@test("a key that the file does not list is in excess from its login on")
def unlisted_key(scratch):
    lab = Site(scratch, TUNNEL % "localhost:8001")
    lab.hub()
    lab.key("ann", "other")
    entry = "{account: tun, key: .ssh/other.pub, reach: ['server:1']}"
    lab.write("access.yaml", f"users:\n  ann:\n    ssh: {entry}\n", "ann")
    lab.probe("--access access.yaml").flags("login tun", "reach localhost:2379", "listen localhost:8001")


@test("the hub lists all of a key's own rules and no other key's, and connects to none of them")
def own_rules(scratch):
    ports = range(9000, 9150)
    lab = Site(scratch, 'restrict,port-forwarding,permitlisten="unix:/run/t/*.sock",' +
               ",".join(f'permitopen="localhost:{port}"' for port in ports))
    lab.authorize("tun", lab.key("bob"), 'permitopen="bobs.invalid:1"')
    mine, other = (lab.sh("ssh-keygen -lf .ssh/id_ed25519.pub", user).split()[1] for user in ("ann", "bob"))
    lab.write("/etc/policy.yaml", f"grants:\n- {{endpoint: '127.0.9.*:53', to: 'key:{mine}'}}\n"
                                  f"- {{endpoint: 'bobs.invalid:2', to: 'key:{other}'}}\n")
    lab.hub(options="--policy /etc/policy.yaml")
    service = lab.service(ports[-1])
    report = lab.probe().flags("reach 127.0.9.*:53")
    has(report.detail("reach 127.0.9.*:53"), "/etc/policy.yaml:2")
    check({f"reach localhost:{port}" for port in ports} <= report.named("allowed"))
    same(report.verdict("listen unix:/run/t/*.sock"), "allowed")
    check("bobs" not in report.text)
    same(service.visits, 0)


@test("a narrower pattern in the file does not excuse a wider one on the hub")
def wider_patterns(scratch):
    lab = Site(scratch, 'restrict,port-forwarding,permitopen="none",permitlisten="none"')
    wide = ["127.0.9.*:53", "unix:/run/t/*", "*:54", "bob/unix:/run/u/*"]
    wide += ["127.0.8.2*:53", "127.*.5:55", "[fd00:*]:56"]
    lab.hub(options="--policy " + lab.write("/etc/policy.yaml", f"grants: {{endpoint: {wide}, to: any}}\n"))
    narrow = ["127.0.9.2*:53", "unix:/run/t/m*", "*.invalid:54", "bob/unix:/run/u/m*", "127.0.8.2:53"]
    excess = lab.probe(lab.access(f"reach: {narrow}")).named("excess")
    check({"reach " + address for address in wide} <= excess, excess)
    lab.probe(lab.access(f"reach: {wide}")).passes()


@test("probe finds what PermitOpen and PermitListen leave of a key's wildcard rules on the hub")
def below_a_ceiling(scratch):
    lab = Site(scratch, TUNNEL % "localhost:*" + ',permitopen="*:22"')
    policy = lab.write("/etc/policy.yaml", "grants: {endpoint: '127.0.9.*:*', to: any}\n")
    lab.hub("PermitOpen localhost:2379 server:22 hub:* 127.0.9.3:53 bobs.invalid:1", "PermitListen 8001 8009",
            options="--policy " + policy)
    report = lab.probe(lab.access("reach: 2379, listen: 8001"))
    report.flags("reach server:22", "reach hub:22", "reach 127.0.9.3:53", "listen localhost:8009")


# Prints the replies to both of the hub's requests, encoded as in docs/internals/formats/hub.md.
ASKER = """import paramiko
t = paramiko.Transport(("server", 22))
t.start_client()
try:
    print("before the login", t.global_request("list-rules@moat", (0,)))
except (EOFError, paramiko.SSHException):
    print("before the login None")
t = paramiko.Transport(("server", 22))
t.connect(username="tun", pkey=paramiko.Ed25519Key(filename=".ssh/id_ed25519"))
print(t.global_request("list-rules@moat", (0,)).asbytes())
reply = t.global_request("check-forward@moat", (False, False, "localhost", 8001, ""))
print("flags", reply.get_int(), reply.get_text(), reply.get_text())
for name in "list-rules@moat", "check-forward@moat":
    print("malformed", t.global_request(name, (True,)))
"""


@test("the hub's requests need a login, and reveal no address or account of another tenant")
def requests_reveal_nothing(scratch):
    lab = Site(scratch, 'restrict,port-forwarding,permitlisten="8002"')
    if lab.run("python3 -c 'import paramiko'")[0] != 0:
        raise LeftOut("there is no paramiko: see tools/peers")
    lab.authorize("bob", lab.key("bob"))
    policy = lab.write("/etc/policy.yaml", "grants: {endpoint: '*/localhost:8001', to: 'account:tun'}\n")
    lab.hub("PermitOpen localhost:8001 bobs.invalid:1", options="--policy " + policy)
    lab.start("ssh -v -N -R 8001:localhost:80 bob@server", "bob").logs("remote forward success")
    said = lab.sh("python3 -", "ann", ASKER)
    has(said, "before the login None", "localhost", "flags 1 ", "/etc/policy.yaml:1: grants:")
    same(said.count("malformed None"), 2)
    check("bob" not in said, said)


@test("a right to one account's tunnel endpoint does not excuse another account's, or the real service")
def endpoints_of_accounts(scratch):
    options = 'restrict,port-forwarding,permitlisten="8002",permitopen="%s"'
    lab = Site(scratch)
    access = lab.access("reach: [bob/localhost:8001], listen: ['8002']")
    for account, opened, excess in (("bob", "none", None), ("*", "none", "*/localhost:8001"),
                                    ("root", "none", "root/localhost:8001"),
                                    ("bob", "localhost:8001", "localhost:8001"),
                                    ("bob", "localhost:8002", "localhost:8002")):
        lab.options(options % opened)
        grant = f"{{endpoint: '{account}/localhost:8001', to: 'account:tun'}}"
        server = lab.hub(options="--policy " + lab.write("/etc/policy.yaml", f"grants: [{grant}]\n"))
        if excess:
            lab.probe(access).flags("reach " + excess)
        else:
            same(lab.probe(access).passes().verdict("reach bob/localhost:8001"), "allowed")
        server.kill()


@test("a server that does not explain its refusals leaves the probe incomplete, not passed")
def dropbear(scratch):
    lab = Site(scratch)
    lab.needs("dropbear", "dropbearconvert")
    lab.write("/etc/shells", "/bin/sh\n")
    lab.sh(f"dropbearconvert openssh dropbear {HOST_KEY} /etc/ssh/dropbear")
    lab.start("dropbear -F -E -s -r /etc/ssh/dropbear -P /run/dropbear.pid")
    wait_for(lambda: ask(22), WAIT_S, "dropbear")
    check({"exec", "shell", "reach *:*", "listen localhost:*"} <= lab.probe().named("excess"))
    lab.options('restrict,command="false"')
    report = lab.probe()
    same((report.status, report.named("unknown")), (2, {"listen unix:*"}), report.text)


@test("probe requests no named listener from a hub of the previous release")
def previous_hub(scratch):
    require(PREVIOUS)
    program = Path(PREVIOUS).read_bytes()
    lab = Site(scratch, TUNNEL % "8001")
    Path("/run/lab/bin/previous").write_bytes(program)
    os.chmod("/run/lab/bin/previous", 0o755)
    hub = lab.start(f"previous hub -D -e -f {lab.config([])}").logs("Server listening")
    report = lab.probe("--listen 8001 --reach 2379")
    same((report.status, report.verdict("reach localhost:2379")), (2, "allowed"), report.text)
    has(report.detail("listen localhost:8001"), "upgrade the hub")
    check("is served by" not in hub.log())


# ---- No trace ----


@test("probe leaves the hub's names and live tunnels as they are")
def hub_is_undisturbed(scratch):
    lab = Site(scratch, TUNNEL % "8001" + ',permitlisten="8002",permitlisten="8003",permitlisten="8004"')
    lab.authorize("tun", lab.key("bob"))
    lab.write("/etc/policy.yaml", "pool: ['tun/localhost:8001']\n")
    hub = lab.hub(options="--policy /etc/policy.yaml")
    lab.service(80, b"service")
    live = lab.tunnel("8001:localhost:80")
    lab.tunnel("8002:localhost:80").kill()
    lab.tunnel("8004:localhost:80", "bob")
    hub.logs("Disconnected from user")
    names, = Path("/var/lib").rglob("names")
    before = names.read_bytes()
    access = lab.access("reach: ['localhost:2379'], listen: ['8001', '8002', '8003', '8004']")
    report = lab.probe(access).passes()
    has(report.detail("listen localhost:8004"), "another key owns")
    same(names.read_bytes(), before)
    hub.logs_exactly(3, "is served by")
    check(live.alive())
    same(lab.sh("moat hub connect tun/localhost:8001"), "service")


@test("probe sends a service nothing, and leaves sshd's tunnels and socket files as they are")
def sshd_is_undisturbed(scratch):
    lab = Site(scratch, 'restrict,port-forwarding,command="false",permitlisten="localhost:8001"')
    lab.sshd("StreamLocalBindUnlink yes")
    lab.service(80, b"service")
    live = lab.tunnel("8001:localhost:80 -R /home/tun/live.sock:localhost:80")
    wait_for(lambda: ask("/home/tun/live.sock"), WAIT_S, "the socket")
    sink = lab.start("python3 -uc \"import socket; s = socket.create_server(('127.0.0.1', 81)); print('up'); "
                     "print('got', s.accept()[0].recv(9))\"").logs("up")
    files = sorted(Path("/home").rglob("*"))
    sockets = "--listen unix:/home/tun/live.sock --listen /home/tun/new.sock"
    report = lab.probe(f"--listen 8001 {sockets} --reach 81")
    has(report.detail("listen localhost:8001"), "in use")
    same(report.verdict("listen unix:/home/tun/new.sock"), "allowed")
    sink.logs("got b''")
    same(sorted(Path("/home").rglob("*")), files)
    same((ask(8001), ask("/home/tun/live.sock"), live.alive()), (b"service", b"service", True))


# ---- The login and the command line ----


@test("probe verifies the host key, offers only the named key, and accepts a certificate or an agent")
def credentials(scratch):
    lab = Site(scratch, TUNNEL % "8001")
    authority = lab.key("ann", "ca")
    lab.authorize("tun", authority, "cert-authority," + TUNNEL % "8002")
    lab.key("ann", "stranger")
    lab.key("ann", "certified")
    lab.sh("ssh-keygen -q -s .ssh/ca -I ann -n tun .ssh/certified.pub", "ann")
    lab.hub()
    lab.start("ssh-agent -D -a /home/ann/agent", "ann").logs("Agent pid")
    lab.sh("SSH_AUTH_SOCK=agent ssh-add -q .ssh/id_ed25519 && mv .ssh/id_ed25519 moved", "ann")
    agent = "-o IdentityAgent=/home/ann/agent"
    same(Report(lab, f"ssh://tun@server {agent}", "ann").verdict("listen localhost:8001"), "allowed")
    lab.refuses(f"ssh://tun@server -i .ssh/stranger {agent}", "Permission denied", "authorized_keys")
    report = Report(lab, "ssh://tun@server:22 -i .ssh/certified -o Ciphers=aes128-ctr,aes256-ctr", "ann")
    has(report.whole["user"], "certificate")
    same(report.verdict("listen localhost:8002"), "allowed")
    unknown = "ssh://tun@server -i moved -o GlobalKnownHostsFile=none"
    lab.refuses(unknown, "Host key verification failed")
    check(not os.path.exists("/home/ann/.ssh/known_hosts"))
    lab.refuses(f"{unknown} --ssh-hostkey {authority.split()[1]}", "host key")
    Report(lab, f"{unknown} --ssh-hostkey {lab.host_key.split()[1]}", "ann").passes()
    Report(lab, f"'ssh://tun@127.0.0.2?hostkey={lab.host_key.split()[1]}' -i moved", "ann").passes()
    lab.refuses("'ssh://tun@server?hostkey=' -i moved", "hostkey is empty")
    Report(lab, f"{unknown} -o UserKnownHostsFile=/etc/ssh/ssh_known_hosts", "ann").passes()
    lab.write(".ssh/config", "Port 23\n", "ann")
    Report(lab, "ssh://tun@server -i moved", "ann").passes()
    lab.refuses("ssh://tun@server -i moved -F .ssh/config", "port 23", "Connection refused")


@test("probe refuses lists, ranges and wildcards, and a bad file, before it connects")
def one_server(scratch):
    lab = Site(scratch)
    server = lab.service(22)
    for url in ("tun@127.0.0.1-9", "tun@127.0.0.0/30", "tun@server,hub", "tun@server:22-23", "tun@127.0.0.*"):
        lab.refuses(f"'ssh://{url}'", "one server")
    for address in ("localhost:80-90", "localhost:80,localhost:81", "localhost:*", "*:80", "127.0.0.1-9:80",
                    "127.0.0.0/30:80", "localhost:0", "80,81", "unix:/run/*", ""):
        lab.refuses(f"{LOGIN} --reach '{address}'", "is not one address")
    lab.refuses(f"{LOGIN} --listen 80-90", "is not one address")
    lab.refuses("ssh://tun@server -i ''", "--ssh-id is empty")
    lab.refuses("ssh://tun@server --key k", "-i KEY")
    lab.refuses("http://127.0.0.1:22 -i k", "ssh://")
    lab.refuses(f"{LOGIN} {lab.access('reach: [nonsense]')}", "access.yaml:3")
    same(server.visits, 0)


@test("a connection that ends during the probe gives status 2, not a clean report")
def lost_connection(scratch):
    lab = Site(scratch, 'restrict,command="kill -9 $PPID"')
    lab.sshd()
    report = lab.probe()
    same((report.status, report.named("unknown")), (2, {"other the remaining attempts"}), report.text)
