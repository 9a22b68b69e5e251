moat-proxy(1)

# NAME

moat-proxy - pass requests of etcd's v2 API on to a cluster

# SYNOPSIS

*moat proxy* *--initial-cluster* _NAME_=_PEER-URL_,... [_FLAG_ ...]++
*moat server* *--proxy*=*on*|*readonly* [_FLAG_ ...]++
*etcd* *--proxy*=*on*|*readonly* [_FLAG_ ...]

# DESCRIPTION

A proxy is no member and stores no keys. It asks peer URLs who the members are, and passes HTTP
requests on to their client URLs, so that clients know one address. The members may be moat's or those
of etcd up to 3.5. For gRPC there are *moat-gateway*(1) and *moat grpc-proxy*.

All requests go to one member for as long as that is healthy, so a client reads what it has written.
If the member cannot be reached, the request goes to the next. A write that may have reached a member
is never sent again: the client gets 502. GET and HEAD are, until their answer has begun. Members get
*X-Forwarded-For*, and a *Via* by which the proxy knows a request that comes back to it.

The proxy itself answers */metrics*, and */v2/config/local/proxy* with the endpoints that get requests,
the one in use first. At *--listen-metrics-urls* it answers only */metrics*, and */health*: 503 while no
endpoint gets requests.

# OPTIONS

Flags, *ETCD\_* variables and files are those of *moat-server*(8). Beside those for the log, *--cors*,
*--host-whitelist*, *--listen-metrics-urls* and those for SSH, these count:

*--proxy* *on*|*readonly*
	With *readonly*, every method but GET is answered 501, and so is _/new_.

*--listen-client-urls* _URL_,...
	Where clients connect. Default: http://localhost:2379.

*--initial-cluster*, *--discovery*, *--discovery-srv*, *--discovery-token*
	Where the peer URLs come from at the first start. One member is enough.

*--data-dir* _DIR_
	See FILES.

*--proxy-refresh-interval* _MS_
	Between looks at the members and at the health of the one in use. Default: 30000; at most 1000
	while something is amiss. If no peer answers, the endpoints stay what they were.

*--proxy-failure-wait* _MS_
	For so long an endpoint that has failed gets no request. Default: 5000.

*--proxy-dial-timeout*, *--proxy-write-timeout*, *--proxy-read-timeout* _MS_
	For a connection (1000), for a member to take a byte (5000), and for its next byte (0). 0 is no
	limit. The last one also ends a wait that is quiet.

# TLS

Clients see *--cert-file*, and are checked by *--trusted-ca-file* (*--ca-file*), as by a server. At
peer URLs the proxy shows *--peer-cert-file* and trusts *--peer-trusted-ca-file*. At client URLs it shows
*--client-cert-file*, or else *--cert-file*, and trusts *--trusted-ca-file*; without these it does as at
peer URLs. All files are read again when they change. With *--auto-tls* or *--peer-auto-tls* and no CA
for that side, any certificate of a member is taken; the log warns of it (*proxy.unverified*).

The proxy tells the member whom each client's certificate names. A member of moat's with
*--client-cert-auth* believes that if *--trusted-proxy* names the user of the proxy's certificate: then each
client has its own rights. Any other member that takes users from certificates gives all clients
without a password the proxy's rights; the log warns of it (*proxy.not_trusted*).

# ERRORS

The body is etcd's, and the header *Moat-Explain* has the cause.

*503* httpproxy: zero endpoints currently available
	No member is known, or all have failed within *--proxy-failure-wait*. Nothing was sent.

*502* httpproxy: unable to get response from _N_ endpoint(s)
	None could be reached, or one has not answered: then a write may have been carried out.

An answer that breaks off ends the client's connection, and so never looks whole.

# FILES

_DIR_/proxy/cluster
	The peer URLs, as {"PeerURLs":[...]}; etcd's file. At a start it goes before the flags: remove it to
	use another cluster.

As in etcd, a directory that a proxy has used starts a proxy, and a member's starts the member, whatever
*--proxy* says. *moat proxy* refuses a member's.

# EXAMPLE

```
moat proxy --initial-cluster one=http://10.0.1.10:2380
curl http://localhost:2379/v2/keys/greeting -XPUT -d value=hello
```

# SEE ALSO

*moat*(1), *moat-gateway*(1), *moat-server*(8)
