"""Usage: server.py DATABASE PORT

A durable store on asyncio and SQLite. The line `KEY` reads, `KEY=VALUE` writes, and the reply is the key's value.
"""

import asyncio
import contextlib
import functools
import sqlite3
import sys


def answer(database: sqlite3.Connection, request: str) -> str:
    key, is_write, value = request.partition("=")
    if is_write:
        database.execute("REPLACE INTO registers VALUES (?, ?)", (key, value))
        return value
    row = database.execute("SELECT value FROM registers WHERE key = ?", (key,)).fetchone()
    return str(row[0]) if row else ""


async def serve(database: sqlite3.Connection, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
        while True:
            line = await reader.readuntil()
            writer.write(f"{answer(database, line[:-1].decode())}\n".encode())
            await writer.drain()


async def main(path: str, port: int) -> None:
    database = sqlite3.connect(path, isolation_level=None)
    # A commit deletes the journal. Only at this level does SQLite sync the folder afterwards.
    database.execute("PRAGMA synchronous = EXTRA")
    database.execute("CREATE TABLE IF NOT EXISTS registers (key TEXT PRIMARY KEY, value TEXT NOT NULL)")
    server = await asyncio.start_server(functools.partial(serve, database), "0.0.0.0", port)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2])))
