"""Values of a few kilobytes share pages, which users notice only in the database's size."""

import random
import re

from damaged import Filled, database, flip_in
from etcd import Ctl, Etcd, Own
from harness import MOAT, Client, check, free_port, run, same, test, wait_for
from previous_release import LATEST, Installed, require

SIZE = 2100  # without packs, such a value takes a page of 4096 bytes
KEYS = 600


def write(client, numbers, seed=0):
    rng = random.Random(seed)
    pairs = [(b"k/%05d" % number, rng.randbytes(SIZE)) for number in numbers]
    for at in range(0, len(pairs), 100):
        client.txn(success=[{"put": {"key": key, "value": value}} for key, value in pairs[at:at + 100]])
    return dict(pairs)


def compact(client):
    client.compact(client.status().header.revision, physical=True)


def rewrite(client):
    """Write all keys, replace every third, and compact. Return the values."""
    values = write(client, range(KEYS)) | write(client, range(0, KEYS, 3), seed=1)
    compact(client)
    return values


def holds(server, values, packed=True):
    with server.client() as client:
        check({kv.key: kv.value for kv in client.prefix(b"k/").kvs} == values, "the values differ")
        size = client.status().db_size_in_use
    same(size < 1.3 * SIZE * len(values), packed, f"{size} bytes in use")


def etcdutl(*words):
    status, _, said = run([MOAT, "etcdutl", *words])
    same(status, 0, said.decode())
    return said.decode()


@test("packed values keep their size through a compaction, an offline defragmentation and a restore")
def keeps_size(scratch):
    server = scratch.server()
    server.start()
    values = rewrite(server.client())
    holds(server, values)
    Own(server.url)("snapshot", "save", scratch.sub("snapshot"))
    server.stop()
    etcdutl("defrag", "--data-dir", server.data)
    etcdutl("snapshot", "restore", scratch.sub("snapshot"), "--data-dir", scratch.sub("restored"))
    for data in ("data", "restored"):
        server = scratch.server("--scrub-interval=100ms", data=data, log=data + ".log")
        server.start()
        holds(server, values)
        server.logs("storage.scrubbed")


@test("packed and moved values have etcd's HashKV", tier="ci")
def hashes(scratch):
    server = scratch.server()
    server.start()
    etcd = Etcd(scratch, "3.7", "etcd", f"http://127.0.0.1:{free_port()}")
    etcd.start()
    for url in (server.url, etcd.url):
        with Client(url.removeprefix("http://")) as client:
            rewrite(client)
            write(client, range(50), seed=2)
    same(Ctl(server.url).hash_kv(), Ctl(etcd.url).hash_kv())


@test("values are packed only from feature level 5, so the previous release reads them until then")
def rollback(scratch):
    server = Installed(scratch)
    scratch.servers.append(server)

    def start(program):
        if server.alive():
            server.stop()
        server.program = program
        server.start()

    start(require(LATEST))
    server.client().put(b"founded")
    start(MOAT)
    values = rewrite(server.client())
    start(LATEST)
    holds(server, values, packed=False)
    start(MOAT)
    Own(server.url)("level", "raise", "5")
    holds(server, rewrite(server.client()))


@test("on a full disk, deleting every second packed value frees its space", tier="ci")
def full_disk(scratch):
    scratch.tmpfs("disk", "size=140m")
    server = scratch.server(data="disk/data")
    server.start()
    client = server.client()
    for first in range(0, 50000, 50):
        try:
            write(client, [half + first + i for i in range(50) for half in (0, 50000)])
        except client.grpc.RpcError as error:
            same(error.details(), "etcdserver: mvcc: database space exceeded")
            break
    wait_for(lambda: "NOSPACE" in Own(server.url)("alarm", "list"), 30, "the alarm")
    before = client.status().db_size_in_use
    client.delete(b"k/5", range_end=b"k0")
    compact(client)
    after = client.status().db_size_in_use
    check(after < 0.6 * before, "of", before, "bytes,", after, "are still in use")
    return f"{before >> 20} MiB before, {after >> 20} MiB after"


@test("the scrub finds a damaged value in a pack, and the member is repaired")
def repair(scratch):
    cluster = Filled(scratch, 3, "--scrub-interval=100ms")
    member = cluster.others(cluster.leader())[0]
    member.stop()
    flip_in(database(member), b"k/packed3")
    member.spawn()
    cluster.are_repaired(member)


@test("a salvage loses only the damaged value of a pack, and names its key")
def salvage(scratch):
    server = scratch.server()
    server.start()
    values = rewrite(server.client())
    server.stop()
    flip_in(database(server), values.pop(b"k/00100"))
    report = etcdutl("snapshot", "restore", database(server), "--salvage", "--data-dir", scratch.sub("new"))
    same(re.findall(r'lost: revision \d+ of key "(.*?)"', report), ["k/00100"])
    server = scratch.server(data="new")
    server.start()
    holds(server, values)
