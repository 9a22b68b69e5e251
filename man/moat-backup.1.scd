moat-backup(1)

# NAME

moat-backup - back up a cluster continuously to S3 or a directory, and restore any revision

# SYNOPSIS

*moat backup init* _URL_ [*--key* _FILE_] [*--recipient* _KEY_]... [*--plaintext*] [_options_]++
*moat backup run* [*--every* _DURATION_] [*--base-every* _DURATION_] [*--keep* _DURATION_] [*--no-prune*] [*--once*]++
*moat backup status* [*--max-age* _DURATION_] [*--verify*] [*--wait* _DURATION_]++
*moat backup log* *--key* _FILE_ [*--prefix* _PREFIX_] [*--since* _TIME_] [*--until* _TIME_] [*--values*]++
*moat backup restore* *--key* _FILE_ [*--revision* _N_ | *--time* _TIME_] *--out* _FILE_ | *--data-dir* _DIR_++
*moat backup restore* *--key* _FILE_ [*--revision* _N_ | *--time* _TIME_] *--prefix* _PREFIX_ *--to-cluster*++
*moat backup drill* *--key* _FILE_++
*moat backup prune* [*--keep* _DURATION_] [*--dry-run*]++
*moat backup forget* _URL_|_ID_

# DESCRIPTION

*moat backup* works with moat and etcd. Backups are compressed with zstd, encrypted in the age format, and signed.

The _writer_ is the process *moat backup run*. The writer connects to the cluster as an ordinary client, and uploads
full snapshots (_bases_) and new revisions (_logs_). A _timeline_ is one unbroken history of bases and logs, and the
_current_ timeline is the one that was written to last. A _gap_ is a range of revisions that cannot be restored,
although they were not pruned. A _drill_ is a test restore (see DRILL).

The backup's _age_ is the time since a linearizable read last confirmed that the backup had all of the cluster's data.
The backup's age therefore grows while the cluster has no quorum, but does not grow while the cluster is only idle.

_URL_ is *s3://*_BUCKET_*/*_PREFIX_, *file:///*_DIR_ or _DIR_. Each cluster needs its own backup _URL_.

# COMMON OPTIONS

*--config* _FILE_
	The file with the settings (*moat-backup.yaml*(5)). Options on the command line override the settings in the file.
	The default settings file is $MOAT\_BACKUP\_CONFIG, then _./backup.yaml_, then _/etc/moat/backup.yaml_. If a setting
	in _./backup.yaml_ names a command or another file, moat reads _./backup.yaml_ by default only if you or root own
	it.

*--key* _FILE_
	The file with the restore key, which decrypts and verifies the backup; *-* is standard input. *log*, *restore* and
	*drill* need this key. Every command accepts the backup's _URL_ as its argument, and a comment in the key file gives
	that URL. If you have the restore key, the URL and the bucket's credentials, all commands except *run* work without
	_backup.yaml_.

	In the key file, only the line that begins with *AGE-SECRET-KEY-1* is required. The restore key may be split across
	lines, quoted, divided into groups of characters, or in lower case. If one character of the restore key is mistyped,
	the error gives that character's position.

*--scratch-dir* _DIR_
	Where *log*, *restore* and *drill* keep decrypted data, in unnamed temporary files. *--scratch-dir* defaults to the
	output's directory, then *TMPDIR*, then _/var/tmp_. A restore needs space in the scratch directory for one full
	snapshot and the changes after it. A drill (test restore) also needs scratch space for twice the size of the
	database.

*--accept-gaps-before* _TIME_, *--accept-compaction-gaps*
	*--accept-gaps-before* tolerates the gaps (unrestorable revisions) and the data loss from before _TIME_, which must
	be a date and time in the past. *--accept-compaction-gaps* tolerates revisions that are missing because the cluster
	compacted them before they were backed up. Accepted gaps are still listed, but do not make a check fail.

*-w json*
	Print JSON (except for *run*).

