"""A server's audit log in its first format. server-audit-1.log is never written again."""

import shutil
from pathlib import Path

from audited import gaps, records, succeeds
from harness import has, same, test

SAMPLE = Path(__file__).parent / "server-audit-1.log"


@test("the first format of a server's audit log is verified, searched and continued")
def first_format(scratch):
    path = shutil.copy(SAMPLE, scratch.sub("audit.log"))
    before = records(path)
    has(succeeds("verify", path), f"ok: {len(before)} intact lines")
    same([line.split()[1:4] for line in succeeds("show", path, "--key", '"/a/\\xff"').splitlines()],
         [["ann", "put", '"/a/\\xff"'], ["ann", "delete", "/a/"]])
    server = scratch.server("--audit-log", path)
    server.start()
    server.stop()
    same(records(path)[:len(before)], before)
    same(gaps(path)[-1]["detail"], "other-data")
