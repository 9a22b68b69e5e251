moat-probe(1)

# NAME

moat-probe - report what your own credential can really do on one server

# SYNOPSIS

*moat probe* _URL_ [*--cert* _FILE_ *--key* _FILE_] [*--user* _NAME_[:_PASSWORD_]] [*--access* _FILE_] [_OPTION_ ...]

*moat probe* *ssh://*_ACCOUNT_*@*_HOST_[*:*_PORT_] [*-i* _KEY_] [*--access* _FILE_] [_OPTION_ ...]

# DESCRIPTION

*moat probe* logs in to one server with your credential, tries each operation in a form that changes nothing, and prints
what the server allowed. With *--access*, the probe compares the results with an _access file_, which lists the rights
that each user should have (*moat-access.yaml*(5)).

_URL_ is *https://*_HOST_*:*_PORT_, *http://*_HOST_*:*_PORT_, *unix://*_PATH_ or *unixs://*_PATH_. The server may be
moat or etcd 3.4 to 3.7. For an *ssh://* URL, see *SSH SERVERS*. *moat probe* connects only to the server in _URL_, and
never takes the server from an environment variable or a default. The probe accepts no lists, ranges or wildcards of
hosts or ports, and follows no member list or redirect. The probe logs in only once, with the password that you give.

# OPTIONS

*--access* _FILE_
	Fail if the credential can do more than its user's entry in this *moat-access.yaml*(5) allows. If _FILE_ is *-*, the
	probe reads standard input. A user that the access file does not list is expected to have no rights.

*--strict*
	Also fail on the verdicts _missing_ and _inherent_.

*--cacert*, *--cert*, *--key*, *--user*, *--password*, *--insecure-skip-tls-verify*
	As in *moat-ctl*(1), with the defaults in docs/reference/connecting.md. The report says where the probe found the
	credential. If you give no password, the probe reads it from the terminal or standard input. With *--user*, the
	report shows that user's rights, not those of the certificate's user. If you give a certificate for a URL without
	TLS, and no *--user*, the certificate's rights are reported as _unknown_.

*--command-timeout* _TIME_
	The timeout for each attempt. The default is 30s.

*-w*, *--write-out* *json*
	Print one object with _url_, _server_, _user_, _file_, _status_ (the exit status), _notes_ and _findings_. In JSON,
	each finding has the fields _action_ and _verdict_, and may have _target_, _line_, _detail_ and _keys_. _keys_ is a
	list of intervals with the base64 keys _from_ (included) and _to_ (excluded; absent if there is no upper bound).

# VERDICTS

Each attempt gets one of these verdicts. JSON output uses the names, and text output uses the words in parentheses.

_allowed_, _denied_
	The server allowed or denied the operation as the access file specifies, or the file says nothing about the
	operation.

_excess_ (ALLOWED, but not in the file)
	The credential can do more than the file says. An _excess_ finding names the roles that give the extra right.

_missing_ (DENIED, but in the file)
	The access file gives a right, but the server denies the operation. The verdict _missing_ is normal before you run
	*moat access apply*. On etcd, _missing_ is also normal for the rights in an access file's *may:* list, except root.

_inherent_ (allowed by the server itself)
	The server allows the operation by design, so no access file can remove the right. For example, etcd 3.4 lets every
	client compact, and its v3 authentication does not protect its v2 API. See also *nested*.

_unknown_ (could not tell)
	The attempt proves nothing, for example after a timeout. If a rate limit refuses a request, the probe repeats the
	request until the timeout, and never reports it as denied.

_not-tried_ (not tried)
	The operation has no harmless form, or the server does not support the operation.

# ATTEMPTS ON MOAT AND ETCD

*everybody*
	This finding appears if authentication is disabled. With *--access*, disabled authentication always gets the verdict
	_excess_, even for the user root.

