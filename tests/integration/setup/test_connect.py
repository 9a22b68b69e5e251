"""Each command's precedence of connection settings, and which failed requests it repeats.

Mock servers record which of them a command called, and with which certificate and password.
"""

import contextlib
import json
import select
import shlex
import shutil
import socket
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

import pb
from backed_up import BackedUp
from certificates import Certificates
from harness import MOAT, check, free_port, has, plain_environment, run, same, test
from invited import tokens_in

AUTHENTICATE = "/etcdserverpb.Auth/Authenticate"
UNAVAILABLE = (grpc.StatusCode.UNAVAILABLE, "etcdserver: request timed out")
RATE_LIMIT = (grpc.StatusCode.RESOURCE_EXHAUSTED, "etcdserver: too many requests")


class Mock(grpc.GenericRpcHandler):
    """A server that passes each unary call to answer(path, request, context)."""

    def __init__(self, answer, credentials=None):
        self.answer = answer
        self.server = grpc.server(ThreadPoolExecutor(2), handlers=[self])
        address = f"127.0.0.1:{free_port()}"
        if credentials:
            self.server.add_secure_port(address, credentials)
        else:
            self.server.add_insecure_port(address)
        self.url = f"{'https' if credentials else 'http'}://{address}"
        self.server.start()

    def close(self):
        self.server.stop(0).wait()

    def service(self, handler_call_details):
        path = handler_call_details.method
        return grpc.unary_unary_rpc_method_handler(lambda request, call: self.answer(path, request, call))


class Lab(contextlib.ExitStack):
    """A client directory that lists the servers `first` and `second`, but not `other`.

    All servers accept all certificates, each of which is named after the source that supplies it.
    """

    def __init__(self, scratch):
        super().__init__()
        self.root = Path(scratch.path)
        self.seen = set()
        files = Certificates(scratch)
        files.authority("wrong-ca")
        for name in ("flag", "variable", "file", "directory"):
            files.sign(name, "DNS:client.example")
        key, cert, ca = ((self.root / name).read_bytes() for name in ("server.key", "server.pem", "ca.pem"))
        credentials = grpc.ssl_server_credentials([(key, cert)], ca, require_client_auth=True)
        self.words = {name: self.listen(name, credentials) for name in ("first", "second", "other")}
        self.words.update(closed=f"https://127.0.0.1:{free_port()}",
                          flags="--cert flag.pem --key flag.key",
                          variables="ETCDCTL_CERT=variable.pem ETCDCTL_KEY=variable.key")
        self.copy(".config/moat", cert="directory.pem", key="directory.key", servers="ca.pem")
        self.write(".config/moat/client.yaml", "user: directory\nendpoints: ['{first}']\n"
                                               "learners: ['{second}']\n")
        for name in ("moat", "etcdctl"):
            (self.root / name).symlink_to(MOAT)

    def listen(self, name, credentials):
        def answer(path, request, context):
            certificate = context.auth_context()["x509_common_name"][0].decode()
            self.seen.add(f"{certificate}@{name}")
            if path == AUTHENTICATE:
                login = pb.METHODS[path][0].decode(request)
                self.seen.add(f"{login.name}:{login.password}@{name}")
            if path.endswith("/Status"):
                return b""
            return context.abort(grpc.StatusCode.FAILED_PRECONDITION, "recorded")

        return self.enter_context(contextlib.closing(Mock(answer, credentials))).url

    def copy(self, folder, **files):
        (self.root / folder).mkdir(parents=True)
        for name, source in files.items():
            shutil.copy(self.root / source, self.root / folder / f"{name}.pem")

    def write(self, name, text):
        (self.root / name).write_text(text.format(**self.words), "ascii")

    def spawn(self, line):
        """Start a command line, which may begin with variables."""
        self.seen.clear()
        return subprocess.Popen(["env", f"PATH={self.root}", *shlex.split(line.format(**self.words))],
                                cwd=self.root, env={**plain_environment(), "HOME": str(self.root)}, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, line):
        with self.spawn(line) as process:
            try:
                said, _ = process.communicate("typed\n", timeout=60)
            finally:
                process.kill()
        return process.returncode, said

    def calls(self, command, rows):
        """Each row has variables, flags, and all expected CERTIFICATE@SERVER and USER:PASSWORD@SERVER."""
        for variables, flags, expected in rows:
            line = f"{variables} {command} {flags}"
            _, said = self.run(line)
            same(self.seen, set(expected.split()), f"{line}\n{said}")

    def prints(self, command, rows):
        """Each row has variables, flags, the exit status, and a part of the output."""
        for variables, flags, expected, text in rows:
            line = f"{variables} {command} {flags}"
            status, said = self.run(line)
            same(status, expected, f"{line}\n{said}")
            has(said, text.format(**self.words))


