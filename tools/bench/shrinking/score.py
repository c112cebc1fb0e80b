#!/usr/bin/env python3
"""Shrinks the failures of `failures.toml` to the end, and prints how small they get and what that costs.

tools/bench/shrinking/README.md has the method, and `make bench-shrink` builds the programs.
"""

import argparse
import json
import os
import re
import resource
import shutil
import statistics
import subprocess
import tempfile
import tomllib
from dataclasses import asdict, dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent.parent
RETRIES = ROOT / "tools/retries"
TEST_SERVERS = ROOT / "squall/tests/cli/system_files"
# The exit codes of a run that has found a bug.
FAILURE_CODES = (100, 101, 102)
SEEDS_MAX = 1_000
NUMBER = r"([\d,]+)"
SHRUNK_BY_TEST = re.compile(rf"shrunk: {NUMBER} → {NUMBER} events?, \S+ → {NUMBER} faults?, \S+ → {NUMBER} operation")


@dataclass
class Failure:
    entrance: str
    program: str
    bug: str
    aside: bool
    scenario: str = ""
    seed: int = 0
    workload: str = ""

    def name(self) -> str:
        return f"{self.program} {self.bug}"

    def key(self) -> str:
        return f"{self.entrance} {self.name()}"


@dataclass
class Result:
    events_before: int
    events: int
    faults: int
    operations: int
    cpu_seconds: float
    # A `Sim` test does not print them.
    attempts: int = 0

    def size(self) -> int:
        """Weighs faults and operations as the shrinker does."""
        return self.events + 100 * self.faults + 5 * self.operations

    def describe(self) -> str:
        return f"{self.events:,} | {self.faults} | {self.operations} | {self.attempts:,} | {self.cpu_seconds:.1f}"


def run(command: list[str], variables: dict[str, str]) -> tuple[subprocess.CompletedProcess[str], float]:
    """Runs a command without Squall's default time limits. Also returns its CPU time, with that of its children."""
    environment = os.environ | variables | {"SQUALL_DEADLINES": "off"}
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, cwd=RETRIES, env=environment, capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return done, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def prepare_servers(folder: str) -> None:
    """Puts the system files into `folder`, with the programs that they name."""
    examples = (ROOT / "examples/servers").glob("sentinel*")
    for path in [*(HERE / "servers").iterdir(), *examples, TEST_SERVERS / "keeper.py"]:
        shutil.copy(path, folder)
    for name, flags in [("store", []), ("races", ["-O2"]), ("failpoints", ["-ldl"])]:
        subprocess.run(["cc", "-pthread", "-o", f"{folder}/{name}", TEST_SERVERS / f"{name}.c", *flags], check=True)


def list_options(failure: Failure, module: Path, out: str) -> list[str]:
    """Returns the options that choose the failure's system and bug."""
    if failure.entrance == "built in":
        return ["--bug", failure.bug]
    if failure.entrance == "end to end":
        return ["--bug", failure.bug, "--set", "expect.properties=['linearizable','recovers']"]
    if failure.entrance == "System":
        return ["--system", failure.program]
    if failure.entrance == "servers":
        return ["--system", f"{out}/{failure.program}.toml"]
    if failure.entrance == "Go":
        return ["--program", f"{module} {failure.name()}", "--workload", failure.program]
    # A confined node would not see the variable that names its bug.
    program = ["--program", f"python3 nodes.py {failure.program}", "--unconfined", "--workload", failure.workload]
    return program + (["--set", "system.durable=true"] if failure.program == "ids" else [])


def shrink_by_command(failure: Failure, binaries: Path, module: Path, out: str) -> Result:
    squall = str(binaries / ("machines" if failure.entrance == "System" else "squall"))
    variables = {"RETRIES_BUG": failure.bug, "SQUALL_OUT": out}
    # Seeds give other runs when Squall changes.
    for seed in range(failure.seed, failure.seed + SEEDS_MAX):
        arguments = [failure.scenario, "--seed", str(seed), *list_options(failure, module, out)]
        done, _ = run([squall, "run", *arguments], variables)
        if done.returncode != 0:
            break
    assert done.returncode in FAILURE_CODES, done.stdout + done.stderr
    # Some of these hardly shrink, and the search would take minutes to give up.
    limit = ["--attempts", "1000"] if failure.entrance == "end to end" else []
    options = [*limit, "--time", "1h", "-j", "1", "--format", "json", "-o", f"{out}/shrunk.json"]
    done, seconds = run([squall, "shrink", *arguments, *options], variables)
    assert done.returncode == 0, done.stdout + done.stderr
    result = json.loads(done.stdout)
    assert result["finished"] or limit, result
    after = result["after"]
    sizes = result["before"]["events"], after["events"], after["faults"], after["operations"]
    return Result(*sizes, seconds, result["attempts"])


