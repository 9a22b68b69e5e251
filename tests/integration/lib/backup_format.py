"""A reader of backup format 1 that follows docs/internals/formats/backup.md and shares no code with moat."""

import base64
import hashlib
import hmac
import io
import json
import re
import shutil
from pathlib import Path

from harness import LeftOut, check, run, same

PAGE = Path(__file__).resolve().parents[3] / "docs/internals/formats/backup.md"
BECH32 = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
ED25519_SEED_DER = bytes.fromhex("302e020100300506032b657004220420")  # RFC 8410, up to the seed
TIMELINE = r"\d{8}T\d{6}Z-[0-9a-f]{4}"
STEM = r"\d{19}-\d{13}-[0-9a-f]{8}"
OPTIONAL = {"meta", "rank_ms", "previous_base", "first_revision", "restored_revisions"}
NAMES = {"marker": "moat-backup", "drill": r"drill/\d{13}", "log": rf"{TIMELINE}/log/\d{{19}}-{STEM}",
         "manifest": rf"{TIMELINE}/base/{STEM}\.manifest", "part": rf"{TIMELINE}/base/{STEM}\.\d{{6}}",
         "mark": f"{TIMELINE}/mark/{STEM}", "meta": f"{TIMELINE}/meta/{STEM}", "pruned": r"pruned/\d{13}"}


def documented_members(kind):
    rows = re.findall(r"^\| (`.*?`) \| ([a-z, ]+) \| .* \|$", PAGE.read_text("utf-8"), re.M)
    return {name for names, kinds in rows if {kind, "all"} & set(kinds.split(", "))
            for name in re.findall("`(.*?)`", names)}


def hkdf(secret, info):
    return hmac.digest(hmac.digest(bytes(32), secret, "sha256"), info + b"\1", "sha256")


def varint(stream):
    value = shift = 0
    while (byte := stream.read(1)[0]) & 0x80:
        value |= (byte & 0x7f) << shift
        shift += 7
    return value | byte << shift


def output(command, given):
    status, out, err = run(command, input=given)
    same(status, 0, err.decode())
    return out


class Reader:
    """Verifies every object in a directory. `objects` has a list of (header, body) for each kind."""

    def __init__(self, scratch, directory, key_file):
        if not all(shutil.which(program) for program in ("age", "zstd", "openssl")):
            raise LeftOut("age, zstd or openssl is not installed")
        self.scratch = Path(scratch.path)
        self.key_file = str(key_file)
        text = re.search(r"^AGE-SECRET-KEY-1(\w{52})", Path(key_file).read_text("ascii"), re.M)[1]
        secret = (int("".join(f"{BECH32.index(c):05b}" for c in text.lower()), 2) >> 4).to_bytes(32, "big")
        self.writer_key = writer_key = hkdf(secret, b"moat backup 1 writer")
        self.digest_key = hkdf(writer_key, b"moat backup 1 digest")
        self.objects = {kind: [] for kind in NAMES if kind not in ("part", "pruned")}
        for path in sorted(p for p in Path(directory).rglob("[!.]*") if p.is_file()):
            name = str(path.relative_to(directory))
            kind, = (kind for kind, pattern in NAMES.items() if re.fullmatch(pattern, name))
            if kind in self.objects:
                seed = hkdf(secret, b"moat backup 1 drill") if kind == "drill" else writer_key
                self.objects[kind].append(self.verify(name, path.read_bytes(), seed))
                optional = documented_members(kind) & OPTIONAL
                same(set(self.objects[kind][-1][0]) | optional, documented_members(kind), name)

    def sign(self, line, seed):
        (self.scratch / "seed").write_bytes(ED25519_SEED_DER + seed)
        (self.scratch / "line").write_bytes(line + b"\n")
        signed = output(["openssl", "pkeyutl", "-sign", "-rawin", "-keyform", "DER",
                         "-inkey", self.scratch / "seed", "-in", self.scratch / "line"], b"")
        return base64.b64encode(signed)

    def verify(self, name, data, seed):
        """Ed25519 is deterministic, so signing again checks the signature."""
        line, signature, body = data.split(b"\n", 2)
        same(signature, self.sign(line, seed), f"the signature of {name}")
        check(line.startswith(b'{"moat_backup":1,"name":'), line)
        header = json.loads(line)
        same((header["name"], header["body_size"], header["body_sha256"]),
             (name, len(body), hashlib.sha256(body).hexdigest()))
        return header, body

    def unseal(self, body):
        return output(["zstd", "-d"], output(["age", "-d", "-i", self.key_file], body))

    def records(self, header, body):
        """Check a log's digests; return ({revision: [(key, value or None)]}, {lease: TTL})."""
        data = self.unseal(body)
        stream = io.BytesIO(data)
        events, hashed, leases, revision = {}, {}, {}, 0
        while kind := stream.read(1):
            start = stream.tell() - 1
            if kind == b"R":
                revision, _ = varint(stream), varint(stream)
                events[revision], hashed[revision] = [], revision.to_bytes(8, "big")
            elif kind == b"L":
                leases.update([(varint(stream), varint(stream))])
            else:
                key = stream.read(varint(stream))
                events[revision].append((key, stream.read(varint(stream)) if kind == b"P" else None))
                for _ in range(3 if kind == b"P" else 0):
                    varint(stream)
                hashed[revision] += data[start:stream.tell()]
        running, own = bytes.fromhex(header["digest_before"]), b""
        for text in hashed.values():
            own = hmac.digest(self.digest_key, hashlib.sha256(text).digest(), "sha256")
            running = hashlib.sha256(running + own).digest()
        same((running.hex(), own.hex()), (header["digest"], header["events_digest"]))
        return events, leases

    def history(self):
        """The records of all logs together."""
        events, leases = {}, {}
        for log in self.objects["log"]:
            more_events, more_leases = self.records(*log)
            events.update(more_events)
            leases.update(more_leases)
        return events, leases
