"""Lists that show themselves as tables."""

from __future__ import annotations

import re
import sys
import unicodedata
from collections.abc import Callable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from datetime import datetime, timezone
from decimal import Decimal
from numbers import Real
from typing import Any, SupportsIndex, TypeVar, overload
from xml.etree.ElementTree import Element

from .amounts import EXACT
from .html import element, to_html
from .http import plain_number
from .rows import make_row
from .text import printable

T = TypeVar("T")

# A longer table shows this many rows of its beginning, and as many of its end.
HALF = 10


class Table(list[T]):
    """A list of dataclasses, such as `node.mempool`. A notebook and a terminal show it as a table, and pandas, polars and `json` take it as it is.

    A slice of a table is a table again. A list comprehension over it keeps exact amounts, which pandas does not plot.
    """

    def __iter__(self) -> Iterator[T]:
        """Pandas, polars and `json` get simple rows with floats. They ask a list for nothing else, and pandas calculates with no other kind of number."""
        asker = sys._getframe(1).f_globals.get("__name__", "").partition(".")[0]
        if asker == "json":
            # A row of the mempool is also its txid, and `json` writes it as text.
            return (row if isinstance(row, str) else plain_value(row) for row in super().__iter__())
        return map(self._simplify, super().__iter__()) if asker in ("pandas", "polars") else super().__iter__()

    @overload
    def __getitem__(self, which: SupportsIndex) -> T: ...
    @overload
    def __getitem__(self, which: slice) -> Table[T]: ...
    def __getitem__(self, which: SupportsIndex | slice) -> T | Table[T]:
        return Table(super().__getitem__(which)) if isinstance(which, slice) else super().__getitem__(which)

    def to_dicts(self) -> list[dict[str, Any]]:
        """A dictionary for each row, with the values that JSON has. Amounts are floats in TALLY."""
        return [plain_value(row if is_dataclass(row) else {"value": row}) for row in self]

    def __repr__(self) -> str:
        if not self:
            return "(no rows)"
        columns = [[name, *cells] for name, cells in self._columns(shorten)]
        widths = [max(map(text_width, column)) for column in columns]
        numeric = self._numeric()
        lines = [
            "  ".join(padded(cell, width, right) for cell, width, right in zip(row, widths, numeric, strict=True)).rstrip()
            for row in zip(*columns, strict=True)
        ]
        if self._left_out:
            lines.insert(1 + HALF, self._gap)
        return printable("\n".join(lines))

    def _repr_html_(self) -> str:
        if not self:
            return to_html(element("div", {}, "(no rows)"))
        # Notebooks and the book have styles of their own for tables, so each cell needs its side.
        looks = [{"style": f"text-align:{'right' if right else 'left'};white-space:nowrap;padding:.25em .6em"} for right in self._numeric()]
        columns = self._columns(lambda text: text)
        head = element("tr", {}, *(element("th", look, name) for (name, _), look in zip(columns, looks, strict=True)))
        rows = [
            element("tr", {}, *(element("td", look, *html_cell(text)) for text, look in zip(row, looks, strict=True)))
            for row in zip(*(cells for _, cells in columns), strict=True)
        ]
        if self._left_out:
            gap = element("td", {"colspan": len(columns), "style": "text-align:center;opacity:.75"}, self._gap)
            rows.insert(HALF, element("tr", {}, gap))
        look = {"style": "font-variant-numeric:tabular-nums;margin:0"}
        table = element("table", look, element("thead", {}, head), element("tbody", {}, *rows))
        return to_html(element("div", {"style": "overflow-x:auto"}, table))

    @property
    def _left_out(self) -> int:
        left = len(self) - 2 * HALF
        # One row needs no more space than the line about it.
        return left if left > 1 else 0

    @property
    def _gap(self) -> str:
        return f"… {self._left_out} more rows …"

    def _shown(self) -> list[T]:
        return [*self[:HALF], *self[-HALF:]] if self._left_out else list(self)

    def _names(self) -> list[str]:
        first = self[0]
        return [field.name for field in fields(first) if field.repr] if is_dataclass(first) else ["value"]

    def _values(self, name: str) -> list[Any]:
        values = [getattr(row, name) if is_dataclass(row) else row for row in self._shown()]
        return [date(value) if isinstance(value, int) else value for value in values] if name == "time" else values

    def _simplify(self, row: T) -> Any:
        values = [(name, getattr(row, name)) for name in self._names()] if is_dataclass(row) else []
        return make_row({name: float(value) if isinstance(value, Decimal) else value for name, value in values}) if values else row

    def _numeric(self) -> list[bool]:
        return [all(value is None or is_number(value) for value in self._values(name)) for name in self._names()]

    def _columns(self, show: Callable[[str], str]) -> list[tuple[str, list[str]]]:
        """The name and the cells of each column. `show` makes a cell from its text."""
        return [(name, [show(text) for text in column_text(self._values(name))]) for name in self._names()]


