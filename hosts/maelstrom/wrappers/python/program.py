"""Runs the user's program from its first line to its exit, as the interpreter would."""

from __future__ import annotations

import atexit
import builtins
import contextlib
import os
import pkgutil
import runpy
import sys
from pathlib import Path
from types import CodeType, ModuleType
from typing import NoReturn

from . import link, threads


class Program:
    def __init__(self, words: list[str], loaded_at_start: set[str]) -> None:
        """Does what all boots have in common, which runs none of the user's code."""
        self.code: CodeType | None = None
        self.module = "__main__"
        self.main = ModuleType("__main__")
        vars(self.main)["__builtins__"] = builtins
        sys.argv = words
        folder = os.getcwd()
        if words[0] == "-m":
            self.module = words.pop(1)
        elif words[0] == "-c":
            self.code = compile(words.pop(1), "<string>", "exec", dont_inherit=True)
        elif pkgutil.get_importer(words[0]):
            # A folder or an archive, with a `__main__.py`.
            folder = os.path.abspath(words[0])
        else:
            file = self.main.__file__ = os.path.abspath(words[0])
            folder = os.path.dirname(os.path.realpath(file))
            self.code = compile(Path(file).read_bytes(), file, "exec", dont_inherit=True)
        # The user's `queue.py` hides the library's, although the wrapper has imported that.
        hidden = {module.name for module in pkgutil.iter_modules([folder])}
        for name in hidden - loaded_at_start - set(sys.builtin_module_names):
            sys.modules.pop(name, None)
        sys.path.insert(0, folder)

    def execute(self) -> None:
        sys.modules["__main__"] = self.main
        if self.code:
            exec(self.code, vars(self.main))
        else:
            vars(runpy)["_run_module_as_main"](self.module, alter_argv=self.module != "__main__")

    def run(self) -> NoReturn:
        code = 0
        try:
            self.execute()
        except SystemExit as request:
            if isinstance(request.code, int):
                code = request.code
            elif request.code is not None:
                print(request.code, file=sys.stderr)
                code = 1
        except BaseException as error:
            # The first frames are the wrapper's.
            frames = error.__traceback__
            while frames and frames.tb_frame.f_globals is globals():
                frames = frames.tb_next
            sys.excepthook(type(error), error.with_traceback(frames), frames)
            code = 1
        _flush()
        threads.shut_down()
        atexit._run_exitfuncs()
        _flush()
        link.end(code)


def _flush() -> None:
    for stream in (sys.stdout, sys.stderr):
        # The node may have closed or replaced it.
        with contextlib.suppress(Exception):
            stream.flush()
