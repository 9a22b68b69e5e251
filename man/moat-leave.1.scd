moat-leave(1)

# NAME

moat-leave - take this machine out of its cluster

# SYNOPSIS

*moat leave* [*--yes*] [*--force*] [*--dir* _DIR_] [*--name* _NAME_] [*--write-out* json]

# DESCRIPTION

*moat leave* removes this machine's member, stops its services, deletes its keys, and renames its data and configuration
to _FILE.old_. On a client, it deletes the client directory.

It keeps a CA and a recovery key. It needs *--force* if the cluster is unreachable or would lose its quorum or CA.

# SEE ALSO

*moat-init*(1)
