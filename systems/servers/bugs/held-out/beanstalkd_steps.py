"""Puts, buries, kicks and deletes jobs of beanstalkd. No job may count more burials than were asked for."""

import random
import re
import socket
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from steps import TIMEOUT, Notes, main


@contextmanager
def connect() -> Iterator[Callable[[str], str]]:
    with socket.create_connection(("n0", 11300), TIMEOUT) as connection, connection.makefile("rb") as replies:

        def ask(command: str) -> str:
            connection.sendall(f"{command}\r\n".encode())
            reply = replies.readline()
            if reply.endswith(b"\r\n") and reply.startswith((b"OK", b"RESERVED")):
                reply += replies.read(int(reply.split()[-1]) + 2)
            if not reply.endswith(b"\r\n"):
                raise ConnectionError("the answer is cut short")
            return reply.decode()

        yield ask


def check(notes: Notes) -> None:
    with connect() as ask:
        for job, asked in notes.items():
            counted = re.search(r"buries: (\d+)", ask(f"stats-job {job}"))
            if counted and int(counted[1]) > asked:
                sys.exit(f"a job counts too many burials: {job} has {counted[1]}, and not {asked}")


def work(notes: Notes) -> None:
    """The notes say how often each job was asked to be buried."""
    time.sleep(random.expovariate(4))
    with connect() as ask:
        action = random.choice(["put", "reserve", "reserve", "kick"])
        if action == "put":
            ask("put 0 0 60 3\r\njob")
        elif action == "kick":
            ask("kick 1")
        elif (reply := ask("reserve-with-timeout 0")).startswith("RESERVED"):
            job = reply.split()[1]
            if random.randrange(2):
                notes[job] = notes.get(job, 0) + 1
                ask(f"bury {job} 0")
            elif ask(f"delete {job}").startswith("DELETED"):
                notes.pop(job, None)
    check(notes)


main({"work": work}, {"check": check})