LIKE_CTL = (
    ("", "", "directory@first"),
    ("ETCDCTL_ENDPOINTS= ETCDCTL_CERT=", "", "directory@first"),
    ("", "--endpoints {second}", "directory@second"),
    ("ETCDCTL_ENDPOINTS={second}", "", "directory@second"),
    ("", "{flags}", "flag@first"),
    ("{variables}", "", "variable@first"),
    ("ETCDCTL_KEY=flag.key", "--cert flag.pem", "flag@first"),
    ("ETCDCTL_CACERT=ca.pem", "--endpoints {other} {flags}", "flag@other"),
    ("ETCDCTL_SEEDS={other}", "--cacert ca.pem {flags}", "flag@other"),
    ("", "--user ann:a:b", "directory@first ann:a:b@first"),
    ("ETCDCTL_PASSWORD=pw", "--user ann", "directory@first ann:pw@first"),
    ("ETCDCTL_USER=ann", "", "directory@first ann:typed@first"),
)

# Without the directory's certificate, no mock accepts the connection.
OTHER_CLUSTER = (
    ("", "--cacert ca.pem --endpoints {other}", ""),
    ("ETCDCTL_ENDPOINTS={other},{first}", "--insecure-skip-tls-verify", ""),
    ("", "--cacert ca.pem --seeds {other}", ""),
)
BRIEFLY = " --command-timeout 300ms"


def check_like_ctl(lab, command, conflict_status, usage_status):
    lab.calls(command + " --command-timeout 30s --dial-timeout 30s", LIKE_CTL)
    lab.calls(command + BRIEFLY, OTHER_CLUSTER)
    lab.prints(command, (
        ("ETCDCTL_ENDPOINTS={first}", "--endpoints {first}", conflict_status, "is shadowed"),
        ("ETCDCTL_CACERT=", "--cacert ca.pem", conflict_status, "is shadowed"),
        ("", "--cert ''", usage_status, "empty string is passed to --cert"),
        ("", "--seeds {first} --endpoints {first}", usage_status, "cannot be used together"),
        ("", "--ssh-id flag.key", usage_status, "without an SSH host"),
    ))
    _, said = lab.run(f"ETCDCTL_ENDPOINT=a ETCDCTL_HEX=true ETCDCTL_API=3 {command} --cert ''")
    same([line for line in said.splitlines() if "warning" in line],
         ["warning: unrecognized environment variable ETCDCTL_ENDPOINT"])


@test("ctl uses a flag or its variable, and then the client directory unless it is named etcdctl")
def ctl(scratch):
    with Lab(scratch) as lab:
        check_like_ctl(lab, "moat ctl get a", 1, 128)
        lab.calls("etcdctl get a --cacert ca.pem --endpoints {first}",
                  (("", BRIEFLY, ""), ("{variables}", "", "variable@first")))
        _, said = lab.run("moat ctl get a --debug")
        has(said, f"ETCDCTL_ENDPOINTS=[{lab.words['first']}]", "moat/cert.pem")
        names = [line.split("=")[0] for line in said.splitlines() if line.startswith("ETCDCTL_")]
        same(names, sorted(names))


