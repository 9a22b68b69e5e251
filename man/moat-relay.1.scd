moat-relay(1)

# NAME

moat-relay - pass connections on, also through one pair of pipes

# SYNOPSIS

*moat relay* *--listen* _PLACE_ [*--* _COMMAND_ ...]++
*moat relay* *--connect* _PLACE_ [*--* _COMMAND_ ...]++
*moat relay* *--listen* _PLACE_ *--connect* _PLACE_++
*moat relay* *--listen* _PLACE_ *--each* *--* _COMMAND_ ...++
*moat relay* _PLACE_ | _HOST_ _PORT_

# DESCRIPTION

The first two forms are the two ends of one relay. Each connection that comes to the end with
*--listen* is passed to the end with *--connect*, which connects to its one _PLACE_ and nowhere else.
Either end starts the other by a _COMMAND_; the end without a command talks on standard input and
output. So a forward needs no more of an SSH server than one command, which *authorized\_keys* can fix,
and with it the socket's name.

Up to 2048 connections share the pipes. A slow reader holds up no other, and half-closes are passed on.
The relay does not encrypt: that is left to the command. It listens once the two ends have met, and
ends when the other end has ended, or has not answered for a minute.

The other forms have no second relay. The third listens and connects in one process, as *socat* does.
The fourth runs a command for each connection, as *tcpserver* does. The last joins standard input and
output to one connection until both directions have ended, as *nc -N* does.

A _PLACE_ is _HOST_:_PORT_, [_IPV6_]:_PORT_, a _PORT_ of localhost, or the path of a Unix socket, with
or without *unix:* before it.

# OPTIONS

*-l*, *--listen* _PLACE_
	Where connections come. The host is an address, localhost, or \* for all addresses. For port 0
	a free one is chosen and printed. A socket's file is removed at the end; one that a dead program
	has left is replaced.

*-c*, *--connect* _PLACE_
	Where they go.

*--each*
	Run _COMMAND_ for each connection, which is its standard input and output. A command that
	outlives its connection by two seconds is ended.

*--mode* _OCTAL_
	Permissions of the socket's file. Default: 600.

*-v*, *--verbose*
	Say when it listens, and how many bytes each connection has carried.

# EXIT STATUS

*0*
	It was ended by a signal, or standard input has ended.

*1*
	It could not listen, its only connection failed, or the relay that it started is gone.

*2*
	The command line is wrong.

# EXAMPLES

Offer this machine's port 8080 as a socket on the proxy that only one account there can use:

```
moat relay --connect 127.0.0.1:8080 -- ssh -T proxy moat relay --listen test.sock
```

The line in the proxy's *authorized\_keys* that allows a key this and nothing else:

```
restrict,command="moat relay --listen test.sock" ssh-ed25519 AAAA...
```

Ask through that socket:

```
printf 'GET / HTTP/1.0\\r\\n\\r\\n' | moat relay test.sock
```

# SEE ALSO

*moat*(1), *moat-tunnel*(1), *ssh*(1)
