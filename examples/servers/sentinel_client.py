"""Usage: sentinel_client.py NODE...

Carries out the workload `g-set` on the master that the Sentinels of these nodes name.
"""

import json
import sys

from redis import RedisError
from redis.sentinel import Sentinel

sentinels = Sentinel([(node, 26379) for node in sys.argv[1:]], socket_timeout=0.3)
redis = sentinels.master_for("main")

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    try:
        if request["type"] == "add":
            redis.sadd("set", json.dumps(request["element"]))
        else:
            reply["value"] = [json.loads(element) for element in redis.smembers("set")]
    except RedisError as error:
        reply.update(type="error", code=13, text=str(error))  # The outcome is unknown.
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
