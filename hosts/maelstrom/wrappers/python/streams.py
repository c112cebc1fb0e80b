"""Standard input, and every way to wait for a descriptor. `asyncio` needs no more than this and the clocks.

Standard output and error are the real ones, so a node that forgets to flush is as silent as it would be anywhere.
"""

from __future__ import annotations

import builtins
import errno
import fcntl
import io
import os
import select
import selectors
import socket
import sys
from fcntl import fcntl as real_fcntl
from os import dup, read, set_blocking, write
from select import POLLIN, POLLOUT
from select import select as real_select
from typing import Any, Callable, Iterable

from . import link, scheduler
from .scheduler import unread

DEVICES = {"/dev/stdin": 0, "/dev/stdout": 1, "/dev/stderr": 2, "/dev/fd/0": 0, "/dev/fd/1": 1, "/dev/fd/2": 2}

_real_open = open
_is_blocking = True
# The standard stream behind each inode, by which a duplicate of its descriptor is known.
_streams: dict[tuple[int, int], int] = {}


def _number(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


def _find_inode(descriptor: int) -> tuple[int, int]:
    status = os.fstat(descriptor)
    return status.st_dev, status.st_ino


def find_stream(descriptor: int) -> int | None:
    """Returns 0, 1 or 2 if the descriptor leads to that standard stream."""
    return _streams.get(_find_inode(descriptor))


def _await_input(size: int = 1) -> None:
    if not _is_blocking and not unread:
        scheduler.note_poll()
    while len(unread) < size and _is_blocking:
        scheduler.wait(scheduler.readers)


def _take(size: int) -> bytes:
    taken = bytes(unread[:size])
    del unread[:size]
    return taken


def _limit(size: int | None) -> int:
    return sys.maxsize if size is None or size < 0 else size


class Input(io.BufferedIOBase):
    """Stands for `BufferedReader`, which would hold a real lock while it waits. Input arrives in whole lines."""

    name = "<stdin>"
    mode = "rb"

    @property
    def raw(self) -> RawInput:
        return RawInput()

    def fileno(self) -> int:
        return 0

    def readable(self) -> bool:
        return True

    def read(self, size: int | None = -1) -> bytes:
        if _limit(size) == sys.maxsize and _is_blocking:
            link.refuse("waited for the end of its standard input", "There is no end: read line by line")
        _await_input(_limit(size))
        return _take(_limit(size))

    def read1(self, size: int = -1) -> bytes:
        _await_input()
        return _take(_limit(size))

    def peek(self, size: int = 0) -> bytes:
        _await_input()
        return bytes(unread)

    def readline(self, size: int | None = -1) -> bytes:
        _await_input()
        return _take(min(unread.find(b"\n") + 1, _limit(size)))


class RawInput(io.RawIOBase):
    def fileno(self) -> int:
        return 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        _await_input()
        taken = _take(len(buffer))
        buffer[: len(taken)] = taken
        return len(taken) or None


class LineInput(Input):
    """The buffer of a text stream. It lets that read no line ahead, where `select` would not see it."""

    def read1(self, size: int = -1) -> bytes:
        return self.readline(size)


def _open(file: Any, mode: str = "r", buffering: int = -1, *arguments: Any, **options: Any) -> Any:
    if isinstance(file, (str, os.PathLike)) and os.fspath(file) in DEVICES:
        file = dup(DEVICES[os.fspath(file)])
    if not isinstance(file, int) or find_stream(file) != 0:
        return _real_open(file, mode, buffering, *arguments, **options)
    if "b" not in mode:
        return io.TextIOWrapper(LineInput(), encoding="utf-8")
    return Input() if buffering else RawInput()


def _read(descriptor: int, size: int) -> bytes:
    if find_stream(descriptor) != 0:
        if os.get_blocking(descriptor):
            _select([descriptor], [], [])
        return read(descriptor, size)
    _await_input()
    if not unread:
        raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN))
    return _take(size)


