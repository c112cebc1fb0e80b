"""Hashes objects by the order in which they are first hashed. Their addresses would decide their places in a set.

A class takes its hash from its bases when it is made. So once `object` has another, all later classes have that too,
whatever their bases and metaclasses, and without a `__hash__` of their own that `dataclass` or `attrs` would notice.
"""

from __future__ import annotations

import itertools
import queue
import sys
import threading
import weakref
from importlib import import_module
from typing import Any, Iterator

from . import link, threads

# Libraries count apart, so that the order of the user's sets does not depend on what they hash for themselves.
_user_counter = itertools.count(1)
_library_counter = itertools.count(1)
# For the address of each object that was hashed: its number, and a reference that keeps the entry true.
_numbers: dict[int, tuple[int, object]] = {}


def _take_number(thing: object, counter: Iterator[int]) -> int:
    address = id(thing)
    try:
        reference: object = weakref.ref(thing, lambda _: _numbers.pop(address, None))
    except TypeError:
        reference = thing
    number = next(counter)
    _numbers[address] = (number, reference)
    return number


def _is_users(cls: type) -> bool:
    file = getattr(sys.modules.get(cls.__module__), "__file__", None)
    return file is not None and link.is_users(file)


def _hash_object(thing: object) -> int:
    if known := _numbers.get(id(thing)):
        return known[0]
    return _take_number(thing, _user_counter if any(map(_is_users, type(thing).__mro__)) else _library_counter)


def _hash_task(task: object) -> int:
    """Threads and futures are the user's, although their classes are not."""
    if known := _numbers.get(id(task)):
        return known[0]
    return _take_number(task, _user_counter)


def install() -> None:
    link.replace_in_native(object, "__hash__", _hash_object)
    # These classes were made before that.
    for module in (threading, queue, threads):
        for cls in list(vars(module).values()):
            if isinstance(cls, type) and cls.__module__ == module.__name__ and cls.__bases__ == (object,):
                link.replace(cls, __hash__=_hash_object)

    # Without its part in C, `asyncio` uses tasks and futures that are written in Python, whose hash can be replaced.
    modules: dict[str, Any] = sys.modules
    modules["_asyncio"] = None
    futures = import_module("concurrent.futures._base")
    for cls in (import_module("asyncio").Future, futures.Future, threading.Thread):
        link.replace(cls, __hash__=_hash_task)
    # `wait` and `as_completed` take their locks in the order of `id`.
    vars(futures)["id"] = _hash_task
