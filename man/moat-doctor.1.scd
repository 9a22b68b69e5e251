moat-doctor(1)

# NAME

moat-doctor - diagnose TLS and SSH problems

# SYNOPSIS

*moat doctor* *tls*|*ssh* [_OPTION_ ...]

# DESCRIPTION

*moat doctor* reports each problem with its location, cause, violated rule and fix. *moat doctor* exits
with 1 if it finds problems.

With *--write-out* *json* (*-w*), *moat doctor* prints the list _findings_. Each finding has a stable _id_,
a _severity_ (_error_ or _warning_), _where_, _cause_, _rule_ and _fix_.

# COMMANDS

*doctor tls* [*--endpoint* _URL_] [*--cert* _FILE_ *--key* _FILE_] [*--cacert* _FILE_] [*--crl* _FILE_]
	Check the client certificate against its key, the CA and the revocation list.
	With *--endpoint*, also connect to that server and verify its certificate.

	With *--server*, check offline that *--cert* is a valid server certificate for *--endpoint*.
	With *--server*, *--cert* and *--key* accept comma-separated lists.

*doctor ssh* [*--user* _NAME_] [*--hub*] [_FILE_ ...] [-- ssh _ARGUMENT_ ...]
	Find lines in OpenSSH's files that cannot work, such as misspelled or overridden keywords.
	*doctor ssh* also checks any given ssh command line against the configuration. Each _FILE_ is recognized
	by its name, or given with *--sshd-config* (*-f*), *--authorized-keys*, *--ssh-config* (*-F*) or
	*--known-hosts*. By default, *doctor ssh* reads OpenSSH's standard files.

	*doctor ssh* reports what else sshd allows a tunnel-only key, such as a shell. *doctor ssh* assumes that
	keys log in as *--user*, or as the owner of their authorized\_keys file.

	With *--hub*, *doctor ssh* reports the keys that *moat-hub*(8) would reject. Account-specific
	login rules are checked only with *--user*, or for a file in its owner's ~/.ssh.

# EXAMPLES

Diagnose why a server rejects a client certificate:

```
moat doctor tls --endpoint https://etcd-1:2379 --cacert servers.pem \\
    --cert client.pem --key client.key
```

# SEE ALSO

*moat*(1), docs/howto/troubleshooting.md
