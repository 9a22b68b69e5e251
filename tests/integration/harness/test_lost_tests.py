"""No test disappears silently. Each runner is copied into a small tree and is given faulty tests."""

import os
import re
from pathlib import Path

import catalog
from harness import check, has, plain_environment, run, same, test

ROOT = catalog.TOP.parents[1]
SH = "#!/bin/sh\n"
PASSES = "echo 1 passed, 0 failed\n"
SAMPLE = "import os, sys\nfrom harness import test\ntest('passes')(lambda _: None)\n"


class Tree:
    """A directory with some of this checkout's files."""

    def __init__(self, scratch, *names):
        self.top = Path(scratch.path)
        for name in ("tools/isolated", "tools/sum-closing-lines", *names):
            self.write(name, (ROOT / name).read_text("utf-8"))

    def write(self, name, text):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        path.chmod(0o755)

    def add_harness(self):
        for name in "catalog harness pb pool preload results runner sanitizer slow_syncs".split():
            path = f"tests/integration/lib/{name}.py"
            self.write(path, (ROOT / path).read_text("utf-8"))
        self.write("tests/durations.txt", "")

    def run(self, *command, **variables):
        """Return the exit status and the output. The programs in bin/ replace the system's."""
        environment = {**plain_environment(), "PATH": f"{self.top}/bin:{os.environ['PATH']}", **variables}
        status, out, err = run(command, cwd=self.top, env=environment, text=True, timeout=200)
        return status, out + err

    def passes(self, *command, **variables):
        status, output = self.run(*command, **variables)
        same(status, 0, output)
        return output

    def fails(self, *command, **variables):
        status, output = self.run(*command, **variables)
        check(status != 0, command, "has passed:\n", output)
        return output


@test("a unit test program fails if it reports fewer or more checks than it planned, or none", tier="ci")
def unit_programs(scratch):
    tree = Tree(scratch, "tools/unit-tests", "tools/test-summary")
    programs = {"good": "echo 1..1; echo ok 1", "good_simulator": PASSES, "silent": "",
                "silent_simulator": "", "early": "echo 1..2; echo ok 1", "empty": "echo 1..0",
                "twice": "echo 1..1; echo ok 1; echo 'not ok 1 # SKIP x'"}
    lines = ["project('sample')"]
    for name, text in programs.items():
        tree.write(name, SH + text)
        protocol = "exitcode" if "simulator" in name else "tap"
        lines.append(f"test('{name}', find_program('./{name}'), protocol: '{protocol}', suite: 'x')")
    tree.write("meson.build", "\n".join(lines))
    tree.passes("meson", "setup", "build")
    failed = re.findall(r"^FAILED +unit (\w+)", tree.fails("tools/unit-tests", "build"), re.M)
    same(sorted(failed), sorted(name for name in programs if "good" not in name))
    has(tree.fails("tools/unit-tests", "build", "good", "typo"), 'no test matches "typo"')
    has(tree.passes("tools/unit-tests", "build", "good"), "2 passed, 0 failed")
    log = tree.top / "build/meson-logs/testlog.json"
    log.write_text(log.read_text("utf-8").splitlines()[0], "utf-8")
    has(tree.fails("tools/test-summary", "build"), "selected, but not reported", "1 passed, 1 failed")


@test("every unit test program is in the meson.build of its folder")
def unit_sources(_):
    programs = [path for path in (ROOT / "tests/unit").rglob("*.c") if b"cmocka_run_" in path.read_bytes()]
    check(programs, "no unit test was found")
    same([p for p in programs if f"'{p.stem}'" not in (p.parent / "meson.build").read_text("utf-8")], [])


@test("an integration test file fails if it does not import, has no test, exits or is killed")
def integration_files(scratch):
    tree = Tree(scratch, "tests/integration/run")
    tree.add_harness()
    tree.write("tests/integration/good/test_good.py", SAMPLE)
    has(tree.fails("tests/integration/run", "passes", "typo"), 'no test matches "typo"')
    has(tree.fails("tests/integration/run", "good/", "typo/"), 'no test matches "typo/"')
    faults = {"syntax": "(", "empty": "", "leaves": SAMPLE + "sys.exit(0)",
              "exits": SAMPLE + "test('x')(lambda _: sys.exit(0))",
              "ends": SAMPLE + "test('x')(lambda _: os._exit(0))",
              "killed": SAMPLE + "test('x')(lambda _: os.kill(os.getpid(), 9))"}
    for name, text in faults.items():
        tree.write(f"tests/integration/bad/test_{name}.py", text)
    output = tree.fails("tests/integration/run", TMPDIR=scratch.path)
    same(sorted(re.findall(r"^FAILED +(\w+)", output, re.M)), sorted(faults), output)


