"""Asks the shop for one item after another. An answer must describe the item that was asked for."""

import random
import sys
import time

from line_service import call
from steps import Notes, main


def browse(notes: Notes) -> None:
    number = notes["last"] = notes.get("last", 0) + 1
    if (answer := call("n1", str(number))) != f"item {number}":
        sys.exit(f"FAIL: the answer is for another item: {answer!r}, and not {number}")
    time.sleep(random.uniform(0, 0.3))


main({"browse": browse}, {"check": browse})
