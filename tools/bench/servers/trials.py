#!/usr/bin/env python3
"""Prints how many trials the default sweep of a system file makes for each CPU-second, for each binary in turns.

A trial is one fault that meets a working cluster, such as a failover. It is counted from the servers' own logs.
"""

import argparse
import ctypes
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

SWEEP = ["sweep", "-j1", "--shrink", "off", "--max-fail", "0"]
# Saving a failure repeats its run many times, which is no cost of the search.
SETTINGS = {"SQUALL_PRINT": "all", "SQUALL_ARTIFACTS": "off"}
# A line of a boot has `boot+` in place of `t=`.
LINE_OF_RUN = re.compile(r"(?P<node>n\d+) t=\S+ [^:]+: (?P<text>.*)")
POLL_SECONDS = 0.25
PR_SET_CHILD_SUBREAPER = 36
# Squall's exit codes for a pass, an inconclusive sweep and the kinds of failure.
VERDICTS = {0, 98, 100, 101, 102, 103}


@dataclass
class Measurement:
    trials: int
    cpu: float
    is_cut_off: bool


def count_trials(lines: Iterable[str], pattern: re.Pattern[str]) -> int:
    """Counts the matching lines of the nodes, without those of boots and of repeated runs."""
    seen: set[str] = set()
    # For each text of the pattern's groups, the nodes that have reported the latest trial with that text.
    witnesses: dict[tuple[str, ...], set[str]] = {}
    trials = 0
    for line in lines:
        parts = LINE_OF_RUN.match(line)
        found = pattern.search(parts["text"]) if parts else None
        # A line has its simulated time, to the nanosecond. So only a repeat of the same run prints it again.
        if not parts or not found or line in seen:
            continue
        seen.add(line)
        nodes = witnesses.get(found.groups())
        if pattern.groups and nodes and parts["node"] not in nodes:
            nodes.add(parts["node"])
        else:
            witnesses[found.groups()] = {parts["node"]}
            trials += 1
    return trials


def measure_descendants() -> float:
    """Returns the CPU-seconds of all processes below this one, including those that have ended."""
    children: dict[int, list[int]] = {}
    ticks: dict[int, int] = {}
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            # proc_pid_stat(5): the fields from the third on follow the name, which may contain anything.
            fields = path.read_bytes().rpartition(b")")[2].split()
        except OSError:
            continue  # The process has just ended.
        pid = int(path.parent.name)
        children.setdefault(int(fields[1]), []).append(pid)
        # These are its user and system time, and those of the children that it has waited for.
        ticks[pid] = sum(map(int, fields[11:15]))
    total = 0
    pending = children.get(os.getpid(), [])
    while pending:
        pid = pending.pop()
        total += ticks[pid]
        pending += children.get(pid, [])
    ended = os.times()
    return total / os.sysconf("SC_CLK_TCK") + ended.children_user + ended.children_system


def measure(squall: Path, system: Path, pattern: re.Pattern[str], budget: float) -> Measurement:
    """Runs one sweep until it ends or has used `budget` CPU-seconds."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SQUALL_")} | SETTINGS
    before = measure_descendants()
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder) / "log"
        with log.open("wb") as output:
            command = [str(squall), *SWEEP, "--system", str(system)]
            sweep = subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output)
        try:
            while sweep.poll() is None and measure_descendants() - before < budget:
                time.sleep(POLL_SECONDS)
            code = sweep.poll()
            cpu = measure_descendants() - before
            lines = log.read_text(errors="replace").splitlines()
        finally:
            sweep.terminate()
            sweep.wait()
    if code is not None and code not in VERDICTS:
        sys.exit("\n".join([f"{squall} has ended with the code {code}:", *lines[-20:]]))
    return Measurement(count_trials(lines, pattern), cpu, is_cut_off=code is None)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", nargs="+", type=Path, help="the binaries; the others are compared with the first")
    parser.add_argument("--system", required=True, type=Path, metavar="FILE", help="the system file")
    parser.add_argument(
        "--trial",
        required=True,
        metavar="REGEX",
        help="matches the line of a trial; lines of different nodes are one trial if it has groups and they are equal",
    )
    parser.add_argument("--cpu", required=True, type=float, metavar="SECONDS", help="the limit of each sweep")
    parser.add_argument("--rounds", default=1, type=int, help="how many turns each binary gets (default: 1)")
    arguments = parser.parse_args()
    try:
        arguments.trial = re.compile(arguments.trial)
    except re.error as error:
        parser.error(f"--trial is no regular expression: {error}")
    for path in [*arguments.squall, arguments.system]:
        if not path.is_file():
            parser.error(f"there is no file {path}")
    if arguments.cpu <= 0 or arguments.rounds <= 0:
        parser.error("--cpu and --rounds must be above 0")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    # A server whose parent has ended stays below this process, so that its time still counts.
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        sys.exit("cannot adopt orphaned processes")
    results: list[list[Measurement]] = [[] for _ in arguments.squall]
    for _ in range(arguments.rounds):
        for squall, turns in zip(arguments.squall, results, strict=True):
            turn = measure(squall.resolve(), arguments.system.resolve(), arguments.trial, arguments.cpu)
            turns.append(turn)
            end = "cut off" if turn.is_cut_off else "the whole sweep"
            print(f"{squall}: {turn.trials} trials in {turn.cpu:.1f} CPU-seconds ({end})", flush=True)
    rates = [sum(turn.trials for turn in turns) / sum(turn.cpu for turn in turns) for turns in results]
    for squall, rate in zip(arguments.squall, rates, strict=True):
        ratio = f", {rate / rates[0]:.2f} times the first" if rates[0] else ""
        print(f"{squall}: {rate:.3f} trials for each CPU-second{ratio}")


if __name__ == "__main__":
    main()
