moat-hub(8)

# NAME

moat-hub - an SSH server for tunnels, where keys do not reach each other unless a line says so

# SYNOPSIS

*moat hub* [*-DeTt*] [*-f* _CONFIG_] [*-h* _HOST_KEY_] [*-o* _OPTION_] [*-p* _PORT_] [*--policy* _FILE_] [*--strict-openssh*]

*moat hub* _COMMAND_ [*-f* _CONFIG_] [*--policy* _FILE_] [_ARGUMENT_ ...]

# DESCRIPTION

*moat hub* takes the place of *sshd*(8) where only forwards are wanted. It reads OpenSSH's files and serves
OpenSSH's client, but has no shell, exec, sftp, agent or X11. Each refusal names the line that would allow it.

# ENDPOINTS

A remote forward (*ssh -R*) makes an _endpoint_: a name in the account to which the client has logged in, owned by
the client's key. It is written _tun/localhost:8001_ or _tun/unix:/home/tun/web.sock_. Its host is localhost,
whichever the client asked for. A path is absolute and has no "..". No other key gets the name, even while its owner
is away.

An endpoint is _virtual_: the machine has no port or file for it. It is also _published_ as a real one, which local
users can reach, where the policy says *publish*; a port also where the configuration has a *GatewayPorts* line,
even "no". That line chooses the addresses as it does in sshd. Accounts share the published names, and only root
publishes ports below 1024.

A key may listen where its *permitlisten* says, and anywhere if it has none. But a line with *restrict* or
*command* that names places for one direction gets nothing by default in the other: with
_command="...",permitopen="localhost:2379"_ a key cannot listen. "none" and 255.255.255.255 name no place.

# REACH

A local forward (*-L*, *-W*, *-J*, *-D*) reaches an endpoint if the key

. owns it,
. has a grant for it in the policy,
. has a *permitopen* that names it without a wildcard, in the same account or as a published port,
. is a plain key of the same account, and the owner's *permitlisten* has the very port or path; a key is plain
  without *restrict*, *no-port-forwarding* and *permitopen*, or
. was named by the owner with *allow=* (see *owners* below).

Nobody else does, and the refusal is the same whether the endpoint exists or not. Among several of one name, the
earlier reason wins; a grant with a wildcard comes just before *allow=*.

Real services, on the hub's machine or beyond, need *permitopen*, a grant, or, for keys without *permitopen*,
*PermitOpen*. Wildcards count here, but never lead into what another key has published.

Where a key may reach both a real service and another key's virtual endpoint of the same name, the service comes
first, unless the owner's *permitlisten* or a grant names the endpoint. To keep the name from tenants while the
service is down, too, *reserve* it.

localhost, LOCALHOST, localhost., 127.0.0.1 and ::1 are one name, which is never looked up. Sockets are written
_unix:PATH_; \* and ? do not stand for a slash, and _unix:any_ is every path that the account itself may use.

No right goes beyond *DisableForwarding*, *AllowTcpForwarding*, *AllowStreamLocalForwarding*,
*no-port-forwarding*, or a written *PermitOpen* or *PermitListen*. The last two limit sockets as well, unless they
say "any" or there is a *PermitStreamLocalOpen* or *PermitStreamLocalListen*.

With *--strict-openssh* the hub decides as sshd does: every endpoint is published, what no list forbids is allowed,
hosts are compared to the letter, and lists do not limit listeners on sockets. Of the policy only *limits* count.
Paths must still be absolute and without "..".

# POLICY

*--policy* names a file in YAML. Every section may be left out, and a list may stand for an *endpoint* or a *to*.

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

Accounts and paths may have wildcards, and a port may be \*. *to* is _account:NAME_ (all of its keys, restricted
ones too), _key:FINGERPRINT_, _NAME/key:FINGERPRINT_ (in that account only) or _any_. In a grant, a CA's
fingerprint stands for its certificates.

*grants*
	Who reaches an endpoint. Without an account, a grant is as good as a *permitopen*; in the other sections, no
	account means all.

*owners*
	Whom the owners of these endpoints may let in themselves, for as long as their session lasts:

	ssh -R 8001:localhost:80 tun@hub allow=SHA256:...

*publish*
	Endpoints that are real ports or sockets, too.

*pool*
	Endpoints that several sessions of the owner's key share.

*reserve*
	Names on which no key may listen.

*limits*
	For each key: *bandwidth* in bytes a second (K, M and G are powers of 1024), and how many *channels*,
	*endpoints* and *sessions* it has at once. The first entry for the key that has a limit counts. Without *to* an
	entry is for every key.

# PROCESSES

Started by root, the hub binds its ports and then runs as the user _moat-hub_, or as _nobody_ if there is none.
The process _moat-keeper_ stays root, without a network, to read files and open Unix sockets with each account's
own rights. Accounts of a directory service must therefore come through a local daemon, such as sssd or nslcd.
Started by another user, the hub serves that account only.

Only the process _moat-signer_ has the host's private keys. It reads *HostKey* and *HostCertificate* once, so new
ones need a restart. As in sshd, a key that others can read is passed over.

All three enter a sandbox, and the log's line _hub.sandbox_ says what is in force. SECURITY.md has the details.

# UNIX SOCKETS

The hub binds and connects with the account's user and groups, and follows no symbolic link but /var/run. A
published socket has mode 0600 unless *StreamLocalBindMask* says otherwise, and is removed when the hub ends. It
replaces a socket at which nobody listens; with *StreamLocalBindUnlink yes* also another program's live one; never
a file of another kind. No second name, such as a hard link, leads into a published socket or the control socket.

With *--strict-openssh* links are followed, and only *StreamLocalBindUnlink* replaces a socket.

# PENALTIES

Connections that end without a login earn their address seconds, by *PerSourcePenalties*,
*PerSourcePenaltyExemptList* and *PerSourceNetBlockSize*. Unlike sshd, the hub does not shut such an address out,
since many people may share it: an authorized key still logs in. A client whose key is refused is told the reason
and the seconds that are left, and waits for each refusal. When there are too many addresses the oldest is
forgiven, whatever *overflow* says.

# AUDIT

Logins, forwards with their bytes and duration, and denials are written to _audit.log_ in the state directory, as
lines of JSON that are chained by hashes. Denials are rationed, so that strangers cannot fill the disk. If it is
full all the same, the hub says so and serves on. Whatever is left out is counted in the next line. Rotate the file
with logrotate's *copytruncate*.

# COMMANDS

*hub audit verify* [_FILE_]
	Check the chain of the audit log, and print its last hash. Exits with 1 and names the lines where it is broken.
	A torn last line is told of, but is no failure.

*hub audit show* [_FILE_]
	Check it likewise, and print its events, one a line.

# SEE ALSO

*moat*(1), *moat-tunnel*(1), *sshd*(8), *sshd_config*(5)
