"""etcd3_watch.py ADDRESS PREFIX REVISION - print a line "REVISION KEY" for each event, with python-etcd3.

The library does not resume a broken watch. This program resumes after the last response's header.
"""

import importlib
import queue
import sys

etcd3 = importlib.import_module("etcd3")


def main():
    address, prefix, revision = sys.argv[1:]
    host, port = address.split(":")
    start = int(revision)
    while True:
        responses = queue.Queue()
        with etcd3.client(host=host, port=int(port), timeout=5) as client:
            try:
                client.add_watch_prefix_callback(prefix, responses.put, start_revision=start)
            except etcd3.Etcd3Exception:  # the connection was cut again, or its loss was not yet noticed
                continue
            while not isinstance(response := responses.get(), Exception):
                for event in response.events:
                    print(event.mod_revision, event.key.decode(), flush=True)
                start = response.header.revision + 1


main()
