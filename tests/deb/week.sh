#!/bin/sh
# shellcheck disable=SC2154,SC2034 # tests/deb/run sets $work, and machines.sh reads $share_usr
# The job "week": a cluster from README's "Open only port 22" goes through a bad week, on machines that
# defend port 22. The client is root on the machine app. The test gives its commands on the machines' consoles.
#
# MOAT_WEEK lists the steps. Each word is a new cluster, and all clusters run at the same time.
# The comma-separated steps of one word run on the same cluster, one after another.
# MOAT_WEEK_MINUTES limits the time for which a fault lasts (default: 1). No fault lasts more than 60 minutes.
#
# The job prints the times of recovery. They depend on the load, so only a much longer time is a failure.
. tests/deb/defended.sh
all_steps="defences,commands,doctor,failover,reboots,late-sshd,power-cut,drop-in,revoked,published-lists,lists
    absence allow-users,pam-access"
longest=${MOAT_WEEK_MINUTES:-1}
local_port=12379

job()
{
    if ! grep -qxE 'VERSION_CODENAME=(bookworm|trixie)' /etc/os-release; then
        echo "skipped  the job week, which needs a package that was built on Debian 12 or 13"
        skipped=$((${skipped:-0} + 1))
        return
    fi
    for name in $(echo "${MOAT_WEEK:-$all_steps}" | tr , ' '); do
        title_of "$name" >/dev/null || die "MOAT_WEEK has the unknown step $name. The steps are: $all_steps"
    done
    make_defended_system
    rm -rf --one-file-system "$work/week"
    count=0 clusters=
    for steps in ${MOAT_WEEK:-$all_steps}; do
        count=$((count + 1))
        run_cluster $count "$steps" &
        clusters="$clusters $!"
    done
    # shellcheck disable=SC2064 # the list is complete
    trap "kill $clusters; wait; exit 1" HUP INT PIPE TERM
    for cluster in $clusters; do wait "$cluster" || failed=$((failed + 1)); done
    trap 'exit 1' HUP INT PIPE TERM
    passed=$((passed + $(cat "$work"/week/*/report | grep -c '^ok ' || true)))
    base_system='' share_usr=''
}

title_of()
{
    case $1 in
    defences) echo "ufw, fail2ban and sshd's penalties lock out a stranger" ;;
    commands) echo "100 commands succeed on a member, and on a client with a local port" ;;
    doctor) echo "doctor runs ten times on every machine" ;;
    failover) echo "the client survives the loss of each member, and a restarted member returns" ;;
    reboots) echo "the members reboot one after another, and sshd starts 10 s late" ;;
    late-sshd) echo "a member reboots, and sshd starts $(minutes 5) min late" ;;
    power-cut) echo "all machines lose power" ;;
    published-lists) echo "after a power cut, the published revocation lists are missing, empty or damaged" ;;
    lists) echo "after a power cut, all revocation lists are missing, empty or damaged" ;;
    absence) echo "a member is away for $(minutes 60) min" ;;
    drop-in) echo "a deleted drop-in file is reported, and doctor's command restores it" ;;
    allow-users) echo "AllowUsers excludes moat's account on all members for $(minutes 11) min" ;;
    pam-access) echo "pam_access excludes moat's account on one member for $(minutes 11) min" ;;
    revoked) echo "a revoked client keeps trying for $(minutes 11) min" ;;
    *) false ;;
    esac
}

# run_cluster NUMBER STEPS - runs in a process of its own. A failed check ends the cluster's steps.
run_cluster()
{
    work=$work/week/$1 group=$group.$1 failed=0
    mkdir -p "$work"
    trap remove_machines EXIT
    trap 'exit 1' HUP PIPE TERM
    # shellcheck disable=SC2086 # a list of words
    create $members app
    step "README's commands create cluster $1 and its client" follow_readme
    for name in $(echo "$2" | tr , ' '); do
        step "$(title_of "$name")" "step_$(echo "$name" | tr - _)"
    done
    [ $failed -eq 0 ]
}

# step SENTENCE FUNCTION - the output is printed in one piece, because other clusters print too.
step()
{
    action=$2 was_broken=$broken
    : >"$work/figures"
    check "$1" run_step >"$work/result"
    [ "$broken" = "$was_broken" ] || show_defences 2>&1 | sed 's/^/    /' >>"$work/result"
    cat "$work/result" "$work/figures" | tee -a "$work/report"
}

run_step()
{
    "$action"
    for host in $members; do soon serves "$host"; done
    soon client_writes
    administrator_logs_in
    # The setup alone must leave room for the administrator.
    [ "$action" != follow_readme ] || not grep 'had to wait' "$work/figures"
    nobody_was_banned
}

# minutes NUMBER - print how long a fault lasts. Eleven minutes are longer than fail2ban remembers a failure.
minutes()
{
    echo $(($1 < longest ? $1 : longest))
}

any_member_serves()
{
    serves etcd-1 || serves etcd-2 || serves etcd-3
}

client_writes()
{
    # shellcheck disable=SC2016 # for the inner shell
    on app sh -c '. /root/etcdctl.env; etcdctl --dial-timeout 1s --command-timeout 1s put /app/time "$(date)"'
}

readme_line()
{
    example "## Open only port 22" README.md | sed -n "$1p"
}

follow_readme()
{
    defend_machines
    enrol "$(readme_line 1)" "$(readme_line 2)" etcd-2 etcd-3
    enrol_client
}

enrol_client()
{
    enrol "$(readme_line 3)" "$(readme_line 4)" app
    on app moat join --ssh --listen $local_port
    on app moat ctl env >"$work/app/root/etcdctl.env"
}

# The other steps prove nothing unless the defences work. Each defence gets a member of its own.
step_defences()
{
    add_address $stranger
    for _ in 1 2 3 4 5; do ssh_to etcd-1 app -b $stranger; done
    says "Connection refused" ssh_to etcd-1 app -b $stranger
    soon stranger_is_penalized
    within 240 stranger_is_banned
}

# On loopback, ufw does not reject the logins before sshd does.
stranger_is_penalized()
{
    for _ in 1 2 3 4 5; do ssh_to etcd-2 etcd-2 -b 127.0.0.2 -l nobody & done
    wait
    on etcd-2 journalctl -u ssh | grep 'drop connection .*127.0.0.2.* penalty'
}

stranger_is_banned()
{
    sleep 7 # below ufw's limit
    ssh_to etcd-3 app -b $stranger -l stranger || on etcd-3 nft list ruleset | grep -F $stranger
}

step_commands()
{
    for host in etcd-2 app; do
        # shellcheck disable=SC2016 # for the inner shell
        on $host sh -ec 'for n in $(seq 50); do moat ctl put /app/n $n; moat ctl get /app/n | grep -x $n; done'
    done
}

# Each run logs in to the other members, so doctor may reach ufw's limit, which it must then name.
step_doctor()
{
    for host in $machines; do
        for _ in $(seq 10); do
            examine "$host" >"$work/said" 2>&1 || true
            grep -E '^No problems found|rate limit' "$work/said" || not cat "$work/said"
        done
    done
    sleep 31
    for host in $machines; do says "No problems found" examine "$host"; done
}

step_failover()
{
    for lost in $members; do
        soon client_writes
        start=$(now)
        cut_power "$lost"
        soon client_writes
        figure "from the loss of $lost until the client writes" "$start" "$(now)"
        power_on 0 "$lost"
        soon serves "$lost"
    done
    start=$(now)
    on etcd-2 systemctl restart moat
    soon serves etcd-2
    figure "from a restart of moat until the member serves" "$start" "$(now)"
}

# await_return MEMBER - the member is booting.
await_return()
{
    soon serves "$1"
    end=$(now)
    figure "from sshd's start until $1 serves" "$(sshd_start "$1")" "$end" 15
}

step_reboots()
{
    for rebooted in etcd-2 etcd-3 etcd-1; do
        reboot_machine 10 $rebooted
        await_return $rebooted
    done
}

step_late_sshd()
{
    reboot_machine $(($(minutes 5) * 60)) etcd-2
    sleep $(($(minutes 5) * 60))
    await_return etcd-2
}

step_absence()
{
    cut_power etcd-3
    soon client_writes
    for _ in $(seq "$(minutes 60)"); do
        sleep 60
        soon client_writes
    done
    power_on 10 etcd-3
    await_return etcd-3
}

step_power_cut()
{
    # shellcheck disable=SC2086 # a list of words
    cut_power $machines
    restore_power
}

restore_power()
{
    start=$(now)
    # shellcheck disable=SC2086 # a list of words
    power_on 10 $members
    power_on 0 app
    soon any_member_serves
    figure "from the return of power until a quorum, with sshd 10 s late" "$start" "$(now)" 45
}

step_published_lists()
{
    lose_lists 'published-*-crl.pem'
}

step_lists()
{
    lose_lists '*crl.pem'
}

# lose_lists PATTERN - a power cut damages these files in the members' pki directories.
lose_lists()
{
    # shellcheck disable=SC2086 # a list of words
    cut_power $machines
    on_lists etcd-1 "$1" rm
    on_lists etcd-2 "$1" truncate --size 0
    on_lists etcd-3 "$1" shred --exact --iterations 1
    restore_power
}

# on_lists MEMBER PATTERN COMMAND... - the command fails if no file matches.
on_lists()
{
    directory=$work/$1/etc/moat/pki pattern=$2
    shift 2
    find "$directory" -name "$pattern" -print0 | xargs -0 "$@"
}

step_drop_in()
{
    start=$(now)
    on etcd-2 rm /etc/ssh/sshd_config.d/00-moat-forward.conf
    on etcd-2 systemctl reload ssh
    within 300 reports_refusal etcd-2 "$start"
    figure "until the log and the metric report the fault" "$start" "$(now)" 300
    endure_and_repair 2 etcd-2
}

step_allow_users()
{
    start=$(now)
    for host in $members; do
        echo 'AllowUsers root' >"$work/$host/etc/ssh/sshd_config.d/50-hardening.conf"
        on "$host" systemctl reload ssh
    done
    # shellcheck disable=SC2086 # a list of words
    endure_and_repair 11 $members
}

step_pam_access()
{
    start=$(now)
    echo '-:ALL EXCEPT root:ALL EXCEPT LOCAL' >>"$work/etcd-2/etc/security/access.conf"
    sed -i 's/^# *\(account *required *pam_access.so\)/\1/' "$work/etcd-2/etc/pam.d/sshd"
    endure_and_repair 11 etcd-2
}

# endure_and_repair MINUTES MEMBER... - since $start, the sshd of these members refuses new logins.
endure_and_repair()
{
    on app systemctl restart moat-listen@root
    on etcd-1 systemctl restart moat
    endure "$@"
    shift
    for faulty; do within 300 reports_refusal "$faulty" "$start"; done
    for faulty; do follow_doctor "$faulty"; done
    start=$(now)
    # After refused logins, a program may pause for as long as fail2ban remembers them.
    for host in $members; do within 780 serves "$host"; done
    figure "from the repair until all members serve" "$start" "$(now)"
    within 780 client_writes
    figure "from the repair until the client writes" "$start" "$(now)"
    for faulty; do soon says 'moat_sshd_state{state="ok"} 1' ask "$faulty" /metrics; done
    within 120 client_reaches_all
}

# reports_refusal MEMBER SINCE
reports_refusal()
{
    ask "$1" /metrics | grep '^moat_sshd_state{.*} 1$' | grep -v '"ok"' &&
        on "$1" journalctl -u moat --since "@$(($2 / 1000))" | grep sshd.check_failed
}

# The command logs in to each member. After a refused login, its error says which file to delete.
client_reaches_all()
{
    on app rm -f /root/.config/moat/ssh-refusals
    on app moat ctl endpoint health --cluster || not sleep 15 # below ufw's limit
}

# endure MINUTES MEMBER... - the client keeps trying, and the administrator runs doctor everywhere and logs in.
endure()
{
    until=$(($(now) + $(minutes "$1") * 60000))
    shift
    while [ "$(now)" -lt $until ]; do
        for host in $machines; do
            examine "$host" >"$work/$host.doctor" 2>&1 || true
            not grep -E 'moat recover|--replace|member remove' "$work/$host.doctor"
        done
        for host; do grep sshd "$work/$host.doctor"; done
        for _ in $(seq 30); do
            client_writes || true
            sleep 1
        done
        administrator_logs_in
        nobody_was_banned
    done
}

# follow_doctor MEMBER - run the command that doctor prints for the member's sshd. If a setting of the
# administrator is in the way, that command prints a second one, and asks to be repeated.
follow_doctor()
{
    examine "$1" -w json >"$work/findings" || true
    fix=$(on "$1" python3 -c 'import json, sys
print(next(f["fix"] for f in json.load(sys.stdin)["findings"] if f["id"].startswith("sshd-")))' <"$work/findings")
    on "$1" timeout 180 sh -ec "$fix" >"$work/said" 2>&1 && return
    cat "$work/said"
    exception=$(grep -A 1 'run this and repeat the command:$' "$work/said" | sed -n 2p | grep .)
    on "$1" sh -ec "$exception"
    on "$1" timeout 180 sh -ec "$fix"
}

step_revoked()
{
    add_address $prober
    for host in $members; do
        on app tar -ch -C /root/.config/moat . | on "$host" sh -ec 'mkdir /root/app; tar -x -C /root/app'
        ask "$host" /version /root/app
    done
    not sshd_refuses_client
    start=$(now)
    on etcd-1 moat pki revoke app
    for host in $members; do soon not ask "$host" /version /root/app; done
    figure "from the revocation until TLS refuses the client" "$start" "$(now)" 10
    within 180 sshd_refuses_client
    figure "from the revocation until sshd refuses the client" "$start" "$(now)" 60
    not client_writes
    endure 11
    on app moat leave --yes
    enrol_client
}

# The account has no sessions, so a login that succeeds ends with an error too.
sshd_refuses_client()
{
    says "Permission denied" ssh_to etcd-2 app -b $prober -l moat-forward -o IdentitiesOnly=yes \
        -i /root/.config/moat/key.pem || not sleep 6 # below ufw's limit
}
