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

# COMMANDS

# SEE ALSO

*moat*(1), *moat-tunnel*(1), *sshd*(8), *sshd_config*(5)
