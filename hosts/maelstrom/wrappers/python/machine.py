"""Shows a node its own process ID, host name and number of cores, in place of those of the real machine."""

from __future__ import annotations

import os
import platform
import socket
from os import sysconf, uname
from socket import gethostbyaddr, gethostbyname, gethostbyname_ex

from . import link

_cores = 1
_name = ""
_address = ""


def _uname() -> os.uname_result:
    system, _, release, version, processor = uname()
    return os.uname_result((system, _name, release, version, processor))


def _sysconf(name: str | int) -> int:
    return _cores if name in ("SC_NPROCESSORS_CONF", "SC_NPROCESSORS_ONLN") else sysconf(name)


def _is_own(host: str) -> bool:
    return host in (_name, _address)


def install() -> None:
    link.replace(os, getppid=lambda: 1, uname=_uname, sysconf=_sysconf, getloadavg=lambda: (0.0, 0.0, 0.0))
    link.replace(os, cpu_count=lambda: _cores, process_cpu_count=lambda: _cores)
    link.replace(os, sched_getaffinity=lambda _: set(range(_cores)))
    # In Python 3.8 the real one starts a process.
    link.replace(platform, node=lambda: _name)
    # No real resolver knows the name. `getfqdn` asks `gethostbyaddr`.
    link.replace(
        socket,
        gethostname=lambda: _name,
        gethostbyname=lambda host: _address if _is_own(host) else gethostbyname(host),
        gethostbyname_ex=lambda host: (_name, [], [_address]) if _is_own(host) else gethostbyname_ex(host),
        gethostbyaddr=lambda host: (_name, [], [_address]) if _is_own(host) else gethostbyaddr(host),
    )


def boot(process: int, cores: int, name: str) -> None:
    global _cores, _name, _address
    _cores = cores
    _name = name
    # `n0` has 10.0.0.1.
    _address = socket.inet_ntoa((0x0A000001 + int(name[1:])).to_bytes(4, "big"))
    os.environ["HOSTNAME"] = name
    # The fork server needs its real ID.
    link.replace(os, getpid=lambda: process)
    # An import of the fork server may have asked already.
    link.replace(platform, _uname_cache=None)
