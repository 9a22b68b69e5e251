moat-access(1)

# NAME

moat-access - test, apply and query one file of users and rights

# SYNOPSIS

*moat access test* _FILE_

*moat access plan* _FILE_ [*--against* _OLD_] [*--no-gain*] [*--prune*] [*--strict*]

*moat access apply* _FILE_ [*--password-dir* _DIR_] [*--prune*] [*--raise-level*] [*--strict*] [*--ticket* _ROLE_] [*--track*]

*moat access export*

*moat access who-can* _QUESTION_ [_FILE_]

*moat access graph* [_FILE_] [*--svg*]

*moat access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_ [*--server-dir* _DIR_]

# DESCRIPTION

*moat access* decides the tests of an access file (*moat-access.yaml*(5)), and compares the file with a moat or etcd cluster.
To measure what a credential can really do, use *moat-probe*(1).

_FILE_ may be *-* for standard input. Warnings about likely mistakes go to standard error, and do not change the exit status.

In the output, _PREFIX_\* stands for all keys with that prefix, and [_FROM_, _TO_) for the keys from _FROM_ up to, but
not including, _TO_. A key or name that could be misread is in double quotes, with escapes such as \\n and \\xff.

# OPTIONS

Commands that read a cluster connect like *moat-ctl*(1), and require the role root.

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

*access plan* _FILE_ [*--against* _OLD_] [*--no-gain*] [*--prune*] [*--strict*]
	Preview changes of each user's effective rights, with + for gains and - otherwise. A higher or removed limit is a gain,
	and so is turning *tenants* or *audit* off.

