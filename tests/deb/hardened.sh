#!/bin/sh
# shellcheck disable=SC2034,SC2154 # tests/deb/run sets $work, and machines.sh reads the settings
# The job "hardened": the static program on machines that have RHEL 8's list of system calls, no user
# namespaces, and a read-only /usr. The job needs no package, and links the program from the objects in build.
moat=/root/moat
units=/etc/systemd/system

job()
{
    prepare_system
    base_system=$work/hardened hardened=yes
    create a b c
    check "the machines have no clone3 for services, no user namespaces, and a read-only /usr" restrictions
    check "moat init, and moat join twice, install into /opt/bin and give three healthy voters" form_cluster
    check "the cluster keeps its data through a reboot, and doctor finds nothing" reboot_cluster
    check "every other service runs" other_services
    check "PrivateUsers= follows the sysctl at each start" changed_sysctl
    check "the last release's unit fails, and doctor names each setting with a fix that works" old_unit
    check "an upgrade repairs that unit, and stays in /opt/bin although /usr has become writable" upgrade_in_place
    check "doctor's fixes let the server use other directories and a low port" other_settings
    check "doctor's fix repairs a filter that lacks a system call" strict_filter
    check "a member leaves, and the manual's commands remove the installation" removal
    check "an installation in /usr/local is not upgraded while /usr is read-only" frozen_installation
    remove_machines
    create a b c
    check "moat init --ssh forms a cluster that survives a reboot" over_ssh
    base_system='' hardened=''
}

prepare_system()
{
    system=$work/hardened
    { make build && ninja -C build src/cmd/moat-static; } >"$work/log" 2>&1 ||
        die "the static program cannot be built: $(tail "$work/log")"
    copy_system "$work/base" "$system"
    chroot "$system" env -i PATH="$path" DEBIAN_FRONTEND=noninteractive sh -ec '
        apt-get -qq -y --no-install-recommends install openssh-server
        rm -r /var/lib/apt/lists/* /var/cache/apt/*' >"$work/log" 2>&1 </dev/null ||
        die "sshd cannot be installed: $(cat "$work/log")"
    # These mounts fail in a user namespace.
    for mount in dev-hugepages sys-fs-fuse-connections sys-kernel-config sys-kernel-debug sys-kernel-tracing; do
        ln -s /dev/null "$system$units/$mount.mount"
    done
    strip -o "$system$moat" build/src/cmd/moat-static
    chroot "$system" systemd-analyze syscall-filter 2>/dev/null |
        sed -n 's/^  *\([a-z_][a-z0-9_]*\)$/\1/p' | sort -u >"$work/calls"
    for unit in debian/moat.service debian/system/*.service; do imitate_rhel8 "$unit"; done
}

# Deny every call that is neither in RHEL 8's @system-service nor named by the unit. In later versions of
# systemd, RestrictNamespaces= makes clone3 fail with ENOSYS, which would hide the difference.
imitate_rhel8()
{
    { grep -v '^#' tests/deb/rhel8-calls.txt && sed -n 's/^SystemCallFilter=//p' "$1"; } | xargs -n 1 >"$work/allowed"
    mkdir "$system/lib/systemd/system/${1##*/}.d"
    printf '[Service]\nRestrictNamespaces=no\nSystemCallFilter=~%s\n' "$(grep -vxFf "$work/allowed" "$work/calls" | xargs)" \
        >"$system/lib/systemd/system/${1##*/}.d/zz-rhel8.conf"
}

# limit_user_namespaces MACHINE NUMBER - the sysctl belongs to the machine's own user namespace, and lasts
# through its reboots.
limit_user_namespaces()
{
    [ "$(on "$1" readlink /proc/self/ns/user)" != "$(readlink /proc/self/ns/user)" ]
    echo "$2" | on "$1" tee /proc/sys/user/max_user_namespaces
}

restrictions()
{
    for machine in a b c; do
        limit_user_namespaces $machine 0
        says "No space left on device" on $machine unshare --user true
        says "Read-only file system" on $machine touch /usr/local/file
    done
    grep -w clone3 "$work/a/lib/systemd/system/moat.service.d/zz-rhel8.conf"
}

# form_cluster [OPTION]
form_cluster()
{
    on a timeout 120 $moat init "$@" >"$work/init" 2>&1 &
    soon token "$work/init" 2
    on b timeout 120 $moat join "$(token "$work/init" 1)"
    on c timeout 120 $moat join "$(token "$work/init" 2)"
    wait $!
    grep "Installed /opt/bin/moat, its units in /etc/systemd" "$work/init"
    not on a grep -r /usr/local/bin/moat /etc
    for machine in a b c; do on $machine rm $moat; done
    healthy a 3
}

reboot_cluster()
{
    on c moat ctl put greeting hello
    shut_down a b c
    switch_on a b c
    soon healthy a 3
    on a systemctl is-active moat-ca
    for machine in a b c; do
        [ "$(on $machine moat ctl get --print-value-only greeting)" = hello ]
        on $machine systemctl start moat-renew@root
        soon on $machine moat doctor
        nothing_forbidden $machine
    done
}

