"""Usage: psycopg_pool_service.py ADDRESS DATABASE. Says whether the database answers a query."""

import asyncio
import sys
from contextlib import closing, suppress

import psycopg
from line_service import PORT
from psycopg_pool import AsyncConnectionPool

# Without these limits, libpq waits for many minutes on a connection whose other end is gone.
LIMITS = "connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1 keepalives_count=2"


async def main() -> None:
    database = f"host={sys.argv[2]} user=postgres sslmode=disable gssencmode=disable {LIMITS}"
    # By default a request waits for 30 s, and one attempt to reconnect goes on for five minutes.
    pool = AsyncConnectionPool(database, min_size=1, max_size=2, timeout=1, reconnect_timeout=2)

    async def health() -> str:
        try:
            async with pool.connection() as connection:
                await connection.execute("SELECT 1")
        except psycopg.Error as error:
            # The size includes the connections that are being opened.
            state = "has connections" if pool.get_stats()["pool_size"] else "is empty"
            return f"the pool {state}: {type(error).__name__}"
        return "ok"

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError), closing(writer):
            await reader.readline()
            writer.write(f"{await health()}\n".encode())
            await writer.drain()

    server = await asyncio.start_server(answer, sys.argv[1], PORT)
    await server.serve_forever()


asyncio.run(main())
