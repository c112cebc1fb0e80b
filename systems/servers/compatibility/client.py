"""Usage: client.py consul | http | lines | memcached | postgresql | redis

Carries out the workload `lin-kv` without compare-and-set, or `echo`, in one of these protocols. It never retries.
"""

import json
import socket
import sys
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any, Protocol

TIMEOUT = 0.9


class Store(Protocol):
    """A connection to a server that keeps a text for each key. Each of its failures is an OSError or HTTPException."""

    def __init__(self, node: str) -> None: ...

    def read(self, key: str) -> str:
        """Returns the empty text for a missing key."""

    def write(self, key: str, text: str) -> None: ...


class Http:
    port = 7000
    root = ""
    query = ""

    def __init__(self, node: str) -> None:
        self.connection = HTTPConnection(node, self.port, timeout=TIMEOUT)

    def read(self, key: str) -> str:
        return self.request("GET", f"{self.root}/{key}{self.query}")

    def write(self, key: str, text: str) -> None:
        self.request("PUT", f"{self.root}/{key}", text)

    def request(self, method: str, path: str, body: str | None = None) -> str:
        self.connection.request(method, path, body)
        response = self.connection.getresponse()
        text = response.read().decode()
        if method == "GET" and response.status == HTTPStatus.NOT_FOUND:
            return ""
        if response.status != HTTPStatus.OK:
            raise HTTPException(f"{response.status}: {text}")
        return text


class Consul(Http):
    port = 8500
    root = "/v1/kv"
    query = "?raw&consistent"


class Lines:
    port = 7000

    def __init__(self, node: str) -> None:
        self.socket = socket.create_connection((node, self.port), TIMEOUT)
        self.replies = self.socket.makefile()

    def read(self, key: str) -> str:
        return self.ask(f"{key}\n")

    def write(self, key: str, text: str) -> None:
        self.ask(f"{key}={text}\n")

    def ask(self, request: str, *beginnings: str) -> str:
        self.socket.sendall(request.encode())
        return self.receive(*beginnings)

    def receive(self, *beginnings: str) -> str:
        """Returns the next line, which must have one of the beginnings if any are given."""
        line = self.replies.readline()
        if not line.endswith("\n") or (beginnings and not line.startswith(beginnings)):
            raise ConnectionError(f"the reply is {line!r}")
        return line.rstrip()


class Memcached(Lines):
    port = 11211

    def read(self, key: str) -> str:
        if self.ask(f"get {key}\r\n", "VALUE", "END") == "END":
            return ""
        text = self.receive()
        self.receive("END")
        return text

    def write(self, key: str, text: str) -> None:
        self.ask(f"set {key} 0 0 {len(text)}\r\n{text}\r\n", "STORED")


class Redis(Lines):
    port = 6379

    def read(self, key: str) -> str:
        return "" if self.ask(f"GET {key}\r\n", "$") == "$-1" else self.receive()

    def write(self, key: str, text: str) -> None:
        self.ask(f"SET {key} {text}\r\n", "+OK")


class PostgreSql:
    def __init__(self, node: str) -> None:
        self.node = node
        self.connection: Any = None

    def read(self, key: str) -> str:
        return self.execute("SELECT value FROM registers WHERE key = %s", key)

    def write(self, key: str, text: str) -> None:
        self.execute(
            "INSERT INTO registers VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = %s", key, text, text
        )

    def execute(self, statement: str, *arguments: str) -> str:
        import psycopg2  # type: ignore[import-untyped, unused-ignore]  # No other protocol needs a package.

        try:
            self.connection = self.connection or psycopg2.connect(host=self.node, user="postgres", connect_timeout=2)
            with self.connection, self.connection.cursor() as cursor:
                cursor.execute(statement, arguments)
                return str(cursor.fetchone()[0]) if cursor.description and cursor.rowcount else ""
        except psycopg2.Error as error:
            raise ConnectionError(error) from error


def answer(store: Store, message: Any) -> dict[str, Any]:
    request = message["body"]
    if request["type"] == "echo":
        # All that a cache promises: while a connection lasts, it finds what it has just written.
        store.write(message["src"], json.dumps(request["echo"]))
        return {"type": "echo_ok", "echo": json.loads(store.read(message["src"]) or "null")}
    if request["type"] == "read":
        return {"type": "read_ok", "value": json.loads(store.read(f"k{request['key']}") or "null")}
    store.write(f"k{request['key']}", json.dumps(request["value"]))
    return {"type": "write_ok"}


def main(connect: type[Store]) -> None:
    stores: dict[str, Store] = {}
    for line in sys.stdin:
        message = json.loads(line)
        node = message["dest"]
        try:
            # A connection is kept only after a whole answer.
            store = stores.pop(node, None) or connect(node)
            reply = answer(store, message)
            stores[node] = store
        except (OSError, HTTPException) as error:
            reply = {"type": "error", "code": 13, "text": repr(error)}  # The outcome is unknown.
        reply["in_reply_to"] = message["body"]["msg_id"]
        print(json.dumps({"src": node, "dest": message["src"], "body": reply}), flush=True)


PROTOCOLS: dict[str, type[Store]] = {
    store.__name__.lower(): store for store in (Consul, Http, Lines, Memcached, PostgreSql, Redis)
}

if len(sys.argv) != 2 or sys.argv[1] not in PROTOCOLS:
    sys.exit(__doc__)
main(PROTOCOLS[sys.argv[1]])
