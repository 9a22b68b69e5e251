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

	With *--skip-hash-check*, _FILE_ may be a stopped member's database file (moat/db in the data directory). Restoring
	a member's database file also replays the writes that are only in the member's write-ahead log (WAL), unless you
	have renamed the database file. If the member used *--wal-dir*, name its WAL with *--from-wal-dir* _DIR_. To restore
	several members, restore each from the same database and the same WAL. As in etcdutl, the command raises the
	revision only if you give *--bump-revision*.

	With *--salvage*, the command accepts a damaged database or WAL, and _FILE_ may have any name. It restores the
	intact rows of the database, and replays the intact WAL entries. If one version of a key is lost, that key's earlier
	versions are dropped too. If authentication was enabled, it stays enabled. However, if no user with the role root
	survives, the command disables authentication and prints a warning. *--salvage* raises the revision by 1,000,000,000
	and compacts the history, so that no client sees a revision twice. To keep the revision and the history, give
	*--bump-revision 0*.

	*--salvage* lists the losses in output lines that begin with *lost:* and *doubtful:*. If the condition of a
	transaction in the WAL tests a lost key, the transaction is dropped, and every key that it may have written is
	reported as lost. The remaining conditional transactions are replayed. If any data is lost, these transactions are
	reported as doubtful, because their conditions may depend on the lost data.

*hashkv* _FILE_ [*--rev* _N_]
	Print the hash of the key history in a snapshot, or in a stopped member's database file (moat/db).

*defrag* *--data-dir* _DIR_
	Shrink a stopped member's database.

*migrate* *--data-dir* _DIR_ *--target-version* _X.Y_
	Check the data directory without changing it. moat's data needs no migration.

*completion* _SHELL_, *version*
	Print a completion script, or the version.

Only *defrag* changes its input; the other commands also work on a read-only file system.

# SEE ALSO

*moat*(1), docs/howto/backup-and-restore.md
