#!/bin/sh
# shellcheck disable=SC2154 # the caller sets $work
# The job "etcd": the packages on a machine with Debian's etcd. tests/dist/packages also runs it for rpm.
format=deb
howto=docs/howto/migrate-from-etcd.md
refusal="refusing to start an empty store in place of etcd: etcd has data in /var/lib/etcd/default"
reason="This protects the etcd on this machine: etcd has data in /var/lib/etcd/default"

job()
{
    create a
    check "$format: beside etcd, the service is neither enabled nor started, and the package says why" beside
    check "$format: moat-etcd leaves etcd installed and running" keeps_etcd
    check "$format: when etcd has stopped, neither the service nor moat init starts an empty store" stopped
    check "$format: nor does a boot, after the presets have enabled the service" booted
    check "$format: the service starts empty if the operator asks for that" deliberate
    check "$format: with etcd's data, the service starts, and the masked etcd does not" migrated
    check "$format: moat-etcd installs once etcd is removed, and etcd's data remains" replaced_etcd
    check "$format: an upgrade does not mistake the running service for etcd" own_port
    remove_machines
    create a
    check "$format: the how-to swaps etcd.service for moat, and moat.service stays off" swapped
    check "$format: upgrades of etcd's and moat's packages keep moat in etcd's place" still_swapped
    check "$format: while the takeover is held, etcd comes back with moat's writes" swapped_back
    check "$format: without the hold, moat takes over, and serves after a reboot" taken_over
    check "$format: an upgrade of a switched member asks only for a restart of etcd.service" upgraded
    check "$format: moat recover finds the switched member's service, account and data" recovered
    check "$format: after the takeover, etcd does not start, and moat starts again" locked_out
    [ $format != deb ] || check "deb: moat-etcd upgrades from, and downgrades to, a version without diversions" earlier
}

# add PACKAGE - install or upgrade to a package in /opt of the machine a.
add()
{
    case $format in
    deb) install a "/opt/$1.deb" ;;
    rpm) on a rpm --upgrade "/opt/$1.rpm" ;;
    esac
}

has_greeting()
{
    [ "$(on a moat ctl get --print-value-only greeting)" = hello ]
}

# The service neither runs nor waits for its next attempt.
is_down()
{
    on a systemctl is-active moat | grep -x -e inactive -e failed
}

beside()
{
    install a etcd-server etcd-client
    said=$(add moat 2>&1)
    says "$reason" echo "$said"
    says "moat is installed, but moat.service is disabled" echo "$said"
    not says Error echo "$said"
    not says '\n' printf %s "$said"
    on a test -f "$(echo "$said" | grep -o '/usr/[^ ]*etcd.md')"
    says disabled on a systemctl is-enabled moat
    is_down
    on a moat ctl put greeting hello
    on a moat ctl snapshot save /root/etcd.db
}

keeps_etcd()
{
    before=$(pid a etcd)
    if [ $format = deb ]; then
        says "going back needs a snapshot" add moat-etcd
        online a apt-get -qq -y remove moat-etcd
    else
        says "would replace the etcd server" add moat-etcd
    fi
    [ "$(pid a etcd)" = "$before" ]
    not on a test -L /usr/bin/etcd
    on a systemctl restart etcd
    has_greeting
}

stopped()
{
    on a systemctl disable --now etcd
    not on a systemctl start moat
    soon says "$refusal" on a journalctl -u moat
    soon is_down
    says "$refusal" on a moat init --members 1
    not on a test -e /var/lib/moat/moat
}

booted()
{
    on a systemctl preset moat
    on a systemctl is-enabled moat
    shut_down a
    switch_on a
    soon is_down
    not on a test -e /var/lib/moat/moat
    on a systemctl start etcd
    has_greeting
}

deliberate()
{
    on a systemctl stop etcd
    on a moat doctor etcd 2>&1 | sed -n 's/.* run: //p' | on a sh -e
    on a systemctl is-active moat
    on a rm /etc/moat/ignore-etcd
    not on a systemctl restart moat
    on a systemctl disable moat
}

migrated()
{
    on a cp /lib/systemd/system/etcd.service /etc/systemd/system
    sed -n '/^ *systemctl disable --now etcd$/,/mask etcd$/p' $howto | on a sh -e
    on a mv /var/lib/moat/moat /var/lib/moat/moat.old
    on a moat import --snapshot /root/etcd.db --data-dir /var/lib/moat
    on a chown -R moat: /var/lib/moat/moat
    on a systemctl enable --now moat
    add next
    has_greeting
    on a systemctl stop moat
    not on a systemctl start etcd
    shut_down a
    switch_on a
    has_greeting
}

replaced_etcd()
{
    online a apt-get -qq -y remove etcd-server etcd-client
    add moat-etcd
    [ "$(on a readlink -f /usr/bin/etcd)" = /usr/bin/moat ]
    on a test -s /var/lib/etcd/default/member/snap/db
    has_greeting
}

