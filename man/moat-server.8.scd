moat-server(8)

# NAME

moat-server - run an etcd-compatible server

# SYNOPSIS

*moat server* [_FLAG_ ...]++
*moat server* *--config-file* _FILE_

# DESCRIPTION

*moat server* runs one member of a cluster. A member serves etcd's v3 API over gRPC and JSON, and optionally
the v2 API. Acknowledged writes are on disk, and survive SIGKILL and power loss.

Without authentication or mutual TLS, anyone who can connect has full access. Use plain HTTP only on
loopback or a fully trusted network.

Each flag *--some-flag* can also be set as *ETCD\_SOME\_FLAG*; setting both is an error. With
*--config-file* or *ETCD\_CONFIG\_FILE*, all other flags and variables are ignored. Unknown *ETCD\_*
variables cause a warning. All flags of etcd 3.4 to 3.7 are recognized:
an unsupported flag prevents startup, and a flag without effect is logged.

At startup, the server checks its settings and files with the rules of *moat-doctor*(1). Each warning has the
rule's *id* and a *fix*. Its event is *config.problem*, unless the rule has an event of its own, such as
*tls.expired*. A missing revocation list, a readable CA key and missing compaction are not logged under
the name *etcd* or with kubeadm's flags.

# OPTIONS

## Member

*--backend-batch-interval*=_DURATION_
	maximum time before applied changes are committed to the database. Default: 0s. This flag has no effect: the write-ahead log makes each write durable, and moat schedules database commits itself.

*--backend-batch-limit*=_N_
	maximum number of operations before applied changes are committed to the database. Default: 0. This flag has no effect: the write-ahead log makes each write durable, and moat schedules database commits itself.

*--backend-bbolt-freelist-type*=_TEXT_
	type of free-page list in etcd's bbolt database. Default: map. This flag has no effect: moat stores its data in one LMDB file, not in bbolt and snapshot files.

*--config-file*=_PATH_
	read the configuration from this YAML file, and ignore all other flags and environment variables.

*--data-dir*=_PATH_
	path of the data directory; if empty, NAME.etcd, where NAME is the value of --name.

*--election-timeout*=_N_
	leader election timeout in milliseconds; must be at least 5 heartbeat intervals and at most 50000. Default: 1000.

*--enable-grpc-gateway*=_true|false_
	serve the v3 API as JSON over HTTP, under /v3/ and /v3beta/. Default: true.

*--enable-v3alpha*=_true|false_
	also serve the JSON API under /v3alpha/, for clients written for etcd 3.2. Default: false.

*--feature-gates*=_GATE=true|false,..._
	comma-separated list of GATE=true or GATE=false; AllAlpha and AllBeta set all alpha or beta gates.++
	CompactHashCheck=false: compare the hashes of compacted history between members++
	FastLeaseKeepAlive=true: no effect in moat, because lease renewals never wait for pending entries to be applied++
	InitialCorruptCheck=false: check the data for corruption before serving clients++
	LeaseCheckpoint=false: no effect in moat, because the remaining TTL of a lease is always stored++
	LeaseCheckpointPersist=false: no effect in moat, because the remaining TTL of a lease is always stored++
	PriorityRequest=false: no effect in moat, because requests never queue behind requests of another type++
	SetMemberLocalAddr=false: connect to peers from the first advertised non-loopback IP address++
	StopGRPCServiceOnDefrag=false: no effect in moat, because defragmentation never blocks requests++
	TxnModeWriteWithSharedBuffer=true: no effect in moat, because this gate only avoids copying etcd's read buffer, and moat has no such buffer

*--grpc-keepalive-interval*=_DURATION_
	idle time after which the server pings a client connection; 0s means 2h. Default: 2h0m0s.

*--grpc-keepalive-min-time*=_DURATION_
	minimum time that a client must wait between pings; 0s means 5m. Default: 5s.

*--grpc-keepalive-timeout*=_DURATION_
	time to wait for a ping response before closing the connection; 0s means 20s. Default: 20s.

*--heartbeat-interval*=_N_
	time between the leader's heartbeats, in milliseconds. Default: 100.

*--help*=_true|false_
	print this help and exit. Default: false.

