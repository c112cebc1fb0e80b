"""A service that answers one line on each connection, and a call of it."""

import socket
from collections.abc import Callable
from contextlib import suppress

PORT = 7000
# In seconds. A caller waits longer than a service waits for its own dependency.
TIMEOUT = 4


def serve(host: str, answer: Callable[[str], str]) -> None:
    with socket.create_server((host, PORT)) as listener:
        while True:
            with suppress(ConnectionError, TimeoutError), listener.accept()[0] as connection:
                connection.settimeout(1)
                with connection.makefile() as lines:
                    line = lines.readline()
                if line.endswith("\n"):
                    connection.sendall(f"{answer(line.strip())}\n".encode())


def call(host: str, request: str) -> str:
    """Raises an OSError unless the service answers with `ok`, and returns the rest of that answer."""
    with socket.create_connection((host, PORT), TIMEOUT) as connection, connection.makefile() as lines:
        connection.sendall(f"{request}\n".encode())
        line = lines.readline()
    if not (line.startswith("ok") and line.endswith("\n")):
        raise ConnectionError(line.strip() or "there is no answer")
    return line.removeprefix("ok").strip()
