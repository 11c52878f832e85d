"""A connection to a node as its peer: send it anything, and see what it answers, or why it hangs up."""

from __future__ import annotations

import random
import socket
import time
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from struct import pack
from types import TracebackType
from typing import NoReturn, SupportsFloat

from . import clock
from .colours import draw, draw_html
from .errors import Late, Refused, WrongArgument
from .programs import Programs
from .table import Table
from .transaction import Field, find_fields, sha256d

# By their numbers. The book has the bytes of each.
NAMES = [
    *("Version", "VersionAck", "Ping", "Pong", "GetAddresses", "Addresses", "GetHeaders", "Headers", "Inventory", "GetData", "NotFound"),
    *("Block", "Transaction", "SendCompact", "CompactBlock", "GetBlockTransactions", "BlockTransactions", "FeeFilter", "GetFilters"),
    *("Filters", "FilterHeaders", "Goodbye", "OnionAddresses"),
]


@dataclass(frozen=True)
class Message:
    """A message between nodes."""

    name: str
    content: bytes
    """The bytes after the message's number, as `send` takes them."""
    raw: bytes
    """All bytes, with magic number, length and checksum."""
    _programs: Programs | None = field(default=None, repr=False)

    @cached_property
    def fields(self) -> Table[Field]:
        """Every field in the order of the bytes."""
        magic, *others = find_fields("message", self.raw, self._programs)
        # The program does not know this network, and would call its magic number another one's.
        return Table([replace(magic, value=str(int.from_bytes(self.raw[:4], "little"))), *others])

    def __repr__(self) -> str:
        return draw(self.name, self.raw, self.fields)

    def _repr_html_(self) -> str:
        return draw_html(self.name, self.raw, self.fields)


class Peer:
    """A connection to a node. `node.connect()` opens one."""

    def __init__(self, name: str, address: str, magic: int, program: Programs | None = None) -> None:
        self.name = name
        self._magic = magic
        self._programs = program
        host, _, port = address.rpartition(":")
        self._socket = socket.create_connection((host.strip("[]"), int(port)))
        self._read = b""

    def __getstate__(self) -> NoReturn:
        raise TypeError(f"a connection to {self.name} cannot be pickled: pickle the node, and call its `connect` in the other process")

    def shake_hands(self, genesis: bytes) -> None:
        """Introduces itself as a node that has nothing but the first block. The other one refuses all else before that."""
        me = pack("<IQ32sQQ", 1, 0, genesis, int(time.time() * 1_000), random.getrandbits(64))
        agent = b"python"
        self.send("Version", me + pack("<Q", len(agent)) + agent + pack("<HI32x", 0, 0))
        self.receive("VersionAck")
        self.send("VersionAck")

    def send(self, name: str, content: bytes = b"") -> None:
        """Sends a message: `peer.send("Ping", struct.pack("<Q", 7))`."""
        if name not in NAMES:
            raise WrongArgument(f"there is no message {name!r}, only {', '.join(NAMES)}")
        payload = pack("<I", NAMES.index(name)) + content
        self.send_raw(pack("<II", self._magic, len(payload)) + sha256d(payload)[:4] + payload)

    def send_raw(self, raw: bytes) -> None:
        """Sends any bytes, also broken ones."""
        # If the node has hung up, `receive` says why.
        with suppress(OSError):
            self._socket.sendall(raw)

    def receive(self, name: str | None = None, timeout: SupportsFloat = 10) -> Message:
        """The next message, or the next one with this name. Raises `Refused` with the reason if the node hangs up.

        It answers the node's pings, as every peer must.
        """
        end = clock.seconds() + float(timeout)
        while True:
            message = self._next(end)
            if message.name == "Goodbye":
                rule, reason = texts(message.content)
                raise Refused(f"{self.name} hangs up: {reason}", rule=rule or None)
            if name in (None, message.name):
                return message
            if message.name == "Ping":
                self.send("Pong", message.content)

    def _next(self, end: float) -> Message:
        start = self._take(12, end)
        payload = self._take(int.from_bytes(start[4:8], "little"), end)
        number = int.from_bytes(payload[:4], "little")
        # Newer nodes may know more kinds.
        name = NAMES[number] if number < len(NAMES) else str(number)
        return Message(name, payload[4:], start + payload, self._programs)

    def _take(self, size: int, end: float) -> bytes:
        """The next bytes, which must come before the end."""
        while len(self._read) < size:
            self._socket.settimeout(max(0.001, end - clock.seconds()))
            try:
                more = self._socket.recv(1 << 16)
            except TimeoutError:
                raise Late(f"{self.name} sends no such message", "`receive` waits longer with `timeout`") from None
            except OSError:
                more = b""
            if not more:
                raise Refused(f"{self.name} has hung up")
            self._read += more
        taken, self._read = self._read[:size], self._read[size:]
        return taken

    def close(self) -> None:
        """Hangs up."""
        self._socket.close()

    def __enter__(self) -> Peer:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<connection to {self.name}>"


def texts(content: bytes) -> list[str]:
    """Reads texts. Before each stands its length."""
    found = []
    while content:
        end = 8 + int.from_bytes(content[:8], "little")
        found.append(content[8:end].decode(errors="replace"))
        content = content[end:]
    return found
