"""Follows docs/howto/backup-and-restore.md on the admin host of a hosts.Site."""

import buckets
from howto import blocks
from invited import form, tokens_in

PAGE = "docs/howto/backup-and-restore.md"
MEMBERS = ("etcd-1", "etcd-2", "etcd-3")
ENDPOINT = "https://s3.example.org"


def create_cluster(site):
    """What the page needs: a secure cluster, and the role root on the admin host."""
    form(site, *MEMBERS)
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


def restore_snapshot(shell, third="etcd-3", third_is_late=False):
    """A late member starts only after the page's commands have shown that they are waiting for it."""
    stop, _, start, *_ = blocks(PAGE, "Restore")
    if third_is_late:
        late = (f"(until grep -qs 'unstarted.*//etcd-3:' {shell.prefix}.out; do sleep 0.1; done\n"
                " ssh root@etcd-3 systemctl start moat) &\n")
        start = start._replace(text=late + start.text.replace("$HOSTS", "etcd-1 etcd-2"))
    steps = [stop, blocks(PAGE, "Plain snapshots")[1], start]
    return follow(shell, steps, {"/app/": "greeting", "etcd-3": third})
