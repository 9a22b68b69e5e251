"""A command that only reads a data directory never writes to it."""

import shutil
import tarfile
from pathlib import Path

from harness import MOAT, plain_environment, run, same, test

OLDEST = Path(__file__).parents[2] / "released/data/0.1.0-killed.tar.xz"  # it has no table v2


def run_readers(scratch, data):
    db, new = f"{data}/moat/db", scratch.sub("new")
    restore = ["snapshot", "restore", db, "--data-dir", new]
    for command in (["etcdutl", *restore, "--skip-hash-check"],
                    ["etcdutl", *restore, "--salvage"],
                    ["ctl", *restore, "--skip-hash-check"],
                    ["import", "--snapshot", db, "--skip-hash-check", "--data-dir", new],
                    ["ctl", "backup", "--data-dir", data, "--backup-dir", new],
                    ["etcdutl", "hashkv", db],
                    ["etcdutl", "migrate", "--data-dir", data, "--target-version", "3.6"],
                    ["recover", "report", "--data-dir", data]):
        api = {"ETCDCTL_API": "2"} if "backup" in command else {}
        status, _, said = run([MOAT, *command], env={**plain_environment(), **api})
        same(status, 0, f"{command}: {said.decode()}")
        shutil.rmtree(new, ignore_errors=True)


def crashed(scratch, data):
    server = scratch.server(data=data)
    server.start()
    server.client().put(b"a", b"1")
    server.kill()
    return server.data


@test("every command that reads a data directory works on a read-only mount")
def read_only_mount(scratch):
    disk = scratch.tmpfs("disk", "size=200m")
    data = crashed(scratch, disk + "/data")
    same(run(["mount", "-o", "remount,ro", disk])[0], 0)
    run_readers(scratch, data)


@test("no command that reads a data directory changes a file in it, even one of the first release")
def unchanged(scratch):
    def files(data):
        return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in Path(data).rglob("*")}

    with tarfile.open(OLDEST) as archive:
        for member in archive:
            archive.extract(member, scratch.sub("oldest"), set_attrs=False)
    for data in (scratch.sub("oldest/data"), crashed(scratch, "data")):
        before = files(data)
        run_readers(scratch, data)
        same(files(data), before)
