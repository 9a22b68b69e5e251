moat-ctl(1)

# NAME

moat-ctl - command-line client for moat and etcd

# SYNOPSIS

*moat ctl* _COMMAND_ [_OPTION_ ...] [_ARGUMENT_ ...]

# DESCRIPTION

*moat ctl* has the commands, options, output and exit codes of etcdctl 3.7 (v3 API). For the v2 API, see
*moat-ctl-v2*(1).

Commands may be abbreviated, and *--* ends the options. Each global option *--some-option* has an
environment variable, *ETCDCTL\_SOME\_OPTION*. Setting both an option and its variable is an error.
Invalid environment variables are ignored with a warning. *NO\_COLOR* disables colored output.

The client uses the first endpoint that responds, and fails over to the next. The client retries reads and
resumes watches, but never repeats a write that a server may have received.

TLS is used for https and unixs endpoints. *--cacert*, *--cert*, *--key* or *--insecure-transport=false*
also enables TLS for unix endpoints and endpoints without a scheme. Without *--cacert*, the client trusts
the system's CAs.

# CLIENT DIRECTORY

*moat-init*(1) and *moat-join*(1) write a client directory with a cluster's endpoints, its CAs, and a user's
certificate and key. The directory is *$MOAT\_CLIENT\_DIR*, or else *$XDG\_CONFIG\_HOME*/moat, or else
~/.config/moat. If it exists, it supplies *--endpoints*, *--cacert*, *--cert*, *--key*, *--ssh-url* and *--ssh-id*. An
option or its variable overrides the directory's value.

The directory is not used in these cases, so its certificate is never presented to another cluster:

- *--endpoints* names a server that is not in the directory's cluster, or an http URL.
- *--discovery-srv* or *--seeds* is given.
- The program is named *etcdctl*. Use *moat ctl env* to set its variables.

If *--endpoints* names an https URL that the directory does not list, and there are no TLS options,
*moat ctl* first asks the cluster for up to a second whether the URL belongs to a new member. The directory
also lists the learners that were members at its last renewal, so a standby can be read while it is cut off.

If the certificate is due for renewal and the directory is writable, *moat ctl* tries for up to 1.5 seconds
to fetch the renewed certificate after a successful command. The output and exit status do not change.

# DNS DISCOVERY

*--discovery-srv*=_DOMAIN_ reads https endpoints from the SRV records \_etcd-client-ssl.\_tcp._DOMAIN_,
then http endpoints from \_etcd-client.\_tcp._DOMAIN_. *--discovery-srv-name*=blue
appends -blue to both SRV service names. Without usable SRV records, the client uses *--endpoints*.

Because DNS records can be forged, each server's certificate must also be valid for _DOMAIN_.
*--discovery-srv-require-domain=false* with *--cacert* lifts the requirement of a certificate for
_DOMAIN_, unless *--insecure-discovery=false* is given. *--debug* reports whether DNSSEC validated the SRV
records; this requires *options trust-ad* in /etc/resolv.conf.

# SSH

With *--ssh-url*, all connections go through one SSH session, without a local port. The SSH host connects
to the endpoints, and TLS runs inside the SSH session. The SSH user and port default to root and 22;
ssh\_config is not read. Lost SSH sessions are reconnected.

The expected host key comes from *--ssh-hostkey*, the SSH URL or known\_hosts, in that order. Give the
host key as base64, a public key line or a SHA256 fingerprint.

OpenSSH's *permitopen* treats localhost, 127.0.0.1 and ::1 as different hosts. If the SSH host denies one
loopback name, moat uses another and reports the substitution. With *--ssh-try-loopback-names=false*, a
denied name is an error, and moat reports which loopback name the SSH host allows.

## One SSH host for each endpoint

In the host of *--ssh-url*, *%h* is the host of each endpoint, and *%%* is a percent sign. With
*--ssh-url 'ann@%h'* or *--ssh-url 'ssh://ann@%h:2222'*, a connection to https://etcd-2:2379 logs in at
etcd-2. Each host has one SSH session. TLS still verifies the endpoint's name.

- The SSH host connects to the endpoint's port on localhost. If that is denied or refused, it connects to
  the endpoint's own address. With *--ssh-command*, only localhost is tried.
- ~/.ssh/config and /etc/ssh/ssh\_config apply to each host, and supply what the URL and the flags leave
  open. The default user is the local user. Forwards in these files are ignored.
- An unknown host key is rejected, unless *StrictHostKeyChecking* accepts it. *--ssh-hostkey* applies to
  all hosts.
