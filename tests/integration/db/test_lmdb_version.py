"""moat refuses a shared LMDB library whose file format differs."""

from pathlib import Path

from harness import MOAT, LeftOut, has, run, same, test, without_sanitizers

SOURCE = b'char *mdb_version(int *a, int *b, int *c) { *a = %d, *b = %d, *c = %d; return ""; }'


@test("a server refuses to start with an unsupported LMDB, and keeps its data")
def other_version(scratch):
    without_sanitizers("preload a library")
    if b"liblmdb.so" not in Path(MOAT).read_bytes():
        raise LeftOut("the static program contains its own LMDB")
    server = scratch.server()
    server.start()
    server.client().put(b"a", b"1")
    server.stop()
    library = server.data + "-lmdb.so"
    for version in (1, 0, 0), (0, 9, 90), (0, 9, 23):
        same(run(["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=SOURCE % version)[0], 0)
        server.environment = {"LD_PRELOAD": library}
        has(server.sentence(), "with LMDB " + ".".join(map(str, version)), "install LMDB 0.9")
    server.environment = {}
    server.start()
    same(server.client().value(b"a"), b"1")
