#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "backup": the writer and the daily drill in their sandboxes, each with an enrolled account.

job()
{
    create a
    check "the writer starts after join and init, with only its own rights" writer
    check "the drill gets restore.key from systemd, and passes" drill
    check "the writer's account can neither inspect a running drill nor change what it uses" separation
    check "the writer's account can read and delete the drill's results" results
    check "the writer cannot read the keys of the machine, and no sandbox has blocked anything" sandboxes
    check "systemd restarts the writer after a crash, and a stop loses no revision" crash_and_stop
    check "a purge keeps the backup and its key, and they still restore" purge
}

writer()
{
    install a /opt/moat.deb
    on a timeout 120 moat init --members 1
    on a moat ctl put greeting hello
    for account in moat-backup moat-backup-drill; do
        on a moat invite --no-wait --user backup --read '*' --may snapshot |
            on a timeout 120 moat join - --owner $account
    done
    on a moat backup init /var/backups/moat/etcd --config /etc/moat/backup.yaml
    on a systemctl enable --now moat-backup moat-backup-drill.timer
    on a moat backup status --wait 2m
}

drill()
{
    on a systemctl start moat-backup-drill
    says passed on a moat backup status
}

as_writer()
{
    on a setpriv --reuid moat-backup --regid moat-backup --init-groups env HOME=/var/lib/moat-backup "$@"
}

# drill_has_key - the drill is running moat, and has started to read its standard input.
drill_has_key()
{
    on a grep -q '^pos:.[1-9]' "/proc/$(pid a moat-backup-drill)/fdinfo/0"
}

# The writer's account acts outside its sandbox here, which gives it more than the writer has.
separation()
{
    # While the server is stopped, the drill waits for it.
    on a systemctl kill --kill-whom=main --signal=STOP moat
    on a systemctl start --no-block moat-backup-drill
    soon drill_has_key
    process=$(pid a moat-backup-drill)
    says "not permitted" as_writer sh -c "kill -0 $process"
    for file in mem environ fd/0 root/var/tmp; do
        on a test -r "/proc/$process/$file"
        not as_writer test -r "/proc/$process/$file"
    done
    # Outside the backup, the drill sees no file or directory that the writer can change.
    on a nsenter --target "$process" --mount find / \( -path /proc -o -path /sys -o -path /dev \
        -o -path /var/backups/moat/etcd \) -prune -o ! -type l \
        \( -user moat-backup -o -group moat-backup -perm -g+w \) -print >"$work/shared"
    not grep . "$work/shared"
    for directory in /tmp /var/tmp; do
        as_writer touch $directory/planted
        not on a test -e "/proc/$process/root$directory/planted"
    done
    for file in /etc/moat/restore.key /var/lib/moat-backup-drill; do
        not as_writer test -r $file
    done
    on a systemctl kill --kill-whom=main --signal=CONT moat
    soon says inactive on a systemctl is-active moat-backup-drill
}

results()
{
    says "passed" as_writer moat backup status
    on a systemctl stop moat-backup
    as_writer moat backup run --once --base-every 1ms
    on a systemctl start moat-backup-drill
    as_writer moat backup prune --keep 0
    [ "$(on a ls /var/backups/moat/etcd/drill | wc -l)" -eq 1 ]
    on a systemctl start moat-backup
}

# opens FILE - the writer's account can read the file in the writer's view of the file system.
opens()
{
    on a nsenter --target "$(pid a moat-backup)" --mount runuser -u moat-backup -- test -r "$1"
}

sandboxes()
{
    nothing_forbidden a
    opens /etc/moat/backup.yaml
    not opens /etc/moat/restore.key
    not opens /var/lib/moat
    not opens /var/lib/moat-ca
}

# replaced PID - the writer is ready, with another process.
replaced()
{
    on a systemctl -q is-active moat-backup && [ "$(pid a moat-backup)" != "$1" ]
}

crash_and_stop()
{
    before=$(pid a moat-backup)
    on a systemctl kill --kill-whom=main --signal=KILL moat-backup
    soon replaced "$before"
    on a moat ctl put after crash
    soon says after on a moat backup log --key /etc/moat/restore.key
    on a moat ctl put last words
    on a systemctl stop moat-backup
    says words on a moat backup log --key /etc/moat/restore.key --values
}

purge()
{
    on a systemctl start moat-backup
    says "keeping /etc/moat/restore.key" online a apt-get -qq -y purge moat
    not on a grep moat /etc/passwd /etc/group
    not on a sh -c 'grep -s moat /proc/[0-9]*/comm | grep .'
    [ "$(on a ls /etc/moat | xargs)" = "recovery.key restore.key" ]
    not on a test -e /var/lib/moat-backup
    not on a test -e /var/lib/moat-backup-drill
    install a /opt/moat.deb
    on a moat backup restore /var/backups/moat/etcd --key /etc/moat/restore.key --out /root/at.db
}