@test("access chooses its settings like ctl, but exits with 2 after a conflict")
def access(scratch):
    with Lab(scratch) as lab:
        check_like_ctl(lab, "moat access export", 2, 2)


@test("doctor chooses its settings like ctl, and prefers --config-file to the client directory")
def doctor(scratch):
    with Lab(scratch) as lab:
        check_like_ctl(lab, "moat doctor", 2, 2)
        for name in ("second", "other"):
            lab.write(f"{name}.yaml", f"listen-client-urls: {{{name}}}\nadvertise-client-urls: {{{name}}}\n"
                      "client-transport-security:\n  client-cert-auth: true\n"
                      f"  cert-file: {lab.root}/server.pem\n  key-file: {lab.root}/server.key\n"
                      f"  trusted-ca-file: {lab.root}/ca.pem\n")
        lab.calls("moat doctor --command-timeout 30s", (
            ("", "--config-file second.yaml", "directory@second"),
            ("", "--config-file other.yaml --cacert ca.pem", "server@other"),
            ("", "--config-file other.yaml {flags}", "flag@other"),
            ("ETCDCTL_ENDPOINTS={first}", "--config-file other.yaml", "directory@first"),
        ))
        _, said = lab.run("{variables} moat doctor -w json --cacert ca.pem --config-file second.yaml")
        has(json.loads(said)["connection"]["source"], "the command line and ETCDCTL_ variables and the "
            f"client directory {lab.root}/.config/moat and the server's settings in ")


@test("backup uses a flag, then a variable, then backup.yaml, then the client directory")
def backup(scratch):
    command = "moat backup forget /gone"
    with Lab(scratch) as lab:
        lab.prints("moat backup init bucket", (("", "", 0, "backup.yaml"),))
        lab.calls(command, LIKE_CTL)
        lab.calls(command + BRIEFLY, OTHER_CLUSTER)
        initial = (lab.root / "backup.yaml").read_text("ascii")
        lab.write("backup.yaml", initial + "client-dir: .config/moat\n")
        lab.calls(command, (("HOME=/nonexistent", "", "directory@first"),))
        lab.write("password", "stored\n")
        lab.write("backup.yaml", initial + "endpoints: {other}\ncacert: ca.pem\ncert: file.pem\n"
                                           "cert-key: file.key\nuser: fay\npassword-file: password\n")
        lab.calls(command, (
            ("", "", "file@other fay:stored@other"),
            ("ETCDCTL_ENDPOINTS= ETCDCTL_USER=", "", "file@other fay:stored@other"),
            ("{variables} ETCDCTL_ENDPOINTS={first}", "", "variable@first fay:stored@first"),
            ("ETCDCTL_ENDPOINTS={first}", "--endpoints {second}", "file@second fay:stored@second"),
            ("{variables}", "--cert flag.pem --cert-key flag.key", "flag@other fay:stored@other"),
            ("", "--seeds {second}", "file@second fay:stored@second"),
            ("ETCDCTL_USER=val:v", "", "file@other val:v@other"),
            ("ETCDCTL_USER=val:v", "--user ann:a", "file@other ann:a@other"),
            ("", "--user ann", "file@other ann:typed@other"),
            ("ETCDCTL_PASSWORD=v", "", "file@other fay:v@other"),
            ("ETCDCTL_PASSWORD=v", "--password a", "file@other fay:a@other"),
            ("ETCDCTL_PASSWORD=v", "--password-file password", "file@other fay:stored@other"),
            ("", "--auth-jwt-token t", "file@other"),
        ))
        lab.prints(command, (("", "--cert flag.pem", 2, "has no private key"),
                             ("ETCDCTL_INSECURE_TRANSPORT=maybe", "", 2, "invalid ETCDCTL_INSECURE")))


@test("doctor, access and backup report a list of endpoints that has only empty entries")
def empty_endpoints(scratch):
    with Lab(scratch) as lab:
        for command, status in (("doctor", 1), ("access export", 2), ("backup forget /gone", 2)):
            lab.prints("moat " + command, (("ETCDCTL_ENDPOINTS=,", "", status, "no endpoints were found"),))


