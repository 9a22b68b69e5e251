"""A joining member shows its progress, and is no fault unless it receives nothing."""

import json
import re

from catchup import Grown
from harness import MOAT, WAIT_S, check, has, run, same, test, wait_for
from hosts import Site
from invited import tokens_in
from previous_release import LAST_RELEASE, ctl, require
from routes import both_routes
from status_page import Web, text_of

RECEIVING = r"receiving the snapshot: [\d.]+ [kM]?B of [\d.]+ MB"
ESTIMATE = r" \(\d+%, about \d+ (s|min) left\)"
FAULTS = "never started|not started|Degraded|Unreachable|no answer"


def slow_cluster(scratch):
    """Its snapshot takes more than a minute."""
    return Grown(scratch, "--snapshot-send-rate=40000")


def top(cluster, *flags):
    return ctl(MOAT, "--endpoints", cluster.first.url, "member", "top", "--once", *flags)


def doctor(*members):
    _, out, err = run([MOAT, "doctor", "--endpoints", ",".join(m.url for m in members)])
    return (out + err).decode()


@test("member top, the status page and doctor show a joining member's name and progress, and no fault")
def receiving(scratch):
    cluster = slow_cluster(scratch)
    member = cluster.join(cluster.make())
    wait_for(lambda: re.search(f"{member.name} is {RECEIVING}", top(cluster)), WAIT_S, "the progress")
    shown = top(cluster)
    check(re.search(f"{member.name} +joining ", shown) and not re.search(FAULTS, shown), shown)
    same({row["role"]: row["name"] for row in json.loads(top(cluster, "-w", "json"))},
         {"leader": cluster.first.name, "no answer": ""})
    brief = run([MOAT, "status", "--endpoints", cluster.first.url, "--command-timeout", "30s"])[1].decode()
    check(re.search(f"{member.name} is {RECEIVING}", brief) and not re.search(FAULTS, brief), brief)
    for endpoints in ([cluster.first], [cluster.first, member]):
        page = Web(scratch, "--endpoints", ",".join(m.url for m in endpoints)).shows(
            "members", f"{member.name} .*Joining {RECEIVING}")
        has(text_of(page), "Healthy")
        check(not re.search(FAULTS, text_of(page)), text_of(page))
        said = doctor(*endpoints)
        has(said, "Found 0 errors", f"member {member.name}: it is joining")
        check(not re.search(FAULTS, said), said)


def awaited(scratch, after_election):
    cluster = Grown(scratch, "--snapshot-send-rate=40000", "--strict-reconfig-check=false",
                    "--election-timeout=1000")
    member = cluster.make()
    cluster.ctl(cluster.first)("member", "add", member.name, "--peer-urls", member.peer_url)
    cluster.introduce(member, cluster.members, "existing")
    if after_election:
        cluster.first.logs("cluster.leader_lost")
    member.spawn()
    wait_for(lambda: re.search(f"writes fail, .* still {RECEIVING}", doctor(cluster.first)), WAIT_S,
             "the finding")
    has(doctor(cluster.first), "Found 1 error ")


@test("a joining voter that the quorum needs is reported, because writes fail")
def awaited_by_leader(scratch):
    awaited(scratch, after_election=False)


@test("a joining voter that the quorum needs is also reported after an election, when reads fail too")
def awaited_by_new_leader(scratch):
    awaited(scratch, after_election=True)


@test("a joining member reports its own progress if the leader runs the last release")
def old_leader(scratch):
    cluster = slow_cluster(scratch)
    first = cluster.first
    first.stop()
    command = first.command
    first.command = lambda: [require(LAST_RELEASE), *command()[1:]]
    cluster.start().trims(first)
    member = cluster.join(cluster.make())
    member.logs("peer.state_asked")
    has(top(cluster), "not started")
    wait_for(lambda: "it is joining" in doctor(first, member), WAIT_S, "the progress")
    Web(scratch, "--endpoints", f"{first.url},{member.url}").shows("members", f"Joining {RECEIVING}")


@test("a joining member whose transfer has stalled is reported", tier="ci")
def stalled(scratch):
    cluster = slow_cluster(scratch)
    member = cluster.join(cluster.make())
    web = Web(scratch, "--endpoints", cluster.first.url)
    web.shows("members", RECEIVING + ESTIMATE)
    member.kill()
    page = web.shows("members", f"{member.name} Stalled stalled for \\d+ s after receiving")
    has(text_of(page), "Degraded", "1 member has stalled while joining")
    has(top(cluster), f"{member.name} has stalled for")
    has(doctor(cluster.first), "Found 1 error", "began to join, but has stalled", "member remove")


@test("a member that fails to install one snapshot after another stays stalled", tier="soak")
def repeats(scratch):
    cluster = Grown(scratch)
    member = cluster.join(cluster.make(), FAIL="1")

    def attempts():
        return member.log().count("peer.state_asked")

    def stalls_through(last):
        has(top(cluster), "has stalled")
        return attempts() > last

    wait_for(lambda: attempts() > 3 and "has stalled" in top(cluster), 6 * WAIT_S, "the stall")
    seen = attempts()
    wait_for(lambda: stalls_through(seen), 6 * WAIT_S, "another attempt")
    has(top(cluster), "has stalled")


@both_routes("moat join shows the progress of the log on a slow link", tier="ci", nat="star")
def joins(scratch):
    site = Site(scratch, "one", "two")
    site.sh("one", "moat init --members 1")
    site.sh("one", "for n in $(seq 12); do head -c 750000 /dev/urandom | base64 | moat ctl put /k$n; done")
    site.sh("one", "tc qdisc add dev eth root tbf rate 12mbit burst 32kb latency 100ms")
    token, = tokens_in(site.sh("one", "moat invite --no-wait --member"))
    said = site.sh("two", f"moat join {token} 2>&1")
    check(re.search(r"(?m)^two is receiving the log: [\d.]+ MB, \d+ of \d+ entries", said), said)
    check("\r" not in said, said)
    has(said, "two is a voter")
