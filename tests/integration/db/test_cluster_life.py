"""Members that die, stall, stop, come back, join and go, while clients write."""

import http.server
import pathlib
import shutil
import signal
import subprocess
import threading

from cluster import Cluster, Etcd
from cluster_writer import PUT, PUT_MESSAGE, RANGE, Writer, number, written_once
from etcd import ENVIRONMENT, Own
from harness import Client, Failure, Server, check, free_port, has, same, test, wait_for


@test("leaders are killed under load: the others' clients see no error, and no write is lost or made twice")
def leader_killed(scratch):
    cluster = Cluster(scratch).start()
    writers = []
    pauses = []
    for n in range(2):
        leader = cluster.leader()
        others = [member for member in cluster.members if member is not leader]
        through = [Writer(cluster.client(m), f"w{n}{m.name}") for m in others]
        dying = Writer(cluster.client(leader), f"w{n}dying")
        for writer in (*through, dying):
            writer.wrote()
        leader.kill()
        dying.over = True
        for writer in through:
            writer.wrote().end()
            same(writer.errors, [], writer.name)
            pauses.append(writer.longest)
        dying.end()
        writers += [*through, dying]
        cluster.start_member(leader)
        written_once(cluster, writers)
    return f"{sum(len(w.done) for w in writers)} puts; they waited for {max(pauses):.2f} s at most"


@test("the real etcdctl rides through a kill of each member: it writes, and its watch misses nothing")
def etcdctl_rides(scratch):
    cluster = Cluster(scratch).start()
    ctl = cluster.ctl()
    seen = pathlib.Path(scratch.sub("seen"))
    command = [*ctl.command, "watch", "--rev", "1", "k"]
    wanted = ""
    with seen.open("wb") as out, subprocess.Popen(command, stdout=out, env=ENVIRONMENT) as watch:
        try:
            for member in cluster.members:
                for change in (member.kill, member.start):
                    change()
                    value = f"{member.name}-{change.__name__}"
                    ctl("put", "k", value, "--command-timeout", "30s", "--dial-timeout", "30s")
                    wanted += f"PUT\nk\n{value}\n"
                    wait_for(lambda w=wanted: seen.read_text("ascii") == w, 30, f"the watch to tell {value}")
                cluster.caught_up(member)
        finally:
            watch.kill()
    cluster.same_data()


@test("with --pre-vote=false a lone member's term rises, else not; both elect without the tick advance",
      tier="ci")
def elections(scratch):
    quick = ["--heartbeat-interval", "50", "--election-timeout", "500", "--initial-election-tick-advance=false"]
    polite, eager = Cluster(scratch, 3, *quick), Cluster(scratch, 3, *quick, "--pre-vote=false")

    def term(cluster):
        return cluster.status(cluster.members[0]).raft_term

    for cluster in (polite, eager):
        cluster.members[0].start(ready=False)
    first = term(polite)
    wait_for(lambda: term(eager) >= first + 3, 30, "elections")
    same(term(polite), first)
    for cluster in (polite, eager):
        cluster.start_member(cluster.members[1])
        cluster.client(cluster.follower()).put(b"a", b"1")


@test("each member is stopped in turn: who knows all of them has no request refused", tier="ci")
def stopped_in_turn(scratch):
    cluster = Cluster(scratch).start()
    everywhere = "ipv4:" + ",".join(member.address for member in cluster.members)
    writers = [Writer(Client(everywhere), f"w{n}", wait_for_ready=True) for n in range(3)]
    for member in cluster.members:
        for writer in writers:
            writer.wrote()
        member.stop()
        for writer in writers:
            writer.wrote()
        cluster.start_member(member)
    for writer in writers:
        writer.end()
        same(writer.errors, [], writer.name)
    written_once(cluster, writers)
    pause = max(writer.longest for writer in writers)
    return f"{sum(len(w.done) for w in writers)} puts; they waited for {pause:.2f} s at most"