*--initial-election-tick-advance*=_true|false_
	shorten the first election timeout after startup, so that a leader is elected sooner. Default: true.

*--listen-client-http-urls*=_URL,…_
	URLs to listen on for non-gRPC client requests; if set, --listen-client-urls serves only gRPC.

*--listen-client-urls*=_URL,…_
	URLs to listen on for clients; each must name an IP address, localhost or a Unix socket. Default: http://localhost:2379.

*--listen-peer-urls*=_URL,…_
	URLs to listen on for connections from other members. Default: http://localhost:2380.

*--max-concurrent-streams*=_N_
	maximum number of concurrent streams on one client connection. Default: 4294967295.

*--max-request-bytes*=_SIZE_
	maximum size of a client request in bytes, at most 33554432. Default: 1572864.

*--max-snapshots*=_N_
	number of snapshot files to keep. Default: 5. This flag has no effect: moat stores its data in one LMDB file, not in bbolt and snapshot files.

*--max-txn-ops*=_N_
	maximum number of operations in one transaction. Default: 128.

*--max-wals*=_N_
	number of write-ahead log files to keep. Default: 5. This flag has no effect: moat reuses write-ahead log segments that it does not need any more.

*--memory-mlock*=_true|false_
	lock the server's memory so that it is not swapped out. Default: false.

*--name*=_NAME_
	name of this member, as used in --initial-cluster. Default: default.

*--quota-backend-bytes*=_SIZE_
	database size at which writes are rejected; 0 means 2 GiB, and a negative value means no limit. Default: 0.

*--raft-read-timeout*=_DURATION_
	read timeout for peer connections. Default: 5s. This flag has no effect: members ping each other, and reconnect after 5 s without a response.

*--raft-write-timeout*=_DURATION_
	write timeout for peer connections. Default: 5s. This flag has no effect: members ping each other, and reconnect after 5 s without a response.

*--snapshot-catchup-entries*=_N_
	number of Raft log entries to keep so that a slow follower can catch up without a snapshot. Default: 5000.

*--snapshot-count*=_N_
	number of applied Raft entries between two truncations of the Raft log. Default: 10000.

*--snapshot-send-rate*=_SIZE_
	maximum rate for sending a snapshot to another member, in bytes per second; 0 means no limit. Default: 0.

*--socket-reuse-address*=_true|false_
	set SO\_REUSEADDR on listeners. Default: false. This flag has no effect: moat always sets SO\_REUSEADDR.

*--socket-reuse-port*=_true|false_
	set SO\_REUSEPORT on listeners. Default: false.

*--version*=_true|false_
	print the version and exit. Default: false.

*--wal-dir*=_PATH_
	directory for the write-ahead log (WAL); if empty, the WAL is stored in --data-dir.

## Clustering

*--advertise-client-urls*=_URL,…_
	client URLs that this member advertises; required with --listen-client-urls. Default: http://localhost:2379.

*--auto-compaction-mode*=_periodic|revision_
	whether --auto-compaction-retention is a time period or a number of revisions. Default: periodic.

*--auto-compaction-retention*=_TEXT_
	amount of history that automatic compaction keeps: hours, a duration, or a number of revisions; 0 disables automatic compaction. Default: 0.

*--discovery*=_TEXT_
	discovery URL that the members of a new cluster use to find each other (v2 discovery).

*--discovery-cacert*=_TEXT_
	CA file for verifying the certificates of discovery servers.

*--discovery-cert*=_TEXT_
	client certificate file for connections to discovery servers.

*--discovery-dial-timeout*=_DURATION_
	timeout for connecting to --discovery-endpoints. Default: 2s.

*--discovery-endpoints*=_TEXT,…_
	endpoints of the discovery servers that hold --discovery-token (v3 discovery).

*--discovery-fallback*=_exit|proxy_
	what to do if --discovery finds that the cluster is already full. Default: exit.

*--discovery-insecure-skip-tls-verify*=_true|false_
	do not verify the certificates of discovery servers. Default: false.

*--discovery-insecure-transport*=_true|false_
	connect without TLS to --discovery-endpoints that have no scheme. Default: true.

*--discovery-keepalive-time*=_DURATION_
	time between keepalive pings to --discovery-endpoints; values below 10s are raised to 10s. Default: 2s.

