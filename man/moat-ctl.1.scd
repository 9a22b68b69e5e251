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

The client uses the first endpoint that responds. If that endpoint fails, the client changes to the next one. The client
retries reads and resumes watches, but never repeats a write that a server may have received.

TLS is used for https and unixs endpoints. For unix endpoints and endpoints without a scheme, the client uses TLS if you
give *--cacert*, *--cert*, *--key* or *--insecure-transport=false*. Without *--cacert*, the client trusts the system's
CAs.

# CLIENT DIRECTORY

*moat-init*(1) and *moat-join*(1) write a _client directory_, usually ~/.config/moat, which holds one user's endpoints
and credentials for one cluster. *moat ctl* uses these settings unless an option or a variable overrides them.
docs/reference/connecting.md says where the directory is, and when each command uses it.

If the client directory's certificate is due for renewal and the directory is writable, *moat ctl* tries to fetch the
renewed certificate after a successful command. This attempt takes at most 1.5 seconds, and does not change the
command's output or exit status.

# DNS DISCOVERY

*--discovery-srv*=_DOMAIN_ reads https endpoints from the SRV records \_etcd-client-ssl.\_tcp._DOMAIN_,
then http endpoints from \_etcd-client.\_tcp._DOMAIN_. *--discovery-srv-name*=blue
appends -blue to both SRV service names. Without usable SRV records, the client uses *--endpoints*.

Because DNS records can be forged, each server's certificate must also be valid for _DOMAIN_.
*--discovery-srv-require-domain=false* with *--cacert* lifts this requirement, unless *--insecure-discovery=false* is given.
*--debug* reports whether DNSSEC validated the SRV records. That report requires *options trust-ad* in /etc/resolv.conf.

# SSH

With *--ssh-url*, all connections go through one SSH session, without a local port. The SSH host connects
to the endpoints, and TLS runs inside the SSH session. Unless the URL contains *%h* (see below), the SSH user defaults
to root, the port defaults to 22, and ssh\_config is not read. If the SSH session is lost, the client reconnects.

The expected host key comes from *--ssh-hostkey*, the SSH URL or known\_hosts, in that order. Give the
host key as base64, a public key line or a SHA256 fingerprint.

OpenSSH's *permitopen* treats localhost, 127.0.0.1 and ::1 as different hosts. If the SSH host denies a connection to
one of these loopback names but allows another, moat uses the allowed name and reports it. With
*--ssh-try-loopback-names=false*, moat reports the allowed name and fails.

## One SSH host for each endpoint

In the host of *--ssh-url*, *%h* is the host of each endpoint, and *%%* is a percent sign. With
*--ssh-url 'ann@%h'* or *--ssh-url 'ssh://ann@%h:2222'*, a connection to https://etcd-2:2379 logs in at
etcd-2. Each host has one SSH session. TLS still verifies the endpoint's name.

- The SSH host connects to the endpoint's port on localhost. If that connection is denied or refused, the SSH host
  connects to the endpoint's own address. With *--ssh-command*, only localhost is tried.
- ~/.ssh/config and /etc/ssh/ssh\_config apply to each host, and supply the settings that the URL and the flags do not
  give. The default user is the local user. Forwards in these files are ignored.
- An unknown host key is rejected, unless *StrictHostKeyChecking* accepts it. *--ssh-hostkey* applies to
  all hosts.
- The host must be an IP address, or a name of letters, digits, dots, hyphens and underscores.
- The time for the SSH logins counts towards *--dial-timeout*. If your SSH key has a passphrase, add the key to
  ssh-agent. Alternatively, name the key with *--ssh-id*, so that moat asks for the passphrase before the first login.

With *--ssh-command*, moat runs an external SSH program with the option *-W* for each connection. The value may include
further options for the program. The external program verifies the host key, and moat does not try other loopback names.

# STATUS PAGE

*moat ctl web* prints a URL of the form http://127.0.0.1:_PORT_/_SECRET_/ to standard output, and serves
a status page there until SIGINT or SIGTERM. The page shows:

- whether the cluster serves requests, and the findings of *moat-doctor*(1) about the cluster
- the members, and the request rates of the last ten minutes
- the space that each key prefix uses (a key without a slash is listed by its name)
- the busiest prefixes, slow watchers and each user's usage
- when the certificates expire

The page never shows the values of keys. If the user lacks the permission for a section, or etcd does not report the
section's data, the section shows a note instead.

The section "Who can reach what" is the picture of *moat access graph*, drawn from the cluster's users and
roles. The section requires the root role, and shows a note if authentication is disabled. With *--access* _FILE_, the
graph also shows the SSH keys in that access file (*moat-access.yaml*(5)), which *web* reads once at startup. The graph
shows changes to users and roles within 10 seconds, or within a minute on etcd 3.4. If there are many users, the status
page shows only the first ones, and links to a page with all users.

