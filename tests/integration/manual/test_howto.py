"""The pages of docs/howto/, run as written from an admin host, and the outcome that each page promises."""

import json

from backup_howto import restore_snapshot
from harness import check, has, peer, same, test, wait_for
from hosts import Site
from howto import Shell, blocks
from previous_release import PREVIOUS, require
from quorum_howto import await_voters, recover_quorum, use_members_file

MEMBERS = ("etcd-1", "etcd-2", "etcd-3")
MANUAL, USERS, CERTIFICATES, BACKUP, UPGRADE, MIGRATE = (
    f"docs/howto/{name}.md" for name in ("manual-cluster", "access", "manual-cluster",
    "backup-and-restore", "upgrade", "migrate-from-etcd"))
PEERS = "/run/lab/peers"


def write(site, hosts, path, text):
    site.on(hosts, f"cat >{path} <<'END'\n{text}END")


def create_cluster(site):
    create_ca, issue, restart, health, verify = blocks(MANUAL, "Create the cluster")
    (settings,) = blocks(MANUAL, "Create the cluster", language="yaml")
    site.shell.run(create_ca)
    for host in MEMBERS:
        site.shell.sh(issue.text.replace("etcd-1", host))
        write(site, [host], "/etc/moat/moat.yaml", settings.text.replace("etcd-1", host, 3))
    for host in MEMBERS:
        site.sh(host, restart.text)
    repeat(site.shell, health)
    site.shell.run(verify)


def secure_cluster(scratch, *others, **options):
    """Three members, and other hosts. site.shell keeps the variables of the page."""
    site = Site(scratch, *MEMBERS, *others, **options)
    create_cluster(site)
    return site


def repeat(shell, block):
    """Run a block of which the page says "repeat the command until it succeeds"."""
    *before, last = block.text.splitlines()
    shell.sh("\n".join([*before, f"until {last}; do sleep 0.1; done"]))


def ctl(site, host, words):
    return site.shell.sh(f"ETCDCTL_ENDPOINTS=https://{host}:2379 moat ctl {words}")


def value(site, host, key):
    return ctl(site, host, f"get {key} --print-value-only").strip()


def voters(site):
    listed = json.loads(ctl(site, "etcd-1", "member list -w json"))
    return sorted(member["name"] for member in listed["members"] if not member.get("isLearner"))


def accepts(site, host, directory, port=2379):
    """Does the host complete a request with the certificate in this directory?"""
    words = f"--cacert pki/servers.pem --cert {directory}/cert.pem --key {directory}/key.pem"
    return site.lab.run(f"curl -s {words} https://{host}:{port}/version")[0] == 0


def requires_certificates(site):
    same(voters(site), list(MEMBERS))
    for host in MEMBERS:
        same(value(site, host, "greeting"), "hello")
        check(accepts(site, host, "pki/issued/root"), host)
        check(not accepts(site, host, "pki/issued/root", 2380), "a client's certificate on the peer port")
        for url in (f"https://{host}:2379", f"https://{host}:2380", f"http://{host}:2379"):
            site.shell.fails(f"curl -sf --cacert pki/servers.pem {url}/version")


@test("manual-cluster: the data of a single server becomes the data of the cluster", tier="ci")
def from_single_servers(scratch):
    site = Site(scratch, *MEMBERS)
    site.on(MEMBERS, "systemctl start moat && moat ctl --command-timeout 30s put owner $(hostname)")
    save, load = blocks(MANUAL, "From single servers to a cluster")
    site.sh("etcd-1", save.text)
    for host in MEMBERS[1:]:
        site.shell.sh(f"scp -3 root@etcd-1:/var/backups/single.db root@{host}:/var/backups/")
    site.on(MEMBERS, "set -e\n" + load.text)
    create_cluster(site)
    same([value(site, host, "owner") for host in MEMBERS], ["etcd-1"] * 3)
    same(voters(site), list(MEMBERS))


@test("manual-cluster, access: each client has only the access that it needs", tier="ci")
def users(scratch):
    site = Site(scratch, *MEMBERS)
    site.on(MEMBERS, "systemctl start moat")
    create_cluster(site)
    requires_certificates(site)

    reader = site.shell
    reader.follow(USERS, "Enable authentication by hand", "Use a password")
    as_app = "ETCDCTL_CERT=pki/issued/app/cert.pem ETCDCTL_KEY=pki/issued/app/key.pem moat ctl"
    reader.sh(f"{as_app} put /app/color blue")
    for words in ("put /other/color blue", "get greeting", "--user ann:$PASSWORD put /app/color red"):
        has(reader.fails(f"{as_app} {words}"), "permission denied")


