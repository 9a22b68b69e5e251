"""One account's sockets do not all come before another's.

The hub is stopped while the events arrive, eve's first. The audit log then shows the order of work."""

import contextlib
import json
import signal
import socket
from pathlib import Path

from harness import check, test, wait_for
from sshlab import WAIT_S, Lab, connect

STREAMS, SESSIONS = 300, 80
SOCKET = "/run/far.sock"


def start(scratch, *settings):
    """A hub with two accounts."""
    lab = Lab(scratch, "ann", "eve")
    may = f'permitopen="localhost:7",permitopen="unix:{SOCKET}",permitlisten="8001",permitlisten="8003"'
    for user in ("ann", "eve"):
        lab.authorize(user, lab.key(user), may)
    return lab, lab.hub(*settings)


def accounts(*events):
    """The account of each such event in the audit log."""
    lines = next(Path("/var/lib/moat-hub").glob("audit*")).read_text("ascii").split("\n")[:-1]
    records = (json.loads(line[line.index("{"):line.rindex("}") + 1]) for line in lines)
    return [record["account"] for record in records if record["event"] in events]


def while_stopped(hub, ends):
    """Call all of `ends` while the hub is stopped."""
    hub.process.send_signal(signal.SIGSTOP)
    stat = Path(f"/proc/{hub.process.pid}/stat")
    wait_for(lambda: ") T " in stat.read_text("ascii"), WAIT_S, "the hub to stop")
    for end in ends:
        end()
    hub.process.send_signal(signal.SIGCONT)


def overtakes(hub, event, ends):
    """The last of `ends` is ann's, but its event is in the first half."""
    while_stopped(hub, ends)
    wait_for(lambda: len(accounts(event)) == len(ends), WAIT_S, f"each {event} in the audit log")
    before = accounts(event).index("ann")
    check(before < len(ends) // 2, f"ann's {event} came after {before} of eve's")


def streams(lab, user, forward, server, count):
    """Both sockets of each stream. Each has an unread byte, so that closing it resets it."""
    port = int(forward.split()[1].split(":")[0])
    lab.start(f"ssh -v -N {forward} hub", user).logs("forward success" if "-R" in forward else "Entering")
    server.settimeout(WAIT_S)
    pairs = []
    for _ in range(count):
        near = connect(port)
        far, _ = server.accept()
        for sender, receiver in ((near, far), (far, near)):
            sender.send(b"x")
            receiver.settimeout(WAIT_S)
            receiver.recv(1, socket.MSG_PEEK)
        pairs.append((near, far))
    return pairs


def resets(scratch, forward):
    """Reset the sockets that the hub has for eve's streams, and then the one of ann's stream."""
    lab, hub = start(scratch, "GatewayPorts no")
    with socket.create_server(("127.0.0.1", 7)) as tcp, socket.socket(socket.AF_UNIX) as unix:
        unix.bind(SOCKET)
        unix.listen()
        Path(SOCKET).chmod(0o666)
        ann = streams(lab, "ann", "-L 8002:localhost:7", tcp, 1)
        eve = streams(lab, "eve", forward, unix if SOCKET in forward else tcp, STREAMS)
        at_hub = [pair[0 if "-R" in forward else 1] for pair in eve] + [ann[0][1]]
        overtakes(hub, "close", [s.close for s in at_hub])
        for pair in eve + ann:
            for s in pair:
                s.close()


@test("the end of a stream overtakes those of another account's 300 streams to a port")
def dialled(scratch):
    resets(scratch, "-L 8001:localhost:7")


@test("the end of a stream overtakes those of another account's 300 streams to a Unix socket")
def adopted(scratch):
    resets(scratch, f"-L 8001:{SOCKET}")


@test("the end of a stream overtakes those of 300 connections to another account's published port")
def published(scratch):
    resets(scratch, "-R 8001:localhost:7")


@test("a logout overtakes the records of 300 streams that end with another account's session")
def late_records(scratch):
    lab, hub = start(scratch)
    ann = lab.start("ssh -v -N hub", "ann").logs("Entering")
    eve = lab.start("ssh -v -N -R 8003:localhost:7 -L 8001:localhost:8003 hub", "eve").logs("forward success")
    with socket.create_server(("127.0.0.1", 7), backlog=STREAMS), contextlib.ExitStack() as stack:
        for _ in range(STREAMS):
            stack.enter_context(connect(8001))
        wait_for(lambda: len(accounts("forward")) == STREAMS, WAIT_S, "each stream in the audit log")
        while_stopped(hub, [eve.kill, ann.kill])
        wait_for(lambda: len(accounts("close", "logout")) == STREAMS + 2, WAIT_S, "each end in the audit log")
    check(accounts("close", "logout").index("ann") < STREAMS // 2, "ann's logout came late")


@test("a logout overtakes another account's 80 logouts", tier="ci")
def sessions(scratch):
    lab, hub = start(scratch)
    clients = [lab.start("ssh -v -N hub", "ann").logs("Entering")]
    while len(clients) < SESSIONS:  # in batches that stay below MaxStartups
        clients += [c.logs("Entering") for c in [lab.start("ssh -v -N hub", "eve") for _ in range(10)]]
    wait_for(lambda: len(accounts("login")) == len(clients), WAIT_S, "each login in the audit log")
    overtakes(hub, "logout", [client.kill for client in reversed(clients)])
