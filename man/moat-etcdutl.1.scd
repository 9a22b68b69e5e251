moat-etcdutl(1)

# NAME

moat-etcdutl - work on snapshots and stopped members

# SYNOPSIS

*moat etcdutl* _COMMAND_ [*-w* simple|json|table|fields] [_OPTION_ ...]

# COMMANDS

*snapshot status* _FILE_
	Print a snapshot's hash, revision, key count and size.

*snapshot restore* _FILE_ *--data-dir* _DIR_
	Create a data directory from a snapshot. *--help* lists etcdutl's options.

	With *--salvage*, _FILE_ is a damaged moat/db, which stays unchanged. Its intact rows are restored, except a key's versions before a lost one, and
	lost or doubtful data is listed. Writes that are only in the WAL are not included. Authentication stays enabled unless a warning says otherwise.

*hashkv* _FILE_ [*--rev* _N_]
	Print the hash of the key history in a snapshot, or in a stopped member's moat/db.

*defrag* *--data-dir* _DIR_
	Shrink a stopped member's database.

*migrate* *--data-dir* _DIR_ *--target-version* _X.Y_
	Check the data directory without changing it. moat's data needs no migration.

*completion* _SHELL_, *version*
	Print a completion script, or the version.

# SEE ALSO

*moat*(1), docs/howto/backup-and-restore.md
