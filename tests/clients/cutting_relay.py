"""A TCP relay that cuts its connections at given bytes of what the server sends."""

import contextlib
import socket
import threading


class CuttingRelay:
    """Clients connect to `address`. `cuts` counts the connections that were cut."""

    process = None  # the runner ends it like a server

    def __init__(self, scratch, server):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.server_port = server.port
        self.flowing = threading.Event()
        self.flowing.set()
        self.lock = threading.Lock()
        self.distances = []
        self.cuts = 0
        scratch.servers.append(self)
        threading.Thread(target=self._accept, daemon=True).start()

    def pause(self):
        """Withhold what the server sends."""
        self.flowing.clear()

    def resume(self, distances=()):
        """Forward again, and cut after each of these numbers of bytes, counted from the previous cut."""
        with self.lock:
            self.distances = list(distances)
        self.flowing.set()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self.listener.accept()[:1], daemon=True).start()

    def _serve(self, client):
        with contextlib.suppress(OSError), client:
            with socket.create_connection(("127.0.0.1", self.server_port)) as server:
                requests = threading.Thread(target=self._forward_requests, args=(client, server), daemon=True)
                requests.start()
                with contextlib.suppress(OSError):
                    self._forward_responses(server, client)
                # Closing with unread requests would send a reset, which discards bytes before the cut.
                client.shutdown(socket.SHUT_WR)
                requests.join()

    @staticmethod
    def _forward_requests(client, server):
        with contextlib.suppress(OSError):
            while data := client.recv(65536):
                server.sendall(data)
        with contextlib.suppress(OSError):
            server.shutdown(socket.SHUT_RDWR)

    def _forward_responses(self, server, client):
        while data := server.recv(65536):
            self.flowing.wait()
            cut_at = self._find_cut(len(data))
            client.sendall(data[:cut_at])
            if cut_at is not None:
                return

    def _find_cut(self, size):
        with self.lock:
            if not self.distances:
                return None
            if self.distances[0] >= size:
                self.distances[0] -= size
                return None
            self.cuts += 1
            return self.distances.pop(0)

    def kill(self):
        self.flowing.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    @staticmethod
    def log():
        return ""
