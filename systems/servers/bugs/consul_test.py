"""Usage: consul_test.py SECONDS

Follows the log of each server for so long, and fails if one installs the same snapshot again and again. No client would
notice that, since such a server still forwards its requests to the leader.
"""

import json
import socket
import sys
import time
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from queue import Empty, SimpleQueue
from threading import Thread

NODES = ["n0", "n1", "n2"]
PORT = 8500
# A leader rightly sends a snapshot again if the answer is lost. That takes a broken connection each time.
INSTALLATIONS = 10

failures: SimpleQueue[str] = SimpleQueue()


def ask_snapshot_index(node: str) -> str:
    with closing(HTTPConnection(node, PORT, timeout=1)) as connection:
        connection.request("GET", "/v1/agent/self")
        return str(json.load(connection.getresponse())["Stats"]["raft"]["last_snapshot_index"])


def await_installations(node: str) -> None:
    with closing(HTTPConnection(node, PORT, timeout=1)) as connection:
        connection.connect()
        # A log may be silent for long, so only TCP can tell that the server has lost its power.
        connection.sock.settimeout(None)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
        connection.request("GET", "/v1/agent/monitor?loglevel=info")
        count = 0
        for line in connection.getresponse():
            count += b"Installed remote snapshot" in line
            if count == INSTALLATIONS:
                return
    raise ConnectionError("the log has ended")


def follow(node: str) -> None:
    while True:
        try:
            index = ask_snapshot_index(node)
            await_installations(node)
            if ask_snapshot_index(node) == index:
                failures.put(f"{node} has installed {INSTALLATIONS} snapshots, and its last is still of index {index}")
        except (OSError, HTTPException, ValueError):
            time.sleep(0.2)
        except KeyError as error:
            failures.put(f"{node} does not report {error}")
            return


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for node in NODES:
        Thread(target=follow, args=(node,), daemon=True).start()
    with suppress(Empty):
        sys.exit(failures.get(timeout=float(sys.argv[1])))


main()