@test("a sample has a test of each file and all earlier tiers, reports the rest, and four seeds run all")
def samples(scratch):
    tree = Tree(scratch, "tests/integration/run")
    tree.add_harness()
    counts = {"one": 1, "six": 6, "changed": 3}
    for name, count in counts.items():
        slow = f"for n in range({count}): test(f'slow {{n}}', 'ci')(lambda _: None)"
        tree.write(f"tests/integration/good/test_{name}.py", SAMPLE + slow)
    variables = {"MOAT_TIER": "ci", "MOAT_UNSAMPLED": "tests/integration/good/test_changed.py"}
    ran = set()
    for seed in range(7, 11):
        output = tree.passes("tests/integration/run", MOAT_SAMPLE=str(seed), **variables)
        has(output, "9 passed, 0 failed, 4 skipped", "4  not in this sample")
        slow = re.findall(r"^ok +(\w+): slow (\d)", output, re.M)
        same(sorted(name for name, _ in slow), [*["changed"] * 3, "one", "six", "six"])
        ran.update(slow)
    same(len(ran), sum(counts.values()))
    has(tree.passes("tests/integration/run", MOAT_SAMPLE="", **variables), "13 passed, 0 failed, 0 skipped")


@test("the shares together run each file once, and a share that does not exist is refused")
def shares(scratch):
    tree = Tree(scratch, "tests/integration/run")
    tree.add_harness()
    folders = {"a": "good", "b": "good", "c": "manual", "d": "setup", "e": "wire"}
    for name, folder in folders.items():
        tree.write(f"tests/integration/{folder}/test_{name}.py", SAMPLE)
    output = "".join(tree.passes("tests/integration/run", "--share", share) for share in ("1/2", "2/2"))
    same(sorted(re.findall(r"^ok +(\w+):", output, re.M)), sorted(folders), output)
    for share in ("0/2", "3/2", "1/6", "2"):
        has(tree.fails("tests/integration/run", "--share", share), "for example: --share 2/5")


@test("tests/run fails for a test or suite that was selected and not reported, and for an unused word",
      tier="ci")
def whole_run(scratch):
    tree = Tree(scratch, "tests/run", "tests/integration/run")
    tree.add_harness()
    tree.write("tests/integration/good/test_good.py", SAMPLE)
    tree.write("tools/slowest-tests", SH)
    tree.write("build/test.log", "")
    for name in ("tools/unit-tests", "tests/powerloss/run"):
        tree.write(name, SH + "echo 0 passed, 0 failed")
    tree.write("tests/released/run", SH + f"""
[ "$1" != --list ] || exec printf 'test %s\\n' 'old: shown' 'old: lost'
echo 'ok       old: shown (0.0 s)'
{PASSES}""")
    tree.passes("tests/run", "shown", "passes")
    output = tree.fails("tests/run", "released", "powerloss", "passes", "typo")
    has(output, "old: lost: selected, but not reported", "powerloss: reported no test",
        'no test matches "typo"', "2 passed, 3 failed")


def sample_project(scratch):
    """The Makefile and the runners, in a project whose programs are copies of scripts."""
    tree = Tree(scratch, "Makefile", "tests/run", "tests/integration/run", "tools/unit-tests",
                "tools/test-summary")
    tree.add_harness()
    copy = ("custom_target(input: '{0}.sh', output: '{0}', command: ['cp', '@INPUT@', '@OUTPUT@'], "
            "build_by_default: {1})\n")
    folders = {"src/cmd": ["moat", "moat-static"], "tests/unit": ["wal", "lease"],
               "tests/powerloss": ["powerloss"]}
    for folder, names in folders.items():
        text = "".join(f"{name.replace('-', '_')} = " + copy.format(name, str(name != "moat-static").lower())
                       for name in names)
        tree.write(f"{folder}/meson.build", text)
        for name in names:
            tree.write(f"{folder}/{name}.sh", SH + PASSES)
    tree.write("meson.build", "\n".join([
        "project('sample')", *(f"subdir('{folder}')" for folder in folders),
        *(f"test('db/{name}', find_program('sh'), args: {name}, suite: 'x')"
          for name in folders["tests/unit"])]))
    for name in ("tools/setup", "tools/slowest-tests"):
        tree.write(name, SH)
    for name in ("peers", "previous-release"):
        tree.write(f"tools/{name}", SH + f"touch build/{name}")
    tree.write("tests/released/run", SH)
    tree.write("tests/powerloss/run", SH + "build/tests/powerloss/powerloss")
    runs_moat = SAMPLE + "from harness import MOAT, run\nrun([MOAT])\n"
    for name in ("server", "empty_root"):
        tree.write(f"tests/integration/good/test_{name}.py", runs_moat)
    return tree


