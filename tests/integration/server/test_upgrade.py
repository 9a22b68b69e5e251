"""Upgrades from each release since 0.2.0, and rollbacks, as in docs/howto/upgrade.md.

tools/previous-release builds their programs; MOAT_PREVIOUS names another 0.2.0."""

from auth_session import CHEAP, KV, Session, move_in
from cluster import Cluster
from cluster_restore import DIFFERENT, is_unhealthy, says
from cluster_writer import Writer, written_once
from harness import MOAT, Client, check, has, run, same, test, wait_for
from previous_release import (LAST_RELEASE, LATEST, PREVIOUS, RELEASE_0_4, Installed, ctl, install, level,
                              require, wait_until_connected)

ELECTION_S = 30
PAUSE_S_MAX = 1


def refused_raise(member, wanted="4"):
    status, _, said = run([MOAT, "ctl", "--endpoints", member.url, "level", "raise", wanted])
    same(status, 1, said.decode())
    return said.decode()


class Release04(Installed):
    """A member that starts with release 0.4.0."""

    program = RELEASE_0_4


class LastRelease(Installed):
    """A member that starts with the last release."""

    program = LAST_RELEASE


@test("members are upgraded one by one, and go back so, while clients write without an error or a pause")
def rolling(scratch):
    return roll(scratch, Installed, 3)


@test("members of 0.4 are upgraded one by one and go back, while clients write without an error or a pause",
      tier="ci")
def rolling_from_0_4(scratch):
    return roll(scratch, Release04, 5)


@test("members of 0.5 are upgraded one by one and go back, while clients write without an error or a pause")
def rolling_from_last(scratch):
    return roll(scratch, LastRelease, 5)


def roll(scratch, kind, old_level):
    cluster = Cluster(scratch, kind=kind).start()
    # From its next start on, a member would need this long to replace a leader that did not hand over.
    for member in cluster.members:
        member.flags += ["--election-timeout", str(ELECTION_S * 1000)]
    # A server that is left alone shows how long this machine stalls a write anyway.
    undisturbed = scratch.server()
    undisturbed.start()
    control = Writer(undisturbed.client(), "w", wait_for_ready=True)
    writer = Writer(Client("ipv4:" + ",".join(m.address for m in cluster.members)), "w", wait_for_ready=True)
    ctl(kind.program, "--endpoints", cluster.leader().url, "snapshot", "save", scratch.sub("before.db"))
    leader = cluster.leader()
    followers = [member for member in cluster.members if member is not leader]
    # While 0.2 stops, it may carry out a request and yet tell the client to send it again.
    maybe_twice = set()
    for program in (MOAT, kind.program):
        for member in [*followers, leader]:
            if member.program == PREVIOUS:
                first = len(writer.done)
                member.stop()
                maybe_twice.update(b"w/%06d" % number for number in range(first, len(writer.done) + 1))
            install(cluster, member, program)
            for successor in (member, leader):  # each release leads the other
                cluster.ctl()("move-leader", f"{cluster.member_id(successor):x}")
                writer.wrote()
        if program == MOAT:
            same(level(leader), old_level, "an upgrade alone does not raise the level")
    writer.end()
    control.end()
    same(writer.errors, [])
    written_once(cluster, [writer], maybe_twice)
    check(writer.longest < ELECTION_S / 2, "writes waited for an election timeout:", writer.longest)
    check(writer.longest < PAUSE_S_MAX + 10 * control.longest, "pause:", writer.longest, control.longest)
    return f"longest pause {writer.longest:.2f} s, {control.longest:.2f} s without an upgrade"


@test("the level is raised once all members are upgraded; then the release before neither starts nor joins")
def raised(scratch):
    cluster = Cluster(scratch, kind=Installed).start()
    first, second, third = cluster.members[0], cluster.members[1], cluster.members[2]
    cluster.client(first).put(b"a", b"1")
    has(refused_raise(first), "does not report a cluster level")
    install(cluster, first, MOAT)
    install(cluster, second, MOAT)
    wait_until_connected(first)
    shown = ctl(MOAT, "--endpoints", first.url, "level")
    has(shown, "Feature level 3: moat 0.2 and later", "level 4: login tokens",
        "m3  supports level 3 (moat 0.2 or later)")
    has(refused_raise(first), "member m3 (", "supports only level 3")
    third.stop()
    wait_for(lambda: "m3  not connected" in ctl(MOAT, "--endpoints", first.url, "level"), 30, "m3 to be gone")
    has(refused_raise(first), "member m3 (", "is not connected")
    third.program = MOAT
    cluster.start_member(third)
    for member in cluster.members:
        wait_until_connected(member)
    has(ctl(MOAT, "--endpoints", first.url, "level"), "moat ctl level raise 5")
    has(ctl(MOAT, "--endpoints", cluster.follower().url, "level", "raise", "4"), "Feature level 4: moat 0.3")
    same([level(member) for member in cluster.members], [4] * 3)

    third.stop()
    third.program = PREVIOUS
    has(third.sentence(), "has store format 4", "run the version that wrote it")
    third.program = MOAT
    cluster.start_member(third)
    same(cluster.client(third).value(b"a"), b"1")

    joiner = cluster.make()
    cluster.ctl(first)("member", "add", joiner.name, "--peer-urls", joiner.peer_url, "--learner")
    cluster.introduce(joiner, cluster.members, "existing")
    joiner.spawn()
    why = "supports only level 3; upgrade that member to moat 0.3 or later"
    wait_for(lambda: joiner.log().count(why) >= 3, 30, "a refusal by each member")
    same(joiner.log().count(why), 3, "each refusal is logged once")
    joiner.stop()
    joiner.program = MOAT
    cluster.start_member(joiner)


