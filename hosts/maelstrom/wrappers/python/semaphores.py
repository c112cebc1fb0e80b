"""Puts the locks of `multiprocessing` on the scheduler, for threads that use them, as those of its `ThreadPool` do.

Its queues, events and conditions are built on these and on pipes. `guard` refuses the start of a process.
"""

from __future__ import annotations

from importlib import import_module

from . import link, scheduler

RECURSIVE_MUTEX = 0


class SemLock:
    """Stands for the class of `_multiprocessing`, whose waits would stop all threads."""

    SEM_VALUE_MAX = 2**31 - 1
    handle = 0
    # For a semaphore with a name, `multiprocessing` would start a process that removes it in the end.
    name = None

    def __init__(self, kind: int, value: int, maxvalue: int, _name: str, _unlink: bool) -> None:
        self.kind = kind
        self.maxvalue = maxvalue
        self._value = value
        self._taken = 0
        self._owner = scheduler.current
        self._waiters: list[scheduler.Thread] = []

    def acquire(self, block: bool = True, timeout: float | None = None) -> bool:
        if self.kind == RECURSIVE_MUTEX and self._is_mine():
            self._taken += 1
            return True
        scheduler.preempt()
        deadline = scheduler.find_deadline(timeout)
        while self._value == 0:
            if not block or not scheduler.wait(self._waiters, deadline):
                return False
        self._value -= 1
        self._taken += 1
        self._owner = scheduler.current
        return True

    def release(self) -> None:
        if self.kind == RECURSIVE_MUTEX:
            if not self._is_mine():
                raise AssertionError("attempt to release recursive lock not owned by thread")
            if self._taken > 1:
                self._taken -= 1
                return
        elif self._value >= self.maxvalue:
            raise ValueError("semaphore or lock released too many times")
        self._value += 1
        self._taken -= 1
        scheduler.wake(self._waiters)

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self.release()

    def _count(self) -> int:
        return self._taken

    def _is_mine(self) -> bool:
        return self._taken > 0 and self._owner is scheduler.current

    def _get_value(self) -> int:
        return self._value

    def _is_zero(self) -> bool:
        return self._value == 0


def install() -> None:
    link.replace(import_module("_multiprocessing"), SemLock=SemLock)
    # Its import draws a key, which must not come from a node's random bytes.
    import_module("multiprocessing.synchronize")
