moat-backup(1)

# NAME

moat-backup - back up a cluster continuously to S3 or a directory, and restore any revision

# SYNOPSIS

*moat backup init* _URL_ [*--key* _FILE_] [*--recipient* _KEY_]... [*--plaintext*] [_options_]++
*moat backup run* [*--every* _DURATION_] [*--base-every* _DURATION_] [*--keep* _DURATION_] [*--no-prune*] [*--once*]++
*moat backup status* [*--max-age* _DURATION_] [*--verify*]++
*moat backup log* *--key* _FILE_ [*--prefix* _PREFIX_] [*--since* _TIME_] [*--until* _TIME_] [*--values*]++
*moat backup restore* *--key* _FILE_ [*--revision* _N_ | *--time* _TIME_] *--out* _FILE_ | *--data-dir* _DIR_++
*moat backup restore* *--key* _FILE_ [*--revision* _N_ | *--time* _TIME_] *--prefix* _PREFIX_ *--to-cluster*++
*moat backup drill* *--key* _FILE_++
*moat backup prune* [*--keep* _DURATION_] [*--dry-run*]++
*moat backup forget* _URL_|_ID_

# DESCRIPTION

*moat backup* copies every revision of a moat or etcd cluster to an S3 bucket or a directory, and restores the cluster, or
some of its keys, to any of these revisions. The copy is compressed with zstd, encrypted in the age format, and signed.

The _writer_ (*moat backup run*) is an ordinary client of the cluster. It uploads a full snapshot, called a _base_, once a
day, and the new revisions, called a _log_, every 10 seconds. A _timeline_ is one unbroken history of bases and logs. A
_drill_ proves that the backup can be restored.

_URL_ is *s3://*_BUCKET_*/*_PREFIX_, *file:///*_DIR_ or _DIR_. Each cluster needs its own _URL_.

# COMMANDS

*backup init*
	Create a backup, its settings and its restore key.

*backup run*
	Run the writer.

*backup status*
	Show what can be restored.

*backup log*
	List the changes in the backup.

*backup restore*
	Restore a revision, or put keys back into a running cluster.

*backup drill*
	Restore the newest revision, and compare it with the cluster.

*backup prune*
	Delete old objects.

*backup forget*
	Remove a retired backup from the members' reports.

# INIT

*init* puts, lists, reads and deletes a test object at _URL_, creates the backup, and writes two files with mode 0600 to
the current directory, or to the directory of *--config*. It creates a missing directory, but no bucket. It never
overwrites a file or a backup.

_backup.yaml_
	The writer's settings (*moat-backup.yaml*(5)), including the options that *init* was given. Nothing in it decrypts.

_restore.key_
	The key that decrypts the backup and verifies its signatures. *Without it, the backup cannot be restored.* Keep a copy
	away from the cluster and from the bucket. The writer does not need it.

If connection options or *ETCDCTL\_* variables are given, *init* stores them, tries them, and warns if the cluster does not
answer, or if the user may not read all keys or take snapshots. A malformed address or an unusable certificate file is an error.
A password is stored in a third file, _backup.password_, unless it comes from
*--password-file*. The bucket's credentials are never stored.

*--key* _FILE_
	Use this key instead of a new one; a key from *age-keygen*(1) works too. If _URL_ already holds the backup of this key,
	*init* writes _backup.yaml_ again, and replaces the object _moat-backup_ if that is missing.

*--recipient* _KEY_
	Also encrypt for this age public key (*age1*...), up to 15 times. The matching secret key works with *age*(1), and as
	*--key* of *log* and *restore* together with _backup.yaml_.

*--plaintext*
	Do not encrypt. Whoever can read the bucket can then read all keys and values. Objects are still signed. The choice is
	recorded in the backup and cannot be changed later.

*--every*, *--base-every*, *--keep*, *--no-prune*, *--listen-metrics-urls*
	Store these options of *run*.

# RUN

