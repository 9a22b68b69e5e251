"""ssh_library NAME - a library for SSH as a peer, with the user's ~/.ssh/id_ed25519.

The clients offer an echo at a hub, reach it through the same hub, and print what they saw. The server
forwards anything for that key, on port 2222, and has the same key as its own.
"""

import asyncio
import os
import sys
import threading
import warnings

# pylint: disable=import-outside-toplevel,import-error

KEY = os.path.expanduser("~/.ssh/id_ed25519")
KNOWN = "/etc/ssh/ssh_known_hosts"
SENT = os.urandom(1 << 20)


def paramiko_client():
    import paramiko

    def echo():
        channel = transport.accept(30)
        channel.sendall(channel.makefile("rb").read())
        channel.shutdown_write()

    client = paramiko.SSHClient()
    client.load_system_host_keys(KNOWN)
    client.connect("hub", username="tun", pkey=paramiko.Ed25519Key(filename=KEY))
    transport = client.get_transport()
    transport.request_port_forward("localhost", 8001)
    transport.renegotiate_keys()
    threading.Thread(target=echo, daemon=True).start()
    channel = transport.open_channel("direct-tcpip", ("localhost", 8001), ("127.0.0.1", 1))
    channel.sendall(SENT)
    channel.shutdown_write()
    print("echoed", channel.makefile("rb").read() == SENT, transport.local_cipher)
    try:
        transport.open_channel("direct-tcpip", ("localhost", 7), ("127.0.0.1", 1))
    except paramiko.ChannelException as refusal:
        print("refused", refusal.code)


async def asyncssh_client():
    import asyncssh

    async def echo(reader, writer):
        writer.write(await reader.read())
        writer.write_eof()

    async with asyncssh.connect("hub", username="tun", known_hosts=KNOWN, rekey_bytes=500000) as hub:
        await hub.start_server(lambda *_: echo, "localhost", 8001)
        reader, writer = await hub.open_connection("localhost", 8001)
        writer.write(SENT)
        writer.write_eof()
        print("echoed", await reader.read() == SENT)
        try:
            await hub.open_connection("localhost", 7)
        except asyncssh.ChannelOpenError as refusal:
            print("refused", refusal.code, refusal.reason)


async def asyncssh_server():
    import asyncssh

    class Forwarder(asyncssh.SSHServer):
        """Says yes."""

        def connection_requested(self, *_):
            return True

        def server_requested(self, *_):
            return True

    await asyncssh.create_server(Forwarder, "127.0.0.1", 2222, server_host_keys=[KEY],
                                 authorized_client_keys=KEY + ".pub")
    print("listening", flush=True)
    await asyncio.Event().wait()


if __name__ == "__main__":
    warnings.simplefilter("ignore")  # of old ciphers that they import
    if rest := globals()[sys.argv[1]]():
        asyncio.run(rest)
