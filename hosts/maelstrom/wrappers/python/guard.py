"""Stops a node that reaches outside the simulation, where no verdict could be trusted.

A real file would be shared by all nodes and runs, and would survive every crash. The kernel is what confines the
process. This module names the line and the remedy, and keeps the node from catching the error.
"""

from __future__ import annotations

import contextlib
import os
import signal
import socket
import sys
from importlib import import_module
from types import ModuleType
from typing import Any, Callable, NoReturn

from . import link, streams

FILES = "Log to standard error, and keep data in memory, in `lin-kv` or through messages to `disk`"
SOCKETS = "Send every message through standard output"
PROCESSES = "Use `threading`, `ThreadPoolExecutor` or `asyncio`"

# Python's audit events, and the remedy for each.
REFUSED = {
    **dict.fromkeys(["os.remove", "os.rename", "os.rmdir", "os.truncate", "os.link", "os.symlink"], FILES),
    **dict.fromkeys(["os.mkdir", "fcntl.flock", "fcntl.lockf"], FILES),
    **dict.fromkeys(["os.chmod", "os.chown", "os.chflags", "os.utime", "os.setxattr", "os.removexattr"], FILES),
    **dict.fromkeys(["socket.bind", "socket.connect", "socket.sendto", "socket.getaddrinfo"], SOCKETS),
    **dict.fromkeys(["subprocess.Popen", "os.system", "os.exec", "os.fork", "os.forkpty", "os.posix_spawn"], PROCESSES),
}
WATCHED = {*REFUSED, "open", "import", "sqlite3.connect", "os.listdir"}
# Extensions that wait by themselves.
EVENT_LOOPS = ("uvloop", "gevent", "zmq", "grpc")
# The flags with which `open` can change a file. Linux truncates even one that is opened for reading.
WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
IN_MEMORY = (":memory:", b":memory:")
# The extensions behind `dbm` and `shelve`, which open files without an audit event.
DBM = ("_dbm", "_gdbm")

_is_probing = False


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in WATCHED or _is_probing:
        return
    if event == "os.listdir":
        _log_if_hidden(arguments[0])
        return
    # Imports write their caches.
    if event != "import" and "frozen importlib" in sys._getframe(1).f_code.co_filename:
        return
    if event == "open":
        _check_open(arguments[0], arguments[2])
    elif event == "import":
        # The event has a file only when an extension is loaded.
        name, file = arguments[:2]
        if file and name.partition(".")[0] in EVENT_LOOPS:
            link.refuse(f"imported `{name}`", PROCESSES)
    elif event == "sqlite3.connect":
        if arguments[0] not in IN_MEMORY:
            link.refuse(f"opened the database {arguments[0]}", FILES)
    else:
        link.refuse(f"called `{event}`", REFUSED[event])


def _check_open(file: Any, flags: int) -> None:
    if isinstance(file, int):
        if streams.find_stream(file) == 0:
            link.refuse("opened its standard input with `FileIO`", "Use `open` or `sys.stdin.buffer`")
        return
    path = os.fsdecode(file)
    if path in ("/dev/random", "/dev/urandom", *streams.DEVICES):
        link.refuse(f"opened {path}", "Use `os.urandom`, or the streams in `sys`")
    if flags & WRITING and path != os.devnull:
        link.refuse(f"opened the file {path} for writing", FILES)
    _log_if_hidden(path)


def _log_if_hidden(path: Any) -> None:
    """Names a file that the kernel keeps from the node. The node may catch the error, and an import always does."""
    global _is_probing
    if not isinstance(path, (str, bytes, os.PathLike)):
        return
    _is_probing = True
    try:
        os.close(os.open(path, os.O_RDONLY | os.O_NONBLOCK))
    except PermissionError as error:
        os.write(2, f"{error}\n".encode(errors="backslashreplace"))
    except (OSError, ValueError):
        pass
    finally:
        _is_probing = False


def _refuse_signal(*_: object) -> NoReturn:
    link.refuse("used a signal", "Use `threading.Timer` or `sys.exit`")


def _refuse_processes(*_: object, **__: object) -> NoReturn:
    link.refuse("used `multiprocessing`", PROCESSES)


def _refuse_special_file(*_: object, **__: object) -> NoReturn:
    link.refuse("made a special file", FILES)


def _guard_dbm(real_open: Callable[..., object]) -> Callable[..., object]:
    def open_for_reading(file: object, flags: str = "r", *rest: object) -> object:
        if not flags.startswith("r"):
            link.refuse(f"opened the database {file}", FILES)
        return real_open(file, flags, *rest)

    return open_for_reading


def _guard_sockets(real_init: Callable[..., None]) -> Callable[..., None]:
    def init(*arguments: object, **options: object) -> None:
        try:
            real_init(*arguments, **options)
        except PermissionError:
            # The kernel denies a new socket before any event that would tell it from the pair of `asyncio`.
            link.refuse("opened a socket", SOCKETS)

    return init


def import_available(*names: str) -> list[ModuleType]:
    """Returns those of the modules that this Python was built with."""
    modules = []
    for name in names:
        with contextlib.suppress(ImportError):
            modules.append(import_module(name))
    return modules


def install() -> None:
    # These have no audit event.
    link.replace(os, mkfifo=_refuse_special_file, mknod=_refuse_special_file)
    for module in import_available(*DBM):
        link.replace(module, open=_guard_dbm(module.open))
    link.replace(socket.socket, __init__=_guard_sockets(socket.socket.__init__))
    link.replace(signal, alarm=_refuse_signal, setitimer=_refuse_signal, pthread_kill=_refuse_signal)
    # The node's process number is made up, and may be that of some real process.
    link.replace(os, kill=_refuse_signal, killpg=_refuse_signal, _exit=link.end)
    link.replace(import_module("_posixsubprocess"), fork_exec=_refuse_processes)
    # What goes through `logging` is no state, and is more useful in the trace than in a file.
    link.replace(import_module("logging").FileHandler, _open=lambda _: Log())


class Log:
    """The file of a `logging.FileHandler`. It stays empty, and so is never rotated."""

    def write(self, text: str) -> None:
        os.write(2, text.encode(errors="backslashreplace"))

    def seek(self, *_: int) -> int:
        return 0

    tell = seek

    def close(self) -> None:
        """A handler calls this when it is told to rotate its file."""


def boot() -> None:
    sys.addaudithook(_audit)
