moat-gateway(1)

# NAME

moat-gateway - pass TCP connections on to the members of a cluster

# SYNOPSIS

*moat gateway start* [_OPTION_ ...]++
*etcd gateway start* [_OPTION_ ...]

# DESCRIPTION

The gateway gives a cluster one address. It passes each connection on to one endpoint, unread, with its
half-closes. So it serves every API, and TLS is between client and member, whose certificate must be for
the name by which clients know the gateway.

Endpoints take turns. One that takes no connection within 5 seconds is deactivated, and the client goes
to another. It is tried again after *--retry-delay*, or as soon as a client finds no active one. The
gateway does not ask who the members are, nor whether they have a leader.

An endpoint that resolves to the gateway's own address is refused at the start, and deactivated if it
does so later. One that leads back through other gateways is deactivated, too. To find that out, an
endpoint that has said nothing on 64 connections in a row is sent *GET /version?moat-gateway=*_NUMBER_,
without TLS, on a connection of its own; a member with TLS may log that as a failed handshake.

The log goes to standard error.

# COMMANDS

*gateway start*
	Serve until a signal ends it.

# OPTIONS

*--listen-addr* _HOST_:_PORT_
	Where clients connect. Default: 127.0.0.1:23790.

*--endpoints* _HOST_:_PORT_,...
	At most 64; a scheme is ignored. Default: 127.0.0.1:2379. Beside *--discovery-srv* there is no
	default, and those that are given get clients only while none of the domain's takes them.

*--discovery-srv* _DOMAIN_
	Take the endpoints from the SRV records of \_etcd-client-ssl.\_tcp._DOMAIN_, once, at the start. The
	lowest priority that has an active endpoint gets all clients, shared by weight. An endpoint gets none
	before it has shown a certificate for _DOMAIN_.

*--discovery-srv-name* _NAME_
	Ask for \_etcd-client-ssl-_NAME_ instead.

*--trusted-ca-file* _FILE_
	The CAs of those certificates. Default: the system's. It does nothing for *--endpoints*.

*--insecure-discovery*
	Ask for no certificate, and take the records of \_etcd-client.\_tcp._DOMAIN_, too.

*--retry-delay* _DURATION_
	Default: 1m.

# EXIT STATUS

*0*
	It was ended by a signal.

*1*
	It could not listen, or has no endpoints that it may use.

*2*
	The command line is wrong.

# EXAMPLE

```
moat gateway start --endpoints 10.0.1.10:2379,10.0.1.11:2379,10.0.1.12:2379
moat ctl --endpoints 127.0.0.1:23790 put greeting hello
```

# SEE ALSO

*moat*(1), *moat-proxy*(1), *moat-server*(8)