*--discovery-keepalive-timeout*=_DURATION_
	time to wait for a discovery server to respond to a keepalive ping. Default: 6s.

*--discovery-key*=_TEXT_
	private key file for --discovery-cert.

*--discovery-password*=_TEXT_
	password for logging in to discovery servers.

*--discovery-proxy*=_TEXT_
	HTTP proxy for connections to the --discovery URL, as [user:password@]host:port.

*--discovery-request-timeout*=_DURATION_
	timeout for requests to discovery servers. Default: 5s.

*--discovery-srv*=_TEXT_
	DNS domain whose SRV records list the members of a new cluster.

*--discovery-srv-name*=_TEXT_
	suffix to add to the service name in SRV queries.

*--discovery-srv-require-domain*=_true|false_
	require peer certificates to be valid for the --discovery-srv domain; if false, the domain is checked only when --peer-trusted-ca-file is not set, as in etcd. Default: true.

*--discovery-token*=_TEXT_
	token that the members of a new cluster use to find each other (v3 discovery).

*--discovery-user*=_TEXT_
	user name, or user:password, for logging in to discovery servers.

*--initial-advertise-peer-urls*=_URL,…_
	peer URLs that this member advertises to the other members. Default: http://localhost:2380.

*--initial-cluster*=_NAME=URL,…_
	initial members of the cluster, as comma-separated NAME=URL pairs; if empty, only this member.

*--initial-cluster-state*=_new|existing_
	whether to create a new cluster or join an existing one. Default: new.

*--initial-cluster-token*=_NAME_
	token that distinguishes clusters with the same configuration; the member IDs and cluster ID are derived from it. Default: etcd-cluster.

*--max-learners*=_N_
	maximum number of learners (non-voting members) in the cluster. Default: 1.

*--pre-vote*=_true|false_
	use Raft pre-vote, so that a member that cannot win an election does not disrupt the leader. Default: true.

*--seeds*=_TEXT,…_
	client or peer URLs of existing members that a joining member asks first for the member list.

*--ssh-command*=_TEXT_
	external SSH program, such as ssh, to use for --ssh-url instead of the built-in client.

*--ssh-hostkey*=_TEXT_
	expected host key of the SSH server; if empty, the key is verified against known\_hosts.

*--ssh-id*=_PATH_
	private key file for logging in to the SSH server; if empty, keys from ssh-agent and ~/.ssh are used.

*--ssh-try-loopback-names*=_true|false_
	if the SSH server refuses to forward to one loopback name (localhost, 127.0.0.1 or ::1), try the other two. Default: true.

*--ssh-url*=_TEXT_
	SSH server through which this member connects to all other members, as [user@]host[:port][?hostkey=KEY]; with user@%h, log in at each member's own host.

*--strict-reconfig-check*=_true|false_
	reject membership changes that would cause a loss of quorum. Default: true.

## Security

*--allow-loose-key-permissions*=_true|false_
	accept private key files that every user of this machine can read. Default: false.

*--auto-tls*=_true|false_
	generate a self-signed certificate for client connections; the default client URLs then use https. Default: false.

*--cert-file*=_TEXT_
	server certificate file for client connections; with a comma-separated list, the first certificate that covers the requested host name is used.

*--cipher-suites*=_TEXT,…_
	comma-separated TLS 1.2 cipher suites to allow, in order of preference.

*--client-cert-allowed-hostname*=_TEXT,…_
	accept only client certificates that are valid for one of these host names.

*--client-cert-auth*=_true|false_
	require a client certificate, and use the name in it as the user name; --pki changes the default to true. Default: false.

*--client-cert-file*=_TEXT_
	certificate file that a proxy presents to the client URLs of members; if empty, --cert-file is used.

*--client-cert-user*=_cn|san-uri|san-email|san-dns_
	field of a client certificate that provides the user name: the common name or a subject alternative name. Default: cn.

*--client-crl-file*=_TEXT_
	certificate revocation list (CRL) file for client certificates.

*--client-key-file*=_TEXT_
	private key file for --client-cert-file.

*--cors*=_TEXT,…_
	comma-separated origins that may send cross-origin (CORS) requests. Default: \*.

