moat-access(1)

# NAME

moat-access - test, apply and query one file of users and rights

# SYNOPSIS

*moat access test* _FILE_

*moat access who-can* _QUESTION_ [_FILE_]

*moat access graph* [_FILE_] [*--svg*]

*moat access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_ [*--server-dir* _DIR_]

# DESCRIPTION

An access file (*moat-access.yaml*(5)) lists users with their keys, administrative rights, limits and SSH tunnels,
and tests of these rights. *moat access* decides the tests, and compares the file with a moat or etcd cluster.
To measure what a credential can really do at a server, use *moat-probe*(1).

_FILE_ may be *-* for standard input. Warnings about likely mistakes in the file go to standard error, and do not change
the exit status.

In the output, _PREFIX_\* stands for all keys with that prefix, and [_FROM_, _TO_) for the keys from _FROM_ up to, but
not including, _TO_. A key or name that could be misread is in double quotes, with escapes such as \\n and \\xff.

# OPTIONS

Commands that read a cluster connect like *moat-ctl*(1), as a user with the role root. They use the options, the
ETCDCTL\_ variables and the client directory of *moat ctl*, including *--endpoints*, *--cacert*, *--cert*, *--key*,
*--user* and *--ssh-url*.

*-w*, *--write-out* *json*
	Print one JSON object. If a key or name is not valid UTF-8, a second member whose name ends with _\_base64_ has its
	exact bytes.

# COMMANDS

*access test* _FILE_
	Check the file, and decide its tests for every possible key. No server is contacted. Each failure is one line
	with the test's position, a counterexample, and the line that allows it:

```
access.yaml:10: monitor can read "/service/pg/secret/", allowed by line 4 (read: /service/*)
```

	After 20,000 failures, each further test names at most three users.

	The JSON object has _file_, the counts _users_, _tests_ and _failed_, and the list _failures_. Each failure has
	_line_, _test_ (_can_, _cannot_, _only_ or _fits_) and _message_. Where they apply, it also has _user_, _question_,
	the counterexample as _key_ or _address_, and _allowed\_by_ (_line_, _rule_).

*access who-can* _QUESTION_ [_FILE_]
	List each user that has the right, or a part of it, with that part and the rules that allow it. _QUESTION_ is
	written as in a test, for example 'write /app/\*' or snapshot. Without _FILE_, *who-can* reads the cluster, and names
	roles instead of lines. If authentication is disabled there, the first line says that everybody has the right.

	The JSON object has _question_, _everybody_ and the list _users_. Each user has _user_, _all_ (false if the user
	has only a part of the right), _part_, an example as _key_ or _address_, and the list _allowed\_by_ (_line_ or _role_,
	and _rule_).

*access graph* [_FILE_] [*--svg*]
	Show who can reach what: for each user, the SSH keys with their addresses, and the key patterns that the user's
	certificate or password leads to. Each right has its line. Without _FILE_, *graph* reads the cluster, names roles
	instead of lines, and says so if authentication is disabled. A cluster does not know SSH keys.

	*--svg* writes a picture with three columns: SSH key or certificate, endpoint, and key prefix. Rights that cover every
	key are highlighted. Users with equal rights and no SSH keys are drawn together. The picture shortens long names and lists;
	its tooltips have them in full.

	The JSON object has _auth\_enabled_ and the list _users_. Each user has _name_ and the lists _rights_ and _ssh\_keys_
	(_account_, _fingerprint_, _rights_). A right has _action_, _target_, and _line_ or _role_. A right to keys also has
	etcd's _key_ and _range\_end_, in base64.

*access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_
	Decide the file's tests, and if they pass, write its SSH rights for *moat-hub*(8) or for OpenSSH's *sshd*(8). See SSH FILES.
	If you will copy the files to the server, give their absolute path there with *--server-dir*.

	The JSON object has _server\_dir_ and the lists _warnings_ and _files_. Each file has a _name_ and an _action_: _created_,
	_updated_, _unchanged_, _removed_, or _foreign_ for an authorized\_keys file that the command did not write.

# SSH FILES

*access ssh* writes these files into _DIR_:

_ACCOUNT_.authorized\_keys
	The account's keys. The comment of a key is the user's name, with unusual bytes written as %XX.

sshd\_config
	The settings that the keys need. Name this file with *Include* in the first line of the server's configuration. The hub
	then reads the keys of all accounts from _DIR_. sshd gets a *Match User* block for each account in the access file, and
	must be reloaded when sshd\_config changes.

policy.yaml
	Only for the hub's *--policy*: the *hub* section, and the grants that let keys reach tunnels of other accounts.

With these files, a key gets no shell, command, terminal, sftp, agent or X11 forwarding, and only the listed forwards. On sshd,
the same holds for the whole account: its password and its other keys no longer work. Do not use the authorized\_keys files
on sshd without sshd\_config, because key options cannot forbid listening on Unix sockets.

Each file is replaced atomically, and no file changes if the disk is full. The files of accounts that have left the access
file are removed. The first line of each file marks it as generated; *access ssh* never replaces or removes a file without
that line. The hub ends the sessions of a removed key, but sshd does not.

sshd cannot enforce the following. *--for sshd* leaves out each such line and names it in a warning:

- Unix sockets, hosts with a partial wildcard such as 10.0.0.\*, and _ACCOUNT_/_ADDRESS_
- *listen* on every port, if *hub.reserve* lists a port
- the *hub* section, except that no key may listen on a reserved port

On sshd, each remote forward is a real port on localhost, to which the machine's other users can connect.

# EXIT STATUS

*0*
	Success.

*1*
	A finding, such as a failed test.

*2*
	The file or the command line is invalid, or the cluster cannot be read.

# EXAMPLES

Check an access file before each commit:

```
moat access test access.yaml
```

Find the users of a running cluster that can change any key below /app/:

```
moat access who-can 'write /app/*'
```

# SEE ALSO

*moat*(1), *moat-access.yaml*(5), *moat-probe*(1), *moat-ctl*(1)
