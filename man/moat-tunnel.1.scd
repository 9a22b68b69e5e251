moat-tunnel(1)

# NAME

moat-tunnel - SSH client for forwards that reconnect automatically

# SYNOPSIS

*moat tunnel* [_OPTION_ ...] [_USER_@]_HOST_ [_COMMAND_]++
*moat tunnel* [_OPTION_ ...] *ssh://*[_USER_@]_HOST_[:_PORT_] [_COMMAND_]++
*moat tunnel* *--ssh-url* _URL_ *--seeds* _URL_,...++
*moat tunnel status* [*--check*]

# DESCRIPTION

*moat tunnel* uses the options, destinations, configuration and keys of *ssh*(1), and works with any SSH
server. It supports only public key authentication, and has no terminal, X11 or agent forwarding. Without
*-N* or *-W*, it runs _COMMAND_ or a shell, and exits when that and all forwarded connections have ended.

When the program is named *ssh*, *status* is a host name, a failed first connection is fatal, and
loopback names are never substituted.

# FORWARDS

*-L* [_ADDRESS_:]_PORT_:_HOST_:_PORT_
	Forward a local port. By default, moat listens on whichever of 127.0.0.1 and ::1 are free. *-g*
	or the address \* selects all addresses.

*-R* [_ADDRESS_:]_PORT_:_HOST_:_PORT_
	Forward a remote port. For port 0, the allocated port is printed, and requested again after
	reconnecting.

*-D* [_ADDRESS_:]_PORT_
	Run a local SOCKS 4, 4a and 5 proxy. The server resolves names.

*-R* [_ADDRESS_:]_PORT_
	Run a SOCKS proxy on the server that connects from this machine, to any address unless
	*PermitRemoteOpen* or the next option restricts it.

*--permit-remote-open* _TARGET_,...
	Limit every *-R* to these targets: _HOST_:_PORT_ (either may be \*), *unix:*_PATTERN_, *any* or
	*none*. Names are not resolved, and loopback names are equivalent.

*-W* _HOST_:_PORT_
	Connect standard input and output to the target. Unlike ssh, moat keeps sending non-terminal input
	after the target half-closes.

*--proxy-protocol*
	Send a PROXY protocol v2 header with the client's address to each *-L* or *-R* target. For *-R*,
	the server supplies that address.

*--ssh-try-loopback-names*=false
	Disable the fallback to another loopback name when the server denies one; see SSH in *moat-ctl*(1).

A Unix socket path, which must contain a slash, can replace any address and port. A local socket has mode
0600 (see *StreamLocalBindMask*) and replaces a stale socket, or any socket with *StreamLocalBindUnlink*. A failed forward is only a warning, unless *ExitOnForwardFailure* is set.

# RECONNECTING

With *-N*, moat reconnects more than once a second for two minutes, then every 5 to 10 seconds. Open
connections are lost, but local listeners stay bound. A rejected *-R* is requested again, and is never
fatal if it has worked before.

moat stops trying a host if the host key or your key is rejected at the first login, or if the host
cannot be reached in *ConnectionAttempts* attempts. With
*-f*, *--seeds* or *ExitOnForwardFailure*, the default is one attempt, unless *--reconnect* or *--also* is
given.

*--reconnect*[=false]
	If false, exit when the connection is lost. If true, also run _COMMAND_, without input, after
	every login.

*--wait* _TIME_
	How long a new connection waits for a disconnected host (default: 15s).

*--also* _DESTINATION_,...
	Connect to these hosts too. Every host gets each *-R*; *-L* and *-D* use the first connected host.

systemd's *Type=notify* and *WatchdogSec* are supported. The service is ready when one host has answered
its forward requests.

# TIMEOUTS

A host that is silent for 12 seconds is considered lost (*ServerAliveInterval* and *ServerAliveCountMax*
are both 3). Acknowledged data counts as activity, so slow
links do not time out. While TCP still responds, two longer limits apply:

- 15 minutes, if a key exchange is queued behind an upload.
- 2 minutes, if a server other than *moat-hub*(8) may be resolving a forward's host name. Forward to IP
  addresses to avoid this.

moat sees only its own TCP connection. If a link behind a proxy or jump host fails in one of these two
situations, moat notices the failure only after the longer limit.

*ConnectTimeout* covers connecting and key exchange. By default each may take 15 seconds, but a jump host
gets 2 minutes to reach a named host, and a *ProxyCommand* gets 10 minutes. Each authentication response
may take 2 minutes. Time at prompts is not counted.

*KnownHostsCommand* runs up to three times per login, for at most 30 seconds each. If it fails, the host is
not trusted. *Match exec* runs only at startup, without a timeout.

# STATUS

*tunnel status* lists your running tunnels with their hosts (*up*, *silent* or *away*), forwards
(*listening*, *waiting* or *refused*), traffic, reconnections and last errors. It exits
with 1 if no tunnel is running or one does not respond.

*--check*
	Also exit with 1 unless all hosts are connected and all forwards are listening.

*-w*, *--write-out* *simple*|*json*
	The output format.

*--control* _PATH_
	The control socket (mode 0600), for both the tunnel and *status*. By default it is in
	$XDG_RUNTIME_DIR/moat, /run/user/UID/moat or /tmp/moat-UID.

# OTHER OPTIONS

*--ssh-url* _URL_, *--ssh-hostkey*, *--ssh-id*
	Specify the SSH host as in *moat-ctl*(1). No command runs, and only the configuration file of *-F*
	is read.

*--seeds* _URL_,... [*--listen* [_ADDRESS_:]_PORT_,...]
	Forward to these servers, as seen from the SSH host. Each seed gets its own port number on
	127.0.0.1, increased if necessary to exceed the previous seed's local port. *--listen* chooses other local addresses, in order.