def update_members(shell, hosts=MEMBERS):
    (update,) = blocks(CERTIFICATES, "Update the members")
    for host in hosts:
        shell.sh(update.text.replace("etcd-1", host))


def rotate(shell, option):
    urls, create, status, sign, finish, health = (
        block._replace(text=block.text.replace("rotate-ca", f"rotate-ca {option}"))
        for block in blocks(CERTIFICATES, "Rotate a CA"))
    shell.run(urls)
    for phase, is_ready in ((create, status), (sign, status), (finish, health)):
        shell.run(phase)
        update_members(shell)
        repeat(shell, is_ready)
        shell.sh("moat ctl --command-timeout 30s put rotating yes")


@test("manual-cluster: renewal, revocation and the rotation of both CAs keep the cluster usable",
      tier="ci")
def certificates(scratch):
    site = secure_cluster(scratch)
    site.shell.sh("cp pki/policy.yaml policy; sed -i '/ client:/s/365d/40d/' pki/policy.yaml\n"
                  "moat pki issue app --profile client; cp policy pki/policy.yaml")
    lasts = "openssl x509 -checkend 8640000 -in pki/issued/app/cert.pem"  # 100 days
    site.shell.fails(lasts)
    reader = site.shell
    reader.follow(CERTIFICATES, "Renew certificates")
    update_members(reader)
    site.shell.sh(f"{lasts}; cp -r pki/issued/app revoked")
    check(all(accepts(site, host, "revoked") for host in MEMBERS), "the renewed certificate")

    revoke, verify, issue = blocks(CERTIFICATES, "Revoke a certificate")
    check("rejected" not in reader.sh(verify.text), "the certificate before its revocation")
    reader.run(revoke)
    update_members(reader)
    reader.sh("test -s pki/issued/app/cert.pem -a -s pki/issued/app/key.pem")  # curl reads them
    wait_for(lambda: not any(accepts(site, host, "revoked") for host in MEMBERS), 30, "the revocation")
    reader.run(verify)
    reader.run(issue)
    for host in MEMBERS:
        same((accepts(site, host, "revoked"), accepts(site, host, "pki/issued/app")), (False, True), host)

    site.shell.sh("cp -r pki/issued/app before")
    rotate(reader, "")
    rotate(reader, "--members")
    wait_for(lambda: not any(accepts(site, host, "before") for host in MEMBERS), 30, "the old CA's removal")
    for host in MEMBERS:
        check(accepts(site, host, "pki/issued/app"), host)
        site.shell.fails(f"curl -s --cacert before/servers.pem --cert $ETCDCTL_CERT --key $ETCDCTL_KEY "
                         f"https://{host}:2379/version")


def save_snapshot(shell):
    save = blocks(BACKUP, "Plain snapshots")[0].text
    shell.sh("(ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*}\n" + save + ")")


@test("backup-and-restore: a restored cluster has the keys of the snapshot, at a higher revision")
def backup(scratch):
    site = secure_cluster(scratch)
    save_snapshot(site.shell)
    site.shell.sh("moat ctl del greeting; moat ctl put later yes")
    site.on(["etcd-2"], "systemctl stop moat && rm -r /var/lib/moat/moat")
    use_members_file(site, MEMBERS)
    restore_snapshot(site, MEMBERS)
    await_voters(site.shell, MEMBERS)
    for host in MEMBERS:
        same((value(site, host, "greeting"), value(site, host, "later")), ("hello", ""), host)
    same(voters(site), list(MEMBERS))
    check(json.loads(site.shell.sh("moat ctl put later yes -w json"))["header"]["revision"] > 10**9)


