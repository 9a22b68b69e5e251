moat-recover(1)

# NAME

moat-recover - recover a cluster that has permanently lost its quorum

# SYNOPSIS

*moat recover* *report*|*compare*|*take* [_OPTION_ ...]

# DESCRIPTION

Run *report --stop* on every member that still has its disk, and *compare* the reports. Run *take* on the member with
the newest data, and add the others as new members.

An acknowledged write is on the disks of a quorum, but perhaps not on the disk of the member that answered.
Do not choose a member for *take* or *--force-new-cluster* because clients used it; compare the reports.

*report* and *take* find this machine's member as *moat-doctor*(1) does, including one that runs as etcd.service. They need
*--data-dir* only if no service or usual configuration names the directory, or if the machine has several members. If root
runs them, they switch to the account that owns the data. They refuse if a directory or link on the way to the data belongs to an
account other than that owner, root or the user who ran *sudo*, because that account could redirect them to other files.

# COMMANDS

*recover report* [*--data-dir* _DIR_] [*--wal-dir* _DIR_] [*--stop*] [*-w* json]
	Print a stopped member's identity, member list, log position and last change time, without modifying
	data. *--stop* first stops the member's systemd service.

*recover compare* _FILE_ ... [*--moved*] [*--write-out* json]
	Print which member's JSON report shows the newest data, what the others lack, when the quorum was
	lost, and whether the survivors still form a quorum. If they do not, or if *--moved* says that their addresses have
	changed, print the *take* command.

*recover take* [*--data-dir* _DIR_] [*--wal-dir* _DIR_] [*--yes*] [*--moved*] [*--anyway*] [*--keep-revision*] [_FILE_ ...]
	Turn this member into a new single-member cluster, keeping its data. Members of the old cluster shut down
	when they contact the recovered member. Without *--anyway*, *take* fails if the reports show newer data
	elsewhere or a surviving quorum. *--moved* permits only the latter. *--yes* skips the confirmation.
	If *take* is interrupted, run it again.

	Unless the reports prove that this member has every acknowledged write, *take* raises the revision by 1,000,000,000 and compacts the history,
	so that no client sees a revision twice. Watchers must then list their keys again. *--keep-revision* prevents this.

	*take* prints the command that starts the member, and one for each other member: *moat invite --replace* if *moat init* or *moat join* has set up this
	member, and otherwise *moat ctl member add*.

# SEE ALSO

*moat*(1), docs/howto/replace-a-member.md
