moat-hub(8)

# NAME

moat-hub - SSH server for tunnels, with isolation between keys

# SYNOPSIS

*moat hub* [_OPTION_ ...]++
*moat hub* _COMMAND_ [*-f* _CONFIG_] [*--policy* _FILE_] [_ARGUMENT_ ...]

# DESCRIPTION

*moat hub* replaces *sshd*(8) where only forwarding is needed. The hub reads OpenSSH's files and serves
OpenSSH clients, but has no shell, exec, sftp, agent or X11 support. Each denial message names the
configuration line that would allow the request.

Clients must use *ssh -N*. A client that requests a shell or command gets a notice and exit status 1. A
forced command of the form _echo 'TEXT'_ or _echo 'TEXT'; exit_ prints TEXT and exits with 0. *ssh -v*
shows why a remote forward was denied.

# OPTIONS

*-f*, *--config* _CONFIG_
	The configuration file (default: /etc/ssh/sshd_config).

*-o*, *-p*, *-h*, *-c*, *-g*, *-4*, *-6*, *-q*, *-e*, *-E*
	As in *sshd*(8). By default, the hub logs to syslog, facility AUTH.

*-D*
	Stay in the foreground. systemd's *Type=notify* is supported.

*-d*
	Like *-De*, with debug logging. Unlike *sshd -d*, *moat hub -d* serves multiple connections.

*-t*, *-T* [*-C* _user=U,addr=A,..._]
	Check the configuration, policy and host keys, then exit. *-T* prints the settings.

*--policy* _FILE_, *--strict-openssh*, *--state-dir* _DIR_, *--control* _SOCKET_
	See POLICY, REACH and FILES.

*--metrics* [_ADDRESS_:]_PORT_
	Serve Prometheus metrics, on localhost by default. The metrics contain no account, key or endpoint names.

The exit status is 0 after SIGTERM or SIGINT, 1 without a host key, 2 for an invalid command line, and
otherwise 255.

# CONFIGURATION

The format is *sshd_config*(5), including *Include* and *Match* on _User_, _Group_, _Address_,
_LocalAddress_, _LocalPort_ and _Host_. _Match Host_ matches the client's address, never its host name.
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

All logins fail while any of the *RevokedKeys* files is unreadable or invalid. Expired
accounts cannot log in. As on Debian, *StrictModes* accepts a group-writable file if the account is the
group's only member. In paths, _%h_ is the client account's home, and _~_ is the home of whoever started
the hub. Link-local addresses include their zone, as in _fe80::1%eth0_. The *Banner* does not reveal
whether an account exists, unless it depends on *Match Group*.

Keywords for unsupported features, such as UsePAM and vendor extensions, are logged and ignored. These prevent startup:

- unknown keywords, invalid values and NUL bytes (as in UTF-16)
- _PubkeyAuthentication no_, or algorithm lists that prevent every login
- password, keyboard-interactive, host-based or Kerberos authentication
- PermitTunnel, ChrootDirectory, AuthorizedKeysCommand, AuthorizedPrincipalsCommand, UseDNS, HostKeyAgent, RDomain,
  UsePAMCheckLocks and SACLSupport
- *Match* on _RDomain_ or _Version_
- a global AuthenticationMethods that requires several keys

To share a file with sshd, override such keywords: _-o PasswordAuthentication=no_.

Rules that lock everyone out fail *-t* and *hub check*; a running hub enforces them and logs an error. These are
_DenyUsers \*_, _DenyGroups \*_, _RefuseConnection yes_, _MaxAuthTries 0_, _AuthorizedKeysFile none_ without a readable
*TrustedUserCAKeys*, an unusable *RevokedKeys* file, and *AllowUsers* or *AllowGroups* without a usable account or a wildcard.
The check skips rules that a *Match* block overrides.

## Reloading

The hub reloads its configuration, policy and key files on change or SIGHUP. An invalid
configuration or policy leaves the previous one in force. A reload with an unusable *HostKeyAlgorithms*
still applies the other settings. New host keys, host certificates and ports below 1024 require a restart.
If the hub cannot rebind a port after you narrow *ListenAddress*, it keeps the old socket and closes
connections to removed addresses.

