"""A shop with one article, on the PostgreSQL that the variable DATABASE names.

PUT /stock/N sets the stock, POST /orders/ID buys one, and GET / returns the stock and all orders.
"""

import json
import os
import sys
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import psycopg2

# The second is raised by the end of a transaction whose connection has closed.
CONNECTION_LOST = (psycopg2.OperationalError, psycopg2.InterfaceError)


def execute(statement: str, *arguments: object) -> list[Any]:
    """Runs a statement as one transaction."""
    with closing(psycopg2.connect(os.environ["DATABASE"])) as database, database, database.cursor() as cursor:
        cursor.execute(statement, arguments)
        return list(cursor.fetchall()) if cursor.description else []


class Shop(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        self.answer("UPDATE stock SET count = %s", int(self.path.removeprefix("/stock/")))

    def do_POST(self) -> None:
        sell = "WITH sold AS (UPDATE stock SET count = count - 1 WHERE count > 0 RETURNING 1)"
        self.answer(f"{sell} INSERT INTO orders SELECT %s FROM sold RETURNING id", self.path.removeprefix("/orders/"))

    def do_GET(self) -> None:
        self.answer("SELECT count, ARRAY(SELECT id FROM orders) FROM stock")

    def answer(self, statement: str, *arguments: object) -> None:
        try:
            rows = execute(statement, *arguments)
        except CONNECTION_LOST:
            return self.send_error(503)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(rows).encode())


try:
    # The lock keeps two copies that start together from both creating the tables.
    execute("""SELECT pg_advisory_xact_lock(1);
        CREATE TABLE IF NOT EXISTS stock AS SELECT 0 AS count;
        CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY)""")
except CONNECTION_LOST as error:
    # Its supervisor starts it again. An uncaught exception would be a crash, which fails the run.
    sys.exit(f"cannot reach the database: {error}")
ThreadingHTTPServer(("", 8080), Shop).serve_forever()
