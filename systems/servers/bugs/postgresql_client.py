"""Usage: postgresql_client.py [create]

Carries out the workload `txn-list-append` in serializable transactions, or creates its tables. The keys of a run
never change, so with one row for each list nearly nothing would be inserted. A row therefore holds only two items.
"""

import json
import sys
from typing import Any

import psycopg2  # type: ignore[import-untyped, unused-ignore]
from psycopg2.extensions import TransactionRollbackError  # type: ignore[import-untyped, unused-ignore]

# A read locks a whole page of an index. In one small table, each insert would conflict with every reader.
TABLES = [f"lists{number}" for number in range(8)]


def connect() -> Any:
    connection = psycopg2.connect(host="n0", user="postgres", connect_timeout=2, tcp_user_timeout=900)
    connection.set_session(isolation_level="SERIALIZABLE")
    return connection


def create() -> None:
    with connect() as connection, connection.cursor() as cursor:
        for table in TABLES:
            cursor.execute(f"CREATE TABLE {table} (key int, part int, items bigint[], PRIMARY KEY (key, part))")


def carry_out(cursor: Any, action: str, key: int, item: int | None) -> list[Any]:
    table = TABLES[key % len(TABLES)]
    if action == "append":
        cursor.execute(
            f"INSERT INTO {table} AS list "
            f"SELECT %(key)s, coalesce(sum(cardinality(items)), 0) / 2, %(items)s FROM {table} WHERE key = %(key)s "
            "ON CONFLICT (key, part) DO UPDATE SET items = list.items || excluded.items",
            {"key": key, "items": [item]},
        )
        return [action, key, item]
    cursor.execute(f"SELECT items FROM {table} WHERE key = %s ORDER BY part", (key,))
    return [action, key, [found for (items,) in cursor for found in items]]


def serve() -> None:
    connection = None
    for line in sys.stdin:
        message = json.loads(line)
        reply: dict[str, Any]
        try:
            connection = connection or connect()
            with connection, connection.cursor() as cursor:
                reply = {"type": "txn_ok", "txn": [carry_out(cursor, *step) for step in message["body"]["txn"]]}
        except TransactionRollbackError as error:
            reply = {"type": "error", "code": 11, "text": repr(error)}  # A conflict or a deadlock has undone it.
        except psycopg2.Error as error:
            reply = {"type": "error", "code": 13, "text": repr(error)}  # The outcome is unknown.
            connection = None
        reply["in_reply_to"] = message["body"]["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


if sys.argv[1:] == ["create"]:
    create()
else:
    serve()
