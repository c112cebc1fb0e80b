"""An ordinary node for the workload `echo`. Each reply also has its argument, and what it sees of its machine."""

import json
import os
import socket
import sys
import time

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    seen = [sys.argv[1], socket.gethostname(), os.getpid(), os.cpu_count(), time.time(), time.monotonic()]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": body.get("echo"), "seen": seen}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
