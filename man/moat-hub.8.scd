moat-hub(8)

# NAME

moat-hub - SSH server for tunnels, with isolation between keys

# SYNOPSIS

*moat hub* [_OPTION_ ...]++
*moat hub* _COMMAND_ [*-f* _CONFIG_] [*--policy* _FILE_] [_ARGUMENT_ ...]

# DESCRIPTION

*moat hub* replaces *sshd*(8) where only forwarding is needed. It reads OpenSSH's files and serves
OpenSSH clients, but has no shell, exec, sftp, agent or X11 support. Each denial names the line that
would allow the request.

Clients must use *ssh -N*. A request for a shell or command prints a notice and exits with 1. A forced
command of the form _echo 'TEXT'_ or _echo 'TEXT'; exit_ prints TEXT and exits with 0. *ssh -v* shows why
a remote forward was denied.

# OPTIONS

*-f*, *--config* _CONFIG_
	The configuration file (default: /etc/ssh/sshd_config).

*-o*, *-p*, *-h*, *-c*, *-g*, *-4*, *-6*, *-q*, *-e*, *-E*
	As in *sshd*(8). The default log is syslog, facility AUTH.

*-D*
	Stay in the foreground. systemd's *Type=notify* is supported.

*-d*
	Like *-De*, with debug logging. Unlike sshd, the hub serves more than one connection.

*-t*, *-T* [*-C* _user=U,addr=A,..._]
	Check the configuration, policy and host keys, then exit. *-T* prints the settings.

*--policy* _FILE_, *--strict-openssh*, *--state-dir* _DIR_, *--control* _SOCKET_
	See POLICY, REACH and FILES.

*--metrics* [_ADDRESS_:]_PORT_
	Serve Prometheus metrics, on localhost by default. They name no accounts, keys or endpoints.

The exit status is 0 after SIGTERM or SIGINT, 1 without a host key, 2 for an invalid command line, and
otherwise 255.

# CONFIGURATION

The format is *sshd_config*(5), including *Include* and *Match* on _User_, _Group_, _Address_,
_LocalAddress_, _LocalPort_ and _Host_. Client names are never resolved, so _Host_ matches the address.
These keywords are enforced:

Listening
	Port, ListenAddress, AddressFamily, HostKey, HostCertificate, KexAlgorithms, HostKeyAlgorithms,
	Ciphers, MACs, PidFile (default: none), LogLevel

Authentication
	AuthorizedKeysFile, AuthorizedPrincipalsFile, TrustedUserCAKeys, RevokedKeys, StrictModes,
	AllowUsers, DenyUsers, AllowGroups, DenyGroups, RefuseConnection, PermitRootLogin,
	PubkeyAuthentication, AuthenticationMethods, PubkeyAcceptedAlgorithms, CASignatureAlgorithms,
	PubkeyAuthOptions, RequiredRSASize (default and minimum: 2048), Banner, ForceCommand

Forwarding
	DisableForwarding, AllowTcpForwarding, AllowStreamLocalForwarding, GatewayPorts, PermitOpen,
	PermitListen, StreamLocalBindMask, StreamLocalBindUnlink. The hub adds PermitStreamLocalOpen and
	PermitStreamLocalListen, which accept "none", "any", or absolute paths with wildcards.

Limits
	LoginGraceTime, MaxAuthTries, MaxSessions, MaxStartups, PerSourceMaxStartups,
	PerSourceNetBlockSize, PerSourcePenalties, PerSourcePenaltyExemptList, ChannelTimeout,
	UnusedConnectionTimeout, ClientAliveInterval, ClientAliveCountMax, TCPKeepAlive, RekeyLimit

*RevokedKeys* may name several files; all logins fail while one is unreadable or invalid. Expired
accounts cannot log in. As on Debian, *StrictModes* accepts a group-writable file if the account is the
group's only member. In paths, _%h_ is the client account's home, and _~_ is the home of the user who
started the hub. Link-local addresses include their zone, as in _fe80::1%eth0_. The *Banner* does not
reveal whether an account exists, unless it depends on *Match Group*.

Keywords for missing features, such as UsePAM and vendor extensions, are logged and ignored. The hub
does not start with:

- An unknown keyword, an invalid value, or zero bytes (as in UTF-16).
- Password, keyboard-interactive, host-based or Kerberos authentication, or PermitTunnel.
- ChrootDirectory, AuthorizedKeysCommand, AuthorizedPrincipalsCommand, UseDNS, HostKeyAgent, RDomain,
  UsePAMCheckLocks, SACLSupport, *Match* on _RDomain_ or _Version_, or a global AuthenticationMethods
  that requires several keys.
- _PubkeyAuthentication no_, or algorithm lists that make every login impossible.