*--grpc-gateway-cert-auth*=_true|false_
	run JSON requests without a token as the user that the client certificate names, except requests from browsers. Default: false.

*--host-whitelist*=_TEXT,…_
	host names to accept in the Host header of plain HTTP requests. Default: \*.

*--key-file*=_TEXT_
	private key file for --cert-file.

*--peer-auto-tls*=_true|false_
	generate a self-signed certificate for peer connections. Default: false.

*--peer-cert-allowed-cn*=_TEXT,…_
	accept only peer certificates that have one of these common names.

*--peer-cert-allowed-hostname*=_TEXT,…_
	accept only peer certificates that are valid for one of these host names.

*--peer-cert-file*=_TEXT_
	certificate file for peer connections; accepts a comma-separated list, like --cert-file.

*--peer-client-cert-auth*=_true|false_
	require a certificate from connecting peers. Default: false.

*--peer-client-cert-file*=_TEXT_
	certificate file for outgoing peer connections; if empty, --peer-cert-file is used.

*--peer-client-key-file*=_TEXT_
	private key file for --peer-client-cert-file.

*--peer-crl-file*=_TEXT_
	certificate revocation list (CRL) file for peer certificates.

*--peer-identity*=_auto|off|tofu|san_
	how to prevent one member from impersonating another: san requires a certificate that is valid for the host of the member's peer URL; tofu pins the key that the member first used; auto means san with --pki and off otherwise. Default: auto.

*--peer-key-file*=_TEXT_
	private key file for --peer-cert-file.

*--peer-skip-client-san-verification*=_true|false_
	do not check that a connecting peer's address matches its certificate. Default: false.

*--peer-trusted-ca-file*=_TEXT_
	CA file for verifying peer certificates.

*--pki*=_TEXT_
	directory created by `moat pki issue --profile member`; it provides the certificates and CAs for all URLs, the certificates are renewed automatically, and clients must present a certificate.

*--self-signed-cert-validity*=_N_
	validity period, in years, of the certificates that --auto-tls generates. Default: 1.

*--tls-max-version*=_TEXT_
	maximum TLS version: TLS1.2 or TLS1.3.

*--tls-min-version*=_TEXT_
	minimum TLS version: TLS1.2 or TLS1.3. Default: TLS1.2.

*--trusted-ca-file*=_TEXT_
	CA file for verifying client certificates.

*--trusted-proxy*=_TEXT,…_
	certificate user names of trusted proxies; a trusted proxy may send requests on behalf of any client, with that client's permissions; requires --client-cert-auth.

## Auth

*--auth-member-list*=_full|client-urls|none_
	what MemberList returns to unauthenticated clients when authentication is enabled. Default: client-urls.

*--auth-token*=_TEXT_
	type of authentication token: simple, or jwt,sign-method=M,priv-key=FILE,pub-key=FILE,ttl=5m. Default: simple.

*--auth-token-ttl*=_N_
	number of seconds after its last use at which a simple token expires. Default: 300.

*--bcrypt-cost*=_N_
	bcrypt cost for hashing passwords, from 4 to 31. Default: 10.

## Monitoring

*--audit-log*=_PATH_
	file in which this member records the changes of audited users, and all changes of users, roles and members; see moat-audit(1).

*--enable-pprof*=_true|false_
	serve Go runtime profiles. Default: false. This flag has no effect: moat has no Go runtime to profile.

*--listen-metrics-urls*=_URL,…_
	additional URLs to listen on for /metrics and /health.

*--metrics*=_basic|extensive_
	level of detail of /metrics; extensive adds a histogram for each gRPC method. Default: basic.

## Logging

*--debug*=_true|false_
	log debug messages; etcd 3.4's equivalent of --log-level=debug. Default: false.

*--enable-log-rotation*=_true|false_
	rotate the log file; --log-outputs must name exactly one file. Default: false.

*--log-format*=_json|console_
	log format: one JSON object per line, or human-readable text. Default: console.

*--log-level*=_debug|info|warn|error|panic|fatal_
	minimum severity of the messages to log. Default: info.

*--log-outputs*=_TEXT,…_
	comma-separated log destinations: stdout, stderr (default), systemd/journal or file paths. Default: default.

*--log-package-levels*=_TEXT_
	log levels for individual Go packages. This flag has no effect: --log-level applies to the whole server.

