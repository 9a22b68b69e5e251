"""Three members from `moat init`, the CA's attendant and a backup's writer, and what each of them uses."""

import contextlib
import os
import shlex
from pathlib import Path

from backuplab import Backup
from harness import MOAT, Client, free_port, plain_environment, run, same, tls_client_context
from invited import tokens_in, tokens_of
from processes import family
from sshlab import Program

NAMES = ("m1", "m2", "m3")
PREFIX = b"/load/"  # the keys of the user app
BASE_EVERY_S, KEEP_S = 60, 60
BACKUP_PERIOD_S = BASE_EVERY_S + KEEP_S  # the history that the backup holds after its writer has pruned


def thread_count(pid):
    """A server starts two threads for disk reads when it first needs them. They count only beyond two."""
    names = []
    for task in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(OSError):
            names.append(Path(f"/proc/{pid}/task/{task}/comm").read_text("utf-8"))
    return len(names) - min(2, sum(name.startswith("moat-read-") for name in names))


def disk_kib(top):
    """The space of the files below a directory, some of which may vanish meanwhile.

    A member's log does not count: a busy machine fills it with warnings, and its rotation bounds it."""
    blocks = 0
    for folder, _, names in os.walk(top):
        for name in set(names) - {"moat.log"}:
            with contextlib.suppress(FileNotFoundError):
                blocks += os.lstat(os.path.join(folder, name)).st_blocks
    return blocks // 2


def process_use(pid):
    """Memory excludes mapped files, such as the database, and includes what is swapped out."""
    status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text("utf-8").splitlines())
    return {"memory": sum(int(status[name].split()[0]) for name in ("RssAnon", "VmSwap")),
            "descriptors": len(os.listdir(f"/proc/{pid}/fd")), "threads": thread_count(pid)}


class Deployment:
    """Everything has the settings that `moat init` chooses. The running `moat init` is the attendant."""

    def __init__(self, scratch):
        self.scratch = scratch
        self.top = Path(scratch.path)
        self.environment = {**plain_environment(), "HOME": scratch.path}
        self.ports = {name: free_port() for name in NAMES}
        self.programs = {}
        init = self._start(NAMES[0], "init")
        for name, token in zip(NAMES[1:], tokens_of(init, 2)):
            self._start(name, "join", token).logs("The server runs until")
        init.logs(*(f"{name} has caught up and is a voter" for name in NAMES[1:]))
        self.servers = {name: family(program.process.pid)[1] for name, program in self.programs.items()}
        self._enrol("app", "--write", PREFIX.decode() + "*")
        self._enrol("backup", "--read", "*", "--may", "snapshot")
        self.backup = Backup(scratch, ",".join(f"https://127.0.0.1:{port}" for port in self.ports.values()),
                             name="writer", environment={"MOAT_CLIENT_DIR": scratch.sub("backup")})
        self.writer = self.backup.writer("--every", "1s", "--base-every", f"{BASE_EVERY_S}s",
                                         "--keep", f"{KEEP_S}s")
        self.https = tls_client_context(self.top / "m1/client/servers.pem")
        self.https.load_cert_chain(self.top / "m1/client/cert.pem", self.top / "m1/client/key.pem")

    def _start(self, name, *words):
        line = shlex.join([MOAT, *words, "--name", name, "--dir", name, "--address", "127.0.0.1",
                           "--client-port", str(self.ports[name]), "--peer-port", str(free_port())])
        options = {"cwd": self.top, "env": self.environment, "start_new_session": True}
        self.programs[name] = Program(line, self.top / f"{name}.log", options)
        self.scratch.servers.append(self.programs[name])
        return self.programs[name]

    def _moat(self, *words):
        status, out, err = run([MOAT, *words], cwd=self.top, env=self.environment, text=True)
        same(status, 0, f"moat {words[0]}:\n{out}{err}")
        return out

    def _enrol(self, user, *rights):
        token, = tokens_in(self._moat("invite", "--no-wait", "--user", user, *rights))
        self._moat("join", token, "--dir", user)

    def client(self, member, user="root"):
        """A new connection to a member."""
        folder = self.top / ("m1/client" if user == "root" else user)
        return Client(f"127.0.0.1:{self.ports[member]}",
                      [(folder / name).read_bytes() for name in ("servers.pem", "key.pem", "cert.pem")])

    def restore(self, revision):
        """Start a single server on the restored backup, and return a connection of root to it."""
        folder = self.top / "m1/data/fixtures/client"
        server = self.scratch.server("--cert-file", str(folder / "cert.pem"), "--key-file",
                                     str(folder / "key.pem"), "--client-cert-auth", "--trusted-ca-file",
                                     str(self.top / "m1/pki/ca.pem"), data="restored", log="restored.log")
        self.backup("restore", "--key", self.backup.key, "--revision", str(revision), "--bump-revision", "0",
                    "--data-dir", server.data)
        server.start()
        self.ports["restored"] = server.port
        return self.client("restored")

    def logs(self):
        """The log of each process so far."""
        return {**{name: (self.top / name / "moat.log").read_text("utf-8") for name in NAMES},
                "attendant": self.programs[NAMES[0]].log(), "writer": self.writer.log()}

    def segments(self, member):
        """The number of WAL segments that a member has begun."""
        return max(int(path.stem, 16) for path in (self.top / member / "data/moat/wal").glob("*.seg"))

    def sample(self):
        """{(process, resource): amount}, in the units of levels.TOLERANCES."""
        use = {}
        for name, pid in self.servers.items():
            folder = self.top / name
            wal = disk_kib(folder / "data/moat/wal")
            database = (folder / "data/moat/db").stat().st_blocks // 2
            use[name] = {**process_use(pid), "database": database, "WAL": wal,
                         "other files": disk_kib(folder) - database - wal}  # m1's include the CA
        use["attendant"] = process_use(self.programs[NAMES[0]].process.pid)
        use["writer"] = {**process_use(self.writer.process.pid), "backup": disk_kib(self.backup.dir)}
        return {(name, resource): amount for name, own in use.items() for resource, amount in own.items()}