To share a file with sshd, override such keywords: _-o PasswordAuthentication=no_.

Access rules that lock everyone out fail *-t* and *hub check*; a running hub enforces them and logs an
error. These rules are _DenyUsers \*_, _DenyGroups \*_, _RefuseConnection yes_, _MaxAuthTries 0_,
_AuthorizedKeysFile none_ without a readable *TrustedUserCAKeys*, an unusable *RevokedKeys* file, and an
*AllowUsers* or *AllowGroups* list that matches no usable account. The check assumes that a wildcard
pattern matches some account, and passes if a *Match* block lifts the rule.

## Reloading

The hub reloads its configuration, policy and key files when they change, and on SIGHUP. If the new
configuration or policy is invalid, the old one stays in force. If only *HostKeyAlgorithms* is
unusable, the other new settings are applied. New host keys, host certificates and ports below 1024 require a
restart. If you narrow *ListenAddress* and the hub cannot rebind the port, it keeps the socket and closes
connections to the removed addresses.

Sessions whose keys are no longer authorized end within a second, or later if the account has very large
key files or very many symbolic links in their paths. Open forwarded connections
continue, and new ones follow the new rules. A remote forward that loses its permission stops until
the client requests it again.

## Connection limits

Above *MaxStartups* (its last number, default: 1024) or *PerSourceMaxStartups*, the hub closes the
longest-stalled unauthenticated connections instead of rejecting new ones.

*PerSourcePenalties* never blocks an authorized key, because many users may share an address. The hub
delays each rejection of a penalized address, and reports the remaining penalty to the client. When the penalty table is full, the
oldest address is dropped, regardless of *overflow*.

# AUTHORIZED KEYS

The format is that of *sshd*(8). Invalid lines in key, principals and CA files are logged and skipped.
For a UTF-16 file, the log includes a conversion command. Options not listed here are ignored.

*restrict*, *no-port-forwarding*, *port-forwarding*
	The last of these options on a line decides whether the key may forward.

*permitopen*, *permitlisten*
	See ENDPOINTS and REACH. Without *--strict-openssh*, they also accept "none", "any",
	"unix:_PATH_" and "unix:any". sshd skips lines with those values.

*cert-authority*, *principals*
	Accept this CA's certificates for the listed principals (default: the account name). The
	restrictions of both the line and the certificate apply. Unknown critical options are rejected.

*command*, *from*, *expiry-time*, *no-touch-required*, *verify-required*
	As in sshd, but *command* supports only _echo_.

# ENDPOINTS

A remote forward (*ssh -R*) creates an _endpoint_: a name within the login account, owned by the
client's key. Examples are _tun/localhost:8001_ and _tun/unix:/home/tun/web.sock_. The host is always
localhost. Paths must be absolute and must not contain "..".

The key keeps the name across disconnections and hub restarts. The name is freed when the client
cancels the forward, the key or its CA is removed or revoked, or you run *hub release*. A new session of
the same key takes over the endpoint if the old session does not respond within a second (longer on
slow links). *-R 0* reuses a free port that the key had before.

By default an endpoint is _virtual_: it has no real port or file. It is _published_ as a real port or
socket, reachable by local users, if the policy lists it under *publish*. Any *GatewayPorts* line, even
"no", publishes all ports, on the addresses that sshd would use. Published names are shared by all
accounts. Only root can publish ports below 1024, and only if the system lets the unprivileged hub bind
them.

While the owner is disconnected, a published endpoint stays bound and closes incoming connections. A
session may publish one port on up to 16 addresses; if the hub reloads or restarts while the owner is
disconnected, only the last address stays bound. Two keys can share a port on different addresses only
with *--strict-openssh*.

A key without *permitlisten* may listen on any name. The exception is a line with *restrict* or
*command* that permits addresses in only one direction: the other direction is then denied. For example,
_command="...",permitopen="localhost:2379"_ cannot listen. This exception ignores the values "none" and
255.255.255.255.

## Unix sockets

The hub binds and connects with the account's permissions, and follows no symbolic links except
/var/run. A published socket has mode 0600 by default and is removed on exit. It replaces a stale
socket, or any socket with _StreamLocalBindUnlink yes_, but never another type of file. Hard links
cannot bypass the access rules for published sockets or the control socket.

With *--strict-openssh*, links are followed and only *StreamLocalBindUnlink* replaces sockets.

# REACH

A local forward (*-L*, *-W*, *-J*, *-D*) may connect to an endpoint only if one of these applies:

. The key owns the endpoint.
. The policy grants the key access.
. The key's *permitopen* names the endpoint without wildcards, and the endpoint is in the same account
  or is a published port.
. The key is in the same account and has no *restrict*, *no-port-forwarding* or *permitopen*, and the
  owner's *permitlisten* names the exact port or path.
