"""A backup in a directory or a bucket, and its writer (`moat backup run`).

    backup = Backup(scratch, server.url)         # runs `moat backup init`
    writer = backup.writer()                     # started, and has confirmed its first base
    writer.confirms(client.put(b"k", b"v").header.revision)
    writer.stop()
    backup("restore", "--key", backup.key, "--out", scratch.sub("at.db"))
"""

import http.client
import json
import os
import signal
import subprocess

from harness import (MOAT, STOP_S_MAX, Failure, Logged, free_port, plain_environment, run, same, wait_for,
                     without_sanitizers)

CONFIRM_S_MAX = 60


class Backup:
    """backup.yaml and restore.key in `home`, and the objects in `dir` unless target is a URL.
    flags are those of `moat backup init`, which stores them for the other commands."""

    def __init__(self, scratch, endpoints, *flags, name="backup", target=None, environment=None):
        self.scratch = scratch
        self.home = scratch.sub(name)
        self.dir = scratch.sub(name + "-objects")
        self.target = target or self.dir
        self.environment = {**plain_environment(), **(environment or {})}
        os.makedirs(self.home)
        self("init", self.target, "--endpoints", endpoints, *flags)

    @property
    def config(self):
        return os.path.join(self.home, "backup.yaml")

    @property
    def key(self):
        return os.path.join(self.home, "restore.key")

    def run(self, *words, **options):
        """Run `moat backup WORDS` in the backup's home; return (status, stdout, stderr) as text."""
        status, out, err = run([MOAT, "backup", *words], cwd=self.home, env=self.environment, **options)
        return status, out.decode(errors="replace"), err.decode(errors="replace")

    def __call__(self, *words, **options):
        """Run a command that must succeed; return its standard output."""
        status, out, err = self.run(*words, **options)
        same(status, 0, f"moat backup {' '.join(words)}:\n{out}{err}")
        return out

    def once(self, *flags):
        """Bring the backup up to date without a running writer; return the log."""
        status, _, err = self.run("run", "--once", *flags)
        same(status, 0, f"moat backup run --once:\n{err}")
        return err

    def writer(self, *flags, wait=True, wrapper=()):
        """Start a writer, by default with --every 100ms. If wait is set, wait until it is healthy."""
        writer = Writer(self, *flags, wrapper=wrapper)
        self.scratch.servers.append(writer)
        return writer.start() if wait else writer.spawn()

    def objects(self, kind=""):
        """The sorted names of the objects in a directory target; kind is base, log, mark or meta."""
        names = [os.path.relpath(os.path.join(folder, name), self.dir)
                 for folder, _, files in os.walk(self.dir) for name in files if not name.startswith(".")]
        return sorted(name for name in names if not kind or f"/{kind}/" in name)

    def path(self, name):
        return os.path.join(self.dir, name)

    def manifests(self):
        return [name for name in self.objects("base") if name.endswith(".manifest")]

    def timelines(self):
        return sorted({name.split("/")[0] for name in self.manifests()})


class Writer(Logged):
    """One run of `moat backup run`, or several with the same flags and log."""

    def __init__(self, backup, *flags, wrapper=()):
        self.backup = backup
        self.program = [*wrapper, MOAT]
        self.port = free_port()
        self.flags = [*flags] if "--every" in flags else ["--every", "100ms", *flags]
        self.log_path = os.path.join(backup.home, f"writer-{self.port}.log")
        self.process = None

    def spawn(self):
        command = [*self.program, "backup", "run", "--listen-metrics-urls", f"http://127.0.0.1:{self.port}"]
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(command + self.flags, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, cwd=self.backup.home, env=self.backup.environment)
        return self

    def start(self):
        """Start, and wait until a base exists and the writer has caught up with the cluster."""
        self.spawn()
        self.until(lambda: self.health()[0], "the writer to become healthy")
        return self

    def until(self, condition, what):
        """Wait for a condition while the writer runs. A failure shows the writer's log."""

        def holds():
            if not self.alive():
                raise Failure(f"the writer ended with {self.process.returncode}")
            return condition()

        try:
            return wait_for(holds, CONFIRM_S_MAX, what)
        except Failure as failure:
            raise Failure(f"{failure}\n{self.log()[-4000:]}") from None

    def confirms(self, revision):
        """Wait until the backup can restore this revision."""
        self.until(lambda: self.metric("revision") >= revision, f"revision {revision} in the backup")

    def get(self, path):
        """(status, body) of a page; (0, "") while the writer does not listen."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException):
            return 0, ""
        finally:
            connection.close()

    def metric(self, name):
        """The value of moat_backup_NAME; -1 while the writer does not listen."""
        for line in self.get("/metrics")[1].splitlines():
            if line.startswith(f"moat_backup_{name} "):
                return float(line.split()[1])
        return -1

    def health(self):
        """(healthy, the reason if not)."""
        status, body = self.get("/health")
        return status == 200, json.loads(body)["reason"] if status else "not listening"

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as f:
            return f.read()

    def logs(self, *parts):
        """Wait until the log has all of these. The writer may have ended."""
        if self.alive():
            self.until(lambda: all(part in self.log() for part in parts), f"{parts} in the writer's log")
        super().logs(*parts)

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def peak_kb(self):
        """The most memory that the process has had so far."""
        without_sanitizers("measure memory")
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as f:
            return next(int(line.split()[1]) for line in f if line.startswith("VmHWM:"))

    def kill(self):
        if self.alive():
            self.process.kill()
            self.process.wait()

    def stop(self, status=0):
        """Stop as systemd does. The writer uploads what the cluster has before it exits."""
        self.process.send_signal(signal.SIGTERM)
        same(self.process.wait(STOP_S_MAX), status, "the writer's exit status, after:\n" + self.log()[-4000:])


def restored(backup, revision, *flags):
    """Restore a revision, without bumping it, and return a server that runs on the result."""
    name = f"restored-{len(backup.scratch.servers)}"
    server = backup.scratch.server(data=name, log=name + ".log")
    backup("restore", "--key", backup.key, "--revision", str(revision), "--data-dir", server.data,
           "--bump-revision", "0", *flags)
    server.start()
    return server


def contents(client, revision=0):
    """All keys at a revision, with their values, revisions, versions and leases."""
    return client.range(b"\0", range_end=b"\0", revision=revision).kvs
