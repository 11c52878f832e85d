"""Amounts of money, which calculate with all other numbers."""

from __future__ import annotations

import operator
from collections.abc import Callable
from decimal import Context, Decimal, InvalidOperation, localcontext
from numbers import Rational, Real
from typing import Any, SupportsFloat, overload

from .errors import WrongArgument

# As many digits as Python usually calculates with, whatever the user has set. An amount has at most 20.
EXACT = Context(prec=28)

AnyAmount = SupportsFloat | str
"""An amount in TALLY. Numbers are paid to the nearest notch, and text is taken as it is."""


def as_decimal(number: object) -> Decimal | None:
    """A number as people write it: the float 0.1 becomes one tenth. `None` for anything else."""
    if isinstance(number, Decimal):
        return Decimal(number)
    if isinstance(number, Rational):
        return EXACT.divide(int(number.numerator), int(number.denominator))
    return Decimal(str(number)) if isinstance(number, Real) else None


def both_ways(calculate: Callable[[Decimal, Decimal], Decimal]) -> tuple[Callable[[Any, SupportsFloat], Amount], Callable[[Any, SupportsFloat], Amount]]:
    """The methods for `amount + number` and for `number + amount`."""

    def forwards(amount: Any, number: object) -> Amount:
        other = as_decimal(number)
        return NotImplemented if other is None else Amount(calculate(amount, other))

    def backwards(amount: Any, number: object) -> Amount:
        other = as_decimal(number)
        return NotImplemented if other is None else Amount(calculate(other, amount))

    return forwards, backwards


def comparing(compare: Callable[[Any, Any], bool]) -> Callable[[Any, object], bool]:
    """The method for a comparison. With a float, it compares floats, so `balance == 1000.1` can be true."""

    def method(amount: Any, other: object) -> bool:
        if isinstance(other, Real) and not isinstance(other, Rational):
            return bool(compare(float(amount), other))
        number = as_decimal(other)
        return NotImplemented if number is None else compare(Decimal(amount), number)

    return method


class Amount(Decimal):
    """An amount in TALLY. It is an exact `Decimal`, and calculates also with floats, fractions and the numbers of numpy.

    A result such as `balance / 3` is rounded to whole notches only when it is paid. It is rounded to the nearest
    notch, because rounding down would pay 0.79999999 for `0.7 + 0.1`. Text is never rounded: it may contain a typo.
    Three rounded thirds of a balance may be one notch too much.

    A plain `Decimal` refuses to calculate with a float, and uses whatever precision the program has set. This class
    always uses 28 digits, and takes a float for the number that Python prints, so 0.1 is one tenth. Only a comparison
    with a float turns the amount into a float instead.

    So an amount can equal a float and still have another hash. As the key of a dictionary, it matches decimals and
    whole numbers, but not 1000.1.
    """

    # Why a `Decimal`: programs rely on its type, its text and its hash, so a separate class or whole notches would
    # break them. Floats have no exact notches from 90 million TALLY on, and a `Fraction` is hard to read.

    def __new__(cls, amount: AnyAmount = 0) -> Amount:
        exact = amount if isinstance(amount, str) else as_decimal(amount)
        if exact is None or isinstance(amount, bool):
            raise TypeError(f"{amount!r} is not a number")
        return super().__new__(cls, exact)

    __add__, __radd__ = both_ways(EXACT.add)
    __sub__, __rsub__ = both_ways(EXACT.subtract)
    __mul__, __rmul__ = both_ways(EXACT.multiply)
    __truediv__, __rtruediv__ = both_ways(EXACT.divide)
    __floordiv__, __rfloordiv__ = both_ways(EXACT.divide_int)
    __mod__, __rmod__ = both_ways(EXACT.remainder)
    __pow__, __rpow__ = both_ways(EXACT.power)  # type: ignore[assignment]
    __eq__, __ne__ = comparing(operator.eq), comparing(operator.ne)
    __lt__, __le__ = comparing(operator.lt), comparing(operator.le)
    __gt__, __ge__ = comparing(operator.gt), comparing(operator.ge)
    __hash__ = Decimal.__hash__
    __repr__ = Decimal.__str__

    def __divmod__(self, other: SupportsFloat) -> tuple[Amount, Amount]:
        return self // other, self % other

    def __pos__(self) -> Amount:
        return self

    def __neg__(self) -> Amount:
        return 0 - self

    def __abs__(self) -> Amount:
        return max(self, -self)

    @overload
    def __round__(self) -> int: ...
    @overload
    def __round__(self, ndigits: int) -> Amount: ...
    def __round__(self, ndigits: int | None = None) -> int | Amount:
        with localcontext(EXACT):
            return super().__round__() if ndigits is None else Amount(super().__round__(ndigits))

    # Arrays of amounts are arrays of floats. A single number of numpy leaves the calculation to this class, an array does not.
    __array_priority__ = -1

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> Any:
        import numpy

        return numpy.array(float(self), dtype)


def tally(notches: int) -> Amount:
    """An amount in TALLY from one in notches, the smallest unit. It prints as people write it: 2.5, not 2.50000000."""
    return Amount(f"{EXACT.scaleb(notches, -8):f}".rstrip("0").rstrip("."))


def exactly(amount: AnyAmount) -> Amount:
    """The amount that is paid for this number."""
    try:
        exact = Amount(amount)
    except (InvalidOperation, TypeError):
        exact = Amount("nan")
    if not exact.is_finite():
        raise WrongArgument(f"{amount!r} is not an amount in TALLY", "write a number, such as 12.5")
    if exact < 0:
        raise WrongArgument(f"an amount cannot be negative, as {amount} is")
    # The wallet explains what is wrong with text, or with less than a notch.
    return exact if isinstance(amount, str) else tally(round(exact * 10**8)) or exact


def rate(fee_rate: SupportsFloat | None) -> list[str]:
    """The option for a fee rate in notches per byte."""
    return [] if fee_rate is None else [f"--fee-rate={Amount(fee_rate):f}"]