_TIME_ is a date and time (2026-01-05T09:30 or '2026-01-05 09:30'), a time within the last 24 hours (14:00), or a
duration before now (90m). A time is in UTC, unless you append a zone such as +01:00. Each command prints how it has
interpreted _TIME_, and *restore* also prints that time in the local zone. If *--since* or *--time* is in the future,
the command exits with status 2.

*run*, *drill* and *restore --to-cluster* accept the connection options of *moat-ctl*(1). docs/reference/connecting.md
says which connection settings take precedence. The commands that connect to the cluster also accept the following
options:

*--cert-key* _FILE_
	The private key for *--cert*. If you give *--cert*, you can also name the certificate's PEM key with *--key*, as in
	etcdctl. If one *--key* names the certificate's key, give a second *--key* for the restore key.

*--password-file* _FILE_
	Read the password from the first line of _FILE_.

# INIT

*backup init* checks that it can put, list, read and delete objects at _URL_, and creates the backup. The command writes
_backup.yaml_ and _restore.key_ with mode 0600. _backup.yaml_ and _restore.key_ go to the current directory, or to the
directory of the *--config* file. *backup init* never overwrites a file or a backup.

*No restore is possible without* _restore.key_. Keep a copy of _restore.key_ away from the cluster and the bucket.
*backup run* does not need _restore.key_.

*init* stores its options in _backup.yaml_, including *--every*, *--base-every*, *--keep*, *--no-prune* and
*--listen-metrics-urls*. *init* also stores the values of *ETCDCTL\_* variables, but never the bucket's credentials. If
you give a password without *--password-file*, *init* stores the password in _backup.password_. If you give connection
settings, *init* tests them, and warns if the cluster does not answer or the user lacks the rights that the writer
needs. *init* fails if an endpoint's address is malformed, or if a certificate is unusable.

*--key* _FILE_
	Use an existing restore key, which may come from *age-keygen*(1). If _URL_ already holds a backup for the key in
	*--key*, *init* recreates _backup.yaml_. *init* also recreates a missing _marker_, which is the object _moat-backup_
	that identifies the backup.

*--recipient* _KEY_
	Also encrypt for this age public key (*age1*...). You can give *--recipient* up to 15 times. A recipient's secret
	key decrypts the backup's objects with *age*(1). If you have _backup.yaml_, a recipient's secret key also works as
	the *--key* of *log* and *restore*.

*--plaintext*
	Sign, but do not encrypt: whoever can read the bucket can read all data. This choice is permanent.

# RUN

*backup run* is the writer. The writer's user must be allowed to read all keys and take snapshots, which on etcd
requires the role root. The writer logs to standard error, and notifies systemd when it is ready. The writer prefers to
read from a follower, and skips learners. The writer changes to another endpoint if a member does not respond for 2
seconds, or if a snapshot fails.

*--every* _DURATION_
	Upload the new revisions (a log) this often (default 10s), even while uploading a full snapshot. If the cluster is
	destroyed, you lose at most the writes of one *--every* interval plus the duration of one upload.

*--base-every* _DURATION_
	Upload a full snapshot (a base) this often (default 24h).

*--keep* _DURATION_, *--no-prune*
	At least once an hour, the writer deletes the objects that are not needed to restore the last _DURATION_ (default
	14d); see PRUNE. With *--no-prune*, the writer deletes nothing, and needs no permission to delete.

*--once*
	Exit as soon as the backup has all data that the cluster had when the command started. With *--once*, if a failure
	lasts for half of *--command-timeout*, the command exits with status 1.

*--listen-metrics-urls* _URL_,...
	Serve */metrics* and */health* at these *http://* or *unix://* URLs, without authentication.

*--log-level* _LEVEL_, *--log-format* _FORMAT_
	As in *moat-server*(8). At the level *debug*, the writer reports each upload of new revisions or of a mark (see
	below).

While the cluster is idle, the writer uploads small objects (_marks_) that record that the backup is still complete. If
the cluster runs moat, the writer also uploads _metadata_: users, roles, leases, limits and the v2 store. The writer
uploads the metadata within a minute after it changes, and within a minute after each full snapshot. If the cluster runs
etcd, only the full snapshots contain metadata such as users and roles.