def plain_value(value: Any) -> Any:
    """A value as JSON can have it. An object of an unknown kind stays as it is."""
    if is_dataclass(value):
        return {field.name: plain_value(getattr(value, field.name)) for field in fields(value) if field.repr}
    if isinstance(value, Mapping):
        return {name: plain_value(part) for name, part in value.items()}
    if isinstance(value, list | tuple):
        return [plain_value(part) for part in value]
    if isinstance(value, bytes):
        return value.hex()
    return plain_number(value) if is_number(value) else value


def column_text(values: list[Any]) -> list[str]:
    """The values as text. Spaces replace the last zeros of numbers, so that all points are below each other."""
    places = max((decimal_places(value) for value in values if is_number(value)), default=0)
    return [number_text(value, places) if is_number(value) else value_text(value) for value in values]


def number_text(number: Real | Decimal, places: int) -> str:
    text = f"{number:.{places}f}"
    return text.rstrip("0").rstrip(".").ljust(len(text)) if places else text


def is_number(value: object) -> bool:
    return isinstance(value, Real | Decimal) and not isinstance(value, bool)


def text_width(text: str) -> int:
    """How many columns of a terminal a text takes: two for a Chinese character, and none for an accent."""
    visible = (letter for letter in text if unicodedata.category(letter) not in ("Mn", "Me", "Cf"))
    return sum(2 if unicodedata.east_asian_width(letter) in ("W", "F") else 1 for letter in visible)


def padded(cell: str, width: int, is_right_aligned: bool) -> str:
    spaces = " " * (width - text_width(cell))
    return spaces + cell if is_right_aligned else cell + spaces


def decimal_places(number: Real | Decimal) -> int:
    """The decimal places that a number needs. Four digits of a measured number are enough."""
    exact = number if isinstance(number, Decimal) else Decimal(f"{float(number):.4g}")
    exponent = exact.normalize(EXACT).as_tuple().exponent
    return max(0, -exponent) if isinstance(exponent, int) else 0


def date(seconds: int) -> str:
    """A time since 1970 as people read it."""
    return f"{datetime.fromtimestamp(seconds, timezone.utc):%Y-%m-%d %H:%M:%S} UTC"


def value_text(value: object) -> str:
    if value is None:
        return ""
    if isinstance(value, list | tuple | set | frozenset):
        return ", ".join(map(value_text, value))
    # Nodes and wallets have a name.
    name = getattr(value, "name", None)
    return name if isinstance(name, str) else str(value)


# Hashes, keys and addresses.
LONG_WORD = re.compile(r"(\w{12})\w{20,}")


def shorten(text: str) -> str:
    """Shortens the long words of a text: hashes, keys and addresses."""
    return LONG_WORD.sub(r"\1…", text)


def html_cell(text: str) -> list[Element | str]:
    """The same for HTML. The whole text appears under the mouse."""
    if (short := shorten(text)) != text:
        return [element("code", {"title": text}, short)]
    number = text.rstrip(" ")
    if number == text:
        return [text]
    # A space has another width than a digit, so invisible zeros replace the spaces.
    zeros = "0" * (len(text) - len(number))
    return [number, element("span", {"style": "visibility:hidden"}, zeros if "." in number else f".{zeros[1:]}")]
