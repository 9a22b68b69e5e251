"""moat under etcd's names, and the paths that deployment scripts expect in its data directory."""

import os

from harness import MOAT, Server, check, run, same

# The paths that scripts test to see whether a member has data.
TESTED = {
    "member": "kubespray's backup handler, Kubermatic's etcd-launcher, OpenShift's cluster-restore.sh",
    "member/snap": "OpenShift's discover-etcd-initial-cluster",
    "member/wal": "k3s",
    "member/snap/db": "backup scripts that copy the database",
}


def named(scratch, name):
    path = scratch.sub(name)
    if not os.path.lexists(path):
        os.symlink(MOAT, path)
    return path


class NamedEtcd(Server):
    """moat under the name etcd."""

    def command(self):
        return [named(self.scratch, "etcd"), *super().command()[2:]]


def etcd(scratch, *flags, data="data"):
    server = NamedEtcd(scratch, *flags, data=data, log=os.path.basename(data) + ".log")
    scratch.servers.append(server)
    return server


def fill(server, value=b"v"):
    """Leave a stopped member with one key."""
    server.start()
    with server.client() as client:
        client.put(b"k", value)
    server.stop()
    return server


def stored(server):
    server.start()
    with server.client() as client:
        value = client.value(b"k")
    server.stop()
    return value


def succeeds(*words, **options):
    status, out, err = run(words, **options)
    same(status, 0, f"{words}: {err.decode()}")
    return out.decode()


def shell(server, script):
    succeeds("sh", "-ec", script, cwd=server.data)


def has_layout(data):
    for path, tester in TESTED.items():
        check(os.path.exists(f"{data}/{path}"), f"{path} is missing, which is tested by {tester}")
        check(not os.path.islink(f"{data}/{path}"), path, "is only a link")
    check(os.path.samefile(data + "/moat/db", data + "/member/snap/db"), "moat/db is another file")
    check(os.path.samefile(data + "/moat/wal", data + "/member/wal"), "moat/wal is another directory")


def contents(data):
    """Every name below a directory, with a checksum of each file."""
    script = "find . | sort; find . -type f | sort | xargs -r -d '\\n' cksum"
    return succeeds("sh", "-c", script, cwd=data)


def snapshot(server):
    path = server.scratch.sub("snapshot.db")
    server.start()
    succeeds(MOAT, "ctl", "--endpoints", server.url, "snapshot", "save", path)
    server.stop()
    return path