. The owner named the key with *allow=* (see POLICY).

A denial does not reveal whether the endpoint exists, but a permitted key is told when the owner is
disconnected. If several endpoints have the same name, the earliest rule wins; wildcard grants and other
accounts' published ports rank between rules 4 and 5.

Connecting to an ordinary service requires *permitopen*, a grant or, for keys without *permitopen*,
*PermitOpen*. Wildcards match ordinary services, but never another key's published endpoint. A service
takes precedence over another key's virtual endpoint of the same name, unless the owner's *permitlisten*
or a grant names that endpoint. To keep keys from taking a service's name while the service is down,
list the name under *reserve* in the policy.

Rules ignore case and trailing dots, and treat localhost, 127.0.0.1 and ::1 as one name. The hub connects
to the address that the client requested; for localhost, it uses the loopback address in the rule, if
any. A trailing dot in the request or the rule disables DNS search domains. In _unix:PATH_ rules,
wildcards do not match a slash, and _unix:any_ matches every path that the account can access.

*DisableForwarding*, *AllowTcpForwarding*, *AllowStreamLocalForwarding*, *no-port-forwarding*, and an
explicit *PermitOpen* or *PermitListen* override every permission in this section.
*AllowTcpForwarding* also applies to Unix sockets. *PermitOpen* and *PermitListen* also restrict Unix
sockets, unless they are "any" or *PermitStreamLocalOpen* or *PermitStreamLocalListen* is set.

With *--strict-openssh*, the hub follows sshd: every endpoint is published, anything not forbidden is
allowed, hosts are compared literally, and permit lists do not limit socket listeners. Only the *limits*
of the policy apply.

# POLICY

The policy is a YAML file in which every section is optional:

```
grants:
  - {endpoint: 'tun/localhost:8001', to: 'account:tyler'}
  - {endpoint: 'db.example.com:5432', to: 'key:SHA256:...'}
owners:
  - {endpoint: 'tun/localhost:*', to: 'account:tun'}
publish: ['tyler/unix:/home/tyler/*.sock']
pool: ['tun/localhost:8080']
reserve: ['localhost:2379']
limits:
  - {to: 'account:tun', bandwidth: 10M, channels: 64}
```

*endpoint* and *to* accept lists. Accounts, hosts, ports and paths accept wildcards; 10.0.0.\* matches
only IP addresses. In *grants*, an endpoint without an account has the effect of a *permitopen* option.
In the other sections, such an endpoint matches all accounts. *to* is _account:NAME_ (including its restricted keys), _key:FINGERPRINT_,
_NAME/key:FINGERPRINT_ or _any_.

*grants*
	Who may connect to an endpoint. A CA's fingerprint matches all its certificates.

*owners*
	The keys to which an endpoint's owner may grant access for the duration of a session. The owner
	does so with _ssh -R 8001:localhost:80 tun@hub allow=SHA256:..._

*publish*
	Endpoints that get a real port or socket.

*pool*
	Endpoints shared by several sessions of one key, with round-robin and failover.

*reserve*
	Names on which no key may listen.

*limits*
	Per-key limits on *bandwidth* (bytes per second; K, M and G are powers of 1024) and on concurrent
	*channels*, *endpoints* and *sessions*. The first matching entry that sets a limit applies. An
	entry without *to* matches every key.

	*memory* (default: 512M) limits the data buffered for a key's outgoing connections and published
	endpoints. It includes data left by closed sessions, and the certificates with which the key owns
	endpoints. Twice a second, the hub closes connections with slow readers until the key is within
	its limit. The sessions' copies of very long authorized_keys lines may use the same amount again.

# COMMANDS

Commands find a running hub through its *-f*, *--state-dir* or *--control* option.

*check*, *explain*, *who-can* and *graph* use the running hub's options, policy and endpoints; *-o* (*--option*) and
*--policy* override them. If no hub is running, pass its options. When root runs these commands, they
read the keys of all accounts; otherwise they read only the caller's keys. *from=* and *Match Address* are ignored unless *--from* gives a client
address, and *Match LocalPort* uses the first port.

A _TARGET_ is [_ACCOUNT_/]_HOST_:_PORT_ or [_ACCOUNT_/]unix:_PATH_. If an endpoint has that name, wildcard
access to an ordinary service there is not reported. An _ENDPOINT_ argument may be shortened to its port if that
is unambiguous.

*hub check*
	Check the configuration, the policy file and the keys. Unusable lines are errors (exit status 1).
	Unsafe or overridden lines, and keys that cannot log in, are warnings. Notes list the keys that
	each *permitlisten* admits.

