moat-access.yaml(5)

# NAME

moat-access.yaml - users, rights, limits and tests for moat access

# DESCRIPTION

An access file lists the users of one cluster, with their rights and limits. The file holds no passwords, so you can
keep it in version control. Servers do not read the file. Instead, *moat-access*(1) tests the file, and creates etcd
users and roles from it.

```
users:
  root:    {may: [root]}
  patroni: {write: ['/service/pg/*'], limits: {bytes: 10M, writes: 50/s}}
  monitor: {read: ['/service/*']}
  backup:  {read: ['*'], may: [snapshot]}
tests:
  - {user: patroni, can: 'write /service/pg/leader'}
  - {user: monitor, cannot: 'write *'}
  - {only: [root, patroni], can: 'write /service/*'}
```

A user has only the rights that its entry lists. The file format has no roles, denials or conditions.

A user that *moat-invite*(1) created has one additional right: it may read its own public certificate, which is in the
key /\_moat/cert/_NAME_. Tests ignore that right.

# SECTIONS

*users*
	Maps each user's name to its entry (see USERS). This is the only required section. With client certificates, the name
	is the certificate's common name.

*limits*
	The default limits, and whether limits are enforced (see LIMITS).

*tenants*
	If *true*, moat isolates users that do not trust each other, as docs/reference/tenants.md describes.

*audit*
	If *true*, the changes of all callers, including root, go to the audit log.

*hub*
	The sections of the policy of moat's SSH server, the hub (*moat-hub*(8), POLICY): *grants*, *owners*, *publish*,
	*pool*, *reserve* and *limits*.

*tests*
	A list of statements that must be true of the rights (see TESTS).

# USERS

An entry is a mapping with the following keys. Write *{}* for a user without rights.

*read*
	A list of patterns: the keys that the user may read and watch.

*write*
	A list of patterns: the keys that the user may read, watch, put and delete.

*write-only*
	A list of patterns: the keys that the user may put and delete, but not read. This is etcd's permission type *write*.

*may*
	A list of administrative rights. *root* allows everything. For *snapshot*, *compact* and *inspect*, see
	RESERVED ROLES in *moat-server*(8). etcd knows only *root*.

*limits*
	The user's own limits (see LIMITS).

*audit*
	If *true*, the user's changes go to the audit log.

*ssh*
	One SSH entry, or a list of them (see SSH).

# PATTERNS

A pattern is one key, or a prefix followed by \*. Put patterns in single quotes.

'/app/leader'
	Only this key.

'/app/\*'
	All keys that begin with /app/. The key /app is not one of them.

'\*'
	All keys.

A \* anywhere but at the end of a pattern is an error. A pattern that looks like another notation, such as '/app/.\*' or
'/a, /b', causes a warning. In a test's question (see TESTS), such a pattern is an error. The following exact forms have
no wildcard, and can express any key:

{key: _KEY_}
	Only this key.

{prefix: _KEY_}
	All keys that begin with _KEY_.

{from: _KEY_, to: _KEY_}
	The keys from the first up to, but not including, the second, in byte order. Without *to*, the range has no end.

In these forms, a \* at the end of a prefix, *from* or *to* is an error. If the value is in double quotes, the \* is a
literal character, and causes a warning. To avoid both the error and the warning, use *hex* (see below).

A _KEY_ in these forms, or a user name, may be written in double quotes with YAML's escapes, as in "a\\tb". For bytes
that are not valid UTF-8, write {hex: '6162ff'}.

# LIMITS

```
limits:
  default: {bytes: 10M, write-bytes: 100K/s, connections: 20}
  enforce: false
users:
  loader: {write: '/import/*', limits: {bytes: unlimited, enforce: true}}
```

Each limit under *default* applies to every user that does not set this limit and does not have *may: [root]*. A value is
a positive number, or *unlimited*. Sizes accept the units B, K, M, G and T, which are powers of 1024. Rates end with /s.
Only moat enforces limits.

*bytes*
	The total size of the keys and values in the ranges that the user may write.

*keys*
	The number of keys in the ranges that the user may write.

*writes*, *reads*
	Requests per second, on each member.

*write-bytes*
	Bytes written per second, on each member.

*watches*, *connections*
	The number of watches or connections that the user has open at once, on each member.

*leases*
	The number of leases that the user holds.

*enforce*
	If *false*, an exceeded limit is only reported. The default is *true*. A user's own setting overrides the top-level one.

# SSH

```
users:
  web: {ssh: {account: tunnel, key: keys/web.pub, listen: ['localhost:8001']}}
  ann: {ssh: {account: ann, key: keys/ann.pub, reach: ['localhost:8001', 'db:5432']}}
hub: {reserve: ['localhost:2379']}
```

An SSH entry lets one key forward ports in one account of the SSH server. *moat access ssh* writes the server's files.

*account*
	The account that the user logs in to. Required. The name consists of letters, digits and the characters \_ . @ and -.

*key*
	The user's public key, or the path of its file, relative to the access file. Required. The key is in OpenSSH's format or in
	that of RFC 4716. moat rejects a private key, a certificate, a key with options, a file with more than one key, and
	a key that another user also has.

*reach*
	The addresses that the key may connect to, with *ssh -L*, *-W*, *-J* or *-D*. At such an address, the key can
	connect to an ordinary service, or to the tunnel of another key that may listen on the address.

