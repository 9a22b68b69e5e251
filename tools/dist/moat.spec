# The rpm packages. tools/dist/packages takes their files and descriptions from the deb packages.
# The scripts do what those of the debs do, and use no distribution's macros.

# Formats that rpm 4.14 (RHEL 8, SLE 15) reads, also in FIPS mode: xz and SHA-256.
%define _binary_payload w6.xzdio
%define _binary_filedigest_algorithm 8
# Package the files unchanged.
%define __os_install_post %{nil}
%define _build_id_links none
%define debug_package %{nil}

Name: moat
Version: %{getenv:MOAT_PACKAGE_VERSION}
Release: 1
Summary: %(cat moat.summary)
License: %(cat moat.licence)
AutoReqProv: no
Requires(post): /usr/sbin/useradd coreutils findutils
Requires(preun): coreutils findutils sed
Recommends: ca-certificates

%description
%include moat.description

%package etcd
Summary: %(cat moat-etcd.summary)
License: Apache-2.0
BuildArch: noarch
Requires: moat >= %{version}-%{release}
# Not Obsoletes, which would remove a running etcd.
Conflicts: etcd etcdctl etcdutl

%description etcd
%include moat-etcd.description

%package cfssl
Summary: %(cat moat-cfssl.summary)
License: Apache-2.0
BuildArch: noarch
Requires: moat >= %{version}-%{release}
Conflicts: cfssl golang-github-cloudflare-cfssl

%description cfssl
%include moat-cfssl.description

%install
cp -a %{_topdir}/debian/moat/. %{_topdir}/debian/moat-etcd/. %{_topdir}/debian/moat-cfssl/. %{buildroot}

# $1 is the number of versions that are installed after the step.
%post
%include functions.sh

account()
{
    getent passwd "$1" >/dev/null && return
    groupadd --system --force "${3:-$1}"
    useradd --system --gid "${3:-$1}" --no-create-home --home-dir "$2" --shell /sbin/nologin "$1"
}

set -e
[ "$1" != 1 ] || warn_of_disabled_member
# Replacing the tarball's installation is an upgrade, so it enables and starts nothing.
if [ -n "$(self_installed_files)" ]; then
    replace_self_installation
    set -- 2
fi
warn_of_other_installation
# Only the first installation enables the server.
if [ "$1" = 1 ] && [ ! -d /var/lib/moat ]; then
    mkdir -p /etc/systemd/system/multi-user.target.wants
    ln -sf /usr/lib/systemd/system/moat.service /etc/systemd/system/multi-user.target.wants
fi
create_accounts
disable_beside_etcd
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
    if [ "$1" = 1 ]; then
        enabled_units | xargs -r -d '\n' systemctl start || true
    else
        running_services | xargs -r -d '\n' systemctl try-restart || true
    fi
fi

%preun
%include functions.sh

[ "$1" != 0 ] || remove_program_link
# As after "apt remove", the links that enable units remain, so that a later installation starts the same units.
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    loaded_units | xargs -r -d '\n' systemctl stop || true
fi

%postun
%include sshd.sh

[ "$1" = 0 ] || exit 0
remove_ssh_account
# rpm has renamed the edited files. A later installation would serve the data with default settings.
for saved in /etc/moat/*.rpmsave /etc/moat/*/*.rpmsave; do
    file=${saved%%.rpmsave}
    if [ -e "$saved" ] && [ ! -e "$file" ]; then
        mv "$saved" "$file" && echo "moat: keeping $file under its own name."
    fi
done
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true

%pre etcd
# rpm has no diversions, so an overwritten etcd could not be put back.
if [ -e /usr/bin/etcd ] && [ "$(basename "$(readlink -f /usr/bin/etcd)")" != moat ]; then
    echo "moat-etcd was not installed, because it would replace the etcd server /usr/bin/etcd." >&2
    echo "Switch without this package: see /usr/share/doc/moat/docs/howto/migrate-from-etcd.md." >&2
    exit 1
fi

%files -f %{_topdir}/moat.files

%files etcd -f %{_topdir}/moat-etcd.files

%files cfssl -f %{_topdir}/moat-cfssl.files
