"""A plain Maelstrom node for several workloads. Its arguments name its flaws."""

import json
import sys
import threading

flaws = sys.argv[1:]
me, neighbours, seen, logs, registers, count = "", [], [], {}, {}, 0


def send(dest, **body):
    print(json.dumps({"src": "me" if "source" in flaws else me, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    kind, reply = body["type"], {}
    count += 1
    if "hangs" in flaws and me == "n1" and count > 5:
        continue
    if kind == "init":
        me = body["node_id"]
    elif kind == "topology":
        neighbours = body["topology"][me]
    elif kind in ("broadcast", "gossip") and body["message"] not in seen:
        seen.append(body["message"])
        for other in neighbours:
            if other != src:
                send(other, type="gossip", message=body["message"])
    elif "key" in body and kind in ("read", "write", "cas"):
        if kind == "write" and "no-zero" in flaws:
            body["value"] = body["value"] or 7
        registers[count] = src, body["msg_id"]
        send("lin-kv", **{**body, "msg_id": count})
        if kind != "write" or "hasty" not in flaws:
            continue
    elif "in_reply_to" in body:
        client, number = registers[body["in_reply_to"]]
        send(client, **{**body, "in_reply_to": number})
    elif kind == "read":
        reply = {"messages": seen}
    elif kind == "generate" and "central" in flaws and me != "n0":
        send("n0", **body, client=src)
        continue
    elif kind == "generate":
        src, reply = body.get("client", src), {"id": [me, src, body.get("client"), body["msg_id"]]}
        if "long" in flaws:
            reply = {"id": (1 << 100) + 10 * count + int(me[1:])}
            send("lin-kv", type="write", key='"1', value=[1 << 100, 0.1234567890123456])
            send("lin-kv", type="read", key='"1')
        if "raises" in flaws:
            threading.Thread(target=lambda: logs["nothing"]).start()
            reply = {"type": "error", "code": 13}
        if "busy" in flaws and count % 10 == 0:
            reply = {"type": "error", "code": 11}
        if "spare" in flaws or "spare-once" in flaws and count == 3:
            reply["note"] = 1
    elif kind == "read_ok":
        assert body["value"] == [1 << 100, 0.1234567890123456]
    elif kind == "send":
        log = logs.setdefault(body["key"], [])
        reply = {"offset": len(log)}
        if not ("loses" in flaws and len(log) == 15):
            log.append([len(log), body["msg"]])
    elif kind == "poll":
        reply = {"msgs": {key: logs.get(key, [])[start:] for key, start in body["offsets"].items()}}
    elif kind == "list_committed_offsets":
        reply = {"type": "error", "code": 10} if "no-list" in flaws else {"offsets": {}}
    elif kind == "txn":
        for step in body["txn"]:
            if step[0] == "r":
                step[2] = registers.get(step[1])
            elif not ("first-write" in flaws and step[1] in registers):
                registers[step[1]] = step[2]
        reply = {"type": "error", "code": 30} if "aborts" in flaws and count % 3 == 0 else {"txn": body["txn"]}
    if "msg_id" in body:
        send(src, **{"type": kind + "_ok", "in_reply_to": body["msg_id"], **reply})
