"""DATA/member: what deployment scripts test, move and remove in etcd's data directory."""

import os

from cluster import Cluster
from etcd import Etcd, ctl_versions
from harness import MOAT, check, has, plain_environment, run, same, test
from member_dir import NamedEtcd, contents, etcd, fill, has_layout, named, shell, snapshot, stored, succeeds
from previous_release import PREVIOUS, require


@test("under the name etcd the paths that scripts test exist, and removing them empties the member")
def removed(scratch):
    server = etcd(scratch)
    for script in ("rm -r member", "rm -r member/*", "rm -r member/snap member/wal", "rm -rf member/*/*"):
        fill(server)
        has_layout(server.data)
        shell(server, script)
        same(stored(server), None, script)
        has_layout(server.data)


@test("the data moves with member: away, back, and into another data directory")
def moved(scratch):
    server = fill(etcd(scratch), b"first")
    shell(server, "mv member ../aside")
    same(stored(server), None)
    shell(server, "rm -r member; mv ../aside member")
    same(stored(server), b"first")
    shell(server, "mkdir ../other; mv member ../other/")
    same(stored(scratch.server(data="other")), b"first", "under the name moat")
    has_layout(scratch.sub("other"))
    shell(server, "cp -rL ../other/member .")  # as scp -r copies it
    same(stored(server), b"first")


@test("the link moat, moved or copied in place of the data, is refused or reported")
def only_the_link(scratch):
    source = fill(etcd(scratch, data="source"))
    restore = f"{named(scratch, 'etcdutl')} snapshot restore {snapshot(source)} --data-dir ../new"
    for server in fill(scratch.server(), b"old"), fill(etcd(scratch, data="other"), b"old"):
        shell(server, f"rm -rf moat ../new; {restore}; mv ../new/moat .")
        has(server.sentence(), "is only a symbolic link", "member/")
        shell(server, "rm -rf member; mv ../new/member .")
        same(stored(server), b"v")
        shell(server, "rm -r member")
        same(stored(server), None)
    copy = etcd(scratch, data="copy")
    shell(source, "mkdir ../copy; cp -a moat ../copy")
    same(stored(copy), None)
    copy.logs("server.member_dir_missing")


@test("missing links and an interrupted first start lose nothing")
def interrupted(scratch):
    server = fill(etcd(scratch))
    for script in ("rm moat member/moat member/snap/wal", "rm moat; mkdir moat", "rm member/snap/db"):
        shell(server, script)
        same(stored(server), b"v", script)
        has_layout(server.data)
    script = "rm -r ./*"
    for step in ("mkdir member", "ln -s snap member/moat", "mkdir member/snap", "mkdir member/wal"):
        script += "; " + step
        shell(server, script)
        same(stored(server), None, script)
        has_layout(server.data)


@test("an existing directory keeps its layout, until it is converted as the manual says")
def existing(scratch):
    fill(scratch.server())
    server = etcd(scratch)
    same(stored(server), b"v")
    same(os.listdir(server.data), ["moat"])
    shell(server, "mkdir member; mv moat member/snap")
    has(server.sentence(), "contains no write-ahead log")
    shell(server, "mv member/snap/wal member/")
    same(stored(server), b"v")
    has_layout(server.data)


@test("two sets of data in one directory are refused, and neither is changed")
def both(scratch):
    fill(scratch.server())
    shell(fill(etcd(scratch, data="other")), "mv member ../data/")
    server = etcd(scratch)
    before = contents(server.data)
    has(server.sentence(), server.data, "two sets of data")
    same(contents(server.data), before)


@test("a link to a volume that is not mounted is not an empty member")
def unmounted(scratch):
    for name in ("member", "moat"):
        server = etcd(scratch, data=name)
        os.mkdir(server.data)
        shell(server, f"ln -s /nowhere/{name} {name}")
        has(server.sentence(), f"{server.data}/{name}")
        same(os.listdir(server.data), [name])


@test("with --wal-dir the log stays when member is removed, and rebuilds the data as in etcd")
def log_apart(scratch):
    server = fill(etcd(scratch, "--wal-dir", scratch.sub("wal")))
    check(not os.path.lexists(server.data + "/member/wal"), "member/wal exists")
    shell(server, "rm -r member")
    same(stored(server), b"v")
    has(etcd(scratch).sentence(), "contains no write-ahead log", "--wal-dir")
    shell(server, "rm -r member ../wal")
    same(stored(server), None)
    for inside in ("member", "moat"):
        flags = ("--wal-dir", scratch.sub(f"{inside}/{inside}/wal"))
        same(stored(fill(etcd(scratch, *flags, data=inside))), b"v", flags)


