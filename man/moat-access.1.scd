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
those rights. *moat access* runs these tests, compares the file with a moat or etcd cluster, and applies the file to the
cluster. To measure what a credential can really do, use *moat-probe*(1).

_FILE_ may be *-* for standard input. Warnings about likely mistakes go to standard error, and do not change the exit status.

In the output, _PREFIX_\* stands for all keys with that prefix, and [_FROM_, _TO_) for the keys from _FROM_ up to, but
not including, _TO_. A key or name that could be misread is in double quotes, with escapes such as \\n and \\xff.

# OPTIONS

Commands that read a cluster connect like *moat-ctl*(1), and require the role root.

*-w*, *--write-out* *json*
	Print one JSON object. If a key or name is not valid UTF-8, the object has a second field with the exact bytes. The
	name of that field ends with _\_base64_.

# COMMANDS

*access test* _FILE_
	Check the file, and evaluate its tests for every possible key. No server is contacted. Each failure is one line with
	the test's position, an example that violates the test (a counterexample), and the line of the file that allows the
	example:

```
access.yaml:10: monitor can read "/service/pg/secret/", allowed by line 4 (read: /service/*)
```

	After 20,000 failures, each further test names at most three users.

	The JSON object has _file_, the counts _users_, _tests_ and _failed_, and the list _failures_. Each failure has
	_line_, _test_ (_can_, _cannot_, _only_ or _fits_) and _message_. Where they apply, it also has _user_, _question_,
	the counterexample as _key_ or _address_, and _allowed\_by_ (_line_, _rule_).

*access plan* _FILE_ [*--against* _OLD_] [*--no-gain*] [*--prune*] [*--strict*]
	Show how *apply* would change each user's effective rights. A + marks a _gain_ of rights, and a - marks any other
	change. Raising or removing a limit counts as a gain, and so does turning *tenants* or *audit* off.

