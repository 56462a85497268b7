"""Makes each stored result of an output (jobs/reuse/entries.h) say that its task took so long.

    set_took.py OUTPUT MILLISECONDS
"""
import pathlib
import struct
import sys

from crc32c import crc32c

HEAD_BYTES, HEAD_CRC_AT, KEY_AT, TOOK_AT, LEN_AT = 64, 4, 8, 48, 56

for path in pathlib.Path(sys.argv[1], ".trireme/store").glob("*/results*"):
    data, at = bytearray(path.read_bytes()), 0
    while at < len(data):
        struct.pack_into("<I", data, at + TOOK_AT, int(sys.argv[2]))
        struct.pack_into("<I", data, at + HEAD_CRC_AT, crc32c(data[at + KEY_AT:at + HEAD_BYTES]))
        at += HEAD_BYTES + struct.unpack_from("<I", data, at + LEN_AT)[0]
    path.write_bytes(data)
