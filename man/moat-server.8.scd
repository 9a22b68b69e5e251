moat-server(8)

# NAME

moat-server - serve etcd's v3 API

# SYNOPSIS

*moat server* [_FLAG_ ...]++
*moat server* *--config-file* _FILE_++
*moat server* *--help* | *--version*

# DESCRIPTION

*moat server* serves keys and values to etcd's clients, over gRPC, as
JSON over HTTP, and for health, metrics and version, all on each URL of *--listen-client-urls*. A write is acknowledged when it is on disk.

It serves etcd's v3 API, and the v2 API where *--enable-v2* says. It asks nobody who they are before
authentication is enabled, or certificates are asked for (*--client-cert-auth*): put it on an address
that only those can reach who may. With *--proxy* it is no member: see *moat-proxy*(1).

Settings come from flags, from variables (*--some-flag* is *ETCD\_SOME\_FLAG*), or from a YAML file
alone: with *--config-file* all other flags and variables are ignored. A flag whose variable is set,
too, is an error. All flags of etcd 3.4 to 3.7 are known. One that asks for what this version cannot do
stops the start; one that changes nothing is logged.

With *--ssh-url* the connections that this member makes go through an SSH host,
as in *moat-ctl*(1). The others make their own to its peer URL: through an SSH
host, too, or to a port that *moat tunnel -R* holds for it.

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
	TxnModeWriteWithSharedBuffer=true: no effect in moat, because transactions never copy a read buffer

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
	number of applied entries after which the Raft log may be truncated again. Default: 10000.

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
	require peer certificates to be valid for the --discovery-srv domain; if false, this is required only when --peer-trusted-ca-file is not set, as in etcd. Default: true.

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
	if the SSH server refuses to forward to localhost, 127.0.0.1 or ::1, try the other two names. Default: true.

*--ssh-url*=_TEXT_
	SSH server through which this member connects to all other members, as [user@]host[:port][?hostkey=KEY].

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
	use a shared buffer for the reads in a write transaction. Default: true. This flag has no effect: transactions never copy a read buffer.

*--initial-corrupt-check*=_true|false_
	check the data for corruption before serving clients, and compare it with the other members' data before reporting ready. Default: false.

*--watch-progress-notify-interval*=_DURATION_
	interval between progress notifications for idle watches that request them; at least 100ms. Default: 10m0s.

## v2 API and proxy

*--enable-v2*=_true|false_
	serve the v2 API on all client URLs (true) or on none (false); if the flag is unset, v2 is served on loopback addresses and Unix sockets and, when moat is run as etcd, also on URLs that require a client certificate from --trusted-ca-file. Default: unset.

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

_DIR_ is *--data-dir*, by default _NAME_.etcd in the working directory.

_DIR_/moat/db
	The applied state: an LMDB file. *db-lock* beside it is worthless when no server runs.

_DIR_/moat/wal/
	The log, or the directory of *--wal-dir*: segments of up to 64 MiB, one of them or more in reserve. To
	lose it is to lose the newest writes, and the server refuses to start with one but not the other.

_DIR_/member/snap/db, _DIR_/member/wal/
	The same files in a directory that was created under the name *etcd*, *etcdctl* or *etcdutl*.
	_DIR_/moat is then a symbolic link. Move or remove _DIR_/member to empty the member.

Files have mode 0600, directories 0700. Copy them only while no server runs. A data directory that
the real etcd has written is refused.

# ENVIRONMENT

*ETCD\_...*
	A setting for each flag, as above. *ETCD\_CONFIG\_FILE* names the YAML file.

*NOTIFY\_SOCKET*
	Set by systemd for *Type=notify*: the server sends READY=1 once it listens, and STOPPING=1 when it
	begins to stop. It does not wait for a quorum, so that the first member of a cluster can be
	started. Clients are served from the log line *ready to serve client requests* on.

A variable that begins with ETCD\_ and belongs to no flag is warned of.

# EXIT STATUS

*0*
	Stopped by a signal, or removed from its cluster, with everything in its place.

*1*
	A setting is wrong or asks for too much; the data cannot be opened; or going on had become unsafe (a
	failed write or sync, damaged data). A sentence on standard error says why, and what to do.
	What was acknowledged is in the log.

*2*
	The command line could not be read.

# SIGNALS

*SIGTERM*, *SIGINT*, *SIGQUIT*
	Stop: finish the writes in progress, store what was applied, close connections. Takes a
	moment; the next start has nothing to replay.

*SIGHUP*
	Started at a terminal: stop, as it closes; under *nohup*(1) go on. Else open the files of *--log-outputs*
	anew, as after *logrotate*(8).

*SIGKILL*, and loss of power
	Lose nothing that was acknowledged.

*SIGPIPE*, *SIGXFSZ*, *SIGUSR1* and *SIGUSR2* are ignored.

# HTTP

On the client URLs:

*/version*
	Versions, as JSON: etcd's that it behaves as, and its own.

*/health*
	200 and health *true*, or 503 with the reason, as etcd. It fails unless a linearizable read
	succeeds within 5 s; *?serializable=true* skips that read. *?exclude=NOSPACE* ignores that alarm.

*/livez*, */readyz*
	200 or 503; *?verbose* lists the checks, *?exclude=NAME* leaves one out. Each check has a path of
	its own below */readyz*, and *serializable\_read* one below */livez*.

*/metrics*
	What was counted, for Prometheus, under etcd's names; what etcd has not begins with _moat\__.

*/v3/kv/range* and the like
	A POST with a JSON body is a call of that method, as etcd's gateway has it: 64-bit numbers are
	strings, bytes base64. Also below */v3beta/*, and with *--enable-v3alpha* below */v3alpha/*. A
	login token goes into the header _Authorization_. Each such path is a WebSocket, too (GET with
	_Upgrade_): messages are the body's objects and the answer's lines, the token stands in the
	subprotocol, _Bearer, TOKEN_.

*/debug/vars*
	Where raft stands, as JSON.

On the URLs of *--listen-metrics-urls*: */metrics*, */health*, */livez* and */readyz*.

On the peer URLs, as etcd: */members*, the member list as JSON, and */version*.

# EXAMPLES

Serve other machines:

```
moat server --name one --data-dir /var/lib/moat \\
    --listen-client-urls http://10.0.0.1:2379 \\
    --advertise-client-urls http://10.0.0.1:2379
```

The same from a file:

```
name: one
data-dir: /var/lib/moat
listen-client-urls: http://10.0.0.1:2379
advertise-client-urls: http://10.0.0.1:2379
```

On a Unix socket. Who may write to it may connect; the umask says who that is (022: this user, 007: its
group, too):

```
moat server --listen-client-urls unix:///run/moat/moat.sock \\
    --advertise-client-urls unix:///run/moat/moat.sock
```

Go on alone with all data when the other voting members are gone for good (never while one of them
runs). It logs a line for each member that it drops; given once more, the flag does nothing:

```
moat server --name one --data-dir /var/lib/moat --force-new-cluster
```

Is it well?

```
curl --fail http://127.0.0.1:2379/health
```

Read the key _hello_ with nothing but curl:

```
curl -d '{"key":"aGVsbG8="}' http://127.0.0.1:2379/v3/kv/range
```

# SEE ALSO

*moat*(1), *etcdctl*(1)
