"""Keeps a set in a stream, with a subject for each element. With the argument `create`, it creates that stream."""

import json
import sys

from wire import Connection, Refused

server = Connection("n0")

if sys.argv[1:] == ["create"]:
    server.api("STREAM.CREATE.set", name="set", subjects=["set.*"], storage="file")
    sys.exit()

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    try:
        if request["type"] == "add":
            server.call(f"set.{request['element']}", "a secret")
        else:
            subjects = server.api("STREAM.INFO.set", subjects_filter="set.*")["state"].get("subjects", {})
            reply["value"] = [int(subject.removeprefix("set.")) for subject in subjects]
    except (OSError, Refused) as error:
        reply |= {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
