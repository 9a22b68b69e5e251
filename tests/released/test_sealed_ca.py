"""A release's trust bundle, sealed CA and recovery key, in the middle of a rotation of the CA.

The sample's keys protect nothing else."""

import json
import time
from pathlib import Path

import archive
from harness import Scratch, has, test, wait_for
from invited import CA, STATE, Local
from programs import clock_at
from sshlab import WAIT_S

HOME = "/home/ann"  # the lab has one of its own
RUNNING = "The server runs until"
ROTATE = "moat pki rotate-ca --recovery-key key --yes"
PUT = "MOAT_CLIENT_DIR=app moat ctl --command-timeout 30s put /app/k v"


def status(cluster):
    return json.loads(cluster.sh("moat pki rotate-ca --status -w json"))


def member_has_copy():
    copies = list(Path(STATE).glob("*/data/fixtures/authority"))
    return copies and copies[0].read_bytes().endswith(Path(CA, "record").read_bytes())


def record(version):
    """The rotation waits for the client app. The client gone is revoked."""
    with Scratch() as scratch:
        cluster = Local(scratch).form(1, "--recovery-key key")
        for user in ("app", "gone"):
            cluster.enrol(f"--user {user} --write '/{user}/*'", f"--dir {user}")
        cluster.sh(f"moat pki revoke gone && {ROTATE}")
        wait_for(lambda: status(cluster)["phase"] == "clients", WAIT_S, "the phase clients")
        wait_for(member_has_copy, WAIT_S, "the member's copy of the CA")
        cluster.stop(*cluster.programs)
        cluster.sh(f"rm {STATE}/*/moat.log")
        archive.pack(f"{version}-sealed", HOME, [".config", ".local", "app", "gone", "key"],
                     {"command": cluster.programs[0].line, "time": int(time.time())})


def restored(scratch, version):
    cluster = Local(scratch)
    recorded = archive.unpack(f"{version}-sealed", HOME)
    cluster.lab.environment.update(clock_at(recorded["time"] + 60))
    return cluster, recorded["command"]


def finish_rotation(cluster):
    rotation = cluster.start(f"{ROTATE} --grace 0s")

    def finished():
        cluster.lab.run("moat join --renew --dir app", "ann")
        return not rotation.alive() and status(cluster)["phase"] == "none"

    wait_for(finished, 3 * WAIT_S, "the end of the rotation")
    cluster.sh(f"{PUT} && moat pki verify")
    cluster.fails("moat join --renew --dir gone")


def continues(scratch, version):
    cluster, command = restored(scratch, version)
    cluster.start(command).logs(RUNNING)
    cluster.sh(PUT)
    finish_rotation(cluster)


def recovers(scratch, version):
    cluster, command = restored(scratch, version)
    cluster.sh(f"rm -r {CA}")
    cluster.start(command).logs(RUNNING)
    has(cluster.sh("moat pki recover --recovery-key key --yes --force"), f"The CA is now in {CA}")
    cluster.sh(f"moat join --renew --dir app && {PUT}")
    cluster.fails("moat join --renew --dir gone")


for _version in archive.versions("sealed"):
    test(f"a rotation of the CA that {_version} began is finished")(
        lambda scratch, version=_version: continues(scratch, version)
    )
    test(f"a CA that {_version} sealed is recovered from the member's disk, with its revocations")(
        lambda scratch, version=_version: recovers(scratch, version)
    )
