"""Squall's lock-step protocol for Python: time, randomness, messages, calls and timers.

Subclass `Node`, give it a method `on_TYPE(message)` for each type of request, and pass the class to `serve`. Keep all
state in the instance, because one process plays many nodes in turn. Use no other clock, randomness, file or thread.
"""

import json
import random
import sys
from collections.abc import Callable
from typing import Any

Json = dict[str, Any]

_encode = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode
_decode = json.JSONDecoder().raw_decode


class Node:
    """One boot of one node."""

    def __init__(self, name: str, seed: int) -> None:
        self.name = name
        self.nodes: list[str] = []
        self.random = random.Random(seed)
        self.now = 0  # nanoseconds on a monotonic clock
        self.wall_us = 0  # microseconds since 1970
        # A reply to a call from before a crash must not fit a call after it.
        self._last_id = self.random.getrandbits(30)
        self._calls: dict[int, Callable[[Json], None]] = {}
        self._timers: dict[int, tuple[int, Callable[[], None]]] = {}
        self._lines: list[str] = []

    def on_init(self, message: Json) -> None:
        """Lets the clients in. A node that must recover first overrides this, and replies later."""
        self.reply(message)

    def send(self, dest: str, body: Json) -> None:
        self._lines.append(_encode({"src": self.name, "dest": dest, "body": body}))

    def reply(self, request: Json, **fields: Any) -> None:
        """Answers with the request's type and `_ok`, unless the fields have a `type`."""
        body = request["body"]
        self.send(request["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields})

    def call(self, dest: str, body: Json, then: Callable[[Json], None]) -> None:
        """Sends a request, and passes the body of its first reply to `then`. There may never be one."""
        self._last_id += 1
        self._calls[self._last_id] = then
        self.send(dest, {**body, "msg_id": self._last_id})

    def set_timer(self, seconds: float, then: Callable[[], None]) -> int:
        """Calls `then` later, and returns a number for `cancel_timer`."""
        self._last_id += 1
        self._timers[self._last_id] = (self.now + round(seconds * 1e9), then)
        return self._last_id

    def cancel_timer(self, timer: int) -> bool:
        """Returns whether the timer was still running."""
        return self._timers.pop(timer, None) is not None

    def log(self, text: str) -> None:
        sys.stderr.write(text + "\n")

    def step(self, message: Json) -> str:
        """Handles one message, and returns all lines of output up to `done`."""
        self.now, self.wall_us = message["now"], message["wall_us"]
        body = message["body"]
        if "in_reply_to" in body:
            if then := self._calls.pop(body["in_reply_to"], None):
                then(body)
        elif message["src"] == "squall":
            self._fire_timers()
        elif handle := getattr(self, "on_" + body["type"], None):
            self.nodes = body["node_ids"] if body["type"] == "init" else self.nodes
            handle(message)
        elif "msg_id" in body:
            self.reply(message, type="error", code=10)
        wake_at = min([at for at, _ in self._timers.values()]) if self._timers else "null"
        lines, self._lines = self._lines, []
        lines.append(f'{{"src":"{self.name}","dest":"squall","body":{{"type":"done","wake_at":{wake_at}}}}}\n')
        return "\n".join(lines)

    def _fire_timers(self) -> None:
        for _, timer in sorted((at, timer) for timer, (at, _) in self._timers.items() if at <= self.now):
            # An earlier one may have cancelled it.
            if timer in self._timers:
                self._timers.pop(timer)[1]()


def serve(boot: Callable[[str, int], Node]) -> None:
    """Takes steps until the input ends. Each `boot` makes a new node from its name and its seed."""
    node = Node("", 0)
    for line in sys.stdin:
        message = _decode(line)[0]
        if message["src"] == "squall" and message["body"]["type"] == "boot":
            node = boot(message["dest"], message["body"]["seed"])
        sys.stdout.write(node.step(message))
        sys.stdout.flush()
