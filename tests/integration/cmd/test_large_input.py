"""Readers of configuration refuse, or cut short, what would take more than linear time."""

import json
import os
from pathlib import Path

from harness import MOAT, has, run, same, test

NESTED = "a: " + "[" * 100000


def moat(scratch, *words):
    status, out, errors = run([MOAT, *words], cwd=scratch.path)
    return status, (out + errors).decode()


@test("the server refuses deep nesting, many %TAG directives and huge aliases in its configuration")
def server(scratch):
    path = Path(scratch.sub("moat.yaml"))
    for text, why in (
        (NESTED, "moat.yaml:1: nested too deeply"),
        ("name: a\n---\n" + NESTED, "moat.yaml:3: nested too deeply"),
        ("".join(f"%TAG !t{number}! x\n" for number in range(50000)) + "---\n[", "%TAG directives"),
        ("x: &a " + "a" * 500000 + "\ny: [" + "*a," * 9000 + "]\nname: []", "aliases expand to more than"),
    ):
        path.write_text(text, encoding="ascii")
        has(scratch.server("--config-file", str(path)).sentence(), why)


@test("a CA's policy.yaml may not be nested deeply or have thousands of profiles")
def policy(scratch):
    same(moat(scratch, "pki", "init", "--dir", "ca")[0], 0)
    profiles = "".join(f"  p{number}: {{use: [client], life: 1d}}\n" for number in range(1001))
    for text, why in (NESTED, "nested too deeply"), ("profiles:\n" + profiles, "more than 1000 profiles"):
        Path(scratch.sub("ca/policy.yaml")).write_text(text, encoding="ascii")
        status, said = moat(scratch, "pki", "issue", "--dir", "ca", "a", "--profile", "client")
        same(status, 1, said)
        has(said, "policy.yaml:", why)


@test("cfssl warns about at most 100 unknown fields of a file")
def unknown_fields(scratch):
    request = {"CN": "a", **{f"k{number}": 1 for number in range(1000)}}
    Path(os.path.join(scratch.path, "a.json")).write_text(json.dumps(request), encoding="ascii")
    status, said = moat(scratch, "cfssl", "genkey", "a.json")
    same((status, said.count("unknown field"), said.count("further warnings are omitted")), (0, 100, 1))
