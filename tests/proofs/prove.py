"""Runs the proofs. tests/proofs/run starts this program on a system that has CBMC.

A proof passes if CBMC verifies all of its checks, reaches each REACH, and finds each planted bug."""

import argparse
import ast
import concurrent.futures
import dataclasses
import os
import re
import resource
import shutil
import subprocess
import sys
import time
from pathlib import Path

from frames import Execution, read_execution
from front_door import HERE, read_parsers
from instrument import ProofError, mark_indexes, mark_loop, plant_bug

MEMORY_MAX = 8 << 30
UNWIND_DEFAULT = 16
FAILURES_SHOWN = 12
CBMC_VERIFIED, CBMC_FAILED = 0, 10
COMPILER_OPTIONS = ["-D_GNU_SOURCE", '-DMOAT_VERSION="0"', "-Isrc", f"-I{HERE}"]
# CBMC's standard checks are on: bounds, pointers, signed overflow, shifts and division by zero.
CBMC_OPTIONS = ["--pointer-overflow-check", "--unwind", str(UNWIND_DEFAULT), "--no-malloc-may-fail",
                "--object-bits", "12"]

PROOF = re.compile(r"^void prove_(\w+)\(void\)\n.*?^\}", re.M | re.S)
DIRECTIVE = re.compile(r'\b(STUBS|IGNORES|UNWIND|NO_WRAP_EXCEPT|CADICAL|PLANTED)'
                       r'\(((?:"(?:\\.|[^"\\])*"|[^")])*)\)')
RESULT = re.compile(r"^\[(\S+)\] (?:file \S+ )?(?:line (\d+) )?(.*): (SUCCESS|FAILURE|UNKNOWN|ERROR)$")
HEADING = re.compile(r"^(\S+) function (\S+)$")


@dataclasses.dataclass
class Proof:
    """One function prove_NAME, with the directives that apply to it."""

    file: Path
    function: str
    sources: list[str]  # the files that it includes, relative to src/
    loops: list[tuple[str, int]]
    directives: list[tuple[str, str]]

    @property
    def name(self) -> str:
        return f"{self.file.stem}/{self.function}"

    def arguments(self, directive: str) -> list[str]:
        return [arguments for name, arguments in self.directives if name == directive]

    def words(self, directive: str) -> list[str]:
        return re.findall(r"\w+", " ".join(self.arguments(directive)))

    def bugs(self) -> list[tuple[str, str, str]]:
        return [ast.literal_eval(f"({arguments})") for arguments in self.arguments("PLANTED")]


@dataclasses.dataclass
class Result:
    """CBMC's verdict on one property."""

    name: str
    function: str
    file: str
    line: int
    text: str
    status: str

    @property
    def place(self) -> str:
        return f"{self.file}:{self.line}"


