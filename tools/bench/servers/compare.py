"""Usage: compare.py SQUALL SYSTEM-FILE [ROUNDS]

Prints the CPU-seconds of a calm run of a system file, and of the same servers and clients on the real kernel. The two
take turns. The real ones get as many operations in as much time, on loopback in a network namespace of their own.
"""

import fcntl
import json
import os
import random
import re
import shlex
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time
import tomllib
from pathlib import Path
from typing import IO, Any

CLIENTS = 3
KEYS = 3
CHEAPEST = ["--set", "system.cores=1", "--set", "system.timer_slack=2ms"]
# A lone seed has its boot to itself. Those from 128 on share one in groups of 32.
FROM_NOTHING = range(1)
FROM_COPIES = range(128, 144)


def fill(text: str, number: int, here: Path) -> str:
    names = {"node": f"n{number}", "number": number + 1, "address": f"127.0.1.{number + 1}", "here": here}
    return re.sub(r"\{(\w+)\}", lambda found: str(names.get(found[1], found[0])), text)


def fill_choices(text: str, system: dict[str, Any]) -> str:
    for choice in system.get("system", {}).get("choices", "").split():
        name, values = choice.split("=")
        text = text.replace(f"{{{name}}}", values.split(",")[0])
    return text


def end(process: subprocess.Popen[str]) -> float:
    """Kills a process, and returns its CPU-seconds."""
    process.kill()
    _, _, usage = os.wait4(process.pid, 0)
    return usage.ru_utime + usage.ru_stime


def enter_network(nodes: int, folder: Path) -> None:
    set_flags, up = 0x8914, 1
    fcntl.ioctl(socket.socket(), set_flags, struct.pack("16sH22x", b"lo", up))
    hosts = "".join(f"127.0.1.{number + 1} n{number}\n" for number in range(nodes))
    (folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n{hosts}")
    subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)


def start_server(system: dict[str, Any], number: int, here: Path, folder: Path) -> subprocess.Popen[str]:
    (process,) = system["process"]
    folder.mkdir()
    for name, text in process.get("files", {}).items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(fill(text, number, here))
    command = shlex.split(fill(fill_choices(process["command"], system), number, here))
    with (folder / "output").open("w") as output:
        return subprocess.Popen(command, cwd=folder, stdout=output, stderr=output, text=True)


def draw_request(workload: str, number: int) -> dict[str, Any]:
    if workload == "g-set":
        return {"type": "add", "element": number}
    key, value = random.randrange(KEYS), random.randrange(5)
    writes = [{"type": "write", "value": value}, {"type": "cas", "from": value, "to": number}]
    return {"key": key, **random.choice([{"type": "read"}, *writes])}


def drive(pipes: tuple[IO[str], IO[str]], node: str, workload: str, operations: int, seconds: float) -> None:
    start = time.monotonic()
    for number in range(operations):
        time.sleep(max(0, start + seconds * (number + 1) / operations - time.monotonic()))
        body = {"msg_id": number, **draw_request(workload, number)}
        print(json.dumps({"src": "c", "dest": node, "body": body}), file=pipes[0], flush=True)
        json.loads(pipes[1].readline())


def run_really(path: Path, operations: int, seconds: float) -> tuple[float, float]:
    """Returns the CPU-seconds of the servers and of the clients."""
    system = tomllib.loads(path.read_text())
    nodes = system.get("cluster", {}).get("nodes", 1)
    with tempfile.TemporaryDirectory() as name:
        folders = [Path(name) / f"n{number}" for number in range(nodes)]
        enter_network(nodes, Path(name))
        servers = [start_server(system, number, path.parent, folders[number]) for number in range(nodes)]
        while not all(re.search(system["process"][0]["ready"], (it / "output").read_text()) for it in folders):
            time.sleep(0.05)
        command = shlex.split(fill(system["client"]["command"], 0, path.parent))
        pipe = subprocess.PIPE
        clients = [subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) for _ in range(CLIENTS)]
        threads = []
        for number, client in enumerate(clients):
            work = (f"n{number % nodes}", system["system"]["workload"], operations // CLIENTS, seconds)
            threads.append(threading.Thread(target=drive, args=((client.stdin, client.stdout), *work)))
            threads[-1].start()
        for thread in threads:
            thread.join()
        # They would complain of the servers' end.
        of_clients = sum(map(end, clients))
        return sum(map(end, servers)), of_clients


def measure_real(path: Path, operations: int, seconds: float) -> list[float]:
    # The servers end with the namespace of processes, whatever happens to this script.
    unshare = ["unshare", "--user", "--map-root-user", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
    command = [*unshare, sys.executable, __file__, "--real", str(path), str(operations), str(seconds)]
    return [float(word) for word in subprocess.check_output(command).split()]


def measure_simulated(squall: str, path: Path, seeds: range, options: list[str]) -> float:
    """Returns the CPU-seconds of one run, with its share of Squall's start."""
    sweep = ["sweep", "calm", "--seeds", f"{seeds.start}..{seeds.stop}", "--jobs", "1", "--verify-determinism", "off"]
    with tempfile.TemporaryDirectory() as out:
        process = subprocess.Popen(
            [squall, *sweep, "--system", path, "--out", out, *options], stdout=subprocess.DEVNULL
        )
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit("the simulated runs have not passed")
    return (usage.ru_utime + usage.ru_stime) / len(seeds)


def main(squall: str, path: Path, rounds: int) -> None:
    calm = [squall, "run", "calm", "--seed", "0", "--format", "json", "--quiet", "--system", str(path)]
    run = json.loads(subprocess.check_output(calm))
    operations, seconds = run["operations"], run["end_ns"] / 1e9
    columns: list[tuple[float, ...]] = []
    for _ in range(rounds):
        real = measure_real(path, operations, seconds)
        from_nothing = measure_simulated(squall, path, FROM_NOTHING, CHEAPEST)
        columns.append((*real, from_nothing, measure_simulated(squall, path, FROM_COPIES, CHEAPEST)))
    servers, clients, from_nothing, from_copies = map(statistics.median, zip(*columns, strict=True))
    print(f"{operations} operations in {seconds:.0f} s; medians of {rounds} rounds, in CPU-seconds")
    print(f"real: servers {servers:.2f}, clients {clients:.2f}")
    for name, cpu in ("from nothing", from_nothing), ("from copies", from_copies):
        # A simulated client costs more than a real one, so the second ratio is an upper bound.
        ratios = f"{cpu / (servers + clients):.2f} times; without the clients {(cpu - clients) / servers:.2f}"
        print(f"simulated, {name}: {cpu:.2f}, which is {ratios}")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--real", file, count, length]:
            print(*run_really(Path(file), int(count), float(length)))
        case [program, file]:
            main(program, Path(file).resolve(), 3)
        case [program, file, count]:
            main(program, Path(file).resolve(), int(count))
        case _:
            sys.exit(__doc__)