A session ends within a second after its key loses authorization; huge key files or long chains of
symbolic links delay this. After a reload, open forwarded connections continue, and new ones follow the
new rules. A remote forward that loses its permission stops until it is permitted again.

## Connection limits

When unauthenticated connections exceed *MaxStartups* (its last number, default: 1024) or
*PerSourceMaxStartups*, the hub closes those that have stalled longest instead of rejecting new ones.
Waiting for the hub is not stalling.

*PerSourcePenalties* never blocks an authorized key, because many users may share an address. The hub
delays rejecting logins from a penalized address, and reports the remaining penalty time. When the
*PerSourcePenalties* table is full, the oldest address is dropped, regardless of the *overflow* setting.

# AUTHORIZED KEYS

The format follows *sshd*(8). Invalid lines in key, principals and CA files are logged and
skipped. For UTF-16 files, the log suggests a conversion command. Unlisted key options are ignored.

*restrict*, *no-port-forwarding*, *port-forwarding*
	The last one on a line decides whether the key may forward.

*permitopen*, *permitlisten*
	See ENDPOINTS and REACH. Without *--strict-openssh*, *permitopen* and *permitlisten* also accept "none",
	"any", "unix:_PATH_" and "unix:any". sshd skips lines with those values.

*cert-authority*, *principals*
	Accept this CA's certificates for the listed principals (default: the account name). The authorized_keys
	line's and the certificate's restrictions both apply. Unknown critical options are rejected.

*command*, *from*, *expiry-time*, *no-touch-required*, *verify-required*
	As in sshd, but *command* supports only _echo_.

# ENDPOINTS

A remote forward (*ssh -R*) creates a _tunnel endpoint_ ("endpoint" below): an address within the login account, such as
_tun/localhost:8001_ or _tun/unix:/home/tun/web.sock_. The host is always localhost. Socket paths must be absolute, without "..".

The client's key owns the endpoint across disconnections and hub restarts, until the client cancels the forward, the plain key or the CA is
removed or revoked, or you run *hub release*. A new session of that key takes over if the old one does not respond within a second
(longer on slow links). *-R 0* reuses the key's earlier port, if free.

An empty or missing key file frees nothing. If the owner would now be refused, another key of the account can take
the endpoint if its own *permitlisten* names it, or its certificate has the same CA and ID.

Endpoints are _virtual_, without a real port or file, unless the policy's *publish* section lists them. A _published_
endpoint has a real port or socket, which local users can reach. Any
*GatewayPorts* line, even "no", publishes all remotely forwarded ports, on the addresses that sshd would
use. Two accounts cannot publish the same address. Only root's keys can publish ports below 1024, and only
if the hub's unprivileged user may bind them.

While its owner is disconnected, a published endpoint stays bound and closes incoming connections. A port may be published on
up to 16 addresses, but a reload or restart during a disconnection keeps only the last. Two keys can publish one port on different
addresses only with *--strict-openssh*.

A key without *permitlisten* may normally listen anywhere. For a key with *restrict* or *command*,
*permitopen* alone denies remote forwards by default, and *permitlisten* alone denies local forwards.
Setting *permitopen* to "none" or 255.255.255.255 does not deny remote forwards; likewise for
*permitlisten* and local forwards.

## Unix sockets

The hub binds and connects with the account's permissions, and follows no symbolic links except
/var/run. A published socket has mode 0600 by default and is removed on exit. The hub replaces stale
sockets (with _StreamLocalBindUnlink yes_, also live ones), but never other files. Hard links cannot
bypass the access rules for published sockets or the control socket.

With *--strict-openssh*, symbolic links are followed and only *StreamLocalBindUnlink* replaces sockets.

# REACH

A key's local forward (*-L*, *-W*, *-J*, *-D*) may connect to an endpoint only if:

. The key owns the endpoint.
. The policy grants the key access.
. The key's *permitopen* names the endpoint without wildcards, and the endpoint is in the same account or is a published port.
. The key is in the owner's account and has no *restrict*, *no-port-forwarding* or *permitopen*, and the owner's
  *permitlisten* names the exact port or path. This excludes enrolled owners.
