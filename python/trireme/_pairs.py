"""The map and reduce commands of `trireme.mapreduce`, and their stream of pairs (`trireme run -p pairs`).

A pickle is cut into the values of adjacent pairs. Each begins with the CRC-32 of its piece, and whether more follow.
A map writes (key, encoded values) under the digest of the key's spelling. A reduce writes (key, result)."""
from __future__ import annotations

import hashlib
import itertools
import os
import pickle
import struct
import sys
import zlib
from typing import IO, Any, Iterator

from . import Error
from ._interpreter import Interpreter, divert
from ._keys import spell
from ._pickles import PROTOCOL, SCRIPT_GLOBALS, decode, encode, encode_failure
from ._uses import Uses

LENGTHS = struct.Struct("<II")
PIECE = struct.Struct("<I?")
PIECE_BYTES = 256 << 10
HELD_BYTES_MAX = 16 << 20
KEY_COST_BYTES, VALUE_COST_BYTES = 300, 40


def write(out: IO[bytes], key: bytes, data: bytes) -> None:
    for at in range(0, len(data), PIECE_BYTES):
        piece = data[at:at + PIECE_BYTES]
        head = PIECE.pack(zlib.crc32(piece), at + PIECE_BYTES < len(data))
        out.write(LENGTHS.pack(len(key), len(head) + len(piece)) + key + head + piece)


def read(file: IO[bytes]) -> Iterator[tuple[bytes, Any]]:
    pieces = []
    while lengths := file.read(LENGTHS.size):
        key_bytes, value_bytes = LENGTHS.unpack(lengths)
        key, value = file.read(key_bytes), file.read(value_bytes)
        pieces.append(value[PIECE.size:])
        if not pieces[-1] or PIECE.unpack_from(value)[0] != zlib.crc32(pieces[-1]):
            raise Error(f"'{file.name}' is damaged: remove the output, and compute it again")
        if not value[PIECE.size - 1]:
            data, pieces = b"".join(pieces), []
            yield key, pickle.loads(data)


class Task:
    def __init__(self, inputs: str, out: IO[bytes], running: str) -> None:
        self.inputs, self.out, self.running = inputs, out, os.open(running, os.O_WRONLY)
        self.at: tuple[str, Any] = "the start of a task", "trireme.mapreduce"  # for a failure
        self.held: dict[str, tuple[Any, list[Any]]] = {}
        self.held_bytes = 0

    def items(self, offsets: list[int]) -> Iterator[Any]:
        with open(os.path.join(self.inputs, "items"), "rb") as file:
            for block in [int(line) for line in take_input()]:
                file.seek(offsets[block])
                while file.tell() < offsets[block + 1]:
                    yield pickle.load(file)

    def emit(self, pair: Any) -> None:
        if not isinstance(pair, (tuple, list)) or len(pair) != 2:
            raise TypeError("the mapper must yield pairs (key, value), or return a list of them")
        spelling, value = spell(pair[0]), encode(pair[1], {}, "a value")
        if spelling not in self.held:
            self.held[spelling] = encode(pair[0], {}, "a key"), []
            self.held_bytes += KEY_COST_BYTES + 2 * len(spelling)
        self.held[spelling][1].append(value)
        self.held_bytes += VALUE_COST_BYTES + (len(value) if type(value) is bytes else 0)
        if self.held_bytes > HELD_BYTES_MAX:
            self.flush()

    def flush(self) -> None:
        for spelling, group in self.held.items():
            write(self.out, hashlib.blake2b(spelling.encode(), digest_size=16).digest(), pickle.dumps(group, PROTOCOL))
        self.held, self.held_bytes = {}, 0

    def map(self, functions: dict[str, Any]) -> None:
        for item in self.items(functions["the offsets"]):
            self.at = "the mapper's item", item
            value = decode(item)
            if isinstance(value, (str, float, os.PathLike)) or (type(value) is int and value.bit_length() < 64):
                os.pwrite(self.running, f"the mapper had reached the item {value!a:.300}\n".encode(), 0)  # for a crash
            pairs = functions["the mapper"](value)
            if isinstance(pairs, (tuple, dict)) and pairs:  # ((1, 2), (3, 4)) may be one pair or two
                raise TypeError("the mapper must yield pairs (key, value), or return a list of them")
            for pair in pairs:
                self.emit(pair)
        self.flush()

    def reduce(self, functions: dict[str, Any]) -> None:
        for _, group in itertools.groupby(read(take_input()), key=lambda pair: pair[0]):
            key, first = next(group)[1]
            self.at = "the reducer's key", key
            lists = itertools.chain([first], (values for _, (_, values) in group))
            result = functions["the reducer"](decode(key), (decode(value) for values in lists for value in values))
            write(self.out, b"", encode((decode(key), result), {}, "the result"))


def take_input() -> IO[bytes]:
    """A program that the function starts must not consume it."""
    file = open(os.dup(0), "rb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    return file


def publish(value: Any, directory: str, name: str) -> None:
    """Durably, with a checksum, and only whole."""
    aside = os.path.join(directory, "." + os.urandom(8).hex())
    with open(aside, "wb") as file:
        write(file, b"", pickle.dumps(value, PROTOCOL))
        file.flush()
        os.fsync(file.fileno())
    os.rename(aside, os.path.join(directory, name))


def read_published(path: Any) -> Any:
    with open(path, "rb") as file:
        return next(read(file))[1]


def work(task: Task, stage: str) -> None:
    with open(os.path.join(task.inputs, "changes"), "rb") as file:
        changes, is_saved = pickle.load(file)
    interpreter = Interpreter(task.inputs)
    uses = Uses(interpreter.modules, is_saved)
    interpreter.apply(changes)
    getattr(task, stage)({**SCRIPT_GLOBALS, "the mapper": uses.watching(SCRIPT_GLOBALS["the mapper"])})
    interpreter.doubts.check([SCRIPT_GLOBALS["the mapper" if stage == "map" else "the reducer"]], is_last=True)
    if record := uses.record():
        publish(record, SCRIPT_GLOBALS["the place"], "uses-" + hashlib.sha256(repr(record).encode()).hexdigest()[:32])


def main(inputs: str, stage: str, running: str) -> None:
    """A file in `failed` ends the job, and keeps its further attempts from calling the function again."""
    prints = os.path.join(inputs, "prints", f"{stage}-{os.environ['TRIREME_TASK']:0>8}")
    if os.listdir(os.path.join(inputs, "failed")):
        sys.exit(1)
    with divert(1, prints) as out, divert(2, prints + ".err"):
        task = Task(inputs, out, running)
        try:
            work(task, stage)
        except BaseException as error:
            publish((encode_failure(error), *task.at), inputs, "failed/note")
            sys.exit(1)
    os.remove(running)