*hub explain* _KEY_ _TARGET_ [*--user* _ACCOUNT_]
	For each of the key's accounts, print whether the connection is allowed, the deciding rule, and
	the destination or the line to add. _KEY_ is a fingerprint, key file, key line or comment. The
	exit status is 0 if allowed, 1 if denied, and 2 on error.

*hub who-can* reach _TARGET_
	List the keys and CAs that may connect to _TARGET_, with their rules.

*hub graph* [*--svg* | *--format* svg]
	List or draw every target with the keys that may connect to it. The drawing shows identical
	accounts only once.

*hub status*
	List sessions, endpoints and their owners.

*hub connect* _ENDPOINT_
	Connect standard input and output to an endpoint, for use as a *ProxyCommand*.

*hub release* _ENDPOINT_
	Free the name for another key. The owner's sessions stay open.

*hub audit* _COMMAND_
	Read _FILE_, or the audit log in the state directory. The hub need not be running.

*hub audit verify* [_FILE_]
	Check the audit log's hash chain and print the last hash. Exit with 1 if the chain is broken. An
	incomplete last line is reported but is not an error.

*hub audit show* [_FILE_]
	Check the hash chain and print the events.

# LOGS

The log gives the reason for each rejected login after "Failed publickey", "Refused a login", "Invalid
user" or "Disconnecting".

_audit.log_ records logins, forwards and denials as hash-chained JSON lines. Denials are rate-limited,
and the hub keeps serving if the disk is full; the next record counts the omitted ones. Rotate the file
with logrotate's *copytruncate*.

# PROCESSES

When root starts the hub, it binds its ports and switches to the user _moat-hub_, or _nobody_ if that is
missing. When another user starts the hub, it serves only that user's account.

The privileged helper _moat-keeper_ reads files and opens Unix sockets for accounts. It has no network
access, so accounts from a directory service need a local daemon such as sssd. Only _moat-signer_ holds the host keys,
and it skips key files that others can read. SECURITY.md describes the sandboxes, which the log event
_hub.sandbox_ reports.

# FILES

The state directory contains the socket _control_ (mode 0600), _audit.log_, and the endpoint owners in
_own/names_. Its path is logged at startup. Without *--state-dir*, it is:

- /var/lib/moat-hub for root with /etc/ssh/sshd_config.
- _CONFIG_.state, if that is writable and outside /etc and /usr.
- Otherwise, a subdirectory of /var/lib/moat-hub (root), ~/.local/state/moat-hub or /var/tmp.

A second hub with the same _CONFIG_ uses a subdirectory of the first hub's state directory. Give each such
hub its own *--state-dir*, so that each finds its endpoint owners after a restart.

# DIFFERENCES FROM SSHD

Given the same files, the hub allows the same logins and forwards as sshd, apart from the connection
limits and these exceptions. *--strict-openssh* removes *own-options*, *one-name*, *virtual-endpoints*
and *default-deny*.

## The hub allows more

*system-rules*
	PAM, hosts.allow, hosts.deny, locked passwords and missing shells are ignored. The hub warns about
	sshd rules in those two files. TCP forwards use the hub's uid, so per-user firewall rules do not
	apply.

*saved-text*
	Byte-order marks, carriage returns and other invisible characters at line ends are ignored.

*bad-ca-line*
	An invalid line in *TrustedUserCAKeys* is skipped; sshd stops reading there.

*lenient-syntax*
	The hub accepts OpenSSH 10 and vendor syntax, "true" and "false", wildcards and unknown names in
	algorithm lists, and unknown key types in *RevokedKeys*. Ignored keywords are not validated.

*own-options*
	The hub adds the policy, the *PermitStreamLocal* keywords, and more values for key options.

*one-name*
	Rules ignore case and trailing dots, and treat all loopback names as one.

*virtual-endpoints*
	An endpoint may have a name that the account could not bind.

## The hub allows less

*default-deny*
	Forwards need a permission, and ports are published only on request.

*missing-features*
	The hub rejects unsupported settings, has fewer algorithms, and usually cannot publish ports below
	1024.

*weak-keys*
	RSA keys below 2048 bits, DSA keys and SHA-1 signatures are rejected.

*doubtful-values*
	Likely mistakes are rejected: addresses such as 127.1, rare service names as ports, unknown
	%-tokens, malformed numbers, *Match* patterns over 1022 bytes, _PerSourceMaxStartups 0_, zero bytes,
	certificates without principals, _!_ in algorithm lists, and configurations that allow no login.

	If the hub rejects a key's line that sshd might accept, it ignores later lines for that key. *DenyUsers*,
	and negated patterns in *AllowUsers* and *from=*, also match a link-local address without its zone.

# SEE ALSO

*moat*(1), *moat-tunnel*(1), *sshd_config*(5), docs/howto/hub.md, docs/hub/
