"""Data directories in the middle of a switch from etcd, and one that was imported but never started."""

import shutil
from pathlib import Path

import archive
from harness import MOAT, Scratch, check, has, run, same, test
from member_dir import shell, succeeds
from switching import AUTH, single

LOCK_OUT = "cd ../locked/member && ln snap/db moat-switch/etcd.db && mv moat-switch/db snap/db"


def record(version):
    with Scratch() as scratch:
        cluster, member = single(scratch, flags=["--backend-batch-interval=1h"])
        cluster.ctl()("snapshot", "save", scratch.sub("saved.db"))
        succeeds(MOAT, "import", "--snapshot", scratch.sub("saved.db"), "--data-dir", scratch.sub("imported"))
        cluster.swap(0, hold=True)
        cluster.client(0).put(b"k", b"from moat")
        cluster.stop(0)
        for name in ("held", "locked"):
            shutil.copytree(member.data, scratch.sub(name))
        shell(member, LOCK_OUT)
        cluster.swap_back(0)
        cluster.client(0).call(AUTH + "RoleAdd", name="r")
        run([MOAT, "ctl", *cluster.ctl_flags(0), "role", "grant-permission", "r", "read", "b", "a"])
        cluster.kill(0)
        cluster.swap(0, wait=False)
        member.logs("switch.suspended")
        cluster.stop(0)
        shutil.copytree(member.data, scratch.sub("suspended"))
        shell(member, "rm -f ../*/member/wal/*.tmp; find .. -type f -size +1M -exec fallocate -d {} ';'")
        archive.pack(f"{version}-switch", scratch.path, ["held", "locked", "suspended", "imported"], {})


def continues(scratch, version):
    archive.unpack(f"{version}-switch", scratch.path)
    held, locked, suspended, imported = (scratch.server("--switch-from-etcd", data=name, log=name + ".log")
                                         for name in ("held", "locked", "suspended", "imported"))
    said = run([MOAT, "doctor", "--data-dir", locked.data, "--endpoints", locked.url, "-w", "json"])[1]
    has(said.decode(), '"irreversible"', "only moat can start")
    for server in (held, locked):
        server.start()
        server.logs("switch.finished")
        same(server.client().value(b"k"), b"from moat")
        check(Path(server.data, "etcd-backup/member/snap/db").exists())
    suspended.spawn()
    suspended.logs("switch.suspended")
    for server in (held, locked, suspended):
        check("switch.imported" not in server.log(), "the stored database was not used")
    imported.start()
    check(imported.client().range(b"k").header.raft_term >= 1_000_000)


for _version in archive.versions("switch"):
    test(f"a switch from etcd that {_version} began is continued")(
        lambda scratch, version=_version: continues(scratch, version)
    )
