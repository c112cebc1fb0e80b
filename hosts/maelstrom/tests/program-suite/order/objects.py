"""Logs what a node sees of hashes and of `multiprocessing`, which must be the same in Python itself, and then ends."""

import dataclasses
import multiprocessing
import sys
import threading
from abc import ABC
from multiprocessing.dummy import Pool
from multiprocessing.pool import ThreadPool
from typing import Callable


def log(*values: object) -> None:
    print(*values, file=sys.stderr, flush=True)


def attempt(work: Callable[[], object]) -> None:
    try:
        log(work())
    except Exception as error:
        log(type(error).__name__, error)


class Mixin(ABC):
    pass


class Name(Mixin, str):
    pass


@dataclasses.dataclass(frozen=True)
class Frozen(Mixin):
    number: int


@dataclasses.dataclass
class Mutable(Mixin):
    number: int


class Plain:
    pass


def show_hashes() -> None:
    log(hash(Name("a")) == hash("a"), len({Frozen(1), Frozen(1)}), len({Plain(), Plain()}))
    attempt(lambda: hash(Mutable(1)))
    log(Plain.__bases__, Plain.__hash__ is object.__hash__, "__hash__" in vars(Mixin))


def show_pools() -> None:
    with ThreadPool(3) as pool:
        log(pool.map(abs, range(-5, 5)), sorted(pool.imap_unordered(abs, [-1, -2])))
        attempt(lambda: pool.apply(int, ["x"]))
        attempt(lambda: pool.apply_async(threading.Event().wait, [0.2]).get(0))
    other = Pool(2)
    result = other.starmap_async(pow, [(2, 3), (3, 2)])
    other.close()
    other.join()
    log(result.get())


def show_locks() -> None:
    lock = multiprocessing.Lock()
    log(lock.acquire(), lock.acquire(False), lock.acquire(timeout=0.01))
    lock.release()
    attempt(lock.release)
    recursive = multiprocessing.RLock()
    with recursive, recursive:
        log(recursive)
    attempt(recursive.release)
    event = multiprocessing.Event()
    threading.Timer(0.01, event.set).start()
    log(event.wait())
    queue: multiprocessing.Queue[int] = multiprocessing.Queue(1)
    threading.Thread(target=lambda: list(map(queue.put, range(3)))).start()
    log([queue.get() for _ in range(3)])
    attempt(lambda: queue.get(timeout=0.01))


input()
show_hashes()
show_pools()
show_locks()
sys.exit(1)