```
+ monitor  read   /service/* except /service/pg/*
- ann      write  /jobs/*                          (not in the file; removed with --prune)
```

	*plan* also says if authentication is disabled, and why *apply* would refuse the file. It warns if an *only* test fails for a
	remaining unlisted user, or if a moat member does not compact or its quota and retention do not fit the limits.
	With *--strict*, *plan* exits with 1 if *apply --strict* would refuse.

	*--against* compares _FILE_ offline with an older file, including SSH keys and addresses.
	Any change of the *hub* section counts as a gain. *--no-gain* makes any gain exit with status 1.
	Key files are found relative to each access file. To notice a replaced key file, keep _OLD_ with its own key files in another directory.

	The JSON object has _file_, _auth\_enabled_, the counts _gains_ and _losses_, and the lists _changes_, _notes_, _warnings_ and
	_refusals_. Each change has _change_ (+ or -), _right_, _what_ and _needs\_prune_. Where they apply, it also has _user_, _note_
	and _ranges_ (etcd's _key_ and _range\_end_, in base64).

*access apply* _FILE_ [*--password-dir* _DIR_] [*--prune*] [*--raise-level*] [*--strict*] [*--ticket* _ROLE_] [*--track*]
	If the tests pass, give the cluster the file's users, rights and limits. See APPLYING A FILE.
	*--dry-run* is refused; use *plan* instead.

	*--prune* deletes unlisted users. *--raise-level* allows raising the cluster's feature level to 4,
	which *limits*, *tenants* and *audit* need; moat 0.2 cannot run the cluster afterwards. etcd cannot enforce these settings
	or *may*, except *root*. *apply* names such lines and applies the rest, or with *--strict* refuses the file. *--strict* also
	refuses if an *only* test fails for a remaining unlisted user.

	The JSON object has the members of *plan*, and _applied_, _steps_, _steps\_done_, _passwords\_set_, _passwords\_ended_ and the lists of lines _error_ and _remains_.

*access export*
	Print the cluster's users, with their effective rights and limits, as an access file. *plan* finds no change for that file.
	The file has no passwords and no roles. Temporary users and the users of open invitations get only a comment. There is no JSON form.

*access who-can* _QUESTION_ [_FILE_]
	List each user that has the right, or a part of it, with that part and the rules that allow it. _QUESTION_ is
	written as in a test, for example 'write /app/\*' or snapshot. Without _FILE_, *who-can* reads the cluster, and names
	roles instead of lines. If authentication is disabled there, the first line says that everybody has the right.

	The JSON object has _question_, _everybody_ and the list _users_. Each user has _user_, _all_ (false if the user
	has only a part of the right), _part_, an example as _key_ or _address_, and the list _allowed\_by_ (_line_ or _role_,
	and _rule_).

	Without _FILE_, *reach* and *listen* ask this machine's hubs about one address or device name. JSON users then add
	_account_, _fingerprint_, _file_, _inviter_ and _unused\_token_. A published port sets _everybody_ and _without\_key_.

*access graph* [_FILE_] [*--svg*]
	Show each user's SSH keys with their addresses, and key patterns, each with its line. Without _FILE_, *graph* reads the
	cluster as *who-can* does; a cluster does not know SSH keys.

	*--svg* writes a picture with three columns: SSH key or certificate, endpoint, and key prefix. Rights that cover every
	key are highlighted. Users with equal rights and no SSH keys are drawn together. The picture shortens long names and lists;
	its tooltips have them in full.

	The JSON object has _auth\_enabled_ and the list _users_. Each user has _name_ and the lists _rights_ and _ssh\_keys_
	(_account_, _fingerprint_, _rights_). A right has _action_, _target_, and _line_ or _role_. A right to keys also has
	etcd's _key_ and _range\_end_, in base64.

*access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_ [*--server-dir* _DIR_]
	If the tests pass, write the SSH rights for *moat-hub*(8) or *sshd*(8). See SSH FILES.
	If you will copy the files to the server, *--server-dir* is their absolute path there.

	The JSON object has _server\_dir_ and the lists _warnings_ and _files_. Each file has a _name_ and an _action_: _created_,
	_updated_, _unchanged_, _removed_, or _foreign_ for an authorized\_keys file that the command did not write.

# APPLYING A FILE

*Interruptions.* *apply* sets the limits, grants, and then revokes, with one request for each step. After any step, each user has
all rights that both the old state and the file give, and no right that neither gives. Run *apply* again to finish.

*Refusals.* Before the first step, *apply* refuses a file that would take the role root from its caller, from the user root or from
moat-ca. If the caller's name is unknown, as with a simple token in *--auth-jwt-token*, no user may lose that role.
*apply* also refuses to lower its caller's limit on *connections*. It refuses a file without users if that file would delete a user, or
loosen *limits*, *tenants* or *audit*.

*Omitted settings.* The file replaces the cluster's *limits*, *tenants* and *audit*, and the limits and *audit* of each user that it lists.
A setting that the file omits is turned off, also without *--prune*. *apply* then ends with a warning.

*Other administrators.* *apply* stops with status 1 if another client changes users, roles or limits. On etcd 3.4, which reports no
auth revision, *apply* compares all users and roles whenever the Raft log has entries from other clients. It cannot notice a changed
password there. With more than 64 users and roles, it compares only at intervals, and always before it starts to revoke.

*Roles.* A user's keys go into the role moat-user-_NAME_. If another user holds that role, *apply* uses moat-user2-_NAME_ instead.
The entries of *may* are the roles root, moat:snapshot, moat:compact and moat:inspect. A user loses any other role that gives more than the
file; the role itself is never changed. A user whose effective rights already match the file is not touched. Names that start with
moat-apply- and a number are reserved for temporary roles and users, which the next run removes.

*Passwords.* A new user gets a random password that nobody knows. The user can log in with a certificate at once, and with a password
after *moat ctl user passwd*. With *--password-dir*, the single line of each file _DIR_/_NAME_ becomes that user's password if it differs.

*Tracking.* With *--track*, *apply* records the users, passwords and settings that it gives, in the role moat-tracked-_CLUSTER\_ID_.
A later run with *--track* deletes the recorded users that the file no longer lists, and replaces each recorded password that has no file
by a random one. Other users and passwords stay. Without *--prune*, a file with no users and no settings withdraws only what is recorded.
To forget the record, delete the role. A restore or *moat recover take* gives the cluster a new ID, and so ends the record too.

*Outdated runs.* A job that waits for the cluster can be overtaken by a job with a newer file. To prevent that, create a role such as
moat-apply-1-_JOB_, then check that the file is current, and then run *apply* with that role as *--ticket*. Every other run deletes the
role, and *apply* stops with status 1 if the role is gone. etcd 3.4 is not supported.

*What is always kept.* *--prune* never deletes root. On a cluster from *moat-init*(1), it also keeps moat-ca, _MEMBER_-admin for each
current member, and the users of open invitations. Users keep any right to read their renewed certificate, /\_moat/cert/_NAME_.
Tests count neither this right nor unlisted kept users, but *plan* and *apply* name each kept user that has the right of an *only* test.

*Disabled authentication.* *apply* enables authentication as its last step if its caller will have the role root. It creates the user
root if necessary. The caller must be root or a root user of the file, and must use one of these:

- *--user*. The supplied password becomes that user's password, because no server checks passwords while authentication is disabled.
- A certificate, on a server with *--client-cert-auth*. If the server then ignores the certificate's name, *apply* disables authentication again.
  For that, it creates a temporary root user whose password is derived from the certificate's private key. If *apply* is killed at that
  moment, the next *apply* with the same key disables authentication, and deletes the user.

Otherwise *apply* writes the users, prints the command that enables authentication, and exits with status 1.

# SSH FILES

*access ssh* writes these files into _DIR_:

_ACCOUNT_.authorized\_keys
	The account's keys. The comment of a key is the user's name, with unusual bytes written as %XX.

sshd\_config
	The settings that the keys need. Name this file with *Include* in the first line of the server's configuration. The hub
	then accepts only the keys in _DIR_, for all accounts, so sshd must never include the hub's file. sshd gets a *Match User* block for each account in the access file, and
	must be reloaded when sshd\_config changes.

policy.yaml
	Only for the hub's *--policy*: the *hub* section, and the grants that let keys reach tunnels of other accounts.

With these files, a key gets no shell, command, terminal, sftp, agent or X11 forwarding, and only the listed forwards. On sshd,
the same holds for the whole account: its password and its other keys do not work while it is in the access file. Do not use the authorized\_keys files
on sshd without sshd\_config, because key options cannot forbid listening on Unix sockets. *--for sshd* warns if the file lists
root or your own account, and if an account leaves the file and so regains its other logins.

On the hub, *GatewayPorts* and *Match* blocks in the rest of the configuration still apply, and the tests do not see them.
*moat-probe*(1) checks the running server.

Each file is replaced atomically, and none changes if the disk is full. Files of removed accounts are deleted. *access ssh* touches
only files whose first line marks them as generated, and refuses a directory written for the other kind of server.
The hub ends the sessions of a removed key, but sshd does not.

sshd cannot enforce the following. *--for sshd* leaves out each such line and names it in a warning:

- Unix sockets, hosts with a partial wildcard such as 10.0.0.\*, and _ACCOUNT_/_ADDRESS_
- *listen* on every port, if *hub.reserve* lists a port
- the *hub* section, except that no key may listen on a reserved port

On sshd, each remote forward is a real port on localhost, to which the machine's other users can connect.

# EXIT STATUS

*0*
	Success.

*1*
	A finding, such as a failed test, a gain with *--no-gain*, or a refusal to apply.

*2*
	The file or the command line is invalid, or a request to the cluster has failed.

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
