moat-relay(1)

# NAME

moat-relay - forward connections, directly or through a command's pipes

# SYNOPSIS

*moat relay* *--listen*|*--connect* _ADDRESS_ [*--* _COMMAND_ ...]++
*moat relay* *--listen* _ADDRESS_ *--connect* _ADDRESS_++
*moat relay* *--listen* _ADDRESS_ *--each* *--* _COMMAND_ ...++
*moat relay* _ADDRESS_ | _HOST_ _PORT_

# DESCRIPTION

In a pair of relays, the *--listen* process accepts connections, and the *--connect* process forwards them
to its address. One relay starts the other through _COMMAND_, which is usually ssh. The two relays communicate through
_COMMAND_'s standard input and output.

A pair of relays carries up to 2048 connections. Each connection has its own flow control and can be half-closed. The
relays do not encrypt the data. A relay exits when the other relay exits or does not respond for a minute.

With both *--listen* and *--connect*, one process forwards connections, like *socat*. With only an
address, the relay connects standard input and output to that address, like *nc -N*.

An _ADDRESS_ is _HOST_:_PORT_, [_IPV6_]:_PORT_, a _PORT_ on localhost, or a Unix socket path,
optionally prefixed with *unix:*.

# OPTIONS

*-l*, *--listen* _ADDRESS_
	Listen on an IP address, localhost, \* (all addresses) or a Unix socket. With port 0, the relay selects a free port
	and prints it. The relay replaces a stale socket file, and removes its socket file on exit.

*-c*, *--connect* _ADDRESS_
	Forward connections to this address.

*--each*
	Run _COMMAND_ once for each connection, with the connection as its standard input and output. _COMMAND_ is
	terminated two seconds after its connection closes.

*--mode* _OCTAL_
	The socket's permissions (default: 600).

*-v*, *--verbose*
	Report when listening starts, and each connection's byte counts.

# EXIT STATUS

The exit status is 0 after a signal or the end of standard input, and 2 for an invalid command line. The status is 1 if
the relay cannot listen, if its only connection fails, or if the relay that it started through _COMMAND_ exits.

# EXAMPLES

Expose local port 8080 as a private socket on the host _proxy_:

```
moat relay --connect 8080 -- ssh -T proxy moat relay --listen test.sock
```

Restrict an SSH key to one relay command in authorized\_keys:

```
restrict,command="moat relay --listen test.sock" ssh-ed25519 AAAA...
```

# SEE ALSO

*moat*(1)
