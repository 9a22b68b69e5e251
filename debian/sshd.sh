# Removes what "moat init --ssh" added to sshd, in the same order as "moat leave" (src/setup/sshd).
# shellcheck shell=sh

remove_sshd_file()
{
    grep -qs '^# Written by moat for the member in ' "$1" && rm "$1"
}

# end_ssh_sessions UID - a container may use the same user ID for another account.
end_ssh_sessions()
{
    grep -ls "^Uid:[[:space:]]$1[[:space:]]" /proc/[0-9]*/status | while IFS=/ read -r _ _ pid _; do
        if grep -qs '^sshd[a-z-]*: moat-forward' "/proc/$pid/cmdline" &&
            [ "$(stat -c %i "/proc/$pid/net/tcp")" = "$(stat -c %i /proc/self/net/tcp)" ]; then
            kill -KILL "$pid" || true
        fi
    done
}

remove_ssh_account()
{
    remove_sshd_file /etc/ssh/moat-forward-keys.sh || true
    if [ "$(getent passwd moat-forward | cut -d : -f 6)" = /nonexistent/moat-forward ]; then
        end_ssh_sessions "$(id -u moat-forward)"
        # The restrictions stay for as long as the account exists.
        userdel --force moat-forward || return 0
        groupdel moat-forward 2>/dev/null || true
    fi
    remove_sshd_file /etc/ssh/sshd_config.d/00-moat-forward.conf || return 0
    echo "moat: removed the account moat-forward and its settings for sshd."
}
