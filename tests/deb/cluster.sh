#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "cluster": the README's three commands on the machines a, b and c, and that cluster's later
# life. Machine d runs Patroni and PostgreSQL. Machine e joins later.
members="a b c"
patroni_files=/var/lib/postgresql/.config/moat

job()
{
    create a b c d e
    check "the package installs on five machines" install_all
    check "a refused moat init leaves a service that waits for its restart" refused_while_restarting
    check "moat init, and moat join twice, give three healthy voters" three_commands
    check "moat ctl needs no flags on any member, and a client without a certificate is refused" ctl_everywhere
    check "Debian's etcdctl works with the files that join wrote" real_etcdctl
    check "Patroni runs PostgreSQL with the files that join wrote" patroni
    check "a revocation reaches all members" revocation
    check "the gateway and the gRPC proxy serve this cluster as their samples say" secure_proxies
    check "an ordinary user's certificate is renewed by a user unit" user_timer
    check "moat doctor finds nothing on any member" doctor
    check "the CA's key is on no other machine and in no snapshot" ca_key
    check "an upgrade asks nothing, keeps moat.yaml, and restarts the services" upgrade_cluster
    check "the cluster and Patroni come back after a reboot" reboot_cluster
    check "all machines lose power" power_cut
    clock="LD_PRELOAD=/usr/\$LIB/faketime/libfaketime.so.1 FAKETIME=+400d FAKETIME_DONT_FAKE_MONOTONIC=1"
    check "400 days later, the cluster and Patroni come back by themselves" much_later
    check "the services then renew the client certificates and revocation lists" renewals
    check "a lost member is replaced" replace_member
    members="a b e"
    check "a member is added" add_member
    check "no sandbox has blocked anything" no_denials
    check "a purge keeps the CA and its recovery key, and nothing else" purge_cluster
}

install_all()
{
    for machine in a b c e; do install $machine /opt/moat.deb libfaketime; done
    install b etcd-client
    install a curl openssl
    on d install -D /dev/stdin /etc/postgresql-common/createcluster.d/none.conf <<END
create_main_cluster = false
END
    install d /opt/moat.deb libfaketime patroni postgresql python3-etcd libpam-systemd openssl
    on d systemctl disable --now moat
}

# enrol MACHINE 'INVITE_OPTIONS' JOIN_OPTION... - the service moat-ca answers the request.
enrol()
{
    target=$1
    on a sh -fc "moat invite --no-wait $2" >"$work/invitation"
    shift 2
    token "$work/invitation" 1 | on "$target" timeout 120 moat join - "$@"
}

refused_while_restarting()
{
    dropin=/run/systemd/system/moat.service.d/fail.conf
    printf '[Service]\nExecStartPre=false\nRestart=always\nRestartSec=1h\n' | on e install -Dm 644 /dev/stdin $dropin
    on e systemctl daemon-reload
    not on e systemctl restart moat
    says "needs --ssh-url" on e moat init --ssh-id key
    [ "$(on e systemctl is-active moat)" = activating ]
    on e sh -c "rm $dropin && systemctl daemon-reload && systemctl restart moat"
}

three_commands()
{
    on a timeout 120 moat init >"$work/init" 2>&1 &
    soon token "$work/init" 2
    on b timeout 120 moat join "$(token "$work/init" 1)"
    on c timeout 120 moat join "$(token "$work/init" 2)"
    wait $!
    cat "$work/init"
    healthy a 3
    on a systemctl is-active moat-ca
    [ "$(on a stat -c '%U %a' /var/lib/moat-ca)" = "moat-ca 700" ]
}

ctl_everywhere()
{
    for machine in $members; do
        on "$machine" moat ctl put "from/$machine" hello
        [ "$(on "$machine" moat ctl get --print-value-only from/a)" = hello ]
        says "Authentication Status: true" on "$machine" moat ctl auth status
        on "$machine" systemctl is-enabled moat moat-renew@root.timer
    done
    not on a curl -sk https://10.0.0.2:2379/version
    not on a curl -sf http://localhost:2379/version
}

real_etcdctl()
{
    # shellcheck disable=SC2016 # for the inner shell
    on b sh -ec 'eval "$(moat ctl env)"; etcdctl put from/etcdctl hello; etcdctl endpoint health --cluster'
    [ "$(on c moat ctl get --print-value-only from/etcdctl)" = hello ]
}

# Patroni holds the leader key, and PostgreSQL accepts writes.
patroni_leads()
{
    [ "$(on a moat ctl get --print-value-only /service/shop/leader)" = d ] &&
        on d runuser -u postgres -- psql -c 'create table if not exists t (n int); insert into t values (1)' &&
        says Leader on d patronictl -c /etc/patroni/config.yml list
}

