#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "ssh": README's "Open only port 22" and docs/howto/members-over-ssh.md, as they are written, with the
# stock sshd of Debian 12 and 13. The machine admin logs in with OpenSSH to run these commands.
# The client is the ordinary user ann on the machine app.
page=members-over-ssh
socket_activated="etcd-3 etcd-4"

job()
{
    if ! grep -qx VERSION_CODENAME=bookworm /etc/os-release; then
        echo "skipped  the job ssh, which needs a package that was built on Debian 12"
        skipped=$((${skipped:-0} + 1))
        return
    fi
    create_with_sshd bookworm etcd-1 etcd-3 new-2 admin
    create_with_sshd trixie etcd-2 etcd-4 new-1 new-3 app
    check "the machines run stock sshd, and accept only port 22" only_port_22
    step "README: three commands create the cluster" create_cluster
    step "README: an ordinary user enrols a client" enrol_client
    step "etcdctl works through local ports" local_ports
    step "moat probe finds only the member's ports, and doctor finds no problem" probe_account
    step "every machine reboots" reboot_all
    step "after a power cut, two members form a quorum without the CA's machine" power_cut
    step "another member recovers the CA" recover_ca
    step "a new machine replaces the first, which is then refused" replace_first
    step "the client uses the new member, and survives the loss of each member" lose_each
    step "a changed host key is refused until its member publishes it" change_host_key
    step "a rotation finishes, and replaces the forwarding CA" rotate_cas
    step "all members are lost, and the client follows the restore with one command" restore_cluster
    step "every machine that was removed is refused" refuse_removed
    step "moat leave removes the account and the drop-in file" leave_cluster
    step "a running cluster and its client move to port 22" move_cluster
    step "root's local port survives a reboot" system_port
    check "an sshd unit with another name, and a socket with Accept=yes, get working advice" other_units
    check "no sandbox has blocked anything, and a purge removes what moat added" purge_members
}

