# Functions for the scripts of both the deb and the rpm package.
# shellcheck shell=sh

# The caller defines "account NAME HOME [GROUP]". By default, an account gets a group of its own.
create_accounts()
{
    account moat /var/lib/moat
    [ -d /var/lib/moat ] || install -d -o moat -g moat -m 0700 /var/lib/moat
    account moat-backup /var/lib/moat-backup
    # The drill shares only the writer's group, because the drill gets the restore key.
    account moat-backup-drill /var/lib/moat-backup-drill moat-backup
    # Each account's client directory is in its home directory.
    for name in moat-backup moat-backup-drill; do
        [ -d /var/lib/$name ] || install -d -o $name -g moat-backup -m 0700 /var/lib/$name
    done
    account moat-ca /var/lib/moat-ca
    # Root's moat-renew@ and moat-listen@ talk to the cluster as this user.
    account moat-client /nonexistent
    # "moat hub" switches to this user when root starts it.
    account moat-hub /nonexistent
    account moat-proxy /var/lib/moat-proxy
    # Tunnels run as this user, and log in to a hub as this user. An earlier manual told
    # administrators to create it.
    getent passwd moat-tunnel >/dev/null || account moat-tunnel /var/lib/moat-tunnel
}

# An earlier package may have left the service waiting for etcd's port. An active service owns that port.
disable_beside_etcd()
{
    if [ -d /run/systemd/system ] && systemctl --quiet is-active moat.service; then return; fi
    reason=$(PATH=/usr/bin moat doctor etcd 2>&1) || [ $? != 1 ] || {
        rm -fv /etc/systemd/system/multi-user.target.wants/moat.service
        [ ! -d /run/systemd/system ] || systemctl --quiet stop moat.service || true
        echo "moat is installed, but moat.service is disabled and stopped."
        sed 's/^Error: refusing[^:]*:/This protects the etcd on this machine:/; s/^Error:/moat is/
             s, docs/, /usr/share/doc/moat/docs/,' <<END
$reason
END
    }
}

# The names of moat's units that start at boot, including template instances.
enabled_units()
{
    find /etc/systemd/system -path '*.wants/*' \
        \( -name moat.service -o -lname '*/lib/systemd/system/moat-*' \) -printf '%f\n'
}

running_services()
{
    systemctl list-units --state=active --plain --no-legend --full moat.service moat-ca.service \
        moat-backup.service moat-gateway.service moat-grpc-proxy.service moat-hub.service \
        moat-proxy.service 'moat-listen@*.service' 'moat-share@*.service' 'moat-tunnel@*.service' | cut -d ' ' -f 1
}

loaded_units()
{
    systemctl list-units --all --plain --no-legend --full moat.service moat-ca.service \
        moat-gateway.service moat-grpc-proxy.service moat-hub.service moat-proxy.service \
        'moat-backup*' 'moat-listen@*.service' 'moat-share@*.service' 'moat-tunnel@*.service' 'moat-renew*' | sed -n 's/  *loaded .*//p'
}

# The dot distinguishes the package's link in /usr/local/bin from an administrator's.
program_link=/usr/bin/./moat

# The files that the tarball's program has installed begin with INSTALL_MARK of src/setup/node/install.h.
is_self_installed()
{
    [ ! -L "$1" ] && [ -f "$1" ] && head -n 1 "$1" | grep -q '^# Installed by moat\. '
}

# The list of accounts shows where the installation is, so it comes last. A marked unit in /etc proves
# nothing, because "systemctl edit --full" copies the mark.
self_installed_files()
{
    lib=/usr/local/lib
    ! is_self_installed /etc/sysusers.d/moat.conf || lib=/etc
    for file in "$lib"/systemd/system/moat-*.d/*.conf "$lib"/systemd/*/*moat[-.]* "$lib/tmpfiles.d/moat.conf" \
        "$lib/sysusers.d/moat.conf"; do
        ! is_self_installed "$file" || echo "$file"
    done
}

# Files in /usr/local and /etc take precedence over the package's. This can be repeated after an interruption.
replace_self_installation()
{
    # Scripts and edited units may use the old path. With the manual, the program is that of "make install".
    if is_self_installed /etc/sysusers.d/moat.conf; then
        ln -sf $program_link /opt/bin/moat
        echo "moat: replaced the tarball's /opt/bin/moat with a link to /usr/bin/moat."
    elif [ ! -d /usr/local/share/doc/moat ]; then
        ln -sf $program_link /usr/local/bin/moat
        echo "moat: replaced the tarball's /usr/local/bin/moat with a link to /usr/bin/moat."
    fi
    self_installed_files | while read -r old; do
        new=${old#/usr/local/lib}
        new=/usr/lib${new#/etc}
        [ -e "$new" ] || new=${new#/usr}
        [ ! -e "$new" ] || find /etc/systemd -lname "$old" -exec ln -sf "$new" {} \;
        rm "$old"
        case $old in *.service.d/*) rmdir --ignore-fail-on-non-empty "${old%/*}" ;; esac
    done
    echo "moat: removed the files that moat had installed from the tarball. Enabled units stay enabled."
}

remove_program_link()
{
    for link in /usr/local/bin/moat /opt/bin/moat; do
        [ "$(readlink $link)" != $program_link ] || rm $link || true
    done
}

warn_of_other_installation()
{
    for file in /usr/local/bin/moat /usr/local/lib/systemd/*/moat[-.]*; do
        if [ -f "$file" ] && [ "$(readlink -f "$file")" != /usr/bin/moat ]; then
            echo "moat: warning: $file overrides the package. Remove it, or run \"make uninstall\"." >&2
        fi
    done
}

# Removing the tarball's installation disables a member's units, and its certificates would then expire.
warn_of_disabled_member()
{
    if [ -e /etc/moat/setup.json ] && [ ! -L /etc/systemd/system/timers.target.wants/moat-renew@root.timer ]; then
        wanted="moat moat-renew@root.timer"
        # The service cannot use a CA that has a passphrase.
        ! grep -rqsE 'BEGIN (EC |RSA )?PRIVATE' /var/lib/moat-ca/ca || wanted="$wanted moat-ca"
        echo "moat: warning: some of this member's units are disabled. Run: systemctl enable --now $wanted" >&2
    fi
}
