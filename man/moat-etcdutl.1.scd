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

	With *--skip-hash-check*, _FILE_ may be a stopped member's moat/db. The writes that are only in its write-ahead log (WAL) are replayed, unless
	the file was renamed. *--from-wal-dir* _DIR_ names the WAL of a server that used *--wal-dir*. To restore several members, give each the same database
	and the same WAL. As in etcdutl, only *--bump-revision* raises the revision.

	With *--salvage*, the database and its WAL may be damaged, and _FILE_ may have any name. The intact rows are restored, except a key's versions before a lost one,
	and the intact WAL entries are replayed. Authentication stays enabled unless a warning says otherwise. The revision is raised by 1,000,000,000 and the history
	is compacted, so that no client sees a revision twice; *--bump-revision 0* keeps the revision and the history.

	Lines that begin with *lost:* and *doubtful:* list the losses. A transaction that compares a lost key is dropped, and the keys that it may have written count as lost.
	After a loss, every other transaction with a comparison is replayed and listed as doubtful, because the lost data may have belonged to any key.

*hashkv* _FILE_ [*--rev* _N_]
	Print the hash of the key history in a snapshot, or in a stopped member's moat/db.

*defrag* *--data-dir* _DIR_
	Shrink a stopped member's database.

*migrate* *--data-dir* _DIR_ *--target-version* _X.Y_
	Check the data directory without changing it. moat's data needs no migration.

*completion* _SHELL_, *version*
	Print a completion script, or the version.

Only *defrag* changes its input. The other commands also work on a read-only file system.

# SEE ALSO

*moat*(1), docs/howto/backup-and-restore.md
