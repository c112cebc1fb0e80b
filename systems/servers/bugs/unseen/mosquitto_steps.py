"""Publishes to a broker, whose bridge must bring each message to the hub."""

import random
import socket
import time

from steps import TIMEOUT, Notes, main

# The packets of MQTT 3.1.1, for a clean session without a name.
CONNECT = b"\x10\x0c\0\x04MQTT\x04\x02\0\x3c\0\0"
CONNACK = b"\x20\x02\0\0"
PUBACK = b"\x40\x02\0\x01"
PINGREQ = b"\xc0\0"
PINGRESP = b"\xd0\0"


def publish(notes: Notes) -> None:
    number = notes["last"] = notes.get("last", 0) + 1
    body = b"\0\x04data\0\x01" + str(number).encode()
    at_least_once = bytes([0x32, len(body)]) + body
    with socket.create_connection(("n0", 1883), TIMEOUT) as connection, connection.makefile("rb") as replies:
        # The broker saves a message just after it has confirmed it. So only the answer to a later ping is a promise.
        for packet, expected in [(CONNECT, CONNACK), (at_least_once, PUBACK), (PINGREQ, PINGRESP)]:
            connection.sendall(packet)
            if (reply := replies.read(len(expected))) != expected:
                raise ConnectionError(f"the reply is {reply!r}")
    notes.setdefault("saved", []).append(number)
    time.sleep(random.uniform(0, 0.3))


def check(notes: Notes) -> None:
    with socket.create_connection(("n1", 7000), TIMEOUT) as connection, connection.makefile() as lines:
        arrived = {int(line) for line in lines}
    if missing := set(notes.get("saved", [])) - arrived:
        raise ConnectionError(f"the hub lacks {len(missing)} messages, the first of which is {min(missing)}")


main({"publish": publish}, {"check": check})
