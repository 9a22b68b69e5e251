"""moat ctl level, and the level at which a new cluster begins. test_upgrade.py has older members."""

import json

import slow_syncs
from cluster import Cluster
from harness import MOAT, has, run, same, test, wait_for


def ctl(server, *words, status=0):
    found, out, err = run([MOAT, "ctl", "--endpoints", server.url, *words])
    same(found, status, err.decode())
    return (out + err).decode()


def report(server):
    return json.loads(ctl(server, "level", "-w", "json"))


@test("a new server and a restored one begin at the newest level, which cannot be lowered or exceeded")
def single(scratch):
    server = scratch.server("--name", "one", environment=slow_syncs.environment(scratch.path))
    server.start()
    found = report(server)
    same((found["level"], found["release"], found.get("waiting")), (5, "0.4", None))
    same([(member["name"], member["supported_level"]) for member in found["members"]], [("one", 5)])
    has(ctl(server, "level", "raise", "5"), "Feature level 5: moat 0.4 and later can run this cluster.")
    has(ctl(server, "level", "raise", "3", status=1), "cannot be lowered")
    has(ctl(server, "level", "raise", "6", status=1), "supports only level 5")
    for words in (["raise"], ["raise", "four"], ["lower", "3"]):
        has(ctl(server, "level", *words, status=128), "level raise N")

    ctl(server, "snapshot", "save", scratch.sub("saved.db"))
    restored = scratch.server(data="restored", log="restored.log")
    ctl(server, "snapshot", "restore", scratch.sub("saved.db"), "--data-dir", restored.data)
    restored.start()
    same(report(restored)["level"], 5)


@test("a new cluster reaches the newest level by itself once its last founder has started")
def late_founder(scratch):
    cluster = Cluster(scratch)
    first, second, late = cluster.members[0], cluster.members[1], cluster.members[2]
    cluster.start_member(first, second)
    has(ctl(first, "level"), "Feature level 3", "(not started)  not connected")
    has(ctl(first, "level", "raise", "4", status=1), "is not connected")
    for member in (first, second):
        member.stop()
    cluster.start_member(first, second, late)
    wait_for(lambda: report(late)["level"] == 5, 30, "the raise")
