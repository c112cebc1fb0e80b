"""Places orders at Tarantool's master, and retries those that fail. Each must be whole, and stay once confirmed."""

import random
import re
import socket
import sys
import time

from steps import TIMEOUT, Notes, main


def call(expression: str) -> str:
    """Returns the console's greeting and its answer, which is a document of YAML."""
    with socket.create_connection(("n0", 3302), TIMEOUT) as connection:
        connection.sendall(f"{expression}\n".encode())
        answer = b""
        while not answer.endswith(b"\n...\n"):
            if not (part := connection.recv(4096)):
                raise ConnectionError("the answer is cut short")
            answer += part
    return answer.decode()


def check(notes: Notes) -> None:
    answer = call("list()")
    if not (lists := re.search(r"orders=(.*);payments=(.*);", answer)):
        raise ConnectionError(answer)
    orders, payments = ({int(number) for number in re.findall(r"\d+", text)} for text in lists.groups())
    if halves := orders ^ payments:
        sys.exit(f"half of a transaction is there: {min(halves)}")
    if lost := set(notes["confirmed"]) - orders:
        sys.exit(f"a confirmed order is lost: {min(lost)}")


def order(notes: Notes) -> None:
    time.sleep(random.expovariate(5))
    answer = call(f"order({notes['next']})")
    if "- done" in answer:
        notes["confirmed"].append(notes["next"])
    # A duplicate comes from an earlier try, which may still be rolled back.
    elif "Duplicate key" not in answer:
        raise ConnectionError(answer)
    notes["next"] += 1


def begin(notes: Notes) -> None:
    notes.setdefault("next", 1)
    notes.setdefault("confirmed", [])
    order(notes)


main({"order": order}, {"begin": begin, "check": check})
