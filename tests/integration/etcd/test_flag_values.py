"""Values of flags that flags.md calls working: the server starts with each, and logs where they say."""

import os
import re
import shlex
import socket

from certificates import Certificates
from harness import LeftOut, check, free_port, has, same, test
from member_dir import etcd

FLAGS_MD = os.path.join(os.path.dirname(__file__), "../../../docs/reference/flags.md")
READY = "ready to serve client requests"


def with_own_journal(scratch, *flags):
    """A server whose /run/systemd/journal is the directory "journal" of the scratch."""
    if os.environ.get("MOAT_TEST_MOUNTS") != "1":
        raise LeftOut("needs a mount namespace to mount a /run; run: sudo make test")
    os.makedirs(scratch.sub("journal"), exist_ok=True)
    server = etcd(scratch, *flags)
    link = f"ln -s {shlex.quote(scratch.sub('journal'))} /run/systemd/journal"
    script = f'mount -t tmpfs tmpfs /run; mkdir /run/systemd; {link}; exec "$@"'
    command = server.command
    server.command = lambda: ["unshare", "-m", "sh", "-ec", script, "sh", *command()]
    return server


def journal(scratch):
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    listener.bind(scratch.sub("journal/socket"))
    listener.settimeout(30)
    return listener


def entry_with(listener, text):
    while True:
        fields = dict(line.split("=", 1) for line in listener.recv(1 << 16).decode().splitlines())
        same(sorted(fields), ["MESSAGE", "PRIORITY", "SYSLOG_IDENTIFIER"])
        if text in fields["MESSAGE"]:
            return fields


@test("--log-outputs systemd/journal sends entries with their priority, also after the journal's restart")
def to_journal(scratch):
    server = with_own_journal(scratch, "--log-outputs", "systemd/journal", "--bcrypt-cost=1")
    has(server.sentence(), "can't find journal", "/run/systemd/journal/socket")
    with journal(scratch) as listener:
        server.spawn()
        same(entry_with(listener, "--bcrypt-cost")["PRIORITY"], "4")
        entry = entry_with(listener, READY)
        same((entry["PRIORITY"], entry["SYSLOG_IDENTIFIER"]), ("6", "etcd"))
    check(READY not in server.log(), "it is on standard error, too")
    os.unlink(scratch.sub("journal/socket"))
    with server.client() as client:
        client.compact(client.put(b"k").header.revision, physical=True)
    server.logs("compaction")  # without a journal, on standard error
    with journal(scratch) as listener:
        server.process.terminate()
        entry_with(listener, "server.stopped")


@test("--log-outputs accepts a file: URL, as etcd does")
def to_url(scratch):
    server = scratch.server("--log-outputs", "file://" + scratch.sub("log"))
    server.start()
    server.logs(READY)


def listed_choices():
    """(flag, [value ...]) for each working flag that has a list of choices."""
    with open(FLAGS_MD, encoding="utf-8") as f:
        rows = re.findall(r"^- `(--[\w-]+)=([\w-]+(?:\|[\w-]+)+)`(?!.*\*\*)", f.read(), re.M)
    return [(flag, values.split("|")) for flag, values in rows if values != "true|false"]


@test("the server starts with every choice that flags.md lists for a flag")
def choices(scratch):
    made = Certificates(scratch)
    listed = dict(listed_choices())
    check({"--log-level", "--metrics", "--peer-identity"} <= set(listed), listed)
    del listed["--initial-cluster-state"], listed["--proxy"]  # these need a cluster, and have their tests
    listed["--tls-min-version"] = listed["--tls-max-version"] = ["TLS1.2", "TLS1.3"]
    listed["--log-outputs"] = ["default", "stdout", "stderr,stdout", "/dev/stderr"]
    url = f"https://127.0.0.1:{free_port()}"
    peers = ["--listen-peer-urls", url, "--initial-advertise-peer-urls", url]
    peers += ["--peer-cert-file", made.file("server.pem"), "--peer-key-file", made.file("server.key")]
    peers += ["--peer-trusted-ca-file", made.file("ca.pem")]
    for turn in range(max(map(len, listed.values()))):
        flags = [f"{flag}={values[turn]}" for flag, values in listed.items() if turn < len(values)]
        server = scratch.server(*peers, *flags)
        server.start(ready=False)
        with server.client() as client:
            client.put(b"k")
        server.stop()


@test("kubeadm's flags, of its older and newer manifests, cause no needless warning")
def kubeadm(scratch):
    made = Certificates(scratch)
    url = f"https://127.0.0.1:{free_port()}"
    for versioned in (
        ["--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"],
        ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"],
    ):
        flags = ["--name=cp1", f"--initial-cluster=cp1={url}", "--snapshot-count=10000", *versioned]
        flags += [f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}"]
        flags += [f"--listen-metrics-urls=http://127.0.0.1:{free_port()}", *made.pair()]
        flags += ["--client-cert-auth=true", "--trusted-ca-file", made.file("ca.pem")]
        flags += ["--peer-cert-file", made.file("server.pem"), "--peer-key-file", made.file("server.key")]
        flags += ["--peer-client-cert-auth=true", "--peer-trusted-ca-file", made.file("ca.pem")]
        server = etcd(scratch, *flags)
        server.spawn().logs(READY)
        server.stop()
        # kubeadm has one CA for clients and peers, which SECURITY.md describes as a risk.
        warnings = [line.split()[2] for line in server.log().splitlines() if "  info  " not in line]
        same(warnings, ["peer.shared_ca"], server.log())
        os.unlink(server.log_path)
