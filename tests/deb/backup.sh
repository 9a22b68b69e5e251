#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "backup": the writer and the daily drill in their sandboxes, with an enrolled account.

job()
{
    create a
    check "the writer starts after join and init, with only its own rights" writer
    check "the drill gets restore.key from systemd, and passes" drill
    check "the writer cannot read the keys of the machine, and no sandbox has blocked anything" sandboxes
    check "systemd restarts the writer after a crash, and a stop loses no revision" crash_and_stop
    check "a purge keeps the backup and its key, and they still restore" purge
}

writer()
{
    install a /opt/moat.deb
    on a timeout 120 moat init --members 1
    on a moat ctl put greeting hello
    on a moat invite --no-wait --user backup --read '*' --may snapshot >"$work/invitation"
    sed -n 's/^ *moat join \(moat1\.[^ ]*\).*/\1/p' "$work/invitation" | head -n 1 |
        on a timeout 120 moat join - --owner moat-backup
    on a moat backup init /var/backups/moat/etcd --config /etc/moat/backup.yaml
    on a systemctl enable --now moat-backup moat-backup-drill.timer
    soon on a moat backup status
}

drill()
{
    on a systemctl start moat-backup-drill
    says passed on a moat backup status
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
    [ "$(on a ls /etc/moat)" = restore.key ]
    not on a test -e /var/lib/moat-backup
    install a /opt/moat.deb
    on a moat backup restore /var/backups/moat/etcd --key /etc/moat/restore.key --out /root/at.db
}