@test("a leader that stands still is replaced; when it goes on, it reads what the others wrote")
def leader_stalls(scratch):
    cluster = Cluster(scratch).start()
    leader = cluster.leader()
    old = cluster.client(leader)
    old.put(b"a", b"before")
    leader.process.send_signal(signal.SIGSTOP)
    try:
        call = old.method("/etcdserverpb.KV/Range").future(RANGE.encode(key=b"a"), timeout=60)
        cluster.members.remove(leader)
        cluster.client(cluster.leader()).put(b"a", b"after")
    finally:
        leader.process.send_signal(signal.SIGCONT)
        cluster.members.append(leader)
    same(call.result().kvs[0].value, b"after", "a read that was under way")
    same(old.value(b"a"), b"after")
    cluster.leader()
    cluster.same_data()


@test("a member that was away for longer than the log reaches back gets the leader's state")
def long_away(scratch):
    cluster = Cluster(scratch, 3, "--snapshot-count", "100", "--snapshot-catchup-entries", "50").start()
    away = cluster.follower()
    ctl = cluster.ctl(cluster.leader())
    for line in ("user add ann:pw", "lease grant 600"):
        ctl(*line.split())
    for way in (away.kill, away.stop):
        way()
        client = cluster.client(cluster.leader())
        calls = [client.method(PUT).future(PUT_MESSAGE.encode(key=b"k%d" % n), timeout=60) for n in range(1000)]
        for call in calls:
            call.result()
        for member in cluster.alive():  # until the entries are stored, the log still has them all
            cluster.trims(member)
        cluster.start_member(away)
        # The second time the log reaches back: it is kept for those who have just got a state.
        away.logs("server.state_installed")
        cluster.same_data()
    same(cluster.ctl(away)("user", "list"), "ann\n")
    same(len(cluster.ctl(away).json("lease", "list")["leases"]), 1)
    cluster.client(away).put(b"through it", b"")


def failure(call, *words):
    """What the failure of a call says that must not succeed."""
    try:
        call(*words)
    except Failure as error:
        return str(error)
    raise Failure(f"{words} went well")


@test("one member becomes three, by a learner that is promoted and a voter; the lead can be given to each")
def grows(scratch):
    cluster = Cluster(scratch, 1).start()
    ctl = cluster.ctl()
    ctl("put", "a", "1")
    learner = cluster.add(ctl, "--learner")
    check(cluster.status(learner).is_learner, "it does not know that it is a learner")
    has(cluster.ctl(learner).refused("put", "a", "2"), "rpc not supported for learner")
    promotion = ("member", "promote", number(cluster, learner))
    wait_for(lambda: ctl.run(*promotion)[0] == 0, 30, "the learner to have the log")
    has(ctl.refused(*promotion), "can only promote a learner member")
    cluster.caught_up(learner)
    cluster.add(ctl)
    for member in cluster.members * 2:
        cluster.leader()
        has(cluster.ctl()("move-leader", number(cluster, member)), "Leadership transferred")
        check(cluster.leader() is member, member.name, "does not lead")
        cluster.client(member).put(b"a", member.name.encode())
        same({cluster.client(m).value(b"a") for m in cluster.members}, {member.name.encode()})
    cluster.same_data()


@test("a member moves to another address, and the others find it there")
def moves(scratch):
    cluster = Cluster(scratch).start()
    member = cluster.follower()
    new = f"http://127.0.0.1:{free_port()}"
    cluster.ctl()("member", "update", number(cluster, member), "--peer-urls", new)
    member.stop()
    member.peer_url = new
    cluster.start_member(member)
    cluster.client(cluster.leader()).put(b"a", b"1")
    same(cluster.client(member).value(b"a"), b"1")
    cluster.same_data()


