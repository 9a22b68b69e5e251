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

The _writer_ is an ordinary client that uploads full snapshots (_bases_) and new revisions (_logs_). A _timeline_ is one
unbroken history of bases and logs; the _current_ timeline is the one last written to. The backup's _age_ is the time since
a linearizable read last confirmed that it was complete, so the age grows without a quorum, but not in an idle cluster.

_URL_ is *s3://*_BUCKET_*/*_PREFIX_, *file:///*_DIR_ or _DIR_. Each cluster needs its own _URL_.

# COMMON OPTIONS

*--config* _FILE_
	The settings (*moat-backup.yaml*(5)), which options override. The default is $MOAT\_BACKUP\_CONFIG, then _./backup.yaml_, then
	_/etc/moat/backup.yaml_. A _./backup.yaml_ that names a command or file is used by default only if you or root own it.

*--key* _FILE_
	The restore key, which *log*, *restore* and *drill* need; *-* is standard input. Every command accepts the backup's _URL_
	as its argument, and the key file's comments name it. With the key, the URL and the bucket's credentials, only *run* needs
	_backup.yaml_. In the key file, only the *AGE-SECRET-KEY-1* line matters; it may be wrapped, quoted,
	grouped or in lower case. If one character is mistyped, the error names its position.

*--scratch-dir* _DIR_
	Where *log*, *restore* and *drill* keep decrypted data, in unnamed temporary files. The default is the output's directory,
	then *TMPDIR*, then _/var/tmp_. A restore needs space for the base and log, and a drill also for twice the database.

*--accept-gaps-before* _TIME_, *--accept-compaction-gaps*
	Accept gaps and lost data before this past date and time, or all gaps from compaction. Accepted gaps are listed, but fail no check.

*-w json*
	Print JSON (except for *run*).

_TIME_ is a date and time (2026-01-05T09:30 or '2026-01-05 09:30'), a time within the last 24 hours (14:00), or a duration
before now (90m). Times without a zone, such as +01:00, are UTC. Commands print the time that they understood (*restore* also
in the local zone), and refuse a future *--since* or *--time* with status 2.

*run*, *drill* and *restore --to-cluster* accept the connection options of *moat-ctl*(1), with the precedence in
docs/reference/connecting.md, and:

*--cert-key* _FILE_
	The private key for *--cert*. With *--cert*, *--key* also accepts a PEM file; repeat *--key* for the restore key.

*--password-file* _FILE_
	Read the password from the first line of _FILE_.

# INIT

*backup init* tests putting, listing, reading and deleting at _URL_, and creates the backup. It writes _backup.yaml_ and
_restore.key_, with mode 0600, to the current directory or that of *--config*. It never overwrites a file or a backup.

_restore.key_ decrypts and verifies the backup, and *no restore is possible without it*. Keep a copy away from the cluster and the bucket.
The writer does not need this key, and nothing in _backup.yaml_ can decrypt the backup.

*init* stores its options, including *--every*, *--base-every*, *--keep*, *--no-prune* and *--listen-metrics-urls*, and any
*ETCDCTL\_* variables, but never the bucket's credentials. Without *--password-file*, a password goes into _backup.password_.
Given connection settings, *init* warns if the cluster does not answer or the user lacks the writer's rights. A malformed
address or unusable certificate is an error.

*--key* _FILE_
	Use an existing key, which may come from *age-keygen*(1). If _URL_ already holds this key's backup, *init* recreates
	_backup.yaml_ and, if missing, the marker object _moat-backup_.

*--recipient* _KEY_
	Also encrypt for this age public key (*age1*...), up to 15 times. The matching secret key works with *age*(1), and as
	*--key* of *log* and *restore* together with _backup.yaml_.

*--plaintext*
	Sign, but do not encrypt: whoever can read the bucket can read all data. This choice is permanent.

# RUN