patroni()
{
    enrol d "--user patroni --write /service/*" --owner postgres
    on d tee /etc/patroni/config.yml <<END
scope: shop
name: d
etcd3:
  protocol: https
  hosts: 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
  cacert: $patroni_files/servers.pem
  cert: $patroni_files/cert.pem
  key: $patroni_files/key.pem
restapi: {listen: '10.0.0.4:8008', connect_address: '10.0.0.4:8008'}
bootstrap:
  dcs: {loop_wait: 2}
  initdb: [no-sync]
postgresql:
  listen: 127.0.0.1,10.0.0.4:5432
  connect_address: 10.0.0.4:5432
  data_dir: /var/lib/postgresql/shop
  bin_dir: $(on d sh -c 'echo /usr/lib/postgresql/*/bin')
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
END
    on d systemctl enable patroni
    on d systemctl restart patroni
    soon patroni_leads
    on d systemctl is-enabled moat-renew@postgres.timer
    says "permission denied" on d runuser -u postgres -- moat ctl get from/a
}

# reads_as_app ADDRESS
reads_as_app()
{
    on a curl -sf --cacert /etc/app/servers.pem --cert /etc/app/cert.pem --key /etc/app/key.pem \
        -d '{"key": "YXBwL3g="}' "https://$1:2379/v3/kv/range"
}

app_is_refused()
{
    not reads_as_app 10.0.0.1 && not reads_as_app 10.0.0.2 && not reads_as_app 10.0.0.3
}

revocation()
{
    enrol a "--user app --read app/*" --dir /etc/app --owner daemon
    on a systemctl start moat-renew@daemon
    for address in 10.0.0.1 10.0.0.2 10.0.0.3; do reads_as_app $address; done
    on a moat pki revoke app
    soon app_is_refused
    on a systemctl disable --now moat-renew@daemon.timer
    healthy a 3
    not on a sh -c 'find /var/lib/moat-ca ! -user moat-ca | grep .'
}

secure_proxies()
{
    on b systemctl start moat-gateway
    # shellcheck disable=SC2016 # for the inner shell
    on b sh -ec 'eval "$(moat ctl env)"; ETCDCTL_ENDPOINTS=https://127.0.0.1:23790 etcdctl put from/gateway hello'
    enrol b "--user proxy" --dir /etc/moat/proxy --owner moat-proxy
    echo 'trusted-proxy: proxy' | on b tee -a /etc/moat/moat.yaml
    on b systemctl restart moat
    on b sed -i 's/^#\(OPTIONS="--cacert\)/\1/' /etc/moat/grpc-proxy.env
    on b systemctl start moat-grpc-proxy
    on b moat ctl user add reader:password
    on b moat ctl user grant-role reader root
    says hello on b etcdctl --endpoints 127.0.0.1:23791 --user reader:password get from/gateway
    not on b etcdctl --endpoints 127.0.0.1:23791 get from/gateway
    on b systemctl start moat-renew@moat-proxy
    on b moat ctl user delete reader
    on b systemctl stop moat-gateway moat-grpc-proxy
    on b sed -i '/^trusted-proxy/d' /etc/moat/moat.yaml
    on b systemctl restart moat
}

as_ann()
{
    on d runuser -u ann -- env XDG_RUNTIME_DIR=/run/user/1000 "$@"
}

user_timer()
{
    on d useradd --uid 1000 --create-home ann
    on d loginctl enable-linger ann
    soon as_ann systemctl --user is-system-running
    on a moat invite --no-wait --user ann --read 'from/*' >"$work/invitation"
    as_ann timeout 120 moat join "$(token "$work/invitation" 1)"
    as_ann moat ctl get from/a
    as_ann systemctl --user is-active moat-renew.timer
    as_ann systemctl --user start moat-renew.service
}

doctor()
{
    for machine in $members; do
        soon on "$machine" moat doctor
        says "No problems found" on "$machine" moat doctor
    done
}

