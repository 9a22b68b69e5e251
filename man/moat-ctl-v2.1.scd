moat-ctl-v2(1)

# NAME

moat-ctl-v2 - command-line client for etcd's v2 API

# SYNOPSIS

*ETCDCTL\_API=2 moat ctl* [_OPTION_ ...] _COMMAND_ [_ARGUMENT_ ...]

# DESCRIPTION

With *ETCDCTL\_API=2*, *moat ctl* has the commands, output and exit codes of etcdctl 3.4's v2 mode.
A v2-only command or option, such as *ls* or *get --quorum*, also selects v2 mode. The v2 and v3 APIs have
separate keys, users and roles.

The client fetches the members' URLs from the cluster, and tries these URLs in order. The client never retries a write
that a server may have received. An endpoint without a scheme uses https if TLS files are given.

# COMMANDS

*get* <key> [*--quorum*] [*--sort*]
	Print a value. *--quorum* (*-q*) makes the read linearizable.

*ls* [key] [*--recursive*] [*-p*] [*--sort*] [*--quorum*]
	List a directory, except names that begin with \_. *-r* is short for *--recursive*, and *-p*
	appends a slash to directories.

*set*, *mk*, *update* <key> [value] [*--ttl* seconds]
	Write a key; the value defaults to standard input. *mk* fails if the key exists, and *update* fails if the key does
	not exist. *set* performs a compare-and-swap with *--swap-with-value* or *--swap-with-index*. With *--in-order*,
	*mk* creates a sequentially numbered key in the directory.

*setdir*, *mkdir*, *updatedir* <key> [*--ttl* seconds]
	*setdir* creates a directory, replacing a key if necessary. *mkdir* fails if a key or directory with that name
	exists. *updatedir* sets a directory's TTL.

*rm*, *rmdir* <key>
	Remove a key. *rmdir* removes either a key or an empty directory. *rm* accepts *--dir* and *--recursive*, and
	performs a compare-and-delete with *--with-value* or *--with-index*.

*watch* <key> [*--forever*] [*--recursive*] [*--after-index* index]
	Print the key's next change, or every change with *--forever* (*-f*).

*exec-watch* <key> [*--recursive*] [*--after-index* index] -- <command>
	Start the command for each change, without waiting for it. *exec-watch* gives the command the variables
	*ETCD\_WATCH\_ACTION*, *ETCD\_WATCH\_KEY*, *ETCD\_WATCH\_VALUE* and *ETCD\_WATCH\_MODIFIED\_INDEX*.

*cluster-health* [*--forever*]
	Check each member's health once, or with *--forever* every 10 seconds.

*member list*, *member add* <name> <peerURL>, *member remove* <ID>, *member update* <ID> <peerURLs>
	List or change the members.

*backup* *--data-dir* _DIR_ *--backup-dir* _NEW_ [*--wal-dir* _DIR_] [*--backup-wal-dir* _DIR_]
	Copy the v2 and v3 data into a new data directory; *--with-v3* is implied. A server started on the backup directory
	forms a new single-member cluster, even without *--force-new-cluster*. After starting from a backup, set the peer
	URLs with *member update*. A failed backup leaves _NEW_/backup.part.

	To back up a running server, give its URL in *--endpoints*. With v3 authentication, *backup* needs a v3 root
	user in *--username*.

*user add* <user>[:<password>], *user passwd*, *user get*, *user remove* <user>, *user list*
	Manage users. If the command line has no password, the password is read from the terminal or standard input.

*user grant*, *user revoke* <user> *--roles* <role>,...
	Grant or revoke roles.

*role add*, *role get*, *role remove* <role>, *role list*
	Manage roles. A new role has no permissions.

*role grant*, *role revoke* <role> *--path* <path> *--read*|*--write*|*--readwrite*|*--rw*
	Grant or revoke access to a key, or to a prefix followed by \*.

*auth enable*, *auth disable*
	Enable or disable v2 authentication. *auth enable* requires a user named root.

# OPTIONS

Put global options before the command. A global option also works after the command, if its meaning is unambiguous
there. The endpoint, TLS, discovery, user name and SSH options also have environment variables, such as
*ETCDCTL\_CA\_FILE*; an option overrides its variable.

*--endpoints*, *--endpoint*, *--peers*, *-C*
	Comma-separated server URLs (default: http://127.0.0.1:2379,http://127.0.0.1:4001).

*--ca-file*, *--cert-file*, *--key-file*
	The CA bundle, client certificate and key.

*--discovery-srv* (*-D*), *--discovery-srv-name*, *--discovery-srv-require-domain*, *--insecure-discovery*
	Read the endpoints from SRV records, as in *moat-ctl*(1). Without *--insecure-discovery*, the client ignores
	discovered http endpoints, and verifies each server's certificate against the SRV domain instead of the host name.

*--username* (*-u*)
	Log in as name[:password].

*--ssh-url*, *--ssh-id*, *--ssh-hostkey*, *--ssh-command*, *--ssh-try-loopback-names*
	Connect through SSH, as in *moat-ctl*(1).

*--no-sync*
	Use only the given endpoints, and do not fetch the members' URLs. Use *--no-sync* when you connect through a proxy.

*--output* (*-o*)
	The output format: simple, extended or json.

*--timeout*, *--total-timeout*
	*--timeout* limits the wait for the start of a response (default: 2s). *--total-timeout* limits the duration of a
	whole command, except a watch (default: 5s).

*--debug*
	Print a curl command for each request. Unless the program is named *etcdctl*, *--debug* reports whether
	DNSSEC validated the SRV records.

*--version* (*-v*)
	Print the version.

# EXIT STATUS

The exit status shows the kind of failure:

- 1: The command line is invalid, or a member, user, role or backup command failed.
- 2: The first connection failed.
- 3: The command is unknown.
- 4: A request for a key failed, or *cluster-health* could not list the members.
- 5: A member is unhealthy.

# SEE ALSO

*moat-ctl*(1), docs/reference/v2-api.md
