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
to its address. One relay starts the other through _COMMAND_, usually ssh, and uses that command's
standard input and output.

Two relays carry up to 2048 connections, each with its own flow control and half-close. The
relay does not encrypt. A relay exits when its partner exits or is unresponsive for a minute.

With both *--listen* and *--connect*, one process forwards connections, like *socat*. With only an
address, the relay connects standard input and output to that address, like *nc -N*.

An _ADDRESS_ is _HOST_:_PORT_, [_IPV6_]:_PORT_, a _PORT_ on localhost, or a Unix socket path,
optionally prefixed with *unix:*.

# OPTIONS

*-l*, *--listen* _ADDRESS_
	Listen on an IP address, localhost, \* (all addresses) or a socket. Port 0 selects and prints
	a free port. The socket file is replaced if stale, and removed on exit.

*-c*, *--connect* _ADDRESS_
	Forward connections to this address.

*--each*
	Run _COMMAND_ with each connection as its standard input and output. _COMMAND_ is terminated two seconds
	after its connection closes.

*--mode* _OCTAL_
	The socket's permissions (default: 600).

*-v*, *--verbose*
	Report when listening starts, and each connection's byte counts.

# EXIT STATUS

0 after a signal or the end of standard input. 1 if the relay cannot listen, its only connection fails,
or the relay that it started exits. 2 for an invalid command line.

# EXAMPLES

Expose local port 8080 as a private socket on the host _proxy_:

```
moat relay --connect 8080 -- ssh -T proxy moat relay --listen test.sock
```

Restrict a key to one relay command in authorized\_keys:

```
restrict,command="moat relay --listen test.sock" ssh-ed25519 AAAA...
```

# SEE ALSO

*moat*(1)