# Print the numbers of the CAs' private keys in hexadecimal, and the first lines of their files.
ca_secrets()
{
    for key in "$work"/a/var/lib/moat-ca/ca/*/key.pem; do
        sed -n 2p "$key"
        on a openssl pkey -noout -text <"$key" | sed -n '/^priv:/,/^pub:/s/^ //p' | tr -d ' :\n' | tail -c 60
        echo
    done
}

ca_key()
{
    ca_secrets >"$work/secrets"
    [ "$(grep -c '.\{60\}' "$work/secrets")" = 4 ]
    on a moat ctl snapshot save /var/backups/moat.db
    says key.pem tests/deb/find-secrets "$work/secrets" "$work/a/var/lib/moat-ca" # the search works
    for machine in b c d; do
        says "not found" tests/deb/find-secrets "$work/secrets" "$work/$machine/etc" "$work/$machine/root" \
            "$work/$machine/home" "$work/$machine/var/lib/moat"* "$work/$machine/var/lib/postgresql" \
            "$work/$machine/var/log"
    done
    says "not found" tests/deb/find-secrets "$work/secrets" "$work/a/etc" "$work/a/root" "$work/a/var/backups" \
        "$work/a/var/lib/moat" "$work/a/var/log"
    not on a runuser -u moat -- ls /var/lib/moat-ca
}

upgrade_cluster()
{
    attendant=$(pid a moat-ca)
    for machine in $members; do
        server=$(pid "$machine" moat)
        on "$machine" cp /etc/moat/moat.yaml /tmp/moat.yaml
        install "$machine" /opt/next.deb
        on "$machine" cmp /etc/moat/moat.yaml /tmp/moat.yaml
        [ "$(pid "$machine" moat)" != "$server" ]
        soon healthy "$machine" 3
    done
    [ "$(pid a moat-ca)" != "$attendant" ]
    on a systemctl is-active moat-ca
}

reboot_cluster()
{
    shut_down d a b c
    switch_on a # without a quorum, the boot must still finish
    on a systemctl is-active moat-ca
    switch_on b c d
    soon healthy a 3
    soon patroni_leads
}

power_cut()
{
    on a moat ctl put last words
    for machine in $members; do on "$machine" cp /root/.config/moat/cert.pem /root/first.pem; done
    on d cp $patroni_files/cert.pem /root/first.pem
    on d cp /home/ann/.config/moat/cert.pem /root/ann.pem
    switch_off a b c d e
}

# Only the services and the tests' commands get the wrong clock; systemd itself would not tolerate it.
# Go programs such as etcdctl ignore libfaketime, so they cannot take part from here on.
much_later()
{
    for machine in a b c d e; do
        for unit in system/moat system/moat- system/patroni user/moat-; do
            mkdir -p "$work/$machine/etc/systemd/$unit.service.d"
            printf '[Service]\nEnvironment=%s\n' "$clock" >"$work/$machine/etc/systemd/$unit.service.d/clock.conf"
        done
    done
    switch_on a b c d e
    [ "$(on a date +%s)" -gt $(($(date +%s) + 399 * 86400)) ]
    for machine in $members; do soon healthy "$machine" 3; done
    [ "$(on b moat ctl get --print-value-only last)" = words ]
    soon patroni_leads
    app_is_refused
}

renewals()
{
    for machine in $members; do soon not on "$machine" cmp /root/.config/moat/cert.pem /root/first.pem; done
    soon not on d cmp $patroni_files/cert.pem /root/first.pem
    soon not on d cmp /home/ann/.config/moat/cert.pem /root/ann.pem
    on d openssl x509 -checkend $((800 * 86400)) -in $patroni_files/cert.pem
    on d runuser -u postgres -- moat ctl get /service/shop/leader
    doctor
    # No alert of docs/alerts.yml fires: every TLS file is valid for more than a week.
    on a sh -c 'cd /root/.config/moat && curl -sf --cacert servers.pem --cert cert.pem --key key.pem \
        https://10.0.0.2:2379/metrics' | grep '^moat_tls_certificate_expiry_seconds' >"$work/expiry"
    awk '$2 < 7 * 86400 { print; exit 1 }' "$work/expiry"
}

replace_member()
{
    switch_off c
    enrol e "--member --replace c"
    soon healthy e 3
    not says 10.0.0.3 on a moat ctl member list
    [ "$(on e moat ctl get --print-value-only last)" = words ]
    switch_on c # the replaced machine can no longer use the cluster
    not on c moat ctl --endpoints https://10.0.0.1:2379 get last
    healthy a 3
    switch_off c
}

add_member()
{
    enrol d --member
    soon healthy d 4
    soon patroni_leads
}

no_denials()
{
    for machine in a b d e; do nothing_forbidden $machine; done
}

purge_cluster()
{
    for machine in a b; do
        on $machine sh -c 'rm -r /etc/systemd/*/moat*.service.d'
        on $machine rm -f /var/backups/moat.db
        online $machine apt-get -qq -y purge moat >"$work/$machine.purge"
    done
    grep "keeping /etc/moat/recovery.key" "$work/a.purge"
    on a sh -c "rm /etc/moat/recovery.key && rmdir /etc/moat"
    nothing_left a /var/lib/moat-ca
    nothing_left b
    grep "keeping /var/lib/moat-ca" "$work/a.purge"
    ca_secrets | cmp - "$work/secrets"
}
