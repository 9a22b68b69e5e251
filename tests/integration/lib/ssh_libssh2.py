"""ssh_libssh2 - libssh2 as a client of a hub, with default algorithms and the user's ~/.ssh/id_ed25519.

It offers an echo at port 8001 of the hub, reaches it through the same hub, and prints what it saw.
"""

import ctypes
import os
import select
import socket
import time
from ctypes import c_char_p, c_int, c_size_t, c_ssize_t, c_void_p

KEY = os.path.expanduser("~/.ssh/id_ed25519").encode()
SENT = os.urandom(1 << 20)
AGAIN = -37
METHOD_CIPHER, METHOD_MAC = 2, 4
LIBRARY = ctypes.CDLL("libssh2.so.1")


def call(name, returns, *arguments):
    """Arguments that are not C ints must be ctypes objects."""
    function = getattr(LIBRARY, "libssh2_" + name)
    function.restype = returns
    return function(*arguments)


def made(session, name, *arguments):
    """The object that a function returns, once it is ready."""
    while not (found := call(name, c_void_p, *arguments)):
        error = call("session_last_errno", c_int, session)
        assert error == AGAIN, (name, error)
        time.sleep(0.01)
    return c_void_p(found)


def carry(s, source, sink, data):
    """Write to one channel, and return what arrives at the other."""
    got = bytearray()
    room = ctypes.create_string_buffer(1 << 16)
    sent = 0
    while len(got) < len(data):
        piece = data[sent:sent + 16000]
        written = call("channel_write_ex", c_ssize_t, source, 0, piece, c_size_t(len(piece))) if piece else 0
        read = call("channel_read_ex", c_ssize_t, sink, 0, room, c_size_t(len(room)))
        assert (written >= 0 or written == AGAIN) and (read >= 0 or read == AGAIN), (written, read)
        sent += max(written, 0)
        got += room.raw[:max(read, 0)]
        if max(written, read) <= 0:
            select.select([s], [], [], 0.01)
    return bytes(got)


def main():
    call("init", c_int, 0)
    session = c_void_p(call("session_init_ex", c_void_p, None, None, None, None))
    with socket.create_connection(("hub", 22)) as s:
        assert call("session_handshake", c_int, session, s.fileno()) == 0, "no handshake"
        assert call("userauth_publickey_fromfile_ex", c_int, session, b"tun", 3, KEY + b".pub", KEY,
                    None) == 0, "no login"
        print(*(call("session_methods", c_char_p, session, m).decode() for m in (METHOD_CIPHER, METHOD_MAC)))
        call("session_set_blocking", None, session, 0)
        listener = made(session, "channel_forward_listen_ex", session, b"localhost", 8001, None, 16)
        near = made(session, "channel_direct_tcpip_ex", session, b"localhost", 8001, b"127.0.0.1", 1)
        far = made(session, "channel_forward_accept", listener)
        print("echoed", carry(s, far, near, carry(s, near, far, SENT)) == SENT)


main()