*listen*
	The addresses that the key may listen on, with *ssh -R*. The host must be localhost. A key can never listen on an
	address that *hub.reserve* lists. On the hub, a key can also connect to its own tunnels.

A key can have 1,000 addresses in each list. An address has one of these forms:

_HOST_:_PORT_, [_IPV6_]:_PORT_
	The host, the port or both may be \*. localhost, 127.0.0.1 and ::1 are the same host. Other hosts are compared by name, so
	a right to _db_ is not a right to the IP address of _db_. Only the hub supports a \* inside a host, as in 10.0.0.\*.
	Other addresses that lead to 127.0.0.1 or ::1, such as 0.0.0.0 and 127.1, are errors.

_PORT_
	The same as localhost:_PORT_.

\*
	Every TCP address. In a *cannot* or *only* test, it also covers Unix sockets.

unix:_PATH_
	A Unix socket, only on the hub. A \* in the path does not match a slash.

_ACCOUNT_/_ADDRESS_
	The address on which a remote forward of _ACCOUNT_ listens (a tunnel endpoint). This form works only for *reach*,
	and only on the hub.

To evaluate a test about SSH, moat applies the hub's own authorization code to the files that *moat access ssh* would
write. The test covers every address that a wildcard matches. It assumes that each tunnel's owner shares the tunnel with
every key that *hub.owners* allows. If a question and a rule have different wildcards inside a host or path, moat may be
unable to evaluate the test. moat then refuses the test, and never guesses the result.

# TESTS

moat evaluates each test for every possible key, not only for samples. A _QUESTION_ names a right, such as 'write
/app/\*'.

{user: _USER_, can: _QUESTION_}
	The user has the right for every key of the pattern.

{user: _USER_, cannot: _QUESTION_}
	The user has the right for no key of the pattern.

{only: [_USER_, ...], can: _QUESTION_}
	No other user has the right for any key of the pattern. Users with *may: [root]* must be listed too. A certificate
	whose name is not a user has none of these rights. The test does not require that the listed users have the right.
	The test considers only the users in the file. It ignores unlisted users, such as moat-ca, that *apply* always keeps
	(*moat-access*(1)).

{fits: _SIZE_, retention: _TIME_}
	The users cannot fill the quota _SIZE_ (the server's *--quota-backend-bytes*) if the history is compacted after _TIME_
	(*--auto-compaction-retention*). For each user that can write, the test counts the limit *bytes*, plus the limit
	*write-bytes* multiplied by _TIME_. The test fails if such a user lacks one of the two limits, or if the user's
	limits are not enforced. Without *retention*, the test fails, because the history would never be compacted. A user
	with *may: [root]* is counted only if its own entry sets limits.

	Every user can grant leases, even without a permission. The test therefore adds 80 bytes and the length of the user's name
	for each lease that *leases* allows. If a user lacks that limit, the test adds the cluster's maximum of one million leases.
	The test fails if a user that cannot write has neither an enforced *leases* nor an enforced *write-bytes* limit.

	Release 0.4.0 did not count leases, so a *fits* test that passed with that release may now fail. *apply* then
	changes nothing. To make the test pass, add *leases:* _N_ under *limits.default*. Choose an _N_ above the number of
	leases that *moat ctl limits* shows for any user. To apply the file without a new limit, remove the *fits* test.

	The sum does not include the database's overhead, and assumes that a user writes through one member at a time.
	Choose a _SIZE_ below the real quota.

*user*, *can* and *cannot* also accept lists. A _QUESTION_ is one of:

- 'read _PATTERN_' or 'write _PATTERN_'
- *root*, *snapshot*, *compact* or *inspect*
- 'reach _ADDRESS_' or 'listen _ADDRESS_' (see SSH)
- {read: _PATTERN_} or {write: _PATTERN_}, which accept the exact forms of patterns

A key or prefix with a space or a star goes in double quotes, as in 'read "my dir/"\*'. You can paste the example key
from a failed test's message into a question in this form.

A snapshot contains every key. A user with *may: [snapshot]* therefore fails *cannot* and *only* tests about reading.
However, that user passes a *can* test about reading only if its *read* or *write* list gives the right.

# YAML

You can write a single value instead of a list, and a list may contain lists. Anchors, aliases and merge keys share
rights between users:

```
users:
  web1: &web {read: &config ['/config/*'], write: ['/web/*']}
  web2: *web
  batch: {read: [*config, '/jobs/*']}
  web3: {<<: *web, audit: true}
```

If a mapping has a YAML key that *<<* also supplies, the mapping's own value replaces the merged value. The two values
are not combined. If two merged mappings have the same key, moat uses the first one and prints a warning. A user name
such as *no* or *123* is always a string.

The file may be UTF-8 or UTF-16, with any line endings. The following are errors, reported with line and column:

- an unknown or duplicate key, a key without a value, an empty list or an empty file
- a test that names an unknown user
- a limit of 0, or a rate without /s
- a tab in the indentation, an invisible character such as a no-break space, or typographic quotation marks around a value
- a YAML tag, or a second document
- more than 64 MiB, 4,000,000 values after aliases are expanded, or 1,000,000 tests

# SEE ALSO

*moat-access*(1), *moat-probe*(1), *moat-hub*(8), *moat-server*(8)
