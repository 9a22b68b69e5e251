moat-access(1)

# NAME

moat-access - test, apply and query one file of users and rights

# SYNOPSIS

*moat access test* _FILE_

*moat access who-can* _QUESTION_ [_FILE_]

# DESCRIPTION

An access file (*moat-access.yaml*(5)) lists users with their keys, administrative rights, limits and SSH tunnels,
and tests of these rights. *moat access* decides the tests, and compares the file with a moat or etcd cluster.
To measure what a credential can really do at a server, use *moat-probe*(1).

_FILE_ may be *-* for standard input. Warnings about likely mistakes in the file go to standard error, and do not change
the exit status.

In the output, _PREFIX_\* stands for all keys with that prefix, and [_FROM_, _TO_) for the keys from _FROM_ up to, but
not including, _TO_. A key or name that could be misread is in double quotes, with escapes such as \\n and \\xff.

# OPTIONS

Commands that read a cluster connect like *moat-ctl*(1), as a user with the role root. They use the options, the
ETCDCTL\_ variables and the client directory of *moat ctl*, including *--endpoints*, *--cacert*, *--cert*, *--key*,
*--user* and *--ssh-url*.

*-w*, *--write-out* *json*
	Print one JSON object. If a key or name is not valid UTF-8, a second member whose name ends with _\_base64_ has its
	exact bytes.

# COMMANDS

*access test* _FILE_
	Check the file, and decide its tests for every possible key. No server is contacted. Each failure is one line
	with the test's position, a counterexample, and the line that allows it:

```
access.yaml:10: monitor can read "/service/pg/secret/", allowed by line 4 (read: /service/*)
```

	After 20,000 failures, each further test names at most three users.

	The JSON object has _file_, the counts _users_, _tests_ and _failed_, and the list _failures_. Each failure has
	_line_, _test_ (_can_, _cannot_, _only_ or _fits_) and _message_. Where they apply, it also has _user_, _question_,
	the counterexample as _key_ or _address_, and _allowed\_by_ (_line_, _rule_).

*access who-can* _QUESTION_ [_FILE_]
	List each user that has the right, or a part of it, with that part and the rules that allow it. _QUESTION_ is
	written as in a test, for example 'write /app/\*' or snapshot. Without _FILE_, *who-can* reads the cluster, and names
	roles instead of lines. If authentication is disabled there, the first line says that everybody has the right.

	The JSON object has _question_, _everybody_ and the list _users_. Each user has _user_, _all_ (false if the user
	has only a part of the right), _part_, an example as _key_ or _address_, and the list _allowed\_by_ (_line_ or _role_,
	and _rule_).

# EXIT STATUS

*0*
	Success.

*1*
	A finding, such as a failed test.

*2*
	The file or the command line is invalid, or the cluster cannot be read.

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
