moat-invite(1)

# NAME

moat-invite - create a token with which a member or a client joins the cluster

# SYNOPSIS

*moat invite --member* [*--host* _HOST_] [*--replace* _NAME_] [*--standby*] [_OPTION_ ...]

*moat invite --user* _NAME_ [*--read* _PATTERN_] [*--write* _PATTERN_] [*--may* _TASK_] [*--root*] [_OPTION_ ...]

*moat invite --list*

*moat invite --cancel* _ID_

# DESCRIPTION

*moat invite* prints a *moat join* command with a token, and waits until the token has been used. Run *moat invite* on
the machine that has the CA, as the account that ran *moat init*. The cluster must be running.

A token works once. Keep an unused token secret, because whoever has the token gets the access that the invitation
grants. A token for a new member allows its holder to read and change all data.

A new member or client can join only while an _attendant_ is running. The attendant is the process that acts for the CA:
it signs the new machine's keys, and adds the member or the user. While *moat invite* waits on the CA's machine, it acts
as an attendant. If you interrupt *moat invite*, the token stays valid, but joining then needs another attendant, such
as moat-ca.service. *moat pki attend* also acts as an attendant, and so does a *moat init* or *moat join* that runs in
the foreground.

A client that was invited with *--root* can also run *moat invite*, *moat pki list*, *moat pki revoke* and
*moat pki names*. On a client, *moat invite* and *moat pki* send the work to the attendant as a _remote request_. If the
CA's policy.yaml contains *remote-requests: false*, the attendant refuses remote requests, and also refuses to move a
member to a new address.

# MEMBERS

*--member*
	Invite a member; see *moat-join*(1).

	The new member gets an _issuer_, an intermediate CA with which the member renews its own certificates. The member's
	issuer can sign certificates only for the host of the member's peer URL and for the loopback addresses. The new
	member cannot have the same name as another member or a user.

*--host* _HOST_
	Accept only a member whose peer URL has this IP address or DNS name.

*--replace* _NAME_
	Remove this member now, revoke its certificates and delete its user. The new member gets the removed member's name,
	unless *moat join* is given *--name*. *--replace* does not remove a member that is still connected to the cluster.
	*--replace* also accepts a member's ID, or the name of a member that was already removed. Repeating
	*moat invite --replace* prints the same token.

*--standby*
	Keep the member a learner, which has all data but no vote. *moat ctl member promote* makes a standby a voter. See
	docs/howto/standby.md.

	With *--replace*, *--standby* is the default if the replaced member is a standby. If the replaced member was already
	removed, *--standby* is the default if that member's last invitation was for a standby. If the CA directory no
	longer has the removed member's invitation, *--standby* is not the default, and the command prints a warning. To
	replace a standby with a voter, give *--standby=false*.

# USERS

*--user* _NAME_
	Invite a client that authenticates as this user. When the token is used, the user is created without a password,
	with the role moat-user-_NAME_. _NAME_ has up to 64 letters, digits and the characters . \_ - @ and :. Without
	*--read*, *--write*, *--may* or *--root*, a new user can read only metrics, and the command warns about that.

	To add another machine for an existing user, or to replace an expired certificate, invite the user again. A user
	that is invited again keeps its rights and its other certificates. A new invitation therefore does not disable a
	stolen TLS key; revoke that key's certificate with *moat pki revoke*. *--read*, *--write* and *--may* are refused
	for a user that has the role root. If you invite a user name that was deleted earlier, the leftover role
	moat-user-_NAME_ of the old user is deleted.

*--read* _PATTERN_, *--write* _PATTERN_
	*--read* allows the user to read the keys that match _PATTERN_, and *--write* allows the user to read and write
	them. A pattern that ends in \* is a prefix, and any other pattern is one key. Put a key pattern in quotation marks,
	so that the shell does not expand it. For several patterns, repeat *--read* or *--write*, or separate the patterns
	with commas.

*--may* _TASK_
	Allow the user to perform the task *snapshot*, *compact* or *inspect* without the role root. With *--may*, the user
	gets the task's role, such as moat:snapshot; see RESERVED ROLES in *moat-server*(8). You can repeat *--may*. A
	snapshot contains every key and all password hashes, so *--read* does not limit a user with *--may snapshot*.

*--root*
	Give the user the role root.

*--ssh* [*--address* _HOST_[:_PORT_]] [*--for* _TIME_] [*--key* _FILE_] [*--hub* _PATH_]
	Let the client connect through the hub (*moat-hub*(8)) on this machine. With *--ssh*, the invitation also registers
	an SSH key for the client, as *moat hub invite* does. Through the hub, the client can reach only the members, and
	only while the hub is running. *--key* implies *--no-wait*. *--hub* names the configuration file or state directory
	of a hub other than the default hub.

	When the members change, the attendant updates the member addresses that the hub lets the client reach.
	_moat-ca.service_ updates only the default hub. If a local port on the client still leads to a removed member, run
	*moat join --renew* and then *moat join* on the client.

	*moat pki revoke* and *--cancel* also revoke the client's SSH key at the hub. If *moat pki revoke* or *--cancel*
	cannot revoke the SSH key, the command fails, and prints another command that revokes the key. After
	*moat pki recover*, the CA does not know the unused invitations, and after *moat pki recover --new-ca* it knows no
	earlier invitation. If the CA no longer knows an invitation, revoke that invitation's SSH key with
	*moat hub revoke*.

	In a cluster from *moat init --ssh*, every client already connects through the members' own sshd. If the cluster was
	created with *moat init --ssh*, *moat invite --ssh* has no effect, and *--address*, *--for*, *--key* and *--hub* are
	refused.

# OPTIONS

*--list*
	List the invitations with their state, and who used them and when. Tokens are not shown. *--list* shows an
	invitation for 30 days after it expires. *--list* also shows an invitation with an SSH key until that key is
	revoked. The states are *open*, *adding*, *joining*, *undoing*, *held*, *used*, *expired* and *cancelled*. In the
	state *held*, the new member waits as a learner, so that it can become a voter together with the next new member.

*--cancel* _ID_
	Cancel an invitation, given by its ID or its token. *--cancel* removes a member or client that is still joining with
	the cancelled token. A cancelled token grants no access, even if the command could not reach the cluster.

*--valid* _TIME_
	How long the token can be used, up to 30d (default: 1h).

*--inviter* _ID_
	For internal use: the attendant sets this option when it runs *moat invite* for a client on another machine.

*--no-wait*
	Exit after printing the token.

*--ca-dir* _DIRECTORY_
	The CA directory (default: the one that *moat init* created).

*--passphrase-file* _FILE_
	As in *moat-pki*(1).

*-w*, *--write-out* *simple*|*json*
	With *json*, standard output has one object with *id*, *token*, *expires* and the invitation's settings. With
	*json*, progress messages go to standard error. With *json*, *--list* prints an object with the array *invitations*.

# EXIT STATUS

0 if the token was used, or the wait was skipped or interrupted. 1 after an error, or if the token expired or was
cancelled during the wait.

# EXAMPLES

```
moat invite --user patroni --write '/service/*'
moat invite --member --host 10.0.0.4
```

# SEE ALSO

*moat-init*(1), *moat-join*(1), *moat-pki*(1), docs/howto/users-and-roles.md, docs/howto/replace-a-member.md,
docs/howto/certificates.md