*web* also starts while the cluster or the host of *--ssh-url* is down. *web* asks every member for its status each
second and for its metrics every 5 seconds. *web* updates the findings about configuration once a minute, and does not
compare the members' data. Sizes by prefix are updated at most every 10 seconds, and less often if the server needs
longer to compute them. *--command-timeout*, if given, is the time that a member has to answer.

*web* listens only on 127.0.0.1 and answers only GET requests. Each request must contain the URL's _SECRET_, which
consists of 128 random bits and changes at each start. The request's Host header must be 127.0.0.1, localhost or [::1],
with any port. The page has no scripts and loads nothing from other hosts.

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
	*txn* reads three parts from standard input, each ended by an empty line. The first part has comparisons such as
	mod("key") > "0". The second part has the requests to run if all comparisons are true, and the third has the
	requests to run otherwise. A comparison tests *mod*, *create*, *version*, *value* or *lease* with =, !=, < or >. A
	request is a *get*, *put* or *del* command. Quote arguments that contain spaces.

; ctl-options txn

*compaction* <revision>
	Discards the key history before a revision.

; ctl-options compaction

*watch* [key or prefix] [range\_end] [--] [exec-command arg1 arg2 ...]
	Prints changes to keys as they happen.
	If you give an exec-command, *watch* runs it with the variables *ETCD\_WATCH\_REVISION*, *ETCD\_WATCH\_EVENT\_TYPE*,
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
	Until the next election, moat does not move the leadership again because of *--leader-priority* or latency. moat
	still moves the leadership if the new leader's disk or network connection fails.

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
	The columns show each member's role, lag, request rates, latencies, size and alarms. The command also works with
	etcd members. Without a terminal, or with *-w json*, the command prints once. It exits with 1 if there is no leader.

	If one of the endpoints uses TLS, the command sends no password or token to a member's URL without TLS, unless that URL
	is also an endpoint. Such a member's row has a note, and shows only what the member reports without a login. To see
	everything, add the member's *https* URL to *--endpoints*.

; ctl-options member top

*snapshot save* <filename>
	Saves a snapshot of a member's database to a file, or with - to standard output.
	If the endpoints come from the client directory, *snapshot save* uses the first member that responds. If you save to
	standard output, check the exit status, because a failed command leaves a partial snapshot there. If the file is a
	pipe or a device, the command writes to it directly. The pipe or device must belong to you or to root. The command
	fails if it cannot connect within 5 s, or within *--dial-timeout* if that is longer; *--dial-timeout 0* waits
	forever. The download has no time limit, unless *--command-timeout* is given.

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
	With authentication, *top* requires the role root or moat:inspect, and shows only keys that the user may read. *top*
	then also lists the busiest users, in the same form as *limits*.

; ctl-options top

*web*
	Serves a status page of the cluster to a browser.
	See *STATUS PAGE*.

; ctl-options web

*limits* [user]
	Prints each user's limits and usage.
	A cell such as "12 of 50" is the usage and its limit. Bytes, keys and leases are counted for the whole cluster. The
	size units K, M, G and T are powers of 1024. Rates, watches and connections are counted only on the member that
	answers. Rates are averages over the last 5 to 10 seconds. The last column counts the requests that have exceeded a
	limit since that member started: *delayed*, *refused*, and *reported* (allowed because of *enforce: false*). Without
	the role root or moat:inspect, *limits* shows only the caller's own usage. To change limits, use *moat access
	apply*; see *moat-access.yaml*(5).

*level* [raise <level>]
	Prints or raises the cluster's feature level.
	The feature level is a cluster-wide number that enables features which older releases of moat cannot handle. *level*
	lists the highest level that each member supports, and the protections that are off until the level is raised.

	After you raise the level, releases that do not support the new level can never run in the cluster again. To raise
	the level, all members, including learners, must be connected and must support the new level. With authentication,
	you also need the root role.

	During a switch from etcd to moat, a member that already runs moat reports the state of the switch instead of the
	level.

*downgrade validate* <TARGET\_VERSION>
	Checks whether the cluster can report an older etcd version.

*downgrade enable* <TARGET\_VERSION>
	Makes the cluster report an older etcd version.

*downgrade cancel*
	Cancels the downgrade that is in progress.

## Concurrency

*lock* <lockname> [exec-command arg1 arg2 ...]
	Acquires and holds a named lock.
	If you give an exec-command, *lock* runs it with the variables *ETCD\_LOCK\_KEY* and *ETCD\_LOCK\_REV*, and returns
	its exit status.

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
*endpoint*, *du* and *top*. If a table is wider than the terminal, its rows and columns are exchanged.

# EXIT STATUS

*1*
	The server rejected the request or timed out, or the command is unknown. If a moat server sends an explanation of an
	error, *moat ctl* prints the explanation after the error, unless the program is named *etcdctl*. Under the name
	*etcdctl*, an unknown subcommand prints help and exits with 0.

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
