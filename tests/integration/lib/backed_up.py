"""A server with a backup in a directory, for the tests of the commands that read a backup."""

import concurrent.futures
import contextlib
import glob
import json
import os

import etcd
from harness import MOAT, Client, free_port, plain_environment, run, same

KINDS = ("moat", "3.4", "3.7")


class BackedUp:
    """The writer runs only in save(), so a test decides what the backup has."""

    def __init__(self, scratch, kind="moat", flags=()):
        self.scratch = scratch
        self.home = scratch.sub(f"home-{kind}")
        self.bucket = scratch.sub(f"bucket-{kind}")
        if kind == "moat":
            self.server = scratch.server(*flags)
        else:
            self.server = etcd.Etcd(scratch, kind, f"etcd-{kind}", f"http://127.0.0.1:{free_port()}")
            self.server.flags = ["--heartbeat-interval=20", "--election-timeout=200", *flags]
        self.server.start()
        self.client = Client(self.server.url.removeprefix("http://"))
        self.environment = {**plain_environment(), "HOME": self.home, "TMPDIR": scratch.sub("tmp")}
        os.makedirs(self.home)
        os.makedirs(scratch.sub("tmp"), exist_ok=True)
        self.backup("init", self.bucket, "--endpoints", self.server.url, "--every=100ms")

    def backup(self, *words, status=0):
        """Run a subcommand; return its output and its error output."""
        found, out, err = run([MOAT, "backup", *words], cwd=self.home, env=self.environment, input=b"")
        same(found, status, f"the exit status of {words}, after:\n{out.decode()}{err.decode()}")
        return out.decode(), err.decode()

    def read(self, command, *words, status=0):
        """Run a subcommand with the restore key; return all that it printed."""
        return "".join(self.backup(command, "--key", "restore.key", *words, status=status))

    def json(self, command, *words, status=0):
        out, _ = self.backup(command, "--key", "restore.key", "-w", "json", *words, status=status)
        return [json.loads(line) for line in out.splitlines()]

    def save(self, *flags):
        """Bring the backup up to date; return the revision."""
        self.backup("run", "--once", *flags)
        return self.client.range(b"\0").header.revision

    def objects(self, pattern):
        return sorted(glob.glob(os.path.join(self.bucket, pattern)))

    def ctl(self, *words):
        status, _, err = run([MOAT, "ctl", "--endpoints", self.server.url, *words], env=self.environment)
        same(status, 0, err.decode())

    def enable_auth(self, permission, prefix):
        """Add the users root and `limited`, both with the password pw."""
        for line in ("user add root:pw", "user grant-role root root", "user add limited:pw",
                     "role add limited", "user grant-role limited limited"):
            self.ctl(*line.split())
        self.ctl("role", "grant-permission", "limited", "--prefix", permission, prefix)
        self.ctl("auth", "enable")

    def fill(self, pairs):
        pairs = list(pairs.items())
        for i in range(0, len(pairs), 10):
            self.client.txn(success=[{"put": {"key": k, "value": v}} for k, v in pairs[i:i + 10]])

    def contents(self):
        return {kv.key: kv.value for kv in self.client.range(b"\0", range_end=b"\0").kvs}

    def grant(self, ttl):
        return self.client.call("/etcdserverpb.Lease/LeaseGrant", ttl=ttl).id

    def revoke(self, lease):
        self.client.call("/etcdserverpb.Lease/LeaseRevoke", id=lease)

    @contextlib.contextmanager
    def relay(self, before):
        """Yield an endpoint that forwards unary calls. It first calls before(method), and refuses the
        call if that returns true."""
        grpc = self.client.grpc
        channel = self.client.channel

        class Forwarder(grpc.GenericRpcHandler):
            """Handles every method."""

            def service(self, handler_call_details):
                path = handler_call_details.method

                def forward(request, context):
                    if before(path.rsplit("/", 1)[1]):
                        context.abort(grpc.StatusCode.PERMISSION_DENIED, "etcdserver: permission denied")
                    try:
                        return channel.unary_unary(path)(request)
                    except grpc.RpcError as error:
                        return context.abort(error.code(), error.details())

                return grpc.unary_unary_rpc_method_handler(forward)

        address = f"127.0.0.1:{free_port()}"
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), handlers=[Forwarder()])
        server.add_insecure_port(address)
        server.start()
        try:
            yield f"http://{address}"
        finally:
            server.stop(None)


def damage(path):
    """Change the last byte of an object."""
    os.chmod(path, 0o600)
    with open(path, "r+b") as f:
        f.seek(-1, os.SEEK_END)
        last = f.read(1)[0]
        f.seek(-1, os.SEEK_END)
        f.write(bytes([last ^ 1]))
