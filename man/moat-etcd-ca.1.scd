moat-etcd-ca(1)

# NAME

moat-etcd-ca - manage a small CA with etcd-ca's commands

# SYNOPSIS

*moat etcd-ca* [*--depot-path* _DIR_] _COMMAND_ [_OPTION_ ...]

# DESCRIPTION

The CA is stored in _DIR_ (default: .etcd-ca). Files are never overwritten: to sign a request again,
first remove _NAME_.host.crt. For renewal and revocation, use *moat-pki*(1).

# COMMANDS

*init* [*--years* _N_]
	Create the CA.

*new-cert* _NAME_ [*--ip* _ADDRESS_] [*--domain* _DOMAIN_]
	Create a host's key and certificate request. *--ip* defaults to 127.0.0.1.

*sign* _NAME_ [*--years* _N_]
	Issue one certificate for both server and client use. The certificate expires no later than the CA.

*chain* _NAME_
	Print the host and CA certificates.

*export* [_NAME_] [*--insecure*]
	Print a tar archive with the certificate and key of the host _NAME_, or of the CA if you omit _NAME_. *--insecure*
	decrypts the key.

*status*
	Print when each certificate expires. A certificate that expires within 90 days is marked WARN.

# OPTIONS

*--key-bits* _N_, *--organization* _NAME_, *--country* _NAME_
	The key size (default: 4096), and the organization and country in the certificate's subject.

*--passphrase* _TEXT_
	The key's passphrase; "" means none. By default, the passphrase is read from the terminal or standard
	input.

# EXAMPLES

Create node1.crt and node1.key.insecure:

```
moat etcd-ca init
moat etcd-ca new-cert --ip 10.0.0.1 --domain node1.example node1
moat etcd-ca sign node1
moat etcd-ca export --insecure node1 | tar xf -
```

# SEE ALSO

*moat*(1)
