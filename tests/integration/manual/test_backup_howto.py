"""docs/howto/backup-and-restore.md, as written. test_howto.py has its plain snapshots."""

import json
import re
import shutil

import buckets
from backup_howto import (MEMBERS, PAGE, await_backup, bucket_values, create_cluster, follow, restore,
                          start_backup)
from certificates import Certificates
from harness import check, has, peer, same, test, wait_for
from hosts import Site
from howto import blocks
from routes import both_routes

AS_WRITER = "runuser -u moat-backup -- env HOME=/home/moat-backup moat ctl"


def value(site, key):
    return site.sh("etcd-2", f"moat ctl get {key} --print-value-only").strip()


def undo(site):
    site.shell.sh("moat ctl del /app/config")
    mistake = await_backup(site.shell)
    site.shell.sh("moat ctl put /app/newer yes")
    numbers = {"revision 42": f"revision {mistake}", "revision 41": f"revision {mistake - 1}"}
    follow(site.shell, blocks(PAGE, "Undo a mistake"), numbers)
    same((value(site, "/app/config"), value(site, "/app/newer")), ("v1", "yes"))


def recover_without_moat(site, bucket):
    site.lab.needs("age", "zstd")
    for name, body in list(bucket.objects.items()):
        with open(site.lab.write(f"download/{name}", ""), "wb") as file:
            file.write(body)
    site.shell.sh("cd download/etcd")
    manifests, extract = blocks(PAGE, "Recover without moat")
    newest = site.shell.run(manifests).split()[-1]
    follow(site.shell, [extract], {"BASE": newest.removesuffix(".manifest")})
    site.shell.sh("cd && moat etcdutl snapshot status recovered.db && grep -q /app/config recovered.db")


def restore_lost_data(site, bucket, over_ssh):
    """The old machines are used again. The writer keeps running, unless sshd has refused it."""
    await_backup(site.shell)
    site.on(MEMBERS, "kill -KILL $(cat /run/host/moat.pid) && rm -r /var/lib/moat/moat")
    restore(site, bucket)
    if over_ssh:
        follow(site.shell, blocks("docs/howto/members-over-ssh.md", "End a client's pause"), {})
    same((value(site, "/app/config"), value(site, "/app/newer")), ("v1", "yes"))
    site.shell.sh("moat ctl put /app/config v2")
    check(await_backup(site.shell) > 10**9, "the revision was not raised")
    site.shell.sh("systemctl start moat-backup-drill")
    status = json.loads(site.shell.sh("moat backup status -w json"))
    same((status["ok"], len(status["timelines"])), (True, 2), status)
    site.on(MEMBERS, "moat doctor")


def change_endpoints(site):
    site.shell.sh("systemctl stop moat-backup && "
                  r"sed -i -E 's/10\.0\.0\.[0-9]+:2379/127.0.0.1:9/g' /home/moat-backup*/.config/moat/*.yaml")
    site.shell.fails(f"{AS_WRITER} --command-timeout 100ms get a")
    follow(site.shell, blocks(PAGE, "Change the endpoints"), {"10.0.0.4": "10.0.0.2"})
    site.shell.sh("moat ctl put /moved yes")
    await_backup(site.shell)
    site.shell.sh("systemctl start moat-backup-drill")


def restore_lost_machines(site, bucket):
    """Only the bucket, the recovery key, one line of restore.key and root's client are left."""
    key = site.shell.sh("grep ^AGE /etc/moat/restore.key")
    site.shell.sh("systemctl stop moat-backup && rm -r /etc/moat/* /home/moat-backup*/.config")
    site.on(MEMBERS, "systemctl stop moat-ca && systemctl stop moat && "
                     "find /var/lib/moat /var/lib/moat-ca /etc/moat /home/root -mindepth 1 -delete")
    site.lab.write("/etc/moat/restore.key", key)
    restore(site, bucket, remaining=())
    again = {"--config": "--key /etc/moat/restore.key --config", "Created": "Found"}
    enrol, credentials, init, start, _ = blocks(PAGE, "Start the backup")
    follow(site.shell, [enrol, credentials, init, start], bucket_values(bucket) | again)
    same(value(site, "/app/config"), "v2")
    check(await_backup(site.shell) > 2 * 10**9, "the writer does not follow the restored cluster")
    site.sh("etcd-1", "moat doctor && moat pki revoke backup")
    asks = f"{AS_WRITER} --command-timeout 1s get a"
    wait_for(lambda: "revoked" in site.lab.run(asks)[2], 60, "the revocation")


@both_routes(
    "backup-and-restore: enrolment, a drill, an undo, new endpoints, lost data and machines, and age",
    tier="ci")