On SIGTERM or SIGINT, the writer keeps uploading for up to 10 seconds, or until a second signal. The writer exits with
status 1 if it could not upload all revisions that it had received.

## Failures

If settings, keys, credentials or permissions are wrong at startup, the writer exits with status 2. After other
failures, such as network errors, the writer logs *backup.failed* and keeps retrying. When a retry succeeds, the writer
logs *backup.recovered*.

If the writer's user may not take snapshots, but the backup already has a full snapshot, the writer retries instead of
exiting. With etcd, the writer notices that its user may not take snapshots only when the next full snapshot is due.

While the bucket is slow or unavailable, the writer buffers up to 8 MiB of compressed revisions. When the buffer is
full, the writer stops reading from the cluster, and catches up later.

In the following cases, the writer uploads a new full snapshot, and begins a new timeline (unbroken history). When a new
timeline begins, the old timeline stays restorable.

- The cluster was restored or replaced (*backup.timeline\_ended*). To detect a restored or replaced cluster, the writer
  compares the cluster's ID, Raft term, revision and last changes with the backup each time that it connects.
- The cluster compacted revisions that the writer had not read (*backup.gap*). To prevent gaps, make the cluster keep
  its history for longer than the longest outage of the writer or bucket.
- One revision compresses to over 16 MiB, as when millions of keys are deleted.
- The writer's clock was set back by over a minute (*backup.timeline\_ended*). After the clock was set back, the times
  of two timelines can overlap, so give *--timeline* when you restore with *--time*.

The writer lists the bucket at least every 10 minutes. If the newest revision is no longer restorable, the writer
uploads a new full snapshot. If the last copy of the metadata is missing or damaged, the writer uploads the metadata
again. The writer logs *backup.objects\_lost* when it replaces lost revisions or metadata. If the object _moat-backup_,
which identifies the backup, is missing, the writer recreates it and logs *backup.marker\_lost*. The writer does not
notice if older objects were altered, but *backup drill* does.

If two writers use the same URL, the backup stays valid, and the writers log *backup.other\_writer*. If two writers back
up different clusters to one URL at the same time, *restore* needs *--timeline* until that period is pruned. If writers
of different clusters take turns at one URL with *--once*, each run begins a new timeline.

## Metrics

*/health* returns 200 if the writer is healthy. */health* returns 503 with the reason if the writer cannot read from the
cluster, cannot upload, or has no full snapshot yet. */health* also returns 503 if the backup's age exceeds twice
*--every* plus 10 seconds.

*moat\_backup\_age\_seconds*
	The backup's age.

*moat\_backup\_revision*, *moat\_backup\_oldest\_revision*, *moat\_backup\_cluster\_revision*
	The current timeline's newest and oldest restorable revisions, and the cluster's revision.

*moat\_backup\_gaps*, *moat\_backup\_other\_writers*
	*moat\_backup\_gaps* counts the gaps that you have not accepted. *moat\_backup\_other\_writers* is 1 if another
	writer has uploaded in the last few minutes.

*moat\_backup\_last\_base\_timestamp\_seconds*, *moat\_backup\_last\_drill\_timestamp\_seconds*, *moat\_backup\_last\_drill\_success*
	The two timestamps are the times of the newest full snapshot and of the last drill, or 0 if there is none.
	*moat\_backup\_last\_drill\_success* is 1 if the last drill passed.

*moat\_backup\_untested\_timeline\_timestamp\_seconds*
	The time at which the current timeline began, if the last drill tested only an earlier timeline. Otherwise 0.

*moat\_backup\_lost\_revision*
	If *status* reports *data-lost*, the last revision before the loss. Otherwise 0.

*moat\_backup\_every\_seconds*, *moat\_backup\_base\_every\_seconds*
	The values of *--every* and *--base-every*.

*moat\_backup\_objects*, *moat\_backup\_size\_bytes*
	The number of objects and their total size, when the writer last listed the bucket.

