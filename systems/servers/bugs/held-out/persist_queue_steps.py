"""Fills and empties a spool. It may lose or repeat an item, but what is put after the faults must come out."""

import random
import time

from line_service import call
from steps import Notes, main


def work(notes: Notes) -> None:
    # The consumer is a little slower, so that a backlog spans several chunks.
    if random.random() < 0.6:
        notes["last"] = notes.get("last", 0) + 1
        call("n0", f"put picture-{notes['last']}")
    else:
        call("n0", "get")
    time.sleep(random.uniform(0, 0.2))


def drain(_notes: Notes) -> None:
    call("n0", "put the-last")
    while (name := call("n0", "get")) != "the-last":
        if not name:
            raise ConnectionError("the last item has not come out")


main({"work": work}, {"drain": drain})
