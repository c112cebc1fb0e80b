"""Draws a node's random bytes and numbers from the seed."""

from __future__ import annotations

import os
import random
import uuid
from typing import Any

from . import link, scheduler

_source = random.Random(0)
_real_seed = random.Random.seed


def _urandom(size: int, flags: int = 0) -> bytes:
    return _source.getrandbits(8 * size).to_bytes(size, "little") if size else b""


def _seed(generator: random.Random, a: Any = None, version: int = 2) -> None:
    _real_seed(generator, _source.getrandbits(128) if a is None else a, version)


def install() -> None:
    link.replace(os, urandom=_urandom, getrandom=_urandom)
    link.replace(random.Random, seed=_seed)
    link.replace(random, _urandom=_urandom, seed=vars(random)["_inst"].seed)
    link.replace(uuid, _node=0x020000000001, _generate_time_safe=None, _load_system_functions=lambda: None)


def boot(seed: int) -> None:
    _source.seed(seed)
    scheduler.choices.seed()
    random.seed()