*moat\_backup\_errors\_total*, *moat\_backup\_timelines\_total*, *moat\_backup\_uploaded\_bytes\_total*
	Failed attempts, new timelines and uploaded bytes since the writer started.

# STATUS

*backup status* shows the revisions of the newest restorable timeline, the age, gaps and last drill, and then any other
restorable timelines. The command does not contact the cluster, and needs either _backup.yaml_ or the restore key. The
command prints a note if the last drill tested an earlier timeline, or if the cluster ID has changed. Notes about an
earlier timeline or a changed cluster ID are expected after a restore, and do not change the exit status.

*status* verifies the newest 1000 objects, up to 64 MiB. For every full snapshot, *status* also verifies the list of its
parts (the _manifest_) and the parts' sizes. *status* notices if an older log of revisions is missing, but notices an
altered one only with *--verify*. The following findings give exit status 1:

*no-base*
	The backup or its current timeline has no usable full snapshot.

*data-lost*
	The cluster's history was replaced, but not by restoring a snapshot. To clear *data-lost*, either restore the
	cluster, or accept the loss with *--accept-gaps-before*. While *data-lost* is reported, *restore* needs
	*--timeline*, drills fail, and *prune* keeps the last revision of the lost history.

*stale*
	The backup's age exceeds *--max-age*.

*clock*
	The newest timestamp in the backup, or the time of the last drill, is over 5 minutes in the future.

*gap*
	Some revisions cannot be restored, although they were not pruned. A gap appears if an object is missing or damaged,
	or if the cluster compacted revisions before the writer read them. A gap is reported until the revisions before the
	gap are pruned. If something other than *prune* has deleted the oldest full snapshot, more revisions may be lost
	than the gap shows. The loss of the oldest full snapshot is reported until *prune* would have deleted that snapshot
	anyway.

*damaged*
	An object is unreadable, truncated, altered or forged. A damaged object is reported even if other objects contain
	the same revisions. A deleted metadata object also counts as damaged, if a restore needs the deleted object and an
	intact object refers to it.

*drill-failed*
	The last drill failed.

*two-clusters*
	Writers of two clusters have used this URL within *--max-age*, or within the last 5 minutes if *--max-age* is
	shorter.

*--max-age* _DURATION_
	The highest acceptable age of the backup. *--max-age* defaults to the upload interval (*every*) plus 5 minutes, and
	*--max-age 0* accepts any age. If a timer starts *run --once*, set *--max-age* higher than the timer's interval.

*--wait* _DURATION_
	Wait up to this long for the writer to upload the first full snapshot.

*--verify*
	Read and verify all objects.

The JSON object has *ok*, *target*, *encrypted*, *first\_revision*, *last\_revision*, *age\_seconds*,
*last\_base\_time*, *last\_drill*, *objects*, *bytes*, *unread\_objects*, *damaged\_objects*, *timelines*, *gaps* and
*findings*. Each finding has *id*, *message* and *fix*, each timeline has *cluster\_id*, and *last\_drill* has the
boolean *earlier\_timeline*. In JSON, an unknown age or time is null.

# LOG

*backup log* lists the uploaded puts and deletes, including those caused by leases, oldest first, without contacting the
cluster. Each line has the time at which the change reached the writer, the revision, the operation and the key.
Standard error shows the revision and time at which the backup or selected timeline ends.

A timeline's first full snapshot can contain older changes that the cluster had not compacted. For a change that is
known only from a snapshot, *log* shows "-" as the time, and *--since* and *--until* use the snapshot's time.

*--prefix* _PREFIX_
	Show only keys with this prefix.

*--since* _TIME_, *--until* _TIME_
	Show only this period.

*--values*
	Show values, not only their sizes.

*--timeline* _ID_
	Show only this timeline. By default, *log* shows every timeline, headed by its ID.

Values, and keys with blanks or unprintable bytes, are quoted, with escapes such as \\xff. In JSON, each change is a
line with *timeline*, *revision*, *time*, *op*, *key*, *size*, *version*, *value* and *lease*, where applicable. In
JSON, a key or value that is not UTF-8 is in *key_base64* or *value_base64*.

