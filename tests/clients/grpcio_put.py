"""grpcio_put.py URL CA CERT KEY NAME VALUE - put a short key with the grpcio in $PYTHONPATH."""

import os
import sys
from pathlib import Path

import grpc


def put(url, files, name, value):
    if not grpc.__file__.startswith(os.environ["PYTHONPATH"]):
        sys.exit(f"{grpc.__file__} is not pip's grpcio")
    ca, cert, key = (Path(path).read_bytes() for path in files)
    request = b"\x0a%c%s\x12%c%s" % (len(name), name.encode(), len(value), value.encode())
    credentials = grpc.ssl_channel_credentials(ca, key, cert)
    with grpc.secure_channel(url.removeprefix("https://"), credentials) as channel:
        channel.unary_unary("/etcdserverpb.KV/Put")(request, timeout=30)


if __name__ == "__main__":
    put(sys.argv[1], sys.argv[2:5], sys.argv[5], sys.argv[6])
