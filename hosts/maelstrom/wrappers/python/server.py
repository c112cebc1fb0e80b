"""Prepares the interpreter once, and forks it for each boot of a node. A boot thus remembers nothing of another."""

from __future__ import annotations

import contextlib
import faulthandler
import gc
import os
import signal
import socket
import sys
import tempfile
import traceback
from importlib import import_module
from os import _exit, kill, write
from select import select
from typing import Any, NoReturn

from . import clocks, entropy, guard, hashes, link, machine, scheduler, semaphores, streams, threads
from .program import Program

# What many nodes import, beyond what the wrapper does.
PRELOADED = ["concurrent.futures.thread", "copy", "dataclasses", "fileinput", "hashlib", "pprint", "secrets"]


def serve(loaded_at_start: set[str]) -> NoReturn:
    if sys.flags.hash_randomization:
        sys.exit("Squall needs PYTHONHASHSEED=0 to fix the order of sets. Do not set it, and leave out -E, -I and -R.")
    # Squall has made the socket, which a confined process cannot. Its first connection becomes our input.
    listener = socket.socket(fileno=os.dup(0))
    with listener.accept()[0] as first:
        os.dup2(first.fileno(), 0)
    # The first call writes a file to try the folder, which a node may not.
    tempfile.gettempdir()
    _divert_caches(os.environ.pop("SQUALL_SCRATCH"))
    _listen(listener, _prepare(loaded_at_start))
    _exit(0)


def _divert_caches(scratch: str) -> None:
    """Keeps compiled modules in the scratch folder. A node cannot write `__pycache__`, so each boot would compile."""
    loader = import_module("importlib._bootstrap_external")
    find_usual = loader.cache_from_source

    def find_cache(source: str, *arguments: Any, **options: Any) -> str:
        usual: str = find_usual(source, *arguments, **options)
        with contextlib.suppress(OSError):
            if os.stat(usual).st_mtime >= os.stat(source).st_mtime:
                return usual
        return scratch + os.path.abspath(usual)

    link.replace(loader, cache_from_source=find_cache)


def _prepare(loaded_at_start: set[str]) -> Program:
    gc.disable()
    if sys.platform == "linux":
        # A thread that is woken would otherwise take the processor at once, only to wait for the interpreter's lock.
        with contextlib.suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    # A `.pth` file may have imported these, and they would keep real locks.
    for name in list(sys.modules):
        if name.partition(".")[0] in ("asyncio", "concurrent", "logging"):
            del sys.modules[name]
    for part in (clocks, threads, streams, semaphores, entropy, machine, hashes, guard):
        part.install()
    for name in PRELOADED:
        import_module(name)
    signal.signal(signal.SIGVTALRM, _tell_place)
    faulthandler.enable()
    try:
        program = Program(sys.argv[1:], loaded_at_start)
    except (OSError, SyntaxError, ValueError) as error:
        sys.exit("".join(traceback.format_exception_only(type(error), error)))
    # A collection in a child would otherwise touch, and so copy, every page.
    gc.freeze()
    return program


def _listen(listener: socket.socket, program: Program) -> None:
    link.report()
    pair: list[int] = []
    children: set[int] = set()
    # Standard input ends when Squall does.
    while 0 not in select([0, listener.fileno()], [], [])[0]:
        pair.append(listener.accept()[0].detach())
        if len(pair) < 2:
            continue
        child = os.fork()
        if child == 0:
            try:
                listener.close()
                _boot(pair[0], pair[1])
                program.run()
            finally:
                # A child must never return to the server's code.
                traceback.print_exc()
                link.end(1)
        children.add(child)
        while pair:
            os.close(pair.pop())
        _reap(children)
    # A child that spins would never notice that Squall has ended. Until it is reaped, its number is nobody else's.
    for child in children:
        kill(child, signal.SIGKILL)
    _reap(children)


def _reap(children: set[int]) -> None:
    with contextlib.suppress(ChildProcessError):
        while child := os.waitpid(-1, os.WNOHANG)[0]:
            children.discard(child)


def _boot(messages: int, logs: int) -> None:
    os.setpgid(0, 0)
    write(messages, os.getpid().to_bytes(4, "little"))
    link.connect(messages)
    streams.boot(messages, logs)
    _, seed, process, cores, name, uptime = link.receive().decode().split()
    clocks.boot(int(uptime))
    entropy.boot(int(seed))
    machine.boot(int(process), int(cores), name)
    threads.boot()
    guard.boot()


def _tell_place(*_: object) -> NoReturn:
    """Answers the signal with which Squall asks where a step is stuck."""
    frame = sys._current_frames().get(scheduler.current.real_ident)
    write(2, f"\n    at {link.find_place(frame)}\n".encode())
    _exit(1)
