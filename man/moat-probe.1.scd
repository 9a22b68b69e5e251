moat-probe(1)

# NAME

moat-probe - report what your own credential can really do on one server

# SYNOPSIS

*moat probe* _URL_ [*--cert* _FILE_ *--key* _FILE_] [*--user* _NAME_[:_PASSWORD_]] [*--access* _FILE_] [_OPTION_ ...]

*moat probe* *ssh://*_ACCOUNT_*@*_HOST_[*:*_PORT_] [*-i* _KEY_] [*--access* _FILE_] [_OPTION_ ...]

# DESCRIPTION

*moat probe* tries each operation in a form that changes nothing, and prints what the server allowed.

_URL_ is *https://*_HOST_*:*_PORT_, *http://*_HOST_*:*_PORT_, *unix://*_PATH_ or *unixs://*_PATH_. The server may be moat or
etcd 3.4 to 3.7. For an *ssh://* URL, see *SSH SERVERS*. *moat probe* connects only to this server. It accepts no lists, ranges or wildcards of hosts or ports,
follows no member list or redirect, and logs in once, with the password that you give.

# OPTIONS

*--access* _FILE_
	Fail if the credential can do more than its user's entry in this *moat-access.yaml*(5) allows; *-* is standard input.
	A user without an entry has no rights.

*--strict*
	Also fail on the verdicts _missing_ and _inherent_.

*--cacert*, *--cert*, *--key*, *--user*, *--password*, *--insecure-skip-tls-verify*
	As in *moat-ctl*(1), with the defaults in docs/reference/connecting.md. The report names the credential's source.
	A missing password is read from the terminal or standard input. With *--user*, the report shows that user's rights, so
	probe a certificate's own user separately. Without TLS or *--user*, a certificate's rights are _unknown_.

*--command-timeout* _TIME_
	The timeout for each attempt. The default is 30s.

*-w*, *--write-out* *json*
	Print one object with _url_, _server_, _user_, _file_, _status_ (the exit status), _notes_ and _findings_. Each finding
	has _action_ and _verdict_, and where they apply _target_, _line_, _detail_ and _keys_. _keys_ is a list of intervals
	with the base64 keys _from_ (included) and _to_ (excluded; absent if there is no upper bound).

The server is never taken from a variable or a default.

# VERDICTS

The JSON name comes first, and the text form follows in parentheses.

_allowed_, _denied_
	The server agrees with the file, or the file says nothing about the operation.

_excess_ (ALLOWED, but not in the file)
	The credential can do more than the file says. The finding names the responsible roles.

_missing_ (DENIED, but in the file)
	The file gives a right that the server does not. This is usual before *moat access apply*, and for *may:* entries
	other than root on etcd.

_inherent_ (allowed by the server itself)
	No access file can remove the right. etcd 3.4 lets every client compact, and v3 users do not protect its v2 API. See also
	*nested*.

_unknown_ (could not tell)
	The attempt proves nothing, for example after a timeout. A request that a rate limit refuses is repeated until it
	times out, and never counts as denied.

_not-tried_ (not tried)
	The operation has no harmless form, or the server does not have it.

# ATTEMPTS ON MOAT AND ETCD

*everybody*
	Appears if authentication is disabled. That is in excess of every file, even for root.

*read*, *write*
	The probe reads the user's own roles, and cuts the key space at each bound of the user's permissions on the server and
	in the file. It then tries each piece, so it finds a permission that is one key wide. A read only counts keys. A write
	is a delete in the failure branch of a transaction without comparisons: the server authorizes that branch, but never
	executes it.

	If the roles cannot be read, as behind a proxy that logs in with its own certificate, a denied range can still contain
	allowed keys. Its verdict is then _unknown_.

	*moat invite* lets a user read /\_moat/cert/_NAME_, which holds the user's public certificate. That permission is
	never in excess.

*nested*
	After a denied read or write, tries all keys inside a nested transaction, again in a branch that is never executed. The
	finding appears only if this attempt is not denied. etcd 3.4.23 checks no permission there, so *every client that can
	connect can read and write every key*. The verdict is _inherent_: use *--strict* to fail on it.

*root*
	Lists the users. While a NOSPACE alarm is active, etcd 3.4 allows this to every client.

*snapshot*
	Starts a snapshot, and cancels it at the first message. Nothing is saved. A snapshot contains every key.

*compact*
	Requests the compaction of a future revision.

*inspect*
	Requests the findings of *moat doctor* from a moat server.

*status*, *leases*, *members*, *alarms*
	Request the status or the list. An access file does not control these operations, except that with *tenants: true*
	they are in excess for a certificate whose name is not a user.

*gateway*
	Counts all keys and lists the users through the JSON gateway, with the certificate but without a token.

*proxy*
	Reports a certificate in *--trusted-proxy* as root.

*v2*, *metrics*
	Request a missing v2 key and /metrics, with the certificate but without a password.

*anonymous*
	Connects without the certificate and the password, and tries to count all keys, to compact, and the *nested* attempts.

# EFFECTS ON THE SERVER

Keys, revisions, leases, alarms, users and roles stay as they are. The attempts count towards the user's rate limits, and
the server may log the denials. The audit log gets no line. Write attempts and a login pass through the Raft log, like any other request of their kind.

