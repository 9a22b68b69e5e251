"""A name server of our own, and a namespace in which it is the one that programs ask."""

import os
import random
import socket
import struct
import threading

from harness import LeftOut, run

TYPES = {1: "A", 12: "PTR", 33: "SRV"}
FAILED = 2  # what a server answers that cannot tell (RFC 1035 4.1.1)
UNKNOWN = 3


def encoded(name):
    labels = [label.encode() for label in name.split(".") if label]
    return b"".join(bytes([len(label)]) + label for label in labels) + b"\0"


def data(kind, value):
    if kind == "A":
        return socket.inet_aton(value)
    if kind == "PTR":
        return encoded(value)
    priority, weight, port, target = value
    return struct.pack(">HHH", priority, weight, port) + encoded(target)


class Names:
    """Answers with records, {name: {"SRV": [(priority, weight, port, target)], "A": [address]}}.

    A name with None instead is one that this server cannot tell, and one with "silence" gets no
    answer. What does not fit into 512 bytes is cut, and comes whole over TCP."""

    def __init__(self, scratch, records):
        if os.environ.get("MOAT_TEST_MOUNTS") != "1":
            raise LeftOut("needs a mount namespace to mount an /etc/resolv.conf; run: sudo make test")
        self.records = records
        self.asked = []
        self.address = f"127.{random.randrange(1, 255)}.{random.randrange(256)}.53"
        self.packets = socket.socket(type=socket.SOCK_DGRAM)
        self.streams = socket.socket()
        try:
            self.packets.bind((self.address, 53))
            self.streams.bind((self.address, 53))
        except OSError as error:
            raise LeftOut(f"cannot run a name server on port 53 ({error}); try: sudo make test") from None
        self.streams.listen()
        for serve in (self.serve_packets, self.serve_streams):
            threading.Thread(target=serve, daemon=True).start()
        path = scratch.sub("resolv.conf")
        with open(path, "w", encoding="ascii") as f:
            f.write(f"nameserver {self.address}\n")
        status, _, said = run(["mount", "--bind", path, "/etc/resolv.conf"])
        if status != 0:
            raise LeftOut(f"no /etc/resolv.conf of our own: {said.decode().strip()}")
        scratch.mounts.append("/etc/resolv.conf")

    def answer(self, query):
        end = query.index(b"\0", 12) + 5
        kind = TYPES.get(struct.unpack(">H", query[end - 4 : end - 2])[0], "other")
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode())
            at += 1 + query[at]
        name = ".".join(labels)
        self.asked.append((kind, name))
        found = self.records.get(name, {})
        if found == "silence":
            return None
        code = FAILED if found is None else 0 if found else UNKNOWN
        records = [data(kind, value) for value in (found or {}).get(kind, [])]
        out = query[:2] + struct.pack(">HHHHH", 0x8580 | code, 1, len(records), 0, 0)
        out += query[12:end]
        for record in records:
            # 0xc00c: the name that was asked for
            out += b"\xc0\x0c" + query[end - 4 : end] + struct.pack(">IH", 60, len(record)) + record
        return out

    def serve_packets(self):
        while True:
            query, peer = self.packets.recvfrom(4096)
            out = self.answer(query)
            if out and len(out) > 512:
                end = query.index(b"\0", 12) + 5
                out = query[:2] + struct.pack(">HHHHH", 0x8780, 1, 0, 0, 0) + query[12:end]
            if out:
                self.packets.sendto(out, peer)

    def stop_streams(self):
        """From now on nothing comes over TCP."""
        self.streams.shutdown(socket.SHUT_RDWR)

    def serve_streams(self):
        while True:
            try:
                stream, _ = self.streams.accept()
            except OSError:
                self.streams.close()
                return
            with stream, stream.makefile("rb") as queries:
                while length := queries.read(2):
                    out = self.answer(queries.read(struct.unpack(">H", length)[0]))
                    if out:
                        stream.sendall(struct.pack(">H", len(out)) + out)
