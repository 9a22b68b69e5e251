#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "lifecycle": a cluster of the previous release goes through the how-tos, as they are written.
# The machine app is a client from the first day, and admin runs the backup. The backup goes to a directory,
# which the how-to offers instead of a bucket.
bucket='s3://acme/etcd --s3-endpoint https://s3.example.org'
directory=/var/backups/moat/etcd

job()
{
    check "the previous release's package builds" build_previous
    create etcd-1 etcd-2 etcd-3 etcd-4 app admin new-1 new-2 new-3
    check "the previous release creates a cluster, and enrols two clients" first_day
    check "after an upgrade, doctor finds no problem" upgrade
    check "an administrator's machine starts the backup" start_backup
    check "doctor reports the loss of the first machine's CA" lose_first
    check "another member recovers the CA, and replaces the first machine" recover
    check "the first machine comes back, and is refused" first_returns
    check "a member moves to another address" move
    check "the cluster gets a load balancer's name" add_name
    check "a member joins and leaves, and its former key is refused" join_and_leave
    check "a rotation waits for the previous release's client, and then finishes" rotate
    check "all members are lost, and new machines restore the cluster" restore
    check "the first day's client works, and the backup continues" clients_continue
    check "every machine that was removed is refused" removed_are_refused
    check "no sandbox has blocked anything" no_denials
}

