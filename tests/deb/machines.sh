#!/bin/sh
# shellcheck disable=SC2154 # the caller sets $work
# Small Debian machines for checks.sh. The machines a, b, c ... have the addresses 10.0.0.1,
# 10.0.0.2, 10.0.0.3 ... on a bridge that leads nowhere else. Only apt uses this machine's network.
#
# A process of its own holds each network namespace, so a machine has its address as soon as it boots.
# Checks run in subshells, so the number of each machine's first process is kept in a file.
machines=
holders=
clock= # variables for libfaketime, which "on" passes to every command
groups=$(findmnt -n -o TARGET -t cgroup2 | head -n 1)
group=$groups/moat-test-deb.$$
path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# Set $holder to a process in a new network namespace.
new_network()
{
    unshare --net sleep infinity &
    holder=$!
    holders="$holders $holder"
    soon grep -qx sleep "/proc/$holder/comm"
}

# create MACHINE... - make and boot the next machines, as copies of $base_system or of $work/base.
create()
{
    [ -n "$groups" ] || die "systemd needs a cgroup2 file system, and none is mounted."
    if [ -z "$machines" ]; then
        new_network
        switch=$holder
        nsenter --target $switch --net ip link add switch up type bridge
    fi
    for machine; do
        machines="$machines $machine"
        new_network
        nsenter --target "$switch" --net ip link add "to-$machine" up master switch \
            type veth peer eth0 netns $holder
        printf 'link set lo up\nlink set eth0 up\naddress add 10.0.0.%s/24 dev eth0\n' \
            "$(echo "$machines" | wc -w)" | nsenter --target $holder --net ip -batch -
        echo $holder >"$work/$machine.network"
        rm -rf --one-file-system "${work:?}/$machine"
        cp -a "${base_system:-$work/base}" "$work/$machine"
        echo "$machine" >"$work/$machine/etc/hostname"
        printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 %s\n' "$machine" >>"$work/$machine/etc/hosts"
        switch_on "$machine"
    done
}

switch_on()
{
    for machine; do
        # After a power cut, systemd removes these only if the kernel's boot ID has changed.
        rm -rf "${work:?}/$machine"/var/tmp/systemd-private-*
        nsenter --target "$(cat "$work/$machine.network")" --net \
            tests/deb/boot "$work/$machine" "$group/$machine" >"$work/$machine.pid"
    done
    for machine; do
        on "$machine" timeout 120 systemctl is-system-running --wait >/dev/null ||
            on "$machine" systemctl --failed
    done
}

# Cut the power.
switch_off()
{
    for machine; do
        [ ! -s "$work/$machine.pid" ] || kill -9 "$(cat "$work/$machine.pid")" 2>/dev/null || true
        await_off "$machine"
    done
}

shut_down()
{
    for machine; do
        on "$machine" systemctl --no-block poweroff || true # the command may be killed too
        await_off "$machine"
    done
}

await_off()
{
    rm -f "$work/$1.pid"
    [ -d "$group/$1" ] || return 0
    soon grep -qx 'populated 0' "$group/$1/cgroup.events"
    find "$group/$1" -depth -type d -exec rmdir {} +
}

remove_machines()
{
    [ -n "$holders" ] || return 0
    # shellcheck disable=SC2086 # lists of words
    switch_off $machines && kill $holders
    [ ! -d "$group" ] || rmdir "$group"
    machines=
    holders=
    clock=
}

# enter MACHINE [NSENTER_OPTION] COMMAND...
enter()
{
    first=$(cat "$work/$1.pid")
    shift
    nsenter --target "$first" --mount --pid --uts --ipc --cgroup --root --wdns=/ "$@"
}

# on MACHINE COMMAND... - run a command there, as root.
on()
(
    { set +x; } 2>/dev/null
    target=$1
    shift
    # shellcheck disable=SC2086 # a list of words
    enter "$target" --net env -i PATH=$path HOME=/root $clock "$@"
)

# online MACHINE COMMAND... - the same with this machine's network, for apt alone.
online()
(
    { set +x; } 2>/dev/null
    target=$1
    shift
    enter "$target" env -i PATH=$path HOME=/root DEBIAN_FRONTEND=noninteractive "$@"
)

# install MACHINE PACKAGE... - without input, so a question from dpkg fails the installation.
# Downloads are kept for the other machines.
install()
{
    archives=$work/$1/var/cache/apt/archives
    cp -aln "$work/archives/." "$archives"
    target=$1
    shift
    online "$target" apt-get -qq -y --no-install-recommends -o Dpkg::Use-Pty=0 install "$@" </dev/null || return
    find "$archives" -name '*.deb' ! -name 'moat*' -exec cp -ln -t "$work/archives" {} +
}

address_of()
{
    echo "10.0.0.$(echo "$machines" | xargs -n 1 | grep -nx "$1" | cut -d : -f 1)"
}

# admit_only_ssh MACHINE - without connection tracking, the rules also cut the connections that are already open.
admit_only_ssh()
{
    on "$1" tee /etc/nftables.conf <<END
table inet only22 {
    chain in {
        type filter hook input priority 0; policy drop;
        iif lo accept
        tcp dport 22 accept
        tcp sport 22 accept
    }
}
END
    on "$1" systemctl enable --now nftables
}
