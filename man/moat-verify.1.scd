moat-verify(1)

# NAME

moat-verify - compare the keys of two running servers

# SYNOPSIS

*moat verify* *--against* _URL_ [*--endpoint* _URL_] [*--rev* _N_]

# DESCRIPTION

*moat verify* compares two moat or etcd servers at revision _N_. The default revision is the lower of the two servers'
current revisions. The command first compares the hashes of the servers' key histories. If the hashes differ, the
command compares the keys, and prints the first key that differs. The hashes can differ although the keys are equal, for
example if only one server was compacted.

# OPTIONS

*--against-user* _NAME_:_PASSWORD_, *--against-cacert*, *--against-cert*, *--against-key*
	Credentials and TLS files for *--against*.

*--ssh-url*, *--ssh-hostkey*, *--ssh-id*, *--ssh-command*, *--ssh-try-loopback-names*
	Connect to *--against* through SSH, as in *moat-ctl*(1).

*--user*, *--cacert*, *--cert*, *--key*
	Credentials and TLS files for *--endpoint* (default: 127.0.0.1:2379). If you have a client directory from
	*moat-join*(1), the defaults for *--endpoint* and its TLS files come from that directory, as in *moat-ctl*(1).

# EXIT STATUS

0 if the keys are equal, 1 if they differ, 2 if the comparison failed.

# SEE ALSO

*moat-import*(1)
