"""Puts `time` and `datetime` on the simulator's clocks."""

from __future__ import annotations

import time
from datetime import date, datetime, timezone, tzinfo
from functools import partial
from time import asctime, ctime, gmtime, localtime, strftime
from typing import Callable

from . import link, scheduler

# The monotonic clock when the run began, from which processor time is counted.
_started_at = 0


def monotonic() -> float:
    return scheduler.read_clock() / 1e9


def process_time_ns() -> int:
    return scheduler.read_clock() - _started_at


def wall_ns() -> int:
    return scheduler.read_clock() + link.wall_offset


def wall() -> float:
    return wall_ns() / 1e9


def clock_gettime_ns(clock: int) -> int:
    if clock in (time.CLOCK_PROCESS_CPUTIME_ID, time.CLOCK_THREAD_CPUTIME_ID):
        return process_time_ns()
    return wall_ns() if clock == time.CLOCK_REALTIME else scheduler.read_clock()


def sleep(seconds: float) -> None:
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    if not scheduler.wait([], scheduler.find_deadline(seconds)):
        scheduler.note_poll()
        scheduler.preempt()


def _default_to_now(convert: Callable[[float], object]) -> Callable[..., object]:
    return lambda seconds=None: convert(wall() if seconds is None else seconds)


def _now(cls: type[datetime], tz: tzinfo | None = None) -> datetime:
    return cls.fromtimestamp(wall(), tz)


def install() -> None:
    functions: dict[str, Callable[..., object]] = {
        "time": wall,
        "time_ns": wall_ns,
        "sleep": sleep,
        "clock_gettime": lambda clock: clock_gettime_ns(clock) / 1e9,
        "clock_gettime_ns": clock_gettime_ns,
        "gmtime": _default_to_now(gmtime),
        "localtime": _default_to_now(localtime),
        "ctime": _default_to_now(ctime),
        "asctime": lambda moment=None: asctime(moment or localtime(wall())),
        "strftime": lambda pattern, moment=None: strftime(pattern, moment or localtime(wall())),
    }
    for name in ("monotonic", "perf_counter"):
        functions[name] = monotonic
        functions[name + "_ns"] = scheduler.read_clock
    for name in ("process_time", "thread_time"):
        functions[name] = lambda: process_time_ns() / 1e9
        functions[name + "_ns"] = process_time_ns
    # Like the real ones, these must take no `self` when a class stores them, as `logging.Formatter` does.
    link.replace(time, **{name: partial(function).__call__ for name, function in functions.items()})
    # Subclasses would not do, as serializers look for the exact type.
    link.replace_in_native(datetime, "now", classmethod(_now))
    link.replace_in_native(datetime, "utcnow", classmethod(lambda cls: _now(cls, timezone.utc).replace(tzinfo=None)))
    link.replace_in_native(date, "today", classmethod(lambda cls: cls.fromtimestamp(wall())))


def boot(uptime: int) -> None:
    global _started_at
    _started_at = uptime