*log* reports and skips revisions that are missing or damaged, or that are pruned while the command runs. Without
*--timeline*, *log* also reports the gaps between timelines. The exit status is 1 if an object in the selected period is
missing or damaged. Pruned revisions do not change the exit status.

# RESTORE

*backup restore* restores the newest revision by default, and needs no cluster. The command verifies each object, and
reports any object that is damaged or unreadable. If other objects contain the same revisions as a damaged object, the
restore uses those objects instead. If a needed revision is in no intact object, the restore fails, writes nothing, and
prints the command that restores the last intact revision. Without *--revision*, the restore also fails if a damaged or
forged object may hold a revision that is newer than the newest intact one.

*--revision* _N_
	Restore revision _N_. You can also restore a revision from before the oldest full snapshot, if that snapshot's
	uncompacted history has the revision.

*--time* _TIME_
	Restore the last revision that had reached the writer by _TIME_. *restore* warns if the writer was not receiving the
	cluster's changes at the moment that *--time* names. *restore --time* fails if the log of revisions that covers the
	requested time is missing. If this machine's clock is behind, use *--revision* instead of *--time*.

*--timeline* _ID_
	Restore from this timeline. By default, *restore* uses the most recently active timeline that has the requested
	revision. Without *--timeline*, the command prints a note if an earlier timeline has a different cluster ID.

*--out* _FILE_
	Write a snapshot file for *etcdutl snapshot restore*. The snapshot file has mode 0600. Its history begins at the
	last compaction before the base (full snapshot) that the restore has used. *--out* never replaces a non-empty file.
	*-* is standard output.

*--compact*
	Omit the history before the restored revision, for example so that the data fits in the server's quota.

*--data-dir* _DIR_
	Write a moat data directory. With *--initial-cluster* and without *--name*, write _DIR_/_NAME_ for every member.

*--name*, *--initial-cluster*, *--initial-cluster-token*, *--initial-advertise-peer-urls*, *--wal-dir*
	As for *etcdutl snapshot restore*; peer URLs default to those in *--initial-cluster*. If you restore each member
	with a separate command, give every command the same *--timeline*, the same *--bump-revision*, and the same
	*--revision* or *--time*. The restore of the first member prints the option values to use for the other members.

*--bump-revision* _N_, *--mark-compacted*
	A data directory starts at the restored revision plus _N_, and all earlier revisions are marked compacted, so that
	watchers notice the restore. The default _N_ is 1000000000. If necessary, the default *--bump-revision* is a
	multiple of 1000000000, so that the new revision is higher than every revision in the backup. *--bump-revision 0*
	keeps the revision and the history.

*--older-metadata*
	If the metadata for the revision is missing or damaged, use an older copy of the metadata instead of failing. With
	*--older-metadata*, users that were deleted after the older copy was uploaded exist again.

*restore* refuses to write into the directory of an encrypted backup.

Keys are restored exactly, with their versions and leases. Metadata, such as users and roles, comes from the last copy
that was uploaded before the restored revision, and the output names that copy. If a lease ended before the writer
learned the lease's TTL, the restored lease gets a TTL of 60 seconds. Alarms are not restored.

If someone has deleted _all_ objects after some point in time, *restore* cannot detect the deletion. To guard against
deleted objects, check the times that *restore* prints, and enable bucket versioning.

# RESTORE TO A RUNNING CLUSTER

*restore --to-cluster* needs read and write permission for *--prefix* _PREFIX_. The command lists the keys under
*--prefix* that were deleted (+) or overwritten (~) since *--revision* or *--time*. After you confirm, the command
writes the old values with ordinary puts. *restore --to-cluster* deletes no key, and skips the keys below
/\_moat/authority/. The command cannot know which changes were mistakes, so choose the narrowest prefix, and review the
listed keys before you confirm.

If a key changes again after the command has listed it, the command skips that key (marked with !), writes the other
keys, and exits with status 1. Each transaction writes up to 128 keys, so clients can see a partly restored prefix. If
*restore --to-cluster* is interrupted, run it again.