*read*, *write*
	The probe splits the key space into ranges wherever one of the user's permissions, on the server or in the access
	file, begins or ends. The probe tries each key range separately, so it finds even a permission for a single key. A
	read attempt only counts keys. A write attempt puts a delete in the failure branch of a transaction that always
	succeeds. The server checks the permission for the delete, but never executes it.

	The probe may be unable to read the user's roles, for example behind a proxy that logs in with its own certificate.
	A denied key range then gets the verdict _unknown_, because some keys in it may be allowed.

	Read access to /\_moat/cert/_NAME_, the user's public certificate, is never reported as _excess_, because *moat
	invite* grants it.

*nested*
	After a denied read or write, the probe tries to access all keys from a nested transaction, in a branch that is
	never executed. The finding appears only if the server does not deny this attempt. Release 3.4.23 of etcd checks no
	permission in a nested transaction, so *every client that can connect can read and write every key*. If etcd allows
	the attempt, the verdict is _inherent_, which fails the probe only with *--strict*.

*root*
	Lists the users. While a NOSPACE alarm is active, etcd 3.4 allows every client to list the users.

*snapshot*
	Starts a snapshot, and cancels it at the first message. The probe saves none of the data. A snapshot contains every
	key.

*compact*
	Requests the compaction of a future revision.

*inspect*
	Requests the findings of *moat doctor* from a moat server.

*status*, *leases*, *members*, *alarms*
	Request the server's status, or the list of leases, members or alarms. If the access file has *tenants: true* and
	the certificate names no user, an allowed request gets the verdict _excess_ (on etcd, _inherent_).

*gateway*
	Counts all keys and lists the users through the JSON gateway, with the certificate but without a token.

*proxy*
	If the server's *--trusted-proxy* lists the certificate's name, the probe reports that the certificate has the
	rights of root.

*v2*, *metrics*
	Request a missing v2 key and /metrics, with the certificate but without a password.

*anonymous*
	Connects without the certificate and the password, and then tries to count all keys, to compact, and to use a nested
	transaction.

# EFFECTS ON THE SERVER

The probe changes no keys, revisions, leases, alarms, users or roles. The attempts count towards the user's rate limits,
and the server may log the denials. The attempts add no line to the audit log. Write attempts and a login pass through
the Raft log, like any other request of their kind.

In etcd before 3.4.20 or 3.5.7, any transaction raises the NOSPACE alarm once the database has reached its quota. On
those releases, the probe tries no write if the database is within 64 KiB of the quota, or if /metrics does not show the
quota. The probe sees only one member's database, so do not probe those releases while any member is at its quota.

# SSH SERVERS

With an *ssh://* URL, *moat probe* logs in once to *moat-hub*(8) or OpenSSH's sshd, with a key, a certificate or the SSH
agent. Passwords are not supported. SSH servers other than *moat hub* and sshd do not explain their refusals, so they
get more _unknown_ verdicts.

With *--access*, the probe finds the key and the account among the file's *ssh:* entries. Without *--access*, the probe
expects the key to allow only forwards to fixed addresses. Any use of a session, such as a shell, then gets the verdict
_excess_. So does a wildcard rule, except for remote forwards that exist only inside *moat hub* and occupy no real port.
For each excess right, the report gives the configuration change that removes the right.

## Options

*-i*, *--ssh-id* _KEY_
	Offer only this private key, and the certificate _KEY_-cert.pub. Without *-i*, the probe offers the keys in
	ssh-agent and ~/.ssh, and the report names the key that logged in. For the account *moat-forward* of a cluster from
	*moat init --ssh*, the default is the SSH key that *moat init* or *moat join* saved, usually in ~/.config/moat. The
	probe then reads host keys from the file member-hosts in the same directory, not from ~/.ssh/known\_hosts.

*--ssh-hostkey* _KEY_
	Accept only this host key: a public key, or its SHA256 fingerprint. *?hostkey=*_KEY_ at the end of the URL is
	equivalent to *--ssh-hostkey*. If you give no host key, the server's key must be in known\_hosts.

*-o*, *--ssh-option* _KEYWORD_=_VALUE_
	Set an option of *moat-tunnel*(1), such as *UserKnownHostsFile*, *CertificateFile* or *ProxyJump*. May be repeated.
	*StrictHostKeyChecking* defaults to yes, and *UpdateHostKeys* to no.

