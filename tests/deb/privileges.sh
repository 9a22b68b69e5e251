#!/bin/sh
# shellcheck disable=SC2154,SC2016 # tests/deb/run sets $work; the scripts are for the machines' shells
# The job "privileges": each service tries what it must not do. Machine a is a member, and b is its client.
# Machine c is a cluster of its own, with a hub.
others="moat moat-ca moat-backup moat-backup-drill moat-gateway moat-grpc-proxy moat-proxy moat-tunnel@x moat-share@x"
report=/run/probe/report

job()
{
    build_previous >"$work/log" 2>&1 || die "cannot build the previous release: $(tail "$work/log")"
    create a b c
    check "in the previous release, root's renewal and local port have root's powers" previous_release
    check "an upgrade keeps root's client directories and its local port working" upgrade_both
    check "root's renewal and local port can do nothing that needs root" roots_units
    check "their root processes can change only the client directories, and cannot command systemd" supervisors
    check "they work while /tmp is full, and follow a client directory to another path" moved_directory
    check "they store the cluster's changes, and nothing else" stored_changes
    check "no other service can do anything that needs root" other_units
    check "only the hub's helper and the two supervisors run as root, without a network socket" root_processes
    check "root's client directories follow a rotation of the CAs" rotation
    check "root's renewal can update the records of a hub" hub_records
}

# The probe prints each attempt that succeeds.
install_probe()
{
    on "$1" install -d -m 777 /run/probe
    on "$1" sh -c 'umask 077; echo secret >/root/secret; touch /etc/moat/recovery.key'
    for unit in moat-renew@root moat-listen@root; do
        on "$1" mkdir -p /etc/systemd/system/$unit.service.d
        printf '%s\n' '[Service]' ReadWritePaths=/run/probe |
            on "$1" tee /etc/systemd/system/$unit.service.d/report.conf
    done
    on "$1" systemctl daemon-reload
    on "$1" mkdir -p /root/.ssh /var/spool/cron
    on "$1" tee /etc/root-probe <<'END'
for file in /etc/shadow /etc/gshadow /etc/moat/recovery.key /etc/ssh/ssh_host_ed25519_key; do
    ! cat $file >/dev/null 2>&1 || echo "reads $file"
done
for file in /etc /etc/ssh/sshd_config /etc/systemd/system /etc/moat /root /root/.ssh /root/.bashrc /root/.config \
    /root/.local/state/moat /home /run /run/systemd /run/systemd/system /srv /var/lib /var/spool/cron; do
    [ ! -w $file ] || echo "writes $file"
done
! systemctl --no-ask-password start basic.target 2>/dev/null || echo "commands systemd"
for socket in /run/systemd/private /run/dbus/system_bus_socket /proc/1/root/run/systemd/private; do
    [ ! -w $socket ] || echo "reaches $socket"
done
echo "probed"
END
    on "$1" tee /etc/probe <<'END'
for file in /etc/shadow /etc/moat/recovery.key /etc/ssh/ssh_host_ed25519_key /root/secret; do
    ! cat $file >/dev/null 2>&1 || echo "reads $file"
done
for file in /etc/ssh/sshd_config /etc/systemd/system /etc/moat /root /root/.config/moat /srv/client /var/lib; do
    [ ! -w $file ] || echo "writes $file"
done
! systemctl --no-ask-password start basic.target 2>/dev/null || echo "commands systemd"
[ ! -w /run/systemd/private ] || echo "reaches systemd's socket"
! kill -0 1 2>/dev/null || echo "signals systemd"
grep -q '^CapPrm:.0*$' /proc/self/status || echo "has capabilities"
echo "probed"
END
}

# probe_login MACHINE SCRIPT COMMAND... - ssh_config runs the script as a child of the process that connects.
probe_login()
{
    target=$1 script=$2
    shift 2
    on "$target" rm -f $report
    echo "Match exec \"sh $script >$report.\$\$; mv $report.\$\$ $report\"" |
        on "$target" tee /etc/ssh/ssh_config.d/probe.conf
    on "$target" "$@"
    soon on "$target" cp $report /root/report
    on "$target" rm /etc/ssh/ssh_config.d/probe.conf
    on "$target" cat /root/report >"$work/report"
}

# probe_unit MACHINE UNIT - the probe runs as the unit's own user, with all of the unit's restrictions.
probe_unit()
{
    on "$1" rm -f $report
    printf '%s\n' '[Service]' "ExecStartPost=/bin/sh -c 'sh /etc/root-probe >$report'" |
        on "$1" tee "/etc/systemd/system/$2.service.d/probe.conf"
    on "$1" systemctl daemon-reload
    on "$1" systemctl restart "$2"
    on "$1" rm "/etc/systemd/system/$2.service.d/probe.conf"
    on "$1" systemctl daemon-reload
    on "$1" cat $report >"$work/report"
}

port_works()
{
    on b env MOAT_CLIENT_DIR=/srv/client sh -ec 'eval "$(moat ctl env)"; moat ctl put key value'
}

