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

*moat-init*(1) and *moat-join*(1) write a client directory, usually ~/.config/moat, which supplies the endpoints and credentials
that no option or variable sets. docs/reference/connecting.md says where the directory is, and when each command uses it.

If the certificate is due for renewal and the directory is writable, *moat ctl* tries for up to 1.5 seconds
to fetch the renewed certificate after a successful command. The output and exit status do not change.

# DNS DISCOVERY

*--discovery-srv*=_DOMAIN_ reads https endpoints from the SRV records \_etcd-client-ssl.\_tcp._DOMAIN_,
then http endpoints from \_etcd-client.\_tcp._DOMAIN_. *--discovery-srv-name*=blue
appends -blue to both SRV service names. Without usable SRV records, the client uses *--endpoints*.

Because DNS records can be forged, each server's certificate must also be valid for _DOMAIN_.
*--discovery-srv-require-domain=false* with *--cacert* lifts this requirement, unless *--insecure-discovery=false* is given.
*--debug* reports whether DNSSEC validated the records; this requires *options trust-ad* in /etc/resolv.conf.

# SSH

With *--ssh-url*, all connections go through one SSH session, without a local port. The SSH host connects
to the endpoints, and TLS runs inside the SSH session. The SSH user and port default to root and 22;
ssh\_config is not read. Lost SSH sessions are reconnected.

The expected host key comes from *--ssh-hostkey*, the SSH URL or known\_hosts, in that order. Give the
host key as base64, a public key line or a SHA256 fingerprint.

OpenSSH's *permitopen* treats localhost, 127.0.0.1 and ::1 as different hosts. If the SSH host denies one
loopback name, moat uses and reports another. With *--ssh-try-loopback-names=false*, moat fails and reports the allowed name.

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

*--ssh-command* runs an SSH program, which may have options, with *-W* for each connection. That program verifies the host key,
and loopback names are never substituted.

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

; ctl-options get

*put* <key> <value>
	Writes a key.
	The value defaults to standard input.

; ctl-options put

*del* <key> [range\_end]
	Deletes a key, or all keys in the range [key, range\_end).

; ctl-options del

*txn*
	Runs requests as one transaction.
	*txn* reads three parts from standard input, each ended by an empty line: comparisons such as mod("key")
	> "0", requests to run if all are true, and requests to run otherwise. A comparison tests *mod*,
	*create*, *version*, *value* or *lease* with =, !=, < or >. A request is a *get*, *put* or *del* command.
	Quote arguments that contain spaces.

; ctl-options txn

*compaction* <revision>
	Discards the key history before a revision.

; ctl-options compaction

*watch* [key or prefix] [range\_end] [--] [exec-command arg1 arg2 ...]
	Prints changes to keys as they happen.
	*watch* gives the command the variables *ETCD\_WATCH\_REVISION*, *ETCD\_WATCH\_EVENT\_TYPE*,
	*ETCD\_WATCH\_KEY* and *ETCD\_WATCH\_VALUE*; the last three are quoted as Go strings. Without arguments,
	*ETCDCTL\_WATCH\_KEY* and *ETCDCTL\_WATCH\_RANGE\_END* select the keys.

; ctl-options watch

*lease grant* <ttl>
	Creates a lease with a TTL in seconds.

*lease revoke* <leaseID>
	Revokes a lease and deletes its keys.

*lease timetolive* <leaseID>
	Prints the remaining TTL of a lease.

; ctl-options lease timetolive

*lease list*
	Lists all leases.

*lease keep-alive* <leaseID>
	Renews a lease repeatedly until interrupted.

; ctl-options lease keep-alive

## Cluster maintenance

Commands accept a unique member name instead of an ID, unless the program is named *etcdctl*. With
*--cluster*, the *endpoint* commands query every member. As in etcdctl, *--cluster* sends the password or token to every
advertised client URL, including *http* URLs, even if the endpoints use TLS.

*alarm disarm*
	Clears all alarms.