- The host must be an IP address, or a name of letters, digits, dots, hyphens and underscores.
- The logins count towards *--dial-timeout*. If the key has a passphrase, add the key to ssh-agent, or name
  it with *--ssh-id* to be asked before the first login.

With *--ssh-command*, moat runs the given SSH program with *-W* for each connection. *--ssh-command* may
include options; that program verifies the host key. *--ssh-command* never substitutes loopback names.

# STATUS PAGE

*moat ctl web* prints a URL of the form http://127.0.0.1:_PORT_/_SECRET_/ to standard output, and serves
a status page there until SIGINT or SIGTERM. The page shows whether the cluster serves requests, the
cluster findings of *moat-doctor*(1), the members, ten minutes of rates, space by prefix, hot prefixes,
slow watchers, usage by user and the expiry of certificates. A key without a slash is listed by its name under Space.
The page never shows values. A section that the user may
not see, or that etcd does not report, says so.

The section "Who can reach what" is the picture of *moat access graph*, drawn from the cluster's users and
roles. It requires the root role, and says so if authentication is disabled. With *--access* _FILE_, it
also shows the SSH keys of that access file, which is read once at the start. The graph follows changes
within 10 seconds (etcd 3.4: a minute). If there are many users, the reloading page has the first ones and
a link to all.

*web* also starts while the cluster or the host of *--ssh-url* is down. It asks every member for its status each second and for
its metrics every 5 seconds. It updates findings about configuration once a minute, and does not compare
the members' data. Sizes by prefix are updated at most every 10 seconds, and less often if the server
needs longer to compute them. *--command-timeout*, if given, is the time that a member has to answer.

The page listens only on 127.0.0.1 and answers only GET requests. A request must have the secret, which
is 128 random bits and changes at each start, and a Host header of 127.0.0.1, localhost or [::1] with
any port. The page has no scripts and loads nothing from other hosts.

With *--out*, *web* writes the page once, without charts. The exit status is 0 if the page was written,
whatever the state of the cluster.

# COMMANDS

## Keys and leases

*get* <key> [range\_end]
	Prints a key or a range of keys.

	- *--consistency*: read consistency: l (linearizable) or s (serializable)
	- *--order*: sort order: ASCEND or DESCEND
	- *--sort-by*: sort field: CREATE, KEY, MODIFY, VALUE or VERSION
	- *--limit*: maximum number of keys to print
	- *--prefix*: get all keys with the given prefix
	- *--from-key*: get all keys greater than or equal to the given key
	- *--rev*: read the keys as they were at this revision
	- *--keys-only*: print keys without their values
	- *--count-only*: print only the number of keys
	- *--print-value-only*: print values without their keys (simple format only)
	- *--min-create-rev*: get only keys created at or after this revision
	- *--max-create-rev*: get only keys created at or before this revision
	- *--min-mod-rev*: get only keys last modified at or after this revision
	- *--max-mod-rev*: get only keys last modified at or before this revision
	- *--stream*: stream the result with the RangeStream RPC (needs etcd API 3.7)

*put* <key> <value>
	Writes a key.
	The value defaults to standard input.

	- *--lease*: hexadecimal ID of the lease to attach to the key
	- *--prev-kv*: print the previous key-value pair
	- *--ignore-value*: keep the key's current value
	- *--ignore-lease*: keep the key's current lease

*del* <key> [range\_end]
	Deletes a key, or all keys in the range [key, range\_end).

	- *--prefix*: delete all keys with the given prefix
	- *--prev-kv*: print the deleted key-value pairs
	- *--from-key*: delete all keys greater than or equal to the given key
	- *--range*: delete a key range without the two-second warning delay

*txn*
	Runs requests as one transaction.
	*txn* reads three parts from standard input, each ended by an empty line: comparisons such as mod("key")
	> "0", requests to run if all are true, and requests to run otherwise. A comparison tests *mod*,
	*create*, *version*, *value* or *lease* with =, !=, < or >. A request is a *get*, *put* or *del* command.
	Quote arguments that contain spaces.

	- *--interactive* (*-i*): prompt for each part of the transaction

*compaction* <revision>
	Discards the key history before a revision.

	- *--physical*: wait until the old revisions are removed from the database

