#!/bin/sh
# The job "etcd": the packages on a machine with Debian's etcd. tests/dist/packages also runs it for rpm.
format=deb
refusal="refusing to start an empty store in place of etcd: etcd has data in /var/lib/etcd/default"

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
    says "$refusal" echo "$said"
    says "moat is installed, but moat.service is disabled" echo "$said"
    not says Error echo "$said"
    on a test -f "$(echo "$said" | grep -o '/usr/[^ ]*etcd.md')"
    says disabled on a systemctl is-enabled moat
    is_down
    on a moat ctl put greeting hello
    on a moat ctl snapshot save /root/etcd.db
}

keeps_etcd()
{
    before=$(pid a etcd)
    says "would replace the etcd server" add moat-etcd
    [ "$(pid a etcd)" = "$before" ]
    not on a test -L /usr/bin/etcd
    install a etcd-client # as the message advises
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
    sed -n '/ UNIT=/p; /"systemctl disable --now etcd/,/mask etcd"/p' docs/howto/migrate-from-etcd.md |
        sed 's/ssh [^ ]*/sh -c/' | on a sh -e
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
