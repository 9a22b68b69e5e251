moat-access(1)

# NAME

moat-access - test, apply and query one file of users and rights

# SYNOPSIS

*moat access test* _FILE_

*moat access plan* _FILE_ [*--against* _OLD_] [*--no-gain*] [*--prune*] [*--strict*]

*moat access apply* _FILE_ [*--password-dir* _DIR_] [*--prune*] [*--raise-level*] [*--strict*] [*--ticket*
_ROLE_] [*--track*]

*moat access export*

*moat access who-can* _QUESTION_ [_FILE_]

*moat access graph* [_FILE_] [*--svg*]

*moat access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_ [*--server-dir* _DIR_]

# DESCRIPTION

An _access file_ (*moat-access.yaml*(5)) lists a cluster's users with their rights and limits, together with tests of
those rights. *moat access* runs these tests, compares the file with a moat or etcd cluster, and applies the file to the
cluster. To measure what a credential can really do, use *moat-probe*(1).

_FILE_ may be *-* for standard input. Warnings about likely mistakes go to standard error, and do not change the exit
status.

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
	output gives the test's line number, a counterexample, and the rule that allows it:

```
access.yaml:10: monitor can read "/service/pg/secret/", allowed by line 4 (read: /service/*)
```

	After 20,000 failures, *test* reports at most three failing users for each remaining test.

	The JSON output of *test* has _file_, the counts _users_, _tests_ and _failed_, and the list _failures_. Each
	failure has _line_, _test_ (_can_, _cannot_, _only_ or _fits_) and _message_. A failure may also have _user_,
	_question_, a counterexample in _key_ or _address_, and _allowed\_by_ (_line_, _rule_).

*access plan* _FILE_ [*--against* _OLD_] [*--no-gain*] [*--prune*] [*--strict*]
	Show how *apply* would change each user's effective rights. In the output, a + marks a _gain_ of rights, and a -
	marks any other change. Raising or removing a limit counts as a gain, and so does turning *tenants* or *audit* off.

