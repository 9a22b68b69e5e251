"""Edits copies of the sources for a proof: marks loops and indexes, and plants bugs."""

import re

COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'""", re.S)
LOOP = re.compile(r"\b(?:for \(|(?<!\} )while \(|do \{)")


class ProofError(Exception):
    """The reason why a proof does not count."""


def without_texts(source: str) -> str:
    """Blank out comments and literals, and keep all offsets."""
    return COMMENT_OR_LITERAL.sub(lambda found: re.sub(r"[^\n]", " ", found[0]), source)


def find_function(code: str, name: str) -> tuple[int, int] | None:
    """Return the offsets of the function's body. This relies on the layout that clang-format gives."""
    found = re.search(rf"^(?:\w[^\n;(]*\W)?{name}\([^;{{}}]*\)\n(\{{\n.*?^\}})", code, re.M | re.S)
    return found.span(1) if found else None


def mark_loop(source: str, function: str, number: int) -> str | None:
    """Make the loop evaluate LOOP_function_number before each test of its condition.

    Returns None if the source does not define the function."""
    code = without_texts(source)
    body = find_function(code, function)
    if not body:
        return None
    macro = f"LOOP_{function}_{number}"
    loops = list(LOOP.finditer(code, *body))
    if not 1 <= number <= len(loops):
        raise ProofError(f"{macro} is defined, but the loops of {function} are numbered 1 to {len(loops)}")
    start, at = loops[number - 1].span()
    if code.startswith("do", start):
        head = f" {macro};"
    elif code.startswith("while", start):
        head = f"{macro}, "
    else:
        at = code.index(";", at) + 1
        head = f" {macro}, " + ("1" if code[at] == ";" else "")
    return f"{source[:start]}INDUCTIVE {source[start:at]}{head}{source[at:]}"


def matching(code: str, at: int, step: int) -> int:
    """Return the offset of the bracket that matches the one at this offset."""
    depth = 0
    while True:
        depth += (code[at] in "([") - (code[at] in ")]")
        if depth == 0:
            return at
        at += step


def mark_indexes(source: str) -> str:
    """Rewrite p->array[i] as p->array[INDEX(p->array, i)].

    CBMC checks such an index only against the end of the whole struct."""
    code = without_texts(source)
    insertions = []
    for found in re.finditer(r"(?<=[\w\]])\[(?!0?\])", code):
        start = found.start()
        while re.match(r"[\w.)\]]", code[start - 1]) or code.endswith("->", 0, start):
            if code[start - 1] == ")" and code[start].isalpha():
                break  # a cast
            start = matching(code, start - 1, -1) if code[start - 1] in ")]" else start - 1
            start -= code[start] == ">"
        array = code[start:found.start()]
        if "->" in array:
            insertions += [(found.end(), f"INDEX({' '.join(array.split())}, "),
                           (matching(code, found.start(), 1), ")")]
    for at, text in sorted(insertions, reverse=True):
        source = source[:at] + text + source[at:]
    return source


def plant_bug(source: str, path: str, correct: str, wrong: str) -> str:
    """Replace the only occurrence of the correct text."""
    if source.count(correct) != 1:
        raise ProofError(f'the planted bug does not apply: "{correct}" occurs {source.count(correct)} times '
                         f"in src/{path}, and must occur once")
    return source.replace(correct, wrong)
