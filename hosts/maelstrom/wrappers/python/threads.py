"""Puts `threading` on the scheduler.

Only locks and the life of a thread are replaced. Python's own conditions, events, queues, timers and pools are built
on those.
"""

from __future__ import annotations

import _thread
import functools
import queue
import signal
import threading
from typing import Any, Callable

from . import clocks, link, scheduler

_private = vars(threading)
_alive: dict[int, list[scheduler.Thread]] = {}
"""For the number of each living thread, those that wait for its end."""


class Lock:
    def __init__(self) -> None:
        self._is_locked = False
        self._waiters: list[scheduler.Thread] = []

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if timeout != -1 and not blocking:
            raise ValueError("can't specify a timeout for a non-blocking call")
        if timeout != -1 and timeout < 0:
            raise ValueError("timeout value must be positive")
        scheduler.preempt()
        if self._is_locked:
            deadline = scheduler.find_deadline(None if timeout == -1 else timeout)
            while self._is_locked:
                if not blocking or not scheduler.wait(self._waiters, deadline):
                    return False
        self._is_locked = True
        return True

    def release(self) -> None:
        if not self._is_locked:
            raise RuntimeError("release unlocked lock")
        self._is_locked = False
        if self._waiters:
            scheduler.wake(self._waiters)

    def locked(self) -> bool:
        return self._is_locked

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self.release()

    def _at_fork_reinit(self) -> None:
        self._is_locked = False


def _get_ident() -> int:
    return scheduler.current.number


def _register(thread: Any, number: int) -> None:
    thread._ident = thread._native_id = number
    _private["_active"][number] = thread
    _alive[number] = []


def _start(thread: Any) -> None:
    if thread.ident is not None:
        raise RuntimeError("threads can only be started once")
    _register(thread, scheduler.spawn(functools.partial(_run, thread)))
    thread._started._flag = True
    scheduler.preempt()


def _run(thread: Any) -> None:
    try:
        thread.run()
    except BaseException:
        thread._invoke_excepthook(thread)
    finally:
        del _private["_active"][thread.ident]
        scheduler.wake(_alive.pop(thread.ident))


def _join(thread: threading.Thread, timeout: float | None = None) -> None:
    if thread.ident is None:
        raise RuntimeError("cannot join thread before it is started")
    if thread.ident == _get_ident():
        raise RuntimeError("cannot join current thread")
    if _is_alive(thread):
        scheduler.wait(_alive[thread.ident], scheduler.find_deadline(timeout))


def _is_alive(thread: threading.Thread) -> bool:
    scheduler.preempt()
    return thread.ident in _alive


def _start_new_thread(function: Callable[..., object], args: Any, kwargs: Any = None) -> int | None:
    thread = threading.Thread(target=function, args=args, kwargs=kwargs, daemon=True)
    thread.start()
    return thread.ident


def install() -> None:
    link.replace(_thread, allocate_lock=Lock, start_new_thread=_start_new_thread)
    link.replace(threading, Lock=Lock, _allocate_lock=Lock, _CRLock=None, _time=clocks.monotonic)
    link.replace(threading.Thread, start=_start, join=_join, is_alive=_is_alive)
    link.replace(functools, RLock=threading.RLock)
    link.replace(queue, SimpleQueue=vars(queue)["_PySimpleQueue"], time=clocks.monotonic)
    link.replace(signal, pause=lambda: scheduler.wait([]))


def boot() -> None:
    """Replaces the threads' identities, which are addresses. A fork still needs the real ones."""
    link.replace(threading, get_ident=_get_ident, get_native_id=_get_ident)
    _private["_active"].clear()
    _register(threading.main_thread(), _get_ident())


def shut_down() -> None:
    """Does what the interpreter does at the end of the main thread: waits for all threads but the daemons."""
    for function in reversed(_private.get("_threading_atexits", [])):
        function()
    scheduler.wake(_alive.pop(_get_ident()))
    while others := [thread for thread in threading.enumerate() if not thread.daemon and thread.ident in _alive]:
        others[0].join()