@test("make test ONLY=WORD builds only what the selected tests need, and runs no outdated program", tier="ci")
def selective_build(scratch):
    tree = sample_project(scratch)
    make = ("env", "-u", "MAKEFLAGS", "-u", "MESON_OPTIONS", "make", "test")  # without the caller's TIER
    server = {"moat", "peers", "previous-release"}
    products = {*server, "moat-static", "wal", "lease", "powerloss"}
    for words, wanted in (("typo", set()), ("unit", {"wal", "lease"}), ("powerloss", {"powerloss"}),
                          ("server", server), ("empty_root lease", {*server, "moat-static", "lease"}),
                          ("db/wal", {"wal"})):
        for path in (tree.top / "build").rglob("*"):
            if path.name in products and not path.is_dir():
                path.unlink()
        (tree.passes if wanted else tree.fails)(*make, "ONLY=" + words)
        built = {path.name for path in (tree.top / "build").rglob("*") if path.is_file()}
        same(built & products, wanted, words)
    tree.write("tests/unit/wal.sh", SH + "exit 1")
    has(tree.fails(*make, "ONLY=db/wal"), "0 passed, 1 failed")
    (tree.top / "tests/unit/wal.sh").unlink()
    check("passed" not in tree.fails(*make, "ONLY=db/wal"), "a test ran after a failed build")


@test("a client suite fails if it does not compile, lists no check or is not in the runner's list")
def clients(scratch):
    tree = Tree(scratch, "tools/clients", "tests/clients/run", "tests/clients/setting.py")
    tree.add_harness()
    tree.write("tests/clients/test_libkv.py", "import setting\nsetting.go_checks('libkv')")
    has(tree.run("tests/clients/run", "--only", "libkv")[1], "0 passed, 0 failed, 1 skipped")
    tree.write("bin/go", SH + '[ "$1" = env ] && echo go1.99')
    # Only the function for Go, because the others would download packages.
    script = (ROOT / "tools/clients").read_text("utf-8").replace('\nmain "$@"\n', "\nfrom_go libkv\n")
    tree.write("tools/clients", script)
    tree.write("tests/clients/go/libkv/main_test.go", "")
    has(tree.fails("tools/clients"), "libkv could not be compiled")
    has(tree.fails("tests/clients/run", "--only", "libkv", TMPDIR=scratch.path), "libkv did not compile")
    tree.write("build/clients/go/libkv", SH)
    has(tree.fails("tests/clients/run", "--only", "libkv"), "lists no checks")
    tree.write("tests/clients/test_new.py", SAMPLE)
    has(tree.fails("tests/clients/run"), "add these clients")


@test("a fuzz target fails if it runs no input or its runner is killed, even after an earlier success")
def fuzz(scratch):
    tree = Tree(scratch, "tools/fuzz")
    command = ("env", "FUZZ_BUILT=built", "tools/fuzz")
    has(tree.fails(*command), "no target")
    for name in "ab":
        tree.write(f"tests/fuzz/{name}.c", "/* fuzz: wire */\n")
        tree.write(f"built/tests/fuzz/fuzz_{name}", SH + "echo stat::number_of_executed_units: 5")
    has(tree.passes(*command), "2 passed")
    for text in ("", "kill -9 $PPID"):
        tree.write("built/tests/fuzz/fuzz_b", SH + text)
        tree.fails(*command)
    tree.write("tests/fuzz/b.c", "/* no libraries */\n")
    has(tree.fails(*command), "the first line")


