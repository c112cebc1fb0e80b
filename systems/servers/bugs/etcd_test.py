"""Usage: etcd_test.py (watch | lock | leases) SECONDS

Uses one feature of etcd on each member for so long, through the HTTP gateway. Any call may fail. Only an answer that
breaks a promise fails the test.
"""

import json
import random
import socket
import sys
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import closing, suppress
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from queue import Empty, SimpleQueue
from typing import Any

NODES = ["n0", "n1", "n2"]
PORT = 2379
FAILED_CALL = (OSError, HTTPException)
# All times are in seconds.
TIMEOUT = 0.5
LOCK_TIMEOUT = 10
RETRY_AFTER = 0.2
TTL = 1
RENEW_EVERY = TTL / 3
# The clock of a member may run a tenth too fast.
SHORTEST_LIFE = 0.75 * TTL


class BrokenPromise(Exception):
    pass


class Member:
    """The connection of one thread to one member."""

    def __init__(self, node: str, timeout: float = TIMEOUT) -> None:
        self.connection = HTTPConnection(node, PORT, timeout=timeout)

    def call(self, path: str, **body: object) -> Any:
        try:
            self.connection.request("POST", f"/v3/{path}", json.dumps(body))
            response = self.connection.getresponse()
            text = response.read()
        except FAILED_CALL:
            self.connection.close()
            raise
        if response.status != HTTPStatus.OK:
            raise HTTPException(text)
        return parse(text)

    def renew(self, lease: str) -> Any:
        """The answer has no TTL if the member knows no such lease."""
        return self.call("lease/keepalive", ID=lease)


def parse(text: bytes) -> Any:
    """A stream wraps each of its messages, and reports an error as one more."""
    try:
        message = json.loads(text)
    except ValueError as error:
        raise HTTPException(f"the answer is cut short: {text!r}") from error
    if "error" in message:
        raise HTTPException(text)
    return message.get("result", message)


def encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def log(node: str, text: object) -> None:
    # With one write, the lines of two threads do not mix.
    sys.stderr.write(f"{node}: {text}\n")


def watch(node: str) -> None:
    """Watches all keys from now on. No write of the client changes more than one."""
    with closing(HTTPConnection(node, PORT, timeout=TIMEOUT)) as connection:
        connection.connect()
        # A watch may be silent for long, so only TCP can tell that the member has lost its power.
        connection.sock.settimeout(None)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
        all_keys = {"key": encode("\0"), "range_end": encode("\0")}
        connection.request("POST", "/v3/watch", json.dumps({"create_request": all_keys}))
        last = 0
        for line in connection.getresponse():
            for event in parse(line).get("events", []):
                revision = int(event["kv"]["mod_revision"])
                if revision <= last:
                    raise BrokenPromise(f"a watch on {node} has gone back from revision {last} to {revision}")
                if not last:
                    log(node, f"a watch begins at revision {revision}")
                last = revision


def keep_alive(node: str, lease: str, is_over: threading.Event) -> None:
    member = Member(node)
    while not is_over.wait(RENEW_EVERY):
        with suppress(*FAILED_CALL):
            member.renew(lease)


def check_grant(member: Member, key: str, granted_at: int) -> None:
    """A lease may end just after its lock was granted. So this looks at the last revision that still had the key."""
    for revision in range(granted_at, 0, -1):
        found = member.call("kv/range", key=encode("lock/"), range_end=encode("lock0"), revision=revision)
        entries = sorted(found.get("kvs", []), key=lambda entry: int(entry["create_revision"]))
        queue = [b64decode(entry["key"]).decode() for entry in entries]
        if key in queue[:1]:
            return
        if key in queue:
            raise BrokenPromise(
                f"{key} was granted the lock at revision {granted_at}, but was never the first in the queue: "
                f"it was last there at revision {revision}, behind {queue[0]}"
            )


def lock(node: str) -> None:
    """Waits for the lock, and holds it for a while. Its lease is renewed all the time."""
    member = Member(node, LOCK_TIMEOUT)
    lease = member.call("lease/grant", TTL=TTL)["ID"]
    is_over = threading.Event()
    start(keep_alive, node, lease, is_over)
    try:
        grant = member.call("lock/lock", name=encode("lock"), lease=lease)
        key = b64decode(grant["key"]).decode()
        check_grant(member, key, int(grant["header"]["revision"]))
        log(node, f"{key} holds the lock")
        time.sleep(random.random())
        member.call("lock/unlock", key=grant["key"])
    finally:
        is_over.set()


def leases(node: str) -> None:
    """Renews a lease until it has ended. Its life counts from before a renewal to after its key is missed."""
    member = Member(node)
    renewed_at = time.monotonic()
    answer = member.call("lease/grant", TTL=TTL)
    lease, term = answer["ID"], answer["header"]["raft_term"]
    key = encode(f"lease/{lease}")
    member.call("kv/put", key=key, lease=lease)
    log(node, f"has the lease {int(lease):x}")
    while True:
        time.sleep(RENEW_EVERY)
        asked_at = time.monotonic()
        with suppress(*FAILED_CALL):
            answer = member.renew(lease)
            if "TTL" in answer:
                renewed_at, term = asked_at, answer["header"]["raft_term"]
            # A deposed leader may never have heard of the lease, so only a read tells that it has ended.
            elif "kvs" not in (answer := member.call("kv/range", key=key)):
                break
    life = time.monotonic() - renewed_at
    ending = (
        f"the lease {int(lease):x} of {TTL} s is gone in term {answer['header']['raft_term']}, "
        f"{life:.2f} s after it was renewed through {node} in term {term}"
    )
    if life < SHORTEST_LIFE:
        raise BrokenPromise(ending)
    log(node, ending)


def start(work: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def repeat(use: Callable[[str], None], node: str) -> None:
    while True:
        try:
            use(node)
        except FAILED_CALL as error:
            log(node, repr(error))
        time.sleep(RETRY_AFTER)


# Each with the number of its users on one member.
USES = {"watch": (watch, 1), "lock": (lock, 2), "leases": (leases, 1)}


def main() -> None:
    if len(sys.argv) != 3 or sys.argv[1] not in USES:
        sys.exit(__doc__)
    use, users = USES[sys.argv[1]]
    failures: SimpleQueue[BaseException | None] = SimpleQueue()
    threading.excepthook = lambda ending: failures.put(ending.exc_value)
    for node in NODES * users:
        start(repeat, use, node)
    with suppress(Empty):
        sys.exit(repr(failures.get(timeout=float(sys.argv[2]))))


main()
