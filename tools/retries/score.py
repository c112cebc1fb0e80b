#!/usr/bin/env python3
"""Brings each bug back beside an unrelated edit, and counts how often its saved failure catches it.

tools/retries/README.md has the method, and `make bench-retries` builds the binaries.
"""

import argparse
import json
import os
import re
import resource
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
FAILURE_CODES = (100, 101, 102)
SEEDS_MAX = 5000


@dataclass
class Program:
    name: str
    entrance: str
    bugs: str
    shorter: str
    scenario: str = ""
    workload: str = ""

    def edits(self) -> list[str]:
        return ["50%", self.shorter, "150%", "message", "batch"]


PROGRAMS = [
    Program("failover", "System", "vote-by-version overtaken-state forgotten-vote", "90%", "elections"),
    Program("cache", "System", "lease-from-grant forgotten-leases overtaken-grant old-revoked", "80%", "leases"),
    Program("gossip", "Python", "ack-of-latest gives-up", "80%", "network", "broadcast"),
    Program("proxy", "Python", "latest-result-only results-expire timeout-as-refusal", "90%", "network", "lin-kv"),
    Program("ids", "Python", "grant-before-sync any-grant", "90%", "crashes", "unique-ids"),
    Program("ledger", "Sim", "torn-tail twice-in-batch kept-connection", "80%"),
    Program("lock", "Sim", "no-grace release-by-name lease-from-reply", "90%"),
]


@dataclass
class Outcome:
    code: int
    text: str
    cpu_seconds: float


@dataclass
class Variant:
    """A program with at most one bug and one edit, under one version of Squall."""

    binaries: Path
    program: Program
    bug: str = ""
    edit: str = ""

    def run(self, command: list[str | Path], **variables: str) -> Outcome:
        environment = os.environ | {"RETRIES_BUG": self.bug, "RETRIES_EDIT": self.edit} | variables
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        # No trial may see the findings of another.
        with tempfile.TemporaryDirectory() as out:
            environment["SQUALL_OUT"] = out
            done = subprocess.run(command, cwd=HERE, env=environment, capture_output=True, text=True, check=False)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
        return Outcome(done.returncode, done.stdout + done.stderr, seconds)

    def squall(self, *arguments: str | Path) -> Outcome:
        if self.program.entrance == "System":
            return self.run([self.binaries / "machines", *arguments, "--system", self.program.name])
        node = ["--program", f"python3 nodes.py {self.program.name}", "--workload", self.program.workload]
        # Confined, a node would not see the variables that choose its bug and its edit.
        node.append("--unconfined")
        return self.run([self.binaries / "squall", *arguments, *node])

    def test(self, capsules: Path, seeds: int, **variables: str) -> Outcome:
        command: list[str | Path] = [self.binaries / "services", self.program.name, "--exact", "--nocapture"]
        return self.run(command, RETRIES_CAPSULES=str(capsules), RETRIES_SEEDS=str(seeds), **variables)

    def sweep(self, seeds: int, max_fail: int) -> tuple[int, str]:
        """Returns the number of seeds that fail, and the first of them."""
        with tempfile.TemporaryDirectory() as out:
            options = f"--seeds 0..{seeds} --max-fail {max_fail} --shrink off -j 1 --out {out}".split()
            outcome = self.squall("sweep", f"scenarios/{self.program.scenario}.toml", *options)
            assert outcome.code in (0, *FAILURE_CODES), outcome.text
            results = json.loads(Path(out, "results.json").read_text())
        return results["total"]["failed"], min((failure["seed"] for failure in results["failures"]), default="")

    def count_failures(self, seeds: int) -> int:
        if self.program.entrance != "Sim":
            return self.sweep(seeds, max_fail=0)[0]
        with tempfile.TemporaryDirectory() as capsules:
            outcome = self.test(Path(capsules), seeds, RETRIES_SURVEY="1", SQUALL_PRINT="all")
        assert outcome.code == 0, outcome.text
        return len(set(re.findall(r"violated in run (\d+)", outcome.text)))

    def keep(self, capsules: Path) -> None:
        """Finds and shrinks the bug, and saves the failure as that of a fixed bug."""
        if self.program.entrance == "Sim":
            outcome = self.test(capsules, SEEDS_MAX)
            assert "shrunk:" in outcome.text, outcome.text
            return
        _, seed = self.sweep(SEEDS_MAX, max_fail=1)
        # About as many attempts as fit into the 20 s for which a sweep shrinks.
        attempts = 500 if self.program.entrance == "Python" else 20_000
        with tempfile.TemporaryDirectory() as out:
            options = f"--seed {seed} --attempts {attempts} --time 10m -j 1 -o {out}/shrunk.json".split()
            self.squall("shrink", f"scenarios/{self.program.scenario}.toml", *options)
            fixed = Variant(self.binaries, self.program)
            outcome = fixed.squall("corpus", "add", "--expect-pass", "--dir", capsules, f"{out}/shrunk.json")
        assert outcome.code == 0, outcome.text

    def retry(self, capsules: Path) -> tuple[str, Outcome]:
        """Retries a copy of the saved failure. Returns the step that failed, `-` for a pass, or another exit code."""
        with tempfile.TemporaryDirectory() as out:
            copy = shutil.copytree(capsules, Path(out, "capsules"))
            if self.program.entrance == "Sim":
                # A test needs a seed, but what that seed finds is no merit of the saved failure.
                outcome = self.test(copy, seeds=1)
                has_failed = outcome.code != 0 and "kept from before" in outcome.text
                has_passed = outcome.code == 0 or (bool(self.bug) and "seed 0: " in outcome.text)
            else:
                outcome = self.squall("corpus", "verify", copy)
                has_failed = outcome.code in FAILURE_CODES
                has_passed = outcome.code == 0
        if has_failed:
            return name_step(outcome.text, capsules), outcome
        return "-" if has_passed else str(outcome.code), outcome


