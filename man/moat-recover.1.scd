moat-recover(1)

# NAME

moat-recover - recover a cluster that has permanently lost its quorum

# SYNOPSIS

*moat recover* *report*|*compare*|*take* [_OPTION_ ...]

# DESCRIPTION

Stop all surviving members, run *report* on each, and *compare* the reports. Run *take* on the member with
the newest data, and add the others as new members.

# COMMANDS

*recover report* *--data-dir* _DIR_ [*--wal-dir* _DIR_] [*-w* json]
	Print a stopped member's identity, member list, log position and last change time, without modifying
	data.

*recover compare* _FILE_ ... [*--write-out* json]
	Print which member's JSON report shows the newest data, what the others lack, when the quorum was
	lost, and whether the survivors still form a quorum.

*recover take* *--data-dir* _DIR_ [*--wal-dir* _DIR_] [*--yes*] [*--anyway*] [_FILE_ ...]
	Turn this member into a new single-member cluster, keeping its data. Members of the old cluster shut down
	when they contact the recovered member. Without *--anyway*, *take* fails if the reports show newer data
	elsewhere or a surviving quorum. *--yes* skips the confirmation. If *take* is interrupted, run it again.

	*take* prints a command for each other member: *moat invite --replace* if *moat init* or *moat join* has set up this
	member, and otherwise *moat ctl member add*.

# SEE ALSO

*moat*(1), docs/howto/replace-a-member.md