# follow MACHINE PAGE HEADING NUMBER [TEXT REPLACEMENT] - run a block there, in root's home directory.
follow()
{
    commands=$(block "$2" "$3" "$4")
    [ $# -eq 4 ] || commands=$(echo "$commands" | sed "s|$5|$6|")
    on "$1" timeout 180 env -C /root bash -e -o pipefail -c "$commands"
}

# invites MACHINE PAGE HEADING NUMBER [TEXT REPLACEMENT] - start a block that prints tokens and waits.
invites()
{
    : >"$work/tokens"
    follow "$@" >"$work/tokens" 2>&1 &
    soon token "$work/tokens" 1 || not cat "$work/tokens"
}

# joins MACHINE PAGE HEADING NUMBER TOKEN_NUMBER
joins()
{
    follow "$1" "$2" "$3" "$4" TOKEN "$(token "$work/tokens" "$5")"
}

# is_refused MACHINE ADDRESS [DIRECTORY] - that member rejects the machine's certificate. The machine does not
# verify the server, so that only the server can refuse.
is_refused()
{
    files=${3:-/etc/moat/client}
    says "remote error: tls" on "$1" moat ctl --endpoints "https://$2:2379" --insecure-skip-tls-verify \
        --cert "$files/cert.pem" --key "$files/key.pem" --command-timeout 1s get greeting
}

first_day()
{
    for machine in etcd-1 etcd-2 etcd-3 app admin; do install $machine /opt/previous.deb; done
    invites etcd-1 secure-cluster "Create the cluster" 1
    joins etcd-2 secure-cluster "Create the cluster" 2 1
    joins etcd-3 secure-cluster "Create the cluster" 3 2
    wait $!
    follow etcd-3 secure-cluster "Create the cluster" 4
    on etcd-1 moat invite --no-wait --user app --write '/app/*' >"$work/tokens"
    on etcd-1 moat invite --no-wait --user admin --root >>"$work/tokens"
    on app moat join "$(token "$work/tokens" 1)"
    on admin moat join "$(token "$work/tokens" 2)"
    on app moat ctl put /app/first day
}

upgrade()
{
    for machine in etcd-1 etcd-2 etcd-3 admin; do
        install $machine /opt/moat.deb
        soon healthy $machine 3
    done
    follow etcd-1 upgrade "Raise the feature level" 1
    mv "$work/etcd-1/etc/moat/recovery.key" "$work/recovery.key"
    for machine in etcd-1 etcd-2 etcd-3; do soon on $machine moat doctor; done
}

start_backup()
{
    for step in 1 2 3 4 5; do follow admin backup-and-restore "Start the backup" $step "$bucket" $directory; done
    says passed on admin moat backup status
}

lose_first()
{
    switch_off etcd-1
    soon says "moat pki recover" on etcd-3 moat doctor
}

recover()
{
    cp "$work/recovery.key" "$work/etcd-2/root"
    follow etcd-2 replace-a-member "Replace the CA's machine" 1
    on etcd-2 systemctl is-active moat-ca
    install etcd-4 /opt/moat.deb
    invites etcd-2 replace-a-member "Replace a lost member" 1 etcd-3 etcd-1
    joins etcd-4 replace-a-member "Replace a lost member" 2 1
    wait $!
    soon healthy etcd-4 3
}

first_returns()
{
    switch_on etcd-1
    is_refused etcd-1 10.0.0.2
    soon says "ExecMainStatus=3" on etcd-1 systemctl show -p ExecMainStatus moat-ca
    not on etcd-1 moat invite --no-wait --user late
    healthy etcd-2 3
    switch_off etcd-1
}

move()
{
    id=$(on etcd-2 moat ctl member list | grep etcd-3 | cut -d , -f 1)
    printf 'address delete 10.0.0.3/24 dev eth0\naddress add 10.0.0.13/24 dev eth0\n' |
        nsenter --target "$(cat "$work/etcd-3.network")" --net ip -batch -
    follow etcd-3 replace-a-member "Change a member's address" 1
    soon healthy etcd-3 3
    says "$id, started, etcd-3, https://10.0.0.13:2380" on etcd-2 moat ctl member list
}

# reads_by_name ADDRESS
reads_by_name()
{
    echo "$1 etcd.example.org" >"$work/app/etc/hosts"
    # shellcheck disable=SC2016 # for the inner shell
    on app sh -c 'eval "$(moat ctl env)"; ETCDCTL_ENDPOINTS=https://etcd.example.org:2379 moat ctl get /app/first'
}

add_name()
{
    follow admin certificates "Add a load balancer's name" 1
    for address in 10.0.0.2 10.0.0.4 10.0.0.13; do soon reads_by_name $address; done
}

join_and_leave()
{
    install new-3 /opt/moat.deb
    invites admin replace-a-member "Add a member" 1
    joins new-3 replace-a-member "Add a member" 2 1
    wait $!
    on new-3 cp -a /etc/moat/client /root/former
    follow new-3 replace-a-member "Remove a member" 1
    soon is_refused new-3 10.0.0.2 /root/former
    healthy etcd-2 3
}

rotate()
{
    old=$(on etcd-3 sed -n 3p /etc/moat/pki/ca.pem)
    on app cp -a /root/.config/moat /root/former
    follow etcd-2 certificates "Rotate the CAs" 1
    for account in root moat-backup moat-backup-drill; do
        on admin systemctl start moat-renew@$account # as the daily timer does
    done
    says "  app  " follow etcd-2 certificates "Rotate the CAs" 3
    says "  app  " follow etcd-2 certificates "Rotate the CAs" 4
    on app moat ctl get /app/first
    follow app certificates "Rotate the CAs" 2
    install app /opt/moat.deb
    for machine in etcd-2 etcd-3 etcd-4; do
        soon not on $machine grep -F "$old" /etc/moat/pki/ca.pem /root/.config/moat/servers.pem
        soon on $machine moat doctor
    done
    is_refused app 10.0.0.2 /root/former
    on app moat ctl put /app/last words
    soon says /app/last on admin moat backup log --key /etc/moat/restore.key --prefix /app/
}

restore()
{
    switch_off etcd-2 etcd-3 etcd-4
    for machine in new-1 new-2; do install $machine /opt/moat.deb; done
    cp "$work/recovery.key" "$work/admin/etc/moat/restore.key" "$work/new-1/root"
    cp -r "$work/admin$directory" "$work/new-1/mnt/backup"
    invites new-1 backup-and-restore Restore 2 "$bucket" /mnt/backup
    joins new-2 backup-and-restore Restore 3 1
    joins new-3 backup-and-restore Restore 4 2
    wait $!
    for machine in new-1 new-2 new-3; do soon healthy $machine 3; done
}

clients_continue()
{
    for machine in app admin; do follow $machine backup-and-restore Restore 5 10.0.0.1 10.0.0.7; done
    for step in 1 2; do follow admin backup-and-restore "Change the endpoints" $step 10.0.0.4 10.0.0.7; done
    [ "$(on app moat ctl get --prefix --print-value-only /app/ | xargs)" = "day words" ]
    on app moat ctl put /app/restored yes
    reads_by_name 10.0.0.8
    says new-2 on admin moat pki list
    soon says /app/restored on admin moat backup log --key /etc/moat/restore.key --prefix /app/
    for machine in new-1 new-2 new-3; do soon on $machine moat doctor; done
}

removed_are_refused()
{
    switch_on etcd-1 etcd-2 etcd-3 etcd-4
    for address in 10.0.0.7 10.0.0.8 10.0.0.9; do
        for machine in etcd-1 etcd-2 etcd-3 etcd-4; do is_refused $machine $address; done
        is_refused etcd-2 $address /var/lib/moat-ca/issued/moat-ca
        is_refused new-3 $address /root/former
    done
    healthy new-1 3
}

no_denials()
{
    for machine in $machines; do nothing_forbidden "$machine"; done
}
