moat-join(1)

# NAME

moat-join - join a cluster as a member or client, or set up a tunnel

# SYNOPSIS

*moat join* [_OPTION_ ...] _TOKEN_|*-*

*moat join* [*--dir* _DIR_] [*--name* _NAME_] [*--address* _HOST_[:_PORT_]]

*moat join --ssh* [*--listen* _PORTS_] [*--dir* _DIR_]

*moat join --renew* [*--follow* | *--endpoints* _URLS_] [*--dir* _DIR_]

# DESCRIPTION

*moat join* uses a token from *moat-init*(1), *moat-invite*(1), *moat-hub*(8) or *moat-share*(1). The token decides whether this machine
becomes a member or a client, or gets a tunnel. With *-*, the token is read from standard input, which keeps it out of the
process list and the shell's history. Line breaks and quotation marks in a token are ignored.

The command generates its own keys, and sends only the public keys. The clock, the ports,
the directories and the free disk space are checked before the token is used.

The CA's attendant (see *moat-invite*(1)) answers a cluster's token. If none is running, *moat join* says so and waits.

The command can be repeated on the same machine, even with a used token.

Without a token, *moat join* starts the member, or else the tunnel, that has joined here. If an ordinary user has several stopped
members, it lists a command for each.

## A member

The new member starts as a learner, and becomes a voter when it has caught up. A standby stays a learner. So does
the second member of a new cluster until the third has caught up, but the command does not wait for that.

If the cluster cannot reach the new member's peer port for 30 seconds, it removes and revokes the member. Open the
port, and repeat the command. If the token has expired meanwhile, use a new one.

The server and its files are as in *moat-init*(1). If the directory holds an earlier member that the cluster no longer has, its data is
renamed to _moat.old_.

A member also gets the user _NAME-admin_ with the role root, so that *moat ctl* works on its machine.

## A client

The command writes a client directory, _~/.config/moat_ or *MOAT_CLIENT_DIR* by default. It prints the settings for etcdctl and Patroni. A directory of
another user or cluster is never overwritten.

Under systemd, the command enables a timer that renews the certificate. An ordinary user's timer runs only
while that user is logged in, unless *loginctl enable-linger* is set. Without a timer, the command prints a line for
*crontab*(5). Missing units are installed as in *moat-init*(1).

## A client over SSH

In a cluster from *moat init --ssh*, a client connects through the members' sshd. It gives up a member that is silent for 3 seconds.
To follow replacements, commands renew a writable client directory after a member has failed, every minute while they run, and before
*moat doctor* and *moat ctl endpoint*.

After a cluster has moved to port 22, run *moat join --ssh* on each enrolled client, before you close the client port.
*moat join --ssh=false* returns to direct connections. Both commands change the setting only after a successful trial.

Programs such as etcdctl and Patroni need local ports from *--listen*. A port leads to all members, so one is enough.
New connections avoid a member that has failed _/readyz_ for about 3 seconds; until then, a request can time out. An open connection stays with its member while that member's sshd responds.
To reach one particular member, as Prometheus must, append its client address: *--listen 12381=10.0.0.1:2379*. The programs
still need the client's certificate; *moat ctl env* prints their settings. As root, the command enables *moat-listen@*_ACCOUNT_, which
serves one directory of that account. An ordinary user gets a user unit. Without systemd, the command stays in the foreground.

## A tunnel

The command verifies the hub's host key, enrols a new key, and starts *moat-tunnel@*_NAME_ (see *moat-tunnel*(1)).
An ordinary user gets a user unit, with files in _~/.config/moat/tunnels_. Without systemd, or with *--dir*, the tunnel runs in the foreground.

An enrolled device skips the enrolment, so a repeated command waits for an unreachable hub.

The enrolment uses the proxy in *HTTPS_PROXY*, unless the hub is on loopback or matches *NO_PROXY*. The proxy is stored as *ProxyURL*.
An enrolled device reads both variables only with *--address*; a match in *NO_PROXY* then removes the stored proxy.
A cluster's client that connects through a hub cannot use a proxy that needs a login.

## Renewal

*moat join --renew* fetches renewed certificates, new CAs and the current members' URLs into the default client
directory, and into those that the account has written with *--dir*. *moat-pki*(1) gives the schedule. The key does not change.

# OPTIONS

