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

An _access file_ (*moat-access.yaml*(5)) lists a cluster's users with their rights and limits, together with tests of
those rights. *moat access* runs an access file's tests, compares the file with a moat or etcd cluster, and applies the
file to the cluster. To measure what a credential can really do, use *moat-probe*(1).

_FILE_ may be *-* for standard input. Warnings about likely mistakes go to standard error, and do not change the exit status.

In the output, _PREFIX_\* stands for all keys with that prefix, and [_FROM_, _TO_) for the keys from _FROM_ up to, but
not including, _TO_. A key or name that could be misread is in double quotes, with escapes such as \\n and \\xff.

# OPTIONS

Commands that read a cluster connect like *moat-ctl*(1), and require the role root.

*-w*, *--write-out* *json*
	Print one JSON object. If a key or name is not valid UTF-8, the JSON object has the exact bytes in a second field,
	whose name ends with _\_base64_.

# COMMANDS

*access test* _FILE_
	Check the file, and evaluate its tests for every possible key. No server is contacted. For each failed test, the
	output gives the test's line number, an example that violates the test (a counterexample), and the rule that allows
	the example:

```
access.yaml:10: monitor can read "/service/pg/secret/", allowed by line 4 (read: /service/*)
```

	After *access test* has printed 20,000 failures, it reports at most three users for each further test.

	The JSON output of *test* has _file_, the counts _users_, _tests_ and _failed_, and the list _failures_. In JSON,
	each failure has _line_, _test_ (_can_, _cannot_, _only_ or _fits_) and _message_. A failure may also have _user_,
	_question_, _key_ or _address_ (the counterexample), and _allowed\_by_ (_line_, _rule_).

*access plan* _FILE_ [*--against* _OLD_] [*--no-gain*] [*--prune*] [*--strict*]
	Show how *apply* would change each user's effective rights. In the output of *plan*, a + marks a _gain_ of rights,
	and a - marks any other change. Raising or removing a limit counts as a gain of rights, and so does turning the
	setting *tenants* or *audit* off.

```
+ monitor  read   /service/* except /service/pg/*
- ann      write  /jobs/*                          (not in the file; removed with --prune)
```

	*plan* also reports whether authentication is disabled, and any reason why *apply* would refuse the file. *plan*
	warns in these cases:

	- A user who is not in the file, but would remain in the cluster, has a right that an *only* test reserves for
	  others.
	- A moat member does not compact its history.
	- A moat member's quota is too small for the file's limits and the member's history retention.

	With *--strict*, *plan* exits with 1 if *apply --strict* would refuse the file.

	*--against* compares _FILE_ with the older access file _OLD_, without contacting a cluster. *--against* also
	compares SSH keys and their permitted addresses. Any change of the access file's *hub* section counts as a gain of
	rights. With *--no-gain*, *plan* exits with status 1 if there is any gain of rights. The paths of SSH key files are
	relative to the access file that names them. To let *plan --against* detect a replaced SSH key, keep the old access
	file and its key files in a separate directory.

	The JSON output of *plan* has _file_, _auth\_enabled_, the counts _gains_ and _losses_, and the lists _changes_,
	_notes_, _warnings_ and _refusals_. In JSON, each change has _change_ (+ or -), _right_, _what_ and
	_needs\_prune_. A change may also have _user_, _note_ and _ranges_ (etcd's _key_ and _range\_end_, in
	base64).

*access apply* _FILE_ [*--password-dir* _DIR_] [*--prune*] [*--raise-level*] [*--strict*] [*--ticket* _ROLE_] [*--track*]
	If the tests pass, give the cluster the file's users, rights and limits. See APPLYING A FILE.
	*--dry-run* is refused; use *plan* instead.

	*--prune* deletes the users that the file does not list.

	The settings *limits*, *tenants* and *audit* need feature level 4 (see *level* in *moat-ctl*(1)). *--raise-level*
	allows *apply* to raise the cluster to feature level 4. At feature level 4, moat 0.2 cannot run in the cluster.

	etcd cannot enforce *limits*, *tenants*, *audit*, or any right in a *may* list except *root*. *apply* reports the
	lines that etcd cannot enforce, and applies the rest of the file. With *--strict*, *apply* refuses a file that the
	cluster cannot fully enforce. *--strict* also refuses the file if a user who is not in the file would keep a right
	that an *only* test reserves for others.

	The JSON output of *apply* has the fields of *plan*, and also _applied_, _steps_, _steps\_done_, _passwords\_set_,
	_passwords\_ended_ and the lists of lines _error_ and _remains_.

*access export*
	Print the cluster's users, with their effective rights and limits, as an access file. *plan* finds no change for an
	exported file. The exported file has no passwords and no roles. *export* lists temporary users, and invited users
	who have not joined yet (*moat-invite*(1)), only in comments. *export* has no JSON output.

