"""Questions of the lessons. They check an answer, and say why it is wrong.

Each lesson has a module here, with a function for each question. It compares the answer with the network or with a computation,
and so it knows the results of typical mistakes too.
"""

from __future__ import annotations

import copy
import html
import re
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from math import isclose
from numbers import Real
from types import FrameType
from typing import Any, TypeGuard

from ..errors import Refused
from ..text import printable
from ..wallet import Wallet

MARKS = {"open": "…", "right": "✓", "wrong": "✗"}
# A student's function may calculate for this long, in seconds. The time in which it waits for a network does not count.
PATIENCE = 5.0

# What helps with errors that students often get. Python's own words for them do not.
ERRORS = {
    "for ^: 'bytes'": "`bytes` have no `^`, but the numbers in them do. Take them in pairs, with `for x, y in zip(a, b)`.",
    "Strings must be encoded": "A hash needs bytes. `.encode()` makes them of a text, and `.digest()` returns a hash as bytes.",
    "name 'e' is not defined": "Calculate `e` with `challenge`, which everybody can do.",
    "concat list to bytes": '`b"".join(…)` makes bytes of a list of bytes.',
    "concat": "Only bytes can be added to bytes. Which part is text or a number?",
    "fromhex() argument must be str, not bytes": "These are bytes already.",
    "object supporting the buffer API": "The hash of a hash needs its bytes. `.digest()` returns them.",
    "between instances of 'str' and 'int'": "A text cannot be compared with a number. `int(text, 16)` makes a number of a hash.",
    "between instances of 'bytes' and 'int'": 'Bytes cannot be compared with a number. `int.from_bytes(data, "little")` makes a number of them.',
    "KeyError: 'miner'": "Nobody mined the block at height 0, so begin with 1.",
    "no block 000000": "The first block has no parent, so its `previous` has only zeros. Stop there.",
    "'Row' object is not": "Its parts have names, which you write behind a dot.",
    "positional argument": "The first line of the function says which arguments it gets. Leave it as it was.",
}

COLOURS = {"open": "#8a8a8a", "right": "#2e9e5b", "wrong": "#d9822b"}


@dataclass(frozen=True, repr=False)
class Verdict:
    """What a question says about an answer. A notebook shows it below the cell. It is true only if the answer is right, so a test can `assert` it."""

    state: str
    """`open`, `right` or `wrong`."""
    text: str

    def __bool__(self) -> bool:
        return self.state == "right"

    def __repr__(self) -> str:
        return printable(f"{MARKS[self.state]} {self.text}")

    def _repr_html_(self) -> str:
        colour = COLOURS[self.state]
        text = re.sub(r"`(.+?)`", r"<code>\1</code>", html.escape(self.text))
        style = f"border-left: 4px solid {colour}; background: {colour}22; padding: 0.6em 1em; max-width: 50em"
        return f'<div style="{style}"><b style="color: {colour}">{MARKS[self.state]}</b> {text}</div>'


@dataclass(frozen=True, repr=False)
class WasRefused(Verdict):
    """A network, a node or a wallet has refused what the student's function asked for."""

    refusal: Refused


@dataclass(frozen=True, repr=False)
class Crashed(Verdict):
    """The student's function has raised an error."""

    error_type: type[Exception]


class Unexplained(Verdict):
    """The student's function returns a wrong result, and none of the typical mistakes explains it."""


def check(answer: object, right: object, why: str, mistakes: Mapping[Any, str], hint: str, tolerance: float = 0) -> Verdict:
    """Compares an answer with the right one. `mistakes` has the reason for each typical wrong answer, and `hint` is for all others.

    Numbers may differ by `tolerance`, as a part of the right one. In a text, capital letters make no difference.
    """
    answer = plain(answer)
    if answer is None or ... in (answer if isinstance(answer, tuple) else [answer]):
        return Verdict("open", "Write your answer in place of the dots, and run the cell again.")

    def is_same(value: Any) -> bool:
        if isinstance(answer, str) and isinstance(value, str):
            return answer.lower() == value.lower()
        return isclose(answer, value, rel_tol=tolerance) if is_number(answer) and is_number(value) else answer == plain(value)

    if is_same(right):
        return Verdict("right", why)
    if callable(answer):
        return Verdict("wrong", "This is a function. Put `()` behind its name to call it.")
    if isinstance(answer, str) and is_number(right):
        return Verdict("wrong", "The answer is a number. Write it without quotes.")
    if kind(answer) != kind(plain(right)):
        return Verdict("wrong", f"The answer should be {kind(plain(right))}, and this is {kind(answer)}.")
    for mistake, reason in mistakes.items():
        if is_same(mistake):
            return Verdict("wrong", reason)
    return Verdict("wrong", hint)


