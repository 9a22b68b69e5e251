"""Restores or recovers a data directory, and lists its leases and permissions."""

from etcd import ENVIRONMENT
from harness import MOAT, peer, run, same


def rights(ctl):
    return [
        ctl("user", "list"),
        ctl("role", "list"),
        ctl("user", "get", "alice"),
        ctl("role", "get", "readers"),
    ]


def leases_of(ctl):
    return sorted(lease["id"] for lease in ctl.json("lease", "list")["leases"])


def restore(version, snapshot, etcd):
    program = peer("etcd-3.7/etcdutl") if version == "3.7" else peer("etcd-3.4/etcdctl")
    status, _, err = run(
        [program, "snapshot", "restore", snapshot, "--data-dir", etcd.data, "--name", "default"]
        + ["--initial-cluster", f"default={etcd.peer_url}"]
        + ["--initial-advertise-peer-urls", etcd.peer_url],
        env=ENVIRONMENT,
    )
    same(status, 0, err.decode())


def recover(*words, status=0, before=(), **options):
    found, out, err = run([*before, MOAT, "recover", *words], **options)
    same(found, status, f"recover {words}: {err.decode()}")
    return out.decode() if status == 0 else err.decode()
