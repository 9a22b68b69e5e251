"""Well-known recipes for tunnels, with moat on either end or both, and their leaks.

All parties share one network here, so a port that a recipe has on two machines is one higher on the
second."""

import os

from harness import check, has, same, test, wait_for
from key_options import LOCKED, NOWHERE, REMOTE_ONLY, RESTRICTED
from sshlab import WAIT_S, Lab, ask

USERS = "etcd", "agent", "tun", "client1", "client2", "alex", "tyler"


class Pair(Lab):
    """Where `ssh` and the server are OpenSSH's, or ours."""

    def __init__(self, scratch, client, server):
        super().__init__(scratch, *USERS)
        self.is_hub = server == "moat"
        self.serve = self.hub if self.is_hub else self.sshd
        if client == "moat":
            os.symlink("moat", "/run/lab/bin/ssh")
        for user in ("client1", "client2"):
            self.write(".ssh/config", "User tun\n", user)

    def offers(self, line, user):
        """Start a remote forward; None if it is refused."""
        program = self.start(line.replace("ssh ", "ssh -v -o ExitOnForwardFailure=yes ", 1), user)
        wait_for(lambda: "remote forward success" in program.log() or not program.alive(), WAIT_S, line)
        if not program.alive():
            program.logs("remote port forwarding failed")
        return program if program.alive() else None

    def through(self, forward, destination, user):
        """What comes back through a local forward from port 81, and what ssh said."""
        program = self.start(f"ssh -T -N -L 81:{forward} {destination}", user)
        heard, = wait_for(lambda: [x for x in [ask(81)] if x is not None], WAIT_S, "port 81")
        if not heard:
            program.logs("open failed")
        program.kill()
        return heard, program.log()


def recipe(sentence):
    """A test for each way to have moat in it."""
    def register(function):
        for ends in (("OpenSSH", "moat"), ("moat", "OpenSSH"), ("moat", "moat")):
            test(f"{sentence}: {ends[0]} to {ends[1]}")(lambda s, e=ends: function(Pair(s, *e)))
    return register


@recipe("etcd behind port 22 alone")
def etcd_over_ssh(lab):
    lab.start("moat server", "etcd").logs("ready to serve")
    lab.serve()
    for number, host in enumerate(("localhost", "127.0.0.1")):
        lab.sh("rm -f .ssh/id_*", "agent")
        lab.authorize("etcd", lab.key("agent"), LOCKED % host)
        ctl = "moat ctl --ssh-url=etcd@etcdserver:22 --seeds=http://127.0.0.1:2379"
        same(lab.sh(f"{ctl} put a {number}", "agent"), "OK\n")
        forward = lab.start(f"ssh -N etcd@etcdserver -p 22 -L 2381:{host}:2379 -v", "agent")
        wait_for(lambda: ask(2381) is not None, WAIT_S, "the forward")
        same(lab.sh("moat ctl --endpoints 127.0.0.1:2381 get a", "agent"), f"a\n{number}\n")
        forward.kill()
    same(lab.sh("ssh etcd@etcdserver id", "agent"), "Port forwarding only\n")


def two_tenants(lab, settings=(), options=""):
    """Each offers its service. Returns the first one's ssh."""
    lab.authorize("tun", lab.key("client1"), options)
    lab.authorize("tun", lab.key("client2"), options)
    lab.serve(*settings)
    lab.service(80, b"service")
    check(lab.offers("ssh -T -N -R 8002:localhost:80 server", "client2"))
    return lab.offers("ssh -T -N -R 8001:localhost:80 server", "client1")


@recipe("two tenants, and a server that allows remote forwards only")
def remote_only(lab):
    two_tenants(lab, REMOTE_ONLY)
    same((ask(8001), ask(8002)), (b"service", b"service"))
    has(lab.through("localhost:8001", "server", "client2")[1], "administratively prohibited")


@recipe("two tenants, whose keys may open nothing")
def open_nothing(lab):
    two_tenants(lab, options=NOWHERE)
    same(lab.sh("moat hub connect tun/localhost:8001").encode() if lab.is_hub else ask(8001), b"service")
    has(lab.through("localhost:8001", "server", "client2")[1], "administratively prohibited")


def alex_and_tyler(lab, options=RESTRICTED % 'permitlisten="2222"'):
    """One server is the proxy, with Tyler's account, and Alex's workstation."""
    lab.authorize("tyler", lab.key("alex", "id_proxy"), options)
    tylers = lab.key("tyler")
    lab.authorize("tyler", tylers)
    lab.authorize("alex", tylers, RESTRICTED % 'permitopen="localhost:5900"')
    lab.serve("ListenAddress 127.0.0.1", "ListenAddress ::1", "PasswordAuthentication no",
              "PubkeyAuthentication yes")
    lab.service(5900, b"screen")