def plain(value: object) -> object:
    """The same value with tuples in place of lists: a student may write either."""
    if isinstance(value, (list, tuple)):
        return tuple(map(plain, value))
    return bytes(value) if isinstance(value, bytearray) else value


def is_number(value: object) -> TypeGuard[int | float | Decimal]:
    """`True` is a number for Python, but not for a student."""
    return isinstance(value, (Real, Decimal)) and not isinstance(value, bool)


def kind(value: object) -> str:
    """What a student calls this kind of value."""
    if is_number(value):
        return "a number"
    if isinstance(value, tuple) and value and all(map(is_number, value)):
        return f"a list of {len(value)} numbers"
    names = {str: "text", bytes: "of type `bytes`", bool: "`True` or `False`", tuple: "a list"}
    return names.get(type(value), f"of type `{type(value).__name__}`")


def check_function(
    answer: Any, right: Callable[..., object], cases: Sequence[tuple[Any, ...]], why: str, mistakes: Mapping[Callable[..., object], str]
) -> Verdict:
    """Calls the student's function with the arguments of each case, and compares the results with those of the right function.

    Each mistake is a function too. Its reason is shown if the student's function returns the same in all cases.
    """
    if (verdict := no_function(answer)) is not None:
        return verdict
    results = []
    for case in cases:
        # A function may change a list that it gets.
        result = attempt(answer, *copy.deepcopy(case), shown=call(answer, case))
        if (verdict := check_result(result)) is not None:
            return verdict
        results.append(result)
    expected = [right(*case) for case in cases]
    for case, result, good in zip(cases, results, expected, strict=True):
        if plain(result) != plain(good):
            reasons = [f" {reason}" for mistake, reason in mistakes.items() if plain([mistake(*case) for case in cases]) == plain(results)]
            if kind(plain(result)) != kind(plain(good)):
                reasons.append(f" The result should be {kind(plain(good))}, and this is {kind(plain(result))}.")
            text = f"{call(answer, case)} returns `{short(result)}`, but `{short(good)}` is right."
            return Verdict("wrong", text + reasons[0]) if reasons else Unexplained("wrong", text)
    return Verdict("right", why)


@dataclass(frozen=True)
class Example:
    """Arguments for a student's function that are too long to show, so `what` describes them."""

    what: str
    arguments: tuple[Any, ...]
    right: object
    hint: str
    mistakes: Mapping[Any, str] = field(default_factory=dict)
    """The reason for each typical wrong result. `hint` is for all others."""
    after: object = None
    """What the function must make of its first argument, if it has to change that."""
    errors: Mapping[type[Exception], str] = field(default_factory=dict)
    """The reason for each typical error that the function raises."""


def try_examples(answer: Any, examples: Sequence[Example]) -> Verdict | None:
    """What to say about the first example that the student's function gets wrong."""
    if (verdict := no_function(answer)) is not None:
        return verdict
    for example in examples:
        start = f"For {example.what}, your function"
        arguments = copy.deepcopy(example.arguments)
        result = attempt(answer, *arguments, shown=start)
        if result is None:
            return Verdict("wrong", f"{start} returns nothing. Each way through it must end with a `return`.")
        if isinstance(result, Crashed) and result.error_type in example.errors:
            return Verdict("wrong", f"{result.text} {example.errors[result.error_type]}")
        if (verdict := check_result(result)) is not None:
            return verdict
        if plain(result) != plain(example.right):
            reason = next((reason for mistake, reason in example.mistakes.items() if plain(mistake) == plain(result)), example.hint)
            return Verdict("wrong", f"{start} returns `{short(result)}`, but `{short(example.right)}` is right. {reason}")
        if example.after is not None and arguments[0] != example.after:
            return Verdict("wrong", f"{start} leaves `{short(arguments[0])}`, but `{short(example.after)}` is right. {example.hint}")
    return None