*-4*, *-6*, *-B*, *-b*, *-c*, *-E*, *-F*, *-f*, *-G*, *-i*, *-J*, *-l*, *-m*, *-n*, *-o*, *-P*, *-p*, *-Q*,
*-q*, *-s*, *-V* and *-v* work as in ssh. Other ssh options are ignored, except those under *unsupported*
below.

# CONFIGURATION

moat reads *ssh_config*(5) as OpenSSH 10 does, including *Match*, *Include*, *Tag*, variables and tokens.
*Match version* compares with *moat*. *Match exec* and *ProxyCommand* run in $SHELL.
~/.ssh/config and included files must belong to you or root, and must not be
writable by others. Host and user names on the command line must not contain shell metacharacters.

Unsupported keywords are ignored. moat warns about those that would change a tunnel's route or lifetime:
*ControlPath*, *ChannelTimeout*, *Tunnel*, and *BindAddress* behind a proxy. The keywords for forwards
and keepalives are supported, as are these:

Connection
	Hostname, Port, User, AddressFamily, BindAddress, BindInterface (prefers IPv4), the
	canonicalization keywords (applied at startup), TCPKeepAlive, RefuseConnection, ProxyCommand,
	ProxyJump. Jump hosts inherit *ConnectTimeout*, but not *-i* or *-o*.

	moat adds *ProxyURL* http|socks5://[_USER_:_PASSWORD_@]_HOST_[:_PORT_] for the first hop. In a file
	shared with ssh, precede it with *IgnoreUnknown ProxyURL*.

User keys
	IdentityFile (OpenSSH, PEM or PKCS#8), CertificateFile, IdentitiesOnly, IdentityAgent,
	AddKeysToAgent, PubkeyAuthentication, PreferredAuthentications, BatchMode. Keys are reloaded for
	each login, but a passphrase is requested only once, on the terminal or through $SSH_ASKPASS. Named
	files are tried before agent keys. *ssh-add -h* constraints are supported.

Host keys
	UserKnownHostsFile, GlobalKnownHostsFile, StrictHostKeyChecking, HostKeyAlias, HashKnownHosts,
	UpdateHostKeys, RevokedHostKeys, CheckHostIP (never adds addresses),
	NoHostAuthenticationForLocalhost, VerifyHostKeyDNS (needs *options trust-ad* in resolv.conf).
	Invalid known_hosts lines are reported and skipped.

Algorithms
	KexAlgorithms, Ciphers, MACs, HostKeyAlgorithms, PubkeyAcceptedAlgorithms, CASignatureAlgorithms,
	RekeyLimit, RequiredRSASize.

Session
	SessionType, RemoteCommand, StdinNull, ForkAfterAuthentication, ClearAllForwardings, LogLevel.

# DIFFERENCES FROM SSH

With these exceptions, moat accepts every file that ssh accepts, prints the same *-G* values, and trusts a
host only if ssh does.

*algorithms*
	moat has fewer algorithms (see *-Q*). *-G* prints only explicitly set lists, without unsupported
	algorithms. A list with no supported algorithm is an error.

*defaults*
	*ServerAliveInterval* is 3 and *RequiredRSASize* is 2048. The default identities are id_rsa, id_ecdsa
	and id_ed25519; *-i* disables them even if its file is missing. *UpdateHostKeys ask* prompts even
	without a shell.

*unsupported*
	*-M*, *-O*, *-S* (except *none*), *-w*, *-o ControlMaster=yes* and *ProxyUseFdpass* are errors.

*early-errors*
	Unknown tokens, unset variables, unnamed subsystems and invalid jump host settings are errors at
	startup, even with *-G*.

*ssh-bugs*
	moat follows OpenSSH's manual where ssh does not. The first matching *StreamLocalBindMask* applies,
	*User* may contain tokens with an ssh:// destination, and *-v* always overrides an earlier *-q*.

*tilde*
	~ and %d expand to $HOME. In forwards, ~ is expanded in local paths and rejected in remote paths.

*lenient*
	moat also accepts vendor keywords, unknown algorithms in lists, bracketed IPv6 addresses and
	byte-order marks, among other things.

*key-order*
	Unless *HostKeyAlgorithms* sets the order, moat prefers host key types that it already knows, even
	from a line without the port. ssh may negotiate a different key.

*stricter-trust*
	Changed or revoked host keys are rejected even with *StrictHostKeyChecking no*. Revocations apply to
	all ports, and a damaged *@revoked* line blocks its hosts. A host is not treated as new if its known
	key is unusable (ssh-dss, UTF-16) or could not be saved. Certificates signed with SHA-1 are invalid.
	The key of an untrusted certificate is checked like a plain key.

*openssh-10*
	Where OpenSSH 9.2 and 10 differ, moat follows 10. Host certificates need a principal, which may be a
	pattern. The key of an invalid certificate is used only if *HostKeyAlgorithms* allows its type.
	*UserKnownHostsFile none* accepts no new keys. *User* and *Include* expand tokens, %C includes the jump
	host, *Match !final* causes no second pass, and *ProxyJump none* does not disable canonicalization.

# EXIT STATUS

The remote command's status, 255 on error, or 0 when SIGTERM, SIGINT or SIGHUP ends a tunnel with *-N*.

# EXAMPLES

Offer a local web server on two hubs:

```
moat tunnel -N -R 8080:localhost:80 hub1.example --also hub2.example
```

Make an etcd server that listens only on its own loopback address available locally:

```
moat tunnel --ssh-url etcd@etcdserver --seeds http://127.0.0.1:2379
```

# SEE ALSO

*moat*(1), *moat-hub*(8), docs/howto/etcd-over-ssh.md
