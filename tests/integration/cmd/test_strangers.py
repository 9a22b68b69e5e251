"""moat ctl where somebody else answers: a proxy, a web server, a port without a server behind it."""

import contextlib
import os
import subprocess

import strangers
from harness import MOAT, check, free_port, has, plain_environment, run, same, test, wait_for


def ctl(endpoints, *words, **options):
    command = [MOAT, "ctl", "--endpoints", ",".join(endpoints), *words]
    return run(command, env=plain_environment(), **options)


def page(text):
    return strangers.PAGE % (text, text)


@test("what a proxy answers is named, and ends a command as gRPC's mapping says; watch, too")
def named(_scratch):
    for status, reason, code in (
        (400, "Bad Request", "Internal"),
        (401, "Unauthorized", "Unauthenticated"),
        (403, "Forbidden", "PermissionDenied"),
        (404, "Not Found", "Unimplemented"),
        (500, "Internal Server Error", "Unknown"),
        (200, "OK", "Unknown"),
    ):
        asked = []
        text = f"{status} {reason}"
        said = f"code = {code} desc = unexpected HTTP status code received from server: {status} "
        said += f'({reason}); transport: received unexpected content-type "text/html": {text} nginx'
        with strangers.proxy(status, b"text/html", page(text.encode()), asked) as address:
            found = ctl([address], "get", "a")
            same(found, (1, b"", f"Error: rpc error: {said}\n".encode()))
            status, out, err = ctl([address], "watch", "a")
            same((status, out), (5, b""))
            has(err.decode(), f"watch was canceled (rpc error: {said})\n")
            same(len(asked), 2, "calls")
    with strangers.proxy(403) as address:
        has(ctl([address], "get", "a")[2].decode(), "(Forbidden); malformed header: missing HTTP")


@test("a web server of HTTP/1 is named by what it says")
def old_web(_scratch):
    with strangers.old_web() as address:
        status, out, err = ctl([address], "get", "a", "--command-timeout", "300ms")
        same((status, out), (1, b""))
        has(err.decode(), f'{address}: the server does not support HTTP/2; it sent "HTTP/1.1 400 Bad')


def watched(endpoints, server):
    """What a watch prints of the next put."""
    command = [MOAT, "ctl", "--endpoints", ",".join(endpoints), "watch", "w", "--rev", "1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=plain_environment()) as process:
        try:
            os.set_blocking(process.stdout.fileno(), False)
            same(ctl([server], "put", "w", "1")[0], 0)
            text = []
            wait_for(lambda: text.append(process.stdout.read() or b"") or b"".join(text), 20, "w")
            return b"".join(text)
        finally:
            process.kill()


@test("who answers 503, says nothing or hangs up is passed over, by every command", tier="ci")
def passed_over(scratch):
    server = scratch.server()
    server.start()
    busy = strangers.proxy(503, b"text/html", page(b"503 Service Unavailable"))
    with contextlib.ExitStack() as stack:
        others = [stack.enter_context(s) for s in (busy, strangers.curt(), strangers.silent())]
        silent = others[-1]
        late = f"warning: {server.address}: no answer\nwarning: trying again\n".encode()
        for stranger in [f"127.0.0.1:{free_port()}", *others]:
            endpoints = [stranger, server.address]
            for words, text in (
                (["put", "a", "1"], ""),
                (["get", "a"], ""),
                (["del", "a"], ""),
                (["txn"], "\nput a b\n\n\n"),
                (["lock", "l", "true"], ""),
                (["lease", "grant", "60"], ""),
                (["member", "list"], ""),
                (["user", "add", "u:p"], ""),
                (["user", "delete", "u"], ""),
            ):
                options = ["--dial-timeout", "200ms"] if stranger == silent else []
                status, _, err = ctl(endpoints, *options, *words, input=text.encode())
                if options:  # on a busy machine, the real server can miss that timeout, too
                    err = err.replace(late, b"")
                same((status, err), (0, b""), f"{words} with {stranger} first")
            check(b"w\n1\n" in watched([*endpoints, "--dial-timeout=200ms"], server.address))


@test("a write that a proxy took and lost is not made again, as it may have happened")
def lost(scratch):
    server = scratch.server()
    server.start()
    asked = []
    with strangers.proxy(503, b"text/plain", b"lost", asked, passed=1) as address:
        status, out, err = ctl([address, server.address], "put", "a", "1")
        same((status, out, len(asked)), (1, b"", 2))
        has(err.decode(), "503 (Service Unavailable)", "lost")
    same(ctl([server.address], "get", "a"), (0, b"", b""))


@test("a watch that nobody serves says so once, and tries again ever less often")
def said(_scratch):
    asked = []
    with strangers.proxy(503, b"text/plain", b"down for a while\n", asked) as address:
        command = [MOAT, "ctl", "--endpoints", address, "watch", "a"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, env=plain_environment()) as process:
            wait_for(lambda: len(asked) >= 4, 20, "four attempts")
            process.kill()
            lines = process.stderr.read().decode().splitlines()
        same(len(lines), 2, lines)
        has(lines[0], f"warning: {address}: ", "503 (Service Unavailable)", "down for a while")
        same(lines[1], "warning: trying again")
