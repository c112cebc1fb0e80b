"""Usage: nats_test.py SECONDS

Waits so long for all servers to report the same state of the stream. A client sees only the leader's replica.
"""

import json
import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException

NODES = ["n0", "n1", "n2"]
COMPARED = ["messages", "bytes", "last_seq", "last_ts"]


def describe_replica(node: str) -> str:
    """Raises a LookupError if the server has none."""
    with closing(HTTPConnection(node, 8222, timeout=2)) as connection:
        connection.request("GET", "/jsz?streams=true")
        report = json.load(connection.getresponse())
    for account in report.get("account_details") or []:
        for stream in account.get("stream_detail") or []:
            return ", ".join(f"{field} {stream['state'][field]}" for field in COMPARED)
    raise LookupError("it has no stream")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    deadline = time.monotonic() + float(sys.argv[1])
    while True:
        replicas, problems = {}, {}
        for node in NODES:
            try:
                replicas[node] = describe_replica(node)
            except (OSError, HTTPException, ValueError, LookupError) as error:
                problems[node] = str(error)
        if not problems and len(set(replicas.values())) == 1:
            print("all have", replicas[NODES[0]])
            return
        if time.monotonic() > deadline:
            sys.exit("\n".join(f"{node}: {text}" for node, text in sorted((replicas | problems).items())))
        time.sleep(5)


main()
