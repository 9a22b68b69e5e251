"""grpcio_load.py DIR PORT... - send requests until standard input ends, and print the number of puts.

No request is repeated, and any failure makes the program fail.
"""

import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

KEY, LEASE = b"\x0a\x01k", b"\x08\x07"
REQUESTS = {"KV/Put": KEY, "KV/Range": KEY, "Lease/LeaseKeepAlive": LEASE, "Lease/LeaseTimeToLive": LEASE}


def repeat(channel, method, stop):
    sent = 0
    while not stop.is_set():
        channel.unary_unary("/etcdserverpb." + method)(REQUESTS[method], timeout=30)
        sent += 1
    return sent if method == "KV/Put" else 0


def main(directory, *ports):
    files = (Path(directory, f"{name}.pem").read_bytes() for name in ("servers", "key", "cert"))
    credentials = grpc.ssl_channel_credentials(*files)
    channels = [grpc.secure_channel(f"127.0.0.1:{port}", credentials) for port in ports]
    channels[0].unary_unary("/etcdserverpb.Lease/LeaseGrant")(b"\x08\x7f\x10\x07", timeout=30)
    stop = threading.Event()
    with ThreadPoolExecutor(len(channels) * len(REQUESTS)) as pool:
        jobs = [pool.submit(repeat, channel, method, stop) for channel in channels for method in REQUESTS]
        print("running", flush=True)
        sys.stdin.read()
        stop.set()
    print(sum(job.result() for job in jobs))


if __name__ == "__main__":
    main(*sys.argv[1:])
