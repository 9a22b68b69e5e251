# At a first installation, dpkg offers to replace each configuration file that already exists, and fails
# without a terminal. To keep these files, preinst renames them, and postinst or postrm renames them back.
# shellcheck shell=sh

# rename_conffiles OLD_SUFFIX NEW_SUFFIX
rename_conffiles()
{
    conffiles="#CONFFILES#"
    for name in $conffiles; do
        file=${DPKG_ROOT:-}/etc/moat/$name
        [ ! -e "$file$1" ] || mv -f "$file$1" "$file$2"
    done
}