*run* is the writer. It uploads a base if the backup needs one, and then watches all keys and uploads every revision. It logs
to standard error, and notifies systemd when it is ready. With several endpoints, it prefers a follower, and changes to another
member after 2 seconds without an answer, or after a failed snapshot. It cannot follow a learner, and skips an endpoint that
is one.

*--every* _DURATION_
	Upload new revisions this often (default 10s). If the cluster is lost, the backup lacks at most the writes of this
	interval and of one upload. Uploading a base does not delay the logs.

*--base-every* _DURATION_
	Upload a base this often (default 24h). A restore reads one base and the logs after it.

*--keep* _DURATION_, *--no-prune*
	The writer prunes as *prune* does, at least once an hour (default 14d). With *--no-prune*, it needs no permission to
	delete.

*--once*
	Exit as soon as the backup has everything that the cluster had at the start, for example in a cron job. A failure that
	lasts for half of *--command-timeout* ends the command with status 1.

*--listen-metrics-urls* _URL_,...
	Serve */metrics* and */health* at these *http://* or *unix://* URLs, without authentication.

*--log-level* _LEVEL_, *--log-format* _FORMAT_
	As in *moat-server*(8). The level *debug* logs each uploaded log and mark.

While the cluster is idle, the writer uploads a small _mark_ instead of a log, so that *status* can tell an idle cluster from a
stopped writer. From moat, it also uploads users, roles, leases and the v2 store within a minute of a change or of a
base. From etcd, only the bases have users and roles.

On SIGTERM or SIGINT, the writer uploads the cluster's last revisions for up to 10 seconds, or until a second signal. The exit
status is 1 if it has received revisions that it could not upload.

## Failures

Wrong settings, keys, credentials or permissions at the start end the writer with status 2. After any other failure, the writer
logs *backup.failed* with the cause, keeps trying, and logs *backup.recovered* when it succeeds. If the backup already has a
base, a missing right to take snapshots is such a failure; with etcd, it appears only when the next base is due.

The bucket is slow, full or unreachable
	The writer holds up to 8 MiB of compressed revisions, and then stops reading. It catches up when the bucket works again.

All members have moved to other addresses
	Run *runuser -u* _ACCOUNT_ *-- moat join --renew --endpoints* _URL_ for the accounts *moat-backup* and *moat-backup-drill*,
	and restart the writer. If _backup.yaml_ has *endpoints*, change that setting instead.

The cluster was restored or replaced
	Whenever the writer connects, it compares the cluster's ID, Raft term, revision and last changes with the backup's. If
	they differ, it logs *backup.timeline\_ended* and begins a new timeline with a base. The old timeline stays restorable.

The cluster was compacted beyond the writer's last revision
	The writer begins a new timeline with a base, and logs the revisions that are in neither timeline as *backup.gap*. To
	avoid gaps, let the cluster keep more history than the longest outage of the writer or the bucket.

One revision is too large
	A revision that compresses to more than 16 MiB, such as a deletion of millions of keys, also begins a new timeline.

The writer's clock was set back
	After a step of up to a minute, the writer's time returns to the clock gradually, within 10 minutes. After a larger
	step, the writer logs *backup.timeline\_ended* and begins a new timeline. The two timelines can then have the same
	times, so give *--timeline* together with *--time*.

Objects were deleted
	The writer lists the bucket at least every 10 minutes. If its newest revision can no longer be restored, it logs
	*backup.objects\_lost* and uploads a base. If only the last copy of users and roles is missing or damaged, the writer logs
	the same event and uploads a new copy. If the object _moat-backup_ is missing, the writer logs *backup.marker\_lost* and
	stores it again. Only a drill finds altered bytes in older objects.

A second writer uses the same URL
	The backup stays valid, and both writers log *backup.other\_writer*. If they follow different clusters at the same time,
	*status* reports *two-clusters*, and *restore* needs *--timeline* until that period has been pruned. If the two writers
	take turns with *--once*, each run begins a timeline, and *status* and *restore* only print a note.

## Metrics

