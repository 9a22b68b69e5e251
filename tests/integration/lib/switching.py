"""A cluster of real etcd members, whose programs are replaced with moat one at a time.

    cluster = Switching(scratch, "3.5", tls=True, auth=True).start()
    cluster.client(0).put(b"a", b"1")
    for i in range(3):
        cluster.swap(i)
    cluster.wait_for_takeover()

Methods take a member's index. cluster.members[i] is a harness.Server, with data, url, flags, logs(),
refused() and so on. Each run of a member has its own log file.
"""

import os
import re
import shutil
import signal
import threading
from pathlib import Path

import pb
from certificates import Certificates
from etcd import Ctl
from harness import (MOAT, WAIT_S, Client, Failure, LeftOut, Server, check, peer, root_or_leave_out, run,
                     same, wait_for)

VERSIONS = ("3.4", "3.5", "3.6", "3.7")
PASSWORD = "secret"  # root's
AUTH = "/etcdserverpb.Auth/"
CLUSTER = "/etcdserverpb.Cluster/"
MAINTENANCE = "/etcdserverpb.Maintenance/"
# Later flags override these. Without the strict check, members can be added right after a start.
FAST = ("--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4",
        "--strict-reconfig-check=false")
# A request that fails with one of these errors had no effect, so clientv3 logs in and repeats it.
LOG_IN_AGAIN = re.compile("invalid auth token|revision of auth store is old")


class RootClient(Client):
    """A client that uses TLS and logs in as root, if the cluster requires that."""

    def __init__(self, cluster, member):
        # With retries, Debian 12's gRPC can crash when a stopping etcd 3.4 ends a TLS stream.
        super().__init__(member.address, cluster.client_files(), **{"grpc.enable_retries": 0})
        self.cluster = cluster
        self.token = None
        self.cannot_connect = False

    def metadata(self, timeout=5):
        """The metadata for a call or stream. Set self.token to None to log in again."""
        if not self.cluster.auth_enabled:
            return []
        token = self.token
        if not token:
            request = pb.AUTH["Authenticate"][0].encode(name="root", password=PASSWORD)
            token = self.token = super().raw(AUTH + "Authenticate", request, timeout).token
        return [("token", token)]

    def raw(self, path, message, timeout=20, **options):
        if "metadata" in options or path == AUTH + "Authenticate":
            return super().raw(path, message, timeout, **options)
        try:
            return super().raw(path, message, timeout, metadata=self.metadata(timeout), **options)
        except self.grpc.RpcError as error:
            self.cannot_connect = "failed to connect" in error.details()
            if not LOG_IN_AGAIN.search(error.details()):
                raise
        self.token = None
        return super().raw(path, message, timeout, metadata=self.metadata(timeout), **options)


class Member(Server):
    """A member that runs either program, with the same flags and data directory."""

    def __init__(self, cluster, name):
        super().__init__(cluster.scratch, data=f"{len(cluster.scratch.servers)}-{name}")
        self.cluster = cluster
        self.name = name
        self.id = None
        self.is_moat = False
        self.release = None  # the path of an earlier moat that runs instead of this one
        self.is_learner = False
        self.runs = 0
        self.is_stopping = False
        self.peer_port = int(self.peer_url.rsplit(":", 1)[1])
        self.secure = cluster.certificates is not None
        if self.secure:
            self.peer_url = self.peer_url.replace("http:", "https:")

    def use_moat(self, hold=False):
        """Choose the program of the next start."""
        self.is_moat = True
        self.environment.pop("MOAT_HOLD_TAKEOVER", None)
        if hold:
            self.environment["MOAT_HOLD_TAKEOVER"] = "true"
        return self

    def use_etcd(self):
        self.is_moat = False
        return self

    def command(self):
        group = ["setpriv", "--keep-groups", f"--regid={self.peer_port}"] if self.cluster.cuttable else []
        moat = [self.release, "server", "--switch-from-etcd"] if self.release else [self.cluster.moat]
        return [*group, *(moat if self.is_moat else [self.cluster.etcd]), *super().command()[2:]]

    def spawn(self):
        self.runs += 1
        self.is_stopping = False
        path = f"{self.data}.{self.runs}-{'moat' if self.is_moat else 'etcd'}.log"
        Path(path).touch()  # other threads may read the log at any time
        self.log_path = path
        return super().spawn()

    def start(self, ready=True):
        self.cluster.start_member(self.cluster.members.index(self), wait=ready)

    def stop(self, number=signal.SIGTERM):
        self.must_live()
        self.is_stopping = True
        self.process.send_signal(number)
        # etcd shuts down, and then raises the signal again. So early in a start, moat has no handler.
        status = self.process.wait(2 * WAIT_S)
        check(status in (0, -number), f"{self.name} exited with status {status}:\n{self.log()[-4000:]}")

    def kill(self):
        self.is_stopping |= self.alive()
        super().kill()

    def must_not_have_crashed(self):
        if not self.is_stopping:
            self.must_live()

    def client(self, target=None):
        return RootClient(self.cluster, self)

    def has_taken_over(self, finished):
        if not finished:
            return "switch.taken_over" in self.all_logs()
        # A member that is killed during its clean-up may never log switch.finished.
        return Path(self.data, "etcd-backup").exists() and not Path(self.data, "member/moat-switch").exists()

    def all_logs(self):
        """The logs of all runs, oldest first."""
        data = Path(self.data)
        paths = [path for n in range(self.runs) for path in data.parent.glob(f"{data.name}.{n + 1}-*.log")]
        return "".join(path.read_text("utf-8", "replace") for path in paths)