@test("0.3 shares a cluster with this release and reads its rows, until the level is raised to 5")
def level_five(scratch):
    cluster = Cluster(scratch, kind=Installed)
    first = cluster.members[0]

    def write_and_compare(value):
        ctl(MOAT, "--endpoints", first.url, "del", "a")
        cluster.client(first).put(b"a", value)
        same([cluster.client(member).value(b"a") for member in cluster.members], [value] * 3)
        lines = ctl(MOAT, "--endpoints", cluster.endpoints, "endpoint", "hashkv").splitlines()
        same(len({line.split(", ")[1] for line in lines}), 1, str(lines))

    for member in cluster.members:
        member.program = require(LATEST)
    cluster.start()
    wait_for(lambda: level(first) == 4, 30, "level 4")
    install(cluster, first, MOAT)
    write_and_compare(b"mixed")
    wait_until_connected(first)
    has(refused_raise(first, "5"), "supports only level 4")
    install(cluster, first, LATEST)
    write_and_compare(b"rolled back")
    for member in cluster.members:
        install(cluster, member, MOAT)
    for member in cluster.members:
        wait_until_connected(member)
    has(ctl(MOAT, "--endpoints", first.url, "level"), "Feature level 4", "level 5: checksums")
    ctl(MOAT, "--endpoints", first.url, "level", "raise", "5")
    write_and_compare(b"raised")
    first.stop()
    first.program = LATEST
    has(first.sentence(), "format 5")
    install(cluster, first, MOAT)
    write_and_compare(b"restarted")
    for member in cluster.members:
        check("storage.damaged" not in member.log(), member.name, "has reported damage")


@test("a single server stays at level 3 after an upgrade, and can go back")
def single(scratch):
    server = Installed(scratch)
    scratch.servers.append(server)
    for program in (PREVIOUS, MOAT, PREVIOUS):
        server.program = program
        server.start()
        ctl(MOAT, "--endpoints", server.url, "put", "a", "1")
        if program == MOAT:
            same(level(server), 3)
        server.stop()


@test("founders of both releases form a cluster, which stays at level 3 when the old one is upgraded")
def mixed_founders(scratch):
    cluster = Cluster(scratch, kind=Installed)
    first, second, old = cluster.members[0], cluster.members[1], cluster.members[2]
    first.program = second.program = MOAT
    cluster.start()
    install(cluster, old, MOAT)
    for member in cluster.members:
        wait_until_connected(member)
    cluster.client(first).put(b"a", b"1")
    same(level(first), 3)
    install(cluster, first, PREVIOUS)


@test("at level 3, a login on either release is valid on the other")
def mixed_logins(scratch):
    cluster = Cluster(scratch, 2, CHEAP, kind=Installed)
    cluster.members[0].program = MOAT
    new, old = (Session(member.address) for member in cluster.start().members)
    old.tokens = new.tokens
    move_in(new)
    same(new.login("root", "root-pw"), ("OK", None))
    # 0.2 refuses a token until it has applied the login's log entry, whereas later releases wait for
    # the entry. When 0.2 answers a later login, it has applied the earlier one.
    wait_for(lambda: old.login("alice", "alice-pw") == ("OK", None), 30, "the user to arrive")
    old.good("root", KV + "Put", key=b"k")
    same(old.login("root", "root-pw"), ("OK", None))
    new.good("root", KV + "Put", key=b"k")


@test("a member of the release before stays apart from a cluster that two emptied members found again")
def founded_again(scratch):
    cluster = Cluster(scratch, kind=Installed).start()
    *emptied, old = cluster.members
    cluster.client(old).put(b"old", b"1")
    old.stop()
    for member in emptied:
        cluster.lose_data(member)
    for member in cluster.members:
        member.program = MOAT
    cluster.start_member(*emptied)
    for _ in range(20):  # their log gets longer than the old one, usually in the same term
        cluster.client(emptied[0]).put(b"new", b"x")
    old.start(ready=False)
    for member in cluster.members:
        says(member, DIFFERENT)
    is_unhealthy(old)
    same([kv.key for kv in cluster.client(old).prefix(b"o", serializable=True).kvs], [b"old"])


@test("the release before restores a snapshot of this one's cluster")
def by_snapshot(scratch):
    new = Cluster(scratch).start()
    new.client(new.leader()).put(b"a", b"1")
    ctl(MOAT, "--endpoints", new.leader().url, "snapshot", "save", scratch.sub("now.db"))
    new.kill()
    old = Cluster(scratch, kind=Installed, places=new)
    for member in old.members:
        who = member.flags[: member.flags.index("--initial-cluster-state")]
        who += ["--initial-cluster-token", "back"]
        ctl(PREVIOUS, "snapshot", "restore", scratch.sub("now.db"), "--data-dir", member.data, *who)
    old.start()
    same([old.client(member).value(b"a") for member in old.members], [b"1"] * 3)