*/health* answers with status 200 if the backup is up to date. It answers with status 503 and the reason while following the
cluster or uploading fails, before the first base, and if the age exceeds twice *--every* plus 10 seconds.

*moat\_backup\_age\_seconds*
	Time since the backup was last known to hold everything that the cluster had. A linearizable read establishes this, so
	the age grows while the cluster has no quorum, but not while it is idle.

*moat\_backup\_revision*, *moat\_backup\_oldest\_revision*, *moat\_backup\_cluster\_revision*
	The newest and the oldest revision that the current timeline can restore, and the cluster's revision.

*moat\_backup\_gaps*, *moat\_backup\_other\_writers*
	The number of gaps, and 1 if another writer has uploaded in the last few minutes.

*moat\_backup\_last\_base\_timestamp\_seconds*, *moat\_backup\_last\_drill\_timestamp\_seconds*, *moat\_backup\_last\_drill\_success*
	The times of the newest base and of the last drill, or 0, and 1 if that drill passed.

*moat\_backup\_untested\_timeline\_timestamp\_seconds*
	The time at which the current timeline began if the last drill tested an earlier one, or 0.

*moat\_backup\_every\_seconds*, *moat\_backup\_base\_every\_seconds*
	The values of *--every* and *--base-every*, for alert rules.

*moat\_backup\_objects*, *moat\_backup\_size\_bytes*
	The number and the size of the objects at the last listing.

*moat\_backup\_errors\_total*, *moat\_backup\_timelines\_total*, *moat\_backup\_uploaded\_bytes\_total*
	Failed attempts, new timelines and uploaded bytes since the writer started.

# STATUS

*status* shows which revisions can be restored, the backup's age, its gaps, its timelines and its last drill. It reads only
the bucket or directory, and needs either _backup.yaml_ or the restore key.

```
Restorable: revisions 1 to 90412 (12 Dec 03:00 UTC to 4 s ago), no gaps. Last drill: 9 h ago, passed.
```

The revisions in this line belong to the newest timeline that can be restored. If other timelines can be restored too, the
line adds, for example, "and 2 earlier timelines", and their revisions are listed below it.

The _age_ is the time since the backup was last known to hold everything that the cluster had. The writer records this
also while the cluster is idle. The _current_ timeline is the one that a writer added to last.

*status* says so if the last drill tested an earlier timeline, or if the current timeline is from another cluster ID than an
earlier one. Neither changes the exit status, because both are expected after a restore. Run a drill to test the current timeline.

*status* verifies all manifests, the sizes of all parts of bases, and the newest 1000 objects, up to 64 MiB. Older logs count
by their names, so a missing log is always noticed, but an altered one only with *--verify*. *status* reports these problems,
and then exits with 1:

*no-base*
	The backup or its current timeline has no usable base.

*stale*
	The age exceeds *--max-age*.

*clock*
	The backup's newest time is more than 5 minutes in the future, so the age is unknown. Or the last drill's time is that
	far in the future.

*gap*
	Some revisions cannot be restored, and have not been pruned: an object is missing or damaged, or the cluster compacted
	them before the writer had read them. A gap is reported until the revisions before it are pruned.

	The oldest revisions are also a gap if something other than *prune* has deleted their base, such as a lifecycle rule. More
	revisions may be lost than the gap names. This gap ends when *prune* would have deleted that base.

*damaged*
	An object is truncated, altered or forged. This is reported even if other objects cover its revisions. A deleted copy
	of users, roles and leases is reported too, if a restore needs it and one of the verified objects names it.

*drill-failed*
	The last drill failed.

*two-clusters*
	The writers of two clusters use this URL. After one of them has stopped, the problem is still reported for
	*--max-age*, and for at least 5 minutes.

*--max-age* _DURATION_
	The default is the setting *every* plus 5 minutes. *0* accepts any age. If a timer starts *run --once*, give a value
	above the timer's interval.

*--verify*
	Read and verify all objects.