def read_proofs(file: Path) -> list[Proof]:
    done = subprocess.run(["gcc", "-E", "-dD", "-w", "-DREADING_DIRECTIVES", *COMPILER_OPTIONS, str(file)],
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise ProofError(done.stderr.strip())
    sources = sorted(set(re.findall(r'^# \d+ "src/(.*?)"', done.stdout, re.M)))
    loops = [(name, int(number))
             for name, number in re.findall(r"^#define LOOP_(\w+)_(\d+) ", done.stdout, re.M)]
    code = re.sub(r"^#.*\n", "", done.stdout, flags=re.M)
    shared = DIRECTIVE.findall(PROOF.sub("", code))
    proofs = [Proof(file, found[1], sources, loops, shared + DIRECTIVE.findall(found[0]))
              for found in PROOF.finditer(code)]
    if not proofs:
        raise ProofError("the file has no function prove_NAME")
    return proofs


class Attempt:
    """One run of CBMC on a proof, with or without a planted bug."""

    def __init__(self, proof: Proof, seconds: int, bug: tuple[str, str, str] | None = None) -> None:
        self.proof = proof
        self.seconds = seconds
        self.work = Path("build/proofs/work", proof.name + ("-planted" if bug else ""))
        self.program = str(self.work / "program")
        shutil.rmtree(self.work, ignore_errors=True)
        self.work.mkdir(parents=True)
        self.copy_sources(bug)
        self.compile(["-DWITH_PLANTED_BUG"] if bug else [])
        self.options = CBMC_OPTIONS + self.unwinding()

    def call(self, *command: str, statuses: tuple[int, ...] = (0,)) -> str:
        """Run a program. If it runs out of time or memory, the proof fails."""
        try:
            done = subprocess.run(["timeout", "--signal=KILL", str(self.seconds), *command], text=True,
                                  errors="replace", check=False, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT,
                                  env={**os.environ, "TMPDIR": str(self.work.resolve())})
        except OSError as error:
            raise ProofError(f"cannot run {command[0]}: {error}") from error
        (self.work / "log").write_text(f"{' '.join(command)}\n{done.stdout}")
        if done.returncode in (-9, 128 + 9):
            raise ProofError(f"{command[0]} was killed: it ran out of memory, or exceeded {self.seconds} s")
        if done.returncode not in statuses:
            last = "\n".join(done.stdout.splitlines()[-FAILURES_SHOWN:])
            raise ProofError(f"{command[0]} failed with status {done.returncode}:\n{last}")
        return done.stdout

    def copy_sources(self, bug: tuple[str, str, str] | None) -> None:
        """Write the sources that need a change. The compiler finds all others in src/."""
        real = {path: Path("src", path).read_text(encoding="utf-8") for path in self.proof.sources}
        texts = dict(real)
        if bug:
            if bug[0] not in texts:
                raise ProofError(f"the planted bug is in src/{bug[0]}, which the proof does not include")
            texts[bug[0]] = plant_bug(texts[bug[0]], *bug)
        for function, number in self.proof.loops:
            marked = {path: changed for path, text in texts.items()
                      if f"{function}(" in text and (changed := mark_loop(text, function, number))}
            if len(marked) != 1:
                raise ProofError(f"LOOP_{function}_{number} is defined, but {len(marked)} of the included "
                                 f"files define {function}")
            texts.update(marked)
        for path, text in texts.items():
            if (text := mark_indexes(text)) != real[path]:
                (self.work / path).parent.mkdir(parents=True, exist_ok=True)
                (self.work / path).write_text(f'#line 1 "src/{path}"\n{text}')

    def compile(self, options: list[str]) -> None:
        self.call("goto-cc", f"-I{self.work}", *COMPILER_OPTIONS, *options, str(self.proof.file),
                  f"-DPROOF=prove_{self.proof.function}", "--function", "run_proof", "-o", self.program)
        # The compiler drops the static functions that nothing calls.
        listing = self.call("goto-instrument", "--list-goto-functions", self.program)
        present = set(re.findall(r"^(\w+) /\*", listing, re.M))
        if stubs := sorted(set(self.proof.words("STUBS")) & present):
            self.instrument(*(word for name in stubs for word in ("--replace-calls", f"{name}:stub_{name}")))
        if ignored := self.proof.words("IGNORES"):
            self.instrument(*(word for name in ignored for word in ("--remove-function-body", name)))
            self.instrument("--generate-function-body", "|".join(ignored),
                            "--generate-function-body-options", "nondet-return")

    def instrument(self, *options: str) -> None:
        self.call("goto-instrument", "--no-malloc-may-fail", *options, self.program, self.program)

    def unwinding(self) -> list[str]:
        bounds = dict(re.findall(r"(\w+), (\d+)", " ".join(self.proof.arguments("UNWIND"))))
        loops = re.findall(r"^Loop (\w+)\.(\d+):", self.call("cbmc", "--show-loops", self.program), re.M)
        chosen = [f"{function}.{number}:{bounds[function]}"
                  for function, number in loops if function in bounds]
        return ["--unwindset", ",".join(chosen)] if chosen else []

    def execute(self) -> Execution:
        return read_execution(self.call("cbmc", self.program, *self.options, "--no-standard-checks",
                                        "--show-vcc", "--property", "run_proof.assertion.1"))

    def solve(self, *options: str) -> str:
        solver = ["--external-sat-solver", "cadical"] if self.proof.arguments("CADICAL") else []
        return self.call("cbmc", self.program, "--slice-formula", "--drop-unused-functions", *self.options,
                         *solver, *options, statuses=(CBMC_VERIFIED, CBMC_FAILED))

    def finds_fault(self) -> bool:
        """A loop that merely needs more unrolling does not count as a fault here."""
        try:
            output = self.solve("--no-unwinding-assertions", "--stop-on-fail")
        except ProofError:
            # --stop-on-fail is faster, but prints a trace, and CBMC 6.6 crashes on some traces.
            output = self.solve("--no-unwinding-assertions")
        return "\nVERIFICATION FAILED" in output

    def check_all(self, *options: str) -> str:
        wrapping = ["--unsigned-overflow-check"] if self.proof.arguments("NO_WRAP_EXCEPT") else []
        return self.solve("--unwinding-assertions", *wrapping, *options)

    def verify(self) -> list[Result]:
        output = self.check_all()
        results = []
        file = function = ""
        for line in output.splitlines():
            if heading := HEADING.match(line):
                file, function = heading[1], heading[2]
            elif found := RESULT.match(line):
                text = re.sub(r"^unwinding assertion loop \d+", f"a loop in {function} needs an INDUCTION, "
                              "or a higher UNWIND", found[3])
                results.append(Result(found[1], function, file, int(found[2] or 0), text, found[4]))
        if not re.search(rf"^\*\* \d+ of {len(results)} failed", output, re.M):
            raise ProofError(f"cannot read CBMC's results in {self.work}/log")
        may_wrap = self.proof.words("NO_WRAP_EXCEPT")
        return [result for result in results
                if result.function != "run_proof" and
                not (result.function in may_wrap and "overflow on unsigned" in result.text)]


def check_correct_code(proof: Proof, seconds: int, trace: str | None) -> Execution:
    attempt = Attempt(proof, seconds)
    execution = attempt.execute()
    if execution.uncovered:
        raise ProofError("\n".join(sorted(execution.uncovered)[:FAILURES_SHOWN]))
    if trace:
        if "\nVERIFICATION FAILED" in attempt.check_all("--trace", "--property", trace):
            raise ProofError(f"{trace} is violated; the steps are in {attempt.work}/log")
        raise ProofError(f"{trace} holds, but nothing else was checked; run the proof without --trace")
    results = attempt.verify()
    goals = [result for result in results if result.text.startswith("reach: ")]
    own_goals = [goal for goal in goals if goal.function == f"prove_{proof.function}"]
    problems = [f"{result.place}: {result.text} [{result.name}]"
                for result in results if result.status == "FAILURE" and result not in goals]
    # After a failure, CBMC leaves the properties that depend on it undecided.
    problems = problems or [f"{result.place}: no verdict on {result.text}"
                            for result in results if result.status not in ("SUCCESS", "FAILURE")]
    problems = problems or [f"{goal.place}: no input can {goal.text}" for goal in goals
                            if goal.status != "FAILURE" and (goal in own_goals or
                                                             (goal.function, goal.line) in execution.loops)]
    if problems:
        advice = ["To see the steps that violate a [PROPERTY], run:",
                  f"tests/proofs/run --trace PROPERTY {proof.name}"]
        raise ProofError("\n".join(problems[:FAILURES_SHOWN] + advice))
    if not own_goals:
        raise ProofError("the proof has no REACH")
    return execution


def check_planted_bugs(proof: Proof, seconds: int) -> None:
    if not proof.bugs():
        raise ProofError("the proof has no PLANTED bug")
    for bug in proof.bugs():
        if not Attempt(proof, seconds, bug).finds_fault():
            raise ProofError(f'the proof does not find the planted bug "{bug[2]}" in src/{bug[0]}')


def check(proof: Proof, options: argparse.Namespace) -> Execution | None:
    """Run a proof and print its result. Returns None if it fails."""
    begun = time.monotonic()
    try:
        execution = check_correct_code(proof, options.seconds, options.trace)
        if not options.no_planted:
            check_planted_bugs(proof, options.seconds)
    except ProofError as error:
        report_failure(f"{proof.name}, {time.monotonic() - begun:.0f} s", error)
        return None
    skipped = " (planted bug skipped)" if options.no_planted else ""
    print(f"proved  {proof.name}, {time.monotonic() - begun:.0f} s{skipped}")
    return execution


def check_list(executed: dict[str, set[str]]) -> list[bool]:
    """Check that each parser's proofs have run all of its functions, and not only stubs for them."""
    verdicts = []
    for parser in read_parsers():
        if all(name in executed for name in parser.proofs):
            missing = [function for functions in parser.functions.values() for function in functions
                       if not any(function in executed[name] for name in parser.proofs)]
            verdicts.append(not missing)
            if missing:
                report_failure(parser.name, ProofError(f"no proof has run {', '.join(missing)}"))
            else:
                print(f"covered {parser.name}: the proofs have run each listed function")
    return verdicts


def report_failure(name: str, error: ProofError) -> None:
    print(f"FAILED  {name}\n" + "\n".join(f"    {line[:300]}" for line in str(error).splitlines()))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/proofs/run", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help="a file, such as scan, or one proof in it, such as scan/group (default: all)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)),
                        help="proofs to run at once")
    parser.add_argument("--seconds", type=int, default=600, help="time limit for each run of CBMC")
    parser.add_argument("--no-planted", action="store_true",
                        help="skip the planted bugs, while you write a proof")
    parser.add_argument("--trace", metavar="PROPERTY", help="log the steps that violate this property")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MAX, MEMORY_MAX))
    stems = {name.split("/")[0] for name in options.names}
    proofs: list[Proof] = []
    failed = 0
    for file in sorted(HERE.glob("*/*.c")):
        try:
            proofs += read_proofs(file) if not stems or file.stem in stems else []
        except ProofError as error:
            report_failure(str(file), error)
            failed += 1
    known = {name for proof in proofs for name in (proof.name, proof.file.stem)}
    if not failed and (unknown := sorted(set(options.names) - known)):
        sys.exit(f"tests/proofs/run: there is no proof named {unknown[0]}. FILE selects all proofs in "
                 f"{HERE}/*/FILE.c, and FILE/NAME selects its function prove_NAME.")
    proofs = [proof for proof in proofs if not stems or {proof.name, proof.file.stem} & set(options.names)]
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        executions = list(pool.map(lambda proof: check(proof, options), proofs))
    executed: dict[str, set[str]] = {}
    for proof, execution in zip(proofs, executions):
        if execution and (not stems or proof.file.stem in options.names):
            real = execution.functions - set(proof.words("IGNORES"))
            executed.setdefault(proof.file.stem, set()).update(real)
    verdicts = [execution is not None for execution in executions] + check_list(executed)
    failed += verdicts.count(False)
    print(f"{verdicts.count(True)} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
