"""The released program of each architecture, and sample data to move between them."""

import atexit
import functools
import os
import shutil
import sys
import tempfile
from pathlib import Path

import runner
from harness import TESTS, Server, run, same

CPUS = {"amd64": "x86_64", "arm64": "aarch64"}
# Bytes above 127 would sort differently in a signed char. The sizes are near those of pages.
SAMPLE = {b"k%c%d" % (byte, size): (bytes(range(251)) * 300)[:size]
          for byte in (0x01, 0x7F, 0x80, 0xFF) for size in (0, 7, 2030, 4081, 8200, 16369, 70000)}
LEASE = 0x7080_90A0_B0C0_D0E0


def output(*words, **options):
    """Run a command that must succeed; return its standard output."""
    status, out, err = run(words, **options)
    same(status, 0, f"{words}:\n{(out + err).decode(errors='replace')[-4000:]}")
    return out.decode(errors="replace")


@functools.cache
def program(arch):
    """The path of the program from the tarball."""
    tarballs = list(Path("build/dist").glob(f"moat-v*-linux-{arch}.tar.gz"))
    same(len(tarballs), 1, f"the number of tarballs for {arch} in build/dist; run: make dist")
    directory = tempfile.mkdtemp(prefix="moat-test-")
    atexit.register(shutil.rmtree, directory)
    output("tar", "-xf", tarballs[0], "-C", directory, "--strip-components=1")
    return os.path.realpath(f"{directory}/moat")


def emulator(arch):
    """The words before a program of this architecture. The Cortex-A53 has nothing beyond ARMv8.0."""
    if CPUS[arch] == os.uname().machine:
        return []
    qemu = os.path.abspath(f"build/release/root/usr/bin/qemu-{CPUS[arch]}")  # statically linked
    return [qemu, "-cpu", "cortex-a53" if arch == "arm64" else "max"]


def moat(arch, *words, **options):
    return output(*emulator(arch), program(arch), *words, **options)


class Released(Server):
    """A server whose architecture may change between starts."""

    arch = "arm64"

    def command(self):
        return [*emulator(self.arch), program(self.arch), *super().command()[1:]]


def start_server(scratch, arch, data="data"):
    server = Released(scratch, data=data, log=f"{data}.log")
    server.arch = arch
    scratch.servers.append(server)
    server.start()
    return server


def put_sample(server):
    with server.client() as client:
        client.call("/etcdserverpb.Lease/LeaseGrant", id=LEASE, ttl=3600)
        for key, value in SAMPLE.items():
            client.put(key, value, lease=LEASE)


def has_sample(server):
    with server.client() as client:
        found = client.prefix(b"k").kvs
    same([(kv.key, kv.lease) for kv in found], [(key, LEASE) for key in sorted(SAMPLE)])
    same([kv.key for kv in found if kv.value != SAMPLE[kv.key]], [], "keys with a wrong value")


def run_part():
    """Run the script's tests, or those with one of its arguments in the title; return the exit status."""
    os.environ.update(GRPC_ENABLE_FORK_SUPPORT="0", GRPC_VERBOSITY="NONE")
    runner.isolate()
    TESTS[:] = [test._replace(title=test.title.removeprefix("__main__: ")) for test in TESTS]
    return runner.run_tests(runner.matching(sys.argv[1:]))