With *-w json*, the result has the members *ok*, *target*, *encrypted*, *first\_revision*, *last\_revision*, *age\_seconds*,
*last\_base\_time*, *last\_drill*, *objects*, *bytes*, *unread\_objects*, *damaged\_objects*, *timelines*, *gaps* and *findings*.
Each finding has an *id* from the list above, a *message* and a *fix*. An unknown age or time is null. Each timeline has its
*cluster\_id*, and *earlier\_timeline* in *last\_drill* is true if the drill did not test the current timeline.

# LOG

*moat backup log* lists the puts and deletes in the backup, oldest first, and does not contact the cluster. Each line has
the time at which the revision reached the writer, the revision, the operation and the key. To undo a change, restore the
revision before it. A key that a lease has deleted appears as a delete.

A change appears after the writer's next upload, which takes up to *--every*. After the list, *log* prints on standard error the
revision and the time at which the backup, or the selected timeline, ends.

Changes from before a timeline's first base are listed as far as the cluster had not compacted them. They have no time of
their own, so they are shown with "-", and *--since* and *--until* select them by the time of the base.

*--prefix* _PREFIX_
	Show only the keys that begin with _PREFIX_.

*--since* _TIME_, *--until* _TIME_
	Show only the changes in this period. _TIME_ is a time in UTC (2026-01-05T09:30), a time with a zone
	(2026-01-05T10:30+01:00), a time of day within the last 24 hours (14:00, in UTC), or a duration before now (2h).
	*log* prints the times that it understood on standard error. It refuses a *--since* in the future with status 2.

*--values*
	Show the values, and not only their sizes.

*--timeline* _ID_
	Show only this timeline. By default all timelines are listed, each under its ID.

*--scratch-dir* _DIR_
	Where a base is decrypted. The default is *TMPDIR*, or else _/var/tmp_.

Values, and keys that have blanks or unprintable bytes, are shown in double quotes with escapes such as \\n and \\xff. With
*-w json*, each change is a line with the members *timeline*, *revision*, *time*, *op*, *key*, *size*, *version*, *value*
and *lease*, as far as they apply. A key or value that is not UTF-8 is in *key_base64* or *value_base64* instead.

If a log object is missing or damaged, a warning names the revisions, the others are listed, and the exit status is 1.
Revisions that are pruned while *log* runs are named in a note, and do not change the exit status. Without *--timeline*, *log*
also names each gap between two timelines. If damage caused a gap in the selected period, the exit status is 1.

# RESTORE

*restore* restores the newest revision, or the one that *--revision* or *--time* selects. It needs the backup and
_restore.key_, but no cluster. Every object is verified as it is read. A damaged object is reported, and is bypassed if other
objects have its revisions. Otherwise the restore fails, writes nothing, and prints the command that restores the last intact
revision. Without *--revision*, it also fails if a damaged or forged object may hold a later revision than the one it found.

*--revision* _N_
	Restore revision _N_. The oldest base also restores the revisions before it, back to the cluster's last compaction.

*--time* _TIME_
	Restore the last revision that had reached the writer by _TIME_: a date and time such as *'2026-12-26 14:02'* (in UTC unless
	it has a zone), a time of day within the last 24 hours such as *14:02* (also in UTC), or a duration before now such as *90m*.
	*restore* prints the time that it understood, in UTC and in the local zone. A warning says if the writer was not following the
	cluster then. If the log for that time is missing, the restore fails. A time in the future is refused with
	status 2; if the clock of this machine is behind, use *--revision*.

*--timeline* _ID_
	Restore from this timeline. By default, a revision that several timelines have comes from the most recently active one.
	Without this option, a note says if an earlier timeline is from another cluster ID, and gives the *--timeline* that selects it.

*--out* _FILE_
	Write a snapshot that *etcdutl snapshot restore* accepts, with mode 0600. It has the history since the base's last compaction.
	A file that has contents is never replaced. *-* is standard output.

*--compact*
	Leave out the history before the restored revision. Use this if the history would exceed the server's quota.