*watch* [key or prefix] [range\_end] [--] [exec-command arg1 arg2 ...]
	Prints changes to keys as they happen.
	*watch* gives the command the variables *ETCD\_WATCH\_REVISION*, *ETCD\_WATCH\_EVENT\_TYPE*,
	*ETCD\_WATCH\_KEY* and *ETCD\_WATCH\_VALUE*; the last three are quoted as Go strings. Without arguments,
	*ETCDCTL\_WATCH\_KEY* and *ETCDCTL\_WATCH\_RANGE\_END* select the keys.

	- *--interactive* (*-i*): read watch commands from standard input
	- *--prefix*: watch all keys with the given prefix
	- *--rev*: start watching at this revision
	- *--prev-kv*: print the previous key-value pair with each event
	- *--progress-notify*: print the current revision periodically while there are no events

*lease grant* <ttl>
	Creates a lease with a TTL in seconds.

*lease revoke* <leaseID>
	Revokes a lease and deletes its keys.

*lease timetolive* <leaseID>
	Prints the remaining TTL of a lease.

	- *--keys*: list the keys attached to the lease

*lease list*
	Lists all leases.

*lease keep-alive* <leaseID>
	Renews a lease repeatedly until interrupted.

	- *--once*: renew the lease once and exit

## Cluster maintenance

Commands accept a unique member name instead of an ID, unless the program is named *etcdctl*. With
*--cluster*, the *endpoint* commands query every member.

*alarm disarm*
	Clears all alarms.

*alarm list*
	Lists all alarms.

*defrag*
	Defragments each endpoint's database to free disk space.

	- *--cluster*: defragment all members of the cluster
	- *--data-dir*: defragment this data directory of a stopped server, offline

*endpoint health*
	Checks the health of each endpoint.

*endpoint status*
	Prints the status of each endpoint.

*endpoint hashkv*
	Prints a hash of each endpoint's key history.

	- *--rev*: hash the key history up to this revision

*move-leader* <memberID | name>
	Transfers leadership to another member.

*member add* <memberName>
	Adds a member.

	- *--peer-urls*: comma-separated peer URLs of the new member
	- *--learner*: add the member as a non-voting learner

*member remove* <memberID | name>
	Removes a member.

*member update* <memberID | name>
	Changes a member's peer URLs.

	- *--peer-urls*: comma-separated new peer URLs of the member

*member list*
	Lists all members.

	- *--consistency*: read consistency: l (linearizable) or s (serializable)

*member promote* <memberID | name>
	Promotes a learner to a voting member.

*member top* [--once]
	Shows the status of all members, refreshed every second.
	*member top* shows role, lag, request rates, latencies, size and alarms. Without a terminal, or with *-w
	json*, *member top* prints once. *member top* exits with 1 if there is no leader. *member top* also works
	with etcd.

	- *--once*: print the status once and exit, even on a terminal

*snapshot save* <filename>
	Saves a snapshot of a member's database to a file.
	With the client directory's endpoints, *snapshot save* uses the first member that responds.

*snapshot status* <filename>
	Prints the hash, revision, key count and size of a snapshot file.

*snapshot restore* <filename>
	Creates a data directory from a snapshot file.

	- *--name*: name of the restored member
	- *--data-dir*: data directory to create
	- *--wal-dir*: write-ahead log (WAL) directory (default: inside --data-dir)
	- *--initial-cluster*: comma-separated members of the new cluster, each name=peerURL
	- *--initial-cluster-token*: initial cluster token of the new cluster
	- *--initial-advertise-peer-urls*: comma-separated peer URLs of the restored member
	- *--skip-hash-check*: accept a snapshot file that has no trailing SHA-256 checksum

*du* [prefix]
	Prints a moat server's storage use by key prefix.
	With authentication, *du* requires read permission on the whole prefix.

	- *--delimiter*: single byte that separates the segments of a key
	- *--limit*: maximum number of prefixes, 0 for all (default: 20 with -w simple or table, else all)

*top* [--watch [seconds]]
	Prints a moat server's busiest prefixes, slow watchers and largest leases.
	If authentication is enabled, *top* also lists the busiest users, as *limits* shows them.
	With authentication, *top* requires the role root or moat:inspect, and shows only keys that the user may read.

	- *--cluster*: show the status of all members instead, like `member top`
	- *--limit*: maximum number of lines in each list (at most 100)
	- *--once*: with --cluster, print the status once, even on a terminal
	- *--watch*: refresh every 2 seconds, or at the interval given; quit with q or Ctrl-C

*web*
	Serves a status page of the cluster to a browser.
	See *STATUS PAGE*.

	- *--access*: access file whose SSH keys the graph also shows
	- *--backup*: also read the backup that this backup.yaml describes
	- *--out*: write the page to this file and exit (- for standard output)
	- *--port*: port on 127.0.0.1 for the page (default: any free port)

