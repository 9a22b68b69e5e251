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
