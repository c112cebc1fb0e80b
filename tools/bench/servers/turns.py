"""Usage: turns.py SQUALL... [--turns N] -- SWEEP-ARGUMENT...

Makes the same sweep with each binary, in turns and with one job. Prints the median of each one's CPU-seconds, with all
its processes, and the median of its share of the first binary's.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile


def measure(squall: str, arguments: list[str]) -> float:
    with tempfile.TemporaryDirectory() as out:
        command = [squall, "sweep", *arguments, "--jobs", "1", "--out", out]
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit(f"this sweep has not passed: {' '.join(command)}")
    return usage.ru_utime + usage.ru_stime


def main() -> None:
    if "--" not in sys.argv:
        sys.exit(__doc__)
    split = sys.argv.index("--")
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("binaries", nargs="+")
    parser.add_argument("--turns", type=int, default=5)
    options = parser.parse_args(sys.argv[1:split])
    turns = [[measure(squall, sys.argv[split + 1 :]) for squall in options.binaries] for _ in range(options.turns)]
    for index, squall in enumerate(options.binaries):
        seconds = statistics.median(turn[index] for turn in turns)
        shares = sorted(turn[index] / turn[0] for turn in turns)
        print(f"{squall}: {seconds:.2f} CPU-s, {statistics.median(shares):.2f} ({shares[0]:.2f} to {shares[-1]:.2f})")


if __name__ == "__main__":
    main()