*backup run* is the writer. Its user must be allowed to read all keys and take snapshots, which on etcd requires root. It logs
to standard error, and notifies systemd when ready. It prefers followers, skips learners, and changes endpoints after 2 seconds
of silence or a failed snapshot.

*--every* _DURATION_
	Upload a log this often (default 10s), even while uploading a base. A disaster loses at most the writes of this
	interval and of one upload.

*--base-every* _DURATION_
	Upload a base this often (default 24h). A restore reads one base and the logs after it.

*--keep* _DURATION_, *--no-prune*
	The writer prunes at least hourly, keeping 14d by default. With *--no-prune*, it needs no permission to delete.

*--once*
	Exit once everything that the cluster had at the start is stored. A failure that lasts half of *--command-timeout* gives status 1.

*--listen-metrics-urls* _URL_,...
	Serve */metrics* and */health* at these *http://* or *unix://* URLs, without authentication.

*--log-level* _LEVEL_, *--log-format* _FORMAT_
	As in *moat-server*(8). The level *debug* logs each uploaded log and mark.

While the cluster is idle, the writer uploads small _marks_ to record the age. From moat, it also uploads _metadata_ (users,
roles, leases, limits and the v2 store) within a minute of a change or a base. From etcd, only bases have metadata.

On SIGTERM or SIGINT, the writer keeps uploading for up to 10 seconds, or until a second signal. It exits with 1 if
received revisions remain unsaved.

## Failures

Wrong settings, keys, credentials or permissions at startup give status 2. After other failures, the writer logs
*backup.failed*, and retries until it can log *backup.recovered*. If a base exists, a missing snapshot right is such a failure;
with etcd, it appears only when the next base is due. While the bucket is slow or unavailable, the writer buffers 8 MiB of
compressed revisions, then pauses reading, and catches up later.

The writer begins a new timeline with a base, leaving the old one restorable, if:

- The cluster was restored or replaced (*backup.timeline\_ended*). At each connection, the writer compares the cluster's ID,
  Raft term, revision and last changes.
- The cluster compacted unread revisions (*backup.gap*). Keep more history than the longest outage of the writer or bucket.
- One revision compresses to over 16 MiB, as when millions of keys are deleted.
- The writer's clock was set back by over a minute (*backup.timeline\_ended*). Times can then overlap, so give *--timeline*
  with *--time*. After a smaller step, the writer adjusts its time gradually within 10 minutes.

The writer lists the bucket at least every 10 minutes. It uploads a base if the newest revision is no longer restorable, and
metadata if the last copy is missing or damaged (*backup.objects\_lost*). It also replaces a missing marker
(*backup.marker\_lost*). It does not notice altered older objects; a drill does.

Two writers at one URL leave the backup valid, and log *backup.other\_writer*. If they follow different clusters simultaneously,
*restore* needs *--timeline* until that period is pruned. If they alternate with *--once*, each run begins a timeline.

## Metrics

*/health* returns 200, or 503 with the reason: following or uploading fails, no base exists yet, or the age exceeds twice
*--every* plus 10 seconds.

*moat\_backup\_age\_seconds*
	The backup's age.

*moat\_backup\_revision*, *moat\_backup\_oldest\_revision*, *moat\_backup\_cluster\_revision*
	The current timeline's newest and oldest restorable revisions, and the cluster's revision.

*moat\_backup\_gaps*, *moat\_backup\_other\_writers*
	The number of unaccepted gaps, and 1 if another writer has uploaded in the last few minutes.

*moat\_backup\_last\_base\_timestamp\_seconds*, *moat\_backup\_last\_drill\_timestamp\_seconds*, *moat\_backup\_last\_drill\_success*
	The times of the newest base and of the last drill, or 0, and 1 if that drill passed.

*moat\_backup\_untested\_timeline\_timestamp\_seconds*
	When the current timeline began, if the last drill tested an earlier one; otherwise 0.

*moat\_backup\_lost\_revision*
	The last revision before *data-lost*, or 0.

