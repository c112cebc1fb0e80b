"""Carries out the workload `lin-kv` on ZooKeeper, with one node of its tree for each key."""

import json
import sys
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError

TIMEOUT = 0.9


def answer(zookeeper: KazooClient, request: Any) -> dict[str, Any]:
    path = f"/key-{request['key']}"
    if request["type"] == "write":
        value = json.dumps(request["value"]).encode()
        try:
            zookeeper.set_async(path, value).get(timeout=TIMEOUT)
        except NoNodeError:
            zookeeper.create_async(path, value).get(timeout=TIMEOUT)
        return {"type": "write_ok"}
    # A sync alone would not do: a leader that is cut off answers it without asking the others. So a write goes first.
    zookeeper.set_async("/", b"").get(timeout=TIMEOUT)
    try:
        found, status = zookeeper.get_async(path).get(timeout=TIMEOUT)
    except NoNodeError:
        return {"type": "error", "code": 20}
    if request["type"] == "read":
        return {"type": "read_ok", "value": json.loads(found)}
    if json.loads(found) != request["from"]:
        return {"type": "error", "code": 22}
    zookeeper.set_async(path, json.dumps(request["to"]).encode(), status.version).get(timeout=TIMEOUT)
    return {"type": "cas_ok"}


zookeeper = KazooClient("n0,n1,n2", timeout=4, connection_retry={"max_tries": -1, "max_delay": 1})
zookeeper.start_async()

for line in sys.stdin:
    message = json.loads(line)
    try:
        reply = answer(zookeeper, message["body"])
    except (KazooException, KazooTimeoutError) as error:
        reply = {"type": "error", "code": 13, "text": repr(error)}  # The outcome is unknown.
    reply["in_reply_to"] = message["body"]["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
