"""Helpers for tests of the CA's side of invitations.

Newcomer follows docs/internals/formats/invitations.md, so that a test can stop at any message.
"""

import base64
import hashlib
import hmac
import io
import json
import os
import ssl

from harness import wait_for
from invited import CA, Local, tokens_in
from preload import faketime_library
from sshlab import WAIT_S

MOVED = "/home/ann/ca"
PKCS8_ED25519 = bytes.fromhex("302e020100300506032b657004220420")


def clock(offset):
    """The environment of a command whose clock is off, such as by "+100d"."""
    library = faketime_library()
    return {"LD_PRELOAD": library, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "ASAN_OPTIONS": "verify_asan_link_order=0"}


class Unattended(Local):
    """A cluster whose CA directory is moved away from `moat init`, so the test starts the attendants."""

    def __init__(self, scratch, members=1):
        super().__init__(scratch)
        self.form(members)
        os.rename(CA, MOVED)

    def invite(self, options):
        return tokens_in(self.sh(f"moat invite --ca-dir ca --no-wait {options}"))[0]

    def attend(self, **environment):
        return self.start("moat pki attend --dir ca", **environment).logs("ca.attending")

    def invitations(self):
        listed = json.loads(self.sh("moat invite --ca-dir ca --list -w json"))["invitations"]
        return {invitation["id"]: invitation for invitation in listed}


def value_of(cluster, key):
    return cluster.sh(f"moat ctl get {key} --print-value-only")[:-1]


def leftovers(cluster):
    """The keys, users and roles of tokens."""
    listed = cluster.sh("moat ctl get /_moat/invite/ --prefix --keys-only; moat ctl user list; "
                        "moat ctl role list")
    return [word for word in listed.split() if "invite" in word]


def _varint(stream):
    number = shift = 0
    while True:
        (byte,) = stream.read(1)
        number |= (byte & 127) << shift
        shift += 7
        if byte < 128:
            return number


def _part(stream):
    return stream.read(_varint(stream))


class Newcomer:
    """Uses a token without `moat join`, and never starts a server."""

    def __init__(self, cluster, token, label="newcomer"):
        self.cluster = cluster
        stream = io.BytesIO(base64.urlsafe_b64decode(token[len("moat1."):])[12:])
        for read in (_varint, _varint, _part, _part):
            read(stream)
        for parts_each in (1, 2):  # the endpoints and the CAs
            for _ in range(parts_each * stream.read(1)[0]):
                _part(stream)
        certificate = ssl.DER_cert_to_PEM_cert(_part(stream))
        self.seed = stream.read(32)
        self.id = self._mac(self.seed, "moat1 id").hex()[:8]
        key = base64.b64encode(PKCS8_ED25519 + self.seed).decode()
        self.label = label
        self.request_id = None
        cluster.lab.write(f"{self.id}.pem", f"{certificate}-----BEGIN PRIVATE KEY-----\n{key}\n"
                          "-----END PRIVATE KEY-----\n", "ann")
        self.ctl = (f"moat ctl --endpoints https://127.0.0.1:2379 --cacert .config/moat/servers.pem "
                    f"--cert {self.id}.pem --key {self.id}.pem")
        self.csrs = [cluster.sh(f"openssl req -new -newkey ed25519 -nodes -keyout {label}-{use}.key "
                                "-subj /CN=root") for use in ("client", "issuer")]

    @staticmethod
    def _mac(key, text):
        return hmac.new(key, text.encode(), "sha256").digest()

    def message(self, kind, fields):
        text = json.dumps(fields)
        return f"{self._mac(self._mac(self.seed, 'moat1 ' + kind), text).hex()} {text}"

    def put(self, kind, text):
        self.cluster.sh(f"{self.ctl} put /_moat/invite/{self.id}/{kind}", said=text)

    def request(self, name=None, host="127.0.0.1", bound=False, **changes):
        """Ask to join as the member `name`, or as the token's user.

        Only a `bound` request can replace one that was accepted.
        """
        fields = {"from": self.label + "@there", "at": 1, "nonce": os.urandom(8).hex(),
                  "client_csr": self.csrs[0]}
        if name:
            fields.update(name=name, peer_url=f"https://{host}:7001", client_url=f"https://{host}:7000",
                          issuer_csr=self.csrs[1])
        if bound:
            tied = "\n".join({**fields, **changes}[k]
                             for k in ("nonce", "name", "peer_url", "client_url", "issuer_csr"))
            subject = "/CN=" + hashlib.sha256(tied.encode()).hexdigest()[:32]
            fields["client_csr"] = self.cluster.sh(
                f"openssl req -new -key {self.label}-client.key -subj {subject}")
        text = self.message("request", {**fields, **changes})
        self.request_id = hashlib.sha256(text.encode()).hexdigest()[:32]
        self.put("request", text)
        return self

    def answer(self, state):
        """Wait for an answer to the last request, in this state."""
        def found():
            answer = json.loads(value_of(self.cluster, f"/_moat/invite/{self.id}/answer")[65:] or "{}")
            return answer.get("request") == self.request_id and answer["state"] == state and answer

        return wait_for(found, WAIT_S, f"the answer {state}")

    def send_receipt(self):
        self.put("receipt", self.message("receipt", {"request": self.request_id}))
