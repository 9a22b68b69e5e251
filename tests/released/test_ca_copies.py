"""A CA directory with notes and files about other copies, and a rotation that lists a connection.

The sample's keys protect nothing else."""

import json
import time
from pathlib import Path

import archive
from harness import Scratch, check, has, same, test, wait_for
from invited import CA, STATE, Local
from previous_release import RELEASE_0_4, require
from programs import clock_at
from sshlab import WAIT_S

HOME = "/home/ann"  # the lab has one of its own


def accepts_job(cluster):
    curl = "curl -sf --cacert job/servers.pem --cert job/cert.pem --key job/key.pem"
    return cluster.lab.run(f"{curl} https://127.0.0.1:2379/version", "ann")[0] == 0


def connected(directory):
    return json.loads(Path(directory, "rotation").read_bytes()).get("connected")


def record(version):
    """Another copy has issued job. The rotation waits for a program of the client app."""
    with Scratch() as scratch:
        cluster = Local(scratch).form(1, "--recovery-key key")
        cluster.enrol("--user app --write '/app/*'", "--dir app")
        cluster.sh(f"mv {CA} ca && cp -r ca copy && moat pki issue job --profile client --dir copy")
        cluster.sh("cp -rL copy/issued/job job && moat pki crl --dir ca")
        cluster.sh("moat ctl del --prefix /_moat/authority/ && moat pki crl --dir ca && cp -rL app old")
        member = cluster.programs[0]
        cluster.start("moat ctl watch /app/k", MOAT_CLIENT_DIR="old")
        attendant = cluster.start("moat pki attend --dir ca")
        cluster.sh("moat pki rotate-ca --dir ca --recovery-key key --yes")
        wait_for(lambda: connected(f"{HOME}/ca"), 3 * WAIT_S, "the connection")
        cluster.stop(attendant)
        cluster.sh("moat pki crl --dir ca")
        cluster.stop(member)
        check(connected(f"{HOME}/ca"), "the connection is no longer listed")
        cluster.sh(f"rm {STATE}/*/moat.log && echo >ca/unpublished")
        archive.pack(f"{version}-copies", HOME, [".config", ".local", "ca", "job", "key"],
                     {"time": int(time.time())})


def started(scratch, version):
    """Start the member without an attendant."""
    cluster = Local(scratch)
    recorded = archive.unpack(f"{version}-copies", HOME)
    cluster.lab.environment.update(clock_at(recorded["time"] + 60))
    cluster.start(f"moat server --config-file {STATE}/*/moat.yaml")
    wait_for(lambda: accepts_job(cluster), WAIT_S, "the member")
    return cluster


def revokes(cluster):
    has(cluster.fails("moat pki revoke job --dir ca"), "the cluster had lost the CA's record")
    wait_for(lambda: not accepts_job(cluster), WAIT_S, "the revocation")


def is_read(scratch, version):
    cluster = started(scratch, version)
    has(cluster.sh("moat pki rotate-ca --status --dir ca"), "127.0.0.1")
    revokes(cluster)


def older_release(scratch, version):
    old = require(RELEASE_0_4)
    cluster = started(scratch, version)
    same(json.loads(cluster.sh(f"{old} pki rotate-ca --status -w json --dir ca"))["phase"], "clients")
    cluster.sh(f"{old} pki verify --dir ca && {old} pki revoke app --dir ca")
    revokes(cluster)


def recovers(scratch, version, program):
    cluster = started(scratch, version)
    has(cluster.sh(f"{program} pki recover --recovery-key key --yes --force"), f"The CA is now in {CA}")
    same(connected(CA), connected(f"{HOME}/ca"))
    same(Path(CA, "maybe-outdated").exists(), program == "moat")
    cluster.sh(f"rm -f {CA}/maybe-outdated && moat pki verify && moat pki revoke job")
    wait_for(lambda: not accepts_job(cluster), WAIT_S, "the revocation")


for _version in archive.versions("copies"):
    test(f"what a CA of {_version} knows of other copies and of connections is read")(
        lambda scratch, version=_version: is_read(scratch, version)
    )
    test(f"0.4.0 uses a CA of {_version} that knows of other copies, and keeps that knowledge")(
        lambda scratch, version=_version: older_release(scratch, version)
    )
    test(f"a CA of {_version} that knows of other copies is recovered")(
        lambda scratch, version=_version: recovers(scratch, version, "moat")
    )
    test(f"0.4.0 recovers a CA of {_version} that knows of other copies")(
        lambda scratch, version=_version: recovers(scratch, version, require(RELEASE_0_4))
    )
