#!/bin/sh
# shellcheck disable=SC2154,SC2034 # tests/deb/run sets $work, and machines.sh reads $share_usr
# The job "nat": README's "Run members behind NAT" and docs/howto/members-over-ssh.md, behind routers that
# masquerade. The machines run Debian 13 with sshd and fail2ban. The client is root on the machine app, which is
# behind a router too.
#
# MOAT_NAT lists the clusters as LAYOUT-ROUTE, where ROUTE is "direct" or "ssh". The words run at the same time,
# and the comma-separated clusters of one word run one after another. MOAT_NAT_STEPS selects steps.
. tests/deb/defended.sh
page="members-over-ssh"
all_clusters="pair-direct,lan-direct,star-direct,five-direct pair-ssh,lan-ssh,star-ssh,five-ssh"
all_nat_steps="power losses replace address clone rotate restore reachable"

# use_cluster LAYOUT-ROUTE - $places has each member's site, or "-" for a reachable member. $survived and $fatal
# list losses, each as the comma-separated numbers of members.
use_cluster()
{
    case ${1%-*} in
    pair) places="- - north" survived="1 2 3" fatal= ;;
    lan) places="- north north" survived="1 2 3" fatal= ;;
    star) places="- north south" survived="2 3" fatal=1 ;;
    five) places="- - north south west" survived="1,3 2,5 4,5" fatal=1,2 ;;
    *) return 1 ;;
    esac
    case ${1##*-} in
    direct) ssh_option='' ports="2379, 2380" ;;
    ssh) ssh_option=--ssh ports=22 ;;
    *) return 1 ;;
    esac
    size=$(echo "$places" | wc -w)
    size_option=
    [ "$size" -eq 3 ] || size_option="--members $size"
    members=$(seq -f etcd-%g "$size" | xargs)
    newcomers=${members#* }
    leaf=etcd-$size # outbound in every layout
}

nat_title()
{
    case $1 in
    power) echo "all machines lose power" ;;
    losses) echo "the cluster survives the losses that the manual lists" ;;
    replace) echo "a new machine replaces a lost outbound member" ;;
    address) echo "every router changes its address" ;;
    clone) echo "a copy of an outbound member stops, and never starts again" ;;
    rotate) echo "a rotation finishes, and the old certificates are refused" ;;
    restore) echo "all members are lost, and a snapshot restores the cluster" ;;
    reachable) echo "an outbound member becomes reachable, and the cluster survives without the first member" ;;
    *) false ;;
    esac
}