def name_step(text: str, capsules: Path) -> str:
    """Returns the step of a retry that failed: the Capsule, the Original seed, a Near run or a Later seed."""
    if re.search(r"(in|but) a run near the capsule", text):
        return "N"
    if seed := re.search(r"(?:in|but) seed (0x\w+)", text):
        origin = json.loads(next(capsules.rglob("*.capsule.json")).read_text())["origin"]
        return "O" if seed[1] == origin["seed"] else "L"
    return "C"


def survey(binaries: Path, program: Program, seeds: int) -> None:
    """Prints how many seeds fail, for the fixed code and each bug, unedited and under each edit."""
    for bug in ["", *program.bugs.split()]:
        counts = [Variant(binaries, program, bug, edit).count_failures(seeds) for edit in ["", *program.edits()]]
        print(f"{program.name:9}{bug or '(fixed)':20}", *(f"{count:5}" for count in counts), f"of {seeds}", flush=True)


def score(binaries: Path, program: Program, capsules: Path, logs: Path) -> None:
    """Prints a line for each bug, and writes the output of each trial to `logs`."""
    for bug in program.bugs.split():
        if not (capsules / bug).exists():
            Variant(binaries, program, bug).keep(capsules / bug)
        line = f"{program.name:9}{bug:20}"
        for state, planted in [("back", bug), ("fixed", "")]:
            line += f" {state}:"
            seconds = []
            for edit in ["", *program.edits()]:
                verdict, outcome = Variant(binaries, program, planted, edit).retry(capsules / bug)
                (logs / f"{bug}.{state}.{edit or 'unedited'}.txt").write_text(outcome.text)
                line += f" {verdict}"
                seconds.append(outcome.cpu_seconds)
        print(line, f" CPU-s: {seconds[0]:.2f}, edited {sum(seconds[1:]) / 5:.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=Path, help="a folder with `squall`, `machines` and `services`")
    parser.add_argument("--capsules", type=Path, help="where failures are kept (default: BINARIES/capsules)")
    parser.add_argument("--only", help="one program or entrance")
    parser.add_argument("--survey", type=int, metavar="SEEDS", help="count failing seeds instead")
    arguments = parser.parse_args()
    binaries = arguments.binaries.resolve()
    capsules = (arguments.capsules or binaries / "capsules").resolve()
    logs = binaries / f"logs-of-{capsules.parent.name}"
    logs.mkdir(exist_ok=True)
    print("columns: unedited, timeouts 50%, 80% or 90%, 150%, an extra message, another batch size")
    if not arguments.survey:
        print("failed in: the Capsule, the Original seed, a Near run, a Later seed; - is a pass")
    for program in PROGRAMS:
        if arguments.only not in (None, program.name, program.entrance):
            continue
        if arguments.survey:
            survey(binaries, program, arguments.survey)
        else:
            score(binaries, program, capsules, logs)


if __name__ == "__main__":
    main()
