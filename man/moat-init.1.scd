moat-init(1)

# NAME

moat-init - create a secure cluster and start its first member

# SYNOPSIS

*moat init* [_OPTION_ ...]

# DESCRIPTION

*moat init* creates a CA, the first member, and a client certificate for the user _root_. It prints one
*moat join* command for each other member, and waits until they have joined. See *moat-join*(1).

The cluster requires mutual TLS and authentication. The v2 API is off, and history is compacted after an hour.
Afterwards *moat ctl* needs no options on this machine.

If the command is interrupted, run it again to continue. On a finished member, the
command only starts the server, and needs no option but *--dir*.

## With and without systemd

If root runs the command without *--dir*, and systemd has moat's units, *moat init* enables and
starts _moat.service_, _moat-ca.service_ and _moat-renew@root.timer_. It exits when the cluster is complete.
If the units are missing, the static program first does what *--install-only* does.

Otherwise the command stays in the foreground, and runs the server as its child. It also does the work of
*moat pki attend* and *moat join --renew*. SIGINT and SIGTERM stop the server.
As root without *--dir*, the server runs as the account _moat_ if that account exists.

In the image _localhost/moat_, the default
directories are on the volume _/var/lib/moat_, and *moat server* refuses to create a new server on a volume that
holds a member. In another image, give *--dir* a volume that the container's account can write to.

## Existing files

The package's unchanged _moat.yaml_ is replaced, and kept as _moat.yaml.old_. A database that no client has
written to is deleted. Any other configuration, key, CA or data is left alone, and the command fails with
the next command to run.

# OPTIONS

*--members* _N_
	The number of members, from 1 to 9. The default is 3. New members become voters
	in pairs, so that the cluster never rests at two voters, unless _N_ is even.

*--address* _HOST_
	The IP address or host name by which members and clients reach this member. The default is the
	machine's only address, preferring IPv4, and ignoring link-local addresses and the bridges of
	containers and virtual machines. If there are several, the command lists them. If there is none, the
	default is 127.0.0.1. The server listens on this address and on 127.0.0.1; for a host name, it listens on
	all addresses. Another address moves an existing member, as in *moat-join*(1).

*--behind-nat*
	Accept an *--address* that is not this machine's own but is forwarded to it, and listen on all
	addresses. The forwarded ports must have the same numbers, and must also be reachable from this machine.

*--name* _NAME_
	The member's name. The default is derived from the host name.

*--client-port* _PORT_, *--peer-port* _PORT_
	The ports for clients and for the other members. The defaults are 2379 and 2380.

*--leader-priority* _N_
	The preference for this member as the leader, from -1000 to 1000. The default is 0, and a higher priority is
	preferred. To change it later, set _leader-priority_ in _moat.yaml_, and restart the member.

*--dir* _DIR_
	Keep the member's files and the CA in _DIR_. The system's service is not touched, even for root.

*--ca-dir* _DIR_
	Create the CA in _DIR_, for example on a removable disk. _moat-ca.service_ is then not enabled.

*--passphrase*, *--passphrase-file* _FILE_
	Encrypt the CA's keys with a passphrase from the terminal, or from the first line of _FILE_.
	_moat-ca.service_ is then not enabled.

*--recovery-key* _FILE_
	Use or create this recovery key instead of _recovery.key_ beside _moat.yaml_.

*-w*, *--write-out* json
	Print one object before waiting: *changed*, *name*, *member_id* (hexadecimal), *machine_id*, *state*, *endpoints*, *tokens* and
	*recovery_key_file*, or *error* and *fix*.

*--adopt*
	Keep the keys, leases, users and roles of the single server that ran in the data directory. That server
	must have authentication disabled. Its clients need certificates afterwards, and v2 keys are no longer
	served.

*--restore* _URL_|_SNAPSHOT_
	Restore the data with a raised revision, and revoke all former members. *--recovery-key* opens the backup's
	newest copy of the CA, so restoring older data undoes no revocation. Revocations in an existing CA directory are kept. For a backup
	from before *moat pki seal*, name a copy of the CA with *--ca-dir*. The command refuses while the former cluster has a leader.

*--new-ca*
	Restore with a new CA, for a test copy or without the recovery key. Clients must enrol again.

*--key*, *--revision*, *--time*, *--timeline*, *--older-metadata*, *--scratch-dir*, *--s3-endpoint*, *--s3-region*, *--s3-profile*, *--s3-path-style*, *--s3-cacert*, *--s3-credential-command*
	As in *moat-backup*(1).

*--valid* _TIME_
	How long the tokens are valid. The default is 1h. After that, repeat the command for new tokens.

*--san* _NAME_
	Add a name for all members, like *moat pki names*.

*--no-wait*
	Under systemd, exit after printing the tokens. _moat-ca.service_ then admits the other members.

*--install-only*
	Install or upgrade the static program as _/usr/local/bin/moat_, with its units, accounts and sample
	configurations (except _moat.yaml_), and start nothing. Needs root and systemd 239.

*--ssh*
	Connect all members and clients through the members' own OpenSSH servers, so that only port 22 must be open. This needs root, and
	allows one member on each machine. The command adds an account and a drop-in file for sshd; see docs/reference/sshd.md.
	Every token of the cluster then has the route and the host keys.

	*--restore* of such a cluster implies *--ssh*, unless you give *--ssh=false* or *--new-ca*. On a finished member, the option works as in *moat-join*(1).

*--ssh-port* _PORT_
	The port at which other machines reach this machine's sshd. The default is the port on which sshd listens.

*--ssh-url* _URL_, *--ssh-id* _FILE_, *--ssh-hostkey* _KEY_
	Instead of *--ssh*, use an SSH account that you have prepared, for example *--ssh-url 'moat-peer@%h'*. These options are written to
	_moat.yaml_; see *moat-server*(8). The account that runs the server needs the key and the known hosts.

# FILES

[[ *File*
:[ *Root*
:[ *Other accounts, or --dir*
|  Configuration
:  /etc/moat/moat.yaml
:  DIR/moat.yaml
|  Progress of the setup
:  /etc/moat/setup.json
:  DIR/setup.json
|  The member's issuer
:  /etc/moat/pki
:  DIR/pki
|  The member's client directory
:  /etc/moat/client
:  DIR/client
|  Data
:  /var/lib/moat
:  DIR/data
|  Log
:  journal, or standard error
:  DIR/moat.log

Without *--dir*, _DIR_ is _~/.local/state/moat/NAME_, or is below *XDG_STATE_HOME*.

The CA is in _/var/lib/moat-ca_ for root, in _~/.local/state/moat/ca_ for other accounts, and in _DIR/ca_ with
*--dir*.

The member's client directory is copied to _~/.config/moat_, or to *MOAT_CLIENT_DIR*, where *moat ctl* finds it.
A directory of another cluster is never overwritten.

# EXIT STATUS

As in *moat*(1). In the foreground, the exit status is the server's.

# EXAMPLES

A single server in a container:

```
podman run --volume moat:/var/lib/moat --hostname etcd localhost/moat:VERSION \\
    moat init --members 1 --address etcd
```

Remove the tarball's installation, keeping data, configuration and accounts:

```
systemctl stop moat 'moat-*'
cd /usr/local && rm bin/moat lib/*.d/moat.conf lib/systemd/*/*moat[-.]*
find /etc/systemd -name 'moat*' -xtype l -delete
systemctl daemon-reload
```

# SEE ALSO

*moat*(1), *moat-join*(1), *moat-invite*(1), *moat-server*(8), docs/howto/secure-cluster.md