def check_examples(answer: Any, examples: Sequence[Example], why: str) -> Verdict:
    """The verdict on a function that must get all examples right."""
    verdict = try_examples(answer, examples)
    return Verdict("right", why) if verdict is None else verdict


def no_function(answer: object) -> Verdict | None:
    """What to say about an answer that cannot be called."""
    if answer is ... or answer is None:
        return Verdict("open", "Write a function, and put its name in place of the dots.")
    if callable(answer):
        return None
    what = kind(plain(answer))
    return Verdict("wrong", f"The answer should be a function, and this is {what}. Write it with `def`, and give its name, without `()` behind it.")


def check_result(result: object) -> Verdict | None:
    """What to say about an `attempt` that has failed, or that returns no value yet."""
    if isinstance(result, Verdict):
        return result
    if result is ...:
        return Verdict("open", "Your function returns nothing yet. Write its lines in place of the dots, with a `return`.")
    if hasattr(result, "hexdigest"):
        return Verdict("wrong", "Your function returns an object of `hashlib`. Its `.digest()` returns the hash as bytes, and `.hexdigest()` as text.")
    if result is None:
        return Verdict("wrong", "Your function returns nothing. Its result must be behind `return`: `print` only shows it.")
    return None


class Endless(Exception):
    """A student's function has calculated for too long."""


def attempt(answer: Any, *arguments: object, shown: str = "Your function") -> Any:
    """Calls a student's function. If it fails or does not end, this returns what to say about that."""
    end = time.process_time() + PATIENCE
    # Reading the processor time is a system call, which is too slow for every line of a quick function.
    earliest_end = time.monotonic() + PATIENCE
    names = getattr(answer, "__globals__", None)

    def watch(frame: FrameType, event: str, _: object) -> Any:
        # Only the student's own lines may be interrupted.
        if frame.f_globals is not names:
            return None
        if time.monotonic() > earliest_end and time.process_time() > end:
            raise Endless
        return watch

    # Unlike a signal, this works on every system and in every thread.
    before = sys.gettrace()
    sys.settrace(watch)
    try:
        return answer(*arguments)
    except Endless:
        return Verdict("wrong", f"{shown} does not end. Which of its loops goes on forever, and when should it stop?")
    except Refused as refusal:
        # The copy has no traceback, whose frames would keep a network running.
        return WasRefused("wrong", f"This was refused: {refusal.message}.{advice(refusal.message)}", copy.copy(refusal))
    except Exception as error:
        name = f"{type(error).__name__}: {error}"
        return Crashed("wrong", f"{shown} ends with an error: `{name}`.{advice(name)}", type(error))
    finally:
        sys.settrace(before)


def advice(error: str) -> str:
    return next((f" {text}" for words, text in ERRORS.items() if words in error), "")


class Purse:
    """What a wallet earns from here on, in blocks. Payments from before do not count, even if they still wait."""

    def __init__(self, wallet: Wallet) -> None:
        self._wallet = wallet
        self._known = {entry.txid for entry in wallet.history}

    @property
    def earned(self) -> Decimal:
        """In TALLY. It is negative if the wallet has paid more than it got."""
        return sum((entry.amount for entry in self._wallet.history if entry.confirmations and entry.txid not in self._known), Decimal(0))


def call(function: Callable[..., object], arguments: tuple[Any, ...]) -> str:
    """A call as one would write it."""
    words = (f'bytes.fromhex("{short(value)}")' if isinstance(value, bytes) else short(value) for value in arguments)
    return f"`{getattr(function, '__name__', 'function')}({', '.join(words)})`"


def short(value: object) -> str:
    """A value as Python writes it, or bytes in hex, without the middle if it is long."""
    text, most = (value.hex(), 64) if isinstance(value, bytes) else (repr(value), 160)
    return text if len(text) <= most else f"{text[: most * 3 // 4]}…{text[-most // 8 :]}"
