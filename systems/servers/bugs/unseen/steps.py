"""Runs the steps of a test. Any call in a step may fail. A step exits if an answer breaks a promise."""

import json
import sys
import time
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

# What the servers have confirmed. It outlasts each run of the test.
Notes = dict[str, Any]
Step = Callable[[Notes], None]

NOTES = Path("/tmp/notes.json")
# All times are in seconds.
TIMEOUT = 2
RETRY_AFTER = 0.2
WORK_FOR = 5
PATIENCE = 40


def request(node: str, port: int, path: str, body: str = "", headers: dict[str, str] | None = None) -> Any:
    """Posts the body, and returns the answer's JSON if there is any."""
    with closing(HTTPConnection(node, port, timeout=TIMEOUT)) as connection:
        connection.request("POST", path, body, headers or {})
        response = connection.getresponse()
        text = response.read()
    if response.status not in (200, 204):
        raise HTTPException(text)
    try:
        return json.loads(text or "null")
    except ValueError as error:
        raise HTTPException(f"the answer is cut short: {text!r}") from error


def main(repeated: dict[str, Step], once: dict[str, Step], *errors: type[Exception]) -> None:
    """The argument names a step that is repeated for a while, or one that must succeed once."""
    steps = repeated | once
    if len(sys.argv) != 2 or sys.argv[1] not in steps:
        sys.exit(f"usage: {sys.argv[0]} {' | '.join(steps)}")
    name = sys.argv[1]
    failed_call: tuple[type[Exception], ...] = (OSError, HTTPException, *errors)
    notes = json.loads(NOTES.read_text()) if NOTES.exists() else {}
    deadline = time.monotonic() + (PATIENCE if name in once else WORK_FOR)
    while True:
        try:
            steps[name](notes)
            if name in once:
                break
        except failed_call as error:
            if name in once and time.monotonic() > deadline:
                sys.exit(str(error))
            time.sleep(RETRY_AFTER)
        if name in repeated and time.monotonic() > deadline:
            break
    NOTES.write_text(json.dumps(notes))
