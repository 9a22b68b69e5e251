moat-audit(1)

# NAME

moat-audit - show, verify and compare a server's audit log of changes

# SYNOPSIS

*moat audit show* [_FILE_ ...] [*--key* _PATTERN_] [*--user* _NAME_] [*--since* _TIME_] [*--until* _TIME_] [*--follow*]++
*moat audit verify* [_FILE_ ...]++
*moat audit compare* _FILE_ _FILE_ ... [*--since* _TIME_] [*--until* _TIME_]

# DESCRIPTION

With *--audit-log* _FILE_ (*moat-server*(8)), each member appends a line to _FILE_ for each audited change that it
applies: the time, Raft index, revision, user, operation, key and size of the value. A line never contains a value, a
password or a token. *moat audit* reads these files, and needs no running server.

The default _FILE_ is $ETCD\_AUDIT\_LOG, or else /var/log/moat/audit.log; *-* is standard input. If you name one log,
its rotated files in the same directory are read too, such as audit.log.1 and audit.log-20260105.gz. If you give *show*
or *verify* several files, exactly those are read, oldest first. Compressed files need *gzip*, *bzip2*, *xz* or *zstd*.

Each command accepts *-w json*. For the SSH hub's audit log, see *moat-hub*(8).

# WHAT IS LOGGED

*audit: true* in the access file (*moat-access.yaml*(5)) audits one user. At the top of the file, it audits everybody,
including root and callers without a user. The server logs *audit.nobody_audited* at startup if nobody is audited.

For audited users
	Puts, deletes, the executed operations of transactions, locks and elections, lease grants and revocations,
	compactions and v2 writes. A range delete is one line, with the number of deleted keys. If a bound of the range is
	longer than 1024 bytes, the line has a slightly wider range, and *detail=widened*.

For the leases of audited users
	The revocation or expiry, and one line for each key that it deletes. If anybody is audited, the expiry of a v2 key,
	and of a lease without an owner, is logged too.

Always
	Changes of users, roles, authentication, members, alarms, the feature level, limits and who is audited.

Reads, logins, lease renewals, failed requests and requests that change nothing are not logged. While authentication is
disabled, changes have no user. The time is the member's own, when it wrote the line: after an outage, that is later than
the request.

# COMMANDS

*audit show*
	Print one line for each change: the time, the user (*-* if there is none), the operation, and then the key and other
	fields. Text with spaces, control characters or invalid UTF-8 is quoted, with escapes such as *\\n* and *\\xff*.
	With *-w json*, print one JSON object on each line; a field that is not plain text is in base64, under a name such as
	*key_base64*. Lines that fail verification are reported on standard error, as are gaps that a search may have missed.

	*--key* _PATTERN_ selects a key, or a prefix if _PATTERN_ ends with *\**. It also selects range deletes that covered the
	key, whether or not the key existed. *--user* _NAME_ selects a user, or with *-* the changes without a user. Both accept
	the quoted form that *show* prints, in which a *\** is an ordinary character.

	*--since* _TIME_ and *--until* _TIME_ accept a time in UTC, such as 2026-01-05T09:30, or a duration before now, such as 2h.
	A time of day, such as 09:30, is in UTC and within the last 24 hours; the command prints the time that it understood.

	*--follow* then prints each new change, also after the log is rotated.

*audit verify*
	Check the hash chain, the order of the lines, and that each rotated file continues the previous one. Print the file and
	line number of each bad line (at most 20), the gaps, and the last hash. The chain has no secret: whoever can write the
	file can recompute the chain, or remove the last lines. To detect that, use *compare*.

*audit compare*
	Verify the logs of two or more members, and compare them change by change. A line that was changed, removed or inserted
	on one member is a difference, even if the chain was recomputed. Times are not compared.

	If a log begins later than another, ends earlier or has a gap line, the changes that it lacks are listed as *not compared*,
	and the exit status is 3. Lag, a snapshot or rotation can be the cause, but so can a forger, and the files do not show
	which. The same applies if the lines before a restore are not the same in all logs.

	*--since* _TIME_ and *--until* _TIME_ accept such missing changes outside a period, by their time in the logs that have
	them. Use *--until 1m* while clients are writing, and *--since* to skip a gap that you have explained. Differences are
	reported outside the period too.

# GAPS

A line with the operation *gap* says that the log may lack changes up to the line's index. Its reason is one of:

*snapshot*
	The member lagged and installed a snapshot. The other members' logs have the changes.

*not-enabled*
	The member ran without *--audit-log*, or with another file.

*file-changed*
	The file was shortened or replaced.

*restore*
	The cluster was restored from a snapshot, and the indexes begin again.

*other-data*, *other-member*
	The data directory was replaced, or the earlier lines were written by another member or cluster.

# ROTATION

Rename the file. The server creates a new file at the next change or at SIGHUP, and links its first line to the last line
of the old file. With logrotate, use *nocreate* and *delaycompress*. *copytruncate* also works, but loses the lines that
are written between the copy and the truncation; *verify* reports such a loss.

# FAILURES

A crash or power failure neither loses nor doubles a line: at the next start, the member writes the missing lines from
its WAL.

If the file cannot be written, for example on a full disk, the member logs the cause and exits with status 1, and does not
start until the file can be written. It then writes the missing lines. To keep a full data disk from stopping a member,
put the audit log on another file system.

Any audited user who can write or grant leases can make the log grow, and compaction does not shrink it. A line takes about
200 bytes plus the key. Give untrusted users *writes* and *write-bytes* limits (*moat-access.yaml*(5)), and rotate the log by size.

# EXIT STATUS

0 if the logs are intact. 1 if a line fails verification, or the logs differ. 2 if a file cannot be read, is empty or is
not an audit log, if the logs have no change in common, or for a usage error. 3 if *compare* finds no difference, but a log
lacks changes that another log has.

# EXAMPLES

```
moat audit show --key /service/pg/leader --since 2d
moat audit show --user patroni --follow -w json
moat audit compare --until 1m audit.log <(ssh root@etcd-2 cat /var/log/moat/audit.log)
```

# SEE ALSO

*moat-server*(8), *moat-access*(1), docs/howto/audit.md, docs/internals/formats/server-audit.md