class Switching:
    """Members m0, m1, … of one etcd version. tls is mutual, for clients and peers. cuttable needs root."""

    def __init__(self, scratch, version="3.4", size=3, *, tls=False, auth=False, flags=(), cuttable=False):
        self.scratch = scratch
        self.version = version
        self.etcd = peer(f"etcd-{version}/etcd")
        self.moat = scratch.sub("moat-bin/etcd")
        if not os.path.islink(self.moat):
            os.mkdir(os.path.dirname(self.moat))
            os.symlink(MOAT, self.moat)
        self.certificates = Certificates(scratch) if tls else None
        self.auth = auth
        self.auth_enabled = False
        self.cuttable = cuttable
        self.flags = [*FAST, *self._tls_flags(), *flags]
        self.members = []
        self.removed = set()
        self._clients = {}
        self._clients_lock = threading.Lock()
        for _ in range(size):
            self._make()
        for member in self.members:
            self._introduce(member, "new")
        if cuttable:
            self._mark_connections()

    def _tls_flags(self):
        if not self.certificates:
            return []
        file = self.certificates.file
        flags = [f"cert-file={file('server.pem')}", f"key-file={file('server.key')}",
                 f"trusted-ca-file={file('ca.pem')}", "client-cert-auth"]
        return [prefix + flag for prefix in ("--", "--peer-") for flag in flags]

    def _make(self):
        member = Member(self, f"m{len(self.members)}")
        self.members.append(member)
        self.scratch.servers.append(member)
        return member

    def _introduce(self, member, state):
        urls = ",".join(f"{self.members[i].name}={self.members[i].peer_url}" for i in self.present())
        member.flags = ["--name", member.name, "--initial-advertise-peer-urls", member.peer_url,
                        "--initial-cluster", urls, "--initial-cluster-state", state, *self.flags]

    # ---- Starting, stopping and swapping ----

    def start(self):
        """Start all members as etcd, wait for the cluster version, and enable authentication."""
        self.start_member(*self.present())
        for i, member in enumerate(self.members):
            member.id = self.eventually(i, Client.status).header.member_id
            # The cluster version is 3.0 until the leader has reached every member.
            versioned = re.compile(f"enabled capabilities for version.*{re.escape(self.version)}")
            wait_for(lambda m=member, v=versioned: v.search(m.log()), WAIT_S, "the cluster version")
        if self.auth:
            self._enable_auth()
        return self

    def _enable_auth(self):
        for name, fields in (("RoleAdd", {"name": "root"}),
                             ("UserAdd", {"name": "root", "password": PASSWORD, "options": {}}),
                             ("UserGrantRole", {"user": "root", "role": "root"}), ("AuthEnable", {})):
            self.eventually(0, lambda client, n=name, f=fields: client.call(AUTH + n, **f),
                            done="already exists|user name is empty|permission denied|name not found")
        self.auth_enabled = True
        self.caught_up(*self.present())

    def start_member(self, *indexes, wait=True):
        """Start stopped members, each with the program that it last used."""
        for i in indexes:
            self.members[i].spawn()
        if wait:
            self.caught_up(*indexes)

    def stop(self, *indexes):
        """Stop those members with SIGTERM that are running."""
        for i in indexes:
            if self.members[i].alive():
                self.members[i].stop()

    def kill(self, *indexes):
        for i in indexes:
            self.members[i].kill()

    def swap(self, i, hold=False, wait=True):
        """Stop the member if it runs, and start moat. Without a quorum, pass wait=False."""
        self.stop(i)
        self.members[i].use_moat(hold)
        self.start_member(i, wait=wait)

    def swap_back(self, i, wait=True):
        self.stop(i)
        self.members[i].use_etcd()
        self.start_member(i, wait=wait)

    def swap_all(self):
        for i in self.leader_last():
            self.swap(i)
        self.wait_for_takeover()

    def caught_up(self, *indexes):
        """Wait until each member answers a linearizable read. A learner only has to be ready."""
        for i in indexes:
            if self.members[i].is_learner:
                self.members[i].logs(Server.ready_line)
            else:
                self.eventually(i, lambda client: client.range(b"caught up", timeout=2))

    def wait_for_takeover(self, *indexes, finished=True):
        """Wait until these members (default: all that run) have taken over, cleaned up and serve."""
        indexes = indexes or self.running()
        for member in (self.members[i] for i in indexes):
            wait_for(lambda m=member: m.must_live() or m.has_taken_over(finished), WAIT_S,
                     f"the takeover on {member.name}")
        self.caught_up(*indexes)

    # ---- Membership ----

    def add(self, through, learner=False, moat=False, start=True):
        """Add a member through another one, start it and return its index."""
        member = self._make()
        member.is_learner, member.is_moat = learner, moat
        self._introduce(member, "existing")
        fields = {"peer_urls": [member.peer_url], "is_learner": learner}
        self.eventually(through, lambda c: c.call(CLUSTER + "MemberAdd", **fields), done="already exists")
        self.caught_up(*self.running())  # the new member may ask any of them for the member list
        listed = self.eventually(through, lambda client: client.call(CLUSTER + "MemberList")).members
        member.id = next(m.id for m in listed if m.peer_urls == [member.peer_url])
        if start:
            member.start()
        return len(self.members) - 1

    def remove(self, i, through):
        self.eventually(through, lambda client: client.call(CLUSTER + "MemberRemove", id=self.members[i].id),
                        done="member not found")
        self.removed.add(i)

    def promote(self, i, through):
        self.eventually(through, lambda client: client.call(CLUSTER + "MemberPromote", id=self.members[i].id),
                        done="can only promote a learner member$")
        self.members[i].is_learner = False
        self.caught_up(i)

    def listed(self, i):
        """Member i's list of members, as {name: "voter" or "learner"}."""
        members = self.eventually(i, lambda client: client.call(CLUSTER + "MemberList")).members
        return {member.name: "learner" if member.is_learner else "voter" for member in members}

    def present(self):
        return [i for i in range(len(self.members)) if i not in self.removed]

    def running(self):
        return [i for i in self.present() if self.members[i].alive()]

    def voters(self):
        """The voters that run."""
        return [i for i in self.running() if not self.members[i].is_learner]

    def leader(self, *among):
        """Wait until these members (default: the running voters) agree that one of them leads."""
        among = among or self.voters()

        def agreed():
            named = {self.eventually(i, Client.status).leader for i in among}
            return [i for i in among if named == {self.members[i].id}]

        return wait_for(agreed, WAIT_S, "a leader")[0]

    def etcd_leader(self):
        """Wait until a member that runs etcd leads."""
        return wait_for(lambda: [i for i in [self.leader()] if not self.members[i].is_moat], WAIT_S,
                        "etcd to lead")[0]

    def leader_last(self):
        """The members in the recommended order of swapping."""
        leader = self.leader()
        return [i for i in self.present() if i != leader] + [leader]

    # ---- Clients ----

    def client_files(self):
        names = ("ca.pem", "client.key", "client.pem")
        return self.certificates and [Path(self.certificates.file(name)).read_bytes() for name in names]

    def client(self, i):
        """One client for each run of the member, made once the member listens."""
        member = self.members[i]
        key = (i, member.process.pid)

        # gRPC reconnects only in the background, where a TLS handshake on a busy machine may never finish.
        def needs_new():
            return key not in self._clients or self._clients[key].cannot_connect

        if needs_new():
            wait_for(lambda: member.must_live() or member.listens(), WAIT_S, f"{member.name} to listen")
        with self._clients_lock:
            if needs_new():
                self._clients[key] = member.client()
        return self._clients[key]

    def eventually(self, i, call, done=None):
        """Return call(client), repeating it across leader elections.

        done matches the error that shows that an earlier attempt succeeded."""
        errors = []

        def attempt():
            self.members[i].must_live()
            client = self.client(i)
            try:
                return [call(client)]
            except client.grpc.RpcError as error:
                errors.append(error.details())
                return [None] if done and len(errors) > 1 and re.search(done, errors[-1]) else None

        try:
            return wait_for(attempt, WAIT_S, f"an answer from m{i}")[0]
        except Failure as failure:
            raise Failure(f"{failure}; the last errors: {errors[-2:]}") from None

    def ctl_flags(self, *indexes):
        """The flags of etcdctl, moat ctl or moat doctor for these members (default: the running voters)."""
        flags = ["--endpoints", ",".join(self.members[i].url for i in indexes or self.voters())]
        flags += self.certificates.own() if self.certificates else []
        return flags + ([f"--user=root:{PASSWORD}"] if self.auth_enabled else [])

    def ctl(self, *indexes, moat=False):
        """etcdctl, or moat ctl."""
        ctl = Ctl("", "3.4" if self.version == "3.4" else None)
        ctl.command = [*([MOAT, "ctl"] if moat else ctl.command[:1]), *self.ctl_flags(*indexes)]
        return ctl

    def same_data(self):
        """Wait until the running voters have equal revisions and hashes, and check that none has an alarm."""

        def hashes():
            replies = [self.eventually(i, lambda c: c.call(MAINTENANCE + "HashKV")) for i in self.voters()]
            return {(reply.header.revision, reply.hash) for reply in replies}

        try:
            wait_for(lambda: len(hashes()) == 1, WAIT_S, "equal revisions and hashes")
        except Failure as failure:
            raise Failure(f"{failure}: {hashes()}") from None
        for i in self.voters():
            same(self.eventually(i, lambda c: c.call(MAINTENANCE + "Alarm")).alarms, [], f"alarms of m{i}")

    # ---- Partitions ----

    def _nft(self, commands):
        status, _, err = run(["nft", commands.replace("TABLE", f"switch{self.members[0].peer_port}")])
        same(status, 0, err.decode())

    def _mark_connections(self):
        """All members have one address, so a connection is marked with the group ID of its initiator."""
        root_or_leave_out()
        if "MOAT_TESTS_APART" not in os.environ or not shutil.which("nft"):
            raise LeftOut("needs a network namespace and nft; run: sudo make test")
        self._nft("add table TABLE; add chain TABLE marks { type filter hook output priority 0; };"
                  "add chain TABLE cuts { type filter hook input priority 0; }")
        for group in (member.peer_port for member in self.members):
            self._nft(f"add rule TABLE marks ct state new meta skgid {group} ct mark set {group}")

    def cut(self, i, *others):
        """Drop the packets between original member i and the others (default: all), but not clients'."""
        own = self.members[i].peer_port
        ports = [self.members[k].peer_port for k in others or self.present() if k != i]
        pairs = [(own, port) for port in ports] + [(port, own) for port in ports]
        self._nft(";".join(f"add rule TABLE cuts ct mark {source} tcp {end} {target} drop"
                           for source, target in pairs for end in ("sport", "dport")))

    def heal(self):
        self._nft("flush chain TABLE cuts")


def single(scratch, version="3.4", flags=(), auth=False):
    flags = ["--heartbeat-interval=10", "--election-timeout=100", *flags]
    cluster = Switching(scratch, version, 1, auth=auth, flags=flags).start()
    cluster.client(0).put(b"k", b"v")
    return cluster, cluster.members[0]


def switches(cluster):
    cluster.swap(0)
    cluster.wait_for_takeover()
    same(cluster.client(0).value(b"k"), b"v")