*moat\_backup\_every\_seconds*, *moat\_backup\_base\_every\_seconds*
	The values of *--every* and *--base-every*.

*moat\_backup\_objects*, *moat\_backup\_size\_bytes*
	The objects' number and size at the last listing.

*moat\_backup\_errors\_total*, *moat\_backup\_timelines\_total*, *moat\_backup\_uploaded\_bytes\_total*
	Failed attempts, new timelines and uploaded bytes since the writer started.

# STATUS

*backup status* shows the revisions of the newest restorable timeline, the age, gaps and last drill, and then any other
restorable timelines. It reads only the backup, and needs _backup.yaml_ or the restore key. It notes, without failing, if the
last drill tested an earlier timeline or the cluster ID has changed; both are expected after a restore.

*status* verifies all manifests, the sizes of the bases' parts, and the newest 1000 objects, up to 64 MiB. It notices missing
older logs, but altered ones only with *--verify*. These findings give status 1:

*no-base*
	The backup or its current timeline has no usable base.

*data-lost*
	The history was replaced without a snapshot restore. Until you restore the cluster or accept the loss, *restore*
	needs *--timeline*, drills fail, and *prune* keeps the last lost revision.

*stale*
	The age exceeds *--max-age*.

*clock*
	The backup's newest time, or the last drill, is over 5 minutes in the future.

*gap*
	Unpruned revisions cannot be restored, because of a missing or damaged object, or an early compaction. A gap is reported
	until the revisions before it are pruned. If something other than *prune* deleted the oldest base, the gap may understate
	the loss, and lasts until *prune* would have deleted that base.

*damaged*
	An object is unreadable, truncated, altered or forged, even if others cover its revisions. Deleted metadata also counts, if a restore
	needs it and a verified object names it.

*drill-failed*
	The last drill failed.

*two-clusters*
	Writers of two clusters have used this URL within *--max-age* (at least 5 minutes).

*--max-age* _DURATION_
	The default is *every* plus 5 minutes; *0* accepts any age. With *run --once*, choose more than the timer's interval.

*--wait* _DURATION_
	Wait this long for the first snapshot.

*--verify*
	Read and verify all objects.

The JSON object has *ok*, *target*, *encrypted*, *first\_revision*, *last\_revision*, *age\_seconds*,
*last\_base\_time*, *last\_drill*, *objects*, *bytes*, *unread\_objects*, *damaged\_objects*, *timelines*, *gaps* and *findings*.
Each finding has *id*, *message* and *fix*, each timeline has *cluster\_id*, and *last\_drill* has the boolean *earlier\_timeline*.
An unknown age or time is null.

# LOG

*backup log* lists the uploaded puts and deletes, including those caused by leases, oldest first, without contacting the cluster. Each
line has the arrival time at the writer, revision, operation and key. Standard error shows the revision and time at which the
backup or selected timeline ends.

Uncompacted changes from before a timeline's first base show "-" as their time, and are selected by the base's time.

*--prefix* _PREFIX_
	Show only keys with this prefix.

*--since* _TIME_, *--until* _TIME_
	Show only this period.

*--values*
	Show values, not only their sizes.

*--timeline* _ID_
	Show only this timeline, instead of each under its ID.

Values, and keys with blanks or unprintable bytes, are quoted, with escapes such as \\xff. In JSON, each change is a line with
*timeline*, *revision*, *time*, *op*, *key*, *size*, *version*, *value* and *lease*, where applicable. Data that is not UTF-8 is
in *key_base64* or *value_base64*.

*log* names and skips revisions that are missing, damaged or pruned meanwhile, and without *--timeline* also gaps between
timelines. Missing or damaged objects in the selected period give status 1; pruning does not.

# RESTORE