def shrink_by_test(failure: Failure, binaries: Path, out: str) -> Result:
    """A `Sim` has no command line, so its time includes the seeds before the one that fails, and the story."""
    variables = {"RETRIES_BUG": failure.bug, "RETRIES_CAPSULES": out, "RETRIES_SEEDS": "5000", "SQUALL_OUT": out}
    done, seconds = run([f"{binaries}/services", failure.program, "--exact"], variables)
    found = SHRUNK_BY_TEST.search(done.stdout)
    assert found, done.stdout + done.stderr
    before, events, faults, operations = (int(number.replace(",", "")) for number in found.groups())
    return Result(before, events, faults, operations, seconds)


def measure(failure: Failure, binaries: Path, module: Path) -> Result:
    with tempfile.TemporaryDirectory() as out:
        if failure.entrance == "Sim":
            return shrink_by_test(failure, binaries, out)
        if failure.entrance == "Go":
            # Squall compiles a module once and keeps the result. That is no part of shrinking.
            program = ["--program", f"{module} echo", "--workload", "echo", "--set", "time.chaos=1s"]
            run([f"{binaries}/squall", "run", "calm", "--seed", "0", *program], {"SQUALL_OUT": out})
        if failure.entrance == "servers":
            prepare_servers(out)
        return shrink_by_command(failure, binaries, module, out)


def summarize(pairs: list[tuple[Result, Result]]) -> str:
    mean = statistics.geometric_mean
    cpu = mean(own.cpu_seconds / other.cpu_seconds for own, other in pairs)
    size = mean(own.size() / other.size() for own, other in pairs)
    attempts = mean([own.attempts / other.attempts for own, other in pairs if own.attempts and other.attempts] or [1])
    no_larger = sum(own.size() <= other.size() for own, other in pairs)
    shares = f"{size:.2f} of the other's size, {attempts:.2f} of its attempts and {cpu:.2f} of its CPU"
    return f"By the geometric mean, {shares}. No larger: {no_larger} of {len(pairs)}."


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=Path, help="a folder with `squall`, `machines` and `services`")
    parser.add_argument("module", type=Path, help="examples/programs/go, built for WASI")
    parser.add_argument("--half", choices=["tuning", "aside"], help="only this half of the failures")
    parser.add_argument("--only", default="", metavar="TEXT", help="only failures with this in their entrance or name")
    parser.add_argument("--save", type=Path, metavar="FILE", help="append the results to this file")
    parser.add_argument("--against", type=Path, metavar="FILE", help="compare with the saved results of another build")
    arguments = parser.parse_args()

    others: dict[str, Result] = {}
    if arguments.against:
        for line in arguments.against.read_text().splitlines():
            name, fields = json.loads(line)
            others[name] = Result(**fields)

    pairs: list[tuple[Result, Result]] = []
    print("| entrance | failure | events | events left | faults | operations | attempts | CPU-s |")
    print("|---|---|--:|--:|--:|--:|--:|--:|")
    for fields in tomllib.loads((HERE / "failures.toml").read_text())["failures"]:
        failure = Failure(**fields)
        if arguments.half not in (None, "aside" if failure.aside else "tuning"):
            continue
        if arguments.only not in failure.key():
            continue
        result = measure(failure, arguments.binaries.resolve(), arguments.module.resolve())
        print(f"| {failure.entrance} | {failure.name()} | {result.events_before:,} | {result.describe()} |", flush=True)
        if arguments.save:
            with arguments.save.open("a") as saved:
                print(json.dumps([failure.key(), asdict(result)]), file=saved)
        if other := others.get(failure.key()):
            print(f"| | the other build | {other.events_before:,} | {other.describe()} |", flush=True)
            pairs.append((result, other))
    if pairs:
        print(f"\n{summarize(pairs)}")


if __name__ == "__main__":
    main()
