#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "ssh": docs/howto/members-over-ssh.md inside the sandbox of moat.service, with Debian's sshd.
# shellcheck source=/dev/null
. tests/deb/cluster.sh
page=docs/howto/members-over-ssh.md

job()
{
    create a b c
    check "the machines accept only port 22" only_port_22
    check "the guide prepares the hosts" prepare_hosts
    check "moat init, and moat join twice, give three healthy voters over SSH" three_commands_over_ssh
    check "moat doctor finds nothing on any member" doctor
    check "the cluster comes back after a reboot" reboot_over_ssh
}

only_port_22()
{
    for machine in $members; do
        install "$machine" /opt/moat.deb openssh-server nftables
        on "$machine" tee /etc/nftables.conf <<END
table inet only22 {
    chain in {
        type filter hook input priority 0; policy drop;
        iif lo accept
        tcp dport 22 accept
        tcp sport 22 accept
    }
}
END
        on "$machine" systemctl enable --now nftables ssh
    done
}

# ssh root@MACHINE COMMAND... - stands in for the admin host's ssh.
ssh()
{
    to=${1#root@}
    shift
    on "$to" sh -c "$*"
}

prepare_hosts()
{
    # The page's blocks, without the one that names the hosts.
    awk '/^## /{wanted = /Prepare the hosts/} /^   ```/{inside = !inside; next}
        wanted && inside && !/^   (HOSTS|NEW)=/{print substr($0, 4)}' $page >"$work/prepare"
    cd "$work" || return
    # shellcheck source=/dev/null
    HOSTS=$members NEW=$members . ./prepare
}

three_commands_over_ssh()
{
    on a timeout 120 moat init --ssh-url 'moat-peer@%h' >"$work/init" 2>&1 &
    soon token "$work/init" 2
    on b timeout 120 moat join "$(token "$work/init" 1)" --ssh-url 'moat-peer@%h'
    on c timeout 120 moat join "$(token "$work/init" 2)" --ssh-url 'moat-peer@%h'
    wait $!
    healthy c 3
    on b systemctl start moat-renew@root
}

reboot_over_ssh()
{
    # shellcheck disable=SC2086 # a list of words
    shut_down $members && switch_on $members
    soon healthy a 3
}
