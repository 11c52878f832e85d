"""What can go wrong. Every message names the problem, and the hint says what to do."""

from __future__ import annotations

import linecache
import re
import traceback
from decimal import Decimal
from numbers import Integral, Real
from typing import Any


class TallyError(Exception):
    """Any error of this package."""

    def __init__(self, message: str, hint: str | None = None) -> None:
        super().__init__(message if hint is None else f"{message}\nhint: {hint}")
        self.message = message
        self.hint = hint

    def __reduce__(self) -> tuple[Any, ...]:
        # Python would call the constructor with the whole text, but subclasses have other arguments.
        return type(self).__new__, (type(self), *self.args), {**vars(self), "args": self.args}

    def _render_traceback_(self) -> list[str]:
        return in_notebook(self)


def in_notebook(error: BaseException) -> list[str]:
    """What a notebook shows of an error: the line of the cell and the message, without the source of this package."""
    cells = [(frame, line) for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_globals.get("__name__") == "__main__"]
    shown = []
    if cells:
        # The last one is in a function, if the cell calls one of its own.
        frame, line = cells[-1]
        shown = [f"line {line}: {linecache.getline(frame.f_code.co_filename, line).strip()}", ""]
    # The notebook keeps its last error. The frames would keep a network running.
    traceback.clear_frames(error.__traceback__)
    return [*shown, f"{type(error).__name__}: {error}"]


class WrongArgument(TallyError, ValueError):
    """An argument that cannot be right."""


# Numbers of other libraries, such as numpy, are as good as those of Python.
ALL_NUMBERS: dict[type, tuple[type, ...]] = {int: (Integral,), float: (Real, Decimal)}


def expect(value: object, kind: type | tuple[type, ...], message: str, example: str) -> None:
    """Raises `WrongArgument` unless the value is of this kind."""
    kinds = kind if isinstance(kind, tuple) else (kind,)
    # `True` is a number for Python only.
    if not isinstance(value, tuple(ALL_NUMBERS.get(one, one) for one in kinds)) or isinstance(value, bool):
        shown = repr(value)
        raise WrongArgument(f"{message}, not {shown if len(shown) < 60 else type(value).__name__}", f"write it as in `{example}`")


class NoAttribute(TallyError, AttributeError):
    """A name behind a dot that does not exist."""


class ProgramMissing(TallyError):
    """The programs of Tallystick were not found."""


class StartFailed(TallyError):
    """The network did not start."""


class NotRunning(TallyError):
    """No network runs in this directory, or it has ended."""


class NodeDown(TallyError):
    """This node does not run."""


class Late(TallyError, TimeoutError):
    """A condition did not become true in time."""


# The exit code of a program that reaches no node, or gets no answer.
UNREACHABLE = 5


class Refused(TallyError):
    """The network, a node or a wallet refused a request."""

    def __init__(self, message: str, hint: str | None = None, code: int = 1, rule: str | None = None, relay_rule: str | None = None) -> None:
        super().__init__(message, hint)
        self.code = code
        """A node's error code for JSON-RPC (negative), or the exit code that the command would have."""
        self.kind: str | None = None
        """Why the wallet or the testnet has refused, such as `not_enough_funds`. `None` for the answer of a node."""
        self.facts: dict[str, Any] = {}
        """The other fields of their error, such as `order` and `txid`."""
        self.rule = rule
        """The ID of the broken rule of consensus, such as `HDR-01`."""
        self.relay_rule = relay_rule
        """The broken rule of a node's relay policy, such as `min-fee`."""

    def reworded(self, message: str, hint: str | None) -> Refused:
        """The same cause in other words."""
        other = Refused(message, hint, self.code, self.rule, self.relay_rule)
        other.kind = self.kind
        other.facts = self.facts
        return other


def refusal_from(message: str, hint: str | None, code: int, error: dict[str, Any]) -> Refused:
    """`error` is the JSON in which the wallet or the testnet names the kind and the facts."""
    refusal = Refused(message, hint, code, error.get("rule"), error.get("relay_rule"))
    refusal.kind = error.get("kind")
    refusal.facts = {name: value for name, value in error.items() if name not in ("kind", "message", "hint")}
    return refusal


class MaybeSent(Refused):
    """A payment may have been sent, but no node has said so. Do not pay again: the wallet sends the same payment whenever it is used."""

    def __init__(self, txid: str | None, reason: str) -> None:
        what = f"payment {txid}" if txid else "a payment"
        hint = "do not pay again: the wallet sends the same payment whenever you use it, and its `history` shows what became of it"
        super().__init__(f"{what} may have been sent: {reason}", hint, UNREACHABLE)
        self.kind = "maybe_sent"
        self.txid = txid
        """`None` if the wallet ended before it could name it."""


class Interrupted(KeyboardInterrupt):
    """Ctrl-C, or a notebook's stop button, during a payment. The text says what has happened to it."""

    def _render_traceback_(self) -> list[str]:
        return in_notebook(self)


class TallyWarning(UserWarning):
    """What a wallet, or another program of Tallystick, warns of."""


def rule_in(message: str) -> str | None:
    """For answers of a node that are only text, such as that of `submitblock`: `high-hash: HDR-01: …`."""
    found = re.search(r"\b([A-Z]{2,}-\d+): ", message)
    return found.group(1) if found else None