@recipe("a port, and a socket, through a proxy")
def port_and_socket(lab):
    alex_and_tyler(lab)
    for place, target in (("8080", "localhost:8080"), ("/home/tyler/proxy.sock",) * 2):
        check(lab.offers(f"ssh -nNTR {place}:localhost:5900 proxy.example.com", "tyler"))
        forward = lab.start(f'ssh -vnNT -L 127.0.0.1:8081:{target} -o "ExitOnForwardFailure yes" '
                            "proxy.example.com", "tyler")
        same(lab.reaches(8081, b"!"), b"screen!")
        forward.kill()


TYLERS_CONFIG = """
Host alex_workstation
    ProxyJump tyler@proxy.example.com
    User alex
    Hostname localhost
    Port 2222
    HostKeyAlias alex_workstation
    StrictHostKeyChecking yes
    ExitOnForwardFailure yes
    LocalForward 5902 localhost:5900
Host *
    AddKeysToAgent yes
    IgnoreUnknown UseKeychain
    UseKeychain yes
"""


@recipe("a screen through a proxy, encrypted from end to end")
def end_to_end(lab):
    alex_and_tyler(lab)
    lab.sh("cat /etc/ssh/ssh_host_*_key.pub | sed -e 's/^/alex_workstation /' >> ~/.ssh/known_hosts", "tyler")
    check(lab.offers('ssh -nNT -R 2222:localhost:22 -i ~/.ssh/id_proxy -o "IdentitiesOnly yes" '
                     '-o "StrictHostKeyChecking yes" -l tyler proxy.example.com', "alex"))
    lab.start('ssh -N -J tyler@proxy.example.com -L 5901:localhost:5900 -o "ExitOnForwardFailure yes" '
              '-o "StrictHostKeyChecking yes" -l alex -p 2222 -o "HostKeyAlias alex_workstation" localhost',
              "tyler")
    same(lab.reaches(5901), b"screen")
    lab.write(".ssh/config", TYLERS_CONFIG, "tyler")
    lab.start("ssh -N alex_workstation", "tyler")
    same(lab.reaches(5902), b"screen")


# ---- Each of those leaks ----


def leaks(sentence):
    """The function yields, for each of its tries, whether that got through."""
    def judge(function, scratch, server):
        found = list(function(Pair(scratch, "OpenSSH", server)))
        same(found, [server == "OpenSSH"] * len(found), "what got through")

    def register(function):
        test(f"sshd lets {sentence}")(lambda s: judge(function, s, "OpenSSH"))
        test(f"the hub does not let {sentence}")(lambda s: judge(function, s, "moat"))
    return register


def listens_at(lab, place, login, user):
    """Can this user put a service of its own before those who connect there?"""
    lab.offers(f"ssh -N -R {place}:localhost:5900 {login}", user)
    return ask(place) == b"screen"


@leaks("a key that may only open etcd's port listen on ports and sockets")
def locked_key_listens(lab):
    lab.authorize("etcd", lab.key("agent"), LOCKED % "127.0.0.1")
    lab.serve()
    lab.service(5900, b"screen")
    for place in (9000, "/home/etcd/any.sock"):
        yield listens_at(lab, place, "etcd@etcdserver", "agent")


@leaks("a tenant forward to its neighbour's port")
def neighbour_by_forward(lab):
    two_tenants(lab, ["GatewayPorts no"])
    for host in ("localhost", "127.0.0.1", "[::1]", "0.0.0.0", "server", "[::ffff:127.0.0.1]", "127.1"):
        yield lab.through(host + ":8001", "server", "client2")[0] == b"service"


def neighbour_after_a_fix(lab, *fix):
    first = two_tenants(lab, *fix)
    yield "service" in lab.run("ssh server \"bash -c 'head -c 7 </dev/tcp/127.0.0.1/8001'\"", "client2")[1]
    first.kill()
    wait_for(lambda: not ask(8001), WAIT_S, "the port to fall silent")
    yield bool(lab.offers("ssh -T -N -R 8001:localhost:80 server", "client2"))


leaks("a tenant with remote forwards only reach its neighbour by a shell, or take its port")(
    lambda lab: neighbour_after_a_fix(lab, REMOTE_ONLY))
leaks("a tenant that may open nothing reach its neighbour by a shell, or take its port")(
    lambda lab: neighbour_after_a_fix(lab, (), NOWHERE))


@leaks("a key that may only listen on one port open any port or socket, and listen on sockets")
def invited_key(lab):
    alex_and_tyler(lab)
    lab.service("/home/tyler/own.sock", b"screen")
    login = "-i ~/.ssh/id_proxy tyler@proxy.example.com"
    for target in ("localhost:5900", "/home/tyler/own.sock"):
        yield lab.through(target, login, "alex")[0] == b"screen"
    yield listens_at(lab, "/home/tyler/any.sock", login, "alex")
