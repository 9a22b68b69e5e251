moat-doctor(1)

# NAME

moat-doctor - find the problems of a machine and a cluster, and suggest fixes

# SYNOPSIS

*moat doctor* [_OPTION_ ...]

*moat doctor* *tls*|*ssh*|*etcd* [_OPTION_ ...]

# DESCRIPTION

*moat doctor* examines this machine, and then asks all members of the cluster at once. The servers may be
moat or etcd 3.4 to 3.7. No quorum is needed, and nothing is changed.

Each finding has a location, a cause, a stable rule ID, any CIS Kubernetes Benchmark number, and a fix. Where possible, the fix is a
command to paste; text after *#* is a comment. Whatever the user may not read is listed under _Not checked_, and is not a finding.
If no server shows its member list to the user, "The cluster could not be examined" replaces "No problems found".

On this machine, *moat doctor* examines the running moat and etcd processes, the enabled systemd services, the members in
~/.local/state/moat, hubs, tunnels, proxies, the client directory and the CA directory. If there is no such server, it reads
/etc/moat/moat.yaml, /etc/default/etcd and /etc/kubernetes/manifests/etcd.yaml. It skips a moat service that is disabled and
stopped, unless the service has a member's certificates, and on a client also such an etcd service. A moat member on another machine reports
the problems of its own settings to users with the role root or moat:inspect.

Any user can start a process that is named etcd. So root examines another user's process with that user's access to files, and
the suggested commands run as that user. *moat doctor* sends no password or token to endpoints that it found in such a process's
settings. System services, and the accounts moat and etcd, are trusted.

The section _Switch from etcd_ says whether moat accepts an etcd's settings, TLS files and data, and what would differ.
A cluster without a quorum, or whose members have different data, is refused. The verdict is "unchecked" unless a data directory
was read, and all voting members have reported the same hash; a stopped single member needs only its directory.
During a switch, it lists each member's program, what blocks the takeover, and whether going back is possible.

# OPTIONS

*moat doctor* accepts the connection options of *moat-ctl*(1), and reports where its settings came from
(docs/reference/connecting.md). SECURITY.md says which members receive credentials.
Fixes never contain the password.

*--backup* _FILE_
	Also read the bucket or directory that this *moat-backup.yaml*(5) describes, for up to 20 s. The default is
	$MOAT\_BACKUP\_CONFIG, or else /etc/moat/backup.yaml if it exists. See *Backups* below.

*--config-file* _FILE_
	Examine only the server that _FILE_ configures, and its cluster.

*--data-dir* _DIR_ [*--wal-dir* _DIR_]
	Examine only this etcd data directory, its server and its cluster.

*--command-timeout* _TIME_
	Wait this long for the members. The default is 1.4 s, or up to four times that if connecting is slow.
	With 5 minutes or more, the hashes of databases above 256 MiB are also compared, which slows the members down.

*-w*, *--write-out* *json*
	Print one object with the list _findings_. Each finding has _id_, _severity_ (_error_ or _warning_), _where_, _cause_,
	_rule_, _fix_, and possibly _cis_. Without a subcommand, the object also has the lists _checked_ and _not\_checked_
	(_what_, _why_), _connection_ (_source_, _endpoints_) and _backups_.

	If the leadership was handed over, _leader\_move_ has the sentence that says why.
	The object _switch_ has _details_ and a _state_: _unchecked_, _possible_, _refused_, _reversible_, _irreversible_ or _finished_.

	Each backup has _id_, _target_, _source_ (_report_ or _bucket_), _oldest\_revision_, _newest\_revision_,
	_earlier\_timelines_, _age\_seconds_,
	_gaps\_total_, _gaps_ (the newest 8, with _first_ and _last_), _base\_age\_seconds_, _drill\_age\_seconds_, _drill\_passed_
	and _drill\_earlier\_timeline_.
	An age is null for "never". If a member has a report, _writer_ has _host_, _report\_age\_seconds_, _stopped_ and _error_.

# COMMANDS

*doctor tls* [*--endpoint* _URL_ | *--endpoints* _URLS_] [*--cert* _FILE_ *--key* _FILE_] [*--cacert* _FILE_] [*--crl* _FILE_]
	Check the client certificate against its key, the CA and the revocation list.
	With *--endpoint*, also connect to that server and verify its certificate.

	With *--server*, check offline that *--cert* is a valid server certificate for *--endpoint*.
	*--cert* and *--key* then accept comma-separated lists, and *--cert* may be a member's issuer.

	Without *--server*, ETCDCTL\_ENDPOINTS, ETCDCTL\_CACERT, ETCDCTL\_CERT and ETCDCTL\_KEY replace missing options.
	Given files without *--endpoint*, however, *doctor tls* ignores ETCDCTL\_ENDPOINTS, stays offline and says so.
	Without any option or variable, it checks the client directory and its endpoints.