*backup restore* restores the newest revision by default, and needs no cluster. It verifies each object. A damaged or unreadable object is
reported, and is bypassed if other objects have its revisions.
Otherwise the restore fails, writes nothing, and prints the command for the last intact
revision. Without *--revision*, it also fails if a damaged or forged object may hold a later revision.

*--revision* _N_
	Restore revision _N_. The oldest base also restores earlier revisions, back to the last compaction before that base.

*--time* _TIME_
	Restore the last revision that had reached the writer by _TIME_. *restore* warns if the writer was not following the cluster
	then, and fails if that log is missing. If the local clock is behind, use *--revision*.

*--timeline* _ID_
	Use this timeline instead of the most recently active one that has the revision. Without this option, a note names an
	earlier timeline from another cluster ID.

*--out* _FILE_
	Write a snapshot for *etcdutl snapshot restore*, with mode 0600 and the history since the base's last compaction.
	A non-empty file is never replaced. *-* is standard output.

*--compact*
	Omit earlier history, for example to fit the server's quota.

*--data-dir* _DIR_
	Write a moat data directory. With *--initial-cluster* and without *--name*, write _DIR_/_NAME_ for every member.

*--name*, *--initial-cluster*, *--initial-cluster-token*, *--initial-advertise-peer-urls*, *--wal-dir*
	As for *etcdutl snapshot restore*; peer URLs default to those in *--initial-cluster*. Members that are restored separately
	need the same *--timeline*, *--bump-revision*, and *--revision* or *--time*; the first restore prints them.

*--bump-revision* _N_, *--mark-compacted*
	A data directory starts at the restored revision plus _N_, and all earlier revisions are marked compacted, so that watchers
	notice the restore. The default is 1000000000, or a multiple of it that passes every revision in the backup.
	*--bump-revision 0* keeps the revision and the history.

*--older-metadata*
	Use older metadata if the revision's copy is missing or damaged, instead of failing. Users deleted in between exist again.

*restore* refuses to write into the directory of an encrypted backup.

Keys are restored exactly, with their versions and leases. Metadata comes from the last copy before the revision, which the
output names. A lease that ended before the writer learned its TTL gets 60 seconds. Alarms are not restored.

A restore cannot notice that _all_ objects after some time were deleted. Check the times in the output, and enable bucket versioning.

# RESTORE TO A RUNNING CLUSTER

*restore --to-cluster* needs read and write permission for *--prefix* _PREFIX_. It lists the keys there that were deleted (+) or
overwritten (~) since *--revision* or *--time*, asks for confirmation, and writes the old values as ordinary puts. It deletes
nothing, and skips /\_moat/authority/. It cannot know which changes were mistakes, so choose the narrowest prefix, and read the list.

A key that has changed since the comparison is skipped (!); the other keys are written, and the exit status is 1.
Each transaction writes up to 128 keys, so
clients can see a partly restored prefix. After an interruption, repeat the command.

Keys keep their leases. A key whose lease has ended is skipped, so that no lock returns without its owner.

*--dry-run*
	List the changes, and write nothing.

*--yes*
	Do not ask. Writing requires this flag without a terminal, or with *-w json*.

*--values*
	Show old and current values, not only their sizes.

*--grant-leases*
	Grant ended leases again, with their old IDs and TTLs, and restore their keys. They expire unless renewed.

The JSON array *changes* is encoded as by *log*. Each key's *state* is *pending*, *written*, *lease-ended*, *conflict* or *too-large*.

# DRILL

*backup drill* proves that the backup can be restored, and only reads from the cluster:

. It restores the newest revision, and loads it into a database, as a server would.
. It compares the result with the cluster's hash, which covers all uncompacted revisions. Without permission for the hash (root on etcd), it
  compares each key. Users, roles and lease TTLs are not compared.
. It verifies the other objects, newest first, up to 20000 objects or 2 GiB.
. It stores a signed, unencrypted result, which names no key.

