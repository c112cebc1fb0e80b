"""Asks the service about the database. After the faults, it must say that the database answers."""

import random
import time

from line_service import call
from steps import Notes, main


def ask(_notes: Notes) -> None:
    call("n1", "health")
    time.sleep(random.uniform(0, 0.5))


main({"ask": ask}, {"check": ask})
