moat-server(8)

# NAME

moat-server - run an etcd-compatible server

# SYNOPSIS

*moat server* [_FLAG_ ...]++
*moat server* *--config-file* _FILE_

# DESCRIPTION

*moat server* runs one member of a cluster. A member serves etcd's v3 API over gRPC and JSON, and optionally
the v2 API. Acknowledged writes are on disk, and survive SIGKILL and power loss.

Without authentication or mutual TLS, anyone who can connect has full access. Use plain HTTP only on
loopback or a fully trusted network.

Each flag *--some-flag* can also be set as *ETCD\_SOME\_FLAG*; setting both is an error. With
*--config-file* or *ETCD\_CONFIG\_FILE*, all other flags and variables are ignored. Unknown *ETCD\_*
variables cause a warning. All flags of etcd 3.4 to 3.7 are recognized:
an unsupported flag prevents startup, and a flag without effect is logged.

At startup, the server checks its settings and files with the rules of *moat-doctor*(1). Each warning has the
rule's *id* and a *fix*. Its event is *config.problem*, unless the rule has an event of its own, such as
*tls.expired*. A missing revocation list, a readable CA key and missing compaction are not logged under
the name *etcd* or with kubeadm's flags.

; server-options

# ENVIRONMENT

*MOAT\_HOLD\_TAKEOVER*
	While *true* on any member, holds the takeover, so that etcd can be put back. The variable is read even with *--config-file*, and has no key there.
	An invalid or empty value prevents startup.

# FILES

_DATA-DIR_/moat/db
	The database, in LMDB format. The lock file db-lock needs no backup.

_DATA-DIR_/moat/wal/
	The write-ahead log (WAL), in segments of usually 4 to 16 MiB. The server cannot start without its WAL. A
	member that has lost its database copies a healthy member's. Without such a member, it rebuilds the database
	from the WAL, if the WAL still has all entries.

_DATA-DIR_/member/snap/db, _DATA-DIR_/member/wal/
	The database and WAL in etcd's layout; see docs/internals/formats/datadir.md.

_DATA-DIR_/fixtures/client/crl.pem, _DATA-DIR_/fixtures/peer/crl.pem
	The revocation lists that the server has accepted from the cluster.

_AUDIT-LOG_
	The file that *--audit-log* names; under the packaged systemd unit, use /var/log/moat/audit.log. Each member needs
	its own file. *moat-audit*(1) describes what is logged, failures and rotation.

Only the server's user can access the data files; stop the server before copying them. For
etcd's data directory, see docs/howto/migrate-from-etcd.md.

# RESERVED ROLES

With authentication, administration requires the role *root*. Three reserved roles each allow one task without it.
They are ordinary roles without key permissions. Create them with *moat ctl role add*, or with a *may* entry in
*moat-access.yaml*(5). etcd gives these roles no meaning.

*moat:snapshot*
	Download a snapshot, compute the hash of the keys (HashKV), and send or remove a backup writer's report. A snapshot
	contains every key and all password hashes.

*moat:compact*
	Compact the history of all keys.

*moat:inspect*
	See the load (*moat ctl top*), usage by user, and the member's findings and backup reports (*moat doctor*). Prefixes and watchers are shown only for
	keys that the user may read.

# REVOCATION LISTS

With *--pki*, the server takes revocation lists from the keys /\_moat/crl/clients and /\_moat/crl/members,
which *moat-pki*(1) writes. The server accepts a list only if a trusted CA has signed it, and its CRL number
is higher than that of the CA's list in use. Accepted lists apply in addition to the files in the *--pki*
directory. The server then rejects a revoked certificate, and closes its open connections.

The server stores accepted lists, so changing or deleting the keys does not undo a revocation. The event
*tls.crl\_updated* and the metric *moat\_tls\_crl\_number* show the lists in use, and *tls.crl\_ignored* reports
a rejected value.

Newer CAs and issuers from /\_moat/ replace the files in the *--pki* directory; the events are *pki.updated* and
*pki.not\_updated*. *moat\_ca\_attended* is 0 while an expected attendant is missing.

Give ordinary users no write permission below /\_moat/; see "Invitations" in SECURITY.md.

*moat proxy* and *moat grpc-proxy* do not read the keys. If a proxy verifies client certificates, copy
crl.pem to its *--client-crl-file* after each revocation.

# MEMBERS OVER SSH

*--ssh-url* sends this member's outgoing connections to other members through SSH. The other members need
their own route to this member's peer URL, such as *--ssh-url* or *moat tunnel -R*. A discovery service is
contacted directly.

