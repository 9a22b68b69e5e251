#!/bin/sh
# shellcheck disable=SC2154,SC2034 # tests/deb/run sets $work, and machines.sh reads $share_usr
# Debian 13 machines that defend port 22 with "ufw limit ssh", fail2ban and sshd's PerSourcePenalties, all at
# their defaults. Each boot has a new network namespace, so that no firewall rule or connection survives it.
members="etcd-1 etcd-2 etcd-3"
# The machine app has more addresses, for logins by the test that must not count against the client.
stranger=10.0.0.200 prober=10.0.0.201

make_defended_system()
{
    base_system=$work/defended/base
    share_usr=yes
    work=$work/defended release=trixie \
        include=ca-certificates,curl,etcd-client,fail2ban,iproute2,libpam-systemd,nftables,openssh-server,ufw \
        sh -euc '. tests/deb/checks.sh; make_base' "$0"
    cp "$work/base/opt/moat.deb" "$base_system/opt"
    chroot "$base_system" env -i PATH="$path" DEBIAN_FRONTEND=noninteractive sh -ec '
        apt-get -qq -y --no-install-recommends install /opt/moat.deb
        rm -r /var/lib/apt/lists/* /var/cache/apt/*
        rm /etc/ssh/ssh_host_*' >"$work/log" 2>&1 </dev/null ||
        die "the package cannot be installed on Debian 13: $(cat "$work/log")"
    add_boot_units "$base_system/etc/systemd/system"
    chroot "$base_system" systemctl -q enable eth0.service
}

# As on a real machine, the network starts after the firewall. sshd starts /etc/sshd-delay seconds later.
add_boot_units()
{
    cat >"$1/eth0.service" <<END
[Unit]
DefaultDependencies=no
Wants=network-pre.target network.target
After=network-pre.target
Before=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip link set eth0 up
[Install]
WantedBy=multi-user.target
END
    mkdir "$1/ssh.service.d"
    cat >"$1/ssh.service.d/late.conf" <<'END'
[Service]
TimeoutStartSec=infinity
ExecStartPre=
ExecStartPre=ssh-keygen -A
ExecStartPre=-sh -c 'xargs sleep </etc/sshd-delay && rm /etc/sshd-delay'
END
}

# Root can log in from every machine to every member.
defend_machines()
{
    ssh-keygen -q -t ed25519 -N "" -f "$work/id_ed25519"
    for host in $members; do
        echo "$(address_of "$host") $(cat "$work/$host/etc/ssh/ssh_host_ed25519_key.pub")"
    done >"$work/known_hosts"
    for host in $machines; do
        mkdir -p "$work/$host/root/.ssh"
        cp "$work/id_ed25519" "$work/known_hosts" "$work/$host/root/.ssh"
        cp "$work/id_ed25519.pub" "$work/$host/root/.ssh/authorized_keys"
        on "$host" sh -ec 'ufw limit ssh; ufw --force enable'
    done
    says OpenSSH_10.0 on etcd-1 sshd -V
}

# add_address ADDRESS - the machine app has it until its next boot.
add_address()
{
    on app ip address replace "$1/24" dev eth0
}

cut_power()
{
    for host; do unplug "$host"; done
    switch_off "$@"
}

# power_on SSHD_DELAY MACHINE... - return while the machines boot.
power_on()
{
    delay=$1
    shift
    for host; do
        echo "$delay" >"$work/$host/etc/sshd-delay"
        plug_in "$host" down
        begin_boot "$host"
    done
}

# reboot_machine SSHD_DELAY MACHINE
reboot_machine()
{
    shut_down "$2"
    unplug "$2"
    power_on "$@"
}

# sshd_start MACHINE - print the time of sshd's start, in the unit of "now".
sshd_start()
{
    soon on "$1" systemctl -q is-active ssh
    date -d "$(on "$1" systemctl show --timestamp=us+utc -P ExecMainStartTimestamp ssh)" +%s%3N
}

# ssh_to MEMBER MACHINE [OPTION...] - one login as root.
ssh_to()
(
    member=$1 source=$2
    shift 2
    on "$source" ssh -n -o BatchMode=yes -o ConnectTimeout=30 "$@" "$(address_of "$member")" true
)

# The administrator's own commands may just have used up ufw's limit. A lockout must end with ufw's 30 seconds.
administrator_logs_in()
{
    refused=
    for from in $machines; do
        for to in $members; do ssh_to "$to" "$from" || refused="$refused $from:$to"; done
    done
    [ -n "$refused" ] || return 0
    echo "         the administrator had to wait 30 s (from:to):$refused" >>"$work/figures"
    sleep 31
    for pair in $refused; do ssh_to "${pair#*:}" "${pair%:*}"; done
}

# fail2ban's log survives a reboot.
nobody_was_banned()
{
    for host in $members; do
        soon on "$host" fail2ban-client status sshd
        not grep -P " Ban (?!$stranger|$prober)" "$work/$host/var/log/fail2ban.log"
    done
}

show_defences()
{
    for host in $members; do
        echo "$host:"
        grep -E ' (Found|Ban) ' "$work/$host/var/log/fail2ban.log" | tail -n 8
        on "$host" journalctl -q -u ssh | grep -v -e pam_unix -e pam_env -e 'authorized principal' | tail -n 10
        on "$host" iptables -nvL ufw-user-limit | awk '/REJECT/ { print "ufw has rejected " $1 " connections" }'
    done
}

# The time in milliseconds.
now()
{
    date +%s%3N
}

# figure TEXT START END [GOAL]
figure()
{
    tenths=$(($3 > $2 ? ($3 - $2) / 100 : 0))
    echo "         $1: $((tenths / 10)).$((tenths % 10)) s${4:+ (goal: $4 s)}" >>"$work/figures"
}

# ask MEMBER PATH [DIRECTORY] - an HTTP request on the member's own machine, which does not pass through sshd.
ask()
{
    keys=${3:-/etc/moat/client}
    on "$1" curl -fsS --max-time 2 --cacert /etc/moat/client/servers.pem --cert "$keys/cert.pem" \
        --key "$keys/key.pem" "https://127.0.0.1:2379$2"
}

# The health check includes a read that needs a quorum.
serves()
{
    ask "$1" /health | grep '"health":"true"'
}

# examine MACHINE [OPTION...] - doctor's default timeout is too short while many machines share the processors.
examine()
(
    target=$1
    shift
    on "$target" moat doctor --command-timeout 10s "$@"
)

# enrol COMMAND JOIN_COMMAND MACHINE... - the machines join with the tokens that the command prints on etcd-1.
enrol()
{
    : >"$work/tokens"
    on etcd-1 timeout 600 sh -ec "$1" >"$work/tokens" 2>&1 &
    joining=$2 number=0
    shift 2
    for newcomer; do
        number=$((number + 1))
        soon token "$work/tokens" $number || not cat "$work/tokens"
        on "$newcomer" timeout 300 sh -ec "${joining%%TOKEN*}$(token "$work/tokens" $number)${joining#*TOKEN}"
    done
    wait $! || not cat "$work/tokens"
}

# within SECONDS COMMAND... - like "soon", with another limit.
within()
(
    { set +x; } 2>/dev/null
    last=$(($(date +%s) + $1))
    shift
    until "$@" >"$work/attempt" 2>&1; do
        [ "$(date +%s)" -lt $last ] || not cat "$work/attempt" || return
        sleep 2
    done
)