@test("OpenShift's restore: move member away, restore beside it, move the result in")
def restored(scratch):
    server = fill(etcd(scratch), b"saved")
    saved = snapshot(server)
    for name in ("etcdutl", "etcdctl"):
        fill(server, b"later")
        restore = [named(scratch, name), "snapshot", "restore", saved, "--data-dir"]
        has(run([*restore, server.data])[2].decode(), f"move {server.data}/member away")
        shell(server, f"mv member ../before-{name}")
        succeeds(*restore, server.data + "/restore-1")
        has_layout(server.data + "/restore-1")
        shell(server, "mv restore-1/* .")
        same(stored(server), b"saved")
    succeeds(MOAT, "etcdutl", "snapshot", "restore", saved, "--data-dir", scratch.sub("own"))
    same(os.listdir(scratch.sub("own")), ["moat"])
    os.makedirs(scratch.sub("imported/member"))
    succeeds(MOAT, "import", "--snapshot", saved, "--", "--data-dir", scratch.sub("imported"))
    has_layout(scratch.sub("imported"))


@test("defrag, migrate, hashkv, backup and recover work on member, also without the link")
def offline(scratch):
    server = fill(etcd(scratch))
    etcdutl, data = named(scratch, "etcdutl"), ("--data-dir", server.data)
    shell(server, "rm moat")
    succeeds(etcdutl, "defrag", *data)
    succeeds(etcdutl, "migrate", *data, "--target-version", "3.6")
    succeeds(etcdutl, "hashkv", server.data + "/member/snap/db")
    succeeds(MOAT, "recover", "report", *data)
    succeeds(MOAT, "recover", "take", *data, "--anyway", input=b"yes\n")
    v2 = {**plain_environment(), "ETCDCTL_API": "2"}
    backup = ("backup", *data, "--backup-dir")
    succeeds(named(scratch, "etcdctl"), *backup, scratch.sub("cold"), env=v2)
    server.start()
    succeeds(named(scratch, "etcdctl"), "--endpoints", server.url, *backup, scratch.sub("hot"), env=v2)
    server.stop()
    for copy in ("cold", "hot"):
        has_layout(scratch.sub(copy))
        same(sorted(os.listdir(scratch.sub(copy))), ["member", "moat"])
        same(stored(etcd(scratch, data=copy)), b"v", copy)


@test("Kubermatic's rejoin: a member without member is removed, added and filled again")
def rejoined(scratch):
    cluster = Cluster(scratch, 3, kind=NamedEtcd).start()
    leader, member = cluster.leader(), cluster.follower()
    cluster.client(leader).put(b"k", b"v")
    number = f"{cluster.member_id(member):x}"
    member.stop()
    shell(member, "rm -r member")
    cluster.ctl(leader)("member", "remove", number)
    cluster.ctl(leader)("member", "add", member.name, "--peer-urls", member.peer_url)
    cluster.introduce(member, cluster.members, "existing")
    cluster.start_member(member)
    same(cluster.client(member).value(b"k"), b"v")
    has_layout(member.data)


@test("the real etcd refuses moat's member and does not change it")
def real_etcd(scratch):
    server = fill(etcd(scratch))
    before = contents(server.data)
    for version in ctl_versions():
        real = Etcd(scratch, version, "data", server.peer_url)
        urls = ["--listen-client-urls", real.url, "--advertise-client-urls", real.url]
        urls += ["--listen-peer-urls", real.peer_url]
        status, _, said = run([real.program, "--data-dir", real.data, *urls])
        check(status != 0, "etcd started")
        has(said.decode(), "invalid database")
        same(contents(server.data), before)


@test("a database of etcd's that was copied into moat's member is not overwritten")
def copied_in(scratch):
    server = fill(etcd(scratch))
    shell(server, f"cp {snapshot(server)} member/snap/db")
    before = contents(server.data)
    has(server.sentence(), "is an etcd data directory")
    same(contents(server.data), before)


@test("the previous release does not start empty on member, and opens it with --data-dir DATA/member")
def previous(scratch):
    require(PREVIOUS)
    old = scratch.server()
    command = old.command
    old.command = lambda: [PREVIOUS, *command()[1:]]
    shell(fill(old), "mkdir member; mv moat/wal member/wal; mv moat member/snap")
    server = etcd(scratch)
    same(stored(server), b"v")
    has(old.sentence(), "member/")
    old.data += "/member"
    same(stored(old), b"v")
    fill(old, b"by the previous release")
    same(stored(server), b"by the previous release")