. The owner shared the endpoint using *allow=* (see POLICY).

Among endpoints with the same address, the hub chooses in this order, except that wildcard grants and other accounts' published ports
outrank only *allow=*. A denial does not reveal whether an endpoint exists, but an authorized client learns when the owner is disconnected.

Connecting to an ordinary service requires *permitopen*, a policy grant or, for keys without *permitopen*, *PermitOpen*.
Wildcard permissions for services never match another key's published endpoint. A service outranks another key's
virtual endpoint at the same address, unless the owner's *permitlisten* or a grant names the endpoint. List a service's address under
*reserve* so that no key takes it while the service is stopped.

Forwarding rules ignore case and trailing dots in host names, and treat localhost, 127.0.0.1 and ::1 as
one name. The hub connects to the address that the client requested; for localhost, it uses the loopback
address in the matching rule, if any. A trailing dot in the requested or permitted host name disables DNS
search domains. In _unix:PATH_ rules, wildcards do not match a slash, and _unix:any_ matches every path
that the account can access.

*DisableForwarding*, *AllowTcpForwarding*, *AllowStreamLocalForwarding*, *no-port-forwarding*, and an
explicit *PermitOpen* or *PermitListen* override policy grants and key permissions.
*AllowTcpForwarding* also applies to Unix sockets. *PermitOpen* and *PermitListen* values other than "any"
also restrict Unix sockets, unless the corresponding *PermitStreamLocal* keyword is set.

With *--strict-openssh*, the hub follows sshd: every remote forward is published, anything not forbidden
is allowed, hosts are compared literally, and permit lists do not limit Unix socket listeners.
*--strict-openssh* ignores all policy sections except *limits*.

# POLICY

The policy is a YAML file; every section is optional:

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
only IP addresses. An *endpoint* without an account acts like *permitopen* in *grants*, and elsewhere matches all accounts.
*to* is _account:NAME_
(including its restricted keys), _key:FINGERPRINT_, _NAME/key:FINGERPRINT_ or _any_.

*grants*
	The keys that may connect to a tunnel endpoint. A CA's fingerprint matches all its certificates.

*owners*
	The keys with which a client may share its tunnel endpoint for one session, using _ssh -R
	8001:localhost:80 tun@hub allow=SHA256:..._

*publish*
	Tunnel endpoints that get a real port or socket.

*pool*
	Tunnel endpoints served by several sessions of one key, with round-robin and failover.

*reserve*
	Addresses on which no key may listen.

*limits*
	Per-key limits on *bandwidth* (bytes per second; K, M and G are powers of 1024) and on concurrent
	*channels*, *endpoints* and *sessions*. A key gets each limit from the first matching entry that sets it. A
	*limits* entry without *to* matches every key.

	*memory* (default: 512M) limits the data buffered for a key's outgoing connections and published endpoints, including data
	left by closed sessions and the endpoints' stored certificates. Twice a second, the hub closes connections with slow readers until the key is
	within the limit. The key's sessions may use as much again for copies of its authorized_keys lines.

# COMMANDS

To address a running hub, pass the *-f*, *--state-dir* or *--control* option it was started with.

*check*, *explain*, *who-can* and *graph* use the running hub's options, policy and endpoints; *-o* (*--option*) and
*--policy* override them. If no hub is running, pass the hub's startup options. Only root can inspect
other accounts' keys. *from=* and *Match Address* are ignored unless *--from* gives a client address, and
*Match LocalPort* uses the first port.

A _TARGET_ is a device's name, [_ACCOUNT_/]_HOST_:_PORT_ or [_ACCOUNT_/]unix:_PATH_. If _TARGET_ is a tunnel endpoint, the
output omits wildcard permissions for an ordinary service at the same address. An _ENDPOINT_ argument may
be just a port, if unambiguous.

*hub check*
	Check the configuration, policy and keys, and list the keys that may connect to each *permitlisten* address. Unusable lines give
	status 1. Unsafe or overridden lines, and keys that cannot log in, cause warnings.

