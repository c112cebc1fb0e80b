"""Usage: nats_client.py [create]

Carries out the workload `g-set` on a stream of JetStream, or creates that stream. Each element is a subject of its own,
so that one request reads them all.
"""

import asyncio
import json
import sys
from typing import Any

import nats
from nats.errors import Error
from nats.js import JetStreamContext

SERVERS = ["nats://n0", "nats://n1", "nats://n2"]


async def create(stream: JetStreamContext) -> None:
    # That works only once the servers have found each other, and have a leader.
    while True:
        await asyncio.sleep(2)
        try:
            await stream.add_stream(name="set", subjects=["set.*"], num_replicas=3)
            return
        except Error as error:
            print("not yet:", repr(error))


async def answer(stream: JetStreamContext, request: Any) -> dict[str, Any]:
    if request["type"] == "add":
        await stream.publish(f"set.{request['element']}")
        return {"type": "add_ok"}
    info = await stream.stream_info("set", subjects_filter="set.*")
    return {"type": "read_ok", "value": [int(subject[4:]) for subject in info.state.subjects or {}]}


async def main() -> None:
    connection = await nats.connect(SERVERS, max_reconnect_attempts=-1, reconnect_time_wait=1)
    if sys.argv[1:] == ["create"]:
        return await create(connection.jetstream())
    stream = connection.jetstream(timeout=1.5)
    # The library's tasks must go on while this one waits for a line.
    while line := await asyncio.to_thread(sys.stdin.readline):
        message = json.loads(line)
        try:
            reply = await answer(stream, message["body"])
        except (Error, OSError) as error:
            reply = {"type": "error", "code": 13, "text": repr(error)}  # The outcome is unknown.
        reply["in_reply_to"] = message["body"]["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


asyncio.run(main())