# create_with_sshd RELEASE MACHINE...
create_with_sshd()
{
    base_system=$work/$1/base
    work=$work/$1 release=$1 include=ca-certificates,etcd-client,libpam-systemd,nftables,openssh-server \
        sh -euc '. tests/deb/checks.sh; make_base' "$0"
    cp "$work/base/opt/moat.deb" "$base_system/opt"
    chroot "$base_system" env -i PATH="$path" DEBIAN_FRONTEND=noninteractive sh -ec '
        apt-get -qq -y --no-install-recommends install /opt/moat.deb
        rm -r /var/lib/apt/lists/* /var/cache/apt/*' >"$work/log" 2>&1 </dev/null ||
        die "the package cannot be installed on $1: $(cat "$work/log")"
    shift
    create "$@"
    base_system=
}

# step SENTENCE FUNCTION - a check after which the administrator and the client must still be able to work.
step()
{
    action=$2
    check "$1" run_step
}

run_step()
{
    "$action"
    admin_works
    [ ! -e "$work/app/home/ann/.config/moat" ] || soon login ann@app "moat ctl put /app/step $action"
    [ ! -e "$work/app/var/lib/systemd/linger/ann" ] || soon says "$action" run_etcdctl get /app/step
}

# Root can log in to every running member, and sshd's settings for root have not changed.
admin_works()
{
    for host in $machines; do
        if [ -e "$work/$host.pid" ] && [ -e "$work/$host/etc/moat/pki" ]; then root_is_unaffected "$host"; fi
    done
}

root_is_unaffected()
{
    login "$1" 'sshd -T -C user=root' | diff "$work/$1.settings" -
}

# login [USER@]MACHINE COMMANDS
login()
{
    [ -n "$2" ] && on admin timeout 180 ssh -n -o BatchMode=yes "$1" "set -e -o pipefail; $2"
}

run_etcdctl()
{
    login ann@app "eval \"\$(moat ctl env)\"; etcdctl $*"
}

# readme_line NUMBER
readme_line()
{
    example "## Open only port 22" README.md | sed -n "$1p"
}

# enrol MACHINE COMMAND JOIN_COMMAND [USER@]MACHINE... - the other machines join with the tokens that the command prints.
enrol()
{
    : >"$work/tokens"
    login "$1" "$2" >"$work/tokens" 2>&1 &
    joining=$3 number=0
    shift 3
    soon tokens_or_exit $# $!
    cat "$work/tokens"
    for newcomer; do
        number=$((number + 1))
        word=$(token "$work/tokens" $number)
        login "$newcomer" "${joining%%TOKEN*}$word${joining#*TOKEN}"
    done
    wait $! || not cat "$work/tokens"
}

# tokens_or_exit COUNT PID
tokens_or_exit()
{
    token "$work/tokens" "$1" || ! grep -q '^State:.[^Z]' "/proc/$2/status"
}

# read_from MEMBER MACHINE DIRECTORY [PORT] - connect with that directory's keys. The machine is given the
# member's host key, and does not verify its certificate, so that only the member can refuse.
read_from()
{
    echo "$(address_of "$1") $(host_key "$1")" >"$work/$2/root/member-hosts"
    on "$2" moat ctl --endpoints "https://$(address_of "$1"):${4:-2379}" --insecure-skip-tls-verify \
        --ssh-url 'moat-forward@%h' --ssh-id "$3/key.pem" --ssh-hostkey /root/member-hosts \
        --cert "$3/cert.pem" --key "$3/key.pem" --command-timeout 3s get /app/step
}

is_revoked()
{
    soon says "refuses the login: revoked certificate" read_from "$@"
}

sshd_refuses()
{
    soon says "refuses this machine's SSH certificate (Permission denied)" read_from "$@"
}

# client_uses MEMBER
client_uses()
{
    login ann@app "moat ctl --endpoints https://$(address_of "$1"):2379 get /app/step"
}

# The client's daily timer starts this unit.
client_renews()
{
    login ann@app 'systemctl --user is-active moat-renew.timer; systemctl --user start moat-renew'
}

host_key()
{
    cut -d ' ' -f 1,2 "$work/$1/etc/ssh/ssh_host_ed25519_key.pub"
}

new_host_keys()
{
    on "$1" sh -ec 'rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh'
    echo "$1 $(host_key "$1")" >>"$work/admin/root/.ssh/known_hosts"
}

sshd_files()
{
    on "$1" find /etc/ssh /etc/pam.d -type f ! -name 'ssh_host_*' -exec sha256sum {} + | sort
}

sshd_is_stock()
{
    sshd_files "$1" | diff "$work/$1.files" -
    not on "$1" grep moat-forward /etc/passwd /etc/shadow /etc/group
    not says moat on "$1" find / -xdev -name '*moat-forward*'
    root_is_unaffected "$1"
}

no_findings()
{
    for host; do soon says "No problems found" login "$host" 'moat doctor'; done
}

only_port_22()
{
    on admin sh -c 'mkdir -p ~/.ssh && ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519'
    for host in $machines; do
        new_host_keys "$host"
        echo "$(address_of "$host") $host" >>"$work/admin/etc/hosts"
        mkdir -p "$work/$host/root/.ssh"
        cp "$work/admin/root/.ssh/id_ed25519.pub" "$work/$host/root/.ssh/authorized_keys"
        admit_only_ssh "$host"
        on "$host" sshd -T -C user=root >"$work/$host.settings"
        sshd_files "$host" >"$work/$host.files"
    done
    for host in $socket_activated; do
        on "$host" sh -c 'systemctl disable --now ssh.service && systemctl enable --now ssh.socket'
    done
    says OpenSSH_9.2 on etcd-1 sshd -V
    says OpenSSH_10.0 on etcd-2 sshd -V
    on app systemctl disable --now moat
    on app sh -c 'useradd --create-home --shell /bin/bash ann && cp -r ~/.ssh ~ann && chown -R ann: ~ann'
}

create_cluster()
{
    before="$(pid etcd-1 ssh) $(pid etcd-2 ssh)"
    enrol etcd-1 "$(readme_line 1)" "$(readme_line 2)" etcd-2 etcd-3
    grep /etc/ssh/sshd_config.d/ "$work/tokens"
    [ "$(pid etcd-1 ssh) $(pid etcd-2 ssh)" = "$before" ]
    for host in etcd-1 etcd-2 etcd-3; do
        soon healthy $host 3
        for port in 2379 2380; do not on admin timeout 1 bash -c ": </dev/tcp/$host/$port"; done
    done
    mv "$work/etcd-1/etc/moat/recovery.key" "$work/recovery.key"
    # The how-to shows the same commands.
    for number in 1 2; do
        block $page "Create the cluster" $number | grep -Fx "$(readme_line $number | sed 's/ *#.*//')"
        block $page "Enrol a client" $number | grep -Fx "$(readme_line $((number + 2)) | sed 's/ *#.*//')"
    done
}

enrol_client()
{
    enrol etcd-1 "$(readme_line 3)" "$(readme_line 4)" ann@app >"$work/said" 2>&1 || not cat "$work/said"
    grep 'To renew the certificate .* loginctl enable-linger ann$' "$work/said"
    login ann@app "$(block $page "Enrol a client" 2 | grep -v TOKEN)"
    says "permission denied" login ann@app 'moat ctl put /other hello'
    not on etcd-1 systemctl is-active moat-hub
}

