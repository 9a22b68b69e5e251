moat-share(1)

# NAME

moat-share - let a guest reach ports of this machine through a hub

# SYNOPSIS

*moat share* [_HOST_:]_PORT_... *--with* _GUEST_++
*moat share* *--list* | *--revoke* _GUEST_

# DESCRIPTION

*moat share* prints a token for the guest's *moat-join*(1). This machine must have joined with a token from
*moat hub invite --share*, and can have 16 guests.

The first call starts the tunnel and *moat-share@*_NAME_, an unprivileged hub on loopback. The guest logs in to that hub through
the public one. Without systemd, the first call stays in the foreground.

# OPTIONS

*--revoke* _GUEST_
	End the guest's access and connections, even while the public hub is down.

*--list*, *--replace*, *--valid*, *--for*, *--key*, *-w*, *--write-out*
	As for *hub invite* in *moat-hub*(8). *--key* needs an Ed25519 key.

*--name* _NAME_, *--dir* _DIR_
	Select the tunnel, as in *moat-join*(1).

# EXAMPLES

Offer this machine's sshd for a day:

```
moat share 22 --with support --for 24h
```

# SEE ALSO

*moat*(1), docs/howto/tunnels.md