*hub explain* _KEY_ _TARGET_ [*--user* _ACCOUNT_]
	For each of the key's accounts, print whether the connection is allowed, the deciding rule, and
	the destination or the missing configuration line. _KEY_ is a fingerprint, key file, key line or comment.
	*hub explain* exits with 0 (allowed), 1 (denied) or 2 (error).

*hub who-can* reach _TARGET_
	List the keys and CAs that may connect to _TARGET_, with their rules.

*hub graph* [*--svg* | *--format* svg]
	List or draw which keys may connect to each target. The SVG drawing shows identically configured accounts
	once.

*hub status* [*-w*, *--write-out* *simple*|*json*]
	List sessions, endpoints and their keys, with each key's fingerprint and its comment or certificate ID.
	Whoever can edit authorized\_keys chooses the comment.
	Stopped forwards, failed connections and unbound addresses appear with their causes.

	The JSON object has the lists _sessions_ and _endpoints_, whose entries have _account_, _key_ and _comment_.
	An endpoint's list _sessions_ is empty while its owner is not connected.

*hub connect* _ENDPOINT_
	Connect standard input and output to a tunnel endpoint, for use as a *ProxyCommand*.

*hub keygen* _FILE_
	Create an unencrypted Ed25519 host or client key in OpenSSH's format, unless _FILE_ exists. Print the public key, and write it to _FILE_.pub.

*hub release* _ENDPOINT_
	Free an endpoint for another key, without closing sessions. A connected, authorized owner retakes it after 5 to 10 seconds.

*hub audit* _COMMAND_
	Read the audit log (_FILE_, by default in the state directory), even without a running hub.

*hub audit verify* [_FILE_]
	Check the hash chain and print the last hash; exit with 1 if broken. An incomplete last line causes only a warning.

*hub audit show* [_FILE_] [*--since* _TIME_] [*--key* _KEY_] [*--follow*]
	Verify the whole audit log and print its events.

	*--since* selects recent events. _TIME_ is a duration (90m, 2d) or a time (2026-01-05,
	"2026-01-05 09:30", RFC 3339). A time without a zone is in UTC, like the log's times.

	*--key* selects events by fingerprint, public key file or comment. A comment also finds a removed key, from its first login
	with that comment. Comments are not unique, and a key's owner can often choose them; only a fingerprint or key file selects
	exactly one key.

	*--follow* then prints each new event, also after the log is rotated.

# INVITATIONS

*hub invite* _NAME_ prints a token with which *moat-join*(1) enrols one key. Without *-f*, *--state-dir* and *--control*, it starts the hub if necessary.
_NAME_ has up to 48 letters, digits, - and \_, including a letter.
The configuration and policy apply to enrolled keys, except grants to _any_ or an account. A hub with *--strict-openssh* or the files of *moat access ssh* accepts no invitations.

*--listen* _PORT_ [*--publish*]
	Reserve this endpoint for the device. *GatewayPorts* alone does not publish it. For a second port, invite the device under a second name.

*--reach* _NAME_|_HOST_:_PORT_,...
	Let the device connect to another device, until that one is revoked, or to an address.
	_HOST_ cannot be a device's name, except with that device's *--listen* port.

	For an enrolled name, replace its destinations, and keep its key. The change applies to new connections; to end open ones, use *--replace*.
	The printed command updates the device's local ports. Repeating the device's first token does not undo that.

*--share*
	Let the device use *moat-share*(1). Its guests are named _NAME_/_GUEST_.

*--replace*
	Revoke the name's key and guests, and keep its rights. *--reach* replaces its destinations.

*--address* _HOST_[:_PORT_]
	The hub's address for devices, preferably a DNS name. It becomes the default for later invitations, including *--replace*.
	An address of this machine with a port on which the hub does not listen causes a warning, and does not become the default.
	Port 22 is refused if sshd listens there.

*--valid* _DURATION_
	The token's lifetime (default: 1h).

*--for* _DURATION_
	End the access this long from now (default: never).

*--key* _FILE_
	Enrol this public key, and print an *ssh* command.

*--account* _ACCOUNT_
	All enrolled keys' account, set by the first invitation (default: _moat-tunnel_, or else yours).

*--list*
	List the keys and tokens.

