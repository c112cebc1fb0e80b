"""Commits in two phases, between checkpoints. PostgreSQL must keep each transaction that it has prepared."""

import random
import sys
import time
from contextlib import closing
from typing import Any

import psycopg2  # type: ignore[import-untyped, unused-ignore]
from steps import TIMEOUT, Notes, main


def connect() -> Any:
    # While a statement is under way, only TCP can tell that the server has lost its power.
    limits = {"connect_timeout": TIMEOUT, "tcp_user_timeout": 1000 * TIMEOUT, "keepalives_idle": 1}
    connection = psycopg2.connect(host="n0", user="postgres", keepalives_interval=1, **limits)
    connection.autocommit = True
    return connection


def create(notes: Notes) -> None:
    with closing(connect()) as connection:
        connection.cursor().execute("CREATE TABLE items (number int)")
    notes.update(last=0, prepared=[])


def commit_prepared(cursor: Any, keep: int) -> None:
    cursor.execute("SELECT gid FROM pg_prepared_xacts ORDER BY gid::int DESC OFFSET %s", (keep,))
    for (name,) in cursor.fetchall():
        cursor.execute("COMMIT PREPARED %s", (name,))


def prepare(notes: Notes) -> None:
    with closing(connect()) as connection, connection.cursor() as cursor:
        for _ in range(20):
            commit_prepared(cursor, keep=random.randrange(4))
            number = notes["last"] = notes["last"] + 1
            cursor.execute("BEGIN; INSERT INTO items VALUES (%s); PREPARE TRANSACTION %s", (number, str(number)))
            notes["prepared"].append(number)
            # No setting makes checkpoints more frequent than one in 30 s.
            if random.randrange(5) == 0:
                cursor.execute("CHECKPOINT")
            time.sleep(random.uniform(0, 0.2))


def check(notes: Notes) -> None:
    with closing(connect()) as connection, connection.cursor() as cursor:
        commit_prepared(cursor, keep=0)
        cursor.execute("SELECT number FROM items")
        if lost := set(notes["prepared"]) - {number for (number,) in cursor}:
            sys.exit(f"a prepared transaction is lost: {min(lost)}")


main({"prepare": prepare}, {"create": create, "check": check}, psycopg2.Error)