*--data-dir* _DIR_
	Write a data directory for moat. For etcd, use *--out* and etcdutl. With *--initial-cluster* and without *--name*, write
	_DIR_/_NAME_ for every member.

*--name*, *--initial-cluster*, *--initial-cluster-token*, *--initial-advertise-peer-urls*, *--wal-dir*
	Describe the new cluster, as for *etcdutl snapshot restore*. The peer URLs default to the member's URLs in
	*--initial-cluster*. If you restore the members one by one, give each the same *--timeline*, *--bump-revision*, and
	*--revision* or *--time*; the first restore prints them.

*--bump-revision* _N_, *--mark-compacted*
	A data directory starts at the restored revision plus _N_, and all earlier revisions are marked compacted, so that watchers
	notice the restore. The default is 1000000000, or a multiple of it that passes every revision in the backup.
	*--bump-revision 0* keeps the revision and the history.

*--older-metadata*
	If the revision's copy of users, roles and leases is missing or damaged, use an older copy instead of failing. A user who was deleted
	in between exists again.

*--scratch-dir* _DIR_
	Keep the decrypted base and log in _DIR_, in files without a name. The default is the output's directory, or else *$TMPDIR* or
	_/var/tmp_. Allow the size of the base and the log.

*restore* refuses to write into the directory of an encrypted backup.

Keys are restored exactly, with their versions and leases. Users, roles, leases without keys, limits and the v2 store come from the
last copy that the writer made before the revision. From moat, that copy is at most about a minute older; from etcd, it is the
base. The output says which copy was used. A lease that had ended before the writer could ask for its TTL gets a TTL of 60
seconds. Alarms are not restored.

Later objects name the writer's last copy of users and roles, so the restore fails if that copy was deleted. A restore cannot
notice that _all_ objects after some time were deleted; it then restores the state of that time. Check the times in the output,
and protect the bucket with versioning.

# RESTORE TO A RUNNING CLUSTER

*moat backup restore --prefix* _PREFIX_ *--to-cluster* compares the keys under _PREFIX_ with those that the backup has at
*--revision* or *--time*. It lists each key that has been deleted (+) or overwritten (~) since then, asks for
confirmation, and writes the old values. It deletes nothing, and leaves newer and unchanged keys alone. The keys get new
revisions, and watchers see ordinary puts. The user needs the right to read and write _PREFIX_.

The command cannot know which changes were mistakes. Choose the narrowest prefix, and read the list.

A key is written only if it has not changed since the comparison. Otherwise it is skipped (!), the other keys are written,
and the exit status is 1. Each transaction writes up to 128 keys, so clients can see a partly restored prefix. If the
command is interrupted, run it again.

A key that had a lease gets that lease again. If the lease has expired or was revoked, the key is skipped, so that no lock
or leader key comes back for an owner that is gone.

*--dry-run*
	List the changes, and write nothing.

*--yes*
	Do not ask. Without a terminal, or with *-w json*, nothing is written unless this flag is given.

*--values*
	Show the old and the current values, and not only their sizes.

*--grant-leases*
	Grant each ended lease again, with its old ID and TTL, and put back its keys. They expire again unless a client renews the
	lease.

With *-w json*, the array *changes* has an object for each key, whose *state* is *pending*, *written*, *lease-ended*,
*conflict* or *too-large*. Keys and values are encoded as by *moat backup log*.

# DRILL

*moat backup drill* proves that the backup can be restored. It only reads from the cluster. The steps are:

. Restore the newest revision into a snapshot in the scratch directory.
. Load the snapshot into a database, as a server would.
. Compare the snapshot with the cluster's hash of the same revision, which covers all revisions that the cluster has not
  compacted. If the user may not ask for the hash (on etcd, only root may), compare all keys one by one. Users, roles and
  the TTLs of leases are not compared.
. Verify the signatures and checksums of the other objects, newest first, up to 20000 objects or 2 GiB.
. Store the signed result in the backup, where *moat backup status* and the writer find it. The result is not encrypted,
  and names no key.