Keys keep their leases. A key whose lease has ended is skipped, so that no lock returns without its owner.

*--dry-run*
	List the changes, and write nothing.

*--yes*
	Do not ask for confirmation. To write to the cluster, you must give *--yes* if the command has no terminal, or if
	you give *-w json*.

*--values*
	Show old and current values, not only their sizes.

*--grant-leases*
	Grant ended leases again, with their old IDs and TTLs, and restore their keys. Leases from *--grant-leases* expire
	again unless a client renews them.

The JSON array *changes* uses the same encoding as the JSON output of *log*. Each key's *state* is *pending*, *written*,
*lease-ended*, *conflict* or *too-large*.

# DRILL

*backup drill* proves that the backup can be restored, and writes nothing to the cluster. A drill has four steps:

. The drill restores the newest revision, and loads it into a database, as a server would.
. The drill compares the restored data with the cluster's hash, which covers all uncompacted revisions. If the user may
  not request the hash (on etcd, only root may), the drill compares each key instead. The drill does not compare users,
  roles or lease TTLs.
. The drill verifies the backup's other objects, newest first, up to 20000 objects or 2 GiB.
. The drill stores its result in the backup, signed but unencrypted, and without any key names.

The exit status is 1 if a step finds a fault, or if older revisions cannot be restored because an object is missing. The
exit status is also 1 if the cluster has compacted the backup's newest revision, and no newer revision reaches the
backup within *--every*. The exit status is 2 if the cluster is unreachable. However, if you have neither _backup.yaml_
nor any endpoint setting, and the cluster is unreachable, the drill passes without the comparison.

If *prune* deletes objects during a drill, the drill starts again. If the cluster compacts the restored revision during
the comparison, the drill compares only the keys that have not changed since that revision.

*status* shows a drill's result at once. The writer's metrics and reports show a drill's result after the writer next
lists the bucket. The writer reports a drill within three times *--every*, or 5 seconds per 1000 objects if that is
longer, and always within 10 minutes.

*--no-compare*
	Do not contact the cluster.

*--verify-all*
	Verify all objects.

The JSON object has *passed*, *message*, *timeline*, *revision*, *compared* (*hash*, *keys*,
*unchanged-keys* or *none*), *differing_keys*, *first_differing_key*, *unverified_objects*, *duration_ms* and *stored*.

# PRUNE

*backup prune* keeps the newest intact full snapshot that is older than *--keep*, and everything after that snapshot.
The last full snapshot is therefore never deleted. *prune* verifies the oldest snapshot to keep, and if it is damaged,
also keeps the previous snapshot, prints a warning, and exits with status 1. *prune* deletes the objects and timelines
from before the oldest snapshot that it keeps, old drill results except the last one, and abandoned uploads. *prune*
ignores objects with unknown names, and timelines that are signed with another key.

*prune* counts the period of *--keep* back from the current time, or from one day after the last upload if that is
earlier. If *prune* runs on a separate machine whose clock is wrong, it therefore deletes at most one extra day of
history. If the writer's clock jumps ahead by more than *--keep*, *prune* keeps only the last full snapshot from before
the jump, and the later objects. *prune* takes an object's age from the time that is stored with the object, even if
that time is wrong. If *prune* has run with a clock that was ahead, moat cannot detect a loss of the oldest full
snapshots until the real time reaches the time that the clock showed.

*prune* may be interrupted, and may run alongside the writer. If the writer must not have the right to delete, start the
writer with *--no-prune*, and run *prune* elsewhere with other credentials. The credentials of *prune* must also allow
putting objects below _pruned/_, where *prune* records its progress.

*--keep* _DURATION_
	Keep this period restorable. *--keep* is required if there is no _backup.yaml_. *--keep 0* keeps only the newest
	full snapshot and the objects after it.

*--dry-run*
	Only list the objects to delete.

The JSON object has *objects*, *bytes* and *bases* (what was deleted), *damaged\_objects*, *dry\_run*,
and *would\_delete* (the names, in a dry run).

# FORGET