@test("probe takes the whole credential from the flags, the variables or the client directory")
def probe(scratch):
    with Lab(scratch) as lab:
        lab.copy("alone", cert="flag.pem")
        lab.copy("beside", cert="flag.pem", servers="wrong-ca.pem", ca="ca.pem")
        lab.calls("moat probe", (
            ("ETCDCTL_ENDPOINTS={other}", "{first}", "directory@first"),
            ("{variables}", "{first}", "variable@first"),
            ("{variables}", "{first} --password '' --cacert ''", "variable@first"),
            ("{variables} ETCDCTL_USER=val:v", "{other} {flags}", "flag@other"),
            ("{variables} ETCDCTL_USER=val:v", "{other}", "variable@other val:v@other"),
            ("{variables}", "{first} --user ann:a", ""),
            ("ETCDCTL_USER=val:v", "{first}", ""),
            ("ETCDCTL_KEY=flag.key", "{first} --cert flag.pem", ""),
            ("", "{other} --cacert ca.pem", ""),
            ("", "{first} --cert alone/cert.pem --key flag.key", "flag@first"),
            ("", "{first} --cert beside/cert.pem --key flag.key", ""),
            ("ETCDCTL_CACERT=ca.pem", "{first} --cert beside/cert.pem --key flag.key", "flag@first"),
            ("ETCDCTL_CACERT=wrong-ca.pem", "{first} --cacert ca.pem", "directory@first"),
        ))


@test("doctor tls uses a flag, then a variable, and the client directory only if nothing is set")
def doctor_tls(scratch):
    with Lab(scratch) as lab:
        lab.write(".config/moat/client.yaml", "user: directory\nendpoints: ['{closed}', '{first}']\n")
        lab.prints("moat doctor tls", (
            ("", "", 1, "{closed}"),
            ("HOME=/nonexistent", "", 2, "nothing to check"),
            ("ETCDCTL_CACERT=ca.pem", "", 0, "nothing is wrong"),
            ("ETCDCTL_CACERT=ca.pem {variables} ETCDCTL_ENDPOINTS={first},{closed}", "", 1, "{closed}"),
            ("ETCDCTL_ENDPOINTS={closed} {variables}", "--endpoint {other} --cacert ca.pem", 0, "nothing is"),
            ("", "--endpoint {first} --cacert ca.pem", 1, "{first}"),
            ("ETCDCTL_CACERT=missing.pem", "{flags}", 1, "missing.pem"),
            ("ETCDCTL_CACERT=missing.pem", "{flags} --cacert ca.pem", 0, "nothing is wrong"),
            ("ETCDCTL_KEY=missing.key", "--cert flag.pem --cacert ca.pem", 0, "nothing is wrong"),
            ("ETCDCTL_CACERT=missing.pem", "--server --cert server.pem --key server.key", 0, "nothing is"),
        ))


@test("doctor tls with files and without --endpoint ignores ETCDCTL_ENDPOINTS, and says so")
def doctor_tls_offline(scratch):
    with Lab(scratch) as lab:
        lab.prints("ETCDCTL_ENDPOINTS={closed} moat doctor tls", (
            ("", "--cacert ca.pem", 0, "checking only the files, and ignoring ETCDCTL_ENDPOINTS"),
            ("ETCDCTL_CACERT=ca.pem", "{flags}", 0, "nothing is wrong"),
            ("ETCDCTL_CERT=missing.pem", "--cacert ca.pem", 1, "missing.pem"),
        ))
        same(lab.run("moat doctor tls --cacert ca.pem"), (0, "nothing is wrong\n"))


