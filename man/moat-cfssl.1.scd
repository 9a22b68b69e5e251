moat-cfssl(1)

# NAME

moat-cfssl - make keys and certificates, with cfssl's commands and files

# SYNOPSIS

*moat cfssl* _COMMAND_ [_FLAG_ ...] [_ARGUMENT_ ...]++
*moat cfssljson* [*-bare*] [*-f* _FILE_] [*-stdout*] [_NAME_]++
*cfssl* _COMMAND_ ..., *cfssljson* ...

# DESCRIPTION

Under the names *cfssl* and *cfssljson* moat takes the command lines, and reads the files, of
CloudFlare's programs of these names. What a command makes it prints as JSON; *cfssljson -bare* _NAME_
writes that into _NAME_.pem, _NAME_-key.pem (which only its owner can read) and _NAME_.csr. A file is
replaced whole or not at all.

A file may be *-* for standard input. Flags begin with one dash or two, and may stand anywhere.

# COMMANDS

*gencert* *-initca* _CSRJSON_
	Make a key, and a CA's certificate that it signs itself. With *-ca-key*
	_FILE_ the key is that one.

*gencert* *-ca* _FILE_ *-ca-key* _FILE_ [*-config* _FILE_ *-profile* _NAME_] _CSRJSON_
	Make a key, and a certificate that the CA signs. *-hostname* _HOST,..._ and
	*-cn* _NAME_ go before what the request says; *-crl* _URL_ before the profile.

*gencert* *-renewca* *-ca* _FILE_ *-ca-key* _FILE_
	Sign the CA's certificate again, for as long as it was valid before. What the
	CA has signed stays valid under the new one.

*genkey* [*-initca*] _CSRJSON_
	Make a key and a certificate request; with *-initca* the same as *gencert*.

*gencsr* *-key* _FILE_ (_CSRJSON_ | *-cert* _FILE_)
	Make a request for a key that is there.

*sign* *-ca* _FILE_ *-ca-key* _FILE_ [*-config* _FILE_ *-profile* _NAME_] (_CSR_ | *-csr* _FILE_) [_SUBJECT_]
	Sign a request. _SUBJECT_ is a file with *CN* and *names*, which go before the
	request's.

*selfsign* _HOSTNAME_ _CSRJSON_
	Make a certificate that signs itself, for three months and for tests.

	With *-remote* _URL_ instead of *-ca*, or a profile that names one, *gencert* and
	*sign* have the certificate signed by a server.

*serve* *-ca* _FILE_ *-ca-key* _FILE_ *-config* _FILE_ [*-address* _ADDRESS_] [*-port* _PORT_]
	Sign for who has the key that a profile names (see below), at 127.0.0.1:8888 unless
	told otherwise; with *-tls-cert* and *-tls-key* over TLS, and with *-mutual-tls-ca*
	only for who has a certificate of these CAs. Removing a CA from that file ends its
	clients' connections. It answers */api/v1/cfssl/info* and
	*/api/v1/cfssl/authsign*. The same request gets the same certificate until two thirds of
	its life are over.

*info* *-remote* _URL_
	Print a server's CA, and what its profile signs. *-label* picks one of several CAs.

*certinfo* *-cert* _FILE_ | *-csr* _FILE_
	Print what a certificate or a request says.

*gencrl* _SERIALS_ _CERT_ _KEY_ [_SECONDS_]
	Sign a list of revoked certificates, whose serial numbers stand in a file, one a
	line. It is valid for a week. What is printed is DER in base64.

*print-defaults* *config* | *csr*
	Print an example of a file.

*version*
	Print the version of cfssl that this follows, and moat's.

*-loglevel* _N_ quiets each of them: 2 leaves warnings, 3 errors, 4 nothing.

# THE REQUEST

```
{
  "CN": "node1",
  "hosts": ["node1.example", "10.0.0.1"],
  "key": {"algo": "ecdsa", "size": 256},
  "names": [{"C": "DE", "ST": "Bavaria", "L": "Munich", "O": "One", "OU": "Two"}]
}
```

*hosts* are DNS names, addresses, e-mail addresses and URIs. *algo* is *ecdsa* (256, 384 or 521), *rsa*
(2048 to 8192) or *ed25519*. A CA's may have *"ca": {"expiry": "87600h", "pathlen": 1}*; without it a
CA lives five years. Comments, a comma too many and a byte-order mark do no harm.

# THE PROFILES

```
{"signing": {
  "default": {"expiry": "8760h"},
  "profiles": {
    "node": {"expiry": "8760h", "usages": ["signing", "key encipherment", "server auth", "client auth"]}
  }
}}
```

A profile may also have *backdate*, *not_before*, *not_after*, *ocsp_url*, *crl_url*, *issuer_urls*,
*ocsp_no_check*, *name_whitelist* (a regular expression for all names but addresses) and *ca_constraint*
(*is_ca*, *max_path_len*, *max_path_len_zero*). A certificate begins
five minutes before it is made, for clocks that are late. What moat does not do (*policies*, *ct_log_servers* and others) is refused where a profile asks for it.

*"auth_key": "k"* lets ask the server for certificates by a profile, with a key in hexadecimal digits
that stands beside *signing*: *"auth_keys": {"k": {"type": "standard", "key": "file:/etc/k"}}*; *prev_auth_key*
names one that is still taken while keys are changed. Who
asks has a profile with *"auth_remote": {"remote": "r", "auth_key": "k"}*, the same *auth_keys*, and
*"remotes": {"r": "https://ca.example:8888"}*. *-tls-remote-ca* says whom to trust there;
*-mutual-tls-client-cert* and *-mutual-tls-client-key* are what to show.

# ENVIRONMENT

*CFSSL_CA_PK_PASSWORD*
	The passphrase of a key that has one.

A key, or a certificate, may be in a variable: *-ca-key env:*_NAME_.

# EXIT STATUS

*0*
	All went well.

*1*
	It could not be done; standard error has cfssl's code or words, and then where and
	what to do.

*2*
	The command line could not be read.

# DIFFERENCES FROM CFSSL

Without *-ca* or *-ca-key* the exit status is 1, not 0. Serial numbers have 128 bits. *selfsign* puts
_HOSTNAME_ and *hosts* into the certificate. A CA gets no longer *pathlen* than its request asks for. *serve* signs for nobody without a key. *bundle*, *revoke*,
*scan* and the commands for OCSP are not here, nor are databases.

# EXAMPLES

A CA, and a certificate for a server:

```
cfssl gencert -initca ca-csr.json | cfssljson -bare ca
cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json -profile=node \\
    node-csr.json | cfssljson -bare node
```

# SEE ALSO

*moat*(1), *openssl*(1)
