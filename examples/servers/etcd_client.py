"""Carries out the workload `lin-kv` through etcd's HTTP gateway."""

import json
import sys
from base64 import b64decode, b64encode
from http.client import HTTPConnection, HTTPException
from typing import Any

connections: dict[str, HTTPConnection] = {}


def encode(value: object) -> str:
    return b64encode(json.dumps(value).encode()).decode()


def post(node: str, path: str, body: object) -> Any:
    # A connection is kept only after a whole answer.
    connection = connections.pop(node, None) or HTTPConnection(node, 2379, timeout=0.9)
    connection.request("POST", f"/v3/kv/{path}", json.dumps(body))
    response = connection.getresponse()
    text = response.read().decode()
    connections[node] = connection
    if response.status != 200:
        raise HTTPException(text)
    return json.loads(text)


def answer(node: str, request: Any) -> dict[str, Any]:
    key = encode(request["key"])
    if request["type"] == "read":
        found = post(node, "range", {"key": key}).get("kvs")
        return {"type": "read_ok", "value": json.loads(b64decode(found[0]["value"])) if found else None}
    if request["type"] == "write":
        post(node, "put", {"key": key, "value": encode(request["value"])})
        return {"type": "write_ok"}
    compare = {"key": key, "target": "VALUE", "value": encode(request["from"])}
    put = {"requestPut": {"key": key, "value": encode(request["to"])}}
    has_swapped = post(node, "txn", {"compare": [compare], "success": [put]}).get("succeeded")
    return {"type": "cas_ok"} if has_swapped else {"type": "error", "code": 22}


for line in sys.stdin:
    message = json.loads(line)
    try:
        reply = answer(message["dest"], message["body"])
    except (OSError, HTTPException) as error:
        reply = {"type": "error", "code": 13, "text": str(error)}  # The outcome is unknown.
    reply["in_reply_to"] = message["body"]["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