```
+ monitor  read   /service/* except /service/pg/*
- ann      write  /jobs/*                          (not in the file; removed with --prune)
```

	*plan* also reports whether authentication is disabled, and any reason why *apply* would refuse the file. *plan*
	warns in these cases:

	- After *apply*, the cluster would still have a user that the file does not list, and that user would fail one of
	  the file's *only* tests.
	- A moat member does not compact its history.
	- A moat member's quota is too small for the file's limits and the member's history retention.

	With *--strict*, *plan* exits with status 1 if *apply --strict* would refuse the file.

	*--against* compares _FILE_ with the older access file _OLD_, including SSH keys and their addresses, without
	contacting a cluster. Any change of the access file's *hub* section counts as a gain of rights. With *--no-gain*,
	*plan* exits with status 1 if there is any gain of rights. To let *plan --against* detect a replaced SSH key, keep
	the old access file and its key files in a separate directory.

	The JSON output of *plan* has _file_, _auth\_enabled_, the counts _gains_ and _losses_, and the lists _changes_,
	_notes_, _warnings_ and _refusals_. Each change has _change_ (+ or -), _right_, _what_ and _needs\_prune_. A change
	may also have _user_, _note_ and _ranges_ (etcd's _key_ and _range\_end_, in base64).

*access apply* _FILE_ [*--password-dir* _DIR_] [*--prune*] [*--raise-level*] [*--strict*] [*--ticket*
_ROLE_] [*--track*]
	If the tests in _FILE_ pass, give the cluster the file's users, rights and limits. See APPLYING A FILE.
	*--dry-run* is refused; use *plan* instead.

	*--prune* deletes the users that the file does not list.

	The settings *limits*, *tenants* and *audit* need feature level 4 or higher (see *level* in *moat-ctl*(1)). If the
	cluster's level is lower, *--raise-level* lets *apply* raise it to 4. At feature level 4, moat 0.2 cannot run in the
	cluster.

	etcd cannot enforce *limits*, *tenants*, *audit*, or any right in a *may* list except *root*. On etcd, *apply*
	reports the lines that use these features, and applies the rest of the file. With *--strict*, *apply* refuses a file
	that the cluster cannot fully enforce. *--strict* also refuses the file if a user who remains in the cluster, but is
	not in the file, violates an *only* test.

	The JSON output of *apply* has the fields of *plan*, and also _applied_, _steps_, _steps\_done_, _passwords\_set_,
	_passwords\_ended_, _error_ and _remains_. _passwords\_ended_ counts the passwords that *--track* replaced with
	random ones. _error_ and _remains_ are lists of text lines. _remains_ describes what outlives the deleted users,
	such as their certificates and leases.

*access export*
	Print the cluster's users, with their effective rights and limits, as an access file. *plan* finds no difference
	between the cluster and its exported file. *export* lists temporary users, and invited users who have not joined yet
	(*moat-invite*(1)), only in comments. *export* has no JSON output.

*access who-can* _QUESTION_ [_FILE_]
	List each user that has all or part of the right that _QUESTION_ names, with the rules that give it. _QUESTION_ is
	written as in a test, for example 'write /app/\*' or snapshot. Without _FILE_, *who-can* reads the cluster, and
	names the roles that give the right. If the cluster's authentication is disabled, *who-can* first says that
	everybody has the right.

	The JSON output of *who-can* has _question_, _everybody_ and the list _users_. Each entry of _users_ has _user_,
	_all_, _part_, an example in _key_ or _address_, and the list _allowed\_by_. _part_ is the part of the right that
	the user has, and _all_ is true if that is the whole right. Each entry of _allowed\_by_ has _rule_, and _line_ or
	_role_.

	Without _FILE_, a *reach* or *listen* question is about the SSH hubs (*moat-hub*(8)) on this machine. Such a
	question must name one address, or one machine that was invited with *moat hub invite*. In the JSON output, each
	entry of _users_ then also has _account_, _fingerprint_, _file_, _inviter_ and _unused\_token_. If the hub publishes
	the address to clients without an SSH key, _everybody_ is true, and _without\_key_ describes those clients.

*access graph* [_FILE_] [*--svg*]
	Show each user's SSH keys, permitted addresses and patterns of etcd keys, with their line numbers in the access
	file. Without _FILE_, *graph* reads the cluster, and shows no SSH keys.

	*--svg* writes a picture with three columns: SSH key or certificate, endpoint, and key prefix. The picture
	highlights rights that cover every etcd key, groups users that have equal rights and no SSH keys, and shortens long
	names and lists, which its tooltips give in full.

	The JSON output of *graph* has _auth\_enabled_ and the list _users_. Each user has _name_ and the lists _rights_ and
	_ssh\_keys_ (_account_, _fingerprint_, _rights_). A right has _action_, _target_, and _line_ or _role_. A right to
	etcd keys also has _key_ and _range\_end_, in base64.

*access ssh* _FILE_ *--for* *hub*|*sshd* *--out* _DIR_ [*--server-dir* _DIR_]
	If the tests in _FILE_ pass, write its SSH rights as configuration files for *moat-hub*(8) or *sshd*(8). See SSH
	FILES. If you will copy the generated files to the SSH server, set *--server-dir* to their absolute directory there.

	The JSON output of *access ssh* has _server\_dir_ and the lists _warnings_ and _files_. Each file has a _name_ and
	an _action_: _created_, _updated_, _unchanged_, _removed_, or _foreign_ for an authorized\_keys file that the
	command did not write.

# APPLYING A FILE

*Interruptions.* *apply* first sets the limits, then grants rights, and then revokes rights. Even if *apply* stops
halfway, no user loses a right that the file gives, or gains a right that the file does not give. If *apply* is
interrupted, run it again to finish.

*Refusals.* Before the first step, *apply* refuses a file that would take the role root from the user who runs *apply*,
from the user root, or from the CA's user moat-ca. If *apply* cannot identify its own user (for example, if
*--auth-jwt-token* is not a JWT), it refuses to take the role root from anyone. To prevent a lockout, *apply* also
refuses to lower its own user's *connections* limit. A file that lists no users is refused if it would delete a user, or
loosen *limits*, *tenants* or *audit*. *apply* skips this last check if you use *--track* without *--prune*.

*Omitted settings.* *apply* replaces the cluster's settings *limits*, *tenants* and *audit*, and each listed user's
*limits* and *audit*. A setting that the file omits is turned off with a warning, even without *--prune*.

*Other administrators.* *apply* stops with status 1 if another client changes users, roles or limits at the same time.
On etcd 3.4, which reports no auth revision, *apply* cannot detect a concurrent password change. On etcd 3.4 with more
than 64 users and roles, *apply* does not check for concurrent changes before every step. It always checks before it
starts to revoke rights.

*Roles.* *apply* puts a user's permissions on keys into the role moat-user-_NAME_. If another user has that role,
*apply* uses moat-user2-_NAME_ instead. The rights in a user's *may* list correspond to the roles root, moat:snapshot,
moat:compact and moat:inspect. If any other role gives a user more rights than the file does, *apply* takes that role
from the user. The role itself keeps its permissions. A user whose effective rights already match the file is not
touched. Names that start with moat-apply-_NUMBER_ are reserved for temporary roles and users, which the next *apply*
removes.

