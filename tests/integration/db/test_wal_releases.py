"""Earlier releases and this one continue each other's WAL."""

import os

from harness import MOAT, same, test
from previous_release import LATEST, PREVIOUS, Installed, require

# Small batches share pages, the next three need different padding, and the large ones fill segments.
SIZES = [10] * 40 + [600, 608, 616, 5000] + [1 << 20] * 9 + [10, 700]


@test("after a rollback, each earlier release replays this release's WAL and appends to it")
def rollback(scratch):
    for old in (require(PREVIOUS), require(LATEST)):
        server = Installed(scratch, data=os.path.basename(os.path.dirname(old)))
        scratch.servers.append(server)
        written = {}
        for program in (old, MOAT, old, MOAT):
            server.program = program
            server.start()
            with server.client() as client:
                same([key for key, value in written.items() if client.value(key) != value], [], program)
                for size in SIZES if written else [10]:
                    key = b"%d" % len(written)
                    written[key] = os.urandom(size)
                    client.put(key, written[key])
            server.kill()
            for name in os.listdir(f"{server.data}/moat/wal"):
                if name.startswith("spare."):  # so that the next program chooses the segments' size
                    os.remove(f"{server.data}/moat/wal/{name}")