@test("replace-a-member: a failed member is replaced, and a cluster without a quorum is rebuilt", tier="ci")
def replace(scratch):
    site = secure_cluster(scratch, "etcd-4")
    site.on(["etcd-4"], "systemctl start moat")
    use_members_file(site, MEMBERS)
    for host in MEMBERS:
        site.sh(host, "systemctl restart moat")
        await_voters(site.shell, MEMBERS)
    site.on(["etcd-3"], "systemctl stop moat")
    hosts = ["etcd-1", "etcd-2", "etcd-4"]
    clear, start, revoke = blocks(MANUAL, "Replace a member")
    site.sh("etcd-4", "set -e\n" + clear.text)
    site.shell.sh(blocks(MANUAL, "Create the cluster")[1].text.replace("etcd-1", "etcd-4"))
    settings = site.sh("etcd-1", "cat /etc/moat/moat.yaml")
    write(site, ["etcd-4"], "/etc/moat/moat.yaml", settings.replace("etcd-1", "etcd-4", 3))
    write(site, hosts, "/etc/moat/members", blocks(MANUAL, "Replace a member", language="text")[0].text)
    site.sh("etcd-4", start.text)
    await_voters(site.shell, hosts)
    site.shell.run(revoke)
    update_members(site.shell, hosts)
    same(value(site, "etcd-4", "greeting"), "hello")
    site.on(hosts, "openssl crl -in /etc/moat/pki/members-crl.pem -text | grep 'Serial Number'")

    site.on(hosts[1:], "systemctl stop moat")
    recover_quorum(site, hosts[:1])
    site.on(hosts[1:], "systemctl start moat")
    await_voters(site.shell, hosts)
    same(value(site, "etcd-2", "greeting"), "hello")


@test("upgrade: the previous release is upgraded, rolled back, upgraded again and raised", tier="ci")
def upgrade(scratch):
    require(PREVIOUS)
    site = secure_cluster(scratch, program=PREVIOUS)
    save, install, health, verify = blocks(UPGRADE, "Upgrade the members")
    reader = site.shell
    reader.sh(f"(ETCDCTL_ENDPOINTS=https://etcd-1:2379\n{save.text})")
    for program in ("/run/lab/bin/moat", "/run/lab/installed", "/run/lab/bin/moat"):
        for host in MEMBERS:
            site.sh(host, f"cp {program} moat_0.6.0-1_amd64.deb && {install.text}")
            repeat(reader, health)
        site.on(MEMBERS, f"cmp {program} /proc/$(cat /run/host/moat.pid)/exe")
    reader.run(verify)
    same(json.loads(reader.sh("moat ctl level -w json"))["level"], 3)
    reader.follow(UPGRADE, "Raise the feature level")
    wait_for(lambda: json.loads(reader.sh("moat ctl level -w json"))["level"] == 5, 30, "level 5")
    same([value(site, host, "greeting") for host in MEMBERS], ["hello"] * 3)


ETCD_YAML = """name: {0}
data-dir: /var/lib/etcd/default
enable-v2: true
heartbeat-interval: 50
election-timeout: 500
listen-client-urls: https://0.0.0.0:2379
advertise-client-urls: https://{0}:2379
listen-peer-urls: https://0.0.0.0:2380
initial-advertise-peer-urls: https://{0}:2380
initial-cluster: etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380,etcd-3=https://etcd-3:2380
initial-cluster-state: new
""" + "".join(f"""{kind}-transport-security:
  cert-file: /etc/etcd/cert.pem
  key-file: /etc/etcd/key.pem
  trusted-ca-file: /etc/etcd/ca.pem
  client-cert-auth: true
""" for kind in ("client", "peer"))


# Stand-ins for Debian's packages and etcd.service. tests/deb/etcd.sh uses the real ones.
ETCD_HOST = f"""
apt() {{
    case $* in
    install*moat-etcd*) ln -sf moat /run/host/etcd ;;
    remove*moat-etcd) ln -sf {PEERS}/etcd-3.4/etcd /run/host ;;
    esac
}}
systemctl() {{
    command systemctl stop etcd
    /run/host/etcd --config-file /etc/etcd/etcd.yaml &>>/var/log/$(hostname).journal &
    echo $! >/run/host/etcd.pid
}}
"""


def etcd_cluster(site):
    """etcd 3.4 with mutual TLS and a key. Return a shell on each host."""
    site.shell.sh("moat pki init; moat pki issue root --profile client; cp pki/ca.pem .\n"
                  "cp pki/issued/root/cert.pem root.pem; cp pki/issued/root/key.pem root-key.pem")
    for number, host in enumerate(MEMBERS, 1):
        site.shell.sh(f"moat pki issue {host} --profile peer --host {host},10.0.0.{number}")
        site.lab.write(f"pki/issued/{host}/etcd.yaml", ETCD_YAML.format(host))
        site.shell.sh(f"scp pki/issued/{host}/* root@{host}:/etc/etcd/")
    for host in site.names:
        site.shell.sh(f"scp ca.pem root.pem root-key.pem root@{host}:")
    shells = [Shell(site.lab, command=f"ssh root@{host} bash") for host in MEMBERS]
    install, variables, *_ = blocks(MIGRATE, "Prepare")
    for shell in shells:
        shell.sh(ETCD_HOST + "apt remove moat-etcd; systemctl restart etcd\n" + install.text + variables.text)
    shells[0].sh("until moat ctl put greeting hello; do sleep 0.1; done")
    return shells


