"""Each question that takes a function refuses all mutants of its solution, except those that `equivalent-mutants.txt` explains.

With `MUTANTS=all`, this also asks the slow questions. `pytest -s` shows the numbers.
"""

import ast
import os
import random
import re
from collections.abc import Iterator
from contextlib import nullcontext
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from mutants import ignore_arguments, make_mutants
from notebooks import LESSONS, Question, ask, open_kernel, read_questions

from tallystick import lessons
from tallystick.lessons.your_node import Runner

IS_THOROUGH = os.environ.get("MUTANTS") == "all"
SEED = 1
# A mutant does not end if one call runs more lines than this, or three times as many as the solution in its whole check.
MOST_LINES = 50_000

# These checks call the function once, and judge what it does to a network.
ACTIONS = {"5.2", "5.3", "6.5", "6.6", "10.8"}
# Question 5.4 runs thousands of races for each mutant.
SLOW = ACTIONS | {"5.4"}


def read_equivalents() -> dict[str, set[str]]:
    """The descriptions of mutants, by the number of their question."""
    _, *parts = re.split(r"^Question (\S+)\n", Path(__file__).with_name("equivalent-mutants.txt").read_text(encoding="utf-8"), flags=re.MULTILINE)
    explained = (re.findall(r"((?:[^=\n].*\n)+)= .+\n", text) for text in parts[1::2])
    return {number: set("".join(groups).splitlines()) for number, groups in zip(parts[::2], explained, strict=True)}


def find_function(question: Question) -> ast.FunctionDef | None:
    """The solution, if the question takes a function."""
    functions = (statement for statement in ast.parse(question.solution).body if isinstance(statement, ast.FunctionDef))
    return next((function for function in functions if f"answer={function.name})" in question.solution), None)


def reach_functions(lesson: Path, names: dict[str, Any]) -> Iterator[tuple[str, Question, ast.FunctionDef]]:
    """Runs the notebook, and pauses at each question that takes a function."""
    cells: list[str] = []
    for place, question in enumerate(read_questions(lesson), 1):
        number, function = f"{lesson.stem.partition('-')[0]}.{place}", find_function(question)
        cells += question.before
        if function and (IS_THOROUGH or number not in SLOW):
            while cells:
                exec(cells.pop(0), names)
            yield number, question, function
        elif not function:
            cells.append(question.solution)


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda path: path.stem)
def test_mutants_are_refused_or_equivalent(lesson: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # A check reads the clock at each line, so this clock counts lines, and the speed of the machine plays no part.
    clock = count().__next__
    monkeypatch.setattr(lessons, "time", SimpleNamespace(process_time=clock, monotonic=clock))
    # The examiner takes seconds. Here it accepts everything, so the examples alone must find each mistake.
    monkeypatch.setattr(Runner, "examine", lambda *_: nullcontext(["0 of 0 points\n"]))
    print("seed", SEED)
    equivalents, surprises = read_equivalents(), []
    with open_kernel() as names:
        for number, question, function in reach_functions(lesson, names):
            random.seed(SEED)
            monkeypatch.setattr(lessons, "PATIENCE", MOST_LINES)
            start = clock()
            assert ask(question.cell, ast.unparse(function), names), number
            monkeypatch.setattr(lessons, "PATIENCE", min(MOST_LINES, 3 * (clock() - start)))
            mutants = make_mutants(function) | ({} if number in ACTIONS else ignore_arguments(function))
            accepted = {description for description, source in mutants.items() if ask(question.cell, source, dict(names))}
            print(f"question {number}: {len(mutants)} mutants, {len(accepted)} accepted")
            listed = equivalents.get(number, set())
            surprises += [f"{number} accepts: {description}" for description in sorted(accepted - listed)]
            surprises += [f"{number} does not accept: {description}" for description in sorted(listed - accepted)]
    assert not surprises, "\n".join(surprises)


def test_each_kind_of_mistake_is_made() -> None:
    source = "def total(items, most):\n  found = 0\n  for item in items:\n    if item and item <= most:\n      found += item\n  return found"
    function = ast.parse(source).body[0]
    assert isinstance(function, ast.FunctionDef)
    mutants = make_mutants(function) | ignore_arguments(function)

    def run(description: str) -> object:
        names: dict[str, Any] = {}
        exec(mutants[description], names)
        names["total"]([], 1)
        return names["total"]([1, 8, 9, 2], 8)

    results = {
        "line 4: item and item <= most → item": 20,
        "line 4: item <= most → item < most": 3,
        "line 4: most → most + 1": 20,
        "line 3: items → list(items)[1:]": 10,
        "line 3: items → list(items)[:-1]": 9,
        "line 6 is in the loop above": 1,
        "most keeps its first value": 1,
    }
    assert {description: run(description) for description in results} == results
    assert mutants["line 4 is behind its loop"].splitlines()[2:5] == ["    for item in items:", "        pass", "    if item and item <= most:"]
