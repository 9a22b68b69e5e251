"""Restores members from a snapshot, and checks how members with different histories react."""

import json
import os
import shutil

from cluster import TOKEN
from harness import MOAT, has, run, same, wait_for


def restore(member, path, *flags):
    command = [MOAT, "ctl", "snapshot", "restore", path, "--data-dir", member.data, *flags]
    status, _, said = run(command)
    same(status, 0, said.decode())


WAIT_S = 60
DIFFERENT = "have different histories"


def sightings(member):
    """The run of each other member that this one has recorded (docs/internals/formats/runs.md)."""
    try:
        with open(os.path.join(member.data, "moat/wal/runs"), "rb") as file:
            record = file.read()
    except FileNotFoundError:
        return {}
    start = 41 + 16 * record[40] + 1
    rows = [record[at : at + 16] for at in range(start, len(record), 32)]
    return {int.from_bytes(row[:8], "little"): int.from_bytes(row[8:], "little") for row in rows}


def seen_by_all(cluster, member, number=1):
    wanted = cluster.member_id(member)
    for other in cluster.alive():
        if other is not member:
            wait_for(lambda o=other: sightings(o).get(wanted, 0) >= number, WAIT_S, "a sighting")


def health(member):
    return json.loads(run(["curl", "-sm20", member.url + "/health"])[1])


def says(member, text):
    """It says so in its log, in /health and to moat ctl."""
    wait_for(lambda: text in member.log(), WAIT_S, f"{member.name} to log the conflict")
    wait_for(lambda: text in json.dumps(health(member)), WAIT_S, f"the /health of {member.name}")
    _, out, err = run([MOAT, "ctl", "--endpoints", member.url, "endpoint", "status"])
    has((out + err).decode(), text, "moat ctl member remove")


def is_unhealthy(member):
    wait_for(lambda: health(member)["health"] == "false", WAIT_S, f"{member.name} to be unhealthy")


def value(cluster, member, key):
    return [kv.value for kv in cluster.client(member).range(key).kvs]


def restore_with_old_flags(member, snapshot):
    shutil.rmtree(member.data)
    identity = member.flags[: member.flags.index("--initial-cluster-state")]
    restore(member, snapshot, *identity, "--initial-cluster-token", TOKEN)
