"""Logs events whose order Python guarantees on a machine of any speed, and ends with an uncaught exception."""

from __future__ import annotations

import asyncio
import atexit
import concurrent.futures
import dataclasses
import json
import os
import queue
import random
import sys
import threading
import time

choices = random.Random(1)


def log(*words: object) -> None:
    print(*words, file=sys.stderr, flush=True)


async def grow(name: str, lock: asyncio.Lock) -> None:
    """A random tree of tasks."""
    log("begin", name)
    for branch in "abc"[: 4 - len(name)]:
        way = choices.randrange(4)
        if way == 0:
            await asyncio.sleep(0)
        elif way == 1:
            async with lock:
                asyncio.get_running_loop().call_soon(log, "soon", name)
                await asyncio.sleep(0)
        else:
            await asyncio.gather(grow(name + branch, lock), grow(name + branch.upper(), lock))
    log("end", name)


async def use_asyncio() -> None:
    lock = asyncio.Lock()
    for names in ("uv", "wx", "yz"):
        await asyncio.gather(*(grow(name, lock) for name in names))
        # A trace keeps only 200 lines of one event.
        await asyncio.sleep(0.001)
    loop = asyncio.get_running_loop()
    start = loop.time()
    for delay in choices.sample(range(20), 20):
        loop.call_at(start + delay / 1000, log, "timer", delay)
    await asyncio.sleep(0.03)
    try:
        await asyncio.wait_for(loop.create_future(), 0.01)
    except asyncio.TimeoutError:
        log("timed out", await loop.run_in_executor(None, threading.Event().wait, 0.01))


def use_threads() -> None:
    work: queue.Queue[int] = queue.Queue(1)
    barrier = threading.Barrier(3, action=lambda: log("all have come"))
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        log(sorted(pool.map(lambda _: barrier.wait(), range(3))))
        taken = pool.submit(lambda: [work.get() for _ in range(5)])
        for number in range(5):
            work.put(number)
        log(taken.result(), repr(pool.submit(work.get, timeout=0.01).exception()))
    condition = threading.Condition()
    lock = threading.Lock()
    with condition, condition, lock:
        log(condition.wait(0.01), lock.acquire(timeout=0.01), lock.acquire(False), lock.locked())
    timer = threading.Timer(1000, log, ["never"])
    timer.start()
    timer.join(0.01)
    log(timer.is_alive(), threading.active_count())
    timer.cancel()
    timer.join()
    threading.excepthook = lambda failure: log(threading.current_thread().name, failure.exc_value)
    failing = threading.Thread(target=int, args=["x"], name="failing")
    failing.start()
    failing.join()


def outlive_main() -> None:
    threading.main_thread().join()
    log("after the main thread")


class Mixin:
    pass


class Name(Mixin, str):
    pass


@dataclasses.dataclass(frozen=True)
class Point:
    x: int


log(json.loads(input())["body"]["type"], __name__, sys.argv, os.path.basename(__file__))
log(Name("a") in {"a", "b"}, len({Point(1), Point(1)}), len({Mixin(), Mixin()}))
asyncio.run(use_asyncio())
use_threads()
atexit.register(log, "at exit")
threading.Thread(target=outlive_main).start()
threading.Thread(target=time.sleep, args=[1000], daemon=True).start()
raise KeyError("the end")