With *--ssh-url 'user@%h'* on all members, the member logs in at each peer's own host, so only the SSH port
must be open between the hosts. *moat-ctl*(1) describes the URL. In a systemd unit file, write *%%h*.

- Peers arrive through this machine's SSH server, which hides their addresses; see "Peers" in SECURITY.md.
  *--peer-identity* applies to all connections.
- moat.service cannot read home directories. Keep the key and known\_hosts in /etc.
- Give the server a key file without a passphrase, with *--ssh-id* or with *IdentityFile* and
  *IdentitiesOnly yes*. Otherwise the server asks ssh-agent, if there is one, and pauses until the agent answers.
- *ServerAliveInterval* and *ServerAliveCountMax* are at most 3, so a dead link is noticed within 12 s.
  With *%h*, they are at most 2, which gives 6 s, and the default *ConnectTimeout* for an IP address is 5 s.
- A failed login is logged as *ssh.notice*, at most once a minute for each host and cause. Corrected keys,
  known\_hosts and ssh\_config take effect without a restart.

# SIGNALS

SIGTERM, SIGINT and SIGQUIT stop the server after pending writes finish. SIGHUP reopens the log files and
reloads certificates, but stops a server started on a terminal without *nohup*(1). SIGPIPE, SIGXFSZ,
SIGUSR1 and SIGUSR2 are ignored.

With systemd's *Type=notify*, the server reports readiness when it listens, without waiting for a quorum.
The server logs *ready to serve client requests* when it has caught up.

# HTTP

Client URLs serve all paths below. Metrics URLs serve only */health*, */livez*, */readyz* and */metrics*.
Peer URLs serve */members* and */version*.

*/health*
	200 if a linearizable read succeeds within 5 seconds and no alarm is active; otherwise 503.
	*?serializable=true* skips the linearizable read, and *?exclude=NOSPACE* ignores that alarm.

*/livez*, */readyz*
	200 or 503. *?verbose* lists the checks, and *?exclude=NAME* skips one. */readyz/*_NAME_ and
	*/livez/serializable\_read* run a single check. */readyz* and */health* fail while the
	member applies no writes because its disk has fallen too far behind.

*/metrics*
	Prometheus metrics, under etcd's names or with the prefix moat\_.

*/version*, */debug/vars*
	The etcd and moat versions, and the Raft status.

*/v3/*, */v3beta/*
	etcd's JSON gateway, with 64-bit integers as strings and bytes in base64.
	The JSON gateway reads tokens from the _Authorization_ header. Each JSON gateway path also accepts
	WebSocket connections, with the token in the subprotocol: _Bearer, TOKEN_.

# EXIT STATUS

0 after a signal or removal from the cluster. 1 for invalid settings, damaged data or a failed disk
write. 2 for an invalid command line.

# EXAMPLES

Run one server with mutual TLS, and write a key:

```
moat pki init
moat pki issue m1 --profile member --host 10.0.0.1
moat pki issue root --profile client
moat server --name m1 --pki pki/issued/m1 &
moat ctl --endpoints https://10.0.0.1:2379 --cacert pki/servers.pem \\
    --cert pki/issued/root/cert.pem --key pki/issued/root/key.pem \\
    put greeting hello
```

For three members, also issue certificates for m2 and m3, copy each member's files to its /etc/moat/pki,
and start each with its own name and address:

```
peers=m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380
peers=$peers,m3=https://10.0.0.3:2380
moat server --name m1 --data-dir /var/lib/moat --pki /etc/moat/pki \\
    --listen-peer-urls https://10.0.0.1:2380 \\
    --initial-advertise-peer-urls https://10.0.0.1:2380 \\
    --initial-cluster "$peers"
```

Member m1's settings as a configuration file:

```
name: m1
data-dir: /var/lib/moat
pki: /etc/moat/pki
listen-peer-urls: https://10.0.0.1:2380
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380,m3=https://10.0.0.3:2380
```

Read the key _hello_ from a local server through the JSON gateway:

```
curl -d '{"key":"aGVsbG8="}' http://127.0.0.1:2379/v3/kv/range
```

Serve on a group-accessible Unix socket:

```
umask 007
moat server --listen-client-urls unix:///run/moat/moat.sock \\
    --advertise-client-urls unix:///run/moat/moat.sock
```

# SEE ALSO

*moat*(1), *moat-audit*(1), *moat-pki*(1), *moat-recover*(1), docs/howto/secure-cluster.md, docs/reference/operations.md,
docs/reference/tenants.md