The drill fails with status 1 if the restore fails, if the cluster differs, if any object is damaged, or if
older revisions cannot be restored because an object is missing. It also fails if the cluster has compacted the backup's
newest revision and the writer uploads no newer one within *--every*.

*status* shows the result at once. The writer finds the result when it next lists the bucket: within three times *--every*,
or 5 seconds for each 1000 objects if that is longer, and at most after 10 minutes. Until then, the writer's metrics and its
reports, which *moat-doctor*(1) and the status page use, show the previous drill.

If objects are pruned during the drill, it starts again. If the cluster compacts the revision during a comparison key by key,
only the keys that have not changed since are compared, and the result says so.

If the cluster does not answer, the drill fails with status 2. Without _backup.yaml_ and without any endpoint setting, as
after a disaster, it passes without the comparison if nothing answers at the default endpoint.

*--scratch-dir* _DIR_
	Where the decrypted data is kept. It needs about three times the size of the database. The files have no names, so they
	disappear when the drill ends. The default is *TMPDIR*, or else _/var/tmp_.

*--no-compare*
	Do not contact the cluster. The result says that nothing was compared.

*--verify-all*
	Verify all objects.

With *-w json*, the result has the members *passed*, *message*, *timeline*, *revision*, *compared* (*hash*, *keys*,
*unchanged-keys* or *none*), *differing_keys*, *first_differing_key*, *unverified_objects*, *duration_ms* and *stored*.

# PRUNE

*prune* deletes what no restore within *--keep* needs. It keeps the newest intact base that is older than *--keep* and
everything after it, so the last base always stays. It reads and verifies that base before it deletes anything older. If the
base is damaged, *prune* keeps the previous one too, prints a warning, and exits with 1.

The period of *--keep* ends now, or one day after the backup's last upload if that is earlier. A wrong clock on a machine that
only prunes therefore costs at most one day of history. The writer's clock must be correct: if it is ahead by more than
*--keep*, only the base that was the newest before and what follows it are kept. Objects that were stored with a wrong
time are pruned by that time: too early if the clock was behind, and too late if it was ahead. After a prune with a clock that
was ahead, the loss of the oldest bases goes unnoticed until the correct time has reached the time of that prune.

*prune* also deletes timelines that ended before that base, old drill results except the last, and the parts of bases whose
upload was abandoned. It leaves alone files with other names, and timelines that were signed with another key.

*prune* can be interrupted at any point, and can run while the writer runs. The writer prunes by itself. To keep the right to
delete away from the writer, start it with *--no-prune*, and run *prune* elsewhere with other credentials. These must also
allow putting objects below _pruned/_, where *prune* records how far it has deleted.

*--keep* _DURATION_
	Keep every revision of this period restorable. The default is the setting in _backup.yaml_; without that file, the
	option is required. *0* keeps only the newest base and what follows it.

*--dry-run*
	List the objects to delete, and delete nothing.

With *-w json*, the result has the members *objects*, *bytes* and *bases* (what was deleted), *damaged\_objects*, *dry\_run*,
and *would\_delete* (the names, in a dry run).

# FORGET

The writer reports to every moat member, and each member keeps the last report for each backup, also across a restart. *moat-doctor*(1), the
status page and the alert rules use these reports to notice a writer that has died. A member keeps the reports for 16 backups.

Two backups can have the same URL, on different S3 servers or machines. The members tell them apart by their marker objects, so a copy of
a backup that has the same URL counts as the same backup. If a writer ends before it could read the marker, the next report for its URL
replaces its report. *moat-doctor*(1) shows each backup's ID.

*moat backup forget* _URL_ removes the report of a backup that you no longer write. Stop the writer first, or it reports again. The backup
itself is neither read nor changed, and backup.yaml is optional. The command requires the role root or moat:snapshot. The exit status is 1
if no member has such a report, or if a member could not be asked; in that case, run the command again later. If several backups
have the URL, the command removes nothing, lists their IDs, and exits with status 1. Give an _ID_ instead of the URL.