# The check cannot see the data, which is mounted only for the service.
own_port()
{
    on a systemctl stop moat
    on a sh -ec 'rm -r /var/lib/etcd; mkdir /srv/data /etc/systemd/system/moat.service.d
        sed -i "s,^data-dir:.*,data-dir: /srv/data," /etc/moat/moat.yaml'
    printf '[Service]\nBindPaths=/var/lib/moat:/srv/data\n' | on a tee /etc/systemd/system/moat.service.d/a.conf
    on a systemctl daemon-reload
    on a systemctl start moat
    case $format in
    deb) on a dpkg --install /opt/next.deb ;;
    rpm) on a rpm --upgrade --replacepkgs /opt/next.rpm ;;
    esac
    on a systemctl is-enabled moat
    has_greeting
}

runs_moat()
{
    on a test "/proc/$(pid a etcd)/exe" -ef /usr/bin/moat
}

swap()
{
    case $format in
    deb) online a env -C /opt sh -ec "$(block migrate-from-etcd "Swap each member" 1 | sed 's/_\*//g')" ;;
    rpm) example "### rpm or tarball" $howto | on a sh -e ;;
    esac
    runs_moat
    on a test /usr/bin/etcdctl -ef /usr/bin/moat
    has_greeting
}

swap_back()
{
    case $format in
    deb) online a sh -ec "$(block migrate-from-etcd "Put etcd back before the takeover" 1)" ;;
    rpm) example "An update of etcd's package" $howto | on a sh -e ;;
    esac
}

swapped()
{
    echo 'APT::Get::Assume-Yes "true";' | on a tee /etc/apt/apt.conf.d/yes
    install a etcd-server etcd-client
    on a etcdctl put greeting hello
    add moat
    says "can be switched" on a sh -ec "$(block migrate-from-etcd Prepare 3)"
    for step in 4 5; do on a sh -ec "$(block migrate-from-etcd Prepare $step)"; done
    echo MOAT_HOLD_TAKEOVER=true | on a tee -a /etc/default/etcd
    swap
    for step in 2 3; do soon on a sh -ec "$(block migrate-from-etcd "Swap each member" $step)"; done
    [ "$(on a systemctl show -P TimeoutStartUSec etcd)" = infinity ]
    on a etcdctl put writer moat
    is_down
}

still_swapped()
{
    [ $format != deb ] || on a dpkg --install /opt/moat-etcd.deb /opt/moat.deb
    install a --reinstall etcd-server etcd-client
    runs_moat
    has_greeting
    is_down
}

swapped_back()
{
    swap_back
    not runs_moat
    not says /usr/bin on a dpkg --verify etcd-server etcd-client
    not says moat on a dpkg-divert --list
    says moat on a etcdctl get writer
}

taken_over()
{
    on a sed -i /MOAT_HOLD_TAKEOVER/d /etc/default/etcd
    swap
    soon says switch.finished on a journalctl -u etcd
    on a rm -r /var/lib/etcd/default/etcd-backup
    shut_down a
    switch_on a
    has_greeting
    is_down
    not says error: on a moat doctor
}

upgraded()
{
    case $format in
    deb) said=$(on a dpkg --install /opt/moat.deb 2>&1) ;;
    rpm) said=$(on a rpm --upgrade --replacepkgs /opt/moat.rpm 2>&1) ;;
    esac
    not says refusing echo "$said"
    not says "enable --now" echo "$said"
    before=$(pid a etcd)
    echo "$said" | sed -n 's/.* at a time: //p' | on a sh -e
    restarted a etcd "$before"
    runs_moat
    is_down
}

recovered()
{
    on a moat ctl member add other --peer-urls http://localhost:12380
    not on a moat ctl --command-timeout 1s put lost quorum
    on a env -C /root sh -ec "$(block replace-a-member "Compare several survivors" 1)"
    not on a systemctl is-active etcd
    says "The most up-to-date member is" on a moat recover compare /root/etcd-1.report
    take=$(block replace-a-member "Recover from the loss of a quorum" 1 | sed '/^systemctl /s/moat/etcd/')
    on a sh -ec "$take"
    has_greeting
    [ -z "$(on a find /var/lib/etcd ! -user etcd)" ]
}

locked_out()
{
    not swap_back
    not on a systemctl start moat
    swap
}

# Version 0.3.0 had the same links, but no scripts, and replaced etcd's packages.
earlier()
{
    online a apt-get -qq remove etcd-server etcd-client
    on a sh -ec 'cd /opt; dpkg-deb -R moat-etcd.deb old; rm old/DEBIAN/p*
        sed -i "s/^Version: .*/Version: 0.3.0-1/" old/DEBIAN/control; dpkg-deb -b old; dpkg --install old.deb'
    not says moat on a dpkg-divert --list
    add moat-etcd
    on a test /usr/bin/etcd -ef /usr/bin/moat
    online a apt-get -qq remove moat-etcd
    [ -z "$(on a find /usr/bin -name 'etcd*')" ]
}
