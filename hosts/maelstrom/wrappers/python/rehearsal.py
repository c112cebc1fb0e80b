"""Runs a node in real time, so that it can show whether it speaks lock-step. See `wrapped/rehearsal.rs`.

Nothing is simulated here, and the node's start-up is made harmless instead of being refused: what it writes goes to a
scratch folder, and it removes nothing, starts nothing and reaches nobody.
"""

from __future__ import annotations

import builtins
import io
import os
import shutil
import socket
import subprocess
import sys
from functools import partial
from importlib import import_module
from os import mkdir, stat
from stat import S_ISDIR
from typing import Any, Callable

from . import guard, link, streams
from .program import Program

SCRATCH = os.path.realpath(os.environ.pop("SQUALL_SCRATCH"))
DEVICES = {os.devnull, *streams.DEVICES}

# Functions of `os` whose effect a start-up seldom looks at again.
SKIPPED = [
    *["remove", "unlink", "rmdir", "truncate", "link", "symlink", "mkfifo", "mknod", "kill", "killpg"],
    *["chmod", "fchmod", "chown", "fchown", "lchown", "utime", "setxattr", "removexattr"],
]
# Events that `guard` refuses, and that are harmless here. A fork keeps all that this module has replaced.
ALLOWED = {"fcntl.flock", "fcntl.lockf", "os.fork", "subprocess.Popen"}


def _locate(path: Any) -> str:
    """Returns the place in the scratch folder that stands for a path."""
    absolute = os.path.abspath(os.fsdecode(path))
    return absolute if absolute.startswith(SCRATCH + os.sep) else SCRATCH + absolute


def _is_file_name(path: Any) -> bool:
    return isinstance(path, (str, bytes, os.PathLike)) and os.fsdecode(path) not in DEVICES


def _exists(path: Any) -> bool:
    # `os.path.exists` would call the `stat` that is replaced below.
    try:
        stat(path)
    except OSError:
        return False
    return True


def _for_reading(path: Any) -> Any:
    """Returns the scratch file if the node has written one, and otherwise the real file."""
    if not _is_file_name(path) or not _exists(_locate(path)):
        return path
    # A scratch folder lacks the files of the real one.
    is_real_folder = _exists(path) and S_ISDIR(stat(path).st_mode)
    return path if is_real_folder else _locate(path)


def _make_folders(folder: str) -> None:
    if not _exists(folder):
        _make_folders(os.path.dirname(folder))
        mkdir(folder)


def _for_writing(path: Any, keeps_content: bool = False) -> Any:
    if not _is_file_name(path):
        return path
    scratch = _locate(path)
    _make_folders(os.path.dirname(scratch))
    if keeps_content and not _exists(scratch) and os.path.isfile(path):
        shutil.copyfile(path, scratch)
    return scratch


def _replace_functions(owner: object, **functions: Callable[..., object]) -> None:
    # Like a built-in function, and unlike one of ours, a `partial` does not become a method when a class stores it.
    link.replace(owner, **{name: partial(function) for name, function in functions.items()})


def _divert(owner: object, name: str, choose: Callable[..., Any]) -> None:
    """Replaces a function with one whose first argument, a path, is chosen from all its arguments."""
    real = getattr(owner, name)

    def diverted(*arguments: Any, **options: Any) -> Any:
        # A path that is given by keyword stays as it is, so `_audit` keeps it from being changed.
        if arguments:
            arguments = (choose(*arguments, **options), *arguments[1:])
        return real(*arguments, **options)

    _replace_functions(owner, **{name: diverted})


def _choose_by_mode(path: Any, mode: str = "r", *_: object, **__: object) -> Any:
    if set(mode) & set("wax+"):
        return _for_writing(path, keeps_content="+" in mode and "w" not in mode)
    return _for_reading(path)


def _choose_by_flags(path: Any, flags: int, *_: object, **__: object) -> Any:
    if flags & guard.WRITING:
        needs_no_content = flags & os.O_CREAT and flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL)
        return _for_writing(path, keeps_content=not needs_no_content)
    return _for_reading(path)


def _choose_database(path: Any, *_: object, **__: object) -> Any:
    return path if path in guard.IN_MEMORY else _for_writing(path, keeps_content=True)


def _make_folder(path: Any, *_: object, **__: object) -> None:
    _make_folders(_locate(path))


def _rename(source: Any, target: Any, **_: object) -> None:
    if os.path.isdir(source):
        _make_folder(target)
    else:
        shutil.copyfile(source, _for_writing(target))


def _skip(*_: object, **__: object) -> None:
    pass


def _withhold(*_: object, **__: object) -> int:
    """Stands for a call on which the node's answer may depend, and tells Squall so."""
    os.write(2, b"\0withheld\n")
    return 0


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    """Fails every call that has found a way around the replaced functions."""
    if event == "open":
        is_harmless = not arguments[2] & guard.WRITING or _is_harmless(arguments[0])
    elif event in ("os.mkdir", "sqlite3.connect"):
        is_harmless = arguments[0] in guard.IN_MEMORY or _is_harmless(arguments[0])
    else:
        is_harmless = event in ALLOWED or event not in guard.REFUSED
    if not is_harmless:
        _withhold()
        raise PermissionError(f"Squall does not allow `{event}` before a node has answered in lock-step")


def _is_harmless(path: Any) -> bool:
    return not _is_file_name(path) or _locate(path) == os.fsdecode(path)


def _divert_files() -> None:
    for owner in (builtins, io):
        _divert(owner, "open", _choose_by_mode)
    _divert(os, "open", _choose_by_flags)
    for name in ("stat", "lstat", "access", "listdir", "scandir", "chdir"):
        _divert(os, name, lambda path, *_, **__: _for_reading(path))
    _replace_functions(os, mkdir=_make_folder, rename=_rename, replace=_rename, **dict.fromkeys(SKIPPED, _skip))
    link.replace(shutil, rmtree=_skip)
    if sys.version_info < (3, 11):
        # It has stored the real functions, so the node must import it anew.
        del sys.modules["pathlib"]
    for module in guard.import_available("sqlite3"):
        _divert(module, "connect", _choose_database)
    for module in guard.import_available(*guard.DBM):
        _divert(module, "open", _choose_database)


def _withhold_processes_and_sockets() -> None:
    native = import_module("_posixsubprocess")
    real_fork_exec = native.fork_exec

    def start_true(_arguments: object, _executables: object, *rest: object) -> object:
        _withhold()
        return real_fork_exec([b"true"], [b"/usr/bin/true", b"/bin/true"], *rest)

    link.replace(native, fork_exec=start_true)
    link.replace(subprocess, _fork_exec=start_true, _USE_POSIX_SPAWN=False)
    link.replace(os, system=_withhold)
    link.replace(socket.socket, **dict.fromkeys(["bind", "listen", "connect", "connect_ex", "sendto"], _withhold))


def serve(loaded_at_start: set[str]) -> None:
    sys.dont_write_bytecode = True
    _divert_files()
    _withhold_processes_and_sockets()
    program = Program(sys.argv[1:], loaded_at_start)
    sys.addaudithook(_audit)
    program.execute()
