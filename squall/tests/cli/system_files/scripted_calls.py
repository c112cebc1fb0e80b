"""Programs that print what their calls return. Usage: scripted_calls.py gateway | files NAME... | requests NAME... |
rewrite SECONDS in-place|safely"""

import _socket
import errno
import os
import sys
import time


def say(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


def listen():
    listener = _socket.socket()
    listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
    listener.bind(("", 7000))
    listener.listen()
    return listener


def write(path, flags, data=b"abcd"):
    file = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    try:
        return os.write(file, data)
    finally:
        os.close(file)


def append(name):
    return f"{write('/' + name, os.O_APPEND)} bytes"


def post(name):
    connection = _socket.socket()
    try:
        connection.connect(("n1", 7000))
        if name.startswith("upload"):
            connection.send(f"POST /{name} HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n".encode())
            if (status := connection.recv(999)[9:12]) != b"100":
                return status.decode()
            connection.send(b"body")
        else:
            connection.send(f"POST /{name} HTTP/1.1\r\nContent-Length: 0\r\n\r\n".encode())
        return connection.recv(999)[9:12].decode() or "nothing"
    finally:
        connection.close()


def try_each(act, names):
    """Tries each name twice. A mark on the disk keeps a restart from repeating a try."""
    for turn in ("first", "second"):
        for name in names:
            if os.path.exists(f"/{turn}-of-{names.index(name)}"):
                continue
            os.mkdir(f"/{turn}-of-{names.index(name)}")
            time.sleep(0.05)
            start = time.monotonic()
            try:
                result = act(name)
            except OSError as error:
                result = errno.errorcode[error.errno]
            # A kill comes only at the next call.
            time.sleep(0.001)
            say(turn, name, result, "late" if time.monotonic() - start > 0.29 else "soon")
    time.sleep(3600)


role, *arguments = sys.argv[1:]
if role == "rewrite" and os.path.exists("/state") and os.path.getsize("/state") == 0:
    raise ValueError("the state is empty")
listener = listen()
say(role, "starts")
while role == "gateway":
    peer = _socket.socket(fileno=listener._accept()[0])
    try:
        if request := peer.recv(999):
            if b"100-continue" in request:
                peer.send(b"HTTP/1.1 100 Continue\r\n\r\n")
                if peer.recv(999) != b"body":
                    raise ConnectionError
            say("delivered", request.split()[1].decode())
            peer.send(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
    except OSError:
        pass
    peer.close()
while role == "rewrite":
    for _ in range(5):
        time.sleep(float(arguments[0]))
        write("/journal", os.O_APPEND)
    if arguments[1] == "safely":
        write("/state.new", os.O_TRUNC)
        os.rename("/state.new", "/state")
    else:
        # The first state is put in place whole, so that only a truncation can empty it.
        if not os.path.exists("/state"):
            write("/state.new", 0)
            os.rename("/state.new", "/state")
        write("/state", os.O_TRUNC)
# The boot must be over before the first call.
time.sleep(0.5)
try_each(append if role == "files" else post, arguments)