@test("a planted bug is not found by a simulator that is killed or rejects its options, and must exist")
def planted(scratch):
    tree = Tree(scratch, "tests/planted/run")
    for name in "bench debian man src meson.build meson_options.txt".split():
        tree.write(name, "")
    tree.write("tests/planted/bug.patch", "")
    for name in ("ninja", "patch"):
        tree.write("bin/" + name, SH)
    tree.write("bin/meson", SH + "mkdir -p b/tests/sim; cp ../../../simulator b/tests/sim/moat-sim")
    tree.write("simulator", SH + "exit 1")
    has(tree.passes("tests/planted/run", "bug"), "1 passed")
    has(tree.fails("tests/planted/run", "bug", "typo"), "no patch named typo")
    for text in ("exit 2", "kill -9 $$"):
        tree.write("simulator", SH + text)
        has(tree.fails("tests/planted/run", "bug"), "BROKEN")


@test("a comparison with etcd fails if it runs no program or names an unknown peer")
def differential(scratch):
    tree = Tree(scratch, "tests/differential/run")
    tree.write("build/peers/etcd-3.4/etcd", SH)
    for text, expect in ((PASSES, tree.passes), ("echo 0 passed, 0 failed", tree.fails), ("", tree.fails)):
        tree.write("build/tests/differential/differential", SH + text)
        expect("tests/differential/run", "--peer", "3.4")
    tree.fails("tests/differential/run", "--peer", "3.44")


@test("a job of the package tests fails if it runs no check, and every job is in the default list")
def packages(scratch):
    tree = Tree(scratch, "tests/deb/checks.sh", "tests/dist/run")
    tree.write("tests/deb/machines.sh", "remove_machines() { :; }")
    start = "work=.; . tests/deb/checks.sh; run_job check sentence true; "
    tree.passes("sh", "-ec", start + "finish")
    has(tree.fails("sh", "-ec", start + "run_job true; finish"), "the job ran no check")
    tree.write("bin/id", SH + "echo 0")
    tree.write("build/dist/SHA256SUMS", "")
    tree.write("tests/dist/files", SH + PASSES)
    for text, expect in ((PASSES, tree.passes), ("echo 0 passed, 0 failed", tree.fails), ("", tree.fails)):
        tree.write("tests/dist/image", SH + text)
        expect("tests/dist/run", "files", "image")
    jobs = [path.stem for path in (ROOT / "tests/deb").glob("*.sh") if "\njob()" in path.read_text("utf-8")]
    listed = re.search("set -- (.*)", (ROOT / "tests/deb/run").read_text("utf-8"))[1]
    same(sorted(listed.split()), sorted(jobs))


@test("a check and a step of CI fail unless they report a test")
def checks_and_steps(scratch):
    tree = Tree(scratch, "tools/check")
    for text, expect in ((PASSES, tree.passes), ("echo 0 passed, 0 failed", tree.fails), ("", tree.fails)):
        tree.write("tests/planted/run", SH + text)
        expect("tools/check", "planted")
    step = re.search(r"^step\(\)$.*?^}$", (ROOT / ".ci/run").read_text("utf-8"), re.M | re.S)[0]
    tree.passes("bash", "-euo", "pipefail", "-c", f"""logs=.; {step}
        step good echo 2 passed, 0 failed, 1 skipped
        step silent true
        step empty echo 0 passed, 0 failed
        step garbled echo x 2 passed, 0 failed
        step killed sh -c 'echo 2 passed, 0 failed; kill -9 $$'""")
    has(tree.fails("sh", "-c", "sed 's/^[^:]*: //' lines | tools/sum-closing-lines"), "2 passed, 4 failed")


@test("the coverage report fails for a file of which no line ran, or which is not in the program")
def coverage(scratch):
    tree = Tree(scratch, "tools/coverage")
    for name in ("ran", "idle", "unlinked"):
        tree.write(f"src/{name}.c", "void f(void)\n{\n}\n")
    tree.write("src/table.c", "int table[] = {\n};\n")
    tree.write("build/coverage/counts", "")
    record = "SF:$(pwd -P)/build/coverage/../../src/%s.c\\nLF:4\\nLH:%s\\n"
    tree.write("bin/llvm-cov", SH + f'printf "{record}" ran 3 idle 0')
    output = tree.fails("tools/coverage", "--report")
    same(re.findall(r"^(\w+) +(\d+)%.* src/(\w+)", output, re.M),
         [("FAILED", "0", "idle"), ("ok", "75", "ran"), ("FAILED", "0", "unlinked")])