*--log-rotation-config-json*=_TEXT_
	log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep), maxbackups (files to keep), localtime and compress; 0 for maxage or maxbackups means no limit. Default: {"maxsize": 100}.

*--logger*=_zap|capnslog_
	etcd's deprecated choice of logging library; capnslog means --log-format=console. Default: zap.

*--warning-apply-duration*=_DURATION_
	log a warning when applying a request takes longer than this. Default: 100ms.

*--warning-unary-request-duration*=_DURATION_
	log a warning when a request takes longer than this. Default: 300ms.

## Tracing

*--distributed-tracing-address*=_TEXT_
	address of the trace collector. Default: localhost:4317. This flag has no effect: moat does not support tracing.

*--distributed-tracing-instance-id*=_TEXT_
	instance ID of this member in traces. This flag has no effect: moat does not support tracing.

*--distributed-tracing-sampling-rate*=_N_
	number of spans to sample per million. Default: 0. This flag has no effect: moat does not support tracing.

*--distributed-tracing-service-name*=_TEXT_
	service name of the cluster in traces. Default: etcd. This flag has no effect: moat does not support tracing.

*--enable-distributed-tracing*=_true|false_
	send traces to a collector. Default: false. Only the default is accepted: moat does not send traces.

## Checks and tuning

*--bootstrap-defrag-threshold-megabytes*=_N_
	defragment at startup if that frees at least this many megabytes. Default: 0. This flag has no effect: moat reuses free pages, so the database does not need defragmentation.

*--compact-hash-check-enabled*=_true|false_
	compare the hashes of compacted history between members. Default: false.

*--compact-hash-check-time*=_DURATION_
	how often members compare the hashes of compacted history. Default: 1m0s.

*--compaction-batch-limit*=_N_
	maximum number of revisions to delete in one compaction step. Default: 1000. This flag has no effect: compaction always runs in steps of about one millisecond.

*--compaction-sleep-interval*=_DURATION_
	pause between compaction steps. Default: 0s. This flag has no effect: compaction always runs in steps of about one millisecond.

*--corrupt-check-time*=_DURATION_
	how often members compare their data to detect corruption; 0s disables the check. Default: 0s.

*--downgrade-check-time*=_DURATION_
	how often to check whether a downgrade has finished. Default: 5s. This flag has no effect: moat has no cluster-wide downgrade procedure to monitor.

*--experimental-enable-lease-checkpoint*=_true|false_
	store the remaining TTL of leases. Default: false. This flag has no effect: the remaining TTL of a lease is always stored.

*--experimental-enable-lease-checkpoint-persist*=_true|false_
	keep lease checkpoints across restarts. Default: false. This flag has no effect: the remaining TTL of a lease is always stored.

*--experimental-stop-grpc-service-on-defrag*=_true|false_
	report the server as unhealthy during defragmentation. Default: false. This flag has no effect: defragmentation never blocks requests.

*--experimental-txn-mode-write-with-shared-buffer*=_true|false_
	use a shared buffer for the reads in a write transaction. Default: true. This flag has no effect: the setting only avoids copying etcd's read buffer, and moat has no such buffer.

*--initial-corrupt-check*=_true|false_
	check the data for corruption before serving clients, and compare it with the other members' data before reporting ready. Default: false.

*--watch-progress-notify-interval*=_DURATION_
	interval between progress notifications for idle watches that request them; at least 100ms. Default: 10m0s.

## v2 API and proxy

*--enable-v2*=_true|false_
	serve the v2 API on all client URLs (true) or on none (false); if unset, serve v2 on loopback addresses and Unix sockets; when moat is run under the name etcd, unset also includes URLs that require a client certificate from --trusted-ca-file. Default: unset.

*--experimental-enable-v2v3*=_TEXT_
	emulate the v2 API with v3 keys under this prefix. Only the default is accepted: moat stores v2 keys separately from v3 keys; use --enable-v2 to serve them.

*--proxy*=_off|readonly|on_
	run as a v2 proxy that forwards HTTP requests to the cluster, instead of as a member; see moat-proxy(1). Default: off.

*--proxy-dial-timeout*=_N_
	timeout for the proxy's connection attempts, in milliseconds. Default: 1000.

