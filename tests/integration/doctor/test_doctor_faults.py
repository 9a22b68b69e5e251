"""What doctor, the status page, the metrics and the health checks say about a bad link or disk."""

import os
import re
import urllib.error
import urllib.request

from cluster import Cluster
from degraded import Degraded, Member
from diagnosis import USUAL, Doctor
from full_disk import fill_disk
from harness import MOAT, WAIT_S, Scratch, has, run, same, test, wait_for
from previous_release import RELEASE_0_4, require
from status_page import Web, text_of

STALLED = "cannot apply writes because its disk does not respond"
IGNORED = USUAL - {"disk-slow"} | {"clients-plaintext", "peers-plaintext", "v2-open",
                                   "data-dir-space", "data-dir-volatile"}


def observers(scratch: Scratch, cluster: Cluster) -> tuple[Doctor, Web]:
    flags = ("--endpoints", cluster.endpoints)
    return Doctor(scratch, *flags, ignored=IGNORED), Web(scratch, *flags)


def get(member: Member, path: str) -> tuple[int, str]:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(member.url + path) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def await_links(member: Member, *states: str) -> None:
    pattern = r'(?m)^moat_link_state\{link="\w+-\w+",from="\w+",to="\w+",state="(\w+)"\} 1$'
    wait_for(lambda: tuple(sorted(re.findall(pattern, get(member, "/metrics")[1]))) == states, 60, states)


@test("a cut link is one finding that explains the leader's move; a dead member has no bad links", tier="ci")
def cut_link(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=200).start()
    doctor, web = observers(scratch, cluster)
    await_links(cluster.leader(), "up", "up", "up")
    leader, far, other = cluster.roles()
    cluster.link(leader, far, loss=1)
    cluster.wait_for_leader(other)
    moved = f"moved from {leader.name} to {other.name}"
    has(doctor.finds("peer-link-down")["cause"], "is down", far.name, moved)
    has(doctor.run()[1], f"because the former leader had no working link to {far.name}")
    for member in cluster.members:
        await_links(member, "down", "up", "up")
    web.shows("verdict", "Degraded. 1 link is down.")
    web.shows("links", " . ".join(sorted([leader.name, far.name])) + " Down", moved)
    web.shows("warnings", "the link between")
    far.kill()
    await_links(other, "up")
    doctor.finds("member-down")


@test("a link that works in one direction is reported with that direction", tier="ci")
def one_way(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=200).start()
    doctor, web = observers(scratch, cluster)
    _, sender, receiver = cluster.roles()
    receiver.host("nft", "add table cuts; add chain cuts in { type filter hook input priority 0; };"
                         f"add rule cuts in ip saddr {sender.host.peer_ip} tcp dport 2380 drop")
    web.shows("links", f"{sender.name} cannot send to {receiver.name} One way")
    has(doctor.finds("peer-link-down")["cause"], f"from {sender.name} to {receiver.name} do not arrive")


@test("distant sites give no finding, but a link that is slower than a detour does", tier="ci")
def distant(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=200)
    cluster.link(*cluster.members, delay_ms=60)
    first, second, third = cluster.start().members
    doctor, web = observers(scratch, cluster)
    web.shows("links", r"(Up \d{3} ms.*){3}")
    await_links(first, "up", "up", "up")
    doctor.finds()
    cluster.link(first, second)
    cluster.link(first, third)
    has(doctor.finds("peer-link-slow")["cause"], second.name, third.name)
    web.shows("links", "m2 . m3 Slow")


@test("a link that loses packets is reported", tier="soak")
def lossy(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=200).start()
    doctor, web = observers(scratch, cluster)
    _, one, other = cluster.roles()
    cluster.link(one, other, loss=0.08)
    has(doctor.finds("peer-link-lossy")["cause"], one.name, other.name)
    web.shows("links", "Lossy")


@test("a slow or hung disk is named, and a stalled member fails /readyz and /health", tier="ci")
def bad_disk(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=200).start()
    doctor, web = observers(scratch, cluster)
    leader, member, _ = cluster.roles()
    client = cluster.client(leader)
    member.disk.delay(300)
    found = wait_for(lambda: client.put(b"a") and doctor.findings().get("disk-slow"), 60, "disk-slow")
    same([finding["where"] for finding in found], ["member " + member.name])
    member.disk.hang()
    client.put(b"a")
    same(doctor.finds("disk-hung")["where"], "member " + member.name)
    has(text_of(web.shows("links", member.name + " Disk hung"), "verdict"), "1 member cannot store writes")
    web.shows("members", "Hung")
    wait_for(lambda: client.put(b"a", bytes(1 << 20)) and STALLED in get(member, "/readyz")[1],
             60, "the member to stall")
    same([get(member, path)[0] for path in ("/readyz", "/health", "/livez")], [503, 503, 200])
    has(get(member, "/health")[1], STALLED)
    member.disk.heal()
    wait_for(lambda: get(member, "/readyz")[0] == 200, WAIT_S, "the member to be ready")


def await_refusal(member: Member, *texts: str) -> None:
    def refused() -> bool:
        value = os.urandom(1400000)
        said = run([MOAT, "ctl", "--endpoints", member.url, "put", "a"], input=value)[2].decode()
        return all(text in said for text in texts)

    wait_for(refused, 60, texts)


@test("a refused write and doctor name the members whose disks are full", tier="ci")
def full_disks(scratch: Scratch) -> None:
    cluster = Degraded(scratch, volume_mb=200).start()
    doctor, web = observers(scratch, cluster)
    leader, one, other = cluster.roles()
    fill_disk(one.volume)
    await_refusal(one, "its disk is full; use another member")
    has(doctor.finds("disk-full")["cause"], one.name)
    fill_disk(other.volume)
    await_refusal(leader, f"({one.name})", f"({other.name})", "no quorum has room")
    doctor.finds("disk-full", "disk-full")
    web.shows("links", f"{one.name} Disk full", f"{other.name} Disk full")


@test("the page draws the links of the previous release, without their states", tier="ci")
def previous_release(scratch: Scratch) -> None:
    cluster = Degraded(scratch, program=(require(RELEASE_0_4), "server")).start()
    doctor, web = observers(scratch, cluster)
    web.shows("links", r"(Connected \S+ ms.*){3}")
    doctor.finds()