*alarm list*
	Lists all alarms.

*defrag*
	Defragments each endpoint's database to free disk space.

; ctl-options defrag

*endpoint health*
	Checks the health of each endpoint.

*endpoint status*
	Prints the status of each endpoint.

*endpoint hashkv*
	Prints a hash of each endpoint's key history.

; ctl-options endpoint hashkv

*move-leader* <memberID | name>
	Transfers leadership to another member.
	Priorities and latency do not move that leader again, but a failed disk or link does.

*member add* <memberName>
	Adds a member.

; ctl-options member add

*member remove* <memberID | name>
	Removes a member.

*member update* <memberID | name>
	Changes a member's peer URLs.

; ctl-options member update

*member list*
	Lists all members.

; ctl-options member list

*member promote* <memberID | name>
	Promotes a learner to a voting member.

*member top* [--once]
	Shows the status of all members, refreshed every second.
	The columns are role, lag, request rates, latencies, size and alarms, also for etcd. Without a terminal, or with
	*-w json*, the command prints once. It exits with 1 if there is no leader.

	If one of the endpoints uses TLS, the command sends no password or token to a member's URL without TLS, unless that URL
	is also an endpoint. Such a member's row has a note, and shows only what the member reports without a login. To see
	everything, add the member's *https* URL to *--endpoints*.

; ctl-options member top

*snapshot save* <filename>
	Saves a snapshot of a member's database to a file, or with - to standard output.
	With the client directory's endpoints, *snapshot save* uses the first member that responds.
	With standard output, check the exit status, because a failed command leaves a partial snapshot there.
	A pipe or a device is also written directly, but only if it belongs to you or to root.
	The command fails if it cannot connect within 5 s, or within *--dial-timeout* if that is longer; *--dial-timeout 0* waits forever.
	The download has no time limit, unless *--command-timeout* is given.

*snapshot status* <filename>
	Prints the hash, revision, key count and size of a snapshot file.

*snapshot restore* <filename>
	Creates a data directory from a snapshot file.

; ctl-options snapshot restore

*du* [prefix]
	Prints a moat server's storage use by key prefix.
	With authentication, *du* requires read permission on the whole prefix.

; ctl-options du

*top* [--watch [seconds]]
	Prints a moat server's busiest prefixes, slow watchers and largest leases.
	With authentication, *top* requires the role root or moat:inspect, shows only keys that the user may read, and also lists
	the busiest users, as *limits* does.

; ctl-options top

*web*
	Serves a status page of the cluster to a browser.
	See *STATUS PAGE*.

; ctl-options web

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
	*level* lists each member's highest supported level, and the protections that need a higher one. Raising the level permanently
	excludes older releases. It requires that all members, including learners, are connected and support the new level, and
	with authentication the root role. During a switch from etcd, a swapped member reports the switch instead.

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

; ctl-options lock

*elect* <election-name> [proposal]
	Joins or observes a leader election among clients.

; ctl-options elect

## Authentication

*auth enable*
	Enables authentication.

*auth disable*
	Disables authentication.

*auth status*
	Prints whether authentication is enabled.

*user add* <user name or user:password>
	Adds a user.

; ctl-options user add

*user delete* <user name>
	Deletes a user.

*user get* <user name>
	Prints a user's roles.

; ctl-options user get

*user list*
	Lists all users.

*user passwd* <user name>
	Changes a user's password.

; ctl-options user passwd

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

; ctl-options role grant-permission

*role revoke-permission* <role name> <key> [endkey]
	Revokes a permission from a role.

; ctl-options role revoke-permission

## Utilities

*version*
	Prints the version.

*make-mirror* <destination>
	Continuously replicates keys to another cluster.

; ctl-options make-mirror

*check perf*
	Measures the cluster's write throughput and latency.

; ctl-options check perf

*check datascale*
	Measures a server's memory use under a test workload.

; ctl-options check datascale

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

; ctl-options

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