def page(scratch):
    site = Site(scratch, *MEMBERS)
    bucket = buckets.Mock(scratch)
    create_cluster(site)
    site.shell.sh("moat ctl put /app/config v1")
    start_backup(site.shell, bucket)
    for words in ("put /app/config v2", "user list"):
        has(site.shell.fails(f"{AS_WRITER} {words}"), "permission denied")
    site.shell.fails("runuser -u moat-backup -- cat /etc/moat/restore.key")
    undo(site)
    change_endpoints(site)
    restore_lost_data(site, bucket, scratch.over_ssh)
    restore_lost_machines(site, bucket)
    recover_without_moat(site, bucket)


@test("backup-and-restore: the backup moves to port 22, and follows a restore onto a new host", tier="soak")
def new_route(scratch):
    site = Site(scratch, *MEMBERS, "etcd-4", separate=True)
    create_cluster(site)
    start_backup(site.shell, buckets.Mock(scratch))
    member, client, backup, _ = blocks("docs/howto/members-over-ssh.md", "Move a running cluster to port 22")
    for name in MEMBERS:
        site.sh(name, member.text)
    follow(site.shell, [client, backup], {})
    site.only_port_22()
    site.shell.sh("moat ctl put /moved yes")
    await_backup(site.shell)
    site.shell.sh("moat ctl snapshot save backup.db && chmod 600 recovery.key && "
                  "scp -p backup.db recovery.key root@etcd-4:")
    site.switch_off(*MEMBERS)
    said = site.sh("etcd-4", "moat init --restore backup.db --recovery-key recovery.key --members 1")
    renew = re.search(r"moat join --renew .*(--ssh-route \S+)", said)
    has(site.shell.fails("moat join --renew --endpoints https://10.0.0.4:2379"), "10.0.0.4")
    site.shell.sh(f"{renew[0]} && moat ctl put /restored yes")
    follow(site.shell, blocks(PAGE, "Change the endpoints"), {":2379": f":2379 {renew[1]}"})
    check(await_backup(site.shell) > 10**9, "the writer does not follow the restored cluster")
    site.shell.sh("systemctl start moat-backup-drill")


@test("backup-and-restore: etcd 3.7 with client certificates is backed up to a directory, and restored")
def etcd_to_a_directory(scratch):
    peer("etcd-3.7/etcd")
    files = Certificates(scratch)
    site = Site(scratch)
    shell = site.shell
    shell.sh("mount -t tmpfs -o mode=755 none /var/backups && mkdir -p /etc/moat /etc/pki")
    for name in ("ca.pem", "server.pem", "server.key", "client.pem", "client.key"):
        shutil.copy(files.file(name), "/etc/pki")
    url = "https://127.0.0.1:2379"
    login = f"--endpoints {url} --cacert /etc/pki/ca.pem --cert /etc/pki/client.pem"
    shell.sh("chown root:moat-backup /etc/pki/client.key; chmod 640 /etc/pki/client.key\n"
             "PATH=$PATH:/run/lab/peers/etcd-3.7\n"
             f'ctl() {{ etcdctl {login} --key /etc/pki/client.key --command-timeout 60s "$@"; }}')

    def start(data):
        server = site.lab.start(
            f"/run/lab/peers/etcd-3.7/etcd --data-dir {data} --heartbeat-interval 10 --election-timeout 100 "
            f"--listen-client-urls {url} --advertise-client-urls {url} --cert-file /etc/pki/server.pem "
            "--key-file /etc/pki/server.key --trusted-ca-file /etc/pki/ca.pem --client-cert-auth")
        server.logs("serving client traffic securely")
        return server

    server = start("data")
    shell.sh("for u in root client; do ctl user add $u --no-password; ctl user grant-role $u root; done\n"
             "ctl auth enable && ctl put k before")
    _, _, *steps = blocks(PAGE, "Start the backup")
    follow(shell, steps, {"s3://acme/etcd --s3-endpoint https://s3.example.org":
                          f"/var/backups/moat/etcd {login} --cert-key /etc/pki/client.key",
                          "s3://acme": "file:///var/backups/moat"})
    shell.sh("ctl put k after && systemctl stop moat-backup")
    server.kill()
    shell.follow(PAGE, "Restore to etcd")
    start("restored")
    has(shell.sh("ctl get k && ctl auth status"), "after", "Authentication Status: true")
    has(shell.fails("ctl get k --rev 3"), "compacted")
    check(int(shell.sh("ctl get k -w json | jq .header.revision")) > 10**9, "the revision was not raised")