other_services()
{
    for account in moat-backup moat-backup-drill; do
        on a moat invite --no-wait --user backup --read '*' --may snapshot >"$work/said"
        on b timeout 120 moat join "$(token "$work/said" 1)" --owner $account
    done
    on b moat backup init /var/backups/moat/etcd --config /etc/moat/backup.yaml
    on b systemctl start moat-backup moat-gateway moat-grpc-proxy moat-proxy moat-renew@moat-backup
    soon on b moat backup status
    on b systemctl start moat-backup-drill
    says passed on b moat backup status
    on b systemctl stop moat-gateway moat-grpc-proxy moat-proxy

    on a moat hub invite desk --share >"$work/said"
    on b timeout 120 moat join "$(token "$work/said" 1)"
    on b moat share 22 --with laptop >"$work/said"
    on c timeout 120 moat join "$(token "$work/said" 1)" --listen 2222
    soon on c ssh-keyscan -p 2222 127.0.0.1
    for machine in a b c; do nothing_forbidden $machine; done
}

has_private_users()
{
    [ "$(on a readlink "/proc/$(pid a moat)/ns/user")" != "$(on a readlink /proc/1/ns/user)" ]
}

changed_sysctl()
{
    not has_private_users
    limit_user_namespaces a 100
    on a systemctl restart moat
    has_private_users
    limit_user_namespaces a 0
    server=$(pid a moat)
    on a sh -c "kill -9 $server"
    soon restarted a moat "$server"
    not has_private_users
    soon healthy a 3
}

doctor_blames()
{
    on c moat doctor >"$work/report" || true
    grep -A 4 -F "fails because of $1" "$work/report" >"$work/finding"
}

# run_fix [CONDITION] - run the finding's fix. If a condition is given, the fix must state it before the command.
run_fix()
{
    fix=$(sed -n "s/^ *fix: *${1:+$1: }//p" "$work/finding" | head -n 1)
    on c sh -c "${fix:?}"
}

# cure SETTING [CONDITION] - doctor blames the setting on machine c, and its fix starts the server.
cure()
{
    soon doctor_blames "$1"
    run_fix "${2:-}"
    on c systemctl is-active moat
}

install_old_unit()
{
    {
        head -n 1 "$work/c$units/moat.service"
        git show "$previous:debian/moat.service" | sed 's|/usr/bin/moat|/opt/bin/moat|'
    } >"$work/unit"
    on c tee $units/moat.service <"$work/unit"
    on c rm -rf /run/systemd/system/moat.service.d $units/moat.service.d
    on c systemctl daemon-reload
    not on c systemctl restart moat
}

old_unit()
{
    on c systemctl log-target journal # the default, which tests/deb/boot changes
    install_old_unit
    soon doctor_blames PrivateUsers=yes
    not run_fix # the server now fails for the next reason
    cure SystemCallErrorNumber=EPERM
    soon healthy c 3
    not doctor_blames ""
}

upgrade_in_place()
{
    install_old_unit
    on c sh -ec "cp /opt/bin/moat $moat; echo next >>$moat; mount -o remount,bind,rw /usr"
    on c env -C /root sh -ec "$(example "## With the rpm or tarball" docs/howto/upgrade.md)"
    soon healthy c 3
    on c cmp $moat "/proc/$(pid c moat)/exe"
    not on c sh -c 'find /usr/local -name "*moat*" | grep .'
}

# break_server FILE LINES - append to a file of machine c, so that the server no longer starts.
break_server()
{
    printf '%b\n' "$2" | on c tee -a "$1"
    on c systemctl daemon-reload
    not on c systemctl restart moat
}

other_settings()
{
    on c cp /etc/moat/moat.yaml /root
    on c install -d -o moat /srv/logs /home/ann/logs
    break_server /etc/moat/moat.yaml 'log-outputs: [/srv/logs/moat.log]'
    cure "ProtectSystem=strict: the service cannot write to /srv/logs"
    on c cp /root/moat.yaml /etc/moat
    break_server /etc/moat/moat.yaml 'log-outputs: [/home/ann/logs/moat.log]'
    cure ProtectHome=yes
    on c test -s /srv/logs/moat.log -a -s /home/ann/logs/moat.log
    on c cp /root/moat.yaml /etc/moat
    break_server /etc/moat/moat.yaml 'listen-metrics-urls: http://127.0.0.1:81'
    cure CapabilityBoundingSet=
    break_server $units/moat.service.d/override.conf '[Service]\nReadWritePaths=/srv/sockets'
    cure "ReadWritePaths=: /srv/sockets does not exist" "mount the volume of that directory; if it has none"
    break_server $units/moat.service.d/override.conf 'BindReadOnlyPaths=/srv/certificates:/mnt'
    soon doctor_blames "BindReadOnlyPaths=: /srv/certificates does not exist"
    on c mkdir /srv/certificates
    on c systemctl restart moat
    soon healthy c 3
}

strict_filter()
{
    for error in ENOSYS ""; do
        on c rm $units/moat.service.d/sandbox.conf
        on c cp /root/moat.yaml /etc/moat
        break_server $units/moat.service.d/override.conf "SystemCallFilter=~listen\nSystemCallErrorNumber=$error"
        cure SystemCallFilter=
    done
    soon healthy c 3
}

removal()
{
    on c rm -r $units/moat.service.d
    on c moat leave --yes
    soon healthy a 2
    on c sh -ec "$(example "To remove an installation in" docs/reference/services.md)"
    not on c sh -c 'find /opt/bin /etc/systemd /etc/*.d -name "*moat*" | grep .'
    not on c sh -c 'grep -s moat /proc/[0-9]*/comm | grep .'
}

frozen_installation()
{
    says "Installed /usr/local/bin/moat" on c $moat init --install-only
    on c mount -o remount,bind,ro /usr
    says "cannot upgrade /usr/local/bin/moat: its file system is read-only" on c $moat init --install-only
    not on c test -e /opt/bin/moat
}

over_ssh()
{
    restrictions
    form_cluster --ssh
    reboot_cluster
}
