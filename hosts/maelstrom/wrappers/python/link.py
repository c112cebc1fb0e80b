"""The connection to Squall: requests bring the time and the input, and reports end steps. See `wrapped/step.rs`."""

from __future__ import annotations

import gc
import os
import sys
import warnings

# Imported by name, and so still the real ones after other modules have replaced them.
from json import dumps
from os import _exit, write
from types import FrameType
from typing import BinaryIO, NoReturn

LIBRARY = os.path.dirname(os.__file__) + os.sep

now = 0
"""The simulator's monotonic clock, in nanoseconds."""
wall_offset = 0
"""What the wall clock is ahead of that."""

_requests: BinaryIO
_reports = 1


def connect(descriptor: int) -> None:
    global _requests, _reports
    _requests = os.fdopen(descriptor, "rb")
    _reports = descriptor


def receive() -> bytes:
    """Waits for a request, sets the clocks, and returns the rest of its line."""
    global now, wall_offset
    try:
        monotonic, wall_us, rest = _requests.readline().split(b" ", 2)
    except (OSError, ValueError):
        _exit(0)  # Squall has gone.
    now = int(monotonic)
    wall_offset = int(wall_us) * 1000 - now
    return rest


def _send(text: bytes) -> None:
    try:
        write(_reports, b"\0squall%b\n" % text)
    except OSError:
        _exit(0)


def report(**fields: object) -> None:
    _send(dumps(fields).encode())


def end_step(wake_at: int | None) -> None:
    _send(b"{}" if wake_at is None else b'{"wake_at":%d}' % wake_at)


def end(code: int) -> NoReturn:
    report(exit=code & 255)
    _exit(0)


def refuse(what: str, remedy: str) -> NoReturn:
    """Ends the run without a verdict. An exception would not do, since the node might catch it."""
    report(refused=f"{what} at {find_place(sys._getframe())}, which Squall cannot simulate. {remedy}")
    _exit(0)


def is_users(file: str) -> bool:
    return not file.startswith(("<", LIBRARY)) and "-packages" + os.sep not in file


def find_place(frame: FrameType | None) -> str:
    """Returns the innermost line of a stack that the user has written."""
    while frame:
        if is_users(frame.f_code.co_filename):
            return f"{frame.f_code.co_filename}:{frame.f_lineno or frame.f_code.co_firstlineno}"
        frame = frame.f_back
    return "a line of a library"


def replace(owner: object, **attributes: object) -> None:
    """Replaces those of the attributes that this version of Python has."""
    for name, value in attributes.items():
        if hasattr(owner, name):
            setattr(owner, name, value)


def replace_in_native(cls: type, name: str, value: object) -> None:
    """Replaces an attribute of a class that is written in C, which `setattr` refuses to do."""
    gc.get_referents(vars(cls))[0][name] = value
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        sys._clear_type_cache()