*doctor ssh* [*--user* _NAME_] [*--hub*] [_FILE_ ...] [-- ssh _ARGUMENT_ ...]
	Find lines in OpenSSH's files that cannot work, such as misspelled or overridden keywords, and check any given ssh command
	against them. Each _FILE_ is recognized by its name, or given with *--sshd-config* (*-f*), *--authorized-keys*,
	*--ssh-config* (*-F*) or *--known-hosts*. The default is OpenSSH's standard files.

	The report shows what else sshd allows a tunnel-only key, such as a shell. It assumes that
	keys log in as *--user*, or as the owner of their authorized\_keys file.

	With *--hub*, *doctor ssh* reports the keys that *moat-hub*(8) would reject. Account-specific
	login rules are checked only with *--user*, or for a file in its owner's ~/.ssh.

*doctor etcd*
	Exit with status 1 if moat.service would serve an empty store on port 2379, although this machine has etcd's data or
	another server uses that port. The service then cancels its start. To start anyway, create /etc/moat/ignore-etcd.
	If moat has replaced that etcd, the message names the service that runs the member.

# RULES

## The cluster

_no-cluster_ (warning)
	No server, endpoints, hub, tunnel or proxy was found.

_connection-failed_ (error)
	The client directory, the SRV records or the SSH host cannot be used.

_endpoint-unreachable_, _endpoint-foreign_, _endpoint-not-ready_ (error)
	An endpoint does not answer, is not a client URL, or does not report its status.

_endpoints-split_ (error)
	The endpoints are not members of one cluster, even if their IDs are equal.

_no-quorum_, _no-leader_ (error)
	Too few voting members are running, or they cannot elect a leader.

_peer-refused_ (error)
	Members reject each other's certificates, schemes or cluster IDs.

_history-conflict_, _data-differs_ (error)
	Members have different histories, or different hashes or revisions.

_database-damaged_, _wal-damaged_ (error)
	A member's files are damaged.

_database-set-aside_, _wal-repaired_, _scrub-overdue_ (warning)
	A member has repaired damage, or its scrub is a day late.

_member-down_, _member-not-started_, _member-not-ready_ (error)
	A member does not answer, has never started, or does not serve requests yet.

_member-data-lost_ (error)
	A member's data directory is empty, restored or an older copy.

_member-isolated_, _member-lag_ (error)
	A member has no leader, its reads time out, or it lags by 5000 entries.

_peer-link-down_ (warning)
	The link between two working members is down in one or both directions. A member's links are not checked in its first 10 seconds.

_peer-link-lossy_, _peer-link-slow_ (warning)
	A link loses packets, or takes over twice as long as the route through a third member. Distance alone is not reported.

_disk-hung_ (error), _disk-slow_ (warning)
	A write to a member's disk has been running for an election timeout, or its syncs take 100 ms or more.

_member-unreachable_, _member-url-wrong_, _client-url-dead_ (warning)
	A running member cannot be reached at its advertised client URL.

_learner-no-leader_ (error)
	A running learner, such as a standby, is cut off from the voters, or no longer listed. The finding gives its revision.

_learner-not-promoted_ (warning)
	A learner is neither a standby nor waiting for *moat init* or *moat invite*. To keep another learner, put the key /\_moat/learner/_ID_ with the value _standby_.

_member-removed_ (error)
	The cluster has revoked the user of this machine's member, as *moat invite --member --replace* does.

_cluster-incomplete_ (warning)
	Tokens of *moat init* have expired, and the cluster has too few members. This is checked on the CA's machine.

_voters-even_ (warning)
	The number of voting members is even.

_disk-full_, _alarm-nospace_, _alarm-corrupt_ (error)
	A disk is full, or an alarm is raised.

_quota-nearly-full_ (warning)
	A member uses 80 % of its quota.

_limit-refuses-user_ (warning)
	A limit refused a user's request in the last 10 minutes. The warning ends earlier if the limit changes, or if the user frees
	space. Each member reports up to 10 users, and omits the temporary users of invitations.

_limits-exceed-quota_ (warning)
	The users' limits allow more keys, leases and history than a member's quota holds. *moat access plan* gives the same warning.

_history-not-compacted_ (warning)
	An etcd whose settings are unknown has 10000 revisions and was never compacted.

_clock-skew_ (warning)
	A clock differs from the median by more than 1 s.

_releases-mixed_, _level-not-raised_ (warning)
	An upgrade is unfinished.