@test("verify and import ignore the variables, and only verify's --endpoint uses the client directory")
def data(scratch):
    variables = "{variables} ETCDCTL_ENDPOINTS={closed} ETCDCTL_USER=val:v"
    verify = "moat verify --against {other} --against-cacert ca.pem"
    importing = "moat import --data-dir copy --from {first} --from-cacert ca.pem"
    with Lab(scratch) as lab:
        lab.calls(verify + " --against-cert file.pem --against-key file.key", (
            (variables, "", "directory@first file@other"),
            ("", "--endpoint {second}", "directory@second file@other"),
            ("", "{flags} --against-user ann:a", "flag@first file@other ann:a@other"),
        ))
        lab.calls(importing, ((variables, "--from-cert flag.pem --from-key flag.key", "flag@first"),))
        for line, expected in ((verify, {"directory@first"}), (importing, set()),
                               (verify + " --endpoint {other} --cacert ca.pem", set())):
            with lab.spawn(f"{variables} {line}") as process:
                said = process.stdout.readline()
                process.kill()
            has(said, "trying again every second")
            same(lab.seen, expected, line)


def forward(channel, path, request, context):
    try:
        return channel.unary_unary(path)(request)
    except grpc.RpcError as failure:
        return context.abort(failure.code(), failure.details())  # pylint: disable=no-member


def attempts(site, line, method, error):
    """Fail the first call of a method. Return the number of its calls, and whether the command succeeds."""
    paths = []

    def answer(path, request, context):
        if path.endswith("/" + method):
            paths.append(path)
            if len(paths) == 1:
                context.abort(*error)
        return forward(site.client.channel, path, request, context)

    with contextlib.closing(Mock(answer)) as relay:
        status, _, said = run([MOAT, *line.split(), relay.url], cwd=site.home, env=site.environment)
    check(paths, line, "did not call", method, said)
    return len(paths), status == 0


@test("access repeats a write after Unavailable, backup after a rate limit, and ctl after neither")
def retries(scratch):
    site = BackedUp(scratch)
    site.client.put(b"a", b"1")
    undo = f"backup restore --key restore.key --revision {site.save()} --prefix a --to-cluster --yes"
    site.client.delete(b"a")
    Path(site.home, "access.yaml").write_text("users:\n  ann:\n    read: [/a/]\n", "ascii")
    site.ctl("user", "add", "root:pw")
    site.ctl("user", "grant-role", "root", "root")
    apply = "access apply access.yaml --user root:pw --endpoints"
    for line, method, error, expected in (
        ("ctl put b 1 --endpoints", "Put", UNAVAILABLE, (1, False)),
        ("ctl put b 1 --endpoints", "Put", RATE_LIMIT, (1, False)),
        ("ctl role add b --endpoints", "RoleAdd", UNAVAILABLE, (1, False)),
        ("ctl get b --endpoints", "Range", UNAVAILABLE, (2, True)),
        (f"verify --endpoint {site.server.url} --against", "HashKV", RATE_LIMIT, (1, False)),
        (undo + " --endpoints", "Status", RATE_LIMIT, (1, False)),
        (undo + " --endpoints", "Txn", UNAVAILABLE, (1, False)),
        (undo + " --endpoints", "Txn", RATE_LIMIT, (2, True)),
        (apply, "AuthEnable", RATE_LIMIT, (1, False)),
        (apply, "AuthEnable", UNAVAILABLE, (2, True)),
    ):
        same(attempts(site, line, method, error), expected, f"{line}, after {error[1]}")


class Splitter(socketserver.ThreadingTCPServer):
    """Passes join's HTTPS greeting, which a mock cannot answer, to one port, and gRPC to another."""

    daemon_threads = True

    def __init__(self, http_port, grpc_port):
        super().__init__(("127.0.0.1", free_port()), None)
        self.http_port, self.grpc_port = http_port, grpc_port
        self.url = f"https://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, client_address):
        port = self.http_port if b"http/1.1" in request.recv(4096, socket.MSG_PEEK) else self.grpc_port
        with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)) as server:
            while True:
                source = select.select([request, server], [], [])[0][0]
                if not (chunk := source.recv(65536)):
                    return
                (server if source is request else request).sendall(chunk)


