"""A token, and the files `cluster` and `invitations/`, as a release wrote them. The cluster is gone."""

import json
import shutil
from pathlib import Path

from harness import MOAT, has, plain_environment, run, same, test

SAMPLE = Path(__file__).parent / "cluster-ca-1"


@test("the first format of invitations is read")
def invitations(scratch):
    shutil.copytree(SAMPLE, scratch.sub("ca"))
    status, out, err = run([MOAT, "invite", "--list", "-w", "json", "--ca-dir", scratch.sub("ca")])
    same(status, 0, err.decode())
    listed = json.loads(out)["invitations"]
    same([(i["state"], i.get("name") or i["user"]) for i in listed],
         [("used", "b"), ("used", "c"), ("used", "app")])
    same((listed[2]["read"], listed[2]["write"]), (["/motd"], ["/app/*"]))


@test("the first format of tokens is read")
def token(scratch):
    words = [MOAT, "join", "--peer-port", "1", (SAMPLE / "token").read_text("ascii")]
    status, _, err = run(words, env={**plain_environment(), "HOME": scratch.path})
    same(status, 1)
    has(err.decode(), 'this token enrols the client "app"')


@test("the first format of the file rotation is read, and a truncated one is refused")
def rotation(scratch):
    ca = Path(scratch.sub("ca"))
    same(run([MOAT, "pki", "init", "--dir", str(ca)])[0], 0)
    shutil.copy(SAMPLE / "cluster", ca)
    sample = (SAMPLE.parent / "rotation-1.json").read_bytes()
    words = [MOAT, "pki", "rotate-ca", "--status", "-w", "json", "--dir", str(ca)]
    (ca / "rotation").write_bytes(sample)
    found = json.loads(run(words)[1])
    same((found["phase"], found["force"], found["grace_until"]), ("clients", True, "2027-01-08T00:00:00Z"))
    (ca / "rotation").write_bytes(sample[:-1])
    has(run(words)[2].decode(), "rotation is damaged")
