"""A lock-step node for the workload `echo`, alone in its cluster, that uses the extensions and services of the protocol.

It answers `init` only after every reply has been what release 1f7a410 documents, and reports `fail` otherwise. With the
argument `broken`, it expects a wrong reply.
"""

import json
import sys

# Each request, with the fields that its reply must have. "YWI=" is "ab" in Base64.
CALLS = [
    ("disk", {"type": "read", "file": "a"}, {"type": "error", "code": 20}),
    ("disk", {"type": "write", "file": "a", "data": "YWI="}, {"type": "write_ok", "end": 2}),
    ("disk", {"type": "write", "file": "a", "data": "YWI=", "offset": 1}, {"end": 3}),
    ("disk", {"type": "sync", "file": "a"}, {"type": "sync_ok"}),
    ("disk", {"type": "read", "file": "a", "offset": 1, "length": 2}, {"type": "read_ok", "data": "YWI="}),
    ("disk", {"type": "truncate", "file": "a", "length": 1}, {"type": "truncate_ok"}),
    ("disk", {"type": "rename", "file": "a", "to": "b"}, {"type": "rename_ok"}),
    ("disk", {"type": "sync"}, {"type": "sync_ok"}),
    ("disk", {"type": "read", "file": "b"}, {"data": "YQ=="}),
    ("disk", {"type": "list"}, {"type": "list_ok", "files": ["b"]}),
    ("disk", {"type": "remove", "file": "b"}, {"type": "remove_ok"}),
    ("lin-kv", {"type": "read", "key": "k"}, {"type": "error", "code": 20}),
    ("lin-kv", {"type": "cas", "key": "k", "from": 0, "to": 1, "create_if_not_exists": True}, {"type": "cas_ok"}),
    ("lin-kv", {"type": "cas", "key": "k", "from": 0, "to": 2}, {"type": "error", "code": 22}),
    ("lin-kv", {"type": "read", "key": "k"}, {"type": "read_ok", "value": 2 if "broken" in sys.argv else 1}),
    ("seq-kv", {"type": "write", "key": "k", "value": 3}, {"type": "write_ok"}),
    ("seq-kv", {"type": "read", "key": "k"}, {"value": 3}),
    ("lww-kv", {"type": "write", "key": "k", "value": 4}, {"type": "write_ok"}),
    ("lin-tso", {"type": "ts"}, {"type": "ts_ok"}),
]

ENTRY = {"index": 1, "term": 1, "data": "first"}

# The node elects itself, and commits one entry.
REPORTS = [
    {"type": "members", "index": 0, "voters": ["n0"], "learners": []},
    {"type": "role", "role": "candidate", "term": 1, "vote": "n0", "sync": 1},
    {"type": "synced", "sync": 1},
    {"type": "role", "role": "leader", "term": 1, "vote": "n0"},
    {"type": "append", "entries": [ENTRY], "sync": 2},
    {"type": "synced", "sync": 2},
    {"type": "commit", "index": 1},
    {"type": "apply", **ENTRY, "state": {"applied": 1}},
    {"type": "decide", "index": 1, "value": "first"},
    {"type": "event", "name": "ready", "calls": len(CALLS)},
    {"type": "state", "state": {"ready": True}},
]


def send(dest, body):
    print(json.dumps({"src": "n0", "dest": dest, "body": body}))


def call(number):
    dest, request, _ = CALLS[number]
    send(dest, {**request, "msg_id": number})


init, wake_at = None, None
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if "in_reply_to" in body:
        number = body["in_reply_to"]
        if not CALLS[number][2].items() <= body.items():
            send("squall", {"type": "fail", "text": f"{CALLS[number]} got {body}"})
        elif number + 1 < len(CALLS):
            call(number + 1)
        else:
            wake_at = message["now"] + 1_000_000
    elif body["type"] == "boot":
        assert isinstance(body["seed"], int) and isinstance(message["wall_us"], int)
        init, wake_at = None, None
    elif body["type"] == "init":
        assert body["node_id"] == "n0" and body["node_ids"] == ["n0"]
        init = message
        call(0)
    elif body["type"] == "wake":
        wake_at = None
        for report in REPORTS:
            send("squall", report)
        send(init["src"], {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]})
    elif body["type"] == "echo":
        send(message["src"], {"type": "echo_ok", "in_reply_to": body["msg_id"], "echo": body["echo"]})
    send("squall", {"type": "done", "wake_at": wake_at})
    sys.stdout.flush()