job()
{
    if ! grep -qxE 'VERSION_CODENAME=(bookworm|trixie)' /etc/os-release; then
        echo "skipped  the job nat, which needs a package that was built on Debian 12 or 13"
        skipped=$((${skipped:-0} + 1))
        return
    fi
    for name in $(echo "${MOAT_NAT:-$all_clusters}" | tr , ' '); do
        (use_cluster "$name") || die "MOAT_NAT has the unknown cluster $name. The clusters are: $all_clusters"
    done
    for name in ${MOAT_NAT_STEPS:-}; do
        nat_title "$name" >/dev/null || die "MOAT_NAT_STEPS has the unknown step $name. The steps are: $all_nat_steps"
    done
    make_defended_system
    rm -rf --one-file-system "$work/nat"
    queues=
    for queue in ${MOAT_NAT:-$all_clusters}; do
        run_queue "$queue" &
        queues="$queues $!"
    done
    # shellcheck disable=SC2064 # the list is complete
    trap "kill $queues; wait; exit 1" HUP INT PIPE TERM
    for queue in $queues; do wait "$queue" || failed=$((failed + 1)); done
    trap 'exit 1' HUP INT PIPE TERM
    passed=$((passed + $(cat "$work"/nat/*/report | grep -c '^ok ' || true)))
    base_system='' share_usr=''
}

# run_queue CLUSTER,... - runs in a process of its own.
run_queue()
{
    top=$work group=$group.${1%%,*} failed=0
    trap remove_machines EXIT
    trap 'exit 1' HUP PIPE TERM
    for cluster in $(echo "$1" | tr , ' '); do
        work=$top/nat/$cluster broken=
        mkdir -p "$work"
        use_cluster "$cluster"
        create_sites
        nat_step "README's commands create the cluster" create_cluster
        nat_step "a client behind NAT enrols, and etcdctl works" enrol_app
        for name in ${MOAT_NAT_STEPS:-$all_nat_steps}; do nat_step "$(nat_title "$name")" "nat_$name"; done
        remove_machines
    done
    [ $failed -eq 0 ]
}

create_sites()
{
    number=0
    for place in $places; do
        number=$((number + 1))
        [ "$place" = - ] || locate etcd-$number "$place"
    done
    locate app office
    locate copy elsewhere
    # shellcheck disable=SC2086 # a list of words
    create $members app
    machines="$machines copy"
}

# nat_step SENTENCE FUNCTION - the output is printed in one piece, because other clusters print too.
nat_step()
{
    action=$2 begun=$(now)
    : >"$work/figures"
    check "$cluster: $1" run_nat_step >"$work/result"
    [ -n "$broken" ] || sed -i "1s/\$/ ($((($(now) - begun) / 1000)) s)/" "$work/result"
    cat "$work/result" "$work/figures" | tee -a "$work/report"
}

# After each step, every member serves, an outbound member reaches all members, and nothing that was written is lost.
run_nat_step()
{
    "$action"
    for host in $members; do soon serves "$host"; done
    soon healthy "$leaf" "$size"
    soon on "$leaf" moat ctl put "/app/steps/$action" written
    echo "/app/steps/$action" >>"$work/keys"
    if [ "$action" != create_cluster ]; then
        soon app_etcdctl get --prefix --keys-only /app/steps/
        [ "$(grep ^/app/ "$work/attempt")" = "$(sort "$work/keys")" ]
    fi
    nobody_was_banned
}

app_etcdctl()
{
    on app sh -ec "eval \"\$(moat ctl env)\"; etcdctl --dial-timeout 3s $*"
}

# readme_command HEADING NUMBER
readme_command()
{
    example "## $1" README.md | sed -n "$2s/ *#.*//p" | grep .
}

is_outbound()
{
    on etcd-1 moat ctl member list >"$work/members"
    grep -F ", $1, https://$1.moat.invalid:2380, " "$work/members"
}

# The members at a site, and no others, are outbound. Doctor names the fatal loss, and finds no problem.
has_layout()
{
    for host in $members; do
        if [ -e "$work/$host.site" ]; then is_outbound "$host"; else not is_outbound "$host"; fi
    done
    for host in etcd-1 "$leaf"; do soon doctor_agrees "$host"; done
}

doctor_agrees()
{
    examine "$1" -w json >"$work/findings" || not cat "$work/findings" || return
    on "$1" python3 -c 'import json, sys
report = json.load(sys.stdin)
losses = [",".join(sorted(name[-1] for name in loss)) for loss in report["layout"]["fatal_losses"]]
sys.exit(report if report["findings"] or losses != sys.argv[1].split() else 0)' "$fatal" <"$work/findings"
}

close_ports()
{
    [ -n "$ssh_option" ] || return 0
    for host; do admit_only_ssh "$host"; done
}

# reinstall MEMBER... - the machines lose their disks, and start with a new system.
reinstall()
{
    cut_power "$@"
    for host; do new_disk "$host"; done
    boot_up "$@"
    close_ports "$@"
}

boot_up()
{
    for host; do plug_in "$host" up; done
    switch_on "$@"
}

create_cluster()
{
    init=$(readme_command "Run members behind NAT" 1)
    join=$(readme_command "Run members behind NAT" 2)
    block $page "Create the cluster" 1 | grep -Fx "$init --ssh"
    block $page "Create the cluster" 2 | grep -Fx "$join"
    # shellcheck disable=SC2086 # a list of words
    close_ports $members
    start=$(now)
    # shellcheck disable=SC2086 # a list of words
    enrol "$init $ssh_option $size_option" "$join >/root/joined 2>&1 || { cat /root/joined; false; }" $newcomers
    figure "from init to $size voters" "$start" "$(now)"
    mv "$work/etcd-1/etc/moat/recovery.key" "$work/recovery.key"
    grep -i outbound "$work/$leaf/root/joined"
    has_layout
}

enrol_app()
{
    enrol "$(readme_command "Open only port 22" 3)" "$(readme_command "Open only port 22" 4)" app
    # moat join has retired the package's server.
    says disabled on app systemctl is-enabled moat
    not on app systemctl is-active moat
    on app moat ctl put /app/greeting hello
    says "permission denied" on app moat ctl put /other hello
    [ -z "$ssh_option" ] || on app sh -ec "$(block $page "Enrol a client" 3)"
    soon app_etcdctl endpoint health
    soon on app moat ctl endpoint health --cluster
    # shellcheck disable=SC2016 # for the inner shell
    [ -n "$ssh_option" ] || on "$leaf" sh -ec 'eval "$(moat ctl env)"; etcdctl endpoint health'
}

nat_power()
{
    # shellcheck disable=SC2086 # a list of words
    cut_power $members app
    # The outbound members return first, and find nobody.
    # shellcheck disable=SC2046,SC2086 # a list of words
    power_on 0 app $(printf '%s\n' $members | tac)
}

nat_losses()
{
    for loss in $survived $fatal; do
        lost=$(echo "$loss" | sed 's/[0-9]/etcd-&/g; s/,/ /g')
        # shellcheck disable=SC2086 # a list of words
        cut_power $lost
        for host in $members; do
            if [ ! -e "$work/$host.pid" ]; then
                continue
            elif [ "$loss" = "$fatal" ]; then
                not on "$host" moat ctl put /app/lost "$loss"
            else
                soon on "$host" moat ctl put /app/lost "$loss"
            fi
        done
        # shellcheck disable=SC2086 # a list of words
        power_on 0 $lost
        for host in $members; do soon serves "$host"; done
    done
}

member_id()
{
    on etcd-1 moat ctl member list | grep ", $1, " | cut -d , -f 1 | grep .
}

nat_replace()
{
    heading="Replace a lost member"
    former=$(member_id "$leaf")
    reinstall "$leaf"
    soon serves etcd-1
    enrol "$(block replace-a-member "$heading" 1 | sed "s/etcd-3/$leaf/")" \
        "$(block replace-a-member "$heading" 2)" "$leaf"
    current=$(member_id "$leaf")
    [ "$current" != "$former" ]
    has_layout
}

public_address()
{
    at_router "$(cat "$work/$1.site")" ip -4 -brief address show wan | grep -o '10\.0\.0\.[0-9]*'
}

# The kernel forgets the connections that it has masqueraded with the old address.
nat_address()
{
    for site in $sites; do
        old=$(at_router "$site" ip -4 -brief address show wan | grep -o '10\.0\.0\.[0-9]*')
        at_router "$site" ip address flush dev wan
        at_router "$site" ip address add "10.0.0.$((${old##*.} + 20))/24" dev wan
    done
    start=$(now)
    for host in $members; do soon serves "$host"; done
    figure "from the change until all members serve" "$start" "$(now)" 10
    soon says "$(public_address "$leaf"):" on etcd-1 ss -tn state established
}

# The copy is made as a hypervisor makes it: from a paused machine, with current data. It has the same LAN address.
nat_clone()
{
    before=$(pid "$leaf" moat)
    echo 1 >"$group/$leaf/cgroup.freeze"
    soon grep -qx 'frozen 1' "$group/$leaf/cgroup.events"
    copy_system "$work/$leaf" "$work/copy"
    echo 0 >"$group/$leaf/cgroup.freeze"
    cp "$work/$leaf.address" "$work/copy.address"
    soon serves "$leaf"
    start_copy
    [ "$(pid "$leaf" moat)" = "$before" ]
    soon serves "$leaf"

    cut_power copy "$leaf"
    start_copy
    cut_power copy
    power_on 0 "$leaf"
}

start_copy()
{
    rm -rf "$work"/copy/var/log/journal/*
    power_on 0 copy
    soon says "this data directory will not start again" on copy journalctl -u moat
    not serves copy
}

nat_rotate()
{
    heading="Rotate the CAs"
    cp "$work/recovery.key" "$work/etcd-1"
    on "$leaf" cp -rL /etc/moat/client /root/former
    ask "$leaf" /version /root/former
    on etcd-1 timeout 300 sh -ec "$(block certificates "$heading" 1)"
    on app timeout 300 sh -ec "$(block certificates "$heading" 2)"
    on etcd-1 timeout 300 sh -ec "$(block certificates "$heading" 4)"
    # The rotation waits for connections with an old certificate. After a router has changed its address, sshd keeps
    # the client's dead session for up to 150 s.
    within 300 not ask "$leaf" /version /root/former
    has_layout
}

nat_restore()
{
    on "$leaf" sh -ec "$(block backup-and-restore "Plain snapshots" 1)"
    mv "$work/$leaf/backup.db" "$work"
    # shellcheck disable=SC2086 # a list of words
    reinstall $members
    cp "$work/recovery.key" "$work/backup.db" "$work/etcd-1"
    # shellcheck disable=SC2086 # a list of words
    enrol "$(block $page "Restore the cluster" 1) $size_option" \
        "$(block $page "Restore the cluster" 2)" $newcomers
    rm "$work/etcd-1/recovery.key"
    [ -z "$ssh_option" ] || on app sh -ec "$(grep -o 'moat join --renew .*--ssh-route.*' "$work/tokens")"
    has_layout
}

nat_reachable()
{
    former=$(member_id "$leaf")
    # The second rule is for hairpin NAT.
    at_router "$(cat "$work/$leaf.site")" nft -f - <<END
add rule ip router forwarded ip daddr $(public_address "$leaf") tcp dport { $ports } dnat to $(address_of "$leaf")
add rule ip router out ct status dnat ip saddr 192.168.1.0/24 masquerade
END
    on "$leaf" timeout 300 sh -ec \
        "$(block $page "Make a member reachable" 1 | sed "s/203.0.113.7/$(public_address "$leaf")/")"
    not is_outbound "$leaf"
    [ "$(member_id "$leaf")" = "$former" ]
    cut_power etcd-1
    for host in $newcomers; do soon on "$host" moat ctl put /app/without etcd-1; done
    power_on 0 etcd-1
}
