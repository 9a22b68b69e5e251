moat-gateway(1)

# NAME

moat-gateway - forward TCP connections to cluster members

# SYNOPSIS

*moat gateway start* [_OPTION_ ...]

# COMMANDS

*gateway start*
	Forward client connections to the endpoints in round-robin order. The gateway forwards data and
	half-closes unchanged. TLS runs between client and member, so the members' certificates must be valid for
	the gateway's name. The gateway does not check membership or leadership, and logs to standard error.

If connecting to an endpoint fails or takes 5 seconds, the gateway deactivates it and tries the next.

The gateway rejects or deactivates endpoints that lead back to itself. To detect loops, the gateway sends
a plaintext *GET /version?moat-gateway=*_NUMBER_ to any endpoint that sent no data on 64 consecutive
connections. A TLS member may log loop and health checks as failed handshakes.

# OPTIONS

*--listen-addr* _HOST_:_PORT_
	The address for clients (default: 127.0.0.1:23790).

*--endpoints* _HOST_:_PORT_,...
	Up to 64 members (default: 127.0.0.1:2379). URL schemes are ignored. With *--discovery-srv*,
	*--endpoints* is only a fallback and has no default.

*--discovery-srv* _DOMAIN_, *--discovery-srv-name* _NAME_
	Read the endpoints at startup from the SRV records \_etcd-client-ssl[-_NAME_].\_tcp._DOMAIN_,
	honoring priority and weight. Each discovered endpoint must present a certificate for _DOMAIN_.

*--trusted-ca-file* _FILE_
	The CAs that verify discovered endpoints (default: the system's CAs).

*--insecure-discovery*
	Do not verify discovered endpoints' certificates, and also read the \_etcd-client SRV records.

*--health-checks*
	Disconnect an endpoint that is silent for 4 seconds, if another is active (default: true).

*--retry-delay* _DURATION_
	How long an endpoint stays deactivated, unless no active endpoint remains (default: 1m).

# SERVICE

docs/reference/services.md describes *moat-gateway.service*.

# EXAMPLES

```
moat gateway start --endpoints 10.0.1.10:2379,10.0.1.11:2379
```

# SEE ALSO

*moat*(1)