If the database of etcd before 3.4.20 or 3.5.7 has reached its quota, any transaction raises the NOSPACE alarm. On these
releases, the probe reads the quota from /metrics, and tries no write if the quota is unknown or less than 64 KiB away.
It cannot see the other members' databases, so do not probe such a cluster while another member is at its quota.

# SSH SERVERS

With an *ssh://* URL, *moat probe* logs in once to *moat-hub*(8) or OpenSSH's sshd, with a key, a certificate or the SSH
agent. Passwords are not supported. Other SSH servers do not explain their refusals, so more verdicts are _unknown_.

With *--access*, the probe finds the key and the account among the file's *ssh:* entries. Without *--access*, a right is
in excess if a key for tunnels should not have it: any use of a session, and any forward with a wildcard. The exception
is a virtual tunnel endpoint of the hub, which occupies no port. Each excess right comes with the change that removes it.

## Options

*-i*, *--ssh-id* _KEY_
	Offer only this private key, and the certificate _KEY_-cert.pub. The default is the keys of the agent and of
	~/.ssh; the report names the key that logged in. For the account *moat-forward* of a cluster from *moat init --ssh*, the
	default is the client directory's key, and the file member-hosts next to the key replaces ~/.ssh/known\_hosts.

*--ssh-hostkey* _KEY_
	Accept only this host key: a public key, or its SHA256 fingerprint. *?hostkey=*_KEY_ at the end of the URL
	does the same. Otherwise the host key must be in known\_hosts.

*-o*, *--ssh-option* _KEYWORD_=_VALUE_
	Set an option of *moat-tunnel*(1), such as *UserKnownHostsFile*, *CertificateFile* or *ProxyJump*. May be repeated.
	*StrictHostKeyChecking* defaults to yes, and *UpdateHostKeys* to no.

*-F*, *--ssh-config* _FILE_
	Read this ssh\_config. No other is read, so that no default can select the server.
	A joined tunnel's _NAME_.conf needs no URL; *ssh://hub.jump* selects a guest's public hub.

*--reach* _ADDRESS_, *--listen* _ADDRESS_
	Also try one address: _HOST_*:*_PORT_, a _PORT_ of localhost, or *unix:*_PATH_. May be repeated.

## Attempts

*session*
	Opens a session channel. The channel alone gives no access.

*exec*, *shell*, *sftp*
	Send an *echo* command as a command and as the input of a shell, and request the SFTP version. The attempt is allowed
	only if the output proves it. Otherwise the finding quotes the forced command or the nologin shell that ran instead.

*pty*, *agent*, *x11*
	Request a terminal, agent forwarding and X11 forwarding, in a session that starts no program.

*reach*
	Opens a local forward to each address of every user in the file, and to a listener of the probe. The server's rules
	deny an address if the reply is "administratively prohibited", and allow it if the reply is "connect failed".

	Wildcard rules are tried with port 0 and with an invalid host name, which reach no service. sshd does not say why a
	Unix socket fails, so a socket that the rules may allow is _unknown_ unless the connection succeeds.

*listen*
	Requests a remote forward for each address on the server's machine that the file names, for any port, and for any
	Unix socket.

*expose*
	Checks whether a permitted listener would be bound to an address other than loopback (*GatewayPorts*).

If localhost is denied, the probe also tries 127.0.0.1 and ::1, because sshd compares hosts as text.

The hub lists the key's own rules, so the probe finds a rule for any address, and shows a grant of another account's
tunnel endpoint as _ACCOUNT_/_ADDRESS_. It does not compare the policy's *owners*, *publish*, *pool* and *limits*. *sshd has no such list.* On sshd, the probe
finds every wildcard rule for the hosts and ports that it knows, but it finds a rule for one address only if the file,
*--reach* or *--listen* names that address. *moat doctor ssh* reads sshd's files on the server.

## Effects

The probe closes each forwarded connection at once and sends no data. A service sees an empty connection. The server
logs the login and the denials, and sshd records a granted terminal in wtmp.

If sshd grants a session, *the forced command runs* up to three times, as it would for ssh. It receives the *echo*
command or the SFTP request as input. A forced command that ignores the end of its input keeps running.

The probe only asks the hub about listeners, so it reserves no name and disturbs no tunnel. sshd binds a permitted port,
and closes it before accepting a connection, because the cancellation is sent with the request. The path that the probe
uses for a Unix socket cannot exist, so sshd creates and replaces no file.

# EXIT STATUS

*0*
	The probe is complete, and found nothing beyond the file. Without *--access*, only an SSH key can have
	rights in excess.

*1*
	A right is in excess, or *--strict* failed.

*2*
	An attempt proved nothing, the connection or the login failed, or the command line or the file is invalid.

# EXAMPLES

Check that the certificate of a monitoring job has only the rights in the file:

```
moat probe https://10.0.0.1:2379 --cert monitor/cert.pem --key monitor/key.pem --access access.yaml
```

Check that a tunnel's key can only forward:

```
moat probe ssh://etcd@10.0.0.1 -i monitor --reach localhost:2379
```

# SEE ALSO

*moat*(1), *moat-access*(1), *moat-access.yaml*(5), *moat-doctor*(1), *moat-hub*(8), *moat-tunnel*(1)