@test("migrate-from-etcd: a member is swapped and put back, the cluster switches, and etcd restores it",
      tier="ci")
def switch(scratch):
    peer("etcd-3.4/etcd")
    peer("etcd-3.7/etcdutl")
    site = Site(scratch, *MEMBERS)
    first, *others = etcd_cluster(site)
    wait_for(lambda: all("capabilities for version 3.4" in site.log(h) for h in MEMBERS), 30, "the version")
    _, _, doctor, save, find_leader = blocks(MIGRATE, "Prepare")
    swap, health, level = blocks(MIGRATE, "Swap each member")
    (back,) = blocks(MIGRATE, "Put etcd back before the takeover")
    doctor.check_output(first.fails(doctor.text.splitlines()[0]))  # with warnings about etcd's settings
    first.run(save)
    first.run(find_leader)
    for shell, step in ((first, swap), (first, back), *((each, swap) for each in (*others, first))):
        shell.run(step)
        if step is swap:
            repeat(shell, health)
            said = shell.run(level)
            check(shell is first or "etcd-1  still runs etcd" in said, said)
        shell.sh("until moat ctl put last $(hostname); do sleep 0.1; done")
    wait_for(lambda: all("switch.finished" in site.log(host) for host in MEMBERS), 30, "the takeover")
    for shell in (first, *others):
        shell.follow(MIGRATE, "Verify that the takeover has finished")
    first.sh(f"ln -s {PEERS}/etcd-3.7/etcdutl /run/host/")
    first.follow(MIGRATE, "Go back to etcd")
    first.sh("command systemctl stop etcd; unset ${!ETCDCTL_*}\n"
             f"{PEERS}/etcd-3.7/etcd --data-dir /var/lib/etcd/restored &>etcd.log &")
    first.sh("until moat ctl endpoint health; do kill -0 $!; sleep 0.1; done")
    same(first.sh("moat ctl get --prefix ''").split(), ["greeting", "hello", "last", "etcd-1"])


def revision(hashkv):
    """The second number in the output of `moat etcdutl hashkv`."""
    return int(hashkv.split(",")[1])


@test("migrate-from-etcd: an import copies v3 and v2 keys, and its last step finds a forgotten writer",
      tier="ci")
def migrate(scratch):
    peer("etcd-3.4/etcd")
    site = Site(scratch, *MEMBERS, "new")
    client, _, third = etcd_cluster(site)
    client.sh("curl -sSf --cacert ca.pem --cert root.pem --key root-key.pem -XPUT -d value=two "
              "https://etcd-1:2379/v2/keys/old")
    site.on(["new"], "systemctl start moat")
    reader = Shell(site.lab, command="ssh root@new bash")
    clear, copy, note, start, copy_v2, mask, compare = blocks(MIGRATE, "Import instead")
    reader.run(clear)
    reader.sh(copy.text.strip() + " & IMPORT=$!")
    # The database exists before the import follows changes, and until then SIGTERM aborts the import.
    reader.sh("until [[ $(ls -l /proc/$IMPORT/fd) == *signalfd* ]]; do kill -0 $IMPORT; sleep 0.1; done")
    third.sh("moat ctl put last write")
    reader.sh("kill -INT $IMPORT; wait $IMPORT")
    copied = revision(reader.run(note))
    reader.run(start)
    reader.run(copy_v2)
    site.on(["etcd-3"], "systemctl stop etcd")
    client.sh("until moat ctl put forgotten write; do sleep 0.1; done")
    site.on(MEMBERS, "set -e\n" + mask.text)
    check(revision(reader.run(compare)) > copied, "etcd-1 has the forgotten write")
    same(revision(reader.sh(compare.text.replace("etcd-1", "etcd-3"))), copied)
    same(reader.sh("moat ctl get last"), "last\nwrite\n")
    has(reader.sh("curl -sSf http://localhost:2379/v2/keys/old"), '"value":"two"')
