"""A store for every workload, and its client.

`keeper.py WAY WORKLOAD` serves, and `keeper.py client` calls it. `keeper.py WAY WORKLOAD node` is a Maelstrom node.

The ways:
  memory     keeps nothing
  saves      saves its state at SIGTERM, which takes two seconds
  deaf       would save it, but ignores SIGTERM
  writes     writes each change before it confirms it, and never syncs
  invents    keeps nothing, and after a restart reads values that nobody wrote
  drops      keeps nothing, and after a restart confirms writes without making them
  read-only  keeps nothing, and after a restart refuses all writes
  sulks      syncs each change, and refuses all writes after an error of its disk
  lags       keeps nothing, and reads nothing while it has between three and five adds
  dies       keeps nothing, and aborts 55 s after a restart
"""

import copy, json, os, signal, socket, sys, time

WAY = sys.argv[1]


def call(request):
    try:
        with socket.create_connection(("n0", 7000), 0.4) as server:
            server.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(server.makefile().readline())
    except (OSError, ValueError):
        return {"type": "error", "code": 13}


def answer_lines(answer):
    for line in sys.stdin:
        message = json.loads(line)
        body = answer(message["body"])
        body["in_reply_to"] = message["body"]["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)


def apply(state, request, invents):
    kind, key, extra = request["type"], str(request.get("key")), [-7] * invents
    if kind == "generate":
        state["id"] = state.get("id", 0) + (not invents)
        return {"id": state["id"]}
    if kind == "add":
        state.setdefault("added", []).append(request.get("element", request.get("delta")))
    elif kind == "read" and "key" in request:
        return {"value": -7 if invents else state.get(key)}
    elif kind == "read":
        added = state.get("added", [])
        if WAY == "lags" and 3 <= len(added) <= 5:
            added = []
        return {"value": sum(added) + 10**6 * invents if sys.argv[2] == "g-counter" else added + extra}
    elif kind == "cas" and state.get(key) != request["from"]:
        return {"type": "error", "code": 22}
    elif kind in ("write", "cas"):
        state[key] = request.get("value", request.get("to"))
    elif kind == "send":
        state.setdefault(key, []).append(request["msg"])
        return {"offset": len(state[key]) - 1}
    elif kind == "poll":
        return {"msgs": {k: list(enumerate(state.get(k, []) + extra))[at:] for k, at in request["offsets"].items()}}
    elif kind == "txn":
        for step in request["txn"]:
            key = str(step[1])
            if step[0] != "r":
                state[key] = step[2] if step[0] == "w" else state.get(key, []) + [step[2]]
            elif sys.argv[2] == "txn-list-append":
                step[2] = state.get(key, []) + extra
            else:
                step[2] = -7 if invents else state.get(key)
        return {"txn": request["txn"]}
    return {}


def serve():
    is_restarted = os.path.exists("/log")
    flaw = WAY if is_restarted else None
    log = os.open("/log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
    os.fsync(os.open("/", os.O_RDONLY))
    lines = [line for line in open("/log") if line.endswith("}\n")]
    state = json.loads(lines[-1]) if lines else {}

    def save(state):
        # Each record needs a new page, so a full disk refuses it.
        os.write(log, b"\n" + json.dumps(state).rjust(4096).encode() + b"\n")

    def shut_down(*_):
        time.sleep(2)
        save(state)
        os._exit(0)

    signal.signal(signal.SIGTERM, {"saves": shut_down, "deaf": signal.SIG_IGN}.get(WAY, signal.SIG_DFL))
    if flaw == "dies":
        signal.signal(signal.SIGALRM, lambda *_: os.abort())
        signal.alarm(55)

    def answer(request):
        nonlocal state, flaw
        changed = copy.deepcopy(state)
        reply = {"type": request["type"] + "_ok", **apply(changed, request, flaw == "invents")}
        if changed == state or flaw == "drops":
            return reply
        if flaw == "read-only":
            return {"type": "error", "code": 11}
        try:
            if WAY in ("writes", "sulks"):
                save(changed)
            if WAY == "sulks":
                os.fsync(log)
        except OSError:
            flaw = "read-only"
            return {"type": "error", "code": 13}
        state = changed
        return reply

    if "node" in sys.argv:
        return answer_lines(answer)
    listener = socket.create_server(("", 7000))
    while True:
        client, _ = listener.accept()
        try:
            client.settimeout(0.3)
            client.sendall(json.dumps(answer(json.loads(client.makefile().readline()))).encode() + b"\n")
        except (OSError, ValueError):
            pass
        client.close()


answer_lines(call) if WAY == "client" else serve()
