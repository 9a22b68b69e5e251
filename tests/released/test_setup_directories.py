"""All that a release's `moat init`, `moat invite` and `moat join` wrote into one home directory.

The sample has three members with setup.json and moat.yaml, the CA with its invitations, two client
directories and an unused token. Its keys protect nothing else."""

import json
import time

import archive
from harness import Scratch, check, has, same, test
from invited import STATE, Local
from programs import clock_at

HOME = "/home/ann"  # the lab has one of its own
CTL = "moat ctl --command-timeout 30s"
QUESTIONS = ("moat invite --list -w json", "moat ctl env -w json", "MOAT_CLIENT_DIR=app moat ctl env -w json")


def record(version):
    with Scratch() as scratch:
        cluster = Local(scratch).form()
        cluster.enrol("--user app --write '/app/*' --read /motd --may inspect", "--dir app")
        cluster.sh(f"MOAT_CLIENT_DIR=app {CTL} put /app/a 1")
        said = {
            "token": cluster.invite("--user late --read '/app/*'"),
            "commands": [program.line for program in cluster.programs],
            "roles": cluster.roles(),
            "answers": {line: json.loads(cluster.sh(line)) for line in QUESTIONS},
        }
        cluster.stop(*cluster.programs)
        cluster.sh(f"rm {STATE}/*/moat.log")
        said["time"] = int(time.time())
        archive.pack(f"{version}-setup", HOME, [".config", ".local", "app"], said)


def starts_again(scratch, version):
    cluster = Local(scratch)
    recorded = archive.unpack(f"{version}-setup", HOME)
    cluster.lab.environment.update(clock_at(recorded["time"] + 60))
    for line, wanted in recorded["answers"].items():
        found = json.loads(cluster.sh(line))
        check(archive.covers(found, wanted), line, "prints", found, "instead of", wanted)

    # Only setup.json tells these commands that their members exist, and which member a token belongs to.
    for program in [cluster.start(line) for line in recorded["commands"]]:
        program.logs("The server runs until")
    cluster.sh(f"{CTL} endpoint health --cluster")
    same(cluster.roles(), recorded["roles"])

    cluster.sh("moat join --renew")
    cluster.sh(f"MOAT_CLIENT_DIR=app {CTL} put /app/b 2")
    cluster.sh(f"moat join --dir late {recorded['token']}")
    same(cluster.sh(f"MOAT_CLIENT_DIR=late {CTL} get --prefix /app/").split(), ["/app/a", "1", "/app/b", "2"])
    has(cluster.fails(f"MOAT_CLIENT_DIR=late {CTL} put /app/c 3"), "permission denied")


for _version in archive.versions("setup"):
    test(f"init and join restart the members of {_version}; its client directories and unused token work")(
        lambda scratch, version=_version: starts_again(scratch, version)
    )