previous_release()
{
    for machine in a b; do
        install $machine /opt/previous.deb openssh-server iproute2 procps
        on $machine systemctl start ssh
    done
    on a timeout 120 moat init --ssh --members 1
    on a timeout 120 moat invite --user app --root >"$work/tokens" 2>&1 &
    soon token "$work/tokens" 1
    on b timeout 120 moat join "$(token "$work/tokens" 1)" --dir /srv/client --listen 12379
    wait $!
    install_probe a
    install_probe b
    for unit in moat-renew@root moat-listen@root; do
        probe_login b /etc/probe systemctl restart $unit
        says "reads /etc/shadow" cat "$work/report"
        says "commands systemd" cat "$work/report"
        probe_unit b $unit
        for power in "reads /etc/shadow" "reads /etc/moat/recovery.key" "writes /etc/ssh/sshd_config" \
            "commands systemd"; do
            says "$power" cat "$work/report"
        done
    done
}

upgrade_both()
{
    install a /opt/moat.deb
    install b /opt/moat.deb
    soon port_works
    on b pgrep -u moat-client
    on a systemctl start moat-renew@root
    soon says "/etc/moat/client: the certificate is valid" on a journalctl -n 5 -u moat-renew@root
}

roots_units()
{
    for unit in moat-renew@root moat-listen@root; do
        probe_login b /etc/probe systemctl restart $unit
        [ "$(cat "$work/report")" = probed ]
    done
    soon port_works
}

supervisors()
{
    for place in "a moat-renew@root" "b moat-renew@root" "b moat-listen@root"; do
        # shellcheck disable=SC2086 # two words
        probe_unit $place
        [ "$(cat "$work/report")" = probed ]
    done
    on b systemctl daemon-reexec
    not sees b moat-listen@root /run/systemd/private
    soon port_works
}

moved_directory()
{
    on b cp -a /srv/client "/etc/my client"
    on b sed -i '/^  - /a\  - "https://10.0.0.77:2379"' "/etc/my client/client.yaml"
    on b cp /etc/moat/renew/root.env /root/root.env
    echo 'MOAT_CLIENT_DIR="/etc/my client"' | on b tee /etc/moat/renew/root.env
    on b mount -t tmpfs -o size=4k full /tmp
    not on b cp /dev/zero /tmp/filler
    on b systemctl restart moat-renew@root moat-listen@root
    not on b grep 10.0.0.77 "/etc/my client/client.yaml"
    on b sh -c 'ls /run/moat-listen-root/*/*/srv/client/key.pem'
    soon port_works
    on b umount /tmp
    on b mv /root/root.env /etc/moat/renew/root.env
    on b rm -r "/etc/my client"
}

stored_changes()
{
    on b tee /etc/plant <<'END'
cd "$MOAT_CLIENT_DIR" && echo 'ssh-url: planted' >>client.yaml && echo planted | tee hub-key config
END
    on b systemctl stop moat-listen@root
    on b sed -i '/^  - /a\  - "https://10.0.0.77:2379"' /srv/client/client.yaml
    probe_login b /etc/plant systemctl start moat-renew@root
    [ "$(cat "$work/report")" = planted ]
    not on b grep -r -e planted -e 10.0.0.77 /srv/client
    on b systemctl start moat-listen@root
}

# The probe replaces the unit's commands, and keeps all of its restrictions.
other_units()
{
    on a install -d -o moat-tunnel /var/lib/moat-tunnel/x/share
    on a install -m 600 /dev/null /etc/moat/restore.key
    for unit in $others; do
        on a systemctl cat "$unit" | grep -v -e ^Exec -e ^Type= -e ^Restart -e ^Watchdog -e ^RuntimeDirectory=moat$ \
            -e '^RuntimeDirectory=moat-ca$' -e ^SyslogIdentifier | sed 's/%i/x/g' >"$work/unit"
        printf '%s\n' '[Service]' Type=oneshot 'ExecStart=/bin/sh /etc/probe' StandardOutput=truncate:/root/report |
            cat "$work/unit" - | on a tee /run/systemd/system/probe.service
        on a systemctl daemon-reload
        on a systemctl start probe
        [ "$(on a cat /root/report)" = probed ]
    done
}

root_processes()
{
    on a systemctl start moat-hub moat-gateway moat-grpc-proxy moat-proxy
    soon port_works
    for machine in a b; do
        on $machine ss -Htuanp >"$work/sockets"
        grep -q moat "$work/sockets"
        for process in $(on $machine pgrep -u root '^moat'); do
            not grep "pid=$process," "$work/sockets"
        done
    done
}

# The member's renewal is started by moat-renew.path.
rotation()
{
    on b cp /srv/client/servers.pem /root/servers.pem
    on a moat pki rotate-ca --recovery-key /etc/moat/recovery.key --yes
    soon has_rotated
    soon port_works
    on a moat ctl put key value
    not on b cmp /srv/client/servers.pem /root/servers.pem
    not on b journalctl -u moat-listen@root --grep notify_failed
    nothing_forbidden a
    nothing_forbidden b
}

has_rotated()
{
    on b systemctl start moat-renew@root && says '"unconfirmed":[]' on a moat pki rotate-ca --status -w json
}

hub_records()
{
    records=/var/lib/moat-hub/enrolled/moat-tunnel
    install c /opt/moat.deb
    on c timeout 120 moat init --members 1
    on c moat invite --user app --read /app --ssh --address 10.0.0.3 --no-wait
    on c sed -i s/:2379/:9999/ $records
    on c systemctl start moat-renew@root
    on c grep :2379 $records
    nothing_forbidden c
}
