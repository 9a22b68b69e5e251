moat-relay(1)

# NAME

moat-relay - forward connections, directly or through a command's pipes

# SYNOPSIS

*moat relay* *--listen*|*--connect* _ADDRESS_ [*--* _COMMAND_ ...]++
*moat relay* *--listen* _ADDRESS_ *--connect* _ADDRESS_++
*moat relay* *--listen* _ADDRESS_ *--each* *--* _COMMAND_ ...++
*moat relay* _ADDRESS_ | _HOST_ _PORT_

# DESCRIPTION

The first form runs one of two relay ends. The *--listen* end accepts connections, and the
*--connect* end forwards them to its fixed address. One end starts the other through _COMMAND_,
usually ssh; the other end uses standard input and output.

Up to 2048 connections share the pipes, with separate flow control and half-closes. The relay does not
encrypt. Each end exits when the other exits or is unresponsive for a minute.

The second form forwards within one process, like *socat*. The last form connects standard input and
output to an address, like *nc -N*.

An _ADDRESS_ is _HOST_:_PORT_, [_IPV6_]:_PORT_, a _PORT_ on localhost, or a Unix socket path,
optionally prefixed with *unix:*.

# OPTIONS

*-l*, *--listen* _ADDRESS_
	Listen on an IP address, localhost, \* (all addresses) or a socket. Port 0 selects and prints
	a free port. A stale socket file is replaced, and the socket is removed on exit.

*-c*, *--connect* _ADDRESS_
	Forward connections to this address.

*--each*
	Run _COMMAND_ with each connection as its standard input and output. The command is terminated
	two seconds after its connection closes.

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

Restrict a key to that relay in authorized\_keys:

```
restrict,command="moat relay --listen test.sock" ssh-ed25519 AAAA...
```

# SEE ALSO

*moat*(1)
