moat-verify(1)

# NAME

moat-verify - compare the keys of two running servers

# SYNOPSIS

*moat verify* *--against* _URL_ [*--endpoint* _URL_] [*--rev* _N_]

# DESCRIPTION

*moat verify* compares two moat or etcd servers at revision _N_, by default the lower of their
current revisions. If the servers' history hashes differ, *moat verify* compares the keys and prints the
first differing key. Compacting only one server changes its history hash, but not its keys.

# OPTIONS

*--against-user* _NAME_:_PASSWORD_, *--against-cacert*, *--against-cert*, *--against-key*
	Credentials and TLS files for *--against*.

*--ssh-url*, *--ssh-hostkey*, *--ssh-id*, *--ssh-command*, *--ssh-try-loopback-names*
	Connect to *--against* through SSH, as in *moat-ctl*(1).

*--user*, *--cacert*, *--cert*, *--key*
	Credentials and TLS files for *--endpoint* (default: 127.0.0.1:2379). The client directory supplies
	the defaults for *--endpoint* and its TLS files, as in *moat-ctl*(1).

# EXIT STATUS

0 if the keys are equal, 1 if they differ, 2 if the comparison failed.

# SEE ALSO

*moat-import*(1)
