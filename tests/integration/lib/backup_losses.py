"""The losses around a backup that are the same in every kind of cluster, for a losses.Operator."""

from backup_howto import PAGE, await_backup
from harness import has, same
from howto import blocks

NEW_ID, NEW_SECRET = "NEWKEYID", "new-secret"


def undo_deletion(operator, *steps):
    shell = operator.site.shell
    shell.sh("moat ctl put /app/config v1 && moat ctl del /app/config")
    mistake = await_backup(shell)
    numbers = {"revision 42": f"revision {mistake}", "revision 41": f"revision {mistake - 1}"}
    operator.run(*steps, values=numbers)
    same(shell.sh("moat ctl get /app/config --print-value-only"), "v1\n")


def lose_credentials(operator, steps):
    """The bucket accepts only the new credentials afterwards."""
    restart, = steps
    operator.bucket.accounts = {NEW_ID: (NEW_SECRET, None)}
    operator.shell.fails("systemctl start moat-backup-drill")
    operator.values |= {"YOUR_KEY_ID": NEW_ID, "YOUR_SECRET": NEW_SECRET}
    text = f"AWS_ACCESS_KEY_ID={NEW_ID}\nAWS_SECRET_ACCESS_KEY={NEW_SECRET}\n"
    operator.site.lab.write("/etc/moat/backup.env", text)
    operator.run(restart)
    for shell in (operator.shell, operator.site.shell):
        shell.sh("export " + " ".join(text.split()))


def lose_backup_machine(operator):
    """Only the operator's copy of restore.key is left on the admin host."""
    operator.shell.sh("systemctl stop moat-backup && cp /etc/moat/restore.key .\n"
                      "rm -rf /etc/moat/* /home/moat-backup*/.config .config/moat")


def continue_backup(operator, connect):
    """Start the backup on a machine that is enrolled, with the block `connect` in place of step 3."""
    _, credentials, _, start, drill = blocks(PAGE, "Start the backup")
    operator.run(credentials, connect, start, drill)


def lose_restore_key(operator, steps):
    init, forget = steps
    operator.shell.sh("mv /etc/moat/restore.key lost.key")
    operator.run(init, *blocks(PAGE, "Start the backup")[3:], forget)
    has(operator.shell.sh("moat backup status"), "s3://acme/etcd-new", "passed")
    operator.shell.fails("moat backup restore --key lost.key s3://acme/etcd-new --out lost.db")
    operator.shell.fails(forget.text.strip())  # no member has the old report any more