local_ports()
{
    login ann@app "$(block $page "Enrol a client" 3)" >"$work/said" 2>&1 || not cat "$work/said"
    login app "$(grep -o -m 1 'loginctl .*' "$work/said")"
    test -e "$work/app/var/lib/systemd/linger/ann"
    says hello login ann@app "$(block $page "Enrol a client" 4)"
    run_etcdctl endpoint health
}

# reaches_only ADDRESSES [USER@]MACHINE KEY MEMBER - the probe passes, and finds only these forwards.
reaches_only()
{
    login "$2" "moat probe ssh://moat-forward@$(address_of "$4") -i $3 --ssh-hostkey $(host_key "$4" | cut -d ' ' -f 2) \
        --reach 127.0.0.1:22 --reach 127.0.0.1:2379 --reach 127.0.0.1:2380" >"$work/probe" || not cat "$work/probe"
    [ "$(awk '/^(reach|listen) .* allowed/ { print $2 }' "$work/probe" | sort | xargs)" = "$1" ]
}

probe_account()
{
    for member in etcd-1 etcd-2; do
        reaches_only 127.0.0.1:2379 ann@app .config/moat/key.pem $member
        reaches_only "127.0.0.1:2379 127.0.0.1:2380" etcd-3 /etc/moat/pki/key.pem $member
    done
    no_findings etcd-1 etcd-2 etcd-3 ann@app
}

reboot_all()
{
    shut_down etcd-1 etcd-2 etcd-3 app
    switch_on app etcd-3 etcd-2 etcd-1
    soon on app bash -c ': </dev/tcp/127.0.0.1/12379' # before ann logs in
    soon healthy etcd-1 3
    soon run_etcdctl endpoint health
}

power_cut()
{
    switch_off etcd-1 etcd-2 etcd-3 app
    switch_on etcd-2 etcd-3 app
    for host in etcd-2 etcd-3; do soon on $host moat ctl put quorum $host; done
}

recover_ca()
{
    soon says "moat pki recover" on etcd-3 moat doctor
    cp "$work/recovery.key" "$work/etcd-2/root"
    login etcd-2 "$(block replace-a-member "Replace the CA's machine" 1)"
    on etcd-2 systemctl is-active moat-ca
}

replace_first()
{
    heading="Replace a lost member"
    enrol etcd-2 "$(block replace-a-member "$heading" 1 | sed s/etcd-3/etcd-1/)" \
        "$(block replace-a-member "$heading" 2)" etcd-4
    for host in etcd-2 etcd-3 etcd-4; do soon healthy $host 3; done
    switch_on etcd-1
    for member in etcd-2 etcd-3 etcd-4; do
        read_from $member etcd-3 /etc/moat/client
        is_revoked $member etcd-1 /etc/moat/client
        is_revoked $member etcd-1 /etc/moat/pki 2380
    done
    not on etcd-1 moat invite --no-wait --user late
    not on etcd-1 moat ctl put former member
    switch_off etcd-1
}

lose_each()
{
    client_renews
    client_uses etcd-4
    soon run_etcdctl endpoint health
    for lost in etcd-2 etcd-3 etcd-4; do
        switch_off $lost
        soon login ann@app "moat ctl put /app/lost $lost"
        soon says $lost run_etcdctl get /app/lost
        switch_on $lost
        soon healthy $lost 3
    done
}

change_host_key()
{
    new_host_keys etcd-3
    says "host key" client_uses etcd-3
    not client_uses etcd-3
    login etcd-3 "$(block $page "Publish a changed host key" 1)"
    login ann@app "$(block $page "Publish a changed host key" 2)"
    client_uses etcd-3
    shut_down etcd-3
    switch_on etcd-3
    for host in etcd-2 etcd-3 etcd-4; do soon healthy $host 3; done
}

rotate_cas()
{
    old=$(on etcd-3 cat /etc/moat/pki/forwarding-ca.pub | grep .)
    on app cp -rL /home/ann/.config/moat /root/former
    read_from etcd-3 app /root/former
    login etcd-2 "$(block certificates "Rotate the CAs" 1)"
    login ann@app "$(block certificates "Rotate the CAs" 2)"
    login etcd-2 "$(block certificates "Rotate the CAs" 4)"
    for host in etcd-2 etcd-3 etcd-4; do soon not on $host grep -F "$old" /etc/moat/pki/forwarding-ca.pub; done
    no_findings etcd-2 etcd-3 etcd-4
    sshd_refuses etcd-3 app /root/former
}