The writer sends status reports to the cluster. Every moat member stores the last report of each of up to 16 backups, so
that *moat-doctor*(1), the status page and alerts notice a writer that has stopped. Members identify a backup by its URL
and by its object _moat-backup_ (the marker), so a copy of a backup at the same URL counts as the same backup. If the
writer sent a status report before it could read the object _moat-backup_, the next report for the same URL replaces
that report.

*backup forget* _URL_|_ID_ removes the report of a backup that you no longer use. Stop the writer first. The command
needs the role root or moat:snapshot, but needs neither the backup nor _backup.yaml_. *forget* exits with status 1 if no
member has a report of the backup, or if a member is unreachable. If a member was unreachable, repeat *forget* later. If
several backups have the given URL, the command only lists their IDs, and exits with status 1.

The writer and *forget* also contact members that are not among the configured endpoints, but send those members
passwords or tokens only over verified TLS.

# STORAGE

## Directory

Put the backup's directory on a disk that the cluster does not use. A file gets its final name only after it is synced
to disk, so a crash leaves no partial object. The files belong to the directory's owner, even if root writes them. The
files have mode 0600. If the backup's directory is accessible to its group but not to others, the group can access the
files too. Only *init* creates the backup's directory, so the other commands fail while the disk is missing or
unmounted.

## S3 bucket

The bucket must exist. The credentials need *s3:ListBucket* for the bucket, and *s3:GetObject*, *s3:PutObject* and
*s3:DeleteObject* for the prefix. *status*, *log* and *restore* need only the permissions to list and get. Do not let a
lifecycle rule delete or archive current objects; use *prune*. In a bucket with versioning, add a rule that expires
noncurrent versions.

Each option below overrides the environment variables and the _~/.aws/config_ setting that its description lists in
parentheses.

*--s3-endpoint* _URL_
	The S3 server, such as *https://s3.example.org*, without the bucket's name (*AWS\_ENDPOINT\_URL\_S3*,
	*AWS\_ENDPOINT\_URL*, *endpoint\_url*). The default is AWS. *init* stores the endpoint in _backup.yaml_, even if the
	endpoint came from a variable or from _~/.aws/config_.

*--s3-region* _REGION_
	The bucket's region (*AWS\_REGION*, *AWS\_DEFAULT\_REGION*, *region*). The default is us-east-1. If the S3 server
	reports that the bucket is in another region, moat uses the server's region, and warns if you had set a different
	region.

*--s3-path-style*
	Always put the bucket's name in the path. Without *--s3-path-style*, the bucket's name is in the host name in three
	cases: for AWS, for servers that reject the path style, and if the profile has *addressing\_style = virtual*. With
	https, a bucket name that contains a dot always goes in the URL's path, not in the host name.

*--s3-cacert* _FILE_
	Verify the server's certificate with these CAs instead of the system's (*AWS\_CA\_BUNDLE*, *ca\_bundle*).

*--s3-profile* _NAME_
	The profile in _~/.aws/credentials_ and _~/.aws/config_ (*AWS\_PROFILE*). *AWS\_SHARED\_CREDENTIALS\_FILE* and
	*AWS\_CONFIG\_FILE* name other files.

*--s3-credential-command* _COMMAND_
	A shell command that prints credentials within 60 seconds, in the JSON format of AWS's *credential\_process*:
	*AccessKeyId*, *SecretAccessKey*, and optionally *SessionToken* and *Expiration*.

*--s3-sse* *AES256*|*aws:kms*, *--s3-sse-kms-key-id* _ID_
	Request server-side encryption of uploads.

*HTTPS\_PROXY*, *HTTP\_PROXY* and *NO\_PROXY* select an HTTP proxy for the bucket, except for loopback addresses.

## Credentials

moat takes the bucket's credentials from the first of these sources that is set:

