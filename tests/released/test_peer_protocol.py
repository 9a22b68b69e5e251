"""The bytes that a release's leader sent to an empty member (docs/internals/formats/peer.md).

Elections and forwarded requests need a live peer; the integration tests of upgrades cover them."""

import contextlib
import socket
import socketserver
import struct
import threading
import urllib.request
from pathlib import Path
from urllib.parse import urlsplit

import archive
import sample
from fixed_cluster import three
from harness import Scratch, check, free_port, same, test, wait_for
from programs import moat

MAGIC = b"MOAT"
SENDER_OFFSET = 18  # of the member ID in the hello, from the start of the connection
ACCEPTED, LINEAGE = 0, 70
NO_SIGHTING = bytes(24)


def peer_address(member):
    return "127.0.0.1", urlsplit(member.peer_url).port


def read_message(stream):
    return stream.read(struct.unpack("<I", stream.read(4))[0])


def send_message(connection, message):
    connection.sendall(struct.pack("<I", len(message)) + message)


def forward(source, target, copy):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            copy += data
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


@contextlib.contextmanager
def relay(address, port):
    """Forward connections to the port. Yield a list with the (sent, answered) bytes of each."""
    connections = []

    def serve(client, *_):
        sent, answered = bytearray(), bytearray()
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
            connections.append((sent, answered))
            threading.Thread(target=forward, args=(server, client, answered), daemon=True).start()
            forward(client, server, sent)

    class Listener(socketserver.ThreadingTCPServer):
        """Another sample may have just used the port."""

        allow_reuse_address = daemon_threads = True

    with Listener(address, serve) as listener:
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        yield connections
        listener.shutdown()


def record(version):
    with Scratch() as scratch:
        cluster = three(scratch)
        *others, late = cluster.members
        cluster.start_member(*others)
        leader, port = cluster.leader(), free_port()
        sender = struct.pack("<Q", cluster.member_id(leader))
        late.flags += ["--listen-peer-urls", f"http://127.0.0.1:{port}"]
        with relay(peer_address(late), port) as connections:
            cluster.start_member(late)
            sample.fill(late.url)
            keys = sample.ask(late.url, "kv/range", sample.EVERYTHING)
            cluster.kill()
        ((sent, answered),) = [pair for pair in connections if pair[0].startswith(sender, SENDER_OFFSET)]
        Path(scratch.sub("sent")).write_bytes(sent)
        Path(scratch.sub("answered")).write_bytes(answered)
        archive.pack(f"{version}-peer", scratch.path, ["sent", "answered"], keys)


def has_revision(member, revision):
    member.must_live()
    with urllib.request.urlopen(member.url + "/metrics", timeout=20) as reply:
        return f"\netcd_debugging_mvcc_current_revision {revision}\n" in reply.read().decode()


def is_understood(scratch, version):
    cluster = three(scratch)
    member = cluster.members[-1]
    recorded = archive.unpack(f"{version}-peer", scratch.path)
    with open(scratch.sub("answered"), "rb") as answered:
        protocol = read_message(answered)[1]
    cluster.comes_up(member.spawn())
    has_revision(member, 1)  # the answer shows that all ports are open
    with socket.create_connection(peer_address(member), 20) as peer, open(scratch.sub("sent"), "rb") as sent:
        peer.sendall(sent.read(len(MAGIC)))
        send_message(peer, read_message(sent))
        with peer.makefile("rb") as answers:
            same(tuple(read_message(answers)[:2]), (ACCEPTED, protocol), "the result and protocol version")
        while sent.peek():
            message = read_message(sent)
            # A sighting of the recorded member would prove to this member that it has lost data.
            if message[0] != LINEAGE or message.endswith(NO_SIGHTING):
                send_message(peer, message)
        wait_for(lambda: has_revision(member, recorded["header"]["revision"]), 30, "the last revision")
    member.stop()
    check("peer.not_understood" not in member.log(), "a message was rejected")

    moat(scratch, "recover", "take", "--yes", "--data-dir", member.data)  # reads need a quorum
    cluster.start_member(member)
    found = sample.ask(member.url, "kv/range", sample.EVERYTHING)["kvs"]
    check(archive.covers(found, recorded["kvs"]), "the member's keys differ from the leader's")
    return f"protocol version {protocol}"


for _version in archive.versions("peer"):
    test(f"a member accepts the recorded messages of a leader of {_version}, and applies their entries")(
        lambda scratch, version=_version: is_understood(scratch, version)
    )