*--dir* _DIR_
	For a member, keep its files in _DIR_, and do not touch the system's service. For a client, write the
	client directory to _DIR_. With *--renew*, renew only _DIR_.

*--ssh-url* _URL_, *--ssh-id* _FILE_, *--ssh-hostkey* _KEY_
	Connect to the members through SSH, for example *--ssh-url 'moat-peer@%h'*. A member's server and
	*moat ctl* then do the same.

*-w*, *--write-out* json
	As in *moat-init*(1). *replaced_machine_id* names an earlier key, which stays valid until you revoke it.

## For a member

*--address* _HOST_
	As in *moat-init*(1), but the default is the host that
	*moat invite --host* named, or else the address from which this machine reaches the cluster. A loopback
	address is refused if the cluster has a member on another machine, unless *--ssh-url* is given.

	Another address moves an existing member, with its ID and data, and revokes its old issuer. The other voters must have
	a quorum. A single voter needs the CA on its machine.

*--behind-nat*, *--ssh-port* _PORT_
	As in *moat-init*(1).

*--ssh*
	Without a token, on any member: prepare or repair this machine's sshd, and publish its port and host key. Run it after either has changed.
	Publishing needs a quorum and the CA's attendant.

	In a cluster without SSH, run it on each member to move the cluster to port 22. All members must run 0.5.0 or later.
	They keep connecting directly until the last command has reached all of them through SSH, and the CA's machine has reached the last member.
	No server is restarted. If the cluster has two voters, run the command last on the voter that does not have the CA.

*--name* _NAME_
	The member's name. The default is derived from the host name, with -2, -3 and so on if it is taken.

*--client-port* _PORT_, *--peer-port* _PORT_
	The defaults are 2379 and 2380. If another member of the cluster uses them on this machine, the
	defaults are 22379 and 22380, then 32379 and 32380, and so on. A port that any other program uses is an error.

*--leader-priority* _N_
	As in *moat-init*(1). A member that is replaced in its own directory keeps its priority by default.

## For a client

*--owner* _ACCOUNT_
	As root, give the files to _ACCOUNT_. The default directory is then _.config/moat_ in its home directory.

*--listen* [_ADDRESS_:]_PORT_[=_MEMBER_:_PORT_],...
	In a cluster over SSH, forward these local ports to the members, or only to _MEMBER_. _ADDRESS_ is an IP address, by default loopback; programs can
	verify another one only if *moat init --san* has named it. Without a token, add *--ssh*. An empty value closes the ports.

*--forward*
	Serve the ports from an earlier *--listen* in the foreground, even while no member is reachable.

*--renew*
	Renew instead of joining.

*--trust* _BUNDLE_
	Approve the result of *--new-ca* or *--new-key* (*moat-pki*(1)) for this account's member and client directories.
	_BUNDLE_ is the text that they print, a file, or *-*. Whoever created the bundle gains full access.

*--endpoints* _URLS_
	With *--renew*, find the cluster at these comma-separated URLs, and store them in the client directories. A directory is changed only if a member of its cluster answers there.

*--ssh-route* _WORD_
	With *--renew*, first store the members' host keys from the word that a restore, or *moat join --ssh* on a member, has printed.
	The cluster's CA has signed the word, and it is not secret.

*--follow*
	With *--renew*, keep running, and renew whenever that is due.

## For a tunnel

*--address* _HOST_[:_PORT_]
	Reach the hub at this address. The default port is the current one. An enrolled device or client needs no token, keeps its key, and changes its
	route only after a successful login. On a member's machine, select the tunnel with *--name*.

*--to* [_HOST_:]_PORT_
	The service to offer, for a token from *hub invite --listen*.

*--listen* [_ADDRESS_:]_PORT_,...
	The local port for each address that the token reaches. The default is the same port on loopback, plus 10000 if it is below 1024.

*--name* _NAME_
	The tunnel's local name, if the token's is taken.

# EXIT STATUS

As in *moat-init*(1).

# EXAMPLES

Enrol Patroni, with the token in a file:

```
moat join --owner postgres --dir /etc/patroni/moat - <token
```

# SEE ALSO

*moat*(1), *moat-init*(1), *moat-invite*(1), *moat-ctl*(1), docs/howto/secure-cluster.md,
docs/howto/replace-a-member.md
