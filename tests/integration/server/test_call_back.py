"""Members whose peer URL is an outbound member's name, started with etcd's flags.

All members run on loopback here. Nothing resolves their names, so only a call-back can reach them.
"""

import os
import select
import socket
import struct
from pathlib import Path

from call_backs import all_write, join_voter
from catchup import Grown
from cluster import LEAD_S_MAX, Cluster
from harness import MOAT, check, has, same, test, wait_for
from previous_release import LAST_RELEASE, Installed, install, require

PREFACE = b"\xcbMOAT"


@test("outbound members get a snapshot, vote, and return after a restart of each member")
def star(scratch):
    cluster = Grown(scratch)
    centre = cluster.first
    leaves = [join_voter(cluster, centre), join_voter(cluster, centre)]
    leaves[0].logs("peer.state_received")
    all_write(cluster, "joined")
    for member in (centre, *leaves):
        member.kill()
        cluster.start_member(member)
        all_write(cluster, f"after {member.name}")
    other = f"remote-peer-id={cluster.member_id(leaves[1]):x}"
    check(not any("peer.unreachable" in line and other in line for line in leaves[0].log().splitlines()),
          "a leaf reports the missing link to the other leaf")


@test("an outbound member that has lost its database finds the cluster again")
def repair(scratch):
    cluster = Grown(scratch)
    leaf = join_voter(cluster, cluster.first)
    join_voter(cluster, cluster.first)
    same(Path(leaf.data, "moat/peer-contacts").read_text("ascii"),
         f"{cluster.member_id(cluster.first):016x} {cluster.first.peer_url}\n")
    leaf.stop()
    os.remove(leaf.data + "/moat/db")
    cluster.start_member(leaf)
    all_write(cluster, "repaired")


@test("a connection with an unknown or malformed call-back ticket is closed")
def tickets(scratch):
    cluster = Cluster(scratch, 1).start()
    centre = cluster.members[0]
    join_voter(cluster, centre)
    port = int(centre.peer_url.rpartition(":")[2])
    for sent in (PREFACE + bytes(16), PREFACE + bytes(17), b"\xcbOTHER", PREFACE):
        with socket.create_connection(("127.0.0.1", port), timeout=LEAD_S_MAX) as s:
            s.sendall(sent)
            try:
                same(s.recv(100), b"", sent)
            except ConnectionResetError:
                check(sent == PREFACE, "reset after", sent)  # the incomplete preface times out
    cluster.client(centre).put(b"k", b"v")
    cluster.same_data()


@test("a member that is not outbound ignores a request to call back")
def not_outbound(scratch):
    cluster = Cluster(scratch, 1).start()
    port = int(cluster.members[0].peer_url.rpartition(":")[2])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(LEAD_S_MAX)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        cluster.ctl()("member", "add", "other", "--learner", "--peer-urls", url)
        with listener.accept()[0] as peer, peer.makefile("rb") as incoming:

            def receive():
                return incoming.read(struct.unpack("<I", incoming.read(4))[0])

            def send(message):
                peer.sendall(struct.pack("<I", len(message)) + message)

            peer.settimeout(LEAD_S_MAX)
            same(incoming.read(4), b"MOAT")
            receive()
            send(bytes([0, 4, 0, 0, 255, 0]))  # accepted, version 4, no reason, every feature level
            send(bytes([76]) + bytes(16) + struct.pack("<H", port))
            for _ in range(2):
                while (message := receive())[0] != 0:
                    pass
                send(message)  # the echo of a ping
            same(select.select([listener], [], [], 0)[0], [], "a second connection")


@test("an outbound member is refused while a member runs the last release, and accepted after its upgrade")
def older_release(scratch):
    class Member(Installed):
        """Runs this release, unless it is given another program."""

        program = MOAT

    cluster = Cluster(scratch, 3, kind=Member)
    new, _, old = cluster.members
    old.program = require(LAST_RELEASE)
    cluster.start()
    words = ("member", "add", "far", "--learner", "--peer-urls", "http://far.moat.invalid:2380")

    def refusal():
        status, _, said = cluster.ctl(new).run(*words)
        check(status != 0, "the member was added")
        return said.decode()

    wait_for(lambda: "runs moat 0.5 or older: upgrade that member first" in refusal(), LEAD_S_MAX,
             "a refusal that names the cause")
    has(refusal(), "member m3")
    install(cluster, old, MOAT)
    wait_for(lambda: cluster.ctl(new).run(*words)[0] == 0, LEAD_S_MAX, "the member's addition")


@test("an outbound member's name is refused beside another URL, with discovery, and in a members file")
def refused_settings(scratch):
    name = "http://far.moat.invalid:2380"
    members = Path(scratch.sub("members"))
    members.write_text(f"near=http://127.0.0.1:1\nfar={name}\n", "ascii")
    own = ("--name", "far", "--initial-advertise-peer-urls")
    for flags, cause in [((*own, f"{name},http://127.0.0.1:1"), "must be the only URL"),
                         ((*own, name, "--discovery", "http://127.0.0.1:1/x"), "discovery cannot reach"),
                         ((*own, name, "--members-file", str(members)), "--members-file cannot reach")]:
        has(scratch.server(*flags).refused(), cause)
    near = scratch.server("--name", "near", "--members-file", str(members)).spawn()
    near.logs("which a members file cannot manage")
    near.kill()
    cluster = Cluster(scratch, 1).start()
    status, _, said = cluster.ctl().run("member", "add", "far", "--peer-urls", f"{name},http://127.0.0.1:1")
    check(status != 0, "the member was added")
    has(said.decode(), "must be its only peer URL")
