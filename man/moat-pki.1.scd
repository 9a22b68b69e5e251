moat-pki(1)

# NAME

moat-pki - issue, renew and revoke TLS and SSH certificates

# SYNOPSIS

*moat pki* _COMMAND_ [_OPTION_ ...] [_ARGUMENT_ ...]

# DESCRIPTION

*moat pki* manages a certificate authority (CA) in one directory. The CA's key can certify any name, so
keep its directory on a dedicated machine and back it up.

Every command is safe to repeat, even if interrupted. Concurrent commands wait for each other.

# OPTIONS

*--dir* _DIRECTORY_
	The CA directory. The default is ./pki or, if that does not exist, the CA that *moat init* created.

*--passphrase-file* _FILE_
	Read the CA key's passphrase from _FILE_'s first line (*-* for standard input) instead of prompting.

*-w*, *--write-out* *simple*|*json*
	The output format.

# COMMANDS

*pki init* [*--key* _TYPE_] [*--life* _TIME_] [*--name* _TEXT_] [*--passphrase*] [*--permit* _HOST_,...]
	Create a CA, valid for 3650d by default. _TYPE_ is *ecdsa-256* (default), *ecdsa-384*,
	*ecdsa-521*, *ed25519*, or *rsa-2048* to *rsa-8192*. *--name* sets the common name, and
	*--passphrase* encrypts the key. *--permit* adds name constraints that limit the CA to these
	domains and networks. BoringSSL clients reject IP addresses below a permitted network.

	*--ca* _FILE_ *--ca-key* _FILE_ import an existing CA, such as kubeadm's. An intermediate CA's file must
	contain its whole chain, but ca.pem includes its issuers only with *--trust-issuers*.
	Before distributing crl.pem, run *pki revoke --serial* for each certificate that
	the imported CA had revoked.