*limits* [user]
	Prints each user's limits and usage.
	A cell such as "12 of 50" is the usage and its limit. Bytes, keys and leases are those of the cluster.
	Sizes have the units of the access file, which are powers of 1024.
	Rates, watches and connections are those of the member that answers, and rates are averages over the
	last 5 to 10 seconds. The last column counts the requests beyond a limit since that member started:
	*delayed*, *refused*, and *reported* (allowed because of *enforce: false*).
	Without the role root or moat:inspect, *limits* shows only the caller's own usage.
	To change limits, use *moat access apply*; see *moat-access.yaml*(5).

*level* [raise <level>]
	Prints or raises the cluster's feature level.
	*level* lists each member's highest supported feature level, and the protections that need a higher
	cluster feature level. Raising the feature level permanently prevents older releases from running the
	cluster. *level raise* requires that all members, including learners, are connected and support the new
	feature level. With authentication, *level raise* requires the root role.

*downgrade validate* <TARGET\_VERSION>
	Checks whether the cluster can report an older etcd version.

*downgrade enable* <TARGET\_VERSION>
	Makes the cluster report an older etcd version.

*downgrade cancel*
	Cancels the downgrade that is in progress.

## Concurrency

*lock* <lockname> [exec-command arg1 arg2 ...]
	Acquires and holds a named lock.
	*lock* gives the command the variables *ETCD\_LOCK\_KEY* and *ETCD\_LOCK\_REV*, and returns its exit
	status.

	- *--ttl*: seconds until the lock is released if its holder disconnects

*elect* <election-name> [proposal]
	Joins or observes a leader election among clients.

	- *--listen* (*-l*): print the election's leaders without becoming a candidate

## Authentication

*auth enable*
	Enables authentication.

*auth disable*
	Disables authentication.

*auth status*
	Prints whether authentication is enabled.

*user add* <user name or user:password>
	Adds a user.

	- *--interactive*: prompt for the password; if false, read it from standard input
	- *--new-user-password*: password of the new user
	- *--no-password*: create a user without a password, for client certificate login

*user delete* <user name>
	Deletes a user.

*user get* <user name>
	Prints a user's roles.

	- *--detail*: also print the permissions of each of the user's roles

*user list*
	Lists all users.

*user passwd* <user name>
	Changes a user's password.

	- *--interactive*: prompt for the password; if false, read it from standard input

*user grant-role* <user name> <role name>
	Grants a role to a user.

*user revoke-role* <user name> <role name>
	Revokes a role from a user.

*role add* <role name>
	Adds a role.

*role delete* <role name>
	Deletes a role.

*role get* <role name>
	Prints a role's permissions.

*role list*
	Lists all roles.

*role grant-permission* <role name> <permission type> <key> [endkey]
	Grants a role access to a key or a range of keys.

	- *--prefix*: the permission covers all keys with the given prefix
	- *--from-key*: the permission covers all keys greater than or equal to the given key

*role revoke-permission* <role name> <key> [endkey]
	Revokes a permission from a role.

	- *--prefix*: the permission covers all keys with the given prefix
	- *--from-key*: the permission covers all keys greater than or equal to the given key

## Utilities

*version*
	Prints the version.

*make-mirror* <destination>
	Continuously replicates keys to another cluster.

	- *--prefix*: mirror only keys with this prefix
	- *--rev*: mirror changes from this revision on, and skip the initial copy
	- *--max-txn-ops*: maximum number of operations per transaction at the destination
	- *--dest-prefix*: prefix that replaces --prefix in the destination's keys
	- *--no-dest-prefix*: remove --prefix from the keys written to the destination
	- *--dest-cert*: client certificate file for the destination cluster
	- *--dest-key*: private key file for --dest-cert
	- *--dest-cacert*: CA bundle used to verify the destination's certificates
	- *--dest-insecure-transport*: connect to the destination without TLS
	- *--dest-user*: log in to the destination as name[:password]
	- *--dest-password*: password for --dest-user

*check perf*
	Measures the cluster's write throughput and latency.

	- *--load*: workload size: s (small), m (medium), l (large) or xl (xLarge)
	- *--prefix*: key prefix for the test data
	- *--auto-compact*: compact the key history after the test
	- *--auto-defrag*: defragment the database after the test

*check datascale*
	Measures a server's memory use under a test workload.

	- *--load*: workload size: s (small), m (medium), l (large) or xl (xLarge)
	- *--prefix*: key prefix for the test data
	- *--auto-compact*: compact the key history after the test
	- *--auto-defrag*: defragment the database after the test