class RelayedMember(contextlib.ExitStack):
    """A member from `moat init`. The CA directory "ca" leads to it through a relay that fails calls."""

    def __init__(self, scratch):
        super().__init__()
        self.root = Path(scratch.path)
        self.options = {"cwd": self.root, "env": {**plain_environment(), "HOME": str(self.root)}}
        self.port = free_port()
        self.certificates = Certificates(scratch)
        self.calls = {}
        self.channel = self.relay = None

    def spawn(self, line, ready):
        process = self.enter_context(subprocess.Popen([MOAT, *line.split()], stdout=subprocess.PIPE,
                                                      stderr=subprocess.STDOUT, text=True, **self.options))
        self.callback(process.terminate)
        said = ""
        while ready not in said:
            text = process.stdout.readline()
            check(text, line, said)
            said += text

    def read(self, *names):
        return [(self.root / name).read_bytes() for name in names]

    def relay_credentials(self):
        """A token trusts only servers whose certificate comes from a member's issuer."""
        shutil.copy(self.root / "m/pki/cert.pem", self.root / "issuer.pem")
        shutil.copy(self.root / "m/pki/key.pem", self.root / "issuer.key")
        self.certificates.sign("relay", "IP:127.0.0.1", authority="issuer")
        key, cert, issuer = self.read("relay.key", "relay.pem", "issuer.pem")
        return grpc.ssl_server_credentials([(key, cert + issuer)])

    def start(self):
        self.spawn(f"init --members 1 --name m --dir m --address 127.0.0.1 --client-port {self.port} "
                   f"--peer-port {free_port()}", "The server runs until")
        (self.root / "m/ca").rename(self.root / "ca")  # init must not use the relay
        files = self.read(*(f".config/moat/{name}.pem" for name in ("servers", "key", "cert")))
        self.channel = grpc.secure_channel(f"127.0.0.1:{self.port}", grpc.ssl_channel_credentials(*files))
        self.callback(self.channel.close)
        mock = Mock(self.answer, self.relay_credentials())
        self.callback(mock.close)
        self.relay = self.enter_context(Splitter(self.port, int(mock.url.rpartition(":")[2])))
        self.callback(self.relay.shutdown)
        self.point_ca_at(self.relay.url)

    def point_ca_at(self, url):
        path = self.root / "ca/cluster"
        path.write_text(json.dumps({**json.loads(path.read_bytes()), "endpoints": [url]}), "ascii")

    def answer(self, path, request, context):
        method = path.rpartition("/")[2]
        if method in self.calls:
            self.calls[method] += 1
            if self.calls[method] == 1:
                context.abort(*UNAVAILABLE)
        response = forward(self.channel, path, request, context)
        if method == "MemberList":  # both ports have five digits
            return response.replace(f"https://127.0.0.1:{self.port}".encode(), self.relay.url.encode())
        return response

    def run(self, line, *methods):
        """Run a command that must succeed, although the first call of each method fails."""
        self.calls = dict.fromkeys(methods, 0)
        status, out, said = run([MOAT, *line.split()], **self.options)
        same((status, self.calls), (0, dict.fromkeys(methods, 2)), out + said)
        return (out + said).decode()


@test("invite and join repeat a write after Unavailable")
def invitation_retries(scratch):
    invite = "invite --ca-dir ca --no-wait --read /a --user "
    with RelayedMember(scratch) as member:
        member.start()
        member.run(invite + "ann", "RoleAdd", "UserAdd", "UserGrantRole")
        (invitation,) = json.loads(member.run("invite --ca-dir ca --list -w json"))["invitations"]
        member.run(f"invite --ca-dir ca --cancel {invitation['id']}", "UserDelete", "DeleteRange")
        (token,) = tokens_in(member.run(invite + "bob"))
        member.point_ca_at(f"https://127.0.0.1:{member.port}")
        member.spawn("pki attend --dir ca", "ca.attending")
        member.run(f"join --dir bob {token}", "Txn", "Put")
