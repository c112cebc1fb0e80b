"""A lock-step node for the workload `echo`. With an argument, it answers with that."""

import json
import sys

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] in ("init", "echo"):
        echo = sys.argv[1] if sys.argv[1:] else body.get("echo")
        reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": echo}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}))
    print(json.dumps({"src": message["dest"], "dest": "squall", "body": {"type": "done"}}), flush=True)
