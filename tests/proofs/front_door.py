#!/usr/bin/python3
"""Reads front-door.toml, the list of the parsers that an unauthenticated peer can reach.

As a program, it checks without CBMC that the list, the proofs and the manual still match the sources."""

import ast
import dataclasses
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import tomllib

from instrument import ProofError, find_function, plant_bug, without_texts

HERE = Path("tests/proofs")
LIST = HERE / "front-door.toml"
TABLE = Path("docs/internals/proofs.md")
PAGES_WITH_CLAIM = (Path("docs/testing.md"), Path("README.md"), Path("SECURITY.md"))
PLANTED = re.compile(r'^ +PLANTED\(((?:"(?:\\.|[^"\\])*"|[^")])*)\)', re.M)


@dataclasses.dataclass
class Parser:
    """An entry of the list. The list's first lines explain the fields."""

    name: str
    functions: dict[str, list[str]]
    proofs: list[str]
    fuzz: list[str] = dataclasses.field(default_factory=list)
    bound: str | None = None

    @property
    def row(self) -> str:
        """The beginning of the parser's row in the manual's table."""
        return f"| {self.name} | {self.bound or 'All inputs'} |"


def read_parsers() -> list[Parser]:
    return [Parser(**entry) for entry in tomllib.loads(LIST.read_text(encoding="utf-8"))["parser"]]


def missing_parts(parser: Parser) -> Iterator[str]:
    files = [*(HERE / f"parsers/{name}.c" for name in parser.proofs),
             *(Path(f"tests/fuzz/{name}.c") for name in parser.fuzz),
             *(Path("src", path) for path in parser.functions)]
    if absent := [file for file in files if not file.exists()]:
        yield f'{LIST}: "{parser.name}" names {absent[0]}, which does not exist'
        return
    for path, functions in parser.functions.items():
        code = without_texts(Path("src", path).read_text(encoding="utf-8"))
        for function in functions:
            if not find_function(code, function):
                yield f'{LIST}: "{parser.name}" names {function}, which src/{path} does not define'


def outdated_bugs(file: Path) -> Iterator[str]:
    for arguments in PLANTED.findall(file.read_text(encoding="utf-8")):
        path, correct, wrong = ast.literal_eval(f"({arguments})")
        try:
            plant_bug(Path("src", path).read_text(encoding="utf-8"), path, correct, wrong)
        except (ProofError, OSError) as error:
            yield f"{file}: {error}"


def outdated_loops() -> Iterator[str]:
    functions = {name for file in Path("src").rglob("*.[ch]")
                 for name in re.findall(r"^(?:\w[^\n;(]*\W)?(\w+)\(", file.read_text(encoding="utf-8"), re.M)}
    for file in sorted(HERE.glob("*/*.[ch]")):
        for name in re.findall(r"^#\s*define LOOP_(\w+)_\d+ ", file.read_text(encoding="utf-8"), re.M):
            if name not in functions:
                yield f"{file}: an invariant is for a loop in {name}, which no file in src/ defines"


def problems() -> Iterator[str]:
    parsers = read_parsers()
    table = TABLE.read_text(encoding="utf-8")
    for parser in parsers:
        yield from missing_parts(parser)
        if f"\n{parser.row}" not in table:
            yield f'{TABLE}: the table of proofs needs a row that begins with "{parser.row}"'
    claim = f"{sum(not parser.bound for parser in parsers)} of the {len(parsers)} parsers"
    for page in PAGES_WITH_CLAIM:
        if claim not in " ".join(page.read_text(encoding="utf-8").split()):
            yield f'{page}: the page must say "{claim}", to agree with {LIST}'
    yield from outdated_loops()
    listed = {name for parser in parsers for name in parser.proofs}
    for file in sorted(HERE.glob("*/*.c")):
        yield from outdated_bugs(file)
        if file.parent.name == "parsers" and file.stem not in listed:
            yield f"{file}: no parser in {LIST} names this proof"


def main() -> int:
    found = list(problems())
    print("\n".join(found) or f"{LIST} matches the sources, the proofs and the manual.")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
