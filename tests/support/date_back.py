"""Rewrites a job's identity (scheduler/state/saved_identity.h) in version 3, which has no rules and no settings.

    date_back.py OUTPUT RELEASE
"""
import pathlib
import sys

from crc32c import crc32c


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


path, release = pathlib.Path(sys.argv[1], ".trireme/identity"), sys.argv[2].encode()
data = path.read_bytes()[:-4]
if data[4] >= 5:  # the settings are the last string
    size = max(n for n in range(len(data) - data.rindex(0)) if data[:len(data) - n].endswith(varint(n)))
    data = data[:-size - len(varint(size))]
data = b"TRMI\3\0\0\0" + varint(len(release)) + release + data[9 + data[8]:-4]
path.write_bytes(data + crc32c(data).to_bytes(4, "little"))