restore_cluster()
{
    login etcd-3 "$(block backup-and-restore "Plain snapshots" 1)"
    cp "$work/recovery.key" "$work/etcd-3/root/backup.db" "$work/new-1/root"
    switch_off etcd-2 etcd-3 etcd-4
    enrol new-1 "$(block $page "Restore the cluster" 1)" "$(block $page "Restore the cluster" 2)" new-2 new-3
    for host in new-1 new-2 new-3; do soon healthy $host 3; done
    login ann@app "$(grep -o 'moat join --renew .*--ssh-route.*' "$work/tokens")"
    for member in new-1 new-2 new-3; do says rotate_cas client_uses $member; done
    soon run_etcdctl endpoint health
    no_findings new-1 new-2 new-3 ann@app
}

refuse_removed()
{
    switch_on etcd-1 etcd-2 etcd-3 etcd-4
    for member in new-1 new-2 new-3; do
        for host in etcd-1 etcd-2 etcd-3 etcd-4; do
            is_revoked $member $host /etc/moat/client
            is_revoked $member $host /etc/moat/pki 2380
        done
    done
    healthy new-1 3
}

leave_cluster()
{
    on new-3 cp -a /etc/moat/client /root/former
    login new-3 "$(block replace-a-member "Remove a member" 1)"
    sshd_is_stock new-3
    is_revoked new-1 new-3 /root/former
    soon healthy new-1 2
    for host in etcd-1 etcd-2 etcd-3 etcd-4; do
        login $host "$(block backup-and-restore Restore 1)"
        sshd_is_stock $host
    done
}

# The machines that have left form a second cluster. Its client is root on the machine app.
move_cluster()
{
    heading="Move a running cluster to port 22"
    for host in etcd-2 etcd-3 etcd-4 app; do on $host systemctl stop nftables; done
    enrol etcd-4 'moat init' 'moat join TOKEN' etcd-2 etcd-3
    enrol etcd-4 "moat invite --user app --write '/app/*'" 'moat join TOKEN' app
    # A member may also be prepared from its console, before any connection has activated sshd.
    on etcd-4 systemctl stop ssh.service
    for host in etcd-4 etcd-3 etcd-2; do
        on $host timeout 180 sh -ec "$(block $page "$heading" 1)"
        on app moat ctl put /app/moved $host
    done
    login app "$(block $page "$heading" 2)"
    for host in etcd-2 etcd-3 etcd-4 app; do on $host systemctl start nftables; done
    for host in etcd-2 etcd-3 etcd-4; do soon login $host "$(block $page "$heading" 4)"; done
    on app moat ctl put /app/moved all
    on app systemctl start moat-renew@root
}

system_port()
{
    login app 'moat join --ssh --listen 22379'
    shut_down app
    switch_on app
    on app systemctl is-active moat-listen@root
    # shellcheck disable=SC2016 # for the inner shell
    [ "$(login app 'eval "$(moat ctl env)"; etcdctl get --print-value-only /app/moved')" = all ]
}

# Fedora names the units sshd.service and sshd.socket, and its socket starts one sshd per connection.
other_units()
{
    on etcd-1 rm -r /var/lib/moat-ca # of the first cluster
    on etcd-1 sh -ec 'systemctl disable --now ssh.service
        cd /lib/systemd/system
        grep -v ^Alias ssh.service >sshd.service
        printf "[Socket]\nListenStream=22\nAccept=yes\n[Install]\nWantedBy=sockets.target\n" >sshd.socket
        printf "[Service]\nExecStart=-/usr/sbin/sshd -i\nStandardInput=socket\n" >sshd@.service
        rm ssh.service ssh.socket /etc/init.d/ssh
        systemctl daemon-reload'
    says "systemctl enable --now sshd.service" on etcd-1 moat init --ssh --members 1
    on etcd-1 systemctl enable --now sshd.socket
    not on etcd-1 moat init --ssh --members 1 >"$work/said" 2>&1
    on etcd-1 sh -ec "$(grep 'systemctl disable --now sshd.socket' "$work/said")"
    login etcd-1 'moat init --ssh --members 1; moat join --ssh'
    root_is_unaffected etcd-1
}

purge_members()
{
    for host in $machines; do nothing_forbidden "$host"; done
    login ann@app 'moat leave --yes' # a purge does not stop a user's own units
    on etcd-4 rm /etc/moat/recovery.key
    for host in new-1 new-2 etcd-3 etcd-4; do
        on $host id moat-forward
        online $host apt-get -qq -y purge moat
        sshd_is_stock $host
        nothing_left $host '/var/lib/moat-ca*'
    done
    online app apt-get -qq -y purge moat
    nothing_left app
}
