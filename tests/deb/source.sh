#!/bin/sh
# shellcheck disable=SC2154 # tests/deb/run sets $work
# The job "source": installation without the package. This job compiles moat.

job()
{
    create a
    check "from a git URL: make install, make uninstall, and make unsetup takes all back" from_git
}

# What others did to this machine before and after must be the same.
state()
{
    # shellcheck disable=SC2016 # dpkg fills in the fields
    on a dpkg-query -W -f '${Package} ${Version} ${db:Status-Abbrev}\n'
    on a find /etc/apt /usr/local ! -type d
}

from_git()
{
    # git recommends patch, and unsetup keeps a package that an installed package recommends.
    install a git make patch
    git clone --quiet --bare . "$work/a/opt/moat.git"
    state >"$work/before"
    online a git clone --quiet file:///opt/moat.git /opt/checkout
    online a make -C /opt/checkout install
    on a mv /opt/checkout /opt/away
    on a sh -c 'cd /tmp && exec moat server >/dev/null 2>&1' &
    soon on a moat ctl put greeting hello
    not on a make -C /opt/away unsetup
    on a make -C /opt/away uninstall
    on a make -C /opt/away unsetup
    state | diff "$work/before" -
}