*--proxy-failure-wait*=_N_
	time that the proxy waits before it uses a failed endpoint again, in milliseconds. Default: 5000.

*--proxy-read-timeout*=_N_
	timeout for the proxy's reads from a member, in milliseconds. Default: 0.

*--proxy-refresh-interval*=_N_
	time between the proxy's refreshes of the member list, in milliseconds. Default: 30000.

*--proxy-write-timeout*=_N_
	timeout for the proxy's writes to a member, in milliseconds. Default: 5000.

*--v2-deprecation*=_TEXT_
	stage of etcd's deprecation of the v2 store. Default: write-only. This flag has no effect: moat always keeps the v2 store, and --enable-v2 controls where it is served.

## Unsafe

*--force-new-cluster*=_true|false_
	remove all other members at startup, and continue as a single-member cluster with the existing data. Default: false.

*--unsafe-no-fsync*=_true|false_
	disable fsync. Default: false. This flag has no effect: moat always syncs a write to disk before acknowledging it.

# FILES

_DATA-DIR_/moat/db
	The database, in LMDB format. The lock file db-lock needs no backup.

_DATA-DIR_/moat/wal/
	The write-ahead log (WAL), in segments of up to 64 MiB. The server cannot start without its WAL, and can
	rebuild a lost database only if the WAL still has all entries.

_DATA-DIR_/member/snap/db, _DATA-DIR_/member/wal/
	The database and WAL, if the program was named *etcd*, *etcdctl* or *etcdutl* when it created them.
	_DATA-DIR_/moat is then a symbolic link, and removing _DATA-DIR_/member erases the member.

_DATA-DIR_/fixtures/client/crl.pem, _DATA-DIR_/fixtures/peer/crl.pem
	The revocation lists that the server has accepted from the cluster.

_AUDIT-LOG_
	The file that *--audit-log* names; under the packaged systemd unit, use /var/log/moat/audit.log. Each member needs
	its own file, and stops if it cannot write to it. *moat-audit*(1) describes what is logged, and rotation.

Only the server's user can access the data files; stop the server before copying them. To
convert etcd's data directory, use *moat-import*(1).

# RESERVED ROLES

With authentication, administration requires the role *root*. Three reserved roles each allow one task without it.
They are ordinary roles without key permissions. Create them with *moat ctl role add*, or with a *may* entry in
*moat-access.yaml*(5). etcd gives these roles no meaning.

*moat:snapshot*
	Download a snapshot, compute the hash of the keys (HashKV), and send or remove a backup writer's report. A snapshot
	contains every key and all password hashes.

*moat:compact*
	Compact the history of all keys.

*moat:inspect*
	See the load (*moat ctl top*) and the member's findings and backup reports (*moat doctor*). Prefixes and watchers are shown only for
	keys that the user may read.

# REVOCATION LISTS

With *--pki*, the server takes revocation lists from the keys /\_moat/crl/clients and /\_moat/crl/members,
which *moat-pki*(1) writes. The server accepts a list only if a trusted CA has signed it, and its CRL number
is higher than that of the CA's list in use. Accepted lists apply in addition to the files in the *--pki*
directory. The server rejects a revoked certificate at once, and closes its open connections.

The server stores accepted lists, so changing or deleting the keys does not undo a revocation. The event
*tls.crl\_updated* and the metric *moat\_tls\_crl\_number* show the lists in use, and *tls.crl\_ignored* reports
a rejected value.

A member knows only the lists that it has read. A user who may write these keys can therefore delay a
revocation by overwriting them continuously, or hide it from a new member until *moat pki attend* restores
the key. Give ordinary users no write permission below /\_moat/.

*moat proxy* and *moat grpc-proxy* do not read the keys. If a proxy verifies client certificates, copy
crl.pem to its *--client-crl-file* after each revocation.

# MEMBERS OVER SSH

*--ssh-url* sends this member's outgoing connections to other members through SSH. The other members need
their own route to this member's peer URL, such as *--ssh-url* or *moat tunnel -R*. A discovery service is
contacted directly.

With *--ssh-url 'user@%h'* on all members, the member logs in at each peer's own host, so only the SSH port
must be open between the hosts. *moat-ctl*(1) describes the URL. In a systemd unit file, write *%%h*.