The status is 1 if a step finds a fault, or a missing object makes older revisions unrestorable. It is also 1 if the cluster has compacted
the backup's newest revision and no newer one arrives within *--every*. An unreachable cluster gives status 2; but without
_backup.yaml_ and any endpoint setting, the drill then passes without the comparison.

A concurrent prune restarts the drill. If the cluster compacts the revision while keys are compared, only unchanged keys
are compared. The result says what was compared.

*status* shows the result at once. The writer's metrics and reports follow at its next listing: within three times *--every*, or
5 seconds per 1000 objects if longer, and at most 10 minutes.

*--no-compare*
	Do not contact the cluster.

*--verify-all*
	Verify all objects.

The JSON object has *passed*, *message*, *timeline*, *revision*, *compared* (*hash*, *keys*,
*unchanged-keys* or *none*), *differing_keys*, *first_differing_key*, *unverified_objects*, *duration_ms* and *stored*.

# PRUNE

*backup prune* keeps the newest intact base that is older than *--keep*, and everything after it, so the last base
always stays. It first verifies that base;
if the base is damaged, *prune* also keeps the previous one, warns, and exits with 1. It deletes older objects, timelines that ended earlier,
old drill results except the last, and abandoned uploads. It ignores unknown names, and timelines signed with another key.

The period of *--keep* ends now, or one day after the last upload if earlier, so a wrong clock on a machine that only prunes
costs at most one day of history. If the writer's clock is ahead by more than *--keep*, only the previously newest base and later objects
remain. Objects are pruned by their stored time, even a wrong one. After a prune with a future time, the loss of the oldest
bases goes unnoticed until that time.

*prune* may be interrupted, and may run alongside the writer. To withhold the right to delete from the writer, start it with
*--no-prune*, and run *prune* elsewhere with other credentials. These must also allow
putting objects below _pruned/_, where *prune* records its progress.

*--keep* _DURATION_
	Keep this period restorable; required without _backup.yaml_. *0* keeps only the newest base and what follows it.

*--dry-run*
	Only list the objects to delete.

The JSON object has *objects*, *bytes* and *bases* (what was deleted), *damaged\_objects*, *dry\_run*,
and *would\_delete* (the names, in a dry run).

# FORGET

Every moat member stores the writer's last report for up to 16 backups, so that *moat-doctor*(1), the status page and alerts
notice a dead writer. Members identify a backup by its URL and marker, so a copy with the same URL counts as the same backup.
A report sent before the marker was read is replaced by the next for its URL.

*backup forget* _URL_|_ID_ removes a retired backup's report; stop the writer first. It needs the role root or moat:snapshot,
but neither the backup nor _backup.yaml_. It exits with 1 if no member has the report, if a member is unreachable (repeat the
command later), or if several backups have the URL; it then only lists their IDs.

The writer and *forget* also contact members that are not endpoints, but send them passwords or tokens only over verified TLS.

# STORAGE

## Directory

Use another disk than the cluster's. Files are named only after syncing, so a crash leaves no partial object. They belong to the
directory's owner, even under root, and have mode 0600, plus group access if the directory is open to its group but not to others.
Only *init* creates the directory, so a missing or unmounted disk is an error until it returns.

## S3 bucket

The bucket must exist. The credentials need *s3:ListBucket* for the bucket, and *s3:GetObject*, *s3:PutObject* and
*s3:DeleteObject* for the prefix. *status*, *log* and *restore* only list and get. Do not let a lifecycle rule delete or
archive current objects; use *prune*. In a bucket with versioning, add a rule that expires noncurrent versions.

Each option overrides the variables and the _~/.aws/config_ setting in parentheses.

*--s3-endpoint* _URL_
	The S3 server, such as *https://s3.example.org*, without the bucket's name (*AWS\_ENDPOINT\_URL\_S3*, *AWS\_ENDPOINT\_URL*,
	*endpoint\_url*). The default is AWS. *init* stores the endpoint wherever it came from.

