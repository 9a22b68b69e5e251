moat-grpc-proxy(1)

# NAME

moat-grpc-proxy - serve etcd's v3 API on behalf of a cluster

# SYNOPSIS

*moat grpc-proxy start* [_OPTION_ ...]++
*etcd grpc-proxy start* [_OPTION_ ...]

# DESCRIPTION

*grpc-proxy* passes every call of etcd's gRPC API on to a cluster of moat or of etcd, with the
client's token. Answers and errors come back as they are. It keeps no data, and, as etcd's, it reads no
*ETCD\_* variables.

It uses one endpoint at a time. When that fails, reads, watches and keep-alives go on at the next. A
write is repeated only if no member can have seen it; else the client gets *Unavailable*. So does a call
that has waited 7 seconds for any endpoint.

Calls that end by themselves share one connection, and are never canceled there. Watches, keep-alives,
locks, elections and other streams have up to 64 further ones, which are opened as the member's
*--max-concurrent-streams* and clients' cancels require. When all are full, a new stream waits 7 seconds
for room.

Among clients with the same token and the same certificate's name, and only among those, it saves the
cluster work:

- Watches of the same keys share one watch at the cluster. The cluster still judges each client's
  rights when its watch begins. A client that does not read holds up no other, and later gets all that
  it has missed, unless that was compacted.
- Keep-alives of one lease share a renewal. One may wait for it a twentieth of the TTL, at most half a
  second, and answers for different leases may overtake each other.
- The answer to a serializable range is kept for one second. A write through this proxy removes it at
  once. Other writes, and rights that were taken away at the cluster, show when the second is over.

# COMMANDS

*grpc-proxy start*
	Run until SIGINT or SIGTERM. SIGHUP reads the certificates for clients again; so does a change of
	their files.

# OPTIONS

## The cluster

*--endpoints* _ADDRESS_,...
	The members (127.0.0.1:2379).

*--discovery-srv* _DOMAIN_, *--discovery-srv-name* _NAME_, *--insecure-discovery*
	Take them from SRV records, as *moat-ctl*(1) does. Those without TLS count only with the last
	option; the certificates of the others must be for _DOMAIN_, too.

*--discovery-srv-require-domain*
	With *=false* and *--cacert*, certificates need only be valid for their hosts. Default: true.

*--endpoints-auto-sync-interval* _DURATION_
	Ask the cluster for its members so often, and use their client URLs (never).

*--cacert* _FILE_, *--cert* _FILE_, *--key* _FILE_, *--insecure-skip-tls-verify*
	TLS towards the cluster. With any of these, endpoints without a scheme have TLS. See IDENTITY.

*--dial-keepalive-time* _DURATION_, *--dial-keepalive-timeout* _DURATION_
	Ping a silent member after this time (10s, which is the least; 0: never), and leave it if no answer
	comes (20s).

*--max-send-bytes* _N_, *--max-recv-bytes* _N_
	The largest request (1.5 MiB) and answer (2 GiB). Each is held in memory as a whole.

*--experimental-serializable-ordering*
	Never answer a read with an older revision than one before; ask another member instead.

## Clients

*--listen-addr* _HOST_:_PORT_
	Where they connect (127.0.0.1:23790).

*--namespace* _PREFIX_
	Put this before every key: in ranges, transactions, watches, locks and elections. A lease shows only
	its keys within it, and is not revoked if it has others (but see SECURITY.md). Snapshots are refused.
	Revisions, compaction, lease IDs, members, users and roles stay those of the whole cluster.

*--cert-file* _FILE_, *--key-file* _FILE_, *--allow-loose-key-permissions*
	Serve TLS. A key that all users can read is refused without the last option, except under the name
	etcd.

*--trusted-ca-file* _FILE_, *--client-crl-file* _FILE_
	Every client must show a certificate of these CAs that is not revoked.

*--auto-tls*, *--self-signed-cert-validity* _YEARS_, *--data-dir* _DIR_
	Make a certificate, in _DIR_/fixtures/proxy (default.proxy).

*--tls-min-version*, *--tls-max-version*, *--listen-cipher-suites*, *--max-concurrent-streams*, *--grpc-keepalive-min-time*, *--grpc-keepalive-interval*, *--grpc-keepalive-timeout*
	As those of *moat-server*(8).

*--advertise-client-url* _ADDRESS_
	What MemberList names in the place of the members, so that clients stay with the proxy (the address
	that it listens on). Empty: name the members.

*--resolver-prefix* _PREFIX_, *--resolver-ttl* _SECONDS_
	Register below this key prefix, and name all proxies that do so, etcd's too. While authentication is
	on, the user of *--cert* needs the right to read and write there.

## Monitoring

*--metrics-addr* _URL_
	Serve the following there as well, without gRPC.

*/health* and */proxy/health* say whether the cluster answers a linearizable read through the proxy
within a second. */metrics* are those of the member in use, */proxy/metrics* the proxy's own.

*--debug*, *--experimental-enable-grpc-logging*
	Log more; log method, outcome and time of each call that is passed on as it is.

*--enable-pprof* and *--permit-without-stream* change nothing. *--experimental-leasing-prefix* is
refused.

# IDENTITY

A cluster would take the common name in *--cert* for the user of every call without a token. So etcd's
proxy refuses such a certificate. This one takes it where the cluster is a moat with
*--client-cert-auth* whose *--trusted-proxy* lists that name. Each call is then that of the user whom the
client's own certificate names, or nobody's.

It asks at */version*, on each connection that it is going to use; so the member must run without
*--listen-client-http-urls*, which takes HTTP away from that port. If the first member that answers does
not believe it, the proxy ends with "cert has non empty Common Name". Later such a member is left out, and
the log says so. The same holds for an endpoint that leads back to the proxy.

With a certificate without a common name, clients must log in.

# EXIT STATUS

0 after a signal to stop, 1 after an error, 2 for a wrong command line.

# EXAMPLE

```
moat grpc-proxy start --endpoints 10.0.1.10:2379,10.0.1.11:2379 --namespace shop/
etcdctl --endpoints 127.0.0.1:23790 put greeting hello
```

# SEE ALSO

*moat*(1), *moat-ctl*(1), *moat-server*(8)