@test("etcd#6156: changes that would cost the majority are refused with the numbers; who is removed stays out")
def leaves(scratch):
    cluster = Cluster(scratch).start()
    dead = cluster.follower()
    its = number(cluster, dead)
    dead.kill()
    leader, other = cluster.leader(), cluster.follower()
    removal = ("member", "remove", number(cluster, other))
    has(cluster.ctl(leader).refused(*removal), "unhealthy cluster")
    own = Own(leader.url)
    has(own.run(*removal)[2].decode(), "need 2 of 2 voting members, but only 1 would be available")
    status, _, said = own.run("member", "add", "x", "--peer-urls", "http://127.0.0.1:1")
    has(said.decode(), "unhealthy cluster", "need 3 of 4 voting members, but only 2 would be")
    check(status != 0 and "--force-new-cluster" not in said.decode(), said)
    # Without its data it would vote twice.
    shutil.rmtree(dead.data)
    for state in ("new", "existing"):
        cluster.introduce(dead, cluster.members, state)
        has(dead.sentence(), f"member {its} has already been bootstrapped", dead.data, "member add")
    cluster.ctl(leader)("member", "remove", its)
    cluster.members.remove(dead)
    cluster.add(cluster.ctl(leader))
    leader = cluster.leader()
    cluster.ctl()("member", "remove", number(cluster, leader))
    same(leader.process.wait(20), 0)
    leader.logs("removed from the cluster", "to rejoin, run `member add`")
    has(leader.refused(0), "removed from the cluster")
    cluster.members.remove(leader)
    cluster.client(cluster.leader()).put(b"a", b"1")
    same(len(cluster.ctl().json("member", "list")["members"]), 2)
    cluster.same_data()


class BreaksOff(http.server.BaseHTTPRequestHandler):
    """Who asks for the members is told of one, and nothing more."""

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'[{"id":1},' if self.path == "/members" else b'{"moat_cluster":"1"}')

    def log_message(self, *_):
        pass


@test("who joins hears who is there from the next address, if the first one breaks off", tier="ci")
def asks_on(scratch):
    broken = http.server.HTTPServer(("127.0.0.1", 0), BreaksOff)
    threading.Thread(target=broken.serve_forever, daemon=True).start()
    cluster = Cluster(scratch, 1)
    first = cluster.members[0]
    urls = [f"http://127.0.0.1:{broken.server_port}", first.peer_url.replace("127.0.0.1", "localhost")]
    first.flags = ["--name", "m1", "--initial-advertise-peer-urls", ",".join(urls)]
    first.flags += ["--initial-cluster", ",".join(f"m1={url}" for url in urls)]
    cluster.start()
    cluster.add(cluster.ctl(), "--learner")
    broken.shutdown()


@test("moat and etcd are no members of one cluster, and moat says so")
def no_mixture(scratch):
    theirs = Cluster(scratch, 1, kind=Etcd).start()
    theirs.kind = Server
    has(failure(theirs.add, theirs.ctl(*theirs.members), "--learner"), "is an etcd", "moat import")
    ours = Cluster(scratch, 1).start()
    ours.kind = Etcd
    joining = threading.Thread(target=failure, args=(ours.add, ours.ctl(), "--learner"))
    joining.start()
    ours.members[0].logs("peer.etcd", "moat import")
    ours.kill()
    joining.join()


MISMATCHES = {
    "m1={first},m2={own},m3={other}": "member count is unequal",
    "m1={other},m2={own}": "cannot fetch cluster info from peer urls: ",
    "m1={first}": "couldn't find local name",
}


@test("who joins with an --initial-cluster that is not the cluster's is refused in etcd's words")
def mismatches(scratch):
    for kind in (Etcd, Server):
        cluster = Cluster(scratch, 1, kind=kind).start()
        joining = cluster.make()
        ctl = cluster.ctl(cluster.members[0])
        ctl("member", "add", joining.name, "--peer-urls", joining.peer_url, "--learner")
        places = {"first": cluster.members[0].peer_url, "own": joining.peer_url,
                  "other": f"http://127.0.0.1:{free_port()}"}
        for given, words in MISMATCHES.items():
            cluster.introduce(joining, [], "existing")
            joining.flags += ["--initial-cluster", given.format(**places)]
            has(joining.refused(), words)
