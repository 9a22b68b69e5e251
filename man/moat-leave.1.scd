moat-leave(1)

# NAME

moat-leave - take this machine out of its cluster

# SYNOPSIS

*moat leave* [*--yes*] [*--force*] [*--dir* _DIR_] [*--name* _NAME_] [*--write-out* json]

# DESCRIPTION

*moat leave* removes this machine's member, stops its services, deletes its keys, and renames its data, configuration
and recovery key to _FILE.old_. On a client, it deletes the client directory.

It never breaks the quorum or deletes a CA. It needs *--force* if the cluster is unreachable, or if the member is the
last voter or has the CA.

# SEE ALSO

*moat-init*(1)