*pki issue* _NAME_ *--profile* _PROFILE_ [*--host* _HOST_,...] [*--replace*]
	Create a key and a certificate in issued/_NAME_. _NAME_ is the common name, which
	*--client-cert-auth* uses as the user name. *--host* lists a server's names and addresses;
	wildcards are allowed. Reissuing a valid certificate with different settings requires *--replace*.
	The CA of a cluster publishes the certificate, and warns if it cannot; see COPIES OF THE CA.

	The default profiles are *server* (client URLs), *peer* (peer and client URLs), *client*, *member*
	(see MEMBERS) and *proxy* (etcd's grpc-proxy). etcd with *--client-cert-auth* needs a *peer* certificate
	on its client URLs, because its JSON gateway also uses that certificate as a client.

*pki list* [*--all*]
	List machines and certificates with their expiry and state. *--all* includes the certificates in tokens, and replaced
	certificates, which remain valid until they expire or are revoked.

*pki inspect* _NAME_
	Show a certificate, or a CA such as *tls-1*.

*pki renew* _NAME_ ... | *--all* [*--before* _TIME_] [*--new-key*] [*--keep* _ID_]
	Reissue certificates for the same hosts under their current profiles.
	*--before* selects only certificates that expire within _TIME_. Servers warn 30 days before expiry. Unless *--new-key* is given, renewal keeps the private keys
	and does not need their files.

*pki revoke* _NAME_ | *--machine* _ID_ | *--serial* _HEX_ [*--force*]
	Revoke every TLS certificate of _NAME_ and cancel its open invitations, or revoke one machine or certificate.
	The serial number of an enrolled certificate selects its whole machine.
	A current member or your own machine needs *--force*. So does an unknown serial number, unless the CA was imported.
	If you have several copies of the CA directory, see COPIES OF THE CA.
	Without an attendant, copy crl.pem to each server's *--client-crl-file* and *--peer-crl-file*. moat
	reloads crl.pem within 10 seconds. etcd 3.7 needs crl.der instead.

*pki attend* [*--copy-ssh-key*]
	Run the attendant (see CLUSTERS) until SIGINT or SIGTERM.
	It exits with 3 if another directory has taken over.

	moat-ca.service runs *--copy-ssh-key* as root before each start. If /etc/moat/moat.yaml has an *ssh-url*, that option copies the
	SSH keys and known hosts that the member uses for its own address to /run/moat-ca. It runs no *Match exec* command.
	The service also reads the system's ssh_config, and connects directly if SSH fails.
	Restart the service after you change the key, or a known-hosts file that the account *moat-ca* cannot read.

*pki seal* *--recovery-key* _FILE_ [*--yes*] [*--new-key*]
	Keep an encrypted copy of the CA in the cluster. Run it again after rotating a CA by hand.
	*--new-key* replaces the recovery key.

*pki recover* *--recovery-key* _FILE_ | *--new-ca* [*--ca-dir* _DIR_] [*--yes*] [*--force*]
	Rebuild the lost CA on this member, even without a quorum. Here, *--dir* names the member's directory.
	*--force* moves a CA whose attendant still runs. *--new-ca* creates a new CA and recovery key.

*pki names* [*--san* _NAME_] [*--remove* _NAME_]
	List or change the DNS names and IP addresses that all members present to clients, such as a load balancer's.
	Peer hosts are refused.

*pki crl*
	Create a certificate revocation list (CRL). Every command that uses the CA's key replaces a CRL that is
	incomplete or past half its lifetime.

*pki rotate-ca --recovery-key* _FILE_ [*--grace* _7d_] [*--keep* _ID_] [*--force*] [*--yes*]
	Replace a cluster's CAs, and cancel open tokens. Clients follow with *moat join --renew*. After the grace period, the attendant
	drops the old CAs once all clients have confirmed, or with *--force*, which leaves the rest _locked-out_. *--status* lists
	the unconfirmed clients. A client is also unconfirmed while a program is connected with its old certificate; *--status*
	then gives the program's address (_connected\_from_ in JSON). For *--keep*, see CLUSTERS. Repeat the command to change these options.
	Rotating within ten minutes may need *--again*.

*pki rotate-ca* [*--endpoints* _URL_,...] [*--status*] [*--members*] [*--again*]
	Replace one CA by hand. Each call performs one step of docs/howto/manual-certificates.md, and prints which files to copy.

	*--endpoints* lists the client and peer URLs of all servers, including etcd servers. Before a rotation
	step, moat asks each server, without logging in, which CAs it trusts. *--status* only lists servers
	unready for the next rotation step. The new CA signs only when all members trust it. moat cannot check clients, or certificates that an imported CA
	issued elsewhere.

	Once the new CA signs, the old CA key is needed only for revocation. A second rotation requires *--again*
	while the new CA is under 30 days old.

	*--members* rotates the members' CA instead, and requires every member's URLs.

*pki verify* [*--noted* _HASH_]
	Check that the log of issued certificates (_record_) is unmodified and matches the keys,
	certificates and CRLs. To detect a replaced log, save the printed hash and later pass it to
	*pki verify --noted*.

*pki lint* [_NAME_ | _FILE_]
	Report why a certificate would be rejected, and the fix. *pki lint* warns about CA certificates used as
	leaves, unrestricted usage, and lifetimes above 825 days. It does not check revocation; *pki list --all*
	shows revoked certificates.

*pki export* _NAME_ *--out* _FILE_ [*--format* *pem*|*pkcs12*]
	Write the certificate and key to one file (*-* for standard output). *pkcs12* requires a passphrase.

# MEMBERS

*moat server --pki* _DIR_ renews its own certificates. _DIR_ must contain the files issued with the
profile *member*, have mode 0700, and belong to the server's user.

Each member has an _issuer_: an intermediate CA, valid for 10 years and limited to the member's hosts and
their subdomains. Each member signs its own 30-day certificates and renews them after 20 days, without
restarting. Copy renewed issuers, server-cert.pem, crl.pem and members-crl.pem to the members.

BoringSSL (Python's grpcio) and Java can reject issuers, so clients get server-cert.pem, which the CA signs for 825 days
and renews yearly. Without a valid one, the member logs *tls.server_cert_missing* and uses its issuer.

*--pki* implies *--client-cert-auth*, unless both *--cert-file* and *--trusted-ca-file* are set. To identify users by password only, set
*--client-cert-auth=false*.

By default, a server with *--pki* advertises port 2379 on the hosts in its issuer certificate, except the
*--discovery-srv* domain. The server listens on those addresses in its issuer certificate that are local,
or else on 0.0.0.0. If the issuer certificate names a loopback host, the server uses only that host.

Clients accept a member's revoked intermediate CA until it expires (see SECURITY.md), so consider a
shorter *life* for the profile *member*.

# CLUSTERS

The CA of a cluster that *moat init* created needs no files to be copied. Its _attendant_ connects to
the cluster as the user *moat-ca*, opens no port, and does the following:

- It answers *moat join*, adds and promotes members, and deletes used and expired tokens. See *moat-invite*(1).
- It renews the certificates that *moat init* and *moat join* gave to clients when they are 90 days old. They have the
  profile *enrolled* and are valid for 825 days, unless policy.yaml defines that profile.
- It renews its own certificate, even after it has expired. It renews the CRLs after 45 of their 90 days.
- It publishes certificates and CRLs below /\_moat/, and restores these keys if they are changed.

*pki attend* must reach the members' client URLs, and waits for a cluster
that is down. Several attendants can use one directory at the same time. The log goes to standard error, as JSON with
*-w json*. Its events are *ca.attending*, *ca.invitation*, *ca.published*, *ca.failed*, *ca.recovered* and *ca.stopped*.

*pki revoke*, *pki crl* and *pki renew* publish their result themselves. If the cluster cannot be reached, they say so and
exit with 1; the change is stored, and the next attendant publishes it. The attendant revokes a removed member and deletes
_NAME_-admin once a majority of the other members confirms the removal. A member's issuer from *moat join* does not cover subdomains.

If the directory belongs to another account, root accesses it with that account's rights.

# COPIES OF THE CA

The cluster holds the CA's record. *pki issue*, *pki renew* and the attendant add each certificate to that record at once.
If the cluster is unreachable, *pki issue* warns, and the next attendant or *pki crl* publishes the certificate.
A copy of the CA directory catches up from that record, and keeps all of its certificates when it publishes.
*pki revoke* _NAME_ in an older copy therefore also revokes the certificates that other copies have issued.

A machine that the CA finds only in the cluster is listed as _adopted_. A thief could have enrolled it, so a rotation renews it only with *--keep*.
A copy does not list or renew what another copy has issued with *pki issue*.

*pki revoke* with a name or serial number revokes what it knows, but exits with 1, if it cannot reach the cluster, or if the file
*maybe-outdated* exists. *moat leave* and *moat invite --replace* then warn. A directory creates that file in these cases:

- The members use a newer revocation list.
- /\_moat/authority/ was deleted while no attendant ran. Other copies inherit the file, unless they have a certificate that the first copy lacked.
- The cluster was restored from a snapshot.
- *pki recover* or a restore brings back a record in which one of the last two cases has happened since the last rotation.

Use the current directory, or rotate the CAs. Delete the file after a rotation, or if no other copy has issued certificates.

No copy can know of the following certificates. Repeat the revocation in the copy that has issued them, or rotate the CAs.

- Certificates of other copies of a CA that belongs to no cluster, or that *pki seal* has not sealed. The output says so, and _scope_ is _directory_ in JSON.
- Certificates that another copy has not published yet: after a warning of *pki issue*, after a command that has failed or was interrupted, or from *pki ssh*.
- Certificates that release 0.4 has not published, or has dropped from the cluster's record, until the issuing copy publishes again.
- Certificates that are newer than a restored backup, or than old values that a client has written back to /\_moat/.
- The certificate of another copy's attendant (*moat-ca*). That copy has the CA's key anyway.

# SSH

*pki ssh* manages separate CAs for OpenSSH hosts and users. Signing an SSH certificate needs only that SSH
CA's key; revoking needs no key. *list*, *inspect* and *verify* include SSH certificates.

*pki ssh init*
	Create the host and user CAs after *pki init*, and print the lines for known_hosts and sshd_config. Copy
	ssh/user_ca.pub and ssh/revoked_keys to /etc/ssh first: sshd rejects all keys if revoked_keys
	is missing.

*pki ssh host* _NAME_ *--host* _HOST_,... *--key* _FILE_ [*--valid* _TIME_] [*--out* _FILE_]
	Sign a host's public key (Ed25519, ECDSA or RSA) for 365d by default. The certificate is written
	next to the key unless *--out* is given; *-* means standard input or output. To renew, repeat *pki ssh
	host*.

*pki ssh user* _NAME_ *--principal* _ACCOUNT_,... *--key* _FILE_ [*--valid* _TIME_] [*--out* _FILE_]
	Sign a user's public key, which may be a FIDO key, for 8 hours by default. _NAME_ appears in sshd's log.
	*--force-command*, *--source-address*, *--no-agent-forwarding*, *--no-port-forwarding*, *--no-pty*,
	*--no-user-rc* and *--no-x11-forwarding* restrict the certificate as in *ssh-keygen*(1).

*pki ssh revoke* _NAME_
	Revoke all certificates of a host or user. Copy ssh/revoked_keys to all servers and, after revoking a
	host, to the clients' *RevokedHostKeys*. A cluster's CA first catches up from the cluster, if that answers.

# FILES

policy.yaml
	Sets the type of new keys (*key*), the CRL lifetime (*crl*) and the *profiles*. Each profile sets a usage
	(*use*: server, client or both) and lifetime (*life*). *issuer: yes* creates a member's issuer, and
	*common-name: no* omits the common name.

ca.pem
	The CAs for verifying clients.

servers.pem
	The CAs for verifying servers. Never use servers.pem to verify clients: members could then impersonate
	any user.

members.pem, members-crl.pem
	The members' CA and its CRL.

record
	The log of issued and revoked certificates. Do not edit it.

crl.pem, crl.der
	The CRL for servers.

cluster, invitations/
	The client URLs of the cluster that *moat init* created, and its invitations.

ca/
	The CAs' keys and certificates: tls-1, members-1, ssh-host-1 and ssh-user-1.

ssh/
	known_hosts for SSH clients; user_ca.pub and revoked_keys for SSH servers.

issued/_NAME_/
	The files to copy to _NAME_'s machine, including cert.pem, key.pem, ca.pem and servers.pem.

# EXIT STATUS

*verify* and *lint* exit with 1 if they find a problem.

# EXAMPLES

Create a CA, and server and client certificates:

```
moat pki init
moat pki issue etcd-1 --profile peer --host etcd-1.example.org,10.0.0.1
moat pki issue root --profile client
```

Set up SSH logins with certificates:

```
moat pki ssh init
moat pki ssh host db1 --host db1.example.org --key ssh_host_ed25519_key.pub
moat pki ssh user ann --principal deploy --key ~/.ssh/id_ed25519.pub
```

# SEE ALSO

*moat*(1), *moat-init*(1), *moat-invite*(1), docs/howto/certificates.md, docs/howto/manual-certificates.md