```
+ monitor  read   /service/* except /service/pg/*
- ann      write  /jobs/*                          (not in the file; removed with --prune)
```

	*plan* also reports whether authentication is disabled, and any reason why *apply* would refuse the file. *plan*
	warns in these cases:

	- An *only* test fails because of a user who is not in the file but would remain in the cluster.
	- A moat member does not compact its history.
	- A moat member's quota and retention do not fit the file's limits.

	With *--strict*, *plan* exits with 1 if *apply --strict* would refuse.

	*--against* compares _FILE_ with the older access file _OLD_, without contacting a cluster. The comparison includes
	SSH keys and addresses. Any change of the *hub* section counts as a gain. With *--no-gain*, *plan* exits with status
	1 if there is any gain. Key files are found relative to each access file. To let *plan* detect a replaced key file,
	keep _OLD_ with its own key files in another directory.

	The JSON object has _file_, _auth\_enabled_, the counts _gains_ and _losses_, and the lists _changes_, _notes_, _warnings_ and
	_refusals_. Each change has _change_ (+ or -), _right_, _what_ and _needs\_prune_. Where they apply, it also has _user_, _note_
	and _ranges_ (etcd's _key_ and _range\_end_, in base64).

*access apply* _FILE_ [*--password-dir* _DIR_] [*--prune*] [*--raise-level*] [*--strict*] [*--ticket* _ROLE_] [*--track*]
	If the tests pass, give the cluster the file's users, rights and limits. See APPLYING A FILE.
	*--dry-run* is refused; use *plan* instead.

	*--prune* deletes the users that the file does not list.

	The settings *limits*, *tenants* and *audit* need feature level 4 (see *level* in *moat-ctl*(1)). *--raise-level*
	allows *apply* to raise the cluster to that level. Afterwards, moat 0.2 cannot run in the cluster.

	etcd cannot enforce these three settings, or any entry of *may* except *root*. On etcd, *apply* reports such lines
	and applies the rest of the file. With *--strict*, *apply* refuses the file instead. *--strict* also refuses the
	file if an *only* test fails because of an unlisted user who would remain in the cluster.

	The JSON object has the same fields as for *plan*. It also has _applied_, _steps_, _steps\_done_, _passwords\_set_,
	_passwords\_ended_ and the lists of lines _error_ and _remains_.

*access export*
	Print the cluster's users, with their effective rights and limits, as an access file. *plan* finds no change for that file.
	The file has no passwords and no roles. Temporary users, and the users of unused invitations (*moat-invite*(1)),
	appear only in comments. *export* has no JSON output.

*access who-can* _QUESTION_ [_FILE_]
	List each user that has all or part of the right that _QUESTION_ names. For each user, the output shows the allowed
	part and the rules that allow it. _QUESTION_ is written as in a test, for example 'write /app/\*' or snapshot.
	Without _FILE_, *who-can* reads the cluster, and names roles instead of lines. If authentication is disabled there,
	the first line says that everybody has the right.

	The JSON object has _question_, _everybody_ and the list _users_. Each user has _user_, _all_ (false if the user
	has only a part of the right), _part_, an example as _key_ or _address_, and the list _allowed\_by_ (_line_ or _role_,
	and _rule_).

	Without _FILE_, a *reach* or *listen* question is about the hubs (*moat-hub*(8)) on this machine, and must name one
	address or one device. Each user in the JSON object then also has _account_, _fingerprint_, _file_, _inviter_ and
	_unused\_token_. If the address is a real (published) port, which needs no SSH key, the object has _everybody_ and
	_without\_key_ set.

*access graph* [_FILE_] [*--svg*]
	For each user, show the SSH keys with their permitted addresses, and the patterns of etcd keys that the user may
	access. Each right is shown with its line in the file. Without _FILE_, *graph* reads the cluster as *who-can* does,
	and shows no SSH keys, because a cluster does not store them.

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

*Interruptions.* *apply* first sets the limits, then grants rights, and then revokes rights. Each step is one request.
After any step, each user has all rights that both the old state and the file give, and no right that neither gives. If
*apply* is interrupted, run it again to finish.

*Refusals.* Before the first step, *apply* refuses a file that would take the role root from the caller (the user who
runs *apply*), from the user root, or from the CA's user moat-ca. If the caller's name is unknown, as with a simple
token in *--auth-jwt-token*, no user may lose that role. *apply* also refuses to lower its caller's limit on
*connections*. It refuses a file without users if that file would delete a user, or loosen *limits*, *tenants* or
*audit*.

*Omitted settings.* The file replaces the cluster's *limits*, *tenants* and *audit*, and the limits and *audit* of each user that it lists.
A setting that the file omits is turned off, even without *--prune*. *apply* then ends with a warning.

*Other administrators.* *apply* stops with status 1 if another client changes users, roles or limits. etcd 3.4 reports
no auth revision. On that release, *apply* therefore compares all users and roles whenever the Raft log has entries from
other clients. This comparison cannot detect a changed password. With more than 64 users and roles, *apply* compares
only at intervals, but always before it starts to revoke rights.

*Roles.* *apply* puts a user's permissions on keys into the role moat-user-_NAME_. If another user holds that role,
*apply* uses moat-user2-_NAME_ instead. The entries of *may* correspond to the roles root, moat:snapshot, moat:compact
and moat:inspect. If a user has any other role that gives more rights than the file does, *apply* revokes that role from
the user, but never changes the role itself. A user whose effective rights already match the file is not touched. Names
that start with moat-apply- and a number are reserved for temporary roles and users, which the next run of *apply*
removes.

*Passwords.* A new user gets a random password that nobody knows. The user can log in with a certificate at once, and with a password
after *moat ctl user passwd*. With *--password-dir*, *apply* reads the password of the user _NAME_ from the single line
of the file _DIR_/_NAME_, and sets it if it differs from the current password.

*Tracking.* With *--track*, *apply* records the users, passwords and settings that it gives, in the role moat-tracked-_CLUSTER\_ID_.
A later run with *--track* deletes the recorded users that the file no longer lists, and replaces a recorded password
with a random one if its password file no longer exists. Users and passwords that are not recorded stay unchanged. If
the access file has no users and no settings, and you omit *--prune*, *apply* removes only what is recorded. To discard
the record, delete the role. The record also ends when a restore or *moat recover take* gives the cluster a new ID.

*Outdated runs.* While an automated job waits for the cluster, another job can apply a newer access file. To keep the
first job from then applying its older file, let each job do the following, in order:

. Create a role such as moat-apply-1-_JOB_.
. Check that the job's access file is the current one.
. Run *apply* with that role as *--ticket*.

Every other run of *apply* deletes the role, and *apply* stops with status 1 if its *--ticket* role is gone. *--ticket*
does not work with etcd 3.4.

*What is always kept.* *--prune* never deletes root. On a cluster from *moat-init*(1), *--prune* also keeps the user
moat-ca, _MEMBER_-admin for each current member, and the users of unused invitations. Users keep any right to read their
renewed certificate, /\_moat/cert/_NAME_. The file's tests ignore this right, and ignore kept users that the file does
not list. However, *plan* and *apply* report each kept user that has a right which an *only* test restricts.

*Disabled authentication.* If authentication is disabled and the caller will have the role root, *apply* enables
authentication as its last step. *apply* creates the user root if necessary. The caller must be the user root or a user
with *may: [root]* in the file, and must log in with one of these credentials:

- *--user*. The supplied password becomes that user's password, because no server checks passwords while authentication is disabled.
- A certificate, on a server with *--client-cert-auth*. If the server then ignores the certificate's name, *apply* disables authentication again.
  To be able to do so, *apply* creates a temporary root user whose password is derived from the certificate's private
  key. If *apply* is killed during this step, the next *apply* with the same private key disables authentication, and
  deletes the user.

If the caller does not meet these conditions, *apply* writes the users, prints the command that enables authentication,
and exits with status 1.

# SSH FILES

*access ssh* writes these files into _DIR_:

_ACCOUNT_.authorized\_keys
	The account's keys. The comment of a key is the user's name, with unusual bytes written as %XX.

sshd\_config
	The settings that the keys need. Name this file with *Include* in the first line of the server's configuration. A
	hub that includes this file accepts only the keys in _DIR_, for all accounts. For that reason, never include a file
	written with *--for hub* in sshd's configuration. sshd gets a *Match User* block for each account in the access
	file, and must be reloaded when sshd\_config changes.

policy.yaml
	This file is written only for the hub, which reads it with *--policy*. It contains the access file's *hub* section,
	and the grants that let keys reach tunnels of other accounts.

With these files, a key can use only the listed forwards. It gets no shell, command, terminal, sftp, agent or X11
forwarding. On sshd, these restrictions apply to the whole account. While an account is in the access file, its password
and its other keys do not work. Do not use the authorized\_keys files on sshd without sshd\_config, because key options
cannot forbid listening on Unix sockets. *--for sshd* warns if the access file lists root or your own account. It also
warns if an account was removed from the file, because that account's other ways to log in then work again.

On the hub, *GatewayPorts* and *Match* blocks in the rest of the configuration still apply, but the access file's tests
do not consider them. *moat-probe*(1) checks the running server.

Each file is replaced atomically, and none changes if the disk is full. Files of removed accounts are deleted. *access ssh* touches
only files whose first line marks them as generated, and refuses a directory that was written with a different *--for*
value. The hub ends the sessions of a removed key, but sshd does not.

sshd cannot enforce the following. *--for sshd* leaves out each such line and names it in a warning:

- Unix sockets, hosts with a partial wildcard such as 10.0.0.\*, and _ACCOUNT_/_ADDRESS_
- *listen* on every port, if *hub.reserve* lists a port
- the *hub* section, except that no key may listen on a reserved port

On sshd, each remote forward is a real port on localhost, to which the machine's other users can connect.

# EXIT STATUS

*0*
	Success.

*1*
	The command found a problem, such as a failed test, a gain with *--no-gain*, or a refusal to apply.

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