*Passwords.* A new user gets a random password that nobody knows. The user can log in with a certificate at once, and
with a password after you set one with *moat ctl user passwd*. With *--password-dir*, *apply* reads the password of the
user _NAME_ from the single line of the file _DIR_/_NAME_, and sets it if it differs from the current password.

*Tracking.* With *--track*, *apply* records which users, passwords and settings it has set, in the role
moat-tracked-_CLUSTER\_ID_. A later run with *--track* deletes the recorded users that the file no longer lists. If a
recorded password's file is no longer in *--password-dir*, that run sets a random password. *--track* does not remove
unrecorded users or passwords. To undo only the recorded changes, run *apply --track*, without *--prune*, on a file that
has no users or settings. The record is lost if you delete the moat-tracked role, or if a restore or *moat recover take*
changes the cluster's ID.

*Outdated runs.* To keep a delayed automated job from applying an outdated access file after a newer one, let each job
do the following, in order:

. Create a role such as moat-apply-1-_JOB_.
. Check that the job's access file is still the latest version.
. Run *apply* with *--ticket* moat-apply-1-_JOB_.

Each *apply* deletes the roles that other jobs created in step 1. If a job's role has been deleted, the job's *apply*
exits with status 1. *--ticket* does not work with etcd 3.4.

*What is always kept.* *--prune* never deletes root. On a cluster that *moat-init*(1) created, *--prune* also keeps the
user moat-ca, each current member's user _MEMBER_-admin, and invited users who have not joined yet. Tests ignore users
that the file does not list. However, *plan* and *apply* report if a user that *--prune* keeps would violate an *only*
test. A user from *moat-invite*(1) keeps the right to read its own renewed certificate in the key /\_moat/cert/_NAME_.

*Disabled authentication.* If authentication is disabled and the user who runs *apply* will have the role root, *apply*
enables authentication as its last step. *apply* creates the user root if necessary. To enable authentication, run
*apply* as the etcd user root, or as a user that has *may: [root]* in the file. Use one of these credentials:

- *--user*. Servers cannot check your password while authentication is disabled, so *apply* sets the user's password to
  the one in *--user*.
- A certificate, on a server with *--client-cert-auth*. To prevent a lockout, *apply* first creates a temporary root
  user, and derives its password from your certificate's private key. If the server does not accept your certificate as
  a login, *apply* uses the temporary user to disable authentication again. If *apply* is killed during this step, run
  it again with the same private key. The new run disables authentication, and deletes the temporary user.

If *apply* cannot enable authentication with your credentials, it writes the users, prints the command that enables
authentication, and exits with status 1.

# SSH FILES

*access ssh* writes these files into _DIR_:

_ACCOUNT_.authorized\_keys
	The account's keys. Each key's comment is the user's name, with unusual bytes written as %XX.

sshd\_config
	*Include* this file in the first line of the SSH server's configuration. With *--for hub*, the file makes the server
	accept only the keys in _DIR_, for all accounts. For that reason, never include a file written with *--for hub* in
	sshd's configuration. With *--for sshd*, the file has a *Match User* block for each account in the access file.
	Reload sshd when the generated sshd\_config changes.

policy.yaml
	Only the hub needs this file, and reads it with *--policy*. It contains the access file's *hub* section, and the
	rules that let SSH keys reach other accounts' tunnels.

With the generated files, an SSH key can use only the forwards that the access file lists, and gets no shell, command,
terminal, sftp, agent or X11 forwarding. On sshd, the listed accounts can only forward ports. While an SSH account is in
the access file, its password and its unlisted keys do not work. On sshd, do not use the generated authorized\_keys
files without the generated sshd\_config, because key options cannot forbid listening on Unix sockets. *--for sshd*
warns if the access file lists root or your own account. If you remove an account from the file, *--for sshd* warns that
the account's password and unlisted keys will work again.

The access file's tests ignore *GatewayPorts* and *Match* blocks in the hub's other configuration files, although the
hub applies them.

Each file is replaced atomically, and none changes if the disk is full. *access ssh* deletes the authorized\_keys files
of accounts that the access file no longer lists. *access ssh* touches only files whose first line marks them as
generated, and refuses a directory that was written with a different *--for* value. When you remove an SSH key, *moat
hub* ends the key's open sessions, but sshd does not.

*--for sshd* omits, with a warning, the rules that sshd cannot enforce:

- It omits rules for Unix sockets, for partial wildcards such as 10.0.0.\*, and for _ACCOUNT_/_ADDRESS_.
- If *hub.reserve* lists a port, it omits rules that allow listening on every port.
- It omits the *hub* section. Even so, the file's SSH keys cannot listen on the ports in *hub.reserve*.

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
