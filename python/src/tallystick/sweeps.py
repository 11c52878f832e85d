"""Measures the same thing for many settings and seeds, on all cores or on a cluster."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import BrokenExecutor, Executor, ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import fields, is_dataclass
from functools import partial
from itertools import product
from typing import Any

from .errors import TallyError
from .rows import Row, make_row
from .table import Table

HINT = 'use `ProcessPoolExecutor(mp_context=multiprocessing.get_context("fork"))`, or write the function in a file and import it'


def sweep(
    measure: Callable[..., object], settings: Mapping[str, Iterable[object]], *, seeds: Iterable[int] | None = None, executor: Executor | None = None
) -> Table[Row]:
    """Calls a lab or a function with each combination of settings, and with each seed. Returns the results as rows, always in the same order.

    `settings` has a list of values for each argument: `sweep(labs.selfish, {"share": [0.2, 0.3]}, seeds=range(10))`. A function returns a number,
    a dictionary or a dataclass, which becomes a row behind its settings, or a list of these.

    An executor decides where the calls run. Without one they run in threads, one for each core, which is right for everything that simulates:
    the work is done by other processes. Functions that compute much in Python itself need a `ProcessPoolExecutor`. Since Python 3.14,
    functions of a notebook need one that forks, with `mp_context=multiprocessing.get_context("fork")`.
    Windows cannot fork: write the function in a file there, and import it.
    """
    for name, values in settings.items():
        if isinstance(values, str) or not isinstance(values, Iterable):
            raise TypeError(f"`settings` needs a list of values for each name, such as {{{name!r}: [{values!r}]}}")
    names = [*settings, *(["seed"] if seeds is not None else [])]
    points = [dict(zip(names, values, strict=True)) for values in product(*settings.values(), *([seeds] if seeds is not None else []))]
    try:
        with nullcontext(executor) if executor else ThreadPoolExecutor(os.cpu_count()) as pool:
            return Table(row for rows in pool.map(partial(measure_point, measure), points) for row in rows)
    except BrokenExecutor as error:
        if getattr(measure, "__module__", "") != "__main__":
            raise
        raise TallyError("the processes of this executor have ended, perhaps because they do not know a function of this notebook", HINT) from error


def measure_point(measure: Callable[..., object], point: dict[str, Any]) -> list[Row]:
    """Measures once, wherever this runs."""
    result = measure(**point)
    return [join(point, read_fields(one)) for one in (result if isinstance(result, list) else [result])]


def read_fields(result: object) -> Mapping[str, Any]:
    if is_dataclass(result) and not isinstance(result, type):
        return {field.name: getattr(result, field.name) for field in fields(result)}
    return result if isinstance(result, Mapping) else {"result": result}


def join(point: Mapping[str, Any], result: Mapping[str, Any]) -> Row:
    for name in point.keys() & result.keys():
        if point[name] != result[name]:
            raise TallyError(f"{name!r} is a setting, but the function also returns it, with another value", "give one of them another name")
    return make_row({**point, **result})
