"""A client that keeps writing while members fail, and a check of what it wrote."""

import threading
import time

import pb
from harness import check, same, wait_for

PUT = "/etcdserverpb.KV/Put"
PUT_MESSAGE, RANGE = pb.PUT, pb.RANGE


class Writer(threading.Thread):
    """Puts keys, each once, one after the other, until it is told to end."""

    def __init__(self, client, name, **options):
        super().__init__(daemon=True)
        self.client = client
        self.name = name
        self.options = options
        self.over = False
        self.done = {}  # key: revision; 0: nobody knows
        self.errors = []
        self.longest = 0
        self.start()

    def run(self):
        before = time.monotonic()
        while not self.over:
            key = b"%s/%06d" % (self.name.encode(), len(self.done))
            message = PUT_MESSAGE.encode(key=key)
            try:
                self.done[key] = self.client.raw(PUT, message, **self.options).header.revision
            except self.client.grpc.RpcError as error:
                self.done[key] = 0
                self.errors.append((error.code().name, error.details()))
            now = time.monotonic()
            self.longest = max(self.longest, now - before)
            before = now

    def wrote(self, more=20):
        """Wait until it has written more."""
        wanted = self.last() + more
        wait_for(lambda: self.last() >= wanted or self.over, 60, f"{self.name} to write")
        return self

    def last(self):
        return sum(revision > 0 for revision in list(self.done.values()))

    def end(self):
        self.over = True
        self.join(30)
        check(not self.is_alive(), self.name, "still waits for an answer")


def written_once(cluster, writers, maybe_twice=()):
    """Each put is there once, with the revision of its answer; one without an answer at most once."""
    for member in cluster.alive():
        found = {kv.key: kv for kv in cluster.client(member).prefix(b"w").kvs}
        for writer in writers:
            for key, revision in writer.done.items():
                kv = found.pop(key, None)
                if revision:
                    check(kv, key, "is lost, revision", revision)
                    same(kv.mod_revision, revision, key)
                check(not kv or kv.version <= 1 + (key in maybe_twice), key, "is written twice")
        same(found, {}, "keys that nobody put")
    cluster.same_data()


def number(cluster, member):
    """Its ID, as commands have it."""
    return f"{cluster.member_id(member):x}"