*-F*, *--ssh-config* _FILE_
	Read this ssh\_config. The probe reads no other ssh\_config, so that no default setting can redirect it to another
	server. If _FILE_ is the _NAME_.conf that *moat-join*(1) wrote for a tunnel, you can omit the URL. A guest of
	*moat-share*(1) connects through a public hub; to probe that hub, give the URL *ssh://hub.jump*.

*--reach* _ADDRESS_, *--listen* _ADDRESS_
	Also try one address: _HOST_*:*_PORT_, a _PORT_ of localhost, or *unix:*_PATH_. May be repeated.

## Attempts

*session*
	Opens a session channel. The channel by itself gives no access.

*exec*, *shell*, *sftp*
	*exec* sends an *echo* command as the remote command, and *shell* sends it as the input of a shell. *sftp* requests
	the SFTP version. The verdict is _allowed_ only if the output proves that the request ran. If a forced command or a
	nologin shell ran instead of the request, the finding quotes it.

*pty*, *agent*, *x11*
	Request a terminal, agent forwarding and X11 forwarding, in a session that starts no program.

*reach*
	Opens a local forward to each address that the access file lists for any user, and to a port on which the probe
	listens. The reply "administratively prohibited" means that the server's rules deny the address, and "connect
	failed" means that they allow it.

	To find wildcard rules without reaching a service, the probe tries port 0 and an invalid host name. For Unix
	sockets, sshd does not distinguish a denial from a failed connection. A socket that the rules may allow therefore
	gets the verdict _unknown_, unless the connection succeeds.

*listen*
	Requests a remote forward for each address that the access file names on this server. The probe also tests whether
	the key may listen on any port, or on any Unix socket.

*expose*
	Checks whether a permitted listener would be bound to an address other than loopback (*GatewayPorts*).

If localhost is denied, the probe also tries 127.0.0.1 and ::1, because sshd compares hosts as text.

*moat hub* lists the key's rules on request, so the probe finds all of them. The report shows a right to another
account's tunnel endpoint as _ACCOUNT_/_ADDRESS_. The probe does not check the sections *owners*, *publish*, *pool* and
*limits* of the hub's policy.

*sshd does not list a key's rules.* The probe finds a wildcard rule if it covers a host and port that the probe tries.
The probe finds a rule for a single address only if the access file, *--reach* or *--listen* names that address. To
check sshd's files directly, run *moat doctor ssh* on the server.

## Effects

The service at a forward's target sees a connection that closes at once, without data. The server logs the login and the
denials, and sshd records a granted terminal in wtmp.

If sshd grants a session, *the forced command runs* up to three times, as it would for ssh. The forced command receives
the *echo* command or the SFTP request as input. A forced command that ignores the end of its input keeps running.

On a hub, the probe only asks whether a remote forward would be allowed, so it reserves no address and disturbs no
tunnel. On sshd, the probe sends each remote forward request together with its cancellation, so sshd closes the port
before accepting any connection. If sshd chooses the port, the probe cancels the forward as soon as sshd replies. The
path that the probe uses for a Unix socket cannot exist, so sshd creates and replaces no file.

# EXIT STATUS

*0*
	The probe is complete, and found no excess right. Without *--access*, the probe reports excess rights only for an
	SSH key.

*1*
	The probe found an excess right, or with *--strict* a verdict is _missing_ or _inherent_.

*2*
	An attempt proved nothing, the connection or the login failed, or the command line or the file is invalid.

# EXAMPLES

Check that the certificate of a monitoring job has only the rights in the file:

```
moat probe https://10.0.0.1:2379 --cert monitor/cert.pem --key monitor/key.pem --access access.yaml
```

Check that a tunnel's SSH key can do nothing but forward ports:

```
moat probe ssh://etcd@10.0.0.1 -i monitor --reach localhost:2379
```

# SEE ALSO

*moat*(1), *moat-access*(1), *moat-access.yaml*(5), *moat-doctor*(1), *moat-hub*(8), *moat-tunnel*(1)
