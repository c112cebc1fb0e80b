"""Lets one thread run at a time, chosen by the seed, and ends the step when all of them wait.

Threads are real ones. Each waits at a real lock of its own, its gate, which the thread before it opens.
"""

from __future__ import annotations

import _imp
import gc
import heapq
import itertools
import math
import random
from _thread import allocate_lock, get_ident, start_new_thread
from typing import Callable

from . import link

# A timeout of more seconds than this never ends.
FOREVER = 1e9
# Linux lets no thread sleep for fewer nanoseconds.
TIMER_SLACK = 50_000
# How often a thread may poll in vain before time passes: at first, after new input, and after a pause without any.
POLLS_AT_FIRST = 1000
POLLS_AFTER_INPUT = 20
POLLS_AFTER_PAUSE = 2
POLLING_PAUSE = 1_000_000

_numbers = itertools.count(1)


class Thread:
    def __init__(self) -> None:
        self.number = next(_numbers)
        self.real_ident = get_ident()
        self.gate = allocate_lock()
        self.gate.acquire()
        # The number of its present wait, or 0, and the queue in which it waits.
        self.wait = 0
        self.queue: list[Thread] = []
        self.polls_left = POLLS_AT_FIRST


choices = random.Random(0)
current = Thread()
unread = bytearray()
"""The input that the node has not read yet."""
readers: list[Thread] = []
"""The threads that wait for a descriptor."""

_ready: list[Thread] = []
# A heap of deadlines, each with the number of its wait. Those of waits that have ended stay until they come first.
_deadlines: list[tuple[int, int, Thread]] = []
_steps = itertools.count(1)
_last_reading = 0
_is_switching = False


def read_clock() -> int:
    """Returns monotonic nanoseconds. A reading takes a microsecond, since nodes rely on getting no two the same."""
    global _last_reading
    _last_reading = max(_last_reading + 1000, link.now)
    return _last_reading


def find_deadline(timeout: float | None) -> int | None:
    if timeout is None or timeout > FOREVER:
        return None
    if timeout <= 0:
        return link.now
    return max(_last_reading, link.now) + max(math.ceil(timeout * 1e9), TIMER_SLACK)


def wait(queue: list[Thread], deadline: int | None = None) -> bool:
    """Waits until the queue is woken or the deadline comes. Returns False, at once, if it has already come."""
    if deadline is not None and deadline <= link.now:
        return False
    current.wait = next(_numbers)
    current.queue = queue
    current.polls_left = POLLS_AT_FIRST
    queue.append(current)
    if deadline is not None:
        heapq.heappush(_deadlines, (deadline, current.wait, current))
    _switch()
    return True


def note_poll() -> None:
    """Lets time pass for a loop that keeps asking for input and never waits, as the Raft of Maelstrom's demos does."""
    current.polls_left -= 1
    if current.polls_left == 0:
        deadline = link.now + POLLING_PAUSE
        wait(readers, deadline)
        current.polls_left = POLLS_AFTER_INPUT if link.now < deadline else POLLS_AFTER_PAUSE


def wake(queue: list[Thread]) -> None:
    for thread in queue:
        thread.wait = 0
        _ready.append(thread)
    queue.clear()


def preempt() -> None:
    """Lets the seed choose again among the threads that can run: one time in four, since a switch is costly."""
    # A finalizer can get here in the middle of a switch. And the lock of imports is a real one.
    if _ready and not _is_switching and not _imp.lock_held() and choices.getrandbits(2) == 0:
        _ready.append(current)
        _switch()


def spawn(work: Callable[[], None]) -> int:
    """Makes a thread that is ready to run, and returns its number."""
    thread = Thread()
    try:
        start_new_thread(_run, (thread, [work]))
    except RuntimeError:
        link.refuse("started more threads than this machine allows", "Use a pool of threads, or fewer --jobs")
    _ready.append(thread)
    return thread.number


def _run(thread: Thread, work: list[Callable[[], None]]) -> None:
    thread.gate.acquire()
    thread.real_ident = get_ident()
    try:
        # Taken out of the list, so that what it refers to is finalized while it is still this thread's turn.
        work.pop()()
    finally:
        _choose().gate.release()


def _switch() -> None:
    before = current
    if _choose() is not before:
        current.gate.release()
        before.gate.acquire()


def _choose() -> Thread:
    global current, _is_switching
    _is_switching = True
    while not _ready:
        _await_step()
    current = _ready.pop(choices.getrandbits(30) % len(_ready))
    _is_switching = False
    return current


def _await_step() -> None:
    while _deadlines and _deadlines[0][1] != _deadlines[0][2].wait:
        heapq.heappop(_deadlines)
    link.end_step(_deadlines[0][0] if _deadlines else None)
    line = link.receive()
    if line != b"\n":
        unread.extend(line)
        wake(readers)
    while _deadlines and _deadlines[0][0] <= link.now:
        _, number, thread = heapq.heappop(_deadlines)
        if thread.wait == number:
            thread.queue.remove(thread)
            wake([thread])
    # Left to itself, the collector would run finalizers at moments that depend on what was in `__pycache__`.
    # It gets a thread, because a finalizer may have to wait for a lock.
    step = next(_steps)
    if step % 256 == 0:
        spawn(lambda: _collect(1 if step % 8192 else 2))


def _collect(generation: int) -> None:
    gc.collect(generation)