The writer and *forget* contact the endpoints, and the other members at their client URLs. They send a password or token to those other
members only over TLS with a verified certificate.

# STORAGE

## Directory

A file gets its name only after it has been synced, so a crash leaves no partial object. New files belong to the owner of
the directory, also when root runs the command. They have mode 0600; if the directory is open to its group and closed to
others, the group gets the same access to them. Only *init* creates the directory, so a missing disk is an error. If the
directory is a mount point and its disk is unmounted, the writer reports a failure until the disk is back. Use
another disk than the cluster's.

## S3 bucket

The bucket must exist. The credentials need *s3:ListBucket* for the bucket, and *s3:GetObject*, *s3:PutObject* and
*s3:DeleteObject* for the prefix. *status*, *log* and *restore* only list and get. Do not let a lifecycle rule delete or
archive current objects; use *prune*. In a bucket with versioning, add a rule that expires noncurrent versions.

Each option below overrides the variables and the setting in _~/.aws/config_ that are named with it.

*--s3-endpoint* _URL_
	The S3 server, such as *https://s3.example.org*, without the bucket's name (*AWS\_ENDPOINT\_URL\_S3*, *AWS\_ENDPOINT\_URL*,
	*endpoint\_url*). The default is AWS. *init* stores the endpoint wherever it came from.

*--s3-region* _REGION_
	The bucket's region (*AWS\_REGION*, *AWS\_DEFAULT\_REGION*, *region*). The default is us-east-1. If the server names
	another region, that region is used, with a warning if a different one was set.

*--s3-path-style*
	Always put the bucket's name in the path. By default the name is in the host name for AWS, and in the path for other
	servers unless they reject that. To put it in the host name for any server, set *addressing\_style = virtual* in the
	profile. With https, a name with a dot is always in the path.

*--s3-cacert* _FILE_
	Verify the server's certificate with these CAs instead of the system's (*AWS\_CA\_BUNDLE*, *ca\_bundle*).

*--s3-profile* _NAME_
	The profile in _~/.aws/credentials_ and _~/.aws/config_ (*AWS\_PROFILE*). *AWS\_SHARED\_CREDENTIALS\_FILE* and
	*AWS\_CONFIG\_FILE* name other files.

*--s3-credential-command* _COMMAND_
	A shell command that prints credentials within 60 seconds, in the JSON format of AWS's *credential\_process*:
	*AccessKeyId*, *SecretAccessKey*, and optionally *SessionToken* and *Expiration*.

*HTTPS\_PROXY*, *HTTP\_PROXY* and *NO\_PROXY* select an HTTP proxy for the bucket, except for loopback addresses.

## Credentials

The credentials come from the first of these sources that is set:

. *--s3-credential-command*
. *--s3-profile*
. *AWS\_ACCESS\_KEY\_ID*, *AWS\_SECRET\_ACCESS\_KEY* and *AWS\_SESSION\_TOKEN*
. The profile *AWS\_PROFILE* or *default*, with its keys or its *credential\_process*

A running writer reads the files again every minute, and runs the command again 5 minutes before *Expiration*. It also does so
when the server rejects the credentials, so keys can be rotated without a restart.

moat does not contact an instance metadata service, assume roles or use single sign-on. For these, let the AWS CLI supply the
credentials: *--s3-credential-command 'aws configure export-credentials'*.

## Retries and timeouts

A request is retried with growing delays after a network error, a timeout, HTTP 408, 429 or 5xx, or a conflict with another
request. A command starts no new attempt after 5 seconds if the bucket has never responded, and otherwise after 20 seconds. The writer
keeps trying. *AWS\_MAX\_ATTEMPTS* sets a number of attempts instead.

A request times out if no byte moves for 30 seconds, or if it takes twice that time plus a second for each 8 KiB. An upload gets up to 32
seconds more. For a slower server, set *MOAT\_S3\_TIMEOUT* to a duration such as *2m*.

If the server rejects a request because the clocks differ, the request is signed with the server's time, and a warning is
printed or logged as *backup.storage\_warning*. Correct the clock anyway, because *--time*, *--keep* and the age depend on it.