*empty*
	Tests the connection to a server, and changes nothing.

*completion* [bash|zsh|fish|powershell]
	Prints a completion script for a shell.

*env*
	Prints the client directory's settings as variables for etcdctl.
	The output consists of *export* commands for a POSIX shell or, with *-w json*, one object. *env* ignores
	*ETCDCTL\_* variables that are already set.

*options*
	Lists the global options, which every command accepts.

*help* [command]
	Prints help about a command.

# GLOBAL OPTIONS

*--auth-jwt-token*=_TEXT_
	authentication token to send with each request, instead of --user

*--cacert*=_TEXT_
	CA bundle used to verify server certificates

*--cert*=_TEXT_
	client certificate file for mutual TLS

*--command-timeout*=_DURATION_
	timeout for a short-running command (default: 5s)

*--debug*
	print the effective client settings

*--dial-timeout*=_DURATION_
	timeout for logging in, and for connecting to one of several endpoints (default: 2s)

*-d*, *--discovery-srv*=_TEXT_
	domain whose DNS SRV records list the endpoints

*--discovery-srv-name*=_TEXT_
	suffix of the service name to look up in DNS SRV records

*--discovery-srv-require-domain*
	require server certificates valid for the SRV domain (false applies only with --cacert) (default: true)

*--endpoints*=_LIST_
	comma-separated server addresses (default: 127.0.0.1:2379)

*--hex*
	print keys and values in hexadecimal

*--insecure-discovery*
	accept SRV records that point to endpoints without TLS (default: true)

*--insecure-skip-tls-verify*
	do not verify server certificates

*--insecure-transport*
	connect without TLS (default: true)

*--keepalive-time*=_DURATION_
	idle time before a keepalive ping is sent (at least 10s is used) (default: 2s)

*--keepalive-timeout*=_DURATION_
	timeout for the reply to a keepalive ping (default: 6s)

*--key*=_TEXT_
	private key file for --cert

*--max-recv-bytes*=_N_
	maximum response size in bytes (0 means 2147483647)

*--max-request-bytes*=_N_
	maximum request size in bytes (0 means 2097152)

*--no-magic*
	ignored; accepted for compatibility with the automation tool mgmt

*--no-server*
	ignored; accepted for compatibility with the automation tool mgmt

*--password*=_TEXT_
	password for --user

*--seeds*=_LIST_
	server URLs, an alternative to --endpoints (default port 2379)

*--ssh-command*=_TEXT_
	use this program (such as ssh), not the built-in client

*--ssh-hostkey*=_TEXT_
	public key of the SSH host (default: use known\_hosts)

*--ssh-id*=_TEXT_
	private key file (default: the SSH agent and ~/.ssh)

*--ssh-try-loopback-names*
	if SSH rejects a loopback name, try localhost, 127.0.0.1, ::1 (default: true)

*--ssh-url*=_TEXT_
	connect through SSH host [user@]host[:port][?hostkey=KEY]; %h: each endpoint's host

*--user*=_TEXT_
	log in as name[:password]; prompts if the password is omitted

*-w*, *--write-out*=_TEXT_
	output format: fields, json, protobuf, simple, table (default: simple)

*moat server --no-server* runs *moat ctl*.

# OUTPUT FORMATS

*fields* prints one *"Name" : value* pair per line. *json* prints bytes in base64 and 64-bit integers as
numbers, and omits zero values. *protobuf* prints the raw response. *table* is available for *member list*,
*endpoint*, *du* and *top*; a table wider than the terminal is transposed.

# EXIT STATUS

*1*
	The server rejected the request or timed out, or the command is unknown. *moat ctl* prints a moat
	server's explanation after each error, unless the program is named *etcdctl*. Under the name *etcdctl*,
	an unknown subcommand prints help and exits with 0.

*2*
	The login failed, or a command without a timeout could not connect.

*3*
	The input of *txn* or *watch -i* is invalid.

*4*
	An option has an unsupported value.

*5*
	A watch was canceled, or a snapshot is incomplete.

*128*
	The arguments are invalid.

# EXAMPLES

```
moat ctl put greeting hello
moat ctl watch --prefix jobs/ -- sh -c 'echo "$ETCD_WATCH_KEY"'
moat ctl --ssh-url=etcd@etcdserver get greeting
moat ctl endpoint status --cluster -w table
eval "$(moat ctl env)" && etcdctl member list
```

# SEE ALSO

*moat*(1), docs/reference/differences.md