*access who-can* _QUESTION_ [_FILE_]
	List each user that has all or part of the right that _QUESTION_ names. *who-can* shows which part of the right each
	user has, and the rules that give it. _QUESTION_ is written as in a test, for example 'write /app/\*' or snapshot.
	Without _FILE_, *who-can* reads the cluster, and names the roles that give the right. If the cluster's
	authentication is disabled, the first line of *who-can* says that everybody has the right.

	The JSON output of *who-can* has _question_, _everybody_ and the list _users_. In JSON, each user has _user_, _all_
	(false if the user has only a part of the right), _part_, an example as _key_ or _address_, and the list
	_allowed\_by_ (_line_ or _role_, and _rule_).

	Without _FILE_, *who-can* answers the SSH questions *reach* and *listen* for moat's SSH servers (*moat-hub*(8)) on
	this machine. An SSH question without _FILE_ must name one address or one invited machine. In JSON answers about a
	hub, each user also has _account_, _fingerprint_, _file_, _inviter_ and _unused\_token_. If the address is a real
	port, which needs no SSH key, the JSON fields _everybody_ and _without\_key_ are set.

*access graph* [_FILE_] [*--svg*]
	For each user, show the SSH keys with their permitted addresses, and the patterns of etcd keys that the user may
	access. *graph* shows each right with its line number in the access file. Without _FILE_, *graph* reads the cluster
	as *who-can* does, and shows no SSH keys, because a cluster does not store them.

	*--svg* writes a picture with three columns: SSH key or certificate, endpoint, and key prefix. The picture
	highlights rights that cover every etcd key, and groups users that have equal rights and no SSH keys. The picture
	shortens long names and lists; its tooltips have them in full.

	The JSON output of *graph* has _auth\_enabled_ and the list _users_. In JSON, each user has _name_ and the
	lists _rights_ and _ssh\_keys_ (_account_, _fingerprint_, _rights_). A right has _action_, _target_, and _line_ or
	_role_. A right to etcd keys also has the JSON fields _key_ and _range\_end_, in base64.

*access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_ [*--server-dir* _DIR_]
	If the tests pass, write the SSH rights for *moat-hub*(8) or *sshd*(8). See SSH FILES.
	If you will copy the generated files to the SSH server, set *--server-dir* to their directory's absolute path on
	that server.

	The JSON output of *access ssh* has _server\_dir_ and the lists _warnings_ and _files_. In JSON, each file has a
	_name_ and an _action_: _created_, _updated_, _unchanged_, _removed_, or _foreign_ for an authorized\_keys file that
	the command did not write.

# APPLYING A FILE

*Interruptions.* *apply* first sets the limits, then grants rights, and then revokes rights. Wherever *apply* stops,
each user keeps the old rights that the file also gives, and has no new right that the file does not give. If *apply* is
interrupted, run it again to finish.

*Refusals.* Before the first step, *apply* refuses a file that would take the role root from the caller (the user who
runs *apply*), from the user root, or from the CA's user moat-ca. If *apply* cannot tell which user runs it, as with a
simple token in *--auth-jwt-token*, it refuses to take the role root from any user. *apply* also refuses to lower the
*connections* limit of the user who runs it. *apply* refuses a file without users if that file would delete a user, or
loosen *limits*, *tenants* or *audit*.

*Omitted settings.* The file replaces the cluster's *limits*, *tenants* and *audit*, and the limits and *audit* of each user that it lists.
A setting that the file omits is turned off, even without *--prune*. *apply* then ends with a warning.

*Other administrators.* *apply* stops with status 1 if another client changes users, roles or limits at the same time.
On etcd 3.4, which reports no auth revision, *apply* detects concurrent changes by rereading all users and roles after
other clients have written. On etcd 3.4, *apply* cannot detect a concurrent password change. On etcd 3.4 with
more than 64 users and roles, *apply* looks for concurrent changes only at intervals, but always before it starts to
revoke rights.

*Roles.* *apply* puts a user's permissions on keys into the role moat-user-_NAME_. If another user holds the role
moat-user-_NAME_, *apply* uses moat-user2-_NAME_ instead. The rights in a user's *may* list correspond to the roles
root, moat:snapshot, moat:compact and moat:inspect. If a user has a role that *apply* does not manage, and that gives
more rights than the file does, *apply* revokes that role from the user, but never changes the role itself. A user whose
effective rights already match the file is not touched. Names that start with moat-apply- and a number are reserved for
temporary roles and users, which the next run of *apply* removes.

*Passwords.* A new user gets a random password that nobody knows. A new user can log in with a certificate at once, and
with a password after you set one with *moat ctl user passwd*. With *--password-dir*, *apply* reads the password of the
user _NAME_ from the single line of the file _DIR_/_NAME_, and sets it if it differs from the current password.