*--s3-region* _REGION_
	The bucket's region (*AWS\_REGION*, *AWS\_DEFAULT\_REGION*, *region*). The default is us-east-1. If the server names
	another region, that region is used, with a warning if a different one was set.

*--s3-path-style*
	Always put the bucket's name in the path. By default it is in the host name for AWS, for servers that reject the path style,
	and with *addressing\_style = virtual* in the profile. With https, a name with a dot is always in the path.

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

The first source that is set applies:

. *--s3-credential-command*
. *--s3-profile*
. *AWS\_ACCESS\_KEY\_ID*, *AWS\_SECRET\_ACCESS\_KEY* and *AWS\_SESSION\_TOKEN*
. The profile *AWS\_PROFILE* or *default*, with its keys or its *credential\_process*
. *AWS\_WEB\_IDENTITY\_TOKEN\_FILE* with *AWS\_ROLE\_ARN* (IRSA)
. *AWS\_CONTAINER\_CREDENTIALS\_RELATIVE\_URI* or *AWS\_CONTAINER\_CREDENTIALS\_FULL\_URI* (ECS, EKS Pod Identity)

The writer rereads the files every minute, renews credentials 5 minutes before *Expiration*, and does both when credentials
are rejected, so rotation needs no restart.

For instance metadata, other roles or single sign-on, use
*--s3-credential-command 'aws configure export-credentials'*.

## Requests

By default, a busy cluster has about 121,000 objects. *status* and *prune* then make 121 LIST requests, *run --once* 243, and the
writer 17,000 a day. *status* adds 1,000 GETs, so one per minute makes 1.6 million requests a day; monitor */health* instead.

## Retries and timeouts

Network errors, timeouts, conflicts and HTTP 408, 429 and 5xx are retried with growing delays for 20 seconds, or 5 if the bucket
has never responded. The writer keeps trying. *AWS\_MAX\_ATTEMPTS* sets a number of attempts instead.

A request times out if no byte moves for *MOAT\_S3\_TIMEOUT* (default 30s), or after twice that time plus a second per 8 KiB.
Uploads get up to 32 seconds more.

A request that is rejected for clock skew is signed with the server's time, with a warning (*backup.storage\_warning*).
Correct the clock anyway, because *--time*, *--keep* and the age depend on it.

A temporary redirect is followed only to the same host or within S3 at AWS, and never from https to http.

# SERVICES

docs/reference/services.md describes _moat-backup.service_ and _moat-backup-drill.timer_. They use separate accounts, so that
the writer cannot obtain the restore key. Both have the group *moat-backup*. Each has its own home below _/var/lib_,
with a client directory (*moat join --owner* _ACCOUNT_) and _~/.aws_.

_/etc/moat/backup.yaml_
	When root's *init* writes this file, it gets the group *moat-backup* and mode 0640, and an empty backup directory gets
	*moat-backup:moat-backup* and 0770. Give files that the settings name *root:moat-backup* and 0640; *init* warns if the group
	cannot read them, or the writer can change them. Credential and SSH commands must also belong to root.

_/etc/moat/backup.env_
	Optional: the bucket's credentials, as _NAME_=_VALUE_ lines. Create it with mode 0600. *init* warns about what systemd rejects:
	*export*, trailing comments, byte-order marks and UTF-16. Only systemd reads the file; in a shell, run *set -a; . /etc/moat/backup.env; set +a*.
	Commands without credentials suggest this, if only you or root can change the file.

_/etc/moat/restore.key_
	Keep this file only where drills run, readable only by root; systemd passes it to the drill.

# EXIT STATUS

0 on success, 1 for a finding or a failed operation, and 2 for invalid usage or settings, such as a wrong key, or an unreadable backup.

# SEE ALSO

*moat*(1), *moat-backup.yaml*(5), *moat-ctl*(1), *moat-doctor*(1), *age*(1), *zstd*(1), docs/howto/backup-and-restore.md,
docs/internals/formats/backup.md