A temporary redirect is followed only to the same host or within S3 at AWS, and never from https to http.

# COMMON OPTIONS

*--config* _FILE_
	The settings. The default is $MOAT\_BACKUP\_CONFIG, or else _./backup.yaml_, or else _/etc/moat/backup.yaml_. Options
	override the settings. If _./backup.yaml_ belongs to another user than you or root, and names a command or a file, it is
	used only with *--config*.

_URL_
	Every command accepts the backup's URL as its argument. With *--key*, only *run* needs _backup.yaml_: after a disaster,
	_restore.key_, the URL and the bucket's credentials are enough. The comments in _restore.key_ name the URL.

*--key* _FILE_
	The restore key; *-* is standard input. Only the line that begins with *AGE-SECRET-KEY-1* matters. The key may be
	wrapped, quoted, written in groups or in lower case. If one character is mistyped, the error names its position.

*-w json*
	Print the result as JSON. *run* does not have this option.

# CONNECTING TO THE CLUSTER

*run*, *drill* and *restore --to-cluster* connect to the cluster. Each setting comes from the first of: an option, an
*ETCDCTL\_* variable, _backup.yaml_, the client directory (*moat-join*(1)).

The options are those of *moat-ctl*(1), such as *--endpoints*, *--cacert*, *--cert*, *--user* and *--ssh-url*, and:

*--cert-key* _FILE_
	The private key for *--cert*. Together with *--cert*, a PEM file is also accepted as *--key*, as in etcdctl; give
	*--key* a second time for the restore key.

*--password-file* _FILE_
	Read the password for *--user* from the first line of _FILE_.

The writer's user needs the right to read all keys and the right to take snapshots:
*moat invite --user backup --read '\*' --may snapshot*. On etcd, only the role root may take snapshots.

# SERVICES

_moat-backup.service_ runs the writer as the account *moat-backup*. _moat-backup-drill.timer_ runs a drill every day as the
account *moat-backup-drill*, so that the writer cannot obtain the restore key. Each account has its own home directory below
_/var/lib_, with its own client directory and _~/.aws_. Enrol each account with *moat join --owner* _ACCOUNT_.

Both accounts have the group *moat-backup*. The services read these files:

_/etc/moat/backup.yaml_
	If root runs *init* with *--config /etc/moat/backup.yaml*, this file gets the group *moat-backup* and mode 0640, and an
	empty backup directory gets the owner *moat-backup:moat-backup* and mode 0770. Give each file that the settings name, such
	as a certificate's key, the owner *root:moat-backup* and mode 0640; *init* warns if the group cannot read the file, or
	if the writer can change it. A credential command or an SSH command must also belong to root.

_/etc/moat/backup.env_
	Optional: the bucket's credentials, as lines such as *AWS_ACCESS_KEY_ID=*... Create it with mode 0600.
	systemd reads the file, and does not accept *export*, a comment after a value, a byte-order mark or UTF-16; *init* warns
	about these. Commands in a shell do not read the file. Load it there with *set -a; . /etc/moat/backup.env; set +a*.
	A command that lacks the credentials prints this line, unless another user than you or root can change the file.

_/etc/moat/restore.key_
	Only for the drill, to which systemd passes it; leave it readable only by root. A machine that runs only the writer
	should not keep this file.

The services can write to a backup directory below _/var/backups/moat_. For another directory, add *ReadWritePaths=* to
both units with *systemctl edit*.

# EXIT STATUS

*0*
	Success.

*1*
	A finding or a failed operation, such as a stale backup, a gap, a failed drill or a damaged object.

*2*
	Invalid usage or settings, such as a wrong key, or the command could not read the backup at all.

# SEE ALSO

*moat*(1), *moat-backup.yaml*(5), *moat-ctl*(1), *moat-doctor*(1), *age*(1), *zstd*(1), docs/howto/backup-and-restore.md,
docs/internals/formats/backup.md