*Tracking.* With *--track*, *apply* records which users, passwords and settings it has set, in the role
moat-tracked-_CLUSTER\_ID_. A later run with *--track* deletes the recorded users that the file no longer lists. If the
file of a recorded password is gone, *--track* replaces that password with a random one. *--track* does not remove users
or passwords that it has not recorded. With an empty access file (no users or settings), *--track* without *--prune*
removes only what earlier runs recorded. Recorded changes are forgotten when you delete the role
moat-tracked-_CLUSTER\_ID_, or when a restore or *moat recover take* gives the cluster a new ID.

*Outdated runs.* While an automated job waits for the cluster, another job can apply a newer access file. To keep a
delayed job from applying an outdated access file, let each job do the following, in order:

. Create a role such as moat-apply-1-_JOB_.
. Check that the job's access file is the current one.
. Run *apply* with *--ticket* moat-apply-1-_JOB_.

Each run of *apply* deletes the *--ticket* roles of other jobs, and stops with status 1 if its own *--ticket* role is
gone. *--ticket* does not work with etcd 3.4.

*What is always kept.* *--prune* never deletes root. On a cluster from *moat-init*(1), *--prune* also keeps the user
moat-ca, _MEMBER_-admin for each current member, and invited users who have not joined yet. *apply* never revokes a
user's right to read its own renewed certificate in the key /\_moat/cert/_NAME_. The access file's tests ignore the
right to /\_moat/cert/_NAME_, and ignore users such as moat-ca unless the file lists them. However, *plan* and *apply*
report if a user such as moat-ca has a right that an *only* test reserves for others.

*Disabled authentication.* If authentication is disabled and the user who runs *apply* will have the role root, *apply*
enables authentication as its last step. *apply* creates the user root if necessary. For *apply* to enable
authentication, you must log in as root or as a user with *may: [root]* in the file, with one of these credentials:

- *--user*. The password that you give becomes the user's password, because no server checks passwords
  while authentication is disabled.
- A certificate, on a server with *--client-cert-auth*. If the server turns out to ignore your certificate's name,
  *apply* disables authentication again. To be able to roll back authentication, *apply* creates a temporary root user
  whose password is derived from your certificate's private key. If *apply* is killed while it enables authentication,
  the next *apply* with the same TLS private key disables authentication, and deletes the temporary root user.

If *apply* cannot enable authentication with your credentials, it writes the users, prints the command that enables
authentication, and exits with status 1.

# SSH FILES

*access ssh* writes these files into _DIR_:

_ACCOUNT_.authorized\_keys
	The account's keys. In authorized\_keys, each key's comment is the user's name, with unusual bytes written as %XX.

sshd\_config
	The SSH server settings for the keys. *Include* the generated sshd\_config in the first line of the SSH
	server's configuration. With *--for hub*, the generated sshd\_config makes the server accept only the keys in _DIR_,
	for all accounts. Never include a file written with *--for hub* in sshd's configuration. With *--for sshd*, the
	generated sshd\_config has a *Match User* block for each account in the access file. Reload sshd when the generated
	sshd\_config changes.

policy.yaml
	This file is written only for the hub, which reads it with *--policy*. The file policy.yaml contains the access
	file's *hub* section, and the rules that let SSH keys reach tunnels of other accounts.

With the generated files, an SSH key can use only the forwards that the access file lists, and gets no shell,
command, terminal, sftp, agent or X11 forwarding. On sshd, the whole account is restricted to forwarding. While an
account is in the access file, its password and its other keys do not work. On sshd, do not use the generated
authorized\_keys files without the generated sshd\_config, because key options cannot forbid listening on Unix sockets.
*--for sshd* warns if the access file lists root or your own account. *--for sshd* also warns if you removed an account
from the access file, because that account's password and other keys then work again.

On *moat hub*, *GatewayPorts* and *Match* blocks outside the generated files still apply, but the access file's tests
do not consider them. *moat-probe*(1) checks the running server.

Each file is replaced atomically, and none changes if the disk is full. *access ssh* deletes the authorized\_keys files
of accounts that the access file no longer lists. *access ssh* touches only files whose first line marks them as
generated, and refuses a directory that was written with a different *--for* value. When you remove an SSH key, *moat
hub* ends the key's open sessions, but sshd does not.

*--for sshd* omits, with a warning, the following rules, which sshd cannot enforce:

- rules for Unix sockets, for hosts with a partial wildcard such as 10.0.0.\*, and for addresses of the form
  _ACCOUNT_/_ADDRESS_
- a *listen* rule for all ports, if the access file reserves a port in *hub.reserve*
- the access file's *hub* section (but the ports in *hub.reserve* stay forbidden for listening)

On sshd, each remote forward is a real port on localhost, to which the machine's other users can connect.

# EXIT STATUS

*0*
	Success.

*1*
	The command found a problem, such as a failed test, a gain of rights with *--no-gain*, or a file that *apply*
	refuses.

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
