"""names.py ADDRESS FILE: a name server for the lines `NAME IPV4` of a file. The last line with a name counts."""

import socket
import struct
import sys
from pathlib import Path

TYPE_A, NO_SUCH_NAME = 1, 3


def answer(query):
    labels, at = [], 12
    while length := query[at]:
        labels.append(query[at + 1 : at + 1 + length].decode().lower())
        at += 1 + length
    address = dict(map(str.split, Path(sys.argv[2]).read_text().splitlines())).get(".".join(labels))
    has_record = bool(address) and query[at + 1 : at + 3] == TYPE_A.to_bytes(2, "big")
    header = query[:2] + struct.pack(">5H", 0x8580 | (0 if address else NO_SUCH_NAME), 1, has_record, 0, 0)
    record = struct.pack(">3HIH", 0xC00C, TYPE_A, 1, 0, 4) + socket.inet_aton(address) if has_record else b""
    return header + query[12 : at + 5] + record


with socket.socket(type=socket.SOCK_DGRAM) as server:
    server.bind((sys.argv[1], 53))
    while True:
        query, client = server.recvfrom(512)
        server.sendto(answer(query), client)