_switch-refused_ (error)
	The member in *--data-dir* cannot be switched.

_switch-suspended_ (error)
	A swapped member has stopped serving clients.

_switch-last-etcd_ (warning)
	One etcd member remains, and no member holds the takeover.

_auth-off_ (warning)
	Authentication is off.

_login-refused_ (error)
	The password or token is wrong.

_cert-ignored_ (error, CIS 2.2)
	Authentication is on, but the server does not identify users by certificates. A root user without a password is then locked out.

_cert-no-user_ (error or warning)
	The client's certificate, or a valid one in the CA directory, names no user.

_revocation-pending_ (warning)
	A former member is not revoked yet.

_crl-not-published_, _crl-differs_ (error)
	All or some members that use *--pki* lack the newest revocation list.

The rules of *doctor tls* apply to the client's files and to the certificate at each client URL. For a member whose
settings cannot be read, _clients-plaintext_, _peers-plaintext_, _clients-no-certificates_ and _v2-open_ are checked over the network.

## Backups

Each backup's line has the current timeline's revisions, the number of earlier restorable timelines, and the age, gaps, last
drill and ID; see *moat-backup*(1). A cluster without a known backup gets a hint under _Not checked_.

The facts come from the writer's last report, which requires the role root or moat:inspect, or with *--backup* from the bucket,
which also works for etcd. If the default /etc/moat/backup.yaml or its bucket is inaccessible, that is listed under _Not checked_.
That file's credential command runs only if root alone can change the file.

_backup-writer-down_ (error)
	The writer has stopped, or has not reported for 60 s. *moat backup forget* removes the report of a retired backup.

_backup-stale_ (error)
	The age exceeds *--every* by 5 minutes. For a writer with *--once*, it exceeds *--base-every* by an hour.

_backup-failing_ (warning)
	The writer reports an error, but the backup is not stale yet.

_backup-base-old_ (warning)
	The newest full snapshot is an hour older than twice *--base-every*.

_backup-data-lost_ (error)
	See *data-lost* in *moat-backup*(1).

_backup-gap_ (warning)
	Some revisions cannot be restored.

_backup-drill-failed_ (error), _backup-drill-overdue_ (warning)
	The last drill has failed, or there has been none for 50 hours. If the last drill tested an earlier timeline, the backup's
	line says so, and a drill is also overdue when the current timeline is 50 hours old.
	The writer's report shows new drills with a delay; see DRILL in *moat-backup*(1).

_backup-unreadable_, _backup-damaged_ (error)
	The bucket cannot be read, or an object fails verification. Only the manifests and the newest objects are verified.

_backup-other-cluster_ (warning)
	The backup that *--backup* names holds another cluster.

## A server's settings and files

At its start, the server logs the same cause and fix for most of these rules. The rules of *doctor tls* apply to each TLS file.

_config-refused_ (error)
	The server would refuse the configuration.

_setting-ignored_ (warning)
	A key is unknown, or a setting has no effect or an implausible value.

_force-new-cluster_ (error)
	force-new-cluster is still set.

_v2-open_ (warning)
	enable-v2 is set, and a client URL is not on loopback.

_compaction-off_ (warning)
	Automatic compaction is off (not reported for kubeadm).

_trusted-proxy-ignored_ (warning)
	*--trusted-proxy* is set without *--client-cert-auth*.

_discovery-skip-verify_ (warning)
	Discovery servers are not verified.

_clients-plaintext_ (error, CIS 2.1), _peers-plaintext_ (error, CIS 2.4)
	A URL beyond loopback has no TLS.

_clients-auto-tls_ (warning, CIS 2.3), _peers-auto-tls_ (warning, CIS 2.6)
	The certificate is self-signed.

_clients-no-certificates_ (warning, CIS 2.2), _peers-no-certificates_ (error, CIS 2.5)
	TLS is not mutual.

_pki-cert-auth-off_ (warning, CIS 2.2)
	*--pki* is used with client-cert-auth off.

_pki-wrong-profile_ (error)
	The *--pki* directory was not issued with the member profile.

_clients-no-crl_ (warning)
	Client certificates are accepted without a revocation list. This is not reported for a server with *--members-file* whose CA
	is in a Kubernetes Secret without a list; see "Replace a leaked key" in docs/howto/kubernetes.md.

_peers-skip-verify_ (warning)
	Peers' addresses are not verified, and nothing else limits peers.

_shared-ca_ (warning)
	One CA is trusted for both clients and peers.

_http-with-pki_, _http-with-files_, _http-with-cert-auth_ (warning)
	TLS settings do not apply to an http URL.

_limits-unchecked_ (warning)
	Allowed names or a revocation list are set, but no certificate is required.