def _wake_readers_after(send: Callable[..., object]) -> Callable[..., object]:
    """Threads wake each other through pipes and pairs of sockets, as `call_soon_threadsafe` does."""

    def send_and_wake(*arguments: object) -> object:
        result = send(*arguments)
        scheduler.wake(scheduler.readers)
        return result

    return send_and_wake


def _set_blocking(descriptor: int, blocking: bool) -> None:
    global _is_blocking
    stream = find_stream(descriptor)
    if stream == 0:
        _is_blocking = blocking
    # Output always blocks. Otherwise the size of a write would depend on how fast Squall reads.
    if stream not in (1, 2):
        set_blocking(descriptor, blocking)


def _fcntl(file: Any, command: int, argument: Any = 0) -> Any:
    if command == fcntl.F_SETFL and find_stream(_number(file)) is not None:
        _set_blocking(_number(file), not argument & os.O_NONBLOCK)
        return 0
    return real_fcntl(file, command, argument)


def _is_readable(file: Any) -> bool:
    # The real descriptor of standard input is always readable.
    if not real_select([file], [], [], 0)[0]:
        return False
    stream = find_stream(_number(file))
    return stream is None or (stream == 0 and bool(unread))


def _is_writable(file: Any) -> bool:
    return find_stream(_number(file)) in (1, 2) or bool(real_select([], [file], [], 0)[1])


def _select(
    readers: Iterable[Any], writers: Iterable[Any], _errors: Iterable[Any], timeout: float | None = None
) -> tuple[list[Any], list[Any], list[Any]]:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    deadline = scheduler.find_deadline(timeout)
    scheduler.preempt()
    while True:
        readable = list(filter(_is_readable, readers))
        writable = list(filter(_is_writable, writers))
        if readable or writable or not scheduler.wait(scheduler.readers, deadline):
            break
    if timeout == 0 and not readable and not writable:
        scheduler.note_poll()
    return readable, writable, []


class Poll:
    TICKS_A_SECOND = 1000

    def __init__(self) -> None:
        self._masks: dict[int, int] = {}

    def register(self, fd: Any, eventmask: int = POLLIN | POLLOUT) -> None:
        if eventmask >> 16:
            link.refuse("used edge-triggered or one-shot `epoll`", "Use `selectors` or `asyncio`")
        self._masks[_number(fd)] = eventmask

    modify = register

    def unregister(self, fd: Any) -> None:
        del self._masks[_number(fd)]

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        readers = [fd for fd, mask in self._masks.items() if mask & POLLIN]
        writers = [fd for fd, mask in self._masks.items() if mask & POLLOUT]
        seconds = None if timeout is None or timeout < 0 else timeout / self.TICKS_A_SECOND
        readable, writable, _ = _select(readers, writers, [], seconds)
        events = [(fd, POLLIN * (fd in readable) | POLLOUT * (fd in writable)) for fd in self._masks]
        return [event for event in events if event[1]][: _limit(maxevents)]


class Epoll(Poll, io.IOBase):
    TICKS_A_SECOND = 1


def install() -> None:
    link.replace(builtins, open=_open)
    link.replace(io, open=_open)
    link.replace(os, read=_read, write=_wake_readers_after(write), set_blocking=_set_blocking)
    link.replace(fcntl, fcntl=_fcntl)
    for name in ("send", "sendall"):
        setattr(socket.socket, name, _wake_readers_after(getattr(socket.socket, name)))
    link.replace(select, select=_select, poll=Poll, epoll=Epoll)
    link.replace(selectors.SelectSelector, _select=staticmethod(_select))
    for name in ("DefaultSelector", "PollSelector", "EpollSelector", "KqueueSelector"):
        link.replace(selectors, **{name: selectors.SelectSelector})
    stdin = io.TextIOWrapper(LineInput(), encoding="utf-8")
    link.replace(sys, stdin=stdin, __stdin__=stdin)


def boot(messages: int, logs: int) -> None:
    # Standard input must look like a pipe to `fstat`, but nothing flows through this one.
    source, sink = os.pipe()
    for stream, descriptor in enumerate((source, messages, logs)):
        os.dup2(descriptor, stream)
        _streams[_find_inode(stream)] = stream
    for descriptor in (source, sink, logs):
        os.close(descriptor)