*hub revoke* _NAME_ deletes a key or token with its guests, and ends their connections. Both commands accept *-w json*.

# LOGS

The log gives the reason for each rejected login after "Failed publickey", "Refused a login", "Invalid
user" or "Disconnecting".

_audit.log_ records invitations, logins, forwards and denials as hash-chained JSON lines. If denials are too frequent
or the disk is full, the hub skips audit records, keeps serving, and later records their number. Rotate
_audit.log_ with logrotate's *copytruncate*.

# PROCESSES

Started by root, the hub binds its ports and switches to the user _moat-hub_, or else _nobody_. Started by
another user, the hub serves only that user's account.

The privileged helper _moat-keeper_ reads files and opens Unix sockets for accounts. _moat-keeper_ has no
network access, so accounts from a directory service need a local daemon such as sssd. Only _moat-signer_
holds the host keys, and it skips key files that others can read. The hub logs its processes' sandboxes as
_hub.sandbox_; see SECURITY.md.

# FILES

The state directory contains the socket _control_ (mode 0600), _audit.log_, _enrolled_, and _own/names_, which records
each tunnel endpoint's key. The hub logs the state directory at startup.

For root with /etc/ssh/sshd_config or /etc/moat/hub.conf, the default state directory is
/var/lib/moat-hub. Other hubs use
_CONFIG_.state if writable and outside /etc and /usr, or else a subdirectory of /var/lib/moat-hub (root),
~/.local/state/moat-hub or /var/tmp.

A second hub with the same _CONFIG_ uses a subdirectory of the first's state directory. Give each hub
its own *--state-dir*, so that it finds its state after restarting.

# SERVICE

*moat-hub.service* (docs/reference/services.md) uses none of sshd's files. While it runs, root's *hub* commands need no options.

/etc/moat/hub.conf, /etc/moat/hub-policy.yaml
	The configuration and the policy.

/etc/moat/hub.env
	Further options, such as *--metrics*.

/etc/moat/hub/host_key
	The host key, which the first start creates.

/etc/moat/hub/keys/_ACCOUNT_
	The authorized keys. The package provides the account _moat-tunnel_ for clients.

# PROTOCOL EXTENSIONS

*moat-probe*(1) asks about its key's rights with two global requests that change nothing.

*check-forward@moat*
	Checks one forward. It is logged only if another key owns the endpoint.

*list-rules@moat*
	Lists the addresses in the key's options and grants, or else in the *Permit* keywords, which also narrow wildcards.

# DIFFERENCES FROM SSHD

Apart from connection limits and the differences below, the hub allows the same logins and forwards as
sshd. *--strict-openssh* removes the differences *own-options*, *one-name*, *virtual-endpoints* and
*default-deny*.

## The hub allows more

*system-rules*
	PAM, hosts.allow, hosts.deny, locked passwords and missing shells are ignored. The hub warns about sshd
	rules in hosts.allow and hosts.deny. TCP forwards use the hub's uid, so per-user firewall rules do not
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
	Forwarding rules treat localhost and 127.0.0.1, for example, as equal; see REACH.

*virtual-endpoints*
	A remote forward may use an address that the account could not bind.

## The hub allows less

*default-deny*
	Forwards need a permission, and remote forwards get no real port by default.

*missing-features*
	The hub rejects unsupported settings, has fewer algorithms, and usually cannot publish ports below
	1024.

*weak-keys*
	RSA keys below 2048 bits, DSA keys and SHA-1 signatures are rejected.

*doubtful-values*
	Likely mistakes are rejected: addresses such as 127.1, rare service names as ports, unknown
	%-tokens, malformed numbers, ambiguous *Match* syntax, patterns over 1022 bytes, _PerSourceMaxStartups 0_, NUL bytes,
	certificates without principals, _!_ in algorithm lists, and configurations that allow no login.

	If the hub rejects an authorized_keys line that sshd might accept, it also ignores later lines with that
	key. *DenyUsers*, and negated patterns in *AllowUsers* and *from=*, also match a link-local address
	without its zone.

# SEE ALSO

*moat*(1), *moat-tunnel*(1), *sshd_config*(5), docs/howto/tunnels.md, docs/hub/