_file-denied_ (error)
	The server's account cannot read a file.

_ca-expired_, _cert-expired_, _cert-future_, _name-none_ (error)
	A certificate has expired, is not valid yet, or has no SAN.

_cert-soon_, _crl-soon_, _crl-expired_ (warning)
	A certificate or revocation list expires soon, or the list is out of date.

_url-not-covered_ (warning)
	The certificate does not cover a served URL.

_srv-domain-not-covered_ (error)
	The peer certificate does not cover the domain of *--discovery-srv*.

_key-exposed_ (error, CIS 1.1.21)
	Every user can read a private key.

_ca-trusts-issuer_ (warning)
	A CA file also trusts an intermediate CA's issuer.

_ca-key-readable_ (warning)
	The server can read a CA's unencrypted key.

_jwt-key-empty_ (error)
	The JWT signing key is empty or missing.

_data-dir-etcd_, _data-dir-foreign_ (error)
	The data directory holds etcd's data, or two databases.

_data-dir-owner_ (error, CIS 1.1.12)
	The server's account cannot write to the data directory.

_data-dir-other-member_ (error)
	The data directory belongs to another member.

_data-dir-conflict_ (error)
	A single server's data directory is configured as a member of a cluster.

_bootstrap-refused_ (error)
	initial-cluster does not fit the member's name or peer URLs.

_data-dir-exposed_ (warning, CIS 1.1.11)
	Every user can read the database.

_data-dir-space_ (warning)
	Less than 256 MiB are free.

## This machine

_server-stopped_, _service-stopped_ (error)
	A configured member or an enabled service is not running.

_hub-stopped_ (warning)
	The default hub has devices, but is stopped.

_hub-key-duplicated_ (warning)
	Two machines use one enrolled key. The finding lasts for up to 10 minutes after the second machine has stopped.

_config-changed_ (warning)
	The configuration file has changed since the server started.

_proxy-plaintext_ (error)
	The gRPC proxy serves clients without TLS beyond loopback.

_tunnel-unhealthy_ (error)
	A running tunnel fails *moat tunnel status --check --strict*.

_ssh-key-missing_, _ssh-key-denied_, _ssh-key-exposed_, _ssh-key-unusable_ (error)
	The SSH key of *--ssh-url* or of a tunnel cannot be used.

_ssh-host-unknown_ (error)
	*--ssh-url* has neither a host key nor a known_hosts file.

_sshd-unprepared_, _sshd-host-key-changed_ (error)
	On a member of a cluster from *moat init --ssh*, the forwarding account or its settings are missing or not in effect, or
	sshd no longer has the published host key. Only root can check this. Run *moat join --ssh* on that member.

_ssh-unusable_, _ssh-misleading_ (error or warning)
	What *moat hub check* or *moat doctor ssh* reports about a hub's or tunnel's files.

_client-dir-damaged_, _client-dir-exposed_, _client-cert-expired_ (error)
	The client directory is incomplete or writable by others, or its certificate has expired.

_client-port-closed_ (error)
	The service that forwards a port of *moat join --listen* is not running.

_ssh-move-unfinished_ (warning)
	The move to port 22 has begun, but the members still connect directly. The fix names the members that lack *moat join --ssh*.

_client-locked-out_ (error)
	The cluster does not use the CAs of the client directory, for example after a rotation with *--force*. Enrol the client again.

_client-renewal-overdue_ (warning)
	The client certificate was not renewed.

_ca-rotation-blocked_ (warning)
	A member or client delays the rotation.

_ca-damaged_ (error)
	*moat pki verify* finds a fault.

_ca-unattended_ (warning)
	No attendant runs.

_ca-superseded_ (warning)
	Another directory has taken over the CA.

_ca-not-sealed_ (warning)
	The cluster has no sealed CA.

_ca-copy-invalid_ (warning)
	The sealed CA is deleted, outdated or forged.

_ca-bundle-outdated_ (warning)
	The trust bundle predates a rotation.

# EXIT STATUS

0 if there is no finding, 1 if there is an error or a warning, and 2 if the command line is invalid.

# EXAMPLES

Examine a cluster from another machine:

```
moat doctor --endpoints https://etcd-1:2379 --cacert servers.pem \\
    --cert root.pem --key root.key
```

In a script, fail only for errors:

```
moat doctor -w json | jq -e 'all(.findings[]; .severity != "error")'
```

Diagnose why a server rejects a client certificate:

```
moat doctor tls --endpoint https://etcd-1:2379 --cacert servers.pem \\
    --cert client.pem --key client.key
```

# SEE ALSO

*moat*(1), *moat-ctl*(1), docs/howto/troubleshooting.md
