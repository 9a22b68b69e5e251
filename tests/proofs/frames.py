"""Checks that the induction over a loop covers every variable that the loop changes.

INDUCTION (lib/proof.h) gives the listed variables arbitrary values, and then runs one iteration. If the
iteration changed another variable, the proof would cover only that variable's first value. CBMC's symbolic
execution resolves all pointers, so its list of assignments shows each such variable."""

import dataclasses
import re

STEP = re.compile(r"\{-\d+\} (.*)")
ASSIGNMENT = re.compile(r"([\w$!@:]+)#\d+(\S*) = (.*)")
VARIABLE = re.compile(r"([\w$!@:]+)#\d+")
# CBMC's own variables, and the state of the induction.
IGNORED = re.compile(r"goto_symex::|__CPROVER_|.*::loop_state!")

# The values of loop_event in lib/proof.h.
HAVOC_BEGINS, BODY_BEGINS = 1, 2


@dataclasses.dataclass
class Loop:
    """One execution of a loop that has an invariant."""

    arbitrary: set[str] = dataclasses.field(default_factory=set)
    older: set[str] | None = None  # the variables that were in use before the body began

    def misses(self, variable: str, part: str) -> bool:
        """CBMC may assign a whole struct or array. It then assigns each part, which is checked in turn."""
        if self.older is None or variable not in self.older:
            return False
        name = variable + part
        return not any(longer == shorter or longer.startswith((shorter + ".", shorter + "["))
                       for other in self.arbitrary for longer, shorter in ((name, other), (other, name)))


@dataclasses.dataclass
class Execution:
    """What the symbolic execution of a proof has reached."""

    functions: set[str] = dataclasses.field(default_factory=set)
    loops: set[tuple[str, int]] = dataclasses.field(default_factory=set)  # function and line
    uncovered: set[str] = dataclasses.field(default_factory=set)


def read_execution(conditions: str) -> Execution:
    """Read what cbmc --show-vcc prints for an assertion at the end of a proof."""
    result = Execution()
    used: set[str] = set()
    running: dict[tuple[str, int], Loop] = {}
    # Each unwinding assertion is printed, too, with the steps that lead to it.
    for step in STEP.findall(conditions, conditions.rfind("\n{-1} ")):
        assignment = ASSIGNMENT.match(step)
        variable, part, value = assignment.groups() if assignment else ("", "", "")
        function = variable.split("::")[0]
        result.functions.add(function)
        if "::loop_event!" in variable:
            line, event = divmod(int(value), 4)
            if event == HAVOC_BEGINS:
                running[function, line] = Loop()
                result.loops.add((function, line))
            elif event == BODY_BEGINS:
                running[function, line].older = set(used)
            else:
                running.pop((function, line), None)
        elif assignment and not IGNORED.match(variable):
            for (owner, line), loop in running.items():
                if loop.older is None:
                    loop.arbitrary.add(variable + part)
                elif loop.misses(variable, part):
                    name = re.sub(r"![\d@]+|::\d+", "", variable) + part.replace("..", ".")
                    result.uncovered.add(f"the loop in {owner}, line {line}, changes {name}; give that "
                                         "variable a HAVOC in the loop's LOOP_ macro")
        used.update(VARIABLE.findall(step))
    return result
