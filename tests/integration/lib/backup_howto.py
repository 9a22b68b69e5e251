"""Follows docs/howto/backup-and-restore.md on the admin host of a hosts.Site."""

import re

import buckets
from howto import CHECKOUT, blocks
from init_site import Reader
from invited import form, tokens_in

PAGE = "docs/howto/backup-and-restore.md"
MEMBERS = ("etcd-1", "etcd-2", "etcd-3")
ENDPOINT = "https://s3.example.org"


def create_cluster(site):
    """What the page needs: a secure cluster, and the role root on the admin host."""
    form(site, *MEMBERS)
    site.lab.write("recovery.key", site.sh("etcd-1", "cd /etc/moat && cat recovery.key && rm recovery.key"))
    token, = tokens_in(site.sh("etcd-1", "moat invite --no-wait --user admin --root"))
    site.shell.sh(f"mkdir -p /etc/moat && moat join {token}")


def follow(shell, steps, replacements):
    """Run blocks in which the page's examples are replaced, as a reader would. Return their output."""
    printed = ""
    for block in steps:
        text = block.text
        for example, value in replacements.items():
            text = text.replace(example, value)
        printed += shell.run(block._replace(text=text))
    return printed


def bucket_values(bucket):
    return {ENDPOINT: bucket.endpoint, "YOUR_KEY_ID": buckets.KEY_ID, "YOUR_SECRET": buckets.SECRET}


def start_backup(shell, bucket):
    """The writer uploads every 200 ms, so that tests do not wait 10 s for each revision."""
    faster = {"--config /etc": "--every 200ms --config /etc"}
    return follow(shell, blocks(PAGE, "Start the backup"), bucket_values(bucket) | faster)


def await_backup(shell):
    """Wait until the backup has the cluster's current revision, and return that."""
    revision = int(shell.sh("moat ctl get a -w json | jq .header.revision"))
    shell.sh(f"until moat backup status -w json | jq -e '.last_revision >= {revision}'; do sleep 0.1; done")
    return revision


def restore(site, bucket, remaining=MEMBERS):
    """Follow "Restore" with the keys that the admin host has. Return what init has printed."""
    leave, init, *joins, renew = blocks(PAGE, "Restore")
    for host in remaining:
        site.sh(host, leave.text)
    site.shell.sh("chmod 600 ~/recovery.key && scp -p /etc/moat/restore.key ~/recovery.key root@etcd-1:")
    for example, value in bucket_values(bucket).items():
        init = init._replace(text=init.text.replace(example, value))
    # The bucket listens on the admin host's loopback address.
    address = bucket.endpoint.partition("//")[2]
    site.shell.sh(f"ssh -O forward -R {address}:{address} root@etcd-1")
    reader = Reader(site)
    reader.run(init)
    program = reader.waiting[0]
    reader.follow(joins)
    site.sh("etcd-1", "rm restore.key recovery.key")
    site.shell.run(renew)
    return program.log()


def names_and_paths():
    """The manual's table, as {name after a switch from etcd: name in any other cluster}."""
    page = (CHECKOUT / "docs/howto/recovery.md").read_text("utf-8")
    return dict(re.findall(r"^\| [^|]+ \| `([^`]+)` \| `([^`]+)` \|$", page, re.M))


def by_hand(block):
    """A block's commands, with the names for a cluster that was created by hand."""
    names = names_and_paths()
    return re.sub(r"[\w/-]+", lambda word: names.get(word[0], word[0]), block.text)


def restore_snapshot(site, hosts):
    """Restore the admin host's backup.db in a cluster that was created by hand, and has a members file."""
    _, restore_one, start = blocks(PAGE, "Restore a cluster that came from etcd")
    site.on(hosts, "systemctl stop moat && cd /var/lib/moat && "
                   "if test -e moat; then mv --backup=numbered -T moat moat.old; fi")
    site.shell.sh(f"scp backup.db root@{hosts[0]}:")
    site.sh(hosts[0], "set -e\n" + by_hand(restore_one))
    site.on(hosts, by_hand(start))
