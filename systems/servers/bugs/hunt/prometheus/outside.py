"""Usage: outside.py merge | snapshot | log [control]

Runs a real Prometheus on loopback, makes calls on one path fail with strace, and counts the samples after a restart.
With `control`, no call fails.
"""

import json
import os
import signal
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.request import Request, urlopen

ADDRESS = "127.0.0.1:19090"
# A multiple of six hours, in seconds. Samples are half an hour apart, so a block has four.
BEGIN = 1_700_006_400
STEP = 1800
case, *control = sys.argv[1:]


@contextmanager
def prometheus(path: Path | None = None, fault: str = "") -> Iterator[None]:
    command = ["prometheus", "--config.file=/dev/null", f"--storage.tsdb.path={data}", "--log.level=warn"]
    command += [f"--web.listen-address={ADDRESS}", "--web.enable-remote-write-receiver"]
    command += ["--storage.tsdb.retention.time=10y"]
    if case == "snapshot":
        command.append("--enable-feature=memory-snapshot-on-shutdown")
    if path and not control:
        command = ["strace", "-f", "-o", "/dev/null", "-P", str(path), "-e", f"inject={fault}", *command]
    with subprocess.Popen(command, process_group=0) as server:
        try:
            while server.poll() is None:
                time.sleep(0.2)
                with suppress(OSError), urlopen(f"http://{ADDRESS}/-/ready"):
                    break
            yield
        finally:
            with suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGTERM)


def nested(tag: int, content: bytes) -> bytes:
    return bytes([tag << 3 | 2, len(content)]) + content


def push(numbers: range) -> None:
    """Sends each sample by remote write, as a single literal of Snappy, and waits for the compaction."""
    for number in numbers:
        moment = (BEGIN + number * STEP) * 1000
        varint = bytes(moment >> shift & 127 | (128 if shift < 35 else 0) for shift in range(0, 42, 7))
        sample = b"\x09" + struct.pack("<d", number) + b"\x10" + varint
        message = nested(1, nested(1, nested(1, b"__name__") + nested(2, b"m")) + nested(2, sample))
        body = bytes([len(message), len(message) - 1 << 2]) + message
        urlopen(Request(f"http://{ADDRESS}/api/v1/write", body, {"Content-Type": "application/x-protobuf"})).close()
        time.sleep(0.2)
    time.sleep(2)


with tempfile.TemporaryDirectory() as folder:
    data = Path(folder)
    with prometheus():
        push(range(16))
    block = min(data.glob("*/index")).parent
    if case == "merge":
        with prometheus(block.with_suffix(".tmp-for-deletion"), "unlinkat:error=EIO"):
            push(range(16, 20))
    elif case == "snapshot":
        with prometheus():
            push(range(16, 18))
        with prometheus(block / "index", "openat:error=EMFILE"):
            pass
    else:
        segment = max(data.glob("wal/0*"))
        with prometheus():
            push(range(16, 18))
        with prometheus(segment, "read:error=EIO"):
            pass
    with prometheus(), urlopen(f"http://{ADDRESS}/api/v1/query?query=m[1d]&time={BEGIN + 20 * STEP}") as response:
        present = {int(value) for series in json.load(response)["data"]["result"] for _, value in series["values"]}
    print("lost:", sorted(set(range(20 if case == "merge" else 18)) - present))
