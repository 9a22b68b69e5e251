moat-leave(1)

# NAME

moat-leave - take this machine out of its cluster

# SYNOPSIS

*moat leave* [_OPTION_ ...]

# DESCRIPTION

*moat leave* removes this machine's member, stops its services, deletes its keys, and renames its data and configuration
to _FILE.old_. On a client, it deletes the client directory.

In a cluster over SSH, it also removes the forwarding account and its files for sshd. It keeps a CA and a recovery key.

On a copy of a machine, such as a cloned virtual machine, it clears only the copy, even with *--force*. It recognizes a copy
because the member runs elsewhere, so start the original first.

# OPTIONS

*--yes*
	Do not ask for confirmation.

*--force*
	Leave even if the cluster is unreachable, or would lose its quorum or CA. A stopped member also needs this option if the
	machine no longer has the member's IP address.

*--dir* _DIR_, *--name* _NAME_
	Choose among several members on this machine.

*-w*, *--write-out* json
	As in *moat-init*(1).

# SEE ALSO

*moat-init*(1)
