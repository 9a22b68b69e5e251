moat-invite(1)

# NAME

moat-invite - create a token with which a member or a client joins the cluster

# SYNOPSIS

*moat invite --member* [*--host* _HOST_] [*--replace* _NAME_] [*--standby*] [_OPTION_ ...]

*moat invite --user* _NAME_ [*--read* _PATTERN_] [*--write* _PATTERN_] [*--may* _TASK_] [*--root*] [_OPTION_ ...]

*moat invite --list*

*moat invite --cancel* _ID_

# DESCRIPTION

*moat invite* prints a *moat join* command with a token, and waits until the token has been used. Run it on the machine
that has the CA, as the account that ran *moat init*. The cluster must be running.

A client that was invited with *--root* can also run this command, *pki list*, *pki revoke* and *pki names*, through the
attendant. *remote-requests: false* in policy.yaml refuses these requests, and members' requests for a new address.

A token works once. Until then it is a secret: whoever has it gets what the invitation grants, and a member can read and
change all data.

While the command waits, it is the CA's _attendant_: it signs the newcomer's keys and adds the member or the user.
Interrupting the wait loses nothing. The token then needs another attendant: moat-ca.service, a *moat init* or *moat join* in the
foreground, or *moat pki attend*.

# MEMBERS

*--member*
	Invite a member. *moat-join*(1) describes how it becomes a voter.

	The member's issuer covers the host of its peer URL and the loopback addresses. The member cannot take the name of another member or of a user.

*--host* _HOST_
	Accept only a member whose peer URL has this IP address or DNS name.

*--replace* _NAME_
	Remove this member now, revoke its certificates and delete its user. The newcomer takes its name, unless *moat join*
	is given *--name*. A member that is still connected to the cluster is not removed. _NAME_ may also be a member's ID,
	or the name of a member that was already removed. Repeating the command prints the same token.

*--standby*
	Keep the member a learner, which has all data but no vote. *moat ctl member promote* makes it a voter. See
	docs/howto/standby.md. With *--replace*, this is the default if the replaced member is a standby, or if it was
	already removed and its last invitation was for a standby; *--standby=false* invites a voter instead. If the CA
	directory no longer has that invitation, the command only warns.

# USERS

*--user* _NAME_
	Invite a client that authenticates as this user. When the token is used, the user is created without a password, with
	the role moat-user-_NAME_. _NAME_ has up to 64 letters, digits and the characters . \_ - @ and :.
	Without *--read*, *--write*, *--may* or *--root*, a new user can read only metrics, and the command warns about that.

	Invite an existing user again for each further machine, or after its certificate has expired. The user keeps its
	rights and its other certificates. If a key was stolen, revoke it.
	*--read*, *--write* and *--may* are refused for a user that has the role root. If the user was deleted, its old role is deleted too.

*--read* _PATTERN_, *--write* _PATTERN_
	Allow reading, or reading and writing. A pattern that ends in \* is a prefix, and any other pattern is one key. Put
	the pattern in quotation marks. For several patterns, repeat the option or separate them with commas.

*--may* _TASK_
	Allow the task *snapshot*, *compact* or *inspect* without the role root, by granting its reserved role; see
	*moat-server*(8). The option can be repeated.
	A snapshot contains every key and all password hashes, so *--read* does not limit a user with *--may snapshot*.

*--root*
	Give the user the role root.

*--ssh* [*--address* _HOST_[:_PORT_]] [*--for* _TIME_] [*--key* _FILE_] [*--hub* _PATH_]
	In a cluster from *moat init --ssh*, every token connects through the members' own sshd, so *--ssh* changes nothing, and the
	other four options are refused.

	In any other cluster, also enrol an SSH key, like *moat hub invite*. The client depends on this machine's hub, and reaches only the members.
	The attendant updates the hub when the members change; _moat-ca.service_ does so only for the default hub.
	After a renewal on the client, *moat join* points the local ports of removed members at current ones.
	*--key* implies *--no-wait*. *--hub* names another hub's configuration file or state directory.

	*moat pki revoke* and *--cancel* also revoke the key, or fail and print the command. A recovered CA
	forgets unused invitations, and with *--new-ca* all: use *moat hub revoke*.

# OPTIONS

*--list*
	List the invitations with their state, and who used them and when. Tokens are not shown. An invitation is listed until
	30 days after its expiry, and until its SSH key is revoked.
	The states are *open*, *adding*, *joining*, *undoing*, *held* (the member waits for another
	to be promoted with), *used*, *expired* and *cancelled*.

*--cancel* _ID_
	Cancel an invitation, given by its ID or its token. A newcomer that is still joining is removed. The token grants
	nothing from then on, even if the cluster cannot be reached.

*--valid* _TIME_
	How long the token can be used, up to 30d (default: 1h).

*--inviter* _ID_
	Set by the attendant for remote requests.

*--no-wait*
	Exit after printing the token.

*--ca-dir* _DIRECTORY_
	The CA directory (default: the one that *moat init* created).

*--passphrase-file* _FILE_
	As in *moat-pki*(1).

*-w*, *--write-out* *simple*|*json*
	With *json*, standard output has one object with *id*, *token*, *expires* and the invitation's terms, and progress
	goes to standard error. *--list* prints an object with the array *invitations*.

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
