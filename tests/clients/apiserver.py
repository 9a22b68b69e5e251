"""The real kube-apiserver, and requests to it."""

import contextlib
import http.client
import json
import os
import ssl

from harness import LeftOut, Server, check, wait_for
from setting import CLIENTS

PROGRAM = os.path.join(CLIENTS, "kube-apiserver")
if not os.access(PROGRAM, os.X_OK):
    raise LeftOut("there is no kube-apiserver; see tools/clients")
START_S_MAX = 90
PORT = 6443
TOKEN = "secret"
MAPS = "/api/v1/namespaces/default/configmaps"
FLAGS = (f"--cert-dir certs --secure-port {PORT} --advertise-address 10.0.0.100 --token-auth-file tokens.csv "
         "--service-cluster-ip-range 10.96.0.0/24 --service-account-issuer test "
         "--service-account-key-file sa.key --service-account-signing-key-file sa.key")
MAKE_FILES = (f"echo {TOKEN},admin,1,system:masters >tokens.csv && "
              "openssl ecparam -name prime256v1 -genkey -noout -out sa.key")


@contextlib.contextmanager
def response_to(method, path, body=None):
    trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trusting.check_hostname, trusting.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection("127.0.0.1", PORT, context=trusting, timeout=START_S_MAX)
    try:
        connection.request(method, path, body and json.dumps(body),
                           {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
        yield connection.getresponse()
    finally:
        connection.close()


def request(method, path, body=None):
    """Return the status and the first JSON object of the response, which for a watch is its first event."""
    with response_to(method, path, body) as response:
        return response.status, json.loads(response.readline() or "null")


def serving(server):
    def serves():
        check(server.alive(), "kube-apiserver has ended:\n" + server.log()[-3000:])
        try:
            return all(request("GET", path)[0] == 200 for path in ("/api/v1/namespaces/default", MAPS))
        except OSError:
            return False

    wait_for(serves, START_S_MAX, "kube-apiserver to start")
    return server


class ApiServer(Server):
    """kube-apiserver that runs in the scratch directory."""

    def command(self):
        script = f'cd "$0" && {MAKE_FILES} && exec {PROGRAM} {FLAGS} "$@"'
        return ["sh", "-c", script, self.scratch.path, *self.flags]