. *--s3-credential-command*
. *--s3-profile*
. *AWS\_ACCESS\_KEY\_ID*, *AWS\_SECRET\_ACCESS\_KEY* and *AWS\_SESSION\_TOKEN*
. The access keys or the *credential\_process* of the AWS profile that *AWS\_PROFILE* names, or of the profile *default*
. *AWS\_WEB\_IDENTITY\_TOKEN\_FILE* with *AWS\_ROLE\_ARN* (IRSA)
. *AWS\_CONTAINER\_CREDENTIALS\_RELATIVE\_URI* or *AWS\_CONTAINER\_CREDENTIALS\_FULL\_URI* (ECS, EKS Pod Identity)

The writer rereads the credential files every minute, and renews credentials 5 minutes before their *Expiration*. If the
server rejects the credentials, the writer rereads and renews them at once. You can therefore replace credentials in the
credential files without restarting the writer.

To get credentials from EC2 instance metadata, from other IAM roles or from single sign-on, use
*--s3-credential-command 'aws configure export-credentials'*.

## Requests

With the default settings, the backup of a busy cluster has about 121,000 objects. For a backup of 121,000 objects,
*status* and *prune* each make 121 LIST requests, *run --once* makes 243, and the writer makes 17,000 a day. *status*
also makes 1,000 GET requests, so running *status* once a minute causes 1.6 million requests a day. For monitoring, use
the writer's */health* endpoint instead of *status*.

## Retries and timeouts

Network errors, timeouts, conflicts and HTTP 408, 429 and 5xx are retried with growing delays for 20 seconds, or for 5
seconds if the bucket has never responded. The writer does not exit when the retries of a request fail; see *Failures*
above. If *AWS\_MAX\_ATTEMPTS* is set, retries are limited by the number of attempts instead of by time.

A request times out if no data is transferred for *MOAT\_S3\_TIMEOUT* (default 30s). A request also times out when its
total duration exceeds twice *MOAT\_S3\_TIMEOUT* plus one second per 8 KiB. The timeout of an upload is up to 32 seconds
longer.

If the server rejects a request because of clock skew, moat signs the request again with the server's time, and logs a
warning (*backup.storage\_warning*). If moat warns about clock skew, correct this machine's clock, because *--time*,
*--keep* and the backup's age depend on the clock.

A temporary redirect is followed only to the same host or within S3 at AWS, and never from https to http.

# SERVICES

docs/reference/services.md describes _moat-backup.service_ and _moat-backup-drill.timer_. The backup service and the
drill service use separate accounts, so that the writer cannot obtain the restore key. The accounts of both services are
in the group *moat-backup*. Each service's account has its own home directory below _/var/lib_, with a client directory
(*moat join --owner* _ACCOUNT_) and _~/.aws_.

_/etc/moat/backup.yaml_
	If root runs *init* to write this file, the file gets the group *moat-backup* and mode 0640. If root creates the
	backup in an empty local directory, that directory gets the owner *moat-backup:moat-backup* and mode 0770. If
	_backup.yaml_ names other files, give those files the owner *root:moat-backup* and mode 0640. *init* warns if the
	group *moat-backup* cannot read a file that _backup.yaml_ names, or if the writer can change such a file. The
	programs in *s3-credential-command* and *ssh-command* must also belong to root.

_/etc/moat/backup.env_
	This optional file holds the bucket's credentials, as _NAME_=_VALUE_ lines. Create _backup.env_ with mode 0600.
	*init* warns if _backup.env_ contains something that systemd rejects: *export*, trailing comments, byte-order marks
	or UTF-16. Only systemd reads _backup.env_. To use the credentials in a shell, run
	*set -a; . /etc/moat/backup.env; set +a*.

_/etc/moat/restore.key_
	Keep this file only on the machine that runs the drills, and make it readable only by root. systemd passes the
	restore key to the drill.

# EXIT STATUS

0 on success, 1 for a finding or a failed operation, and 2 for invalid usage, invalid settings (such as a wrong key) or
an unreadable backup.

# SEE ALSO

*moat*(1), *moat-backup.yaml*(5), *moat-ctl*(1), *moat-doctor*(1), *age*(1), *zstd*(1),
docs/howto/backup-and-restore.md, docs/howto/recovery.md, docs/internals/formats/backup.md