- Peers arrive through this machine's SSH server, which hides their addresses. The member therefore does not
  compare the source address of a connection from this machine with the peer's certificate. Connections
  from other machines are still compared, and *--peer-identity* applies to all connections.
- moat.service cannot read home directories. Keep the key and known\_hosts in /etc.
- Give the server a key file without a passphrase, with *--ssh-id* or with *IdentityFile* and
  *IdentitiesOnly yes*. Otherwise the server asks ssh-agent, if there is one, and pauses until the agent answers.
- *ServerAliveInterval* and *ServerAliveCountMax* are at most 3, so a dead link is noticed within 12 s.
- A failed login is logged as *ssh.notice*, at most once a minute for each host and cause. Corrected keys,
  known\_hosts and ssh\_config take effect without a restart.

# SIGNALS

SIGTERM, SIGINT and SIGQUIT stop the server after pending writes finish. SIGHUP reopens the log files and
reloads certificates, but stops a server started on a terminal without *nohup*(1). SIGPIPE, SIGXFSZ,
SIGUSR1 and SIGUSR2 are ignored.

With systemd's *Type=notify*, the server reports readiness when it listens, without waiting for a quorum.
The server logs *ready to serve client requests* when it has caught up.

# HTTP

Client URLs serve all paths below. Metrics URLs serve only */health*, */livez*, */readyz* and */metrics*.
Peer URLs serve */members* and */version*.

*/health*
	200 if a linearizable read succeeds within 5 seconds and no alarm is active; otherwise 503.
	*?serializable=true* skips the linearizable read, and *?exclude=NOSPACE* ignores that alarm.

*/livez*, */readyz*
	200 or 503. *?verbose* lists the checks, and *?exclude=NAME* skips one. */readyz/*_NAME_ and
	*/livez/serializable\_read* run a single check.

*/metrics*
	Prometheus metrics, under etcd's names or with the prefix moat\_.

*/version*, */debug/vars*
	The etcd and moat versions, and the Raft status.

*/v3/*, */v3beta/*
	etcd's JSON gateway, with 64-bit integers as strings and bytes in base64.
	The JSON gateway reads tokens from the _Authorization_ header. Each JSON gateway path also accepts
	WebSocket connections, with the token in the subprotocol: _Bearer, TOKEN_.

# EXIT STATUS

0 after a signal or removal from the cluster. 1 for invalid settings, damaged data or a failed disk
write. 2 for an invalid command line.

# EXAMPLES

Run one server with mutual TLS, and write a key:

```
moat pki init
moat pki issue m1 --profile member --host 10.0.0.1
moat pki issue root --profile client
moat server --name m1 --pki pki/issued/m1 &
moat ctl --endpoints https://10.0.0.1:2379 --cacert pki/servers.pem \\
    --cert pki/issued/root/cert.pem --key pki/issued/root/key.pem \\
    put greeting hello
```

For three members, also issue certificates for m2 and m3, copy each member's files to its /etc/moat/pki,
and start each with its own name and address:

```
peers=m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380
peers=$peers,m3=https://10.0.0.3:2380
moat server --name m1 --data-dir /var/lib/moat --pki /etc/moat/pki \\
    --listen-peer-urls https://10.0.0.1:2380 \\
    --initial-advertise-peer-urls https://10.0.0.1:2380 \\
    --initial-cluster "$peers"
```

Member m1's settings as a configuration file:

```
name: m1
data-dir: /var/lib/moat
pki: /etc/moat/pki
listen-peer-urls: https://10.0.0.1:2380
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380,m3=https://10.0.0.3:2380
```

Read the key _hello_ from a local server through the JSON gateway:

```
curl -d '{"key":"aGVsbG8="}' http://127.0.0.1:2379/v3/kv/range
```

Serve on a group-accessible Unix socket:

```
umask 007
moat server --listen-client-urls unix:///run/moat/moat.sock \\
    --advertise-client-urls unix:///run/moat/moat.sock
```

# SEE ALSO

*moat*(1), *moat-audit*(1), *moat-pki*(1), *moat-recover*(1), docs/howto/secure-cluster.md, docs/reference/operations.md,
docs/reference/tenants.md
