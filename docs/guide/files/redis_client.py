import json
import sys

import redis

server = redis.Redis("n0", socket_timeout=0.9)

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    try:
        if request["type"] == "add":
            server.sadd("set", request["element"])
        else:
            reply["value"] = [int(element) for element in server.smembers("set")]
    except redis.RedisError as error:
        # 13 says that the request may or may not take effect.
        reply |= {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
